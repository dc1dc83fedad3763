//! Finds the message whose incorrect merge first made a counter wrong.
//!
//! A node's merge rule is not visible in its messages. This module therefore replays the recorded messages under each
//! common rule, and accepts a rule only if it explains the value of every read in the run.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Map, Value as Json};

use super::counts::{Counts, Format, sum};
use crate::explanation::cause::{Merge, Rule};
use crate::explanation::records::Records;
use crate::history::{Kind, Operation};
use crate::trace::{EndpointRole, MessageTable, role};

/// The number of messages that are searched for fields with sums, and the maximum number of formats that are tried.
const SAMPLED_MESSAGES: usize = 40;
const FORMATS_MAX: usize = 12;

/// The number of a sender's recent states that are compared with a message. The message may reflect an earlier state,
/// because it is recorded shortly after the node created it.
const STATES_SEARCHED: usize = 4;

/// A field is assumed to hold the sender's sum if fewer than 1 in `MESSAGES_PER_MISMATCH` messages have a different
/// value in that field.
const MESSAGES_PER_MISMATCH: usize = 10;

/// Finds the first merge that left a node with a wrong count.
pub(super) fn find(records: &Records<'_>) -> Option<Merge> {
    let run = CounterTrace::new(records);
    let mut found: Vec<Merge> = Vec::new();
    for format in run.formats() {
        for rule in [Rule::Greater, Rule::Add, Rule::Replace] {
            for keeps_own in [false, true] {
                // With a single sum, there is no per-node entry that a node could keep.
                if !keeps_own || format.by_node {
                    found.extend(replay(&run, &format, rule, keeps_own));
                }
            }
        }
    }
    let mut first = found.first()?.clone();
    let outcome = |merge: &Merge| (merge.message, merge.after);
    if found.iter().any(|other| outcome(other) != outcome(&first)) {
        return None;
    }
    if found
        .iter()
        .any(|other| (other.rule, other.by_node) != (first.rule, first.by_node))
    {
        first.rule = None;
    }
    Some(first)
}

impl Rule {
    fn merge(self, own: i128, received: i128) -> i128 {
        match self {
            Rule::Greater => own.max(received),
            Rule::Add => own + received,
            Rule::Replace => received,
        }
    }
}

/// An event that may change a node's count.
#[derive(Clone, Copy)]
enum CountEvent {
    Added(i128),
    Sent,
    Received,
}

/// A successful read by a client.
struct Read {
    node: usize,
    arrived_us: i64,
    answered_us: i64,
    value: i128,
}

/// The events of a run that reveal how its nodes count.
struct CounterTrace<'a> {
    table: &'a MessageTable,
    /// The time, the message row and the kind of each event, sorted by time and row.
    events: Vec<(i64, usize, CountEvent)>,
    reads: Vec<Read>,
    /// The additions of each node, in order of arrival.
    adds: BTreeMap<usize, Vec<(&'a Operation, i128)>>,
    bodies: BTreeMap<usize, Map<String, Json>>,
}

impl<'a> CounterTrace<'a> {
    fn new(records: &'a Records<'_>) -> CounterTrace<'a> {
        let table = records.table;
        let mut run = CounterTrace {
            table,
            events: Vec::new(),
            reads: Vec::new(),
            adds: BTreeMap::new(),
            bodies: BTreeMap::new(),
        };
        let mut adds = Vec::new();
        for (invocation, completion) in records.history.pairs() {
            let Some(request) = records.request(invocation) else {
                continue;
            };
            let row = &table.rows[request];
            let kind = completion.map(|entry| entry.kind);
            let value = completion.and_then(|entry| entry.value.as_int());
            match (&*invocation.f, row.received_us, value.zip(row.answer)) {
                ("add", Some(at), _) if kind != Some(Kind::Fail) => {
                    let delta = invocation.value.as_int().unwrap_or_default().into();
                    adds.push((at, request, invocation, delta));
                }
                ("read", Some(arrived_us), Some((value, answer))) if kind == Some(Kind::Ok) => {
                    let (node, answered_us) = (row.dest, table.rows[answer].sent_us);
                    run.reads.push(Read {
                        node,
                        arrived_us,
                        answered_us,
                        value: value.into(),
                    });
                }
                _ => {}
            }
        }
        adds.sort_by_key(|&(at, request, ..)| (at, request));
        for (at, request, add, delta) in adds {
            run.events.push((at, request, CountEvent::Added(delta)));
            let node = table.rows[request].dest;
            run.adds.entry(node).or_default().push((add, delta));
        }
        for (number, row) in table.rows.iter().enumerate() {
            if table.ends(row).map(role) == [EndpointRole::Node; 2] {
                run.bodies.insert(number, table.data(row));
                run.events.push((row.sent_us, number, CountEvent::Sent));
                let received = row.received_us.map(|at| (at, number, CountEvent::Received));
                run.events.extend(received);
            }
        }
        run.events.sort_by_key(|(at, row, _)| (*at, *row));
        run
    }

    fn formats(&self) -> Vec<Format> {
        let sample = self.bodies.values().take(SAMPLED_MESSAGES);
        let formats: BTreeSet<Format> = sample.flat_map(Format::of).collect();
        formats.into_iter().take(FORMATS_MAX).collect()
    }

    /// Returns the sum of the additions in `included`.
    fn correct_sum(&self, included: &IncludedAdds) -> i128 {
        self.included(included).map(|(_, delta)| delta).sum()
    }

    fn included(&self, included: &IncludedAdds) -> impl Iterator<Item = (&'a Operation, i128)> {
        let included = included.iter();
        included.flat_map(|(node, count)| self.adds[node][..*count].iter().copied())
    }
}

/// How many of each node's additions a count includes. Nodes send their entire count, so the included additions are
/// always a prefix of that node's additions.
type IncludedAdds = BTreeMap<usize, usize>;

/// A node's counts from time `since_us` until its next state.
#[derive(Clone, Default)]
struct State {
    since_us: i64,
    counts: Counts,
    included: IncludedAdds,
}

/// Replays a run under the assumption that nodes merge by `rule`. With `keeps_own`, a node ignores received values for
/// its own entry. Returns the first wrong merge, provided that the rule explains every read.
fn replay(run: &CounterTrace<'_>, format: &Format, rule: Rule, keeps_own: bool) -> Option<Merge> {
    let table = run.table;
    // `states` has each node's states in chronological order. `sent` maps the row of each message in flight to the
    // additions that its count includes.
    let mut states: BTreeMap<usize, Vec<State>> = BTreeMap::new();
    let mut sent: BTreeMap<usize, IncludedAdds> = BTreeMap::new();
    // The number of messages, and the number of messages whose value is not the sender's count.
    let (mut message_count, mut mismatch_count, mut wrong_merge) = (0, 0, None);
    for &(at, row, event) in &run.events {
        let message = &table.rows[row];
        let counts = run.bodies.get(&row).map(|body| format.read(body));
        let last = states.get(&message.dest).and_then(|states| states.last());
        let mut state = last.cloned().unwrap_or_default();
        match (event, counts) {
            (CountEvent::Added(delta), _) => {
                let name = Some(&table.endpoints[message.dest]).filter(|_| format.by_node);
                let is_decrement = delta < 0 && format.has_negative();
                let key = (is_decrement, name.cloned().unwrap_or_default());
                let count = state.counts.entry(key).or_default();
                *count += if is_decrement { -delta } else { delta };
                *state.included.entry(message.dest).or_default() += 1;
            }
            (CountEvent::Sent, Some(Some(counts))) => {
                let states = states.get(&message.src).map_or(&[][..], Vec::as_slice);
                let mut latest = states.iter().rev().take(STATES_SEARCHED);
                match latest.find(|state| sum(&state.counts) == sum(&counts)) {
                    Some(state) => drop(sent.insert(row, state.included.clone())),
                    None => mismatch_count += 1,
                }
                message_count += 1;
                continue;
            }
            (CountEvent::Received, Some(Some(counts))) => {
                let (before, received) = (sum(&state.counts), sum(&counts));
                let own = &table.endpoints[message.dest];
                let counts = counts.into_iter();
                for (key, count) in counts.filter(|(key, _)| !keeps_own || key.1 != *own) {
                    let own_count = state.counts.entry(key).or_default();
                    *own_count = rule.merge(*own_count, count);
                }
                let sent = sent.remove(&row).unwrap_or_default();
                let was_correct = run.correct_sum(&state.included) == before
                    && run.correct_sum(&sent) == received;
                for (node, count) in sent {
                    let included = state.included.entry(node).or_default();
                    *included = count.max(*included);
                }
                let (after, correct) = (sum(&state.counts), run.correct_sum(&state.included));
                if wrong_merge.is_none() && was_correct && after != correct {
                    let adds = run
                        .included(&state.included)
                        .map(|(add, _)| add.index)
                        .collect();
                    wrong_merge = Some(Merge {
                        message: row,
                        before,
                        received,
                        after,
                        correct,
                        adds,
                        rule: Some(rule),
                        by_node: format.by_node,
                    });
                }
            }
            _ => continue,
        }
        state.since_us = at;
        states.entry(message.dest).or_default().push(state);
    }
    let is_explained = |read: &Read| {
        let states = states.get(&read.node).map_or(&[][..], Vec::as_slice);
        // A message that arrived at the same time as the read may have been handled after it.
        let first = states.partition_point(|state| state.since_us < read.arrived_us);
        let end = states.partition_point(|state| state.since_us <= read.answered_us);
        let mut values = states[first.saturating_sub(1)..end].iter();
        values.any(|state| sum(&state.counts) == read.value) || first == 0 && read.value == 0
    };
    // Reject messages that carry deltas. The first few deltas look like sums, but later ones do not.
    let are_sums = mismatch_count * MESSAGES_PER_MISMATCH < message_count;
    wrong_merge.filter(|_| are_sums && run.reads.iter().all(is_explained))
}

#[cfg(test)]
mod tests {
    use crate::explanation::tests::explain_run;
    use crate::workload::GCounter;

    /// Returns the headline of a run in which `n0` adds 3, `n1` adds 4, `n0` sends `message` to `n1`, and `n1` returns
    /// `read`.
    fn headline(message: &str, read: i64) -> String {
        let history = format!(
            "0 invoke add 3\n0 ok add 3\n1 invoke add 4\n1 ok add 4\n\
             1 invoke read nil :final? true\n1 ok read {read} :final? true"
        );
        let message = format!(r#"[25000,3,"n0","n1",null,{{"type":"state",{message}}}]"#);
        let answer = format!(
            r#"[41000,5,"n1","c1",null,{{"type":"read_ok","value":{read},"in_reply_to":2}}]"#
        );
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
    fn wrong_sum_is_explained_by_the_message_that_was_merged_wrongly() {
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
    fn merge_is_not_blamed_unless_the_reads_confirm_it() {
        for (message, read) in [(r#""sum":3"#, 5), (r#""counts":{"n0":3}"#, 4)] {
            let headline = headline(message, read);
            assert!(!headline.contains("received"), "{headline}");
        }
    }
}
