//! Reports tests that are skipped because a tool is missing.

use std::fs::OpenOptions;
use std::io::Write;

/// `scripts/run-tests` collects the skipped tests in a file, and sets this environment variable to the file's path.
const SKIPS_FILE_VAR: &str = "GLOMERS_SKIPS_FILE";

/// Reports that the calling test is skipped. `reason` should name the missing tool and explain how to install it.
///
/// `make ci` lists the skipped tests at the end. With `NO_SKIPS=1`, it fails if any test was skipped.
///
/// # Panics
///
/// Panics if the skip cannot be recorded in the file that `make ci` reads. The skip would otherwise go unnoticed.
pub fn skipped(reason: &str) {
    let thread = std::thread::current();
    let report = format!("{}: {reason}", thread.name().unwrap_or("a test"));
    // Write to stderr directly, because `cargo test` captures the output of `eprintln!`.
    crate::tools::stderr::eprint_line(format_args!("skipped {report}"));
    if let Some(path) = std::env::var_os(SKIPS_FILE_VAR) {
        OpenOptions::new()
            .create(true)
            .append(true)
            .open(&path)
            .and_then(|mut file| file.write_all(format!("{report}\n").as_bytes()))
            .unwrap_or_else(|error| panic!("cannot write {}: {error}", path.display()));
    }
}
