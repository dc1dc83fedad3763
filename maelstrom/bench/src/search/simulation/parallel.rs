//! Runs independent jobs on all cores.

use std::ops::ControlFlow;
use std::sync::Mutex;
use std::thread;

/// Performs jobs on all cores, until there are none left or `work` returns `Break`.
///
/// Jobs start in order, and every job that has started is finished. All jobs before the one that returns `Break`
/// therefore run, regardless of thread scheduling.
pub fn on_all_cores<T>(
    jobs: impl Iterator<Item = T> + Send,
    work: impl Fn(T) -> ControlFlow<()> + Sync,
) {
    const UNPOISONED: &str = "the lock is not held while a job runs";
    let jobs_max = jobs.size_hint().1.unwrap_or(usize::MAX);
    let queue = Mutex::new(Some(jobs));
    let next = || queue.lock().expect(UNPOISONED).as_mut()?.next();
    on_each_core(jobs_max, || {
        while let Some(job) = next() {
            if work(job).is_break() {
                *queue.lock().expect(UNPOISONED) = None;
            }
        }
    });
}

/// Calls `work` once on each core, but on at most `cores_max` cores.
pub(super) fn on_each_core(cores_max: usize, work: impl Fn() + Sync) {
    let cores = thread::available_parallelism().map_or(1, usize::from);
    // Give the workers the current thread's name. In a test, that is the test's name, which panic messages should show.
    let name = thread::current().name().unwrap_or("worker").to_owned();
    thread::scope(|threads| {
        for _ in 1..cores.min(cores_max) {
            thread::Builder::new()
                .name(name.clone())
                .spawn_scoped(threads, &work)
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
    fn break_stops_an_infinite_iterator_after_all_earlier_jobs_have_run() {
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
