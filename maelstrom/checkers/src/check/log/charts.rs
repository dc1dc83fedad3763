//! Builds charts for workloads with Kafka-style logs. The charts show how far the consumers lagged
//! behind the producers.

use std::collections::BTreeMap;
use std::time::Duration;

use super::lag;
use super::parsed::{OpId, ParsedHistory};
use crate::chart::{Chart, Series};

/// Returns two line charts. The first shows the *lag* of each poll, which is the age of the oldest
/// message that the poll missed. The second shows how many acknowledged messages had not been
/// polled yet.
pub(super) fn build_charts(parsed: &ParsedHistory) -> Vec<Chart> {
    let in_seconds = |(time, lag): &(Duration, Duration)| (*time, lag.as_secs_f64());
    let line_chart = |title: &str, unit: &str, points, stepped| Chart::Lines {
        title: title.to_owned(),
        unit: unit.to_owned(),
        series: vec![Series {
            name: "all keys".to_owned(),
            points,
            stepped,
        }],
        marks: Vec::new(),
    };
    let lag_by_poll = lag::measure(parsed).by_poll;
    let lag_points = lag_by_poll.iter().map(in_seconds).collect();
    vec![
        line_chart(
            "Realtime lag: the age of the oldest message that a poll missed",
            "s",
            lag_points,
            false,
        ),
        line_chart(
            "Acknowledged messages that no poll has returned yet",
            "messages",
            unseen_counts(parsed),
            true,
        ),
    ]
}

/// Returns the number of unseen messages over time, with one point for each change. A message is
/// *unseen* if its send has been acknowledged but no poll has returned it yet.
fn unseen_counts(parsed: &ParsedHistory) -> Vec<(Duration, f64)> {
    let mut changes: BTreeMap<Duration, f64> = BTreeMap::new();
    for message in parsed.keys.iter().flat_map(|key| &key.messages) {
        let completion_time = |op: OpId| parsed.ops[op].completion.time;
        let Some(acked_at) = message.first_ack.map(completion_time) else {
            continue;
        };
        let polled_at = message.first_read.map(completion_time);
        // A message that was polled before its send was acknowledged never counts as unseen.
        if polled_at.is_some_and(|polled_at| polled_at <= acked_at) {
            continue;
        }
        *changes.entry(acked_at).or_default() += 1.0;
        if let Some(polled_at) = polled_at {
            *changes.entry(polled_at).or_default() -= 1.0;
        }
    }
    let mut count = 0.0;
    let mut points = Vec::with_capacity(changes.len());
    for (time, change) in changes {
        count += change;
        points.push((time, count));
    }
    points
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::check::tests::history;

    #[test]
    fn message_is_unseen_between_ack_and_first_poll() {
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
        let parsed = ParsedHistory::parse(&history, crate::check::log::Variant::Jepsen)
            .ok()
            .expect("the history is well-formed");
        let counts: Vec<f64> = unseen_counts(&parsed)
            .into_iter()
            .map(|(_, count)| count)
            .collect();
        assert_eq!(counts, [1.0, 2.0, 1.0]);
    }
}
