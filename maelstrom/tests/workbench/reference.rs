//! Checks that our programs produce the reference results that ship with Eddy. `make reference` regenerates the
//! results.

use std::path::Path;
use std::process::Command;

use clap::ValueEnum;
use eddy::internal::{Reference, ReferenceRun, reference_run, reference_seeds};
use expect_test::expect_file;
use glomers::{AnyNode, Context, IntoNode};

/// One of our programs in one official test.
struct Program {
    challenges: &'static [&'static str],
    name: String,
    args: Vec<String>,
    simulate: Box<dyn Fn(u64) -> ReferenceRun>,
}

impl Program {
    fn new<M: IntoNode + 'static>(
        challenges: &'static [&'static str],
        name: &str,
        args: &[&str],
        make: impl Fn(&Context) -> M + Clone + 'static,
    ) -> Program {
        Program {
            challenges,
            name: name.to_owned(),
            args: args.iter().map(|&word| word.to_owned()).collect(),
            simulate: Box::new(move |seed| reference_run(challenges[0], seed, make.clone())),
        }
    }

    fn with_runs(&self, runs: Vec<ReferenceRun>) -> Reference {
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

/// Returns the steps of a lesson. The last one is the hardened solution, which needs no arguments.
fn steps<S: ValueEnum + Copy + 'static, M: IntoNode + 'static>(
    challenges: &'static [&'static str],
    make: fn(S, &Context) -> M,
) -> Vec<Program> {
    let step = |&strategy: &S| {
        let value = strategy.to_possible_value().expect("no step is hidden");
        let name = value.get_name();
        Program::new(challenges, name, &["--strategy", name], move |cx| {
            make(strategy, cx)
        })
    };
    let mut steps: Vec<Program> = S::value_variants().iter().map(step).collect();
    steps.last_mut().expect("a lesson has steps").args.clear();
    steps
}

fn solution(mut steps: Vec<Program>) -> Vec<Program> {
    steps.split_off(steps.len() - 1)
}

/// Returns every step for the tests that `eddy rank` supports, and only the solution for the other multi-node tests.
fn programs() -> Vec<Program> {
    use broadcast::{Broadcast, Windows};
    let profile = |name: &str, windows: Windows| {
        let make = move |cx: &Context| AnyNode::new(Broadcast::new(cx, windows));
        Program::new(
            &["3d", "3e"],
            &format!("rounds, {name}"),
            &["--profile", name],
            make,
        )
    };
    // Leave out the `read-write` step, which is incorrect, and too slow to simulate at this rate.
    let mut kafka_steps = steps(&["5b", "5c"], kafka::Variant::node);
    kafka_steps.retain(|step| step.name != "read-write");
    let lists = [
        solution(steps(&["2"], unique_ids::Strategy::node)),
        solution(steps(&["3b"], broadcast::Variant::node)),
        solution(steps(&["3c"], broadcast::Variant::node)),
        steps(&["3d", "3e"], broadcast::Variant::node),
        vec![
            profile("frugal", Windows::frugal()),
            profile("swift", Windows::swift()),
        ],
        steps(&["4"], g_counter::Variant::node),
        kafka_steps,
        solution(steps(&["6b"], txn_rw_register::Variant::node)),
        steps(&["6c"], txn_rw_register::Variant::node),
    ];
    lists.into_iter().flatten().collect()
}

/// The challenges with 20,000 operations per run, which are too slow to check for every step in every `make test`.
const LARGE: [&str; 4] = ["2", "5b", "6b", "6c"];

#[test]
fn first_seed_gives_the_reference_result() {
    let shipped: Vec<Reference> =
        serde_json::from_str(include_str!("../../reference.json")).unwrap();
    let programs = programs();
    assert_eq!(shipped.len(), programs.len(), "run `make reference`");
    for (program, mut shipped) in programs.iter().zip(shipped) {
        let seeds = reference_seeds(program.challenges[0]);
        assert_eq!(shipped.runs.len(), seeds.len());
        shipped.runs.truncate(1);
        if LARGE.contains(&program.challenges[0])
            && !shipped.is_solution()
            && !shipped.is_one_file_solution()
        {
            assert_eq!(program.with_runs(shipped.runs.clone()), shipped);
            continue;
        }
        let measured = program.with_runs(vec![(program.simulate)(seeds[0])]);
        assert_eq!(measured, shipped, "run `make reference`");
    }
}

#[test]
#[ignore = "simulates every seed; `make reference` runs it"]
fn every_seed_of_every_program_gives_its_reference_result() {
    let line = |program: &Program| {
        let seeds = reference_seeds(program.challenges[0]).into_iter();
        serde_json::to_string(&program.with_runs(seeds.map(&*program.simulate).collect())).unwrap()
    };
    let lines: Vec<String> = programs().iter().map(line).collect();
    expect_file!["../../reference.json"].assert_eq(&format!("[\n{}\n]\n", lines.join(",\n")));
}

#[test]
fn chart_in_the_manual_shows_the_reference_results() {
    let directory = tempfile::tempdir().unwrap();
    let output = Command::new(env!("CARGO_BIN_EXE_eddy"))
        .args(["rank", "broadcast", "--svg", "chart.svg"])
        .current_dir(directory.path())
        .output()
        .unwrap();
    assert!(output.status.success(), "{output:?}");
    let chart = std::fs::read_to_string(directory.path().join("chart.svg")).unwrap();
    roxmltree::Document::parse(&chart).expect("the chart is well-formed");
    let committed = Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/broadcast.svg");
    expect_file![committed].assert_eq(&chart);
}
