//! The charts for a log workload's report, which show how far the consumers lagged behind.

use std::collections::BTreeMap;
use std::time::Duration;

use super::lag;
use super::parsed::ParsedHistory;
use crate::chart::{Chart, Series};

/// Returns charts of the poll lag and of the number of messages that no poll had returned yet.
pub(super) fn draw(parsed: &ParsedHistory) -> Vec<Chart> {
    let seconds = |(time, lag): &(Duration, Duration)| (*time, lag.as_secs_f64());
    let lines = |title: &str, unit: &str, points, stepped| Chart::Lines {
        title: title.to_owned(),
        unit: unit.to_owned(),
        series: vec![Series {
            name: "all keys".to_owned(),
            points,
            stepped,
        }],
        marks: Vec::new(),
    };
    let lags = lag::measure(parsed).by_poll;
    let lag = lags.iter().map(seconds).collect();
    vec![
        lines(
            "Realtime lag: the age of the oldest message that a poll missed",
            "s",
            lag,
            false,
        ),
        lines(
            "Acknowledged messages that no poll has returned yet",
            "messages",
            unseen(parsed),
            true,
        ),
    ]
}

/// Returns the number of acknowledged but unpolled messages at each time when it changes.
fn unseen(parsed: &ParsedHistory) -> Vec<(Duration, f64)> {
    let mut changes: BTreeMap<Duration, f64> = BTreeMap::new();
    for message in parsed.keys.iter().flat_map(|key| &key.messages) {
        let times = [message.acknowledged, message.read];
        let times = times.map(|op| Some(parsed.ops[op?].completion.time));
        // A message that was polled before its acknowledgement is never unseen.
        if let [Some(from), polled] = times
            && polled.is_none_or(|to| to > from)
        {
            *changes.entry(from).or_default() += 1.0;
            if let Some(to) = polled {
                *changes.entry(to).or_default() -= 1.0;
            }
        }
    }
    let mut count = 0.0;
    let points = changes.into_iter().map(|(time, change)| {
        count += change;
        (time, count)
    });
    points.collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::check::tests::history;

    #[test]
    fn message_is_unseen_from_its_acknowledgement_to_its_first_poll() {
        let history = history(
            "0 invoke send [[:send \"k\" 5]]
             0 ok send [[:send \"k\" [0 5]]]
             0 invoke send [[:send \"k\" 6]]
             0 ok send [[:send \"k\" [1 6]]]
             1 invoke poll [[:poll]]
             1 ok poll [[:poll {\"k\" [[0 5]]}]]
             2 invoke poll [[:poll]]
             2 ok poll [[:poll {\"k\" [[0 5]]}]]",
        );
        let parsed = ParsedHistory::read(&history, crate::check::log::Rules::Jepsen)
            .ok()
            .expect("the history is well-formed");
        let counts: Vec<f64> = unseen(&parsed)
            .into_iter()
            .map(|(_, count)| count)
            .collect();
        assert_eq!(counts, [1.0, 2.0, 1.0]);
    }
}
