//! `eddy traffic`: prints statistics about the messages in a stored run.

use std::path::PathBuf;

use anyhow::Result;
use clap::Args;
use eddy_harness::check::lookup::value_at;
use eddy_harness::check::set_full::connectivity_of;
use eddy_harness::run::store::{
    INTERRUPTED_REASON, MESSAGES_FILE, NET_JOURNAL, RunDirectory, RunState,
};
use eddy_harness::run::warning::WarningKind;
use eddy_inspect::traffic::{PathHints, Traffic};

use super::console::print;
use super::run_argument::{self, DEFAULT_STORE};
use super::usage_error;
use crate::Workbench;
use crate::check::{Timeouts, Verdict};
use crate::history::History;
use crate::results::{Destination, MachineLoad};
use crate::stored::StoredRun;
use crate::views::traffic::Report;
use eddy_harness::analysis::run::read_messages;

const EXAMPLES: &str = "\
Example:
  eddy test 3d --bin ./my-node
  eddy traffic 3d";

#[derive(Args)]
#[command(before_help = EXAMPLES)]
pub(super) struct TrafficOptions {
    /// The directory of an Eddy or Maelstrom run. A workload, or a test such as 3d, selects its latest run
    #[arg(value_name = "RUN", default_value = "store/latest")]
    run: PathBuf,

    /// Print JSON
    #[arg(long)]
    json: bool,
}

pub(super) fn run(options: &TrafficOptions, workbench: &Workbench) -> Result<u8> {
    let path = run_argument::resolve(&options.run, DEFAULT_STORE.as_ref())?;
    let directory = RunDirectory::open(&path);
    let Some(record) = directory.record()? else {
        return Err(usage_error(format_args!(
            "there is no run at {}: expected the directory of a run, such as store/latest; `eddy list` shows the runs",
            path.display()
        )));
    };
    if !directory.has_history() {
        return Err(run_argument::no_history_error(&directory));
    }
    // Maelstrom and earlier releases stored no slowest value, so it has to be found in the results of the reads.
    let needs_results = directory.has_maelstrom_files()
        || directory.results_edn().is_some_and(|results| {
            value_at(&results, "workload stable-latencies").is_some()
                && value_at(&results, "workload connected-latencies").is_none()
        });
    let history = if needs_results {
        directory.history()?
    } else {
        directory.history_without_results()?
    };
    let Some(messages) = read_messages(&path, &history).map_err(usage_error)? else {
        return Err(usage_error(format_args!(
            "{} has no messages: expected Eddy's {MESSAGES_FILE} or Maelstrom's {NET_JOURNAL}",
            path.display()
        )));
    };
    let operation_count = history.pairs().count();
    let workload = workbench.workloads.decoder(&record.workload);
    let StoredRun {
        result,
        tags,
        program,
        ..
    } = if needs_results {
        StoredRun::as_stored(&directory, &history)
    } else {
        StoredRun::read(&directory)
    };
    let slowest_read = result
        .as_ref()
        .and_then(|result| result.evidence.slowest_value.as_ref())
        .filter(|slowest| slowest.destination == Destination::Set && slowest.latency_ms > 0.0);
    let connectivity = connectivity_of(&history, &record.nodes);
    let hints = PathHints {
        connectivity: connectivity.as_ref(),
        slowest_read: slowest_read
            .and_then(|slowest| Some((slowest.value.parse().ok()?, &*slowest.reader))),
    };
    let traffic = Traffic::of(&messages, workload, operation_count, &hints);
    let report = Report {
        record: &record,
        traffic: &traffic,
        program: &program,
        tags: &tags,
        problem: fatal_problem(&directory).or_else(|| timeout_problem(&history)),
        has_late_values: directory
            .warnings()
            .iter()
            .any(|warning| warning.kind == WarningKind::LateValues),
        gap: messages.gap(),
        overload: MachineLoad::read_from_run(&path).filter(|load| load.is_overloaded()),
        is_invalid: result.and_then(|result| result.verdict()) == Some(Verdict::Invalid),
    };
    print(&if options.json {
        format!("{:#}", report.to_json())
    } else {
        report.to_text()
    });
    Ok(0)
}

/// Describes the problem that stopped the nodes early, or returns `None` if there was none. After such a problem, the
/// traffic statistics are not representative.
fn fatal_problem(directory: &RunDirectory) -> Option<String> {
    if let RunState::Aborted(reason) = directory.state()
        && reason != INTERRUPTED_REASON
    {
        let first_line = reason.lines().next().unwrap_or_default();
        return Some(format!(
            "Fix this first, because it aborted the run: {first_line}"
        ));
    }
    // In a Maelstrom run, a warning is fatal too, because Maelstrom stops reading a node's output after a malformed
    // line. Eddy keeps reading, so its warnings are not fatal.
    if !directory.is_maelstrom_run() {
        return None;
    }
    let first_warning = directory.warnings().into_iter().next()?;
    // The field `first` describes the warning's first occurrence.
    Some(format!("Fix this first. {}", first_warning.first))
}

/// Describes the requests that timed out without any fault. A node that hangs retries and delays
/// its messages, so advice on its traffic would be about the symptoms.
fn timeout_problem(history: &History) -> Option<String> {
    let timeouts = Timeouts::find(history)?;
    Some(format!(
        "Fix this first, because it distorts these numbers: {timeouts}. The run's page shows one of them."
    ))
}
