//! The tasks that an attack has scheduled.

use std::collections::BTreeMap;
use std::time::Duration;

/// Tasks in the order of their due times. Simultaneous tasks keep the order in which they were added.
pub(super) struct Agenda<T> {
    tasks: BTreeMap<(Duration, u64), T>,
    next_id: u64,
}

impl<T> Agenda<T> {
    pub(super) fn new() -> Agenda<T> {
        Agenda {
            tasks: BTreeMap::new(),
            next_id: 0,
        }
    }

    pub(super) fn add(&mut self, at: Duration, task: T) {
        self.tasks.insert((at, self.next_id), task);
        self.next_id += 1;
    }

    /// Returns the due time of the earliest task.
    pub(super) fn next_at(&self) -> Option<Duration> {
        self.tasks.first_key_value().map(|((at, _), _)| *at)
    }

    /// Removes and returns the earliest task.
    pub(super) fn pop(&mut self) -> Option<T> {
        self.tasks.pop_first().map(|(_, task)| task)
    }

    pub(super) fn clear(&mut self) {
        self.tasks.clear();
    }
}
