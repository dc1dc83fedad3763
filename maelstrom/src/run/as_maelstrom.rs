//! Imitates Maelstrom's output. Eddy does this when it is started under the name `maelstrom`, for example through a
//! symbolic link.
//!
//! Scripts that were written for Maelstrom expect standard output to contain log lines, followed by an EDN map with the
//! results.

use std::ffi::OsStr;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};

use eddy_harness::tools::terminal::print;
use jiff::ZonedDateTime;

use crate::check::{Results, Verdict};

static IS_ENABLED: AtomicBool = AtomicBool::new(false);

/// Returns whether the file name of `program` is `maelstrom`.
pub(crate) fn is_maelstrom_name(program: &OsStr) -> bool {
    Path::new(program).file_name() == Some(OsStr::new("maelstrom"))
}

/// Switches this process to Maelstrom's output format.
pub(crate) fn enable() {
    IS_ENABLED.store(true, Ordering::Relaxed);
}

pub(super) fn is_enabled() -> bool {
    IS_ENABLED.load(Ordering::Relaxed)
}

/// Prints one log line in Jepsen's format.
pub(super) fn log(level: &str, text: &str) {
    let time = timestamp();
    print(&format!(
        "{level} [{time}] jepsen test runner - jepsen.core {text}"
    ));
}

/// Prints the last part of the output: the results and the verdict.
pub(super) fn print_conclusion(results: &Results) {
    log("INFO", &format_conclusion(results));
}

/// Formats the end of the log as Maelstrom does: the results map, and then the verdict on the last line.
pub(super) fn format_conclusion(results: &Results) -> String {
    format!("{results:#}\n\n\n{}", verdict_line(results.verdict()))
}

pub(super) fn timestamp() -> String {
    ZonedDateTime::now()
        .strftime("%Y-%m-%d %H:%M:%S,%3f")
        .to_string()
}

/// Returns the line that Maelstrom prints last for this verdict. Users' scripts search for this line.
pub(super) fn verdict_line(verdict: Verdict) -> &'static str {
    match verdict {
        Verdict::Valid => "Everything looks good! ヽ(‘ー`)ノ",
        Verdict::Invalid => "Analysis invalid! (ﾉಥ益ಥ）ﾉ ┻━┻",
        Verdict::Unknown => "Errors occurred during analysis, but no anomalies found. ಠ~ಠ",
    }
}
