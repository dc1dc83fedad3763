//! Tests that the hardened solution keeps every acknowledged write on its disk.

use broadcast::{Pace, Strategy};
use eddy_harness::check::Verdict;
use eddy_harness::nemesis::Faults;
use eddy_harness::simulation::{Load, Simulation, for_seeds, secs};
use eddy_harness::workload;
use glomers::{AnyNode, Context, Disks, Result};
use serde_json::json;
use test_support::durability::without_disk;
use test_support::durability::{Subject, count_from_zero};

use crate::claims::challenge;

fn make_node(cx: &Context) -> Result<AnyNode> {
    Strategy::Hardened.node(cx, Pace::BALANCED)
}

fn subject() -> Subject {
    Subject {
        program: env!("CARGO_BIN_EXE_broadcast"),
        make_node,
        write: |number| json!({"type": "broadcast", "message": number}),
        read: json!({"type": "read"}),
        count_writes: |reply| count_from_zero(reply["messages"].as_array().unwrap()),
    }
}

test_support::durability_tests!(subject(), challenge());

#[test]
fn kill_all_loses_values_only_without_disks() {
    for_seeds(3, |seed| {
        let run = |cluster: Simulation| {
            let fault = Faults::default()
                .find("kill-all")
                .unwrap()
                .schedule(secs(2));
            let run = cluster.nemesis(fault).run(
                Load::of(workload::Broadcast)
                    .rate(20.0)
                    .time_limit(secs(15)),
            );
            assert!(
                run.kills() >= 10 && run.kills().is_multiple_of(5),
                "{}",
                run.kills()
            );
            run
        };
        run(Simulation::new(seed).nodes(5, Disks::default().give_to(make_node))).assert_valid();
        let forgetful_node = |cx: &Context| make_node(without_disk(cx));
        let verdict = run(Simulation::new(seed).nodes(5, forgetful_node))
            .results()
            .verdict();
        assert_eq!(verdict, Verdict::Invalid);
    });
}
