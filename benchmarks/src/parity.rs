//! Runs the broadcast solution twice, once in simulation and once as real processes. Both runs should send about the
//! same number of messages per operation.

use anyhow::{Result, ensure};
use broadcast::{Pace, Strategy};
use eddy::Test;
use eddy::check::Verdict;
use eddy::net::Latency;
use eddy::simulation::{ms, secs};
use eddy::workload::Broadcast;
use glomers::Context;

use crate::metrics::{Goal, Table};
use crate::program_path;

/// Measures two broadcast strategies, `tree` and `hardened`, and adds one table row for each. Timing affects the message
/// count of `hardened`, but not the message count of `tree`.
///
/// # Errors
///
/// Returns an error if the `broadcast` binary is missing, or if a run is not valid.
pub(crate) fn measure(table: &mut Table, seed_count: u32) -> Result<()> {
    for (name, strategy) in [("tree", Strategy::Tree), ("hardened", Strategy::Hardened)] {
        let mut percent_differences = Vec::new();
        for seed in 0..u64::from(seed_count) {
            let real_time_test =
                broadcast_test(seed).command(program_path("broadcast")?, ["--strategy", name]);
            let simulated_test = broadcast_test(seed)
                .simulated(move |cx: &Context| strategy.node(cx, Pace::BALANCED));
            let ratio = messages_per_op(real_time_test)? / messages_per_op(simulated_test)?;
            percent_differences.push(100.0 * (ratio - 1.0).abs());
        }
        let title = format!("broadcast {name}: msgs/op, real time against simulation");
        table.add_row(&title, "% off", &percent_differences, Goal::AtMost(10.0));
    }
    Ok(())
}

/// Returns a broadcast test. Its network latency is high enough that the operating system's scheduling delays make
/// little difference.
fn broadcast_test(seed: u64) -> Test {
    Test::new(Broadcast)
        .seed(seed)
        .node_count(5)
        .latency(Latency::constant(ms(100)))
        .rate(40.0)
        .time_limit(secs(5))
}

fn messages_per_op(test: Test) -> Result<f64> {
    let run = test.run()?;
    ensure!(run.verdict() == Verdict::Valid, "a run is not valid");
    Ok(run.messages_per_op())
}
