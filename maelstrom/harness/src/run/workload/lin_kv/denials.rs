//! Detects replies that deny an acknowledged write. The checker ignores failed operations and lets a read of `null`
//! match any value, so it accepts a node that gives one of these replies whenever it lacks the latest value:
//!
//! - error 20 (the key does not exist), or a read of `null`;
//! - error 22 (the value does not match) for a compare-and-set that must succeed.
//!
//! `denied-write` counts only writes that were acknowledged before the request began. For error 22, no other write to
//! the key may overlap that write or the `cas`, or have an unknown outcome.

use std::collections::BTreeMap;

use crate::edn::Value;
use crate::history::{Kind, Operation};
use crate::run::observer::Observer;
use crate::run::warning::{Subject, Warning, WarningKind, format_seconds, json_excerpt};
use crate::run::workload::{Audit, CompletedRun, Effect, EffectKind};

pub(super) struct Denials;

impl Observer for Denials {}

impl Audit for Denials {
    fn violations(&self, run: &CompletedRun<'_>) -> Vec<Warning> {
        let mut registers: BTreeMap<&Value, Register<'_>> = BTreeMap::new();
        let mut warnings = Vec::new();
        for entry in run.history.clients() {
            let effects = run.workload.effects(entry);
            let Some(first_effect) = effects.first() else {
                continue;
            };
            let register = registers.entry(first_effect.key).or_default();
            let written_value = effects
                .iter()
                .find(|effect| effect.is_write())
                .map(|write| write.value);
            let Some(invocation) = run.history.invocation(entry) else {
                register.begin(entry, written_value);
                continue;
            };
            if let Some((answer, write)) = register.denial(invocation, entry, first_effect) {
                let first = format!(
                    "{} {answer}, although the write of value {} to key {} had been acknowledged at {} (operation {})",
                    run.cite(entry),
                    json_excerpt(write.value),
                    json_excerpt(first_effect.key),
                    format_seconds(write.completion.time),
                    write.completion.index
                );
                let subject =
                    Subject::of_operations([entry, write.completion]).with_key(first_effect.key);
                warnings
                    .push(Warning::of_cluster(WarningKind::DeniedWrite, 1, first).about(subject));
            }
            if let Some(value) = written_value {
                register.end_write(invocation, entry, value);
            }
        }
        warnings
    }
}

/// An acknowledged write or compare-and-set.
#[derive(Clone, Copy)]
struct Write<'a> {
    value: &'a Value,
    completion: &'a Operation,
}

/// What the history so far proves about one key. A compare-and-set counts as a write.
#[derive(Default)]
struct Register<'a> {
    /// The acknowledged writes in order. Each proves that the key exists, because no operation deletes one.
    writes: Vec<Write<'a>>,
    /// Whether a client has tried to write `null`, which only a request by hand can do.
    may_hold_null: bool,
    /// The number of writes that can still take effect. A write with an unknown outcome counts forever.
    open_writes: usize,
    /// The index of the latest write's invocation, if no other write has overlapped that write.
    solitary_write: Option<usize>,
    /// The latest acknowledged write, if it was solitary. The key has its value until another write takes effect.
    current: Option<Write<'a>>,
}

impl<'a> Register<'a> {
    fn begin(&mut self, invocation: &Operation, written_value: Option<&Value>) {
        if let Some(value) = written_value {
            self.may_hold_null |= value.is_nil();
            self.solitary_write = (self.open_writes == 0).then_some(invocation.index);
            self.open_writes += 1;
        }
    }

    fn end_write(&mut self, invocation: &Operation, completion: &'a Operation, value: &'a Value) {
        if completion.kind == Kind::Ok {
            let write = Write { value, completion };
            self.writes.push(write);
            self.current = self.is_solitary(invocation).then_some(write);
        }
        if completion.kind != Kind::Info {
            self.open_writes = self.open_writes.saturating_sub(1);
        }
    }

    fn is_solitary(&self, invocation: &Operation) -> bool {
        self.solitary_write == Some(invocation.index)
    }

    /// If `completion` denies a write, returns a description of the reply, and that write. `effect` is the operation's
    /// first effect.
    fn denial(
        &self,
        invocation: &Operation,
        completion: &Operation,
        effect: &Effect<'_>,
    ) -> Option<(&'static str, Write<'a>)> {
        // The key still existed after the latest write, so whatever lost it came later.
        let latest = self
            .writes
            .iter()
            .copied()
            .rfind(|write| write.completion.index < invocation.index);
        match (effect.kind, error_name(completion)) {
            (EffectKind::Read | EffectKind::Compare, Some("key-does-not-exist")) => {
                Some(("got error 20 (the key does not exist)", latest?))
            }
            (EffectKind::Read, None)
                if completion.kind == Kind::Ok && effect.value.is_nil() && !self.may_hold_null =>
            {
                Some(("read null", latest?))
            }
            (EffectKind::Compare, Some("precondition-failed")) if self.is_solitary(invocation) => {
                let write = self.current.filter(|write| write.value == effect.value)?;
                Some(("expected the key's value and got error 22", write))
            }
            _ => None,
        }
    }
}

/// Returns the name of an operation's error reply, which the history records as `[name text]`.
fn error_name(completion: &Operation) -> Option<&str> {
    completion.error.as_ref()?.as_seq()?.first()?.as_keyword()
}
