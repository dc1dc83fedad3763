//! Saves stops in Go programs. Nothing here is needed to run them correctly.
//!
//! Go's runtime treats a blocking read as a lost thread: its monitor thread notices the read, and
//! wakes another thread to run the goroutines. That takes eight stops for each message.
//! `poller` avoids the blocking read in most programs, and `monitor` then leaves the monitor thread
//! asleep, so that one stop remains. For the others, such as a program behind a wrapper script,
//! `shortcuts` saves more than half of the stops on x86-64.

pub mod monitor;
pub mod poller;
pub mod shortcuts;
mod symbols;

use std::process::Command;

/// Makes Go run goroutines on one thread, unless the user has chosen a number. Otherwise each new
/// goroutine wakes another thread, which takes three times the stops. Go programs work with any number.
pub fn use_one_core(command: &mut Command) {
    const NAME: &str = "GOMAXPROCS";
    if std::env::var_os(NAME).is_none() && command.get_envs().all(|(name, _)| name != NAME) {
        command.env(NAME, "1");
    }
}
