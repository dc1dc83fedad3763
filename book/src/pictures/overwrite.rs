//! Finds Figure 8 of the Raft paper in the states of a run: a log entry that is committed and later overwritten.

use eddy_bench::history::{Kind, Operation};
use eddy_bench::simulation::Run;
use serde::Deserialize;

use super::logs::Logs;
use super::state::{Entry, State};

/// A picture of the logs at each stage of an [`Overwrite`].
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct OverwritePicture {
    pub file: String,
    /// The picture's alt text.
    title: String,
}

/// An acknowledged write whose log entry is replaced by another write's entry, on the node that committed it.
pub(super) struct Overwrite {
    index: usize,
    /// The four stages: the entry is appended, a conflicting entry is appended at the same index, the first entry is
    /// committed, and the conflicting entry replaces it.
    moments: [Moment; 4],
}

struct Moment {
    /// The time in microseconds since the history began.
    at_us: i64,
    /// What happens, in two short lines.
    caption: String,
}

/// A state, with the node that reported it and the time of the report.
struct Report<'a> {
    at_us: i64,
    node: &'a str,
    state: State,
}

impl OverwritePicture {
    /// Returns the picture as a standalone SVG document. Fails if the run has no overwrite.
    pub fn draw(&self, run: &Run) -> Result<String, String> {
        let overwrite = Overwrite::find(run).ok_or("no committed entry is overwritten")?;
        let moments = overwrite.moments.iter().map(|moment| {
            let (seconds, index) = (moment.seconds(), overwrite.index);
            let caption = format!("{seconds:.3} s, from index {index}\n{}", moment.caption);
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
    /// Returns the run's overwrite with the lowest log index, if there is one.
    pub fn find(run: &Run) -> Option<Overwrite> {
        let states: Vec<Report<'_>> = run
            .states()
            .iter()
            .map(|report| {
                Some(Report {
                    at_us: report.at_us,
                    node: &report.node,
                    state: serde_json::from_str(&report.state).ok()?,
                })
            })
            .collect::<Option<_>>()?;
        let commit_indexes = states.iter().filter_map(|report| report.state.committed);
        (1..=commit_indexes.max()?).find_map(|index| Overwrite::at(index, &states, run))
    }

    fn at(index: usize, states: &[Report<'_>], run: &Run) -> Option<Overwrite> {
        let first_with = |entry: &Entry| {
            states
                .iter()
                .find(|report| report.state.entry(index) == Some(entry))
        };
        let position = states
            .iter()
            .position(|report| report.state.is_committed(index))?;
        let committed = &states[position];
        let entry = committed.state.entry(index)?;
        let (replaced, conflicting) = states[position..]
            .iter()
            .filter(|report| report.node == committed.node)
            .filter_map(|report| Some((report, report.state.entry(index)?)))
            .find(|(_, other)| *other != entry)?;
        let (appended, conflict_appended) = (first_with(entry)?, first_with(conflicting)?);
        let completion = run.history().completion(write_of(run, appended)?)?;
        let is_acknowledged =
            completion.kind == Kind::Ok && completion.time.as_micros() as i64 >= committed.at_us;
        let is_in_order =
            appended.at_us < conflict_appended.at_us && conflict_appended.at_us < committed.at_us;
        if !is_acknowledged || !is_in_order || write_of(run, conflict_appended).is_none() {
            return None;
        }
        let moment = |report: &Report<'_>, action: String| Moment {
            at_us: report.at_us,
            caption: format!("{} {action}", report.node),
        };
        let (entry, conflicting) = (entry.text(), conflicting.text());
        Some(Overwrite {
            index,
            moments: [
                moment(appended, format!("appends {entry}")),
                moment(
                    conflict_appended,
                    format!("appends {conflicting}\nat the same index"),
                ),
                moment(committed, format!("commits {entry},\nand acknowledges it")),
                moment(replaced, format!("replaces {entry}\nwith {conflicting}")),
            ],
        })
    }

    /// Returns each moment as a line of text, followed by a line for the log of each node.
    pub fn lines(&self, run: &Run) -> Vec<String> {
        let mut lines = vec![format!(
            "From index {}. `k=v` writes key k and `k?` reads it. `*` marks an entry that the node has committed.",
            self.index
        )];
        for moment in &self.moments {
            let caption = moment.caption.replace('\n', " ");
            lines.push(format!("{:>6.3} s  {caption}.", moment.seconds()));
            for node in &run.settings().nodes {
                let log = State::of(run, node, moment.at_us)
                    .map_or_else(|problem| problem, |state| self.log_of(&state));
                lines.push(format!("{:12}{node}  {log}", "").trim_end().to_owned());
            }
        }
        lines
    }

    fn log_of(&self, state: &State) -> String {
        let entries: Vec<String> = state
            .entries_from(self.index)
            .map(|(index, entry)| {
                let mark = if state.is_committed(index) { "*" } else { "" };
                let term = entry.term().map(|term| format!(" (term {term})"));
                format!("{}{mark}{}", entry.text(), term.unwrap_or_default())
            })
            .collect();
        format!("{:<22}{}", state.role_in_term(), entries.join(", "))
    }
}

impl Moment {
    fn seconds(&self) -> f64 {
        self.at_us as f64 / 1e6
    }
}

/// Returns the invocation that caused a node to append an entry, or `None` if that invocation is not a write.
///
/// States do not link entries to operations, so this assumes that the most recent invocation is the cause.
fn write_of<'a>(run: &'a Run, appended: &Report<'_>) -> Option<&'a Operation> {
    run.history()
        .iter()
        .filter(|entry| entry.is_client() && entry.kind == Kind::Invoke)
        .rfind(|invocation| invocation.time.as_micros() as i64 <= appended.at_us)
        .filter(|invocation| invocation.f == "write")
}
