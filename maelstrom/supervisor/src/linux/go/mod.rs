//! Optimizations that reduce the number of stops in Go programs. They are not needed for correctness.
//!
//! Go's runtime replaces a thread that blocks in a read: its monitor thread notices the read, and wakes
//! another thread to run the goroutines. That takes eight stops for each message. `poller` avoids the
//! blocking read in most programs, and `monitor` then leaves the monitor thread asleep, so that one stop
//! remains. For other programs, such as one behind a wrapper script, the fast paths in `shortcuts` save more than half
//! of the stops on x86-64.
//!
//! `functions` serves another purpose: it finds the synchronization points that preemption uses.

pub mod functions;
pub mod monitor;
pub mod poller;
pub mod shortcuts;
mod symbols;

use std::process::Command;

/// The variable with the number of threads that run goroutines.
const THREADS: &str = "GOMAXPROCS";

/// Makes Go run goroutines on four threads, so that pausing one thread does not pause them all.
pub fn use_four_cores(command: &mut Command) {
    command.env(THREADS, "4");
}

/// Makes Go run goroutines on one thread, unless the user has chosen a number. Otherwise each new goroutine wakes
/// another thread, which triples the number of stops. Go programs work with any number of threads.
pub fn use_one_core(command: &mut Command) {
    if std::env::var_os(THREADS).is_none() && command.get_envs().all(|(name, _)| name != THREADS) {
        command.env(THREADS, "1");
    }
}
