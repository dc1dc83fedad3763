//! Tests the recovery bounds of each `DESIGN.md` in clusters that are larger than those of the challenge's own test.

use book::catalog::{self, Challenge};
use eddy_harness::simulation::{Load, Simulation, ms, secs};
use glomers::Context;

use test_support::recovery::{Bounds, assert_recovers};
use test_support::search::Bound;

const NODE_COUNTS: [usize; 2] = [9, 25];

fn assert_bounds(name: &str, bounds: impl Fn(usize) -> Bounds) {
    eprintln!("{name}:");
    let challenge = || catalog::challenge(name).expect("the challenge exists");
    let cluster = |seed, &node_count: &usize| {
        let hardened = challenge().steps.pop().expect("a challenge has steps");
        let make_node = hardened.node_factory();
        Simulation::new(seed).nodes(node_count, move |cx: &Context| make_node(cx))
    };
    let load = |node_count: &usize| load(challenge()).concurrency(2 * node_count);
    for node_count in NODE_COUNTS {
        assert_recovers(&bounds(node_count), &[node_count], cluster, load);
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
    for name in ["g-set", "pn-counter", "txn-rw-register"] {
        assert_bounds(name, |_| Bounds::ALWAYS_AVAILABLE);
    }
    let bounds = |_| Bounds {
        recovery: Bound::of(secs(4)).plus_round_trips(4),
        failover: Bound::of(ms(100)).plus_round_trips(2),
    };
    assert_bounds("g-counter", bounds);
}

/// `orders` is missing, because a larger minority can hold two of a shard's three replicas.
#[test]
#[ignore = "simulates large clusters for minutes"]
fn solutions_with_leaders_recover_within_their_bounds() {
    let bound = Bound::of(secs(4)).plus_round_trips(10);
    assert_bounds("leader-election", |_| Bounds {
        recovery: bound,
        failover: bound,
    });
    assert_bounds("lin-kv", |count| Bounds::with_leader(count, 4));
    assert_bounds("txn-list-append", |count| Bounds::with_leader(count, 7));
    assert_bounds("kafka", |count| Bounds::with_leader(count, 4));
}
