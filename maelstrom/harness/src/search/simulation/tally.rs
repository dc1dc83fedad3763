//! Adds up statistics over the runs of one scenario: how much time was simulated, and how many faults had an effect. A
//! *scenario* is the body of a test. It is executed once per seed.

use std::cell::RefCell;
use std::fmt;
use std::time::Duration;

use super::Run;
use crate::tools::seed::Seed;

/// Totals over the runs of a scenario.
#[derive(Clone, Copy, Debug, Default)]
#[non_exhaustive]
pub struct Totals {
    /// The number of runs.
    pub runs: u64,
    /// The total simulated time.
    pub virtual_time: Duration,
    /// The number of messages dropped by partitions.
    pub dropped: u64,
    /// The number of messages dropped by random message loss.
    pub lost: u64,
    /// The number of messages delivered twice.
    pub duplicated: u64,
    /// The number of messages delayed by a fault.
    pub delayed: u64,
    /// The number of times a node was killed.
    pub kills: u64,
    /// The number of times a node was paused.
    pub pauses: u64,
    /// The number of injected wall-clock jumps.
    pub clock_bumps: u64,
}

/// Information about the runs of the current seed. Each thread has its own record.
#[derive(Default)]
pub(super) struct SeedRecord {
    pub(super) totals: Totals,
    /// The description of the last run.
    pub(super) description: Option<String>,
    /// A hash of the last run, which is used to check that a replay is identical. `None` if the last run did not
    /// finish.
    pub(super) fingerprint: Option<u64>,
}

thread_local! {
    static SEED_RECORD: RefCell<SeedRecord> = RefCell::default();
}

/// Saves the description of a run that is starting on this thread, so that a failure report can include it.
///
/// If the environment variable `EDDY_SEED` is set, this function also prints the description. The exception is a replay
/// during *shrinking*, which is the search for a smaller failing run.
pub(super) fn record_run_start(seed: Seed, description: &str) {
    if std::env::var_os("EDDY_SEED").is_some() && !super::closure::is_replaying_to_shrink() {
        eprintln!("seed {seed}: {description}");
    }
    SEED_RECORD.with_borrow_mut(|record| {
        record.description = Some(description.to_owned());
        record.fingerprint = None;
    });
}

/// Adds a finished run to this thread's totals.
pub(super) fn record_run_end(run: &Run) {
    SEED_RECORD.with_borrow_mut(|record| {
        record.totals.add(&Totals::of(run));
        record.fingerprint = Some(run.fingerprint());
    });
}

/// Returns this thread's record, and resets it.
pub(super) fn take_seed_record() -> SeedRecord {
    SEED_RECORD.take()
}

impl Totals {
    fn of(run: &Run) -> Totals {
        let fault_counts = run.net();
        let clock_entries = run.history().iter().filter(|op| op.f == "bump-clock");
        Totals {
            runs: 1,
            virtual_time: run.virtual_time(),
            dropped: fault_counts.dropped,
            lost: fault_counts.lost,
            duplicated: fault_counts.duplicated,
            delayed: fault_counts.delayed,
            kills: run.kills() as u64,
            pauses: run.pauses() as u64,
            // Each clock jump has two history entries: an invocation and a completion.
            clock_bumps: clock_entries.count() as u64 / 2,
        }
    }

    pub(super) fn add(&mut self, other: &Totals) {
        self.runs += other.runs;
        self.virtual_time += other.virtual_time;
        self.dropped += other.dropped;
        self.lost += other.lost;
        self.duplicated += other.duplicated;
        self.delayed += other.delayed;
        self.kills += other.kills;
        self.pauses += other.pauses;
        self.clock_bumps += other.clock_bumps;
    }
}

impl fmt::Display for Totals {
    /// Writes the faults that had an effect, such as `104 dropped, 3 kills`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let faults = [
            (self.dropped, "dropped"),
            (self.lost, "lost"),
            (self.duplicated, "duplicated"),
            (self.delayed, "delayed"),
            (self.kills, "kills"),
            (self.pauses, "pauses"),
            (self.clock_bumps, "clock bumps"),
        ];
        let parts: Vec<String> = faults
            .iter()
            .filter(|(count, _)| *count > 0)
            .map(|(count, name)| format!("{count} {name}"))
            .collect();
        if parts.is_empty() {
            f.write_str("no faults")
        } else {
            f.write_str(&parts.join(", "))
        }
    }
}
