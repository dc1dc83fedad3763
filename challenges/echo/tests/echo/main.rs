//! Tests the echo node in a simulated cluster.

mod adversary;
mod claims;
mod lesson;
mod process;
mod transcript;

use echo::Echo;
use eddy_harness::nemesis::{Fault, Kill, Partition, Pause, Target};
use eddy_harness::net::Latency;
use eddy_harness::seed::Seed;
use eddy_harness::simulation::explore::{Scope, explore};
use eddy_harness::simulation::{
    Configuration, FaultKind, Load, Run, Simulation, Swarm, for_each_seed, ms, secs,
};
use eddy_harness::workload;
use glomers::Context;

fn cluster(seed: Seed, node_count: usize) -> Simulation {
    Simulation::new(seed)
        .nodes(node_count, |_: &Context| Echo)
        .latency(Latency::exponential(ms(100)))
}

fn load() -> Load {
    Load::of(workload::Echo).rate(100.0).time_limit(secs(10))
}

/// Runs the echo workload on three nodes. The nodes do not communicate with each other, so a partition has no effect.
#[test]
fn partition_does_not_affect_replies() {
    for_each_seed(|seed| {
        let run = cluster(seed, 3)
            .nemesis(Partition::any().every(secs(2)))
            .run(load());
        run.assert_valid();
        let mut op_names = run.history().iter().map(|op| &op.f);
        assert!(op_names.any(|f| f == "start-partition"), "no partition");
        assert_eq!(run.ok_fraction(), 1.0);
        assert_eq!(run.messages_per_op(), 0.0);
    });
}

/// Sends two requests to each of two nodes, and explores every interleaving.
#[test]
fn replies_match_requests_under_every_schedule() {
    let exploration = explore(&Scope::new(), |schedule| {
        let load = Load::of(workload::Echo)
            .client(0, [r#"echo "a""#, r#"echo "b""#])
            .client(1, [r#"echo "c""#, r#"echo "d""#]);
        let simulation = schedule.simulation().nodes(2, |_: &Context| Echo);
        simulation.run(load).assert_safe();
    });
    exploration.assert_exhausted();
}

/// Runs thirty clients with many requests in flight at once.
#[test]
fn concurrent_clients_get_their_own_values() {
    for_each_seed(|seed| {
        let run = cluster(seed, 1).run(load().rate(1000.0).concurrency(30));
        run.assert_valid();
        assert_eq!(run.ok_fraction(), 1.0);
    });
}

/// A node without state loses nothing when it is killed.
#[test]
fn killed_node_answers_after_restart() {
    for_each_seed(|seed| {
        let kill = Kill::of(Target::Node(1)).between(secs(3), secs(4));
        let run = cluster(seed, 3).nemesis(kill).run(load());
        run.assert_valid();
        assert_eq!(run.kills(), 1);
        let mut requests_after_restart = 0;
        for (request, reply) in run.history().pairs().filter(|(op, _)| op.is_client()) {
            if request.time < secs(3) - ms(1) || request.time > secs(4) {
                let reply = reply.expect("every operation ends");
                assert_eq!(reply.kind, eddy_harness::history::Kind::Ok, "{reply:?}");
                requests_after_restart += usize::from(request.time > secs(4));
            }
        }
        assert!(
            requests_after_restart > 300,
            "only {requests_after_restart} requests came after the restart"
        );
    });
}

#[test]
fn paused_node_answers_after_resuming() {
    for_each_seed(|seed| {
        let pause = Pause::of(Target::Node(1)).between(secs(3), secs(5));
        let run = cluster(seed, 3).nemesis(pause).run(load());
        run.assert_valid();
        assert_eq!(run.pauses(), 1);
        assert_eq!(run.ok_fraction(), 1.0);
        // The 1.0 quantile is the maximum.
        let max_latency = run.latency_of("echo", 1.0);
        // A request that arrives at the start of the 2 s pause is not answered until the pause ends.
        assert!(
            max_latency > ms(1500) && max_latency <= ms(2001),
            "{max_latency:?}"
        );
    });
}

/// Returns a *swarm*, which generates random test configurations. Echo nodes never send messages to each other, so the
/// swarm omits the faults that affect the links between nodes.
fn swarm() -> Swarm {
    Swarm::of(workload::Echo).without(&FaultKind::OF_LINKS)
}

fn run(config: &Configuration) -> Run {
    let simulation = config.simulation().nodes(config.nodes, |_: &Context| Echo);
    simulation.run(config.load())
}

#[test]
fn echoed_values_are_correct_under_random_faults() {
    swarm().for_each(10, |config| run(config).assert_valid());
}

#[test]
fn same_seed_produces_same_messages() {
    swarm().assert_repeatable(2, run);
}
