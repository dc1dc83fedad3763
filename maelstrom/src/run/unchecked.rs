//! A run without a verdict, because the user interrupted the checkers.

use super::console::print;
use super::summary::verdict_line;
use crate::check::Verdict;
use crate::exit::EXIT_CRASH;
use crate::report::{RunDirectory, RunRecord};
use crate::spec::Output;
use eddy_bench::host::Interrupts;

/// Writes that the verdict is unknown, and how to get one. `is_interrupted` tells whether the run itself was
/// interrupted, or only its analysis. Returns the content of `results.json` and the reason.
pub fn write(
    run: &RunDirectory,
    record: &RunRecord,
    is_interrupted: bool,
) -> (serde_json::Value, String) {
    let why = format!(
        "interrupted before the checkers finished; check the recorded history with: eddy analyze {}",
        run.path().display()
    );
    // If it cannot be written, the user reads it on the console.
    let written = run.write_unchecked(record, is_interrupted, &why);
    (written.unwrap_or_default(), why)
}

/// Ensures that the run has a verdict, and that it is printed, if the user does not wait for the analysis.
pub fn prepare(
    interrupts: &Interrupts,
    run: &RunDirectory,
    record: &RunRecord,
    is_interrupted: bool,
    output: Output,
) {
    let (run, record) = (run.reopen(), record.clone());
    interrupts.before_the_end(move || {
        let (json, why) = write(&run, &record, is_interrupted);
        // The process ends now, so nobody would see the warnings.
        run.link_latest();
        print(&match output {
            Output::Json => format!("{json:#}"),
            Output::Summary | Output::Verbose => format!(
                "{}\nUNKNOWN\n{why}\n{}",
                record.description,
                verdict_line(Verdict::Unknown)
            ),
        });
        std::process::exit(EXIT_CRASH.into());
    });
}
