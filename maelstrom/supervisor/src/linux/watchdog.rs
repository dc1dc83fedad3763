//! Interrupts a guest thread that does not return control to the supervisor. A *guest* is a program that the supervisor
//! runs under ptrace.
//!
//! The supervisor blocks until the guest's next ptrace stop, and has no timeout. The watchdog therefore runs on a
//! separate thread. It periodically samples the CPU time and the state of the running guest thread. To interrupt the
//! guest thread, the watchdog sends it a `SIGSTOP`, which the supervisor intercepts.
//!
//! A *step* begins when the supervisor resumes a guest thread, and ends at that thread's next ptrace stop. An *instant*
//! is all the work that the guest does at one point in virtual time. It corresponds to one call to `Guest::run`, and
//! can have many steps.

use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread::JoinHandle;
use std::time::Duration;
use std::{fs, io};

use syscalls::Sysno;

use super::kernel::tracee::{Stop, Tracee};

/// The CPU time limit per instant, as a multiple of the limit per step. If a guest makes system calls in an endless
/// loop, each step is short, so only the limit per instant stops the loop. The supervisor's CPU time also counts toward
/// this limit, because the supervisor does most of the work in such a loop.
const INSTANT_LIMIT_FACTOR: u32 = 2;

/// A thread that gets another try has already been seen spinning, so the user need not wait as long again.
const SHORT_INSTANT_DIVISOR: u32 = 16;

/// [`Alarm::PossibleSpin`], if enabled, is raised once a step has used this much CPU time. The kernel counts CPU time
/// in ticks of 10 ms, so this is two ticks. A typical message handler takes far less than one tick.
const SPIN_ALARM_THRESHOLD: Duration = Duration::from_millis(20);

/// The longest wall-clock time that a guest thread may sleep in one system call.
const MAX_BLOCKED_TIME: Duration = Duration::from_secs(5);

/// The longest and shortest time between samples. After an alarm, the interval drops to the minimum, and then doubles
/// with each sample. Short intervals help a guest that repeatedly fills its output pipe. Each time, the guest stays
/// blocked until a sample detects the full pipe.
const MAX_INTERVAL: Duration = Duration::from_millis(10);
const MIN_INTERVAL: Duration = Duration::from_micros(200);

/// The reason why the watchdog interrupted a thread.
#[derive(Clone, Copy)]
pub(crate) enum Alarm {
    /// The thread is blocked in a `write` to a full pipe. This happens with writes that the supervisor does not
    /// intercept.
    FullPipe,
    /// The thread has been running for a while, and might be spinning on a lock.
    PossibleSpin,
    /// The CPU time limit per step or per instant was reached. The field is the CPU time used.
    CpuLimit(Duration),
    /// The thread has been asleep in a system call for too long.
    Blocked,
}

#[derive(Default)]
struct WatchState {
    /// The guest thread that is currently running.
    running_tracee: Option<Tracee>,
    /// The sequence numbers of the current step and the current instant.
    step: u64,
    instant: u64,
    is_spin_alarm_enabled: bool,
    /// Whether the CPU time limits of this instant are divided by [`SHORT_INSTANT_DIVISOR`].
    is_short_instant: bool,
    /// Returns whether the supervisor's user has given up on the guests.
    should_stop: Option<Box<dyn Fn() -> bool + Send>>,
    alarm: Option<Alarm>,
    is_finished: bool,
}

pub(crate) struct Watchdog {
    state: Arc<Mutex<WatchState>>,
    thread: JoinHandle<()>,
}

impl Watchdog {
    /// Starts a watchdog. `step_cpu_limit` is the CPU time limit per step.
    pub(crate) fn start(step_cpu_limit: Duration) -> io::Result<Watchdog> {
        let state = Arc::default();
        let shared = Arc::clone(&state);
        let supervisor_proc_dir = Path::new("/proc").join(fs::read_link("/proc/thread-self")?);
        let thread = std::thread::Builder::new()
            .name("watchdog".to_owned())
            .spawn(move || watch(&shared, &supervisor_proc_dir, step_cpu_limit))?;
        Ok(Watchdog { state, thread })
    }

    pub(crate) fn begin_instant(&self) {
        let mut state = lock(&self.state);
        state.instant += 1;
        state.alarm = None;
        state.is_spin_alarm_enabled = false;
        state.is_short_instant = false;
    }

    /// Begins an instant with a fraction of the usual CPU time.
    pub(crate) fn begin_short_instant(&self) {
        self.begin_instant();
        lock(&self.state).is_short_instant = true;
    }

    /// Sets whether [`Alarm::PossibleSpin`] is raised during the rest of this instant.
    pub(crate) fn set_spin_alarm_enabled(&self, enabled: bool) {
        lock(&self.state).is_spin_alarm_enabled = enabled;
    }

    /// Raises [`Alarm::CpuLimit`] early whenever `should_stop` returns `true`.
    pub(crate) fn stop_when(&self, should_stop: Box<dyn Fn() -> bool + Send>) {
        lock(&self.state).should_stop = Some(should_stop);
    }

    /// Waits for a resumed thread to stop.
    pub(crate) fn wait(&self, tracee: Tracee) -> io::Result<Stop> {
        {
            let mut state = lock(&self.state);
            state.running_tracee = Some(tracee);
            state.step += 1;
        }
        let stop = tracee.wait();
        lock(&self.state).running_tracee = None;
        stop
    }

    /// Returns and clears the reason for the watchdog's last `SIGSTOP`.
    pub(crate) fn take_alarm(&self) -> Option<Alarm> {
        lock(&self.state).alarm.take()
    }
}

impl Drop for Watchdog {
    fn drop(&mut self) {
        lock(&self.state).is_finished = true;
        self.thread.thread().unpark();
    }
}

fn lock(state: &Mutex<WatchState>) -> MutexGuard<'_, WatchState> {
    state.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Takes samples until the watchdog is dropped. `supervisor_proc_dir` is the `/proc` directory of the supervisor's
/// thread.
fn watch(state: &Mutex<WatchState>, supervisor_proc_dir: &Path, step_cpu_limit: Duration) {
    let mut sampler = Sampler::default();
    let mut interval = MAX_INTERVAL;
    loop {
        std::thread::park_timeout(interval);
        // Hold the lock until the signal is sent. The supervisor then cannot reap the guest thread in the meantime, so
        // the thread's ID cannot be reused.
        let mut state = lock(state);
        if state.is_finished {
            return;
        }
        let limit = if state.is_short_instant {
            step_cpu_limit / SHORT_INSTANT_DIVISOR
        } else {
            step_cpu_limit
        };
        let alarm = sampler.sample(&state, supervisor_proc_dir, interval, limit);
        interval = (interval * 2).min(MAX_INTERVAL);
        if let (Some(alarm), Some(tracee)) = (alarm, state.running_tracee) {
            state.alarm = Some(alarm);
            let _ = tracee.signal(libc::SIGSTOP);
            interval = MIN_INTERVAL;
        }
    }
}

/// Adds up the sampled times for the current step and the current instant.
#[derive(Default)]
struct Sampler {
    step: u64,
    instant: u64,
    /// The most recently sampled guest thread, and its total CPU time at that moment.
    last_sample: Option<(Tracee, Duration)>,
    /// The supervisor's CPU time when the instant was first sampled.
    supervisor_cpu_baseline: Option<Duration>,
    step_cpu: Duration,
    instant_cpu: Duration,
    blocked_time: Duration,
}

impl Sampler {
    fn sample(
        &mut self,
        state: &WatchState,
        supervisor_proc_dir: &Path,
        interval: Duration,
        step_cpu_limit: Duration,
    ) -> Option<Alarm> {
        let step = state.step;
        let instant = state.instant;
        if instant != self.instant {
            *self = Sampler {
                step,
                instant,
                ..Sampler::default()
            };
            return None;
        }
        let tracee = state.running_tracee?;
        let stat = ProcStat::read(Path::new(&format!("/proc/{0}/task/{0}", tracee.real_id())))?;
        let supervisor_cpu_total = ProcStat::read(supervisor_proc_dir)?.cpu_time;
        let baseline = *self
            .supervisor_cpu_baseline
            .get_or_insert(supervisor_cpu_total);
        let supervisor_cpu = supervisor_cpu_total - baseline;
        self.record_cpu_time(tracee, stat.cpu_time, step);

        let should_stop = state
            .should_stop
            .as_ref()
            .is_some_and(|should_stop| should_stop());
        if self.step_cpu >= step_cpu_limit || should_stop {
            Some(Alarm::CpuLimit(self.step_cpu))
        } else if self.instant_cpu + supervisor_cpu >= INSTANT_LIMIT_FACTOR * step_cpu_limit {
            Some(Alarm::CpuLimit(self.instant_cpu + supervisor_cpu))
        } else if !stat.is_sleeping {
            self.blocked_time = Duration::ZERO;
            (state.is_spin_alarm_enabled && self.step_cpu >= SPIN_ALARM_THRESHOLD)
                .then_some(Alarm::PossibleSpin)
        } else if is_in_write(tracee) {
            Some(Alarm::FullPipe)
        } else {
            self.blocked_time += interval;
            (self.blocked_time >= MAX_BLOCKED_TIME).then_some(Alarm::Blocked)
        }
    }

    /// Adds the CPU time that `tracee` has used since the last sample to the instant and the step.
    /// If `step` is a new step, resets the step's times instead of adding to them.
    fn record_cpu_time(&mut self, tracee: Tracee, total_cpu: Duration, step: u64) {
        let cpu_delta = match self.last_sample {
            Some((last_tracee, last_total)) if last_tracee == tracee => {
                total_cpu.saturating_sub(last_total)
            }
            _ => Duration::ZERO,
        };
        self.last_sample = Some((tracee, total_cpu));
        self.instant_cpu += cpu_delta;
        if step == self.step {
            self.step_cpu += cpu_delta;
        } else {
            self.step = step;
            self.step_cpu = Duration::ZERO;
            self.blocked_time = Duration::ZERO;
        }
    }
}

/// Returns the CPU time of a process, given its directory in `/proc`.
pub(crate) fn cpu_time(proc_dir: &Path) -> Option<Duration> {
    ProcStat::read(proc_dir).map(|stat| stat.cpu_time)
}

/// The fields of a `stat` file in `/proc` that the watchdog uses.
struct ProcStat {
    cpu_time: Duration,
    /// Whether the thread is in an interruptible sleep. Waiting for disk I/O or for a CPU does not count.
    is_sleeping: bool,
}

impl ProcStat {
    // The indices of `state`, `utime` and `stime` among the fields that follow the thread's name.
    const STATE_FIELD: usize = 0;
    const USER_TIME_FIELD: usize = 11;
    const KERNEL_TIME_FIELD: usize = 12;

    fn read(proc_dir: &Path) -> Option<ProcStat> {
        let stat = fs::read(proc_dir.join("stat")).ok()?;
        let stat = String::from_utf8_lossy(&stat);
        // Split the text that follows the thread's name. The name is in parentheses, and may itself contain spaces and
        // parentheses, so search for the last `)`.
        let (_, after_name) = stat.rsplit_once(") ")?;
        let fields: Vec<&str> = after_name.split(' ').collect();
        let ticks = |index: usize| fields.get(index)?.parse::<u64>().ok();
        let milliseconds = (ticks(Self::USER_TIME_FIELD)? + ticks(Self::KERNEL_TIME_FIELD)?) * 1000;
        Some(ProcStat {
            cpu_time: Duration::from_millis(milliseconds / rustix::param::clock_ticks_per_second()),
            is_sleeping: fields[Self::STATE_FIELD] == "S",
        })
    }
}

fn is_in_write(Tracee(id): Tracee) -> bool {
    fs::read_to_string(format!("/proc/{id}/syscall"))
        .is_ok_and(|call| call.starts_with(&format!("{} ", Sysno::write.id())))
}
