//! In a counter workload, finds the first message that a node merged incorrectly.
//!
//! When a node receives a count, it merges that count into its own count by some rule, such as taking the maximum. The
//! messages do not reveal the rule. This module therefore replays the recorded messages under each common rule, and
//! accepts a rule only if the replay reproduces the result of every read. Such a rule *explains* the run.
//!
//! A node keeps either a single count or one count per node. In both cases, the node's *sum* is its view of the whole
//! counter.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde_json::{Map, Value as Json};

use super::counts::{Counts, Format, sum};
use super::{Cause, Row};
use crate::explanation::Tone;
use crate::explanation::anomaly::Anomaly;
use crate::explanation::records::{Records, to_history_time};
use crate::history::{Kind, Operation};
use crate::trace::{EndpointRole, MessageTable, role};

/// How many messages are inspected to guess which fields hold the counts.
const SAMPLED_MESSAGES: usize = 40;
/// The maximum number of message formats to try. A format specifies which fields of a message hold the counts.
const MAX_FORMATS: usize = 12;

/// The sum in a message is compared with this many of the sender's most recent states. The latest state alone is not
/// enough, because the sender's sum may change before Eddy records the message as sent.
const MAX_RECENT_STATES: usize = 4;

/// A *mismatch* is a message whose sum matches none of the sender's recent states. A format is accepted only if fewer
/// than 1 in this many messages are mismatches.
const MESSAGES_PER_MISMATCH: usize = 10;

/// Finds the first merge that left a node with a wrong sum. Returns `None` if no rule explains the run. Also returns
/// `None` if several rules explain the run but disagree about the first wrong merge.
pub(super) fn find_first_wrong_merge(records: &Records<'_>) -> Option<WrongMerge> {
    let trace = CounterTrace::new(records);
    let mut merges: Vec<WrongMerge> = Vec::new();
    for format in trace.candidate_formats() {
        for rule in [MergeRule::Max, MergeRule::Add, MergeRule::Replace] {
            for protects_own_count in [false, true] {
                // With `protects_own_count`, a node never lets a message change the count of its own additions. That
                // option makes sense only for formats with one count per node.
                if !protects_own_count || format.is_per_node {
                    merges.extend(replay_with_rule(&trace, &format, rule, protects_own_count));
                }
            }
        }
    }
    let mut first_merge = merges.first()?.clone();
    let outcome = |merge: &WrongMerge| (merge.message, merge.after);
    if merges
        .iter()
        .any(|other| outcome(other) != outcome(&first_merge))
    {
        return None;
    }
    // Report the rule only if all replays that explain the run agree on it.
    if merges
        .iter()
        .any(|other| (other.rule, other.is_per_node) != (first_merge.rule, first_merge.is_per_node))
    {
        first_merge.rule = None;
    }
    Some(first_merge)
}

impl MergeRule {
    fn merge(self, own: i128, received: i128) -> i128 {
        match self {
            MergeRule::Max => own.max(received),
            MergeRule::Add => own + received,
            MergeRule::Replace => received,
        }
    }
}

/// An event that the replay processes: a client's addition, or the sending or receipt of a message between nodes.
#[derive(Clone, Copy)]
enum CounterEvent {
    Added(i128),
    Sent,
    Received,
}

/// A successful read by a client.
struct Read {
    node: usize,
    arrived_us: i64,
    replied_us: i64,
    value: i128,
}

/// The events of a run that affect or reveal the nodes' counts.
struct CounterTrace<'a> {
    table: &'a MessageTable,
    /// The events, in chronological order. Each has its time in microseconds, its row in `table`, and its kind.
    events: Vec<(i64, usize, CounterEvent)>,
    reads: Vec<Read>,
    /// The `add` operations that each node received, in order of arrival. Each operation is paired with its delta.
    adds: BTreeMap<usize, Vec<(&'a Operation, i128)>>,
    /// The bodies of the messages between nodes, keyed by their row in `table`.
    bodies: BTreeMap<usize, Map<String, Json>>,
}

impl<'a> CounterTrace<'a> {
    fn new(records: &'a Records<'_>) -> CounterTrace<'a> {
        let table = records.table;
        let mut trace = CounterTrace {
            table,
            events: Vec::new(),
            reads: Vec::new(),
            adds: BTreeMap::new(),
            bodies: BTreeMap::new(),
        };
        let mut adds = Vec::new();
        for (invocation, completion) in records.history.pairs() {
            let Some(request) = records.request_row(invocation) else {
                continue;
            };
            let row = &table.rows[request];
            let kind = completion.map(|entry| entry.kind);
            let value = completion.and_then(|entry| entry.value.as_int());
            match (&*invocation.f, row.received_us, value.zip(row.answer)) {
                ("add", Some(at_us), _) if kind != Some(Kind::Fail) => {
                    let delta = invocation.value.as_int().unwrap_or_default().into();
                    adds.push((at_us, request, invocation, delta));
                }
                ("read", Some(arrived_us), Some((value, answer))) if kind == Some(Kind::Ok) => {
                    let (node, replied_us) = (row.dest, table.rows[answer].sent_us);
                    trace.reads.push(Read {
                        node,
                        arrived_us,
                        replied_us,
                        value: value.into(),
                    });
                }
                _ => {}
            }
        }
        adds.sort_by_key(|&(at_us, request, ..)| (at_us, request));
        for (at_us, request, add, delta) in adds {
            trace
                .events
                .push((at_us, request, CounterEvent::Added(delta)));
            let node = table.rows[request].dest;
            trace.adds.entry(node).or_default().push((add, delta));
        }
        for (row_index, row) in table.rows.iter().enumerate() {
            if table.ends(row).map(role) == [EndpointRole::Node; 2] {
                trace.bodies.insert(row_index, table.data(row));
                trace
                    .events
                    .push((row.sent_us, row_index, CounterEvent::Sent));
                let receive_event = row
                    .received_us
                    .map(|at_us| (at_us, row_index, CounterEvent::Received));
                trace.events.extend(receive_event);
            }
        }
        trace.events.sort_by_key(|(at_us, row, _)| (*at_us, *row));
        trace
    }

    fn candidate_formats(&self) -> Vec<Format> {
        let sample = self.bodies.values().take(SAMPLED_MESSAGES);
        let formats: BTreeSet<Format> = sample.flat_map(Format::all_matching).collect();
        formats.into_iter().take(MAX_FORMATS).collect()
    }

    /// Returns the sum of the additions in `included`.
    fn correct_sum(&self, included: &IncludedAdds) -> i128 {
        self.included_adds(included).map(|(_, delta)| delta).sum()
    }

    fn included_adds(
        &self,
        included: &IncludedAdds,
    ) -> impl Iterator<Item = (&'a Operation, i128)> {
        let included = included.iter();
        included.flat_map(|(node, count)| self.adds[node][..*count].iter().copied())
    }
}

/// Identifies the additions that a sum includes. An entry `(node, n)` stands for the first `n` additions that `node`
/// received from clients. Nodes always send their entire count, so a sum that includes one of a node's additions also
/// includes that node's earlier additions.
type IncludedAdds = BTreeMap<usize, usize>;

/// A node's counts, from time `since_us` until the node's next state begins.
#[derive(Clone, Default)]
struct State {
    since_us: i64,
    counts: Counts,
    included: IncludedAdds,
}

/// Replays a run under the assumption that nodes merge by `rule`. With `protects_own_count`, a node never lets a
/// message change the count of its own additions. Returns the first wrong merge. Returns `None` if all merges are
/// correct, or if the rule fails to explain some read.
fn replay_with_rule(
    trace: &CounterTrace<'_>,
    format: &Format,
    rule: MergeRule,
    protects_own_count: bool,
) -> Option<WrongMerge> {
    let table = trace.table;
    // `states` holds each node's states in chronological order. `in_flight` maps the row of each undelivered message to
    // the additions that its sum includes.
    let mut states: BTreeMap<usize, Vec<State>> = BTreeMap::new();
    let mut in_flight: BTreeMap<usize, IncludedAdds> = BTreeMap::new();
    // `mismatch_count` counts the messages whose sum matches none of the sender's recent states.
    let (mut message_count, mut mismatch_count, mut wrong_merge) = (0, 0, None);
    for &(at_us, row, event) in &trace.events {
        let message = &table.rows[row];
        let counts = trace.bodies.get(&row).map(|body| format.parse_counts(body));
        let last_state = states.get(&message.dest).and_then(|states| states.last());
        let mut state = last_state.cloned().unwrap_or_default();
        match (event, counts) {
            (CounterEvent::Added(delta), _) => {
                // A count is keyed by `(is_decrement, node name)`. The name is empty if there is only a single count.
                let name = Some(&table.endpoints[message.dest]).filter(|_| format.is_per_node);
                let is_decrement = delta < 0 && format.has_decrements();
                let key = (is_decrement, name.cloned().unwrap_or_default());
                let count = state.counts.entry(key).or_default();
                *count += if is_decrement { -delta } else { delta };
                *state.included.entry(message.dest).or_default() += 1;
            }
            (CounterEvent::Sent, Some(Some(counts))) => {
                let states = states.get(&message.src).map_or(&[][..], Vec::as_slice);
                let mut recent_states = states.iter().rev().take(MAX_RECENT_STATES);
                match recent_states.find(|state| sum(&state.counts) == sum(&counts)) {
                    Some(state) => drop(in_flight.insert(row, state.included.clone())),
                    None => mismatch_count += 1,
                }
                message_count += 1;
                continue;
            }
            (CounterEvent::Received, Some(Some(counts))) => {
                let (before, received) = (sum(&state.counts), sum(&counts));
                let receiver_name = &table.endpoints[message.dest];
                let counts = counts.into_iter();
                for (key, count) in
                    counts.filter(|(key, _)| !protects_own_count || key.1 != *receiver_name)
                {
                    let own_count = state.counts.entry(key).or_default();
                    *own_count = rule.merge(*own_count, count);
                }
                let sender_adds = in_flight.remove(&row).unwrap_or_default();
                let were_inputs_correct = trace.correct_sum(&state.included) == before
                    && trace.correct_sum(&sender_adds) == received;
                for (node, count) in sender_adds {
                    let included = state.included.entry(node).or_default();
                    *included = count.max(*included);
                }
                let (after, correct) = (sum(&state.counts), trace.correct_sum(&state.included));
                if wrong_merge.is_none() && were_inputs_correct && after != correct {
                    let adds = trace
                        .included_adds(&state.included)
                        .map(|(add, _)| add.index)
                        .collect();
                    wrong_merge = Some(WrongMerge {
                        message: row,
                        before,
                        received,
                        after,
                        correct,
                        adds,
                        rule: Some(rule),
                        is_per_node: format.is_per_node,
                    });
                }
            }
            _ => continue,
        }
        state.since_us = at_us;
        states.entry(message.dest).or_default().push(state);
    }
    let is_explained = |read: &Read| {
        let states = states.get(&read.node).map_or(&[][..], Vec::as_slice);
        // If a message and the read arrived at the same time, the node may have handled the read first. So start with
        // the last state that began strictly before the read arrived.
        let start = states.partition_point(|state| state.since_us < read.arrived_us);
        let end = states.partition_point(|state| state.since_us <= read.replied_us);
        let mut values = states[start.saturating_sub(1)..end].iter();
        values.any(|state| sum(&state.counts) == read.value) || start == 0 && read.value == 0
    };
    // Reject this format if the messages carry individual additions (deltas) rather than sums. Such messages cause many
    // mismatches, because a delta equals the sender's sum only for the sender's first addition.
    let messages_carry_sums = mismatch_count * MESSAGES_PER_MISMATCH < message_count;
    wrong_merge.filter(|_| messages_carry_sums && trace.reads.iter().all(is_explained))
}

/// The first wrong merge in a counter run. In a *merge*, a node combines a count from a peer with its own count.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct WrongMerge {
    message: Row,
    /// The receiver's count before the merge.
    before: i128,
    /// The count in the message.
    received: i128,
    /// The receiver's count after the merge.
    after: i128,
    /// The count that the merge should have produced.
    correct: i128,
    /// The history indices of the `add` operations that contributed to `before` or to `received`.
    adds: Vec<usize>,
    /// The merge rule that the node appears to use, or `None` if its merges do not match exactly one rule.
    rule: Option<MergeRule>,
    /// Whether messages carry a count per node rather than a single sum.
    is_per_node: bool,
}

impl Cause for WrongMerge {
    fn name(&self) -> &'static str {
        "wrong-merge"
    }

    fn render(&self, anomaly: &mut Anomaly<'_>) -> String {
        let draft = &mut anomaly.draft;
        let WrongMerge {
            before,
            received,
            after,
            correct,
            ..
        } = *self;
        if self.adds.len() <= MAX_ADDITIONS_SHOWN {
            for &add in &self.adds {
                draft.add_operation_by_index(add, Tone::Plain);
            }
        }
        let message = &draft.records.table.rows[self.message];
        let [from, to] = draft.records.table.ends(message);
        let kill = draft
            .records
            .last_kill(from, Duration::ZERO, to_history_time(message.sent_us));
        let sender_prefix = if kill.is_some() { "the restarted " } else { "" };
        let text = format!(
            "{to} had {before}, received {received} from {sender_prefix}{from}, and then counted {after} instead of {correct}"
        );
        draft.add_message(
            message,
            Tone::Wrong,
            &format!("{received}: now {after}, not {correct}"),
            format!("{text}."),
        );
        let assumption = match (self.rule, self.is_per_node) {
            (None, _) => return text,
            (Some(MergeRule::Max), false) => "the larger sum included the smaller one",
            (Some(MergeRule::Max), true) => "the count of a node could only grow",
            (Some(MergeRule::Add), _) => "it had counted none of that before",
            (Some(MergeRule::Replace), _) => {
                "the last message to arrive were always the newest and complete"
            }
        };
        format!("{text}, as if {assumption}")
    }
}

/// How a node merges a received count with its own.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum MergeRule {
    Max,
    Add,
    Replace,
}

/// The maximum number of additions to show for a wrong merge. If the merge involves more additions than this, the
/// explanation shows none of them.
const MAX_ADDITIONS_SHOWN: usize = 4;

#[cfg(test)]
mod tests {
    use crate::explanation::tests::explain_run;
    use crate::workload::GCounter;

    /// Explains a small run, and returns the explanation's headline. In the run, `n0` adds 3 and `n1` adds 4. Then `n0`
    /// sends `n1` a message with the fields in `message`. Finally, a client's read at `n1` returns `read_value`.
    fn headline(message: &str, read_value: i64) -> String {
        let history = format!(
            "0 invoke add 3\n0 ok add 3\n1 invoke add 4\n1 ok add 4\n\
             1 invoke read nil :final? true\n1 ok read {read_value} :final? true"
        );
        let message = format!(r#"[25000,3,"n0","n1",null,{{"type":"state",{message}}}]"#);
        let answer = format!(
            r#"[41000,5,"n1","c1",null,{{"type":"read_ok","value":{read_value},"in_reply_to":2}}]"#
        );
        // A sent message is `[time, ID, sender, receiver, operation index, body]`, and its delivery is `[time, ID]`.
        let log = [
            r#"[100,1,"c0","n0",0,{"type":"add","delta":3,"msg_id":1}]"#,
            "[100,1]",
            r#"[20100,2,"c1","n1",2,{"type":"add","delta":4,"msg_id":1}]"#,
            "[20100,2]",
            &message,
            "[26000,3]",
            r#"[40100,4,"c1","n1",4,{"type":"read","msg_id":2}]"#,
            "[40100,4]",
            &answer,
            "[41100,5]",
        ];
        explain_run(&GCounter, &history, &log).headline()
    }

    #[test]
    fn wrong_sum_is_blamed_on_an_incorrect_merge() {
        assert_eq!(
            headline(r#""sum":3"#, 4),
            "n1 returned a final value of 4 instead of 7: n1 had 4, received 3 from n0, and then counted 4 instead of 7, \
             as if the larger sum included the smaller one."
        );
        assert_eq!(
            headline(r#""sum":3"#, 3),
            "n1 returned a final value of 3 instead of 7: n1 had 4, received 3 from n0, and then counted 3 instead of 7, \
             as if the last message to arrive were always the newest and complete."
        );
    }

    #[test]
    fn merge_is_not_blamed_if_no_rule_explains_the_read() {
        for (message, read_value) in [(r#""sum":3"#, 5), (r#""counts":{"n0":3}"#, 4)] {
            let headline = headline(message, read_value);
            assert!(!headline.contains("received"), "{headline}");
        }
    }
}
