//! Finds the reads and writes that nodes sent to the key-value services during a run.
//!
//! The input is the *message table*, which has one row for each message of the run.

use std::collections::BTreeMap;

use serde_json::Value as Json;

use super::budget::Budget;
use super::layout::{Payload, key_text};
use crate::cluster::trace::{EndpointRole, MessageTable, role};

/// The error code that a service returns for a read of a key that does not exist.
pub(super) const KEY_DOES_NOT_EXIST: i64 = 20;

/// A completed read or write of a key in a key-value service. A successful compare-and-set counts as a write.
///
/// A write that changes nothing counts as a read. `seq-kv` may evaluate it in an old state, so it neither changes the
/// newest value nor shows it.
pub(super) struct Access {
    /// The node that sent the request, as an index into the message table's list of endpoints.
    pub node: usize,
    /// The index of the request's row in the message table.
    pub request: usize,
    /// The index of the reply's row in the message table.
    pub reply: usize,
    /// The key, as text.
    pub key: String,
    /// The value that was read or written.
    pub value: Json,
    pub is_read: bool,
}

impl Access {
    pub(super) fn payload(&self) -> Payload {
        Payload {
            name: Some(self.key.clone()),
            data: self.value.clone(),
        }
    }
}

/// Returns one list of accesses for each combination of service and key. Each list is in the order in which the service
/// received the requests.
pub(super) fn group_by_key(table: &MessageTable, budget: &Budget) -> Vec<Vec<Access>> {
    let mut accesses_by_key: BTreeMap<(usize, String), Vec<Access>> = BTreeMap::new();
    for (request, row) in table.rows.iter().enumerate() {
        let [_, receiver] = table.ends(row);
        if role(receiver) != EndpointRole::Service {
            continue;
        }
        // `answer` is the row index of the reply, if there is one.
        let Some(reply) = row.answer else {
            continue;
        };
        // With a gap in a key's accesses, a correct read could look stale.
        if table.is_body_truncated(row) || table.is_body_truncated(&table.rows[reply]) {
            return Vec::new();
        }
        let body = |row| Json::Object(table.body(row).parse().unwrap_or_default());
        let mut request_body = body(row);
        let mut reply_body = body(&table.rows[reply]);
        let is_read = table.kinds[row.kind] == "read";
        let is_noop_cas =
            table.kinds[row.kind] == "cas" && request_body["from"] == request_body["to"];
        let value = match &*table.kinds[table.rows[reply].kind] {
            "read_ok" => reply_body["value"].take(),
            "write_ok" => request_body["value"].take(),
            "cas_ok" => request_body["to"].take(),
            "error" if is_read && reply_body["code"] == KEY_DOES_NOT_EXIST => Json::Null,
            _ => continue,
        };
        let key = (row.dest, request_body["key"].to_string());
        accesses_by_key.entry(key).or_default().push(Access {
            node: row.src,
            key: key_text(&request_body["key"]),
            request,
            reply,
            value,
            is_read: is_read || is_noop_cas,
        });
    }
    let mut accesses: Vec<Vec<Access>> = accesses_by_key.into_values().collect();
    for key_accesses in &mut accesses {
        key_accesses.sort_by_key(|access| (table.rows[access.request].received_us, access.reply));
        mark_write_backs(table, key_accesses, budget);
    }
    accesses
}

/// Marks as a read each write to `seq-kv` that stores the value which its node has just read. Such a write may also have
/// replaced a newer value. It remains a write if the key is accessed again, and that newer value is never read.
fn mark_write_backs(table: &MessageTable, accesses: &mut [Access], budget: &Budget) {
    let mut previous_by_node: BTreeMap<usize, usize> = BTreeMap::new();
    let mut latest_write: Option<usize> = None;
    for index in 0..accesses.len() {
        let access = &accesses[index];
        let later = &accesses[index + 1..];
        let previous = previous_by_node
            .insert(access.node, index)
            .map(|earlier| &accesses[earlier]);
        if access.is_read {
            continue;
        }
        let is_write_back = table.ends(&table.rows[access.request])[1] == "seq-kv"
            && previous.is_some_and(|read| read.is_read && read.value == access.value);
        let survives = |write: usize| {
            let is_read_of_it =
                |other: &Access| other.is_read && other.value == accesses[write].value;
            later.is_empty()
                || later
                    .iter()
                    .take_while(|_| budget.spend(1))
                    .any(is_read_of_it)
        };
        if is_write_back && latest_write.is_some_and(survives) {
            accesses[index].is_read = true;
        } else {
            latest_write = Some(index);
        }
    }
}
