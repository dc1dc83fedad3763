//! Checks each number in the table of crashes in `docs/guarantees.md` with the search of `eddy test --crashes`.

use std::sync::atomic::{AtomicU64, Ordering};

use eddy_harness::analysis::ending::Conclusion;
use eddy_harness::seed::Seed;
use eddy_harness::simulation::{Configuration, Run, Swarm, ms};
use glomers::{AnyNode, Context, Disks, Result};

use super::challenge::with_options;
use super::late_disk::LateDisk;
use super::table::{CRASH_HEADINGS, only_row};
use super::{Challenge, Solution};

/// The cluster size for which the table gives its numbers.
const NODES: usize = 5;

/// The seeds of each claim, unless `EDDY_SEEDS` is set.
const SEEDS: u64 = 6;

/// The number of seeds within which one more crash must break a solution.
const SEARCH_SEEDS: u64 = 200;

/// One cell of the table.
struct Claim<'a> {
    solution: Solution<'a>,
    /// How many of five nodes may crash, or `None` if the workload has no writes.
    crashes: Option<usize>,
}

fn claims(challenge: &Challenge) -> Vec<Claim<'_>> {
    let cells = only_row(challenge, CRASH_HEADINGS);
    let mut claims = Vec::new();
    for (strategy, cell) in ["simple", "durable", "failover", "hardened"]
        .into_iter()
        .zip(&cells[1..])
    {
        let exists = challenge.steps.iter().any(|step| step.name == strategy);
        assert_eq!(exists, !cell.is_empty(), "{strategy} in {cells:?}");
        if exists {
            claims.push(Claim {
                solution: challenge.solution(strategy),
                crashes: parse_number(cell),
            });
        }
    }
    claims
}

pub(super) fn any_survives(challenge: &Challenge) -> bool {
    claims(challenge)
        .iter()
        .any(|claim| matches!(claim.crashes, Some(1..)))
}

pub(super) fn any_breaks(challenge: &Challenge) -> bool {
    claims(challenge)
        .iter()
        .any(|claim| matches!(claim.crashes, Some(..NODES)))
}

fn parse_number(cell: &str) -> Option<usize> {
    (cell != "–").then(|| cell.parse().expect("a cell is a number or a dash"))
}

fn search(challenge: &Challenge, crashes: usize, nodes: usize) -> Swarm {
    Swarm::of_any(challenge.workload.clone())
        .clients_per_node(2..=2)
        .rate(10.0..=10.0)
        .nodes(nodes..=nodes)
        .crashes(crashes)
}

fn simulate(solution: &Solution, config: &Configuration) -> Run {
    simulate_nodes(solution.challenge, config, solution.step.node_factory())
}

fn simulate_nodes(
    challenge: &Challenge,
    config: &Configuration,
    make_node: impl Fn(&Context) -> Result<AnyNode> + Clone + 'static,
) -> Run {
    config
        .simulation()
        .nodes(config.nodes, make_node)
        .run(with_options(config.load(), challenge.options))
}

/// Returns the first seed on which the search finds a bug.
fn failing_seed(search: &Swarm, simulate: impl Fn(&Configuration) -> Run) -> Option<u64> {
    (0..SEARCH_SEEDS).find(|seed| {
        let run = simulate(&search.sample(Seed(*seed)));
        run.ending_in_swarm().conclusion() == Conclusion::Failed
    })
}

/// Asserts that a solution loses no write if `crashes` of its `nodes` crash.
pub fn assert_survives(solution: &Solution, crashes: usize, nodes: usize) {
    let survived = search(solution.challenge, crashes, nodes)
        .assert_survives(SEEDS, |config| simulate(solution, config));
    eprintln!(
        "{}, {crashes} of {nodes} nodes: {survived} aimed crashes",
        solution.name()
    );
}

pub fn table_of_crashes_has_numbers_if_the_workload_has_writes(challenge: &Challenge) {
    for Claim { solution, crashes } in claims(challenge) {
        assert_eq!(
            crashes.is_some(),
            challenge.has_writes(),
            "{}",
            solution.name()
        );
    }
}

pub fn every_solution_survives_its_number_of_crashes(challenge: &Challenge) {
    for Claim { solution, crashes } in claims(challenge) {
        if let Some(crashes @ 1..) = crashes {
            assert_survives(&solution, crashes, NODES);
        }
    }
}

pub fn one_more_crash_breaks_every_solution(challenge: &Challenge) {
    for Claim { solution, crashes } in claims(challenge) {
        let Some(crashes @ ..NODES) = crashes else {
            continue;
        };
        let search = search(challenge, crashes + 1, NODES);
        let failing_seed = failing_seed(&search, |config| simulate(&solution, config));
        eprintln!("{} fails at seed {failing_seed:?}", solution.name());
        assert!(
            failing_seed.is_some(),
            "{} survives more than {crashes} crashes",
            solution.name()
        );
    }
}

/// Asserts that a solution with a disk survives the crash of all nodes if its syncs are so slow that crashes tear them.
pub fn assert_survives_torn_writes(
    challenge: &Challenge,
    make_node: fn(&Context) -> Result<AnyNode>,
) {
    let torn_count = AtomicU64::new(0);
    // Only about one run in six has a crash during a sync.
    search(challenge, NODES, NODES).assert_survives(6 * SEEDS, |config| {
        let disks = Disks::new(ms(20));
        let run = simulate_nodes(challenge, config, disks.clone().give_to(make_node));
        torn_count.fetch_add(disks.losses().torn, Ordering::Relaxed);
        run
    });
    let torn_count = torn_count.into_inner();
    eprintln!("{}: {torn_count} torn writes", challenge.name);
    assert!(torn_count > 0, "no crash tore a write");
}

/// Asserts that the search catches a mutant of a solution that replies before it writes to its disk.
pub fn assert_catches_reply_before_write(
    challenge: &Challenge,
    make_node: fn(&Context) -> Result<AnyNode>,
) {
    let failing_seed = failing_seed(&search(challenge, NODES, NODES), |config| {
        let disks = Disks::default();
        simulate_nodes(challenge, config, move |cx| {
            cx.set_disk(LateDisk::new(disks.for_node(cx)));
            make_node(cx)
        })
    });
    eprintln!(
        "the mutant of {} fails at seed {failing_seed:?}",
        challenge.name
    );
    assert!(failing_seed.is_some(), "the mutant survives");
}
