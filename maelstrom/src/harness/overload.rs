//! Detects overload by measuring how long threads wait for a core. The load average is unsuitable: it lags by a minute,
//! and a few busy programs raise it even though mostly idle nodes are still scheduled immediately.

#![expect(clippy::disallowed_methods, reason = "it measures the real machine")]

use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Duration, Instant};

/// The duration of one sample. The stall detector of each cluster wakes up once per sample, so much shorter samples
/// would add load.
const SAMPLE: Duration = Duration::from_millis(50);

/// The number of samples per capacity check. Several are needed because a single sample often finds a free core by
/// chance.
const SAMPLES: u32 = 4;

/// No new cluster starts while the mean wait for a core exceeds this duration. A wait lasts about one time slice of 3
/// ms for each busy thread on a core, so a few busy programs stay below this. Much longer waits would distort the
/// latencies of a run.
const WAIT_MAX: Duration = Duration::from_millis(20);

/// If a single wait exceeds this duration, a failed run is attributed to the machine rather than the program. Clients
/// time out after a second or more, and each request involves several waits.
const STALL_MAX: Duration = Duration::from_millis(250);

/// Returns whether the machine has capacity for another real-time cluster. The check takes at least 200 ms.
pub(super) fn has_room() -> bool {
    (0..SAMPLES).map(|_| sample()).sum::<Duration>() <= WAIT_MAX * SAMPLES
}

/// Calls `work`, and returns its result and whether the machine stalled during the call.
pub(super) fn with_stall_detection<T>(work: impl FnOnce() -> T) -> (T, bool) {
    let is_done = AtomicBool::new(false);
    thread::scope(|threads| {
        let watcher = threads.spawn(|| {
            while !is_done.load(Ordering::Relaxed) {
                if sample() > STALL_MAX {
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
fn sample() -> Duration {
    let began = Instant::now();
    thread::sleep(SAMPLE);
    // OS schedulers favor a thread that has just woken up. Yielding moves this thread to the back of the run queue.
    thread::yield_now();
    began.elapsed().saturating_sub(SAMPLE)
}
