//! Explains why the history of a register is not linearizable. The usual reason is a stale read.

use std::time::Duration;

use super::{Anomaly, MissedWrite, Symptom};
use crate::analysis::explanation::draft::Draft;
use crate::analysis::explanation::phrases::{KeyAccess, excerpt};
use crate::analysis::explanation::records::{Records, format_duration};
use crate::analysis::explanation::{Shape, Tone};
use crate::edn::Value;
use crate::history::{Kind, Operation};
use crate::run::check::{Contradiction, Flaw};

/// The maximum number of recent writes to consider when explaining a violation.
const MAX_WRITES: usize = 6;

/// The maximum number of keys to examine when looking for the clearest explanation.
const MAX_KEYS: usize = 6;

/// Returns one example of a violation for each non-linearizable key. The shortest examples come first.
pub(super) fn find<'a>(records: &'a Records<'a>) -> Vec<Anomaly<'a>> {
    // The checker reports every linearizability violation as `Flaw::Stale`.
    let violations = records
        .contradictions
        .iter()
        .filter(|contradiction| contradiction.flaw == Flaw::Stale);
    let mut examples: Vec<Anomaly<'a>> = violations
        .take(MAX_KEYS)
        .filter_map(|contradiction| Register::new(records, contradiction))
        .map(|register| register.describe())
        .collect();
    examples.sort_by_key(|example| example.draft.events.len());
    examples
}

/// An operation on a register.
struct Call<'a> {
    invocation: &'a Operation,
    /// The completion, if the operation succeeded.
    ok_completion: Option<&'a Operation>,
    has_failed: bool,
    access: KeyAccess<'a>,
}

impl<'a> Call<'a> {
    /// Returns the history index of the completion, or `None` if the operation did not succeed.
    fn completion_index(&self) -> Option<usize> {
        self.ok_completion.map(|ok_completion| ok_completion.index)
    }

    /// Returns the value of the register just after the operation took effect.
    fn value_after(&self) -> Option<&'a Value> {
        self.access.written.or(self.access.observed)
    }
}

/// The operations on one key.
struct Register<'a> {
    records: &'a Records<'a>,
    key: &'a Value,
    /// The operation that cannot be linearized.
    invalid_call: Call<'a>,
    /// The other operations that began before `invalid_call` completed.
    other_calls: Vec<Call<'a>>,
    /// The checker's proof of the violation: the history indices of operations that contradict each other.
    proof: &'a [usize],
}

/// Describes a violation, and lists the operations that explain why the *invalid call* (`Register::invalid_call`)
/// cannot be linearized.
#[derive(Default)]
struct Pattern<'r, 'a> {
    /// The sentence that states what is wrong.
    claim: String,
    /// The other operations to show. Usually, they wrote the value that the invalid call observed.
    background: Vec<&'r Call<'a>>,
    /// The operation that most directly contradicts the invalid call. Usually, it shows the value that the register
    /// really had.
    witness: Option<&'r Call<'a>>,
    /// The operation whose effect the invalid call should have observed.
    missed_call: Option<&'r Call<'a>>,
    /// Details of the contradiction.
    detail: Option<&'static str>,
    /// Whether the claim has the time from the witness's reply to the request of the invalid call.
    states_delay: bool,
}

impl<'a> Register<'a> {
    fn new(records: &'a Records<'_>, contradiction: &'a Contradiction) -> Option<Register<'a>> {
        let key = contradiction.key.as_ref()?;
        let proof = &contradiction.operations[..];
        // The proof ends with the completion of the invalid call.
        let proof_end = *proof.last()?;
        let earlier_pairs = records
            .history
            .pairs()
            .take_while(|(invocation, _)| invocation.index < proof_end);
        let calls = earlier_pairs.filter_map(|(invocation, completion)| {
            let access = KeyAccess::from_operation(records, invocation, key)?;
            let has_failed = completion.is_some_and(|entry| entry.kind == Kind::Fail);
            let ok_completion = completion.filter(|entry| entry.kind == Kind::Ok);
            Some(Call {
                invocation,
                ok_completion,
                has_failed,
                access,
            })
        });
        let mut other_calls: Vec<Call<'_>> = calls.collect();
        let position = other_calls
            .iter()
            .position(|call| call.completion_index() == Some(proof_end))?;
        let invalid_call = other_calls.remove(position);
        Some(Register {
            records,
            key,
            invalid_call,
            other_calls,
            proof,
        })
    }

    /// Returns the operations that may have written `value` before `invalid_call` completed.
    fn writers(&self, value: &Value) -> impl Iterator<Item = &Call<'a>> {
        self.other_calls
            .iter()
            .filter(move |call| call.access.written == Some(value) && !call.has_failed)
    }

    /// Returns the latest failed writes of the value that `invalid_call` observed. One of them may have taken effect.
    fn failed_writes(&self) -> impl Iterator<Item = &Call<'a>> {
        let value = self.invalid_call.access.observed;
        self.other_calls
            .iter()
            .rev()
            .filter(move |call| call.has_failed && value.is_some() && call.access.written == value)
            .take(MAX_WRITES)
    }

    /// Returns the time at which the last write began that had succeeded before `invalid_call` began. Whatever took effect
    /// earlier was overwritten.
    fn last_overwrite(&self) -> Duration {
        let start = self.invalid_call.invocation.index;
        let write = self.other_calls.iter().rfind(|call| {
            call.access.written.is_some() && call.completion_index().is_some_and(|end| end < start)
        });
        write.map_or(Duration::ZERO, |call| call.invocation.time)
    }

    fn is_in_proof(&self, call: &Call<'_>) -> bool {
        call.completion_index()
            .is_some_and(|index| self.proof.contains(&index))
    }

    fn describe(&self) -> Anomaly<'a> {
        let records = self.records;
        let invalid_call = &self.invalid_call;
        let matchers = [
            Self::match_unwritten_value,
            Self::match_double_overwrite,
            Self::match_stale_read,
            Self::match_conflicting_reads,
        ];
        let pattern = matchers
            .iter()
            .find_map(|matcher| matcher(self))
            .unwrap_or_else(|| self.fallback_pattern());
        let mut draft = Draft::new(records);
        draft.subject.key = Some(self.key.clone());
        for call in &pattern.background {
            draft.add_operation(call.invocation, Tone::Past);
        }
        let witness_event = pattern.witness.map(|witness| {
            let event = draft.add_operation(witness.invocation, Tone::Established);
            let value = witness.value_after().unwrap_or(&Value::Nil).to_prose();
            let label = format!("has {value}");
            let node = records.node(witness.invocation);
            // In the diagram, show the witness's value on the timeline of its node.
            draft.add_mark_at_event(event, Shape::Span, Tone::Established, &label, &node);
            event
        });
        let wrong_event = draft.add_operation(invalid_call.invocation, Tone::Wrong);
        if let Some(witness_event) = witness_event {
            draft.set_contradiction(witness_event, wrong_event);
            let reply = pattern.witness.and_then(|witness| witness.ok_completion);
            if pattern.states_delay
                && let Some(reply) = reply
            {
                draft.add_time(witness_event, "The reply came", reply.time);
                let sent_at = invalid_call.invocation.time;
                draft.add_time(wrong_event, "The request was sent", sent_at);
            }
        }
        Anomaly {
            detail: pattern.detail.map(str::to_owned),
            symptoms: self.symptoms(&pattern),
            ..Anomaly::new("not-linearizable", pattern.claim, draft)
        }
    }

    /// Returns the write that the invalid call missed, and the failed writes that it may have read.
    fn symptoms(&self, pattern: &Pattern<'_, 'a>) -> Vec<Symptom<'a>> {
        let missed_write = pattern.missed_call.and_then(|missed_call| {
            Some(Symptom::MissedWrite(MissedWrite {
                write: missed_call.invocation,
                missed_by: self.invalid_call.invocation,
                key: self.key,
                expected_value: missed_call.value_after()?,
            }))
        });
        // If only failed operations wrote the value, one of them took effect, whenever that was.
        let since = match pattern.witness {
            Some(witness) if witness.has_failed => Duration::ZERO,
            _ => self.last_overwrite(),
        };
        let failed_writes = self.failed_writes().filter_map(|call| {
            Some(Symptom::FailedWriteWasRead {
                operation: call.invocation,
                key: self.key,
                value: call.access.written?,
                since,
            })
        });
        missed_write.into_iter().chain(failed_writes).collect()
    }

    /// Matches a read of a value that no operation wrote.
    fn match_unwritten_value(&self) -> Option<Pattern<'_, 'a>> {
        let value = self
            .invalid_call
            .access
            .observed
            .filter(|value| !value.is_nil())?;
        if self.writers(value).next().is_some() {
            return None;
        }
        let failed_write = self.failed_writes().next();
        Some(Pattern {
            claim: self.describe_observation(""),
            witness: failed_write,
            detail: Some(match failed_write {
                Some(_) => "every operation that wrote it had failed",
                None => "no client had written it to that key",
            }),
            ..Pattern::default()
        })
    }

    /// Matches a double overwrite: a value was written only once, but two operations each observed it and replaced it.
    fn match_double_overwrite(&self) -> Option<Pattern<'_, 'a>> {
        let value = self.invalid_call.access.observed?;
        let replaces = |call: &Call<'_>| {
            call.access.observed == Some(value)
                && call.access.written.is_some_and(|written| written != value)
                && call.ok_completion.is_some()
        };
        let first_overwrite = self.other_calls.iter().find(|call| replaces(call))?;
        let background: Vec<&Call<'_>> = self.writers(value).collect();
        if !replaces(&self.invalid_call) || background.len() != 1 {
            return None;
        }
        let overwriters = [first_overwrite.invocation, self.invalid_call.invocation];
        let claim = format!(
            "{} two compare-and-sets from value {} for key {}",
            self.records
                .subject_and_verb(&overwriters, ["accepted", "completed"]),
            value.to_prose(),
            self.key.to_prose()
        );
        Some(Pattern {
            claim,
            background,
            witness: Some(first_overwrite),
            missed_call: Some(first_overwrite),
            detail: Some("that value had been written only once"),
            states_delay: false,
        })
    }

    /// Matches a stale read: `invalid_call` observed a value that had definitely been replaced before the call began.
    fn match_stale_read(&self) -> Option<Pattern<'_, 'a>> {
        let value = self.invalid_call.access.observed?;
        let invalid_invocation = self.invalid_call.invocation;
        let completion_indices: Option<Vec<usize>> =
            self.writers(value).map(Call::completion_index).collect();
        let last_write_index = completion_indices?.into_iter().max();
        // Only the initial value, `nil`, can be read without having been written.
        if last_write_index.is_none() && !value.is_nil() {
            return None;
        }
        let newer_calls = self.other_calls.iter().filter(|call| {
            let is_after_last_write = Some(call.invocation.index) > last_write_index;
            let is_before_invalid_call = call
                .completion_index()
                .is_some_and(|index| index < invalid_invocation.index);
            is_after_last_write
                && is_before_invalid_call
                && call.value_after().is_some_and(|other| other != value)
        });
        // Find the newest value, and cite the operation that wrote it if possible. A write is more informative than a
        // read of the same value.
        let newest_value = newer_calls
            .clone()
            .max_by_key(|call| call.completion_index())?
            .value_after();
        let missed_call = newer_calls
            .max_by_key(|call| (call.access.written == newest_value, call.completion_index()))?;
        let delay = format_duration(
            invalid_invocation
                .time
                .saturating_sub(missed_call.ok_completion?.time),
        );
        let verb = if missed_call.access.written.is_some() {
            "written"
        } else {
            "read"
        };
        let new_value = describe_value(missed_call.value_after()?);
        // The value is not old if a write that was reported as failed has just stored it again.
        let failed_write = self.failed_writes().find(|call| {
            let completion = self.records.history.completion(call.invocation);
            completion.is_some_and(|end| end.index > missed_call.invocation.index)
                && call
                    .access
                    .observed
                    .is_none_or(|expected| Some(expected) == newest_value)
        });
        let last_write = self
            .writers(value)
            .max_by_key(|call| call.completion_index());
        let adverb = if failed_write.is_some() { "" } else { "still " };
        let observation = self.describe_observation(adverb);
        Some(Pattern {
            claim: format!("{observation}, {delay} after {new_value} had been {verb}"),
            background: last_write.into_iter().chain(failed_write).collect(),
            witness: Some(missed_call),
            missed_call: Some(missed_call),
            detail: failed_write.is_some().then_some(
                "either that value was stale, or an operation that failed had written it again",
            ),
            states_delay: true,
        })
    }

    /// Matches two concurrent reads that returned different values although no write intervened. The checker's proof
    /// consists of only these two reads.
    fn match_conflicting_reads(&self) -> Option<Pattern<'_, 'a>> {
        let other_read = self
            .other_calls
            .iter()
            .find(|call| self.is_in_proof(call))?;
        let both_are_reads =
            self.invalid_call.access.written.is_none() && other_read.access.written.is_none();
        if !both_are_reads || self.proof.len() != 2 {
            return None;
        }
        let observation = self.describe_observation("");
        let other_node = self.records.node(other_read.invocation);
        let other_value = describe_value(other_read.access.observed?);
        Some(Pattern {
            claim: format!("{observation}, while {other_node} returned {other_value}"),
            background: Vec::new(),
            witness: Some(other_read),
            missed_call: Some(other_read),
            detail: Some("no operation at that time explains both"),
            states_delay: false,
        })
    }

    /// Returns a generic pattern that lists the end of the checker's proof, and the last write of the value that
    /// `invalid_call` observed. It is used if none of the `match_` methods succeeds.
    fn fallback_pattern(&self) -> Pattern<'_, 'a> {
        let proof = self
            .other_calls
            .iter()
            .filter(|call| self.is_in_proof(call));
        let last_writer = self
            .invalid_call
            .access
            .observed
            .and_then(|value| self.writers(value).last());
        let background = proof.rev().take(MAX_WRITES).chain(last_writer).collect();
        Pattern {
            claim: self.describe_observation(""),
            background,
            detail: Some("no order of the operations on that key explains it"),
            ..Pattern::default()
        }
    }

    /// Describes what `invalid_call` observed, as in `n1 still returned value 4 for key 0`. It states the reply, because
    /// the node may have stored something else. If the node is unknown, the sentence names the client instead.
    fn describe_observation(&self, adverb: &str) -> String {
        let verb = match self.invalid_call.access.written {
            Some(_) => "accepted a compare-and-set from",
            None => "returned",
        };
        let node_verb = format!("{adverb}{verb}");
        let client_verb = format!("{adverb}found");
        let value_phrase = describe_value(self.invalid_call.access.observed.unwrap_or(&Value::Nil));
        let invocation = self.invalid_call.invocation;
        let subject_phrase = self
            .records
            .subject_and_verb(&[invocation], [&node_verb, &client_verb]);
        format!(
            "{subject_phrase} {value_phrase} for key {}",
            self.key.to_prose()
        )
    }
}

/// Returns a phrase such as `value 4`. The initial value of a register is `null` in a reply.
fn describe_value(value: &Value) -> String {
    match value {
        Value::Nil => "null".to_owned(),
        value => format!("value {}", excerpt(value, None)),
    }
}
