//! One supervised process, and the time at which it runs next.

use std::time::Duration;

use eddy_supervisor::{Error, Guest};
use glomers::stable_hash_with;

use crate::seed::Seed;

/// The longest delay between the arrival of a message and its delivery to the node, in microseconds. It models the pipe
/// and scheduler delays of a real run, which are of similar length.
///
/// Without this delay, an operation at latency 0 would take no time at all. No two operations would ever overlap, and
/// two nodes that keep answering each other would stop the clock. A much larger delay would show in the stable
/// latencies.
const WAKE_DELAY_MAX_US: u64 = 400;

/// The longest time that a node takes to start, in nanoseconds. Real processes start milliseconds apart.
///
/// Many programs seed their random numbers with the clock. Without this delay, all nodes would generate the same ids and
/// election timeouts. A much larger delay would lengthen the outage of a restart.
const START_DELAY_MAX_NS: u64 = 10_000_000;

/// Returns the time at which a process begins to run if it is started `now`.
pub(super) fn start_time(seed: Seed, now: Duration) -> Duration {
    now + Duration::from_nanos(seed.derive("start").0 % START_DELAY_MAX_NS)
}

/// A running node. Dropping it kills the process.
pub(super) struct Process {
    pub(super) guest: Guest,
    pub(super) is_paused: bool,
    seed: Seed,
    start_time: Duration,
    /// The lines that have arrived. They are delivered together at `input_due`.
    input: Vec<u8>,
    input_due: Option<Duration>,
}

impl Process {
    pub(super) fn new(guest: Guest, seed: Seed, start_time: Duration) -> Process {
        Process {
            guest,
            is_paused: false,
            seed,
            start_time,
            input: Vec::new(),
            input_due: None,
        }
    }

    /// Queues a line that arrives now.
    pub(super) fn write_line(&mut self, line: &[u8], now: Duration) {
        self.input.extend_from_slice(line);
        self.input.push(b'\n');
        // The delay is a function of the time rather than a random stream, so that leaving a message out while
        // shrinking does not change the delays of later messages.
        self.input_due.get_or_insert_with(|| {
            let hash = stable_hash_with(self.seed.0, &now.as_nanos().to_le_bytes());
            now + Duration::from_micros(1 + hash % WAKE_DELAY_MAX_US)
        });
    }

    /// Returns the size of the lines that have arrived and that the node has not read.
    pub(super) fn unread_bytes(&self) -> usize {
        self.input.len() + self.guest.unread_stdin()
    }

    /// Returns when the process is next due. That time may be in the past.
    pub(super) fn next_wake(&self) -> Option<Duration> {
        if self.is_paused {
            return None;
        }
        let wakes = self.guest.next_wake().into_iter().chain(self.input_due);
        wakes.min().map(|wake| wake.max(self.start_time))
    }

    /// Runs the process until all its threads are blocked.
    pub(super) fn run(&mut self, now: Duration) -> Result<(), Error> {
        if self.input_due.take_if(|due| *due <= now).is_some() {
            self.guest.write_stdin(&self.input);
            self.input.clear();
        }
        self.guest.run(now)
    }
}
