//! The plan, which configures a run.

use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;

use super::{Outage, RecordedPrefix, StormPolicy};
use crate::cluster::generator::{Generator, Invocation, PinnedOperation};
use crate::cluster::nemesis::{Moves, Nemesis};
use crate::cluster::net::{Faults, InFlight, Latency, MessageLog, Net, Recording};
use crate::cluster::service::ServiceOptions;
use crate::cluster::steering::{Additions, Steering};
use crate::history::History;
use crate::run::check::PassRules;
use crate::run::runner::Config;
use crate::run::workload::{AnyWorkload, Settings};
use crate::tools::decisions::Kept;
use crate::tools::seed::Seed;

/// The default time that a node may take to reply to `init`.
const INIT_TIMEOUT: Duration = Duration::from_secs(10);

/// A function that wraps a workload's generator. The history is empty unless the run resumes an earlier one.
type AdaptLoad = fn(Box<dyn Generator>, &AnyWorkload, &History) -> Box<dyn Generator>;

/// The configuration of a run.
pub struct Plan {
    /// The workload.
    pub workload: AnyWorkload,
    /// The workload's settings.
    pub settings: Settings,
    /// A custom generator for the load phase. If this is set, the workload's own generators are both skipped. `final_operation` is still executed.
    pub generator: Option<Box<dyn Generator>>,
    /// An operation that every client thread executes once as its final read. It replaces the workload's own final
    /// reads.
    pub final_operation: Option<Invocation>,
    /// A fixed list of operations for the load phase. If the list is empty, the operations are generated as usual. The
    /// final reads are not affected.
    pub pinned_operations: Vec<PinnedOperation>,
    /// The load phase's operations to execute, identified by sequence number. The rest of the load phase is skipped.
    /// *Shrinking* uses this field to minimize a failing run. Skipping an operation does not change the timing of the
    /// other operations.
    pub kept_operations: Kept,
    /// The length of the fault-free period at the end of the load phase.
    pub fault_free_tail: Duration,
    /// The maximum time that a node may take to reply to `init`.
    pub init_timeout: Duration,
    /// The latency of messages between *servers*, which are the nodes and the built-in services.
    pub latency: Latency,
    /// Selects the network model. With `Some`, each message between servers is delivered independently, and the
    /// `InFlight` holds the messages until they arrive. `None` selects Maelstrom's model, in which a node receives one
    /// message at a time. A slow message then delays all later messages to that node.
    pub in_flight: Option<InFlight>,
    /// The active network faults. Both the nemesis and other code can change them during the run.
    pub faults: Rc<RefCell<Faults>>,
    /// The nemesis, which schedules the faults.
    pub nemesis: Nemesis,
    /// The actions that the adversary is allowed to take, if the run has an adversary. The *adversary* is a nemesis
    /// that attacks in rounds. In each round, it isolates the node that appears to be the leader.
    pub moves: Moves,
    /// The seed for the adversary's choices within a round, such as which messages to delay.
    pub adversary_seed: Seed,
    /// The recorded events of an earlier run, if this run resumes one.
    pub prefix: Option<RecordedPrefix>,
    /// The source of commands that control the run while it is in progress. The source may be an interactive user or a
    /// list of timed commands. With `None`, the run accepts no commands.
    pub steering: Option<Box<dyn Steering>>,
    /// Adapts the generator of the load phase if the run accepts commands.
    pub adapt_steered_load: AdaptLoad,
    /// Further commands, which have no influence on the run before they are due.
    pub additions: Additions,
    /// The options of the built-in services, such as `lin-kv`.
    pub services: ServiceOptions,
    /// The run's main seed, from which its random choices are derived.
    pub seed: Seed,
    /// Selects which messages are recorded in memory.
    pub recording: Recording,
    /// An optional log that receives every message during the run.
    pub message_log: Option<MessageLog>,
    /// Whether the run's result includes the states that nodes report. The observer receives these states either way.
    pub keeps_states: bool,
    /// Whether the run's result includes the nodes' log lines. The observer receives these lines either way.
    pub keeps_log: bool,
    /// Whether to perform the *recovery check*, which sends more requests after the run to see whether the cluster
    /// recovers.
    pub checks_convergence: bool,
    /// Whether the recovery check waits as long in real time as in virtual time, and also waits for values that the
    /// final reads missed. That can take minutes, and cannot change the verdict.
    pub is_patient: bool,
    /// What the run does if its nodes exhaust their budget of messages.
    pub storms: StormPolicy,
    /// Extra faults for the recovery check to inject, once the cluster has recovered from the run's own faults. Only
    /// a run in virtual time supports them.
    pub outages: Vec<Outage>,
    /// Whether a cluster is stuck if a connected majority does not serve. Otherwise that is only a warning.
    pub requires_failover: bool,
    /// The rules by which the run passes or fails, apart from its verdict.
    pub rules: PassRules,
}

impl Plan {
    /// Creates a plan that has no latency and no faults, and that records no messages. Override fields with struct
    /// update syntax: `Plan { latency, ..Plan::new(workload, settings, seed) }`.
    pub fn new(workload: AnyWorkload, settings: Settings, seed: Seed) -> Plan {
        Plan {
            workload,
            settings,
            generator: None,
            final_operation: None,
            pinned_operations: Vec::new(),
            kept_operations: Kept::All,
            fault_free_tail: Duration::ZERO,
            init_timeout: INIT_TIMEOUT,
            latency: Latency::constant(Duration::ZERO),
            in_flight: None,
            faults: Rc::default(),
            nemesis: Nemesis::default(),
            moves: Moves::default(),
            adversary_seed: seed,
            prefix: None,
            steering: None,
            additions: Additions::default(),
            adapt_steered_load: |generator, _, _| generator,
            services: ServiceOptions::default(),
            seed,
            recording: Recording::First(0),
            message_log: None,
            keeps_states: false,
            keeps_log: false,
            checks_convergence: true,
            is_patient: false,
            storms: StormPolicy::Ignore,
            outages: Vec::new(),
            requires_failover: false,
            rules: PassRules::default(),
        }
    }

    /// Builds the network, which takes over the message log, and returns it with the runner's other settings.
    pub(super) fn take_runner_config(&mut self) -> Config {
        let mut net = Net::new(self.latency, self.seed, self.recording);
        net.set_faults(self.faults.clone());
        if self
            .steering
            .as_ref()
            .is_some_and(|steering| steering.controls_messages())
        {
            self.in_flight.get_or_insert_default();
        }
        if let Some(in_flight) = &self.in_flight {
            net = net.reordering(in_flight.clone());
        }
        if let Some(log) = self.message_log.take() {
            net.keep_messages(log);
        }
        Config {
            workload: self.workload.clone(),
            settings: self.settings.clone(),
            seed: self.seed,
            net,
            services: self.services,
            init_timeout: self.init_timeout,
            keeps_states: self.keeps_states,
            keeps_log: self.keeps_log,
        }
    }
}
