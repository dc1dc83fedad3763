//! Runs independent jobs on all cores.

use std::ops::ControlFlow;
use std::sync::Mutex;
use std::thread;

/// Calls `work` for each job, using all cores, until no jobs are left or `work` returns `Break`.
///
/// Jobs start in order, and every started job runs to completion. If a job returns `Break`, all earlier jobs have
/// therefore run by the end, regardless of thread scheduling.
pub fn on_all_cores<T>(
    jobs: impl Iterator<Item = T> + Send,
    work: impl Fn(T) -> ControlFlow<()> + Sync,
) {
    const NOT_POISONED: &str = "the lock is not held while a job runs";
    let jobs_max = jobs.size_hint().1.unwrap_or(usize::MAX);
    let queue = Mutex::new(Some(jobs));
    let next_job = || queue.lock().expect(NOT_POISONED).as_mut()?.next();
    on_each_core(jobs_max, || {
        while let Some(job) = next_job() {
            if work(job).is_break() {
                *queue.lock().expect(NOT_POISONED) = None;
            }
        }
    });
}

/// Calls `work` in parallel on one thread per core, using at most `cores_max` threads.
pub(super) fn on_each_core(cores_max: usize, work: impl Fn() + Sync) {
    let cores = thread::available_parallelism().map_or(1, usize::from);
    // Name the workers after the current thread. In a test, this makes panic messages show the test's name.
    let name = thread::current().name().unwrap_or("worker").to_owned();
    thread::scope(|scope| {
        for _ in 1..cores.min(cores_max) {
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
    fn break_stops_the_queue_after_all_earlier_jobs() {
        let finished_jobs = Mutex::new(BTreeSet::new());
        on_all_cores(0u64.., |job| {
            assert!(finished_jobs.lock().unwrap().insert(job), "{job} ran twice");
            if job >= 100 {
                ControlFlow::Break(())
            } else {
                ControlFlow::Continue(())
            }
        });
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
