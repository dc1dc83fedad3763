//! Performs one run of a node program, given its test and its seed. This includes the run's log and summary, its files
//! in the store, and the replays that check, explain and shrink it. The scheduler decides which runs there are.
//!
//! A run starts in `result`, passes through `perform` if it is stored, and reaches the harness in `execute`.

pub(crate) mod as_maelstrom;
mod changed_program;
mod closing;
pub(crate) mod console;
mod details;
mod execute;
pub(crate) mod housekeeping;
mod last_screen;
mod open_files;
mod perform;
mod real_time_check;
mod recorder;
mod replay;
mod result;
mod scaled_host;
mod shown;
pub(crate) mod shrink;
mod summary;
mod timeouts;
mod unfinished;

pub(crate) use changed_program::find_failing_variation;
pub(crate) use closing::{bug_notice, last_line, verdict_line};
pub(crate) use details::detail_lines;
pub(crate) use execute::Discarded;
pub(crate) use last_screen::{LastScreen, Line};
pub(crate) use open_files::FileBudget;
pub(crate) use perform::{LiveSession, perform_run, run_and_check};
pub(crate) use real_time_check::{explain_simulation_only_failure, simulator_symptom};
pub(crate) use replay::{WHY_REPLAYS_DIFFER, replay_differs_warning};
pub(crate) use result::{
    perform_in_memory, result_from_error, result_in_test, run_and_store,
    run_and_store_unless_passed, run_in_memory, run_in_memory_with_replay, store_run,
    with_messages_if_assessed,
};
use scaled_host::ScaledHost;
pub(crate) use shown::run_and_print;
pub(crate) use summary::{metrics_line, print_run, print_summary};

/// Returns a run of g-set on one node, which still needs its outcome.
#[cfg(test)]
pub(crate) fn example_run(
    rules: crate::check::PassRules,
) -> eddy_harness::analysis::run::PendingRun {
    use eddy_harness::analysis::run::PendingRun;
    use eddy_harness::run::phases::Plan;
    use eddy_harness::run::store::RunRecord;

    use crate::seed::Seed;
    use crate::workload::{Settings, Workloads};

    let workload = Workloads::default().find("g-set").unwrap();
    let settings = Settings::new(&*workload, vec!["n0".to_owned()]);
    let record = RunRecord {
        description: "a test".to_owned(),
        command: Some("eddy test -w g-set".to_owned()),
        ..RunRecord::new("g-set", &settings, Seed(1))
    };
    let plan = Plan {
        rules,
        ..Plan::new(workload, settings, Seed(1))
    };
    PendingRun::new(&plan, String::new()).with_record(record)
}
