//! Simulations in which a node loses its disk on every restart, as happens when no data directory is configured.

use std::time::Duration;

use eddy_bench::history::{Kind, Operation};
use eddy_bench::nemesis::{Fault, Kill, Target};
use eddy_bench::net::Latency;
use eddy_bench::seed::Seed;
use eddy_bench::simulation::{Load, Run, Simulation, for_seeds, ms, secs};
use glomers::{Context, IntoNode};
use raft::{Disks, MemoryDisk};
use tokio::time::sleep;

const TIME_LIMIT: Duration = secs(16);

/// Every request that starts at or after this time must be served. By then, all faults have been over for at least 4 s.
const RECOVERED_AT: Duration = secs(14);

/// A function that creates the node under test, given the node's disk.
type NodeFactory<N> = fn(&Context, MemoryDisk) -> N;

/// Restarts all three nodes of a cluster, one after another. Each node, including the leader, loses its disk. Asserts
/// that the cluster stays correct and recovers.
pub fn assert_survives_rolling_disk_loss<N: IntoNode + 'static>(
    make_node: NodeFactory<N>,
    load: fn() -> Load,
) {
    for_seeds(2, |seed| {
        let kill = |node: u64| {
            // The kills are 4 s apart. A node stays down for 10 ms if the seed is even, and for 910 ms if it is odd.
            let at = secs(1 + 4 * node);
            Kill::of(Target::Node(node as usize)).between(at, at + ms(10 + 900 * (seed.0 % 2)))
        };
        let simulation = (0..3)
            .map(kill)
            .fold(cluster(seed, make_node), Simulation::nemesis);
        let run = simulation.run(load().rate(30.0).time_limit(TIME_LIMIT));
        assert_eq!(run.kills(), 3);
        assert_recovered(&run);
    });
}

/// Asserts that a cluster stays correct and recovers if a disk is lost during a partition. First, n0 and n1 make
/// progress while n2 is cut off. Then n1 loses its disk, and the partition changes so that n1 can reach only n2.
pub fn assert_survives_disk_loss_during_partition<N: IntoNode + 'static>(
    make_node: NodeFactory<N>,
    load: fn() -> Load,
) {
    for_seeds(2, |seed| {
        let run = cluster(seed, make_node)
            .script(async |network| {
                sleep(secs(2)).await;
                let cut = network.cut(&[2], &[0, 1]);
                sleep(secs(3)).await;
                drop(cut);
                let _cut = network.cut(&[0], &[1, 2]);
                sleep(secs(5)).await;
            })
            .nemesis(Kill::of(Target::Node(1)).between(ms(4900), ms(5100)))
            .run(load().rate(30.0).time_limit(TIME_LIMIT));
        assert!(run.kills() == 1 && run.net().dropped > 0);
        assert_recovered(&run);
    });
}

fn cluster<N: IntoNode + 'static>(seed: Seed, make_node: NodeFactory<N>) -> Simulation {
    let start_node =
        move |cx: &Context| make_node(cx, Disks::new(ms(1)).open(cx.id(), &mut cx.rng()));
    Simulation::new(seed)
        .nodes(3, start_node)
        .latency(Latency::constant(ms(10)))
}

fn assert_recovered(run: &Run) {
    run.assert_valid();
    let pairs = run.history().pairs();
    let operations_after_recovery =
        pairs.filter(|(invocation, _)| invocation.is_client() && invocation.time >= RECOVERED_AT);
    let completions: Vec<&Operation> = operations_after_recovery
        .filter_map(|(_, completion)| completion)
        .collect();
    assert!(
        completions.len() > 20,
        "too few requests after the recovery"
    );
    for completion in completions {
        let is_refused = format!("{:?}", completion.error).contains("temporarily-unavailable");
        assert!(
            completion.kind != Kind::Info && !is_refused,
            "{completion:?}"
        );
    }
}
