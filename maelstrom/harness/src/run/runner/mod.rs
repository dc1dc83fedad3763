//! The event loop of a run. It moves time, messages and operations.
//!
//! ```text
//! phase → worker → call → net → host → node
//!                           ↘ observers
//! ```
//!
//! Everything happens on one thread. [`Runner::process_due_events`] delivers the messages that have arrived and times
//! out overdue *calls* (client requests). [`Runner::wait_for_event`] then waits for the *host*, which runs the nodes
//! and provides the clock. The same loop therefore works in real time and in virtual time.
//!
//! The runner decides nothing. The [phases](crate::run::phases) choose the operations and the faults, and
//! [observers](crate::run::observer) read what happens.

mod calls;
mod diagnosis;
mod error_replies;
mod messages;
mod nodes;
mod quote;
mod recorded;
mod replies;
mod services;
mod stderr;
mod workers;

use std::cell::Cell;
use std::future::poll_fn;
use std::rc::Rc;
use std::time::Duration;

use anyhow::{Result, ensure};

use crate::cluster::generator::{Invocation, Threads};
use crate::cluster::host::{self, Host};
use crate::cluster::nemesis::kill_and_restart;
use crate::cluster::net::{Net, Role};
use crate::cluster::service::ServiceOptions;
use crate::edn::Value;
use crate::history::{History, Kind, Operation, Process};
use crate::run::observer::{Event, Observers, Position};
use crate::run::warning::{WarningKind, Warnings};
use crate::run::workload::{AnyWorkload, Settings};
use crate::tools::seed::{ChaCha8Rng, Seed};

use calls::Calls;
use nodes::Nodes;
use replies::Replies;
use services::Services;
use stderr::StderrRecorder;
use workers::Workers;

pub(crate) use calls::CallOutcome;
pub(crate) use recorded::Recorded;
pub(crate) use workers::Task;

/// The least time between two reports of the position within a phase.
const POSITION_INTERVAL: Duration = Duration::from_millis(10);

/// The parts of a run's plan that concern the runner.
pub(crate) struct Config {
    pub workload: AnyWorkload,
    pub settings: Settings,
    pub seed: Seed,
    /// A network without any endpoints.
    pub net: Net,
    pub services: ServiceOptions,
    pub init_timeout: Duration,
    pub keeps_states: bool,
    pub keeps_log: bool,
}

/// A problem that an observer has found in a node's message, and that cannot wait until the run ends.
pub(crate) struct Alarm {
    pub kind: WarningKind,
    pub error: anyhow::Error,
    /// Whether the run ends with the error. Otherwise the user is warned, and the run continues.
    pub aborts: bool,
}

/// The place where an observer leaves an alarm for the runner.
pub(crate) type AlarmSlot = Rc<Cell<Option<Alarm>>>;

/// A cluster and its clients.
pub(crate) struct Runner<'a> {
    pub workload: AnyWorkload,
    pub settings: Settings,
    pub host: &'a mut dyn Host,
    pub net: Net,
    pub nodes: Nodes,
    pub services: Services,
    pub threads: Threads,
    pub calls: Calls,
    pub replies: Replies,
    workers: Workers,
    fault_rng: ChaCha8Rng,
    pub observers: Observers<'a>,
    pub history: History,
    pub warnings: Warnings,
    pub stderr: StderrRecorder,
    pub alarm: AlarmSlot,
    /// The position that the observers saw last.
    pub position: Position,
    /// The time on the host's clock when the history began.
    origin: Duration,
}

impl<'a> Runner<'a> {
    /// Creates a runner whose nodes have not been started yet.
    pub(crate) fn new(config: Config, host: &'a mut dyn Host) -> Runner<'a> {
        let Config {
            workload,
            settings,
            seed,
            mut net,
            ..
        } = config;
        for node in &settings.nodes {
            net.register(node, Role::Node);
        }
        Runner {
            nodes: Nodes::new(&settings.nodes, config.init_timeout),
            services: Services::register(config.services, seed, &mut net),
            threads: Threads::new(settings.concurrency),
            calls: Calls::default(),
            replies: Replies::default(),
            workers: Workers::new(&settings, workload.rules(&settings)),
            fault_rng: seed.stream(crate::cluster::nemesis::RNG_STREAM),
            observers: Observers::default(),
            history: History::for_run(),
            warnings: Warnings::default(),
            stderr: StderrRecorder::new(&settings.nodes, config.keeps_states, config.keeps_log),
            alarm: AlarmSlot::default(),
            position: Position::default(),
            origin: Duration::ZERO,
            workload,
            settings,
            host,
            net,
        }
    }

    /// Makes `origin`, a time on the host's clock, the start of the history.
    pub(super) fn begin_history(&mut self, origin: Duration) {
        self.origin = origin;
        self.net.begin_history(origin);
    }

    /// Returns the time on the host's clock when the history began.
    pub(super) fn origin(&self) -> Duration {
        self.origin
    }

    /// Returns the time since the start of the history.
    pub(super) fn now(&self) -> Duration {
        self.host.now().saturating_sub(self.origin)
    }

    /// Delivers the messages that have arrived, and times out the calls that have expired.
    pub(super) fn process_due_events(&mut self) -> Result<()> {
        loop {
            let now = self.host.now();
            while let Some((receiver, message)) = self.net.next_delivery(now) {
                self.deliver(now, receiver, message)?;
            }
            // Time out one call, and then check for messages again. Stop when no call has expired.
            if !self.expire_call(now)? {
                return Ok(());
            }
        }
    }

    /// Waits for the next event and handles it. `until` is an optional deadline, measured from the start of the
    /// history.
    pub(super) async fn wait_for_event(&mut self, until: Option<Duration>) -> Result<()> {
        ensure!(
            !self.observers.has_any_seen_enough(),
            "an observer stopped the run"
        );
        let until = until.map(|until| until.saturating_add(self.origin));
        let until = earliest([until, self.net.next_wake(), self.calls.next_deadline()]);
        let event = poll_fn(|_| self.host.poll_wait(until)).await;
        self.collect_stderr();
        if self.now().saturating_sub(self.position.time) >= POSITION_INTERVAL {
            self.report_position();
        }
        match event.map_err(|error| self.with_input(error))? {
            host::Event::Line { node, line } => {
                self.handle_line(node, &line);
                self.handle_alarm()?;
                self.net.check_backlog()
            }
            host::Event::Exited { node, report } => self.handle_exit(node, &report),
            host::Event::Crash { node } => self.update_faults(|cx| kill_and_restart(node, cx)),
            host::Event::TimeReached | host::Event::Woken => Ok(()),
        }
    }

    fn handle_alarm(&mut self) -> Result<()> {
        let Some(alarm) = self.alarm.take() else {
            return Ok(());
        };
        let text = alarm.error.to_string();
        self.warnings.add(alarm.kind, None, &text);
        if alarm.aborts {
            return Err(alarm.error);
        }
        self.show_warning(&text);
        Ok(())
    }

    /// Runs the event loop until `is_done` holds. Only a reply or a timeout may make it hold.
    pub(super) async fn run_until(&mut self, is_done: impl Fn(&Self) -> bool) -> Result<()> {
        loop {
            self.process_due_events()?;
            if is_done(self) {
                return Ok(());
            }
            self.wait_for_event(None).await?;
        }
    }

    /// Waits until every pending call has received a reply or timed out.
    pub(super) async fn await_calls(&mut self) -> Result<()> {
        self.run_until(|runner| runner.calls.is_empty()).await
    }

    /// Runs the event loop until the time `end`.
    pub(super) async fn idle_until(&mut self, end: Duration) -> Result<()> {
        while self.now() < end {
            self.process_due_events()?;
            self.wait_for_event(Some(end)).await?;
        }
        Ok(())
    }

    /// Adds an entry to the history.
    pub(super) fn record_entry(&mut self, operation: Operation) {
        let operation = self.history.push(operation);
        self.observers.notify(Event::Entry(operation));
    }

    /// Adds an entry of the nemesis to the history.
    pub(super) fn record_nemesis_entry(&mut self, f: &'static str, value: Value) {
        self.record_entry(Operation {
            time: self.now(),
            ..Invocation::new(f, value).to_entry(Process::Nemesis, Kind::Info)
        });
    }

    /// Fetches the lines that the nodes have written to stderr. They are recorded once setup is complete, because their
    /// times are measured from the start of the history.
    pub(super) fn collect_stderr(&mut self) {
        self.stderr.add(self.host.take_stderr(), self.net.next_id());
        if self.nodes.is_setup_complete {
            self.stderr.record(self.origin, &self.observers);
        }
    }

    pub(super) fn begin_phase(&mut self, name: &'static str) {
        self.position.phase = name;
        self.report_position();
    }

    fn report_position(&mut self) {
        self.position.time = self.now();
        self.observers.notify(Event::Reached(self.position));
    }

    pub(super) fn announce(&self, milestone: &str) {
        self.observers.notify(Event::Milestone(milestone));
    }

    /// Shows a warning to the user now. Only `self.warnings` is part of the run's outcome.
    pub(super) fn show_warning(&self, text: &str) {
        self.observers.notify(Event::Warning(text));
    }
}

/// Returns the earliest of the times that are set.
pub(crate) fn earliest<const N: usize>(times: [Option<Duration>; N]) -> Option<Duration> {
    times.into_iter().flatten().min()
}
