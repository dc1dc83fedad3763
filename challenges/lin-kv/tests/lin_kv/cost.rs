//! The cost of an operation without faults, in round trips and messages.

use std::time::Duration;

use eddy_bench::net::Latency;
use eddy_bench::seed::Seed;
use eddy_bench::simulation::{Run, Simulation, for_each_seed, ms, secs};
use raft::Disks;

use crate::cluster::{answered_fraction, latencies, load, node_of, nodes, options};

/// The network latency. The value is high enough to make other delays negligible.
const LATENCY: Duration = ms(50);

/// Latency of a request and its reply.
const ROUND_TRIP: Duration = ms(100);

/// The allowed measurement error. Times have a resolution of 1 ms, and each of up to four messages may arrive a
/// fraction of a millisecond early.
const TOLERANCE: Duration = ms(4);

/// The maximum delay that the harness adds to a client's request. Each node has one delivery queue, which
/// waits for its earliest message, so a request may be stuck behind a message between servers.
const QUEUE_DELAY: Duration = LATENCY;

/// The index of the leader. In a new cluster, the first node has the shortest election timeout.
const LEADER: usize = 0;

/// Time by which a leader is elected.
const ELECTION_DEADLINE: Duration = secs(2);

/// Runs a load so light that most operations do not overlap. Disk writes are instant.
fn run_light_load(seed: Seed, node_count: usize) -> Run {
    let run = Simulation::new(seed)
        .nodes(node_count, nodes(&Disks::default(), options()))
        .latency(Latency::constant(LATENCY))
        // Use the workload's minimum of two clients per node. All clients then share one key, and each node has one
        // client that only reads.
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

/// Asserts two bounds on operations of type `f` at the selected nodes. The fastest operation takes `expected`, and the
/// latency at `quantile` is at most `expected` plus [`QUEUE_DELAY`]. Both bounds allow for [`TOLERANCE`].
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

/// A leader sends the entry, or a round of heartbeats for a read, and waits for the replies.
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

/// In a three-node cluster, a follower and the leader are a quorum. A follower that forwards a command can therefore
/// commit the entry as soon as it stores it. For a read, the follower's own request confirms that the leader still
/// leads. A read must also wait for any write in progress, so only the fastest 60% of the reads are checked.
#[test]
fn follower_operation_takes_one_round_trip_with_three_nodes() {
    for_each_seed(|seed| {
        let run = run_light_load(seed, 3);
        for (f, quantile) in [("read", 0.6), ("write", 1.0), ("cas", 1.0)] {
            assert_latency(&run, f, (quantile, ROUND_TRIP), |node| node != LEADER, 3);
        }
    });
}

/// With five nodes, the leader needs an acknowledgement from a second follower before it replies.
#[test]
fn follower_operation_takes_two_round_trips_with_five_nodes() {
    for_each_seed(|seed| {
        let run = run_light_load(seed, 5);
        for f in ["read", "write", "cas"] {
            assert_latency(&run, f, (1.0, 2 * ROUND_TRIP), |node| node != LEADER, 5);
        }
    });
}

/// A single node commits an entry as soon as it is on disk.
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
