//! Detects whether the machine is overloaded, by measuring how long threads wait for a core.
//!
//! The load average is unsuitable for two reasons. It lags by a minute. Also, a few busy programs raise it without
//! delaying the nodes under test, which are mostly idle and therefore get a core immediately.
//!
//! The clusters of a real-time swarm mostly wait, so Eddy runs up to ten per core. It starts another only while a
//! thread gets a core within 20 ms on average. Overload can make correct nodes time out, so Eddy discards a failing run
//! during which a thread waited more than 250 ms. With `-w`, it discards none.

#![expect(
    clippy::disallowed_methods,
    reason = "overload is measured in real time"
)]

use std::sync::mpsc::{self, TryRecvError};
use std::thread;
use std::time::{Duration, Instant};

use crate::session::Monitor;

/// To take one *sample*, a thread sleeps for this long and then measures its wait for a core. Each running cluster has
/// a watcher thread that takes samples continuously. If the sleep were much shorter, the watcher threads themselves
/// would add load.
const SAMPLE_DURATION: Duration = Duration::from_millis(50);

/// The number of samples that `has_capacity` takes. One sample is not enough, because even on a busy machine a thread
/// often finds a free core by chance.
const SAMPLES_PER_CHECK: u32 = 4;

/// No new cluster starts while the mean wait for a core exceeds this duration. Each busy thread on a core adds about
/// 3 ms (one time slice) to the wait, so a few busy programs do not reach this limit. A much higher limit would allow
/// waits that distort the latencies of a run.
const MEAN_WAIT_MAX: Duration = Duration::from_millis(20);

/// The machine is *overloaded* if a single wait for a core exceeds this duration. If a run fails after such a wait, the
/// machine is blamed instead of the program under test. The threshold is well below the clients' timeout (a second or
/// more), because a single request involves several waits, which add up.
const OVERLOAD_THRESHOLD: Duration = Duration::from_millis(250);

/// The longest time by which an idle machine delays a timer. To save power, macOS delays the timers of a background
/// process, such as a CI job, by up to 100 ms. Linux's default of 50 µs is negligible.
const TIMER_SLACK_MAX: Duration = if cfg!(target_os = "macos") {
    Duration::from_millis(100)
} else {
    Duration::ZERO
};

/// Tells a busy machine from one whose timers are merely late.
pub(super) struct LoadGauge {
    /// The part of each sample that is not a wait for a core.
    timer_slack: Duration,
}

impl LoadGauge {
    /// Measures how late timers are. Call this before any cluster runs. On macOS, it takes at least 200 ms.
    pub(super) fn calibrate() -> Self {
        let timer_slack = if TIMER_SLACK_MAX.is_zero() {
            Duration::ZERO
        } else {
            measure_mean_delay().min(TIMER_SLACK_MAX)
        };
        Self { timer_slack }
    }

    /// Returns whether the machine has the capacity to run another cluster in real time. The check takes at least
    /// 200 ms.
    pub(super) fn has_capacity(&self) -> bool {
        measure_mean_delay() <= self.timer_slack + MEAN_WAIT_MAX
    }
}

fn measure_mean_delay() -> Duration {
    let samples = (0..SAMPLES_PER_CHECK).map(|_| measure_scheduling_delay());
    samples.sum::<Duration>() / SAMPLES_PER_CHECK
}

/// Calls `work`, which performs and checks the run of `monitor`. Returns its result, and whether
/// the machine was overloaded while the nodes ran.
pub(super) fn with_overload_detection<T>(monitor: &Monitor, work: impl FnOnce() -> T) -> (T, bool) {
    thread::scope(|scope| {
        // The watcher ends when the sender is dropped, which also happens if `work` panics.
        let (sender, end) = mpsc::channel::<()>();
        let watcher = scope.spawn(move || {
            while end.try_recv() == Err(TryRecvError::Empty) {
                // The nodes may start or stop during a sample.
                let was_running = monitor.status().is_running();
                let is_late = measure_scheduling_delay() > OVERLOAD_THRESHOLD;
                if is_late && (was_running || monitor.status().is_running()) {
                    return true;
                }
            }
            false
        });
        let result = work();
        drop(sender);
        (result, watcher.join().expect("the watcher does not panic"))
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
