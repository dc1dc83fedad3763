//! Renders a run's index page. After the result, a failure has its headline, its picture, the exchange, the lesson and the
//! replay command. The checkers' details are folded, and the metrics come last.

mod adversary;
mod answer;
mod unsuccessful;

use eddy_harness::analysis::explanation::Explanation;
use eddy_harness::check::lookup::{connected_latency, stable_latency, value_at};
use eddy_harness::cluster::trace::latencies as latency_chart;
use eddy_harness::run::store::{LOGS_FILE, MESSAGES_FILE, RECOVERY_FILE, STACKS_DIRECTORY};
use eddy_harness::tools::text::rounded;
use maud::{Html, html};

use self::answer::Answer;
pub(crate) use self::answer::update_answer;
use super::links::Links;
use super::plot::{Plot, render_layouts};
use super::{PageInputs, RunDirectory, anomalies, charts, explanation, modules, page};
use crate::check::Results;
use crate::edn::{Float, Value};
use crate::history::History;
use crate::results::{RunResult, summarize_by_kind};
use crate::simulation::Run;
use crate::stored::ASSESSMENTS_FILE;

/// The styles that this page adds to the shared style sheet.
const STYLE: &str = "pre.stacks { white-space: pre; overflow-x: auto; }
.exchange span { display: block; padding-left: 12ch; text-indent: -12ch; }
@media (max-width: 40rem) { .exchange span { white-space: normal; padding-left: 2ch; text-indent: -2ch; } }
#tip { position: fixed; z-index: 3; margin: 0; padding: .2rem .6rem; font-size: 12px;
  pointer-events: none; background: var(--panel); border: 1px solid var(--line); border-radius: 4px; }
.warnings { padding-left: 1.2rem; overflow-wrap: anywhere; }
.headline { font-size: clamp(1.1rem, 3vw, 1.5rem); font-weight: 600; overflow-wrap: anywhere; }
summary { cursor: pointer; } body > details { margin: .8rem 0; } p code { overflow-wrap: anywhere; }";

/// The maximum number of diagrams in addition to the diagram of the main explanation.
const MAX_EXTRA_DIAGRAMS: usize = 5;

const QUANTILES: [(&str, f64); 4] = [
    ("median", 0.5),
    ("95th", 0.95),
    ("99th", 0.99),
    ("max", 1.0),
];

/// The files that may be in a run's directory, with their descriptions.
const FILES: [(&str, &str); 19] = [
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
    (ASSESSMENTS_FILE, "how the whole test has ended"),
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

/// Renders a run's index page. `standard_plots` holds the latency and throughput plots, and `files` lists the files
/// in the run's directory.
pub(super) fn render_page(
    directory: &RunDirectory,
    inputs: &PageInputs<'_>,
    standard_plots: &[Plot<'_>],
    files: &[String],
) -> String {
    let run = inputs.run;
    let results = run.results();
    let story = results.diagnosis();
    let answer = Answer::new(directory, run);
    let content = html! {
        (answer.render())
        p { (page::badge(answer.run.label())) " " span.quiet { (run.description()) } }
        (render_headline(&answer.run, results))
        @if let Some(story) = story {
            (explanation::render_figure(story, &inputs.links))
            @if let Some(replay) = story.replay_summary() { p { (replay) } }
        }
        (render_stacks(run))
        (render_facts_and_exchange(results, &inputs.links))
        (answer.render_lesson())
        @if let Some(command) = run.command() { h2 { "Replay" } pre { (command) } }
        (render_warnings(&answer.run, results))
        (render_checker_details(run, &inputs.links))
        (adversary::render_moves(run.history()))
        (render_phases(inputs))
        (unsuccessful::render_table(run.history()))
        (render_file_list(files))
        h2 { "Metrics" }
        (render_metrics(results, run.history()))
        p.quiet { "Point at a plot for values. Click on an operation to open it in the timeline." }
        (render_plots(inputs, standard_plots))
        pre #tip hidden {}
        @if story.is_some() { (modules::render_scripts("story.js", &explanation::MODULES)) }
        script { (Html::from_already_escaped_const(include_str!("../assets/plots.js"))) }
    };
    let title = answer.title(run.workload(), run.description());
    let nav = page::nav("index.html", inputs.links.has_messages());
    page::render(&title, &[STYLE, answer::STYLE].concat(), &nav, &content)
}

/// Renders the console's headline, and what else is known to have gone wrong.
fn render_headline(run: &RunResult, results: &Results) -> Html {
    let abort = results.abort_reason();
    let reason = match abort {
        _ if run.ending().blames_harness() => Some(run.reason()),
        Some(text) => text.lines().next().map(str::to_owned),
        None if run.is_untested() => Some(run.reason()),
        None => run.bug_reason(),
    };
    let breach = run.breach().map(|breach| breach.headline.clone());
    let story = results.diagnosis().map(Explanation::headline);
    let mut sentences = [reason, breach, story].into_iter().flatten();
    let headline = sentences.next().unwrap_or_default();
    let is_new = |text: &String| {
        !headline
            .to_lowercase()
            .contains(text.to_lowercase().trim_end_matches('.'))
    };
    html! {
        @if !headline.is_empty() { h1.headline { (headline) } }
        @for sentence in sentences.filter(is_new) { p { (sentence) } }
        @if let Some((_, output)) = abort.and_then(|text| text.split_once('\n')) { pre.why { (output) } }
    }
}

/// Renders the checker's remarks, and the warnings that the headline does not cover.
fn render_warnings(run: &RunResult, results: &Results) -> Html {
    let mut warnings = run.warnings.clone();
    warnings.retain(|warning| !(run.has_bug() && run.reason_covers(warning)));
    let mut lines = summarize_by_kind(&warnings, "");
    lines.extend(results.remarks());
    html! {
        @if !lines.is_empty() {
            h2 { "Warnings" }
            ul.warnings { @for line in lines { li { (line) } } }
        }
    }
}

/// Renders the checkers' reports, the meaning of their terms, and the other anomalies.
fn render_checker_details(run: &Run, links: &Links<'_>) -> Html {
    let results = run.results();
    let terms = results
        .terms()
        .into_iter()
        .filter_map(|term| anomalies::find_by_name(run.workload(), &term));
    html! {
        @if let Some(reasons) = results.reasons() {
            details {
                summary { "The checker's details" }
                pre.why { (links.linkify(&reasons)) }
                dl.terms {
                    @for (id, term) in terms {
                        dt { a href={ "anomalies.html#" (id) } { (term.name()) } }
                        dd { (term.meaning) " " span.quiet { (term.mistake) } }
                    }
                }
                (render_other_anomalies(run))
            }
        }
    }
}

/// Renders where the nodes waited at the end of the run.
fn render_stacks(run: &Run) -> Html {
    let mut lines = run.stacks().lines();
    lines.extend(run.stacks().note());
    html! {
        @if !lines.is_empty() { pre.why.stacks { (lines.join("\n")) } }
    }
}

/// Renders the facts, and the exchange behind the failure.
fn render_facts_and_exchange(results: &Results, links: &Links<'_>) -> Html {
    html! {
        @if !results.facts().is_empty() { pre.why { (results.facts().join("\n")) } }
        @if !results.exchange().is_empty() {
            @let lines = results.exchange().unwrapped_lines();
            h2 { (lines[0].trim_end_matches(':')) }
            pre.why.exchange { @for line in &lines[1..] { span { (line) "\n" } } }
            @if links.has_messages() {
                p.quiet { "The " a href="messages.html" { "player" } " shows all messages and log lines." }
            }
        }
    }
}

/// Renders the phases after the history, each with a link to its first message.
fn render_phases(inputs: &PageInputs<'_>) -> Html {
    html! {
        @if !inputs.phases.is_empty() {
            details {
                summary { "After the history" }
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
}

/// Renders a diagram for each anomaly that the main explanation does not cover.
fn render_other_anomalies(run: &Run) -> Html {
    let other_anomalies =
        Explanation::for_other_anomalies(run.decoder(), run.results(), run.history());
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
fn render_plots(inputs: &PageInputs<'_>, standard_plots: &[Plot<'_>]) -> Html {
    let history = inputs.run.history();
    let faults = &inputs.faults;
    let mut all_charts = inputs.run.results().workload().charts(history);
    let title = "Latency of successful operations";
    all_charts.push(latency_chart(title, history, None, faults));
    html! {
        @for chart in &all_charts { (charts::render(chart, history.end(), faults).unwrap_or_default()) }
        @for plot in standard_plots { (render_layouts(|layout| plot.to_svg(layout))) }
    }
}

fn render_metrics(results: &Results, history: &History) -> Html {
    let stats = results.stats();
    let counts = stats.by_f.iter().map(|(f, counts)| (f.as_str(), counts));
    let edn = results.to_edn();
    let lookup = |path| value_at(&edn, path);
    // The stable latencies cover only the values that reached every node.
    let has_lost_values = lookup("workload lost-count").and_then(Value::as_number) > Some(0.0);
    let has_stopped_clock =
        lookup("workload connected-latencies") != lookup("workload stable-latencies");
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
        (
            "writes that never became visible",
            "workload never-seen-count",
        ),
        ("worst realtime lag (s)", "workload worst-realtime-lag lag"),
    ];
    html! {
        div.scroll { table {
            tr {
                th { "operation" } th.n { "count" } th.n { "ok" } th.n { "fail" } th.n { "info" }
                @for (name, _) in QUANTILES { th.n { (name) } }
            }
            @for (f, counts) in counts.chain([("all", &stats.overall)]) {
                @let latencies = history.ok_latencies((f != "all").then_some(f));
                tr {
                    td { (f) }
                    @for count in [counts.total(), counts.ok, counts.fail, counts.info] {
                        td.n { (count) }
                    }
                    @for (_, quantile) in QUANTILES {
                        td.n { @if let Some(ms) = latencies.quantile_ms(quantile) { (format!("{ms:.1} ms")) } }
                    }
                }
            }
        } }
        p.quiet { "These are reply latencies, from a successful request to its reply." }
        table {
            @for (name, path) in metric_paths {
                @if let Some(value) = lookup(path) { tr { td { (name) } td.n { (format_value(value)) } } }
            }
            @for (name, quantile) in QUANTILES {
                @if let Some(ms) = stable_latency(&edn, quantile).filter(|_| !has_lost_values) {
                    tr { td { "stable latency, " (name) } td.n { (ms) " ms" } }
                }
            }
            @if has_stopped_clock && !has_lost_values {
                @for (name, quantile) in QUANTILES {
                    @if let Some(ms) = connected_latency(&edn, quantile) {
                        tr { td { "connected latency, " (name) } td.n { (ms) " ms" } }
                    }
                }
                @if let Some(ms) = lookup("workload healed-max-ms") {
                    tr { td { "healed latency, max (without the time in partitions)" } td.n { (format_value(ms)) " ms" } }
                }
            }
        }
    }
}

fn format_value(value: &Value) -> String {
    match value {
        Value::Float(Float(x)) => rounded(*x, 4),
        other => other.to_string(),
    }
}

fn render_file_list(files: &[String]) -> Html {
    let is_present = |name: &str| files.iter().any(|file| file == name);
    html! {
        details {
            summary { "Files" }
            table {
                @for (name, description) in FILES.into_iter().filter(|(name, _)| is_present(name)) {
                    tr { td { a href=(name) { (name) } } td { (description) } }
                }
            }
        }
    }
}
