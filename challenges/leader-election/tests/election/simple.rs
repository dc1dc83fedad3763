//! Tests what the one-file solution, `src/simple.rs`, states that it tolerates and does not tolerate.

use eddy_harness::check::Analysis;
use eddy_harness::nemesis::{ClockSkew, Fault, Kill, Target};
use eddy_harness::net::Latency;
use eddy_harness::seed::Seed;
use eddy_harness::simulation::{Configuration, FaultKind, Run, Simulation, ms, secs};
use eddy_harness::steering::Schedule;
use glomers::{AnyNode, Context, Result};
use leader_election::{Clock, Timing, Variant};
use raft::MemoryDisk;
use serde_json::json;
use test_support::attack::{Traffic, assert_survives};
use test_support::controlled_node::ControlledNode;

use crate::cluster::{LATENCY, analysis, load};
use crate::swarm::swarm;

fn node(cx: &Context) -> Result<AnyNode> {
    let no_disk = || -> Result<MemoryDisk> { panic!("the one-file solution needs no disk") };
    Variant::Simple.node(cx, no_disk, Timing::default(), Clock::at_rate(1.0))
}

fn run(config: &Configuration) -> Run {
    let simulation = config.simulation().nodes(config.nodes, node);
    simulation.run(config.load())
}

#[test]
fn random_faults_are_tolerated_unless_clock_skew_meets_restarts() {
    for omitted in [FaultKind::ClockSkew, FaultKind::Kill] {
        swarm()
            .without(&[omitted])
            .for_each(3, |config| run(config).assert_valid());
    }
}

#[test]
fn adversary_causes_no_split_brain() {
    let swarm = swarm().without(&[FaultKind::ClockSkew]);
    assert_survives(swarm, Traffic::BetweenNodes, run);
}

#[test]
fn connected_majority_replaces_its_leader() {
    let nodes = ["n0", "n1", "n2", "n3", "n4"].map(str::to_owned);
    let run_with = |commands: &str| {
        let schedule = Schedule::parse(commands, &nodes).expect("the schedule is valid");
        Simulation::new(Seed(1))
            .nodes(nodes.len(), node)
            .latency(Latency::constant(LATENCY))
            .commands(schedule)
            .run(load(5).time_limit(secs(7)).fault_free_tail(secs(0)))
    };
    // Runs with the same seed elect the same first leader.
    let leader = analysis(&run_with("")).tenures()[0].leader.clone();
    let others: Vec<&String> = nodes.iter().filter(|node| **node != leader).collect();
    for fault in [
        json!({"at": 3, "do": "kill", "node": leader}),
        json!({"at": 3, "do": "pause", "node": leader}),
        json!({"at": 3, "do": "cut", "groups": [[leader, others[0]], others[1..]]}),
        json!({"at": 3, "do": "cut", "groups": [[leader], others], "one_way": true}),
        json!({"at": 3, "do": "cut", "groups": [others, [leader]], "one_way": true}),
    ] {
        let run = run_with(&fault.to_string());
        run.assert_valid();
        let successor = analysis(&run).tenures().get(1).expect("a second tenure");
        assert_ne!(successor.leader, leader, "{fault}");
        assert!(successor.from < secs(6), "{fault}: {successor:?}");
    }
}

#[test]
fn clock_skew_with_restarts_can_lower_the_term() {
    let has_lower_term = (1..=10).any(|seed| {
        let run = Simulation::new(Seed(seed))
            .nodes(1, node)
            .nemesis(ClockSkew::up_to_ms(60_000).between(secs(3), secs(9)))
            .nemesis(Kill::of(Target::Node(0)).between(secs(4), secs(5)))
            .run(load(1).time_limit(secs(9)).fault_free_tail(secs(0)));
        assert_eq!(analysis(&run).split_brain(), ms(0));
        let findings = analysis(&run).findings();
        findings.iter().any(|it| it.anomaly == "term-went-back")
    });
    assert!(has_lower_term);
}

/// The adversary of this seed holds back a renewal until its receiver has led, crashed and restarted.
#[test]
fn renewal_that_is_delayed_across_a_restart_does_not_lower_the_term() {
    let swarm = swarm().without(&[FaultKind::ClockSkew]).adversary(1.0);
    let run = run(&swarm.sample(Seed(32)));
    run.assert_safe();
    assert!(run.kills() > 0);
}

/// A leader whose clock is more than 1% slower than this voter's would still claim to lead at the last request.
#[test]
fn voter_is_bound_for_1010_ms_after_its_start_and_after_a_promise() {
    let mut voter = ControlledNode::start("n0", &["n0", "n1", "n2"], node).expect("it starts");
    let mut votes_after = |wait_ms, candidate, term: u64| {
        voter.run_for(ms(wait_ms));
        // Discard the voter's own pre-votes.
        while voter.next_line().is_some() {}
        voter.send(
            candidate,
            json!({"type": "vote", "msg_id": 1, "term": term}),
        );
        let mut bodies = std::iter::from_fn(|| voter.next_body());
        bodies.find_map(|body| body["agrees"].as_bool())
    };
    assert_eq!(votes_after(1005, "n1", 5000), Some(false));
    assert_eq!(votes_after(5, "n1", 5000), Some(true));
    assert_eq!(votes_after(1005, "n2", 6000), Some(false));
    assert_eq!(votes_after(5, "n2", 6000), Some(true));
}
