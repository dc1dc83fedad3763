//! Tests the recovery bounds of each `DESIGN.md` in clusters that are larger than those of the challenge's own test.

use std::time::Duration;

use book::catalog::{self, Challenge};
use eddy_harness::simulation::{Load, Simulation, ms, secs};
use glomers::Context;

use test_support::outages::{Bounds, assert_recovers};

const NODE_COUNTS: [usize; 2] = [9, 25];

fn assert_bounds(name: &str, recovery: Duration, failover: Duration) {
    let challenge = || catalog::challenge(name).expect("the challenge exists");
    for node_count in NODE_COUNTS {
        eprint!("{name} on {node_count} nodes, ");
        let cluster = |seed| {
            let hardened = challenge().steps.pop().expect("a challenge has steps");
            let make_node = hardened.node_factory();
            Simulation::new(seed).nodes(node_count, move |cx: &Context| make_node(cx))
        };
        let load = || load(challenge()).concurrency(2 * node_count);
        assert_recovers(&Bounds { recovery, failover }, cluster, load);
    }
}

fn load(challenge: Challenge) -> Load {
    let options = challenge.options.iter();
    options.fold(Load::of_any(challenge.workload), |load, (name, value)| {
        load.option(name, value)
    })
}

#[test]
#[ignore = "simulates large clusters for minutes"]
fn solutions_without_leaders_recover_within_their_bounds() {
    for name in ["g-counter", "g-set", "pn-counter", "txn-rw-register"] {
        assert_bounds(name, secs(4), ms(100));
    }
}

/// `orders` is missing, because a larger minority can hold two of a shard's three replicas.
#[test]
#[ignore = "simulates large clusters for minutes"]
fn solutions_with_leaders_recover_within_their_bounds() {
    assert_bounds("leader-election", secs(4), secs(4));
    for name in ["lin-kv", "txn-list-append", "kafka"] {
        assert_bounds(name, secs(3), secs(4));
    }
}
