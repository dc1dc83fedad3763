//! The recovery phase, or *recovery check*, determines whether the cluster recovered, is slow, is stuck, or lost a value.
//!
//! A history can show that nothing bad happened, but not that the cluster still works. The check therefore heals all
//! faults, and then waits for the following three conditions in order. Each wait continues as long as the cluster makes
//! progress.
//!
//! 1. Every node can read the acknowledged writes, of which the workload may select only some keys. This comes first, because a new write often makes nodes catch up,
//!    which would hide that they were stuck.
//! 2. The cluster accepts new writes.
//! 3. Every node can read the new writes too.
//!
//! The workload may then refute the values that were read back, as txn-rw-register does if they prove a dirty write.
//!
//! The check then injects extra faults of its own, one for each [`Outage`] in the run's plan. After each outage, it
//! waits for the three conditions again.
//!
//! The check has a [`Recovery`] only if it observed all three conditions, or saw one of them fail. It also settles each
//! [suspicion](Weight::Suspicion) of the audits: it waits long enough to prove a stall, and withdraws the suspicion if
//! the cluster works.
//!
//! The check starts only after the run has ended and its history is final. The check's requests do not count in the
//! history or the metrics, and the check changes only the warnings. Its messages and faults go to a [`RecoveryRecord`].
//!
//! Many workloads end a run with *final reads*, which read the whole state from every node. Before those reads, the
//! heal phase gives the cluster `RECOVERY_PERIOD` to recover.
//!
//! The check is skipped if another warning already proves a bug.
//!
//! The check reads back a whole set or counter, and every kafka log. Of the other workloads it reads only some keys:
//! the newest 2 of lin-kv, the newest 12 of txn-list-append, and up to 4,000 of txn-rw-register. A later write may
//! replace a register's value, so the check requires only that the register has a value. In txn-rw-register, the nodes
//! must also agree on it. A dirty write stays undetected if later transactions overwrite its values.
//!
//! If a node was killed, the check does not read the run's transactions back, because a weak model such as read
//! committed allows losing them. It does read them with `--crashes`, or under a model such as `strict-serializable`, in
//! which a transaction must see all those that ended before it began.
//!
//! A node may refuse requests because another node is the leader. If only one node accepts writes, the check therefore
//! passes, although the others could be stuck.

mod after_history;
mod conditions;
mod crash;
mod early_end;
mod final_values;
mod findings;
mod ledger;
mod outage;
mod reads;
mod refusals;
mod result;
mod traffic;
mod wait;
mod writes;

use std::cell::{OnceCell, RefCell};
use std::time::Duration;

use anyhow::{Context, Result, ensure};

use super::load::Commands;
use super::{Outcome, Plan};
use crate::cluster::nemesis::{Nemesis, end_partition};
use crate::cluster::net::FaultId;
use crate::cluster::trace::{Phase, RecoveryRecord, fault_intervals};
use crate::history::{History, Kind, Operation, Process};
use crate::run::audits::Audits;
use crate::run::check::evidence::RECOVERY_PERIOD;
use crate::run::runner::Runner;
use crate::run::warning::{RecoveryStatus, Warning, WarningKind, Warnings, Weight};
use crate::run::workload::DataModel;
use crate::run::workload::read_back::{FinalValues, KeyWrites, Query, probing_queries};
use early_end::EarlyEnd;
use ledger::Ledger;

pub use outage::Outage;
pub use result::{Failover, Recovery};
pub(super) use traffic::TrafficCounts;

/// The cluster is considered stuck after this long without progress. The value leaves room for a
/// dozen elections, even with an election timeout of 5 s.
const STALL_TIMEOUT: Duration = Duration::from_mins(1);

/// A real-time run gives up after this long without progress, because a person is waiting for the result. That proves
/// nothing: a correct node may repair its peers only twice a minute.
const IMPATIENT_STALL_TIMEOUT: Duration = Duration::from_secs(15);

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
    history_warnings: &'h [Warning],
    /// The kind of data that the workload stores, such as a set or a counter.
    model: DataModel,
    ledger: Ledger,
    /// The values on which the nodes agreed when they last answered a query completely.
    final_values: FinalValues,
    /// The indexes of all nodes, including those that had no client in the run.
    nodes: Vec<usize>,
    /// The time at which the run's last fault ended, or `None` if there were no faults. `heal` sets it.
    last_fault_end: Option<Duration>,
    /// Whether the check waits long enough to prove that a cluster is stuck.
    is_patient: bool,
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
    /// Whether the check has observed all three conditions after the run's own faults.
    has_seen_cluster_work: bool,
    /// Whether a wait ended before it saw the cluster work or fail.
    is_unfinished: bool,
    /// Whether the writes that seemed unreadable during the run have become readable, or are still arriving.
    has_late_writes: bool,
    /// Whether the checkers accept the history. They run only if the check needs to know.
    is_history_valid: OnceCell<bool>,
    recovery: Recovery,
    record: RecoveryRecord,
    warnings: Warnings,
}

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
    // Nodes that communicate outside the network have a bug, but they may also be stuck, so the check still runs.
    let allows_check =
        |kind: WarningKind| kind.weight() != Weight::Proof || kind == WarningKind::SideChannel;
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
    let mut check = RecoveryCheck::new(runner, plan, model, earlier, outcome);
    let result = check
        .run_checks(outcome, &mut nemesis)
        .await
        .and_then(|()| check.blame_unusable_replies());
    if let Err(error) = &result {
        check.report_early_end(error);
    } else if check.has_ended_without_finding() {
        check.report(
            WarningKind::UnfinishedCheck,
            1,
            "the check ended before it had read back a new write",
        );
    }
    let RecoveryCheck {
        recovery,
        record,
        warnings,
        has_seen_cluster_work,
        has_late_writes,
        ..
    } = check;
    let mut warnings = warnings.into_list(&plan.settings.nodes);
    if record.stall.is_some() {
        // A cluster that never recovered was not merely slow.
        warnings.retain(|warning| warning.kind != WarningKind::SlowRecovery);
    }
    // A check that ended early or left a doubt has a reason instead of a result.
    let doubt = warnings.iter().find(|warning| warning.kind.leaves_doubt());
    outcome.recovery = match (result, doubt) {
        (Err(error), _) => Err(format!("{error:#}")),
        (Ok(()), Some(doubt)) => Err(doubt.to_string()),
        (Ok(()), None) => Ok(recovery),
    };
    outcome.recovery_record = record;
    if has_seen_cluster_work || has_late_writes {
        outcome
            .warnings
            .retain(|warning| warning.kind.weight() != Weight::Suspicion);
    }
    outcome.warnings.extend(warnings);
}

impl<'h, 'a> RecoveryCheck<'h, 'a> {
    fn new(
        runner: &'h mut Runner<'a>,
        plan: &'h Plan,
        model: DataModel,
        earlier: EarlierPhases<'h>,
        outcome: &'h Outcome,
    ) -> RecoveryCheck<'h, 'a> {
        let history = &outcome.history;
        let settings = &plan.settings;
        // Only a full wait can confirm a suspicion.
        let has_suspicion = outcome
            .warnings
            .iter()
            .any(|warning| warning.kind.weight() == Weight::Suspicion);
        let is_patient = plan.is_patient || !runner.host.is_real_time() || has_suspicion;
        let stall_timeout = if is_patient {
            STALL_TIMEOUT
        } else {
            IMPATIENT_STALL_TIMEOUT
        };
        // Call this only for its side effect, which resets the per-node message counts.
        earlier.traffic.borrow_mut().take_busiest_node();

        let mut check = RecoveryCheck {
            history,
            history_warnings: &outcome.warnings,
            model,
            ledger: Ledger::new(model),
            final_values: FinalValues::new(),
            nodes: (0..settings.nodes.len()).collect(),
            last_fault_end: None,
            is_patient,
            stall_timeout,
            all_nodes_accept_writes: false,
            had_endless_retries: has_warning(outcome, WarningKind::EndlessRetry),
            has_lowered_latency: false,
            has_seen_cluster_work: false,
            is_unfinished: false,
            has_late_writes: false,
            is_history_valid: OnceCell::new(),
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
        let may_have_lost_writes = outcome.kills > 0
            && !outcome.moves.has_crash_budget
            && plan.workload.may_lose_writes_in_crash(settings);
        if may_have_lost_writes {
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
        self.queries_of(&self.ledger.keys_from(first_key))
    }

    fn queries_of(&self, keys: &[&KeyWrites]) -> Result<Vec<Box<dyn Query>>> {
        let Plan {
            workload, settings, ..
        } = self.plan;
        match workload.read_back(keys, settings) {
            Some(queries) => Ok(queries),
            None => Ok(probing_queries(workload, settings, self.model, keys)
                .map_err(EarlyEnd::unsupported)?),
        }
    }

    /// Ends the faults of the run, and releases the messages that its schedule holds.
    fn heal(&mut self, nemesis: &mut Nemesis) -> Result<()> {
        let now = self.runner.now();
        if let Some(commands) = self.earlier.commands {
            let had_held_messages = commands.release_messages(self.runner);
            if had_held_messages {
                self.last_fault_end = Some(now);
            }
        }
        let mut longest_fault = Duration::ZERO;
        for fault in fault_intervals(self.history) {
            // A fault that the history does not repair lasts until now, which can be long after its last entry.
            let end = if fault.repair.is_some() {
                fault.to
            } else {
                now
            };
            self.last_fault_end = self.last_fault_end.max(Some(end));
            longest_fault = longest_fault.max(end.saturating_sub(fault.from));
        }
        // With exponential backoff, a node may wait as long as a fault lasted before its next retry.
        self.stall_timeout += longest_fault;

        let held_partition = self.earlier.held_partition;
        self.runner.update_faults(|cx| {
            let mut records = Vec::new();
            if let Some(partition) = held_partition {
                records.push(end_partition(partition, cx));
            }
            records.extend(nemesis.heal(cx));
            records
        })
    }

    async fn run_checks(&mut self, outcome: &Outcome, nemesis: &mut Nemesis) -> Result<()> {
        let has_late_replies = self.runner.calls.earliest_answered_timeout.is_some();
        self.hold_last_partition().await?;
        if self.record.stall.is_some() {
            return Ok(());
        }
        self.heal(nemesis)?;
        self.begin_phase("recovery", self.after_the_run());
        if let Some(refusals) = self.find_refusals_in_history(has_late_replies) {
            self.report_refusals(refusals, RECOVERY_PERIOD);
            return Ok(());
        }
        self.recovery.time = self.recovery_time_in_history();
        let first_new_key = self.ledger.next_key();
        self.await_recovery_from_run(outcome).await?;
        if self.is_healthy() {
            self.check_final_values(first_new_key).await?;
        }
        if !self.record.refuted_keys.is_empty() {
            return Ok(());
        }
        if outcome.moves.has_crash_budget && self.is_healthy() {
            self.crash_after_dependent_writes().await?;
        }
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

    /// Returns whether the check has neither seen the cluster work nor reported why it did not.
    fn has_ended_without_finding(&self) -> bool {
        self.recovery.status <= RecoveryStatus::Slow
            && !self.has_seen_cluster_work
            && !self.is_unfinished
    }

    /// Returns the phrase that warnings use for the time after the run.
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

    fn node_names(&self) -> &[String] {
        &self.plan.settings.nodes
    }

    fn names_of(&self, nodes: &[usize]) -> Vec<String> {
        nodes
            .iter()
            .map(|node| self.node_names()[*node].clone())
            .collect()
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

fn has_warning(outcome: &Outcome, kind: WarningKind) -> bool {
    outcome.warnings.iter().any(|warning| warning.kind == kind)
}
