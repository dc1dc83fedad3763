//! Exhaustive search over all schedules (orders of events) of a small cluster.

use std::time::Duration;

use eddy_harness::check::log::ErrorType;
use eddy_harness::simulation::Load;
use eddy_harness::simulation::explore::{Scope, explore};
use eddy_harness::workload;
use glomers::Context;
use kafka::{Settings, Strategy};

use crate::analysis;

/// One client sends a message, and another client polls once. In some schedules, the poll correctly returns nothing.
/// The test therefore ignores two of the checker's errors: `Unseen` (no poll returned the message) and
/// `EmptyTransactionGraph` (the checker found no dependencies between operations).
#[test]
#[ignore = "an exhaustive search"]
fn logs_stay_consistent_under_every_schedule() {
    let scope = Scope::new();
    // The scope limits which schedules are explored. By default, it allows no timeouts. Long test runs, such as
    // `make sim`, allow one timeout per schedule.
    let scope = scope.in_long_runs(|scope| scope.timeouts(1).schedules_max(300_000));
    let exploration = explore(&scope, |schedule| {
        // `budget` is the maximum delay that batching may add, so zero disables batching.
        let settings = Settings {
            budget: Duration::ZERO,
            ..Settings::default()
        };
        let make_node = move |cx: &Context| Strategy::Hardened.node(cx, settings);
        let load = Load::of(workload::Kafka)
            .client(0, [r#"send [[:send "k" 1]]"#])
            .client(1, [r#"assign ["k"]"#, "poll [[:poll]]"]);
        let run = schedule.simulation().nodes(2, make_node).run(load);
        let ignored_errors = [ErrorType::Unseen, ErrorType::EmptyTransactionGraph];
        let errors: Vec<_> = analysis(&run)
            .errors()
            .keys()
            .filter(|error| !ignored_errors.contains(error))
            .collect();
        assert!(errors.is_empty(), "{errors:?}");
    });
    exploration.assert_exhausted();
}
