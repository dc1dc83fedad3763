//! Checks that transactions stay strictly serializable under faults, and measures the cost of a transaction. The tests
//! cover two solutions. The *Raft* solution appends transactions to a replicated log. The *root-pointer* solution
//! stores the database in Maelstrom's lin-kv service. One key, the root pointer, identifies the current version, and a
//! transaction commits by swapping that pointer with compare-and-set.

mod adversary;
mod claims;
mod data_dir;
mod every_order;
mod recovery;
mod steps;
mod swarm;
mod wire;

use std::time::Duration;

use eddy_harness::history::{Kind, Operation};
use eddy_harness::nemesis::{
    ClockSkew, Delays, Duplication, Fault, Kill, Loss, Partition, PartitionKind, Pause, Schedule,
    Target,
};
use eddy_harness::net::Latency;
use eddy_harness::seed::Seed;
use eddy_harness::simulation::{Load, Run, Simulation, for_each_seed, for_seeds, ms, secs};
use eddy_harness::workload;
use glomers::{AnyNode, Context, Disks};
use raft::Options;
use txn_list_append::{REQUEST_TIMEOUT, RaftNode, Strategy};

/// The length of the fault-free period at the end of a run.
const FAULT_FREE_TAIL: Duration = secs(6);

/// The time that the cluster may take to recover after the last fault.
const MAX_RECOVERY_TIME: Duration = secs(2);

/// Duration of a run.
const TIME_LIMIT: Duration = secs(20);

fn raft_node_factory(
    disks: &Disks,
) -> impl Fn(&Context) -> glomers::Result<RaftNode> + Clone + use<> {
    let disks = disks.clone();
    move |cx: &Context| {
        cx.set_disk(disks.open(cx.id(), &mut cx.rng()));
        RaftNode::new(cx, Options::with_request_timeout(REQUEST_TIMEOUT))
    }
}

/// Creates a node of the root-pointer solution.
fn root_pointer_node(cx: &Context) -> glomers::Result<AnyNode> {
    Strategy::Simple.node(cx, Options::with_request_timeout(REQUEST_TIMEOUT))
}

/// Returns a load of 100 transactions per second. The history is checked for strict serializability, which is the
/// workload's default consistency model.
fn load() -> Load {
    Load::of(workload::TxnListAppend)
        .rate(100.0)
        .time_limit(TIME_LIMIT)
}

/// Prints a run's metrics on one line, for use in the README. `scenario` is the line's label, in which "log" stands for
/// the Raft solution and "root" for the root-pointer solution.
fn print_metrics(scenario: &str, run: &Run) {
    eprintln!(
        "{scenario}: {:?} median, {:?} p99, {:.2} msgs/op, ok {:.3}",
        run.latency_of("txn", 0.5),
        run.latency_of("txn", 0.99),
        run.messages_per_op(),
        run.ok_fraction(),
    );
}

/// Returns the completion of each transaction that began at `start_time` or later.
fn completions_since(run: &Run, start_time: Duration) -> impl Iterator<Item = &Operation> {
    run.history()
        .pairs()
        .filter(move |(invocation, _)| invocation.is_client() && invocation.time >= start_time)
        .filter_map(|(_, completion)| completion)
}

/// Runs five Raft nodes under faults. Asserts that the history is valid and that the cluster recovers.
fn run_with_faults(seed: Seed, faults: Vec<Schedule>) -> Run {
    let simulation = Simulation::new(seed)
        .nodes(5, raft_node_factory(&Disks::new(ms(2))))
        .latency(Latency::exponential(ms(10)));
    let simulation = faults.into_iter().fold(simulation, Simulation::nemesis);
    let run = simulation.run(load().concurrency(10).fault_free_tail(FAULT_FREE_TAIL));
    run.assert_valid();
    assert_eq!(run.protocol_violations(), 0);
    let completions_after_recovery: Vec<_> =
        completions_since(&run, TIME_LIMIT - FAULT_FREE_TAIL + MAX_RECOVERY_TIME).collect();
    assert!(
        completions_after_recovery.len() > 200,
        "too few transactions after recovery"
    );
    let failure = completions_after_recovery
        .iter()
        .find(|completion| completion.kind != Kind::Ok);
    assert_eq!(failure, None, "the cluster has not recovered");
    run
}

/// Uses the standard options for this workload: two nodes and no latency. `DESIGN.md` derives the bound.
#[test]
fn two_raft_nodes_average_at_most_2_4_messages_per_transaction() {
    for_each_seed(|seed| {
        let make_node = raft_node_factory(&Disks::default());
        let run = Simulation::new(seed).nodes(2, make_node).run(load());
        print_metrics("log, 2 nodes", &run);
        run.assert_valid();
        assert_eq!(run.ok_fraction(), 1.0);
        assert!(run.messages_per_op() <= 2.4);
        assert!(run.latency_of("txn", 0.99) <= ms(1));
    });
}

#[test]
fn five_raft_nodes_average_at_most_ten_messages_per_transaction() {
    for_each_seed(|seed| {
        let make_node = raft_node_factory(&Disks::default());
        let run = Simulation::new(seed).nodes(5, make_node).run(load());
        print_metrics("log, 5 nodes", &run);
        run.assert_valid();
        assert_eq!(run.ok_fraction(), 1.0);
        assert!(run.messages_per_op() <= 10.0);
    });
}

/// Root-pointer nodes exchange messages with lin-kv, but not with each other.
#[test]
fn two_root_pointer_nodes_average_at_most_ten_messages_per_transaction() {
    for_each_seed(|seed| {
        let run = Simulation::new(seed)
            .nodes(2, root_pointer_node)
            .run(load());
        print_metrics("root, 2 nodes", &run);
        run.assert_valid();
        assert_eq!(run.ok_fraction(), 1.0);
        assert!(run.messages_per_op() <= 10.0);
    });
}

/// Transactions that arrive while a root pointer swap is in progress are committed together by the next swap. The test
/// checks for this batching indirectly, by requiring a low number of messages per transaction.
#[test]
fn concurrent_transactions_share_one_root_pointer_swap() {
    for_seeds(3, |seed| {
        let run = Simulation::new(seed)
            .nodes(2, root_pointer_node)
            .latency(Latency::constant(ms(10)))
            .run(load().concurrency(20));
        print_metrics("root, 2 nodes, 20 clients, 10 ms", &run);
        run.assert_valid();
        assert_eq!(run.ok_fraction(), 1.0);
        assert!(run.messages_per_op() <= 4.0);
    });
}

/// Root-pointer nodes depend only on lin-kv, which stays reachable when the nodes are partitioned from each other.
#[test]
fn root_pointer_solution_is_unaffected_by_partitions() {
    for_seeds(3, |seed| {
        let run = Simulation::new(seed)
            .nodes(5, root_pointer_node)
            .latency(Latency::constant(ms(2)))
            .nemesis(Partition::halves().every(secs(3)))
            .run(load().rate(30.0));
        print_metrics("root, 5 nodes, partitions", &run);
        run.assert_valid();
        let partitions = run.history().iter().filter(|op| op.f == "start-partition");
        assert!(partitions.count() > 0, "no partition occurred");
        assert_eq!(run.ok_fraction(), 1.0);
    });
}

#[test]
fn raft_majority_stays_available_under_partitions() {
    for_each_seed(|seed| {
        let kinds = [
            PartitionKind::One,
            PartitionKind::Majority,
            PartitionKind::MajoritiesRing,
        ];
        let run = run_with_faults(seed, vec![Partition::of(kinds).every(secs(5))]);
        print_metrics("log, 5 nodes, partitions", &run);
        assert!(run.net().dropped > 0, "no partition dropped a message");
        assert!(run.ok_fraction() > 0.9);
    });
}

#[test]
fn acknowledged_raft_transactions_survive_minority_kills() {
    for_each_seed(|seed| {
        let run = run_with_faults(seed, vec![Kill::of(Target::Minority).every(secs(2))]);
        print_metrics("log, kills", &run);
        assert!(run.kills() > 0, "no node was killed");
    });
}

#[test]
fn combined_faults_preserve_strict_serializability() {
    for_each_seed(|seed| {
        let faults = vec![
            Kill::of(Target::Minority).every(secs(2)),
            Pause::one().every(secs(2)),
            Partition::one_way().every(secs(2)),
            Partition::any().every(secs(3)),
            ClockSkew::up_to_ms(1000).every(secs(3)),
            Loss::of(0.05).always(),
            Duplication::of(0.05).always(),
            Delays::of(0.05, ms(500)).always(),
        ];
        let run = run_with_faults(seed, faults);
        print_metrics("log, everything", &run);
        let net = run.net();
        // `dropped` counts the messages that a partition blocked, and `lost` counts random message loss.
        for count in [net.dropped, net.lost, net.duplicated, net.delayed] {
            assert!(count > 0, "{net:?}");
        }
        assert!(
            run.kills() > 0 && run.pauses() > 0,
            "no node was killed, or none was paused"
        );
    });
}

#[test]
fn same_seed_gives_same_messages() {
    let run = |seed: u64| {
        Simulation::new(seed)
            .nodes(3, raft_node_factory(&Disks::new(ms(2))))
            .latency(Latency::exponential(ms(5)))
            .nemesis(Kill::one().every(secs(2)))
            .record_all_messages()
            .run(load().time_limit(secs(5)))
    };
    let first_run = run(7);
    let second_run = run(7);
    assert!(first_run.kills() > 0, "no node was killed");
    assert!(first_run.journal().events() == second_run.journal().events());
    assert!(first_run.journal().events() != run(8).journal().events());
}
