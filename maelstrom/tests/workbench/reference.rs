//! Checks that `reference.json` is up to date. That file holds the results of simulating this repository's programs. It
//! ships with Eddy, so that users have a baseline for their own results. `make reference` regenerates the file.

use std::path::Path;
use std::rc::Rc;
use std::time::Duration;

use clap::ValueEnum;
use eddy::internal::{
    Reference, ReferenceRun, ScaledReference, TimerScale, broadcast_lesson_chart, reference_run,
    reference_seeds,
};
use expect_test::expect_file;
use glomers::{AnyNode, Context, IntoNode};
use raft::{Disks, MemoryDisk, Options, StartMode};

use crate::executable::isolated_eddy;

/// One of this repository's programs, and the suites on which it is measured.
struct Program {
    challenges: &'static [&'static str],
    name: String,
    args: Vec<String>,
    simulate: Box<dyn Fn(u64, TimerScale) -> ReferenceRun>,
}

impl Program {
    fn new<M: IntoNode + 'static>(
        challenges: &'static [&'static str],
        name: &str,
        args: &[&str],
        make_node: impl Fn(&Context, &Disks) -> M + Copy + 'static,
    ) -> Program {
        Program {
            challenges,
            name: name.to_owned(),
            args: args.iter().map(|&word| word.to_owned()).collect(),
            simulate: Box::new(move |seed, scale| {
                let disks = Rc::new(Disks::new(Duration::ZERO));
                reference_run(challenges[0], seed, scale, move |cx| make_node(cx, &disks))
            }),
        }
    }

    /// Simulates every seed.
    fn measure(&self, scale: TimerScale) -> Reference {
        let seeds = reference_seeds(self.challenges[0]).into_iter();
        self.to_reference(seeds.map(|seed| (self.simulate)(seed, scale)).collect())
    }

    fn to_reference(&self, runs: Vec<ReferenceRun>) -> Reference {
        Reference {
            challenges: self
                .challenges
                .iter()
                .map(|&name| name.to_owned())
                .collect(),
            name: self.name.clone(),
            args: self.args.clone(),
            runs,
        }
    }
}

/// Returns one program for each step of a lesson. A lesson builds up a challenge's solution in steps, and `--strategy`
/// selects a step. The last step is the hardened solution, which is the default and so needs no arguments.
fn lesson_steps<S: ValueEnum + Copy + 'static, M: IntoNode + 'static>(
    challenges: &'static [&'static str],
    make_node: fn(S, &Context) -> M,
) -> Vec<Program> {
    steps_with_disks(challenges, move |strategy, cx, _| make_node(strategy, cx))
}

/// Like [`lesson_steps`], with disks that survive the restarts of one run.
fn steps_with_disks<S: ValueEnum + Copy + 'static, M: IntoNode + 'static>(
    challenges: &'static [&'static str],
    make_node: impl Fn(S, &Context, &Disks) -> M + Copy + 'static,
) -> Vec<Program> {
    let to_program = |&strategy: &S| {
        let value = strategy.to_possible_value().expect("no step is hidden");
        let (name, args) = match value.get_name() {
            "hardened" => (value.get_name_and_aliases().last().unwrap(), vec![]),
            name => (name, vec!["--strategy", name]),
        };
        Program::new(challenges, name, &args, move |cx, disks| {
            make_node(strategy, cx, disks)
        })
    };
    S::value_variants().iter().map(to_program).collect()
}

/// Opens a node's disk, with the start mode of a program that gets no options.
fn open_disk(disks: &Disks, cx: &Context) -> MemoryDisk {
    disks
        .open(cx.id(), &mut cx.rng())
        .with_start_mode(StartMode::Optimistic)
}

fn lin_kv_steps(suites: &'static [&'static str]) -> Vec<Program> {
    steps_with_disks(suites, |step: lin_kv::Strategy, cx, disks| {
        let options = Options::with_request_timeout(lin_kv::REQUEST_TIMEOUT);
        step.node(cx, || Ok(open_disk(disks, cx)), options)
    })
}

fn list_append_steps(suites: &'static [&'static str]) -> Vec<Program> {
    steps_with_disks(suites, |step: txn_list_append::Variant, cx, disks| {
        let options = Options::with_request_timeout(txn_list_append::REQUEST_TIMEOUT);
        step.node(cx, || Ok(open_disk(disks, cx)), options)
    })
}

/// Keeps the one-file and the hardened solution.
fn solutions_only(mut steps: Vec<Program>) -> Vec<Program> {
    steps.retain(|step| step.name == "simple" || step.args.is_empty());
    steps
}

/// Returns the programs that have reference results. If `eddy rank` supports a challenge, the list includes every step
/// of that challenge's lesson. For the other multi-node challenges, the list includes only the two solutions.
fn reference_programs() -> Vec<Program> {
    // A *profile* is a preset for the broadcast node's batching windows (`Windows`).
    use broadcast::{Broadcast, Windows};
    let profile = |name: &str, windows: Windows| {
        let make_node = move |cx: &Context, _: &Disks| AnyNode::new(Broadcast::new(cx, windows));
        Program::new(
            &["3d", "3e"],
            &format!("rounds, {name}"),
            &["--profile", name],
            make_node,
        )
    };
    // Without faults, these steps cost the same as `simple` or `failover`, and would only crowd the chart.
    let mut broadcast_steps = lesson_steps(&["3d", "3e"], broadcast::strategy::Strategy::node);
    broadcast_steps
        .retain(|step| !["incarnations", "heartbeats", "successor"].contains(&&*step.name));
    // Omit the `read-write` step. It is incorrect, and it is too slow to simulate at the challenges' request rate.
    let mut kafka_steps = lesson_steps(&["5b", "5c"], kafka::strategy::Strategy::node);
    kafka_steps.retain(|step| step.name != "read-write");
    // Without faults, these steps replicate in the same way as `failover`.
    kafka_steps
        .retain(|step| !["synchronous", "isr", "takeover", "incarnations"].contains(&&*step.name));
    // Only the hardened solution has a disk, so the others can lose writes when nodes are killed.
    let mut durable_steps = lin_kv_steps(&["lin-kv-kill"]);
    durable_steps.retain(|step| step.args.is_empty());
    let lists = [
        solutions_only(lesson_steps(&["2"], unique_ids::strategy::Strategy::node)),
        solutions_only(lesson_steps(&["3b"], broadcast::strategy::Strategy::node)),
        lesson_steps(&["3c"], broadcast::strategy::Strategy::node),
        broadcast_steps,
        vec![
            profile("frugal", Windows::frugal()),
            profile("swift", Windows::swift()),
        ],
        lesson_steps(
            &["broadcast-partition"],
            broadcast::strategy::Strategy::node,
        ),
        solutions_only(lesson_steps(
            &["broadcast-pause"],
            broadcast::strategy::Strategy::node,
        )),
        lesson_steps(&["4"], g_counter::strategy::Strategy::node),
        kafka_steps,
        solutions_only(lesson_steps(&["6b"], txn_rw_register::Variant::node)),
        lesson_steps(&["6c"], txn_rw_register::Variant::node),
        lesson_steps(&["g-set"], g_set::Strategy::node),
        lesson_steps(&["g-set-partition"], g_set::Strategy::node),
        lesson_steps(&["pn-counter"], pn_counter::Strategy::node),
        lin_kv_steps(&["lin-kv"]),
        lin_kv_steps(&["lin-kv-partition"]),
        durable_steps,
        list_append_steps(&["txn-list-append"]),
        solutions_only(list_append_steps(&["txn-list-append-partition"])),
    ];
    lists.into_iter().flatten().collect()
}

/// The challenges with many operations or large messages. Simulating all of their steps would make `make verify` too
/// slow. For these challenges, it simulates only two steps: the hardened solution and the one-file solution
/// (`--strategy simple`).
const LARGE_CHALLENGES: [&str; 7] = [
    "2",
    "broadcast-partition",
    "5b",
    "6b",
    "6c",
    "lin-kv-partition",
    "txn-list-append",
];

#[test]
#[ignore = "regenerates stored results"]
fn first_seed_matches_the_reference_results_for_release() {
    let expected: Vec<Reference> =
        serde_json::from_str(include_str!("../../reference.json")).unwrap();
    let programs = reference_programs();
    assert_eq!(expected.len(), programs.len(), "run `make reference`");
    for (program, mut expected) in programs.iter().zip(expected) {
        let seeds = reference_seeds(program.challenges[0]);
        assert_eq!(expected.runs.len(), seeds.len());
        expected.runs.truncate(1);
        let is_final_solution = expected.is_hardened_solution();
        if LARGE_CHALLENGES.contains(&program.challenges[0])
            && !is_final_solution
            && !expected.is_one_file_solution()
        {
            // Skip the simulation, and compare only the program's name, arguments and challenges.
            assert_eq!(program.to_reference(expected.runs.clone()), expected);
            continue;
        }
        let measured = program.to_reference(vec![(program.simulate)(seeds[0], TimerScale::ONE)]);
        assert_eq!(measured, expected, "run `make reference`");
    }
}

#[test]
#[ignore = "simulates every seed; `make reference` runs it"]
fn all_seeds_match_the_reference_results_on_demand() {
    let to_json_line =
        |program: &Program| serde_json::to_string(&program.measure(TimerScale::ONE)).unwrap();
    let lines: Vec<String> = reference_programs().iter().map(to_json_line).collect();
    expect_file!["../../reference.json"].assert_eq(&format!("[\n{}\n]\n", lines.join(",\n")));
}

#[test]
fn chart_in_the_manual_shows_the_reference_results() {
    let directory = tempfile::tempdir().unwrap();
    let output = isolated_eddy()
        .args(["rank", "broadcast", "--svg", "chart.svg"])
        .current_dir(directory.path())
        .output()
        .unwrap();
    assert!(output.status.success(), "{output:?}");
    let chart = std::fs::read_to_string(directory.path().join("chart.svg")).unwrap();
    roxmltree::Document::parse(&chart).expect("the chart is well-formed");
    let expected_path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/broadcast.svg");
    expect_file![expected_path].assert_eq(&chart);
}

/// The broadcast steps that have a curve, with its factors in percent. The one-file solution has the
/// most, so that `eddy tune` finds a point near the user's latency.
const CURVES: [(&str, &[u32]); 4] = [
    ("gossip", &[50, 70, 100, 200, 400]),
    ("batches", &[25, 40, 70, 100, 140, 200, 400]),
    (
        "simple",
        &[
            10, 15, 25, 35, 50, 70, 85, 100, 110, 125, 150, 175, 200, 240, 280, 340, 400, 480, 560,
        ],
    ),
    ("rounds", &[50, 70, 90, 100, 150, 200, 400]),
];

fn assert_lesson_chart(points: &[ScaledReference]) {
    let path =
        Path::new(env!("CARGO_MANIFEST_DIR")).join("../challenges/broadcast/pictures/frontier.svg");
    expect_file![path].assert_eq(&broadcast_lesson_chart(points));
}

#[test]
#[ignore = "simulates every factor; `make frontier` runs it"]
fn all_factors_match_the_curves_on_demand() {
    let steps = lesson_steps(&["3d", "3e"], broadcast::strategy::Strategy::node);
    let mut points = Vec::new();
    for (name, percents) in CURVES {
        let step = steps.iter().find(|step| step.name == name).unwrap();
        for scale in percents.iter().copied().map(TimerScale::percent) {
            points.push(ScaledReference {
                factor: scale.factor(),
                reference: step.measure(scale),
            });
        }
    }
    let lines: Vec<String> = points
        .iter()
        .map(|point| serde_json::to_string(point).unwrap())
        .collect();
    expect_file!["../../curves.json"].assert_eq(&format!("[\n{}\n]\n", lines.join(",\n")));
    assert_lesson_chart(&points);
}

#[test]
fn curves_agree_with_the_reference_results_and_the_lesson() {
    let references: Vec<Reference> =
        serde_json::from_str(include_str!("../../reference.json")).unwrap();
    let points = ScaledReference::all();
    let current = points
        .iter()
        .filter(|point| point.factor == 1.0 && references.contains(&point.reference));
    assert_eq!(current.count(), CURVES.len(), "run `make frontier`");
    assert_lesson_chart(&points);
}
