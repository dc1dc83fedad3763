//! Formats results as Markdown.

use std::collections::BTreeMap;
use std::fs;

use super::root;
use super::sources::{MAELSTROM, ONE_FILE, Reference, SIMULATED, SuiteResult};
use crate::suites::{Suite, suites};

/// The targets that the tables show: the key in `suites.toml`, and its label.
const TARGETS: [(&str, &str); 4] = [
    ("msgs_per_op", "msgs/op"),
    ("median", "ms median"),
    ("p99", "ms p99"),
    ("max", "ms max"),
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

fn hardened_label(suite: &Suite) -> String {
    match &suite.args {
        Some(args) => format!("hardened, `{args}`"),
        None => "hardened".to_owned(),
    }
}

/// Returns the README's table of the challenges for which Fly.io limits messages and latency, as measured on Maelstrom,
/// and the durations of the commands that print it.
pub fn headline() -> String {
    let header = [
        "challenge",
        "solution",
        "msgs/op",
        "median latency",
        "max latency",
    ];
    let results = SuiteResult::all_in(MAELSTROM);
    let mut rows = Vec::new();
    let mut durations = BTreeMap::new();
    for suite in suites() {
        let (Some(number), Some(limit)) = (&suite.challenge, suite.fly.get("msgs_per_op")) else {
            continue;
        };
        rows.push([
            format!("{} {number}", suite.bin),
            "Fly.io's limit".to_owned(),
            limit.to_string(),
            format!("{} ms", suite.fly["median"]),
            format!("{} ms", suite.fly["max"]),
        ]);
        for (_, result) in results.iter().filter(|(it, _)| it.name == suite.name) {
            let mut command = format!("make test-{}", suite.bin);
            let solution = if result.is_one_file() {
                command += &format!(" ARGS='{}'", ONE_FILE.join(" "));
                format!(
                    "[one file]({}), `{}`",
                    one_file_path(&suite.bin),
                    ONE_FILE.join(" ")
                )
            } else {
                hardened_label(&suite)
            };
            durations.extend(result.group_seconds.map(|seconds| (command, seconds)));
            rows.push([
                String::new(),
                solution + result.load_mark(),
                format!("**{:.2}**", result.metric("msgs/op")),
                format!("{:.0} ms", result.metric("median ms")),
                format!("{:.0} ms", result.metric("max ms")),
            ]);
        }
    }
    let mut text = table(header, rows);
    if !durations.is_empty() {
        text.push('\n');
    }
    for (command, seconds) in durations {
        let (minutes, seconds) = (seconds / 60, seconds % 60);
        text += &format!("`{command}` takes {minutes} min {seconds} s on Maelstrom.\n");
    }
    text
}

/// Returns the table of `maelstrom/reference.json`.
pub fn reference() -> String {
    let header = [
        "challenge",
        "solution",
        "seeds",
        "msgs/op",
        "median ms",
        "max ms",
        "Fly.io's limit",
    ];
    let mut rows = Vec::new();
    for suite in suites() {
        let solutions = [
            ("one file".to_owned(), Reference::one_file(&suite)),
            (hardened_label(&suite), Reference::hardened(&suite)),
        ];
        for (solution, reference) in solutions {
            let (Some(number), Some(reference)) = (&suite.challenge, reference) else {
                continue;
            };
            rows.push([
                format!("{number} {}", suite.bin),
                solution,
                reference.seeds().to_string(),
                format!("{:.2}", reference.msgs_per_op()),
                format!("{:.0}", reference.median_ms()),
                format!("{:.0}", reference.max_ms()),
                targets(&suite.fly),
            ]);
        }
    }
    table(header, rows)
}

/// Returns the table of the results in each `docs/results/NAME.json`.
pub fn of_suites(names: &[&str]) -> String {
    let header = [
        "suite",
        "msgs/op",
        "median ms",
        "p99 ms",
        "max ms",
        "Fly.io's limit",
        "our goal",
        "met",
        "measured",
    ];
    let row = |(suite, result): (Suite, SuiteResult)| {
        let (name, goals) = if result.is_one_file() {
            (format!("`{}`, one file", suite.name), String::new())
        } else {
            (format!("`{}`", suite.name), targets(&suite.ours))
        };
        [
            name + result.load_mark(),
            format!("{:.2}", result.metric("msgs/op")),
            format!("{:.1}", result.metric("median ms")),
            format!("{:.1}", result.metric("99th ms")),
            format!("{:.1}", result.metric("max ms")),
            targets(&suite.fly),
            goals,
            if result.met { "yes" } else { "no" }.to_owned(),
            result.date,
        ]
    };
    table(
        header,
        SuiteResult::all_in(names).into_iter().map(row).collect(),
    )
}

/// Returns the README's cell for a challenge's one-file solution, or `None` if it has none.
pub fn one_file_cell(challenge: &str) -> Option<String> {
    let path = one_file_path(challenge);
    let source = fs::read_to_string(root().join(&path)).ok()?;
    let link = format!("[{} lines]({path})", source.lines().count());
    Some(match one_file_msgs_per_op(challenge) {
        Some(cost) if cost > 0.0 => format!("{link}, {cost:.2} msgs/op"),
        _ => link,
    })
}

/// Returns the cost in the last of Fly.io's tests for a challenge, or else in the suite with the challenge's name.
fn one_file_msgs_per_op(challenge: &str) -> Option<f64> {
    let official = suites()
        .iter()
        .rev()
        .filter(|suite| suite.bin == challenge)
        .find_map(Reference::one_file);
    if let Some(reference) = official {
        return Some(reference.msgs_per_op());
    }
    SuiteResult::all_in(SIMULATED)
        .into_iter()
        .find(|(suite, result)| suite.name == challenge && result.is_one_file())
        .map(|(_, result)| result.metric("msgs/op"))
}
