//! Renders a run's index page. The page shows whether the run's test is met, the verdict, the reason for the verdict,
//! and the metrics. It also links to the run's other files.
//!
//! If Eddy has diagnosed an anomaly, an explanation of that anomaly (`Results::diagnosis`) follows the test's outcome.
//! This module calls it the *main explanation*.

mod adversary;
mod answer;
mod unsuccessful;
mod warnings;

use eddy_harness::ending::{Conclusion, Ending};
use eddy_harness::explanation::Explanation;
use eddy_harness::store::{LOGS_FILE, MESSAGES_FILE, RECOVERY_FILE, STACKS_DIRECTORY, value_at};
use eddy_harness::text::rounded;
use eddy_harness::trace::latencies as latency_chart;
use maud::{Markup, PreEscaped, html};

use self::answer::Answer;
use super::links::Links;
use super::{PageInputs, RunDirectory, RunSummary, anomalies, charts, explanation, modules, page};
use crate::check::{Results, Verdict};
use crate::edn::{Float, Value};
use crate::history::History;

/// The styles that this page adds to the shared style sheet.
const STYLE: &str = "pre.stacks { white-space: pre; overflow-x: auto; }
#tip { position: fixed; z-index: 3; margin: 0; padding: .2rem .6rem; font-size: 12px;
  pointer-events: none; background: var(--panel); border: 1px solid var(--line); border-radius: 4px; }
.bugs { padding: .1rem 1rem; border-left: 4px solid var(--wrong); background: var(--wrong-wash); }
.bugs h2 { margin: .6rem 0 0; } .warnings { padding-left: 1.2rem; overflow-wrap: anywhere; }
.about { margin: .8rem 0 0; }
.meaning { display: grid; grid-template-columns: repeat(auto-fit, minmax(17rem, 1fr)); gap: 0 2.5rem; }
.meaning h2 { font-size: 1rem; margin: .4rem 0 0; } .meaning p { margin: .1rem 0 .6rem; }";

/// The maximum number of diagrams in addition to the diagram of the main explanation.
const MAX_EXTRA_DIAGRAMS: usize = 5;

/// The files that may be in a run's directory, with their descriptions.
const FILES: [(&str, &str); 18] = [
    (
        MESSAGES_FILE,
        "every message, as lines of JSON; eddy messages prints and filters them",
    ),
    (
        RECOVERY_FILE,
        "the messages and faults of the recovery check",
    ),
    ("results.edn", "the results of all checkers"),
    ("results.json", "the same as JSON"),
    ("history.txt", "every operation, as plain text"),
    ("history.edn", "every operation, as Jepsen writes it"),
    ("history.jsonl", "every operation, as lines of JSON"),
    ("eddy.log", "the log of the run"),
    ("jepsen.log", "the log of the run, under Maelstrom's name"),
    ("latency-raw.png", "Maelstrom's plot of the latencies"),
    ("rate.png", "Maelstrom's plot of the throughput"),
    ("maelstrom-timeline.html", "Maelstrom's timeline"),
    ("maelstrom-messages.svg", "Maelstrom's Lamport diagram"),
    ("node-logs", "what each node wrote to stderr"),
    (LOGS_FILE, "the same lines with their times, as JSON"),
    (STACKS_DIRECTORY, "the whole stack dump of each node"),
    ("independent", "history and results of each key"),
    ("elle", "the anomalies of transactions, explained"),
];

/// Renders a run's index page. `standard_plots` holds the latency and throughput plots as SVG, and `files` lists the
/// files in the run's directory.
pub(super) fn render_page(
    directory: &RunDirectory,
    inputs: &PageInputs<'_>,
    standard_plots: &[String],
    results: Option<&Results>,
    files: &[String],
) -> String {
    let summary = inputs.summary;
    let has_stall = results.and_then(Results::stall_diagnosis).is_some();
    let verdict_label = verdict_label(summary, results);
    let main_explanation = results.and_then(Results::diagnosis);
    let answer = Answer::new(directory, summary, results);
    let content = html! {
        (answer.render())
        @if let Some(cause) = results.and_then(first_cause) { pre.why { (cause) } }
        @match main_explanation {
            Some(main_explanation) => {
                p.about {
                    (page::badge(verdict_label)) " "
                    span.quiet { (summary.description) }
                }
                (explanation::render_heading(main_explanation))
                (render_stacks(directory))
                (explanation::render_figure(main_explanation, &inputs.links))
                (render_definition(summary.workload.name(), &main_explanation.anomaly))
            }
            None if answer.title().is_some() => {
                p.about { (page::badge(verdict_label)) " " span.quiet { (summary.description) } }
            }
            None => {
                h1 { (summary.workload.name()) " " (page::badge(verdict_label)) }
                p.quiet { (summary.description) }
            }
        }
        (warnings::render_bug_warnings(summary.warnings, has_stall))
        @if main_explanation.is_none() { (render_stacks(directory)) }
        @if let Some(command) = summary.command { pre title="The command that replays the run" { (command) } }
        @if let Some(results) = results { (render_facts_and_exchange(results, &inputs.links)) }
        (render_failure_reason(summary, results, &inputs.links))
        @if let Some(results) = results {
            (render_other_anomalies(results, summary))
        }
        (warnings::render_other_warnings(summary.warnings, &results.map_or_else(Vec::new, Results::remarks)))
        (adversary::render_moves(summary.history))
        (render_phases(inputs))
        (unsuccessful::render_table(summary.history))
        @if let Some(results) = results { (render_metrics(results, summary.history)) }
        h2 { "Plots" }
        p.quiet { "Point at a plot for values. Click on an operation to open it in the timeline." }
        (render_plots(inputs, standard_plots, results))
        (render_file_list(files))
        pre #tip hidden {}
        @if main_explanation.is_some() { (modules::render_scripts("story.js", &explanation::MODULES)) }
        script { (PreEscaped(include_str!("assets/plots.js"))) }
    };
    let subject = answer.title().unwrap_or(summary.workload.name().to_owned());
    let title = format!("{subject} · {verdict_label} · {}", summary.description);
    let nav = page::nav("index.html", inputs.links.has_messages());
    page::render(&title, &[STYLE, answer::STYLE].concat(), &nav, &content)
}

/// Returns the verdict for the page's badge, qualified by what the recovery check and the warnings
/// have shown.
fn verdict_label(summary: &RunSummary<'_>, results: Option<&Results>) -> &'static str {
    let (Some(results), None) = (results, summary.failure) else {
        return "aborted";
    };
    let ending = Ending::of(results, summary.warnings);
    match (results.verdict(), ending.conclusion()) {
        (Verdict::Valid, Conclusion::Failed) => page::VALID_WITH_BUG,
        (Verdict::Valid, Conclusion::Inconclusive) => page::VALID_BUT_INCONCLUSIVE,
        (Verdict::Unknown, _) if ending == Ending::Stuck => "stuck",
        (verdict, _) => verdict.name(),
    }
}

/// Returns what precedes every other explanation: a crash, or else a breach of the protocol.
fn first_cause(results: &Results) -> Option<&str> {
    let breach = results.breach().map(|breach| &*breach.headline);
    results.abort_reason().or(breach)
}

/// Renders the reason why the run aborted (`summary.failure`), or else the problems that the checkers reported.
fn render_failure_reason(
    summary: &RunSummary<'_>,
    results: Option<&Results>,
    links: &Links<'_>,
) -> Markup {
    let failure = summary.failure.map(|failure| format!("{failure:#}"));
    let reason = failure.or_else(|| results.and_then(Results::reasons));
    let explained_anomaly = results
        .and_then(Results::diagnosis)
        .map(|main_explanation| &*main_explanation.anomaly);
    // A *term* is an entry in the glossary of anomalies, `anomalies.html`. Skip the term for the main explanation's
    // anomaly, because the top of the page already defines it.
    let terms: Vec<_> = results
        .map_or_else(Vec::new, Results::terms)
        .into_iter()
        .filter(|term| Some(&**term) != explained_anomaly)
        .filter_map(|term| anomalies::find_by_name(summary.workload.name(), &term))
        .collect();
    html! {
        @if let Some(reason) = reason {
            h2 { "Why" }
            pre.why { (links.linkify(&reason)) }
            @if !terms.is_empty() {
                dl.terms {
                    @for (id, term) in terms {
                        dt { a href={ "anomalies.html#" (id) } { (term.name()) } }
                        dd { (term.meaning) " " span.quiet { (term.mistake) } }
                    }
                }
            }
        }
    }
}

/// Renders where the nodes waited at the end of the run.
fn render_stacks(directory: &RunDirectory) -> Markup {
    let lines = match directory.stacks() {
        Ok(stacks) => stacks.lines().into_iter().chain(stacks.note()).collect(),
        Err(error) => vec![format!("The stacks cannot be read: {error:#}")],
    };
    html! {
        @if !lines.is_empty() { pre.why.stacks { (lines.join("\n")) } }
    }
}

/// Renders the facts, and the exchange behind the failure.
fn render_facts_and_exchange(results: &Results, links: &Links<'_>) -> Markup {
    html! {
        @if !results.facts().is_empty() { pre.why { (results.facts().join("\n")) } }
        @if !results.exchange().is_empty() {
            h2 { "The exchange" }
            pre.why { (results.exchange().lines().join("\n")) }
            @if links.has_messages() {
                p.quiet { "The " a href="messages.html" { "player" } " shows all messages and log lines." }
            }
        }
    }
}

/// Renders the phases after the history, each with a link to its first message.
fn render_phases(inputs: &PageInputs<'_>) -> Markup {
    html! {
        @if !inputs.phases.is_empty() {
            h2 { "After the history" }
            table {
                @for phase in inputs.phases {
                    tr {
                        td.n { (format!("{:.3} s", phase.at_us as f64 / 1e6)) }
                        td { a href={ "messages.html#m=" (phase.next_message) } { (phase) } }
                    }
                }
            }
        }
    }
}

/// Renders the definition of an anomaly, and describes the mistake that usually causes the anomaly.
fn render_definition(workload: &str, anomaly: &str) -> Markup {
    html! {
        @if let Some((id, term)) = anomalies::find_by_name(workload, anomaly) {
            div.meaning {
                div { h2 { "What must not happen" } p { (term.meaning) } }
                div { h2 { "The usual mistake" } p { (term.mistake) } }
                div {
                    h2 { "Learn more" }
                    p { a href={ "anomalies.html#" (id) } { (term.name()) " with an example" } }
                }
            }
        }
    }
}

/// Renders a diagram for each anomaly that the main explanation does not cover.
fn render_other_anomalies(results: &Results, summary: &RunSummary<'_>) -> Markup {
    let other_anomalies =
        Explanation::for_other_anomalies(summary.workload, results, summary.history);
    html! {
        @if !other_anomalies.is_empty() { h2 { "Further anomalies" } }
        @for anomaly_explanation in other_anomalies.iter().take(MAX_EXTRA_DIAGRAMS) {
            h3 { (anomaly_explanation.anomaly) }
            (explanation::render_static_diagram(anomaly_explanation))
            ol.events { @for event in &anomaly_explanation.events { li { (event.text) } } }
        }
    }
}

/// Renders all plots, starting with the workload-specific plots.
fn render_plots(
    inputs: &PageInputs<'_>,
    standard_plots: &[String],
    results: Option<&Results>,
) -> Markup {
    let history = inputs.summary.history;
    let faults = &inputs.faults;
    let mut all_charts =
        results.map_or_else(Vec::new, |results| results.workload().charts(history));
    let title = "Latency of successful operations";
    all_charts.push(latency_chart(title, history, None, faults));
    let chart_svgs = all_charts
        .iter()
        .filter_map(|chart| charts::draw(chart, history.end(), faults));
    html! {
        @for plot in chart_svgs { div.scroll { (PreEscaped(plot)) } }
        @for plot in standard_plots { div.scroll { (PreEscaped(plot)) } }
    }
}

fn render_metrics(results: &Results, history: &History) -> Markup {
    let stats = results.stats();
    let counts = stats.by_f.iter().map(|(f, counts)| (f.as_str(), counts));
    let edn = results.to_edn();
    let lookup = |path| value_at(&edn, path);
    let metric_paths = [
        ("fraction that succeeded", "availability ok-fraction"),
        ("messages between servers", "net servers msg-count"),
        (
            "messages between servers, per operation",
            "net servers msgs-per-op",
        ),
        ("messages of clients", "net clients msg-count"),
        ("values that became stable", "workload stable-count"),
        ("values that were lost", "workload lost-count"),
        ("worst realtime lag (s)", "workload worst-realtime-lag lag"),
    ];
    html! {
        h2 { "Metrics" }
        div.scroll { table {
            tr {
                th { "operation" } th.n { "count" } th.n { "ok" } th.n { "fail" } th.n { "info" }
                th.n { "median" } th.n { "95th" } th.n { "99th" } th.n { "max" }
            }
            @for (f, counts) in counts.chain([("all", &stats.overall)]) {
                @let latencies = history.ok_latencies((f != "all").then_some(f));
                tr {
                    td { (f) }
                    @for count in [counts.total(), counts.ok, counts.fail, counts.info] {
                        td.n { (count) }
                    }
                    @for quantile in [0.5, 0.95, 0.99, 1.0] {
                        td.n { @if let Some(ms) = latencies.quantile_ms(quantile) { (format!("{ms:.1} ms")) } }
                    }
                }
            }
        } }
        p.quiet { "These are the latencies of successful requests." }
        table {
            @for (name, path) in metric_paths {
                @if let Some(value) = lookup(path) { tr { td { (name) } td.n { (format_value(value)) } } }
            }
            @for (quantile, latency) in stable_latencies(&edn) {
                tr { td { "stable latency, " (quantile_name(quantile)) } td.n { (latency) " ms" } }
            }
        }
    }
}

/// Returns each quantile with its stable latency, in ascending order. These latencies cover only
/// the values that reached every node, so none are returned if other values were lost.
fn stable_latencies(results: &Value) -> Vec<(f64, &Value)> {
    let lost_count = value_at(results, "workload lost-count").and_then(Value::as_number);
    if lost_count.is_some_and(|count| count > 0.0) {
        return Vec::new();
    }
    let Some(by_quantile) = value_at(results, "workload stable-latencies").and_then(Value::as_map)
    else {
        return Vec::new();
    };
    let mut latencies: Vec<(f64, &Value)> = by_quantile
        .iter()
        .map(|(quantile, latency)| (quantile.as_number().unwrap_or(f64::NAN), latency))
        .collect();
    latencies.sort_by(|(a, _), (b, _)| a.total_cmp(b));
    latencies
}

fn quantile_name(quantile: f64) -> String {
    match quantile {
        0.0 => "min".to_owned(),
        0.5 => "median".to_owned(),
        1.0 => "max".to_owned(),
        _ => format!("{}th", rounded(100.0 * quantile, 1)),
    }
}

fn format_value(value: &Value) -> String {
    match value {
        Value::Float(Float(x)) => rounded(*x, 4),
        other => other.to_string(),
    }
}

fn render_file_list(files: &[String]) -> Markup {
    let is_present = |name: &str| files.iter().any(|file| file == name);
    html! {
        h2 { "Files" }
        table {
            @for (name, description) in FILES.into_iter().filter(|(name, _)| is_present(name)) {
                tr { td { a href=(name) { (name) } } td { (description) } }
            }
        }
    }
}
