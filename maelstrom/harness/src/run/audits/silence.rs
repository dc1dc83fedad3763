//! Warns about nodes that stopped answering their clients, and about a cluster that may have.

use crate::run::check::{evidence, silence};
use crate::run::observer::Observer;
use crate::run::warning::{Subject, Warning, WarningKind};
use crate::run::workload::{Audit, CompletedRun};

pub(super) struct SilentNodes;

impl Observer for SilentNodes {}

impl Audit for SilentNodes {
    fn violations(&self, run: &CompletedRun<'_>) -> Vec<Warning> {
        silence::find(run.history, run.settings)
            .into_iter()
            .map(|silence| {
                let node = &run.settings.nodes[silence.node];
                Warning {
                    kind: WarningKind::SilentNode,
                    node: Some(node.clone()),
                    count: 1,
                    first: silence.describe(node),
                    subject: Box::new(Subject::default().with_times(silence.since)),
                }
            })
            .collect()
    }

    fn omissions(&self, run: &CompletedRun<'_>) -> Vec<Warning> {
        evidence::find_unconfirmed_recovery(run.history)
            .map(|text| Warning::of_cluster(WarningKind::MostlyUnanswered, 1, text))
            .into_iter()
            .collect()
    }
}
