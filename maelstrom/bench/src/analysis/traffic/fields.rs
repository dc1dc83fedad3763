//! Finds the clients' values in messages of an unknown protocol.
//!
//! Values are small integers, and so are sequence numbers, versions and timestamps. The clients' reads tell them apart.
//! If a node shows a value that a client gave to another node, a message must have brought it. The fields that explain
//! those sightings carry values. Unless they explain nearly all of them, the values are encoded in some other way, such
//! as ranges, and nothing is reported about them.

use std::collections::BTreeMap;

use foldhash::{HashMap, HashSet};
use serde_json::Value as Json;

use super::spread::Untraceable;
use super::{Message, fields};
use crate::trace::{EndpointRole, MessageTable, role};

/// The fraction of cases that counts as all of them. It leaves room for a field that is 0 when it is not set.
const NEARLY_ALL: f64 = 0.99;

/// The greatest length of a list within a list that is taken for a tuple, whose positions are different fields.
const TUPLE_LENGTH_MAX: usize = 4;

/// Where and when a client gave a value to the cluster.
#[derive(Clone, Copy)]
pub(super) struct Origin {
    pub node: usize,
    pub at_us: i64,
}

/// What clients added and saw.
pub(super) struct Observed {
    /// The origin of each value.
    pub origins: BTreeMap<i64, Origin>,
    /// When a node first showed a value that a client had given to another node.
    sightings: HashMap<(usize, i64), i64>,
}

impl Observed {
    /// Reads the clients' messages of a workload, or returns `None` if the workload does not add values to a set.
    pub fn of(table: &MessageTable, workload: &str) -> Option<Observed> {
        let (add, element, elements) = match workload {
            "broadcast" => ("broadcast", "message", "messages"),
            "g-set" => ("add", "element", "value"),
            _ => return None,
        };
        let is_client = |endpoint: usize| role(&table.endpoints[endpoint]) == EndpointRole::Client;
        let mut origins = BTreeMap::new();
        let mut sightings = HashMap::default();
        for row in &table.rows {
            let kind = table.kinds[row.kind].as_str();
            if kind == add && is_client(row.src) {
                let value = fields(table, row).get(element).and_then(Json::as_i64);
                let node = row.dest;
                origins.extend(value.zip(row.received_us.map(|at_us| Origin { node, at_us })));
            } else if kind == "read_ok" && is_client(row.dest) {
                let body = fields(table, row);
                let shown = body.get(elements).and_then(Json::as_array);
                for value in shown.into_iter().flatten().filter_map(Json::as_i64) {
                    if origins.get(&value).is_some_and(|from| from.node != row.src) {
                        sightings.entry((row.src, value)).or_insert(row.sent_us);
                    }
                }
            }
        }
        Some(Observed { origins, sightings })
    }

    /// Returns whether a read on a node showed a value that a client had given to another node.
    pub fn was_seen(&self, node: usize, value: i64) -> bool {
        self.sightings.contains_key(&(node, value))
    }
}

/// One place in the bodies of one type of message, such as `gossip.values[]`.
#[derive(Default)]
struct Field {
    /// Whether the field is in a list or a set, rather than a single number.
    is_collection: bool,
    /// Every number in the field, with the index of its message.
    numbers: Vec<(usize, i64)>,
}

/// Returns the values in each message, in ascending order.
pub(super) fn values_in(
    table: &MessageTable,
    messages: &[Message<'_>],
    observed: &Observed,
) -> Result<Vec<Vec<i64>>, Untraceable> {
    if messages.iter().any(|m| table.is_cut_off(m.row)) {
        return Err(Untraceable::LongMessages);
    }
    let is_value = |&(message, number): &(usize, i64)| {
        let origin = observed.origins.get(&number);
        origin.is_some_and(|origin| origin.at_us <= messages[message].row.sent_us)
    };
    let mut candidates = collect_fields(table, messages);
    candidates.retain_mut(|field| {
        let all = field.numbers.len();
        field.numbers.retain(is_value);
        field.numbers.len() as f64 >= NEARLY_ALL * all as f64
    });
    let mut carriers = take_explaining(&mut candidates, messages, observed)?;
    // Anti-entropy brings nothing new while nothing is lost, so it explains no sighting. Unlike a list of counters, it
    // has most of the values sooner or later. A reply that lists values only acknowledges them.
    carriers.extend(candidates.into_iter().filter(|field| {
        let distinct: HashSet<i64> = field.numbers.iter().map(|&(_, value)| value).collect();
        let is_in_reply = field.numbers.iter().any(|&(at, _)| messages[at].is_reply);
        field.is_collection && !is_in_reply && 2 * distinct.len() > observed.origins.len()
    }));
    let mut values = vec![Vec::new(); messages.len()];
    for (message, value) in carriers.into_iter().flat_map(|field| field.numbers) {
        values[message].push(value);
    }
    for values in &mut values {
        values.sort_unstable();
        values.dedup();
    }
    Ok(values)
}

/// Takes the field that explains the most sightings out of `candidates`, again and again, until none explains any more.
fn take_explaining(
    candidates: &mut Vec<Field>,
    messages: &[Message<'_>],
    observed: &Observed,
) -> Result<Vec<Field>, Untraceable> {
    let mut unexplained = observed.sightings.clone();
    let mut carriers = Vec::new();
    loop {
        let explained_by = |field: &Field| -> HashSet<(usize, i64)> {
            let in_time = field.numbers.iter().filter_map(|&(message, value)| {
                let row = messages[message].row;
                let sighting = (row.dest, value);
                (row.received_us? <= *unexplained.get(&sighting)?).then_some(sighting)
            });
            in_time.collect()
        };
        let best = candidates
            .iter()
            .map(explained_by)
            .enumerate()
            .max_by_key(|(_, explained)| explained.len());
        let Some((index, explained)) = best.filter(|(_, explained)| !explained.is_empty()) else {
            break;
        };
        unexplained.retain(|sighting, _| !explained.contains(sighting));
        carriers.push(candidates.remove(index));
    }
    // Go's `omitempty` leaves the value 0 out of a message, and the receiver still gets it.
    unexplained.retain(|&(_, value), _| value != 0);
    let tolerated = (1.0 - NEARLY_ALL) * observed.sightings.len() as f64;
    if carriers.is_empty() || unexplained.len() as f64 > tolerated {
        return Err(Untraceable::NotInMessages);
    }
    Ok(carriers)
}

fn collect_fields(table: &MessageTable, messages: &[Message<'_>]) -> Vec<Field> {
    let mut collector = Collector {
        endpoints: &table.endpoints,
        fields: BTreeMap::new(),
        message: 0,
    };
    for (index, message) in messages.iter().enumerate() {
        collector.message = index;
        for (name, value) in &table.data(message.row) {
            collector.visit(&format!("{}.{name}", message.kind), value);
        }
    }
    collector.fields.into_values().collect()
}

/// Sorts the integers of bodies by their path.
struct Collector<'a> {
    endpoints: &'a [String],
    fields: BTreeMap<String, Field>,
    /// The index of the message that is being visited.
    message: usize,
}

impl Collector<'_> {
    fn visit(&mut self, path: &str, value: &Json) {
        match value {
            Json::Number(number) => self.note(path, integer(number)),
            Json::String(text) => self.note(path, text.parse().ok()),
            Json::Array(items) if path.ends_with("[]") && items.len() <= TUPLE_LENGTH_MAX => {
                for (position, item) in items.iter().enumerate() {
                    self.visit(&format!("{path}.{position}"), item);
                }
            }
            Json::Array(items) => {
                let path = format!("{path}[]");
                items.iter().for_each(|item| self.visit(&path, item));
            }
            Json::Object(entries) => {
                let (keys, any) = (format!("{path}.keys[]"), format!("{path}.*"));
                for (key, value) in entries {
                    // Go encodes a set of integers as an object whose keys are numbers.
                    let number = key.parse().ok();
                    self.note(&keys, number);
                    if number.is_some() || self.endpoints.contains(key) {
                        self.visit(&any, value);
                    } else {
                        self.visit(&format!("{path}.{key}"), value);
                    }
                }
            }
            Json::Null | Json::Bool(_) => {}
        }
    }

    fn note(&mut self, path: &str, number: Option<i64>) {
        let Some(number) = number else { return };
        let entry = (self.message, number);
        if let Some(field) = self.fields.get_mut(path) {
            field.numbers.push(entry);
        } else {
            let field = Field {
                is_collection: path.contains("[]"),
                numbers: vec![entry],
            };
            self.fields.insert(path.to_owned(), field);
        }
    }
}

/// Returns a number as an integer, also if it is written as `7.0`.
fn integer(number: &serde_json::Number) -> Option<i64> {
    let whole = || number.as_f64().filter(|float| float.fract() == 0.0);
    number.as_i64().or_else(|| Some(whole()? as i64))
}
