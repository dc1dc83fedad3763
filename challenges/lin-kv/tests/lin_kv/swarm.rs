//! Tests lin-kv under randomly generated configurations.

use eddy_bench::nemesis::{Fault, Kill, Partition, Target};
use eddy_bench::net::Latency;
use eddy_bench::simulation::{Configuration, Load, Run, Simulation, Swarm, for_seeds, ms, secs};
use eddy_bench::workload;
use glomers::prelude::*;
use lin_kv::{LinKv, REQUEST_TIMEOUT, Strategy};
use raft::{Disks, Options};

/// Returns a *swarm*, a generator of random test configurations (cluster size, load, network and faults).
pub fn swarm() -> Swarm {
    let fault_free_tail = secs(4);
    Swarm::of(workload::LinKv)
        .rate(50.0..=150.0)
        .latency_up_to(ms(30))
        .time_limit(secs(15), fault_free_tail)
}

pub fn run(config: &Configuration, strategy: Strategy) -> Run {
    let mut rng = config.rng();
    let sync_duration = ms(rng.random_range(0..5));
    let disks = Disks::new(sync_duration);
    let mut options = Options::with_request_timeout(REQUEST_TIMEOUT);
    options.log_bytes_min = rng.random_range(1_000..50_000);
    options.raft.message_bytes_max = rng.random_range(200..20_000);
    let note = format!(
        "syncs of {sync_duration:?}, logs from {} bytes, messages up to {} bytes",
        options.log_bytes_min, options.raft.message_bytes_max
    );
    let make_node = move |cx: &Context| {
        let open_disk = || Ok(disks.open(cx.id(), &mut cx.rng()));
        strategy.node(cx, open_disk, options.clone())
    };
    let simulation = config
        .simulation()
        .nodes(config.nodes, make_node)
        .note(note);
    // The workload needs an even number of clients per node, because half of each node's clients only read.
    let client_count = 2 * config.nodes * rng.random_range(1..=5);
    simulation.run(config.load().concurrency(client_count))
}

/// In these runs, a crashed node loses the bytes that it has not synced to disk. The log has a low size limit, so
/// snapshots are frequent. Messages also have a low size limit, so each snapshot is sent in several chunks. The test
/// checks only safety, because some operations may never succeed under severe faults.
#[test]
fn random_faults_preserve_linearizability() {
    swarm().for_each(10, |config| run(config, Strategy::Raft).assert_safe());
}

#[test]
fn same_seed_gives_same_messages() {
    swarm().assert_repeatable(2, |config| run(config, Strategy::Raft));
}

/// Node n2 loses the contents of its disk at every restart, while frequent faults force leader changes.
#[test]
fn repeated_disk_loss_preserves_linearizability() {
    for_seeds(4, |seed| {
        let disks = Disks::new(ms(0));
        let make_node = move |cx: &Context| {
            if cx.id() == "n2" {
                disks.damage(cx.id(), Vec::clear);
            }
            let disk = disks.open(cx.id(), &mut cx.rng());
            LinKv::new(cx, disk, Options::with_request_timeout(REQUEST_TIMEOUT))
        };
        let load = Load::of(workload::LinKv).rate(100.0).concurrency(12);
        let run = Simulation::new(seed)
            .nodes(3, make_node)
            .latency(Latency::exponential(ms(10)))
            .nemesis(Kill::of(Target::Node(2)).every(ms(700)))
            .nemesis(Partition::one().every(ms(900)))
            .run(load.time_limit(secs(15)));
        assert!(run.kills() > 0 && run.net().dropped > 0);
        run.assert_safe();
    });
}
