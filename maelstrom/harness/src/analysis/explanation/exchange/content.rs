//! Finds out which of the clients' keys and values a message has, in any protocol.

use super::activity::{Activity, Item, Step};
use crate::analysis::explanation::layout::{key_text, pairs};
use crate::analysis::explanation::records::Row;
use crate::cluster::trace::scalars;
use crate::edn::Value;
use crate::history::{Kind, Operation, Process};
use crate::run::workload::{Effect, normalize};

impl Activity<'_> {
    /// Returns the operation of a client's request, with its result if it has one.
    pub(super) fn operation(&self, row: Row) -> Option<Operation> {
        let records = self.records;
        let request = self.message(row);
        if let Some(index) = request.operation {
            let invocation = records.history.get(index)?;
            let entry = records.ok_completion(invocation).unwrap_or(invocation);
            return Some(entry.clone());
        }
        // The history lacks the requests of the recovery check.
        let [_, node] = records.table.ends(request);
        let body = records.table.body(request).parse().ok()?;
        let invocation = records.workload.operation(node, &body)?;
        Some(invocation.to_entry(Process::Nemesis, Kind::Invoke))
    }

    /// Returns the keys that a client's request reads or writes.
    pub(super) fn keys_of(&self, row: Row) -> Vec<Value> {
        let mut keys = Vec::new();
        if let Some(operation) = self.operation(row) {
            for effect in self.records.workload.effects(&operation) {
                let key = normalize(effect.key).into_owned();
                if effect.key != Effect::NO_KEY && !keys.contains(&key) {
                    keys.push(key);
                }
            }
        }
        keys
    }

    /// Returns whether a client's request may change something: it writes, or its reply only
    /// acknowledges it.
    pub(super) fn is_update(&self, row: Row) -> bool {
        let writes =
            |operation: Operation| self.records.workload.writes(&operation).next().is_some();
        self.operation(row).is_some_and(writes)
            || self
                .reply(row)
                .is_some_and(|reply| self.records.table.data(reply).is_empty())
    }

    /// Returns whether a node passed a client's request on unchanged.
    pub(super) fn is_forwarded(&self, row: Row) -> bool {
        let table = self.records.table;
        let request = self.message(row);
        let closing = self.closing(row);
        self.steps_from(request.dest, self.start(Item::Message(row)))
            .take_while(|(moment, _)| *moment < closing)
            .any(|&(_, step)| {
                matches!(step, Step::Sent(copy) if table.rows[copy].kind == request.kind
                    && table.data(&table.rows[copy]) == table.data(request))
            })
    }

    pub(super) fn is_client_read(&self, row: Row) -> bool {
        let reads = |operation: Operation| self.records.workload.reads(&operation).next().is_some();
        self.is_from_client(row) && !self.is_update(row) && self.operation(row).is_some_and(reads)
    }

    /// Returns whether a message is about one of `keys`.
    pub(super) fn has_any_key(&self, row: Row, keys: &[Value]) -> bool {
        keys.iter().any(|key| self.has_key(row, key))
    }

    fn has_key(&self, row: Row, key: &Value) -> bool {
        if !self.has_text(row, key) {
            return false;
        }
        let json = key.to_plain_json();
        // A call to a peer that names its key is about no other, whatever numbers it and its reply contain.
        let call = self.message(self.request_of(row).unwrap_or(row));
        if self.records.is_to_node(call)
            && let Some(named) = self.records.table.data(call).get("key").map(key_text)
            && named.parse::<i64>().is_ok()
        {
            return named == key_text(&json);
        }
        let payload = self.records.payload(self.message(row));
        let has_it_as_string =
            || json.is_string() && scalars(&payload.data).any(|scalar| *scalar == json);
        !self.records.parts(&payload, key).is_empty()
            || key_text(&payload.data["key"]) == key_text(&json)
            || pairs(&payload.data).iter().any(|[name, _]| **name == json)
            || has_it_as_string()
    }

    /// Returns whether a message has a client's `value` for `key`.
    pub(super) fn has_value(&self, row: Row, key: &Value, value: &Value) -> bool {
        if !self.has_text(row, value) {
            return false;
        }
        let payload = self.records.payload(self.message(row));
        self.records.copies(&payload, [key, value]) > 0
            || pairs(&payload.data).contains(&[&key.to_plain_json(), &value.to_plain_json()])
    }

    /// Rules out most messages without parsing them.
    fn has_text(&self, row: Row, value: &Value) -> bool {
        let json = value.to_plain_json();
        let body = self.records.table.body(self.message(row));
        self.records.budget.spend(body.len())
            && (json.is_array() || json.is_object() || body.contains(&key_text(&json)))
    }
}
