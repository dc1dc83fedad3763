//! Hosts run nodes: as processes in real time, as supervised processes in virtual time, or as tasks in virtual time.
//!
//! A host starts nodes, hands them lines, and returns what they write. It also owns the clock:
//! [`Host::wait`] is the only place where time passes, so the runner, the network, the workloads
//! and the nemesis are the same for all of them.

mod file_name;
#[cfg(unix)]
mod output;
#[cfg(unix)]
mod process;
#[cfg(unix)]
mod scratch;
mod simulated;
#[cfg(unix)]
mod supervised;

use std::task::Poll;
use std::time::Duration;

use anyhow::Result;

pub use file_name::file_names;
#[cfg(unix)]
pub(crate) use output::cause_in_log;
#[cfg(unix)]
pub use process::{Command, Interrupts, ProcessHost, Waker, on_path, raise_file_limit};
#[cfg(unix)]
pub use scratch::scratch_directory;
pub use simulated::{NodeFactory, SimulatedHost};
#[cfg(unix)]
pub use supervised::{CannotSimulate, SupervisedHost, TooManyMessages};

/// An event outside of the run loop.
#[derive(Debug)]
pub enum Event {
    /// A node wrote a line.
    Line {
        /// The node's number.
        node: usize,
        /// The line, without its line break.
        line: String,
    },
    /// A node ended by itself.
    Exited {
        /// The node's number.
        node: usize,
        /// A description of how it ended, and its last output.
        report: String,
    },
    /// The host decided that a node is killed and starts again; the run carries it out.
    Crash {
        /// The node's number.
        node: usize,
    },
    /// The time given to [`Host::wait`] was reached.
    TimeReached,
    /// Another thread woke the host.
    Woken,
}

/// The error of a run that the user interrupted. A command that performs several runs stops then.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Interrupted;

impl std::fmt::Display for Interrupted {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("interrupted")
    }
}

impl std::error::Error for Interrupted {}

/// The last output of a running node, to explain why it does not answer.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RecentOutput {
    /// The last complete lines of its standard output, oldest first.
    pub stdout: Vec<String>,
    /// Its standard output after the last line break.
    pub unfinished: String,
    /// The last lines of its standard error, oldest first.
    pub stderr: Vec<String>,
}

/// A line that a node wrote to stderr.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StderrLine {
    /// The node's number.
    pub node: usize,
    /// The time on the clock of the host.
    pub at: Duration,
    /// The line, without its line break.
    pub text: String,
}

/// An environment that runs nodes.
pub trait Host {
    /// Returns the time since the host was made.
    fn now(&self) -> Duration;

    /// Starts a node that is not running.
    ///
    /// # Errors
    ///
    /// The node's program cannot be run.
    fn start(&mut self, node: usize) -> Result<()>;

    /// Passes a line to a node. Never blocks: lines that the node does not read yet are buffered.
    fn deliver(&mut self, node: usize, line: Vec<u8>);

    /// Waits for the next event, at most until `until`.
    ///
    /// # Errors
    ///
    /// The run cannot continue: it was interrupted, or an in-process node spins or panics.
    fn wait(&mut self, until: Option<Duration>) -> Result<Event>;

    /// Waits as [`wait`](Host::wait) does, on a host that cannot block: one whose nodes run where this thread has to
    /// return to before they can go on. While it is pending, the run is suspended. The program that polls the run
    /// decides when to poll it again; no waker is called. Other hosts are never pending.
    fn poll_wait(&mut self, until: Option<Duration>) -> Poll<Result<Event>> {
        Poll::Ready(self.wait(until))
    }

    /// Ends a node at once; its memory is lost.
    ///
    /// # Errors
    ///
    /// The node is not running.
    fn kill(&mut self, node: usize) -> Result<()>;

    /// Stops a node from running until it is resumed.
    ///
    /// # Errors
    ///
    /// The node is not running.
    fn pause(&mut self, node: usize) -> Result<()>;

    /// Resumes a paused node.
    ///
    /// # Errors
    ///
    /// The node is not running.
    fn resume(&mut self, node: usize) -> Result<()>;

    /// Returns whether a wait takes as long as it says. In virtual time it costs only the nodes' work.
    fn is_real_time(&self) -> bool {
        false
    }

    /// Sets how much time passes on this clock in a second of real time; none at 0. Hosts whose clock has
    /// one pace ignore it.
    fn set_pace(&mut self, _pace: f64) {}

    /// Goes on after an interrupt, so that only another one ends the run.
    fn continue_after_interrupt(&mut self) {}

    /// Sets a node's wall clock off by `offset_ms` milliseconds. Hosts whose clocks cannot be
    /// changed ignore it.
    fn set_clock_offset(&mut self, _node: usize, _offset_ms: i64) {}

    /// Returns the last output of a node. Empty on hosts that do not keep it.
    fn recent_output(&self, _node: usize) -> RecentOutput {
        RecentOutput::default()
    }

    /// Returns the lines that nodes wrote to stderr since the last call, in the order of time.
    fn take_stderr(&mut self) -> Vec<StderrLine> {
        Vec::new()
    }

    /// Returns how many stack traces a node wrote to its standard error, and the first one in a line; `None` if there
    /// are none.
    fn stack_traces(&self, _node: usize) -> Option<(u64, String)> {
        None
    }

    /// Returns how many bytes of a node's standard error were left out of its log, which is capped.
    fn unlogged_bytes(&self, _node: usize) -> u64 {
        0
    }
}
