//! Checks each number in the table of crashes in `challenges/README.md` with the search of `eddy test --crashes`.

use std::fs;

use book::catalog::{Challenge, Step, challenge};
use eddy_harness::ending::Conclusion;
use eddy_harness::generator::Access;
use eddy_harness::seed::Seed;
use eddy_harness::simulation::{Configuration, Run, Swarm};
use eddy_harness::workload::Settings;
use glomers::Context;

use super::table::{cells_under, challenges};

/// The cluster size for which the table gives its numbers.
const NODES: usize = 5;

const HEADINGS: &str =
    "| challenge | one-file | `failover` | hardened | where an acknowledged write is |";

/// The seeds of each claim, unless `EDDY_SEEDS` is set.
const SEEDS: u64 = 6;

/// The number of seeds within which one more crash must break a solution.
const SEARCH_SEEDS: u64 = 200;

/// One cell of the table.
struct Claim {
    challenge: Challenge,
    step: Step,
    /// How many of five nodes may crash, or `None` if the workload has no writes.
    crashes: Option<usize>,
}

fn claims() -> Vec<Claim> {
    let mut claims = Vec::new();
    for cells in cells_under(HEADINGS) {
        let challenge = challenge(&cells[0]).expect("the challenge is in the book's catalog");
        let step_called = |name: &str| challenge.steps.iter().find(|step| step.name == name);
        // The catalog has only the hardened echo.
        let steps = [
            step_called("simple").or(challenge.steps.last()),
            step_called("failover"),
            challenge.steps.last(),
        ];
        for (step, cell) in steps.into_iter().zip(&cells[1..]) {
            assert_eq!(step.is_none(), cell.is_empty(), "a cell in {cells:?}");
            claims.extend(step.map(|step| Claim {
                challenge: challenge.clone(),
                step: step.clone(),
                crashes: parse_number(cell),
            }));
        }
    }
    claims
}

fn parse_number(cell: &str) -> Option<usize> {
    (cell != "–").then(|| cell.parse().expect("a cell is a number or a dash"))
}

impl Claim {
    fn name(&self) -> String {
        format!("{} {}", self.challenge.name, self.step.name)
    }

    fn search(&self, crashes: usize, nodes: usize) -> Swarm {
        Swarm::of_any(self.challenge.workload.clone())
            .clients_per_node(2..=2)
            .rate(10.0..=10.0)
            .nodes(nodes..=nodes)
            .crashes(crashes)
    }

    fn run(&self, config: &Configuration) -> Run {
        let make_node = self.step.node_factory();
        let load = self
            .challenge
            .options
            .iter()
            .fold(config.load(), |load, (name, value)| {
                load.option(name, value)
            });
        config
            .simulation()
            .nodes(config.nodes, move |cx: &Context| make_node(cx))
            .run(load)
    }
}

/// Asserts that a solution survives a budget. A claim cannot be sent to the threads of a search, so each looks it up.
fn assert_survives(index: usize, crashes: usize, nodes: usize) {
    let claim = claims().swap_remove(index);
    let survived = claim
        .search(crashes, nodes)
        .assert_survives(SEEDS, |config| claims()[index].run(config));
    eprintln!(
        "{}, {crashes} of {nodes} nodes: {survived} aimed crashes",
        claim.name()
    );
}

#[test]
fn every_challenge_has_a_row_and_only_workloads_without_writes_have_no_number() {
    let claims = claims();
    for folder in fs::read_dir(challenges()).unwrap().map(Result::unwrap) {
        let has_row = claims
            .iter()
            .any(|claim| folder.file_name() == claim.challenge.name);
        assert_eq!(
            has_row,
            folder.path().join("src/simple.rs").exists(),
            "{folder:?}"
        );
    }
    for claim in claims {
        let workload = &*claim.challenge.workload;
        let settings = Settings::with_unknown_nodes(workload);
        let writes = workload.probe(Access::Write(0, 1), "n0", &settings);
        assert_eq!(
            claim.crashes.is_none(),
            writes.is_empty(),
            "{}",
            claim.name()
        );
    }
}

#[test]
#[ignore = "simulates every solution"]
fn every_solution_survives_its_number_of_crashes() {
    for (index, claim) in claims().iter().enumerate() {
        if let Some(crashes @ 1..) = claim.crashes {
            assert_survives(index, crashes, NODES);
        }
    }
}

#[test]
#[ignore = "simulates several solutions"]
fn kafka_survives_a_crash_in_smaller_clusters() {
    for (index, claim) in claims().iter().enumerate() {
        match &*claim.name() {
            "kafka failover" => assert_survives(index, 1, 3),
            "kafka hardened" => {
                assert_survives(index, 1, 3);
                assert_survives(index, 1, 2);
            }
            _ => {}
        }
    }
}

#[test]
#[ignore = "simulates every solution"]
fn one_more_crash_breaks_every_solution() {
    for claim in claims() {
        let Some(crashes @ ..NODES) = claim.crashes else {
            continue;
        };
        let search = claim.search(crashes + 1, NODES);
        let failing_seed = (0..SEARCH_SEEDS).find(|seed| {
            let run = claim.run(&search.sample(Seed(*seed)));
            run.ending_in_swarm().conclusion() == Conclusion::Failed
        });
        eprintln!("{} fails at seed {failing_seed:?}", claim.name());
        assert!(
            failing_seed.is_some(),
            "{} survives more than {crashes} crashes",
            claim.name()
        );
    }
}
