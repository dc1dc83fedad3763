//! Runs the lessons' `eddy test` commands on the programs that a reader has typed at that point.
//!
//! A command's comment starts with its result: an assessment (`solved`, `not solved` or `inconclusive`) or, where only
//! the checker tells two steps apart, a verdict (`valid`, `invalid` or `unknown`). It ends with `needs Eddy` if
//! Maelstrom cannot run the test, or would not see the failure. A lesson whose workload only Eddy has says that once
//! instead. A search that passes, such as one with `--crashes`, has the comment `no bug found`.
//!
//! `LESSON=broadcast` runs only the commands of one challenge.

use std::path::{Path, PathBuf};
use std::{fs, process, thread};

use eddy_harness::skip::skipped;
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::compile::{compile_in_starter, eddy};
use crate::lesson_steps::{Command, Step, all_pages, is_selected};
use crate::suites::{MAELSTROM_WORKLOADS, runs_on_maelstrom, suites};

const NEEDS_EDDY: &str = ", needs Eddy";

/// The steps after the first that fix no failure of a test, with what they do instead.
const STEPS_WITHOUT_A_FIX: &[(&str, &str)] = &[
    ("broadcast: The one-file solution", "cheaper"),
    ("g-counter: 4.", "cheaper"),
    ("g-counter: 5.", "cheaper"),
    ("g-counter: The one-file solution", "cheaper"),
    ("g-set: The one-file solution", "cheaper"),
    ("kafka: 4.", "cheaper"),
    ("kafka: The one-file solution", "cheaper"),
    ("txn-list-append: 3.", "cheaper"),
    ("txn-list-append: The one-file solution", "cheaper"),
    ("txn-rw-register: 5.", "no test checks which write wins"),
    ("txn-rw-register: The one-file solution", "cheaper"),
];

#[derive(Clone, Copy, Debug, PartialEq)]
enum Claim {
    Solved,
    NotSolved,
    Inconclusive,
    Valid,
    Invalid,
    Unknown,
}

impl Claim {
    fn of(command: &Command) -> Claim {
        let Command { line, comment, .. } = command;
        match comment.split([',', ':']).next().unwrap() {
            "solved" | "no bug found" => Claim::Solved,
            "not solved" => Claim::NotSolved,
            "inconclusive" => Claim::Inconclusive,
            "valid" => Claim::Valid,
            "invalid" => Claim::Invalid,
            "unknown" => Claim::Unknown,
            _ => panic!("the comment of `{line}` should start with its result: {comment}"),
        }
    }

    /// Returns whether the claim is true of one challenge in the output of `--json`.
    fn holds(self, challenge: &Value) -> bool {
        let verdicts = || {
            let runs = challenge["runs"].as_array().unwrap();
            runs.iter().map(|run| &run["valid?"])
        };
        match self {
            Claim::Solved => challenge["status"] == "solved",
            Claim::NotSolved => challenge["status"] == "not solved",
            Claim::Inconclusive => challenge["status"] == "inconclusive",
            Claim::Valid => verdicts().all(|verdict| verdict == true),
            Claim::Invalid => verdicts().any(|verdict| verdict == false),
            Claim::Unknown => verdicts().all(|verdict| verdict == "unknown"),
        }
    }
}

/// Returns whether a challenge is not solved although Maelstrom's checker accepts every run and no limit is missed.
fn only_eddy_rejects(challenge: &Value) -> bool {
    let misses_limit = |metric: &Value| {
        metric["limit"].is_number() && metric["worst"].as_f64() > metric["limit"].as_f64()
    };
    Claim::NotSolved.holds(challenge)
        && Claim::Valid.holds(challenge)
        && !challenge["metrics"]
            .as_object()
            .unwrap()
            .values()
            .any(misses_limit)
}

/// Returns whether a reader knows that a command needs Eddy, from its comment or from its workload.
fn is_marked(command: &Command) -> bool {
    let name = command.line.split_whitespace().nth(2).unwrap();
    command.comment.ends_with(NEEDS_EDDY)
        || suites()
            .iter()
            .any(|suite| suite.name == name && !MAELSTROM_WORKLOADS.contains(&&*suite.bin))
}

/// Returns the first command that rejects `before` and accepts `after`. The rejection is shown in `before`, or in
/// `after` ahead of its first change to the code.
fn fix<'a>(before: &'a Step, after: &'a Step) -> Option<[&'a Command; 2]> {
    after.commands.iter().find_map(|accepts| {
        let rejects = before
            .commands
            .iter()
            .chain(
                after
                    .commands
                    .iter()
                    .filter(|command| command.source == before.source),
            )
            .rfind(|command| command.line == accepts.line)?;
        matches!(
            (Claim::of(rejects), Claim::of(accepts)),
            (Claim::NotSolved, Claim::Solved) | (Claim::Invalid, Claim::Valid)
        )
        .then_some([rejects, accepts])
    })
}

/// Runs commands in order, and compiles the reader's program whenever it has changed.
struct Reader {
    name: String,
    /// The source that was compiled last, and the program.
    build: Option<(String, PathBuf)>,
}

impl Reader {
    /// Runs `arguments` in place of the command's own, and returns an error unless its comment and quotes are true.
    fn run(&mut self, command: &Command, arguments: &str) -> Result<(), String> {
        self.build.take_if(|(source, _)| *source != command.source);
        let (_, program) = self.build.get_or_insert_with(|| {
            let program = compile_in_starter(&self.name, &command.source);
            (command.source.clone(), program)
        });
        let directory = project_for(command, program);
        let report = eddy_report(arguments, directory.path());
        for quote in command
            .quoted_logs
            .lines()
            .filter(|quote| !quote.is_empty())
        {
            let (node, line) = quote.split_once(": ").unwrap();
            let file = format!("store/latest/node-logs/{node}.log");
            let log = fs::read_to_string(directory.path().join(file)).unwrap();
            if !log.lines().any(|logged| logged == line) {
                return Err(format!("`{arguments}` does not log `{quote}`:\n{log}"));
            }
        }
        let challenges = report["challenges"].as_array().unwrap();
        if Claim::of(command) == Claim::NotSolved
            && !is_marked(command)
            && challenges.iter().any(only_eddy_rejects)
        {
            return Err(format!(
                "{}: the comment of `{arguments}` should end with `{NEEDS_EDDY}`",
                self.name
            ));
        }
        if challenges
            .iter()
            .all(|challenge| Claim::of(command).holds(challenge))
        {
            return Ok(());
        }
        Err(format!(
            "{}: `{arguments}` is not \"{}\": {report:#}",
            self.name, command.comment
        ))
    }
}

/// Runs an `eddy test` line with `program` as `target/debug/my-node`, and returns the output of `--json`.
pub fn assess(program: &Path, line: &str) -> Value {
    eddy_report(line, project_with(program).path())
}

/// Runs `line` in place of a command that should pass, and returns whether `program` passes.
pub fn accepts(command: &Command, line: &str, program: &Path) -> bool {
    let report = eddy_report(line, project_for(command, program).path());
    Claim::of(command).holds(&report["challenges"][0])
}

/// Runs `line` in place of a command that should pass, and returns the challenge's report if `program` fails.
pub fn rejection(command: &Command, line: &str, program: &Path) -> Option<Value> {
    let failure = match Claim::of(command) {
        Claim::Solved => Claim::NotSolved,
        Claim::Valid | Claim::Unknown => Claim::Invalid,
        _ => panic!("`{}` is not expected to pass", command.line),
    };
    let challenge = eddy_report(line, project_for(command, program).path())["challenges"][0].take();
    // Eddy repeats an early crash in real time, and calls it inconclusive if that run happens to miss the mistake.
    let has_crashed = challenge["reason"]
        .as_str()
        .is_some_and(|reason| reason.starts_with("The run aborts in simulation"));
    (failure.holds(&challenge) || has_crashed).then_some(challenge)
}

/// Returns a new directory with `program` and the files that `command` may read.
fn project_for(command: &Command, program: &Path) -> TempDir {
    let directory = project_with(program);
    for (name, text) in &command.files {
        fs::write(directory.path().join(name), text).unwrap();
    }
    directory
}

/// Returns a new directory that has `program` as `target/debug/my-node`.
fn project_with(program: &Path) -> TempDir {
    // An earlier run would be a "previous build", and could make Eddy try more seeds.
    let directory = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
    let build_directory = directory.path().join("target/debug");
    fs::create_dir_all(&build_directory).unwrap();
    fs::hard_link(program, build_directory.join("my-node")).unwrap();
    directory
}

fn eddy_report(line: &str, directory: &Path) -> Value {
    let output = process::Command::new(eddy())
        .args(line.split_whitespace().skip(1))
        .args(["--json", "--quiet"])
        .current_dir(directory)
        .output()
        .unwrap();
    let mut report: Value =
        serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("`{line}`: {output:?}"));
    // A search, such as `--crashes`, reports a single assessment instead of a list of challenges.
    if let Some(assessment) = report.get("assessment") {
        report["challenges"] = json!([{"status": assessment, "reason": report["reason"]}]);
    }
    report
}

/// Returns whether Eddy chooses simulation for a challenge. The results in the lessons depend on its seeds.
pub fn can_simulate() -> bool {
    let directory = tempfile::tempdir().unwrap();
    let report = eddy_report(
        "eddy test 1 --bin /usr/bin/true --seeds 1",
        directory.path(),
    );
    report["bench"] == "simulated"
}

/// Runs the commands that `select` picks from each page, with the pages side by side.
fn run_pages(test: &str, select: fn(&[Step]) -> Vec<(&Command, String)>) {
    if !can_simulate() {
        return skipped("the lessons' commands need ptrace on Linux");
    }
    let failures: Vec<String> = thread::scope(|scope| {
        let run_page = |(number, steps): (usize, Vec<Step>)| {
            scope.spawn(move || {
                let (challenge, _) = steps[0].title.split_once(':').unwrap();
                if !is_selected(challenge) {
                    return Vec::new();
                }
                let mut reader = Reader {
                    name: format!("{test}-{number}-{challenge}"),
                    build: None,
                };
                select(&steps)
                    .into_iter()
                    .filter_map(|(command, line)| reader.run(command, &line).err())
                    .collect::<Vec<_>>()
            })
        };
        let pages: Vec<_> = all_pages().into_iter().enumerate().map(run_page).collect();
        pages
            .into_iter()
            .flat_map(|page| page.join().unwrap())
            .collect()
    });
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

/// Limits a command to its first seed. A range of seeds, such as `3..3`, stays as it is.
pub fn with_one_seed(line: &str) -> String {
    let mut words: Vec<&str> = line.split_whitespace().collect();
    match words.iter().position(|word| *word == "--seeds") {
        Some(index) if words[index + 1].contains("..") => {}
        Some(index) => words[index + 1] = "1",
        None => words.extend(["--seeds", "1"]),
    }
    words.join(" ")
}

#[test]
fn each_step_shows_a_test_and_each_fix_one_that_rejects_the_step_before() {
    for steps in all_pages() {
        for step in &steps {
            let claims: Vec<Claim> = step.commands.iter().map(Claim::of).collect();
            assert!(!claims.is_empty(), "{} has no test", step.title);
        }
        for (before, after) in steps.iter().zip(&steps[1..]) {
            let should_fix = !STEPS_WITHOUT_A_FIX
                .iter()
                .any(|(title, _)| after.title.starts_with(title));
            assert_eq!(fix(before, after).is_some(), should_fix, "{}", after.title);
        }
    }
}

#[test]
fn test_that_maelstrom_cannot_run_is_marked() {
    let suites = suites();
    for step in all_pages().iter().flatten() {
        for command in &step.commands {
            let line = &command.line;
            let name = line.split_whitespace().nth(2).unwrap();
            let suite = suites.iter().find(|suite| suite.name == name);
            let runs = runs_on_maelstrom(line)
                && suite.is_none_or(|suite| runs_on_maelstrom(&suite.options));
            assert!(runs || is_marked(command), "{}: {line}", step.title);
        }
    }
}

/// Only the first seed runs, so a command has to reject a step with that seed.
#[test]
#[ignore = "compiles and simulates most steps of every lesson"]
fn test_of_each_fix_rejects_the_step_before_and_accepts_the_step_for_release() {
    run_pages("fixes", |steps| {
        let fixes = steps
            .iter()
            .zip(&steps[1..])
            .filter_map(|(before, after)| fix(before, after));
        fixes
            .flatten()
            .map(|command| (command, with_one_seed(&command.line)))
            .collect()
    });
}

/// A program in the middle of a step is in no source file, so nothing else compiles it.
#[test]
#[ignore = "compiles and simulates each program in the middle of a step; `make ci` runs it"]
fn command_in_the_middle_of_a_step_gives_the_result_in_its_comment() {
    run_pages("halves", |steps| {
        steps
            .iter()
            .flat_map(|step| &step.commands)
            .filter(|command| steps.iter().all(|step| step.source != command.source))
            .map(|command| (command, with_one_seed(&command.line)))
            .collect()
    });
}

#[test]
#[ignore = "runs whole official tests"]
fn every_command_gives_the_result_in_its_comment_on_demand() {
    run_pages("commands", |steps| {
        steps
            .iter()
            .flat_map(|step| &step.commands)
            .map(|command| (command, command.line.clone()))
            .collect()
    });
}
