//! Exhaustively explores the schedules (orders of events) of a small cluster.

use eddy_bench::simulation::Load;
use eddy_bench::simulation::explore::{Scope, explore};
use eddy_bench::workload;
use g_counter::Ack;

use crate::counter;

/// At the end of each schedule, the cluster is left to converge. Every node must then return the sum.
#[test]
fn sum_is_correct_under_every_schedule() {
    let exploration = explore(&Scope::new(), |schedule| {
        let load = Load::of(workload::GCounter)
            .client(0, ["add 1"])
            .client(1, ["add 3"])
            .final_operation("read");
        let simulation = schedule.simulation().nodes(2, counter(Ack::SeqKv));
        simulation.run(load).assert_safe();
    });
    exploration.assert_exhausted();
}
