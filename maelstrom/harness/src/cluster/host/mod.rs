//! A [`Host`] runs the nodes of a cluster. Depending on the kind of host, the nodes are ordinary processes in real
//! time, in-process tasks in virtual time, or ptrace-supervised processes in virtual time. The last kind is in the crate
//! `eddy-supervised-host`.
//!
//! A host starts nodes, delivers their input, and returns their output. It also provides the clock, and all waiting
//! goes through [`Host::wait`]. The rest of the harness (the event loop, the network, the workloads and the nemesis)
//! therefore works the same way with every host.

mod build_tool;
mod crash_point;
#[cfg(unix)]
mod data_directories;
mod file_name;
mod hang;
pub(crate) mod long_line;
mod message_limit;
#[cfg(unix)]
mod output;
#[cfg(unix)]
mod process;
#[cfg(unix)]
mod scratch;
mod simulated;
mod timer_scale;

use std::io;
use std::task::Poll;
use std::time::Duration;

use anyhow::Result;

use crate::tools::stacks::{Dump, Exception};
pub use build_tool::BuildTool;
pub use crash_point::CrashPoint;
#[cfg(unix)]
pub use data_directories::DataDirectories;
pub use file_name::file_names;
pub use hang::Hang;
pub use message_limit::TooManyMessages;
#[cfg(unix)]
pub use output::Outputs;
#[cfg(unix)]
pub(crate) use output::{crash_cause_from_log, stack_traces_in_log};
#[cfg(unix)]
pub use process::{
    Build, CancelReason, Cancellation, Debuggers, Snapshot, StackRequest, Target, file_stamp,
    use_python_hook, write_python_hook,
};
#[cfg(unix)]
pub use process::{
    Command, Interrupts, ProcessHost, SHELL_HINT, Waker, go_arch, is_executable, node_command,
    on_path, raise_file_limit, spawn,
};
#[cfg(unix)]
pub use scratch::scratch_directory;
pub use simulated::{NodeFactory, SimulatedHost};
pub use timer_scale::TimerScale;

/// An event that a host reports to the event loop.
#[derive(Debug)]
pub enum Event {
    /// A node wrote a line to stdout.
    Line {
        /// The node's index.
        node: usize,
        /// The line, without its line break.
        line: String,
    },
    /// A node exited on its own.
    Exited {
        /// The node's index.
        node: usize,
        /// A description of how the node exited, including its last output.
        report: String,
    },
    /// The host asks the event loop to kill and restart a node. This is how crashes are injected during an exhaustive
    /// search, a kind of test that tries every order of events.
    Crash {
        /// The node's index.
        node: usize,
    },
    /// [`Host::wait`] reached its deadline.
    TimeReached,
    /// [`Host::wait`] returned early. Another thread woke the host, a node wrote new lines to stderr, or a node
    /// reached its crash point.
    Woken,
}

/// The error that is returned when a run is canceled, for example by Ctrl-C.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Interrupted;

impl std::fmt::Display for Interrupted {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("interrupted")
    }
}

impl std::error::Error for Interrupted {}

/// Returns whether an error means that the machine has run out of files, space, memory or processes.
pub(crate) fn lacks_resources(error: &anyhow::Error) -> bool {
    use io::ErrorKind::{OutOfMemory, QuotaExceeded, StorageFull, WouldBlock};
    /// `ENFILE` and `EMFILE`, which have these numbers on Linux and macOS, and no stable `ErrorKind`.
    const OUT_OF_FILES: [Option<i32>; 2] = [Some(23), Some(24)];
    let mut causes = error
        .chain()
        .filter_map(|cause| cause.downcast_ref::<io::Error>());
    causes.any(|cause| {
        matches!(
            cause.kind(),
            OutOfMemory | QuotaExceeded | StorageFull | WouldBlock
        ) || OUT_OF_FILES.contains(&cause.raw_os_error())
    })
}

/// The recent output of a running node. If the node fails to reply, the error message quotes this output.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RecentOutput {
    /// The last complete lines of stdout, oldest first.
    pub(crate) stdout: Vec<String>,
    /// The unfinished last line of stdout, which is the text after the last line break.
    pub(crate) unfinished: String,
    /// The last lines of stderr, oldest first.
    pub(crate) stderr: Vec<String>,
}

/// A line that a node wrote to stderr.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StderrLine {
    /// The node's index.
    pub node: usize,
    /// The line's timestamp, according to the host's clock.
    pub at: Duration,
    /// The line, without its line break.
    pub text: String,
}

/// An environment that runs nodes.
pub trait Host {
    /// Returns the time since the host was created.
    fn now(&self) -> Duration;

    /// Starts a node. The node must not already be running.
    ///
    /// # Errors
    ///
    /// Returns an error if the node's program cannot be run.
    fn start(&mut self, node: usize) -> Result<()>;

    /// Sends a line to a node's stdin. This method never blocks, because lines are buffered until the node reads them.
    fn deliver(&mut self, node: usize, line: Vec<u8>);

    /// Waits for the next event or for the deadline `until`, whichever comes first. `None` means no deadline.
    ///
    /// # Errors
    ///
    /// Returns an error if the run was interrupted, or if an in-process node panics. Also returns an error if an
    /// in-process node keeps running and never lets virtual time advance.
    fn wait(&mut self, until: Option<Duration>) -> Result<Event>;

    /// Polls for the next event. This is the non-blocking version of [`wait`](Host::wait). It exists for hosts whose
    /// nodes cannot run until the calling thread yields. Other hosts never return `Pending`.
    ///
    /// After a `Pending` result, the run is suspended until the next poll. The host does not call a waker, so the
    /// caller decides when to poll again.
    fn poll_wait(&mut self, until: Option<Duration>) -> Poll<Result<Event>> {
        Poll::Ready(self.wait(until))
    }

    /// Kills a node. The node loses its in-memory state.
    ///
    /// # Errors
    ///
    /// Returns an error if the node is not running.
    fn kill(&mut self, node: usize) -> Result<()>;

    /// Pauses a node until it is resumed.
    ///
    /// # Errors
    ///
    /// Returns an error if the node is not running.
    fn pause(&mut self, node: usize) -> Result<()>;

    /// Resumes a paused node.
    ///
    /// # Errors
    ///
    /// Returns an error if the node is not running.
    fn resume(&mut self, node: usize) -> Result<()>;

    /// Returns whether the host has seen a node's current process change its data directory.
    fn has_changed_files(&self, _node: usize) -> bool {
        false
    }

    /// Makes a node's current process halt at `point`, so that it can be killed there. `None` lets it continue. Hosts
    /// that cannot see changes to files ignore this call.
    fn set_crash_point(&mut self, _node: usize, _point: Option<CrashPoint>) {}

    /// If a node has halted at its crash point, returns what it was about to do, such as `write to log`.
    fn halted_before(&self, _node: usize) -> Option<String> {
        None
    }

    /// Returns `true` if the host runs in real time, and `false` if it runs in virtual time. Virtual time skips ahead
    /// whenever all nodes are idle.
    fn is_real_time(&self) -> bool {
        false
    }

    /// Returns whether the harness must choose when each node starts, because all would otherwise start at the same
    /// instant.
    fn needs_start_times(&self) -> bool {
        !self.is_real_time()
    }

    /// Returns whether an error of this host means that it cannot run the nodes, rather than that they failed.
    fn is_own_limit(&self, _error: &anyhow::Error) -> bool {
        false
    }

    /// If the nodes have tried to use a disk of the host's that is now full, says so in a sentence.
    fn full_disk(&self) -> Option<String> {
        None
    }

    /// Returns the build tool that shares its stdout with the nodes, if any.
    fn build_tool(&self) -> Option<BuildTool> {
        None
    }

    /// Returns whether a node was started from a copy of its program, which lacks the files beside the original.
    fn has_started_copy(&self) -> bool {
        false
    }

    /// Sets the pace, which is the speed of the host's clock relative to real time. A pace of 0 stops the clock. Hosts
    /// with a fixed pace ignore this call.
    fn set_pace(&mut self, _pace: f64) {}

    /// Clears a pending interrupt (Ctrl-C or SIGTERM), so that the run continues until the next interrupt.
    fn continue_after_interrupt(&mut self) {}

    /// Offsets a node's wall clock by `offset_ms` milliseconds. Hosts that cannot change clocks ignore this call.
    fn set_clock_offset(&mut self, _node: usize, _offset_ms: i64) {}

    /// Returns a node's recent output. The result is empty if the host does not keep output.
    fn recent_output(&self, _node: usize) -> RecentOutput {
        RecentOutput::default()
    }

    /// Returns the lines that nodes wrote to stderr since the last call, oldest first.
    fn take_stderr(&mut self) -> Vec<StderrLine> {
        Vec::new()
    }

    /// Returns `(count, summary)` for the stack traces that a node wrote to stderr, or `None` if it wrote none. The
    /// summary describes the first trace in one line.
    fn stack_traces(&self, _node: usize) -> Option<(u64, String)> {
        None
    }

    /// Returns the last exception that a node has logged since it started.
    fn latest_exception(&self, _node: usize) -> Option<Exception> {
        None
    }

    /// Returns the number of stderr bytes that were omitted from a node's log because of the log's size limit.
    fn unlogged_bytes(&self, _node: usize) -> u64 {
        0
    }

    /// Keeps the nodes as they are after a run, and leaves the machine to the checkers. Only
    /// [`dump_stacks`](Host::dump_stacks) may follow.
    fn suspend(&mut self) {}

    /// Asks the runtimes of the nodes for their stacks, which may end the nodes. Returns the dumps in the order of
    /// `nodes`, without the nodes that are down. The dumps are not logged.
    fn dump_stacks(&mut self, _nodes: &[usize]) -> Vec<(usize, Dump)> {
        Vec::new()
    }
}
