//! Runs tests by starting Maelstrom as a child process.
//!
//! With `--bench maelstrom`, a suite is skipped if Maelstrom lacks its workload or faults. Without `--bench`, such a
//! suite runs on Eddy. Releases 0.2.3 and 0.2.4 have only partitions. Each stored run has the command that started Maelstrom in
//! `command.txt`, and the version of the program in `program-stamp.txt`.
//!
//! The verdict and the metrics are Maelstrom's. Eddy checks the history again, to explain a failure and to find
//! anomalies that Maelstrom misses. It adds its report, `index.html`. Maelstrom's own timeline and diagram are kept as
//! `maelstrom-timeline.html` and `maelstrom-messages.svg`.
//!
//! If a node does not start or does not answer `init`, the remaining suites of that program are skipped. A failure of
//! Maelstrom itself is reported as such, and says nothing about the node. Maelstrom and its nodes end when Eddy does,
//! even if the terminal is closed or Eddy is killed. A run that you interrupt with Ctrl-C is listed as aborted, and
//! `eddy compare` ignores it.
//!
//! Maelstrom starts the node in the system's temporary directory. Eddy therefore makes an argument absolute if it names
//! an existing file and contains `.` or `/`. If a wrapper script starts Maelstrom in another directory, Eddy copies
//! the run from there into its own store.

mod data_dir;
mod estimate;
mod faults;
mod installation;
mod launcher;
mod process;
mod transcript;
mod version;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, Error, Result, bail};
use eddy_harness::analysis::ending::Conclusion;
use eddy_harness::analysis::run::Source;
use eddy_harness::cluster::host::Interrupted;
use eddy_harness::run::store::{
    INTERRUPTED_REASON, MAELSTROM_STORE, MaelstromFailure, RunDirectory, RunState, create_in_store,
    warnings_for_failed_writes,
};
use eddy_harness::tools::stderr::eprint_line;

use crate::check::AbortCause;
use crate::history::History;
use crate::report::write_maelstrom_report;
use crate::results::{LoadMeter, RunResult};
use crate::run::with_messages_if_assessed;
use crate::simulation::Run;
use crate::spec::{SuiteTag, TestConfig, TestSpec, shell_quote};
use crate::stored::{MAELSTROM_COMMAND_FILE, MAELSTROM_STAMP_FILE, StoredRun, find_runs};

pub(crate) use data_dir::DataDir;
pub(super) use estimate::{Estimate, format_roughly, total_s};
pub(super) use faults::{is_installed_fault, is_released_fault};
pub(super) use installation::{Maelstrom, Origin};
pub(super) use launcher::INSTALL_ADVICE;
pub(super) use version::newer_version_needed;

use transcript::{TEST_STARTED_LINE, Transcript};

/// Jepsen logs this line once every node has answered `init`.
const NODES_STARTED_LINE: &str = "Relative time begins now";

/// Jepsen logs this line after the last operation, and before it starts the checkers.
const RUN_COMPLETE_LINE: &str = "Run complete, writing";

/// The workloads that Maelstrom supports.
const WORKLOADS: [&str; 10] = [
    "broadcast",
    "echo",
    "g-counter",
    "g-set",
    "kafka",
    "lin-kv",
    "pn-counter",
    "txn-list-append",
    "txn-rw-register",
    "unique-ids",
];

impl Maelstrom {
    /// Runs a test and writes its HTML report. The run becomes the latest run in the *store*, the directory in which
    /// Eddy saves all runs.
    ///
    /// # Errors
    ///
    /// Returns an error if Maelstrom itself fails or the run is canceled. If a node crashes, the function still
    /// returns `Ok`, and the result describes the crash.
    pub(super) fn run(&self, spec: &TestSpec) -> Result<RunResult> {
        let build = &spec.program()?.build;
        build.check_unchanged()?;
        let eddy_store = Path::new("store");
        let maelstrom_store = eddy_store.join(MAELSTROM_STORE);
        // Maelstrom always writes to `./store`. To make that the same directory as `maelstrom_store` (which ends in
        // `store`), run Maelstrom in the parent of `maelstrom_store`.
        let working_directory = maelstrom_store.parent().unwrap_or(eddy_store);
        create_in_store(eddy_store, working_directory)
            .with_context(|| format!("cannot create {}", working_directory.display()))?;
        let earlier_runs = find_runs(&maelstrom_store);

        let new_runs = || {
            let mut runs = find_runs(&maelstrom_store);
            runs.retain(|run| !earlier_runs.contains(run));
            runs
        };

        let command_line = self.command_line(spec)?;
        let mut command = self.test_command(spec)?;
        command.current_dir(working_directory);
        let data_dir = DataDir::is_needed(&spec.config)
            .then(|| DataDir::create(working_directory, &mut command))
            .transpose()?;
        // A wrapper script usually changes to its own directory, if to any.
        let mut other_directories = Vec::from_iter(self.launcher.parent().map(Path::to_owned));
        let mut load_meter = LoadMeter::default();
        let cancellation = &spec.session.cancellation;
        let output =
            process::run_to_completion(command, Duration::MAX, cancellation, |line, group| {
                if line.contains(TEST_STARTED_LINE) && new_runs().is_empty() {
                    other_directories.extend(group.working_directories());
                }
                if line.contains(NODES_STARTED_LINE) || line.contains(RUN_COMPLETE_LINE) {
                    load_meter.mark();
                }
            });
        let load = load_meter.finish();

        let mut new_runs = new_runs();
        // Check the build again, because Eddy cannot know when Maelstrom started the nodes.
        let output = match build.check_unchanged() {
            Ok(()) => output,
            Err(error) => Err(Error::from(error)),
        };
        let transcript = match output {
            Ok(output) => Transcript::new(&output),
            Err(error) => {
                if error.is::<Interrupted>() {
                    mark_as_interrupted(new_runs);
                }
                return Err(error);
            }
        };
        if !new_runs.iter().any(|run| transcript.mentions(run)) {
            new_runs.extend(transcript.fetch_run(&other_directories, &maelstrom_store)?);
        }
        let run = transcript
            .claim_run(new_runs)
            .ok_or_else(|| transcript.missing_run_error(self.wrapper()))?;

        if let Some(load) = load {
            load.store(run.path());
        }
        let writes = [
            data_dir.map_or(Ok(()), |directory| directory.store(&run)),
            SuiteTag::store(&spec.suite_tags, &run),
            fs::write(run.file(MAELSTROM_COMMAND_FILE), command_line + "\n")
                .context(MAELSTROM_COMMAND_FILE),
            fs::write(run.file(MAELSTROM_STAMP_FILE), &build.stamp).context(MAELSTROM_STAMP_FILE),
        ];
        print_warnings(&run, warnings_for_failed_writes(writes));
        let mut result = analyze_and_report(&run, spec, &transcript);
        // Maelstrom stores every run, but the further run with partitions is kept only if it does not pass.
        if let Ok(result) = &mut result
            && spec.looks_only_for_bugs
            && result.conclusion() == Conclusion::Passed
            && fs::remove_dir_all(run.path()).is_ok()
        {
            result.origin.directory = None;
            if let Some(newest) = earlier_runs.first() {
                let workload = newest
                    .parent()
                    .and_then(Path::file_name)
                    .unwrap_or_default();
                RunDirectory::open(newest).link_from(&maelstrom_store, &workload.to_string_lossy());
            }
        } else {
            // Point the store's symlinks, such as `latest`, to this run.
            print_warnings(&run, run.link_from(eddy_store, spec.workload.name()));
        }
        result
    }

    /// Returns the `maelstrom test` command that runs `spec`, as a line for a shell.
    ///
    /// # Errors
    ///
    /// Returns an error if the program cannot be run.
    pub(super) fn command_line(&self, spec: &TestSpec) -> Result<String> {
        let line = to_shell(&self.test_command(spec)?);
        Ok(if DataDir::is_needed(&spec.config) {
            DataDir::add_to_command(&line)
        } else {
            DataDir::remove_inherited_from_command(line)
        })
    }

    fn test_command(&self, spec: &TestSpec) -> Result<Command> {
        let nodes_file = spec.config.nodes_file.as_ref();
        let maelstrom_config = TestConfig {
            // Maelstrom 0.2.3 rejects its own default workload.
            workload: Some(spec.config.workload().to_owned()),
            bin: None,
            node_args: Vec::new(),
            lww_kv: None,
            // Maelstrom has no `--nemesis none`, which is its default.
            nemesis: Some(spec.config.faults()).filter(|faults| !faults.is_empty()),
            nodes_file: nodes_file.map(std::path::absolute).transpose()?,
            ..spec.config.clone()
        };
        let mut command = self.command();
        command
            .arg("test")
            .args(maelstrom_config.to_args())
            .arg("--bin")
            .arg(&spec.program()?.build.command.program);
        let node_args = &spec.config.node_args;
        if !node_args.is_empty() {
            command
                .arg("--")
                .args(node_args.iter().map(|arg| with_absolute_path(arg)));
        }
        Ok(command)
    }
}

/// Reads Maelstrom's verdict, explains it with Eddy's checkers, and writes the HTML report.
fn analyze_and_report(
    run: &RunDirectory,
    spec: &TestSpec,
    transcript: &Transcript,
) -> Result<RunResult> {
    let log_hint = format!("Its log is {}.", run.file("jepsen.log").display());
    let history = match (
        run.has_history().then(|| run.history()),
        run.maelstrom_failure(),
    ) {
        (Some(Ok(history)), _) => history,
        (_, Some(MaelstromFailure::Harness(cause))) => bail!("{cause}\n{log_hint}"),
        (Some(Err(error)), _) => return Err(error),
        (None, _) => History::default(),
    };
    let stored = StoredRun::as_stored(run, &history);
    let result = match stored.result {
        Some(result) if !stored.is_interrupted => result,
        _ => return Err(transcript.unfinished_run_error()),
    };
    let settings = match &stored.record {
        Some(record) => record.settings(&*spec.workload),
        None => spec.settings.clone(),
    };
    let checked = Run::read(
        history,
        Source::Run(run),
        stored.record,
        &spec.workload,
        &settings,
    );
    let mut result = result.with_check_by_eddy(&checked);
    if result.is_harness_error() {
        let text = format!("{}\n{log_hint}", result.explanation().unwrap_or_default());
        let mut error = RunResult::of_error(AbortCause::Harness, &Error::msg(text));
        (error.origin, error.warnings, error.evidence) =
            (result.origin, result.warnings, result.evidence);
        return Ok(error);
    }
    result = with_messages_if_assessed(result, spec, &checked);
    result.origin.has_failed_to_start = result.abort_cause().is_some() && !have_nodes_started(run);
    let problems = write_maelstrom_report(run, checked)
        .unwrap_or_else(|error| vec![format!("the report is missing: {error:#}")]);
    print_warnings(run, problems);
    Ok(result)
}

/// Marks the run that an interrupted Maelstrom has left behind, which would otherwise seem to be still running. If
/// another Maelstrom is running too, it is unknown which run that is, and none is marked.
fn mark_as_interrupted(new_runs: Vec<PathBuf>) {
    let unfinished_runs: Vec<RunDirectory> = new_runs
        .iter()
        .map(|path| RunDirectory::open(path))
        .filter(|run| run.state() != RunState::Finished)
        .collect();
    if let [run] = &unfinished_runs[..] {
        print_warnings(
            run,
            warnings_for_failed_writes([run.write_failure(INTERRUPTED_REASON)]),
        );
    }
}

/// Makes a node's argument absolute if it is the relative path of an existing file, because Maelstrom starts nodes in
/// another directory. A plain word such as `simple` is never taken for a path.
fn with_absolute_path(argument: &str) -> PathBuf {
    let is_path = argument.contains(['.', '/']) && Path::new(argument).exists();
    if is_path && let Ok(path) = std::path::absolute(argument) {
        path
    } else {
        argument.into()
    }
}

/// Replaces a bare `maelstrom` at the start of a shell command with the installed launcher, which may not be on the
/// `PATH`. Any other command is returned as it is.
pub(crate) fn with_installed_launcher(command: String) -> String {
    if let Some(arguments) = command.strip_prefix("maelstrom ")
        && let Ok(Some(maelstrom)) = Maelstrom::find()
    {
        format!("{} {arguments}", to_shell(&maelstrom.command()))
    } else {
        command
    }
}

/// Returns a command as a line that a shell can run.
fn to_shell(command: &Command) -> String {
    let words: Vec<String> = [command.get_program()]
        .into_iter()
        .chain(command.get_args())
        .map(|word| shell_quote(&word.to_string_lossy()))
        .collect();
    words.join(" ")
}

fn have_nodes_started(run: &RunDirectory) -> bool {
    fs::read(run.file("jepsen.log"))
        .is_ok_and(|log| memchr::memmem::find(&log, NODES_STARTED_LINE.as_bytes()).is_some())
}

fn print_warnings(run: &RunDirectory, problems: Vec<String>) {
    for problem in problems {
        eprint_line(format_args!("{}: {problem}", run.path().display()));
    }
}

/// Returns an error message if the test uses a workload or a fault that Maelstrom does not support. For example, the
/// message for the `kill` fault is "this Maelstrom has no kill".
pub(super) fn unsupported_feature(
    options: &TestConfig,
    has_fault: fn(&str) -> bool,
) -> Option<String> {
    let mut unsupported = Vec::new();
    if !WORKLOADS.contains(&options.workload()) {
        unsupported.push(options.workload().to_owned());
    }
    unsupported.extend(options.faults().into_iter().filter(|name| !has_fault(name)));
    if unsupported.is_empty() {
        return None;
    }
    Some(format!(
        "this Maelstrom has no {}",
        unsupported.join(", no ")
    ))
}

/// Returns an error message if the test uses an option that only Eddy supports. Only the first such option is reported.
pub(super) fn unsupported_option(options: &TestConfig) -> Option<String> {
    let eddy_only_options = [
        ("--crashes", options.crashes.is_some()),
        ("--swarm", options.swarm),
        ("--seed", options.seed.is_some()),
        ("--label", options.label.is_some()),
        ("--schedule", options.schedule.is_some()),
        ("--init-timeout", options.init_timeout.is_some()),
        ("--timer-scale", options.timer_scale.is_some()),
        ("--lww-kv", options.lww_kv.as_deref() == Some("merging")),
        ("--deny-warnings", options.deny_warnings),
    ];
    let (name, _) = eddy_only_options.iter().find(|(_, is_set)| *is_set)?;
    Some(format!("Maelstrom has no {name}"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Workbench;

    #[test]
    fn unsupported_workloads_and_faults_are_reported() {
        for (options, unsupported) in [
            ("-w lin-kv --nemesis partition", None),
            ("-w lin-kv --nemesis kill,partition", Some("kill")),
            (
                "-w leader-election --nemesis pause",
                Some("leader-election, no pause"),
            ),
        ] {
            let words = Vec::from_iter(options.split(' ').map(str::to_owned));
            let options = TestConfig::from_suite_options(&words, &Workbench::new()).unwrap();
            let unsupported =
                unsupported.map(|unsupported| format!("this Maelstrom has no {unsupported}"));
            assert_eq!(
                unsupported_feature(&options, is_released_fault),
                unsupported
            );
        }
    }
}
