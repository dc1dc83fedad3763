//! Resolves the input of `eddy analyze`, which is either a stored run or a history file.

use eddy_harness::run::store::{INTERRUPTED_REASON, RunDirectory, RunRecord, RunState};
use std::path::{Path, PathBuf};

use super::AnalyzeOptions;
use crate::Workbench;
use crate::cli::console::missing_store_message;
use crate::cli::run_argument;
use crate::history::{self, History};
use crate::scheduler::{DataDir, with_installed_launcher};
use crate::stored::{find_runs, read_record};
use crate::workload::{AnyWorkload, Settings};
use eddy_harness::analysis::run::Source;

/// The files in a run directory that users may mistake for a history file. `eddy analyze` cannot read any of them.
/// `history.txt` does hold the history, but only in a human-readable format.
const NON_HISTORY_FILES: [&str; 5] = [
    "history.txt",
    "results.edn",
    "results.json",
    "test.json",
    "eddy.log",
];

/// The history to check, and the workload and settings that the checker needs.
pub(super) struct Input {
    pub path: PathBuf,
    /// The stored run, or `None` if `path` is a history file.
    pub run: Option<RunDirectory>,
    /// The run that the history belongs to: `run`, or the run in whose directory the history file is.
    pub source_run: Option<RunDirectory>,
    /// The run's *record*: the parameters in its `test.json`, if that file exists.
    pub record: Option<RunRecord>,
    pub workload: AnyWorkload,
    pub settings: Settings,
}

impl Input {
    /// Finds the history that `options` selects, and determines its workload. `workbench` lists the available
    /// workloads.
    pub(super) fn find(options: &AnalyzeOptions, workbench: &Workbench) -> Result<Input, String> {
        let path = resolve_path(options)?;
        let run = path.is_dir().then(|| RunDirectory::open(&path));
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        if run.is_none() && NON_HISTORY_FILES.contains(&&*name) {
            return Err(format!(
                "{} is not a history that can be read back: pass the run's directory, {}, or its \
                 history.edn",
                path.display(),
                directory_of(&path).display()
            ));
        }
        // A history file may be inside a run directory. In that case, use that run's record too.
        let source_run = if run.is_some() {
            Some(RunDirectory::open(&path))
        } else if name.starts_with("history.") {
            Some(RunDirectory::open(directory_of(&path)))
        } else {
            None
        };
        let mut record = match &source_run {
            Some(run) => read_record(run).map_err(|error| format!("{error:#}"))?,
            None => None,
        };
        if let Some(record) = &mut record {
            record.command = record.command.take().map(with_installed_launcher);
            if source_run
                .as_ref()
                .is_some_and(RunDirectory::has_maelstrom_files)
            {
                record.command = record
                    .command
                    .take()
                    .map(DataDir::remove_inherited_from_command);
            }
        }
        if let Some(run) = &run
            && !run.has_history()
            && !(run.has_maelstrom_files() && run.operation_count().is_some())
        {
            return Err(run_argument::no_history_error(run).to_string());
        }
        let workload = resolve_workload(options, &path, record.as_ref(), workbench)?;
        let mut settings = match &record {
            Some(record) => record.settings(&*workload),
            None => Settings::with_unknown_nodes(&*workload),
        };
        if options.availability.is_some() {
            settings.availability = options.availability;
        }
        for (name, value) in &options.workload_options {
            settings.options.set(name.as_str(), value);
        }
        Ok(Input {
            run,
            source_run,
            path,
            record,
            workload,
            settings,
        })
    }

    /// Reads the history. It is empty if a Maelstrom run has only its results.
    pub(super) fn history(&self) -> anyhow::Result<History> {
        match self.source() {
            Source::Run(run) if !run.has_history() => Ok(History::default()),
            Source::Run(run) => run.history(),
            // Maelstrom's `history.edn` may need the files beside it.
            Source::FileIn(run)
                if run.has_maelstrom_files() && self.path.ends_with("history.edn") =>
            {
                run.history()
            }
            Source::FileIn(_) | Source::File => history::read_file(&self.path),
        }
    }

    /// Returns where the history comes from.
    pub(super) fn source(&self) -> Source<'_> {
        match (&self.run, &self.source_run) {
            (Some(run), _) => Source::Run(run),
            (None, Some(run)) => Source::FileIn(run),
            (None, None) => Source::File,
        }
    }

    /// Returns a one-line description of the input.
    pub(super) fn description(&self) -> String {
        let display_path = self.path.display();
        match &self.record {
            Some(record) => format!(
                "{display_path}, started {}: {}",
                record.started, record.description
            ),
            None => format!("{}: the history {display_path}", self.workload.name()),
        }
    }
}

/// Returns the path of the run or history file that the options select.
fn resolve_path(options: &AnalyzeOptions) -> Result<PathBuf, String> {
    let store = options.store.as_path();
    let resolve = |path| run_argument::resolve(path, store).map_err(|error| error.to_string());
    let path = match &options.path {
        Some(path) if path.ends_with("history.jsonl") => path.clone(),
        Some(path) => resolve(path)?,
        None => {
            // The value of `--test` is either a run's index in the store or a run's path.
            let selector = options.test.as_deref().unwrap_or("-1");
            match selector.parse() {
                Ok(index) => run_at_index(store, index)?,
                Err(_) => resolve(Path::new(selector))?,
            }
        }
    };
    // Eddy writes no `history.jsonl` for a large run, but scripts may still pass that path. Use `history.edn` instead.
    let edn = path.with_file_name("history.edn");
    if path.ends_with("history.jsonl") && !path.exists() && edn.is_file() {
        return Ok(edn);
    }
    if !path.exists() {
        return Err(format!(
            "there is no file or directory {}: expected the directory of a run, such as store/latest, or a \
             history; `eddy list` shows the runs",
            path.display()
        ));
    }
    Ok(path)
}

/// Returns the path of a run in the *store*, the directory of saved runs. Index 0 is the oldest
/// run, and -1 is the newest.
fn run_at_index(store: &Path, index: i64) -> Result<PathBuf, String> {
    if !store.is_dir() {
        return Err(missing_store_message(store));
    }
    // `find_runs` lists the newest run first.
    let runs = find_runs(store);
    let selected_run = match usize::try_from(index) {
        Ok(position) => runs.iter().rev().nth(position),
        Err(_) => runs.get(index.unsigned_abs() as usize - 1),
    };
    selected_run.cloned().ok_or_else(|| {
        format!(
            "there is no run {index}: {} has {}",
            store.display(),
            runs.len()
        )
    })
}

/// Infers the workload from a path such as `store/WORKLOAD/TIME`.
fn infer_workload_from_path(path: &Path, workbench: &Workbench) -> Option<AnyWorkload> {
    let path = path.canonicalize().ok()?;
    let mut names = path.ancestors().take(3).filter_map(Path::file_name);
    names.find_map(|name| workbench.workloads.find(name.to_str()?).ok())
}

/// Returns the workload. This function looks for the workload's name first in the options, then in the run's record,
/// and finally among the directory names in `path`. Returns an error if the options contradict the record.
fn resolve_workload(
    options: &AnalyzeOptions,
    path: &Path,
    record: Option<&RunRecord>,
    workbench: &Workbench,
) -> Result<AnyWorkload, String> {
    let display_path = path.display();
    let requested_name = options.workload.as_ref();
    let recorded_name = record.map(|record| &record.workload);
    if let (Some(requested_name), Some(recorded_name)) = (requested_name, recorded_name)
        && requested_name != recorded_name
    {
        return Err(format!(
            "{display_path} is a run of {recorded_name}, not of {requested_name}: omit -w {requested_name}"
        ));
    }
    if let Some(name) = requested_name.or(recorded_name) {
        return workbench.workloads.find(name);
    }
    // Both Eddy and Maelstrom save a run under its workload's name, as in `store/echo/20261125T183000.000Z`.
    infer_workload_from_path(path, workbench).ok_or_else(|| {
        let names: Vec<&str> = workbench.workloads.iter().map(|workload| workload.name()).collect();
        format!(
            "{display_path} has no test.json, so its workload is unknown: name it with -w, one of {}",
            names.join(", ")
        )
    })
}

/// Returns a warning if the run did not finish.
pub(super) fn unfinished_run_warning(run: &RunDirectory) -> Option<String> {
    match run.state() {
        RunState::Finished => None,
        RunState::Running => {
            Some("the run is still in progress, so its history is incomplete".to_owned())
        }
        RunState::Aborted(reason) if reason == INTERRUPTED_REASON => {
            Some("the run was interrupted before Maelstrom had checked it".to_owned())
        }
        // The analysis begins with the reason.
        RunState::Aborted(_) => run.has_maelstrom_files().then(|| {
            "the run aborted, so Maelstrom gave no verdict, and this one is Eddy's".to_owned()
        }),
        RunState::Died => Some(
            "the test harness exited without writing results, so the history may be \
             incomplete"
                .to_owned(),
        ),
    }
}

fn directory_of(file: &Path) -> &Path {
    match file.parent() {
        Some(directory) if directory != Path::new("") => directory,
        _ => Path::new("."),
    }
}
