//! Replays one of a lesson's simulated runs, and formats a report for the terminal.
//!
//! A lesson defines its runs in `lesson.toml`. Each definition (a `LessonRun`) consists of a step and a scenario. A
//! *step* is one of the lesson's node implementations. A *scenario* specifies the cluster, the load, and a *schedule*
//! of timed commands. Simulating a `LessonRun` produces a `Run`, which holds the results.

use std::fmt;
use std::path::Path;

use eddy_harness::analysis::explanation::Explanation;
use eddy_harness::cluster::trace::{MessageTable, adversary_moves};
use eddy_harness::simulation::Run;
use serde_json::{Map, Value as Json};

use super::metrics;
use super::overwrite::Overwrite;
use super::spec::{LessonRun, Spec};
use crate::catalog;
use crate::network::Network;

/// The maximum line width for the explanation of a verdict, in characters. It equals rustfmt's line width, so that an
/// explanation is as wide as the code samples in a lesson.
const LINE_WIDTH: usize = 100;

/// The width of the timestamp column in an explanation, in characters.
const TIME_WIDTH: usize = 12;

/// Lists the runs of the lesson in `folder`, one per line.
///
/// # Errors
///
/// Returns an error if the folder has no valid `lesson.toml`.
pub fn list_runs(folder: &Path) -> Result<String, String> {
    let lines: Vec<String> = Spec::read(folder)?
        .runs
        .iter()
        .map(|run| {
            format!(
                "RUN={:<20} {}",
                run.name(),
                describe_scenario(run, &run.step)
            )
        })
        .collect();
    Ok(lines.join("\n"))
}

/// Simulates the run called `name`, and returns its report. `folder` is the lesson's directory. If `step` is given, it
/// overrides the step that the run specifies.
///
/// # Errors
///
/// Returns an error if the folder has no valid `lesson.toml`, or if the lesson has no such run or step.
pub fn replay(folder: &Path, name: &str, step: Option<&str>) -> Result<String, String> {
    let spec = Spec::read(folder)?;
    let challenge = folder.file_name().unwrap_or_default().to_string_lossy();
    // Runs are often named after steps, and a step can have aliases. If no run is called `name`, treat `name` as an
    // alias, and look for a run that has the step's real name.
    let lesson_run = spec.find_run(name).or_else(|lookup_error| {
        let aliased_step = catalog::challenge(&challenge)?.take_step(Some(name));
        aliased_step
            .and_then(|step| spec.find_run(&step.name))
            .or(Err(lookup_error))
    })?;
    let step = step.unwrap_or(&lesson_run.step);
    let run = lesson_run.simulate(&challenge, step)?;
    Ok(Report::new(&challenge, lesson_run, step, &run).to_string())
}

/// The text that a replay prints.
pub(super) struct Report {
    /// The scenario, the scheduled commands and their responses, and the metrics. If a node overwrote a committed Raft
    /// entry, this text also shows the nodes' logs.
    details: String,
    /// The verdict and its explanation. If the run has an *adversary* (a nemesis that adapts to the cluster), this text
    /// starts with a list of the adversary's actions, called *moves*.
    pub conclusion: String,
}

impl Report {
    pub(super) fn new(challenge: &str, lesson_run: &LessonRun, step: &str, run: &Run) -> Report {
        let table = run.message_table();
        let mut details = vec![format!(
            "{challenge}, {}",
            describe_scenario(lesson_run, step)
        )];
        details.extend(format_section(
            "Schedule",
            schedule_lines(lesson_run, &table),
        ));
        details.extend(format_section("Metrics", metric_lines(run)));
        if let Some(overwrite) = Overwrite::find(run) {
            details.extend(format_section("Logs", overwrite.format_lines(run)));
        }

        let mut conclusion = adversary_section(run);
        conclusion.push(format!("Verdict: {}", run.verdict().name()));
        if let Some(explanation) =
            Explanation::of(run.decoder(), run.results(), run.history(), Some(&table))
        {
            conclusion.push(wrap_line(&explanation.headline(), 0));
            conclusion.extend(
                explanation
                    .lines()
                    .iter()
                    .map(|line| wrap_line(line, TIME_WIDTH)),
            );
        } else if let Some(text) = run.results().explanation() {
            conclusion.extend(text.lines().map(|line| wrap_line(line, 2)));
        }
        Report {
            details: details.join("\n"),
            conclusion: conclusion.join("\n"),
        }
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}\n\n{}", self.details, self.conclusion)
    }
}

/// Breaks a line at spaces to fit [`LINE_WIDTH`], and indents the continuation lines.
fn wrap_line(line: &str, indentation: usize) -> String {
    let mut lines = vec![String::new()];
    for word in line.split_inclusive(' ') {
        let last_line = lines.last_mut().expect("there is a first line");
        let is_full = last_line.chars().count() + word.trim_end().chars().count() > LINE_WIDTH;
        if is_full && !last_line.trim().is_empty() {
            last_line.truncate(last_line.trim_end().len());
            lines.push(format!("{:indentation$}{word}", ""));
        } else {
            last_line.push_str(word);
        }
    }
    lines.join("\n")
}

fn format_section(title: &str, rows: Vec<String>) -> Option<String> {
    (!rows.is_empty()).then(|| format!("\n{title}\n  {}", rows.join("\n  ")))
}

fn describe_scenario(lesson_run: &LessonRun, step: &str) -> String {
    let parts = [
        lesson_run.nodes.map(|count| match count {
            1 => "1 node".to_owned(),
            _ => format!("{count} nodes"),
        }),
        // Omit rates below 1 op/s. A lesson uses such a rate only to turn off the generated load, which leaves just the
        // scheduled requests.
        lesson_run
            .rate
            .filter(|rate| *rate >= 1.0)
            .map(|rate| format!("{rate} ops/s")),
        lesson_run.latency_ms.map(|ms| format!("{ms} ms latency")),
        lesson_run.seconds.map(|seconds| format!("{seconds} s")),
        (!lesson_run.faults.is_empty())
            .then(|| format!("faults: {}", lesson_run.faults.join(", "))),
        // A *shrunk* run is a failing run that has been minimized.
        lesson_run.shrunk.as_ref().map(|_| "shrunk".to_owned()),
        (lesson_run.network() == Network::Independent)
            .then(|| "messages delivered independently".to_owned()),
    ];
    let parts: Vec<String> = parts.into_iter().flatten().collect();
    format!("step {step}: {}", parts.join(", "))
}

/// Formats the commands of the schedule. If a command sends a request, the response appears on the next line.
fn schedule_lines(lesson_run: &LessonRun, table: &MessageTable) -> Vec<String> {
    lesson_run
        .commands
        .lines()
        .filter_map(|line| serde_json::from_str::<Map<String, Json>>(line).ok())
        .map(|mut command| {
            let mut take_field = |field| command.remove(field).unwrap_or_default();
            let seconds = take_field("at").as_f64().unwrap_or_default();
            let action = take_field("do");
            let node = take_field("node");
            let body = take_field("body");
            let node = node.as_str().unwrap_or_default();
            let event = match action.as_str().unwrap_or_default() {
                "request" => {
                    let response = find_response(table, seconds, node, &body)
                        .unwrap_or_else(|| "no response".to_owned());
                    format!("{node} {body}\n{:15}-> {response}", "")
                }
                action if command.is_empty() => format!("{action} {node}"),
                action => format!("{action} {}", Json::Object(command)),
            };
            format!("{seconds:>6.3} s  {}", event.trim_end())
        })
        .collect()
}

/// Returns the response to the request that the schedule sent to `node` at time `seconds`.
fn find_response(table: &MessageTable, seconds: f64, node: &str, body: &Json) -> Option<String> {
    let sent_us = (seconds * 1e6) as i64;
    let request = table.rows.iter().find(|row| {
        row.sent_us >= sent_us
            // Client IDs start with `c`.
            && table.endpoints[row.src].starts_with('c')
            && table.endpoints[row.dest] == node
            && body["type"] == table.kinds[row.kind]
    })?;
    let response = table.body(&table.rows[request.answer?]);
    let mut response: Map<String, Json> = serde_json::from_str(response).ok()?;
    response.remove("msg_id");
    response.remove("in_reply_to");
    Some(Json::Object(response).to_string())
}

/// Returns a title, the adversary's moves and a blank line. The result is empty if there were no moves.
fn adversary_section(run: &Run) -> Vec<String> {
    let mut lines: Vec<String> = adversary_moves(run.history())
        .iter()
        .map(|entry| wrap_line(&entry.to_string(), TIME_WIDTH))
        .collect();
    if !lines.is_empty() {
        lines.insert(0, "Adversary".to_owned());
        lines.push(String::new());
    }
    lines
}

fn metric_lines(run: &Run) -> Vec<String> {
    metrics::compute(run)
        .into_iter()
        .map(|(name, value)| format!("{name:<24} {}", metrics::format_rounded(value)))
        .collect()
}
