//! Prints to stderr without ever panicking. `eprintln!` panics if stderr has been closed, as happens when it is piped
//! into `head`. Such a panic would abort a test run before it reports its verdict.

use std::fmt;
use std::io::Write;

use crate::tools::screen::Stream;
use crate::tools::terminal::escaped;

/// Prints a line to stderr, ignoring write errors. Control characters are [`escaped`], and a terminal gets
/// the line wrapped.
pub fn eprint_line(line: impl fmt::Display) {
    let line = Stream::Stderr.fit(&escaped(&line.to_string()));
    // Use a single write, so that lines from different threads do not interleave.
    let _ = std::io::stderr().write_all(format!("{line}\n").as_bytes());
}
