//! Three of a node's four seams: its link to the network, its clock and its random seed. The fourth
//! is its [disk](crate::disk).
//!
//! A process takes them from the operating system. A simulator supplies its own, which makes the
//! same node deterministic.

use std::io::{self, Write};
use std::rc::Rc;
use std::time::Duration;

use tokio::sync::mpsc;

/// The usual limit on a batch of lines, in either direction. It is the capacity of a pipe on Linux.
/// Smaller batches take more system calls, and larger ones delay replies and timers.
pub(crate) const BATCH_BYTES: usize = 64 * 1024;

/// Empties a batch for reuse.
pub(crate) fn clear_batch(batch: &mut Vec<u8>) {
    batch.clear();
    shrink_batch(batch);
}

/// Releases the extra memory that a very long line needed.
pub(crate) fn shrink_batch(batch: &mut Vec<u8>) {
    batch.shrink_to(2 * BATCH_BYTES);
}

/// A node's connection to its network.
///
/// Both directions carry lines: one JSON object each, in UTF-8, terminated by a newline.
pub struct Link {
    /// Batches of one or more whole lines; the last newline of a batch may be missing. The node
    /// stops when all senders are dropped, which corresponds to the end of stdin.
    pub inbound: mpsc::UnboundedReceiver<Vec<u8>>,
    /// Receives batches of whole lines, each followed by a flush. The node stops without an error
    /// when a write fails with [`BrokenPipe`](io::ErrorKind::BrokenPipe).
    pub outbound: Box<dyn Write>,
}

impl Link {
    /// Creates an in-memory link, along with a sender for the node's input and a receiver for its
    /// output. The receiver yields one line at a time, without the newline.
    pub fn in_memory() -> (
        Self,
        mpsc::UnboundedSender<Vec<u8>>,
        mpsc::UnboundedReceiver<String>,
    ) {
        let (to_node, inbound) = mpsc::unbounded_channel();
        let (outbound, from_node) = mpsc::unbounded_channel();
        let outbound = Box::new(LineSender(outbound));
        (Self { inbound, outbound }, to_node, from_node)
    }
}

/// A writer that splits batches into lines and sends each of them to a channel.
struct LineSender(mpsc::UnboundedSender<String>);

impl Write for LineSender {
    fn write(&mut self, batch: &[u8]) -> io::Result<usize> {
        let text = std::str::from_utf8(batch).map_err(io::Error::other)?;
        for line in text.lines() {
            self.0
                .send(line.to_owned())
                .map_err(|_| io::ErrorKind::BrokenPipe)?;
        }
        Ok(batch.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// A node's wall clock, random seed and log.
///
/// A *seam* is a place where a test can replace a dependency without changing the code that uses
/// it.
#[derive(Clone)]
pub struct Seams {
    /// Returns the time since the Unix epoch according to this node's wall clock. It may be wrong
    /// and may step back.
    pub wall_clock: Rc<dyn Fn() -> Duration>,
    /// The seed of this node's random numbers and of its call ids.
    ///
    /// A restarted node needs another seed, as it would get from the operating system. Nodes with
    /// the same seed and different ids generate different numbers.
    pub seed: u64,
    /// Receives log lines.
    pub log: Rc<dyn Fn(&str)>,
}

impl Seams {
    /// Creates the seams of a simulated node. Its wall clock starts at the Unix epoch and follows
    /// tokio's clock, and its log goes to stderr.
    ///
    /// Call this inside the tokio runtime that will run the node.
    pub fn simulated(seed: u64) -> Self {
        let start = tokio::time::Instant::now();
        Self {
            wall_clock: Rc::new(move || start.elapsed()),
            seed,
            log: Rc::new(|line| eprintln!("{line}")),
        }
    }
}
