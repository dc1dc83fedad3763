//! A node process that runs in virtual time. A *supervisor* controls the process's clock, and decides when the process
//! may run.

use std::path::Path;
use std::time::Duration;

use eddy_supervisor::{Error, Guest};
use glomers::stable_hash_with;
use rustix::process::Pid;

use eddy_harness::cluster::host::{Build, StackRequest, Target, TimerScale};
use eddy_harness::seed::Seed;
use eddy_harness::tools::stacks::Dump;

/// The longest delay between the arrival of a message and its delivery to the node, in microseconds. It approximates
/// the pipe and scheduler delays of a real run.
///
/// Without this delay, a client operation would take no time at all on a zero-latency network. No two operations would
/// ever overlap. Also, two nodes that keep answering each other would stop virtual time from advancing.
///
/// A much larger delay would distort latency metrics, such as the time that a broadcast takes to reach all nodes.
const MAX_WAKE_DELAY_US: u64 = 400;

/// The longest delay before a node starts, in nanoseconds. The delay mimics real processes, which start a few
/// milliseconds apart.
///
/// Many programs use the current time as their random seed. Without this delay, all nodes would generate the same IDs
/// and election timeouts. A much larger delay would lengthen the downtime of a restarted node.
const MAX_START_DELAY_NS: u64 = 10_000_000;

/// The virtual time that a process gets for its stack dump. A program that handles the signal itself runs that long.
const DUMP_TIMEOUT: Duration = Duration::from_secs(1);

/// Returns the time at which a process that is spawned at `now` begins to run.
pub(super) fn start_time(seed: Seed, now: Duration, scale: TimerScale) -> Duration {
    now + scale.to_node_time(Duration::from_nanos(
        seed.derive("start").0 % MAX_START_DELAY_NS,
    ))
}

/// A running node. Dropping it kills the process.
pub(super) struct Process {
    /// The supervisor's handle to the node's program, including its threads and child processes.
    pub(super) guest: Guest,
    pub(super) is_paused: bool,
    /// Whether the process has used up its CPU time, and was stopped.
    pub(super) is_spinning: bool,
    seed: Seed,
    start_time: Duration,
    /// The input lines that have not been written to stdin yet.
    pending_input: Vec<u8>,
    /// The time at which all of `pending_input` will be written to stdin, or `None` if there is no pending input.
    input_due_at: Option<Duration>,
}

impl Process {
    pub(super) fn new(guest: Guest, seed: Seed, start_time: Duration) -> Process {
        Process {
            guest,
            is_paused: false,
            is_spinning: false,
            seed,
            start_time,
            pending_input: Vec::new(),
            input_due_at: None,
        }
    }

    /// Queues an input line that arrived at `now`.
    pub(super) fn write_line(&mut self, line: &[u8], now: Duration, scale: TimerScale) {
        self.pending_input.extend_from_slice(line);
        self.pending_input.push(b'\n');
        // Derive the delivery delay from a hash of the current time, instead of using a random number generator.
        // Removing one message from a run then leaves the delays of later messages unchanged. This helps the shrinker,
        // which minimizes a failing run by removing parts of it.
        self.input_due_at.get_or_insert_with(|| {
            let hash = stable_hash_with(
                self.seed.0,
                &scale.to_test_time(now).as_nanos().to_le_bytes(),
            );
            now + scale.to_node_time(Duration::from_micros(1 + hash % MAX_WAKE_DELAY_US))
        });
    }

    /// Returns the number of input bytes that the node has not read yet.
    pub(super) fn unread_bytes(&self) -> usize {
        self.pending_input.len() + self.guest.unread_stdin()
    }

    /// Returns the time at which the process should run next, which may be in the past. Returns `None` if the process
    /// is paused or has halted. Also returns `None` if no wakeup is scheduled and no input is pending.
    pub(super) fn next_wake(&self) -> Option<Duration> {
        if self.is_paused || self.guest.halted_before().is_some() {
            return None;
        }
        let wake_times = self.guest.next_wake().into_iter().chain(self.input_due_at);
        wake_times.min().map(|wake| wake.max(self.start_time))
    }

    /// Returns the process of this node that can be asked for its stacks.
    pub(super) fn target(&self, build: &Build) -> Option<Target> {
        let ids = self
            .guest
            .process_ids()
            .into_iter()
            .filter_map(Pid::from_raw);
        Target::find(&Vec::from_iter(ids), build)
    }

    /// Asks the target's runtime for its stacks, and runs the node until it has answered. The dump is empty if the
    /// runtime cannot answer. `program` is the file that started the node.
    pub(super) fn dump_stacks(&mut self, target: &Target, program: &Path, now: Duration) -> Dump {
        let guest = &mut self.guest;
        let (request, mut dump) = target.prepare(program);
        if self.is_spinning && !target.answers_while_spinning() {
            return dump;
        }
        match request {
            Some(StackRequest::Signal(pid, signal)) => {
                guest.signal(pid.as_raw_nonzero().get(), signal.as_raw());
            }
            Some(StackRequest::Line(line)) => guest.write_stdin(format!("{line}\n").as_bytes()),
            None => return dump,
        }
        // After an endless loop, the guest's clock is ahead.
        let now = guest.next_wake().map_or(now, |wake| wake.max(now));
        while let Some(wake) = guest.next_wake().filter(|wake| *wake <= now + DUMP_TIMEOUT)
            && !dump.is_over()
        {
            // After an error, the guest has no next wake time.
            let _ = guest.run(wake.max(now));
            dump.push(&guest.take_stdout(), &guest.take_stderr());
        }
        if guest.process_ids().is_empty() {
            dump.end();
        }
        dump
    }

    /// Runs the process until all its threads are blocked.
    pub(super) fn run(&mut self, now: Duration) -> Result<(), Error> {
        if self.input_due_at.take_if(|due| *due <= now).is_some() {
            self.guest.write_stdin(&self.pending_input);
            self.pending_input.clear();
        }
        let result = self.guest.run(now);
        self.is_spinning = matches!(result, Err(Error::Spin { .. } | Error::Busy { .. }));
        result
    }
}
