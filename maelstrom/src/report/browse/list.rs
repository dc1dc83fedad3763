//! Renders the web page that lists the stored runs.

use eddy_harness::store::RunRecord;
use eddy_harness::text::rounded;
use maud::{Markup, html};

use super::run::ListedRun;
use crate::report::modules::{self, Module};
use crate::report::page::badge;
use crate::results::{Metric, format_metric_value};
use crate::spec::SuiteTag;

/// The style sheet for the list of runs.
pub(super) const STYLE: &str = include_str!("../assets/list/list.css");

/// The page's JavaScript modules. The only one, `list.js`, filters and sorts the list, and lets the user compare two
/// selected runs.
const MODULES: [Module; 1] = files! { "../assets/list": "list.js"; };

/// Renders a table of `runs` with its controls.
pub(super) fn render(runs: &[ListedRun]) -> Markup {
    if runs.is_empty() {
        return html! { p { "There are no runs yet." } };
    }
    html! {
        p.controls {
            input #filter type="search" placeholder="test, label, program, workload, verdict, option …"
                aria-label="Filter the runs";
            output #count { (runs.len()) " runs" }
            button #compare disabled { "Compare two selected runs" }
            a href="/students" { "Who has solved what" }
        }
        div.scroll {
            table #runs {
                thead { tr {
                    th { span.unseen { "compare" } } th { "run" } th { "who" } th { "test" } th { "outcome" }
                    th.n { "operations" } th.n { "ok %" }
                    @for metric in Metric::MAIN { th.n { (metric.name()) } }
                } }
                tbody { @for run in runs { (render_row(run)) } }
            }
        }
        (modules::render_scripts("list.js", &MODULES))
    }
}

fn render_row(run: &ListedRun) -> Markup {
    let stored = &run.stored;
    let format_metric = |metric: &Metric| {
        stored
            .metric(metric)
            .map(|value| format_metric_value(metric, value))
    };
    let ok_percent = stored.metric(&Metric::Ok).map(|ok| rounded(100.0 * ok, 2));
    let seed = stored.record.as_ref().and_then(RunRecord::known_seed);
    html! {
        tr {
            td { input type="checkbox" value=(run.path) aria-label={ "Compare " (run.path) }; }
            td data-sort=(run.directory_name()) {
                a href={ "/" (run.path) "/" } { b { (stored.workload) } " " (run.formatted_start_time()) }
                div.quiet { (run.description()) @if let Some(seed) = seed { ", seed " (seed) } }
            }
            td {
                @if let Some(label) = run.label() { b { (label) } " " }
                @if !stored.program.is_empty() { code { (stored.program) } }
            }
            td { @if let Some(names) = SuiteTag::format_names(&stored.tags) { b { (names) } } }
            td {
                (badge(stored.status()))
                @if let Some(cause) = stored.cause() { div.cause { (cause) } }
            }
            td.n data-name="operations" { @if let Some(count) = stored.operations { (count) } }
            td.n data-name="ok %" { (ok_percent.unwrap_or_default()) }
            @for metric in &Metric::MAIN {
                td.n data-name=(metric.name()) { (format_metric(metric).unwrap_or_default()) }
            }
        }
    }
}
