//! Runs the lessons' `eddy test` commands on the programs that a reader has typed at that point.
//!
//! A command's comment starts with its result: an assessment (`solved`, `not solved` or `inconclusive`) or, where only
//! the checker tells two steps apart, a verdict (`valid`, `invalid` or `unknown`). It ends with `needs Eddy` if
//! Maelstrom cannot run the test, or would not see the failure. A lesson whose workload only Eddy has says that once
//! instead. A search that passes, such as one with `--crashes`, has the comment `no bug found`.
//!
//! No command names particular seeds, and one with a schedule turns the test's own faults off with `--nemesis none`. A
//! long step can run a test halfway, which `make ci` checks. The ignored tests of this module run every command as
//! written, and check the quoted logs. The stage `targets` of `scripts/verify` runs them too.

use std::collections::BTreeMap;
use std::path::Path;
use std::{fmt, fs, process};

use serde_json::{Value, json};
use tempfile::TempDir;

use crate::compile::eddy;
use crate::lesson_claims::{Claim, SEED_SPACING, Seeds, all_claims, assert_all_hold};
use crate::lesson_steps::{Command, Step, all_pages, files_in, page_name};
use crate::suites::{MAELSTROM_WORKLOADS, Suite, runs_on_maelstrom, suites};

const NEEDS_EDDY: &str = ", needs Eddy";

/// The steps after the first that fix no failure of a test, with what they do instead.
const STEPS_WITHOUT_A_FIX: &[(&str, &str)] = &[
    ("broadcast: The simple solution", "cheaper"),
    ("g-counter: 4.", "cheaper"),
    ("g-counter: 5.", "cheaper"),
    ("g-counter: The simple solution", "cheaper"),
    ("g-set: The simple solution", "cheaper"),
    ("kafka: 4.", "cheaper"),
    ("kafka: The simple solution", "cheaper"),
    ("txn-list-append: 3.", "cheaper"),
    ("txn-list-append: The simple solution", "cheaper"),
    ("txn-rw-register: 5.", "no test checks which write wins"),
    ("txn-rw-register: The simple solution", "cheaper"),
];

/// What a lesson says that a command gives.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Outcome {
    Solved,
    NotSolved,
    Inconclusive,
    Valid,
    Invalid,
    Unknown,
}

impl Outcome {
    pub(crate) fn of(command: &Command) -> Outcome {
        let Command { line, comment, .. } = command;
        match comment.split([',', ':']).next().unwrap() {
            "solved" | "no bug found" => Outcome::Solved,
            "not solved" => Outcome::NotSolved,
            "inconclusive" => Outcome::Inconclusive,
            "valid" => Outcome::Valid,
            "invalid" => Outcome::Invalid,
            "unknown" => Outcome::Unknown,
            _ => panic!("the comment of `{line}` should start with its result: {comment}"),
        }
    }

    /// Returns what a mistake gives in a command that a correct program passes.
    pub(crate) fn of_mistake(command: &Command) -> Outcome {
        match Outcome::of(command) {
            Outcome::Solved => Outcome::NotSolved,
            Outcome::Valid | Outcome::Unknown => Outcome::Invalid,
            _ => panic!("`{}` is not expected to pass", command.line),
        }
    }

    pub(crate) fn is_failure(self) -> bool {
        matches!(self, Outcome::NotSolved | Outcome::Invalid)
    }

    /// Returns whether one challenge in the output of `--json` has this outcome.
    fn holds(self, challenge: &Value) -> bool {
        let verdicts = || {
            let runs = challenge["runs"].as_array().unwrap();
            runs.iter().map(|run| &run["valid?"])
        };
        match self {
            Outcome::Solved => challenge["status"] == "solved",
            Outcome::NotSolved => challenge["status"] == "not solved",
            Outcome::Inconclusive => challenge["status"] == "inconclusive",
            Outcome::Valid => verdicts().all(|verdict| verdict == true),
            Outcome::Invalid => verdicts().any(|verdict| verdict == false),
            Outcome::Unknown => verdicts().all(|verdict| verdict == "unknown"),
        }
    }
}

/// Returns whether a challenge is not solved although Maelstrom's checker accepts every run and no limit is missed.
fn only_eddy_rejects(challenge: &Value) -> bool {
    let misses_limit = |metric: &Value| {
        metric["limit"].is_number() && metric["worst"].as_f64() > metric["limit"].as_f64()
    };
    Outcome::NotSolved.holds(challenge)
        && Outcome::Valid.holds(challenge)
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
            (Outcome::of(rejects), Outcome::of(accepts)),
            (Outcome::NotSolved | Outcome::Inconclusive, Outcome::Solved)
                | (Outcome::Invalid, Outcome::Valid)
        )
        .then_some([rejects, accepts])
    })
}

/// The output of an `eddy test` line with `--json`, and the directory in which it ran.
pub(crate) struct Report {
    json: Value,
    directory: TempDir,
}

impl Report {
    /// Runs `line` in a new directory that has `files`, and `program` as `target/debug/my-node`.
    pub(crate) fn of(line: &str, program: &Path, files: &BTreeMap<String, String>) -> Report {
        // An earlier run would be a "previous build", and could make Eddy try more seeds.
        let directory = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
        let build_directory = directory.path().join("target/debug");
        fs::create_dir_all(&build_directory).unwrap();
        std::os::unix::fs::symlink(program, build_directory.join("my-node")).unwrap();
        for (name, text) in files {
            fs::write(directory.path().join(name), text).unwrap();
        }
        let output = process::Command::new(eddy())
            .args(line.split_whitespace().skip(1))
            .args(["--json", "--quiet"])
            .current_dir(&directory)
            .output()
            .unwrap();
        let mut json: Value = serde_json::from_slice(&output.stdout)
            .unwrap_or_else(|_| panic!("`{line}`: {output:?}"));
        // A search, such as `--crashes`, reports a single assessment instead of a list of challenges.
        if let Some(assessment) = json.get("assessment") {
            json["challenges"] = json!([{"status": assessment, "reason": json["reason"]}]);
        }
        Report { json, directory }
    }

    fn challenges(&self) -> &[Value] {
        self.json["challenges"].as_array().unwrap()
    }

    pub(crate) fn has(&self, outcome: Outcome) -> bool {
        self.challenges()
            .iter()
            .all(|challenge| outcome.holds(challenge))
    }

    pub(crate) fn mentions(&self, text: &str) -> bool {
        self.json.to_string().contains(text)
    }

    /// Returns an error unless the run has the logs that the lesson quotes, and the command's comment says whether only
    /// Eddy sees its failure.
    pub(crate) fn check_illustration(&self, command: &Command) -> Result<(), String> {
        for quote in command
            .quoted_logs
            .lines()
            .filter(|quote| !quote.is_empty())
        {
            let (node, line) = quote.split_once(": ").unwrap();
            let file = format!("store/latest/node-logs/{node}.log");
            let log = fs::read_to_string(self.directory.path().join(file)).unwrap();
            if !log.lines().any(|logged| logged == line) {
                return Err(format!("does not log `{quote}`:\n{log}"));
            }
        }
        if Outcome::of(command) == Outcome::NotSolved
            && !is_marked(command)
            && self.challenges().iter().any(only_eddy_rejects)
        {
            return Err(format!("needs a comment that ends with `{NEEDS_EDDY}`"));
        }
        Ok(())
    }
}

impl fmt::Display for Report {
    /// Writes the assessment of each challenge, with its reason.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for challenge in self.challenges() {
            let text = |key: &str| challenge[key].as_str().unwrap_or_default();
            write!(f, "{}. {} ", text("status"), text("reason"))?;
        }
        Ok(())
    }
}

/// Runs an `eddy test` line with `program` as `target/debug/my-node`, and returns the output of `--json`.
pub(crate) fn assess(program: &Path, line: &str) -> Value {
    Report::of(line, program, &BTreeMap::new()).json
}

/// Returns whether Eddy chooses simulation for a challenge. The results in the lessons depend on its seeds.
pub(crate) fn can_simulate() -> bool {
    let line = "eddy test 1 --bin target/debug/my-node --seeds 1";
    assess(Path::new("/usr/bin/true"), line)["bench"] == "simulated"
}

/// Returns how many seeds a command runs. Without `--seeds`, that depends on the test's size, as `maelstrom/docs/eddy.md`
/// says. For a group such as `3`, it is the count of the largest part.
pub(crate) fn seed_count(line: &str) -> u64 {
    if let Some(count) = number_after("--seeds", line) {
        return count;
    }
    let name = line.split_whitespace().nth(2).unwrap();
    let is_named = |suite: &&Suite| {
        let challenge = suite.challenge.as_deref().unwrap_or_default();
        suite.name == name || challenge.starts_with(name)
    };
    let count_for = |suite: &Suite| {
        let options = format!("{line} {}", suite.options);
        let [rate, seconds, nodes] = ["--rate", "--time-limit", "--node-count"]
            .map(|name| number_after(name, &options).unwrap());
        match rate * seconds {
            ..=500 => 10,
            operations @ 501..=5000 if operations * nodes <= 10_000 => 10,
            501..=5000 => 3,
            _ => 2,
        }
    };
    suites()
        .iter()
        .filter(is_named)
        .map(count_for)
        .min()
        .unwrap_or_else(|| panic!("`{line}` names no suite"))
}

/// Returns the value of the first occurrence of `option`.
fn number_after(option: &str, line: &str) -> Option<u64> {
    let mut from_option = line.split_whitespace().skip_while(|word| *word != option);
    from_option.nth(1).map(|value| value.parse().unwrap())
}

/// Returns a command's line with another number of seeds.
pub(crate) fn with_seeds(line: &str, count: u64) -> String {
    let count = count.to_string();
    let mut words: Vec<&str> = line.split_whitespace().collect();
    match words.iter().position(|word| *word == "--seeds") {
        Some(index) => words[index + 1] = &count,
        None => words.extend(["--seeds", &count]),
    }
    words.join(" ")
}

/// Returns the claim in the comment of each step's command.
pub(crate) fn claims() -> Vec<Claim> {
    let claim = |step: &Step, command: &Command| Claim {
        page: page_name(&step.page),
        subject: step.title.split_once(": ").unwrap().1.to_owned(),
        command: command.clone(),
        outcome: Outcome::of(command),
        symptom: None,
    };
    all_pages()
        .iter()
        .flatten()
        .flat_map(|step| step.commands.iter().map(|command| claim(step, command)))
        .collect()
}

#[test]
fn each_step_shows_a_test_and_each_fix_one_that_rejects_the_step_before() {
    for steps in all_pages() {
        for step in &steps {
            let outcomes: Vec<Outcome> = step.commands.iter().map(Outcome::of).collect();
            assert!(!outcomes.is_empty(), "{} has no test", step.title);
        }
        for (index, after) in steps.iter().enumerate().skip(1) {
            let mut earlier_steps = steps[..index].iter();
            let before = earlier_steps.rfind(|step| !step.is_detour()).unwrap();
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

#[test]
fn every_command_runs_fewer_seeds_than_lie_between_two_first_seeds() {
    assert_eq!(seed_count("eddy test 3c"), 10);
    assert_eq!(seed_count("eddy test 5b --time-limit 2"), 10);
    assert_eq!(seed_count("eddy test 3"), 3);
    for claim in all_claims() {
        assert!(seed_count(&claim.command.line) <= SEED_SPACING, "{claim}");
    }
}

#[test]
fn scripted_test_has_no_random_faults_unless_it_names_them() {
    let suites = suites();
    for claim in all_claims() {
        let line = &claim.command.line;
        let name = line.split_whitespace().nth(2).unwrap();
        let has_faults = suites
            .iter()
            .filter(|suite| suite.name == name || suite.challenge.as_deref() == Some(name))
            .any(|suite| suite.options.contains("--nemesis "));
        if has_faults && line.contains("--schedule") {
            assert!(line.contains("--nemesis "), "{claim} needs --nemesis none");
        }
    }
}

/// A reader's program samples other random numbers than ours, so a chosen seed would protect nobody.
#[test]
fn no_test_of_a_readers_program_names_its_seeds() {
    let challenges = Path::new(env!("CARGO_MANIFEST_DIR")).join("challenges");
    let pages = files_in(&challenges)
        .into_iter()
        .filter(|folder| folder.is_dir())
        .flat_map(|folder| files_in(&folder))
        .filter(|file| file.extension().is_some_and(|extension| extension == "md"));
    for page in pages {
        let text = fs::read_to_string(&page).unwrap();
        for line in text.lines().filter(|line| line.starts_with("eddy test ")) {
            let (command, _) = line.split_once(" # ").unwrap_or((line, ""));
            let names_seeds = command.contains("--seed ") || command.contains("..");
            assert!(!names_seeds, "{page:?}: {line}");
        }
    }
}

/// A program in the middle of a step is in no source file, so nothing else compiles it.
#[test]
#[ignore = "compiles and simulates each program in the middle of a step; `make ci` runs it"]
fn command_in_the_middle_of_a_step_gives_the_result_in_its_comment() {
    let steps: Vec<Step> = all_pages().into_iter().flatten().collect();
    let mut claims = claims();
    claims.retain(|claim| steps.iter().all(|step| step.source != claim.command.source));
    assert_all_hold(claims, &[Seeds::Few]);
}

#[test]
#[ignore = "runs whole official tests"]
fn every_command_gives_the_result_in_its_comment_on_demand() {
    assert_all_hold(claims(), &[Seeds::AsWritten]);
}
