//! Detects replies that change the value of a write. The protocol requires a reply to return each write unchanged. The
//! checker relies on that, and takes the written values from the reply.

use super::effects;
use crate::history::{Kind, Operation};
use crate::run::observer::Observer;
use crate::run::warning::{Subject, Warning, WarningKind, json_excerpt};
use crate::run::workload::{Audit, CompletedRun, Effect, normalize};

pub(super) struct AlteredWrites;

impl Observer for AlteredWrites {}

impl Audit for AlteredWrites {
    fn violations(&self, run: &CompletedRun<'_>) -> Vec<Warning> {
        let mut alterations = run.history.pairs().filter_map(|(invocation, completion)| {
            let completion = completion.filter(|completion| completion.kind == Kind::Ok)?;
            Some((completion, altered_write(invocation, completion)?))
        });
        let Some((completion, (requested, returned))) = alterations.next() else {
            return Vec::new();
        };
        let first = format!(
            "{} wrote value {} to key {}, but the reply has {} in its place",
            run.cite(completion),
            json_excerpt(requested.value),
            json_excerpt(requested.key),
            json_excerpt(returned.value)
        );
        let count = 1 + alterations.count() as u64;
        let subject = Subject::of_operations([completion]).with_key(requested.key);
        vec![Warning::of_cluster(WarningKind::AlteredWrite, count, first).about(subject)]
    }
}

/// Returns the first write whose value differs between the request and the reply. The checker itself reports a reply
/// with other functions or keys.
fn altered_write<'a>(
    invocation: &'a Operation,
    completion: &'a Operation,
) -> Option<(Effect<'a>, Effect<'a>)> {
    let steps = effects(invocation).into_iter().zip(effects(completion));
    steps
        .take_while(|(requested, returned)| {
            requested.kind == returned.kind && requested.key == returned.key
        })
        .find(|(requested, returned)| {
            requested.is_write() && normalize(requested.value) != normalize(returned.value)
        })
}
