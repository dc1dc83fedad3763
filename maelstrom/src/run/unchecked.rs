//! Records and prints an unknown verdict when the user interrupts the checkers.

use super::console::print;
use super::summary::verdict_line;
use crate::check::Verdict;
use crate::exit::EXIT_CRASH;
use crate::report::{RunDirectory, RunRecord};
use crate::spec::Output;
use eddy_bench::host::Interrupts;

/// Stores an unknown verdict, with instructions for checking the run later. `is_interrupted` is true if the run itself
/// was interrupted, and false if only its analysis was. Returns the content of `results.json`, and the message that
/// explains the unknown verdict.
pub fn write_unknown_verdict(
    run: &RunDirectory,
    record: &RunRecord,
    is_interrupted: bool,
) -> (serde_json::Value, String) {
    let reason = format!(
        "interrupted before the checkers finished; check the recorded history with: eddy analyze {}",
        run.path().display()
    );
    // Ignore a write failure, because the reason is also printed on the console.
    let write_result = run.write_unchecked(record, is_interrupted, &reason);
    (write_result.unwrap_or_default(), reason)
}

/// Registers a hook that stores and prints an unknown verdict if the user quits before the analysis ends.
pub fn install_exit_hook(
    interrupts: &Interrupts,
    run: &RunDirectory,
    record: &RunRecord,
    is_interrupted: bool,
    output: Output,
) {
    let (run, record) = (run.reopen(), record.clone());
    interrupts.set_exit_hook(move || {
        let (json, reason) = write_unknown_verdict(&run, &record, is_interrupted);
        // Ignore any warnings about updating the `latest` links, because the process is about to exit.
        run.link_latest();
        print(&match output {
            Output::Json => format!("{json:#}"),
            Output::Summary | Output::Verbose => format!(
                "{}\nUNKNOWN\n{reason}\n{}",
                record.description,
                verdict_line(Verdict::Unknown)
            ),
        });
        std::process::exit(EXIT_CRASH.into());
    });
}
