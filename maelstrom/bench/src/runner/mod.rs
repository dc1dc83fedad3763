//! The event loop of a run, from the first `init` to the last operation.
//!
//! ```text
//! generator → client → net → host → node
//!      nemesis ↗         ↘ journal, history
//! ```
//!
//! Everything happens in one loop on one thread. Each iteration delivers the messages that have arrived, times out
//! overdue *calls* (client requests), and runs the nemesis and the generator. It then waits for the host's next event.
//!
//! The *host* is the component that runs the nodes, either as processes or in a simulation. The host also provides the
//! clock, so the same loop works in real time and in virtual time.
//!
//! A run may also accept *commands*, such as "kill this node", from an interactive user or from a file. This is called
//! *steering*.

mod adversary;
mod audit;
mod calls;
mod convergence;
mod diagnosis;
mod message_control;
mod nodes;
mod outcome;
mod phases;
mod plan;
mod restart;
mod resume;
mod stderr;
mod steered;
mod truncation;
mod warnings;

#[cfg(test)]
mod tests;
mod workers;

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::future::poll_fn;
use std::mem::take;
use std::pin::pin;
use std::task::{self, Poll};
use std::time::Duration;

use anyhow::Result;

use crate::check::silence;
use crate::decisions::DecisionCounts;
use crate::edn::Value;
use crate::generator::{Generator, PinnedGenerator, Threads};
use crate::history::{History, Kind, Operation, Process};
use crate::host::{Event, Host, Interrupted};
use crate::nemesis::{Attack, FaultContext, FaultRecord, Nemesis, kill_and_restart};
use crate::net::{Body, EndpointId, Message, Net, Role};
use crate::seed::ChaCha8Rng;
use crate::service::{self, Service};
use crate::steering::Command;
use crate::workload::{FinalPhase, Phases, Rules};

use audit::{Audit, CompletedRun, Route};
use calls::Calls;
use convergence::TrafficCounts;
use message_control::MessageControl;
use stderr::StderrRecorder;
use steered::SteeringState;
use warnings::Warnings;
use workers::Worker;

pub use audit::audit_history;
pub use convergence::{Failover, Outage, Recovery, RecoveryStatus};
pub use outcome::Outcome;
pub use plan::{NoopObserver, Observer, Plan};
pub use resume::RecordedPrefix;
pub use warnings::{Warning, WarningKind};

/// Runs the test that `plan` describes.
///
/// The run aborts if a node fails to initialize, if a node exits, or if the user interrupts the run.
/// [`Outcome::failure`] then holds the reason, and the outcome still contains everything recorded so far.
pub fn run(plan: Plan, host: &mut dyn Host, observer: &mut dyn Observer) -> Outcome {
    poll_once(run_async(plan, host, observer))
}

/// The async version of [`run`]. The future is pending while the host's [`poll_wait`](Host::poll_wait) is pending.
pub(crate) async fn run_async(
    plan: Plan,
    host: &mut dyn Host,
    observer: &mut dyn Observer,
) -> Outcome {
    // After the run, the convergence check verifies that the cluster recovers. Skip that check if the run accepts
    // commands. Commands can hold messages back and leave nodes down, so the replicas might never converge.
    let checks_convergence = plan.checks_convergence && plan.steering.is_none();
    let mut run = Run::new(plan, host, observer);
    let failure = run.run_phases().await.err();
    let mut outcome = run.take_outcome(failure);
    if checks_convergence && outcome.failure.is_none() {
        run.check_convergence(&mut outcome).await;
    }
    outcome
}

/// Drives a run to completion with a single poll. The host must never return `Poll::Pending`.
///
/// # Panics
///
/// Panics if the host returns `Poll::Pending`.
pub(crate) fn poll_once<T>(run: impl Future<Output = T>) -> T {
    let mut cx = task::Context::from_waker(task::Waker::noop());
    match pin!(run).poll(&mut cx) {
        Poll::Ready(output) => output,
        Poll::Pending => panic!("a host that can be pending was given to a function that blocks"),
    }
}

/// The state of a run.
struct Run<'a> {
    plan: Plan,
    host: &'a mut dyn Host,
    observer: &'a mut dyn Observer,
    net: Net,
    services: BTreeMap<EndpointId, Box<dyn Service>>,
    service_rng: ChaCha8Rng,
    nemesis_rng: ChaCha8Rng,
    generator_rng: ChaCha8Rng,
    /// The state of each client thread: whether the thread is free, and which process number it has.
    threads: Threads,
    /// The workers, each of which executes one client operation at a time. Every client thread has a worker.
    workers: Vec<Worker>,
    calls: Calls,
    /// The workload's rules for timeouts and for interpreting errors.
    rules: Rules,
    /// The restarted nodes that have not completed their setup yet.
    pending_restarts: BTreeMap<usize, restart::PendingRestart>,
    /// Whether the initial setup is complete. From then on, only restarted nodes receive `init`.
    is_setup_complete: bool,
    /// The generator of the current phase.
    generator: Option<Box<dyn Generator>>,
    history: History,
    stderr: StderrRecorder,
    /// The time on the host's clock when the history began.
    origin: Duration,
    /// The number in the name of the next client, such as 3 for `c3`.
    next_client_number: usize,
    warnings: Warnings,
    /// Looks for bugs that Maelstrom's checkers miss, and reports these bugs as warnings.
    audit: Audit,
    /// The names of all nodes as JSON, cached on first use.
    node_ids_json: Option<String>,
    /// The first few protocol errors of each node. Only errors since the node's latest start are kept.
    protocol_errors: Vec<Vec<String>>,
    /// The last message that each node received, or `None` if the node has received nothing since its latest start.
    last_delivered: Vec<Option<Message>>,
    kills: usize,
    pauses: usize,
    /// The number of operations generated in the main phase. The count includes any operations that were skipped in
    /// order to shrink a failing run.
    operations_generated: u64,
    is_final_phase: bool,
    /// The time at which the runner began to wait for the cluster to recover. That wait starts once all faults are
    /// healed, and ends when the final phase begins.
    recovery_wait_started_at: Option<Duration>,
    traffic_counts: TrafficCounts,
    /// For each node, whether the node is down.
    is_down: Vec<bool>,
    steering_state: SteeringState,
    /// Lets commands hold, drop and deliver messages. It is `None` if the run does not accept commands.
    message_control: Option<MessageControl>,
    /// The adversary's current attack, if any. The adversary is a nemesis that watches the run and targets the apparent
    /// leader.
    attack: Option<Attack>,
    attack_count: u64,
    /// The number of writes that the adversary has sent in order to probe the cluster.
    probe_write_count: u64,
}

impl<'a> Run<'a> {
    fn new(mut plan: Plan, host: &'a mut dyn Host, observer: &'a mut dyn Observer) -> Run<'a> {
        let mut net = Net::new(plan.latency, plan.seed, plan.recording);
        net.set_faults(plan.faults.clone());
        let mut in_flight = plan.in_flight.take();
        if let Some(steering) = &plan.steering
            && steering.controls_messages()
        {
            in_flight.get_or_insert_default();
        }
        let in_flight_for_commands = plan.steering.as_ref().and(in_flight.clone());
        if let Some(in_flight) = in_flight {
            net = net.reordering(in_flight);
        }
        if let Some(log) = plan.message_log.take() {
            net.keep_messages(log);
        }
        for node in &plan.settings.nodes {
            net.register(node, Role::Node);
        }
        let services = service::all(plan.services).into_iter();
        let services = services
            .map(|(name, service)| (net.register(name, Role::Service), service))
            .collect();
        let concurrency = plan.settings.concurrency;
        let node_count = plan.settings.nodes.len();
        let mut audit = Audit::new(&plan.settings);
        // A side channel, such as a shared file, lets a value reach a node without a message. The check for side
        // channels needs to see all communication between nodes. That is impossible if the run accepts commands,
        // because the user can copy a value from one node to another. It is also impossible if this run resumes an
        // earlier run (`plan.prefix`), because the earlier messages are missing.
        if node_count > 1 && plan.steering.is_none() && plan.prefix.is_none() {
            audit.enable_side_channel_check(plan.workload.name());
        }
        Run {
            net,
            services,
            service_rng: plan.seed.stream("services"),
            nemesis_rng: plan.seed.stream(crate::nemesis::RNG_STREAM),
            generator_rng: plan.seed.stream("generator"),
            threads: Threads::new(concurrency),
            workers: (0..concurrency)
                .map(|thread| Worker::new(thread % node_count, None))
                .collect(),
            calls: Calls::default(),
            rules: plan.workload.rules(&plan.settings),
            pending_restarts: BTreeMap::new(),
            is_setup_complete: false,
            generator: None,
            history: History::default(),
            stderr: StderrRecorder::default(),
            origin: Duration::ZERO,
            next_client_number: 0,
            warnings: Warnings::default(),
            audit,
            node_ids_json: None,
            protocol_errors: vec![Vec::new(); node_count],
            last_delivered: vec![None; node_count],
            kills: 0,
            pauses: 0,
            operations_generated: 0,
            is_final_phase: false,
            recovery_wait_started_at: None,
            traffic_counts: TrafficCounts::new(node_count),
            is_down: vec![false; node_count],
            steering_state: SteeringState::default(),
            message_control: in_flight_for_commands.map(MessageControl::new),
            attack: None,
            attack_count: 0,
            probe_write_count: 0,
            plan,
            host,
            observer,
        }
    }

    async fn run_phases(&mut self) -> Result<()> {
        let prefix = self.plan.prefix.take();
        let is_resumed = prefix.is_some();
        match prefix {
            Some(prefix) => {
                self.observer.milestone("Replaying the earlier run");
                self.replay_prefix(prefix)?;
            }
            None => {
                self.observer.milestone("Setting up nodes");
                self.start_nodes().await?;
                self.origin = self.host.now();
                self.net.begin_history(self.origin);
                self.set_up_clients().await?;
            }
        }
        self.is_setup_complete = true;
        self.observer.milestone("Relative time begins now");
        let Phases {
            mut main,
            last: final_phase,
        } = match self.plan.generator.take() {
            Some(main) => Phases { main, last: None },
            None => self.workload_phases(),
        };
        if !self.plan.pinned_operations.is_empty() {
            main = Box::new(PinnedGenerator::new(
                self.plan.pinned_operations.clone(),
                main,
            ));
        }
        let mut start = self.now();
        // A resumed run continues the earlier run's main phase, which began at time zero.
        if is_resumed {
            self.skip_prefix(&mut *main);
            start = Duration::ZERO;
        }
        self.run_main_phase(main, start).await?;
        // Stop accepting commands. `steering` is the receiving end of their channel, so dropping it tells later senders
        // that the run is ending.
        if let Some(steering) = self.plan.steering.take() {
            self.warn_about_late_commands(steering);
        }
        let final_phase = match self.plan.final_operation.take() {
            Some(operation) => Some(FinalPhase::once_per_thread(operation)),
            None => final_phase,
        };
        match final_phase {
            Some(phase) => self.run_final_phase(phase).await,
            None => Ok(()),
        }
    }

    /// Adds the final warnings, and moves all recorded data into an [`Outcome`].
    fn take_outcome(&mut self, failure: Option<anyhow::Error>) -> Outcome {
        let ended_at = self.now();
        self.collect_stderr(true);
        self.warn_if_truncated();
        let nodes = &self.plan.settings.nodes;
        for (node, name) in nodes.iter().enumerate() {
            let dropped_bytes = self.host.unlogged_bytes(node);
            if dropped_bytes > 0 {
                let text = format!("{name} wrote more to stderr than its log has room for");
                self.warnings.add_many(
                    WarningKind::UnloggedOutput,
                    Some(node),
                    dropped_bytes,
                    &text,
                );
            }
            if let Some((count, first_trace)) = self.host.stack_traces(node) {
                let text = format!("{first_trace} (more in the log of {name})");
                self.warnings
                    .add_many(WarningKind::StackTrace, Some(node), count, &text);
            }
        }
        for silence in silence::find(&self.history, &self.plan.settings) {
            let text = silence.describe(&nodes[silence.node]);
            let node = Some(silence.node);
            self.warnings.add(WarningKind::SilentNode, node, &text);
        }
        let faults = self.net.faults();
        let fault_counts = faults.borrow().counts();
        let mut findings = self.audit.violations(
            self.plan.workload.name(),
            &self.history,
            &self.plan.settings,
        );
        // An omission is an event that should have happened but did not. Omissions are meaningful only if the run
        // completed.
        if failure.is_none() {
            let run = CompletedRun::new(&self.history, &self.plan.settings, fault_counts, ended_at);
            findings.extend(self.audit.omissions(&run));
        }
        self.warnings.add_findings(findings);
        let decisions = DecisionCounts {
            operations: self.operations_generated,
            faults: self.plan.nemesis.start_count(),
            messages: faults.borrow().affected_count(),
        };
        let mut journal = self.net.take_journal(self.origin);
        if let Some(error) = journal.close_log() {
            let text = format!("the message log is incomplete: {error}");
            self.observer.warning(&text);
        }
        Outcome {
            history: take(&mut self.history),
            journal,
            states: take(&mut self.stderr.states),
            log: take(&mut self.stderr.log),
            fault_counts,
            kills: self.kills,
            pauses: self.pauses,
            decisions,
            moves: match self.attack.take() {
                Some(attack) => attack.moves,
                None => take(&mut self.plan.moves),
            },
            warnings: take(&mut self.warnings).into_list(nodes),
            ended_at,
            failure,
            recovery: Err(
                "the run aborted, followed commands, or did not ask for the check".to_owned(),
            ),
        }
    }

    /// Returns the time since the start of the history.
    fn now(&self) -> Duration {
        self.host.now().saturating_sub(self.origin)
    }

    /// Delivers the messages that have arrived, and times out the calls that have expired.
    fn process_due_events(&mut self) -> Result<()> {
        loop {
            let now = self.host.now();
            while let Some((receiver, message)) = self.net.next_delivery(now) {
                if self.plan.log_received {
                    let (src, dest) = (self.net.name(message.src), self.net.name(receiver));
                    let text = format!("received {src} → {dest} {}", message.body);
                    self.observer.milestone(&text);
                }
                if let Some(route) = Route::of(&self.net, message.src, receiver) {
                    self.audit.record_delivery(
                        now.saturating_sub(self.origin),
                        route,
                        &message.body,
                    );
                }
                self.deliver(receiver, message)?;
            }
            // Time out one call, and then check for messages again. Stop when no call has expired.
            if !self.expire_call(now)? {
                return Ok(());
            }
        }
    }

    /// Waits for the next event and handles it. `until` is an optional deadline, measured from the start of the
    /// history.
    async fn wait_for_event(&mut self, until: Option<Duration>) -> Result<()> {
        let until = until.map(|until| until.saturating_add(self.origin));
        let until = earliest(until, self.net.next_wake());
        let until = earliest(until, self.next_expiry());
        let event = poll_fn(|_| self.host.poll_wait(until)).await;
        self.collect_stderr(self.is_setup_complete);
        let event = match event {
            Err(error) if error.is::<Interrupted>() && self.is_interactive() => {
                self.host.continue_after_interrupt();
                self.observer.milestone(
                    "Interrupted: running the final operations; interrupt again to exit immediately",
                );
                // Record a `Stop` command, so that a replay of the recorded commands also ends here.
                self.observer.command(self.now(), &Command::Stop);
                return self.execute_command(&Command::Stop);
            }
            event => event?,
        };
        match event {
            Event::Line { node, line } => {
                self.handle_line(node, &line);
                self.net.check_backlog()
            }
            Event::Exited { node, report } if self.is_interactive() => {
                self.handle_node_exit(node, &report);
                Ok(())
            }
            Event::Exited { node, report } => Err(self.node_exit_error(node, &report)),
            Event::Crash { node } => self.update_faults(|_, cx| kill_and_restart(node, cx)),
            Event::TimeReached | Event::Woken => Ok(()),
        }
    }

    fn heal_faults(&mut self) -> Result<()> {
        self.update_faults(Nemesis::heal)
    }

    /// Calls `callback`, which starts or ends faults. Then adds the returned fault records to the history, and carries
    /// out the actions that `callback` requested, such as killing a node.
    fn update_faults(
        &mut self,
        callback: impl FnOnce(&mut Nemesis, &mut FaultContext<'_>) -> Vec<FaultRecord>,
    ) -> Result<()> {
        let nodes = self.plan.settings.nodes.clone();
        let faults = self.net.faults();
        let rng = &mut self.nemesis_rng;
        let mut cx = FaultContext {
            nodes: &nodes,
            faults,
            rng,
            actions: Vec::new(),
            warnings: Vec::new(),
        };
        let records = callback(&mut self.plan.nemesis, &mut cx);
        let FaultContext {
            actions, warnings, ..
        } = cx;
        for text in warnings {
            // `add` returns how many warnings of this kind there are now. Show only the first one to the observer.
            if self
                .warnings
                .add(WarningKind::IneffectiveFault, None, &text)
                == 1
            {
                self.observer.warning(&text);
            }
        }
        for FaultRecord { f, request, result } in records {
            self.record_nemesis_entry(f, request);
            self.record_nemesis_entry(f, result);
        }
        actions
            .into_iter()
            .try_for_each(|action| self.apply_nemesis_action(action))
    }

    /// Puts a message into the network.
    fn send(&mut self, src: EndpointId, dest: EndpointId, body: Body) {
        self.send_for_operation(None, src, dest, body);
    }

    /// Puts a message into the network. If the message belongs to a client operation, `operation` is that operation's
    /// index in the history.
    fn send_for_operation(
        &mut self,
        operation: Option<usize>,
        src: EndpointId,
        dest: EndpointId,
        body: Body,
    ) {
        if self.plan.log_sent {
            let (src, dest) = (self.net.name(src), self.net.name(dest));
            self.observer
                .milestone(&format!("sent {src} → {dest} {body}"));
        }
        let now = self.host.now();
        let at = now.saturating_sub(self.origin);
        if self.net.role(src) == Role::Node && self.net.role(dest) != Role::Client {
            self.traffic_counts.record_sent(at, src.index());
        }
        if let Some(route) = Route::of(&self.net, src, dest) {
            self.audit.record_sent(at, route, &body);
            if let (Some(attack), Route::Peers { from, to }) = (&mut self.attack, route)
                && from != to
            {
                attack.on_message_sent(
                    at,
                    &Message::new(self.net.next_id(), src, dest, body.clone()),
                );
            }
        }
        let id = self.net.send_for(operation, now, src, dest, body);
        if let Some(message_control) = &mut self.message_control
            && [src, dest]
                .iter()
                .all(|endpoint| self.net.role(*endpoint) != Role::Client)
        {
            message_control.record_sent(src, dest, id);
        }
    }

    /// Adds a nemesis entry to the history.
    fn record_nemesis_entry(&mut self, f: &'static str, value: Value) {
        self.record_entry(Operation {
            time: self.now(),
            value,
            ..history_entry(Process::Nemesis, Kind::Info, f)
        });
    }

    /// Adds an entry to the history, and passes the entry to the observer and the generator.
    fn record_entry(&mut self, operation: Operation) {
        let operation = self.history.push(operation);
        self.observer.operation(operation);
        if let Some(generator) = &mut self.generator {
            generator.observe(operation);
        }
    }
}

/// Creates a history entry with time zero, a `nil` value and no error.
fn history_entry(process: Process, kind: Kind, f: impl Into<Cow<'static, str>>) -> Operation {
    Operation {
        index: 0,
        time: Duration::ZERO,
        kind,
        process,
        f: f.into(),
        value: Value::Nil,
        error: None,
        exception: None,
        extra: Vec::new(),
    }
}

fn earliest(a: Option<Duration>, b: Option<Duration>) -> Option<Duration> {
    match (a, b) {
        (Some(a), Some(b)) => Some(a.min(b)),
        (a, b) => a.or(b),
    }
}
