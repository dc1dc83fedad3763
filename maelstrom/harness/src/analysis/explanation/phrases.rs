//! Describes faults, client operations and their outcomes in words.

use std::time::Duration;

use super::records::{Records, format_duration};
use crate::cluster::trace::FaultInterval;
use crate::edn::Value;
use crate::history::{Kind, Operation};
use crate::run::check::txn::{step_in_words, step_object, step_verb};
pub(super) use crate::run::warning::Subject;
use crate::run::workload::{DataModel, Decoder, Effect, EffectKind, Phrase};
pub(super) use crate::tools::text::list;
use crate::tools::text::shortened;

/// The maximum length of a value in a sentence, in characters.
const VALUE_CHARS_MAX: usize = 60;
/// The maximum length of a label in a picture, in characters.
const LABEL_CHARS_MAX: usize = 22;

/// If a transaction reads a list, only this many elements at the end of the list are shown.
const ELEMENTS_SHOWN: usize = 5;

/// An excerpt of a list shows the relevant element, and this many elements on each side of it.
const CONTEXT_ELEMENTS: usize = 2;

/// The effect of a register operation or a transaction on one key.
#[derive(Clone, Copy)]
pub(super) struct KeyAccess<'a> {
    /// The value that the operation read, or that a compare-and-set expected.
    pub observed: Option<&'a Value>,
    /// The value that the operation wrote or appended.
    pub written: Option<&'a Value>,
}

impl<'a> KeyAccess<'a> {
    /// Returns the operation's effect on `key`, or `None` if no read or write of that key is known.
    pub(super) fn from_operation(
        records: &Records<'a>,
        operation: &Operation,
        key: &Value,
    ) -> Option<KeyAccess<'a>> {
        let (invocation, _) = records.invocation_and_completion(operation);
        let ok_completion = records.ok_completion(operation);
        let mut effects = records
            .workload
            .effects(ok_completion.unwrap_or(invocation));
        effects.retain(|effect| effect.key == key);
        let is_observation = |effect: &&Effect<'_>| match effect.kind {
            EffectKind::Read => ok_completion.is_some(),
            EffectKind::Compare => true,
            EffectKind::Write => false,
        };
        let observed = effects
            .first()
            .filter(is_observation)
            .map(|effect| effect.value);
        let written = effects
            .iter()
            .rfind(|effect| effect.is_write())
            .map(|effect| effect.value);
        (observed.is_some() || written.is_some()).then_some(KeyAccess { observed, written })
    }

    /// Returns two descriptions of the access: a short label and a verb phrase.
    fn describe(&self, key: &Value) -> (String, String) {
        let key = key.to_prose();
        match [self.observed, self.written].map(|value| value.map(|value| excerpt(value, None))) {
            [Some(old), Some(new)] => (
                format!("{old} → {new}"),
                format!("changed key {key} from {old} to {new}"),
            ),
            [Some(_), None] if self.observed.is_some_and(Value::is_nil) => {
                ("read: empty".to_owned(), format!("found key {key} empty"))
            }
            [Some(old), None] => (
                format!("read {old}"),
                format!("read value {old} from key {key}"),
            ),
            [None, new] => {
                let new = new.unwrap_or_default();
                (
                    format!("write {new}"),
                    format!("wrote value {new} to key {key}"),
                )
            }
        }
    }
}

/// Formats a value. A list is shortened to the part around `element`, as in `… 3 2 5 …`. If `element` is `None` or is
/// missing from the list, the end of the list is shown.
pub(super) fn excerpt(value: &Value, element: Option<&Value>) -> String {
    let list = match value.as_seq() {
        Some(list @ [_, ..]) => list,
        None if !value.is_nil() => return value.to_string(),
        _ => return "nothing".to_owned(),
    };
    let position = list
        .iter()
        .position(|other| Some(other) == element)
        .unwrap_or(list.len() - 1);
    let from = position.saturating_sub(CONTEXT_ELEMENTS);
    let to = list.len().min(position + CONTEXT_ELEMENTS + 1);
    let shown_elements: Vec<String> = list[from..to].iter().map(Value::to_prose).collect();
    let leading_ellipsis = if from > 0 { "… " } else { "" };
    let trailing_ellipsis = if to < list.len() { " …" } else { "" };
    format!(
        "{leading_ellipsis}{}{trailing_ellipsis}",
        shown_elements.join(" ")
    )
}

/// Describes an operation as `(time, [label, sentence])`. The label is short enough for a picture. If the operation
/// only observes state, `time` is its completion time. Otherwise it is the invocation time.
pub(super) fn describe_operation(
    records: &Records<'_>,
    operation: &Operation,
    subject: &Subject,
) -> (Duration, [String; 2]) {
    let call = Call::new(records, operation);
    let key_access = subject
        .key
        .as_ref()
        .and_then(|key| Some((key, KeyAccess::from_operation(records, operation, key)?)));
    let phrase = records.workload.phrase(call.invocation, call.completion);
    let is_observation = match key_access {
        Some((_, access)) => access.written.is_none(),
        None => call.is_single_read() || matches!(phrase, Some(Phrase::Observed { .. })),
    };
    let time = match call.ok_completion {
        Some(completion) if is_observation => completion.time,
        _ => call.invocation.time,
    };
    let (label, action) = match (key_access, phrase) {
        (Some((key, access)), _) => call.describe_key_access(key, access),
        (None, Some(phrase)) => call.describe_phrase(phrase),
        (None, None) => call
            .describe_keyless_effect(subject.member.as_ref())
            .unwrap_or_else(|| call.describe_generically()),
    };
    let text = format!("{} {action}.", records.client(operation));
    (time, [shortened(&label, LABEL_CHARS_MAX), text])
}

/// A client's operation with its outcome. Each `describe_` method returns a short label and a verb
/// phrase.
struct Call<'r, 'a> {
    records: &'r Records<'a>,
    operation: &'r Operation,
    invocation: &'a Operation,
    completion: Option<&'a Operation>,
    ok_completion: Option<&'a Operation>,
}

impl<'r, 'a> Call<'r, 'a> {
    fn new(records: &'r Records<'a>, operation: &'r Operation) -> Self {
        let (invocation, completion) = records.invocation_and_completion(operation);
        Call {
            records,
            operation,
            invocation,
            completion,
            ok_completion: records.ok_completion(operation),
        }
    }

    /// Returns the result if the operation succeeded, and otherwise its argument.
    fn value(&self) -> &'a Value {
        &self.ok_completion.unwrap_or(self.invocation).value
    }

    /// Returns whether the operation is a plain read. A transaction or a poll does not count, even
    /// if it only reads.
    fn is_single_read(&self) -> bool {
        let effects = self.records.workload.effects(self.invocation);
        matches!(effects[..], [effect] if effect.is_read())
            && summarize_micro_ops(self.value()).is_none()
    }

    /// Returns a phrase such as " on n1", or an empty string if the operation's node is unknown.
    fn node_phrase(&self, preposition: &str) -> String {
        self.records.node_phrase(self.operation, preposition)
    }

    /// Returns a clause about the outcome, or `None` if the operation succeeded.
    fn failure_suffix(&self) -> Option<&'static str> {
        match self.completion.map(|entry| entry.kind) {
            Some(Kind::Ok) => None,
            Some(Kind::Fail) => Some(", which was refused"),
            _ => Some(", with an unknown outcome"),
        }
    }

    /// Returns a clause about the outcome, even if the operation succeeded.
    fn outcome_suffix(&self) -> &'static str {
        self.failure_suffix().unwrap_or(", and it was acknowledged")
    }

    /// Returns a verb phrase that quotes the request and its outcome.
    fn asked(&self, request: &str, result: Option<String>) -> String {
        let outcome = describe_outcome(self.invocation, self.completion, result);
        format!("asked{}: {request} → {outcome}", self.node_phrase(" "))
    }

    fn describe_key_access(&self, key: &Value, access: KeyAccess<'_>) -> (String, String) {
        let (label, action) = access.describe(key);
        let on_node = self.node_phrase(" on ");
        let suffix = self.failure_suffix().unwrap_or_default();
        (label, format!("{action}{on_node}{suffix}"))
    }

    /// Describes the operation in the words that its workload chose.
    fn describe_phrase(&self, phrase: Phrase) -> (String, String) {
        let f = &*self.invocation.f;
        match phrase {
            Phrase::Sent => {
                let value = self.value();
                let to_node = self.node_phrase(" to ");
                let action = format!("sent {value}{to_node}{}", self.outcome_suffix());
                (format!("{f} {value}"), action)
            }
            Phrase::Answered(answer) => {
                let action = format!(
                    "sent {}{}, and the answer was {}",
                    self.invocation.value,
                    self.node_phrase(" to "),
                    shortened(&answer, VALUE_CHARS_MAX)
                );
                (format!("{f} {answer}"), action)
            }
            Phrase::Observed {
                label,
                before_node,
                after_node,
            } => {
                let before_node = shortened(&before_node, VALUE_CHARS_MAX);
                let from_node = self.node_phrase(" from ");
                (label, format!("{before_node}{from_node}{after_node}"))
            }
            Phrase::Asked {
                item,
                request,
                result,
            } => {
                let action = self.asked(&request, result);
                let label = item.map_or(request, |item| format!("{f} {item}"));
                (label, action)
            }
        }
    }

    /// Describes an operation on a set or a counter, which has one effect without a key. For a read
    /// of a set, says whether `member` is present. Returns `None` for other operations.
    fn describe_keyless_effect(&self, member: Option<&Value>) -> Option<(String, String)> {
        let kind = match self.records.workload.effects(self.invocation)[..] {
            [effect] if effect.key == Effect::NO_KEY => effect.kind,
            _ => return None,
        };
        let value = self.value();
        match kind {
            EffectKind::Write => {
                let on_node = self.node_phrase(" on ");
                let action = format!("added {value}{on_node}{}", self.outcome_suffix());
                Some((format!("{} {value}", &*self.invocation.f), action))
            }
            EffectKind::Read if self.ok_completion.is_some() => {
                let from_node = self.node_phrase(" from ");
                if value.as_int().is_some() {
                    return Some((format!("read {value}"), format!("read {value}{from_node}")));
                }
                let member = member?;
                let (label, presence) = if value.as_seq().unwrap_or_default().contains(member) {
                    (format!("read: {member} there"), "there")
                } else {
                    (format!("read: no {member}"), "missing")
                };
                Some((label, format!("read{from_node}: {member} is {presence}")))
            }
            _ => None,
        }
    }

    /// Describes any operation by its request and its result.
    fn describe_generically(&self) -> (String, String) {
        let value = self.value();
        let request = describe_request(self.invocation);
        let has_result = value != &self.invocation.value && value.as_map().is_none();
        let result = has_result.then(|| {
            summarize_micro_ops(value)
                .unwrap_or_else(|| shortened(&value.to_prose(), VALUE_CHARS_MAX))
        });
        let action = self.asked(&request, result);
        (summarize_micro_ops(value).unwrap_or(request), action)
    }
}

/// Formats an operation's value for display after the name of its function. For example, the result may be `4 to key 0`
/// for a `write`, or `{k1: [[3, 7]]}` for a `poll`. Returns an empty string for `nil`. Lists in transactions are
/// shortened to their last `elements_max` elements.
pub fn value_in_words(workload: Decoder<'_>, operation: &Operation, elements_max: usize) -> String {
    if workload.data_model() == Some(DataModel::Registers)
        && let Some(text) = describe_register_access(&workload.effects(operation))
    {
        return text;
    }
    let value = &operation.value;
    match value.as_seq() {
        _ if value.is_nil() => String::new(),
        // The function's name is already the verb, as in `send` or `poll`.
        Some([micro_op]) if step_verb(micro_op).is_some_and(|verb| verb == *operation.f) => {
            step_object(micro_op, elements_max).unwrap_or_default()
        }
        _ => describe_micro_ops(value, elements_max).unwrap_or_else(|| value.to_prose()),
    }
}

/// Describes a read, a write or a compare-and-set of one register, without a verb.
fn describe_register_access(effects: &[Effect<'_>]) -> Option<String> {
    let key = effects.first()?.key.to_prose();
    Some(match effects {
        [only] if only.value.is_nil() => format!("key {key}"),
        [write] if write.is_write() => format!("{} to key {key}", write.value.to_prose()),
        [read] => format!("key {key}: {}", read.value.to_prose()),
        [from, to] if from.kind == EffectKind::Compare => {
            format!(
                "key {key}: {} to {}",
                from.value.to_prose(),
                to.value.to_prose()
            )
        }
        _ => return None,
    })
}

/// Describes the micro-operations (reads, writes, sends or polls) that make up `value`. Any of them may be
/// the one in question, so none is left out. Returns `None` if the value is not a list of micro-operations.
fn summarize_micro_ops(value: &Value) -> Option<String> {
    describe_micro_ops(value, ELEMENTS_SHOWN)
}

fn describe_micro_ops(value: &Value, elements_max: usize) -> Option<String> {
    let micro_ops = value.as_seq().filter(|micro_ops| !micro_ops.is_empty())?;
    let is_micro_op = |micro_op: &Value| match micro_op.as_seq() {
        Some([name, ..]) => name.as_keyword().is_some(),
        _ => false,
    };
    if !micro_ops.iter().all(is_micro_op) {
        return None;
    }
    let descriptions = micro_ops.iter().map(|micro_op| match micro_op.as_seq() {
        // In an invocation, a read has no result yet.
        Some([name, key, Value::Nil]) if name.as_keyword() == Some("r") => {
            format!("read key {}", key.to_prose())
        }
        _ => step_in_words(micro_op, elements_max),
    });
    let descriptions: Vec<String> = descriptions.collect();
    Some(descriptions.join(", "))
}

/// Describes a client's request.
fn describe_request(invocation: &Operation) -> String {
    let f = &invocation.f;
    let value = &invocation.value;
    if value.is_nil() {
        return f.to_string();
    }
    summarize_micro_ops(value)
        .unwrap_or_else(|| format!("{f} {}", shortened(&value.to_prose(), VALUE_CHARS_MAX)))
}

/// Describes the outcome and the latency of a request. `result` describes what a successful request returned.
fn describe_outcome(
    invocation: &Operation,
    completion: Option<&Operation>,
    result: Option<String>,
) -> String {
    let Some(reply) = completion else {
        return "no reply".to_owned();
    };
    let mut outcome = match reply.kind {
        Kind::Ok => result.unwrap_or_else(|| "ok".to_owned()),
        Kind::Fail => "refused".to_owned(),
        Kind::Info | Kind::Invoke => "unknown outcome".to_owned(),
    };
    if let Some(error) = reply.error.as_deref() {
        outcome += &format!(", {}", shortened(&error.to_prose(), VALUE_CHARS_MAX));
    }
    let latency = reply.time.saturating_sub(invocation.time);
    if latency.as_millis() > 0 {
        outcome += &format!(", after {}", format_duration(latency));
    }
    outcome
}

/// Describes the start of a fault in a sentence.
pub(super) fn describe_fault(fault: &FaultInterval) -> String {
    let place = &fault.place;
    match &*fault.name {
        "kill" if fault.nodes.len() == 1 => format!("{place} {}.", fault.kill_verb()),
        "kill" if !fault.nodes.is_empty() => format!("{} were killed.", list(fault.nodes.clone())),
        "pause" if fault.nodes.len() == 1 => format!("{place} was paused."),
        "loss" => "The network began to lose messages.".to_owned(),
        "delays" => "The network began to delay messages.".to_owned(),
        name if place.is_empty() => format!("The fault {name} began."),
        "partition" => format!("A partition began: {place}."),
        name => format!("The fault {name} began: {place}."),
    }
}
