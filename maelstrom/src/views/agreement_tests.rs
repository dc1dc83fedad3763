//! Generates runs, and requires that every rendering of a run says the same: passed, failed or inconclusive. So must the
//! run in memory, the same run in the store, and that run read back.

use std::collections::BTreeSet;

use anyhow::anyhow;
use eddy_harness::analysis::ending::Conclusion;
use eddy_harness::analysis::run::Source;
use eddy_harness::cluster::host::Interrupted;
use eddy_harness::run::phases::Outcome;
use eddy_harness::run::store::RunDirectory;
use eddy_harness::run::warning::{RecoveryObservation, Warning, WarningKind, Weight};
use rand::RngExt;
use rand::seq::IndexedRandom;

use super::{headline_status, json, junit, list};
use crate::check::{AbortCause, PassRules, Verdict};
use crate::exit::{EXIT_CRASH, exit_code, maelstrom_exit_code};
use crate::report;
use crate::results::{Harness, RunResult, SuiteResult};
use crate::run::{example_run, last_line};
use crate::seed::Seed;
use crate::simulation::Run;
use crate::spec::SuiteTag;
use crate::stored::{StoredAssessment, StoredRun};
use crate::suite::Suite;
use crate::workload::Workloads;

const RUN_COUNT: u64 = 300;

/// The histories of a correct set, a lost value, a run without adds, refused adds, and unanswered requests.
const HISTORIES: [&str; 5] = [
    "0 invoke add 1\n0 ok add 1\n0 invoke read nil\n0 ok read [1]",
    "0 invoke add 1\n0 ok add 1\n0 invoke add 2\n0 ok add 2\n0 invoke read nil\n0 ok read [1]",
    "0 invoke read nil\n0 ok read []",
    "0 invoke read nil\n0 ok read []\n0 invoke add 1\n0 fail add 1",
    "0 invoke add 1\n0 info add 1\n1 invoke read nil\n1 info read nil",
];

fn generate(seed: Seed) -> Run {
    use RecoveryObservation::{Failed, Skipped, Unfinished, Worked};
    let rng = &mut seed.stream("run");
    let text = if rng.random_bool(0.5) {
        HISTORIES[0]
    } else {
        HISTORIES.choose(rng).unwrap()
    };
    let history = eddy_checkers::notation::history(text);
    let kinds = Vec::from_iter(WarningKind::all());
    let count = rng.random_range(0..3);
    let warnings = Vec::from_iter(kinds.sample(rng, count).map(|&kind| Warning {
        kind,
        node: None,
        count: 1,
        first: "n0 did something".to_owned(),
        subject: Default::default(),
    }));
    let mut outcome = Outcome::of_history(history, warnings);
    let recovery = [Worked, Worked, Worked, Skipped, Unfinished, Failed];
    match rng.random_range(0..10) {
        0 => outcome.failure = Some(Interrupted.into()),
        1 | 2 => {
            use AbortCause::{BuildTool, Flood, Hang, Harness, Node, Simulator};
            let causes = [BuildTool, Flood, Hang, Harness, Node, Simulator];
            outcome.failure = Some(anyhow!("n0 has ended\nits last words"));
            outcome.abort_cause = causes.choose(rng).copied();
        }
        _ => outcome.recovery_observation = *recovery.choose(rng).unwrap(),
    }
    let rules = PassRules {
        looks_only_for_bugs: rng.random_bool(0.2),
        denies_warnings: rng.random_bool(0.2),
    };
    let mut run = example_run(rules).check(outcome);
    run.explain(None);
    run
}

/// Stores a run as the only one of `test`.
fn store(run: &Run, test: &SuiteResult, directory: &mut RunDirectory) {
    directory.begin(run.record().unwrap()).unwrap();
    let tag = SuiteTag {
        suite: test.suite.clone(),
        has_custom_options: false,
    };
    SuiteTag::store(&[tag], directory).unwrap();
    let mut run = run.clone();
    run.store_report(directory, Some(report::write_pages));
    run.store_results(directory);
    assert_eq!(run.problems, [""; 0]);
}

/// Checks a stored run again, as `eddy analyze` does.
fn read_back(directory: &RunDirectory) -> Run {
    let record = directory.record().unwrap().unwrap();
    let workload = Workloads::default().find(&record.workload).unwrap();
    let settings = record.settings(&*workload);
    let history = directory.history().unwrap();
    Run::read(
        history,
        Source::Run(directory),
        Some(record),
        &workload,
        &settings,
    )
}

#[test]
fn run_in_memory_in_the_store_and_read_back_agree() {
    let mut seen = BTreeSet::new();
    for seed in (1..=RUN_COUNT).map(Seed) {
        let run = generate(seed);
        let store = tempfile::tempdir().unwrap();
        let results_file = run.write_report(store.path()).unwrap();
        let directory = RunDirectory::open(results_file.parent().unwrap());
        let in_memory = RunResult::of(&run);
        let context = format!("seed {seed}: {:?}", in_memory.ending());
        seen.insert((in_memory.conclusion().name(), in_memory.status()));

        let again = read_back(&directory);
        assert_eq!(again.ending(), run.ending(), "{context}");
        assert_eq!(again.warnings(), run.warnings(), "{context}");
        assert_eq!(
            RunResult::of(&again).cause(),
            in_memory.cause(),
            "{context}"
        );
        for key in [
            "result",
            "verdict",
            "interrupted",
            "observations",
            "warnings",
            "explanation",
        ] {
            let stored = &directory.results_json().unwrap()[key];
            assert_eq!(
                [&run.to_json()[key], &again.to_json()[key]],
                [stored; 2],
                "{context}"
            );
        }

        let listed = StoredRun::read(&directory).result.unwrap();
        assert_eq!(listed.conclusion(), in_memory.conclusion(), "{context}");
        assert_eq!(listed.label(), in_memory.label(), "{context}");
        assert_eq!(listed.abort_cause(), in_memory.abort_cause(), "{context}");
        assert_eq!(listed.warnings, run.warnings(), "{context}");
    }
    for pair in [
        ("failed", "aborted"),
        ("inconclusive", "aborted"),
        ("failed", "valid"),
    ] {
        assert!(seen.contains(&pair), "{pair:?}");
    }
}

#[test]
fn all_renderings_of_a_run_agree() {
    let mut seen = BTreeSet::new();
    for seed in (1..=RUN_COUNT).map(Seed) {
        let generated = generate(seed);
        let run = RunResult::of(&generated);
        let context = format!("seed {seed}: {:?}", run.ending());
        let expected = run.conclusion().name();
        let has_passed = run.conclusion() == Conclusion::Passed;
        seen.insert((expected, run.status()));
        let test = SuiteResult::new(
            Suite::of_workload("g-set"),
            Harness::Eddy,
            vec![run.clone()],
        );
        let tests = [test.clone()];

        let status = match run.conclusion() {
            Conclusion::Passed => "solved",
            Conclusion::Failed => "not solved",
            Conclusion::Inconclusive | Conclusion::NotCounted => "inconclusive",
        };
        let (_, headline) = headline_status(&test, "SOLVED");
        assert!(headline.starts_with(&status.to_uppercase()), "{context}");
        assert_eq!(exit_code(&tests) == 0, has_passed, "{context}");
        assert_eq!(
            json::runs_to_json(&test.runs)[0]["result"],
            expected,
            "{context}"
        );
        let xml = junit::to_xml("test", &Default::default(), &junit::suite_cases(&tests));
        let has_problem = !xml.contains(r#"failures="0""#) || !xml.contains(r#"errors="0""#);
        assert_eq!(has_problem, !has_passed, "{context}");
        assert_eq!(
            xml.contains(r#"message="Inconclusive"#),
            expected == "inconclusive" && run.verdict().is_some(),
            "{context}"
        );

        let temp_dir = tempfile::tempdir().unwrap();
        let mut directory = RunDirectory::at(temp_dir.path()).unwrap();
        store(&generated, &test, &mut directory);
        let page = || std::fs::read_to_string(directory.file("index.html")).unwrap();
        assert_eq!(
            directory.results_json().unwrap()["result"],
            expected,
            "{context}"
        );
        assert!(!page().contains(">solved<"), "{context}");
        assert_eq!(page().contains(">not solved<"), run.has_bug(), "{context}");
        assert!(page().contains(&format!(">{}<", run.label())), "{context}");
        StoredAssessment::store(&[StoredAssessment::new(&test, Some(1))], &directory).unwrap();
        report::update_answer(&directory, &run).unwrap();
        assert!(page().contains(&format!(">{status}<")), "{context}");

        let stored = StoredRun::read(&directory);
        assert_eq!(stored.label(), run.label(), "{context}");
        let listed = &list::to_json(&[(&temp_dir.path().to_owned(), stored)])[0];
        assert_eq!(listed["result"], expected, "{context}");
        assert_eq!(listed["assessments"][0]["status"], status, "{context}");

        assert_workload_form_agrees(&run, &context);
    }
    // Each conclusion must occur with a verdict that suggests another one.
    for pair in [
        ("passed", "valid"),
        ("failed", "valid"),
        ("inconclusive", "valid"),
        ("inconclusive", "invalid"),
    ] {
        assert!(seen.contains(&pair), "{pair:?}");
    }
}

/// Checks `eddy test -w`, in which a suspicion fails nothing and late values keep Maelstrom's verdict.
fn assert_workload_form_agrees(run: &RunResult, context: &str) {
    let code = maelstrom_exit_code(std::slice::from_ref(run), false);
    if run.is_cut_short() {
        let has_proof = run.verdict().is_some() && run.reported_verdict() == Verdict::Invalid;
        return assert_eq!(code, if has_proof { 1 } else { EXIT_CRASH }, "{context}");
    }
    assert_eq!(
        code == 0,
        last_line(run).contains("looks good"),
        "{context}"
    );
    let is_suspicion = |warning: &Warning| {
        warning.kind.weight() == Weight::Suspicion || warning.kind == WarningKind::PossiblyStuck
    };
    let verdict = run.verdict().unwrap();
    match run.conclusion() {
        Conclusion::Passed => assert_eq!(code, verdict.exit_code(), "{context}"),
        Conclusion::Failed if run.bug_warning().is_some() || verdict != Verdict::Unknown => {
            assert_eq!(code, 1, "{context}");
        }
        Conclusion::Failed => assert_ne!(code, 0, "{context}"),
        _ if run.warnings.iter().any(is_suspicion) => {
            assert!(
                code == 2 || (code == 0 && verdict == Verdict::Valid),
                "{context}"
            );
        }
        _ => assert_eq!(code, 2, "{context}"),
    }
}
