//! Detects a consumer whose position moves past an acknowledged message that it did not get.
//!
//! Maelstrom's checker compares only consecutive messages, and forgets a consumer's position after
//! an empty poll. As long as another consumer gets the message, it therefore misses a skip that
//! follows an empty poll, or that precedes the consumer's first message.
//!
//! Only acknowledged sends count, so gaps between offsets and sends with an unknown outcome are no
//! skips.

use std::collections::BTreeMap;

use super::SEEK_TO_BEGINNING;
use crate::history::{History, Kind, Operation, Process};
use crate::run::check::{Analysis, VALID_IN_EDDY, Verdict, log};
use crate::run::observer::{Event, Observer};
use crate::run::warning::{Subject, Warning, WarningKind};
use crate::run::workload::{Audit, CompletedRun};

#[derive(Default)]
pub(super) struct SkippedMessages {
    /// Whether the clients are Eddy's or Maelstrom's, which read a newly assigned key from offset
    /// 0. In a history without messages, they may resume at the committed offset instead.
    has_known_clients: bool,
}

impl Observer for SkippedMessages {
    fn observe(&mut self, event: Event<'_>) {
        self.has_known_clients |= matches!(event, Event::Sent(_));
    }
}

impl Audit for SkippedMessages {
    fn violations(&self, run: &CompletedRun<'_>) -> Vec<Warning> {
        let skips = self.find_skips(run);
        if skips.is_empty() || !is_accepted_by_checker(run.history) {
            return Vec::new();
        }
        skips.iter().map(|skip| skip.warning(run)).collect()
    }
}

impl SkippedMessages {
    fn find_skips<'a>(&self, run: &CompletedRun<'a>) -> Vec<Skip<'a>> {
        let mut logs = acknowledged_sends(run);
        let mut consumers: BTreeMap<Process, Consumer<'_>> = BTreeMap::new();
        let mut skips = Vec::new();
        for operation in run.history.clients() {
            let consumer = consumers.entry(operation.process).or_default();
            match (&*operation.f, operation.kind) {
                (_, Kind::Invoke) | ("send", _) | ("assign", Kind::Fail) => {}
                ("assign", Kind::Ok) => consumer.assign(operation, self.has_known_clients),
                ("poll", Kind::Ok) => {
                    for (key, offsets) in polled_offsets(run, operation) {
                        let start = consumer.advance(key, &offsets);
                        if let Some(log) = logs.get_mut(key) {
                            skips.extend(Skip::take(operation, key, start, &offsets, log));
                        }
                    }
                }
                // A poll whose commit fails has moved the consumer, and its messages are not in
                // the history.
                _ => consumer.forget_positions(),
            }
        }
        skips
    }
}

/// The acknowledged sends to one key, by offset.
type Log<'a> = BTreeMap<i64, &'a Operation>;

/// What the history shows of a client's positions.
#[derive(Default)]
struct Consumer<'a> {
    /// The offset from which the next poll reads each assigned key, if that is known.
    positions: BTreeMap<&'a str, Option<i64>>,
    /// Whether the client may have a position for a key that is not in `positions`.
    may_have_other_keys: bool,
}

impl<'a> Consumer<'a> {
    fn assign(&mut self, assignment: &'a Operation, starts_new_keys_at_zero: bool) {
        let rewinds = assignment
            .extra
            .iter()
            .any(|(name, value)| name == SEEK_TO_BEGINNING && *value == true.into());
        let new_position = (starts_new_keys_at_zero && !self.may_have_other_keys).then_some(0);
        let position = |key| {
            if rewinds {
                Some(0)
            } else {
                self.positions.get(key).copied().unwrap_or(new_position)
            }
        };
        let keys = assignment.value.as_seq().unwrap_or_default();
        self.positions = keys
            .iter()
            .filter_map(|key| key.as_str())
            .map(|key| (key, position(key)))
            .collect();
        self.may_have_other_keys = false;
    }

    /// Moves past the polled `offsets`, and returns the position before the poll.
    fn advance(&mut self, key: &'a str, offsets: &[i64]) -> Option<i64> {
        let position = self.positions.entry(key).or_default();
        let start = *position;
        *position = start.max(offsets.last().map(|last| last.saturating_add(1)));
        start
    }

    fn forget_positions(&mut self) {
        self.positions.clear();
        self.may_have_other_keys = true;
    }
}

/// The acknowledged messages of one key that a poll left out.
struct Skip<'a> {
    poll: &'a Operation,
    key: &'a str,
    /// The offset from which the client polled, if that is known.
    start: Option<i64>,
    /// The first offset that was left out, and the send that got it.
    offset: i64,
    send: &'a Operation,
    /// The next offset that the poll did return.
    next_offset: i64,
    count: u64,
}

impl<'a> Skip<'a> {
    /// Removes the messages that a poll skipped from `log`, so that each counts only once.
    fn take(
        poll: &'a Operation,
        key: &'a str,
        start: Option<i64>,
        offsets: &[i64],
        log: &mut Log<'a>,
    ) -> Option<Skip<'a>> {
        let last = *offsets.last()?;
        let skipped: Vec<i64> = log
            .range(start.unwrap_or(offsets[0])..)
            .map(|(&offset, _)| offset)
            .take_while(|&offset| offset < last)
            .filter(|offset| offsets.binary_search(offset).is_err())
            .collect();
        let offset = *skipped.first()?;
        let send = log[&offset];
        for offset in &skipped {
            log.remove(offset);
        }
        Some(Skip {
            poll,
            key,
            start,
            offset,
            send,
            next_offset: offsets[offsets.partition_point(|polled| *polled < offset)],
            count: skipped.len() as u64,
        })
    }

    fn warning(&self, run: &CompletedRun<'_>) -> Warning {
        let start = match self.start {
            Some(offset) => format!(" from offset {offset}"),
            None => String::new(),
        };
        Warning {
            kind: WarningKind::SkippedMessage,
            node: run.node_of(self.poll).map(str::to_owned),
            count: self.count,
            first: format!(
                "{} polled key {}{start} and got offset {}, but not offset {}, which was \
                 acknowledged in {}",
                run.cite(self.poll),
                self.key,
                self.next_offset,
                self.offset,
                run.cite(self.send)
            ),
            subject: Box::new(
                Subject::of_operations([self.poll, self.send]).with_key(&self.key.into()),
            ),
        }
    }
}

fn acknowledged_sends<'a>(run: &CompletedRun<'a>) -> BTreeMap<&'a str, Log<'a>> {
    let mut logs: BTreeMap<&str, Log<'_>> = BTreeMap::new();
    let sends = run
        .history
        .clients()
        .filter(|operation| operation.kind == Kind::Ok && operation.f == "send");
    for send in sends {
        for effect in run.workload.effects(send) {
            if let (Some(key), Some(offset)) = (effect.key.as_str(), effect.offset) {
                logs.entry(key).or_default().entry(offset).or_insert(send);
            }
        }
    }
    logs
}

/// Returns the offsets that a poll returned for each key, in ascending order.
fn polled_offsets<'a>(run: &CompletedRun<'a>, poll: &'a Operation) -> BTreeMap<&'a str, Vec<i64>> {
    let mut offsets: BTreeMap<&str, Vec<i64>> = BTreeMap::new();
    for effect in run.workload.effects(poll) {
        if let (Some(key), Some(offset)) = (effect.key.as_str(), effect.offset) {
            offsets.entry(key).or_default().push(offset);
        }
    }
    for offsets in offsets.values_mut() {
        offsets.sort_unstable();
    }
    offsets
}

/// Returns whether the checker understands the history and proves no anomaly in it. Otherwise a
/// warning would repeat the checker's finding, or rest on offsets that mean nothing.
fn is_accepted_by_checker(history: &History) -> bool {
    let analysis = log::check(history);
    let is_checked =
        analysis.verdict() != Verdict::Unknown || analysis.to_edn().get(VALID_IN_EDDY).is_some();
    is_checked && !analysis.proves_anomaly()
}

#[cfg(test)]
mod tests {
    use eddy_checkers::notation::history;

    use super::*;
    use crate::cluster::net::FaultCounts;
    use crate::run::workload::{Kafka, Settings};

    const ASSIGN: &str = "0 invoke assign [\"k\"]\n0 ok assign [\"k\"]\n";
    const FAILED_POLL: &str = "0 invoke poll [[:poll]]\n0 fail poll [[:poll]]\n";

    /// Returns a poll of process 0. Each message equals its offset.
    fn poll(offsets: &[i64]) -> String {
        let records: String = offsets.iter().map(|n| format!("[{n} {n}]")).collect();
        format!("0 invoke poll [[:poll]]\n0 ok poll [[:poll {{\"k\" [{records}]}}]]\n")
    }

    /// Audits a run in which the offsets 10, 20 and 30 are acknowledged, and the send of 15 times
    /// out. Process 0 performs `operations`, and process 1 then reads the whole log.
    fn warnings_of(audit: &SkippedMessages, operations: &[&str]) -> Vec<String> {
        let mut text =
            "3 invoke send [[:send \"k\" 15]]\n3 info send [[:send \"k\" 15]]\n".to_owned();
        for n in [10, 20, 30] {
            text += &format!("1 invoke send [[:send \"k\" {n}]]\n");
            text += &format!("1 ok send [[:send \"k\" [{n} {n}]]]\n");
        }
        text += &operations.concat();
        text += "1 invoke poll [[:poll]]\n";
        text += "1 ok poll [[:poll {\"k\" [[10 10] [15 15] [20 20] [30 30]]}]]";
        let history = history(&text);
        let settings = Settings::new(&Kafka, vec!["n0".to_owned(), "n1".to_owned()]);
        let counts = FaultCounts::default();
        let run = CompletedRun::new(&Kafka, &settings, &history, counts, history.end());
        let warnings = audit.violations(&run);
        warnings.iter().map(Warning::to_string).collect()
    }

    fn warnings(operations: &[&str]) -> Vec<String> {
        let audit = SkippedMessages {
            has_known_clients: true,
        };
        warnings_of(&audit, operations)
    }

    #[test]
    fn skip_across_an_empty_poll_names_the_poll_and_the_send() {
        assert_eq!(
            warnings(&[ASSIGN, &poll(&[10]), &poll(&[]), &poll(&[30])]),
            [
                "n0: 1 message that a consumer skipped: operation 15 on n0 at 0.150 s polled key k \
                 from offset 11 and got offset 30, but not offset 20, which was acknowledged in \
                 operation 5 on n1 at 0.050 s"
            ]
        );
    }

    #[test]
    fn skip_before_the_first_message_needs_a_known_start() {
        let operations = [ASSIGN, &poll(&[30])];
        assert!(warnings(&operations)[0].starts_with("n0: 2 messages that consumers skipped"));
        assert_eq!(
            warnings_of(&SkippedMessages::default(), &operations),
            [""; 0]
        );
    }

    #[test]
    fn message_that_two_polls_skip_counts_once() {
        let unassign = "0 invoke assign []\n0 ok assign []\n";
        let once = [ASSIGN, &poll(&[30])].concat();
        assert_eq!(warnings(&[&once, unassign, &once]), warnings(&[&once]));
    }

    #[test]
    fn sparse_offsets_and_unacknowledged_sends_are_no_skips() {
        let operations = [ASSIGN, &poll(&[10]), &poll(&[]), &poll(&[20, 30])];
        assert_eq!(warnings(&operations), [""; 0]);
    }

    #[test]
    fn position_survives_an_assignment_only_if_the_key_stays_assigned() {
        let first = poll(&[10, 15]);
        let next = poll(&[20]);
        assert_eq!(warnings(&[ASSIGN, &first, ASSIGN, &next]), [""; 0]);
        let unassign = "0 invoke assign []\n0 ok assign []\n";
        assert_eq!(
            warnings(&[ASSIGN, &first, unassign, ASSIGN, &next]).len(),
            1
        );
        let failed = unassign.replace(" ok ", " fail ");
        assert_eq!(warnings(&[ASSIGN, &first, &failed, ASSIGN, &next]), [""; 0]);
    }

    #[test]
    fn failed_poll_hides_the_position_until_the_next_message() {
        assert_eq!(warnings(&[ASSIGN, FAILED_POLL, &poll(&[30])]), [""; 0]);
        assert_eq!(
            warnings(&[ASSIGN, FAILED_POLL, ASSIGN, &poll(&[30])]),
            [""; 0]
        );
        let later_skip = [ASSIGN, FAILED_POLL, &poll(&[15]), &poll(&[]), &poll(&[30])];
        assert_eq!(warnings(&later_skip).len(), 1);
    }

    #[test]
    fn skip_that_the_checker_reports_is_not_repeated() {
        assert_eq!(warnings(&[ASSIGN, &poll(&[10, 30])]), [""; 0]);
        assert_eq!(warnings(&[ASSIGN, &poll(&[10]), &poll(&[30])]), [""; 0]);
    }
}
