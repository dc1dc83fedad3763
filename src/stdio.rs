//! Runs a node as a process, with its messages on stdin and stdout and its log on stderr.
//!
//! A separate thread reads stdin, because a read through tokio cannot be canceled and would delay
//! the exit. The thread reads all available lines at once, so a burst of requests arrives as one
//! batch.
//!
//! It stays only a little ahead of the node, and reuses the batches that the node has processed.
//! With fresh memory for every batch, page faults cost a saturated echo node 5% of its throughput.
//!
//! Eddy recognizes the runtime's frames in a backtrace by the name and location of this file.

use std::io::{self, BufRead, BufReader, Write};
use std::process::ExitCode;
use std::rc::Rc;
use std::sync::mpsc::{Receiver, channel};
use std::time::{Duration, UNIX_EPOCH};

use anyhow::Context as _;
use rand::rand_core::TryRng;
use rand::rngs::SysRng;
use tokio::sync::mpsc;

use crate::disk::find_disk;
use crate::link::{BATCH_BYTES, Link, Seams, clear_batch};
use crate::server::{MakeNode, erase_node_type, serve_erased};
use crate::{Context, IntoNode};

/// The number of batches that may await processing before the reader waits. More do not raise the
/// throughput of echo, and one would leave the node idle while the reader is woken.
const READ_AHEAD: usize = 4;

/// The longest time that the reader waits for the node to process a batch. A node that is blocked,
/// on its output or a disk, must not block its input for longer: the other side may need to write
/// before it reads.
const RECYCLE_TIMEOUT: Duration = Duration::from_millis(1);

/// The longest line that a node accepts, without its newline. It is twice the longest line that Eddy
/// lets a node write. Without a limit, one line could exhaust the node's memory.
const MAX_LINE_BYTES: usize = 64 << 20;

/// Runs a node on stdin and stdout until stdin ends. Call it from `main`.
///
/// `make` is called when `init` arrives, with a context that knows the node's id and peers, so a
/// node is never partly initialized. It returns the node, or a `Result` with one.
///
/// The exit code is 1 if the node calls [`Context::fail`], or if a write to stdout or the disk fails,
/// with the reason on stderr. Otherwise it is 0.
pub fn run<M: IntoNode>(make: impl FnOnce(&Context) -> M) -> ExitCode {
    match try_run(erase_node_type(make)) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            log(&format!("{error:#}"));
            ExitCode::FAILURE
        }
    }
}

fn try_run(make: MakeNode<'_>) -> anyhow::Result<()> {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_time()
        .build_local(Default::default())
        .context("starting the runtime")?;
    let seams = system_seams()?;
    let (recycler, recycled) = channel();
    let link = open_link(recycled);
    runtime.block_on(serve_erased(
        link,
        seams,
        Box::new(find_disk),
        make,
        Some(recycler),
    ))
}

/// Connects a link to stdin and stdout. `recycled` receives the processed batches.
fn open_link(recycled: Receiver<Vec<u8>>) -> Link {
    let (lines, inbound) = mpsc::unbounded_channel();
    let mut batches = BatchSender {
        lines,
        recycled,
        in_flight: 0,
    };
    std::thread::spawn(move || {
        let input = BufReader::with_capacity(BATCH_BYTES, io::stdin());
        if let Err(error) = read_lines(input, MAX_LINE_BYTES, &mut batches) {
            log(&format!("stdin: {error}"));
        }
    });
    Link {
        inbound,
        outbound: Box::new(io::stdout()),
    }
}

/// The reader's side of two channels, which carry batches to the node and back.
struct BatchSender {
    lines: mpsc::UnboundedSender<Vec<u8>>,
    recycled: Receiver<Vec<u8>>,
    /// The number of batches that were sent and have not come back.
    in_flight: usize,
}

impl BatchSender {
    /// Sends a batch. Returns an empty one, or `None` if the node has stopped.
    fn exchange(&mut self, batch: Vec<u8>) -> Option<Vec<u8>> {
        self.lines.send(batch).ok()?;
        self.in_flight += 1;
        let mut empty = Vec::new();
        while let Some(batch) = self.next_recycled() {
            self.in_flight -= 1;
            empty = batch;
        }
        clear_batch(&mut empty);
        Some(empty)
    }

    /// Returns a batch that the node has processed. Waits briefly if the reader is too far ahead.
    fn next_recycled(&self) -> Option<Vec<u8>> {
        if self.in_flight < READ_AHEAD {
            self.recycled.try_recv().ok()
        } else {
            self.recycled.recv_timeout(RECYCLE_TIMEOUT).ok()
        }
    }
}

/// Sends batches of whole lines until the input ends or the node stops.
///
/// Logs and skips a line as soon as it exceeds `max_line_bytes`, which must be at least the size of
/// the input's buffer.
fn read_lines(
    mut input: impl BufRead,
    max_line_bytes: usize,
    batches: &mut BatchSender,
) -> io::Result<()> {
    let mut batch = Vec::new();
    loop {
        let chunk = match input.fill_buf() {
            Ok(chunk) => chunk,
            Err(error) if error.kind() == io::ErrorKind::Interrupted => continue,
            Err(error) => return Err(error),
        };
        let length = chunk.len();
        if length == 0 {
            // The last line may lack its newline. If the node has stopped, nothing is left to do.
            let _ = batches.lines.send(batch);
            return Ok(());
        }
        // Here, the batch holds only the start of a line, which the chunk continues.
        let room = max_line_bytes - batch.len();
        if length > room && !chunk[..=room].contains(&b'\n') {
            log(&format!(
                "skipped a line that is longer than the limit of {max_line_bytes} bytes"
            ));
            clear_batch(&mut batch);
            input.skip_until(b'\n')?;
            continue;
        }
        let (lines, rest) = match chunk.iter().rposition(|byte| *byte == b'\n') {
            Some(newline) => chunk.split_at(newline + 1),
            None => (&[][..], chunk),
        };
        if !lines.is_empty() {
            batch.extend_from_slice(lines);
            match batches.exchange(batch) {
                Some(empty) => batch = empty,
                None => return Ok(()),
            }
        }
        batch.extend_from_slice(rest);
        input.consume(length);
    }
}

/// Returns the system clock, a seed from the operating system, and a log on stderr.
fn system_seams() -> anyhow::Result<Seams> {
    let seed = SysRng
        .try_next_u64()
        .context("a seed from the operating system")?;
    #[allow(
        clippy::disallowed_methods,
        reason = "the only place that reads the real clock"
    )]
    let now = || UNIX_EPOCH.elapsed().unwrap_or(Duration::ZERO);
    Ok(Seams {
        wall_clock: Rc::new(now),
        seed,
        log: Rc::new(log),
    })
}

/// Writes a line to stderr. Unlike `eprintln!`, it does not panic if stderr is closed or its disk
/// is full: a node can serve without its log.
fn log(line: &str) {
    let _ = writeln!(io::stderr().lock(), "{line}");
}

#[cfg(test)]
mod tests {
    use std::collections::VecDeque;
    use std::io::Read;

    use proptest::collection::vec;
    use proptest::prelude::*;
    use test_support::seeds::property_cases;

    use super::*;

    /// A reader that returns its pieces one at a time, with an interruption between them.
    struct Pieces(VecDeque<Vec<u8>>);

    impl Read for Pieces {
        fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
            let Some(piece) = self.0.front_mut() else {
                return Ok(0);
            };
            if piece.is_empty() {
                self.0.pop_front();
                return Err(io::ErrorKind::Interrupted.into());
            }
            let count = piece.len().min(buffer.len());
            buffer[..count].copy_from_slice(&piece[..count]);
            piece.drain(..count);
            Ok(count)
        }
    }

    proptest! {
        #![proptest_config(property_cases(256))]

        #[test]
        fn lines_in_arbitrary_pieces_arrive_unchanged_unless_they_are_too_long(
            pieces in vec("[ab\n]{0,12}", 0..12),
            capacity in 1..20_usize,
            max_line_bytes in 1..20_usize,
        ) {
            let expected: String = pieces
                .concat()
                .split_inclusive('\n')
                .filter(|line| line.trim_end().len() <= max_line_bytes)
                .collect();
            let pieces = pieces.into_iter().map(String::into_bytes).collect();
            let (lines, mut sent) = mpsc::unbounded_channel();
            let (recycler, recycled) = channel();
            // A batch that comes back still has its content.
            recycler.send(b"old\n".to_vec()).expect("the receiver exists");
            drop(recycler);
            let mut batches = BatchSender { lines, recycled, in_flight: 1 };
            let input = BufReader::with_capacity(capacity.min(max_line_bytes), Pieces(pieces));
            read_lines(input, max_line_bytes, &mut batches)
                .expect("an interruption is not an error");
            drop(batches);
            let mut read = Vec::new();
            while let Some(batch) = sent.blocking_recv() {
                let last = sent.is_empty();
                prop_assert!(last || batch.ends_with(b"\n"), "half a line: {batch:?}");
                read.extend(batch);
            }
            prop_assert_eq!(read, expected.into_bytes());
        }
    }
}
