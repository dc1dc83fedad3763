//! Tests what the lesson's step `durable` survives, and what it does not.

use broadcast::{Pace, Strategy};
use eddy_harness::net::Latency;
use eddy_harness::simulation::{Run, Simulation, Swarm, ms, secs};
use eddy_harness::steering::Schedule;
use eddy_harness::workload;
use glomers::{AnyNode, Context, Disks, Result};
use test_support::durability::without_disk;

use crate::common::load;
use crate::steps::lost_count;

fn node(cx: &Context) -> Result<AnyNode> {
    Strategy::Durable.node(cx, Pace::BALANCED)
}

fn run_schedule(make_node: fn(&Context) -> Result<AnyNode>, commands: &str) -> Run {
    let names = ["n0", "n1", "n2"].map(str::to_owned);
    Simulation::new(1)
        .nodes(3, make_node)
        .latency(Latency::constant(ms(100)))
        .commands(Schedule::parse(commands, &names).unwrap())
        .run(load().rate(0.0).time_limit(secs(12)))
}

/// Values 1 and 2 move all positions away from 0. Values 3 and 4 are each on one node when both nodes restart, during a
/// partition. No client wakes them afterward.
#[test]
fn value_that_was_not_passed_on_spreads_after_a_restart() {
    let commands = r#"
        {"at": 1, "do": "request", "node": "n0", "body": {"type": "broadcast", "message": 1}}
        {"at": 2, "do": "request", "node": "n1", "body": {"type": "broadcast", "message": 2}}
        {"at": 5, "do": "cut", "groups": [["n0"], ["n1"], ["n2"]]}
        {"at": 6, "do": "request", "node": "n0", "body": {"type": "broadcast", "message": 3}}
        {"at": 6, "do": "request", "node": "n1", "body": {"type": "broadcast", "message": 4}}
        {"at": 7, "do": "kill", "node": "n0"}
        {"at": 7, "do": "kill", "node": "n1"}
        {"at": 8, "do": "restart", "node": "n0"}
        {"at": 8, "do": "restart", "node": "n1"}
        {"at": 11, "do": "heal"}
    "#;
    run_schedule(node, commands).assert_valid();
    let simple = |cx: &Context| Strategy::Simple.node(cx, Pace::BALANCED);
    assert!(lost_count(&run_schedule(simple, commands)) > 0);
}

#[test]
fn leaf_that_loses_its_disk_is_not_refilled() {
    let commands = r#"
        {"at": 1, "do": "request", "node": "n0", "body": {"type": "broadcast", "message": 1}}
        {"at": 5, "do": "kill", "node": "n1"}
        {"at": 5, "do": "kill", "node": "n2"}
        {"at": 6, "do": "restart", "node": "n1"}
        {"at": 6, "do": "restart", "node": "n2"}
    "#;
    run_schedule(node, commands).assert_valid();
    let run = run_schedule(|cx| node(without_disk(cx)), commands);
    assert_eq!(lost_count(&run), 1);
}

#[test]
fn random_faults_lose_no_value() {
    let swarm = Swarm::of(workload::Broadcast).rate(10.0..=30.0);
    swarm.assert_survives(6, |config| {
        let simulation = config.simulation();
        simulation
            .nodes(config.nodes, Disks::new(ms(10)).give_to(node))
            .run(config.load())
    });
}
