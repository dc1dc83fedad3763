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
    /// An operation that every thread performs once in the final phase, in place of the workload's
    /// own final phase.
    pub final_operation: Option<Invocation>,
    /// If not empty, the operations that replace the main phase's operations. The final phase is unchanged.
    pub pinned_operations: Vec<PinnedOperation>,
    /// The operations to perform, by sequence number. Time passes as if the others were also performed.
    pub kept_operations: Kept,
    /// The length of the fault-free period at the end of the main phase.
    pub fault_free_tail: Duration,
    /// How long a node may take to answer `init`.
    pub init_timeout: Duration,
    /// The latency of messages between servers.
    pub latency: Latency,
    /// If set, messages between servers are kept here and delivered independently. `None` selects Maelstrom's network,
    /// in which a message can wait behind a message that was sent later.
    pub in_flight: Option<InFlight>,
    /// The network's faults. They are shared, so that code other than the nemesis can also change them during the run.
    pub faults: Rc<RefCell<Faults>>,
    /// The nemesis, which schedules the faults.
    pub nemesis: Nemesis,
    /// The moves that the adversary, if there is one, may make.
    pub moves: Moves,
    /// The seed of the adversary's choices within a round, such as which messages it delivers late.
    pub adversary_seed: Seed,
    /// The start of an earlier run, if this run resumes from it.
    pub prefix: Option<RecordedPrefix>,
    /// The source of commands, if the run follows any.
    pub steering: Option<Box<dyn Steering>>,
    /// How the services behave.
    pub services: ServiceOptions,
    /// The seed from which all randomness is derived.
    pub seed: Seed,
    /// How much of the traffic is kept.
    pub recording: Recording,
    /// The log to which all messages are written during the run, if any.
    pub message_log: Option<MessageLog>,
    /// Whether the outcome keeps the states that nodes report. The observer receives them either way.
    pub keeps_states: bool,
    /// Whether the outcome keeps the nodes' log lines. The observer receives them either way.
    pub keeps_log: bool,
    /// Whether requests after the run check that the cluster recovers.
    pub checks_convergence: bool,
    /// Whether the convergence check also waits in real-time runs for values that were missing from the final reads.
    /// Waiting can double the length of a run that is invalid either way.
    pub awaits_late_values: bool,
    /// The faults that the convergence check injects once the cluster has recovered. They require virtual time.
    pub outages: Vec<Outage>,
    /// Whether the observer sees every message that is sent.
    pub log_sent: bool,
    /// Whether the observer sees every message that is received.
    pub log_received: bool,
}

impl Plan {
    /// Creates a plan without latency and faults, which keeps no messages:
    /// `Plan { latency, ..Plan::new(workload, settings, seed) }`.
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

    /// Called with a node's whole state when the node reports it.
    fn state(&mut self, _state: &NodeState) {}

    /// Called with each state report in its stored form, which may be a delta instead of the whole state.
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
