//! Optimizations that make Go programs run faster under ptrace. Each intercepted system call causes a slow ptrace
//! *stop*, and these optimizations reduce the number of stops. They are not needed for correctness.
//!
//! A Go thread normally blocks in a read while it waits for the next message. The monitor thread of Go's runtime
//! (`sysmon`) then wakes another thread to run the remaining goroutines. This handoff takes eight stops per message.
//! Module `poller` avoids the blocking read, and module `monitor` keeps the monitor thread asleep. Together they reduce
//! the cost to one stop per message.
//!
//! These two modules work for most programs, but not for all. For example, they do not work if a wrapper script starts
//! the program. In that case, module `fast_paths` still eliminates more than half of the stops on x86-64.
//!
//! Module `functions` is not an optimization. It finds the places where the supervisor can preempt a goroutine.

pub(crate) mod fast_paths;
pub(crate) mod functions;
pub(crate) mod monitor;
pub(crate) mod poller;
mod symbols;

use std::process::Command;

/// The environment variable that sets the number of threads for running goroutines.
const GOMAXPROCS: &str = "GOMAXPROCS";

/// Makes Go run goroutines on four threads. The supervisor can then preempt one goroutine, by pausing its thread, while
/// the other goroutines keep running.
pub(crate) fn use_four_threads(command: &mut Command) {
    command.env(GOMAXPROCS, "4");
}

/// Makes Go run goroutines on one thread, unless the user has set `GOMAXPROCS`. With several threads, each new
/// goroutine wakes another thread, which triples the number of stops. Using one thread is safe, because Go programs
/// work with any number of threads.
pub(crate) fn use_one_thread(command: &mut Command) {
    if std::env::var_os(GOMAXPROCS).is_none()
        && command.get_envs().all(|(name, _)| name != GOMAXPROCS)
    {
        command.env(GOMAXPROCS, "1");
    }
}
