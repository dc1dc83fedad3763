//! Generates the manual's tables of faults, limits and warnings. `make manual` updates them.
//!
//! The code has no list of a run's files, so that table is only checked against a stored run.

use std::fs;
use std::path::{Path, PathBuf};

use eddy_checkers::{edn, history};
use eddy_harness::nemesis::Faults;
use eddy_harness::run::warning::{WarningKind, Weight};
use eddy_harness::tools::limits::*;
use expect_test::expect_file;

use crate::comparing::{can_simulate, create_test_directory, run_eddy};

fn page_path(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("docs")
        .join(name)
}

/// Replaces the rows of the table whose first line is `header`.
fn replace_rows(page: &mut String, header: &str, rows: Vec<String>) {
    let mut lines: Vec<String> = page.lines().map(str::to_owned).collect();
    let start = lines.iter().position(|line| line == header).expect(header) + 2;
    let count = lines[start..]
        .iter()
        .take_while(|line| line.starts_with('|'))
        .count();
    lines.splice(start..start + count, rows);
    *page = lines.join("\n") + "\n";
}

fn fault_rows() -> Vec<String> {
    Faults::default()
        .iter()
        .map(|fault| format!("| `{}` | {} |", fault.name, fault.description))
        .collect()
}

fn limit_rows() -> Vec<String> {
    let row = |input: &str, limit: Limit, beyond: &str| format!("| {input} | {limit} | {beyond} |");
    vec![
        row(
            "Line on stdout of a node",
            LINE_BYTES,
            "the run aborts, exit 255",
        ),
        row(
            "Line on stderr of a node",
            STDERR_LINE_BYTES,
            "the line is split",
        ),
        row(
            "Log of one node",
            NODE_LOG_BYTES,
            "the rest is left out, with a warning",
        ),
        row(
            "Backlog: messages in the network, unread input, or unfinished lines, over all nodes",
            BACKLOG_BYTES,
            "the run aborts, exit 255",
        ),
        row(
            "Recorded messages in `messages.jsonl`",
            RECORDED_MESSAGES,
            "later ones are left out, with a warning",
        ),
        row(
            "Size of recorded messages (their bodies)",
            RECORDED_MESSAGE_BYTES,
            "later ones are left out, with a warning",
        ),
        row(
            "Recorded states in `states.jsonl`",
            RECORDED_STATES,
            "later ones are left out, with a warning",
        ),
        row(
            "Size of recorded states",
            RECORDED_STATE_BYTES,
            "later ones are left out, with a warning",
        ),
        row(
            "Recorded log lines in `logs.jsonl`",
            RECORDED_LOG_LINES,
            "later ones are only in `node-logs/`",
        ),
        row(
            "Size of recorded log lines",
            RECORDED_LOG_BYTES,
            "later ones are only in `node-logs/`",
        ),
        row(
            "Length of a recorded log line, in characters",
            RECORDED_LOG_LINE_CHARS,
            "the rest is only in `node-logs/`",
        ),
        row(
            "`eddy.log`, for example with `--log-net-send`",
            RUN_LOG_BYTES,
            "only the results follow",
        ),
        row("Nodes", NODES, "exit 254"),
        row(
            "Client threads over all nodes (`--concurrency`)",
            CLIENTS,
            "exit 254",
        ),
        row(
            "Times in seconds (`--time-limit`, `at` in a schedule), and `--test-count`",
            SECONDS_OR_RUNS,
            "exit 254",
        ),
        row(
            "Times in milliseconds (`--latency`, `--ms-per-unit` of jobs, `up_to_ms` in a schedule)",
            MILLISECONDS,
            "exit 254",
        ),
        row("`--key-count`", KEYS, "exit 254"),
        row("`--max-writes-per-key`", WRITES_PER_KEY, "exit 254"),
        row(
            "`--max-txn-length`, and `--max-lines` of orders",
            STEPS,
            "exit 254",
        ),
        row("`--products` of orders", PRODUCTS, "exit 254"),
        row(
            "Slots of one node in jobs (`--capacities`)",
            SLOTS,
            "exit 254",
        ),
        row(
            "Jobs per second that `--load` results in",
            JOBS_PER_SECOND,
            "exit 254",
        ),
        row(
            "Entry of a history file",
            Limit::Bytes(history::MAX_ENTRY_BYTES as u64),
            "an error that names the line",
        ),
        row(
            "Nesting in a history file",
            Limit::Count(edn::MAX_DEPTH as u64),
            "an error that names the line",
        ),
        row(
            "Suite file, schedule or `--nodes-file`",
            Limit::Bytes(history::MAX_TEXT_BYTES as u64),
            "exit 254",
        ),
        row(
            "`test.json`, `results.json` or `results.edn` of a stored run",
            STORED_FILE_BYTES,
            "exit 254 for `test.json`; results are treated as missing",
        ),
    ]
}

/// Returns a row for each kind of warning that has this weight. The meanings are edited in the page, so a kind keeps its
/// row in `section`. A new kind starts with its label.
fn warning_rows(section: &str, weight: Weight) -> Vec<String> {
    let mut kinds: Vec<WarningKind> = WarningKind::all()
        .filter(|kind| kind.weight() == weight)
        .collect();
    kinds.sort_by_key(|kind| kind.name());
    kinds
        .into_iter()
        .map(|kind| {
            let first_cell = format!("| `{kind}` |");
            match section.lines().find(|line| line.starts_with(&first_cell)) {
                Some(row) => row.to_owned(),
                None => format!("{first_cell} {} |", kind.label()),
            }
        })
        .collect()
}

#[test]
fn faults_and_limits_are_up_to_date() {
    let path = page_path("eddy.md");
    let mut page = fs::read_to_string(&path).unwrap();
    replace_rows(&mut page, "| fault | effect |", fault_rows());
    replace_rows(
        &mut page,
        "| input | limit | beyond the limit |",
        limit_rows(),
    );
    expect_file![path].assert_eq(&page);
}

#[test]
fn warnings_are_up_to_date() {
    let path = page_path("explanations.md");
    let old_page = fs::read_to_string(&path).unwrap();
    // Some causes, which come earlier on the page, have the same names as warnings.
    let (_, section) = old_page.split_once("\n## Warnings\n").unwrap();
    let mut page = old_page.clone();
    for (header, weight) in [
        ("| proof | meaning |", Weight::Proof),
        ("| suspicion | meaning |", Weight::Suspicion),
        ("| note | meaning |", Weight::Note),
    ] {
        replace_rows(&mut page, header, warning_rows(section, weight));
    }
    expect_file![path].assert_eq(&page);
}

#[test]
#[ignore = "needs Python and ptrace"]
fn every_file_of_a_stored_run_is_listed() {
    if !can_simulate() {
        return;
    }
    let dir = create_test_directory();
    run_eddy(&dir, "test 3a --bin maelstrom-broadcast --seeds 1", 0);
    let page = fs::read_to_string(page_path("scripting.md")).unwrap();
    let (_, rest) = page.split_once("\n| file | content |\n").unwrap();
    let (table, _) = rest.split_once("\n\n").unwrap();
    for entry in fs::read_dir(dir.path().join("store/latest")).unwrap() {
        let path = entry.unwrap().path();
        let slash = if path.is_dir() { "/" } else { "" };
        let name = format!("`{}{slash}`", path.file_name().unwrap().display());
        assert!(
            table.contains(&name),
            "maelstrom/docs/scripting.md does not list {name}"
        );
    }
}
