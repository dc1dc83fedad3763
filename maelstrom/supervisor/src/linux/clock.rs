//! The virtual clocks of a *guest*, which is a program that the supervisor runs under ptrace. The clocks are in memory
//! that the supervisor shares with the guest, so the guest can read them without trapping into the supervisor.
//!
//! *Virtual time* is the simulated time, which the test harness controls. The guest's wall clock and monotonic clock
//! follow virtual time. Each read of a clock also advances that clock by one *tick*, so the clocks can be slightly
//! ahead of virtual time.

use std::io;
use std::time::Duration;

use super::arch;
use super::kernel::memory::SharedMemory;

// The next four constants are byte offsets in the shared memory. The offsets start at 4096, because the first page
// holds code. The two clocks are stored in nanoseconds.
pub(crate) const WALL_CLOCK_SHM_OFFSET: usize = 4096;
pub(crate) const MONOTONIC_CLOCK_SHM_OFFSET: usize = WALL_CLOCK_SHM_OFFSET + 8;
/// The offset of a counter that says how many more times the guest may read a clock. The counter is reset to
/// [`CLOCK_READ_ALLOWANCE`] whenever virtual time advances.
pub(crate) const READS_LEFT_OFFSET: usize = WALL_CLOCK_SHM_OFFSET + 16;
/// The offset of the scratch space, where the supervisor stores arguments for a guest's system calls.
pub(crate) const SCRATCH_OFFSET: usize = 8192;

/// The length of a tick, in nanoseconds. A tick exceeds one microsecond for two reasons. First, some programs use
/// microsecond timestamps as unique IDs, so two reads must not return the same microsecond. Second, .NET keeps doubling
/// the length of a calibration loop until the loop takes more than one microsecond. That loop appears to take one tick,
/// whatever its length.
///
/// The tick is not much longer than a microsecond, so that the clocks stay close to virtual time.
pub(crate) const TICK_NANOS: i64 = 1100;

/// How many times a guest may read its clocks while virtual time stands still. After that many reads, the supervisor
/// assumes that the reading thread is busy-waiting, and delays that thread. For comparison, a guest reads its clocks a
/// few dozen times to handle one message. A larger limit would make busy-waiting slower to simulate.
const CLOCK_READ_ALLOWANCE: i64 = 500;

/// Expiry times are rounded up to a multiple of this duration, which equals Linux's default timer slack. Timers with
/// nearly equal deadlines therefore expire at the same virtual time, and the run's random seed determines their order.
pub(crate) const RESOLUTION: Duration = Duration::from_micros(50);

/// The reading of the monotonic clock at virtual time zero. The clock does not start at zero, because some runtimes
/// treat a time near zero as "never".
const MONOTONIC_ORIGIN: Duration = Duration::from_secs(1000);

/// The time at which a timeout expires.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Deadline {
    /// A virtual time.
    Virtual(Duration),
    /// A wall-clock time. The corresponding virtual time depends on the skew of the guest's wall clock, and the skew
    /// can change during the wait.
    Wall(Duration),
}

impl Deadline {
    /// Returns a deadline that is reached when a clock shows `reading`. `clock_id` is a Linux clock ID, such as
    /// `CLOCK_REALTIME`.
    pub(crate) fn on_clock(clock_id: i32, reading: Duration) -> Deadline {
        if is_wall_clock(clock_id) {
            Deadline::Wall(reading)
        } else {
            Deadline::Virtual(reading.saturating_sub(MONOTONIC_ORIGIN))
        }
    }
}

pub(crate) struct Clock {
    pub memory: SharedMemory,
    now: Duration,
    /// The wall-clock time at virtual time zero, without clock skew.
    date: Duration,
    /// The wall-clock time at virtual time zero, including any clock skew.
    wall_origin: Duration,
}

impl Clock {
    pub(crate) fn new(date: Duration, now: Duration) -> io::Result<Clock> {
        let memory = SharedMemory::new()?;
        memory.write(0, arch::shared_code())?;
        let mut clock = Clock {
            memory,
            now,
            date,
            wall_origin: date,
        };
        clock.advance_to(now);
        Ok(clock)
    }

    pub(crate) fn now(&self) -> Duration {
        self.now
    }

    /// Advances virtual time to `now`, and updates the guest's clocks.
    pub(crate) fn advance_to(&mut self, now: Duration) {
        self.now = self.now.max(now);
        for (offset, origin) in [
            (WALL_CLOCK_SHM_OFFSET, self.wall_origin),
            (MONOTONIC_CLOCK_SHM_OFFSET, MONOTONIC_ORIGIN),
        ] {
            // Ticks may have put the clock ahead of virtual time. The clock must not go backward.
            let reading = nanoseconds(origin + self.now).max(self.memory.load(offset));
            self.memory.store(offset, reading);
        }
        self.memory.store(READS_LEFT_OFFSET, CLOCK_READ_ALLOWANCE);
    }

    /// Sets the skew of the wall clock to `skew_ms` milliseconds.
    pub(crate) fn set_skew(&mut self, skew_ms: i64) {
        let magnitude = Duration::from_millis(skew_ms.unsigned_abs());
        let origin = if skew_ms < 0 {
            self.date.saturating_sub(magnitude)
        } else {
            self.date + magnitude
        };
        if origin != self.wall_origin {
            self.wall_origin = origin;
            self.memory
                .store(WALL_CLOCK_SHM_OFFSET, nanoseconds(origin + self.now));
        }
    }

    /// Reads the clock `clock_id` and advances it by one tick, just as a read by the guest itself does.
    pub(crate) fn read(&self, clock_id: i32) -> Duration {
        let offset = if is_wall_clock(clock_id) {
            WALL_CLOCK_SHM_OFFSET
        } else {
            MONOTONIC_CLOCK_SHM_OFFSET
        };
        let reading = self.memory.load(offset).saturating_add(TICK_NANOS);
        self.memory.store(offset, reading);
        self.memory.store(
            READS_LEFT_OFFSET,
            self.memory.load(READS_LEFT_OFFSET).saturating_sub(1),
        );
        Duration::from_nanos(reading as u64)
    }

    /// Returns the wall-clock time without advancing the clock.
    pub(crate) fn wall(&self) -> Duration {
        Duration::from_nanos(self.memory.load(WALL_CLOCK_SHM_OFFSET) as u64)
    }

    /// Returns whether the guest has used up its allowance of clock reads. If so, also resets the allowance.
    pub(crate) fn reset_reads_if_exhausted(&self) -> bool {
        let is_exhausted = self.memory.load(READS_LEFT_OFFSET) < 0;
        if is_exhausted {
            self.memory.store(READS_LEFT_OFFSET, CLOCK_READ_ALLOWANCE);
        }
        is_exhausted
    }

    /// Returns a deadline that is `timeout` after the current reading of the monotonic clock.
    pub(crate) fn deadline_after(&self, timeout: Duration) -> Deadline {
        let reading = Duration::from_nanos(self.memory.load(MONOTONIC_CLOCK_SHM_OFFSET) as u64);
        Deadline::Virtual(self.now.max(reading.saturating_sub(MONOTONIC_ORIGIN)) + timeout)
    }

    /// Returns the virtual time of a deadline, without rounding.
    pub(crate) fn time_of(&self, deadline: Deadline) -> Duration {
        match deadline {
            Deadline::Virtual(time) => time,
            Deadline::Wall(reading) => reading.saturating_sub(self.wall_origin),
        }
    }

    /// Returns the virtual time at which a timeout actually expires, which is the first multiple of [`RESOLUTION`]
    /// after its deadline.
    pub(crate) fn expiry(&self, deadline: Deadline) -> Duration {
        let time = self.time_of(deadline);
        let step = RESOLUTION.subsec_nanos();
        Duration::new(time.as_secs(), (time.subsec_nanos() / step + 1) * step)
    }

    pub(crate) fn has_expired(&self, deadline: Deadline) -> bool {
        self.expiry(deadline) <= self.now
    }
}

fn is_wall_clock(clock_id: i32) -> bool {
    use libc::{CLOCK_REALTIME, CLOCK_REALTIME_ALARM, CLOCK_REALTIME_COARSE, CLOCK_TAI};
    matches!(
        clock_id,
        CLOCK_REALTIME | CLOCK_REALTIME_COARSE | CLOCK_REALTIME_ALARM | CLOCK_TAI
    )
}

fn nanoseconds(time: Duration) -> i64 {
    time.as_nanos().try_into().unwrap_or(i64::MAX)
}
