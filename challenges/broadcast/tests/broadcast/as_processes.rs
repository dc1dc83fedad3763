//! Tests that a solution gets the same verdict whether its nodes are simulated or run as real processes.
//!
//! The test does not compare metrics, because they depend on the machine's load. To compare metrics, run
//! `make bench ARGS=parity`.
//!
//! The real processes take 16 s and are mostly idle. Tests start in alphabetical order, so this module's name lets the
//! simulated tests run during that time.

use broadcast::{Pace, Strategy};
use eddy_harness::Test;
use eddy_harness::net::Latency;
use eddy_harness::simulation::{ms, secs};
use eddy_harness::workload;
use glomers::Context;

#[test]
fn solution_passes_both_as_real_processes_and_in_simulation() {
    let test = || {
        Test::new(workload::Broadcast)
            .seed(11)
            .node_count(5)
            .latency(Latency::constant(ms(100)))
            .rate(15.0)
            // A run without a broadcast has no verdict, so the load outlasts any stall that the clients tolerate (5 s).
            .time_limit(secs(6))
    };
    let real_process_test =
        test().command(env!("CARGO_BIN_EXE_broadcast"), ["--strategy", "rounds"]);
    let simulated_test =
        test().simulated(|cx: &Context| Strategy::Hardened.node(cx, Pace::BALANCED));
    for test in [real_process_test, simulated_test] {
        let run = test.run().expect("the test can run");
        run.assert_valid();
        assert_eq!(run.protocol_violations(), 0);
    }
}
