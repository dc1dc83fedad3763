//! What a run is given: the plan and its observer.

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

/// What to do in a run.
pub struct Plan {
    /// The workload.
    pub workload: AnyWorkload,
    /// The workload's settings.
    pub settings: Settings,
    /// The operations of the main phase, in place of the workload's own; there is no final phase then, unless
    /// `final_operation` asks for one.
    pub generator: Option<Box<dyn Generator>>,
    /// An operation that every thread performs once in the final phase, in place of the workload's
    /// own final phase.
    pub final_operation: Option<Invocation>,
    /// Operations that replace those of the main phase, if there are any. The final phase stays.
    pub pinned_operations: Vec<PinnedOperation>,
    /// The operations that are performed, by their number; time passes as if the others were performed
    /// too.
    pub kept_operations: Kept,
    /// The part of the main phase, at its end, in which no fault is in force.
    pub fault_free_tail: Duration,
    /// How long a node may take to answer `init`.
    pub init_timeout: Duration,
    /// How long messages take.
    pub latency: Latency,
    /// Where the messages between servers are kept if each arrives by itself; `None` for upstream's network, in
    /// which a message waits behind a later one.
    pub in_flight: Option<InFlight>,
    /// The faults of the network, which not only the nemesis may change while the run goes on.
    pub faults: Rc<RefCell<Faults>>,
    /// The faults.
    pub nemesis: Nemesis,
    /// The moves that an adversary among the faults may make.
    pub moves: Moves,
    /// The seed of the adversary's choices within a round, such as which messages it delivers late.
    pub adversary_dice: Seed,
    /// What happened before, if the run goes on from a moment of an earlier one.
    pub prefix: Option<RecordedPrefix>,
    /// The source of commands, if the run follows any.
    pub steering: Option<Box<dyn Steering>>,
    /// How the services behave.
    pub services: ServiceOptions,
    /// The seed that everything is drawn from.
    pub seed: Seed,
    /// How much of the traffic is kept.
    pub recording: Recording,
    /// Where all messages are written while the run goes on, if anywhere.
    pub message_log: Option<MessageLog>,
    /// Whether what nodes say of their state is kept in the outcome. The observer sees it in any case.
    pub keeps_states: bool,
    /// Whether the log lines of nodes are kept in the outcome. The observer sees them in any case.
    pub keeps_log: bool,
    /// Whether requests after the run check that the cluster recovers.
    pub checks_convergence: bool,
    /// Whether this check waits for values that the final reads lacked in real time too. That can double the length of
    /// a run that is invalid either way.
    pub awaits_late_values: bool,
    /// The faults that this check injects once the cluster has recovered. They need virtual time.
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
            adversary_dice: seed,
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

/// Sees what happens while a run goes on. Every method does nothing by default.
pub trait Observer {
    /// An operation began or ended.
    fn operation(&mut self, _operation: &Operation) {}

    /// A command was followed, this long after the history began.
    fn command(&mut self, _at: Duration, _command: &Command) {}

    /// A node reported its state, which is given whole.
    fn state(&mut self, _state: &NodeState) {}

    /// The same report in the form in which it is stored, which may be a change.
    fn state_report(&mut self, _report: StateReport) {}

    /// A node wrote any other line to stderr.
    fn log_line(&mut self, _line: &LogLine) {}

    /// The run reached a step, such as `Running test`.
    fn milestone(&mut self, _text: &str) {}

    /// A node misbehaves, or something else that the user should know happened.
    fn warning(&mut self, _text: &str) {}

    /// The main phase has lasted `elapsed` of `total`.
    fn progress(&mut self, _elapsed: Duration, _total: Duration) {}
}

/// An observer that does nothing.
pub struct NoopObserver;

impl Observer for NoopObserver {}
