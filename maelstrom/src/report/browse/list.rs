//! Renders the web page that lists the stored runs.

use eddy_harness::run::store::RunRecord;
use eddy_harness::tools::text::{counted, rounded};
use maud::{Html, html};

use super::run::ListedRun;
use crate::report::modules::{self, Module};
use crate::report::page::{badge, percent_encode};
use crate::results::Metric;
use crate::spec::SuiteTag;
use crate::stored::StoredRun;

/// The style sheet for the list of runs.
pub(super) const STYLE: &str = include_str!("../assets/list/list.css");

/// The page's JavaScript modules. `list.js` filters and sorts the list, and lets the user compare two selected runs.
const MODULES: [Module; 3] = files! {
    "../assets/list": "list.js";
    "../assets/player": "choices.js" "units.js";
};

/// Renders a table of `runs` with its controls.
pub(super) fn render(runs: &[ListedRun]) -> Html {
    if runs.is_empty() {
        return html! { p { "There are no runs yet." } };
    }
    let columns = StoredRun::latency_columns(runs.iter().map(|run| &run.stored));
    html! {
        p.controls {
            input #filter type="search" placeholder="test, label, program, workload, outcome, option …"
                autocomplete="off" aria-label="Filter the runs";
            output #count { (counted(runs.len(), "run")) }
            button #compare disabled title="The older run is the baseline" { "Compare two selected runs" }
            a href="/students" { "Who has solved what" }
        }
        main {
            table #runs {
                thead { tr {
                    th { span.unseen { "compare" } } th { "run" } th { "who" } th { "test" } th { "outcome" }
                    th.n { "operations" } th.n { "ok %" }
                    th.n { "msgs/op" } @for column in &columns { th.n { (column.label()) } }
                } }
                tbody { @for run in runs { (render_row(run, &columns)) } }
            }
        }
        (modules::render_scripts("list.js", &MODULES))
    }
}

fn render_row(run: &ListedRun, columns: &[Metric]) -> Html {
    let stored = &run.stored;
    let ok_percent = stored.metric(&Metric::Ok).map(|ok| rounded(100.0 * ok, 2));
    let seed = stored.record.as_ref().and_then(RunRecord::known_seed);
    html! {
        tr {
            td { input type="checkbox" value=(run.path) autocomplete="off" aria-label={ "Compare " (run.path) }; }
            td data-sort=(run.directory_name()) {
                a href={ "/" (percent_encode(&run.path)) "/" } { b { (stored.workload) } " " (run.formatted_start_time()) }
                div.quiet { (run.description()) @if let Some(seed) = seed { ", seed " (seed) } }
            }
            td {
                @if let Some(label) = run.label() { b { (label) } " " }
                @if !stored.program.is_empty() { code { (stored.program) } }
            }
            td { @if let Some(names) = SuiteTag::format_names(&stored.tags) { b { (names) } } }
            td {
                // The verdict of one run would hide how its test has ended.
                @for assessment in &stored.assessments {
                    @let name = assessment.tag.suite.short_name();
                    @let status = assessment.status.label().to_lowercase();
                    div data-status=(status) data-test=(name.to_lowercase()) {
                        @if stored.assessments.len() > 1 { (name) " " }
                        (badge(&status))
                    }
                }
                @if stored.assessments.is_empty() {
                    (badge(stored.label()))
                } @else {
                    div.quiet { "this run: " (stored.label()) }
                }
                @for note in stored.cause().into_iter().chain(stored.assessment_notes()) { div.cause { (note) } }
            }
            td.n data-name="operations" { @if let Some(count) = stored.operations { (count) } }
            td.n data-name="ok %" { (ok_percent.unwrap_or_default()) }
            td.n data-name="msgs/op" { (stored.format(&Metric::MsgsPerOp).unwrap_or_default()) }
            @for column in columns {
                td.n data-name=(column.label()) { (stored.format(column).unwrap_or_default()) }
            }
        }
    }
}
