//! Imitates Maelstrom's output. Eddy does this when it is started under the name `maelstrom`, for example through a
//! symbolic link.
//!
//! Scripts that were written for Maelstrom expect standard output to contain log lines, followed by an EDN map with the
//! results.

use std::ffi::OsStr;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};

use super::console::{format_conclusion, print, timestamp};
use crate::check::Results;

static IS_ENABLED: AtomicBool = AtomicBool::new(false);

/// Returns whether the file name of `program` is `maelstrom`.
pub fn is_maelstrom_name(program: &OsStr) -> bool {
    Path::new(program).file_name() == Some(OsStr::new("maelstrom"))
}

/// Switches this process to Maelstrom's output format.
pub fn enable() {
    IS_ENABLED.store(true, Ordering::Relaxed);
}

pub fn is_enabled() -> bool {
    IS_ENABLED.load(Ordering::Relaxed)
}

/// Prints one log line in Jepsen's format.
pub fn log(level: &str, text: &str) {
    let time = timestamp();
    print(&format!(
        "{level} [{time}] jepsen test runner - jepsen.core {text}"
    ));
}

/// Prints the last part of the output: the results and the verdict.
pub fn print_conclusion(results: &Results) {
    log("INFO", &format_conclusion(results));
}
