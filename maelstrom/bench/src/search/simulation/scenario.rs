//! Reports a scenario's progress, its result, and the command that replays a failure.
//!
//! With `EDDY_SIM_REPORT` set, as in `make sim`, each scenario prints a line and each failure prints a paragraph. This
//! output goes directly to stderr, because the test harness hides the output of passing tests.

use std::any::Any;
use std::io::Write;
use std::path::Path;
use std::sync::Once;
use std::time::Instant;

use indicatif::ProgressBar;
use serde_json::{Value as Json, json};

use super::explore::{self, Explored};
use super::seeds::panic_message;
use super::shard::{Shard, ShardResult};
use super::shrink::SmallestRun;
use super::tally::{LastRun, Totals};
use crate::progress;
use crate::seed::Seed;

/// The hint that is printed if a replay differs from the original run.
pub(super) const NONDETERMINISM_HINT: &str = "A node may use only its own randomness and clocks: `select!` needs `biased;`, \
     and a HashMap's order changes between runs.";

/// A test that runs many seeds. This type reports the test's progress and result.
pub(super) struct Scenario {
    /// The test's module path and name, such as `faults::nothing_is_lost`.
    pub(super) name: String,
    /// The command that runs the test binary.
    command: String,
    /// The heading in the report: the package name, followed by the name of the test binary if that is different.
    heading: String,
    is_reporting: bool,
    started_at: Instant,
}

/// A seed for which the scenario panicked.
pub(super) struct Failure {
    pub(super) seed: Seed,
    /// The seed's last run, if there was one.
    pub(super) last_run: Option<LastRun>,
    /// The number of runs that the scenario executed before it panicked.
    pub(super) runs: u64,
    pub(super) panic: Box<dyn Any + Send>,
    /// Whether replaying the seed produces the same run.
    pub(super) is_repeatable: bool,
    /// The smallest run that fails in the same way, if the failure was shrunk.
    pub(super) smallest_run: Option<SmallestRun>,
}

impl Scenario {
    /// Returns the scenario of the current test. The test harness names each thread after its test.
    #[expect(
        clippy::disallowed_methods,
        reason = "the report shows how long a scenario takes"
    )]
    pub(super) fn current() -> Scenario {
        let name = std::thread::current()
            .name()
            .unwrap_or("scenario")
            .to_owned();
        let executable = std::env::current_exe().unwrap_or_default();
        let program = program_name(&executable);
        let package = std::env::var("CARGO_PKG_NAME").ok();
        let (command, heading) = match package {
            Some(package) => (
                if is_integration_test(&program) {
                    format!("cargo test -q -p {package} --test {program}")
                } else {
                    format!("cargo test -q -p {package}")
                },
                if program == package.replace('-', "_") {
                    package
                } else {
                    format!("{package}, {program}")
                },
            ),
            None => (executable.display().to_string(), program),
        };
        Scenario {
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

    /// Returns the command that reruns this test with an environment variable set. `env_assignment` selects the run, as
    /// in `EDDY_SEED=7`.
    pub(super) fn replay_command_with_env(&self, env_assignment: &str) -> String {
        let Scenario { name, command, .. } = self;
        let separator = if command.starts_with("cargo ") {
            "-- "
        } else {
            ""
        };
        format!("{env_assignment} {command} {name} {separator}--exact --nocapture")
    }

    /// Reports a hung seed and exits the process, because the seed's thread cannot be stopped.
    pub(super) fn exit_on_hang(&self, seed: Seed) -> ! {
        write_stderr(&format!(
            "\nseed {seed} of {} does not end\nreplay: {}\n",
            self.name,
            self.replay_command(seed)
        ));
        std::process::exit(101);
    }

    /// Returns a progress bar that counts seeds. It is hidden if there is no terminal.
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

    /// Prints the summary line of a seeded scenario, followed by a description of the failure if there is one.
    pub(super) fn report_seeds(&self, totals: &Totals, failure: Option<&Failure>) {
        let runs = match totals.runs {
            1 => "1 run ".to_owned(),
            runs => format!("{runs} runs"),
        };
        let virtual_s = totals.virtual_time.as_secs_f64();
        let summary = ScenarioSummary {
            runs: totals.runs,
            schedules: None,
            virtual_s,
            work_summary: format!("{runs:>9} {virtual_s:>8.0} s virtual"),
            fault_summary: format!(": {totals}"),
            failure: failure.map(|failure| {
                let (seed, message) = (failure.seed, panic_message(&*failure.panic));
                let replay = self.replay_command(seed);
                let result = json!({ "seed": seed.0, "message": message, "replay": replay });
                (result, describe_failure(failure, &replay))
            }),
        };
        self.report_summary(summary);
    }

    /// Prints the summary line of an exhaustive search, followed by a description of the failure if there is one.
    pub(super) fn report_search(
        &self,
        search_result: &Explored,
        failure: Option<(&explore::Failure, &(dyn Any + Send))>,
    ) {
        let failure = failure.map(|(failure, panic)| {
            let (message, replay) = (panic_message(panic), &failure.replay_command);
            let headline = format!(
                "a schedule fails, after {} that do not:",
                search_result.schedules
            );
            let mut lines = vec![headline];
            let numbered_steps = failure.steps.iter().enumerate();
            lines.extend(numbered_steps.map(|(index, line)| format!("{:>3}  {line}", index + 1)));
            lines.extend(message.lines().map(str::to_owned));
            lines.push(format!("replay: {replay}"));
            lines.extend(
                failure
                    .report_hint
                    .iter()
                    .map(|hint| format!("its page: {hint}")),
            );
            (json!({ "message": message, "replay": replay }), lines)
        });
        let summary = ScenarioSummary {
            runs: search_result.runs,
            schedules: Some(search_result.schedules),
            virtual_s: 0.0,
            work_summary: search_result.to_string(),
            fault_summary: String::new(),
            failure,
        };
        self.report_summary(summary);
    }

    fn report_summary(&self, summary: ScenarioSummary) {
        let (work_summary, fault_summary) = (summary.work_summary, summary.fault_summary);
        let (name, wall_secs) = (&self.name, self.started_at.elapsed().as_secs_f64());
        let (failure, failure_lines) = summary.failure.unzip();
        let verdict = if failure.is_none() { "ok" } else { "FAILED" };
        let result = ShardResult {
            scenario: format!("{}: {name}", self.heading),
            shard: Shard::from_env(),
            runs: summary.runs,
            schedules: summary.schedules,
            virtual_s: summary.virtual_s,
            wall_s: wall_secs,
            failure,
        };
        if let Err(error) = result.append() {
            panic!("{error:#}");
        }
        if self.is_reporting {
            self.print_heading();
            write_stderr(&format!(
                "  {verdict:<6} {work_summary} {wall_secs:>7.1} s wall   {name}{fault_summary}\n"
            ));
        }
        let Some(lines) = failure_lines else {
            return;
        };
        let indented_lines = lines.iter().map(|line| format!("\n         {line}"));
        let text: String = indented_lines.collect();
        if self.is_reporting {
            write_stderr(&format!("{text}\n\n"));
        } else {
            eprintln!("{text}");
        }
    }
}

/// The outcome of a scenario, ready to be reported.
struct ScenarioSummary {
    runs: u64,
    /// The number of schedules, if the scenario is an exhaustive search.
    schedules: Option<u64>,
    virtual_s: f64,
    /// A description of the work done, such as the number of runs.
    work_summary: String,
    /// The counts of the faults that had an effect. This text is printed after the scenario's name.
    fault_summary: String,
    /// The failure, both as JSON and as lines of text.
    failure: Option<(Json, Vec<String>)>,
}

/// Returns the lines that describe a failure.
fn describe_failure(failure: &Failure, replay: &str) -> Vec<String> {
    let mut lines = Vec::new();
    let (headline, message) = (
        format!("seed {}", failure.seed),
        panic_message(&*failure.panic),
    );
    if !message.starts_with(&headline) {
        lines.push(match &failure.last_run {
            Some(LastRun { description, .. }) => format!("{headline}: {description}"),
            None => headline,
        });
    }
    lines.extend(message.lines().map(str::to_owned));
    lines.push(format!("replay: {replay}"));
    if !failure.is_repeatable {
        lines.push(format!(
            "THE RUN IS NOT DETERMINISTIC, so a replay may pass. {NONDETERMINISM_HINT}"
        ));
    }
    if let Some(smallest_run) = &failure.smallest_run {
        lines.push(format!(
            "the smallest run that was found to fail in the same way ({} runs tried): {}",
            smallest_run.trials, smallest_run.description
        ));
        let explanation = smallest_run
            .explanation
            .iter()
            .flat_map(|text| text.lines());
        lines.extend(explanation.map(str::to_owned));
        lines.push(format!("replay it: {}", smallest_run.command));
        lines.extend(
            smallest_run
                .report_hint
                .iter()
                .map(|hint| format!("its page: {hint}")),
        );
    }
    lines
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

fn is_integration_test(program: &str) -> bool {
    let package_dir = std::env::var("CARGO_MANIFEST_DIR").unwrap_or_default();
    let tests_dir = Path::new(&package_dir).join("tests");
    tests_dir.join(program).join("main.rs").exists()
        || tests_dir.join(format!("{program}.rs")).exists()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn failure(message: &'static str) -> Failure {
        let last_run = LastRun {
            description: "echo, 3 nodes".to_owned(),
            fingerprint: None,
        };
        Failure {
            seed: Seed(7),
            last_run: Some(last_run),
            runs: 1,
            panic: Box::new(message),
            is_repeatable: true,
            smallest_run: None,
        }
    }

    #[test]
    fn failure_report_has_seed_message_and_replay_command() {
        let assertion_failure = failure("too slow");
        let expected = ["seed 7: echo, 3 nodes", "too slow", "replay: …"];
        assert_eq!(describe_failure(&assertion_failure, "…"), expected);
        let checker_failure = failure("seed 7: echo, 3 nodes\ninvalid");
        assert_eq!(
            describe_failure(&checker_failure, "…")[0],
            "seed 7: echo, 3 nodes"
        );
    }

    #[test]
    fn replay_command_names_only_this_test() {
        let scenario = Scenario {
            name: "faults::nothing_is_lost".to_owned(),
            command: "cargo test -q -p g-set --test g_set".to_owned(),
            ..Scenario::current()
        };
        assert_eq!(
            scenario.replay_command(Seed(7)),
            "EDDY_SEED=7 cargo test -q -p g-set --test g_set faults::nothing_is_lost -- --exact --nocapture"
        );
        assert_eq!(program_name(Path::new("/deps/g_set-0a1b2c")), "g_set");
        assert_eq!(program_name(Path::new("/bin/swarm")), "swarm");
    }
}
