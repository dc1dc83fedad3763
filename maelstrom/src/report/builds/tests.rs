//! Tests which runs are compared, and what the comparison finds.

use std::time::Duration;

use broadcast::{Broadcast, Variant, Windows};
use eddy_harness::host::{NodeFactory, SimulatedHost};
use glomers::{Context, IntoNode};

use super::measurement::Status;
use super::statistics::Finding;
use super::*;
use crate::Workbench;
use crate::report::RunRecord;
use crate::results::{MachineLoad, Metrics, RunResult};
use crate::scheduler::reference_seeds;
use crate::seed::Seed;
use crate::simulation::Run;
use crate::spec::{RunPlan, TestSpec};

/// Returns a run of the build `stamp`, in a broadcast test with 2,000 operations.
fn measurement(result: &RunResult, bench: Bench, stamp: &str, seed: u64) -> Measurement {
    let record = RunRecord {
        workload: "broadcast".to_owned(),
        program_stamp: Some(stamp.to_owned()),
        seed,
        rate: 100.0,
        time_limit_s: 20.0,
        ..RunRecord::default()
    };
    Measurement::new(result, bench, record, Vec::new())
}

/// Returns one run for each value of msgs/op, with the seeds 0, 1 and so on.
fn runs(bench: Bench, stamp: &str, msgs_per_op: &[f64]) -> Vec<Measurement> {
    let results = SuiteResult::example_3d(msgs_per_op).runs;
    (0..)
        .zip(&results)
        .map(|(seed, result)| measurement(result, bench, stamp, seed))
        .collect()
}

/// Simulates a run. `node_seed` selects the nodes' random numbers, which a rebuild may change.
fn simulate<M: IntoNode + 'static>(
    options: &str,
    [seed, node_seed]: [u64; 2],
    make_node: impl Fn(&Context) -> M + Clone + 'static,
) -> RunResult {
    let spec = TestSpec::parse(options.split(' ').map(Into::into), &Workbench::new()).unwrap();
    let plan = RunPlan::new(&spec, Seed(seed)).unwrap();
    let factory = NodeFactory::new(make_node);
    let host = SimulatedHost::new(factory, &spec.settings.nodes, Seed(node_seed)).unwrap();
    let run = Run::perform(plan.runner_plan(), host, plan.summary());
    RunResult::from_metrics(Metrics::read(&run.results().to_edn(), run.history()))
}

/// Logs the builds' runs in order, and compares the latest builds.
fn compare(builds: &[Vec<Measurement>]) -> BuildComparison {
    let store = tempfile::tempdir().unwrap();
    for run in builds.iter().flatten() {
        append_to_metrics_log(store.path(), run).unwrap();
    }
    let subject = Subject::Workload("broadcast".to_owned());
    BuildComparison::of_latest_builds(store.path(), &subject).unwrap()
}

fn finding(comparison: &BuildComparison, metric: &Metric) -> Option<Finding> {
    Some(comparison.contrasts().next()?.change(metric)?.finding)
}

#[test]
fn rebuilt_program_shows_no_clear_change() {
    let options = "-w broadcast --node-count 5 --time-limit 5 --rate 20 --latency 100";
    let has_clear_change = |trial: &u64| {
        let builds = [1, 2].map(|build| {
            let run = |seed| {
                let seeds = [seed, 1000 * build + seed];
                let result = simulate(options, seeds, |cx| Variant::Simple.node(cx));
                measurement(&result, Bench::Simulated, &build.to_string(), seed)
            };
            (3 * trial..3 * trial + 3).map(run).collect()
        });
        let comparison = compare(&builds);
        Metric::MAIN
            .iter()
            .any(|metric| finding(&comparison, metric) != Some(Finding::NoClearChange))
    };
    assert!((0..20).filter(has_clear_change).count() <= 1);
}

#[test]
fn shorter_rounds_show_more_messages_and_lower_latency_on_the_default_seeds() {
    let options = Suite::named("3d").unwrap()[0].options.join(" ");
    let comparison = compare(&[350, 300].map(|round_ms| {
        let windows = Windows::every(Duration::from_millis(round_ms));
        let run = |seed| {
            let result = simulate(&options, [seed; 2], move |cx| Broadcast::new(cx, windows));
            measurement(&result, Bench::Simulated, &round_ms.to_string(), seed)
        };
        reference_seeds("3d").into_iter().map(run).collect()
    }));
    let [messages, latencies @ ..] = Metric::MAIN.map(|metric| finding(&comparison, &metric));
    assert_eq!(messages, Some(Finding::Higher));
    assert!(
        latencies.contains(&Some(Finding::Lower)) && !latencies.contains(&Some(Finding::Higher)),
        "{}",
        comparison.to_text()
    );
}

#[test]
fn equal_seeds_are_paired_only_in_simulation() {
    for (bench, expected) in [
        (Bench::Simulated, Finding::Lower),
        (Bench::Eddy, Finding::NoClearChange),
    ] {
        let comparison = compare(&[
            runs(bench, "old", &[10.0, 20.0, 30.0]),
            runs(bench, "new", &[9.0, 18.9, 29.0]),
        ]);
        assert_eq!(finding(&comparison, &Metric::MsgsPerOp), Some(expected));
    }
}

#[test]
fn replays_of_one_seed_are_too_few_runs() {
    let replays = |stamp, value| vec![runs(Bench::Simulated, stamp, &[value]).remove(0); 5];
    let comparison = compare(&[replays("old", 10.0), replays("new", 5.0)]);
    assert_eq!(
        finding(&comparison, &Metric::MsgsPerOp),
        Some(Finding::TooFewRuns)
    );
    assert_eq!(comparison.missing_runs().len(), 2);
}

#[test]
fn baseline_is_the_latest_working_build_on_the_same_harness() {
    let with_status = |status, stamp| {
        let mut runs = runs(Bench::Eddy, stamp, &[1.0]);
        runs[0].status = status;
        runs
    };
    let lossy_run = &SuiteResult::example("3d", &[&[("msgs_per_op", 1.0), ("lost-count", 2.0)]]);
    let comparison = compare(&[
        runs(Bench::Eddy, "oldest", &[9.0]),
        runs(Bench::Eddy, "baseline", &[5.0, 6.0]),
        with_status(Status::Failed, "broken"),
        runs(Bench::Simulated, "elsewhere", &[4.0]),
        runs(Bench::Eddy, "latest", &[3.0]),
        vec![measurement(&lossy_run.runs[0], Bench::Eddy, "latest", 1)],
        with_status(Status::Unfinished, "interrupted"),
    ]);
    let values = |build: &Build| build.values(&Metric::MsgsPerOp);
    assert_eq!(
        Vec::from_iter(comparison.builds.iter().map(values)),
        [vec![6.0, 5.0], vec![3.0]]
    );
}

/// The runs are those of 3d on Maelstrom at loads of 11 to 16 on two cores, as pairs of ops/s and msgs/op.
#[test]
fn traffic_on_an_overloaded_machine_is_compared_at_equal_rates() {
    let one_file = [(59, 1.78), (67, 1.64), (75, 1.50), (76, 1.47), (82, 1.40)];
    let hardened = [(50, 1.91), (60, 1.63), (68, 1.48), (75, 1.38)];
    let build = |stamp, measured: &[(usize, f64)]| {
        let run = |&(rate, msgs_per_op): &(usize, f64)| Measurement {
            operations: 20 * rate,
            load: Some(MachineLoad {
                average: 13.0,
                cores: 2,
            }),
            ..runs(Bench::Maelstrom, stamp, &[msgs_per_op]).remove(0)
        };
        measured.iter().map(run).collect()
    };
    for (before, after, expected) in [
        (&one_file[..], &hardened[..], Finding::Lower),
        (&one_file[2..], &one_file[..3], Finding::NoClearChange),
    ] {
        let comparison = compare(&[build("old", before), build("new", after)]);
        assert_eq!(finding(&comparison, &Metric::MsgsPerOp), Some(expected));
    }
}
