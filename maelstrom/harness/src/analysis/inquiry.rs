//! After a failed run, asks the nodes where they wait. The record is complete by then, so the answers cannot change it.

use std::time::Duration;

use crate::analysis::ending::{Conclusion, Ending, has_anomaly, has_only_missing_values};
use crate::cluster::host::{Hang, Host};
use crate::cluster::trace::Symptom;
use crate::run::check::silence::is_timeout;
use crate::run::check::{AbortCause, Results, Timeouts, Verdict};
use crate::run::observer::{Event, Observer};
use crate::run::phases::Outcome;
use crate::run::warning::{Warning, WarningKind, format_seconds};
use crate::tools::stacks::{Focus, Stacks};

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
    /// Returns the stacks of the nodes if the run failed or left requests unanswered.
    pub(super) fn ask_for_stacks(
        &self,
        host: &mut dyn Host,
        node_names: &[String],
        results: &Results,
    ) -> Stacks {
        let Some(focus) = self.focus(results) else {
            return Stacks::default();
        };
        let hang = self
            .failure
            .as_ref()
            .and_then(|failure| failure.downcast_ref::<Hang>());
        let nodes = match hang {
            // The run stopped at an arbitrary moment for the other nodes, which may not even have
            // started.
            Some(hang) => vec![hang.node],
            None => self.most_suspect_nodes(node_names),
        };
        let dumps = host.dump_stacks(&nodes);

        let stall = self.recovery_record.stall.as_ref();
        let request_stall = stall.filter(|stall| stall.symptom == Symptom::FailedRequests);
        let owing = &self.journal.nodes_owing_replies;
        let first_node_owes_reply = dumps.first().is_some_and(|(node, _)| owing.contains(node));
        let explains_failed_requests = self.has_failed_requests() && first_node_owes_reply;

        let mut named_dumps = Vec::new();
        for (node, mut dump) in dumps {
            let name = &node_names[node];
            let is_waiting = self
                .warnings_about(name)
                .any(|warning| WAITING_WARNINGS.contains(&warning.kind));
            dump.is_bystander = request_stall.is_some_and(|stall| !stall.nodes.contains(name));
            dump.is_stuck = self.failure.is_some() || owing.contains(&node) || is_waiting;
            dump.exception = host.latest_exception(node);
            named_dumps.push((name.clone(), dump));
        }
        let stacks = Stacks::summarize(named_dumps, focus);
        if hang.is_some() || explains_failed_requests {
            stacks
        } else {
            stacks.without_note()
        }
    }

    /// Returns up to `NODES_MAX` nodes. Those that owe a reply come first, followed by those that a
    /// stall or a warning names.
    fn most_suspect_nodes(&self, node_names: &[String]) -> Vec<usize> {
        let stall = self.recovery_record.stall.as_ref();
        let owing = &self.journal.nodes_owing_replies;
        let mut nodes: Vec<usize> = (0..node_names.len()).collect();
        nodes.sort_by_cached_key(|&node| {
            let name = &node_names[node];
            let owing_position = owing.iter().position(|&owing_node| owing_node == node);
            let is_suspect = stall.is_some_and(|stall| stall.nodes.contains(name))
                || self.warnings_about(name).next().is_some();
            (owing_position.unwrap_or(usize::MAX), !is_suspect)
        });
        nodes.truncate(NODES_MAX);
        nodes
    }

    fn warnings_about(&self, node: &str) -> impl Iterator<Item = &Warning> {
        self.warnings
            .iter()
            .filter(move |warning| warning.node.as_deref() == Some(node))
    }

    /// Returns whether requests failed during a stall, or were never answered.
    fn has_failed_requests(&self) -> bool {
        let stall = self.recovery_record.stall.as_ref();
        stall.is_some_and(|stall| stall.symptom == Symptom::FailedRequests)
            || self
                .warnings
                .iter()
                .any(|warning| warning.kind == WarningKind::UnansweredRequest)
    }

    /// Returns what the stacks could explain, or `None` if there is no reason to ask for them.
    fn focus(&self, results: &Results) -> Option<Focus> {
        if let Some(cause) = self.abort_cause {
            // Other errors, such as a crash, explain themselves.
            let is_alive = matches!(cause, AbortCause::Hang | AbortCause::Flood);
            return is_alive.then_some(Focus::AnyWait);
        }
        if results.is_interrupted() || results.is_explained_by_breach() {
            return None;
        }
        let has_failed = Ending::of(results, &self.warnings).conclusion() == Conclusion::Failed;
        let failures = results.failures();
        let has_waiting_warning = self
            .warnings
            .iter()
            .any(|warning| WAITING_WARNINGS.contains(&warning.kind));
        let lacks_successes = results.verdict() != Verdict::Valid && !has_anomaly(&failures);
        let has_failed_by_waiting = has_failed && (has_waiting_warning || lacks_successes);
        if self.has_failed_requests() || has_failed_by_waiting {
            Some(Focus::AnyWait)
        } else if self.recovery_record.stall.is_some() || has_only_missing_values(&failures) {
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
        let has_unexplained_timeouts =
            results.timeouts_beside_failure().is_some() && results.stack_lines(stacks).is_empty();
        if results.timeout_diagnosis().is_none() && !has_unexplained_timeouts {
            return None;
        }
        Some(TimeoutWatch {
            expected_at: results.timeouts()?.at,
            timeout: None,
            is_overdue: false,
        })
    }

    /// Returns the stacks of the nodes on the stopped `host`, or `None` if no request timed out.
    pub fn ask_for_stacks(&self, host: &mut dyn Host, node_names: &[String]) -> Option<Stacks> {
        let (awaited, at) = self.timeout?;
        let mut nodes: Vec<usize> = (0..node_names.len()).collect();
        // Move the awaited node to the front.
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
        let has_stall_cause = matches!(
            self.cause_name(),
            Some("silent-link" | "repeats-without-progress")
        );
        let has_facts_and_busy_calls = !self.facts.is_empty() && !stacks.has_only_idle_calls();
        let has_stopped = self.abort_cause().is_some()
            || self.has_ignored_peer
            || has_stall_cause
            || has_facts_and_busy_calls;
        if (stacks.looks_idle && !has_stopped) || self.is_explained_by_breach() {
            Vec::new()
        } else {
            stacks.lines()
        }
    }
}
