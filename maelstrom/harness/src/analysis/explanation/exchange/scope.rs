//! Derives what an exchange is about: the items that the headline cites, their keys and nodes, and
//! their period.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use serde_json::{Value as Json, json};

use super::activity::{Activity, Item, Moment};
use super::finding::{cited_items, subject_of_headline, unanswered_requests_in_breach};
use crate::analysis::explanation::Explanation;
use crate::analysis::explanation::attribution::MISSING_VALUES;
use crate::analysis::explanation::onset::Service;
use crate::analysis::explanation::phrases::Subject;
use crate::analysis::explanation::records::{Row, to_history_time};
use crate::cluster::trace::EndpointRole;
use crate::edn::Value;
use crate::run::warning::{Warning, format_seconds};
use crate::run::workload::{Effect, normalize};
use crate::tools::text::{list, list_nodes};

/// What went wrong.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Topic {
    /// One value, of a set or of a key.
    Value,
    /// The values of some keys.
    Keys,
    /// The whole state of the nodes, such as a counter.
    State,
    /// This request of a client, which was not served.
    Request(Row),
}

/// The subject of an exchange, with its place in the record.
pub(super) struct Scope<'a> {
    pub activity: &'a Activity<'a>,
    pub subject: Subject,
    pub topic: Topic,
    /// The items that always appear.
    pub anchors: BTreeSet<Item>,
    /// The clients' requests among them, in order.
    pub requests: Vec<Row>,
    pub nodes: BTreeSet<usize>,
    /// The time from when the subject was last right until it was wrong.
    pub period: RangeInclusive<Moment>,
    /// The times that the headline states or compares, as they are written there.
    pub named_times: BTreeSet<String>,
}

impl<'a> Scope<'a> {
    /// Returns `None` if the failure cites no message.
    pub(super) fn of(activity: &'a Activity<'a>, warnings: &[Warning]) -> Option<Scope<'a>> {
        // Without the missing write, any other message about its key would pass for it.
        let stall = activity.records.results.stall_diagnosis();
        if stall.is_some_and(|story| story.anomaly == MISSING_VALUES && story.events.is_empty()) {
            return None;
        }
        let records = activity.records;
        let mut subject = subject_of_headline(records.results, warnings);
        let mut anchors = cited_items(activity, warnings, &subject.operations);
        anchors.extend(
            unanswered_requests_in_breach(activity)
                .into_iter()
                .map(Item::Message),
        );
        let mut requests = client_requests(activity, &anchors);

        complete_subject(activity, &requests, &mut subject);
        let topic = find_topic(activity, &requests, &subject);
        if let [request] = requests[..]
            && messages_among(&anchors).next() == Some(Item::Message(request))
            && let Some(earlier) = last_right(activity, request, topic, &subject)
        {
            anchors.insert(Item::Message(earlier));
            requests.insert(0, earlier);
        }

        for node in subject
            .nodes
            .iter()
            .filter_map(|name| records.endpoint_index(name))
        {
            anchors.extend(missing_witness(activity, &anchors, &subject, node));
        }

        // A cause that merely counts messages cites none of them.
        let cites_only_reads = anchors
            .iter()
            .all(|item| item.row().is_some_and(|row| activity.is_client_read(row)));
        let has_cause = records
            .results
            .diagnosis()
            .is_some_and(Explanation::is_complete);
        if (!has_cause || cites_only_reads) && !matches!(topic, Topic::Request(_)) {
            anchors.extend(activity.unusual_update(&subject, &period_of(activity, &anchors)?));
            requests = client_requests(activity, &anchors);
        }

        let period = period_of(activity, &anchors)?;
        let operations = records.operations(&subject.operations);
        let operation_times = operations.iter().map(|entry| &entry.time);
        let named_times = operation_times
            .chain(&subject.times)
            .copied()
            .map(format_seconds)
            .collect();
        let mut scope = Scope {
            activity,
            nodes: nodes(activity, &anchors, &subject),
            subject,
            topic,
            anchors,
            requests,
            period,
            named_times,
        };
        scope.add_faults();
        Some(scope)
    }

    /// Adds the faults that hit the nodes. A request may fail
    /// because of any node.
    fn add_faults(&mut self) {
        let activity = self.activity;
        let records = activity.records;
        let nodes = match self.topic {
            Topic::Request(_) => records.results.settings().nodes.clone(),
            _ => self.node_names(),
        };
        let mut places = Vec::new();
        let closings = self.requests.iter().map(|&row| activity.closing(row));
        let starts = messages_among(&self.anchors).map(|item| activity.start(item));
        for moment in starts.chain(closings).chain([*self.period.end()]) {
            let time = to_history_time(moment.at_us);
            places.extend(nodes.iter().map(|node| (node.as_str(), time)));
        }
        let is_about_data = !matches!(self.topic, Topic::Request(_));
        let mut hits = records.faults_that_hit(&places, is_about_data.then_some(&self.subject));
        // Beside a fault that is blamed, only the kill of a further node is worth a line. The others are counted.
        let cited = Vec::from_iter(self.anchors.iter().filter_map(|item| match item {
            Item::Fault(index) => Some(&records.faults[*index]),
            _ => None,
        }));
        if !cited.is_empty() && records.results.cause_name().is_some() {
            let has_cited_kill = |node: &String| {
                cited
                    .iter()
                    .any(|fault| fault.name == "kill" && fault.affects(node))
            };
            hits.retain(|fault| fault.name == "kill" && !fault.nodes.iter().all(has_cited_kill));
        }
        for fault in hits {
            self.anchors.extend(activity.fault_item(fault));
        }
    }

    /// Returns the names of the nodes, in display order.
    pub(super) fn node_names(&self) -> Vec<String> {
        let table = self.activity.records.table;
        table
            .order()
            .into_iter()
            .filter(|endpoint| self.nodes.contains(endpoint))
            .map(|node| table.endpoints[node].clone())
            .collect()
    }

    /// Returns the line above the exchange.
    pub(super) fn heading(&self) -> String {
        let keys: Vec<String> = self.subject.keys().iter().map(Value::to_prose).collect();
        let topic = if matches!(self.topic, Topic::Request(_)) {
            String::new()
        } else if !keys.is_empty() {
            let noun = if keys.len() == 1 { "key" } else { "keys" };
            format!(" about {noun} {}", list(keys))
        } else if let Some(value) = &self.subject.member {
            format!(" about value {}", value.to_prose())
        } else {
            String::new()
        };
        let nodes = list_nodes(&self.node_names());
        format!("The exchange{topic} on {nodes} (← is the reply):")
    }

    /// Returns the entry `subject` of `results.json`.
    pub(super) fn to_json(&self) -> Json {
        let keys: Vec<Json> = self
            .subject
            .keys()
            .iter()
            .map(Value::to_plain_json)
            .collect();
        let link = self.subject.link.as_ref();
        json!({
            "keys": keys,
            "value": self.subject.member.as_ref().map(Value::to_plain_json),
            "nodes": self.node_names(),
            "link": link.map(|link| json!({ "from": link.from, "to": link.to })),
            "from-ms": self.period.start().at_us as f64 / 1e3,
            "to-ms": self.period.end().at_us as f64 / 1e3,
        })
    }
}

/// Derives from the cited `requests` what the finding leaves open: the keys, and the value that its operations disagree on.
fn complete_subject(activity: &Activity<'_>, requests: &[Row], subject: &mut Subject) {
    if subject.member.is_some() {
        return;
    }
    if subject.key.is_none() {
        let mut keys = shared_keys(activity, requests).into_iter();
        subject.key = keys.next();
        subject.other_keys = keys.collect();
    }
    if subject.operations.len() > 1 && subject.other_keys.is_empty() {
        subject.member = written_value(activity, requests, subject);
    }
}

fn find_topic(activity: &Activity<'_>, requests: &[Row], subject: &Subject) -> Topic {
    if subject.member.is_some() {
        Topic::Value
    } else if let Some(&row) = requests.last()
        && activity.records.service(activity.message(row)) >= Service::Refused
    {
        Topic::Request(row)
    } else if subject.key.is_some() {
        Topic::Keys
    } else {
        Topic::State
    }
}

/// Returns the time from the first message among `items` to the last reply, or `None` if there is no message.
fn period_of(activity: &Activity<'_>, items: &BTreeSet<Item>) -> Option<RangeInclusive<Moment>> {
    let from = messages_among(items)
        .map(|item| activity.start(item))
        .min()?;
    let to = messages_among(items).map(|item| activity.end(item)).max()?;
    Some(from..=to)
}

fn messages_among(items: &BTreeSet<Item>) -> impl Iterator<Item = Item> {
    items.iter().copied().filter(|item| item.row().is_some())
}

fn client_requests(activity: &Activity<'_>, items: &BTreeSet<Item>) -> Vec<Row> {
    items
        .iter()
        .filter_map(|item| item.row())
        .filter(|&row| activity.is_from_client(row))
        .collect()
}

/// Returns the keys that several requests have, or all keys of a single request.
fn shared_keys(activity: &Activity<'_>, requests: &[Row]) -> BTreeSet<Value> {
    let mut seen = BTreeSet::new();
    let mut shared = Vec::new();
    for key in requests.iter().flat_map(|&row| activity.keys_of(row)) {
        let is_repeated = !seen.insert(key.clone());
        if is_repeated || requests.len() == 1 {
            shared.push(key);
        }
    }
    BTreeSet::from_iter(shared)
}

/// Returns the value that the requests wrote to the subject's key, if they wrote only one.
fn written_value(activity: &Activity<'_>, requests: &[Row], subject: &Subject) -> Option<Value> {
    let key = subject.key.as_ref()?;
    let mut values = Vec::new();
    for operation in requests.iter().filter_map(|&row| activity.operation(row)) {
        let writes = activity.records.workload.writes(&operation);
        values.extend(
            writes
                .filter(|write| *normalize(write.key) == *key)
                .map(|write| write.value.clone()),
        );
    }
    let [value] = values.try_into().ok()?;
    Some(value)
}

/// Returns the request with which the subject was last right, before the only cited one: the last
/// write of its key, or else the last request that its node served.
fn last_right(
    activity: &Activity<'_>,
    request: Row,
    topic: Topic,
    subject: &Subject,
) -> Option<Row> {
    let records = activity.records;
    let keys = subject.keys();
    let arrival = activity.start(Item::Message(request));
    let concerns_subject = |row: Row| match topic {
        Topic::Value => false,
        Topic::Keys => activity.has_any_key(row, &keys) && activity.is_update(row),
        Topic::State | Topic::Request(_) => {
            activity.message(row).dest == activity.message(request).dest
        }
    };
    (0..request).rev().find(|&row| {
        let message = activity.message(row);
        activity.is_from_client(row)
            && message.operation.is_some()
            && message.answer.is_some()
            && activity.end(Item::Message(row)) < arrival
            && concerns_subject(row)
            && records.service(message) == Service::Served
    })
}

/// If no anchor shows `node`, returns a message to it that has the subject's value or key. Without
/// either, a message of a cited type will do. Prefers the first one after the anchors.
fn missing_witness(
    activity: &Activity<'_>,
    anchors: &BTreeSet<Item>,
    subject: &Subject,
    node: usize,
) -> Option<Item> {
    let cited = || anchors.iter().filter_map(|item| item.row());
    if nodes_of_messages(activity, anchors).contains(&node) {
        return None;
    }
    let concerns_subject = |row: Row| match (&subject.key, &subject.member) {
        (Some(_), _) => activity.has_any_key(row, &subject.keys()),
        (None, Some(value)) => activity.has_value(row, Effect::NO_KEY, value),
        (None, None) => {
            cited().any(|other| activity.message(other).kind == activity.message(row).kind)
        }
    };
    let end = activity.records.table.rows.len();
    let last = cited().max().unwrap_or(end);
    (last..end)
        .chain((0..last).rev())
        .filter(|&row| activity.message(row).dest == node)
        .find(|&row| activity.with_reply(row).any(concerns_subject))
        .map(|row| activity.item(row))
}

/// Returns the nodes of the cited messages, of their replies and of the blamed link.
fn nodes(activity: &Activity<'_>, anchors: &BTreeSet<Item>, subject: &Subject) -> BTreeSet<usize> {
    let mut nodes = nodes_of_messages(activity, anchors);
    // An event's place is the node that served a forwarded request.
    let places = activity
        .story
        .iter()
        .filter(|event| event.operation().is_some())
        .map(|event| &event.place);
    let link_ends = subject
        .link
        .iter()
        .flat_map(|link| link.from.iter().chain([&link.to]));
    nodes.extend(
        places
            .chain(link_ends)
            .filter_map(|name| activity.records.endpoint_index(name)),
    );
    nodes
}

fn nodes_of_messages(activity: &Activity<'_>, items: &BTreeSet<Item>) -> BTreeSet<usize> {
    items
        .iter()
        .filter_map(|item| item.row())
        .flat_map(|row| activity.with_reply(row))
        .flat_map(|row| [activity.message(row).src, activity.message(row).dest])
        .filter(|&end| activity.role(end) == EndpointRole::Node)
        .collect()
}
