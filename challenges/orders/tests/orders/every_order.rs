//! Exhaustive search: explores every *schedule* (sequence of events) of a short run in a small cluster.

use eddy_harness::simulation::explore::{Order as Schedule, Scope, explore};
use eddy_harness::simulation::{Load, ms};
use eddy_harness::workload;
use glomers::Disks;
use orders::Options;

use crate::cluster::{Strategy, node_factory};

/// How long a two-node cluster takes to elect a leader for each shard.
const ELECTION_TIME: std::time::Duration = ms(1500);

/// Two restock operations. The first adds one item of product `p0`, and the second adds one item of product `p1`.
const RESTOCKS: [&str; 2] = [
    r#"restock {:restock "r0" :product "p0" :quantity 1}"#,
    r#"restock {:restock "r1" :product "p1" :quantity 1}"#,
];

fn run(schedule: &Schedule, shard_count: u32, load: Load) {
    let options = Options {
        shards: shard_count,
        ..Options::default()
    };
    let nodes = node_factory(Strategy::Hardened, options, Disks::default());
    schedule
        .simulation()
        .nodes(2, nodes)
        .run(load)
        .assert_safe();
}

/// Only one item is in stock, and two clients try to buy it.
#[test]
#[ignore = "an exhaustive search"]
fn last_item_is_sold_once_in_every_schedule() {
    let scope = Scope::new().warm_up(ELECTION_TIME);
    // The long test suite (`make sim`) also allows one crash per schedule.
    let scope = scope.in_long_runs(|scope| scope.crashes(1));
    let exploration = explore(&scope, |schedule| {
        let load = Load::of(workload::Orders)
            .client(0, [RESTOCKS[0], r#"order {:order "o0" :lines [["p0" 1]]}"#])
            .client(1, [r#"order {:order "o1" :lines [["p0" 1]]}"#]);
        run(schedule, 1, load);
    });
    exploration.assert_exhausted();
}

/// A client orders two products from different shards, so the order needs a two-phase commit. The search tries killing
/// a node at each point in both phases.
#[test]
#[ignore = "an exhaustive search"]
fn order_is_atomic_in_every_schedule() {
    let scope = Scope::new().warm_up(ELECTION_TIME).crashes(1);
    // The long test suite (`make sim`) also allows one timeout per schedule.
    let scope = scope.in_long_runs(|scope| scope.timeouts(1));
    let exploration = explore(&scope, |schedule| {
        let cross_shard_order = r#"order {:order "o0" :lines [["p0" 1] ["p1" 1]]}"#;
        let load =
            Load::of(workload::Orders).client(0, [RESTOCKS[0], RESTOCKS[1], cross_shard_order]);
        run(schedule, 2, load);
    });
    exploration.assert_exhausted();
}
