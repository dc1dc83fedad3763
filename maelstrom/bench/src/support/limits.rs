//! The limits on what Eddy accepts from nodes, options and files. A test checks that `docs/eddy.md` matches them.
//!
//! Each limit is far above what the official challenges need, and low enough that Eddy needs at most 2 GB of address
//! space at the limit.

use std::fmt;
use std::io::{self, BufRead, Read};

const MIB: u64 = 1 << 20;

/// The longest line on a node's stdout. A reply of this size holds four million values, and grows about 15-fold in
/// memory when it is parsed.
pub const LINE_BYTES: Limit = Limit::Bytes(32 * MIB);

/// The longest line on a node's stderr. A longer line is split.
pub const STDERR_LINE_BYTES: Limit = Limit::Bytes(MIB);

/// The size of a node's log. The limit exceeds any log that a person would read, but cannot fill a disk.
pub const NODE_LOG_BYTES: Limit = Limit::Bytes(32 * MIB);

/// The data that may be buffered in each of three places: the network, the nodes' stdin queues, and the nodes'
/// unfinished output lines.
pub const BACKLOG_BYTES: Limit = Limit::Bytes(256 * MIB);

/// The number of messages in `messages.jsonl`. The busiest official test sends a tenth of that, and a run's report
/// pages need about 300 bytes of memory per message.
pub const RECORDED_MESSAGES: Limit = Limit::Count(2_000_000);

/// The total size of the bodies in `messages.jsonl`.
pub const RECORDED_MESSAGE_BYTES: Limit = Limit::Bytes(128 * MIB);

/// The number of states in `states.jsonl`.
pub const RECORDED_STATES: Limit = Limit::Count(500_000);

/// The total size of the states in `states.jsonl`.
pub const RECORDED_STATE_BYTES: Limit = Limit::Bytes(64 * MIB);

/// The number of lines in `logs.jsonl`. Maelstrom's Go library logs two lines per message.
pub const RECORDED_LOG_LINES: Limit = Limit::Count(500_000);

/// The total size of the lines in `logs.jsonl`.
pub const RECORDED_LOG_BYTES: Limit = Limit::Bytes(64 * MIB);

/// The number of characters that `logs.jsonl` keeps of a line.
pub const RECORDED_LOG_LINE_CHARS: Limit = Limit::Count(1_000);

/// The size of `eddy.log` without the results at its end. Only logged messages and operations can fill it.
pub const RUN_LOG_BYTES: Limit = Limit::Bytes(256 * MIB);

/// The size of `test.json`, `results.json`, `results.edn` and `failure.txt` when a stored run is read.
pub const STORED_FILE_BYTES: Limit = Limit::Bytes(64 * MIB);

/// The number of nodes on the command line. Every node receives the names of all nodes, and the topology `total`
/// lists them once more for each node, so memory grows with the square of this number.
pub const NODES: Limit = Limit::Count(2_000);

/// The number of client threads on the command line, over all nodes.
pub const CLIENTS: Limit = Limit::Count(100_000);

/// The largest time in seconds or number of runs that an option accepts. A larger time overflows when it is counted in
/// microseconds.
pub const SECONDS_OR_RUNS: Limit = Limit::Count(1_000_000_000_000);

/// The largest latency or delay in milliseconds, which is more than eleven days.
pub const MILLISECONDS: Limit = Limit::Count(1_000_000_000);

/// The value of `--key-count`. Every active key takes memory from the start.
pub const KEYS: Limit = Limit::Count(1_000_000);

/// The value of `--max-writes-per-key`. No run has that many writes, so at the limit, keys are never replaced.
pub const WRITES_PER_KEY: Limit = Limit::Count(1_000_000_000);

/// The number of steps in one request: `--max-txn-length` and `--max-lines`.
pub const STEPS: Limit = Limit::Count(10_000);

/// The value of `--products`. The final phase asks every node about every product.
pub const PRODUCTS: Limit = Limit::Count(10_000);

/// The number of slots of one node in `--capacities`.
pub const SLOTS: Limit = Limit::Count(10_000);

/// The number of jobs that arrive per second. Jobs arrive whether or not a client is free, and wait in memory.
pub const JOBS_PER_SECOND: Limit = Limit::Count(100_000);

/// An upper limit. It is formatted as in the manual: `32 MiB`, `2,000`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Limit {
    /// A size, which is a whole number of mebibytes.
    Bytes(u64),
    /// A number of items.
    Count(u64),
}

impl Limit {
    /// Returns the largest value that is accepted.
    pub const fn get(self) -> u64 {
        match self {
            Limit::Bytes(max) | Limit::Count(max) => max,
        }
    }

    /// Returns whether a size or a number is above the limit.
    pub const fn is_exceeded_by(self, value: usize) -> bool {
        value as u64 > self.get()
    }
}

impl fmt::Display for Limit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Limit::Bytes(bytes) => write!(f, "{} MiB", bytes / MIB),
            Limit::Count(count @ ..1000) => write!(f, "{count}"),
            Limit::Count(count) => write!(f, "{},{:03}", Limit::Count(count / 1000), count % 1000),
        }
    }
}

/// The remaining capacity of a record file. The writer and the readers count in the same way, so a reader can detect
/// that the file was truncated.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Quota {
    entries: u64,
    bytes: u64,
}

impl Quota {
    /// The quota of `messages.jsonl`.
    pub const MESSAGES: Quota = Quota::new(RECORDED_MESSAGES.get(), RECORDED_MESSAGE_BYTES.get());

    /// The quota of `states.jsonl`.
    pub const STATES: Quota = Quota::new(RECORDED_STATES.get(), RECORDED_STATE_BYTES.get());

    /// The quota of `logs.jsonl`.
    pub const LOG: Quota = Quota::new(RECORDED_LOG_LINES.get(), RECORDED_LOG_BYTES.get());

    pub const fn new(entries: u64, bytes: u64) -> Quota {
        Quota { entries, bytes }
    }

    pub fn is_used_up(self) -> bool {
        self.entries == 0 || self.bytes == 0
    }

    /// Charges an entry of this size to the quota. Returns `false` if the quota was already used up.
    pub fn admit(&mut self, bytes: usize) -> bool {
        if self.is_used_up() {
            return false;
        }
        self.entries -= 1;
        self.bytes = self.bytes.saturating_sub(bytes as u64);
        true
    }
}

/// Replaces `line` with the next line of a record file, including its line break. Returns `false` at the end of the
/// file. Invalid UTF-8, such as a character truncated by a full disk, is replaced.
///
/// # Errors
///
/// Returns an error if the file cannot be read, or if the line is longer than any that Eddy writes.
pub(crate) fn read_record_line(record: &mut impl BufRead, line: &mut String) -> io::Result<bool> {
    // A recorded line contains a timestamp and names in addition to the node's output.
    let longest = Limit::Bytes(2 * LINE_BYTES.get());
    let mut bytes = std::mem::take(line).into_bytes();
    bytes.clear();
    let length = record
        .take(longest.get() + 1)
        .read_until(b'\n', &mut bytes)?;
    if longest.is_exceeded_by(length) {
        return Err(io::Error::other(format!("a line is longer than {longest}")));
    }
    *line = String::from_utf8(bytes)
        .unwrap_or_else(|error| String::from_utf8_lossy(error.as_bytes()).into_owned());
    Ok(length > 0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn limit_prints_with_its_unit_or_with_separators() {
        assert_eq!(Limit::Bytes(32 * MIB).to_string(), "32 MiB");
        assert_eq!(Limit::Count(999).to_string(), "999");
        assert_eq!(Limit::Count(2_000_050).to_string(), "2,000,050");
    }

    #[test]
    fn quota_ends_at_the_first_of_its_two_limits() {
        let admitted = |mut quota: Quota| (0..9).take_while(|_| quota.admit(10)).count();
        assert_eq!(admitted(Quota::new(2, 1000)), 2);
        assert_eq!(admitted(Quota::new(1000, 25)), 3);
    }

    #[test]
    fn endless_line_of_a_record_is_an_error() {
        let mut record = io::BufReader::new(io::repeat(0));
        let error = read_record_line(&mut record, &mut String::new()).unwrap_err();
        assert_eq!(error.to_string(), "a line is longer than 64 MiB");
    }
}
