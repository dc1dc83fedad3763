//! Checks that the pages of a run's report are well-formed and complete, and that all text from nodes is escaped.
//!
//! Many tests use `simulate_hostile_gossip`, which simulates a broadcast run with several partitions and one killed
//! node. Its argument is the number of requests per second. The nodes in that run send *hostile* text, such as a
//! `<script>` tag. Without escaping, such text would break a page.

pub(crate) mod browser;
mod links;
mod rig;

use std::fs;
use std::path::Path;
use std::time::Duration;

use eddy::check;
use eddy::edn::Value as Edn;
use eddy::history::{self, History, Kind, Operation, Process};
use eddy::internal::{self, Outcome};
use eddy::simulation::{Warning, WarningKind};
use eddy::workload;
use rig::{Reports, count_elements, decode_embedded_data, parse_svg, simulate_hostile_gossip};
use serde_json::Value as Json;

#[test]
fn messages_page_lists_every_message_and_its_fate() {
    let run = simulate_hostile_gossip(20.0);
    let totals = run.journal().all();
    let sent = totals.sent as usize;
    let received = totals.received as usize;
    assert!(sent > received, "no message was lost");
    let reports = Reports::from_run(&run);
    let data = reports.embedded_json("messages.html");
    // The data is stored in columns with one-letter keys. `data["m"]["f"]` holds each message's *fate*, such as
    // received or lost. A fate is stored as an index into `data["fates"]`, which lists the names.
    let fates = data["m"]["f"].as_array().unwrap();
    assert_eq!(fates.len(), sent);
    let is_received = |fate: &&Json| data["fates"][fate.as_u64().unwrap() as usize] == "received";
    assert_eq!(fates.iter().filter(is_received).count(), received);
    let bodies = decode_embedded_data(&reports.read("messages.html"), "bodies");
    assert_eq!(bodies.split('\n').count(), sent);
    assert!(bodies.contains(r#"{"type":"broadcast""#));
    assert_eq!(data["endpoints"][0], "n0");
    let faults = data["faults"].as_array().unwrap();
    assert!(
        faults
            .iter()
            .any(|fault| fault["name"] == "kill" && fault["where"] != "")
    );
}

#[test]
fn node_text_is_escaped() {
    let reports = Reports::from_run(&simulate_hostile_gossip(20.0));
    assert_eq!(reports.warnings, [""; 0]);
    for name in ["latency-raw.svg", "latency-quantiles.svg", "rate.svg"] {
        let text = reports.read(name);
        let svg = parse_svg(&text);
        assert!(!svg.descendants().any(|node| node.has_tag_name("script")));
    }
    for name in ["index.html", "timeline.html", "messages.html"] {
        let text = reports.read(name);
        assert!(!text.contains("<script>alert"), "{name}");
    }
    assert!(reports.read("index.html").contains("&lt;script&gt;"));
}

#[test]
fn every_fault_is_shaded_in_the_plots_and_each_kind_is_labeled_once() {
    let run = simulate_hostile_gossip(20.0);
    // Each fault has two history entries: its invocation and its completion.
    let count_faults = |f: &str| run.history().iter().filter(|op| op.f == f).count() / 2;
    let partitions = count_faults("start-partition");
    let kills = count_faults("kill");
    assert!(partitions > 1 && kills == 1);
    let reports = Reports::from_run(&run);
    for name in ["latency-raw.svg", "latency-quantiles.svg", "rate.svg"] {
        let text = reports.read(name);
        let svg = parse_svg(&text);
        assert_eq!(
            count_elements(&svg, "rect", "fault"),
            partitions + kills,
            "{name}"
        );
        let rects = svg.descendants().filter(|node| node.has_tag_name("rect"));
        // Partitions are shaded in this color.
        let partition_rects = rects.filter(|rect| rect.attribute("fill") == Some("#E9DCA0"));
        assert_eq!(partition_rects.count(), partitions, "{name}");
        assert_eq!(count_elements(&svg, "path", "swatch"), 2, "{name}");
        let labels = svg.descendants().filter(|node| node.has_tag_name("text"));
        let label_count = labels
            .filter(|node| node.text() == Some("partition"))
            .count();
        assert_eq!(label_count, 1, "{name}");
    }
    let timeline = reports.embedded_json("timeline.html");
    let faults = timeline["faults"].as_array().unwrap();
    assert_eq!(faults.len(), partitions + kills);
}

#[test]
fn index_page_explains_the_failure_and_has_no_broken_links() {
    let run = simulate_hostile_gossip(20.0);
    let reports = Reports::from_run(&run);
    let page = reports.read("index.html");
    let failed_operation = run
        .history()
        .pairs()
        .find(|(_, completion)| completion.is_some_and(|op| op.kind == Kind::Fail));
    let invocation_index = failed_operation.unwrap().0.index;
    assert!(
        page.contains(&format!("timeline.html#i{invocation_index}")),
        "{page}"
    );
    let links = links::extract_urls(&page);
    let operations = links::operation_indexes(&reports);
    assert!(links.len() > 10, "{links:?}");
    assert!(!links.contains("messages.svg"));
    for link in links {
        links::assert_target_exists(&reports, &operations, &link);
    }
    assert!(
        reports.results.explanation().is_some() && page.contains("<summary>The checker's details")
    );
    // When the report is written, two entries are attached to the results: `perf` (for the plots) and `timeline`.
    let perf = reports.results.attached("perf").unwrap();
    assert_eq!(
        perf.to_string(),
        "{:latency-graph {:valid? true}, :rate-graph {:valid? true}, :valid? true}"
    );
    let timeline = reports.results.attached("timeline").unwrap();
    assert_eq!(timeline.to_string(), "{:valid? true}");
}

#[test]
fn failure_to_write_reports_gives_warnings_but_keeps_the_verdict() {
    let mut run = rig::check(
        workload::Echo,
        Outcome::of_history(History::default(), Vec::new()),
    );
    let verdict = run.results().verdict();
    let warnings = internal::write_pages(Path::new("/nonexistent/directory"), &mut run, &[]);
    let results = run.results();
    // There is one warning for each file that could not be written.
    assert_eq!(warnings.len(), 8, "{warnings:?}");
    for name in ["timeline.html", "latency-raw.svg"] {
        let mentions_file = |warning: &String| warning.contains(name);
        assert!(warnings.iter().any(mentions_file), "{warnings:?}");
    }
    assert_eq!(results.verdict(), verdict);
    let perf = results.attached("perf").unwrap();
    assert!(perf.to_string().contains("latency-raw.svg"), "{perf}");
}

/// On the index page, the CSS class `valid` colors the verdict green. A warning about two leaders in one term proves a
/// bug, but a warning about a late reply does not.
#[test]
fn valid_run_is_not_green_if_a_warning_proves_a_bug() {
    let text = "0 invoke add 1\n0 ok add 1\n0 invoke read nil\n0 ok read [1]";
    let history = eddy_checkers::notation::history(text);
    let render_index = |kind| {
        let warning = Warning {
            kind,
            node: None,
            count: 1,
            first: "the example".to_owned(),
            subject: Default::default(),
        };
        let outcome = Outcome::of_history(history.clone(), vec![warning]);
        let page = Reports::of(rig::check(workload::GSet, outcome)).read("index.html");
        assert!(page.contains("the example"), "{page}");
        page
    };
    let is_green = |kind| render_index(kind).contains("class=\"verdict valid\"");
    assert!(!is_green(WarningKind::TwoLeaders));
    assert!(is_green(WarningKind::LateReply));
}

#[test]
fn report_of_an_aborted_run_shows_the_reason() {
    let history = simulate_hostile_gossip(20.0).history().clone();
    let mut outcome = Outcome::of_history(history, Vec::new());
    outcome.failure = Some(anyhow::anyhow!("node <n0> crashed"));
    outcome.abort_cause = Some(check::AbortCause::Node);
    let reports = Reports::of(rig::check(workload::Broadcast, outcome));
    assert_eq!(reports.warnings, [""; 0]);
    let page = reports.read("index.html");
    assert!(
        page.contains("aborted") && page.contains("&gt; crashed"),
        "{page}"
    );
    assert!(!page.contains("results.edn"), "there is no verdict");
    assert!(reports.directory().join("messages.html").is_file());
}

#[test]
fn per_key_histories_and_anomaly_files_are_written() {
    let read = |text: &str| history::read_edn(text).unwrap();
    let register_history = read(
        "{:process 0 :type :invoke :f :write :value [\"../x\" 1] :time 0}
         {:process 0 :type :ok :f :write :value [\"../x\" 1] :time 1}
         {:process 0 :type :invoke :f :read :value [7 nil] :time 2}
         {:process :nemesis :type :info :f :start-partition :value nil :time 2}
         {:process 0 :type :ok :f :read :value [7 3] :time 3}",
    );
    let reports = Reports::write(&register_history, workload::LinKv);
    assert_eq!(reports.warnings, [""; 0]);
    let history = reports.read("independent/7/history.edn");
    let key_history = history::read_edn(&history).unwrap();
    let functions: Vec<_> = key_history.iter().map(|op| op.f.to_string()).collect();
    assert_eq!(functions, ["read", "start-partition", "read"]);
    assert!(history.contains(":value 3"), "{history}");
    assert!(
        reports
            .read("independent/7/results.edn")
            .contains(":valid? false")
    );
    // The key `"../x"` becomes the directory name `____x_`, because special characters, including the quotes, are
    // replaced with underscores.
    assert!(
        reports
            .read("independent/____x_/results.edn")
            .contains(":valid? true")
    );

    let txn_history = read(
        "{:process 0 :type :invoke :f :txn :value [[:append 1 1]] :time 0}
         {:process 0 :type :fail :f :txn :value [[:append 1 1]] :time 1}
         {:process 0 :type :invoke :f :txn :value [[:r 1 nil]] :time 2}
         {:process 0 :type :ok :f :txn :value [[:r 1 [1]]] :time 3}",
    );
    let reports = Reports::write(&txn_history, workload::TxnListAppend);
    let text = reports.read("elle/G1a.txt");
    assert!(text.contains("found: 1"), "{text}");
}

/// Returns the invocation and the completion of a read that starts at `start` and takes `latency`.
fn history_entries_for_read(
    start: Duration,
    latency: Duration,
    process_id: u64,
    value: Edn,
) -> [Operation; 2] {
    [(Kind::Invoke, start), (Kind::Ok, start + latency)].map(|(kind, time)| Operation {
        index: 0,
        time,
        kind,
        process: Process::Client(process_id),
        f: "read".into(),
        value: value.clone(),
        error: None,
        exception: None,
        extra: Vec::new(),
    })
}

#[test]
fn large_history_report_is_complete_and_bounded_in_size() {
    let value: Edn = "long ".repeat(200).into();
    let operations = (0..100_000u64).flat_map(|i| {
        let latency = Duration::from_nanos(1_000_000 + i.wrapping_mul(7_919_317) % 900_000_000);
        history_entries_for_read(
            Duration::from_micros(200 * i),
            latency,
            i % 50,
            value.clone(),
        )
    });
    let reports = Reports::write(&History::new(operations), workload::GSet);
    assert!(reports.file_size("latency-raw.svg") < 1_000_000);
    assert!(reports.file_size("latency-quantiles.svg") < 100_000);
    assert!(reports.file_size("rate.svg") < 100_000);
    assert!(reports.file_size("timeline.html") < 20_000_000);
    let timeline = reports.embedded_json("timeline.html");
    // The column `i` holds one history index per operation.
    assert_eq!(timeline["ops"]["i"].as_array().unwrap().len(), 100_000);
}

/// The *golden histories* are recorded histories that serve as fixtures for the checkers' tests.
#[test]
fn every_golden_history_can_be_rendered() {
    let golden_directory = Path::new(env!("CARGO_MANIFEST_DIR")).join("harness/tests/golden");
    let mut history_count = 0;
    for folder in fs::read_dir(golden_directory).unwrap() {
        let folder = folder.unwrap().path();
        let history = history::read_file(&folder.join("history.edn.gz")).unwrap();
        // Any workload will do, because this test ignores the verdict.
        let reports = Reports::write(&history, workload::Echo);
        assert_eq!(reports.warnings, [""; 0], "{}", folder.display());
        for name in ["latency-raw.svg", "latency-quantiles.svg", "rate.svg"] {
            parse_svg(&reports.read(name));
        }
        let timeline = reports.embedded_json("timeline.html");
        let operation_count = timeline["ops"]["i"].as_array().unwrap().len();
        assert_eq!(
            operation_count,
            history.pairs().count(),
            "{}",
            folder.display()
        );
        history_count += 1;
    }
    assert!(history_count > 10);
}

#[test]
fn empty_history_can_be_rendered() {
    let reports = Reports::write(&History::default(), workload::Kafka);
    assert_eq!(reports.warnings, [""; 0]);
    parse_svg(&reports.read("latency-raw.svg"));
    parse_svg(&reports.read("rate.svg"));
}
