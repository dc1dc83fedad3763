//! Runs Maelstrom so that neither it nor its nodes can outlive this process.

#![expect(clippy::disallowed_methods, reason = "Maelstrom runs in real time")]

use std::fs;
use std::io::{self, BufRead, BufReader};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Output, Stdio};
use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail};
use eddy_harness::cluster::host::{Cancellation, Interrupted, Interrupts, spawn};
use rustix::process::{Pid, Signal, kill_process_group};

/// How often to check for a cancellation while Maelstrom runs.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// How long an interrupted Maelstrom may take to exit before it is killed. A launcher that runs Maelstrom in a container
/// needs this time to pass the signal on.
const EXIT_TIMEOUT: Duration = Duration::from_secs(2);

/// A process group that ends with this value or with this process, whatever signal ends it.
///
/// Its leader is a shell that waits for the end of its stdin, and then kills the group. Only this process has the other
/// end of that pipe.
pub(super) struct ProcessGroup {
    leader: Child,
}

impl ProcessGroup {
    fn start() -> Result<ProcessGroup> {
        let script = format!(
            "trap '' HUP TERM; read -r line; kill -s TERM 0; sleep {}; kill -s KILL 0",
            EXIT_TIMEOUT.as_secs()
        );
        let leader = spawn(
            Command::new("/bin/sh")
                .args(["-c", &script])
                .stdin(Stdio::piped())
                .stdout(Stdio::null())
                .stderr(Stdio::null())
                .process_group(0),
        )
        .context("cannot run /bin/sh")?;
        Ok(ProcessGroup { leader })
    }

    /// Returns the working directories of the group's processes, as far as the system reveals them.
    pub(super) fn working_directories(&self) -> Vec<PathBuf> {
        let group = Pid::from_child(&self.leader);
        let Ok(processes) = fs::read_dir("/proc") else {
            return working_directories_from_lsof(group);
        };
        processes
            .flatten()
            .map(|process| process.path())
            .filter(|process| group_of(process) == Some(group))
            .filter_map(|process| fs::read_link(process.join("cwd")).ok())
            .collect()
    }

    fn signal(&self, signal: Signal) {
        // An error means that the group is empty already.
        let _ = kill_process_group(Pid::from_child(&self.leader), signal);
    }
}

/// Returns the group of the process that has this directory in `/proc`.
fn group_of(process: &Path) -> Option<Pid> {
    let status = fs::read_to_string(process.join("stat")).ok()?;
    // The program's name is followed by its state, its parent and its group.
    let (_, fields) = status.rsplit_once(") ")?;
    let group = fields.split(' ').nth(2)?.parse().ok();
    Pid::from_raw(group.filter(|id| *id > 0)?)
}

/// macOS has no `/proc`, but comes with `lsof`.
fn working_directories_from_lsof(group: Pid) -> Vec<PathBuf> {
    let stdout = Command::new("lsof")
        .args(["-a", "-d", "cwd", "-F", "n", "-g"])
        .arg(group.as_raw_nonzero().to_string())
        .output()
        .map_or_default(|output| output.stdout);
    String::from_utf8_lossy(&stdout)
        .lines()
        .filter_map(|line| line.strip_prefix('n').map(PathBuf::from))
        .collect()
}

impl Drop for ProcessGroup {
    fn drop(&mut self) {
        self.signal(Signal::KILL);
        let _ = self.leader.wait();
    }
}

/// Runs Maelstrom to completion. Maelstrom does not stop its nodes if it is interrupted, so it gets a process group of
/// its own, which the nodes inherit. `on_line` gets each line of its stdout as soon as it appears.
///
/// # Errors
///
/// Returns an error if Maelstrom cannot be started or exceeds `time_limit`, or after a cancellation.
pub(super) fn run_to_completion(
    mut command: Command,
    time_limit: Duration,
    cancellation: &Cancellation,
    mut on_line: impl FnMut(&str, &ProcessGroup),
) -> Result<Output> {
    let _interrupts = Interrupts::watch()?;
    let group = ProcessGroup::start()?;
    let program = command.get_program().display().to_string();
    let child = spawn(
        command
            .stdin(Stdio::null())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .process_group(group.leader.id() as i32),
    )
    .with_context(|| format!("cannot run {program}"))?;
    let (sender, receiver) = mpsc::channel();
    thread::spawn(move || sender.send(Report::Exit(forward_output(child, &sender))));
    let start_time = Instant::now();
    let mut stdout = Vec::new();
    while cancellation.check().is_ok() {
        match receiver.recv_timeout(POLL_INTERVAL) {
            Ok(Report::Line(line)) => {
                on_line(&String::from_utf8_lossy(&line), &group);
                stdout.extend(line);
            }
            Ok(Report::Exit(output)) => {
                cancellation.check()?;
                return Ok(Output { stdout, ..output? });
            }
            Err(RecvTimeoutError::Timeout) => {}
            Err(error) => return Err(error.into()),
        }
        if start_time.elapsed() >= time_limit {
            bail!("{program} did not end within {} s", time_limit.as_secs());
        }
    }
    group.signal(Signal::TERM);
    let deadline = Instant::now() + EXIT_TIMEOUT;
    while let Some(time_left) = deadline.checked_duration_since(Instant::now())
        && let Ok(Report::Line(_)) = receiver.recv_timeout(time_left)
    {}
    Err(Interrupted.into())
}

/// What the thread that waits for Maelstrom reports.
enum Report {
    /// A line of stdout, with its line break.
    Line(Vec<u8>),
    /// The exit status and stderr.
    Exit(io::Result<Output>),
}

/// Sends each line of the child's stdout, and returns the rest of its output.
fn forward_output(mut child: Child, sender: &Sender<Report>) -> io::Result<Output> {
    let mut stdout = BufReader::new(child.stdout.take().expect("stdout is piped"));
    thread::scope(|scope| {
        scope.spawn(move || {
            let mut line = Vec::new();
            while stdout
                .read_until(b'\n', &mut line)
                .is_ok_and(|length| length > 0)
            {
                // The receiver is gone only after an error.
                let _ = sender.send(Report::Line(std::mem::take(&mut line)));
            }
        });
        child.wait_with_output()
    })
}
