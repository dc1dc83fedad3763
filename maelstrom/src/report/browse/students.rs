//! Who has solved what: each student's best run of each official test, as a page and as CSV.
//!
//! A student is the label of a run, as `eddy test --label` sets it, or else its program. A run with other options than
//! those of an official test solves no challenge, and is listed separately.

use std::collections::{BTreeMap, BTreeSet};

use maud::{Markup, html};

use super::run::Run;
use crate::history::History;
use crate::report::page::{badge, encoded};
use crate::suite::{Assessment, Bench, Conditions, Metrics, OfficialTest, Row, Trial};

/// The style sheet of the page.
pub(super) const STYLE: &str =
    "td { vertical-align: top; } .cause { max-width: 18rem; font-size: .9rem; }";

/// How runs end, the best first. "inconclusive" and "not solved" are valid runs that do not solve their challenge.
const ENDS: [&str; 8] = [
    "valid",
    "inconclusive",
    "not solved",
    "unknown",
    "invalid",
    "running",
    "broke off",
    "died",
];

/// The test that a run counts for.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Test<'a> {
    /// An official test, with its place in the course and its name.
    Official(usize, &'a str),
    /// Any other options, in words.
    Other(&'a str),
}

impl Test<'_> {
    fn name(self) -> String {
        match self {
            Test::Official(_, name) => name.to_owned(),
            Test::Other(options) => format!("unofficial: {options}"),
        }
    }
}

/// The best of a student's runs of one test.
struct Best<'a> {
    run: &'a Run,
    status: &'static str,
    cause: Option<String>,
    /// The number of runs that it is the best of.
    count: usize,
}

impl<'a> Best<'a> {
    fn of(run: &'a Run) -> Best<'a> {
        Best {
            run,
            status: run.entry.status(),
            cause: run.cause().map(str::to_owned),
            count: 0,
        }
    }

    /// A valid run must also be within the challenge's limits, and have no warning that disproves it.
    fn in_test(run: &'a Run, test: &OfficialTest) -> Best<'a> {
        let best = Best::of(run);
        let Some(results) = run
            .entry
            .results
            .as_ref()
            .filter(|_| best.status == "valid")
        else {
            return best;
        };
        // All of Fly.io's limits are on metrics that the results have without the history.
        let metrics = Metrics::read(results, &History::default());
        let assessment = Assessment::of(&Row {
            suite: test.suite.clone(),
            bench: Bench::Eddy,
            skipped: None,
            settings: None,
            runs: vec![Trial {
                warnings: run.warnings.clone(),
                ..Trial::of(Ok(metrics))
            }],
        });
        let Some(reason) = assessment.reason() else {
            return best;
        };
        Best {
            status: assessment.name(),
            cause: Some(reason.to_owned()),
            ..best
        }
    }

    fn rank(&self) -> usize {
        let end = ENDS.iter().position(|end| *end == self.status);
        end.unwrap_or(ENDS.len())
    }

    fn to_markup(&self) -> Markup {
        html! {
            a href={ "/" (encoded(&self.run.path)) "/" } { (badge(self.status)) }
            " " span.quiet { (self.count) @if self.count == 1 { " run" } @else { " runs" } }
            @if let Some(cause) = &self.cause { div.cause { (cause) } }
        }
    }
}

/// The best run of each student in each test.
type Table<'a> = BTreeMap<(&'a str, Test<'a>), Best<'a>>;

/// Finds the best runs. Of equally good ones the newest counts, which comes first in the list.
fn table<'a>(runs: &'a [Run], tests: &'a [OfficialTest]) -> Table<'a> {
    let mut table = Table::new();
    for run in runs {
        let student = run.label().unwrap_or(&run.entry.program);
        let conditions = run.entry.record.as_ref().and_then(Conditions::of);
        let mut results: Vec<(Test<'_>, Best<'_>)> = tests
            .iter()
            .enumerate()
            .filter(|(_, test)| Some(&test.conditions) == conditions.as_ref())
            .map(|(place, test)| {
                (
                    Test::Official(place, &test.suite.name),
                    Best::in_test(run, test),
                )
            })
            .collect();
        if results.is_empty() {
            let options = Some(run.description()).filter(|text| !text.is_empty());
            results.push((
                Test::Other(options.unwrap_or(&run.entry.workload)),
                Best::of(run),
            ));
        }
        for (test, result) in results {
            let earlier = table.remove(&(student, test));
            let count = 1 + earlier.as_ref().map_or(0, |best| best.count);
            let best = earlier
                .filter(|best| best.rank() <= result.rank())
                .unwrap_or(result);
            table.insert((student, test), Best { count, ..best });
        }
    }
    table
}

/// Returns the page: a table with a row for each student and a column for each official test, then the other runs.
pub(super) fn content(runs: &[Run], tests: &[OfficialTest]) -> Markup {
    let (official, others): (Table<'_>, Table<'_>) = table(runs, tests)
        .into_iter()
        .partition(|((_, test), _)| matches!(test, Test::Official(..)));
    let students: BTreeSet<&str> = official.keys().map(|(student, _)| *student).collect();
    let columns: BTreeSet<Test<'_>> = official.keys().map(|(_, test)| *test).collect();
    html! {
        p {
            "Each student's best run of each official test. "
            a href="/students.csv" { "Download as CSV" }
        }
        @if official.is_empty() {
            p.quiet { "No run has the options of an official test yet. " code { "eddy suite" } " uses them." }
        } @else {
            div.scroll { table {
                thead { tr { th { "who" } @for test in &columns { th { (test.name()) } } } }
                tbody { @for student in &students { tr {
                    th scope="row" { (student) }
                    @for test in &columns { td {
                        @if let Some(best) = official.get(&(*student, *test)) { (best.to_markup()) }
                    } }
                } } }
            } }
        }
        @if !others.is_empty() {
            h2 { "Other runs" }
            p.quiet { "These runs do not have the options of an official test, so they count for no challenge." }
            div.scroll { table {
                thead { tr { th { "who" } th { "best run" } th { "test" } } }
                tbody { @for ((student, test), best) in &others { tr {
                    th scope="row" { (student) } td { (best.to_markup()) } td { (test.name()) }
                } } }
            } }
        }
    }
}

/// Returns the table as CSV, a line for each student and test.
pub(super) fn csv(runs: &[Run], tests: &[OfficialTest]) -> String {
    let mut lines = "student,challenge,best run,cause,runs,time,directory\r\n".to_owned();
    for ((student, test), best) in table(runs, tests) {
        let fields = [
            student,
            &test.name(),
            best.status,
            best.cause.as_deref().unwrap_or_default(),
            &best.count.to_string(),
            &best.run.readable_time(),
            &best.run.path,
        ];
        lines += &fields.map(field).join(",");
        lines += "\r\n";
    }
    lines
}

/// Quotes a field if that is needed. A spreadsheet must not take what a student wrote for a formula.
fn field(text: &str) -> String {
    let guard = if text.starts_with(['=', '+', '-', '@', '\t', '\r']) {
        "'"
    } else {
        ""
    };
    match text.contains([',', '"', '\n', '\r']) {
        true => format!("\"{guard}{}\"", text.replace('"', "\"\"")),
        false => format!("{guard}{text}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::report::{RunEntry, RunRecord, RunState};
    use crate::suite::Suite;
    use eddy_bench::runner::{Warning, WarningKind};

    fn record(label: &str, nodes: usize) -> RunRecord {
        RunRecord {
            workload: "broadcast".to_owned(),
            description: format!("seed 1: broadcast on {nodes}"),
            label: Some(label.to_owned()),
            nodes: (0..nodes).map(|node| format!("n{node}")).collect(),
            ..RunRecord::default()
        }
    }

    fn valid_run(record: RunRecord, msgs_per_op: f64) -> Run {
        let results = format!(
            "{{:valid? true, :net {{:servers {{:msgs-per-op {msgs_per_op:.1}}}}},
               :workload {{:stable-latencies {{0.5 300, 1 500}}}}}}"
        );
        Run {
            path: "broadcast/time".to_owned(),
            entry: RunEntry {
                state: RunState::Finished,
                verdict: Some(crate::check::Verdict::Valid),
                cause: None,
                record: Some(record),
                program: String::new(),
                workload: "broadcast".to_owned(),
                results: crate::edn::parse(&results).ok(),
            },
            warnings: Vec::new(),
        }
    }

    #[test]
    fn run_counts_only_for_the_official_tests_whose_options_it_has() {
        let tests = ["3d", "3e"].map(|challenge| OfficialTest {
            suite: Suite::named(challenge).unwrap().remove(0),
            conditions: Conditions::of(&record("", 25)).unwrap(),
        });
        let steered = RunRecord {
            command: Some("eddy test --schedule heal.jsonl".to_owned()),
            ..record("Cy", 25)
        };
        let mut deadlocked = valid_run(record("Di", 25), 1.0);
        deadlocked.warnings.push(Warning {
            kind: WarningKind::Deadlock,
            node: None,
            count: 1,
            first: "n0 waits for n1".to_owned(),
        });
        let runs = [
            valid_run(record("Ann", 1), 0.0),
            valid_run(record("Bob", 25), 50.0),
            valid_run(record("Bob", 25), 24.0),
            valid_run(steered, 1.0),
            deadlocked,
        ];
        let csv = csv(&runs, &tests);
        let start = |line: &str| line.split(',').take(3).collect::<Vec<_>>().join(",");
        assert_eq!(
            csv.lines().skip(1).map(start).collect::<Vec<_>>(),
            [
                "Ann,unofficial: broadcast on 1,valid",
                "Bob,broadcast-3d,valid",
                "Bob,broadcast-3e,not solved",
                "Cy,unofficial: broadcast on 25,valid",
                "Di,broadcast-3d,not solved",
                "Di,broadcast-3e,not solved",
            ]
        );
        let page = content(&runs, &tests).into_string();
        let (official, others) = page.split_once("Other runs").unwrap();
        assert!(
            official.contains("limit of 20") && !official.contains("Ann"),
            "{page}"
        );
        assert!(others.contains("Ann"), "{page}");
    }

    #[test]
    fn field_of_csv_is_quoted_and_never_a_formula() {
        let cases = [
            ("Ann", "Ann"),
            ("lost, 3 values", "\"lost, 3 values\""),
            ("said \"no\"", "\"said \"\"no\"\"\""),
            ("=1+1", "'=1+1"),
        ];
        for (text, quoted) in cases {
            assert_eq!(field(text), quoted);
        }
    }
}
