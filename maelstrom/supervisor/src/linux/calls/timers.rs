//! Emulates `alarm`, `setitimer`, POSIX timers and timerfds in virtual (simulated) time. When such a timer fires, it
//! sends a signal or makes a descriptor readable.
//!
//! A *guest* is a program that runs under the supervisor. In the handlers for system calls, the parameter `id`
//! identifies the guest's thread that made the call.

use std::collections::BTreeMap;
use std::io;
use std::os::fd::{AsFd, AsRawFd};
use std::time::Duration;

use syscalls::Sysno;

use super::time::{read_timespec, read_timeval, timespec, timeval};
use crate::Error;
use crate::platform::clock::Deadline;
use crate::platform::descriptor::Descriptor;
use crate::platform::guest::Guest;
use crate::platform::kernel::tracee::{
    SIGNAL_CODE_INDEX, SIGNAL_NUMBER_INDEX, SIGNAL_SENDER_INDEX, SignalInfo, Tracee,
};
use crate::platform::system_error;
use crate::platform::thread::{Abort, HandlerResult, Id, Transition};

/// The index of `si_value` in a [`SignalInfo`].
const SIGNAL_VALUE_INDEX: usize = 6;

/// The offset of `it_value` in `itimerspec` and `itimerval`. It follows `it_interval`.
const VALUE_OFFSET: u64 = 16;

/// Identifies a timer within its process.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum TimerId {
    /// The timer that `alarm` and `setitimer` share.
    Alarm,
    Posix(i32),
    /// A timerfd, identified by its descriptor. The supervisor gives the guest an eventfd in place of a real timerfd.
    /// The two behave the same when they are read or polled.
    Timerfd(i32),
}

/// The effect of a timer when it fires.
#[derive(Clone, Copy)]
enum Action {
    Nothing,
    Signal {
        info: SignalInfo,
        /// The thread that receives the signal, or `None` for the whole process.
        thread: Option<Id>,
    },
    /// Increments an eventfd, unless the guest has closed it. The `u64` is the eventfd's *kernel ID*, a number that
    /// Linux shows in `/proc`. All duplicates of a descriptor have the same kernel ID.
    Eventfd(u64),
}

struct Timer {
    /// The timer's clock, such as `CLOCK_MONOTONIC`. Absolute expiration times refer to this clock.
    clock: i32,
    action: Action,
    /// The next expiration, or `None` if the timer is disarmed.
    deadline: Option<Deadline>,
    /// The period of a repeating timer, or zero for a timer that fires once.
    interval: Duration,
}

impl Timer {
    fn new(clock: i32, action: Action) -> Timer {
        Timer {
            clock,
            action,
            deadline: None,
            interval: Duration::ZERO,
        }
    }

    /// Returns whether the timer increments the eventfd with this kernel ID.
    fn has_eventfd(&self, kernel_id: u64) -> bool {
        matches!(self.action, Action::Eventfd(id) if id == kernel_id)
    }
}

/// All timers of a guest, keyed by the owning process and the timer's ID.
#[derive(Default)]
pub(crate) struct Timers {
    by_key: BTreeMap<(Id, TimerId), Timer>,
}

impl Timers {
    pub(crate) fn deadlines(&self) -> impl Iterator<Item = Deadline> {
        self.by_key.values().filter_map(|timer| timer.deadline)
    }

    pub(crate) fn remove_all(&mut self, process: Id) {
        self.by_key.retain(|(owner, _), _| *owner != process);
    }

    pub(crate) fn remove_posix_timers(&mut self, process: Id) {
        self.by_key.retain(|(owner, timer_id), _| {
            *owner != process || !matches!(timer_id, TimerId::Posix(_))
        });
    }
}

/// A new setting for a timer, like `struct itimerspec`. `value` specifies the first expiration. A `value` of zero
/// disarms the timer.
struct Setting {
    interval: Duration,
    value: Duration,
    is_absolute: bool,
}

impl Setting {
    fn relative(interval: Duration, value: Duration) -> Setting {
        Setting {
            interval,
            value,
            is_absolute: false,
        }
    }
}

impl Guest {
    pub(in crate::platform) fn fire_timers(&mut self) -> Result<(), Error> {
        let now = self.clock.now();
        let mut expirations = Vec::new();
        for (key, timer) in &mut self.timers.by_key {
            let Some(deadline) = timer.deadline.take_if(|end| self.clock.has_expired(*end)) else {
                continue;
            };
            let lateness = (now - self.clock.time_of(deadline)).as_nanos();
            let interval = timer.interval.as_nanos();
            // Schedule the next expiration. A one-shot timer has a zero interval, so `checked_rem` returns `None`.
            if let Some(nanos_into_period) = lateness.checked_rem(interval) {
                let next = timer.interval - Duration::from_nanos(nanos_into_period as u64);
                timer.deadline = Some(Deadline::Virtual(now + next));
            }
            let count = 1 + lateness.checked_div(interval).unwrap_or(0) as u64;
            expirations.push((*key, timer.action, count));
        }
        for (key, action, count) in expirations {
            self.fire_timer(key, action, count)
                .map_err(system_error("fire a timer"))?;
        }
        Ok(())
    }

    fn fire_timer(&mut self, key: (Id, TimerId), action: Action, count: u64) -> io::Result<()> {
        let (process, timer_id) = key;
        match (action, timer_id) {
            (Action::Signal { info, thread }, _) => {
                let target = thread.and_then(|id| self.threads.get(&id));
                let has_target_exited = thread.is_some() && target.is_none();
                if !has_target_exited {
                    let leader = self.processes[&process].leader;
                    leader.queue_signal(target.map(|thread| thread.tracee), info)?;
                    self.record_signal(process);
                }
            }
            (Action::Eventfd(expected_id), TimerId::Timerfd(fd)) => {
                if let Some(file) = self.find_eventfd(process, fd, expected_id) {
                    rustix::io::write(&file, &count.to_ne_bytes())?;
                } else {
                    self.timers.by_key.remove(&key);
                }
            }
            _ => {}
        }
        Ok(())
    }

    /// Finds the eventfd whose kernel ID is `expected_id`. First tries `fd`, the eventfd's original descriptor. If that
    /// fails, searches all of the process's descriptors, because the process may have closed `fd` and kept a duplicate.
    fn find_eventfd(&self, process: Id, fd: i32, expected_id: u64) -> Option<Descriptor> {
        let duplicate_if_matching = |fd: u64| {
            let file = self.descriptor(process, fd).ok()?;
            (eventfd_id(&file) == Some(expected_id)).then_some(file)
        };
        if let Some(file) = duplicate_if_matching(fd as u64) {
            return Some(file);
        }
        let leader = self.processes[&process].leader;
        std::fs::read_dir(format!("/proc/{}/fd", leader.real_id()))
            .ok()?
            .filter_map(|entry| entry.ok()?.file_name().to_str()?.parse().ok())
            .find_map(duplicate_if_matching)
    }

    /// Creates the alarm timer of the calling process if it does not exist yet. Returns the timer's key in `Timers`.
    fn ensure_alarm_timer(&mut self, id: Id) -> (Id, TimerId) {
        let key = (self.thread(id).process, TimerId::Alarm);
        let action = signal_action(libc::SIGALRM, 0, 0, None);
        self.timers
            .by_key
            .entry(key)
            .or_insert(Timer::new(libc::CLOCK_MONOTONIC, action));
        key
    }

    pub(super) fn handle_alarm_call(&mut self, id: Id) -> HandlerResult {
        let (_, [delay_seconds, ..]) = self.tracee_and_arguments(id);
        let value = Duration::from_secs((delay_seconds as u32).into());
        let key = self.ensure_alarm_timer(id);
        let [_, remaining] = self.set_timer(key, Some(Setting::relative(Duration::ZERO, value)))?;
        // Linux rounds the remaining time to the nearest second, but never reports zero for an armed timer.
        let seconds = remaining.as_secs_f64().round() as i64;
        let minimum = if remaining.is_zero() { 0 } else { 1 };
        Ok(Transition::returning(seconds.max(minimum)))
    }

    /// Handles `setitimer` and `getitimer`.
    pub(super) fn handle_interval_timer(&mut self, id: Id, call: Sysno) -> HandlerResult {
        let (tracee, [first, second, third, ..]) = self.tracee_and_arguments(id);
        let key = self.ensure_alarm_timer(id);
        let mut setting = None;
        let mut result_address = second;
        if call == Sysno::setitimer {
            let interval = read_timeval(tracee, second)?.ok_or(Abort::Errno(libc::EFAULT))?;
            let value = read_timeval(tracee, second + VALUE_OFFSET)?.unwrap_or_default();
            setting = Some(Setting::relative(interval, value));
            result_address = third;
        }
        // Only `ITIMER_REAL` can fire. `ITIMER_VIRTUAL` and `ITIMER_PROF` count CPU time, which never advances here
        // because computation takes no virtual time.
        let mut old = [Duration::ZERO; 2];
        if first as i32 == libc::ITIMER_REAL {
            old = self.set_timer(key, setting)?;
        }
        let [[a, b], [c, d]] = old.map(timeval);
        tracee.write_words(result_address, [a, b, c, d])?;
        Ok(Transition::returning(0))
    }

    pub(super) fn create_posix_timer(&mut self, id: Id) -> HandlerResult {
        let (tracee, [clock, sigevent_address, result_address, ..]) = self.tracee_and_arguments(id);
        let process = self.thread(id).process;
        let clock = clock as i32;
        let mut timer_id = 0;
        while self
            .timers
            .by_key
            .contains_key(&(process, TimerId::Posix(timer_id)))
        {
            timer_id += 1;
        }
        let counts_cpu_time = clock < 0
            || clock == libc::CLOCK_PROCESS_CPUTIME_ID
            || clock == libc::CLOCK_THREAD_CPUTIME_ID;
        let action = if counts_cpu_time {
            Action::Nothing
        } else if sigevent_address == 0 {
            signal_action(libc::SIGALRM, timer_id, timer_id as u64, None)
        } else {
            read_sigevent(tracee, sigevent_address, timer_id)?
        };
        tracee.write_i32(result_address, timer_id)?;
        let key = (process, TimerId::Posix(timer_id));
        self.timers.by_key.insert(key, Timer::new(clock, action));
        Ok(Transition::returning(0))
    }

    pub(super) fn handle_posix_timer(&mut self, id: Id, call: Sysno) -> HandlerResult {
        let (_, [timer_id, ..]) = self.tracee_and_arguments(id);
        let key = (self.thread(id).process, TimerId::Posix(timer_id as i32));
        match call {
            Sysno::timer_getoverrun => Ok(Transition::returning(0)),
            Sysno::timer_delete => match self.timers.by_key.remove(&key) {
                Some(_) => Ok(Transition::returning(0)),
                None => Err(Abort::Errno(libc::EINVAL)),
            },
            _ => self.get_or_set_timer(id, key, call == Sysno::timer_settime),
        }
    }

    pub(super) fn create_timerfd(&mut self, id: Id) -> HandlerResult {
        let (_, [clock, flags, ..]) = self.tracee_and_arguments(id);
        let process = self.thread(id).process;
        let fd = self.execute_call(id, Sysno::eventfd2, &[0, flags])?;
        if fd >= 0 {
            let file = self.descriptor(id, fd as u64)?;
            let kernel_id = eventfd_id(&file).ok_or(Abort::Errno(libc::ENOSYS))?;
            // The kernel reuses the IDs of closed eventfds. If an older timer has the same kernel
            // ID, its eventfd has been closed, so remove that timer.
            self.timers
                .by_key
                .retain(|_, timer| !timer.has_eventfd(kernel_id));
            let key = (process, TimerId::Timerfd(fd as i32));
            let timer = Timer::new(clock as i32, Action::Eventfd(kernel_id));
            self.timers.by_key.insert(key, timer);
        }
        Ok(Transition::returning(fd))
    }

    /// Handles `timerfd_settime` and `timerfd_gettime`.
    pub(super) fn handle_timerfd(&mut self, id: Id, call: Sysno) -> HandlerResult {
        let (_, [fd, ..]) = self.tracee_and_arguments(id);
        let file = self.descriptor(id, fd)?;
        let kernel_id = eventfd_id(&file).ok_or(Abort::Errno(libc::EINVAL))?;
        // Find the timer by its kernel ID instead of its descriptor. The descriptor may be a duplicate, or may have
        // been inherited from another process.
        let key = self
            .timers
            .by_key
            .iter()
            .find(|(_, timer)| timer.has_eventfd(kernel_id))
            .map(|(key, _)| *key)
            .ok_or(Abort::Errno(libc::EINVAL))?;
        let is_settime = call == Sysno::timerfd_settime;
        if is_settime && !file.poll(rustix::event::PollFlags::IN)?.is_empty() {
            // A new setting discards any expirations that the guest has not read yet.
            rustix::io::read(&file, &mut [0; 8]).map_err(io::Error::from)?;
        }
        self.get_or_set_timer(id, key, is_settime)
    }

    /// Handles `timer_settime`, `timer_gettime`, `timerfd_settime` and `timerfd_gettime`.
    fn get_or_set_timer(&mut self, id: Id, key: (Id, TimerId), is_settime: bool) -> HandlerResult {
        let (tracee, [_, second, new, old, ..]) = self.tracee_and_arguments(id);
        let mut setting = None;
        let mut result_address = second;
        if is_settime {
            result_address = old;
            setting = Some(Setting {
                interval: read_timespec(tracee, new)?.ok_or(Abort::Errno(libc::EFAULT))?,
                value: read_timespec(tracee, new + VALUE_OFFSET)?.unwrap_or_default(),
                is_absolute: second as i32 & libc::TIMER_ABSTIME != 0,
            });
        }
        let [[a, b], [c, d]] = self.set_timer(key, setting)?.map(timespec);
        tracee.write_words(result_address, [a, b, c, d])?;
        Ok(Transition::returning(0))
    }

    /// Applies `setting` to a timer, or only reads the timer if `setting` is `None`. Returns the timer's previous
    /// setting, as `[interval, remaining time]`.
    fn set_timer(
        &mut self,
        key: (Id, TimerId),
        setting: Option<Setting>,
    ) -> Result<[Duration; 2], Abort> {
        let clock = &self.clock;
        let timer = self
            .timers
            .by_key
            .get_mut(&key)
            .ok_or(Abort::Errno(libc::EINVAL))?;
        let remaining = timer
            .deadline
            .map(|end| clock.time_of(end).saturating_sub(clock.now()));
        let previous = [timer.interval, remaining.unwrap_or_default()];
        if let Some(setting) = setting {
            let deadline = if setting.is_absolute {
                Deadline::on_clock(timer.clock, setting.value)
            } else {
                clock.deadline_after(setting.value)
            };
            // If the deadline has already passed, the timer should fire immediately. However, timers fire only at the
            // start of `Guest::run`. Use a zero timeout instead, which expires as soon as possible.
            let deadline = if clock.has_expired(deadline) {
                clock.deadline_after(Duration::ZERO)
            } else {
                deadline
            };
            timer.deadline = (!setting.value.is_zero()).then_some(deadline);
            timer.interval = setting.interval;
        }
        Ok(previous)
    }
}

/// Reads a `struct sigevent`, and returns the action that it requests for a POSIX timer.
fn read_sigevent(tracee: Tracee, address: u64, timer_id: i32) -> Result<Action, Abort> {
    let [value, signal_and_method, thread] = tracee.read_words(address)?;
    let signal = signal_and_method as i32;
    let method = (signal_and_method >> 32) as i32;
    if method == libc::SIGEV_NONE {
        return Ok(Action::Nothing);
    }
    if !(1..=64).contains(&signal) {
        return Err(Abort::Errno(libc::EINVAL));
    }
    let thread = (method == libc::SIGEV_THREAD_ID).then_some(thread as Id);
    Ok(signal_action(signal, timer_id, value, thread))
}

fn signal_action(signal: i32, timer_id: i32, value: u64, thread: Option<Id>) -> Action {
    let mut info = SignalInfo::default();
    info[SIGNAL_NUMBER_INDEX] = signal;
    info[SIGNAL_CODE_INDEX] = libc::SI_TIMER;
    // For a timer signal, the sender field (`si_pid`) holds the timer's ID (`si_timerid`).
    info[SIGNAL_SENDER_INDEX] = timer_id;
    info[SIGNAL_VALUE_INDEX] = value as i32;
    info[SIGNAL_VALUE_INDEX + 1] = (value >> 32) as i32;
    Action::Signal { info, thread }
}

/// Returns the kernel ID of an eventfd. The inode cannot identify an eventfd, because all eventfds share one inode.
fn eventfd_id(file: &Descriptor) -> Option<u64> {
    let path = format!("/proc/self/fdinfo/{}", file.as_fd().as_raw_fd());
    std::fs::read_to_string(path)
        .ok()?
        .lines()
        .find_map(|line| line.strip_prefix("eventfd-id:")?.trim().parse().ok())
}
