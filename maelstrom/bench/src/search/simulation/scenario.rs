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
use super::seeds::message;
use super::shard::{Shard, ShardResult};
use super::shrink::SmallestRun;
use super::tally::{LastRun, Totals};
use crate::progress;
use crate::seed::Seed;

/// The hint that is printed if a replay differs from the original run.
pub(super) const WHY_RUNS_DIFFER: &str = "A node may use only its own randomness and clocks: `select!` needs `biased;`, \
     and a HashMap's order changes between runs.";

/// A test that runs many seeds.
pub(super) struct Scenario {
    /// The path of the test within its test binary.
    pub(super) name: String,
    /// The command that runs the test binary.
    command: String,
    /// The heading in the report: the package name, followed by the name of the test binary if the two differ.
    heading: String,
    is_reporting: bool,
    started_at: Instant,
}

/// A seed for which the scenario panicked.
pub(super) struct Failure {
    pub(super) seed: Seed,
    /// The seed's last run, if there was one.
    pub(super) last_run: Option<LastRun>,
    /// The number of runs that the scenario performed before it panicked.
    pub(super) runs: u64,
    pub(super) panic: Box<dyn Any + Send>,
    /// Whether replaying the seed produces the same run.
    pub(super) is_repeatable: bool,
    /// The smallest run that fails in the same way, if the failure was shrunk.
    pub(super) smallest: Option<SmallestRun>,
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
                match is_integration_test(&program) {
                    true => format!("cargo test -q -p {package} --test {program}"),
                    false => format!("cargo test -q -p {package}"),
                },
                match program == package.replace('-', "_") {
                    true => package,
                    false => format!("{package}, {program}"),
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

    /// Returns the command that runs one seed again.
    pub(super) fn replay(&self, seed: Seed) -> String {
        self.replay_of(&format!("EDDY_SEED={seed}"))
    }

    /// Returns the command that reruns this test with `env_assignment`, such as `EDDY_SEED=7`, which selects the run.
    pub(super) fn replay_of(&self, env_assignment: &str) -> String {
        let Scenario { name, command, .. } = self;
        let separator = if command.starts_with("cargo ") {
            "-- "
        } else {
            ""
        };
        format!("{env_assignment} {command} {name} {separator}--exact --nocapture")
    }

    /// Exits the process because a seed hangs and its thread cannot be stopped.
    pub(super) fn give_up(&self, seed: Seed) -> ! {
        write_stderr(&format!(
            "\nseed {seed} of {} does not end\nreplay: {}\n",
            self.name,
            self.replay(seed)
        ));
        std::process::exit(101);
    }

    /// Returns a progress bar that counts seeds. It is hidden if there is no terminal.
    pub(super) fn progress_bar(&self, seeds: u64) -> ProgressBar {
        if self.is_reporting {
            self.begin();
        }
        let bar = progress::bar(seeds, "seeds", !self.is_reporting);
        bar.set_message(self.name.clone());
        bar
    }

    /// Prints the heading once, before the test binary's first scenario.
    fn begin(&self) {
        static HEADING: Once = Once::new();
        HEADING.call_once(|| write_stderr(&format!("\n{}\n", self.heading)));
    }

    /// Prints the scenario's summary line, followed by a description of the failure if there is one.
    pub(super) fn end(&self, tally: &Totals, failure: Option<&Failure>) {
        let runs = match tally.runs {
            1 => "1 run ".to_owned(),
            runs => format!("{runs} runs"),
        };
        let virtual_s = tally.virtual_time.as_secs_f64();
        let conclusion = Conclusion {
            runs: tally.runs,
            schedules: None,
            virtual_s,
            amount: format!("{runs:>9} {virtual_s:>8.0} s virtual"),
            effects: format!(": {tally}"),
            failure: failure.map(|failure| {
                let (seed, message) = (failure.seed, message(&*failure.panic));
                let replay = self.replay(seed);
                let result = json!({ "seed": seed.0, "message": message, "replay": replay });
                (result, paragraph(failure, &replay))
            }),
        };
        self.conclude(conclusion);
    }

    /// Prints the summary line of an exhaustive search, followed by a description of the failure if there is one.
    pub(super) fn end_search(
        &self,
        explored: &Explored,
        failure: Option<(&explore::Failure, &(dyn Any + Send))>,
    ) {
        let failure = failure.map(|(failure, panic)| {
            let (message, replay) = (message(panic), &failure.replay);
            let headline = format!(
                "a schedule fails, after {} that do not:",
                explored.schedules
            );
            let mut lines = vec![headline];
            let numbered = failure.steps.iter().enumerate();
            lines.extend(numbered.map(|(at, line)| format!("{:>3}  {line}", at + 1)));
            lines.extend(message.lines().map(str::to_owned));
            lines.push(format!("replay: {replay}"));
            lines.extend(failure.page.iter().map(|page| format!("its page: {page}")));
            (json!({ "message": message, "replay": replay }), lines)
        });
        let conclusion = Conclusion {
            runs: explored.runs,
            schedules: Some(explored.schedules),
            virtual_s: 0.0,
            amount: explored.to_string(),
            effects: String::new(),
            failure,
        };
        self.conclude(conclusion);
    }

    fn conclude(&self, conclusion: Conclusion) {
        let (amount, effects) = (conclusion.amount, conclusion.effects);
        let (name, wall) = (&self.name, self.started_at.elapsed().as_secs_f64());
        let (failure, paragraph) = conclusion.failure.unzip();
        let verdict = if failure.is_none() { "ok" } else { "FAILED" };
        let result = ShardResult {
            scenario: format!("{}: {name}", self.heading),
            shard: Shard::from_env(),
            runs: conclusion.runs,
            schedules: conclusion.schedules,
            virtual_s: conclusion.virtual_s,
            wall_s: wall,
            failure,
        };
        if let Err(error) = result.append() {
            panic!("{error:#}");
        }
        if self.is_reporting {
            self.begin();
            write_stderr(&format!(
                "  {verdict:<6} {amount} {wall:>7.1} s wall   {name}{effects}\n"
            ));
        }
        let Some(lines) = paragraph else {
            return;
        };
        let indented = lines.iter().map(|line| format!("\n         {line}"));
        let text: String = indented.collect();
        match self.is_reporting {
            true => write_stderr(&format!("{text}\n\n")),
            false => eprintln!("{text}"),
        }
    }
}

/// The outcome of a scenario.
struct Conclusion {
    runs: u64,
    /// The number of schedules, if the scenario is an exhaustive search.
    schedules: Option<u64>,
    virtual_s: f64,
    /// The amount of work done, such as the number of runs.
    amount: String,
    /// The summary of fault effects that follows the scenario's name.
    effects: String,
    /// The failure, both as JSON and as lines of text.
    failure: Option<(Json, Vec<String>)>,
}

/// Returns the lines that describe a failure.
fn paragraph(failure: &Failure, replay: &str) -> Vec<String> {
    let mut lines = Vec::new();
    let (headline, message) = (format!("seed {}", failure.seed), message(&*failure.panic));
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
            "THE RUN IS NOT DETERMINISTIC, so a replay may pass. {WHY_RUNS_DIFFER}"
        ));
    }
    if let Some(smallest) = &failure.smallest {
        lines.push(format!(
            "the smallest run that was found to fail in the same way ({} runs tried): {}",
            smallest.trials, smallest.description
        ));
        let explanation = smallest.explanation.iter().flat_map(|text| text.lines());
        lines.extend(explanation.map(str::to_owned));
        lines.push(format!("replay it: {}", smallest.command));
        lines.extend(smallest.page.iter().map(|page| format!("its page: {page}")));
    }
    lines
}

/// Writes to stderr directly: the harness captures `eprintln`, and drops it if the test passes.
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
    let package = std::env::var("CARGO_MANIFEST_DIR").unwrap_or_default();
    let tests = Path::new(&package).join("tests");
    tests.join(program).join("main.rs").exists() || tests.join(format!("{program}.rs")).exists()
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
            smallest: None,
        }
    }

    #[test]
    fn failure_begins_with_the_seed_and_the_options_and_ends_with_the_replay() {
        let assertion_failure = failure("too slow");
        let expected = ["seed 7: echo, 3 nodes", "too slow", "replay: …"];
        assert_eq!(paragraph(&assertion_failure, "…"), expected);
        let checker_failure = failure("seed 7: echo, 3 nodes\ninvalid");
        assert_eq!(paragraph(&checker_failure, "…")[0], "seed 7: echo, 3 nodes");
    }

    #[test]
    fn replay_command_names_only_this_test() {
        let scenario = Scenario {
            name: "faults::nothing_is_lost".to_owned(),
            command: "cargo test -q -p g-set --test g_set".to_owned(),
            ..Scenario::current()
        };
        assert_eq!(
            scenario.replay(Seed(7)),
            "EDDY_SEED=7 cargo test -q -p g-set --test g_set faults::nothing_is_lost -- --exact --nocapture"
        );
        assert_eq!(program_name(Path::new("/deps/g_set-0a1b2c")), "g_set");
        assert_eq!(program_name(Path::new("/bin/swarm")), "swarm");
    }
}
