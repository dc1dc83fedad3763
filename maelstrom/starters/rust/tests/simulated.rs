//! Tests the node in a simulated cluster, in virtual time. Run it with `cargo test --features simulation`.
//!
//! The test is repeated with several random seeds. To try more seeds, run
//! `EDDY_SEEDS=1000 cargo test --features simulation --release`.
//!
//! The following command opens the documentation of the test API:
//! @DOCUMENTATION@

use eddy_harness::Test;
use eddy_harness::nemesis::{Fault, Partition};
use eddy_harness::simulation::{for_each_seed, ms, secs};
use eddy_harness::workload::{
    Broadcast, Echo, GCounter, Kafka, TxnRwRegister, UniqueIds, Workload,
};
use node::MyNode;

// CHANGE THIS LINE when you move on to another challenge, for example to "3b" or "5a".
const CHALLENGE: &str = "1";

#[test]
fn node_passes_the_challenge() {
    for_each_seed(|seed| {
        let run = test_of(CHALLENGE).seed(seed).simulated(MyNode::new).run();
        run.expect("the options are valid").assert_valid();
    });
}

/// Returns a short test with the workload, the cluster size and the faults of the official one. Unlike `eddy test`, it
/// checks neither Fly.io's limits nor Eddy's warnings.
fn test_of(challenge: &str) -> Test {
    let partitions = Partition::any().every(secs(2));
    let transactions = |node_count, model: &str| {
        cluster(TxnRwRegister, node_count).option("consistency-models", model)
    };
    match challenge {
        "1" => cluster(Echo, 1),
        "2" => cluster(UniqueIds, 3).nemesis(partitions),
        "3a" => cluster(Broadcast, 1),
        "3b" => cluster(Broadcast, 5),
        "3c" => cluster(Broadcast, 5).nemesis(partitions),
        "3d" | "3e" => cluster(Broadcast, 25).latency(ms(100).into()),
        "4" => cluster(GCounter, 3).nemesis(partitions),
        "5a" => cluster(Kafka, 1),
        "5b" | "5c" => cluster(Kafka, 2),
        "6a" => transactions(1, "read-uncommitted"),
        "6b" => transactions(2, "read-uncommitted").nemesis(partitions),
        "6c" => transactions(2, "read-committed").nemesis(partitions),
        _ => panic!(
            "there is no challenge {challenge:?}: expected 1, 2, 3a to 3e, 4, 5a to 5c, or 6a to 6c"
        ),
    }
}

/// Returns a test in which the handlers of a node overlap, because messages take time and each node has two clients.
/// Most official tests have no latency, which hides the bugs that need such an overlap.
fn cluster(workload: impl Workload + 'static, node_count: usize) -> Test {
    Test::new(workload)
        .node_count(node_count)
        .concurrency(2 * node_count)
        .latency(ms(5).into())
        .rate(100.0)
        .time_limit(secs(5))
}
