//! Runs Maelstrom so that neither it nor its nodes can outlive this process.

use std::os::unix::process::CommandExt;
use std::process::{Child, Command, Output, Stdio};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread;
use std::time::Duration;

use anyhow::{Context, Result, bail};
use eddy_harness::host::{Cancellation, Interrupts, spawn};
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
struct ProcessGroup {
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

    fn signal(&self, signal: Signal) {
        // An error means that the group is empty already.
        let _ = kill_process_group(Pid::from_child(&self.leader), signal);
    }
}

impl Drop for ProcessGroup {
    fn drop(&mut self) {
        self.signal(Signal::KILL);
        let _ = self.leader.wait();
    }
}

/// Runs Maelstrom to completion. Maelstrom does not stop its nodes if it is interrupted, so it gets a process group of
/// its own, which the nodes inherit.
///
/// # Errors
///
/// Returns an error if Maelstrom cannot be started or exceeds `time_limit`, or after a cancellation.
pub(super) fn run_to_completion(
    mut command: Command,
    time_limit: Duration,
    cancellation: &Cancellation,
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
    thread::spawn(move || sender.send(child.wait_with_output()));
    let mut waited = Duration::ZERO;
    let output = loop {
        match receiver.recv_timeout(POLL_INTERVAL) {
            Err(RecvTimeoutError::Timeout) if cancellation.check().is_err() => {
                group.signal(Signal::TERM);
                break receiver.recv_timeout(EXIT_TIMEOUT);
            }
            Err(RecvTimeoutError::Timeout) if waited >= time_limit => {
                bail!("{program} did not end within {} s", time_limit.as_secs());
            }
            Err(RecvTimeoutError::Timeout) => waited += POLL_INTERVAL,
            output => break output,
        }
    };
    cancellation.check()?;
    Ok(output??)
}
