//! Runs the threads of a guest (a supervised program) one at a time, in an order determined by the seed.
//!
//! A thread's *time slice* starts when the thread is scheduled, and ends when it yields, blocks or exits. If preemption
//! is enabled, a thread can also be *paused* in the middle of its work. A pause lasts for a short period of virtual
//! time (see module `preempt`).
//!
//! The *watchdog* is a thread of the supervisor. If a guest thread goes too long without a ptrace stop, the watchdog
//! interrupts it. Such a thread is either computing or blocked in the kernel.

use std::io;
use std::time::Duration;

use rand::RngExt;
use rustix::event::{PollFd, PollFlags};
use syscalls::Sysno;

use super::clock::RESOLUTION;
use super::descriptor::poll_now;
use super::go::poller::Poller;
use super::guest::Guest;
use super::kernel::tracee::{Stop, Tracee};
use super::preempt::PauseOpportunities;
use super::preempt::spins::RegisterSamples;
use super::system_error;
use super::thread::{
    Abort, Event, HandlerResult, Id, PendingSignals, Resume, State, Thread, Transition, Wait,
};
use super::watchdog::Alarm;
use crate::Error;

/// The maximum number of context switches at a single instant of virtual time. If a guest reaches this limit, all of
/// its threads are *suspended* while virtual time advances a little. Without a limit, two threads that keep waking each
/// other would prevent virtual time from advancing.
const MAX_SWITCHES: u32 = 1000;
/// The maximum amount of output at a single instant of virtual time. A guest that exceeds this limit is suspended too.
const MAX_OUTPUT_BYTES: usize = 1 << 20;

/// The maximum length of a suspension. The first suspension lasts for [`RESOLUTION`], and each consecutive suspension
/// is twice as long as the previous one. A short burst of work is therefore barely delayed. If a guest stays busy, its
/// suspensions quickly grow to this maximum. The maximum is long enough that such a guest uses about as much CPU time
/// as it would without simulation.
const MAX_SUSPENSION: Duration = Duration::from_millis(50);

/// If several threads are runnable, the scheduler sometimes ends a time slice just before a write to stdout or stderr.
/// This exposes races around logging and sending messages. One in this many time slices is chosen at random for such a
/// yield. The supervisor does not normally intercept these writes, so each yield costs several extra ptrace stops.
const YIELD_AT_WRITE_ODDS: u32 = 4;

/// A thread is considered to be in a busy loop once it has polled or yielded this many times without blocking. Each
/// further poll or yield then delays the thread. A normal event loop polls only a few times per message.
const BUSY_LOOP_THRESHOLD: u32 = 64;

/// The longest delay per iteration of a busy loop. A longer delay would make the loop's timers noticeably late.
const MAX_BUSY_WAIT: Duration = Duration::from_millis(1);

/// The kernel-internal error code of an interrupted system call. The kernel then either fails the call with `EINTR` or
/// restarts it.
const ERESTARTSYS: i64 = 512;

/// The state of the running thread's time slice.
struct TimeSlice {
    /// Whether the time slice ends just before the thread's next write to stdout or stderr.
    yields_at_write: bool,
    /// Whether the thread has filled an output pipe. If so, the supervisor drains the pipes before each further write.
    has_filled_pipe: bool,
    /// The number of output bytes that were buffered when the time slice began.
    initial_output_len: usize,
    /// The number of remaining opportunities to pause the thread in this time slice.
    opportunities: PauseOpportunities,
    /// The file descriptor (1 or 2) of the write in progress, if the scheduler may pause the thread after that write.
    /// Otherwise, `None`.
    pending_write: Option<u64>,
    /// The thread's registers, sampled each time the watchdog interrupts the thread. The samples show whether the
    /// thread is spinning.
    register_samples: RegisterSamples,
}

impl Thread {
    /// Returns whether the thread has polled or yielded too often without blocking.
    pub(super) fn is_in_busy_loop(&self) -> bool {
        self.idle_polls >= BUSY_LOOP_THRESHOLD
    }
}

impl Guest {
    pub(super) fn run_until_idle(&mut self) -> Result<(), Error> {
        self.fire_timers()?;
        let initial_output_len = self.streams.buffered_output_len();
        for switches in 0.. {
            let mut runnable = self
                .runnable_threads(switches > 0)
                .map_err(system_error("poll descriptors"))?;
            if runnable.is_empty() || self.exit_status.is_some() || self.halted_before().is_some() {
                self.consecutive_suspensions = 0;
                break;
            }
            if switches == MAX_SWITCHES
                || self.streams.buffered_output_len() - initial_output_len > MAX_OUTPUT_BYTES
            {
                self.suspend();
                break;
            }
            let has_one_runnable_thread = runnable.len() == 1;
            self.deprioritize_paused_threads(&mut runnable);
            // Use the RNG only if there is a choice between threads. Single-threaded work, such as filling a cache,
            // then consumes no random numbers, so it does not affect later scheduling decisions.
            let ((id, resume), yields_at_write) = match runnable[..] {
                [only] => (only, false),
                _ => (
                    runnable[self.scheduler_rng.random_range(0..runnable.len())],
                    self.scheduler_rng.random_ratio(1, YIELD_AT_WRITE_ODDS),
                ),
            };
            self.reset_fast_paths(has_one_runnable_thread);
            self.run_thread(id, resume, yields_at_write)?;
        }
        Ok(())
    }

    /// Suspends all threads for a time that doubles with each consecutive suspension.
    fn suspend(&mut self) {
        let duration = RESOLUTION * (1 << self.consecutive_suspensions.min(16));
        self.pending_wake = Some(self.clock.now() + duration.min(MAX_SUSPENSION));
        self.consecutive_suspensions += 1;
    }

    /// Transfers pending input and output, and returns the threads that can run now. `has_run` says whether a thread has
    /// run since the last call. If not, there is no new output.
    fn runnable_threads(&mut self, has_run: bool) -> io::Result<Vec<(Id, Resume)>> {
        self.streams.feed_stdin();
        let mut runnable = self.poll_descriptors(has_run)?;
        let is_listed =
            |runnable: &[(Id, Resume)], id| runnable.iter().any(|(other, _)| *other == id);
        let mut may_have_signals = false;
        for (&id, thread) in &self.threads {
            match &thread.state {
                State::Ready(resume) => runnable.push((id, *resume)),
                State::Waiting(wait)
                    if self.has_timed_out(id, thread) && !is_listed(&runnable, id) =>
                {
                    runnable.push((id, wait.on_timeout));
                }
                State::Waiting(_) => {
                    may_have_signals |= thread.pending_signals == PendingSignals::Possible
                }
            }
        }
        if may_have_signals {
            for (&id, thread) in &mut self.threads {
                if !is_listed(&runnable, id)
                    && let Some(resume) = thread.check_signal_interruption()
                {
                    runnable.push((id, resume));
                }
            }
        }
        runnable.sort_unstable_by_key(|(id, _)| *id);
        // Linux delivers a process-directed signal to the main thread if possible, and Python relies on that. Under the
        // supervisor, the signal goes to whichever thread runs next. So if a process has a new signal, run its main
        // thread first. The main thread has the same ID as the process.
        for (id, process) in &mut self.processes {
            if std::mem::take(&mut process.has_new_signal)
                && let Some(main_thread) = runnable.iter().find(|(thread, _)| thread == id)
            {
                return Ok(vec![*main_thread]);
            }
        }
        Ok(runnable)
    }

    fn has_timed_out(&self, id: Id, thread: &Thread) -> bool {
        self.wait_deadline(id, thread)
            .is_some_and(|deadline| self.clock.has_expired(deadline))
    }

    /// Polls the descriptors that blocked threads are waiting for, and returns the threads whose descriptors are ready.
    /// With `collects_output`, also drains the guest's output pipes.
    fn poll_descriptors(&mut self, collects_output: bool) -> io::Result<Vec<(Id, Resume)>> {
        let mut files = Vec::with_capacity(8);
        let mut awaited_events = PollFlags::empty();
        for (file, events) in self.threads.values().flat_map(Thread::awaited_files) {
            files.push(PollFd::new(file, *events));
            awaited_events |= *events;
        }
        let awaited_count = files.len();
        if collects_output {
            let outputs = self.streams.outputs.iter();
            files.extend(outputs.map(|output| PollFd::new(&output.pipe, PollFlags::IN)));
        }
        poll_now(&mut files)?;

        let (mut results, output_results) = files.split_at(awaited_count);
        let is_ready = |file: &PollFd<'_>| !file.revents().is_empty();
        let mut unblocked = Vec::new();
        if results.iter().any(is_ready) {
            for (id, thread) in &self.threads {
                let (own_results, rest) = results.split_at(thread.awaited_files().len());
                results = rest;
                if own_results.iter().any(is_ready)
                    && let Some(wait) = thread.current_wait()
                {
                    unblocked.push((*id, wait.on_event));
                }
            }
        }
        let has_output = [0, 1].map(|index| {
            collects_output && output_results[index].revents().contains(PollFlags::IN)
        });
        for (output, has_output) in self.streams.outputs.iter_mut().zip(has_output) {
            if has_output {
                output.drain();
            }
        }
        // Poll again, because draining may have unblocked a thread that waits to write.
        if awaited_events.contains(PollFlags::OUT) && has_output.contains(&true) {
            return self.poll_descriptors(false);
        }
        Ok(unblocked)
    }

    /// Runs a thread until it yields, blocks or exits.
    fn run_thread(
        &mut self,
        id: Id,
        mut resume: Resume,
        yields_at_write: bool,
    ) -> Result<(), Error> {
        let thread = self.thread(id);
        let process = thread.process;
        thread.state = State::Ready(Resume::Proceed);
        if thread.pending_signals == PendingSignals::Blocked {
            thread.pending_signals = PendingSignals::Possible;
        }
        let mut time_slice = TimeSlice {
            yields_at_write,
            has_filled_pipe: false,
            initial_output_len: self.streams.buffered_output_len(),
            opportunities: self.pause_opportunities(resume),
            pending_write: None,
            register_samples: RegisterSamples::default(),
        };
        self.watch_for_spins(id);
        if time_slice.opportunities.any_remain() {
            self.arm_breakpoints(id);
        }
        loop {
            let mut result = self.resume_thread(id, resume, &mut time_slice);
            if let Ok(Transition::Yield(next)) = result {
                let location = self.thread(id).registers.instruction_pointer();
                if let Some(pause) =
                    self.maybe_pause(id, location, &mut time_slice.opportunities, next)
                {
                    result = Ok(pause);
                }
            }
            match result {
                Ok(Transition::Continue(next)) => resume = next,
                Err(Abort::Errno(errno)) => resume = Resume::error(errno),
                Ok(Transition::Yield(next)) => {
                    self.thread(id).state = State::Ready(next);
                    break;
                }
                Ok(Transition::Wait(wait)) => {
                    self.thread(id).state = State::Waiting(wait);
                    break;
                }
                Ok(Transition::Gone) => break,
                Err(Abort::Exiting) => {
                    self.terminate_process(process);
                    break;
                }
                Err(Abort::Fatal(error)) => return Err(error),
            }
        }
        self.apply_recorded_wakes(process);
        Ok(())
    }

    /// Continues a thread in the way that `resume` describes. Some ways only finish the handling of
    /// the current ptrace stop. The others run the thread to its next one.
    fn resume_thread(
        &mut self,
        id: Id,
        resume: Resume,
        time_slice: &mut TimeSlice,
    ) -> HandlerResult {
        let thread = self.thread(id);
        let tracee = thread.tracee;
        let registers = thread.registers;
        match resume {
            Resume::Proceed | Resume::ContinueSpinning => {}
            Resume::Return(result) => tracee.set_registers(registers.with_return(result))?,
            Resume::Restart => tracee.set_registers(registers.with_restart())?,
            Resume::RerunHandler => return self.handle_call(id),
            Resume::InterruptSleep { end, address } => {
                return self.interrupt_sleep(id, end, address);
            }
            Resume::Interrupt => {
                // A system call can be reported as interrupted only after the kernel has executed it. Executing the
                // guest's own call is risky: the call could block, or its arguments could contain a simulated process
                // ID. So execute the harmless `getuid` in its place.
                self.execute_call(id, Sysno::getuid, &[])?;
                return Ok(Transition::Continue(Resume::InterruptAfterAttempt));
            }
            Resume::InterruptAfterAttempt => {
                tracee.set_registers(registers.with_result(-ERESTARTSYS))?
            }
            Resume::FinishSelect { end } => return self.finish_select(id, end),
            Resume::InterruptSelect { end } => return self.interrupt_select(id, end),
            Resume::FinishClone(child) => {
                self.finish_call(tracee)?;
                return Ok(Transition::returning(child));
            }
            Resume::StepOverBreakpoint(address) => self.pass_breakpoint(id, address)?,
        }
        self.run_to_next_stop(id, time_slice)
    }

    /// Runs a thread until it reaches a ptrace stop that concerns the scheduler.
    fn run_to_next_stop(&mut self, id: Id, time_slice: &mut TimeSlice) -> HandlerResult {
        let tracee = self.thread(id).tracee;
        let mut signal = 0;
        loop {
            if self.must_trace_all_calls(time_slice) {
                tracee.resume_until_syscall_stop(signal)?;
            } else {
                tracee.resume(signal)?;
            }
            signal = 0;
            let transition = match self.next_stop(tracee)? {
                Stop::Seccomp => return self.handle_seccomp_stop(id, time_slice),
                Stop::Call if tracee.is_entering_call()? => {
                    self.handle_call_entry(id, time_slice)?
                }
                Stop::Call => self.handle_call_exit(id, time_slice),
                Stop::Signal(libc::SIGSTOP) => return self.handle_watchdog_alarm(id, time_slice),
                Stop::Signal(libc::SIGTRAP) => {
                    let transition = self.handle_breakpoint(id, &mut time_slice.opportunities)?;
                    if transition.is_none() {
                        signal = self.signal_to_deliver(id, libc::SIGTRAP)?;
                    }
                    transition
                }
                Stop::Signal(number) => {
                    signal = self.signal_to_deliver(id, number)?;
                    None
                }
                _ => None,
            };
            if let Some(transition) = transition {
                return Ok(transition);
            }
        }
    }

    /// Returns whether the thread must also stop at the calls that the seccomp filter allows.
    fn must_trace_all_calls(&self, time_slice: &TimeSlice) -> bool {
        time_slice.yields_at_write
            || time_slice.has_filled_pipe
            || time_slice.opportunities.any_remain()
            || self
                .poller
                .as_ref()
                .is_some_and(Poller::must_trace_all_calls)
    }

    /// Handles a system call that the seccomp filter has intercepted.
    fn handle_seccomp_stop(&mut self, id: Id, time_slice: &mut TimeSlice) -> HandlerResult {
        time_slice.pending_write = None;
        let process = self.thread(id).process;
        self.apply_recorded_wakes(process);
        let registers = self.thread(id).tracee.registers()?;
        if self.restore_blocking_stdin_if_needed(id, registers)? {
            return Ok(Transition::Continue(Resume::Restart));
        }
        self.thread(id).registers = registers;
        self.handle_call(id)
    }

    /// Handles the entry into any system call. Returns `None` if the call may proceed.
    fn handle_call_entry(
        &mut self,
        id: Id,
        time_slice: &mut TimeSlice,
    ) -> Result<Option<Transition>, Abort> {
        let registers = self.thread(id).tracee.registers()?;
        if self.restore_blocking_stdin_if_needed(id, registers)? {
            return Ok(Some(Transition::Continue(Resume::Restart)));
        }
        if registers.call() == Some(Sysno::write)
            && let stream @ (1 | 2) = registers.arguments()[0]
        {
            return Ok(self.check_yield_before_write(id, stream, time_slice));
        }
        Ok(None)
    }

    /// Handles the exit from any system call. The thread may be paused if the call was a write to
    /// stdout or stderr. Returns `None` if the thread keeps running.
    fn handle_call_exit(&mut self, id: Id, time_slice: &mut TimeSlice) -> Option<Transition> {
        let stream = time_slice.pending_write.take()?;
        // Any number can identify a location. The one just before the write is `stream`.
        let location = !stream;
        self.maybe_pause(id, location, &mut time_slice.opportunities, Resume::Proceed)
    }

    /// Decides whether the time slice ends before a write to stdout or stderr. If so, returns a
    /// transition that makes the thread yield or pause. Returns `None` if the write may proceed.
    ///
    /// This method also enforces [`MAX_OUTPUT_BYTES`]. It misses most short writes until the thread has filled a pipe,
    /// but it sees every write after that. A pipe holds far less than `MAX_OUTPUT_BYTES`, so the method always sees the
    /// writes near the limit. The time slice therefore ends at the same write regardless of the pipe's capacity.
    fn check_yield_before_write(
        &mut self,
        id: Id,
        stream: u64,
        time_slice: &mut TimeSlice,
    ) -> Option<Transition> {
        // Drain the pipes first. Otherwise, a write to a full pipe would be restarted, and the thread could be paused
        // twice at the same write.
        if time_slice.has_filled_pipe || time_slice.opportunities.any_remain() {
            self.streams.drain();
        }
        if time_slice.yields_at_write
            || self.streams.buffered_output_len() - time_slice.initial_output_len > MAX_OUTPUT_BYTES
        {
            return Some(Transition::Yield(Resume::Proceed));
        }
        time_slice.pending_write = time_slice.opportunities.any_remain().then_some(stream);
        self.maybe_pause(id, stream, &mut time_slice.opportunities, Resume::Proceed)
    }

    /// Waits for a resumed thread to stop.
    pub(super) fn next_stop(&mut self, tracee: Tracee) -> Result<Stop, Abort> {
        self.stops += 1;
        match self.shared.watchdog.wait(tracee)? {
            Stop::Exiting => Err(Abort::Exiting),
            Stop::Ended(status) => {
                self.remove_reaped_thread(tracee, status);
                Err(Abort::Exiting)
            }
            stop => Ok(stop),
        }
    }

    /// Handles a `SIGSTOP` from the watchdog.
    fn handle_watchdog_alarm(&mut self, id: Id, time_slice: &mut TimeSlice) -> HandlerResult {
        let registers = self.thread(id).tracee.registers()?;
        match self.shared.watchdog.take_alarm() {
            Some(Alarm::CpuLimit(cpu_time)) => Err(self.stop_spinning_thread(id, cpu_time).into()),
            Some(Alarm::PossibleSpin)
                if time_slice.register_samples.add_and_detect_spin(registers) =>
            {
                Ok(self.wait_for_paused_threads())
            }
            Some(Alarm::Blocked) => {
                let call = registers
                    .call()
                    .map_or("unknown", |call| call.name())
                    .to_owned();
                Err(Error::Blocked { call }.into())
            }
            Some(Alarm::FullPipe) if registers.call() == Some(Sysno::write) => {
                self.thread(id).registers = registers;
                self.handle_full_pipe(id, time_slice)
            }
            _ => Ok(Transition::PROCEED),
        }
    }

    /// Handles a `write` that has blocked on a full pipe. The kernel restarts the write when the
    /// thread continues.
    fn handle_full_pipe(&mut self, id: Id, time_slice: &mut TimeSlice) -> HandlerResult {
        let (_, [fd, ..]) = self.tracee_and_arguments(id);
        let pipe = self.descriptor(id, fd)?;
        let Some(output) = self.streams.find_output_stream(&pipe) else {
            let event = Event::Files([(pipe, PollFlags::OUT)].into());
            return Ok(Transition::Wait(Wait::new(event, Resume::Proceed)));
        };
        output.drain();
        // Tracing each write makes the end of the time slice reproducible, but is slow: Go prints a
        // stack dump a few bytes at a time.
        let written = self.streams.buffered_output_len() - time_slice.initial_output_len;
        time_slice.has_filled_pipe = !self.was_signaled || written > MAX_OUTPUT_BYTES;
        Ok(Transition::PROCEED)
    }

    /// Executes `call` in place of the thread's current system call, and returns the result. The caller must ensure
    /// that `call` cannot block, and must afterward resume the thread with `Resume::Return` or `Resume::Restart`.
    pub(super) fn execute_call(
        &mut self,
        id: Id,
        call: Sysno,
        arguments: &[u64],
    ) -> Result<i64, Abort> {
        let thread = self.thread(id);
        let tracee = thread.tracee;
        tracee.set_registers(thread.registers.with_call(call, arguments))?;
        self.finish_call(tracee)?;
        Ok(tracee.registers()?.result())
    }

    /// Executes one more system call in the same thread, right after [`execute_call`](Guest::execute_call).
    pub(super) fn execute_extra_call(
        &mut self,
        id: Id,
        call: Sysno,
        arguments: &[u64],
    ) -> Result<i64, Abort> {
        let thread = self.thread(id);
        let tracee = thread.tracee;
        tracee.set_registers(thread.registers.with_restart())?;
        // The thread has been rewound to its system call instruction. `finish_call` runs the thread to its next system
        // call stop, which in this case is the entry of the call rather than its exit.
        self.finish_call(tracee)?;
        self.execute_call(id, call, arguments)
    }

    /// Resumes a thread that is inside a system call, and stops it again when the call returns.
    pub(super) fn finish_call(&mut self, tracee: Tracee) -> Result<(), Abort> {
        loop {
            tracee.resume_until_syscall_stop(0)?;
            if self.next_stop(tracee)? == Stop::Call {
                return Ok(());
            }
        }
    }

    /// Blocks a thread until `wait` ends. A thread that blocks is not in a busy loop, so this method also resets the
    /// thread's count of polls and yields.
    pub(super) fn block_thread(&mut self, id: Id, wait: Wait) -> HandlerResult {
        self.thread(id).idle_polls = 0;
        Ok(Transition::Wait(wait))
    }

    /// Records a poll or yield. If the thread is in a busy loop, returns how long to delay it.
    pub(super) fn record_idle_poll(&mut self, id: Id) -> Option<Duration> {
        let thread = self.thread(id);
        thread.idle_polls = thread.idle_polls.saturating_add(1);
        let excess = thread.idle_polls.checked_sub(BUSY_LOOP_THRESHOLD)?;
        Some((RESOLUTION / 8 * excess).min(MAX_BUSY_WAIT))
    }

    /// Lets other threads run. If the thread is yielding in a busy loop, it is also delayed so that virtual time
    /// advances.
    pub(super) fn yield_now(&mut self, id: Id, resume: Resume) -> HandlerResult {
        Ok(match self.record_idle_poll(id) {
            Some(duration) => self.delay_thread(duration, resume),
            None => Transition::Yield(resume),
        })
    }

    /// Makes the running thread wait for `duration` in a system call that would normally return at once. Signals do not
    /// interrupt the delay.
    pub(super) fn delay_thread(&self, duration: Duration, resume: Resume) -> Transition {
        let wait = Wait::new(Event::Never, resume)
            .until(Some(self.clock.deadline_after(duration)), resume)
            .on_signal(None);
        Transition::Wait(wait)
    }
}
