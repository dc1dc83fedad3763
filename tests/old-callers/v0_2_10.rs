//! Callers of release 0.2.10, one module for each crate that it extended.

mod uses_checkers {
    use std::time::Duration;

    use eddy_checkers::check::set_full::{SetAnalysis, SlowestElement};
    use eddy_checkers::edn::Value;

    fn connected(analysis: &SetAnalysis) -> (Option<Duration>, Option<&SlowestElement>) {
        (
            analysis.connected_latency(0.5_f64),
            analysis.slowest_element(),
        )
    }

    fn route(slowest: SlowestElement) -> (Value, String, String) {
        (slowest.element, slowest.origin, slowest.reader)
    }

    fn times(slowest: &SlowestElement) -> [Duration; 3] {
        [slowest.latency, slowest.known_at, slowest.missed_at]
    }
}

mod uses_harness {
    use std::time::Duration;

    use eddy_harness::edn::Value;
    use eddy_harness::metrics::Metric;
    use eddy_harness::simulation::Run;
    use eddy_harness::store;

    fn median(run: &Run) -> Duration {
        run.connected_latency(0.5_f64)
    }

    fn stored_median(results: &Value) -> Option<f64> {
        store::connected_latency(results, 0.5_f64)
    }

    fn connected(metric: &Metric) -> Option<Metric> {
        metric.connected()
    }
}
