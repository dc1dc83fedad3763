//! Runs the one-file and the hardened solution of every challenge, without flags, under random choices of Maelstrom's
//! own options. Each run must be valid, or fall under a limit that the solution states. The `claims`
//! module tests the fault table in `challenges/README.md`.
//!
//! These tests take the solutions from the book's catalog, so `book/Cargo.toml` declares this target. If this file were
//! called `main.rs`, Cargo would also treat it as a test of the root package.

mod claims;
mod contract;
mod limits;
mod options;
mod sentences;
mod start;

use book::catalog::solutions::{Solution, solutions};
use eddy_harness::check::Verdict;
use eddy_harness::net::Latency;
use eddy_harness::seed::Seed;
use eddy_harness::simulation::{Run, for_seeds, ms};
use glomers::Context;
use lin_kv::{LinKv, REQUEST_TIMEOUT};
use raft::{Disks, StartMode};

use self::limits::Limits;
use self::options::Options;

/// A seed takes about four seconds.
const SEEDS: u64 = 9;

#[test]
#[ignore = "simulates every solution"]
fn every_solution_is_valid_within_its_limits() {
    for_seeds(SEEDS, |seed| {
        for solution in solutions() {
            let options = Options::sample(&solution, seed);
            let run = options
                .simulation(&solution, seed)
                .run(options.load(&solution));
            if !is_acceptable(&solution, &options, &run) {
                run.assert_valid();
            }
        }
    });
}

/// With [`StartMode::Infer`], a partition that begins before the roll call has finished keeps the cluster from starting.
/// This shows that the limits do not excuse a connected quorum that serves nothing.
#[test]
fn cluster_that_waits_for_all_nodes_is_rejected_and_the_default_is_not() {
    let solution = solutions()
        .into_iter()
        .find(|solution| solution.name() == "lin-kv hardened")
        .expect("lin-kv has that strategy");
    let options = Options {
        nodes: 5,
        latency: Latency::constant(ms(100)),
        rate: 30,
        clients_per_node: 2,
        topology: None,
        time_limit_s: 8,
        partition_interval_s: Some(10),
    };
    let make_waiting_node = |cx: &Context| {
        let disk = Disks::default().open(cx.id(), &mut cx.rng());
        let raft_options = raft::Options::with_request_timeout(REQUEST_TIMEOUT);
        LinKv::new(cx, disk.with_start_mode(StartMode::Infer), raft_options)
    };
    let mut rejected_count = 0;
    for seed in (1..=10).map(Seed) {
        let simulation = || options.simulation(&solution, seed);
        simulation().run(options.load(&solution)).assert_valid();
        let run = simulation()
            .simulated(make_waiting_node)
            .run(options.load(&solution));
        rejected_count += usize::from(!is_acceptable(&solution, &options, &run));
    }
    assert!(rejected_count >= 3, "{rejected_count} runs were rejected");
}

fn is_acceptable(solution: &Solution, options: &Options, run: &Run) -> bool {
    let limits = Limits::of(solution, options.nodes);
    run.verdict() == Verdict::Valid
        || limits.is_some_and(|limits| limits.explain(options.latency, run))
}
