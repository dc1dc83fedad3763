//! Why an operation did not know of another one: the first reason that the records bear out.

use serde_json::Value as Json;

use super::case::{Case, interval, time};
use super::draft::Draft;
use super::fields::{self, Facts, ValueFields, entry};
use super::{Tone, service};
use crate::edn::Value;
use crate::history::Operation;
use crate::trace::{EndpointRole, MessageTable, role};
use std::time::Duration;

/// Two operations of which the second one should have known the first one, and what that was: a key, the old value that
/// the second one saw there if it saw one, and the new one.
pub(super) struct Question<'a>(
    pub [&'a Operation; 2],
    pub Option<(&'a Value, Option<&'a Value>, &'a Value)>,
);

type Reason = fn(&mut Draft<'_>, &Question<'_>) -> Option<String>;

/// What may be the reason; the further up, the more it explains.
const REASONS: [Reason; 8] = [
    alone,
    copy,
    old_answer,
    lost_update,
    refusal,
    kill,
    silence,
    source,
];

/// Tells why the second operation did not know of the first one, with the events that show it. Returns the rank of the
/// reason, and half a sentence.
pub(super) fn tell(draft: &mut Draft<'_>, question: &Question<'_>) -> Option<(usize, String)> {
    let mut reasons = REASONS.iter().enumerate();
    reasons.find_map(|(rank, reason)| Some((rank, reason(draft, question)?)))
}

/// A partition separated two nodes when each of them decided one of the operations.
pub(super) fn alone(draft: &mut Draft<'_>, question: &Question<'_>) -> Option<String> {
    let Question(operations, _) = *question;
    let (case, table) = (draft.case, draft.case.table);
    let [first, second] = operations.map(|operation| Decision::of(case, operation));
    let decisions = [first?, second?];
    let [a, b] = [0, 1].map(|side| &*decisions[side].node);
    let partition = case.faults.iter().find(|fault| {
        let mut times = decisions.iter().map(|decision| decision.at);
        fault.separates(a, b) && times.all(|at| fault.is_between(at, at))
    })?;
    for (operation, decision) in operations.iter().zip(&decisions) {
        for message in decision.hops.iter().map(|&hop| &table.rows[hop]) {
            let [from, to] = table.ends(message);
            let text = format!("{from} handed the {} on to {to}.", operation.f);
            draft.message(message, Tone::Plain, &operation.f, text);
        }
    }
    draft.fault(partition, Some([a, b]));
    let separated = format!("a partition separated {a} from {b}");
    // Without messages it is not known whom they asked.
    Some(match table.rows.is_empty() {
        true => separated,
        false => separated + ", and each of them decided alone",
    })
}

/// A message had brought the old value back, or the one with the new value came late or was dropped.
fn copy(draft: &mut Draft<'_>, question: &Question<'_>) -> Option<String> {
    let Question([first, second], change) = *question;
    let (case, table) = (draft.case, draft.case.table);
    let (key, old, new) = change?;
    // What a node knows does not matter for a write that it hands on.
    if old.is_none() && !Decision::of(case, second)?.hops.is_empty() {
        return None;
    }
    let (writer, reader) = (case.node(first), case.node(second));
    let entries = [entry(key, old.unwrap_or(new))?, entry(key, new)?];
    let fields = ValueFields::learn(case.history, table, Facts::Entries, &entries)?;
    let [with_old, with_new] = entries.map(|entry| {
        let rows = fields
            .rows_with(&entry)
            .into_iter()
            .map(|row| &table.rows[row]);
        let is_copy = |[from, to]: [&str; 2]| to == reader && role(from) == EndpointRole::Node;
        rows.filter(|row| is_copy(table.ends(row)))
            .collect::<Vec<_>>()
    });
    let written = case.whole(first).0.time;
    let answered = case.answer(second)?.time;
    let mut new_copies = with_new.into_iter();
    let new_copy = new_copies.find(|row| time(row.sent_us) >= written);
    let arrived = new_copy.and_then(|row| row.received_us).map(time);
    let had_new = match reader == writer {
        true => Some(written),
        false => arrived.filter(|at| *at < answered),
    };
    let (copy, tone, value) = match (had_new, arrived) {
        (Some(since), _) => {
            let is_between = |at| since < time(at) && time(at) < answered;
            let mut old_copies = with_old.iter();
            let back = old_copies.rfind(|row| row.received_us.is_some_and(is_between))?;
            (*back, Tone::Past, old?)
        }
        (None, Some(_)) => (new_copy?, Tone::Holds, new),
        (None, None) => (new_copy?, Tone::Wrong, new),
    };
    let what = format!("{value} for key {}", key.words());
    draft.delivery(copy, tone, &value.words(), &what);
    let [from, _] = table.ends(copy);
    Some(match (had_new, arrived) {
        (Some(_), _) => format!("a message from {from} had brought {value} back"),
        (None, Some(at)) => {
            let late = interval(at.saturating_sub(answered));
            let answer = old.map_or(format!("{reader} had answered"), |_| "the answer".into());
            format!("the message with {new} from {from} arrived {late} after {answer}")
        }
        (None, None) => format!("{from} sent it {new}, and {}", table.fate(copy)),
    })
}

/// A service answered the node with a value that had been replaced there.
fn old_answer(draft: &mut Draft<'_>, question: &Question<'_>) -> Option<String> {
    service::tell_old_answer(draft, question.0[1])
}

/// The node of one operation wrote over what that of the other had written to a service.
pub(super) fn lost_update(draft: &mut Draft<'_>, question: &Question<'_>) -> Option<String> {
    let (case, Question([first, second], change)) = (draft.case, question);
    service::tell_lost_update(draft, |found| {
        let are_of =
            |a, b| service::is_of(case, found.lost, a) && service::is_of(case, found.write, b);
        let is_dropped = change.is_some_and(|(.., new)| found.drops(case, first, new));
        is_dropped || are_of(first, second) || are_of(second, first)
    })
}

/// A node acknowledged one of the operations, which a service had refused.
pub(super) fn refusal(draft: &mut Draft<'_>, question: &Question<'_>) -> Option<String> {
    let mut operations = question.0.iter();
    operations.find_map(|operation| service::tell_refusal(draft, operation))
}

/// The node that decided both operations, or was asked for both, was killed in between.
pub(super) fn kill(draft: &mut Draft<'_>, question: &Question<'_>) -> Option<String> {
    let Question([first, second], _) = *question;
    let case = draft.case;
    let (from, to) = (case.whole(first).0.time, case.answer(second)?.time);
    let asked = [first, second].map(|operation| case.known_node(operation));
    let decided = [first, second].map(|operation| Some(Decision::of(case, operation)?.node));
    let same = [decided, asked].into_iter().filter(|[a, b]| a == b);
    let mut nodes = same.filter_map(|[node, _]| node);
    let node = nodes.find(|node| draft.last_kill(node, from, to).is_some())?;
    Some(format!("{node} was killed in between"))
}

/// The nodes do not talk to each other.
fn silence(draft: &mut Draft<'_>, question: &Question<'_>) -> Option<String> {
    let Question([first, second], _) = *question;
    let (case, table) = (draft.case, draft.case.table);
    let is_one = case.node(first) == case.node(second);
    let mut rows = table.rows.iter();
    let is_silent = rows.len() > 0 && !rows.any(|row| table.is_between_servers(row));
    (is_silent && !is_one).then(|| "the nodes sent each other no message".to_owned())
}

/// The node of the second operation took the old value from itself, or from another one.
fn source(draft: &mut Draft<'_>, question: &Question<'_>) -> Option<String> {
    let Question([first, second], change) = *question;
    let (case, table) = (draft.case, draft.case.table);
    let old = change.map(|(_, old, _)| old.map(Value::words));
    let node = case.known_node(second);
    // A node need not ask about what it did itself.
    let node = node.filter(|node| change.is_some() || *node != case.node(first));
    let node = node.filter(|_| !table.rows.is_empty() && old != Some(None))?;
    let decision = Decision::of(case, second)?;
    let Some(&request) = decision.hops.last() else {
        return Some(format!("{node} answered without asking another node"));
    };
    let (message, old) = (&table.rows[table.rows[request].answer?], old??);
    let [source, _] = table.ends(message);
    let text = format!("{source} answered {node} with {old}.");
    draft.message(message, Tone::Past, &old, text);
    Some(format!("{source} had answered it with {old}"))
}

/// Where an operation was decided.
struct Decision {
    /// The node or service that answered without asking another about it.
    node: String,
    /// The rows of the requests by which nodes handed the operation on to it.
    hops: Vec<usize>,
    /// The time at which it answered.
    at: Duration,
}

impl Decision {
    /// Follows an operation from the node that a client asked; `None` if the messages do not show who decided, or if
    /// several nodes took part.
    fn of(case: &Case<'_>, operation: &Operation) -> Option<Decision> {
        let table = case.table;
        if table.rows.is_empty() {
            return Some(Decision {
                node: case.known_node(operation)?,
                hops: Vec::new(),
                at: case.answer(operation)?.time,
            });
        }
        let mut request = case.request(operation)?;
        let subject = scalars(table, request);
        let mut hops = Vec::new();
        loop {
            let answer = table.rows[request].answer?;
            match asked(table, request, answer, &subject)[..] {
                [] => {
                    return Some(Decision {
                        node: table.ends(&table.rows[request])[1].to_owned(),
                        hops,
                        at: time(table.rows[answer].sent_us),
                    });
                }
                [next] if hands_on(table, request, next) => {
                    hops.push(next);
                    request = next;
                }
                _ => return None,
            }
        }
    }
}

/// Returns the messages about a subject that a node sent to other servers before it answered a request, and after which it
/// heard from them in time.
fn asked(table: &MessageTable, request: usize, answer: usize, subject: &[Json]) -> Vec<usize> {
    let rows = &table.rows;
    let (node, arrived) = (rows[request].dest, rows[request].received_us);
    let end = rows[answer].sent_us;
    let has_heard = |row: usize| {
        rows[row + 1..answer].iter().any(|message| {
            let is_back = message.src == rows[row].dest && message.dest == node;
            is_back && message.received_us.is_some_and(|at| at <= end)
        })
    };
    let is_about = |row: usize| {
        let data = scalars(table, row);
        subject.iter().all(|part| data.contains(part))
    };
    let asked = (request + 1..answer).filter(|&row| {
        let message = &rows[row];
        let is_own = message.src == node && Some(message.sent_us) >= arrived;
        let is_to_server = role(table.ends(message)[1]) != EndpointRole::Client;
        is_own && is_to_server && has_heard(row) && is_about(row)
    });
    asked.collect()
}

/// Returns whether one request hands another one on: it has the same type, or its answer has.
fn hands_on(table: &MessageTable, request: usize, next: usize) -> bool {
    let answer_kind = |row: usize| Some(table.rows[table.rows[row].answer?].kind);
    table.rows[request].kind == table.rows[next].kind || answer_kind(request) == answer_kind(next)
}

/// Returns the numbers and texts of a message's data, wherever they are in it.
pub(super) fn scalars(table: &MessageTable, row: usize) -> Vec<Json> {
    let data = Json::Object(table.data(&table.rows[row]));
    fields::scalars(&data).cloned().collect()
}
