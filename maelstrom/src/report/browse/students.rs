//! Reports each student's best attempt at each official test, as a web page and as CSV. An *official test* is the test
//! that Fly.io prescribes for a challenge.
//!
//! A run's label (`eddy test --label`) identifies the student. If a run has no label, the program's command line is
//! used instead. An *attempt* consists of all runs of one test with the same build of the student's program. A single
//! failing run makes the attempt fail, because the other runs may have passed by luck.
//!
//! A run whose options match no official test does not count toward any challenge. Such runs are listed separately.

use std::collections::{BTreeMap, BTreeSet};

use eddy_harness::tools::text::counted;
use maud::{Html, html};

use super::run::ListedRun;
use crate::check::Verdict;
use crate::report::page::{badge, percent_encode};
use crate::results::{Assessment, Harness, RunResult, SuiteResult, SuiteStatus};
use crate::session::Stamp;
use crate::spec::{Conditions, OfficialTest};
use crate::stored::{StoredAssessment, StoredRun, exported_status};
use crate::suite::Suite;
use crate::table::Table;

/// The style sheet of the page.
pub(super) const STYLE: &str =
    "td .quiet { white-space: nowrap; } .cause { max-width: 18rem; font-size: .9rem; }";

/// How an attempt has ended, best first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Status {
    /// The attempt solves its challenge.
    Solved,
    Inconclusive,
    /// The checker accepted the history, but the attempt has another bug or misses a limit.
    NotSolved,
    Unknown,
    Invalid,
    Running,
    Aborted,
    Died,
}

impl Status {
    fn of(run: &StoredRun) -> Status {
        let Some(result) = &run.result else {
            return if run.is_running {
                Status::Running
            } else {
                Status::Died
            };
        };
        match result.verdict() {
            _ if result.is_inconclusive() => Status::Inconclusive,
            Some(Verdict::Valid) if result.has_bug() => Status::NotSolved,
            Some(Verdict::Valid) => Status::Solved,
            Some(Verdict::Unknown) => Status::Unknown,
            Some(Verdict::Invalid) => Status::Invalid,
            None => Status::Aborted,
        }
    }

    fn name(self) -> &'static str {
        match self {
            Status::Solved => "valid",
            Status::Inconclusive => "inconclusive",
            Status::NotSolved => "not solved",
            Status::Unknown => "unknown",
            Status::Invalid => "invalid",
            Status::Running => "running",
            Status::Aborted => "aborted",
            Status::Died => "died",
        }
    }
}

/// The test that a run attempted.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Test<'a> {
    /// An official test. The fields are the test's index in the list of official tests, and the test's name.
    Official(usize, &'a str),
    /// An unofficial test, with a description of its options.
    Unofficial(&'a str),
}

impl Test<'_> {
    fn name(self) -> String {
        match self {
            Test::Official(_, name) => name.to_owned(),
            Test::Unofficial(options) => format!("unofficial: {options}"),
        }
    }
}

/// The outcome of a student's attempt at one test.
struct Attempt<'a> {
    /// The run that the report links to. If any run of the attempt failed, the report links to a failed run.
    run: &'a ListedRun,
    status: Status,
    /// The reason why the attempt does not count as a solution, if known.
    cause: Option<String>,
    /// How many times the student ran the test. For a best attempt, this includes the runs of the other attempts.
    run_count: usize,
}

impl<'a> Attempt<'a> {
    fn from_run(run: &'a ListedRun) -> Attempt<'a> {
        Attempt {
            run,
            status: Status::of(&run.stored),
            cause: run.stored.cause(),
            run_count: 1,
        }
    }

    /// Combines the runs of one build into an attempt. `suite` defines what the test requires. `runs` must be sorted
    /// newest first.
    fn from_runs(runs: &[&'a ListedRun], suite: &Suite) -> Attempt<'a> {
        let (finished_runs, results): (Vec<&ListedRun>, Vec<_>) = runs
            .iter()
            .filter_map(|run| Some((*run, run.stored.result.clone()?)))
            .unzip();
        let result = SuiteResult::new(suite.clone(), Harness::Eddy, results);
        let representative = finished_runs
            .get(result.failing_run_index().unwrap_or(0))
            .unwrap_or(&runs[0]);
        let mut attempt = Attempt::from_run(representative);
        attempt.run_count = runs.len();
        if representative
            .stored
            .result
            .as_ref()
            .and_then(RunResult::verdict)
            == Some(Verdict::Valid)
        {
            (attempt.status, attempt.cause) = match assess(result, runs) {
                Assessment::Solved => (Status::Solved, attempt.cause),
                Assessment::NotSolved(reason) => (Status::NotSolved, Some(reason)),
                Assessment::Inconclusive(reason) => (Status::Inconclusive, Some(reason)),
            };
        }
        attempt
    }

    fn to_markup(&self, test: Test<'_>) -> Html {
        let outcome = match (self.status, test) {
            (Status::Solved, Test::Official(..)) => "solved",
            (status, _) => status.name(),
        };
        html! {
            a href={ "/" (percent_encode(&self.run.path)) "/" } { (badge(outcome)) }
            " " span.quiet { (counted(self.run_count, "run")) }
            @if let Some(cause) = &self.cause { div.cause { (cause) } }
        }
    }
}

/// Assesses the stored runs of an attempt as `eddy test` would. `result` has those runs, but a simulated test stores only
/// some, so the assessments that were stored with them count too. Those may be of another test with the same options.
fn assess(result: SuiteResult, runs: &[&ListedRun]) -> Assessment {
    let stored = Vec::from_iter(runs.iter().flat_map(|run| &run.stored.assessments));
    let worst_runs = stored
        .iter()
        .filter(|stored| stored.status != SuiteStatus::Inconclusive)
        .filter_map(|stored| stored.worst_run());
    let mut with_worst = result.clone();
    with_worst.runs = worst_runs.collect();
    let reason_of = |stored: &StoredAssessment| stored.reasons.join("; ");
    if let Some(failed) = stored.iter().find(|stored| stored.has_found_bug()) {
        return Assessment::NotSolved(reason_of(failed));
    }
    let assessment = result.assessment();
    if let Assessment::NotSolved(_) = assessment {
        return assessment;
    }
    if !with_worst.runs.is_empty()
        && let missed @ Assessment::NotSolved(_) = with_worst.assessment()
    {
        return missed;
    }
    if let Some(newest) = stored
        .first()
        .filter(|newest| newest.status == SuiteStatus::Inconclusive)
    {
        return Assessment::Inconclusive(reason_of(newest));
    }
    let has_passed_with_partitions = stored.iter().any(|stored| {
        stored.tag.suite.challenge.is_some()
            && !stored.tag.has_custom_options
            && matches!(stored.status, SuiteStatus::Solved | SuiteStatus::MissedGoal)
    });
    if assessment == Assessment::Solved
        && result.suite.needs_partition_run
        && !has_passed_with_partitions
    {
        return Assessment::Inconclusive(format!(
            "This test also needs a run with partitions, which `eddy test {}` performs",
            result.suite.short_name()
        ));
    }
    assessment
}

/// The best attempt of each student at each test.
type BestAttempts<'a> = BTreeMap<(&'a str, Test<'a>), Attempt<'a>>;

/// The runs of one attempt, newest first.
struct RunGroup<'a> {
    student: &'a str,
    test: Test<'a>,
    runs: Vec<&'a ListedRun>,
}

/// Groups runs by student, test and build. Each run of an unofficial test gets a group of its own.
fn group_runs<'a>(runs: &'a [ListedRun], tests: &'a [OfficialTest]) -> Vec<RunGroup<'a>> {
    let mut groups: Vec<RunGroup<'a>> = Vec::new();
    for run in runs {
        let student = run.label().unwrap_or(&run.stored.program);
        for test in attempted_tests(run, tests) {
            let same_build = groups.iter_mut().find(|group| {
                group.student == student && group.test == test && is_same_build(run, group.runs[0])
            });
            match (same_build, test) {
                (Some(group), Test::Official(..)) => group.runs.push(run),
                _ => groups.push(RunGroup {
                    student,
                    test,
                    runs: vec![run],
                }),
            }
        }
    }
    groups
}

/// Finds the best attempts among `runs`, which must be sorted newest first. The newest attempt wins
/// a tie.
fn best_attempts<'a>(runs: &'a [ListedRun], tests: &'a [OfficialTest]) -> BestAttempts<'a> {
    let mut attempts = BestAttempts::new();
    for group in group_runs(runs, tests) {
        let attempt = match group.test {
            Test::Official(index, _) => Attempt::from_runs(&group.runs, &tests[index].suite),
            Test::Unofficial(_) => Attempt::from_run(group.runs[0]),
        };
        let key = (group.student, group.test);
        let Some(best) = attempts.get_mut(&key) else {
            attempts.insert(key, attempt);
            continue;
        };
        let run_count = best.run_count + attempt.run_count;
        if attempt.status < best.status {
            *best = attempt;
        }
        best.run_count = run_count;
    }
    attempts
}

/// Returns the tests that a run attempted. There can be several, because some official tests have the same options.
fn attempted_tests<'a>(run: &'a ListedRun, tests: &'a [OfficialTest]) -> Vec<Test<'a>> {
    let conditions = run.stored.record.as_ref().and_then(Conditions::of);
    let official_tests: Vec<Test<'_>> = tests
        .iter()
        .enumerate()
        .filter(|(_, test)| Some(&test.conditions) == conditions.as_ref())
        .map(|(test_index, test)| Test::Official(test_index, &test.suite.name))
        .collect();
    if !official_tests.is_empty() {
        return official_tests;
    }
    let options = match run.description() {
        "" => run.stored.workload.as_str(),
        description => description,
    };
    vec![Test::Unofficial(options)]
}

/// Returns whether two runs are known to use the same build and arguments. Returns `false` if either run was
/// interrupted, because such a run says nothing about whether the build is correct.
fn is_same_build(a: &ListedRun, b: &ListedRun) -> bool {
    let build = |run: &ListedRun| {
        if run.stored.is_interrupted {
            return None;
        }
        let record = run.stored.record.as_ref()?;
        let stamp = Stamp::identity(record.program_stamp.as_ref()?);
        Some((stamp.to_owned(), record.program.clone()))
    };
    build(a).is_some() && build(a) == build(b)
}

/// Renders a table with one row per student and one column per official test. A second table lists the unofficial runs.
pub(super) fn render(runs: &[ListedRun], tests: &[OfficialTest]) -> Html {
    let (official_attempts, unofficial_attempts): (BestAttempts<'_>, BestAttempts<'_>) =
        best_attempts(runs, tests)
            .into_iter()
            .partition(|((_, test), _)| matches!(test, Test::Official(..)));
    let students: BTreeSet<&str> = official_attempts
        .keys()
        .map(|(student, _)| *student)
        .collect();
    let columns: BTreeSet<Test<'_>> = official_attempts.keys().map(|(_, test)| *test).collect();
    let names = columns.iter().map(|test| test.name());
    let mut official_table = Table::new(["who".to_owned()].into_iter().chain(names));
    for student in students {
        let cell = |test: &Test<'_>| {
            official_attempts
                .get(&(student, *test))
                .map_or_default(|best| best.to_markup(*test))
        };
        official_table.push(
            [html! { (student) }]
                .into_iter()
                .chain(columns.iter().map(cell)),
        );
    }
    let mut unofficial_table = Table::new(["who", "best run", "test"]);
    for ((student, test), best) in &unofficial_attempts {
        unofficial_table.push([
            html! { (student) },
            best.to_markup(*test),
            html! { (test.name()) },
        ]);
    }
    html! {
        p {
            "Each student's best attempt at each official test. "
            a href="/students.csv" { "Download as CSV" }
        }
        @if official_attempts.is_empty() {
            p.quiet { "No run has the options of an official test yet. " code { "eddy test 3c" } " uses them." }
        } @else {
            (official_table.to_html())
        }
        @if !unofficial_attempts.is_empty() {
            h2 { "Other runs" }
            p.quiet { "These runs do not have the options of an official test, so they count for no challenge." }
            (unofficial_table.to_html())
        }
    }
}

/// Returns the best attempts as CSV, with one line for each combination of student and test.
pub(super) fn to_csv(runs: &[ListedRun], tests: &[OfficialTest]) -> String {
    let mut table = Table::new([
        "student",
        "challenge",
        "best run",
        "cause",
        "runs",
        "time",
        "directory",
    ]);
    for ((student, test), best) in best_attempts(runs, tests) {
        table.push([
            student.to_owned(),
            test.name(),
            exported_status(best.status.name()).to_owned(),
            best.cause.unwrap_or_default(),
            best.run_count.to_string(),
            best.run.formatted_start_time(),
            best.run.path.clone(),
        ]);
    }
    table.to_csv()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::History;
    use crate::results::Metrics;
    use eddy_harness::run::store::RunRecord;
    use eddy_harness::run::warning::{Warning, WarningKind};

    fn record(label: &str, node_count: usize) -> RunRecord {
        RunRecord {
            workload: "broadcast".to_owned(),
            description: format!("seed 1: broadcast on {node_count}"),
            label: Some(label.to_owned()),
            nodes: (0..node_count).map(|node| format!("n{node}")).collect(),
            ..RunRecord::default()
        }
    }

    fn valid_run(record: RunRecord, msgs_per_op: f64) -> ListedRun {
        let results = format!(
            "{{:valid? true, :net {{:servers {{:msgs-per-op {msgs_per_op:.1}}}}},
               :workload {{:stable-latencies {{0.5 300, 1 500}}}}}}"
        );
        let results = crate::edn::parse(&results).unwrap();
        let stored = StoredRun {
            result: Some(RunResult::from_metrics(Metrics::read(
                &results,
                &History::default(),
            ))),
            record: Some(record),
            ..StoredRun::default()
        };
        let path = "broadcast/time".to_owned();
        ListedRun { path, stored }
    }

    #[test]
    fn run_counts_only_for_official_tests_with_matching_options() {
        let tests = ["3d", "3e"].map(|challenge| OfficialTest {
            suite: Suite::named(challenge).unwrap().remove(0),
            conditions: Conditions::of(&record("", 25)).unwrap(),
        });
        // The option `--schedule` makes a run unofficial.
        let record_with_schedule = RunRecord {
            command: Some("eddy test --schedule heal.jsonl".to_owned()),
            ..record("Cy", 25)
        };
        let mut split_brain = valid_run(record("Di", 25), 1.0);
        split_brain
            .stored
            .result
            .as_mut()
            .unwrap()
            .revise(|_, warnings| {
                warnings.push(Warning {
                    kind: WarningKind::TwoLeaders,
                    node: None,
                    count: 1,
                    first: "n0 and n1 lead term 2".to_owned(),
                    subject: Default::default(),
                })
            });
        let same_build_record = RunRecord {
            program_stamp: Some("1@2".to_owned()),
            ..record("Ed", 25)
        };
        // Flo's run passed, but her test of 3d failed in another one.
        let mut failed_test = SuiteResult::example("3d", &[]);
        failed_test.runs.extend(split_brain.stored.result.clone());
        let mut passed_run = valid_run(record("Flo", 25), 1.0);
        passed_run.stored.assessments = vec![StoredAssessment::new(&failed_test, Some(1))];
        // Gus and Hal ran `eddy test`, which stored only their first run. Hal's second run misses 3e's limit.
        let tested_run = |label, msgs_per_op: [f64; 2]| {
            let mut result = SuiteResult::example_3d(&msgs_per_op);
            result.suite.goals.clear();
            let mut run = valid_run(record(label, 25), msgs_per_op[0]);
            run.stored.assessments = vec![StoredAssessment::new(&result, Some(1))];
            run
        };
        // The limit is 30 messages per operation in challenge 3d, and 20 in 3e. Ed's two runs use the same build, so
        // they form one attempt. Bob's builds are unknown, so each of his runs is a separate attempt.
        // Neither has a run with partitions.
        let runs = [
            valid_run(same_build_record.clone(), 24.0),
            valid_run(same_build_record, 31.0),
            valid_run(record("Ann", 1), 0.0),
            valid_run(record("Bob", 25), 50.0),
            valid_run(record("Bob", 25), 24.0),
            valid_run(record_with_schedule, 1.0),
            split_brain,
            passed_run,
            tested_run("Gus", [1.0, 2.0]),
            tested_run("Hal", [1.0, 24.0]),
        ];
        let csv = to_csv(&runs, &tests);
        let first_columns = |line: &str| line.split(',').take(3).collect::<Vec<_>>().join(",");
        assert_eq!(
            csv.lines().skip(1).map(first_columns).collect::<Vec<_>>(),
            [
                "Ann,unofficial: broadcast on 1,valid",
                "Bob,broadcast-3d,inconclusive",
                "Bob,broadcast-3e,not solved",
                "Cy,unofficial: broadcast on 25,valid",
                "Di,broadcast-3d,not solved",
                "Di,broadcast-3e,not solved",
                "Ed,broadcast-3d,not solved",
                "Ed,broadcast-3e,not solved",
                "Flo,broadcast-3d,not solved",
                "Flo,broadcast-3e,not solved",
                "Gus,broadcast-3d,valid",
                "Gus,broadcast-3e,valid",
                "Hal,broadcast-3d,valid",
                "Hal,broadcast-3e,not solved",
            ]
        );
        let page = render(&runs, &tests).into_string();
        let (official_section, unofficial_section) = page.split_once("Other runs").unwrap();
        assert!(
            official_section.contains("limit of 20") && !official_section.contains("Ann"),
            "{page}"
        );
        assert!(unofficial_section.contains("Ann"), "{page}");
    }
}
