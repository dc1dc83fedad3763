//! Runs nodes as in-process tasks, in virtual time. This is one implementation of `Host`, the component that starts,
//! pauses and kills nodes.
//!
//! All nodes run in one tokio runtime with a paused clock. The clock is frozen while any node has work to do, and jumps
//! to the next timer when all nodes are idle. Several seconds of virtual time therefore pass in milliseconds of real
//! time, and the same seed gives the same run.
//!
//! Tokio's timers have millisecond resolution, but the events of a run have nanosecond timestamps. The host therefore
//! keeps its own *exact time*, which is the timestamp of the latest event. Tokio's clock can be up to one millisecond
//! ahead of the exact time.

mod gate;
mod heartbeat;
mod idleness;
mod output;

#[cfg(test)]
mod tests;

use std::cell::{Cell, OnceCell, RefCell};
use std::future::{Future, poll_fn};
use std::pin::Pin;
use std::rc::Rc;
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;

use anyhow::{Context as _, Result, bail};
use glomers::{Context, Disks, IntoNode, Link, Seams};
use tokio::runtime::{Builder, Runtime};
use tokio::sync::mpsc;
use tokio::task::LocalSet;
use tokio::time::Instant;

use super::{Event, Hang, Host, StderrLine};
use crate::tools::seed::Seed;
use crate::tools::stacks::{self, Dump};
use gate::{Gate, GatedFuture, MAX_POLLS_PER_INSTANT, SpinDetector};
use heartbeat::Heartbeat;
use idleness::IdleDetector;
use output::{Output, OutputKind, StdoutWriter};

/// The time that the nodes' wall clocks show when a run begins: 1 January 2024.
const EPOCH: Duration = Duration::from_secs(1_704_067_200);

/// The maximum number of lines that one node may write at one instant of virtual time.
const MAX_LINES_PER_INSTANT: u64 = 100_000;

/// The maximum number of input bytes that the host queues before it lets the nodes read them. The limit matters at the
/// start of a run, when all nodes receive their setup requests at the same instant. In a large cluster, queuing all of
/// these requests would use more memory than any later part of the run.
const MAX_UNREAD_BYTES: usize = 1 << 20;

/// The deadline to use when nothing is due. It is later than the end of any run.
const FAR_FUTURE: Duration = Duration::from_secs(365 * 86_400);

type Task = Pin<Box<dyn Future<Output = Result<()>>>>;

/// Creates nodes. The host calls the factory each time it starts or restarts a node.
///
/// Each node gets a `Link`, which carries its messages, and `Seams`, which supplies its wall clock, random seed and
/// log. It keeps its simulated disk across restarts.
#[derive(Clone)]
pub struct NodeFactory(Rc<dyn Fn(Link, Seams, Disks) -> Task>);

impl NodeFactory {
    /// Creates a factory that calls `make` to construct each node.
    pub fn new<M: IntoNode + 'static>(
        make: impl Fn(&Context) -> M + Clone + 'static,
    ) -> NodeFactory {
        NodeFactory(Rc::new(move |link, seams, disks| {
            Box::pin(glomers::serve(link, seams, disks.give_to(make.clone())))
        }))
    }
}

/// Runs nodes inside this process, in virtual time.
pub struct SimulatedHost {
    /// The nodes' tasks. Each node also has its own nested `LocalSet`. Pausing or killing a node therefore also stops
    /// any tasks that it has spawned. If the host used a `LocalRuntime` instead, those tasks would keep running.
    tasks: LocalSet,
    runtime: Runtime,
    idle_detector: Arc<IdleDetector>,
    /// Detects *spinning* nodes, which keep waking up without letting virtual time advance.
    spin_detector: Rc<SpinDetector>,
    /// Reports progress to a watchdog thread, which detects a node that never yields.
    heartbeat: Arc<Heartbeat>,
    /// The index of the first node that panicked, and a description of the panic.
    panic: Rc<OnceCell<(usize, String)>>,
    factory: NodeFactory,
    disks: Disks,
    seed: Seed,
    names: Vec<String>,
    nodes: Vec<Option<Node>>,
    clock_offsets_ms: Vec<Rc<Cell<i64>>>,
    /// The number of times that each node has been started. Each start creates a new **incarnation** of the node, with
    /// its own number and seed.
    start_counts: Vec<u64>,
    output_receiver: mpsc::UnboundedReceiver<Output>,
    output_sender: mpsc::UnboundedSender<Output>,
    /// The start of the run, on tokio's clock.
    origin: Instant,
    /// The exact time, measured from the start of the run.
    now: Duration,
    /// The number of lines that each node has written since the clock last advanced.
    lines_this_instant: Vec<u64>,
    /// The number of bytes queued for the nodes since they last ran.
    unread_bytes: usize,
    /// Whether to print the nodes' log lines.
    verbose: bool,
    /// The lines logged since the clock last advanced. Their timestamps come from tokio's clock, and have not been
    /// corrected yet.
    pending_log_lines: Rc<RefCell<Vec<StderrLine>>>,
    /// Earlier log lines, whose timestamps have been corrected to the exact time.
    log_lines: Vec<StderrLine>,
}

/// A running node.
struct Node {
    incarnation: u64,
    input_sender: mpsc::UnboundedSender<Vec<u8>>,
    /// The node's future is polled only while this gate is open.
    gate: Rc<Gate>,
}

impl SimulatedHost {
    /// Creates a host for the nodes with the given names.
    pub fn new(factory: NodeFactory, names: &[String], seed: Seed) -> Result<SimulatedHost> {
        let idle_detector = Arc::new(IdleDetector::default());
        let detector_for_callback = idle_detector.clone();
        let runtime = Builder::new_current_thread()
            .enable_time()
            .start_paused(true)
            .on_thread_park(move || detector_for_callback.record_idle())
            .build()
            .context("building the simulation's runtime")?;
        let origin = runtime.block_on(async { Instant::now() });
        let (output_sender, output_receiver) = mpsc::unbounded_channel();
        Ok(SimulatedHost {
            tasks: LocalSet::new(),
            runtime,
            idle_detector,
            spin_detector: Rc::default(),
            heartbeat: Heartbeat::register(seed, names),
            panic: Rc::default(),
            factory,
            disks: Disks::default(),
            seed: seed.derive("nodes"),
            names: names.to_vec(),
            nodes: names.iter().map(|_| None).collect(),
            clock_offsets_ms: names.iter().map(|_| Rc::default()).collect(),
            start_counts: vec![0; names.len()],
            output_receiver,
            output_sender,
            origin,
            now: Duration::ZERO,
            lines_this_instant: vec![0; names.len()],
            unread_bytes: 0,
            verbose: false,
            pending_log_lines: Rc::default(),
            log_lines: Vec::new(),
        })
    }

    /// Sets whether the nodes' log lines are printed.
    pub(crate) fn verbose(mut self, verbose: bool) -> SimulatedHost {
        self.verbose = verbose;
        self
    }

    /// Sets whether nodes report their internal state for display. The setting applies to every node that starts on
    /// this thread from now on.
    pub(crate) fn watch_states(self, watches_states: bool) -> SimulatedHost {
        glomers::watch_states(watches_states);
        self
    }

    /// Moves the pending log lines to `log_lines`. Tokio's clock can be slightly ahead, so each timestamp is capped at
    /// the exact time.
    fn finalize_log_timestamps(&mut self) {
        let now = self.now;
        let mut pending_log_lines = self.pending_log_lines.borrow_mut();
        self.log_lines
            .extend(pending_log_lines.drain(..).map(|line| StderrLine {
                at: line.at.min(now),
                ..line
            }));
    }

    /// Runs the future `script` alongside the nodes, in the same virtual time. For example, the script may inject
    /// faults.
    pub(crate) fn spawn(&self, script: impl Future<Output = ()> + 'static) {
        self.tasks.spawn_local(script);
    }

    /// Runs the tasks until all are idle, and then returns `None`. If `stop_at_output` is set and a node produces
    /// output, returns that output immediately instead.
    fn run_tasks(&mut self, stop_at_output: bool) -> Result<Option<Output>> {
        self.unread_bytes = 0;
        self.idle_detector.arm(None);
        self.runtime.block_on(self.tasks.run_until(poll_fn(|cx| {
            if stop_at_output && let Poll::Ready(output) = self.output_receiver.poll_recv(cx) {
                return Poll::Ready(Ok(output));
            }
            if let Some(node) = self.spin_detector.spinning_node() {
                let report = format!(
                    "node {} spins: it was scheduled {MAX_POLLS_PER_INSTANT} times without letting time pass",
                    self.names[node]
                );
                return Poll::Ready(Err(Hang { node, report }.into()));
            }
            if self.idle_detector.was_idle() {
                return Poll::Ready(Ok(None));
            }
            self.idle_detector.arm(Some(cx.waker().clone()));
            Poll::Pending
        })))
    }

    /// Advances time until a node produces output, and returns that output. Returns `None` if the deadline `until`
    /// comes first.
    fn advance_time(&mut self, until: Option<Duration>) -> Option<Output> {
        let deadline = self.origin + until.unwrap_or(FAR_FUTURE);
        self.runtime.block_on(self.tasks.run_until(async {
            tokio::select! {
                biased;
                output = self.output_receiver.recv() => output,
                () = tokio::time::sleep_until(deadline) => None,
            }
        }))
    }

    /// Returns the simulated wall clock, the random seed and the log for one incarnation of a node.
    #[expect(
        clippy::print_stderr,
        reason = "Rust's test runner captures the output"
    )]
    fn seams(&self, node: usize, incarnation: u64) -> Seams {
        let origin = self.origin;
        let clock_offset_ms = self.clock_offsets_ms[node].clone();
        let name = self.names[node].clone();
        let verbose = self.verbose;
        let pending_log_lines = self.pending_log_lines.clone();
        Seams {
            wall_clock: Rc::new(move || {
                let true_time = EPOCH + origin.elapsed();
                let offset_ms = clock_offset_ms.get();
                let offset = Duration::from_millis(offset_ms.unsigned_abs());
                if offset_ms < 0 {
                    true_time.saturating_sub(offset)
                } else {
                    true_time + offset
                }
            }),
            seed: self.seed.derive(&incarnation.to_string()).0,
            log: Rc::new(move |line| {
                pending_log_lines
                    .borrow_mut()
                    .extend(line.lines().map(|text| StderrLine {
                        node,
                        at: origin.elapsed(),
                        text: text.to_owned(),
                    }));
                if verbose {
                    eprintln!("{:>9.3} s  {name}: {line}", origin.elapsed().as_secs_f64());
                }
            }),
        }
    }

    fn tokio_now(&self) -> Duration {
        let _runtime_guard = self.runtime.enter();
        Instant::now() - self.origin
    }

    /// Runs the nodes until the next event or the deadline `until`.
    fn next_event(&mut self, until: Option<Duration>) -> Result<Event> {
        loop {
            let output = match self.run_tasks(true)? {
                Some(output) => output,
                None if until.is_some_and(|until| until <= self.tokio_now()) => {
                    self.now = self.now.max(until.unwrap_or_default());
                    return Ok(Event::TimeReached);
                }
                None => {
                    self.finalize_log_timestamps();
                    self.spin_detector.advance_instant();
                    let output = self.advance_time(until);
                    let now = self.tokio_now();
                    self.now = self.now.max(until.map_or(now, |until| now.min(until)));
                    self.lines_this_instant.fill(0);
                    match output {
                        Some(output) => output,
                        None if until.is_none() => {
                            bail!("the run cannot continue: all nodes wait, and no timer is set")
                        }
                        None => return Ok(Event::TimeReached),
                    }
                }
            };
            if let Some(event) = self.output_to_event(output)? {
                return Ok(event);
            }
        }
    }

    /// Converts a node's output to an event. Returns `None` if the incarnation that produced the output has been
    /// killed.
    fn output_to_event(&mut self, output: Output) -> Result<Option<Event>> {
        let Output {
            node,
            incarnation,
            kind,
        } = output;
        if self.nodes[node]
            .as_ref()
            .is_none_or(|running_node| running_node.incarnation != incarnation)
        {
            return Ok(None);
        }
        match kind {
            OutputKind::Line(line) => {
                self.lines_this_instant[node] += 1;
                if self.lines_this_instant[node] > MAX_LINES_PER_INSTANT {
                    bail!(
                        "node {} wrote {MAX_LINES_PER_INSTANT} lines without letting time pass",
                        self.names[node]
                    );
                }
                Ok(Some(Event::Line { node, line }))
            }
            OutputKind::Exited(error_message) => {
                let cause =
                    error_message.map_or_default(|error_message| format!(": {error_message}"));
                let report = format!(
                    "Node {} ended before the test was over{cause}",
                    self.names[node]
                );
                self.nodes[node] = None;
                Ok(Some(Event::Exited { node, report }))
            }
        }
    }
}

/// Breaks a reference cycle: the runtime owns the idle detector, and the detector may hold a waker that refers to the
/// runtime.
impl Drop for SimulatedHost {
    fn drop(&mut self) {
        self.idle_detector.arm(None);
    }
}

impl Host for SimulatedHost {
    fn now(&self) -> Duration {
        self.now
    }

    fn start(&mut self, node: usize) -> Result<()> {
        // Derive the incarnation number from the node's own start count. With a global counter, the number would depend
        // on the order in which nodes restart.
        let incarnation = node as u64 + self.start_counts[node] * self.names.len() as u64;
        self.start_counts[node] += 1;
        let (input_sender, inbound) = mpsc::unbounded_channel();
        let outbound = StdoutWriter {
            node,
            incarnation,
            sender: self.output_sender.clone(),
        };
        let link = Link {
            inbound,
            outbound: Box::new(outbound),
        };
        let seams = self.seams(node, incarnation);
        let node_future = (self.factory.0)(link, seams, self.disks.clone());
        // Give each node its own `LocalSet`, so that pausing or killing the node also stops its spawned tasks.
        let node_future = async move { LocalSet::new().run_until(node_future).await };
        let gate = Rc::new(Gate::default());
        let gated_future = GatedFuture {
            node,
            gate: gate.clone(),
            spin_detector: self.spin_detector.clone(),
            heartbeat: self.heartbeat.clone(),
            panic: self.panic.clone(),
            instant: 0,
            poll_count: 0,
            inner: Box::pin(node_future),
        };
        let output_sender = self.output_sender.clone();
        self.tasks.spawn_local(async move {
            let error_message = gated_future.await.err().map(|error| format!("{error:#}"));
            // Sending fails only if the run is over, so ignore the result.
            let _ = output_sender.send(Output {
                node,
                incarnation,
                kind: OutputKind::Exited(error_message),
            });
        });
        self.nodes[node] = Some(Node {
            incarnation,
            input_sender,
            gate,
        });
        Ok(())
    }

    fn deliver(&mut self, node: usize, line: Vec<u8>) {
        let Some(running_node) = &self.nodes[node] else {
            return;
        };
        self.unread_bytes += line.len();
        // Sending fails only if the node has just exited, so ignore the result.
        let _ = running_node.input_sender.send(line);
        if self.unread_bytes > MAX_UNREAD_BYTES {
            // Let the nodes read their input. This call fails only if a node spins. That error can be ignored here,
            // because the host detects the spinning node again before time advances.
            let _ = self.run_tasks(false);
        }
    }

    fn wait(&mut self, until: Option<Duration>) -> Result<Event> {
        let event = self.next_event(until);
        // A panic in a node's handler or task does not stop the runtime. The test must still fail, because the panic
        // may come from a failed assertion.
        match self.panic.get() {
            Some((node, panic)) => bail!("node {} {panic}", self.names[*node]),
            None => event,
        }
    }

    fn kill(&mut self, node: usize) -> Result<()> {
        let running_node = self.nodes[node]
            .take()
            .with_context(|| format!("{} is not running", self.names[node]))?;
        // Freeze the task, but do not drop it until the run is over. Dropping it now would run destructors, which could
        // save the node's in-memory state. A killed process gets no such chance.
        running_node.gate.close();
        Ok(())
    }

    fn pause(&mut self, node: usize) -> Result<()> {
        if let Some(running_node) = &self.nodes[node] {
            running_node.gate.close();
        }
        Ok(())
    }

    fn resume(&mut self, node: usize) -> Result<()> {
        if let Some(running_node) = &self.nodes[node] {
            running_node.gate.open();
        }
        Ok(())
    }

    fn set_clock_offset(&mut self, node: usize, offset_ms: i64) {
        self.clock_offsets_ms[node].set(offset_ms);
    }

    fn take_stderr(&mut self) -> Vec<StderrLine> {
        self.finalize_log_timestamps();
        std::mem::take(&mut self.log_lines)
    }

    fn dump_stacks(&mut self, nodes: &[usize]) -> Vec<(usize, Dump)> {
        let program = std::env::current_exe().unwrap_or_default();
        let dump_node = |&node: &usize| {
            self.nodes[node].as_ref()?.gate.open();
            self.deliver(node, glomers::LIST_TASKS.into());
            self.spin_detector.advance_instant();
            // A node that spins has usually answered by the time that it is stopped.
            let _ = self.run_tasks(false);
            let mut dump = Dump::new(stacks::Runtime::Glomers, program.clone());
            for line in self.take_stderr().iter().filter(|line| line.node == node) {
                dump.push(&[], format!("{}\n", line.text).as_bytes());
            }
            Some((node, dump))
        };
        nodes.iter().filter_map(dump_node).collect()
    }
}
