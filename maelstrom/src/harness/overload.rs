//! Detects overload by measuring how long threads wait for a core. The load average is unsuitable: it lags by a minute,
//! and a few busy programs raise it even though mostly idle nodes are still scheduled immediately.

#![expect(
    clippy::disallowed_methods,
    reason = "overload is measured in real time"
)]

use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Duration, Instant};

/// The time that a thread sleeps in order to take one sample of the wait for a core. Each running cluster has a stall
/// detector thread that wakes up once per sample, so much shorter samples would add load.
const SAMPLE_DURATION: Duration = Duration::from_millis(50);

/// The number of samples per capacity check. Several are needed because a single sample often finds a free core by
/// chance.
const SAMPLES_PER_CHECK: u32 = 4;

/// No new cluster starts while the mean wait for a core exceeds this duration. A wait lasts about one time slice of 3
/// ms for each busy thread on a core, so a few busy programs stay below this. Much longer waits would distort the
/// latencies of a run.
const MEAN_WAIT_MAX: Duration = Duration::from_millis(20);

/// If a single wait exceeds this duration, a failed run is attributed to the machine rather than the program. Clients
/// time out after a second or more, and each request involves several waits.
const STALL_THRESHOLD: Duration = Duration::from_millis(250);

/// Returns whether the machine has capacity for another real-time cluster. The check takes at least 200 ms.
pub(super) fn has_capacity() -> bool {
    (0..SAMPLES_PER_CHECK)
        .map(|_| measure_scheduling_delay())
        .sum::<Duration>()
        <= MEAN_WAIT_MAX * SAMPLES_PER_CHECK
}

/// Calls `work`, and returns its result and whether the machine stalled during the call.
pub(super) fn with_stall_detection<T>(work: impl FnOnce() -> T) -> (T, bool) {
    let is_done = AtomicBool::new(false);
    thread::scope(|threads| {
        let watcher = threads.spawn(|| {
            while !is_done.load(Ordering::Relaxed) {
                if measure_scheduling_delay() > STALL_THRESHOLD {
                    return true;
                }
            }
            false
        });
        // The watcher must end even if `work` panics.
        let result = catch_unwind(AssertUnwindSafe(work));
        is_done.store(true, Ordering::Relaxed);
        let has_stalled = watcher.join().expect("the watcher does not panic");
        (
            result.unwrap_or_else(|panic| resume_unwind(panic)),
            has_stalled,
        )
    })
}

/// Returns how long this thread waits for a core after a short sleep.
fn measure_scheduling_delay() -> Duration {
    let start_time = Instant::now();
    thread::sleep(SAMPLE_DURATION);
    // OS schedulers favor a thread that has just woken up. Yielding moves this thread to the back of the run queue.
    thread::yield_now();
    start_time.elapsed().saturating_sub(SAMPLE_DURATION)
}
