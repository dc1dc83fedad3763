//! Searches the messages of an unknown protocol for *client values*, such as the elements that clients add to a set.
//! Three features use this module: explanations of failures, `eddy traffic`, and the web page that replays a run.
//!
//! The same number may be a client value in one field, and a counter or a duration in another field. This module
//! therefore tests each field against the recorded messages. A node can send a client value only after it has received
//! that value, from the client or from another node. A field is **trusted** if it holds only client values and always
//! obeys this rule. Otherwise the field is **refuted**.
//!
//! An explanation of a failure must not overlook a message, so it uses all trusted fields. `eddy traffic` must not
//! count false positives, so it applies the stricter test in module `reads`.
//!
//! To **trace** a value is to record all of its occurrences in the messages between servers (nodes). The caller chooses
//! the values to trace, and this module traces a few more in order to test the fields.
//!
//! All messages of a run are in a `MessageTable`. A **row** is the index of a message in that table.

mod candidates;
mod encoding;
mod reads;
mod requests;

use std::collections::{BTreeMap, BTreeSet};

use crate::cluster::trace::MessageTable;
use crate::history::History;
use crate::run::workload::Decoder;
use encoding::SEPARATOR;
pub use encoding::{element, entry};
pub use reads::{Sightings, is_reply};
use requests::{Origins, client_values};

/// The maximum number of messages to sample from each message type. The sample shows what the fields contain.
const SAMPLED_MESSAGES: usize = 40;

/// The number of client values to trace in addition to the caller's values. The extra values can reveal fields that the
/// caller's values alone would miss.
const EXTRA_TRACED_VALUES: usize = 6;

/// The number of elements that `for_set_workload` samples and traces. If a field carries 5% of all elements, a sample
/// of this size reveals the field with a probability of 96%.
const SET_SAMPLE_SIZE: usize = 64;

/// The maximum number of probes. A probe is a value that is taken from a field and then traced, to test whether the
/// field can be trusted.
const PROBES_MAX: usize = 24;

/// The kind of value to trace through the messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ValueKind {
    /// The elements of a set: a number or a string in any field.
    Elements,
    /// The entries of a key-value store: a key and a value that occur next to each other in a message.
    Entries,
}

/// A field of a message type. The pair holds the index of the message type and the field's path, such as `.seen[]`. In
/// a path, `[]` stands for any element of a list, and `{}` for any key of an object. `.*` stands for the value under a
/// variable key, such as a node name.
type Field = (usize, String);

/// Maps each value to its occurrences, in send order. An occurrence is a row and a field.
type Occurrences = BTreeMap<String, Vec<(usize, Field)>>;

/// The message fields that hold client values, together with the occurrences of the traced values.
pub struct ValueFields<'a> {
    value_kind: ValueKind,
    pub(super) table: &'a MessageTable,
    /// Maps the text of each client value to its origins: the nodes that received the value directly from a client.
    client_values: BTreeMap<String, Origins>,
    occurrences: Occurrences,
    /// The values for which all occurrences have been recorded.
    traced_values: BTreeSet<String>,
    trusted_fields: BTreeSet<Field>,
    /// True if no server sent a message to another server.
    has_no_server_messages: bool,
}

impl<'a> ValueFields<'a> {
    /// Finds the fields that hold client values, and traces `values`. Returns `None` if a message body was truncated,
    /// because the missing part could contain any value.
    pub fn learn(
        workload: Decoder<'_>,
        history: &History,
        table: &'a MessageTable,
        value_kind: ValueKind,
        values: &[String],
    ) -> Option<ValueFields<'a>> {
        let client_values = client_values(workload, history, table, value_kind, table.rows.len());
        ValueFields::learn_from_rows(table, table.rows.len(), value_kind, client_values, values)
    }

    /// Like [`learn`](ValueFields::learn), but traces a sample of the set elements and needs no history. Considers only
    /// the rows before `end`.
    pub fn for_set_workload(
        workload: Decoder<'_>,
        table: &'a MessageTable,
        end: usize,
    ) -> Option<ValueFields<'a>> {
        let client_values = client_values(
            workload,
            &History::default(),
            table,
            ValueKind::Elements,
            end,
        );
        let step = sampling_step(client_values.len(), SET_SAMPLE_SIZE);
        let sample: Vec<String> = client_values.keys().step_by(step).cloned().collect();
        ValueFields::learn_from_rows(table, end, ValueKind::Elements, client_values, &sample)
    }

    /// Finds the trusted fields and traces `values`. Considers only the rows before `end`.
    fn learn_from_rows(
        table: &'a MessageTable,
        end: usize,
        value_kind: ValueKind,
        client_values: BTreeMap<String, Origins>,
        values: &[String],
    ) -> Option<ValueFields<'a>> {
        let server_rows: Vec<usize> = (0..end)
            .filter(|&row| table.is_between_servers(&table.rows[row]))
            .collect();
        let is_truncated = |&row: &usize| table.is_body_truncated(&table.rows[row]);
        if server_rows.iter().any(is_truncated) {
            return None;
        }
        let mut fields = ValueFields {
            value_kind,
            table,
            client_values,
            occurrences: BTreeMap::new(),
            traced_values: BTreeSet::new(),
            trusted_fields: BTreeSet::new(),
            has_no_server_messages: server_rows.is_empty(),
        };
        let step = sampling_step(fields.client_values.len(), EXTRA_TRACED_VALUES);
        let extra_values = fields.client_values.keys().step_by(step);
        let values: BTreeSet<String> = values.iter().chain(extra_values).cloned().collect();
        let candidate_fields = fields_of(&fields.find_occurrences(&server_rows, &values));
        let (probes, refuted_fields) = fields.sample_fields(&server_rows, &candidate_fields);
        fields.traced_values = &values | &probes;
        fields.occurrences = fields.find_occurrences(&server_rows, &fields.traced_values);
        fields.trusted_fields = &fields_of(&fields.occurrences) - &refuted_fields;
        while fields.remove_refuted_fields() {}
        Some(fields)
    }

    /// Returns whether the search is conclusive: if it finds no occurrence of a value, then the servers never sent that
    /// value. The search is conclusive if at least one field is trusted, or if the servers exchanged no messages at
    /// all.
    pub fn can_prove_absence(&self) -> bool {
        !self.trusted_fields.is_empty() || self.has_no_server_messages
    }

    /// Returns all traced values: the caller's values, and the extra values that test the fields.
    pub(super) fn traced_values(&self) -> impl Iterator<Item = &String> {
        self.traced_values.iter()
    }

    /// Returns the nodes that received `value` directly from a client, and when each node received it.
    pub(super) fn origins(&self, value: &str) -> Option<&Origins> {
        self.client_values.get(value)
    }

    /// Returns every value that clients sent, together with the nodes that they sent it to.
    pub fn client_values(&self) -> &BTreeMap<String, Origins> {
        &self.client_values
    }

    /// Returns the client values in the trusted fields of the message at `row`.
    pub fn values_in_message(&self, row: usize) -> impl Iterator<Item = String> {
        self.candidate_values(row, |text| self.client_values.contains_key(text))
            .into_iter()
            .filter(|(field, _)| self.trusted_fields.contains(field))
            .map(|(_, text)| text)
    }

    /// Returns the innermost name in the path of each trusted field, such as `seen` for `.batches[].seen[]`.
    pub fn field_names(&self) -> BTreeSet<String> {
        let mut names = BTreeSet::new();
        for (_, path) in &self.trusted_fields {
            if path.ends_with("{}") {
                continue;
            }
            let mut segments = path
                .rsplit('.')
                .map(|segment| segment.trim_end_matches("[]"));
            // A numeric segment is a position in a tuple, not a name. The segment `*` stands for a variable key, so add
            // the names of all nodes in its place.
            match segments.find(|segment| segment.parse::<usize>().is_err()) {
                Some("*") => names.extend(self.table.endpoints.iter().cloned()),
                Some(name) => {
                    names.insert(name.to_owned());
                }
                None => {}
            }
        }
        names
    }

    /// Returns the rows of the messages between servers that carry `value`, in send order. `value` must be a traced
    /// value.
    pub fn rows_with(&self, value: &str) -> Vec<usize> {
        let mut rows: Vec<usize> = self
            .trusted_occurrences(value)
            .map(|(row, _)| row)
            .collect();
        rows.dedup();
        rows
    }

    /// Returns the row and the field of each occurrence of `text` in a trusted field.
    fn trusted_occurrences(&self, text: &str) -> impl Iterator<Item = (usize, &Field)> {
        let occurrences = self.occurrences.get(text).into_iter().flatten();
        let trusted = occurrences.filter(|(_, field)| self.trusted_fields.contains(field));
        trusted.map(|(row, field)| (*row, field))
    }

    /// Returns the rows and fields in which each value in `texts` occurs.
    fn find_occurrences(&self, server_rows: &[usize], texts: &BTreeSet<String>) -> Occurrences {
        let wanted_texts: foldhash::HashSet<&str> = texts.iter().map(String::as_str).collect();
        let mut occurrences = Occurrences::new();
        for &row in server_rows {
            let body = self.table.body(&self.table.rows[row]);
            // Parse the body only if a substring search finds one of the texts. The text of a key-value entry has two
            // parts, which are searched for separately.
            let may_contain = |text: &String| text.split(SEPARATOR).all(|part| body.contains(part));
            if texts.iter().any(may_contain) {
                for (field, text) in self.candidate_values(row, |text| wanted_texts.contains(text))
                {
                    occurrences.entry(text).or_default().push((row, field));
                }
            }
        }
        occurrences
    }

    /// Inspects `fields` in a sample of the messages. Returns the probes and the refuted fields. The probes are client
    /// values that occur in the sample. This method refutes a field if it holds a value that no client sent.
    fn sample_fields(
        &self,
        server_rows: &[usize],
        fields: &BTreeSet<Field>,
    ) -> (BTreeSet<String>, BTreeSet<Field>) {
        let mut probes = BTreeSet::new();
        let mut refuted_fields = BTreeSet::new();
        let message_types: BTreeSet<usize> = fields
            .iter()
            .map(|(message_type, _)| *message_type)
            .collect();
        for message_type in message_types {
            let rows_of_type: Vec<usize> = server_rows
                .iter()
                .copied()
                .filter(|&row| self.table.rows[row].kind == message_type)
                .collect();
            let step = sampling_step(rows_of_type.len(), SAMPLED_MESSAGES);
            let values = rows_of_type
                .iter()
                .step_by(step)
                .flat_map(|&row| self.candidate_values(row, |_| true));
            for (field, text) in values.filter(|(field, _)| fields.contains(field)) {
                if !self.client_values.contains_key(&text) {
                    refuted_fields.insert(field);
                } else if probes.len() < PROBES_MAX {
                    probes.insert(text);
                }
            }
        }
        (probes, refuted_fields)
    }

    /// Stops trusting the fields in which a node sent a value before it had received that value. Returns whether there
    /// were any, in which case their receivers may now lack a value too.
    fn remove_refuted_fields(&mut self) -> bool {
        let mut refuted = BTreeSet::new();
        let rows = &self.table.rows;
        for text in self.occurrences.keys() {
            let mut first_received_us = self.client_values.get(text).cloned().unwrap_or_default();
            for (row, field) in self.trusted_occurrences(text) {
                let message = &rows[row];
                let had_received = first_received_us
                    .get(&message.src)
                    .is_some_and(|&received_us| received_us <= message.sent_us);
                if !had_received {
                    refuted.insert(field.clone());
                } else if let Some(received_us) = message.received_us {
                    let earliest_us = first_received_us.entry(message.dest).or_insert(received_us);
                    *earliest_us = received_us.min(*earliest_us);
                }
            }
        }
        self.trusted_fields = &self.trusted_fields - &refuted;
        !refuted.is_empty()
    }
}

/// Returns the step that selects at most `sample_size` evenly spaced items out of `count`.
fn sampling_step(count: usize, sample_size: usize) -> usize {
    count.div_ceil(sample_size).max(1)
}

fn fields_of(occurrences: &Occurrences) -> BTreeSet<Field> {
    let entries = occurrences.values().flatten();
    entries.map(|(_, field)| field.clone()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::run::workload::{GSet, LinKv};
    use eddy_checkers::notation::history;

    /// The operations that correspond to `REQUESTS`.
    const OPERATIONS: &str = "0 invoke add 7\n1 invoke add 8";
    /// Client `c5` sends 7 to `n0` at 1 ms, and client `c6` sends 8 to `n1` at 3 ms. Each message has two lines in this
    /// log. The first line records that the message was sent. The second, `[time, message ID]`, records its delivery.
    /// Times are in microseconds.
    const REQUESTS: [&str; 4] = [
        r#"[1000,0,"c5","n0",0,{"type":"add","element":7,"msg_id":1}]"#,
        "[1000,0]",
        r#"[3000,1,"c6","n1",1,{"type":"add","element":8,"msg_id":1}]"#,
        "[3000,1]",
    ];

    /// Appends `log` to `REQUESTS`. Returns the paths of the trusted fields, and the rows that carry `traced_value`.
    fn trusted_paths_and_rows(
        operations: &str,
        log: &[&str],
        value_kind: ValueKind,
        traced_value: &str,
    ) -> (Vec<String>, Vec<usize>) {
        let log = [&REQUESTS[..], log].concat().join("\n") + "\n";
        let table = MessageTable::read(log.as_bytes()).unwrap();
        let traced_value = [traced_value.to_owned()];
        let workload = match value_kind {
            ValueKind::Elements => Decoder::of(&GSet),
            ValueKind::Entries => Decoder::of(&LinKv),
        };
        let fields = ValueFields::learn(
            workload,
            &history(operations),
            &table,
            value_kind,
            &traced_value,
        )
        .unwrap();
        let paths = fields.trusted_fields.iter().map(|(_, path)| path.clone());
        (paths.collect(), fields.rows_with(&traced_value[0]))
    }

    fn trusted_paths(log: &[&str], value: i64) -> Vec<String> {
        trusted_paths_and_rows(OPERATIONS, log, ValueKind::Elements, &value.to_string()).0
    }

    #[test]
    fn field_is_trusted_if_senders_already_had_its_values() {
        let log = [
            r#"[4000,2,"n0","n1",null,{"type":"gossip","seen":[7],"hops":3,"msg_id":8}]"#,
            "[5000,2]",
            r#"[6000,3,"n1","n2",null,{"type":"gossip","seen":[7,8],"hops":7}]"#,
        ];
        assert_eq!(trusted_paths(&log, 7), [".seen[]"]);
    }

    #[test]
    fn adjacent_key_and_value_are_found_as_an_entry() {
        let log = [
            r#"[4000,2,"n0","n1",null,{"type":"copy","entry":{"key":3,"value":7,"term":1}}]"#,
            "[5000,2]",
            r#"[5500,3,"n1","n2",null,{"type":"state","all":{"3":7,"4":8}}]"#,
        ];
        let operations = "0 invoke write [3 7]\n1 invoke cas [4 [7 8]]";
        let wanted = entry(&3.into(), &7.into()).unwrap();
        let (paths, rows) = trusted_paths_and_rows(operations, &log, ValueKind::Entries, &wanted);
        assert_eq!(rows, [2, 3]);
        // If a key and its value are sibling fields, the path names both fields, as in `.key.value`.
        assert_eq!(paths, [".entry.key.value", ".all{}"]);
    }

    #[test]
    fn wide_map_has_one_candidate_per_entry() {
        let map: BTreeMap<i32, i32> = (0..500).zip(1..).collect();
        let line = serde_json::json!([0, 0, "n0", "n1", null, { "writes": map }]);
        let table = MessageTable::read(format!("{line}\n").as_bytes()).unwrap();
        let fields =
            ValueFields::learn_from_rows(&table, 1, ValueKind::Entries, BTreeMap::new(), &[]);
        assert_eq!(fields.unwrap().candidate_values(0, |_| true).len(), 500);
    }

    #[test]
    fn values_are_found_in_object_keys() {
        let log = [
            r#"[4000,2,"n0","n1",null,{"type":"state","clock":{"7":1}}]"#,
            "[5000,2]",
        ];
        assert_eq!(trusted_paths(&log, 7), [".clock{}"]);
    }
}
