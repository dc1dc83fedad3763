//! Generates the result tables of the docs from the `eddy suite --json` files in `docs/results/`, and from
//! the simulated results in `maelstrom/reference.json`.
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

/// The challenges that have a one-file solution, and the test whose result the README shows.
const ONE_FILE_SOLUTIONS: [(&str, &str); 4] = [
    ("broadcast", "3d"),
    ("g-counter", "4"),
    ("kafka", "5c"),
    ("txn-rw-register", "6c"),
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

/// The simulated runs of one of our programs in one official test.
#[derive(Deserialize)]
struct Reference {
    challenges: Vec<String>,
    name: String,
    args: Vec<String>,
    runs: Vec<ReferenceRun>,
}

#[derive(Deserialize)]
#[serde(rename_all = "kebab-case")]
struct ReferenceRun {
    correct: bool,
    msgs_per_op: Option<f64>,
    median_ms: Option<f64>,
    max_ms: Option<f64>,
}

impl Reference {
    /// Returns the runs of the one-file solution in the test of a challenge, such as `3d`.
    fn one_file(number: &str) -> Reference {
        let text = fs::read_to_string(root().join("maelstrom/reference.json")).unwrap();
        let reference = serde_json::from_str::<Vec<Reference>>(&text)
            .unwrap()
            .into_iter()
            .find(|it| it.name == "simple" && it.challenges.iter().any(|name| name == number))
            .unwrap_or_else(|| panic!("reference.json has no one-file solution of {number}"));
        assert!(reference.runs.iter().all(|run| run.correct), "{number}");
        reference
    }

    fn worst(&self, metric: impl Fn(&ReferenceRun) -> Option<f64>) -> f64 {
        let values = self.runs.iter().map(|run| metric(run).unwrap());
        values.reduce(f64::max).unwrap()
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

/// The challenges for which Fly.io limits messages and latency, with the limits and both solutions.
fn headline_table() -> String {
    let header = [
        "challenge",
        "solution",
        "msgs/op",
        "median latency",
        "max latency",
        "measured on",
    ];
    let rows = results("maelstrom")
        .into_iter()
        .filter(|(suite, _)| suite.fly.contains_key("msgs_per_op"))
        .flat_map(|(suite, hardened)| {
            let number = suite.challenge.as_ref().unwrap();
            let one_file = Reference::one_file(number);
            let flags = match &suite.args {
                Some(args) => format!("`{args}`"),
                None => "the default".to_owned(),
            };
            [
                vec![
                    format!("{} {number}", suite.bin),
                    "Fly.io's limit".to_owned(),
                    suite.fly["msgs_per_op"].to_string(),
                    format!("{} ms", suite.fly["median"]),
                    format!("{} ms", suite.fly["max"]),
                    String::new(),
                ],
                vec![
                    String::new(),
                    format!(
                        "[one file]({}), `{}`",
                        one_file_path(&suite.bin),
                        one_file.args.join(" ")
                    ),
                    format!("**{:.2}**", one_file.worst(|run| run.msgs_per_op)),
                    format!("{:.0} ms", one_file.worst(|run| run.median_ms)),
                    format!("{:.0} ms", one_file.worst(|run| run.max_ms)),
                    "Eddy, simulated".to_owned(),
                ],
                vec![
                    String::new(),
                    format!("hardened, {flags}"),
                    format!("**{}**", hardened.metric("msgs/op", 2)),
                    format!("{} ms", hardened.metric("median ms", 0)),
                    format!("{} ms", hardened.metric("max ms", 0)),
                    "Maelstrom".to_owned(),
                ],
            ]
        });
    table(&header, rows)
}

fn one_file_path(challenge: &str) -> String {
    format!("challenges/{challenge}/src/simple.rs")
}

/// Updates the length and the result of each one-file solution in the README's table of challenges.
fn with_one_file_cells(readme: &str) -> String {
    let mut readme = readme.to_owned();
    for (challenge, number) in ONE_FILE_SOLUTIONS {
        let path = one_file_path(challenge);
        let lines = fs::read_to_string(root().join(&path))
            .unwrap()
            .lines()
            .count();
        let cost = Reference::one_file(number).worst(|run| run.msgs_per_op);
        let link = format!(" lines]({path})");
        let old = readme.split('|').find(|cell| cell.contains(&link));
        let old = old.unwrap_or_else(|| panic!("the README has no cell for {path}"));
        readme = readme.replace(old, &format!(" [{lines}{link}, {cost:.2} msgs/op "));
    }
    readme
}

/// Returns a document in which each `<!-- results: NAME -->` is followed by its generated table.
fn with_tables(document: &str) -> String {
    const START: &str = "<!-- results: ";
    const END: &str = "<!-- end of results -->";
    let text = fs::read_to_string(root().join(document)).unwrap();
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
    expected
}

#[test]
fn readme_agrees_with_the_committed_results() {
    let readme = with_one_file_cells(&with_tables("README.md"));
    expect_file![root().join("README.md")].assert_eq(&readme);
}

#[test]
fn performance_page_agrees_with_the_committed_results() {
    let page = "docs/performance.md";
    expect_file![root().join(page)].assert_eq(&with_tables(page));
}
