//! Formats results as Markdown.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;

use serde::Deserialize;

use super::root;
use super::sources::{MAELSTROM, SIMULATED, SuiteResult};
use crate::suites::Suite;

fn table(header: &[&str], rows: impl IntoIterator<Item = Vec<String>>) -> String {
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

/// A column of a table: its heading, and the name of its metric.
type Column = (&'static str, &'static str);

const MESSAGES: Column = ("msgs/op", "msgs/op");
const REPLY_MEDIAN: Column = ("reply median ms", "median ms");
const REPLY_MAX: Column = ("reply max ms", "max ms");
const STABLE_MEDIAN: Column = ("stable median ms", "median ms");
const STABLE_MAX: Column = ("stable max ms", "max ms");
const CONNECTED_MEDIAN: Column = ("connected median ms", "connected-median-ms");
const CONNECTED_MAX: Column = ("connected max ms", "connected-max-ms");
const HEALED_MAX: Column = ("healed max ms", "healed-max-ms");

/// The columns of broadcast and g-set without faults.
const STABLE_COLUMNS: [Column; 5] = [MESSAGES, REPLY_MEDIAN, REPLY_MAX, STABLE_MEDIAN, STABLE_MAX];

/// The columns of the other tests.
const CONNECTED_COLUMNS: [Column; 5] = [
    MESSAGES,
    REPLY_MEDIAN,
    REPLY_MAX,
    CONNECTED_MEDIAN,
    CONNECTED_MAX,
];

/// A result that somebody else has published, from the file that `eddy rank` shows too.
#[derive(Deserialize)]
struct Published {
    suite: String,
    repository: String,
    design: String,
    maelstrom: String,
    operations: Option<u32>,
    /// The number of each metric, under the word for its precision.
    values: BTreeMap<String, BTreeMap<String, f64>>,
}

impl Published {
    fn all() -> Vec<Published> {
        let text = fs::read_to_string(root().join("maelstrom/published.toml")).unwrap();
        let mut file: BTreeMap<String, Vec<Published>> = toml::from_str(&text).unwrap();
        file.remove("result").unwrap()
    }

    /// Returns the link, the design, and what else is known about the run.
    fn label(&self) -> String {
        let Published {
            repository, design, ..
        } = self;
        let (author, _) = repository.split_once('/').unwrap();
        let mut label = format!("[{author}](https://github.com/{repository}): {design}");
        if self.maelstrom != "unknown" {
            label += &format!(" (Maelstrom {})", self.maelstrom);
        }
        if let Some(operations) = self.operations {
            // Each of these tests lasts 20 s.
            label += &format!(" († {:.0} ops/s)", f64::from(operations) / 20.0);
        }
        label
    }

    fn cell(&self, column: Column) -> String {
        let figure = limit_name(column).and_then(|name| self.values.get(name)?.first_key_value());
        match figure {
            Some((precision, number)) if precision == "exactly" => number.to_string(),
            Some((precision, number)) => format!("{precision} {number}"),
            None => String::new(),
        }
    }
}

/// Returns the name that a column's metric has in Fly.io's limits and in the published results, if they can have it.
fn limit_name(column: Column) -> Option<&'static str> {
    match column {
        MESSAGES => Some("msgs_per_op"),
        STABLE_MEDIAN => Some("median"),
        STABLE_MAX => Some("max"),
        _ => None,
    }
}

fn simple_path(challenge: &str) -> String {
    format!("challenges/{challenge}/src/simple.rs")
}

/// A solution and the results of one test. Suites with the same options are the same test, such as 5b and 5c.
struct Row {
    suites: Vec<Suite>,
    is_simple: bool,
    result: SuiteResult,
}

impl Row {
    /// Returns one row for each solution and test, with the result of the test's first suite.
    fn all_in(names: &[&str]) -> Vec<Row> {
        let mut rows: Vec<Row> = Vec::new();
        for (suite, result) in SuiteResult::all_in(names) {
            let is_simple = result.is_simple();
            // A suite's `args` go only to the hardened solution.
            let same_test = rows.iter_mut().find(|row| {
                row.is_simple == is_simple
                    && row.suite().options == suite.options
                    && (is_simple || row.suite().args == suite.args)
            });
            match same_test {
                Some(row) => row.suites.push(suite),
                None => rows.push(Row {
                    suites: vec![suite],
                    is_simple,
                    result,
                }),
            }
        }
        rows
    }

    fn suite(&self) -> &Suite {
        &self.suites[0]
    }

    fn find<'a>(rows: &'a [Row], suite: &str, is_simple: bool) -> Option<&'a Row> {
        rows.iter().find(|row| {
            row.is_simple == is_simple && row.suites.iter().any(|other| other.name == suite)
        })
    }

    /// Like `find`, but panics if the result has not been measured.
    fn expect<'a>(rows: &'a [Row], suite: &str, is_simple: bool) -> &'a Row {
        Row::find(rows, suite, is_simple).unwrap_or_else(|| {
            panic!("{suite} has no result: see \"Updating the results\" in MAINTAINING.md")
        })
    }

    fn solution(&self) -> String {
        match &self.suite().args {
            _ if self.is_simple => "our `simple`".to_owned(),
            Some(args) => format!("our `hardened`, with `{args}`"),
            None => "our `hardened`".to_owned(),
        }
    }

    fn has_faults(&self) -> bool {
        self.suite().options.contains("--nemesis")
    }

    fn is_set(&self) -> bool {
        self.result.has_metric("stable-count")
    }

    fn shows_stable_latency(&self) -> bool {
        self.is_set() && !self.has_faults()
    }

    /// Formats the worst value of a metric as Eddy does. The plain latency of a set is the stable one.
    fn cell(&self, column: Column) -> String {
        let suite = &self.suite().name;
        assert!(self.result.met, "{suite} is not solved");
        assert!(
            !self.has_faults() || self.result.run_count() > 1,
            "{suite} has faults, but one run"
        );
        let name = match column {
            REPLY_MEDIAN if self.is_set() => "reply-median-ms",
            REPLY_MAX if self.is_set() => "reply-max-ms",
            (_, name) => name,
        };
        if !self.result.has_metric(name) {
            return String::new();
        }
        let value = self.result.metric(name);
        let decimals = match value {
            0.0 => 0,
            ..0.1 => 3,
            _ if name == MESSAGES.1 || value < 1.0 => 2,
            ..10.0 if value.fract() != 0.0 => 1,
            _ => 0,
        };
        format!("{value:.decimals$}")
    }
}

/// The metrics on which Fly.io sets limits.
const LIMITED_COLUMNS: [Column; 3] = [MESSAGES, STABLE_MEDIAN, STABLE_MAX];

/// Returns the rows of 3d and 3e from the table of `make test-broadcast`.
pub(super) fn first_command() -> String {
    let rows = Row::all_in(SIMULATED);
    let line = |label: &str, [simple, hardened]: [[String; 3]; 2], result: &str| {
        let cells =
            |[messages, median, max]: [String; 3]| format!("{messages:>8}{median:>8}{max:>8}");
        let text = format!(
            "{label:<29}{}    {}  {result}",
            cells(simple),
            cells(hardened)
        );
        text.trim_end().to_owned() + "\n"
    };
    let headings = ["msgs/op", "median", "max"].map(str::to_owned);
    let mut text = format!(
        "```text\n{:<29}  simple{title:>16}    hardened{title:>16}\n{}...\n",
        "in simulation",
        line("test", [headings.clone(), headings], "result"),
        title = "stable ms"
    );
    for challenge in ["3d", "3e"] {
        let suite = format!("broadcast-{challenge}");
        let solutions = [true, false].map(|is_simple| Row::expect(&rows, &suite, is_simple));
        let results = solutions.map(|row| LIMITED_COLUMNS.map(|column| row.cell(column)));
        let [_, hardened] = solutions;
        let limits = LIMITED_COLUMNS.map(|column| limit_cell(hardened.suite(), column));
        let label = format!("{challenge}  25 nodes, 100 ms per hop");
        text += &line(&label, results, "solved");
        text += &line("    Fly.io's limit", [limits.clone(), limits], "");
    }
    text + "```\n"
}

/// Says how the simulated results of 3d compare with those on Maelstrom. Panics if they no longer agree.
pub(super) fn agreement() -> String {
    /// The largest relative difference that the README may call agreement.
    const TOLERANCE: f64 = 0.15;

    let simulated = Row::all_in(SIMULATED);
    let real = Row::all_in(MAELSTROM);
    for is_simple in [true, false] {
        for (heading, name) in LIMITED_COLUMNS {
            let metric = |rows| {
                Row::expect(rows, "broadcast-3d", is_simple)
                    .result
                    .metric(name)
            };
            let ratio = metric(&simulated) / metric(&real);
            assert!(
                (ratio - 1.0).abs() <= TOLERANCE,
                "in simulation, the {heading} of 3d is {ratio:.2} times that on Maelstrom"
            );
        }
    }
    let hardened = Row::expect(&real, "broadcast-3d", false);
    let [messages, median, max] = LIMITED_COLUMNS.map(|column| hardened.cell(column));
    format!(
        "These simulated results agree with [Maelstrom's](docs/performance.md#on-maelstrom), where `hardened` needed \
        {messages} msgs/op in 3d, at a median of {median} ms and a maximum of {max} ms.\n"
    )
}

fn limit_cell(suite: &Suite, column: Column) -> String {
    limit_name(column).map_or_default(|name| format!("< {}", suite.fly[name]))
}

fn header(labels: &[&'static str], columns: &[Column]) -> Vec<&'static str> {
    let headings = columns.iter().map(|(heading, _)| *heading);
    labels.iter().copied().chain(headings).collect()
}

/// Returns the table of one challenge on Maelstrom: Fly.io's limits for `suites`, our solutions, and the published results.
fn on_maelstrom(suites: &[&str], columns: &[Column]) -> String {
    let all_rows = Row::all_in(MAELSTROM);
    let row_of = |suite: &str, is_simple: bool| Row::expect(&all_rows, suite, is_simple);
    let hardened_rows = suites.iter().map(|name| row_of(name, false));
    let mut lines = Vec::new();
    let mut add_line = |label: String, cell: &dyn Fn(Column) -> String| {
        let cells = columns.iter().map(|&column| cell(column));
        lines.push(Vec::from_iter([label].into_iter().chain(cells)));
    };
    for suite in hardened_rows.clone().map(Row::suite) {
        if let Some(challenge) = suite.challenge.as_ref().filter(|_| !suite.fly.is_empty()) {
            let label = format!("**Fly.io's limit for {challenge}**");
            add_line(label, &|column| limit_cell(suite, column));
        }
    }
    // The suites of a table differ only in their limits and in the hardened solution's options.
    for row in [row_of(suites[0], true)].into_iter().chain(hardened_rows) {
        add_line(row.solution(), &|column| row.cell(column));
    }
    lines.extend(published_lines(suites, columns));
    table(&header(&["program"], columns), lines)
}

fn published_lines(suites: &[&str], columns: &[Column]) -> Vec<Vec<String>> {
    let line = |result: &Published| {
        let cells = columns.iter().map(|&column| result.cell(column));
        [result.label()].into_iter().chain(cells).collect()
    };
    Published::all()
        .iter()
        .filter(|result| suites.contains(&result.suite.as_str()))
        .map(line)
        .collect()
}

/// Returns the table of a challenge on Maelstrom, or `None` if there is none for `challenge`.
pub(super) fn maelstrom(challenge: &str) -> Option<String> {
    Some(match challenge {
        "broadcast" => on_maelstrom(
            &["broadcast-3d", "broadcast-3e", "broadcast-swift"],
            &STABLE_COLUMNS,
        ),
        "g-counter" => on_maelstrom(
            &["g-counter-4"],
            &[&CONNECTED_COLUMNS[..], &[HEALED_MAX]].concat(),
        ),
        // Our runs on Maelstrom miss the rate, and so are not stored.
        "kafka" => table(
            &header(&["program"], &[MESSAGES]),
            published_lines(&["kafka-5c"], &[MESSAGES]),
        ),
        _ => return None,
    })
}

/// Says when the runs on Maelstrom were measured.
pub(super) fn maelstrom_origins() -> String {
    origins(&Row::all_in(MAELSTROM))
}

/// Returns the tables of the simulated runs, followed by their release.
pub(super) fn simulated() -> String {
    let rows = Row::all_in(SIMULATED);
    let (stable, connected): (Vec<&Row>, Vec<&Row>) = rows
        .iter()
        .filter(|row| !row.is_simple || Row::find(&rows, &row.suite().name, false).is_none())
        .partition(|row| row.shows_stable_latency());
    [
        both_solutions(&stable, &rows, &STABLE_COLUMNS),
        both_solutions(&connected, &rows, &CONNECTED_COLUMNS),
        origins(&rows),
    ]
    .join("\n")
}

/// Returns a table with both solutions in each cell. `tests` has a row of each test, which is that of the hardened
/// solution if it has one. Consecutive tests with the same results share a line.
fn both_solutions(tests: &[&Row], all_rows: &[Row], columns: &[Column]) -> String {
    let cells = |test: &Row| -> Vec<String> {
        let simple = Row::find(all_rows, &test.suite().name, true).unwrap();
        let cell = |&column: &Column| match simple.cell(column) {
            cell if cell.is_empty() => cell,
            cell if test.is_simple => format!("{cell} / †"),
            cell => format!("{cell} / {}", test.cell(column)),
        };
        [test.result.run_count().to_string()]
            .into_iter()
            .chain(columns.iter().map(cell))
            .collect()
    };
    let lines = tests
        .chunk_by(|first, second| cells(first) == cells(second))
        .map(|rows| {
            let names: Vec<String> = rows
                .iter()
                .flat_map(|row| &row.suites)
                .map(|suite| format!("`{}`", suite.name))
                .collect();
            [vec![names.join(", ")], cells(rows[0])].concat()
        });
    table(&header(&["test", "seeds"], columns), lines)
}

/// Says which releases were measured, and when.
fn origins(rows: &[Row]) -> String {
    let mut dates: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
    for Row { result, .. } in rows {
        dates
            .entry(&result.release)
            .or_default()
            .insert(&result.date);
    }
    let origins: Vec<String> = dates
        .into_iter()
        .map(|(release, dates)| {
            let dates = Vec::from_iter(dates).join(" and ");
            format!("release {release} on {dates}")
        })
        .collect();
    format!("Measured with {}.\n", origins.join(", and with "))
}

/// Returns the README's cell for a challenge's simple solution, or `None` if it has none.
pub(super) fn simple_cell(challenge: &str) -> Option<String> {
    let path = simple_path(challenge);
    let source = fs::read_to_string(root().join(&path)).ok()?;
    Some(format!("[{} lines]({path})", source.lines().count()))
}
