//! Parses the operations of a Kafka-style log history into a `ParsedHistory`, in which keys and
//! messages are interned as small integers.

use super::parsed::{Key, KeyInfo, LogOp, ParsedHistory, Record, RecordsByKey};
use super::{Uncheckable, Variant};
use crate::edn::Value;
use crate::history::{History, Kind, Operation};

/// Returns whether `f`, the function name of an operation, is `send`, `poll` or `txn`. The values
/// of all three are parsed as transactions.
pub(super) fn is_transactional(f: &str) -> bool {
    matches!(f, "send" | "poll" | "txn")
}

impl<'h> ParsedHistory<'h> {
    /// Parses the `send`, `poll`, `txn` and `assign` operations of all clients.
    ///
    /// # Errors
    ///
    /// Returns an error that names the first operation whose value is malformed.
    pub(super) fn parse(
        history: &'h History,
        rules: Variant,
    ) -> Result<ParsedHistory<'h>, Uncheckable> {
        let mut parsed = ParsedHistory {
            rules,
            ..ParsedHistory::default()
        };
        for operation in history.clients().filter(|op| op.kind != Kind::Invoke) {
            let invocation = history.invocation(operation).unwrap_or(operation);
            parsed.add_operation(invocation, operation, operation.kind)?;
        }
        // Treat an operation that never completed as `info`, because it may have taken effect.
        for (invocation, completion) in history.pairs() {
            if completion.is_none() {
                parsed.add_operation(invocation, invocation, Kind::Info)?;
            }
        }
        parsed.has_operations = history.clients().next().is_some();
        parsed.build_indexes();
        Ok(parsed)
    }

    fn add_operation(
        &mut self,
        invocation: &'h Operation,
        completion: &'h Operation,
        kind: Kind,
    ) -> Result<(), Uncheckable> {
        // A `fail` or `info` completion may have no value. In that case, use the invocation's
        // value.
        let value = if completion.value.is_nil() && kind != Kind::Ok {
            &invocation.value
        } else {
            &completion.value
        };
        let malformed = || malformed_operation(completion.index);
        let mut op = LogOp {
            invocation,
            completion,
            kind,
            assigned_keys: None,
            sends: RecordsByKey::new(),
            polls: RecordsByKey::new(),
        };
        match &*completion.f {
            "assign" => {
                let keys = items(value).ok_or_else(malformed)?;
                op.assigned_keys = Some(keys.iter().map(|key| self.intern_key(key)).collect());
            }
            // After a `subscribe` or a `crash`, a consumer may resume at any offset. Treat both
            // like an `assign` with no keys, which makes the checker forget the consumer's
            // positions. Only `Variant::Definition`, the strict mode, does this. The other mode
            // imitates Jepsen's checker and ignores these operations.
            "subscribe" | "crash" if self.rules == Variant::Definition => {
                op.assigned_keys = Some(Box::default());
            }
            f if is_transactional(f) => {
                (op.sends, op.polls) = self.parse_transaction(value).ok_or_else(malformed)?;
            }
            _ => return Ok(()),
        }
        self.ops.push(op);
        Ok(())
    }

    /// Parses a transaction into its sends and its polls. Returns `None` if the value is malformed.
    fn parse_transaction(&mut self, value: &'h Value) -> Option<(RecordsByKey, RecordsByKey)> {
        let mut sends = RecordsByKey::new();
        let mut polls = RecordsByKey::new();
        for micro_op in items(value)? {
            match micro_op.as_seq()? {
                [f, key, argument] if f.as_keyword() == Some("send") => {
                    let key = self.intern_key(key);
                    let record = match argument {
                        Value::Vector(pair) => self.parse_record(key, pair)?,
                        message => Record {
                            offset: None,
                            message: self.keys[key].message_values.intern(message),
                        },
                    };
                    records_mut(&mut sends, key).push(record);
                }
                [f] if f.as_keyword() == Some("poll") => {}
                [f, logs] if f.as_keyword() == Some("poll") => {
                    self.parse_poll(logs, &mut polls)?;
                }
                _ => return None,
            }
        }
        Some((sends, polls))
    }

    /// Adds the records of one poll's reply to `polls`. Returns `None` if the reply is malformed.
    fn parse_poll(&mut self, reply: &'h Value, polls: &mut RecordsByKey) -> Option<()> {
        if reply.is_nil() {
            return Some(());
        }
        let logs = reply.as_map()?;
        let is_first_poll = polls.is_empty();
        if is_first_poll {
            polls.reserve_exact(logs.len());
        }
        for (key_value, pairs) in logs {
            let key = self.intern_key(key_value);
            let records = items(pairs)?
                .iter()
                .map(|pair| self.parse_record(key, pair.as_seq()?))
                .collect::<Option<Vec<Record>>>()?;
            // `records_mut` searches linearly for an existing entry, which is slow for a poll with
            // thousands of keys. The transaction's first poll can skip the search, because `polls`
            // starts out empty and a poll never repeats a key.
            if is_first_poll {
                polls.push((key, records));
            } else {
                records_mut(polls, key).extend(records);
            }
        }
        Some(())
    }

    fn parse_record(&mut self, key: Key, pair: &'h [Value]) -> Option<Record> {
        let [offset, message] = pair else { return None };
        let offset = match offset {
            Value::Nil => None,
            offset => Some(offset.as_int()?),
        };
        let message = self.keys[key].message_values.intern(message);
        Some(Record { offset, message })
    }

    fn intern_key(&mut self, key: &'h Value) -> Key {
        let index = self.key_values.intern(key);
        if index == self.keys.len() {
            self.keys.push(KeyInfo::default());
        }
        index
    }
}

/// Returns the error for the operation at history index `op`, whose value cannot be parsed.
fn malformed_operation(op: usize) -> Uncheckable {
    let text = format!(
        "operation {op} has a value that is neither sends and polls nor a list of keys, so the history cannot be checked"
    );
    Uncheckable::new("malformed-operation", [("index", op.into())], text)
}

/// Returns the items of `value`, or `None` if it is not a sequence. `nil` (JSON's `null`) counts as
/// an empty sequence.
fn items(value: &Value) -> Option<&[Value]> {
    match value {
        Value::Nil => Some(&[]),
        value => value.as_seq(),
    }
}

/// Returns the list of records for `key`, after adding an empty list if the key has none. A key
/// therefore has a single list, even if it appears twice in a transaction.
fn records_mut(logs: &mut RecordsByKey, key: Key) -> &mut Vec<Record> {
    let existing = logs.iter().position(|(log_key, _)| *log_key == key);
    let index = existing.unwrap_or_else(|| {
        // Save memory: most operations have a single record, and there may be a million operations.
        if logs.is_empty() {
            logs.reserve_exact(1);
        }
        logs.push((key, Vec::with_capacity(1)));
        logs.len() - 1
    });
    &mut logs[index].1
}
