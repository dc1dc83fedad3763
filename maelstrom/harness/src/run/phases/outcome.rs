//! The outcome of a run.

use std::cell::RefCell;
use std::mem::take;
use std::time::Duration;

use super::{Plan, Recovery, SharedState, Storm};
use crate::cluster::host::{Hang, Host, Interrupted, TooManyMessages, lacks_resources};
use crate::cluster::nemesis::Moves;
use crate::cluster::net::{FaultCounts, Journal, Recording};
use crate::cluster::trace::{FaultEntry, Log, NodeState, RecoveryRecord};
use crate::edn::Value;
use crate::history::History;
use crate::run::audits::Audits;
use crate::run::check::{AbortCause, Breach};
use crate::run::runner::Runner;
use crate::run::store::{MESSAGES_FILE, STATES_FILE};
use crate::run::warning::{RecoveryObservation, RecoveryStatus, Warning, WarningKind};
use crate::run::workload::CompletedRun;
use crate::tools::decisions::DecisionCounts;
use crate::tools::limits::{
    RECORDED_MESSAGE_BYTES, RECORDED_MESSAGES, RECORDED_STATE_BYTES, RECORDED_STATES,
};

/// Everything that was observed in a run.
#[derive(Debug)]
pub struct Outcome {
    /// The operations of the clients.
    pub history: History,
    /// The messages on the network.
    pub journal: Journal,
    /// The states that the nodes reported. They are recorded only if `Plan::keeps_states` is set.
    pub(crate) states: Vec<NodeState>,
    /// The lines that the nodes logged. They are recorded only if `Plan::keeps_log` is set.
    pub(crate) log: Log,
    /// How many messages were affected by network faults.
    pub(crate) fault_counts: FaultCounts,
    /// How many times a node was killed.
    pub(crate) kills: usize,
    /// How many times a node was paused.
    pub(crate) pauses: usize,
    /// The number of *decisions* in the run, by kind. The harness makes a decision whenever it invokes an operation,
    /// injects a fault, or applies a fault to a message. It shrinks a failing run by replaying the run without some of
    /// the decisions.
    pub(crate) decisions: DecisionCounts,
    /// The actions of the adversary, a nemesis that watches the run and targets the apparent leader. Shrinking can omit
    /// these actions too.
    pub(crate) moves: Moves,
    /// The warnings, sorted by kind and node. They do not affect the verdict.
    pub warnings: Vec<Warning>,
    /// The time at which the run ended, measured from the start of the history.
    pub ended_at: Duration,
    /// The host's time at the end of the last phase.
    pub elapsed: Duration,
    /// The reason why the run ended early, if it did. Its history is then incomplete.
    pub failure: Option<anyhow::Error>,
    /// What caused `failure`. It is `None` if the user has interrupted the run.
    pub abort_cause: Option<AbortCause>,
    /// The `:net` section of `results.edn`, if the messages were counted.
    pub(crate) net_stats: Option<Value>,
    /// What the recovery check saw.
    pub recovery_observation: RecoveryObservation,
    /// How well the cluster recovered from its faults. An `Err` means that recovery was not checked, and explains why.
    pub recovery: Result<Recovery, String>,
    /// The phases, faults and messages that followed the history.
    pub recovery_record: RecoveryRecord,
    /// The number of messages in all phases.
    pub(crate) message_count: u64,
}

impl Outcome {
    /// Creates the outcome of a run of which only the history and the warnings are known.
    pub fn of_history(history: History, warnings: Vec<Warning>) -> Outcome {
        Outcome {
            journal: Journal::new(Recording::First(0)),
            states: Vec::new(),
            log: Log::default(),
            fault_counts: FaultCounts::default(),
            kills: 0,
            pauses: 0,
            decisions: DecisionCounts::default(),
            moves: Moves::default(),
            ended_at: history.end(),
            elapsed: Duration::ZERO,
            failure: None,
            abort_cause: None,
            net_stats: None,
            recovery_observation: RecoveryObservation::Skipped,
            recovery: Err(
                "the run aborted, followed commands, or did not ask for the check".to_owned(),
            ),
            recovery_record: RecoveryRecord::default(),
            message_count: 0,
            history,
            warnings,
        }
    }

    /// Ends the history: adds the final warnings, and moves all recorded data out of the runner.
    pub(super) fn take(
        runner: &mut Runner<'_>,
        plan: &mut Plan,
        state: &SharedState,
        audits: &RefCell<Audits>,
        failure: Option<anyhow::Error>,
    ) -> Outcome {
        let ended_at = runner.now();
        runner.collect_stderr();
        // If the setup failed, the nodes' lines have not been recorded yet.
        runner.stderr.record(runner.origin(), &runner.observers);
        warn_if_truncated(runner);
        warn_about_stderr(runner);

        let nodes = &plan.settings.nodes;
        let faults = runner.net.faults();
        let fault_counts = faults.borrow().counts();
        let run = CompletedRun::new(
            &*plan.workload,
            &plan.settings,
            &runner.history,
            fault_counts,
            ended_at,
        );
        runner
            .warnings
            .extend(audits.borrow().violations(&run), nodes);
        if failure.is_none() {
            let never_usable = Vec::from_iter(runner.replies.never_usable());
            runner.warnings.extend(never_usable, nodes);
            runner
                .warnings
                .extend(audits.borrow().omissions(&run), nodes);
        }

        let mut journal = runner.net.take_journal(runner.origin());
        journal.nodes_owing_replies = audits.borrow().nodes_owing_replies();
        if let Some(error) = journal.close_log() {
            runner.show_warning(&format!("the message log is incomplete: {error}"));
        }
        let decisions = DecisionCounts {
            operations: state.operations_generated,
            faults: plan.nemesis.start_count(),
            messages: faults.borrow().affected_count(),
        };
        let history = take(&mut runner.history);
        let warnings = take(&mut runner.warnings).into_list(nodes);
        Outcome {
            net_stats: Some(journal.to_edn(history.pairs().count())),
            journal,
            states: take(&mut runner.stderr.states),
            log: take(&mut runner.stderr.log),
            fault_counts,
            kills: runner.nodes.kills,
            pauses: runner.nodes.pauses,
            decisions,
            moves: take(&mut plan.moves),
            ended_at,
            abort_cause: failure
                .as_ref()
                .and_then(|failure| abort_cause(failure, runner.host)),
            failure,
            message_count: runner.net.next_id(),
            ..Outcome::of_history(history, warnings)
        }
    }

    /// Adds what the runner has recorded since the history ended.
    pub(super) fn add_later_records(&mut self, runner: &mut Runner<'_>) {
        runner.collect_stderr();
        self.states.append(&mut runner.stderr.states);
        self.log.lines.append(&mut runner.stderr.log.lines);
        self.message_count = runner.net.next_id();

        let record = &mut self.recovery_record;
        (record.messages, record.is_truncated) = runner.net.take_later_messages();
        record.ended_us = runner.now().as_micros() as u64;
        record
            .faults
            .extend(runner.history.iter().map(|entry| FaultEntry {
                at_us: entry.time.as_micros() as u64,
                f: entry.f.to_string(),
                value: entry.value.to_plain_json(),
            }));

        self.add_later_warnings(runner);
    }

    /// Adds the stack traces and protocol breaches since the history ended to the warnings.
    fn add_later_warnings(&mut self, runner: &mut Runner<'_>) {
        // The host's totals of stack traces cover the whole run, so they replace the earlier ones.
        warn_about_stderr(runner);
        self.warnings
            .retain(|warning| warning.kind != WarningKind::StackTrace);
        for later in take(&mut runner.warnings).into_list(&runner.settings.nodes) {
            // The check provokes errors and late replies, but nothing excuses a breach of the protocol.
            let is_relevant = later.kind == WarningKind::StackTrace
                || WarningKind::BREACHES.contains(&later.kind);
            if !is_relevant {
                continue;
            }
            let is_same =
                |warning: &&mut Warning| warning.kind == later.kind && warning.node == later.node;
            match self.warnings.iter_mut().find(is_same) {
                Some(earlier) => earlier.count += later.count,
                None => self.warnings.push(later),
            }
        }
        self.warnings.sort_by_key(|warning| warning.kind);
    }

    /// Counts the history's unanswered requests again, because a slow node may have replied during the later phases.
    pub(super) fn recount_unanswered_requests(&mut self, plan: &Plan, audits: &Audits) {
        self.journal.nodes_owing_replies = audits.nodes_owing_replies();
        let is_unanswered = |warning: &Warning| warning.kind == WarningKind::UnansweredRequest;
        let Some(index) = self.warnings.iter().position(is_unanswered) else {
            return;
        };
        let run = CompletedRun::new(
            &*plan.workload,
            &plan.settings,
            &self.history,
            self.fault_counts,
            self.ended_at,
        );
        match audits.omissions(&run).into_iter().find(is_unanswered) {
            Some(recounted) => self.warnings[index] = recounted,
            None => {
                self.warnings.remove(index);
            }
        }
    }

    /// Completes the outcome after the last phase.
    pub(super) fn finish(&mut self, host: &dyn Host) {
        self.elapsed = host.now();
        self.recovery_observation = self.observe_recovery();
        if let Some(text) = host.full_disk() {
            self.warnings
                .push(Warning::of_cluster(WarningKind::FullDisk, 1, text));
        }
    }

    fn observe_recovery(&self) -> RecoveryObservation {
        let early_end = |warning: &Warning| match warning.kind {
            WarningKind::AbortedCheck | WarningKind::Storm | WarningKind::UnusableReplies => {
                Some(RecoveryObservation::Failed)
            }
            kind => kind
                .leaves_doubt()
                .then_some(RecoveryObservation::Unfinished),
        };
        match &self.recovery {
            Ok(recovery) if recovery.status <= RecoveryStatus::Slow => RecoveryObservation::Worked,
            Ok(_) => RecoveryObservation::Failed,
            Err(_) if self.recovery_record.is_empty() => RecoveryObservation::Skipped,
            Err(_) => self
                .warnings
                .iter()
                .find_map(early_end)
                .unwrap_or(RecoveryObservation::Skipped),
        }
    }

    /// Returns the number of operations that the clients invoked. This is the denominator of the "messages per
    /// operation" metric.
    pub fn operations(&self) -> usize {
        self.history.pairs().count()
    }

    /// Returns the number of protocol violations by nodes.
    pub(crate) fn protocol_violations(&self) -> usize {
        let violations = self
            .warnings
            .iter()
            .filter(|warning| warning.kind.is_violation());
        violations.map(|warning| warning.count as usize).sum()
    }
}

/// Returns what has caused the error that ended a run on `host`, or `None` if the user has interrupted the run.
fn abort_cause(error: &anyhow::Error, host: &dyn Host) -> Option<AbortCause> {
    let breach = error.downcast_ref::<Breach>();
    let cause = if error.is::<Interrupted>() {
        return None;
    } else if host.is_own_limit(error) {
        AbortCause::Simulator
    } else if lacks_resources(error) {
        AbortCause::Harness
    } else if breach.is_some_and(|breach| breach.kind == WarningKind::BuildToolOutput) {
        AbortCause::BuildTool
    } else if error.is::<Hang>() {
        AbortCause::Hang
    } else if error.is::<Storm>() || error.is::<TooManyMessages>() {
        AbortCause::Flood
    } else {
        AbortCause::Node
    };
    Some(cause)
}

/// Adds a warning if the message log or the state log was full and had to omit entries. The warning's count is the number of omitted
/// entries.
fn warn_if_truncated(runner: &mut Runner<'_>) {
    let omitted_messages = runner.net.journal().omitted_message_count();
    let mut limits_reached = Vec::new();
    if omitted_messages > 0 {
        limits_reached.push(format!(
                "{MESSAGES_FILE} reached its limit of {RECORDED_MESSAGES} messages or {RECORDED_MESSAGE_BYTES}"
            ));
    }
    if runner.stderr.omitted_states > 0 {
        limits_reached.push(format!(
            "{STATES_FILE} reached its limit of {RECORDED_STATES} states or {RECORDED_STATE_BYTES}"
        ));
    }
    if !limits_reached.is_empty() {
        let text = limits_reached.join("; ") + ". The verdict and the metrics cover the whole run";
        let count = omitted_messages + runner.stderr.omitted_states;
        runner
            .warnings
            .add_many(WarningKind::TruncatedRecord, None, count, &text);
    }
}

/// Warns about stack traces on the nodes' stderr, and about output that their logs had no room for.
fn warn_about_stderr(runner: &mut Runner<'_>) {
    for (node, name) in runner.settings.nodes.iter().enumerate() {
        let dropped_bytes = runner.host.unlogged_bytes(node);
        if dropped_bytes > 0 {
            let text = format!("{name} wrote more to stderr than its log has room for");
            runner.warnings.add_many(
                WarningKind::UnloggedOutput,
                Some(node),
                dropped_bytes,
                &text,
            );
        }
        if let Some((count, first_trace)) = runner.host.stack_traces(node) {
            let text = format!("{first_trace} (more in the log of {name})");
            runner
                .warnings
                .add_many(WarningKind::StackTrace, Some(node), count, &text);
        }
    }
}
