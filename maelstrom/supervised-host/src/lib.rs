//! Runs nodes as real processes in virtual time.
//!
//! The `eddy-supervisor` crate runs one thread of one process at a time, and reports when each process will next wake
//! up. A supervised process is called a *guest*. `SupervisedHost` advances the clock to the earliest wakeup time, and
//! runs the process that is due. Nothing runs in parallel or depends on real time, so the seed determines the whole
//! run.
//!
//! To let requests overlap as they do in real time, a node sees each message up to 0.4 ms after it arrives. Each node
//! starts up to 10 ms late, so nodes that seed their random numbers with the clock get different ones. A node that
//! writes 500,000 lines in one virtual second ends the run.

#![deny(clippy::print_stderr)]

mod container;
mod environment;
mod process;
mod refusal;
mod warm_up;

use std::collections::VecDeque;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result, bail};
use eddy_supervisor::{Error, Guest};

use eddy_harness::cluster::host::{
    Build, BuildTool, Cancellation, Command, CrashPoint, Debuggers, Event, Hang, Host, Interrupts,
    Outputs, RecentOutput, SHELL_HINT, StderrLine, TimerScale, TooManyMessages, file_names,
    raise_file_limit,
};
use eddy_harness::net::parse_line;
use eddy_harness::seed::Seed;
use eddy_harness::tools::limits::BACKLOG_BYTES;
use eddy_harness::tools::stacks::{Dump, Exception, Obstacle};
use eddy_harness::tools::text::cut_off;
use environment::{Sandbox, data_directory, replayable_command};
use process::{Process, start_time};
use warm_up::warm_up;

pub use refusal::CannotSimulate;

/// The maximum number of lines that a node may write to stdout in one virtual second. Computation takes no virtual
/// time, so without this limit a node could flood the network forever. In a cluster of up to 25 nodes, valid messages
/// exhaust the budget of a storm first, which gives the better explanation.
const MAX_LINES_PER_SECOND: u64 = 500_000;

/// The virtual time between flushes of the nodes' logs. If Eddy is killed, the logs lack at most this period. A shorter
/// interval costs more system calls.
const LOG_FLUSH_INTERVAL: Duration = Duration::from_millis(100);

/// Runs one process for each node, in virtual time. The thread that creates this host is pinned to one core until the
/// host is dropped.
pub struct SupervisedHost {
    build: Build,
    seed: Seed,
    now: Duration,
    nodes: Vec<Node>,
    events: VecDeque<Event>,
    /// This is set when a message pushes the total unread input of all nodes over [`BACKLOG_BYTES`]. It holds the index
    /// of the message's receiver. The next call to `wait` then aborts the run.
    overloaded_node: Option<usize>,
    /// The total number of lines that the nodes have written to stdout.
    message_count: u64,
    /// The run aborts when `message_count` exceeds this limit.
    message_limit: Option<u64>,
    timer_scale: TimerScale,
    outputs: Outputs,
    next_log_flush: Duration,
    cancellation: Cancellation,
    /// Makes a signal cancel the run instead of terminating this process.
    _interrupts: Interrupts,
    /// This field is declared last so that it is dropped last. The processes are then killed before the sandbox removes
    /// their temporary files.
    sandbox: Sandbox,
}

struct Node {
    name: String,
    /// The node's name, escaped for use in paths. The node's data directory has this name.
    file_name: String,
    process: Option<Process>,
    /// The number of times that the node has been started. This count gives each start a different seed.
    start_count: u64,
    /// The skew of the node's wall clock. The skew persists across restarts.
    clock_offset_ms: i64,
    /// The virtual second in which the node last wrote to stdout.
    current_second: u64,
    /// The number of lines that the node wrote during `current_second`.
    lines_in_second: u64,
}

impl SupervisedHost {
    /// Checks that this machine supports running programs in virtual time.
    ///
    /// # Errors
    ///
    /// Returns an error if this machine lacks that support. The error explains the cause and shows how to run the
    /// simulation in a container instead.
    pub fn check_available() -> Result<(), CannotSimulate> {
        eddy_supervisor::probe().map_err(|error| CannotSimulate::for_machine(&error))
    }

    /// Creates a host for the nodes with the given names. See [`ProcessHost::new`](eddy_harness::cluster::host::ProcessHost::new) for the
    /// paths of the log files and data directories. If `log_dir` is `None`, there are no log files, and the data
    /// directories are temporary.
    ///
    /// The first time that this function sees a given `command`, it also starts the program without sending it any
    /// messages. This warm-up lets the program fill its caches, such as a build cache, so that the first run does not
    /// differ from its replays.
    ///
    /// # Errors
    ///
    /// Returns an error if this machine cannot simulate programs, the files cannot be created, or the user has
    /// interrupted the run.
    pub fn new(
        build: Build,
        cancellation: Cancellation,
        names: &[String],
        log_dir: Option<&Path>,
        seed: Seed,
    ) -> Result<SupervisedHost> {
        let file_names = file_names(names);
        let interrupts = Interrupts::watch()?;
        if let Some(first_file_name) = file_names.first() {
            warm_up(&build, first_file_name, &cancellation)?;
        }
        let data_dir = log_dir.map(|log_dir| log_dir.with_file_name("node-data"));
        let new_node = |(name, file_name): (&String, &String)| Node {
            name: name.clone(),
            file_name: file_name.clone(),
            process: None,
            start_count: 0,
            clock_offset_ms: 0,
            current_second: 0,
            lines_in_second: 0,
        };
        // Several runs may execute in parallel, up to one per core. Raise the limit on open files so that it suffices
        // for the nodes of all those runs.
        let cores = std::thread::available_parallelism().map_or(1, usize::from);
        raise_file_limit(names.len() * cores);
        let mut outputs = Outputs::create(names, log_dir)?;
        outputs.buffers_logs = true;
        Ok(SupervisedHost {
            build,
            seed: seed.derive("nodes"),
            now: Duration::ZERO,
            nodes: names.iter().zip(&file_names).map(new_node).collect(),
            events: VecDeque::new(),
            overloaded_node: None,
            message_count: 0,
            message_limit: None,
            timer_scale: TimerScale::ONE,
            outputs,
            next_log_flush: Duration::ZERO,
            _interrupts: interrupts,
            sandbox: Sandbox::new(data_dir.as_deref(), &file_names, &cancellation)?,
            cancellation,
        })
    }

    /// Sets whether the nodes' stderr is copied to this process's stderr.
    pub fn echo_stderr(mut self, echo_stderr: bool) -> SupervisedHost {
        self.outputs.echoes_stderr = echo_stderr;
        self
    }

    /// Declares that the caller scales this host's time. The delays of starts and deliveries stand
    /// for the machine, so they keep their length in the test's time.
    pub fn scaled_by(mut self, timer_scale: TimerScale) -> SupervisedHost {
        self.timer_scale = timer_scale;
        self
    }

    /// Limits the total number of messages that the nodes may send. The run aborts if they exceed `limit`.
    pub fn limit_messages(mut self, limit: Option<u64>) -> SupervisedHost {
        self.message_limit = limit;
        self
    }

    /// Sets whether a node's threads and goroutines may be preempted, for example around lock operations and writes to
    /// stdout. Preemption makes the node's message handlers overlap. The seed determines which preemptions occur.
    pub fn preempt(self, preempt: bool) -> SupervisedHost {
        self.sandbox.supervisor.set_preemption(preempt);
        self
    }

    /// Returns the earliest wakeup time of any node, with that node's index.
    fn earliest_wakeup(&self) -> Option<(Duration, usize)> {
        let wakeup_of = |(index, node): (usize, &Node)| {
            Some((node.process.as_ref()?.next_wake()?.max(self.now), index))
        };
        self.nodes.iter().enumerate().filter_map(wakeup_of).min()
    }

    /// Runs a node until it blocks, and turns its output into events.
    fn run_node(&mut self, index: usize) -> Result<()> {
        let now = self.now;
        let node = &mut self.nodes[index];
        let process = node.process.as_mut().expect("only a running node is due");
        let run_result = process.run(now);
        let is_spinning = process.is_spinning;
        let guest = &mut process.guest;
        self.outputs.push_stderr(index, &guest.take_stderr(), now)?;
        let mut lines = self.outputs.push_stdout(index, &guest.take_stdout())?;
        if run_result.is_err() {
            // A cancellation stops a computing node in the same way as an endless loop.
            self.cancellation.check()?;
        }
        match run_result {
            Ok(()) => {}
            Err(error) if is_spinning => bail!(Hang {
                node: index,
                report: format!("Node {} is in an endless loop: {error}.", node.name),
            }),
            Err(Error::System { source, .. }) if is_out_of_files(&source) => bail!(source),
            Err(error) => {
                bail!(CannotSimulate::for_node(&node.name, error).behind(self.build.tool))
            }
        }
        let exit_event = guest.exit_status().map(|status| {
            lines.extend(self.outputs.end_stdout(index));
            self.outputs.end_stderr(index, now);
            let hint = exit_hint(&self.build.command, guest);
            Event::Exited {
                node: index,
                report: self.outputs.exit_report(index, status, hint.as_deref()),
            }
        });
        let halt_event = guest.halted_before().map(|_| Event::Woken);
        if exit_event.is_some() {
            node.process = None;
        }
        node.count_lines(&lines, now)?;
        self.message_count += lines.len() as u64;
        if let Some(limit) = self
            .message_limit
            .filter(|limit| self.message_count > *limit)
        {
            return Err(TooManyMessages { limit, at: now }.into());
        }
        let line_event = |line| Event::Line { node: index, line };
        self.events.extend(
            lines
                .into_iter()
                .map(line_event)
                .chain(exit_event.or(halt_event)),
        );
        Ok(())
    }

    fn running_process(&mut self, node: usize) -> Result<&mut Process> {
        let Node { name, process, .. } = &mut self.nodes[node];
        process
            .as_mut()
            .with_context(|| format!("{name} is not running"))
    }
}

/// Returns a hint about why a node exited, if there is one. The hint is shown together with the node's output.
fn exit_hint(command: &Command, guest: &Guest) -> Option<String> {
    let refused_calls = guest.refused_calls();
    if refused_calls.is_empty() {
        return command.lacks_shebang().then(|| SHELL_HINT.to_owned());
    }
    Some(format!(
        "The simulator refused these system calls: {}. If the node needs them, run the test in real time.",
        refused_calls.join(", ")
    ))
}

impl Node {
    /// Adds `lines.len()` to the node's line count for the current second. Returns an error if the count exceeds
    /// `MAX_LINES_PER_SECOND`.
    fn count_lines(&mut self, lines: &[String], now: Duration) -> Result<()> {
        if now.as_secs() != self.current_second {
            self.current_second = now.as_secs();
            self.lines_in_second = 0;
        }
        self.lines_in_second += lines.len() as u64;
        if self.lines_in_second <= MAX_LINES_PER_SECOND {
            return Ok(());
        }
        // If the lines are not valid messages, report a bug in the node, because the node would fail in real time too.
        // Otherwise, report that the node cannot be simulated.
        if let Some(line) = lines.first()
            && let Err(parse_error) = parse_line(line)
        {
            let truncated_line = cut_off(line, 200);
            bail!(
                "Node {} floods stdout with lines that are not messages: {parse_error}. One of them is:\n  {}",
                self.name,
                truncated_line
            );
        }
        let cause = format!(
            "it wrote more than {MAX_LINES_PER_SECOND} messages in one virtual second. It may send in a loop, or \
             forward messages that it has already seen"
        );
        Err(CannotSimulate::for_node(&self.name, cause).into())
    }
}

/// Returns whether this process has reached its limit on open files, which is not the node's fault.
fn is_out_of_files(error: &std::io::Error) -> bool {
    rustix::io::Errno::from_io_error(error) == Some(rustix::io::Errno::MFILE)
}

impl Host for SupervisedHost {
    fn now(&self) -> Duration {
        self.now
    }

    fn has_started_copy(&self) -> bool {
        self.build.has_started_copy
    }

    fn build_tool(&self) -> Option<BuildTool> {
        self.build.tool
    }

    fn full_disk(&self) -> Option<String> {
        self.sandbox.directories.full_disk()
    }

    fn is_own_limit(&self, error: &anyhow::Error) -> bool {
        error.is::<CannotSimulate>()
    }

    fn start(&mut self, node: usize) -> Result<()> {
        // A large cluster takes a while to start.
        self.cancellation.check()?;
        let seed = self
            .seed
            .derive(&format!("{node}, start {}", self.nodes[node].start_count));
        self.outputs.reset_node(node);
        let node = &mut self.nodes[node];
        assert!(node.process.is_none(), "{} is already running", node.name);
        node.start_count += 1;
        let start_time = start_time(seed, self.now, self.timer_scale);
        let mut guest = self.build.start(|command| {
            let node_command = replayable_command(command, &node.file_name);
            let spawn_result = self
                .sandbox
                .supervisor
                .start(node_command, seed.0, start_time);
            spawn_result.map_err(|error| match error {
                Error::Spawn(error) => command.explain_spawn_error(error),
                Error::System { source, .. } if is_out_of_files(&source) => source.into(),
                Error::Unavailable(_) => CannotSimulate::for_machine(&error).into(),
                error => CannotSimulate::for_node(&node.name, error).into(),
            })
        })?;
        guest.set_clock_offset(node.clock_offset_ms);
        guest.watch_directory(data_directory(&node.file_name));
        node.process = Some(Process::new(guest, seed, start_time));
        Ok(())
    }

    fn deliver(&mut self, node: usize, line: Vec<u8>) {
        let Some(process) = &mut self.nodes[node].process else {
            return;
        };
        process.write_line(&line, self.now, self.timer_scale);
        // The limit applies to the total unread input of all nodes, but summing over all nodes is expensive. If the
        // total exceeds the limit, some node must have more than `limit / node count`. So compute the sum only if this
        // node has that much.
        if BACKLOG_BYTES.is_exceeded_by(process.unread_bytes() * self.nodes.len()) {
            let processes = self.nodes.iter().filter_map(|node| node.process.as_ref());
            if BACKLOG_BYTES.is_exceeded_by(processes.map(Process::unread_bytes).sum()) {
                self.overloaded_node = Some(node);
            }
        }
    }

    fn wait(&mut self, until: Option<Duration>) -> Result<Event> {
        if let Some(node) = self.overloaded_node {
            bail!(
                "The nodes left more than the limit of {BACKLOG_BYTES} of messages unread: does {} read its stdin?",
                self.nodes[node].name
            );
        }
        let until = until.map(|until| until.max(self.now));
        loop {
            if let Some(event) = self.events.pop_front() {
                return Ok(event);
            }
            self.cancellation.check()?;
            if self.now >= self.next_log_flush {
                self.outputs.flush_logs();
                self.next_log_flush = self.now + LOG_FLUSH_INTERVAL;
            }
            let due = self
                .earliest_wakeup()
                .filter(|(at, _)| until.is_none_or(|until| *at <= until));
            match (due, until) {
                (Some((at, node)), _) => {
                    self.now = at;
                    self.run_node(node)?;
                }
                (None, Some(until)) => {
                    self.now = until;
                    return Ok(Event::TimeReached);
                }
                (None, None) => {
                    bail!("the run cannot continue: all nodes wait, and no timer is set")
                }
            }
        }
    }

    fn kill(&mut self, node: usize) -> Result<()> {
        // Return an error if the node is not running.
        self.running_process(node)?;
        // Dropping the process kills it.
        self.nodes[node].process = None;
        self.outputs.end_stderr(node, self.now);
        Ok(())
    }

    fn pause(&mut self, node: usize) -> Result<()> {
        self.running_process(node)?.is_paused = true;
        Ok(())
    }

    fn resume(&mut self, node: usize) -> Result<()> {
        self.running_process(node)?.is_paused = false;
        Ok(())
    }

    fn has_changed_files(&self, node: usize) -> bool {
        self.nodes[node]
            .process
            .as_ref()
            .is_some_and(|process| process.guest.has_changed_directory())
    }

    fn set_crash_point(&mut self, node: usize, point: Option<CrashPoint>) {
        let Some(process) = &mut self.nodes[node].process else {
            return;
        };
        match point {
            Some(point) => process
                .guest
                .halt_after(point.rearrangements, point.changes),
            None => process.guest.cancel_halt(),
        }
    }

    fn halted_before(&self, node: usize) -> Option<String> {
        let process = self.nodes[node].process.as_ref()?;
        process.guest.halted_before().map(str::to_owned)
    }

    fn set_clock_offset(&mut self, node: usize, offset_ms: i64) {
        let node = &mut self.nodes[node];
        node.clock_offset_ms = offset_ms;
        if let Some(process) = &mut node.process {
            process.guest.set_clock_offset(offset_ms);
        }
    }

    fn recent_output(&self, node: usize) -> RecentOutput {
        self.outputs.recent_output(node)
    }

    fn take_stderr(&mut self) -> Vec<StderrLine> {
        self.outputs.take_stderr()
    }

    fn stack_traces(&self, node: usize) -> Option<(u64, String)> {
        self.outputs.stack_traces(node)
    }

    fn latest_exception(&self, node: usize) -> Option<Exception> {
        self.outputs.latest_exception(node)
    }

    fn unlogged_bytes(&self, node: usize) -> u64 {
        self.outputs.unlogged_bytes(node)
    }

    fn suspend(&mut self) {
        self.outputs.flush_logs();
        self.sandbox.supervisor.unpin();
    }

    fn dump_stacks(&mut self, nodes: &[usize]) -> Vec<(usize, Dump)> {
        let mut dumps = Vec::new();
        let mut debuggers = Debuggers::default();
        for &node in nodes
            .iter()
            .take_while(|_| self.cancellation.check().is_ok())
        {
            let Some(process) = &mut self.nodes[node].process else {
                continue;
            };
            let Some(target) = process.target(&self.build) else {
                dumps.push((node, Dump::prevented_by(Obstacle::UnknownRuntime)));
                continue;
            };
            let dump = process.dump_stacks(&target, &self.build.command.program, self.now);
            if target.needs_debugger(&dump) {
                debuggers.attach(node, &target, |pid| {
                    process.guest.release(pid.as_raw_nonzero().get())
                });
            }
            dumps.push((node, dump));
        }
        debuggers.finish(dumps, &self.cancellation)
    }
}
