//! The metrics that the book shows below a cluster. They have the names and the formats of `eddy test`.

use eddy_harness::run::metrics::{Metric, Metrics};
use eddy_harness::simulation::Run;
use eddy_inspect::metrics::{
    Latencies, NEVER, NEVER_NOTE, format_metric_or_never, in_table_order, latency_definition,
    never_seen_count, without_misleading_latencies,
};
use serde::Serialize;

use crate::request::ResolvedRequest;

/// A metric of a run, formatted for a reader.
#[derive(Debug, Serialize)]
pub(crate) struct PanelMetric {
    /// The name by which `lesson.toml` cites the metric, such as `max ms`.
    name: String,
    /// The name in Eddy's tables, such as `stable max ms`.
    label: String,
    /// The title that a latency's columns share in a table, such as `stable ms`. It is empty for other metrics.
    title: String,
    /// The heading of the column below that title, such as `max`.
    heading: String,
    /// The value, a dash if the run has none, or `never`.
    text: String,
    /// What a latency measures, or what `never` means.
    definition: Option<String>,
    /// Whether every panel shows the metric. The other metrics appear only where a lesson cites them.
    is_main: bool,
}

/// Returns all metrics of a run, in the order of Eddy's tables.
pub(crate) fn metrics(run: &Run, request: &ResolvedRequest) -> Vec<PanelMetric> {
    let measured = Metrics::read(&run.results().to_edn(), run.history());
    let values = without_misleading_latencies(measured).values;
    let has_faults = !request.faults.is_empty()
        || !request.commands.is_empty()
        || request.added.report().added_effects.contains(&true);
    let latencies = Latencies::of_workload(&*request.challenge.workload, has_faults)
        .max(Latencies::of_run(&values));
    let has_never_seen_writes = values.contains_key(&never_seen_count());
    let mut main_metrics = latencies.main_metrics();
    main_metrics.push(Metric::Ok);
    in_table_order(main_metrics.iter().chain(values.keys()).cloned())
        .into_iter()
        .map(|metric| {
            let value = values.get(&metric).copied();
            let text = format_metric_or_never(&metric, value, has_never_seen_writes);
            let definition = if text == NEVER {
                Some(NEVER_NOTE.to_owned())
            } else {
                metric
                    .latency()
                    .map(|latency| latency_definition(latency) + ".")
            };
            PanelMetric {
                name: latencies.naming().name(&metric),
                label: metric.label(),
                title: metric.title(),
                heading: metric.heading(),
                text,
                definition,
                is_main: main_metrics.contains(&metric),
            }
        })
        .collect()
}
