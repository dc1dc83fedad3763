//! Prints to stderr without panicking if the stream has been closed, for example by `head`. `eprintln!` would panic in
//! that case, and the run's verdict would be lost.

use std::fmt;
use std::io::Write;

use crate::terminal::escaped;

/// Prints a line to stderr, ignoring write errors. Control characters are [`escaped`].
pub fn eprint_line(line: impl fmt::Display) {
    // Use a single write, so that lines from different threads do not interleave.
    let _ = std::io::stderr().write_all(escaped(&format!("{line}\n")).as_bytes());
}
