//! Handles a run whose history was not checked because the user interrupted Eddy. Such a run gets the verdict
//! `unknown`.

use super::console::print;
use super::summary::verdict_line;
use crate::check::Verdict;
use crate::exit::EXIT_CRASH;
use crate::report::{RunDirectory, RunRecord};
use crate::spec::{Output, own_program_name};
use eddy_harness::host::Interrupts;

/// Stores the verdict `unknown`, along with instructions for checking the run later. Returns the content of
/// `results.json` and a message that explains the verdict.
///
/// `was_run_interrupted` is true if the user interrupted the run itself. It is false if the run finished and the
/// user interrupted only the checkers.
pub fn write_unknown_verdict(
    run: &RunDirectory,
    record: &RunRecord,
    was_run_interrupted: bool,
) -> (serde_json::Value, String) {
    let reason = format!(
        "interrupted before the checkers finished; check the recorded history with: {} analyze {}",
        own_program_name(),
        run.path().display()
    );
    // Ignore a write failure, because the reason is also printed on the console.
    let write_result = run.write_unchecked(record, was_run_interrupted, &reason);
    (write_result.unwrap_or_default(), reason)
}

/// Registers an exit hook, which runs if the user quits before the checkers finish. The hook stores and prints the
/// verdict `unknown`. `was_run_interrupted` has the same meaning as in `write_unknown_verdict`.
pub fn install_exit_hook(
    interrupts: &Interrupts,
    run: &RunDirectory,
    record: &RunRecord,
    was_run_interrupted: bool,
    output: Output,
) {
    let (run, record) = (run.reopen(), record.clone());
    interrupts.set_exit_hook(move || {
        let (json, reason) = write_unknown_verdict(&run, &record, was_run_interrupted);
        // Update the `latest` symlinks to point to this run. Ignore any warnings from that, because the process is
        // about to exit.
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
