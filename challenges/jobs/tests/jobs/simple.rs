//! Tests what the simple solution, `src/simple.rs`, states that it tolerates and does not tolerate.

use std::time::Duration;

use eddy_harness::check::{Analysis, Verdict};
use eddy_harness::history::{Kind, Operation};
use eddy_harness::nemesis::{Fault, Kill, Partition, PartitionKind, Target};
use eddy_harness::net::Latency;
use eddy_harness::seed::Seed;
use eddy_harness::simulation::{Load, Run, Simulation, ms, secs};
use glomers::{AnyNode, Context, TestNode};
use jobs::Strategy;
use serde_json::json;

use crate::cluster::{LATENCY, NODES, Scenario, analysis, load};
use crate::swarm::swarm;

fn node(cx: &Context) -> AnyNode {
    Strategy::Simple.node(cx)
}

fn cluster() -> Simulation {
    Simulation::new(Seed(1))
        .nodes(NODES, node)
        .latency(Latency::constant(LATENCY))
}

fn short_load(scenario: Scenario, utilization: f64) -> Load {
    load(scenario, utilization)
        .time_limit(secs(5))
        .fault_free_tail(secs(0))
}

/// Returns the invocation and the completion of each job that a client submitted to `node`.
fn jobs_at<'a>(run: &'a Run, node: &str) -> Vec<(&'a Operation, &'a Operation)> {
    run.history()
        .pairs()
        .filter(|(job, _)| job.f == "job" && job.value.get("node") == Some(&node.into()))
        .map(|(job, completion)| (job, completion.expect("every job completes")))
        .collect()
}

/// An equal share of the jobs would load the workers with one slot to 154%, and the others to 39%.
#[test]
fn unequal_workers_are_balanced_by_load() {
    let run = cluster().run(short_load(Scenario::Unequal, 0.7));
    run.assert_valid();
    let analysis = analysis(&run);
    for (worker, utilization) in analysis.utilization() {
        assert!((0.5..0.95).contains(utilization), "{worker}: {utilization}");
    }
    // Short jobs still wait behind long ones, which a central scheduler avoids.
    let ratio = analysis.ratio_to_central().expect("jobs ran");
    assert!((2.0..30.0).contains(&ratio), "{ratio}");
}

#[test]
fn dead_worker_gets_no_new_jobs_and_its_old_jobs_move() {
    let killed_at = secs(1);
    let suspected_at = secs(2);
    let run = cluster()
        .nemesis(Kill::of(Target::Node(3)).between(killed_at, secs(5)))
        .run(short_load(Scenario::Equal, 0.3));
    run.assert_valid();
    let jobs = jobs_at(&run, "n0");
    assert!(jobs.iter().all(|(_, reply)| reply.kind == Kind::Ok));
    // A job that goes to the dead worker loses at least the call timeout of 1 s.
    let latest_delayed_job: Duration = jobs
        .iter()
        .filter(|(job, reply)| reply.time - job.time >= secs(1))
        .map(|(job, _)| job.time)
        .max()
        .expect("n3 was sent jobs");
    assert!(latest_delayed_job < suspected_at, "{latest_delayed_job:?}");
    // Nobody answers the clients of the dead node itself.
    let own_jobs = jobs_at(&run, "n3");
    assert!(own_jobs.iter().any(|(_, reply)| reply.kind != Kind::Ok));
}

#[test]
fn partition_can_make_a_job_run_twice() {
    let run = cluster()
        .nemesis(Partition::halves().between(secs(1), secs(4)))
        .run(short_load(Scenario::Equal, 0.5));
    run.assert_valid();
    let metrics = analysis(&run).figures();
    let repeated = metrics.iter().find(|metric| metric.name == "repeated-jobs");
    assert!(repeated.expect("the checker counts them").value > Some(0.0));
}

/// The fault outlasts the clients' timeout of 10 s, so a job that waits for the network to heal gets no answer.
#[test]
fn every_job_is_answered_while_a_link_works_in_one_direction() {
    let load = load(Scenario::Equal, 0.05).option("skew", 0.2);
    let run = cluster()
        .nemesis(Partition::of([PartitionKind::OneWay]).between(secs(1), secs(16)))
        .run(load);
    run.assert_valid();
    assert_eq!(analysis(&run).unanswered(), 0);
}

#[test]
fn random_faults_are_tolerated() {
    swarm().for_each(4, |config| {
        let simulation = config.simulation().nodes(config.nodes, node);
        let run = simulation.run(config.load().option("load", 0.3));
        // Killed nodes forget the jobs that they ran, which can leave the checker with nothing to check.
        if run.kills() == 0 || analysis(&run).verdict() != Verdict::Unknown {
            run.assert_safe();
        }
    });
}

#[test]
fn retry_neither_waits_for_its_job_nor_runs_it_again() {
    let mut worker = TestNode::in_cluster("n0", &["n0", "n1"], node).expect("it starts");
    worker.send(
        "c1",
        json!({"type": "capacity", "slots": 1, "ms_per_unit": 100}),
    );
    let run = |msg_id| json!({"type": "run", "msg_id": msg_id, "job": "j1", "units": 1});
    worker.send("n1", run(1));
    worker.send("n1", run(2));
    worker.run_for(ms(210));
    // A second run of the job would take 100 ms.
    worker.send("n1", run(3));
    worker.run_for(ms(10));
    let answered: Vec<_> = std::iter::from_fn(|| worker.next_body())
        .filter(|body| body["type"] == "run_ok")
        .map(|body| body["in_reply_to"].clone())
        .collect();
    assert_eq!(answered, [1, 3]);
}
