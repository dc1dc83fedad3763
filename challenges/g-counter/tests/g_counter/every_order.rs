//! Exhaustively explores the schedules of a small cluster.

use eddy_bench::simulation::Load;
use eddy_bench::simulation::explore::{Scope, explore};
use eddy_bench::workload;
use g_counter::Ack;

use crate::counter;

/// After each schedule, the nodes keep running, and then every node must return the sum.
#[test]
fn adds_count_once_after_every_order() {
    let explored = explore(&Scope::new(), |order| {
        let load = Load::of(workload::GCounter)
            .client(0, ["add 1"])
            .client(1, ["add 3"])
            .final_operation("read");
        let simulation = order.simulation().nodes(2, counter(Ack::SeqKv));
        simulation.run(load).assert_safe();
    });
    explored.assert_exhausted();
}
