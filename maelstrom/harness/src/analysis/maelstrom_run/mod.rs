//! Turns a run that Maelstrom stored into the record of one of Eddy's, so that one analysis serves both harnesses.
//!
//! ```text
//! net-journal/ ──► journal ──► links ──┬─► messages ──► explanations, pages and traffic
//! history.edn, history.txt ──────┘     └─► replay ────► the warnings of the runner and the audits
//! jepsen.log, node-logs/ ─────────────────────────────► a crash, an ignored node and stack traces
//! ```
//!
//! Maelstrom's files are only read. What they do not record is unknown: the times of the nodes' log lines, and all that a
//! node wrote once Maelstrom ignored it. If anything may be missing from the journal, no explanation relies on it.
//!
//! The test's options come from `jepsen.log`. After a node has crashed, Eddy's verdict is `unknown` unless the history
//! proves an anomaly. Maelstrom writes no history if it is interrupted, so a run without results is taken to be still
//! going if its log changed in the last minute.

mod disagreement;
mod first_cause;
mod fressian;
mod journal;
mod links;
mod logs;
mod messages;
mod replay;

use std::path::Path;
use std::time::Duration;

use anyhow::Result;

use crate::analysis::run::RunTrace;
use crate::cluster::trace::{MessageTable, fault_intervals};
use crate::edn::Value;
use crate::history::{History, Kind};
use crate::run::audits::audit_history;
use crate::run::check::lookup::value_at;
use crate::run::store::{NET_JOURNAL, RunDirectory, RunState};
use crate::run::warning::Warning;
use crate::run::workload::{AnyWorkload, DataModel, Settings, Workload, Workloads};

pub use disagreement::Disagreement;
pub(crate) use disagreement::adopt_maelstrom_verdict;
use first_cause::Silences;
use journal::Journal;
use links::Links;
use replay::Replay;

/// Maelstrom waits 10 s between the load and the final reads. The load may end shortly before or after its time limit,
/// so half of that wait separates the two best.
const FINAL_PHASE_DELAY: Duration = Duration::from_secs(5);

/// A Maelstrom run, converted to the form in which Eddy records its own runs.
pub struct MaelstromRun {
    /// The history, in which the final reads are marked.
    pub history: History,
    /// The warnings of Maelstrom's log, followed by those that Eddy would have given.
    pub warnings: Vec<Warning>,
    /// The messages, if the run has a readable journal.
    pub trace: RunTrace,
    /// The same messages as the text of a message log, if none is missing.
    pub message_log: Option<String>,
    /// The files that are damaged or incomplete, each in a line.
    pub problems: Vec<String>,
    pub(crate) silences: Silences,
}

impl MaelstromRun {
    /// Reads the run in `directory`, whose history the caller has read.
    pub fn read(
        directory: &RunDirectory,
        history: History,
        workload: &AnyWorkload,
        settings: &Settings,
    ) -> MaelstromRun {
        let history = with_final_reads_marked(history, &**workload, settings);
        let ignored_nodes = directory.ignored_nodes();
        // Maelstrom still records deliveries to a node that has crashed.
        let has_all_output =
            ignored_nodes.is_empty() && !matches!(directory.state(), RunState::Aborted(_));
        let has_all_operations = directory.operation_count().is_none_or(|count| {
            let completions = history.clients().filter(|entry| entry.kind != Kind::Invoke);
            completions.count() as u64 >= count
        });
        let mut trace = RunTrace::default();
        let mut problems = Vec::new();
        let mut message_log = None;
        let mut audit_warnings = None;
        let journal = directory.file(NET_JOURNAL);
        let conversion = journal
            .is_dir()
            .then(|| Conversion::read(&journal, &history, Some((&**workload, settings))));
        match conversion {
            None if directory.state() == RunState::Finished => problems.push(format!(
                "{NET_JOURNAL} is missing, so Eddy could not check the messages"
            )),
            None => {}
            Some(Err(error)) => problems.push(format!("{error:#}")),
            Some(Ok(conversion)) => {
                problems.extend(conversion.table.gap());
                if !conversion.table.is_truncated() {
                    message_log = Some(conversion.log);
                }
                if message_log.is_some() && has_all_operations {
                    let replay = Replay {
                        workload,
                        settings,
                        history: &history,
                        timeline: &conversion.journal.timeline(),
                        links: &conversion.links,
                        origin_ns: conversion.origin_ns,
                    };
                    audit_warnings = Some(replay.warnings(has_all_output));
                }
                trace.messages = Some(conversion.table);
            }
        }
        let warnings = [
            Vec::from_iter(ignored_nodes.iter().map(|node| node.warning.clone())),
            directory.stack_trace_warnings(&settings.nodes),
            audit_warnings.unwrap_or_else(|| audit_history(&**workload, &history, settings)),
        ];
        MaelstromRun {
            history,
            warnings: warnings.concat(),
            silences: Silences {
                ignored_nodes,
                has_all_traffic: has_all_output && message_log.is_some(),
            },
            trace,
            message_log,
            problems,
        }
    }
}

/// Reads the messages of a run from its journal, the directory `journal`. Times count from the start of the history, and
/// each request is linked to its operation, if that is certain. Links need the options in the run's `jepsen.log`.
///
/// # Errors
///
/// Returns an error that names the file if one cannot be read or is damaged.
pub fn read_messages(journal: &Path, history: &History) -> Result<MessageTable> {
    let record = run_of(journal).record()?.unwrap_or_default();
    let workload = Workloads::default().find(&record.workload).ok();
    let settings = workload
        .as_deref()
        .map(|workload| record.settings(workload));
    let options = workload.as_deref().zip(settings.as_ref());
    Ok(Conversion::read(journal, history, options)?.table)
}

fn run_of(journal: &Path) -> RunDirectory {
    RunDirectory::open(journal.parent().unwrap_or(journal))
}

/// A journal, and the same messages in Eddy's forms.
struct Conversion {
    journal: Journal,
    links: Links,
    origin_ns: i128,
    log: String,
    table: MessageTable,
}

impl Conversion {
    fn read(
        path: &Path,
        history: &History,
        options: Option<(&dyn Workload, &Settings)>,
    ) -> Result<Conversion> {
        let journal = Journal::read(path)?;
        let gap = journal.gap(counted_events(&run_of(path)));
        let links = options.map_or_else(Links::default, |(workload, settings)| {
            Links::find(&journal, history, workload, settings)
        });
        let timeline = journal.timeline();
        let first_event_ns = timeline.first().map_or(0, |event| event.at_ns);
        let origin_ns = links.origin_ns.unwrap_or(first_event_ns);
        let can_infer_drops = gap.is_none() && links.origin_ns.is_some();
        let mut partitions = fault_intervals(history);
        partitions.retain(|fault| can_infer_drops && !fault.blocked.is_empty());
        let log = messages::message_log(&timeline, &links, origin_ns, &partitions);
        let table = MessageTable::read(log.as_bytes())?.with_gap(gap);
        Ok(Conversion {
            journal,
            links,
            origin_ns,
            log,
            table,
        })
    }
}

/// Returns the number of sends and receipts according to Maelstrom's results.
fn counted_events(directory: &RunDirectory) -> Option<u64> {
    let results = directory.results_edn()?;
    let count = |path| u64::try_from(value_at(&results, path)?.as_int()?).ok();
    count("net all send-count")?.checked_add(count("net all recv-count")?)
}

/// Marks the final reads of a set, as Eddy does. Maelstrom's g-set leaves them unmarked.
fn with_final_reads_marked(
    history: History,
    workload: &dyn Workload,
    settings: &Settings,
) -> History {
    if workload.data_model() != Some(DataModel::Set)
        || settings.nodes.is_empty()
        || history.clients().any(|entry| entry.is_final())
    {
        return history;
    }
    let mut marked = History::default();
    for entry in history.iter() {
        let invoked_at = history.invocation(entry).unwrap_or(entry).time;
        let mut entry = entry.clone();
        if entry.is_client() && invoked_at >= settings.time_limit + FINAL_PHASE_DELAY {
            entry.extra.push(("final?".into(), Value::Bool(true)));
        }
        marked.push_numbered(entry);
    }
    marked
}
