//! Formats results as Markdown.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;

use super::root;
use super::sources::{MAELSTROM, SIMULATED, SuiteResult};
use crate::suites::Suite;

/// The targets that the tables show: the key in `suites.toml`, and its label.
const TARGETS: [(&str, &str); 6] = [
    ("msgs_per_op", "msgs/op"),
    ("median", "ms median"),
    ("p99", "ms p99"),
    ("max", "ms max"),
    ("connected-median-ms", "ms median"),
    ("connected-max-ms", "ms max"),
];

fn targets(targets: &BTreeMap<String, f64>) -> String {
    let shown: Vec<String> = TARGETS
        .iter()
        .filter_map(|(key, label)| Some(format!("{} {label}", targets.get(*key)?)))
        .collect();
    shown.join(", ")
}

/// Returns a table without the columns that are empty in every row.
fn table<const N: usize>(header: [&str; N], rows: Vec<[String; N]>) -> String {
    let columns: Vec<usize> = (0..N)
        .filter(|&column| rows.iter().any(|row| !row[column].is_empty()))
        .collect();
    let line = |cells: [&str; N]| {
        let cells: Vec<&str> = columns.iter().map(|&column| cells[column]).collect();
        format!("| {} |\n", cells.join(" | "))
    };
    let mut text = format!("{}|{}\n", line(header), "---|".repeat(columns.len()));
    for row in &rows {
        text += &line(row.each_ref().map(String::as_str));
    }
    text
}

fn one_file_path(challenge: &str) -> String {
    format!("challenges/{challenge}/src/simple.rs")
}

/// A solution and the results of one test. Suites with the same options are the same test, such as 5b and 5c.
struct Row {
    suites: Vec<Suite>,
    is_one_file: bool,
    result: SuiteResult,
}

impl Row {
    /// Returns one row for each solution and test, with the result of the test's first suite.
    fn all_in(names: &[&str]) -> Vec<Row> {
        let mut rows: Vec<Row> = Vec::new();
        for (suite, result) in SuiteResult::all_in(names) {
            let is_one_file = result.is_one_file();
            // A suite's `args` go only to the hardened solution.
            let same_test = rows.iter_mut().find(|row| {
                row.is_one_file == is_one_file
                    && row.suite().options == suite.options
                    && (is_one_file || row.suite().args == suite.args)
            });
            match same_test {
                Some(row) => row.suites.push(suite),
                None => rows.push(Row {
                    suites: vec![suite],
                    is_one_file,
                    result,
                }),
            }
        }
        rows
    }

    fn suite(&self) -> &Suite {
        &self.suites[0]
    }

    /// Returns the lowest of Fly.io's limits for each metric.
    fn limits(&self) -> BTreeMap<String, f64> {
        let mut limits = BTreeMap::new();
        for (metric, &limit) in self.suites.iter().flat_map(|suite| &suite.fly) {
            let lowest = limits.entry(metric.clone()).or_insert(limit);
            *lowest = limit.min(*lowest);
        }
        limits
    }

    fn names(&self) -> String {
        let names: Vec<String> = self
            .suites
            .iter()
            .map(|suite| format!("`{}`", suite.name))
            .collect();
        names.join(", ")
    }

    fn solution(&self) -> String {
        match &self.suite().args {
            _ if self.is_one_file => "one file".to_owned(),
            Some(args) => format!("hardened, `{args}`"),
            None => "hardened".to_owned(),
        }
    }

    fn has_partitions(&self) -> bool {
        self.suite().options.contains("--nemesis partition")
    }

    fn msgs_per_op(&self) -> String {
        format!("{:.2}", self.result.metric("msgs/op"))
    }

    /// Returns whether the latencies are those of a set under faults.
    fn has_connected_latencies(&self) -> bool {
        self.suite().options.contains("--nemesis") && self.result.has_metric("stable-count")
    }

    /// Returns the median, the 99th percentile and the maximum. A result that lacks them gets dashes.
    fn latencies(&self, decimals: usize) -> [String; 3] {
        let names = if self.has_connected_latencies() {
            [
                "connected-median-ms",
                "connected-p99-ms",
                "connected-max-ms",
            ]
        } else {
            ["median ms", "99th ms", "max ms"]
        };
        names.map(|name| {
            if self.result.has_metric(name) {
                format!("{:.decimals$}", self.result.metric(name))
            } else {
                "–".to_owned()
            }
        })
    }

    /// Returns the targets that the run had to meet and whether it did, or nothing if it had none.
    fn outcome(&self, enforced: &BTreeMap<String, f64>) -> String {
        // `met` covers only the row's first suite, and 3e allows fewer messages than 3d.
        let is_met = self.result.met
            && enforced
                .get("msgs_per_op")
                .is_none_or(|&limit| self.result.metric("msgs/op") <= limit);
        match targets(enforced) {
            text if text.is_empty() => text,
            text if is_met => format!("solved: {text}"),
            text => format!("**missed**: {text}"),
        }
    }
}

/// Returns an excerpt of the table of `make test-broadcast`.
pub fn first_command() -> String {
    let rows = Row::all_in(SIMULATED);
    let line = |label: &str, [one_file, hardened]: [[String; 3]; 2], result: &str| {
        let cells =
            |[messages, median, max]: [String; 3]| format!("{messages:>8}{median:>8}{max:>8}");
        let text = format!(
            "{label:<30}{}    {}  {result}",
            cells(one_file),
            cells(hardened)
        );
        text.trim_end().to_owned() + "\n"
    };
    let row_of = |suite: &str, is_one_file: bool| {
        rows.iter()
            .find(|row| row.suite().name == suite && row.is_one_file == is_one_file)
            .unwrap_or_else(|| panic!("{suite} has no result: run scripts/measure-suites"))
    };
    let results = |label: &str, suite: &str| {
        let solutions = [true, false].map(|is_one_file| row_of(suite, is_one_file));
        assert!(solutions.iter().all(|row| row.result.met), "{suite}");
        let cells = solutions.map(|row| {
            let [median, _, max] = row.latencies(0);
            [row.msgs_per_op(), median, max]
        });
        line(label, cells, "solved")
    };
    let headings = ["msgs/op", "median", "max"].map(str::to_owned);
    let limits = &row_of("broadcast-3d", false).suite().fly;
    let limits = ["msgs_per_op", "median", "max"].map(|name| format!("≤ {}", limits[name]));
    [
        "```text\n",
        &format!("{:<30}{:<28}hardened\n", "in simulation", "one file"),
        &line("test", [headings.clone(), headings], "result"),
        "...\n",
        &results("3d  25 nodes, 100 ms per hop", "broadcast-3d"),
        &line("    Fly.io's limit", [limits.clone(), limits], ""),
        "...\n",
        &results("broadcast-partition", "broadcast-partition"),
        &results("broadcast-pause", "broadcast-pause"),
        "```\n",
    ]
    .concat()
}

/// Returns the table of the simulated runs of Fly.io's challenges, followed by their release.
pub fn challenges() -> String {
    let header = [
        "suite",
        "solution",
        "seeds",
        "msgs/op",
        "median ms",
        "max ms",
        "Fly.io's limit",
    ];
    let cells = |row: &Row| {
        let [median, _, max] = row.latencies(1);
        [
            row.names(),
            row.solution(),
            row.result.run_count().to_string(),
            row.msgs_per_op(),
            median,
            max,
            row.outcome(&row.limits()),
        ]
    };
    let mut rows = Row::all_in(SIMULATED);
    rows.retain(|row| row.suite().challenge.is_some());
    let table = table(header, rows.iter().map(cells).collect());
    format!("{table}\n{}", origins(&rows))
}

/// Returns the header of a table of single runs.
fn run_header(target: &str) -> [&str; 7] {
    [
        "suite",
        "solution",
        "msgs/op",
        "median ms",
        "p99 ms",
        "max ms",
        target,
    ]
}

/// Returns the table of the simulated runs of the suites that are not Fly.io's challenges.
pub fn simulated() -> String {
    let cells = |row: &Row| {
        let [median, p99, max] = row.latencies(1);
        let goal = if row.is_one_file {
            String::new()
        } else {
            row.outcome(&row.suite().ours)
        };
        let msgs_per_op = row.msgs_per_op();
        [
            row.names(),
            row.solution(),
            msgs_per_op,
            median,
            p99,
            max,
            goal,
        ]
    };
    let mut rows = Row::all_in(SIMULATED);
    rows.retain(|row| row.suite().challenge.is_none());
    table(run_header("our goal"), rows.iter().map(cells).collect())
}

/// Returns the table of the runs on Maelstrom, followed by their releases.
///
/// Maelstrom's partitions differ in every run, so two runs with partitions cannot be compared. Such a test shows only
/// the hardened solution, and no latency other than the connected one.
pub fn maelstrom() -> String {
    let all_rows = Row::all_in(MAELSTROM);
    let (unlisted, listed): (Vec<_>, Vec<_>) = all_rows
        .iter()
        .partition(|row| row.is_one_file && row.has_partitions());
    let cells = |row: &Row| {
        let [median, p99, max] = if row.has_partitions() && !row.has_connected_latencies() {
            ["–"; 3].map(str::to_owned)
        } else {
            row.latencies(1)
        };
        let msgs_per_op = row.msgs_per_op();
        let limit = row.outcome(&row.limits());
        [
            row.names(),
            row.solution(),
            msgs_per_op,
            median,
            p99,
            max,
            limit,
        ]
    };
    let table = table(
        run_header("Fly.io's limit"),
        listed.into_iter().map(cells).collect(),
    );
    let unlisted: Vec<String> = unlisted.into_iter().map(Row::names).collect();
    format!(
        "{table}\nThe one-file solutions are also valid in {}.\n\n{}",
        unlisted.join(", "),
        origins(&all_rows),
    )
}

/// Says which releases were measured, and when.
fn origins(rows: &[Row]) -> String {
    let origins: BTreeSet<String> = rows
        .iter()
        .map(|row| format!("release {} on {}", row.result.release, row.result.date))
        .collect();
    format!("Measured with {}.\n", Vec::from_iter(origins).join(" and "))
}

/// Returns the README's cell for a challenge's one-file solution, or `None` if it has none.
pub fn one_file_cell(challenge: &str) -> Option<String> {
    let path = one_file_path(challenge);
    let source = fs::read_to_string(root().join(&path)).ok()?;
    Some(format!("[{} lines]({path})", source.lines().count()))
}
