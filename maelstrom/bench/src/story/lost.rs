//! A value that was acknowledged, and is missing from a later read.

use std::collections::BTreeSet;
use std::time::Duration;

use serde_json::Value as Json;

use super::case::{Case, Told, clearest, interval, time};
use super::draft::Draft;
use super::fields::{Facts, ValueFields, element};
use super::spread::Spread;
use super::{Record, Shape, Story, Tone, service};
use crate::check::set_full::{LostElement, SetAnalysis};
use crate::edn::Value;
use crate::history::{Kind, Operation};
use crate::trace::{EndpointRole, MessageRow, MessageTable, role};

/// The number of lost values among which the one with the clearest story is looked for.
const CANDIDATES: usize = 8;

/// The maximum number of messages on the way of the value that are shown; the last ones matter.
const WAY_MAX: usize = 3;

/// The number of reads among which one that shows the value is looked for.
const READS_SEARCHED: usize = 1000;

pub(super) fn tell(case: &Case<'_>) -> Option<Story> {
    let analysis = case.results.workload_as::<SetAnalysis>()?;
    let candidates = analysis.lost_elements.iter().take(CANDIDATES);
    let values = candidates.clone();
    let values = values.map(|lost| element(&lost.element).unwrap_or_default());
    let values: Vec<String> = values.collect();
    let fields = ValueFields::learn(case.history, case.table, Facts::Elements, &values);
    let fields = fields.filter(ValueFields::are_known);
    let stories = candidates.zip(&values).flat_map(|(lost, value)| {
        let spread = fields.as_ref().and_then(|fields| fields.spread(value));
        let sightings = Sighting::all(case, &lost.element);
        // The last read of each node may miss it. The node whose message was dropped tells more than those behind it.
        let mut nodes = BTreeSet::new();
        let last = sightings
            .iter()
            .filter(|sighting| nodes.insert(&sighting.node));
        let knows = |read: &Operation| case.whole(read).0.index > lost.known;
        let misses = last
            .filter(|last| !last.has && knows(last.read))
            .map(|last| last.read);
        let misses = misses.chain(case.history.get(lost.last_absent));
        let stories =
            misses.filter_map(|read| Loss::tell(case, lost, read, &sightings, spread.as_ref()));
        stories.collect::<Vec<_>>()
    });
    clearest(stories)
}

/// A read of a set, which shows a value or misses it.
struct Sighting<'a> {
    read: &'a Operation,
    node: String,
    has: bool,
}

impl<'a> Sighting<'a> {
    /// Returns the last reads, the latest first.
    fn all(case: &Case<'a>, value: &Value) -> Vec<Sighting<'a>> {
        let answers = case
            .history
            .clients()
            .rev()
            .filter(|op| op.kind == Kind::Ok);
        let reads = answers.filter(|op| op.f == "read").take(READS_SEARCHED);
        let sightings = reads.map(|read| Sighting {
            read,
            node: case.node(read),
            has: read.value.as_seq().unwrap_or_default().contains(value),
        });
        sightings.collect()
    }
}

/// A node that lacks a value, and its story so far.
struct Loss<'a> {
    draft: Draft<'a>,
    value: String,
    /// The read that misses the value, and its node.
    missing: &'a Operation,
    node: String,
    sightings: &'a [Sighting<'a>],
}

/// What became of a value: how little that explains, what the node did, why, and the node of which a read shows the value
/// best.
type Fate = (usize, &'static str, String, Option<String>);

impl<'a> Loss<'a> {
    fn tell(
        case: &'a Case<'_>,
        lost: &'a LostElement,
        missing: &'a Operation,
        sightings: &'a [Sighting<'a>],
        spread: Option<&Spread<'_>>,
    ) -> Option<Told> {
        let mut adds = case.history.pairs().map(|(add, _)| add);
        let add = adds.find(|add| add.f != "read" && add.value == lost.element)?;
        let (value, node) = (lost.element.to_string(), case.node(missing));
        let end = case.table.endpoints.iter().position(|end| *end == node);
        let draft = Draft::new(case);
        let mut loss = Loss {
            draft,
            value,
            missing,
            node,
            sightings,
        };
        loss.draft.subject.member = Some(&lost.element);
        let added = loss.draft.tell(add, Tone::Plain);
        let draft = &mut loss.draft;
        let stored =
            service::tell_lost_update(draft, |found| found.drops(case, add, &lost.element))
                .or_else(|| service::tell_refusal(draft, add))
                .or_else(|| service::tell_old_answer(draft, missing));
        if stored.is_none() {
            loss.mark(added, &case.node(add), Tone::Holds);
        }
        let (rank, did, cause, witness) = match (stored, spread.zip(end)) {
            (Some(cause), _) => (0, "does not show", cause, None),
            (_, None) => {
                let by = match (case.answer(add), case.known_node(add)) {
                    (None, _) => "another read had shown it".to_owned(),
                    (_, Some(node)) => format!("{node} had acknowledged it"),
                    (_, None) => "it had been acknowledged".to_owned(),
                };
                (60, "does not show", by, None)
            }
            (_, Some((spread, end))) => {
                match (spread.received.get(&end), &spread.missing_to(end)[..]) {
                    (Some(receipt), _) => loss.arrived(&spread.way_to(end)?, time(receipt.at_us)),
                    (None, []) => loss.not_sent(spread, end),
                    (None, attempts) => loss.not_arrived(spread, end, attempts),
                }
            }
        };
        let shown = sightings.iter().filter(|sighting| sighting.has);
        let shown =
            shown.max_by_key(|shown| (Some(&shown.node) == witness.as_ref(), shown.read.index));
        let shown = shown.map(|shown| shown.read);
        let shown = shown.or_else(|| case.history.get(lost.last_present?));
        let shown = shown.map(|read| loss.draft.tell(read, Tone::Holds));
        let wrong = loss.draft.tell(missing, Tone::Wrong);
        loss.draft.clash(shown.unwrap_or(added), wrong);
        let did = case.who(&[missing], [did, "did not read"]);
        let claim = format!("{did} the value {}", loss.value);
        Some((rank, loss.draft.finish("lost", &claim, Some(cause))))
    }

    /// The node received the value, from a client or with the last of these rows.
    fn arrived(&mut self, way: &[usize], at: Duration) -> Fate {
        self.tell_messages(way);
        let (table, read) = (self.draft.case.table, self.missing.time);
        if at >= read {
            let cause = format!("it received it {} after its last read", interval(at - read));
            return (20 + way.len(), "did not have", cause, None);
        }
        let own = self.sightings.iter();
        let mut own = own.filter(|sighting| sighting.node == self.node);
        let was_shown = own.any(|own| own.has && (at..read).contains(&own.read.time));
        let witness = was_shown.then(|| self.node.clone());
        if let Some(killed) = self.draft.last_kill(&self.node, at, read) {
            self.draft.end_states(&self.node, killed);
            let after = interval(killed - at);
            let cause = format!("it was killed {after} after it had received the value");
            return (way.len(), "lost", cause, witness);
        }
        if let Some(message) = self.replacement() {
            let received = time(message.received_us.unwrap_or_default());
            self.draft.end_states(&self.node, received);
            let (label, set) = (
                format!("no {}", self.value),
                format!("a set without {}", self.value),
            );
            self.draft.delivery(message, Tone::Wrong, &label, &set);
            let [from, _] = table.ends(message);
            let left = "and had only the values of that set left";
            let cause = format!("it received {set} from {from}, {left}");
            return (way.len(), "lost", cause, witness);
        }
        self.draft.end_states(&self.node, read);
        let cause = match way.is_empty() {
            true => "it had acknowledged it to a client".to_owned(),
            false => format!("it had received the value at {:.3} s", at.as_secs_f64()),
        };
        let did = if was_shown { "lost" } else { "never showed" };
        (5 + way.len(), did, cause, witness)
    }

    /// No message with the value was sent to the node.
    fn not_sent(&mut self, spread: &Spread<'_>, end: usize) -> Fate {
        let Some((rank, name, way)) = self.neighbour(spread, end) else {
            return (40, "never got", spread.attempts(end), None);
        };
        self.tell_messages(&way);
        let (node, event) = (self.node.clone(), self.draft.events.len() - 1);
        let end = format!(", but {name} never sent it to {node}");
        self.draft.add_to(event, &end);
        let label = format!("does not send {} to {node}", self.value);
        self.draft
            .note(event, Shape::Note, Tone::Wrong, &label, &name);
        self.mark(event, &node, Tone::Missing);
        let cause = format!("{name} had it, and did not pass it on to {node}");
        (rank + way.len(), "never got", cause, Some(name))
    }

    /// Messages with the value were sent to the node, and did not arrive.
    fn not_arrived(&mut self, spread: &Spread<'_>, end: usize, attempts: &[usize]) -> Fate {
        let (case, value, node) = (self.draft.case, self.value.clone(), self.node.clone());
        let last = &case.table.rows[attempts[attempts.len() - 1]];
        let way = spread.way_to(last.src).unwrap_or_default();
        self.tell_messages(&way);
        self.tell_messages(&attempts[..1]);
        self.tell_messages(&attempts[1.max(attempts.len() - 1)..]);
        let [sender, _] = case.table.ends(last);
        if let Some(fault) = case.culprit(last) {
            self.draft.fault(fault, Some([sender, &node]));
            if let Some(repair) = fault.repair.filter(|_| fault.to < self.missing.time) {
                let text = format!("the fault was over, and no node sent {value} to {node} again.");
                let draft = &mut self.draft;
                let event = draft.event(fault.to, sender, text, Record::Fault(repair));
                let label = format!("does not send {value} again");
                draft.note(event, Shape::Note, Tone::Wrong, &label, sender);
            }
        }
        let (rank, witness) = (way.len() + attempts.len(), Some(sender.to_owned()));
        (rank, "never got", spread.attempts(end), witness)
    }

    /// Marks that a node has the value from an event on, or should have it.
    fn mark(&mut self, event: usize, node: &str, tone: Tone) {
        let label = match tone {
            Tone::Holds => format!("has {}", self.value),
            _ => format!("should have {}", self.value),
        };
        self.draft.note(event, Shape::Span, tone, &label, node);
    }

    /// Tells the last of these messages with the value, and marks their receivers.
    fn tell_messages(&mut self, rows: &[usize]) {
        let table = self.draft.case.table;
        for &row in &rows[rows.len().saturating_sub(WAY_MAX)..] {
            let message = &table.rows[row];
            let [tone, state] = match message.received_us {
                Some(_) => [Tone::Holds; 2],
                None => [Tone::Wrong, Tone::Missing],
            };
            let event = self.draft.delivery(message, tone, &self.value, &self.value);
            self.mark(event, table.ends(message)[1], state);
        }
    }

    /// Returns the neighbour that certainly had the value, since a read shows it, and got it over the fewest nodes, with the
    /// messages that brought it there and the rank of its story. Neighbours exchanged messages with the node. Those of the
    /// topology that clients gave rank lower, since nodes may ignore it.
    fn neighbour(&self, spread: &Spread<'_>, node: usize) -> Option<(usize, String, Vec<usize>)> {
        let table = self.draft.case.table;
        let mut rows = table.rows.iter();
        let given = rows.find(|row| table.kinds[row.kind] == "topology");
        let given = given
            .map(|row| Json::Object(table.data(row)))
            .unwrap_or_default();
        let given = given["topology"][&table.endpoints[node]].as_array();
        let shown = self.sightings.iter().filter(|sighting| sighting.has);
        let shown: BTreeSet<&String> = shown.map(|sighting| &sighting.node).collect();
        let ways = shown.into_iter().filter_map(|name| {
            let neighbour = table.endpoints.iter().position(|end| end == name)?;
            let ends = [node, neighbour];
            let mut rows = table.rows.iter().map(|row| [row.src, row.dest]);
            let is_given = given.is_some_and(|given| given.contains(&(&**name).into()));
            let talks = rows.any(|row| row.iter().all(|end| ends.contains(end)));
            let way = spread.way_to(neighbour).filter(|_| talks || is_given)?;
            Some((if talks { 10 } else { 15 }, name.clone(), way))
        });
        ways.min_by_key(|(rank, _, way)| (*rank, way.len()))
    }

    /// Returns the message after which a node that had shown or sent the value has only the values of that message, and what
    /// clients added since. A node that united the sets would have more.
    fn replacement(&self) -> Option<&'a MessageRow> {
        let case = self.draft.case;
        let own = self.sightings.iter();
        let mut own = own.filter(|sighting| sighting.node == self.node);
        let text = |value: &Value| value.to_plain_json().to_string();
        let value = text(self.draft.subject.member?);
        let sent = || {
            let rows = case.table.rows.iter().rev();
            let mut sent = rows.filter(|row| case.table.ends(row)[0] == self.node);
            let last = sent.find(|row| sets(case.table, row).iter().any(|it| it.contains(&value)));
            last.map(|row| time(row.sent_us))
        };
        let seen = own.clone().find(|sighting| sighting.has);
        let had = seen.map(|seen| seen.read.time).or_else(sent)?;
        let after = own.rfind(|sighting| sighting.read.time > had)?;
        let shown = after.read.value.as_seq().unwrap_or_default().iter();
        let shown: BTreeSet<String> = shown.map(text).collect();
        let span = had..=after.read.time;
        let mut messages = case.table.rows.iter().rev().filter(|row| {
            let [from, to] = case.table.ends(row);
            let is_then = row.received_us.is_some_and(|at| span.contains(&time(at)));
            to == self.node && role(from) == EndpointRole::Node && is_then
        });
        messages.find(|row| {
            let since = row.received_us.map(time).unwrap_or_default();
            let adds = case.history.pairs().filter(|(add, done)| {
                let is_open = done.is_none_or(|done| done.time >= since);
                add.f != "read" && is_open && case.node(add) == self.node
            });
            let added: BTreeSet<String> = adds.map(|(add, _)| text(&add.value)).collect();
            sets(case.table, row).iter().any(|set| {
                let is_left = !set.is_empty() && set.is_subset(&shown);
                is_left && shown.difference(set).all(|value| added.contains(value))
            })
        })
    }
}

/// Returns the arrays among the fields of a message as sets.
fn sets(table: &MessageTable, row: &MessageRow) -> Vec<BTreeSet<String>> {
    let data = table.data(row);
    let arrays = data.values().filter_map(Json::as_array);
    let sets = arrays.map(|items| items.iter().map(Json::to_string).collect());
    sets.collect()
}
