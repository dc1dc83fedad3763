//! Exhaustive search: explores every ordering of a few events in a small cluster.

use eddy_harness::simulation::explore::{Scope, explore};
use eddy_harness::simulation::{Load, ms};
use eddy_harness::workload;
use glomers::Disks;
use glomers::prelude::{Cell, Context, json};

use crate::cluster::{node_factory, options};

/// How long three nodes need to elect their first leader. This assumes the short Raft timeouts of the test below, which
/// are about a tenth of the defaults.
const ELECTION_TIME: std::time::Duration = ms(90);

/// One client writes value 1 to key 0, and another client reads that key. Each schedule (ordering of the events) may
/// include one crash. Under `make sim`, which tests more thoroughly, a schedule may also include one duplicated
/// message.
#[test]
#[ignore = "an exhaustive search"]
fn write_and_read_are_linearizable_in_every_schedule() {
    let scope = Scope::new()
        .warm_up(ELECTION_TIME)
        .crashes(1)
        .in_long_runs(|scope| scope.duplicates(1));
    let exploration = explore(&scope, |schedule| {
        let load = Load::of(workload::LinKv)
            .client(0, ["write [0 1]"])
            .client(1, ["read [0 nil]"]);
        let mut options = options();
        options.raft.election_timeout = ms(30)..ms(60);
        options.raft.heartbeat_interval = ms(10);
        let make_node = node_factory(&Disks::default(), options);
        let start_count = Cell::new(0);
        let nodes = move |cx: &Context| {
            // Any request ends a node's wait for its cluster, so that the election happens during the warm-up.
            if start_count.replace(start_count.get() + 1) < 3 {
                cx.send(cx.id(), &json!({"type": "ping"}));
            }
            make_node(cx)
        };
        schedule
            .simulation()
            .nodes(3, nodes)
            .run(load)
            .assert_safe();
    });
    exploration.assert_exhausted();
}
