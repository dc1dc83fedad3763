//! Tests how many round trips and messages an operation costs when there are no faults. Only round trips between nodes
//! are counted.

use std::time::Duration;

use eddy_harness::history::Operation;
use eddy_harness::net::{EventKind, Latency};
use eddy_harness::seed::Seed;
use eddy_harness::simulation::{Run, Simulation, for_each_seed, ms, secs};
use glomers::Disks;

use crate::cluster::{
    answered_fraction, latencies, load, node_factory, node_of, operations, options,
};

/// The one-way latency between nodes. The value is high enough to make other delays negligible.
const LATENCY: Duration = ms(50);

/// The time that a request and its reply take together.
const ROUND_TRIP: Duration = ms(100);

/// The allowed measurement error. Times have a resolution of 1 ms, so each message may arrive up to 1 ms early. An
/// operation involves at most four messages in sequence (two round trips), which makes 4 ms in total.
const TOLERANCE: Duration = ms(4);

/// The maximum delay that the test harness adds to a client's request. All messages to a node pass through one queue,
/// and none can overtake a message that is still in flight. A client's request may therefore wait behind a message from
/// another node.
const QUEUE_DELAY: Duration = LATENCY;

/// The index of the leader. In a new cluster, the first node has the shortest election timeout.
const LEADER: usize = 0;

/// The cluster must have elected a leader by this time. Operations that start earlier are not measured.
const ELECTION_DEADLINE: Duration = secs(2);

/// Runs a load so light that most operations do not overlap. Disk writes are instant.
fn run_light_load(seed: Seed, node_count: usize) -> Run {
    let run = Simulation::new(seed)
        .nodes(node_count, node_factory(&Disks::default(), options()))
        .latency(Latency::constant(LATENCY))
        // The workload assigns `2 * node_count` clients to each key (one reader and one writer per node). Run exactly
        // that many clients, so that they all share one key.
        .run(
            load(node_count)
                .rate(4.0)
                .concurrency(2 * node_count)
                .time_limit(secs(90)),
        );
    run.assert_valid();
    assert_eq!(answered_fraction(&run, ELECTION_DEADLINE), 1.0);
    run
}

/// Asserts two bounds on the latency of the operations named `f` (such as `read`). Only operations that were sent to
/// the selected nodes count.
///
/// The minimum latency must equal `expected`. The latency at `quantile` must be at most `expected` plus
/// [`QUEUE_DELAY`]. Both bounds allow an error of [`TOLERANCE`].
#[track_caller]
fn assert_latency(
    run: &Run,
    f: &str,
    (quantile, expected): (f64, Duration),
    is_selected_node: impl Fn(usize) -> bool,
    node_count: usize,
) {
    let latencies = latencies(run, f, ELECTION_DEADLINE, |invocation| {
        is_selected_node(node_of(invocation, node_count))
    });
    assert!(latencies.len() > 3, "too few {f} operations");
    let min_latency = latencies[0];
    assert!(
        min_latency + TOLERANCE >= expected,
        "a {f} took only {min_latency:?}"
    );
    assert!(
        min_latency <= expected + TOLERANCE,
        "no {f} took less than {min_latency:?}"
    );
    let quantile_latency = latencies[(latencies.len() as f64 * quantile) as usize - 1];
    assert!(
        quantile_latency <= expected + QUEUE_DELAY + TOLERANCE,
        "a {f} took {quantile_latency:?}"
    );
}

/// For a write, the leader sends the log entry to its followers. For a read, it sends heartbeats. In both cases it then
/// waits for the replies.
#[test]
fn leader_operation_takes_one_round_trip() {
    for_each_seed(|seed| {
        for node_count in [3, 5] {
            let run = run_light_load(seed, node_count);
            for f in ["read", "write", "cas"] {
                assert_latency(
                    &run,
                    f,
                    (1.0, ROUND_TRIP),
                    |node| node == LEADER,
                    node_count,
                );
            }
        }
    });
}

/// In a three-node cluster, the leader and one follower form a quorum. When a follower forwards a write, the leader
/// sends back the log entry. Once the follower has stored the entry, a quorum has it, so the follower can reply to the
/// client. When a follower forwards a read, the request shows that the follower still accepts the leader. The leader
/// thus has a quorum without sending heartbeats.
///
/// A read can take longer if it must wait for a write in progress, so only the fastest 60% of the reads are checked.
#[test]
fn follower_operation_takes_one_round_trip_with_three_nodes() {
    for_each_seed(|seed| {
        let run = run_light_load(seed, 3);
        for (f, quantile) in [("read", 0.6), ("write", 1.0), ("cas", 1.0)] {
            assert_latency(&run, f, (quantile, ROUND_TRIP), |node| node != LEADER, 3);
        }
    });
}

/// With five nodes, the leader and the forwarding follower are not a quorum. The leader needs another round trip to get
/// an acknowledgment from a second follower.
#[test]
fn follower_operation_takes_two_round_trips_with_five_nodes() {
    for_each_seed(|seed| {
        let run = run_light_load(seed, 5);
        for f in ["read", "write", "cas"] {
            assert_latency(&run, f, (1.0, 2 * ROUND_TRIP), |node| node != LEADER, 5);
        }
    });
}

/// A single node commits an entry as soon as the entry is on disk.
#[test]
fn single_node_sends_no_messages() {
    for_each_seed(|seed| {
        let run = run_light_load(seed, 1);
        assert_eq!(run.messages_per_op(), 0.0);
        for f in ["read", "write", "cas"] {
            assert_latency(&run, f, (1.0, Duration::ZERO), |_| true, 1);
        }
    });
}

/// Returns the number of messages that nodes sent to each other in the instant of an invocation.
fn messages_at(run: &Run, invocation: &Operation) -> usize {
    let journal = run.journal();
    let is_node = |endpoint| journal.name(endpoint).starts_with('n');
    journal
        .events()
        .iter()
        .filter(|event| event.kind == EventKind::Send)
        .filter(|event| event.time == journal.origin() + invocation.time)
        .filter(|event| is_node(event.message.src) && is_node(event.message.dest))
        .count()
}

/// Without latency, an operation causes all its messages in one instant. A heartbeat or another operation rarely falls
/// into the same instant, so the median is the cost of the operation alone.
#[test]
fn messages_per_operation_match_the_table_in_the_design_page() {
    for_each_seed(|seed| {
        for node_count in [2, 3, 5] {
            let run = Simulation::new(seed)
                .nodes(node_count, node_factory(&Disks::default(), options()))
                .record_all_messages()
                .run(load(node_count).rate(20.0).concurrency(2 * node_count));
            let median_cost = |is_read: bool, is_at_leader: bool| {
                let mut costs: Vec<usize> = operations(&run)
                    .map(|(invocation, _)| invocation)
                    .filter(|invocation| invocation.time >= ELECTION_DEADLINE)
                    .filter(|invocation| (invocation.f == "read") == is_read)
                    .filter(|invocation| {
                        (node_of(invocation, node_count) == LEADER) == is_at_leader
                    })
                    .map(|invocation| messages_at(&run, invocation))
                    .collect();
                costs.sort_unstable();
                costs[costs.len() / 2]
            };
            let row = format!(
                "\n| {node_count} | {} | {} | {} | {} |\n",
                median_cost(false, true),
                median_cost(false, false),
                median_cost(true, true),
                median_cost(true, false),
            );
            let page = include_str!("../../DESIGN.md");
            assert!(page.contains(&row), "DESIGN.md lacks the row {row}");
        }
    });
}
