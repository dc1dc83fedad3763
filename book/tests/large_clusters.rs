//! Tests the recovery bounds of `docs/performance.md` in clusters that are larger than those of the challenge's own test.

use book::catalog::{self, Challenge};
use eddy_harness::simulation::{Load, Simulation};
use glomers::Context;

use test_support::recovery::{Bounds, assert_recovers};

const NODE_COUNTS: [usize; 2] = [9, 25];

fn assert_bounds(name: &str, bounds: &Bounds) {
    eprintln!("{name}:");
    let challenge = || catalog::challenge(name).expect("the challenge exists");
    let cluster = |seed, &node_count: &usize| {
        let hardened = challenge().steps.pop().expect("a challenge has steps");
        let make_node = hardened.node_factory();
        Simulation::new(seed).nodes(node_count, move |cx: &Context| make_node(cx))
    };
    let load = |node_count: &usize| load(challenge()).concurrency(2 * node_count);
    assert_recovers(bounds, &NODE_COUNTS, cluster, load);
}

fn load(challenge: Challenge) -> Load {
    challenge
        .options
        .iter()
        .fold(Load::of_any(challenge.workload), |load, (name, value)| {
            load.option(name, value)
        })
}

#[test]
#[ignore = "simulates large clusters for minutes"]
fn solutions_without_leaders_recover_within_their_bounds_on_demand() {
    for name in ["g-counter", "g-set", "pn-counter", "txn-rw-register"] {
        assert_bounds(name, &Bounds::ALWAYS_AVAILABLE);
    }
}

/// `orders` is missing, because a larger minority can hold two of a shard's three replicas.
#[test]
#[ignore = "simulates large clusters for minutes"]
fn solutions_with_leaders_recover_within_their_bounds_on_demand() {
    for name in ["leader-election", "lin-kv", "txn-list-append", "kafka"] {
        assert_bounds(name, &Bounds::LARGE_WITH_LEADER);
    }
}
