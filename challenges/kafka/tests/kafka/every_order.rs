//! Exhaustive search over all schedules of a small cluster.

use std::time::Duration;

use eddy_bench::check::log::ErrorType;
use eddy_bench::simulation::Load;
use eddy_bench::simulation::explore::{Scope, explore};
use eddy_bench::workload;
use glomers::Context;
use kafka::{Kafka, Settings};

use crate::analysis;

/// Unseen messages are not treated as errors, because the run is so short that a message may never be polled.
#[test]
fn logs_stay_consistent_under_every_schedule() {
    let scope = Scope::new();
    let scope = scope.or_in_sim(|scope| scope.timeouts(1));
    let explored = explore(&scope, |order| {
        // Disable batching.
        let settings = Settings {
            budget: Duration::ZERO,
            ..Settings::default()
        };
        let make = move |cx: &Context| Kafka::new(cx, settings);
        let load = Load::of(workload::Kafka)
            .client(0, [r#"send [[:send "k" 1]]"#])
            .client(1, [r#"assign ["k"]"#, "poll [[:poll]]"]);
        let run = order.simulation().nodes(2, make).run(load);
        let inconclusive = [ErrorType::Unseen, ErrorType::EmptyTransactionGraph];
        let errors = analysis(&run).errors().keys();
        let errors: Vec<_> = errors
            .filter(|error| !inconclusive.contains(error))
            .collect();
        assert!(errors.is_empty(), "{errors:?}");
    });
    explored.assert_exhausted();
}
