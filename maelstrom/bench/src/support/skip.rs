//! Reports of tests that cannot run because a tool is missing.

use std::fs::OpenOptions;
use std::io::Write;

/// The variable that names the file in which `make test` collects skips.
const SKIPS_FILE: &str = "GLOMERS_SKIPS_FILE";

/// Reports that the calling test is skipped. `why` names the missing tool and how to get it.
///
/// `make test` lists these reports at the end, and fails on any of them with `NO_SKIPS=1`.
///
/// # Panics
///
/// Panics if the file that collects the reports cannot be written, because the skip would go unnoticed.
pub fn skipped(why: &str) {
    let thread = std::thread::current();
    let report = format!("{}: {why}", thread.name().unwrap_or("a test"));
    // Write to stderr directly, because the test harness captures `eprintln`.
    crate::stderr::eprint_line(format_args!("skipped {report}"));
    if let Some(path) = std::env::var_os(SKIPS_FILE) {
        OpenOptions::new()
            .create(true)
            .append(true)
            .open(&path)
            .and_then(|mut file| file.write_all(format!("{report}\n").as_bytes()))
            .unwrap_or_else(|error| panic!("cannot write {}: {error}", path.display()));
    }
}
