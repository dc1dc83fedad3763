//! Generates the result tables of the docs from the `eddy suite --json` files in `docs/results/`.
//!
//! The tests fail if a table is out of date. `make results` rewrites the tables.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use expect_test::expect_file;
use serde::Deserialize;

use crate::suites::{Suite, suites};

/// The targets that the tables show: the key in `suites.toml`, and its label.
const TARGETS: [(&str, &str); 4] = [
    ("msgs_per_op", "msgs/op"),
    ("median", "ms median"),
    ("p99", "ms p99"),
    ("max", "ms max"),
];

#[derive(Deserialize)]
struct SuiteResult {
    suite: String,
    met: bool,
    runs: Vec<Run>,
}

#[derive(Deserialize)]
struct Run {
    #[serde(rename = "valid?")]
    is_valid: bool,
    figures: BTreeMap<String, f64>,
}

impl SuiteResult {
    fn metric(&self, name: &str, decimals: usize) -> String {
        let [run] = &self.runs[..] else {
            panic!("{}: the tables show exactly one run", self.suite);
        };
        assert!(run.is_valid, "{} is not valid", self.suite);
        format!("{:.decimals$}", run.figures[name])
    }
}

fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

/// Returns the suites that have a result in this file, in the order of `suites.toml`.
fn results(file: &str) -> Vec<(Suite, SuiteResult)> {
    let path = root().join(format!("docs/results/{file}.json"));
    let mut results: Vec<SuiteResult> =
        serde_json::from_str(&fs::read_to_string(path).unwrap()).unwrap();
    let paired = suites()
        .into_iter()
        .filter_map(|suite| {
            let index = results.iter().position(|it| it.suite == suite.name)?;
            Some((suite, results.remove(index)))
        })
        .collect();
    assert!(results.is_empty(), "{file}.json has an unknown suite");
    paired
}

fn targets(targets: &BTreeMap<String, f64>) -> String {
    let shown: Vec<String> = TARGETS
        .iter()
        .filter_map(|(key, label)| Some(format!("{} {label}", targets.get(*key)?)))
        .collect();
    shown.join(", ")
}

fn table(header: &[&str], rows: impl Iterator<Item = Vec<String>>) -> String {
    let mut text = format!(
        "| {} |\n|{}\n",
        header.join(" | "),
        "---|".repeat(header.len())
    );
    for row in rows {
        text += &format!("| {} |\n", row.join(" | "));
    }
    text
}

fn full_table(file: &str) -> String {
    let header = [
        "suite",
        "msgs/op",
        "median ms",
        "p99 ms",
        "max ms",
        "Fly.io's limit",
        "our goal",
        "met",
    ];
    let rows = results(file).into_iter().map(|(suite, result)| {
        vec![
            format!("`{}`", suite.name),
            result.metric("msgs/op", 2),
            result.metric("median ms", 1),
            result.metric("99th ms", 1),
            result.metric("max ms", 1),
            targets(&suite.fly),
            targets(&suite.ours),
            if result.met { "yes" } else { "no" }.to_owned(),
        ]
    });
    table(&header, rows)
}

/// The challenges for which Fly.io limits messages and latency.
fn headline_table() -> String {
    let header = [
        "challenge",
        "msgs/op",
        "median latency",
        "max latency",
        "Fly.io's limit",
    ];
    let rows = results("maelstrom")
        .into_iter()
        .filter(|(suite, _)| suite.fly.contains_key("msgs_per_op"))
        .map(|(suite, result)| {
            vec![
                format!("{} {}", suite.bin, suite.challenge.as_ref().unwrap()),
                format!("**{}**", result.metric("msgs/op", 2)),
                format!("{} ms", result.metric("median ms", 0)),
                format!("{} ms", result.metric("max ms", 0)),
                targets(&suite.fly),
            ]
        });
    table(&header, rows)
}

/// Requires that each `<!-- results: NAME -->` in a document is followed by its generated table.
fn check(document: &str) {
    const START: &str = "<!-- results: ";
    const END: &str = "<!-- end of results -->";
    let path = root().join(document);
    let text = fs::read_to_string(&path).unwrap();
    assert!(text.contains(START), "{document} has no table");
    let mut parts = text.split(START);
    let mut expected = parts.next().unwrap().to_owned();
    for part in parts {
        let (name, rest) = part.split_once(" -->").unwrap();
        let (_, after) = rest.split_once(END).unwrap();
        let table = match name {
            "headline" => headline_table(),
            file => full_table(file),
        };
        expected += &format!("{START}{name} -->\n\n{table}\n{END}{after}");
    }
    expect_file![path].assert_eq(&expected);
}

#[test]
fn readme_agrees_with_the_committed_results() {
    check("README.md");
}

#[test]
fn performance_page_agrees_with_the_committed_results() {
    check("docs/performance.md");
}
