//! Reports tests that are skipped because a tool is missing.

use std::fs::OpenOptions;
use std::io::Write;

/// The environment variable with the path of the file in which `make test` collects skipped tests.
const SKIPS_FILE_VAR: &str = "GLOMERS_SKIPS_FILE";

/// Reports that the calling test is skipped. `reason` should name the missing tool and explain how to install it.
///
/// `make test` lists the skipped tests at the end. With `NO_SKIPS=1`, it fails if any test was skipped.
///
/// # Panics
///
/// Panics if the file of skipped tests cannot be written, because the skip would otherwise go unnoticed.
pub fn skipped(reason: &str) {
    let thread = std::thread::current();
    let report = format!("{}: {reason}", thread.name().unwrap_or("a test"));
    // Write to stderr directly, because the test harness captures `eprintln`.
    crate::stderr::eprint_line(format_args!("skipped {report}"));
    if let Some(path) = std::env::var_os(SKIPS_FILE_VAR) {
        OpenOptions::new()
            .create(true)
            .append(true)
            .open(&path)
            .and_then(|mut file| file.write_all(format!("{report}\n").as_bytes()))
            .unwrap_or_else(|error| panic!("cannot write {}: {error}", path.display()));
    }
}
