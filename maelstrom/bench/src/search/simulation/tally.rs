//! Totals over the runs of one scenario (the body of a test that runs with many seeds): how much was simulated, and
//! which faults had an effect.

use std::cell::RefCell;
use std::fmt;
use std::time::Duration;

use super::Run;
use crate::seed::Seed;

/// Totals over the runs of a scenario.
#[derive(Clone, Copy, Debug, Default)]
#[non_exhaustive]
pub struct Totals {
    /// The number of runs.
    pub runs: u64,
    /// The total virtual time.
    pub virtual_time: Duration,
    /// The number of messages dropped by partitions.
    pub dropped: u64,
    /// The number of messages dropped by random message loss.
    pub lost: u64,
    /// The number of messages delivered twice.
    pub duplicated: u64,
    /// The number of messages held back or slowed down.
    pub delayed: u64,
    /// The number of times a node was killed.
    pub kills: u64,
    /// The number of times a node was paused.
    pub pauses: u64,
    /// The number of wall-clock changes.
    pub clock_bumps: u64,
}

/// A record of the runs that the current thread has executed for its current seed.
#[derive(Default)]
pub(super) struct SeedRecord {
    pub(super) totals: Totals,
    /// The description of the last run.
    pub(super) description: Option<String>,
    /// A hash of the last run, for comparison with a replay. `None` if that run did not finish.
    pub(super) fingerprint: Option<u64>,
}

thread_local! {
    static SEED_RECORD: RefCell<SeedRecord> = RefCell::default();
}

/// Saves the description of a run that is starting on this thread, for use in a failure report. If a single seed is
/// being replayed, also prints the description.
pub(super) fn record_run_start(seed: Seed, description: &str) {
    if std::env::var_os("EDDY_SEED").is_some() && !super::closure::is_probing() {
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
pub(super) fn take_record() -> SeedRecord {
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
            // Divide by two, because the history has two entries for each clock change.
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
