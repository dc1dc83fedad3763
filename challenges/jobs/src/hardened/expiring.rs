//! A map whose entries expire. A node uses the map to remember finished jobs for a while, in case late messages
//! about those jobs arrive.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use tokio::time::Instant;

use crate::hardened::message::JobId;

/// How long a node remembers that a job finished, or that an attempt to run it was canceled. If a request to run the
/// job is delayed for longer than this, the job can run twice. A longer retention costs more memory.
const RETENTION: Duration = Duration::from_mins(5);

/// A map from jobs to values. Each value is kept for at least [`RETENTION`] after its insertion.
#[derive(Default)]
pub(super) struct ExpiringMap<V> {
    /// The value and the expiry time for each job.
    values: BTreeMap<JobId, (V, Instant)>,
    /// The keys of `values`, sorted by expiry time.
    expiries: BTreeSet<(Instant, JobId)>,
}

impl<V: Copy> ExpiringMap<V> {
    pub(super) fn get(&self, job: &JobId) -> Option<V> {
        self.values.get(job).map(|(value, _)| *value)
    }

    /// Sets the value of a job, and removes the values that have expired.
    pub(super) fn insert(&mut self, job: &JobId, value: V, now: Instant) {
        let expires_at = now + RETENTION;
        if let Some((_, old_expiry)) = self.values.insert(job.clone(), (value, expires_at)) {
            self.expiries.remove(&(old_expiry, job.clone()));
        }
        self.expiries.insert((expires_at, job.clone()));
        while let Some((expiry, job_id)) = self.expiries.first()
            && *expiry < now
        {
            self.values.remove(job_id);
            self.expiries.pop_first();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn expiry_bounds_memory_use() {
        let mut jobs = ExpiringMap::default();
        let start = Instant::now();
        for number in 0..1000 {
            let now = start + RETENTION / 10 * number;
            jobs.insert(&format!("j{number}").into(), number, now);
        }
        // Insertions are a tenth of `RETENTION` apart, so the last entry and the ten before it remain.
        assert_eq!((jobs.values.len(), jobs.expiries.len()), (11, 11));
        assert_eq!(jobs.get(&"j988".into()), None);
        assert_eq!(jobs.get(&"j989".into()), Some(989));
    }

    #[test]
    fn reinsertion_extends_retention() {
        let mut jobs = ExpiringMap::default();
        let start = Instant::now();
        jobs.insert(&"a".into(), 1, start);
        jobs.insert(&"a".into(), 2, start + RETENTION);
        jobs.insert(&"b".into(), 3, start + RETENTION * 2);
        assert_eq!(jobs.get(&"a".into()), Some(2));
    }
}
