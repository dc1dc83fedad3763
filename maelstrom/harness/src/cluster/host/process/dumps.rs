//! Gets the stack dumps of processes that run in real time.

use std::time::{Duration, Instant};

use rustix::process::{Pid, Signal, kill_process, kill_process_group};

use super::CHUNK_BYTES;
use super::child::{Chunk, Pipe, Process};
use super::debugger::Debuggers;
use super::target::{StackRequest, Target};
use super::tree::descendants;
use super::{Build, Cancellation};
use crate::tools::stacks::{Dump, Obstacle};

/// How long the nodes get for their dumps, which normally take milliseconds. A program that handles the signal itself
/// delays the result of its run by this much.
const TIMEOUT: Duration = Duration::from_secs(3);

const POLL_INTERVAL: Duration = Duration::from_millis(1);

/// Returns the dump of each node, given its index and its suspended process. Returns none after a cancellation.
pub(super) fn ask(
    nodes: &mut [(usize, Process)],
    build: &Build,
    cancellation: &Cancellation,
) -> Vec<(usize, Dump)> {
    let mut dumps: Vec<(usize, Dump)> = nodes
        .iter()
        .map(|(node, _)| (*node, Dump::prevented_by(Obstacle::UnknownRuntime)))
        .collect();
    let targets = Vec::from_iter(nodes.iter().map(|(_, process)| find_target(process, build)));
    let mut pending = Vec::new();
    for (((_, process), (_, dump)), target) in nodes.iter_mut().zip(&mut dumps).zip(&targets) {
        let Some(target) = target else { continue };
        let (request, empty_dump) = target.prepare(&build.command.program);
        *dump = empty_dump;
        if let Some(request) = request {
            send(request, process);
            pending.push((process, dump));
        }
    }
    collect(pending, cancellation);
    let mut debuggers = Debuggers::default();
    for ((node, dump), target) in dumps.iter().zip(targets) {
        if let Some(target) = target.filter(|target| target.needs_debugger(dump)) {
            let _ = kill_process(target.pid(), Signal::STOP);
            debuggers.attach(*node, &target, |_| {});
        }
    }
    debuggers.finish(dumps, cancellation)
}

fn find_target(process: &Process, build: &Build) -> Option<Target> {
    let root = process.process_group();
    Target::find(&[vec![root], descendants(root)].concat(), build)
}

/// Sends a request, and lets the process continue. If the process has exited, `collect` notices that.
fn send(request: StackRequest, process: &mut Process) {
    match request {
        StackRequest::Signal(pid, signal) => signal_main_thread(pid, signal),
        StackRequest::Line(line) => process.write_line(line.as_bytes()),
    }
    let _ = kill_process_group(process.process_group(), Signal::CONT);
}

/// Linux gives the signal of a stopped process to whichever thread continues first, but Python runs a handler only if
/// its main thread wakes up.
#[cfg(target_os = "linux")]
#[expect(unsafe_code, reason = "rustix has no tgkill")]
fn signal_main_thread(pid: Pid, signal: Signal) {
    let id = pid.as_raw_nonzero().get();
    // SAFETY: the call takes no pointer.
    unsafe { libc::syscall(libc::SYS_tgkill, id, id, signal.as_raw()) };
}

#[cfg(not(target_os = "linux"))]
fn signal_main_thread(pid: Pid, signal: Signal) {
    let _ = kill_process(pid, signal);
}

/// Reads the answers of all processes at once, until they are complete or the time is up.
#[expect(clippy::disallowed_methods, reason = "real processes run in real time")]
fn collect(mut pending: Vec<(&mut Process, &mut Dump)>, cancellation: &Cancellation) {
    let deadline = Instant::now() + TIMEOUT;
    let mut buffer = vec![0; CHUNK_BYTES];
    while !pending.is_empty() && Instant::now() < deadline && cancellation.check().is_ok() {
        let mut has_read = false;
        for (process, dump) in &mut pending {
            process.flush();
            if let Chunk::Bytes(bytes) = process.read(Pipe::Stdout, &mut buffer) {
                dump.push(bytes, &[]);
                has_read = true;
            }
            match process.read(Pipe::Stderr, &mut buffer) {
                Chunk::Bytes(bytes) => {
                    dump.push(&[], bytes);
                    has_read = true;
                }
                Chunk::Eof => dump.end(),
                Chunk::Empty => {}
            }
        }
        pending.retain(|(_, dump)| !dump.is_over());
        if !has_read {
            std::thread::sleep(POLL_INTERVAL);
        }
    }
}
