//! Tests the side-by-side comparison of stored runs.

use std::path::PathBuf;

use eddy_harness::run::store::{RunDirectory, RunRecord};
use serde_json::json;
use tempfile::TempDir;

use super::*;
use crate::check;
use crate::report::NamedRun;
use crate::seed::Seed;
use crate::workload::{GSet, Settings};
use eddy_checkers::notation::history;

/// The history of one successful operation.
const ONE_ADD: &str = "0 invoke add 1\n0 ok add 1\n";

/// Creates the directory `name` for a run of the g-set workload, and writes the history to it. If `has_results` is true,
/// also checks the history and writes the results.
fn create_run(
    parent: &TempDir,
    name: &str,
    history_text: &str,
    rate: f64,
    has_results: bool,
) -> RunDirectory {
    let settings = Settings {
        rate,
        ..Settings::new(&GSet, vec!["n0".to_owned()])
    };
    let mut directory = RunDirectory::at(&parent.path().join(name)).unwrap();
    let record = RunRecord::new("g-set", &settings, Seed(7));
    directory.begin(&record).unwrap();
    let history = history(history_text);
    let write_errors = directory.write_history(&history);
    assert_eq!(write_errors, [""; 0]);
    if has_results {
        let results = check::check(&history, &GSet, &settings, None);
        std::fs::write(directory.file("results.edn"), results.to_string()).unwrap();
    }
    directory
}

fn compare(runs: &[&RunDirectory]) -> BuildComparison {
    let paths = Vec::from_iter(runs.iter().map(|run| run.path().to_owned()));
    BuildComparison::of_runs(&paths).unwrap()
}

#[test]
fn comparison_covers_options_metrics_latencies_and_verdicts() {
    let temp_dir = tempfile::tempdir().unwrap();
    let history_a = "0 invoke add 1\n0 ok add 1\n0 invoke read nil\n0 ok read [1]";
    let history_b = "0 invoke add 1\n0 ok add 1\n0 invoke read nil\n1 invoke add 2\n1 fail add 2\n0 ok read [1]";
    let a = create_run(&temp_dir, "a", history_a, 5.0, true);
    let b = create_run(&temp_dir, "b", history_b, 10.0, true);
    let builds = compare(&[&a, &b]);
    let comparison = Details::read(&builds).unwrap();
    let section_rows = comparison.sections.iter().flat_map(|section| &section.rows);
    let rows = Vec::from_iter(comparison.overview.iter().chain(section_rows));
    let find = |name: &str| *rows.iter().find(|row| row.name == name).unwrap();
    let values = |name: &str| find(name).values.clone();
    assert_eq!(values("verdict"), ["valid", "valid"]);
    assert_eq!(values("rate"), ["5", "10"]);
    assert!(
        rows.iter().all(|row| row.name != "concurrency"),
        "only differences are shown"
    );
    assert_eq!(values("ok-fraction"), ["1", "0.667"]);
    assert_eq!(find("ok-fraction").cells()[1], "0.667 (-33.3 %)");
    // The row "read max" is the maximum read latency, in milliseconds. History entries are 10 ms apart, so the read
    // takes 10 ms in run `a` and 30 ms in run `b`.
    assert_eq!(values("read max"), ["10", "30"]);
    assert_eq!(find("read max").cells()[1], "30 (× 3)");

    let text = comparison.to_text();
    assert!(
        text.contains("\noptions that differ  A  B\nrate "),
        "{text}"
    );
    let page = comparison.to_page();
    assert!(
        page.contains("<td class=\"n\">0.667 ") && !page.contains("<a href"),
        "{page}"
    );
    assert_eq!(comparison.to_json()["options that differ"][0]["a"], "5");
}

#[test]
fn runs_without_results_can_be_compared() {
    let temp_dir = tempfile::tempdir().unwrap();
    let a = create_run(&temp_dir, "a", ONE_ADD, 5.0, false);
    let b = create_run(&temp_dir, "b", ONE_ADD, 5.0, false);
    b.write_failure("Node n0 exited").unwrap();
    let builds = compare(&[&a, &b]);
    let comparison = Details::read(&builds).unwrap();
    let verdict = comparison
        .overview
        .iter()
        .find(|row| row.name == "verdict")
        .unwrap();
    assert_eq!(verdict.values, ["still running", "ABORTED"]);
    assert_eq!(comparison.to_json()["options that differ"], json!([]));
    assert!(comparison.to_text().contains("  none\n"));
}

#[test]
fn maelstrom_run_without_history_is_shown_as_aborted() {
    let temp_dir = tempfile::tempdir().unwrap();
    let a = create_run(&temp_dir, "a", ONE_ADD, 5.0, true);
    let b = RunDirectory::at(&temp_dir.path().join("b")).unwrap();
    let log = "WARN\t[jepsen test runner] jepsen.core: Test crashed!\nNode n1 crashed\n";
    std::fs::write(b.file("jepsen.log"), log).unwrap();
    let text = Details::read(&compare(&[&a, &b])).unwrap().to_text();
    assert!(
        text.contains("ABORTED") && text.contains("Node n1 crashed"),
        "{text}"
    );
}

#[test]
fn each_run_is_compared_with_the_first() {
    let temp_dir = tempfile::tempdir().unwrap();
    let runs = [("a", 1, 5.0), ("b", 1, 5.0), ("c", 3, 9.0)]
        .map(|(name, adds, rate)| create_run(&temp_dir, name, &ONE_ADD.repeat(adds), rate, false));
    let builds = compare(&runs.each_ref());
    let comparison = Details::read(&builds).unwrap();
    let json = comparison.to_json();
    assert_eq!(
        json["options that differ"][0]["values"],
        json!(["5", "5", "9"])
    );
    assert_eq!(json["figures"][0]["changes"], json!(["", "", "× 3"]));
    assert!(comparison.to_text().contains("3 (× 3)\n"));
    assert!(comparison.to_page().contains("3 runs compared"));
    assert!(!comparison.to_page().contains("all runs</a>"));
}

#[test]
fn option_that_does_not_apply_to_the_workload_is_ignored() {
    let temp_dir = tempfile::tempdir().unwrap();
    let eddy = create_run(&temp_dir, "eddy", ONE_ADD, 5.0, false);
    let maelstrom = create_run(&temp_dir, "maelstrom", ONE_ADD, 5.0, false);
    // Add an option that does not apply to the g-set workload.
    let mut record = maelstrom.record().unwrap().unwrap();
    record
        .options
        .insert("max-txn-length".to_owned(), "4".to_owned());
    std::fs::write(maelstrom.file("test.json"), json!(record).to_string()).unwrap();
    let builds = compare(&[&eddy, &maelstrom]);
    let comparison = Details::read(&builds).unwrap();
    assert_eq!(comparison.to_json()["options that differ"], json!([]));
}

#[test]
fn node_arguments_name_the_builds_and_appear_among_the_options() {
    let temp_dir = tempfile::tempdir().unwrap();
    let runs = ["flood", "star"].map(|step| {
        let run = create_run(&temp_dir, &format!("{step}-run"), ONE_ADD, 5.0, true);
        let mut record = run.record().unwrap().unwrap();
        record.program = vec!["node".to_owned(), step.to_owned()];
        std::fs::write(run.file("test.json"), json!(record).to_string()).unwrap();
        run
    });
    let builds = compare(&runs.each_ref());
    let comparison = Details::read(&builds).unwrap();
    assert!(builds.answer().starts_with("star against flood"));
    let page = comparison.to_page();
    let (_, options) = page.split_once("options that differ").unwrap();
    assert!(options.contains("node star"), "{options}");
}

#[test]
fn truncation_keeps_the_end_of_a_path_but_the_start_of_a_sentence() {
    let path = "x".repeat(100) + "/latest";
    assert!(
        truncate_cell(&path, 60).ends_with("/latest") && truncate_cell(&path, 60).starts_with('…')
    );
    let sentence = "21 values are missing ".repeat(9);
    assert!(
        truncate_cell(&sentence, 60).starts_with("21 values")
            && truncate_cell(&sentence, 60).ends_with('…')
    );
    assert_eq!(truncate_cell("a\nb", 60), "a");
}

#[test]
fn long_programs_in_one_directory_remain_distinguishable() {
    let program = "/home/ann/projects/distributed/glomers/target/release/broadcast";
    let cells = [" --profile swift", " --profile frugal"].map(|args| format!("{program}{args}"));
    assert_eq!(
        fit_cells(&cells, 36),
        [
            "…/broadcast --profile swift",
            "…/broadcast --profile frugal"
        ]
    );
    assert_eq!(fit_cells(&cells, 100), cells);
}

/// Saves results that count the operations `functions`, and whose checker reports `key`.
fn save_results(parent: &TempDir, name: &str, functions: &[&str], key: &str) -> PathBuf {
    let by_f = String::from_iter(functions.iter().map(|f| format!(":{f} {{:count 1}} ")));
    let text = format!("{{:valid? true, :stats {{:by-f {{{by_f}}}}}, :workload {{:{key} 0}}}}");
    let path = parent.path().join(name);
    std::fs::write(&path, text).unwrap();
    path
}

#[test]
fn options_of_saved_results_are_unknown() {
    let temp_dir = tempfile::tempdir().unwrap();
    let [a, b] =
        ["a.edn", "b.edn"].map(|name| save_results(&temp_dir, name, &["add"], "stable-count"));
    let run = create_run(&temp_dir, "run", ONE_ADD, 5.0, true);
    for paths in [[a.clone(), b], [run.path().to_owned(), a]] {
        let builds = BuildComparison::of_runs(&paths).unwrap();
        let comparison = Details::read(&builds).unwrap();
        let text = comparison.to_text();
        assert!(text.contains("options that differ\n  Unknown"), "{text}");
        let page = comparison.to_page();
        assert!(
            page.contains("differ</h2><p class=\"quiet\">Unknown"),
            "{page}"
        );
        let json = comparison.to_json();
        assert_eq!(json["options that differ"], json!([]));
        assert_eq!(json["unknown"][0], "options that differ");
    }
}

#[test]
fn different_workloads_are_refused() {
    let temp_dir = tempfile::tempdir().unwrap();
    let set = create_run(&temp_dir, "set", ONE_ADD, 5.0, true);
    let echo = create_run(&temp_dir, "echo", ONE_ADD, 5.0, true);
    let mut record = echo.record().unwrap().unwrap();
    record.workload = "echo".to_owned();
    std::fs::write(echo.file("test.json"), json!(record).to_string()).unwrap();
    let saved_set = save_results(&temp_dir, "set.edn", &["add", "read"], "stable-count");
    let counter = save_results(&temp_dir, "counter.edn", &["add", "read"], "final-reads");
    let kafka = save_results(&temp_dir, "kafka.edn", &["poll", "send"], "unseen");
    for paths in [
        [set.path().to_owned(), echo.path().to_owned()],
        [set.file("results.edn"), echo.file("results.edn")],
        [set.path().to_owned(), kafka.clone()],
        [saved_set, counter.clone()],
        [counter, kafka],
    ] {
        let sides = paths.clone().map(|path| {
            vec![NamedRun {
                name: path.clone(),
                path,
            }]
        });
        let error = BuildComparison::of_runs(&paths).unwrap_err().to_string();
        assert!(error.contains("their workloads differ"), "{error}");
        for path in &paths {
            assert!(error.contains(&format!("{} (", path.display())), "{error}");
        }
        assert_eq!(
            BuildComparison::of_sides(&sides).unwrap_err().to_string(),
            error
        );
    }
}
