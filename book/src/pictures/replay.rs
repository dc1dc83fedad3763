//! Replays a run of a lesson, and reports it as text for the terminal.

use std::path::Path;

use eddy_bench::simulation::Run;
use eddy_bench::story::Story;
use eddy_bench::trace::MessageTable;
use serde_json::{Map, Value as Json};

use super::figures;
use super::spec::{LessonRun, Spec};

/// Lists the runs of the lesson in `folder`, one per line.
///
/// # Errors
///
/// The folder has no valid `lesson.toml`.
pub fn list_runs(folder: &Path) -> Result<String, String> {
    let lines: Vec<String> = Spec::read(folder)?
        .runs
        .iter()
        .map(|run| format!("RUN={:<20} {}", run.name(), scenario(run, &run.step)))
        .collect();
    Ok(lines.join("\n"))
}

/// Simulates the run called `name` of the lesson in `folder`, and returns its report. `step` replaces the run's own step.
///
/// # Errors
///
/// The folder has no valid `lesson.toml`, or the lesson has no such run or step.
pub fn replay(folder: &Path, name: &str, step: Option<&str>) -> Result<String, String> {
    let spec = Spec::read(folder)?;
    let challenge = folder.file_name().unwrap_or_default().to_string_lossy();
    let Some(lesson_run) = spec.runs.iter().find(|run| run.name() == name) else {
        let names: Vec<&str> = spec.runs.iter().map(LessonRun::name).collect();
        return Err(format!(
            "{challenge} has no run {name:?}; it has {}",
            names.join(", ")
        ));
    };
    let step = step.unwrap_or(&lesson_run.step);
    let run = lesson_run.simulate(&challenge, step)?;
    let table = run.message_table();

    let mut lines = vec![format!("{challenge}, {}", scenario(lesson_run, step))];
    lines.extend(section("Schedule", timeline(lesson_run, &table)));
    lines.extend(section("Metrics", metrics(&run)));
    lines.push(format!("\nVerdict: {}", run.verdict().name()));
    match Story::of(run.results(), run.history(), Some(&table)) {
        Some(story) => lines.push(story.headline()),
        None => lines.extend(run.results().explanation()),
    }
    Ok(lines.join("\n"))
}

fn section(title: &str, rows: Vec<String>) -> Option<String> {
    (!rows.is_empty()).then(|| format!("\n{title}\n  {}", rows.join("\n  ")))
}

fn scenario(run: &LessonRun, step: &str) -> String {
    let parts = [
        run.nodes.map(|count| match count {
            1 => "1 node".to_owned(),
            _ => format!("{count} nodes"),
        }),
        // A lesson sets a tiny rate to send only the requests of its schedule.
        run.rate
            .filter(|rate| *rate >= 1.0)
            .map(|rate| format!("{rate} ops/s")),
        run.latency_ms.map(|ms| format!("{ms} ms latency")),
        run.seconds.map(|seconds| format!("{seconds} s")),
        (!run.faults.is_empty()).then(|| format!("faults: {}", run.faults.join(", "))),
    ];
    let parts: Vec<String> = parts.into_iter().flatten().collect();
    format!("step {step}: {}", parts.join(", "))
}

/// Returns the commands of the schedule, with each request followed by its response.
fn timeline(run: &LessonRun, table: &MessageTable) -> Vec<String> {
    run.commands
        .lines()
        .filter_map(|line| serde_json::from_str::<Map<String, Json>>(line).ok())
        .map(|mut command| {
            let mut take = |field| command.remove(field).unwrap_or_default();
            let seconds = take("at").as_f64().unwrap_or_default();
            let (action, node, body) = (take("do"), take("node"), take("body"));
            let node = node.as_str().unwrap_or_default();
            let event = match action.as_str().unwrap_or_default() {
                "request" => {
                    let response = response(table, seconds, node, &body);
                    let response = response.as_deref().unwrap_or("no response");
                    format!("{node} {body}\n{:15}-> {response}", "")
                }
                action if command.is_empty() => format!("{action} {node}"),
                action => format!("{action} {}", Json::Object(command)),
            };
            format!("{seconds:>6.3} s  {}", event.trim_end())
        })
        .collect()
}

/// Returns the response to the request that the schedule sent to `node` at this time.
fn response(table: &MessageTable, seconds: f64, node: &str, body: &Json) -> Option<String> {
    let sent_us = (seconds * 1e6) as i64;
    let request = table.rows.iter().find(|row| {
        row.sent_us >= sent_us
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

fn metrics(run: &Run) -> Vec<String> {
    figures::of(run)
        .into_iter()
        .map(|(name, value)| format!("{name:<24} {}", figures::rounded(value)))
        .collect()
}
