//! Detects a simulated node that never yields.
//!
//! A *host* runs all nodes of one simulation on one thread, and a process may contain several hosts. A node in an
//! endless loop without `.await` blocks its host's thread, and nothing can interrupt it. A watchdog thread therefore
//! monitors all hosts in the process. When a single poll of a node takes too long, the watchdog prints the node's name.
//! Once every host that is still running is stuck in this way, the watchdog exits the process, which would otherwise
//! hang.
//!
//! The watchdog measures time by counting its periodic checks instead of reading a clock. If the whole process is
//! suspended, the checks pause too. A long suspension is therefore not mistaken for a stuck node.

use std::io::Write;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, Once, Weak};
use std::time::Duration;

use crate::tools::seed::Seed;

/// The interval between the watchdog's checks.
const CHECK_INTERVAL: Duration = Duration::from_secs(2);

/// A poll is considered endless if it lasts for more than this many checks (30 s in total). Polls normally take
/// microseconds.
const MAX_POLL_CHECKS: u32 = 15;

/// The process exits once all hosts have been stuck for more than this many checks (10 s in total).
const GRACE_CHECKS: u32 = 5;

/// The exit status when the watchdog ends the process. It matches the status of a test that panicked.
const EXIT_STATUS: i32 = 101;

/// The polling activity of one host. The host updates it, and the watchdog reads it.
#[derive(Debug)]
pub(super) struct Heartbeat {
    seed: Seed,
    /// The names of the host's nodes.
    names: Vec<String>,
    /// Incremented at the start and at the end of each poll, so the value is odd during a poll.
    poll_counter: AtomicU64,
    /// The index of the node that is being polled, or was polled last.
    node: AtomicU64,
}

/// The watchdog's record of a host.
struct WatchedHost {
    heartbeat: Weak<Heartbeat>,
    /// The value of the heartbeat's `poll_counter` at the last check.
    poll_counter: u64,
    /// The number of checks since `poll_counter` last changed.
    checks_without_progress: u32,
    is_stuck: bool,
}

static HOSTS: Mutex<Vec<WatchedHost>> = Mutex::new(Vec::new());

impl Heartbeat {
    /// Creates a host's heartbeat and registers it with the watchdog.
    pub(super) fn register(seed: Seed, names: &[String]) -> Arc<Heartbeat> {
        static START_WATCHDOG: Once = Once::new();
        START_WATCHDOG.call_once(|| {
            let builder = std::thread::Builder::new().name("eddy watcher".to_owned());
            // Ignore a failure to spawn the watchdog. Simulations work without it, except that an endless loop hangs
            // the process.
            let _ = builder.spawn(run_watchdog);
        });
        let (heartbeat, watched_host) = Heartbeat::new(seed, names);
        hosts().push(watched_host);
        heartbeat
    }

    fn new(seed: Seed, names: &[String]) -> (Arc<Heartbeat>, WatchedHost) {
        let heartbeat = Arc::new(Heartbeat {
            seed,
            names: names.to_vec(),
            poll_counter: AtomicU64::new(0),
            node: AtomicU64::new(0),
        });
        let watched_host = WatchedHost {
            heartbeat: Arc::downgrade(&heartbeat),
            poll_counter: 0,
            checks_without_progress: 0,
            is_stuck: false,
        };
        (heartbeat, watched_host)
    }

    pub(super) fn begin_poll(&self, node: usize) {
        self.node.store(node as u64, Ordering::Relaxed);
        self.poll_counter.fetch_add(1, Ordering::Relaxed);
    }

    pub(super) fn end_poll(&self) {
        self.poll_counter.fetch_add(1, Ordering::Relaxed);
    }

    fn report_stuck_node(&self) {
        let seed = self.seed;
        let node = &self.names[self.node.load(Ordering::Relaxed) as usize];
        let text = format!(
            "\nseed {seed}: node {node} has run for {} s without yielding: it is in an endless \
             loop, or blocks its thread\n",
            (CHECK_INTERVAL * MAX_POLL_CHECKS).as_secs()
        );
        // Write directly to stderr, because `cargo test` captures `eprintln!` output until the test ends, and a stuck
        // test never ends. Ignore the error if stderr is closed.
        let _ = std::io::stderr().write_all(text.as_bytes());
    }
}

fn hosts() -> MutexGuard<'static, Vec<WatchedHost>> {
    HOSTS.lock().expect("watching hosts does not panic")
}

fn run_watchdog() {
    let mut checks_with_all_hosts_stuck = 0;
    loop {
        std::thread::sleep(CHECK_INTERVAL);
        let mut hosts = hosts();
        hosts.retain_mut(WatchedHost::check);
        let are_all_stuck = !hosts.is_empty() && hosts.iter().all(|host| host.is_stuck);
        drop(hosts);
        checks_with_all_hosts_stuck = if are_all_stuck {
            checks_with_all_hosts_stuck + 1
        } else {
            0
        };
        if checks_with_all_hosts_stuck > GRACE_CHECKS {
            std::process::exit(EXIT_STATUS);
        }
    }
}

impl WatchedHost {
    /// Checks whether the host is making progress, and prints a message when the host becomes stuck. Returns whether
    /// the host still exists.
    fn check(&mut self) -> bool {
        let Some(heartbeat) = self.heartbeat.upgrade() else {
            return false;
        };
        let poll_counter = heartbeat.poll_counter.load(Ordering::Relaxed);
        self.checks_without_progress += 1;
        if poll_counter != self.poll_counter {
            self.poll_counter = poll_counter;
            self.checks_without_progress = 0;
            self.is_stuck = false;
        }
        let is_in_poll = poll_counter % 2 == 1;
        if is_in_poll && !self.is_stuck && self.checks_without_progress > MAX_POLL_CHECKS {
            self.is_stuck = true;
            heartbeat.report_stuck_node();
        }
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn host_is_stuck_when_one_poll_lasts_too_long() {
        let (heartbeat, mut host) = Heartbeat::new(Seed(7), &["n0".to_owned()]);
        let mut is_stuck_after = |checks| {
            assert!((0..checks).all(|_| host.check()));
            host.is_stuck
        };
        assert!(
            !is_stuck_after(2 * MAX_POLL_CHECKS),
            "a host that polls nothing is idle"
        );
        heartbeat.begin_poll(0);
        assert!(!is_stuck_after(1 + MAX_POLL_CHECKS));
        assert!(is_stuck_after(1));
        heartbeat.end_poll();
        assert!(!is_stuck_after(1));
        drop(heartbeat);
        assert!(!host.check(), "a dropped host is forgotten");
    }
}
