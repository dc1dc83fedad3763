//! Tests the recovery bounds of each `DESIGN.md` in clusters that are larger than those of the challenge's own test.

use book::catalog::{self, Challenge};
use eddy_harness::simulation::{Load, Simulation, ms, secs};
use glomers::Context;

use test_support::recovery::{Bounds, assert_recovers};
use test_support::search::Bound;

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
    let options = challenge.options.iter();
    options.fold(Load::of_any(challenge.workload), |load, (name, value)| {
        load.option(name, value)
    })
}

#[test]
#[ignore = "simulates large clusters for minutes"]
fn solutions_without_leaders_recover_within_their_bounds() {
    for name in ["g-set", "pn-counter", "txn-rw-register"] {
        assert_bounds(name, &Bounds::ALWAYS_AVAILABLE);
    }
    let bounds = Bounds {
        recovery: Bound::of(secs(4)).plus_round_trips(4),
        failover: Bound::of(ms(100)).plus_round_trips(2),
    };
    assert_bounds("g-counter", &bounds);
}

/// `orders` is missing, because a larger minority can hold two of a shard's three replicas.
#[test]
#[ignore = "simulates large clusters for minutes"]
fn solutions_with_leaders_recover_within_their_bounds() {
    let bounds = |fixed_recovery, round_trips| Bounds {
        recovery: Bound::of(fixed_recovery).plus_round_trips(round_trips),
        failover: Bound::of(secs(4)).plus_round_trips(10),
    };
    assert_bounds("leader-election", &bounds(secs(4), 10));
    assert_bounds("lin-kv", &bounds(secs(3), 30));
    assert_bounds("txn-list-append", &bounds(secs(3), 30));
    assert_bounds("kafka", &bounds(secs(3), 10));
}
