//! Runs tests by starting Maelstrom as a child process.
//!
//! With `--bench maelstrom`, a suite is skipped if Maelstrom lacks its workload or faults. Without `--bench`, such a
//! suite runs on Eddy. Release 0.2.4 has only partitions. Each stored run has the command that started Maelstrom in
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
//! an existing file and contains `.` or `/`.

mod data_dir;
mod estimate;
mod faults;
mod installation;
mod process;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus, Output};
use std::time::Duration;

use anyhow::{Context, Error, Result, anyhow, bail};
use eddy_harness::ending::Ending;
use eddy_harness::host::Interrupted;
use eddy_harness::stderr::eprint_line;
use eddy_harness::store::{
    INTERRUPTED_REASON, MAELSTROM_STORE, MaelstromFailure, RunDirectory, RunState, create_in_store,
    warnings_for_failed_writes,
};

use crate::history::History;
use crate::report::write_maelstrom_report;
use crate::results::{LoadMeter, MachineLoad, RunResult};
use crate::run::housekeeping;
use crate::spec::{SuiteTag, TestConfig, TestSpec, shell_quote};
use crate::stored::{
    Analysis, MAELSTROM_COMMAND_FILE, MAELSTROM_STAMP_FILE, Source, StoredRun, find_runs,
};

pub(super) use data_dir::DataDir;
pub(super) use estimate::{Estimate, format_roughly};
pub(super) use faults::{is_installed_fault, is_released_fault};
pub(super) use installation::{INSTALL_ADVICE, Maelstrom, Origin};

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
    pub fn run(&self, spec: &TestSpec) -> Result<RunResult> {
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

        let mut command = self.test_command(spec, &build.command.program, working_directory)?;
        let mut command_line = to_shell(&command);
        let mut data_dir = None;
        if DataDir::is_needed(&spec.config) {
            data_dir = Some(DataDir::create(working_directory, &mut command)?);
            command_line = DataDir::add_to_command(&command_line);
        }
        let (output, load) = run_and_measure_load(command, spec);

        let mut new_runs = find_runs(&maelstrom_store);
        new_runs.retain(|run| !earlier_runs.contains(run));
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
        let run = transcript.claim_run(new_runs)?;

        // Point the store's symlinks, such as `latest`, to this run.
        print_warnings(&run, run.link_from(eddy_store, spec.workload.name()));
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
        analyze_and_report(&run, spec, &transcript)
    }

    /// Returns the `maelstrom test` command that runs `spec` on `program`.
    fn test_command(
        &self,
        spec: &TestSpec,
        program: &Path,
        working_directory: &Path,
    ) -> Result<Command> {
        let nodes_file = spec.config.nodes_file.as_ref();
        let maelstrom_config = TestConfig {
            bin: None,
            node_args: Vec::new(),
            lww_kv: None,
            nodes_file: nodes_file.map(std::path::absolute).transpose()?,
            ..spec.config.clone()
        };
        let mut command = self.command();
        command
            .arg("test")
            .args(maelstrom_config.to_args())
            .arg("--bin")
            .arg(program)
            .current_dir(working_directory);
        let node_args = &spec.config.node_args;
        if !node_args.is_empty() {
            command
                .arg("--")
                .args(node_args.iter().map(|arg| with_absolute_path(arg)));
        }
        Ok(command)
    }
}

/// Runs Maelstrom, and measures the machine's load while the nodes serve requests.
fn run_and_measure_load(
    command: Command,
    spec: &TestSpec,
) -> (Result<Output>, Option<MachineLoad>) {
    let mut load_meter = LoadMeter::default();
    let cancellation = &spec.session.cancellation;
    let output = process::run_to_completion(command, Duration::MAX, cancellation, |line| {
        if line.contains(NODES_STARTED_LINE) || line.contains(RUN_COMPLETE_LINE) {
            load_meter.mark();
        }
    });
    (output, load_meter.finish())
}

/// What a Maelstrom process has printed, and how it exited.
struct Transcript {
    text: String,
    status: ExitStatus,
}

impl Transcript {
    fn new(output: &Output) -> Transcript {
        let stdout = String::from_utf8_lossy(&output.stdout);
        let stderr = String::from_utf8_lossy(&output.stderr);
        Transcript {
            text: format!("{stdout}{stderr}"),
            status: output.status,
        }
    }

    /// Returns the run that this process has stored.
    ///
    /// There may be several new runs if another Maelstrom ran at the same time. A run that the
    /// transcript mentions is preferred, and only such a run is registered for housekeeping.
    fn claim_run(&self, new_runs: Vec<PathBuf>) -> Result<RunDirectory> {
        let Some(path) = new_runs.into_iter().max_by_key(|run| self.mentions(run)) else {
            return Err(self.error(&self.text));
        };
        let run = RunDirectory::open(&path);
        if self.mentions(run.path()) {
            housekeeping::register_run(run.path());
        }
        Ok(run)
    }

    fn mentions(&self, run: &Path) -> bool {
        run.file_name()
            .is_some_and(|name| self.text.contains(&*name.to_string_lossy()))
    }

    /// Returns the failure that `excerpt`, a part of the transcript, describes.
    fn error(&self, excerpt: &str) -> Error {
        let failure = MaelstromFailure::of_output(excerpt);
        anyhow!("{failure} ({})", self.status)
    }
}

/// Reads Maelstrom's verdict, explains it with Eddy's checkers, and writes the HTML report.
fn analyze_and_report(
    run: &RunDirectory,
    spec: &TestSpec,
    transcript: &Transcript,
) -> Result<RunResult> {
    if let Some(MaelstromFailure::Harness(cause)) = run.maelstrom_failure() {
        bail!("{cause}\nIts log is {}.", run.file("jepsen.log").display());
    }
    let history = if run.has_history() {
        run.history()?
    } else {
        History::default()
    };
    let stored = StoredRun::as_stored(run, &history);
    let settings = match stored.record {
        Some(record) => record.settings(&*spec.workload),
        None => spec.settings.clone(),
    };
    let analysis = Analysis::new(history, Source::Run(run), &spec.workload, &settings);
    let mut result = match stored.result {
        Some(result) if !stored.is_interrupted => result
            .explained_by(&analysis)
            .with_bytes(|| analysis.trace.messages.clone()),
        _ => return Err(transcript.error(output_after_last_log_line(&transcript.text))),
    };
    result.has_failed_to_start = result.ending() == Ending::Aborted && !have_nodes_started(run);
    let problems = write_maelstrom_report(run, &*spec.workload, analysis)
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
pub fn with_installed_launcher(command: String) -> String {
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

/// Returns the part of Maelstrom's output that follows its last `INFO` log line. The earlier output may quote a node's
/// exceptions, which could be mistaken for a failure of Maelstrom itself.
fn output_after_last_log_line(output: &str) -> &str {
    let from_last_log_line = output
        .rfind("\nINFO [")
        .map_or(output, |start| &output[start + 1..]);
    from_last_log_line
        .split_once('\n')
        .map_or(from_last_log_line, |(_, rest)| rest)
}

fn print_warnings(run: &RunDirectory, problems: Vec<String>) {
    for problem in problems {
        eprint_line(format_args!("{}: {problem}", run.path().display()));
    }
}

/// Returns an error message if the test uses a workload or a fault that Maelstrom does not support. For example, the
/// message for the `kill` fault is "Maelstrom has no kill".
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
    Some(format!("Maelstrom has no {}", unsupported.join(", no ")))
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
                unsupported.map(|unsupported| format!("Maelstrom has no {unsupported}"));
            assert_eq!(
                unsupported_feature(&options, is_released_fault),
                unsupported
            );
        }
    }
}
