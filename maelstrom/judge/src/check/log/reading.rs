//! Parses the values of a history's operations into numbered keys and messages.

use super::parsed::{Key, KeyFacts, LogOp, Logs, ParsedHistory, Record};
use super::{Rules, Undecided};
use crate::edn::Value;
use crate::history::{History, Kind, Operation};

/// Returns whether operations with the function `f` send or poll.
pub(super) fn is_transactional(f: &str) -> bool {
    matches!(f, "send" | "poll" | "txn")
}

impl<'h> ParsedHistory<'h> {
    /// Parses the `send`, `poll`, `txn` and `assign` operations of all clients.
    ///
    /// # Errors
    ///
    /// Returns an error that names the first operation whose value is malformed.
    pub(super) fn read(history: &'h History, rules: Rules) -> Result<ParsedHistory<'h>, Undecided> {
        let mut parsed = ParsedHistory {
            rules,
            ..ParsedHistory::default()
        };
        for operation in history.clients().filter(|op| op.kind != Kind::Invoke) {
            let invocation = history.invocation(operation).unwrap_or(operation);
            parsed.add(invocation, operation, operation.kind)?;
        }
        // Treat an operation that never completed as `info`, because it may have taken effect.
        for (invocation, completion) in history.pairs() {
            if completion.is_none() {
                parsed.add(invocation, invocation, Kind::Info)?;
            }
        }
        parsed.has_operations = history.clients().next().is_some();
        parsed.gather_facts();
        Ok(parsed)
    }

    fn add(
        &mut self,
        invocation: &'h Operation,
        completion: &'h Operation,
        kind: Kind,
    ) -> Result<(), Undecided> {
        // A completion without a response may omit the request's value.
        let value = if completion.value.is_nil() && kind != Kind::Ok {
            &invocation.value
        } else {
            &completion.value
        };
        let read = match &*completion.f {
            "assign" => items(value).map(|keys| {
                let keys = keys.iter().map(|key| self.number(key)).collect();
                (Some(keys), Logs::new(), Logs::new())
            }),
            // After these operations, a consumer may resume at any offset.
            "subscribe" | "crash" if self.rules == Rules::Definition => {
                Some((Some(Box::default()), Logs::new(), Logs::new()))
            }
            f if is_transactional(f) => self
                .transaction(value)
                .map(|(sends, polls)| (None, sends, polls)),
            _ => return Ok(()),
        };
        let (assigned, sends, polls) = read.ok_or_else(|| {
            let op = completion.index;
            let text = format!(
                "operation {op} has a value that is neither sends and polls nor a list of keys, so the history cannot be checked"
            );
            Undecided::new("malformed-operation", [("index", op.into())], text)
        })?;
        self.ops.push(LogOp {
            invocation,
            completion,
            kind,
            assigned,
            sends,
            polls,
        });
        Ok(())
    }

    /// Parses a transaction into its sends and its polls.
    fn transaction(&mut self, value: &'h Value) -> Option<(Logs, Logs)> {
        let (mut sends, mut polls) = (Logs::new(), Logs::new());
        for mop in items(value)? {
            match mop.as_seq()? {
                [f, key, argument] if f.as_keyword() == Some("send") => {
                    let key = self.number(key);
                    let record = match argument {
                        Value::Vector(pair) => self.record(key, pair)?,
                        message => Record {
                            offset: None,
                            message: self.keys[key].numbers.of(message),
                        },
                    };
                    records_of(&mut sends, key).push(record);
                }
                [f] if f.as_keyword() == Some("poll") => {}
                [f, logs] if f.as_keyword() == Some("poll") => {
                    if logs.is_nil() {
                        continue;
                    }
                    let first = polls.is_empty();
                    let logs = logs.as_map()?;
                    if first {
                        polls.reserve_exact(logs.len());
                    }
                    for (key, pairs) in logs {
                        let key = self.number(key);
                        let records = items(pairs)?
                            .iter()
                            .map(|pair| self.record(key, pair.as_seq()?))
                            .collect::<Option<Vec<Record>>>()?;
                        // The keys of one poll are distinct and can number thousands, so avoid the
                        // linear search.
                        match first {
                            true => polls.push((key, records)),
                            false => records_of(&mut polls, key).extend(records),
                        }
                    }
                }
                _ => return None,
            }
        }
        Some((sends, polls))
    }

    fn record(&mut self, key: Key, pair: &'h [Value]) -> Option<Record> {
        let [offset, message] = pair else { return None };
        let offset = match offset {
            Value::Nil => None,
            offset => Some(offset.as_int()?),
        };
        let message = self.keys[key].numbers.of(message);
        Some(Record { offset, message })
    }

    fn number(&mut self, key: &'h Value) -> Key {
        let number = self.numbers.of(key);
        if number == self.keys.len() {
            self.keys.push(KeyFacts::default());
        }
        number
    }
}

/// Returns the items of a sequence. `nil` (JSON's `null`) counts as an empty sequence.
fn items(value: &Value) -> Option<&[Value]> {
    match value {
        Value::Nil => Some(&[]),
        value => value.as_seq(),
    }
}

/// Returns the records of a key, and creates an empty list if necessary. A key that appears twice
/// in a transaction has a single list.
fn records_of(logs: &mut Logs, key: Key) -> &mut Vec<Record> {
    let at = logs.iter().position(|(k, _)| *k == key);
    let at = at.unwrap_or_else(|| {
        // Save memory: most operations have a single record, and there may be a million operations.
        if logs.is_empty() {
            logs.reserve_exact(1);
        }
        logs.push((key, Vec::with_capacity(1)));
        logs.len() - 1
    });
    &mut logs[at].1
}
