//! After a failed run, asks the nodes where they wait. The record is complete by then, so the answers cannot change it.

use crate::check::{Results, Verdict};
use crate::ending::{Conclusion, Ending, has_anomaly, has_only_missing_values};
use crate::host::{Hang, Host, TooManyMessages};
use crate::phases::{Outcome, Storm};
use crate::stacks::{Focus, Stacks};
use crate::trace::Symptom;
use crate::warning::WarningKind;

/// The maximum number of nodes that are asked. It covers the largest cluster of Fly.io's challenges.
const NODES_MAX: usize = 25;

/// The warnings which show that something never happened or never ended.
const WAITING_WARNINGS: [WarningKind; 6] = [
    WarningKind::UnansweredRequest,
    WarningKind::SilentNode,
    WarningKind::Deadlock,
    WarningKind::EndlessRetry,
    WarningKind::RefusedRequests,
    WarningKind::Storm,
];

impl Outcome {
    /// Returns the stacks of the nodes if the run failed or left requests unanswered. The host cannot continue after
    /// that. `results` is `None` if the run aborted before it was checked.
    #[doc(hidden)]
    pub fn ask_for_stacks(
        &self,
        host: &mut dyn Host,
        node_names: &[String],
        results: Option<&Results>,
    ) -> Stacks {
        let Some(focus) = self.focus(results) else {
            return Stacks::default();
        };
        let mut nodes: Vec<usize> = (0..node_names.len()).collect();
        nodes.sort_by_key(|&node| !self.is_suspect(node, &node_names[node]));
        nodes.truncate(NODES_MAX);
        let dumps = host.dump_stacks(&nodes).into_iter();
        let stall = self.recovery_record.stall.as_ref();
        let failing = stall.filter(|stall| stall.symptom == Symptom::FailedRequests);
        let dumps = dumps.map(|(node, mut dump)| {
            dump.is_bystander = failing.is_some_and(|it| !it.nodes.contains(&node_names[node]));
            (node_names[node].clone(), dump)
        });
        let stacks = Stacks::summarize(dumps.collect(), focus);
        if self.has_stuck_node() {
            stacks
        } else {
            stacks.without_note()
        }
    }

    /// Returns whether a node hangs, has stopped serving its clients, or has left requests unanswered.
    fn has_stuck_node(&self) -> bool {
        let stall = self.recovery_record.stall.as_ref();
        self.failure.as_ref().is_some_and(|it| it.is::<Hang>())
            || stall.is_some_and(|stall| stall.symptom == Symptom::FailedRequests)
            || self
                .warnings
                .iter()
                .any(|it| it.kind == WarningKind::UnansweredRequest)
    }

    /// Returns what the stacks could explain, or `None` if there is no reason to ask for them.
    fn focus(&self, results: Option<&Results>) -> Option<Focus> {
        if let Some(failure) = &self.failure {
            // Other errors, such as a crash, explain themselves.
            let is_alive =
                failure.is::<Hang>() || failure.is::<Storm>() || failure.is::<TooManyMessages>();
            return is_alive.then_some(Focus::AnyWait);
        }
        let results = results
            .filter(|results| !results.is_interrupted() && !results.is_explained_by_breach())?;
        let kinds: Vec<WarningKind> = self.warnings.iter().map(|warning| warning.kind).collect();
        let has_failed = Ending::of(results, &self.warnings).conclusion() == Conclusion::Failed;
        let failures = results.failures();
        let is_waiting = kinds.iter().any(|kind| WAITING_WARNINGS.contains(kind))
            || results.verdict() != Verdict::Valid && !has_anomaly(&failures);
        let symptom = self
            .recovery_record
            .stall
            .as_ref()
            .map(|stall| stall.symptom);
        if symptom == Some(Symptom::FailedRequests)
            || kinds.contains(&WarningKind::UnansweredRequest)
            || has_failed && is_waiting
        {
            Some(Focus::AnyWait)
        } else if symptom.is_some() || has_only_missing_values(&failures) {
            Some(Focus::MissingValues)
        } else {
            has_failed.then_some(Focus::Blockage)
        }
    }

    /// Returns whether the run has shown a problem on this node.
    fn is_suspect(&self, node: usize, name: &String) -> bool {
        let hang = self
            .failure
            .as_ref()
            .and_then(|it| it.downcast_ref::<Hang>());
        let stall = self.recovery_record.stall.as_ref();
        hang.is_some_and(|hang| hang.node == node)
            || stall.is_some_and(|stall| stall.nodes.contains(name))
            || (self.warnings.iter()).any(|warning| warning.node.as_ref() == Some(name))
    }
}

impl Results {
    /// Returns the stacks for the console. If the nodes answer their clients and all wait at the same lines, they look like
    /// a healthy cluster. Those lines matter only if the messages show that something has stopped.
    #[doc(hidden)]
    pub fn stack_lines(&self, stacks: &Stacks) -> Vec<String> {
        if stacks.looks_idle && self.facts.is_empty() && self.cause_name() != Some("silent-link") {
            Vec::new()
        } else {
            stacks.lines()
        }
    }
}
