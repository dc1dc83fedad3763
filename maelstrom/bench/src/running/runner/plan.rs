//! The inputs of a run: its plan and its observer.

use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;

use super::{Outage, RecordedPrefix};
use crate::decisions::Kept;
use crate::generator::{Generator, Invocation, PinnedOperation};
use crate::history::Operation;
use crate::nemesis::{Moves, Nemesis};
use crate::net::{Faults, InFlight, Latency, MessageLog, Recording};
use crate::seed::Seed;
use crate::service::ServiceOptions;
use crate::steering::{Command, Steering};
use crate::trace::{LogLine, NodeState, StateReport};
use crate::workload::{AnyWorkload, Settings};

/// The configuration of a run.
pub struct Plan {
    /// The workload.
    pub workload: AnyWorkload,
    /// The workload's settings.
    pub settings: Settings,
    /// A generator that replaces the workload's main phase. If it is set, there is no final phase unless
    /// `final_operation` is also set.
    pub generator: Option<Box<dyn Generator>>,
    /// An operation that every thread executes once in the final phase. It replaces the workload's own final phase.
    pub final_operation: Option<Invocation>,
    /// A fixed list of operations for the main phase. If the list is empty, the generator is used. The final phase is
    /// not affected.
    pub pinned_operations: Vec<PinnedOperation>,
    /// The sequence numbers of the main phase's operations to execute. The other operations are skipped to shrink a
    /// failing run, without changing the timing of the rest.
    pub kept_operations: Kept,
    /// The length of the fault-free period at the end of the main phase.
    pub fault_free_tail: Duration,
    /// The maximum time that a node may take to reply to `init`.
    pub init_timeout: Duration,
    /// The latency of messages between servers.
    pub latency: Latency,
    /// If set, in-flight messages between servers are kept here, and each is delivered independently of the others.
    /// `None` selects Maelstrom's network model, in which each node waits for one incoming message at a time, so that a
    /// slow message delays the others.
    pub in_flight: Option<InFlight>,
    /// The active network faults. They are shared, so that code other than the nemesis can also change them during the
    /// run.
    pub faults: Rc<RefCell<Faults>>,
    /// The nemesis, which schedules the faults.
    pub nemesis: Nemesis,
    /// The actions that the adversary is allowed to take, if the run has one. The adversary is a fault that attacks the
    /// node in charge, in rounds.
    pub moves: Moves,
    /// The seed for the adversary's choices within an attack round, such as which messages to delay.
    pub adversary_seed: Seed,
    /// The recorded events of an earlier run, if this run resumes that run.
    pub prefix: Option<RecordedPrefix>,
    /// The source of commands, such as an interactive user or a schedule, if the run accepts commands.
    pub steering: Option<Box<dyn Steering>>,
    /// The options of the built-in services, such as `lin-kv`.
    pub services: ServiceOptions,
    /// The seed from which all randomness is derived.
    pub seed: Seed,
    /// Selects the messages that are kept in memory.
    pub recording: Recording,
    /// The log to which all messages are written during the run, if any.
    pub message_log: Option<MessageLog>,
    /// Whether the outcome keeps the states that nodes report. The observer receives them either way.
    pub keeps_states: bool,
    /// Whether the outcome keeps the nodes' log lines. The observer receives them either way.
    pub keeps_log: bool,
    /// Whether to send more requests after the run to check that the cluster recovers. This is called the convergence
    /// check.
    pub checks_convergence: bool,
    /// Whether the convergence check of a real-time run waits for values that were missing from the final reads. Such a
    /// run is invalid either way, and waiting can double its duration.
    pub awaits_late_values: bool,
    /// The faults that the convergence check injects once the cluster has recovered. They require virtual time.
    pub outages: Vec<Outage>,
    /// Whether the observer sees every message that is sent.
    pub log_sent: bool,
    /// Whether the observer sees every message that is received.
    pub log_received: bool,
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
            init_timeout: super::nodes::INIT_TIMEOUT,
            latency: Latency::constant(Duration::ZERO),
            in_flight: None,
            faults: Rc::default(),
            nemesis: Nemesis::default(),
            moves: Moves::default(),
            adversary_seed: seed,
            prefix: None,
            steering: None,
            services: ServiceOptions::default(),
            seed,
            recording: Recording::First(0),
            message_log: None,
            keeps_states: false,
            keeps_log: false,
            checks_convergence: true,
            awaits_late_values: false,
            outages: Vec::new(),
            log_sent: false,
            log_received: false,
        }
    }
}

/// Receives the events of a run as they happen. Every method does nothing by default.
pub trait Observer {
    /// Called when an operation is invoked or completes.
    fn operation(&mut self, _operation: &Operation) {}

    /// Called when a command is executed, with the time since the history began.
    fn command(&mut self, _at: Duration, _command: &Command) {}

    /// Called with a node's full state whenever the node reports its state.
    fn state(&mut self, _state: &NodeState) {}

    /// Called with each state report in its stored form, which may be a delta instead of the full state.
    fn state_report(&mut self, _report: StateReport) {}

    /// Called when a node writes a line to stderr that is not a state report.
    fn log_line(&mut self, _line: &LogLine) {}

    /// Called when the run reaches a milestone, such as `Running test`.
    fn milestone(&mut self, _text: &str) {}

    /// Called when a node misbehaves, or when something else needs the user's attention.
    fn warning(&mut self, _text: &str) {}

    /// Called with the elapsed and total time of the main phase.
    fn progress(&mut self, _elapsed: Duration, _total: Duration) {}
}

/// An observer that does nothing.
pub struct NoopObserver;

impl Observer for NoopObserver {}
