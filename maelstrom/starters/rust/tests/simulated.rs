//! Tests the node in a simulated cluster, in virtual time. The test is repeated with several random seeds. To try more
//! seeds, run `EDDY_SEEDS=1000 cargo test --release`.
//!
//! The following command opens the documentation of the test API:
//! @DOCUMENTATION@

use eddy_bench::Test;
use eddy_bench::nemesis::{Fault, Partition};
use eddy_bench::simulation::{for_each_seed, secs};
use eddy_bench::workload::Echo;
use node::MyNode;

#[test]
fn requests_are_answered_during_partitions() {
    for_each_seed(|seed| {
        let test = Test::new(Echo)
            .node_count(3)
            .rate(50.0)
            .time_limit(secs(10))
            .nemesis(Partition::any().every(secs(3)))
            .seed(seed);
        let run = test.simulated(MyNode::new).run();
        run.expect("the options are valid").assert_valid();
    });
}
