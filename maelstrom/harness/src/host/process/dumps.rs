//! Gets the stack dumps of processes that run in real time.

use std::path::Path;
use std::time::{Duration, Instant};

use rustix::process::{Signal, kill_process, kill_process_group};

use super::CHUNK_BYTES;
use super::child::{Chunk, Pipe, Process};
use super::target::{StackRequest, Target};
use super::tree::descendants;
use crate::stacks::Dump;

/// How long the nodes get for their dumps, which normally take milliseconds. A program that handles the signal itself
/// delays the result of its run by this much.
const TIMEOUT: Duration = Duration::from_secs(3);

const POLL_INTERVAL: Duration = Duration::from_millis(1);

/// Asks a suspended process for its stacks, and lets it continue. Returns `None` if its runtime is unknown.
pub(super) fn request(process: &mut Process, program: &Path) -> Option<Dump> {
    let root = process.process_group();
    let target = Target::find(&[vec![root], descendants(root)].concat())?;
    let (request, dump) = target.prepare(program);
    match request {
        StackRequest::Signal(pid, signal) => kill_process(pid, signal).ok()?,
        StackRequest::Line(line) => process.write_line(line.as_bytes()),
    }
    kill_process_group(root, Signal::CONT).ok()?;
    Some(dump)
}

/// Reads the answers of all processes at once, until they are complete or the time is up.
#[expect(clippy::disallowed_methods, reason = "real processes run in real time")]
pub(super) fn collect(mut pending: Vec<(&mut Process, &mut Dump)>) {
    let deadline = Instant::now() + TIMEOUT;
    let mut buffer = vec![0; CHUNK_BYTES];
    while !pending.is_empty() && Instant::now() < deadline {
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
