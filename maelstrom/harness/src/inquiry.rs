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
        let hang = self
            .failure
            .as_ref()
            .and_then(|it| it.downcast_ref::<Hang>());
        let stall = self.recovery_record.stall.as_ref();
        let failing = stall.filter(|stall| stall.symptom == Symptom::FailedRequests);
        let warnings_about = |node: usize| {
            self.warnings
                .iter()
                .filter(move |it| it.node.as_ref() == Some(&node_names[node]))
        };
        let owing = &self.journal.nodes_owing_replies;
        let mut nodes = match hang {
            // The run stopped at an arbitrary moment for the other nodes, which may not even have started.
            Some(hang) => vec![hang.node],
            None => (0..node_names.len()).collect(),
        };
        nodes.sort_by_cached_key(|&node| {
            let is_suspect = stall.is_some_and(|stall| stall.nodes.contains(&node_names[node]))
                || warnings_about(node).next().is_some();
            (
                owing
                    .iter()
                    .position(|&it| it == node)
                    .unwrap_or(usize::MAX),
                !is_suspect,
            )
        });
        nodes.truncate(NODES_MAX);

        let dumps = host.dump_stacks(&nodes);
        let has_failed_requests = failing.is_some()
            || self
                .warnings
                .iter()
                .any(|it| it.kind == WarningKind::UnansweredRequest);
        let needs_note = hang.is_some()
            || has_failed_requests && dumps.first().is_some_and(|(node, _)| owing.contains(node));
        let dumps = dumps.into_iter().map(|(node, mut dump)| {
            dump.is_bystander = failing.is_some_and(|it| !it.nodes.contains(&node_names[node]));
            dump.is_stuck = self.failure.is_some()
                || owing.contains(&node)
                || warnings_about(node).any(|it| WAITING_WARNINGS.contains(&it.kind));
            (node_names[node].clone(), dump)
        });
        let stacks = Stacks::summarize(dumps.collect(), focus);
        if needs_note {
            stacks
        } else {
            stacks.without_note()
        }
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
}

impl Results {
    /// Returns the stacks for the console. Those of nodes that look idle matter only if the messages show that something
    /// has stopped.
    #[doc(hidden)]
    pub fn stack_lines(&self, stacks: &Stacks) -> Vec<String> {
        let has_stopped = self.has_ignored_peer
            || matches!(
                self.cause_name(),
                Some("silent-link" | "repeats-without-progress")
            )
            || !self.facts.is_empty() && !stacks.has_only_idle_calls();
        if stacks.looks_idle && !has_stopped {
            Vec::new()
        } else {
            stacks.lines()
        }
    }
}
