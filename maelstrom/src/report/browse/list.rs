//! The list of runs.

use eddy_bench::store::stable_latency;
use eddy_bench::text::rounded;
use maud::{Markup, html};

use super::run::Run;
use crate::report::RunRecord;
use crate::report::modules::{self, Module};
use crate::report::page::badge;

/// The style sheet of the list.
pub(super) const STYLE: &str = include_str!("../assets/list/list.css");

/// The script that filters and sorts the list, and opens the comparison of two runs.
const MODULES: [Module; 1] = files! { "../assets/list": "list.js"; };

/// Returns the list of these runs.
pub(super) fn content(runs: &[Run]) -> Markup {
    if runs.is_empty() {
        return html! { p { "There are no runs yet." } };
    }
    html! {
        p.controls {
            input #filter type="search" placeholder="label, program, workload, verdict, option …"
                aria-label="Filter the runs";
            output #count { (runs.len()) " runs" }
            button #compare disabled { "Compare two selected runs" }
            a href="/students" { "Who has solved what" }
        }
        div.scroll {
            table #runs {
                thead { tr {
                    th { span.unseen { "compare" } } th { "run" } th { "who" } th { "how it ended" }
                    th.n { "operations" } th.n { "ok %" } th.n { "msgs/op" }
                    th.n title="median and greatest stable latency" { "stable ms" }
                } }
                tbody { @for run in runs { (row(run)) } }
            }
        }
        (modules::run("list.js", &MODULES))
    }
}

fn row(run: &Run) -> Markup {
    let results = run.stored.entry.results.as_ref();
    let stable = |quantile| Some(format!("{:.0}", stable_latency(results?, quantile)?));
    let stable = match (stable(0.5), stable(1.0)) {
        (Some(median), Some(greatest)) => format!("{median} / {greatest}"),
        _ => String::new(),
    };
    let metric = |path: &[&str]| shown(run.stored.entry.metric(path));
    let ok = run.stored.entry.metric(&["availability", "ok-fraction"]);
    let seed = run
        .stored
        .entry
        .record
        .as_ref()
        .and_then(RunRecord::known_seed);
    html! {
        tr {
            td { input type="checkbox" value=(run.path) aria-label={ "Compare " (run.path) }; }
            td data-sort=(run.time()) {
                a href={ "/" (run.path) "/" } { b { (run.stored.entry.workload) } " " (run.readable_time()) }
                div.quiet { (run.description()) @if let Some(seed) = seed { ", seed " (seed) } }
            }
            td {
                @if let Some(label) = run.label() { b { (label) } " " }
                @if !run.stored.entry.program.is_empty() { code { (run.stored.entry.program) } }
            }
            td {
                (badge(run.stored.status()))
                @if let Some(cause) = run.stored.cause() { div.cause { (cause) } }
            }
            td.n data-name="operations" { (metric(&["stats", "count"])) }
            td.n data-name="ok %" { (shown(ok.map(|ok| 100.0 * ok))) }
            td.n data-name="msgs/op" { (metric(&["net", "servers", "msgs-per-op"])) }
            td.n data-name="stable ms" { (stable) }
        }
    }
}

fn shown(metric: Option<f64>) -> String {
    metric.map_or(String::new(), |metric| rounded(metric, 2))
}
