//! Runs independent jobs on all cores.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::thread;

/// Like `jobs.find_map(work)`, but uses all cores. If `work` returns `Some` for several jobs, the result comes from the
/// job that is earliest in `jobs`.
///
/// Jobs start in order, and every started job runs to completion. The earliest job that returns `Some` is therefore
/// never skipped, so the result does not depend on thread scheduling.
#[doc(hidden)]
pub fn find_on_all_cores<T, R: Send>(
    jobs: impl Iterator<Item = T> + Send,
    work: impl Fn(T) -> Option<R> + Sync,
) -> Option<R> {
    const NOT_POISONED: &str = "the lock is not held while a job runs";
    let max_job_count = jobs.size_hint().1.unwrap_or(usize::MAX);
    let queue = Mutex::new(Some(jobs.enumerate()));
    let values = Mutex::new(BTreeMap::new());
    let next_job = || queue.lock().expect(NOT_POISONED).as_mut()?.next();
    on_each_core(max_job_count, || {
        while let Some((index, job)) = next_job() {
            if let Some(value) = work(job) {
                // Start no further jobs.
                *queue.lock().expect(NOT_POISONED) = None;
                values.lock().expect(NOT_POISONED).insert(index, value);
            }
        }
    });
    values
        .into_inner()
        .expect(NOT_POISONED)
        .into_values()
        .next()
}

/// Runs `work` in parallel, with one thread per core, up to `max_threads` threads. The current thread counts as one of
/// them.
pub(super) fn on_each_core(max_threads: usize, work: impl Fn() + Sync) {
    let cores = thread::available_parallelism().map_or(1, usize::from);
    // Name the workers after the current thread. In a test, this makes panic messages show the test's name.
    let name = thread::current().name().unwrap_or("worker").to_owned();
    thread::scope(|scope| {
        for _ in 1..cores.min(max_threads) {
            thread::Builder::new()
                .name(name.clone())
                .spawn_scoped(scope, &work)
                .expect("a thread can be spawned");
        }
        work();
    });
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn earliest_result_wins_and_no_earlier_job_is_skipped() {
        let finished_jobs = Mutex::new(BTreeSet::new());
        let value = find_on_all_cores(0u64.., |job| {
            assert!(finished_jobs.lock().unwrap().insert(job), "{job} ran twice");
            (job >= 100).then_some(job)
        });
        assert_eq!(value, Some(100));
        assert!(
            finished_jobs
                .into_inner()
                .unwrap()
                .into_iter()
                .take(101)
                .eq(0..=100)
        );
    }
}
