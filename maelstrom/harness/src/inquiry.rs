//! After a failed run, asks the nodes where they wait. The record is complete by then, so the answers cannot change it.

use std::time::Duration;

use crate::check::silence::is_timeout;
use crate::check::{Results, Timeouts, Verdict};
use crate::ending::{Conclusion, Ending, has_anomaly, has_only_missing_values};
use crate::host::{Hang, Host, TooManyMessages};
use crate::observer::{Event, Observer};
use crate::phases::{Outcome, Storm};
use crate::stacks::{Focus, Stacks};
use crate::trace::Symptom;
use crate::warning::{WarningKind, format_seconds};

/// The maximum number of nodes that are asked. It covers the largest cluster of Fly.io's challenges.
const NODES_MAX: usize = 25;

/// A run in real time does not repeat exactly, so its first timeout may come this much later.
const TIMEOUT_SLACK: Duration = Duration::from_secs(10);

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
            .and_then(|failure| failure.downcast_ref::<Hang>());
        let stall = self.recovery_record.stall.as_ref();
        let failing = stall.filter(|stall| stall.symptom == Symptom::FailedRequests);
        let warnings_about = |node: usize| {
            self.warnings
                .iter()
                .filter(move |warning| warning.node.as_ref() == Some(&node_names[node]))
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
                    .position(|&owing_node| owing_node == node)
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
                .any(|warning| warning.kind == WarningKind::UnansweredRequest);
        let needs_note = hang.is_some()
            || has_failed_requests && dumps.first().is_some_and(|(node, _)| owing.contains(node));
        let dumps = dumps.into_iter().map(|(node, mut dump)| {
            dump.is_bystander =
                failing.is_some_and(|stall| !stall.nodes.contains(&node_names[node]));
            dump.is_stuck = self.failure.is_some()
                || owing.contains(&node)
                || warnings_about(node).any(|warning| WAITING_WARNINGS.contains(&warning.kind));
            dump.exception = host.latest_exception(node);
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

/// Stops a second run at the moment when the first of its [`Timeouts`] happens.
pub struct TimeoutWatch {
    /// The time of that timeout in the first run.
    expected_at: Duration,
    /// The node that has not answered, and the time at which its client gave up.
    timeout: Option<(usize, Duration)>,
    is_overdue: bool,
}

impl TimeoutWatch {
    /// Returns a watch if the explained `results` have timeouts that the `stacks` from the end of
    /// the run do not explain.
    pub fn new(results: &Results, stacks: &Stacks) -> Option<TimeoutWatch> {
        let is_wanted = results.timeout_diagnosis().is_some()
            || results.timeouts_beside_failure().is_some()
                && results.stack_lines(stacks).is_empty();
        is_wanted.then_some(TimeoutWatch {
            expected_at: results.timeouts()?.at,
            timeout: None,
            is_overdue: false,
        })
    }

    /// Returns the stacks of the nodes on the stopped `host`, or `None` if no request timed out.
    pub fn ask_for_stacks(&self, host: &mut dyn Host, node_names: &[String]) -> Option<Stacks> {
        let (awaited, at) = self.timeout?;
        let mut nodes: Vec<usize> = (0..node_names.len()).collect();
        nodes.sort_by_key(|&node| node != awaited);
        nodes.truncate(NODES_MAX);
        let dumps = host
            .dump_stacks(&nodes)
            .into_iter()
            .map(|(node, mut dump)| {
                dump.is_awaited = node == awaited;
                dump.is_stuck = node == awaited;
                (node_names[node].clone(), dump)
            });
        let mut stacks = Stacks::summarize(dumps.collect(), Focus::AnyWait);
        stacks.moment = Some(if host.is_real_time() || at != self.expected_at {
            "when a request times out in a second run".to_owned()
        } else {
            format!("when a request times out at {}", format_seconds(at))
        });
        Some(stacks)
    }
}

impl Observer for TimeoutWatch {
    fn observe(&mut self, event: Event<'_>) {
        match event {
            Event::Completed(end) if self.timeout.is_none() && is_timeout(end.completion) => {
                self.timeout = Timeouts::find(end.history).map(|timeouts| (end.node, timeouts.at));
            }
            Event::Reached(position) if position.total.is_some() => {
                self.is_overdue = position.time > self.expected_at + TIMEOUT_SLACK;
            }
            _ => {}
        }
    }

    fn has_seen_enough(&self) -> bool {
        self.timeout.is_some() || self.is_overdue
    }
}

impl Results {
    /// Returns the warnings that only repeat the diagnosis and the stacks, or follow from them.
    #[doc(hidden)]
    pub fn covered_warnings(&self, stacks: &Stacks) -> Vec<WarningKind> {
        let mut kinds = Vec::new();
        if self.timeout_diagnosis().is_some() || self.timeouts_beside_failure().is_some() {
            kinds.extend([
                WarningKind::ReplyToGoneClient,
                WarningKind::LateReply,
                WarningKind::SlowRecovery,
            ]);
        }
        if self.timeout_diagnosis().is_some() {
            kinds.push(WarningKind::UnansweredRequest);
        }
        if stacks.has_exception() {
            kinds.extend([
                WarningKind::StackTrace,
                WarningKind::UnansweredRequest,
                WarningKind::SilentNode,
            ]);
        }
        kinds
    }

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
