//! Parses the values of a history's operations into numbered keys and messages.

use super::parsed::{Key, KeyFacts, Logs, ParsedHistory, Record, Step};
use super::{Rules, Undecided};
use crate::edn::Value;
use crate::history::{History, Kind, Operation};

/// Whether operations of this function send or poll.
pub(super) fn is_transactional(f: &str) -> bool {
    matches!(f, "send" | "poll" | "txn")
}

impl<'h> ParsedHistory<'h> {
    /// Reads the operations `send`, `poll`, `txn` and `assign` of all clients.
    ///
    /// # Errors
    ///
    /// Names the first operation whose value has not the shape that the workload gives it.
    pub(super) fn read(history: &'h History, rules: Rules) -> Result<ParsedHistory<'h>, Undecided> {
        let mut parsed = ParsedHistory {
            rules,
            ..ParsedHistory::default()
        };
        for operation in history.clients().filter(|op| op.kind != Kind::Invoke) {
            let invocation = history.invocation(operation).unwrap_or(operation);
            parsed.add(invocation, operation, operation.kind)?;
        }
        // An operation that never completed may have happened.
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
        // A client that got no response need not repeat its request.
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
            // After these, a consumer may continue anywhere.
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
        self.steps.push(Step {
            invocation,
            completion,
            kind,
            assigned,
            sends,
            polls,
        });
        Ok(())
    }

    /// What a transaction sent, and what it polled.
    fn transaction(&mut self, value: &'h Value) -> Option<(Logs, Logs)> {
        let (mut sends, mut polls) = (Logs::new(), Logs::new());
        for step in items(value)? {
            match step.as_seq()? {
                [f, key, what] if f.as_keyword() == Some("send") => {
                    let key = self.number(key);
                    let record = match what {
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
                        // The keys of one poll differ, and there may be thousands of them.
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

/// The items of a sequence; of `nil`, which JSON's `null` becomes, none.
fn items(value: &Value) -> Option<&[Value]> {
    match value {
        Value::Nil => Some(&[]),
        value => value.as_seq(),
    }
}

/// The records of a key: a key mentioned twice in a transaction has one list.
fn records_of(logs: &mut Logs, key: Key) -> &mut Vec<Record> {
    let at = logs.iter().position(|(k, _)| *k == key);
    let at = at.unwrap_or_else(|| {
        // Most operations have one record of one key, and there may be a million of them.
        if logs.is_empty() {
            logs.reserve_exact(1);
        }
        logs.push((key, Vec::with_capacity(1)));
        logs.len() - 1
    });
    &mut logs[at].1
}
