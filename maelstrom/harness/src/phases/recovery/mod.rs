//! The recovery phase, or *recovery check*, determines whether the cluster recovered, is slow, is stuck, or lost a value.
//!
//! A history can show that nothing bad happened, but not that the cluster still works. The check therefore heals all
//! faults, and then waits for the following three conditions in order. Each wait continues as long as the cluster makes
//! progress.
//!
//! 1. Every node can read all acknowledged writes. This comes first, because a new write often makes nodes catch up,
//!    which would hide that they were stuck.
//! 2. The cluster accepts new writes.
//! 3. Every node can read the new writes too.
//!
//! The check then injects extra faults of its own, one for each [`Outage`] in the run's plan. After each outage, it
//! waits for the three conditions again.
//!
//! The check starts only after the run has ended and its history is final. The check's requests do not count in the
//! history or the metrics, and the check can only add warnings. Its messages and faults go to a [`RecoveryRecord`].
//!
//! Many workloads end a run with *final reads*, which read the whole state from every node. Before those reads, the
//! heal phase gives the cluster `RECOVERY_PERIOD` to recover.

mod findings;
mod ledger;
mod outage;
mod reads;
mod refusals;
mod result;
mod traffic;
mod wait;
mod writes;

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};

use super::heal::RECOVERY_PERIOD;
use super::load::Commands;
use super::{Outcome, Plan};
use crate::audits::Audits;
use crate::history::{History, Kind, Operation, Process};
use crate::host::Interrupted;
use crate::nemesis::{Nemesis, end_partition};
use crate::net::FaultId;
use crate::runner::{Runner, Storm, StormPolicy};
use crate::trace::{Phase, RecoveryRecord, fault_intervals};
use crate::warning::{Warning, WarningKind, Warnings};
use crate::workload::DataModel;
use crate::workload::read_back::{Query, probing_queries};
use ledger::Ledger;
use refusals::is_served;
use wait::WaitOutcome;

pub use outage::Outage;
pub use result::{Failover, Recovery};
pub(super) use traffic::TrafficCounts;

/// The cluster is considered stuck after this long without progress. The value leaves room for a
/// dozen elections, even with an election timeout of 5 s.
const STALL_TIMEOUT: Duration = Duration::from_secs(60);

/// A real-time run gives up after this long without progress, because a person is waiting for the result. That proves
/// nothing: a correct node may repair its peers only twice a minute.
const IMPATIENT_STALL_TIMEOUT: Duration = Duration::from_secs(15);

/// How long the check waits between adding elements to a set and first reading them back. Most solutions propagate an
/// element within this time, so the delay avoids repeated reads. Reading large sets is the main cost of the check.
const PROPAGATION_TIME: Duration = Duration::from_secs(1);

/// If the nodes were idle for this many seconds just before the final reads, replication is assumed to be complete.
const IDLE_SECONDS: u64 = 8;

/// What the earlier phases found out, besides their outcome.
pub(super) struct EarlierPhases<'h> {
    /// The time at which the heal phase ended all faults, if the run had such a phase.
    pub healed_at: Option<Duration>,
    /// A partition that the adversary has left in force.
    pub held_partition: Option<FaultId>,
    /// The commands of the run's schedule, if it had one.
    pub commands: Option<&'h Commands>,
    pub audits: &'h RefCell<Audits>,
    pub traffic: &'h RefCell<TrafficCounts>,
}

/// The state of the check.
struct RecoveryCheck<'h, 'a> {
    runner: &'h mut Runner<'a>,
    plan: &'h Plan,
    earlier: EarlierPhases<'h>,
    history: &'h History,
    /// The kind of data that the workload stores, such as a set or a counter.
    model: DataModel,
    ledger: Ledger,
    /// The indexes of the nodes that had clients in the run.
    nodes: Vec<usize>,
    /// The time at which the run's last fault ended, or `None` if there were no faults.
    last_fault_end: Option<Duration>,
    /// The time without progress after which the cluster is considered stuck.
    stall_timeout: Duration,
    /// Whether there was a period in which every node accepted writes. If so, the nodes evidently do not redirect
    /// clients to another node, such as a leader.
    all_nodes_accept_writes: bool,
    /// Whether the run already has an `EndlessRetry` warning. If so, the check does not add another.
    had_endless_retries: bool,
    /// Whether the check has lowered the network latency. The check does this if the cluster makes no progress, because
    /// the nodes' timeouts may be too short for the original latency.
    has_lowered_latency: bool,
    /// Whether a wait reached its time limit while the cluster was still making progress.
    is_unfinished: bool,
    /// Whether the writes that seemed unreadable during the run have become readable.
    has_read_late_writes: bool,
    recovery: Recovery,
    record: RecoveryRecord,
    warnings: Warnings,
}

/// A period in which the cluster is expected to recover, usually from a fault that has just ended.
struct RecoveryPeriod {
    /// The recovery time is measured from this instant.
    started_at: Duration,
    /// The phrase that warnings use for this period, such as `after n1 was restarted`.
    when: String,
}

impl RecoveryPeriod {
    fn new(started_at: Duration, when: impl Into<String>) -> RecoveryPeriod {
        let when = when.into();
        RecoveryPeriod { started_at, when }
    }
}

/// An error that ends the check early, because the check would not add anything to the run's result. The string gives
/// the reason.
#[derive(Debug)]
struct CheckNotNeeded(&'static str);

impl fmt::Display for CheckNotNeeded {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.0)
    }
}

impl std::error::Error for CheckNotNeeded {}

/// Returns the data model of the run's workload.
///
/// # Errors
///
/// Returns the reason if the check cannot add anything to this run's result.
pub(super) fn model_to_check(runner: &Runner<'_>, outcome: &Outcome) -> Result<DataModel> {
    let workload = &runner.workload;
    let model = workload.data_model().with_context(|| {
        format!(
            "the workload {} has no `data_model`, which the check needs",
            workload.name()
        )
    })?;
    let is_real_time = runner.host.is_real_time();
    // If the run wrote a value to a register but never read it back, the write may be either late or lost. In a
    // simulated run, the check can find out which.
    let may_find_late_writes = model == DataModel::TxnRegisters && !is_real_time;
    let allows_check = |kind: WarningKind| match kind {
        WarningKind::UnreadableWrites => may_find_late_writes,
        // This warning means that the nodes communicate outside the network, for example through a file. That is a
        // bug, but the nodes may also be stuck, so the check still runs.
        WarningKind::SideChannel => true,
        _ => !kind.proves_bug(),
    };
    ensure!(
        outcome
            .warnings
            .iter()
            .all(|warning| allows_check(warning.kind)),
        "a warning already proves a bug"
    );
    ensure!(
        !is_real_time || outcome.history.clients().any(|op| op.kind == Kind::Ok),
        "no operation succeeded"
    );
    Ok(model)
}

/// Checks whether the cluster recovers, and adds the result and its warnings to the outcome.
pub(super) async fn run(
    runner: &mut Runner<'_>,
    plan: &mut Plan,
    model: DataModel,
    earlier: EarlierPhases<'_>,
    outcome: &mut Outcome,
) {
    let mut nemesis = std::mem::take(&mut plan.nemesis);
    runner.stderr.omits_echoes = true;
    if runner.storms == StormPolicy::Warn {
        // The verdict no longer depends on the run.
        runner.storms = StormPolicy::Abort;
    }
    let mut check = RecoveryCheck::new(runner, plan, model, earlier, outcome);
    let result = check.run_checks(outcome, &mut nemesis).await;
    match &result {
        Err(error) if error.is::<Storm>() => {
            check.report(WarningKind::Storm, 1, &error.to_string())
        }
        Err(error) if !is_expected_stop(error) => {
            let text = format!("after the run, {error:#}");
            check.report(WarningKind::AbortedCheck, 1, &text);
        }
        _ => {}
    }
    let RecoveryCheck {
        recovery,
        record,
        warnings,
        has_read_late_writes,
        ..
    } = check;
    let mut warnings = warnings.into_list(&plan.settings.nodes);
    if record.stall.is_some() {
        // A cluster that never recovered was not merely slow.
        warnings.retain(|warning| warning.kind != WarningKind::SlowRecovery);
    }
    let is_unproven = |warning: &Warning| warning.kind == WarningKind::PossiblyStuck;
    let result = result.and_then(|()| {
        ensure!(
            !warnings.iter().any(is_unproven),
            "the wait was too short to prove anything"
        );
        Ok(())
    });
    outcome.recovery_record = record;
    if has_read_late_writes {
        // The writes that seemed unreadable during the run were only late, so drop the `UnreadableWrites` warning.
        let is_refuted = |warning: &Warning| warning.kind == WarningKind::UnreadableWrites;
        outcome.warnings.retain(|warning| !is_refuted(warning));
    }
    outcome.warnings.extend(warnings);
    // If the check ended early, for example after an interruption or a crash, store the reason instead of a result.
    outcome.recovery = result
        .map(|()| recovery)
        .map_err(|error| format!("{error:#}"));
}

impl<'h, 'a> RecoveryCheck<'h, 'a> {
    fn new(
        runner: &'h mut Runner<'a>,
        plan: &'h Plan,
        model: DataModel,
        earlier: EarlierPhases<'h>,
        outcome: &'h Outcome,
    ) -> RecoveryCheck<'h, 'a> {
        let (history, settings) = (&outcome.history, &plan.settings);
        let faults = fault_intervals(history);
        let last_fault_end = faults.iter().map(|fault| fault.to).max();
        // The duration of the longest fault is added to the stall timeout. With exponential backoff, a node may wait
        // that long before its next retry.
        let longest_fault = faults
            .iter()
            .map(|fault| fault.to.saturating_sub(fault.from))
            .max();
        let stall_timeout = if is_patient(runner, plan) {
            STALL_TIMEOUT
        } else {
            IMPATIENT_STALL_TIMEOUT
        };
        // Call this only for its side effect, which resets the per-node message counts.
        earlier.traffic.borrow_mut().take_busiest_node();

        let mut check = RecoveryCheck {
            history,
            model,
            ledger: Ledger::new(model),
            nodes: (0..settings.nodes.len().min(settings.concurrency)).collect(),
            last_fault_end,
            stall_timeout: stall_timeout + longest_fault.unwrap_or_default(),
            all_nodes_accept_writes: false,
            had_endless_retries: has_warning(outcome, WarningKind::EndlessRetry),
            has_lowered_latency: false,
            is_unfinished: false,
            has_read_late_writes: false,
            recovery: Recovery::initial(),
            record: RecoveryRecord::default(),
            warnings: Warnings::default(),
            runner,
            plan,
            earlier,
        };
        for (invocation, completion) in history.pairs() {
            if let Some(node) = check.node_of(invocation) {
                check.record_writes(node, completion.unwrap_or(invocation));
            }
        }
        // The transaction challenges allow a killed node to lose writes. If the run killed a node, do not expect to
        // read the writes back.
        if outcome.kills > 0 && model.is_transactional() {
            check.ledger.clear_writes();
        }
        check.all_nodes_accept_writes = check.have_all_nodes_accepted_writes();
        check
    }

    /// Records the writes of an operation that was sent to `node`.
    fn record_writes(&mut self, node: usize, operation: &Operation) {
        let effects = self.plan.workload.effects(operation);
        self.ledger.record(node, operation, &effects);
    }

    /// Returns queries that read back the acknowledged writes to `first_key` and all later keys.
    fn queries(&self, first_key: u64) -> Result<Vec<Box<dyn Query>>> {
        let Plan {
            workload, settings, ..
        } = self.plan;
        let keys = self.ledger.keys_from(first_key);
        match workload.read_back(&keys, settings) {
            Some(queries) => Ok(queries),
            None => probing_queries(workload, settings, self.model, &keys),
        }
    }

    /// Ends the faults of the run, and releases the messages that its schedule holds.
    fn heal(&mut self, nemesis: &mut Nemesis) -> Result<()> {
        if let Some(commands) = self.earlier.commands {
            commands.release_messages(self.runner);
        }
        let held_partition = self.earlier.held_partition;
        self.runner.update_faults(|cx| {
            let mut records = Vec::from_iter(held_partition.map(|id| end_partition(id, cx)));
            records.extend(nemesis.heal(cx));
            records
        })
    }

    async fn run_checks(&mut self, outcome: &Outcome, nemesis: &mut Nemesis) -> Result<()> {
        self.hold_last_partition().await?;
        if self.record.stall.is_some() {
            return Ok(());
        }
        self.heal(nemesis)?;
        let has_late_replies = [WarningKind::LateReply, WarningKind::ReplyToGoneClient]
            .into_iter()
            .any(|kind| has_warning(outcome, kind));
        self.begin_phase("recovery", self.after_the_run());
        if let Some(refusals) = self.find_refusals_in_history(has_late_replies) {
            self.report_refusals(refusals, RECOVERY_PERIOD);
            return Ok(());
        }
        self.recovery.time = self.recovery_time_in_history();
        self.await_recovery_from_run(outcome).await?;
        if self.runner.host.is_real_time() || !self.is_healthy() {
            return Ok(());
        }
        let idle_since = self.runner.now();
        if let Some(refusals) = self.find_refusals_when_idle().await? {
            self.report_refusals(refusals, idle_since);
            return Ok(());
        }
        self.check_traffic().await?;
        self.inject_outages().await
    }

    /// Estimates the recovery time from the history. After the last fault has ended, a node may fail several requests
    /// before it first serves one. The node's *downtime* runs from the end of the fault to the last of those failures.
    fn recovery_time_in_history(&self) -> Duration {
        let Some(healed_at) = self.last_fault_end else {
            return Duration::ZERO;
        };
        let (mut last_failures, mut downtimes) = (BTreeMap::new(), BTreeMap::new());
        for (node, invocation, completion) in self.requests() {
            let Some(elapsed) = invocation.time.checked_sub(healed_at) else {
                continue;
            };
            if !is_served(completion) {
                last_failures.insert(node, elapsed);
            } else if let Some(last_failure) = last_failures.get(&node) {
                downtimes.entry(node).or_insert(*last_failure);
            } else {
                downtimes.entry(node).or_default();
            }
        }
        // If nodes may redirect clients, use the shortest downtime. A healthy follower refuses requests as long as
        // another node is the leader, so its downtime says nothing about recovery.
        let downtimes = downtimes.into_values();
        let downtime = if self.model.allows_redirects() && !self.all_nodes_accept_writes {
            downtimes.min()
        } else {
            downtimes.max()
        };
        downtime.unwrap_or_default()
    }

    fn after_the_run(&self) -> &'static str {
        match self.last_fault_end {
            Some(_) => "after the faults ended",
            None => "after a run without faults",
        }
    }

    fn begin_phase(&mut self, name: &str, description: &str) {
        self.record.phases.push(Phase {
            at_us: self.runner.now().as_micros() as u64,
            next_message: self.runner.net.next_id(),
            name: name.to_owned(),
            description: description.to_owned(),
        });
    }

    /// Waits for the cluster to recover from the run itself, before the check injects any outage.
    async fn await_recovery_from_run(&mut self, outcome: &Outcome) -> Result<()> {
        let when = self.after_the_run();
        let last_success = self.history.clients().rfind(|op| op.kind == Kind::Ok);
        let last_event = last_success.map(|op| op.time).max(self.last_fault_end);
        let healed_at = self
            .earlier
            .healed_at
            .filter(|_| self.model.has_final_reads());
        let period = RecoveryPeriod::new(healed_at.or(last_event).unwrap_or_default(), when);

        let mut queries = self.queries(0)?;
        if healed_at.is_some() {
            self.observe_final_reads(&mut queries);
            if self.lacks_values(&queries) {
                let redundant_check =
                    CheckNotNeeded("the final reads lack values, which the verdict shows");
                ensure!(is_patient(self.runner, self.plan), redundant_check);
                if !self.has_stale_reads(outcome) {
                    return self.await_late_values(&period, queries).await;
                }
                // The final reads were stale, so the missing values may have been replicated in time. Read them again,
                // and add a warning only if they never appear.
                let wait_outcome @ WaitOutcome::Failed(..) =
                    self.await_complete_answers(queries).await?
                else {
                    bail!(redundant_check);
                };
                self.record_wait_outcome(&period, wait_outcome);
                return Ok(());
            }
        } else if has_warning(outcome, WarningKind::UnreadableWrites) {
            ensure!(
                !queries.is_empty(),
                CheckNotNeeded("a warning already proves a bug")
            );
            return self.await_late_values(&period, queries).await;
        }
        self.await_recovery(&period, queries).await
    }

    /// Gives the queries the results of the run's final reads, so that the check need not read the same values again.
    fn observe_final_reads(&self, queries: &mut [Box<dyn Query>]) {
        let start = self.earlier.healed_at.unwrap_or_default();
        let reads = self.history.clients();
        for read in reads.filter(|op| op.kind == Kind::Ok && op.time >= start) {
            if let Some(node) = self.node_of(read) {
                for query in queries.iter_mut() {
                    query.observe_history(node, read);
                }
            }
        }
    }

    /// Returns whether some query is still unsatisfied: either a node's reply lacks a value, or no node has replied.
    fn lacks_values(&self, queries: &[Box<dyn Query>]) -> bool {
        queries.iter().any(|query| {
            let deficits = self.nodes.iter().filter_map(|node| query.deficit(*node));
            deficits.max() != Some(0)
        })
    }

    /// Returns whether stale reads, rather than slow replication, explain why the final reads missed values. In that
    /// case, a later correct read does not show that the values arrived late.
    ///
    /// The reads are assumed to be stale if two conditions hold. First, the cluster was idle before the reads, so
    /// replication had finished. Second, the nodes sent messages to serve the reads. For example, they may have read
    /// from Maelstrom's `seq-kv` service, which can return stale values.
    fn has_stale_reads(&self, outcome: &Outcome) -> bool {
        let Some(started_at) = self.earlier.healed_at else {
            return false;
        };
        let (traffic_counts, final_reads_at_secs) = (
            self.earlier.traffic.borrow(),
            (started_at + RECOVERY_PERIOD).as_secs(),
        );
        let final_reads = || self.history.clients().filter(|op| op.is_final());
        self.model != DataModel::Logs
            && final_reads().all(|op| matches!(op.kind, Kind::Invoke | Kind::Ok))
            && outcome.fault_counts.dropped + outcome.fault_counts.lost == 0
            && traffic_counts.count(final_reads_at_secs - IDLE_SECONDS, IDLE_SECONDS) == 0
            && traffic_counts.count(final_reads_at_secs, u64::MAX) > 0
    }

    /// Waits for the values that were missing from the reads during the run. Adds a warning if the values arrive late
    /// or never.
    async fn await_late_values(
        &mut self,
        period: &RecoveryPeriod,
        queries: Vec<Box<dyn Query>>,
    ) -> Result<()> {
        let text = match self.await_complete_answers(queries).await? {
            WaitOutcome::Succeeded(timing) => {
                let time = self.record_recovery_time(period, timing);
                // Without final reads, the run has set no deadline that the values could have missed.
                (time > RECOVERY_PERIOD || self.model.has_final_reads()).then(|| {
                    format!(
                        "the run's reads missed values, but every acknowledged value was readable on every node {:.1} s {}",
                        time.as_secs_f64(),
                        period.when
                    )
                })
            }
            WaitOutcome::Unfinished => Some(format!(
                "the run's reads missed values, which were still arriving when Eddy stopped waiting, {} s {}",
                self.record_unfinished_wait(period).as_secs(),
                period.when
            )),
            wait_outcome @ WaitOutcome::Failed(..) => {
                self.record_wait_outcome(period, wait_outcome);
                return Ok(());
            }
        };
        self.has_read_late_writes = true;
        if let Some(text) = text {
            self.report(WarningKind::LateValues, 1, &(text + &self.latency_remark()));
        }
        if self.is_unfinished {
            return Ok(());
        }
        self.await_recovery(
            &RecoveryPeriod::new(self.runner.now(), &*period.when),
            Vec::new(),
        )
        .await
    }

    /// Waits for the three conditions that the module documentation lists. The first condition holds once every node
    /// has fully answered `queries`.
    async fn await_recovery(
        &mut self,
        period: &RecoveryPeriod,
        queries: Vec<Box<dyn Query>>,
    ) -> Result<()> {
        // Each wait sends rounds of requests until a round succeeds. If the very first round succeeds, the cluster may
        // have recovered long before that round. The round's timing then says nothing about the recovery time. The
        // exception is a first round that began as soon as the fault ended.
        let is_informative = |wait_outcome: &WaitOutcome| match wait_outcome {
            WaitOutcome::Succeeded(timing) => {
                !timing.is_first_round || timing.round_started_at <= period.started_at
            }
            _ => true,
        };
        let read_outcome = self.await_complete_answers(queries).await?;
        if !matches!(read_outcome, WaitOutcome::Succeeded(_)) {
            self.record_wait_outcome(period, read_outcome);
            return Ok(());
        }
        let first_new_key = self.ledger.next_key();
        let write_outcome = self
            .await_accepted_writes(&self.nodes.clone(), self.stall_timeout)
            .await?;
        // Full service returns with the later of the two waits.
        if let Some(last_outcome) = [write_outcome, read_outcome]
            .into_iter()
            .find(is_informative)
            && !self.record_wait_outcome(period, last_outcome)
        {
            return Ok(());
        }

        // In a real-time run, do not read back new writes to a set or a counter. Waiting for gossip to spread them
        // would take too long.
        if self.runner.host.is_real_time() && !self.model.has_keys() {
            return Ok(());
        }
        let mut queries = self.queries(first_new_key)?;
        let is_replicated = self.nodes.len() > 1;
        if is_replicated && self.runner.nodes.kills == 0 {
            let writes = self.prepare_dependent_writes().await?;
            queries.extend(self.make_dependent_writes(writes).await?);
        }
        if is_replicated && self.model == DataModel::Set {
            self.runner
                .idle_until(self.runner.now() + PROPAGATION_TIME)
                .await?;
        }
        // Record the outcome only if the wait failed. The time that a new write takes to propagate is latency, not
        // recovery time.
        let propagation_outcome = self.await_complete_answers(queries).await?;
        if !matches!(propagation_outcome, WaitOutcome::Succeeded(_)) {
            let when = format!("after new writes, made {}", period.when);
            self.record_wait_outcome(
                &RecoveryPeriod::new(period.started_at, when),
                propagation_outcome,
            );
        }
        Ok(())
    }

    fn node_names(&self) -> &[String] {
        &self.plan.settings.nodes
    }

    fn names_of(&self, nodes: &[usize]) -> Vec<String> {
        let nodes = nodes.iter();
        nodes.map(|node| self.node_names()[*node].clone()).collect()
    }

    /// Returns the index of the node that received a client's operation.
    fn node_of(&self, operation: &Operation) -> Option<usize> {
        let Process::Client(process) = operation.process else {
            return None;
        };
        let settings = &self.plan.settings;
        let thread = process.checked_rem(settings.concurrency as u64)? as usize;
        thread.checked_rem(settings.nodes.len())
    }
}

/// Returns whether the check waits long enough to prove that a cluster is stuck.
fn is_patient(runner: &Runner<'_>, plan: &Plan) -> bool {
    plan.is_patient || !runner.host.is_real_time()
}

fn has_warning(outcome: &Outcome, kind: WarningKind) -> bool {
    outcome.warnings.iter().any(|warning| warning.kind == kind)
}

/// Returns whether the check stopped for a reason that needs no warning: the check would not have added anything, the
/// user interrupted it, or the run reached its message limit.
fn is_expected_stop(error: &anyhow::Error) -> bool {
    #[cfg(unix)]
    if error.is::<crate::host::TooManyMessages>() {
        return true;
    }
    error.is::<CheckNotNeeded>() || error.is::<Interrupted>()
}
