//! The input of the simulated schedulers (modules `ideal` and `central`) that the nodes are compared with. It consists
//! of the arriving jobs and a pool of the whole cluster's slots, whose speeds change over time.
//!
//! All times are in seconds since the start of the run. Work is measured as service time at full speed.

use std::collections::BTreeMap;

use super::super::arrivals::Capacity;
use super::evidence::{Faults, JobLog};

/// An arriving job.
#[derive(Clone, Copy, Debug)]
pub(super) struct Job {
    pub arrival: f64,
    pub work: f64,
    pub units: u64,
}

/// A slot of a worker.
#[derive(Clone, Copy, Debug)]
pub(super) struct Slot {
    worker: usize,
    /// The service time on this slot, as a multiple of the service time at full speed.
    pub slowness: f64,
}

/// A change in a worker's speed.
#[derive(Clone, Copy, Debug)]
struct SpeedChange {
    time: f64,
    worker: usize,
    slowness: f64,
}

/// The slots and their speed changes. The simulated schedulers ignore all other faults.
#[derive(Clone, Debug)]
pub(super) struct Pool {
    pub slots: Vec<Slot>,
    /// The pending changes in reverse chronological order, so that the next change is last.
    changes: Vec<SpeedChange>,
}

impl Pool {
    pub fn new(capacities: &BTreeMap<String, Capacity>, faults: &Faults) -> Pool {
        let slots = capacities.values().enumerate();
        let slots = slots.flat_map(|(worker, capacity)| {
            let slot = Slot {
                worker,
                slowness: 1.0,
            };
            (0..capacity.slots).map(move |_| slot)
        });
        let changes = faults.speed_changes().filter_map(|(time, node, slowness)| {
            let worker = capacities.keys().position(|name| name == node)?;
            Some(SpeedChange {
                time: time.as_secs_f64(),
                worker,
                slowness,
            })
        });
        let mut changes: Vec<SpeedChange> = changes.collect();
        changes.sort_by(|a, b| b.time.total_cmp(&a.time));
        Pool {
            slots: slots.collect(),
            changes,
        }
    }

    /// Returns the time of the next speed change.
    pub fn next_speed_change(&self) -> Option<f64> {
        self.changes.last().map(|change| change.time)
    }

    /// Applies the speed changes that are due.
    pub fn advance_to(&mut self, now: f64) {
        while let Some(change) = self.changes.pop_if(|change| change.time <= now) {
            let slots = self.slots.iter_mut();
            let worker_slots = slots.filter(|slot| slot.worker == change.worker);
            worker_slots.for_each(|slot| slot.slowness = change.slowness);
        }
    }

    #[cfg(test)]
    pub fn at_full_speed(slots: usize) -> Pool {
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
    pub fn with_speed_change(mut self, time: f64, slowness: f64) -> Pool {
        let change = SpeedChange {
            time,
            worker: 0,
            slowness,
        };
        self.changes.insert(0, change);
        self
    }
}

/// Returns the jobs in arrival order. A job's work does not depend on its worker, because a unit takes the same time on
/// all workers.
pub(super) fn arrivals(log: &JobLog<'_>, capacities: &BTreeMap<String, Capacity>) -> Vec<Job> {
    let capacity = capacities.values().next();
    let jobs = log.jobs.values().filter_map(|job| {
        Some(Job {
            arrival: job.invocation.time.as_secs_f64(),
            work: capacity?.service_time(job.units).as_secs_f64(),
            units: job.units,
        })
    });
    let mut jobs: Vec<Job> = jobs.collect();
    jobs.sort_by(|a, b| {
        (a.arrival, a.work)
            .partial_cmp(&(b.arrival, b.work))
            .expect("times are finite")
    });
    jobs
}

/// Returns the time of the earliest event, if any.
pub(super) fn earliest(events: impl IntoIterator<Item = Option<f64>>) -> Option<f64> {
    events.into_iter().flatten().min_by(f64::total_cmp)
}
