//! Tests the simple solution, `src/simple.rs`, beyond the table of faults in `docs/guarantees.md`.

use std::collections::BTreeSet;

use eddy_harness::check::Analysis;
use eddy_harness::nemesis::{ClockSkew, Fault, Kill, Target};
use eddy_harness::net::Latency;
use eddy_harness::seed::Seed;
use eddy_harness::simulation::{Configuration, FaultKind, Run, Simulation, ms, secs};
use eddy_harness::steering::Schedule;
use glomers::{AnyNode, Context, Result, TestNode};
use leader_election::{Clock, Strategy, Timing};
use serde_json::{Value, json};
use test_support::attack::{Traffic, assert_survives};

use crate::cluster::{LATENCY, analysis, load};
use crate::swarm::swarm;

fn node(cx: &Context) -> Result<AnyNode> {
    Strategy::Simple.node(cx, None, Timing::default(), Clock::at_rate(1.0))
}

/// Runs a configuration with wall clocks that are as wrong as the solution allows.
fn run(config: &Configuration) -> Run {
    let simulation = config
        .simulation()
        .nodes(config.nodes, node)
        .nemesis(ClockSkew::up_to_ms(400).every(secs(1)));
    simulation.run(config.load())
}

#[test]
fn adversary_causes_no_split_brain_and_no_lower_term() {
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
fn large_clock_skew_can_lower_the_term_but_leaves_one_leader() {
    let mut anomalies = BTreeSet::new();
    for seed in 1..=10 {
        let run = Simulation::new(Seed(seed))
            .nodes(3, node)
            .nemesis(ClockSkew::up_to_ms(60_000).between(ms(500), secs(9)))
            .nemesis(Kill::of(Target::Node(1)).between(secs(4), secs(5)))
            .nemesis(Kill::of(Target::Node(2)).between(secs(4), secs(5)))
            .run(load(3).time_limit(secs(9)).fault_free_tail(secs(0)));
        let findings = analysis(&run).findings();
        anomalies.extend(findings.iter().map(|finding| finding.anomaly.to_string()));
    }
    assert_eq!(Vec::from_iter(anomalies), ["term-went-back"]);
}

/// Runs the node until it sends a message of this type, and returns the body.
fn await_message(node: &mut TestNode, kind: &str) -> Value {
    for _ in 0..2000 {
        match node.next_body() {
            Some(body) if body["type"] == kind => return body,
            Some(_) => {}
            None => node.run_for(ms(1)),
        }
    }
    panic!("the node sent no {kind}");
}

/// Plays n1, which agrees to the node's next request of this type after a delay.
fn agree_after(node: &mut TestNode, kind: &str, delay_ms: u64) {
    let id = await_message(node, kind)["msg_id"].take();
    node.run_for(ms(delay_ms));
    node.send(
        "n1",
        json!({"type": "answer", "agrees": true, "in_reply_to": id}),
    );
}

fn claimed_term(node: &mut TestNode) -> Value {
    node.run_for(ms(1));
    node.send("c1", json!({"type": "leader", "msg_id": 1}));
    await_message(node, "leader_ok")["term"].take()
}

#[test]
fn renewal_that_arrives_after_the_lease_has_ended_does_not_revive_the_term() {
    let mut leader = TestNode::in_cluster("n0", &["n0", "n1"], node).expect("it starts");
    agree_after(&mut leader, "pre_vote", 0);
    agree_after(&mut leader, "vote", 0);
    agree_after(&mut leader, "vote", 0);
    // Two renewals time out, so the next is sent 100 ms before the lease ends.
    agree_after(&mut leader, "vote", 310);
    agree_after(&mut leader, "vote", 310);
    agree_after(&mut leader, "vote", 200);
    leader.send("c1", json!({"type": "leader", "msg_id": 1}));
    assert_eq!(await_message(&mut leader, "error")["code"], 11);
}

/// The round trip is just below the call timeout, which is the worst case.
#[test]
fn one_lost_renewal_does_not_end_the_lease() {
    let mut leader = TestNode::in_cluster("n0", &["n0", "n1"], node).expect("it starts");
    agree_after(&mut leader, "pre_vote", 0);
    agree_after(&mut leader, "vote", 0);
    agree_after(&mut leader, "vote", 290);
    let term = claimed_term(&mut leader);
    await_message(&mut leader, "vote");
    agree_after(&mut leader, "vote", 290);
    // Without the last renewal, the lease would have ended by now.
    leader.run_for(ms(200));
    assert_eq!(claimed_term(&mut leader), term);
}

#[test]
fn delayed_copy_of_a_lease_does_not_outlast_the_original() {
    let mut voter = TestNode::in_cluster("n0", &["n0", "n1"], node).expect("it starts");
    voter.run_for(ms(1010));
    voter.send("n1", json!({"type": "vote", "msg_id": 1}));
    voter.send("c1", json!({"type": "leader", "msg_id": 1}));
    let id = await_message(&mut voter, "copy_lease")["msg_id"].take();
    voter.run_for(ms(200));
    voter.send("n1", json!({"type": "copy_lease_ok", "leader": "n1", "term": 7, "remaining": ms(500), "in_reply_to": id}));
    assert_eq!(await_message(&mut voter, "leader_ok")["term"], 7);
    voter.run_for(ms(300));
    voter.send("c1", json!({"type": "leader", "msg_id": 2}));
    assert_eq!(await_message(&mut voter, "error")["code"], 11);
}

/// A leader whose clock is more than 1% slower than this voter's would still claim to lead at the last request.
#[test]
fn voter_is_bound_for_1010_ms_after_its_start_and_after_a_promise() {
    let mut voter = TestNode::in_cluster("n0", &["n0", "n1", "n2"], node).expect("it starts");
    let mut votes_after = |wait_ms, candidate| {
        voter.run_for(ms(wait_ms));
        // Discard the voter's own pre-votes.
        while voter.next_line().is_some() {}
        voter.send(candidate, json!({"type": "vote", "msg_id": 1}));
        let mut bodies = std::iter::from_fn(|| voter.next_body());
        bodies.find_map(|body| body["agrees"].as_bool())
    };
    assert_eq!(votes_after(1005, "n1"), Some(false));
    assert_eq!(votes_after(5, "n1"), Some(true));
    assert_eq!(votes_after(1005, "n2"), Some(false));
    assert_eq!(votes_after(5, "n2"), Some(true));
}
