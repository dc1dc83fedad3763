//! The client of the `kafka` workload. Each key names a log of messages. The client polls the keys that are assigned to
//! it, and tracks its read position in each log.

use std::collections::BTreeMap;

use serde_json::{Value as Json, json};

use super::{SEEK_TO_BEGINNING, micro_op_value};
use crate::cluster::generator::Invocation;
use crate::edn::{Value, json_text};
use crate::run::workload::{Client, Fields, Malformed, Step};

/// A client of the `kafka` workload. A new client has no assigned keys.
#[derive(Default)]
pub(super) struct KafkaClient {
    /// The next offset to read for each assigned key.
    positions: BTreeMap<String, i64>,
    /// The result of the current poll operation. If a poll returns messages, the client sends a second request,
    /// `commit_offsets`. The result is kept here until that request succeeds.
    pending_poll_result: Option<Value>,
}

impl Client for KafkaClient {
    fn invoke(&mut self, invocation: &Invocation) -> Step {
        self.pending_poll_result = None;
        match &*invocation.f {
            "send" => {
                let (key, message) = key_and_message(invocation);
                Step::Call(json!({ "type": "send", "key": key, "msg": message.to_json() }))
            }
            "poll" => Step::Call(json!({ "type": "poll", "offsets": self.positions })),
            "assign" if seeks_to_beginning(invocation) => {
                let keys = assigned_keys(invocation).into_iter();
                self.positions = keys.map(|key| (key.to_owned(), 0)).collect();
                Step::Ok(invocation.value.clone())
            }
            "assign" => {
                let keys = assigned_keys(invocation);
                Step::Call(json!({ "type": "list_committed_offsets", "keys": keys }))
            }
            // The only other operation is `crash`, which replaces this client with a new one.
            _ => Step::Crash,
        }
    }

    fn reply(&mut self, invocation: &Invocation, body: &Json) -> Result<Step, Malformed> {
        match (&*invocation.f, self.pending_poll_result.take()) {
            ("send", _) => {
                let offset = parse_send_reply(body)?;
                let (key, message) = key_and_message(invocation);
                let offset_and_message = Value::Vector([offset, message.clone()].into());
                Ok(Step::Ok(micro_op_value(
                    "send",
                    [key.into(), offset_and_message],
                )))
            }
            ("poll", None) => self.handle_poll_reply(body),
            ("poll", Some(poll_result)) => {
                check_reply("commit_offsets", body)?;
                Ok(Step::Ok(poll_result))
            }
            _ => {
                check_listing(body)?;
                self.assign(&assigned_keys(invocation));
                Ok(Step::Ok(invocation.value.clone()))
            }
        }
    }
}

impl KafkaClient {
    /// Handles the reply to a poll. If the reply contains messages, this method advances the read positions past them,
    /// and returns a request to commit each key's highest offset.
    ///
    /// The positions advance before the commit, and are not rolled back if the commit fails.
    fn handle_poll_reply(&mut self, body: &Json) -> Result<Step, Malformed> {
        let logs = parse_poll_reply(body)?;
        let mut highest_offsets = BTreeMap::new();
        for (key, log) in &logs {
            let position = self.positions.entry((*key).clone()).or_default();
            if let Some(last_offset) = log.iter().map(|(offset, _)| *offset).max() {
                *position = (*position).max(last_offset.saturating_add(1));
                highest_offsets.insert(*key, last_offset);
            }
        }
        let poll_result = poll_result_value(&logs);
        if highest_offsets.is_empty() {
            return Ok(Step::Ok(poll_result));
        }
        self.pending_poll_result = Some(poll_result);
        Ok(Step::Call(
            json!({ "type": "commit_offsets", "offsets": highest_offsets }),
        ))
    }

    /// Replaces the assigned keys. A key that stays assigned keeps its position. A newly assigned key starts at offset
    /// 0, not at its committed offset. This imitates Maelstrom's client, which also requests the committed offsets and
    /// then ignores them. Using those offsets would make a run's metrics differ from Maelstrom's.
    fn assign(&mut self, keys: &[&str]) {
        let old_positions = std::mem::take(&mut self.positions);
        let position = |key: &str| old_positions.get(key).copied().unwrap_or(0);
        let keys = keys.iter().copied();
        self.positions = keys.map(|key| (key.to_owned(), position(key))).collect();
    }
}

/// The messages of one key, each with its offset.
type Log<'a> = Vec<(i64, &'a Json)>;

/// Checks the reply to a request of this type.
pub(super) fn check_reply(request_type: &str, body: &Json) -> Result<(), Malformed> {
    match request_type {
        "send" => parse_send_reply(body).map(drop),
        "poll" => parse_poll_reply(body).map(drop),
        "commit_offsets" => Fields::of(body, "commit_offsets_ok")?.end(),
        "list_committed_offsets" => check_listing(body),
        _ => Ok(()),
    }
}

/// Returns the offset in the reply to a send.
fn parse_send_reply(body: &Json) -> Result<Value, Malformed> {
    let mut fields = Fields::of(body, "send_ok")?;
    let offset = fields.take_integer("offset")?;
    fields.end()?;
    Ok(offset)
}

fn parse_poll_reply(body: &Json) -> Result<Vec<(&String, Log<'_>)>, Malformed> {
    let mut fields = Fields::of(body, "poll_ok")?;
    let logs = fields.take_object("msgs")?.iter();
    fields.end()?;
    logs.map(|(key, messages)| Ok((key, parse_log(messages).map_err(in_key("msgs", key))?)))
        .collect()
}

fn check_listing(body: &Json) -> Result<(), Malformed> {
    let mut fields = Fields::of(body, "list_committed_offsets_ok")?;
    let offsets = fields.take_object("offsets")?;
    fields.end()?;
    for (key, offset) in offsets {
        parse_offset(offset).map_err(in_key("offsets", key))?;
    }
    Ok(())
}

/// Returns a function that adds the place of a problem, which the quote of a long reply may not show.
fn in_key(field: &str, key: &str) -> impl FnOnce(Malformed) -> Malformed {
    move |problem| Malformed(format!("in {field}[{key:?}], {problem}"))
}

/// Parses the messages of one key in a poll's reply. `null` counts as an empty list.
fn parse_log(messages: &Json) -> Result<Log<'_>, Malformed> {
    match messages {
        Json::Array(messages) => messages.iter().map(parse_message).collect(),
        Json::Null => Ok(Vec::new()),
        other => Err(Malformed(format!("messages must be a list, not {other}"))),
    }
}

fn parse_message(pair: &Json) -> Result<(i64, &Json), Malformed> {
    match pair.as_array().map(Vec::as_slice) {
        Some([offset, message]) => Ok((parse_offset(offset)?, message)),
        _ => Err(Malformed(format!(
            "a message must be [offset, message], not {pair}"
        ))),
    }
}

/// Converts the result of a poll to the history's format. For example, `[[:poll {"7" [[5 9]]}]]` means that key "7" has
/// message 9 at offset 5.
fn poll_result_value(logs: &[(&String, Log<'_>)]) -> Value {
    let pair = |(offset, message): &(i64, &Json)| {
        Value::Vector([(*offset).into(), Value::from_json(message)].into())
    };
    let logs = logs.iter().map(|(key, log)| {
        let log = log.iter().map(pair).collect();
        (Value::from(key.as_str()), Value::Vector(log))
    });
    micro_op_value("poll", [Value::Map(logs.collect())])
}

fn parse_offset(value: &Json) -> Result<i64, Malformed> {
    value.as_i64().ok_or_else(|| {
        Malformed(format!(
            "an offset must be a 64-bit integer, not {}",
            json_text(value)
        ))
    })
}

/// Returns the key and the message of a `send` operation, whose value is `[[:send key message]]`.
fn key_and_message(invocation: &Invocation) -> (&str, &Value) {
    let micro_op = invocation
        .value
        .as_seq()
        .and_then(|micro_ops| micro_ops.first());
    match micro_op.and_then(Value::as_seq) {
        Some([_, Value::Str(key), message]) => (key, message),
        _ => panic!("a send must have a key and a message: {}", invocation.value),
    }
}

/// Returns the keys of an `assign` operation.
fn assigned_keys(invocation: &Invocation) -> Vec<&str> {
    invocation
        .value
        .as_seq()
        .unwrap_or_default()
        .iter()
        .filter_map(Value::as_str)
        .collect()
}

fn seeks_to_beginning(invocation: &Invocation) -> bool {
    invocation
        .extra
        .iter()
        .any(|(name, _)| *name == SEEK_TO_BEGINNING)
}
