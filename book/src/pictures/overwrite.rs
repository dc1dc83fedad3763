//! Finds and draws the scenario from Figure 8 of the Raft paper: a log entry is committed and later overwritten. The
//! scenario is detected in the states that the nodes reported during a run.

use eddy_harness::history::{Kind, Operation};
use eddy_harness::simulation::Run;
use serde::Deserialize;

use super::logs::Logs;
use super::state::{Entry, State};

/// A picture that shows the nodes' logs at each stage of an [`Overwrite`].
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct OverwritePicture {
    pub file: String,
    /// The picture's alt text.
    title: String,
}

/// The loss of an acknowledged write. A node commits the log entry for one write, and later replaces it with the entry
/// for another write.
pub(super) struct Overwrite {
    /// The log index of the overwritten entry.
    index: usize,
    /// The four stages, in order. First, a node appends the entry. Second, another node appends a conflicting entry at
    /// the same index. Third, the original entry is committed. Fourth, the conflicting entry replaces the original.
    stages: [Stage; 4],
}

struct Stage {
    /// The time in microseconds since the history began.
    at_us: i64,
    /// A description of the stage, in at most two short lines.
    caption: String,
}

/// A state that `node` reported at time `at_us`.
struct StateReport<'a> {
    at_us: i64,
    node: &'a str,
    state: State,
}

impl OverwritePicture {
    /// Returns the picture as a standalone SVG document. Fails if the run has no overwrite.
    pub(super) fn draw(&self, run: &Run) -> Result<String, String> {
        let overwrite = Overwrite::find(run).ok_or("no committed entry is overwritten")?;
        let moments = overwrite.stages.iter().map(|stage| {
            let seconds = stage.seconds();
            let index = overwrite.index;
            let caption = format!("{seconds:.3} s, from index {index}\n{}", stage.caption);
            (seconds, caption)
        });
        let logs = Logs {
            file: self.file.clone(),
            title: self.title.clone(),
            lanes: run.settings().nodes.clone(),
            moments: moments.collect(),
            from_index: Some(overwrite.index),
        };
        logs.draw(run)
    }
}

impl Overwrite {
    /// Returns an overwrite that occurred in the run, if any. If there are several, picks the lowest log index.
    pub(super) fn find(run: &Run) -> Option<Overwrite> {
        let reports: Vec<StateReport<'_>> = run
            .states()
            .iter()
            .map(|report| {
                Some(StateReport {
                    at_us: report.at_us,
                    node: &report.node,
                    state: serde_json::from_str(&report.state).ok()?,
                })
            })
            .collect::<Option<_>>()?;
        let commit_indexes = reports.iter().filter_map(|report| report.state.committed);
        (1..=commit_indexes.max()?).find_map(|index| Overwrite::find_at_index(index, &reports, run))
    }

    fn find_at_index(index: usize, reports: &[StateReport<'_>], run: &Run) -> Option<Overwrite> {
        let first_report_with = |entry: &Entry| {
            reports
                .iter()
                .find(|report| report.state.entry(index) == Some(entry))
        };
        let commit_position = reports
            .iter()
            .position(|report| report.state.is_committed(index))?;
        let report_of_commit = &reports[commit_position];
        let entry = report_of_commit.state.entry(index)?;
        let (report_of_replacement, conflicting_entry) = reports[commit_position..]
            .iter()
            .filter(|report| report.node == report_of_commit.node)
            .filter_map(|report| Some((report, report.state.entry(index)?)))
            .find(|(_, other)| *other != entry)?;
        let report_of_append = first_report_with(entry)?;
        let report_of_conflict = first_report_with(conflicting_entry)?;
        let completion = run
            .history()
            .completion(triggering_write(run, report_of_append)?)?;
        let is_acknowledged = completion.kind == Kind::Ok
            && completion.time.as_micros() as i64 >= report_of_commit.at_us;
        let is_in_order = report_of_append.at_us < report_of_conflict.at_us
            && report_of_conflict.at_us < report_of_commit.at_us;
        if !is_acknowledged || !is_in_order || triggering_write(run, report_of_conflict).is_none() {
            return None;
        }
        let stage = |report: &StateReport<'_>, action: String| Stage {
            at_us: report.at_us,
            caption: format!("{} {action}", report.node),
        };
        let entry = entry.text();
        let conflicting_entry = conflicting_entry.text();
        Some(Overwrite {
            index,
            stages: [
                stage(report_of_append, format!("appends {entry}")),
                stage(
                    report_of_conflict,
                    format!("appends {conflicting_entry}\nat the same index"),
                ),
                stage(
                    report_of_commit,
                    format!("commits {entry},\nand acknowledges it"),
                ),
                stage(
                    report_of_replacement,
                    format!("replaces {entry}\nwith {conflicting_entry}"),
                ),
            ],
        })
    }

    /// Formats the overwrite as text. Each stage has a caption line, followed by each node's log on a line of its own.
    pub(super) fn format_lines(&self, run: &Run) -> Vec<String> {
        let mut lines = vec![format!(
            "From index {}. `k=v` writes key k and `k?` reads it. `*` marks an entry that the node has committed.",
            self.index
        )];
        for stage in &self.stages {
            let caption = stage.caption.replace('\n', " ");
            lines.push(format!("{:>6.3} s  {caption}.", stage.seconds()));
            for node in &run.settings().nodes {
                let log = State::latest(run, node, stage.at_us)
                    .map_or_else(|problem| problem, |state| self.format_log(&state));
                lines.push(format!("{:12}{node}  {log}", "").trim_end().to_owned());
            }
        }
        lines
    }

    fn format_log(&self, state: &State) -> String {
        let entries: Vec<String> = state
            .entries_from(self.index)
            .map(|(index, entry)| {
                let mark = if state.is_committed(index) { "*" } else { "" };
                let term = entry.term().map(|term| format!(" (term {term})"));
                format!("{}{mark}{}", entry.text(), term.unwrap_or_default())
            })
            .collect();
        format!("{:<22}{}", state.role_and_term(), entries.join(", "))
    }
}

impl Stage {
    fn seconds(&self) -> f64 {
        self.at_us as f64 / 1e6
    }
}

/// Returns the client write that caused the append in `report_of_append`, or `None` if the cause is not a write.
///
/// The reported states do not link entries to client operations, so this function assumes that the cause is the last
/// invocation before the report.
fn triggering_write<'a>(run: &'a Run, report_of_append: &StateReport<'_>) -> Option<&'a Operation> {
    run.history()
        .iter()
        .filter(|operation| operation.is_client() && operation.kind == Kind::Invoke)
        .rfind(|invocation| invocation.time.as_micros() as i64 <= report_of_append.at_us)
        .filter(|invocation| invocation.f == "write")
}
