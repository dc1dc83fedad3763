//! The input for the two reference schedulers, in modules `ideal` and `central`. The checker simulates these
//! schedulers, and compares the nodes' performance with theirs.
//!
//! The input consists of the arriving jobs and a pool of slots. A *worker* is a node, and each of its *slots* runs one
//! job at a time. The pool contains the slots of all workers. Faults can change a worker's speed during the run.
//!
//! All times are in seconds since the start of the run.

use std::collections::BTreeMap;

use super::super::arrivals::Capacity;
use super::evidence::{Faults, JobLog};

/// An arriving job.
#[derive(Clone, Copy, Debug)]
pub(super) struct Job {
    pub arrival: f64,
    /// The job's running time at full speed, in seconds.
    pub work_secs: f64,
    /// The job's size, in the workload's abstract units. The running time is proportional to the size.
    pub units: u64,
}

/// A slot of a worker.
#[derive(Clone, Copy, Debug)]
pub(super) struct Slot {
    worker: usize,
    /// The factor by which this slot is slower than full speed. For example, 2.0 means that a job takes twice as long.
    pub slowness: f64,
}

/// A change in a worker's speed.
#[derive(Clone, Copy, Debug)]
struct SpeedChange {
    time: f64,
    worker: usize,
    slowness: f64,
}

/// The slots of all workers, and the upcoming changes in their speed. The reference schedulers ignore all faults except
/// speed changes.
#[derive(Clone, Debug)]
pub(super) struct Pool {
    pub slots: Vec<Slot>,
    /// The changes that have not been applied yet. They are in reverse chronological order, so that the next change can
    /// be popped off the end.
    changes: Vec<SpeedChange>,
}

impl Pool {
    pub(super) fn new(capacities: &BTreeMap<String, Capacity>, faults: &Faults) -> Pool {
        let slots = capacities
            .values()
            .enumerate()
            .flat_map(|(worker, capacity)| {
                let slot = Slot {
                    worker,
                    slowness: 1.0,
                };
                (0..capacity.slots).map(move |_| slot)
            });
        let mut changes: Vec<SpeedChange> = faults
            .speed_changes()
            .filter_map(|(time, node, slowness)| {
                let worker = capacities.keys().position(|name| name == node)?;
                Some(SpeedChange {
                    time: time.as_secs_f64(),
                    worker,
                    slowness,
                })
            })
            .collect();
        changes.sort_by(|a, b| b.time.total_cmp(&a.time));
        Pool {
            slots: slots.collect(),
            changes,
        }
    }

    /// Returns the time of the next speed change.
    pub(super) fn next_speed_change(&self) -> Option<f64> {
        self.changes.last().map(|change| change.time)
    }

    /// Applies the speed changes that are due.
    pub(super) fn advance_to(&mut self, now: f64) {
        while let Some(change) = self.changes.pop_if(|change| change.time <= now) {
            let worker_slots = self
                .slots
                .iter_mut()
                .filter(|slot| slot.worker == change.worker);
            for slot in worker_slots {
                slot.slowness = change.slowness;
            }
        }
    }

    #[cfg(test)]
    pub(super) fn at_full_speed(slots: usize) -> Pool {
        let slot = |worker| Slot {
            worker,
            slowness: 1.0,
        };
        Pool {
            slots: (0..slots).map(slot).collect(),
            changes: Vec::new(),
        }
    }

    /// Schedules a speed change for the first slot. Calls must be in chronological order.
    #[cfg(test)]
    pub(super) fn with_speed_change(mut self, time: f64, slowness: f64) -> Pool {
        let change = SpeedChange {
            time,
            worker: 0,
            slowness,
        };
        self.changes.insert(0, change);
        self
    }
}

/// Returns the jobs in arrival order.
pub(super) fn arrivals(log: &JobLog<'_>, capacities: &BTreeMap<String, Capacity>) -> Vec<Job> {
    // Any worker's capacity will do, because a unit of work takes the same time on all workers at full speed.
    let capacity = capacities.values().next();
    let mut jobs: Vec<Job> = log
        .jobs
        .values()
        .filter_map(|job| {
            Some(Job {
                arrival: job.invocation.time.as_secs_f64(),
                work_secs: capacity?.service_time(job.units).as_secs_f64(),
                units: job.units,
            })
        })
        .collect();
    jobs.sort_by(|a, b| {
        (a.arrival, a.work_secs)
            .partial_cmp(&(b.arrival, b.work_secs))
            .expect("times are finite")
    });
    jobs
}

/// Returns the earliest of the given event times, ignoring any that are `None`.
pub(super) fn earliest(events: impl IntoIterator<Item = Option<f64>>) -> Option<f64> {
    events.into_iter().flatten().min_by(f64::total_cmp)
}
