//! Reports a scenario's progress, its result, and the command that replays a failure. A *scenario* is a test that runs
//! many times. A randomized scenario runs once per seed. An exhaustive search runs once per *schedule* (order of
//! events).
//!
//! If `EDDY_SIM_REPORT` is set, as it is by `make sim`, each scenario prints a summary line, followed by the details of
//! any failure. This report goes directly to stderr, because Rust's test harness hides the output of passing tests.

use std::any::Any;
use std::io::Write;
use std::panic::resume_unwind;
use std::path::Path;
use std::sync::Once;
use std::time::Instant;

use indicatif::ProgressBar;
use serde_json::json;

use super::explore::Explored;
use super::shard::{Shard, ShardResult};
use super::tally::Totals;
use crate::tools::seed::Seed;
use crate::tools::{panics, progress};

/// The hint that is printed if a replay differs from the original run.
pub(super) const NONDETERMINISM_HINT: &str = "A node may use only its own randomness and clocks: `select!` needs `biased;`, \
     and a HashMap's order changes between runs.";

/// Prints the progress and the result of one scenario.
pub(super) struct ScenarioReporter {
    /// The test's module path and name, such as `faults::nothing_is_lost`.
    pub(super) name: String,
    /// The command that runs the test binary.
    command: String,
    /// The heading above the summary lines. It shows the package name. If the test binary has a different name, the
    /// heading shows both names.
    heading: String,
    /// Whether `EDDY_SIM_REPORT` is set.
    is_reporting: bool,
    started_at: Instant,
}

/// Describes the seed or the schedule that made the scenario panic.
pub(super) struct Failure {
    /// The failing seed, or `None` if a schedule failed.
    pub(super) seed: Option<Seed>,
    pub(super) replay_command: String,
    /// The description of the failure, for printing.
    pub(super) lines: Vec<String>,
    pub(super) panic: Box<dyn Any + Send>,
}

impl ScenarioReporter {
    /// Returns a reporter for the current test. The test's name comes from the current thread, because Rust's test
    /// harness names each thread after its test.
    #[expect(
        clippy::disallowed_methods,
        reason = "the report shows how long a scenario takes"
    )]
    pub(super) fn current() -> ScenarioReporter {
        let name = std::thread::current()
            .name()
            .unwrap_or("scenario")
            .to_owned();
        let executable = std::env::current_exe().unwrap_or_default();
        let program = program_name(&executable);
        let package = std::env::var("CARGO_PKG_NAME").ok();
        let (command, heading) = match package {
            Some(package) => (
                cargo_command(&package, &program),
                heading_for(package, &program),
            ),
            None => (executable.display().to_string(), program),
        };
        ScenarioReporter {
            name,
            command,
            heading,
            is_reporting: std::env::var_os("EDDY_SIM_REPORT").is_some(),
            started_at: Instant::now(),
        }
    }

    /// Returns the command that replays one seed.
    pub(super) fn replay_command(&self, seed: Seed) -> String {
        self.replay_command_with_env(&format!("EDDY_SEED={seed}"))
    }

    /// Returns a command that reruns this test. The command starts with `env_assignment`, such as `EDDY_SEED=7`, which
    /// selects the run to replay.
    pub(super) fn replay_command_with_env(&self, env_assignment: &str) -> String {
        let ScenarioReporter { name, command, .. } = self;
        let separator = if command.starts_with("cargo ") {
            "-- "
        } else {
            ""
        };
        format!(
            "{env_assignment} {command} {name} {separator}--include-ignored --exact --nocapture"
        )
    }

    /// Reports that the run for `seed` is stuck. Then exits the process, because there is no other way to stop the
    /// run's thread.
    pub(super) fn exit_on_hang(&self, seed: Seed) -> ! {
        write_stderr(&format!(
            "\nseed {seed} of {} does not end\nreplay: {}\n",
            self.name,
            self.replay_command(seed)
        ));
        // This is the exit code of a failed Rust test.
        std::process::exit(101);
    }

    /// Returns a progress bar that counts seeds. The bar is shown only if `EDDY_SIM_REPORT` is set and there is a
    /// terminal.
    pub(super) fn progress_bar(&self, seeds: u64) -> ProgressBar {
        if self.is_reporting {
            self.print_heading();
        }
        let bar = progress::bar(seeds, "seeds", !self.is_reporting);
        bar.set_message(self.name.clone());
        bar
    }

    /// Prints the heading once, before the test binary's first scenario.
    fn print_heading(&self) {
        static HEADING: Once = Once::new();
        HEADING.call_once(|| write_stderr(&format!("\n{}\n", self.heading)));
    }

    /// Reports the result of a scenario that runs once per seed. If `failure` is `Some`, rethrows its panic afterward
    /// to fail the test.
    pub(super) fn finish_seeds(&self, totals: &Totals, failure: Option<Failure>) {
        let runs = match totals.runs {
            1 => "1 run ".to_owned(),
            runs => format!("{runs} runs"),
        };
        let virtual_s = totals.virtual_time.as_secs_f64();
        let result = ShardResult {
            virtual_s,
            ..self.shard_result(totals.runs, failure.as_ref())
        };
        let work_summary = format!("{runs:>9} {virtual_s:>8.0} s virtual");
        self.finish(&result, &work_summary, &format!(": {totals}"), failure);
    }

    /// Reports the result of an exhaustive search. If `failure` is `Some`, rethrows its panic afterward to fail the
    /// test.
    pub(super) fn finish_search(&self, explored: &Explored, failure: Option<Failure>) {
        let result = ShardResult {
            schedules: Some(explored.schedules),
            ..self.shard_result(explored.runs, failure.as_ref())
        };
        self.finish(&result, &explored.to_string(), "", failure);
    }

    /// Builds the machine-readable result. A scenario's seeds can be split across machines, and a *shard* is the part
    /// that one machine runs.
    fn shard_result(&self, runs: u64, failure: Option<&Failure>) -> ShardResult {
        let to_json = |failure: &Failure| {
            let message = panics::message(&*failure.panic);
            let mut json = json!({ "message": message, "replay": failure.replay_command });
            if let Some(Seed(seed)) = failure.seed {
                json["seed"] = json!(seed);
            }
            json
        };
        ShardResult {
            scenario: format!("{}: {}", self.heading, self.name),
            shard: Shard::from_env(),
            runs,
            schedules: None,
            virtual_s: 0.0,
            wall_s: self.started_at.elapsed().as_secs_f64(),
            failure: failure.map(to_json),
        }
    }

    /// Appends `result` to the machine-readable results, and prints the summary line and any failure. In the summary
    /// line, `work_summary` (such as the number of runs) precedes the scenario's name. `fault_summary` follows the
    /// name, and lists the faults that had an effect.
    fn finish(
        &self,
        result: &ShardResult,
        work_summary: &str,
        fault_summary: &str,
        failure: Option<Failure>,
    ) {
        if let Err(error) = result.append() {
            panic!("{error:#}");
        }
        if self.is_reporting {
            self.print_heading();
            let verdict = if failure.is_none() { "ok" } else { "FAILED" };
            write_stderr(&format!(
                "  {verdict:<6} {work_summary} {:>7.1} s wall   {}{fault_summary}\n",
                result.wall_s, self.name
            ));
        }
        let Some(Failure { lines, panic, .. }) = failure else {
            return;
        };
        let text: String = lines
            .join("\n")
            .lines()
            .map(|line| format!("\n         {line}"))
            .collect();
        if self.is_reporting {
            write_stderr(&format!("{text}\n\n"));
        } else {
            eprintln!("{text}");
        }
        resume_unwind(panic);
    }
}

/// Writes to stderr directly, because the test harness captures `eprintln!` output and discards it if the test passes.
fn write_stderr(text: &str) {
    // A closed stderr should not fail the test.
    let _ = std::io::stderr().write_all(text.as_bytes());
}

/// Returns the file name of a test executable, without the hash that Cargo appends.
fn program_name(executable: &Path) -> String {
    let stem = executable.file_stem().unwrap_or_default().to_string_lossy();
    match stem.rsplit_once('-') {
        Some((name, _)) => name.to_owned(),
        None => stem.into_owned(),
    }
}

/// Returns the Cargo command that runs the test binary `program`.
fn cargo_command(package: &str, program: &str) -> String {
    let mut command = format!("cargo test -q -p {package}");
    if is_harness_optional() {
        command += " --all-features";
    }
    if is_integration_test(program) {
        command += &format!(" --test {program}");
    }
    command
}

/// Returns whether the package has the harness only with a feature, as the Rust starter does.
fn is_harness_optional() -> bool {
    let package_dir = std::env::var("CARGO_MANIFEST_DIR").unwrap_or_default();
    std::fs::read_to_string(Path::new(&package_dir).join("Cargo.toml"))
        .is_ok_and(|manifest| manifest.contains("dep:eddy-harness"))
}

fn heading_for(package: String, program: &str) -> String {
    if program == package.replace('-', "_") {
        package
    } else {
        format!("{package}, {program}")
    }
}

fn is_integration_test(program: &str) -> bool {
    let package_dir = std::env::var("CARGO_MANIFEST_DIR").unwrap_or_default();
    let tests_dir = Path::new(&package_dir).join("tests");
    tests_dir.join(program).join("main.rs").exists()
        || tests_dir.join(format!("{program}.rs")).exists()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn replay_command_selects_exactly_one_test() {
        let scenario = ScenarioReporter {
            name: "faults::nothing_is_lost".to_owned(),
            command: "cargo test -q -p g-set --test g_set".to_owned(),
            ..ScenarioReporter::current()
        };
        assert_eq!(
            scenario.replay_command(Seed(7)),
            "EDDY_SEED=7 cargo test -q -p g-set --test g_set faults::nothing_is_lost -- --include-ignored --exact --nocapture"
        );
        assert_eq!(program_name(Path::new("/deps/g_set-0a1b2c")), "g_set");
        assert_eq!(program_name(Path::new("/bin/swarm")), "swarm");
    }
}
