//! Performs one run of a node program, given its test and its seed. This includes the run's log and summary, its files
//! in the store, and the replays that check, explain and shrink it. The scheduler decides which runs there are.

pub mod as_maelstrom;
mod changed_program;
pub mod console;
mod details;
mod execute;
mod finished;
pub mod housekeeping;
mod last_screen;
mod open_files;
mod perform;
mod real_time_check;
mod recorder;
mod replay;
mod result;
mod scaled_host;
mod shown;
pub mod shrink;
mod summary;
mod timeouts;
mod unfinished;

pub use changed_program::find_failing_variation;
pub use details::detail_lines;
pub use execute::Discarded;
pub use finished::FinishedRun;
pub use last_screen::{LastScreen, Line};
pub use open_files::FileBudget;
pub use perform::{Crashed, LiveSession, perform_run, run_and_check};
pub use real_time_check::{explain_simulation_only_failure, simulator_symptom};
pub use replay::{WHY_REPLAYS_DIFFER, replay_differs_warning};
pub use result::{
    result_from_error, result_from_in_memory_run, run_and_store, run_in_memory,
    run_in_memory_with_replay, store_run,
};
pub use scaled_host::ScaledHost;
pub use shown::run_and_print;
pub use summary::{ConsoleSummary, LastLine, verdict_lines};
