//! Runs the threads of a guest one at a time, in an order that the seed decides.

use std::io;
use std::time::Duration;

use rand::RngExt;
use rustix::event::{PollFd, PollFlags};
use syscalls::Sysno;

use super::clock::RESOLUTION;
use super::descriptor::poll_now;
use super::failed;
use super::go::poller::Poller;
use super::guest::Guest;
use super::kernel::tracee::{Stop, Tracee};
use super::preempt::PauseChances;
use super::preempt::spins::Samples;
use super::thread::{Abort, Event, Handled, Id, Outcome, Pending, Resume, State, Thread, Wait};
use super::watchdog::Alarm;
use crate::Error;

/// The number of thread switches and of output bytes after which a guest is suspended. Threads that
/// wake each other forever, or print forever, would otherwise stop virtual time.
const MAX_SWITCHES: u32 = 1000;
const MAX_OUTPUT: usize = 1 << 20;

/// A suspension starts at [`RESOLUTION`] and doubles up to this length. A burst of work is barely
/// delayed, and a guest that is never idle costs about as much CPU time as in real time.
const MAX_SUSPENSION: Duration = Duration::from_millis(50);

/// A thread that competes with others loses its turn at its next write to a standard stream with probability 1/N, where
/// N is this number. That exposes races around logging and sending. Each such preemption costs several stops, because
/// those writes are not traced otherwise.
const PREEMPTION_ODDS: u32 = 4;

/// The number of times that a thread may poll or yield without waiting. Event loops do so a few
/// times per message. A thread that exceeds it is in a busy loop, and waits at each further poll.
const FREE_POLLS: u32 = 64;

/// The longest wait of a busy loop. A longer wait would delay the loop's timers noticeably.
const MAX_BUSY_WAIT: Duration = Duration::from_millis(1);

/// The result with which an interrupted call asks the kernel to fail or restart it.
const ERESTARTSYS: i64 = 512;

/// The state of one thread's turn.
struct Turn {
    /// Whether the turn ends at the thread's next write to a standard stream.
    yields_at_write: bool,
    /// Whether the thread has filled an output pipe. The pipes are then drained before each write.
    has_filled_pipe: bool,
    /// The bytes of output that were buffered when the turn began.
    buffered: usize,
    chances: PauseChances,
    /// The standard stream that the kernel is writing to, if the thread may be paused afterwards.
    pending_write: Option<u64>,
    samples: Samples,
}

impl Thread {
    /// Returns whether the thread has polled or yielded too often without waiting.
    pub(super) fn is_in_busy_loop(&self) -> bool {
        self.idle_polls >= FREE_POLLS
    }
}

impl Guest {
    pub(super) fn run_until_idle(&mut self) -> Result<(), Error> {
        self.fire_timers()?;
        let buffered = self.streams.buffered();
        for switches in 0.. {
            let mut runnable = self.runnable().map_err(failed("poll descriptors"))?;
            if runnable.is_empty() || self.exit_status.is_some() {
                self.suspensions = 0;
                break;
            }
            if switches == MAX_SWITCHES || self.streams.buffered() - buffered > MAX_OUTPUT {
                let length = RESOLUTION * (1 << self.suspensions.min(16));
                self.due = Some(self.clock.now() + length.min(MAX_SUSPENSION));
                self.suspensions += 1;
                break;
            }
            let is_alone = runnable.len() == 1;
            self.let_others_overtake(&mut runnable);
            // Only a real choice consumes randomness, so that work without competition, such as
            // filling a cache, does not change later choices.
            let ((id, resume), yields_at_write) = match runnable[..] {
                [only] => (only, false),
                _ => (
                    runnable[self.schedule.random_range(0..runnable.len())],
                    self.schedule.random_ratio(1, PREEMPTION_ODDS),
                ),
            };
            self.reset_fast_paths(is_alone);
            self.run_thread(id, resume, yields_at_write)?;
        }
        Ok(())
    }

    /// Moves data through the standard streams, and returns the threads that can continue now.
    fn runnable(&mut self) -> io::Result<Vec<(Id, Resume)>> {
        self.streams.feed();
        let with_ready_files = self.poll_files()?;
        let has_expired = |(id, thread): (&Id, &Thread)| {
            let deadline = self.deadline_of(*id, thread)?;
            self.clock.has_expired(deadline).then_some(*id)
        };
        let expired: Vec<Id> = self.threads.iter().filter_map(has_expired).collect();
        let mut runnable = Vec::new();
        for (id, thread) in &mut self.threads {
            let resume = match &thread.state {
                State::Ready(resume) => Some(*resume),
                State::Waiting(wait) if with_ready_files.contains(id) => Some(wait.on_event),
                State::Waiting(wait) if expired.contains(id) => Some(wait.on_timeout),
                State::Waiting(_) => thread.interruption(),
            };
            runnable.extend(resume.map(|resume| (*id, resume)));
        }
        // Linux gives a process's signal to its first thread if it can, and Python relies on that. Here
        // the kernel delivers the signal to whichever thread runs next, so run the first thread before
        // the others.
        for (id, process) in &mut self.processes {
            if std::mem::take(&mut process.has_new_signal)
                && let Some(leader) = runnable.iter().find(|(thread, _)| thread == id)
            {
                return Ok(vec![*leader]);
            }
        }
        Ok(runnable)
    }

    /// Collects output, and returns the waiting threads that have a ready descriptor.
    fn poll_files(&mut self) -> io::Result<Vec<Id>> {
        let outputs = &self.streams.outputs;
        let mut files = Vec::with_capacity(8);
        files.extend(outputs.iter().map(|o| PollFd::new(&o.pipe, PollFlags::IN)));
        let mut owners = Vec::new();
        for (id, thread) in &self.threads {
            if let Some(Event::Files(awaited)) = thread.wait().map(|wait| &wait.event) {
                files.extend(awaited.iter().map(|(file, on)| PollFd::new(file, *on)));
                owners.extend(awaited.iter().map(|_| *id));
            }
        }
        poll_now(&mut files)?;

        let has_output = [0, 1].map(|index| files[index].revents().contains(PollFlags::IN));
        let mut results = files[outputs.len()..].iter();
        owners.retain(|_| results.next().is_some_and(|f| !f.revents().is_empty()));
        let mut was_drained = false;
        for (output, has_output) in self.streams.outputs.iter_mut().zip(has_output) {
            if has_output {
                output.drain();
                was_drained = true;
            }
        }
        // Poll again, because draining may have unblocked a thread that waits to write.
        if was_drained
            && self
                .threads
                .values()
                .any(|thread| thread.is_waiting_to_write())
        {
            return self.poll_files();
        }
        Ok(owners)
    }

    /// Runs a thread until it yields, waits or ends.
    fn run_thread(
        &mut self,
        id: Id,
        mut resume: Resume,
        yields_at_write: bool,
    ) -> Result<(), Error> {
        let thread = self.thread(id);
        let process = thread.process;
        thread.state = State::Ready(Resume::Proceed);
        if thread.signals == Pending::Blocked {
            thread.signals = Pending::Possible;
        }
        let mut turn = Turn {
            yields_at_write,
            has_filled_pipe: false,
            buffered: self.streams.buffered(),
            chances: self.chances(resume),
            pending_write: None,
            samples: Samples::default(),
        };
        self.watch_for_spins(id);
        if turn.chances.any_remain() {
            self.arm_breakpoints(id);
        }
        loop {
            let mut handled = self.step(id, resume, &mut turn);
            if let Ok(Outcome::Yield(next)) = handled {
                let location = self.thread(id).registers.instruction_pointer();
                handled = self
                    .pause_at(id, location, &mut turn.chances, next)
                    .map_or(handled, Ok);
            }
            match handled {
                Ok(Outcome::Continue(next)) => resume = next,
                Err(Abort::Errno(errno)) => resume = Resume::error(errno),
                Ok(Outcome::Yield(next)) => break self.thread(id).state = State::Ready(next),
                Ok(Outcome::Wait(wait)) => break self.thread(id).state = State::Waiting(wait),
                Ok(Outcome::Gone) => break,
                Err(Abort::Exiting) => break self.end_process(process),
                Err(Abort::Fatal(error)) => return Err(error),
            }
        }
        self.apply_recorded_wakes(process);
        Ok(())
    }

    /// Continues a thread, and handles its next stop.
    fn step(&mut self, id: Id, resume: Resume, turn: &mut Turn) -> Handled {
        let thread = self.thread(id);
        let (tracee, process, registers) = (thread.tracee, thread.process, thread.registers);
        match resume {
            Resume::Proceed | Resume::Spin => {}
            Resume::Return(result) => tracee.set_registers(registers.returning(result))?,
            Resume::Restart => tracee.set_registers(registers.restarting())?,
            Resume::Retry => return self.handle_call(id),
            Resume::InterruptSleep { end, address } => {
                return self.interrupt_sleep(id, end, address);
            }
            Resume::Interrupt => {
                // Run `getuid` instead of the guest's own call, which could block or contain a virtual ID.
                self.perform(id, Sysno::getuid, &[])?;
                return Ok(Outcome::Continue(Resume::InterruptPerformed));
            }
            Resume::InterruptPerformed => {
                tracee.set_registers(registers.with_result(-ERESTARTSYS))?
            }
            Resume::FinishSelect { end } => return self.finish_select(id, end),
            Resume::InterruptSelect { end } => return self.interrupt_select(id, end),
            Resume::FinishClone(child) => {
                self.finish_call(tracee)?;
                return Ok(Outcome::returning(child));
            }
            Resume::PassBreakpoint(address) => self.pass_breakpoint(id, address)?,
        }
        let mut signal = 0;
        loop {
            if turn.yields_at_write
                || turn.has_filled_pipe
                || turn.chances.any_remain()
                || self.poller.as_ref().is_some_and(Poller::needs_every_call)
            {
                tracee.resume_to_call(signal)?;
            } else {
                tracee.resume(signal)?;
            }
            signal = 0;
            match self.next_stop(tracee)? {
                Stop::Seccomp => {
                    turn.pending_write = None;
                    self.apply_recorded_wakes(process);
                    let registers = tracee.registers()?;
                    if self.guard_stdin(id, registers)? {
                        return Ok(Outcome::Continue(Resume::Restart));
                    }
                    self.thread(id).registers = registers;
                    return self.handle_call(id);
                }
                Stop::Call if tracee.is_entering_call()? => {
                    let registers = tracee.registers()?;
                    if self.guard_stdin(id, registers)? {
                        return Ok(Outcome::Continue(Resume::Restart));
                    }
                    if registers.call() == Some(Sysno::write)
                        && let stream @ (1 | 2) = registers.arguments()[0]
                        && let Some(outcome) = self.before_write(id, stream, turn)
                    {
                        return Ok(outcome);
                    }
                }
                Stop::Call => {
                    // The bitwise complement distinguishes this location from the one before the write.
                    if let Some(stream) = turn.pending_write.take()
                        && let Some(pause) =
                            self.pause_at(id, !stream, &mut turn.chances, Resume::Proceed)
                    {
                        return Ok(pause);
                    }
                }
                Stop::Signal(libc::SIGTRAP) => {
                    match self.handle_breakpoint(id, &mut turn.chances)? {
                        Some(outcome) => return Ok(outcome),
                        None => signal = self.signal_to_deliver(id, libc::SIGTRAP)?,
                    }
                }
                Stop::Signal(libc::SIGSTOP) => return self.handle_alarm(id, turn),
                Stop::Signal(number) => signal = self.signal_to_deliver(id, number)?,
                _ => {}
            }
        }
    }

    /// Returns an outcome if the turn ends before a write to a standard stream. The decision does not depend on the
    /// size of the pipes, because they are full long before [`MAX_OUTPUT`].
    fn before_write(&mut self, id: Id, stream: u64, turn: &mut Turn) -> Option<Outcome> {
        // Drain the pipes first. A write to a full pipe is restarted, which would give it a second chance of a pause.
        if turn.has_filled_pipe || turn.chances.any_remain() {
            self.streams.drain();
        }
        if turn.yields_at_write || self.streams.buffered() - turn.buffered > MAX_OUTPUT {
            return Some(Outcome::Yield(Resume::Proceed));
        }
        turn.pending_write = turn.chances.any_remain().then_some(stream);
        self.pause_at(id, stream, &mut turn.chances, Resume::Proceed)
    }

    /// Waits for a resumed thread to stop.
    pub(super) fn next_stop(&mut self, tracee: Tracee) -> Result<Stop, Abort> {
        self.stops += 1;
        match self.shared.watchdog.wait(tracee)? {
            Stop::Exiting => Err(Abort::Exiting),
            Stop::Ended(status) => {
                self.forget_reaped(tracee, status);
                Err(Abort::Exiting)
            }
            stop => Ok(stop),
        }
    }

    /// Handles a `SIGSTOP` from the watchdog.
    fn handle_alarm(&mut self, id: Id, turn: &mut Turn) -> Handled {
        let registers = self.thread(id).tracee.registers()?;
        match self.shared.watchdog.take_alarm() {
            Some(Alarm::Spin(cpu_time)) => Err(Error::Spin { cpu_time }.into()),
            Some(Alarm::Computing) if turn.samples.add_and_detect_spin(registers) => {
                Ok(self.wait_out_pauses())
            }
            Some(Alarm::Blocked) => {
                let call = registers.call().map_or("unknown", |call| call.name());
                let call = call.to_owned();
                Err(Error::Blocked { call }.into())
            }
            Some(Alarm::FullPipe) if registers.call() == Some(Sysno::write) => {
                // The kernel restarts the write when the thread continues.
                self.thread(id).registers = registers;
                let pipe = self.descriptor(id, registers.arguments()[0])?;
                if let Some(output) = self.streams.output_of(&pipe) {
                    output.drain();
                    turn.has_filled_pipe = true;
                    return Ok(Outcome::PROCEED);
                }
                let event = Event::Files(vec![(pipe, PollFlags::OUT)]);
                Ok(Outcome::Wait(Wait::new(event, Resume::Proceed)))
            }
            _ => Ok(Outcome::PROCEED),
        }
    }

    /// Has the kernel perform `call` in place of the thread's current call, and returns its result.
    /// The call must not block. The thread must then continue with `Return` or `Restart`.
    pub(super) fn perform(&mut self, id: Id, call: Sysno, arguments: &[u64]) -> Result<i64, Abort> {
        let thread = self.thread(id);
        let tracee = thread.tracee;
        tracee.set_registers(thread.registers.calling(call, arguments))?;
        self.finish_call(tracee)?;
        Ok(tracee.registers()?.result())
    }

    /// Has the kernel perform an additional call after [`perform`](Guest::perform).
    pub(super) fn perform_another(
        &mut self,
        id: Id,
        call: Sysno,
        arguments: &[u64],
    ) -> Result<i64, Abort> {
        let thread = self.thread(id);
        let tracee = thread.tracee;
        tracee.set_registers(thread.registers.restarting())?;
        // The next stop is at the entry of the thread's own call.
        self.finish_call(tracee)?;
        self.perform(id, call, arguments)
    }

    /// Runs a thread that is inside a system call to the exit of that call.
    pub(super) fn finish_call(&mut self, tracee: Tracee) -> Result<(), Abort> {
        loop {
            tracee.resume_to_call(0)?;
            if self.next_stop(tracee)? == Stop::Call {
                return Ok(());
            }
        }
    }

    /// Makes a thread wait at its own request, which shows that it is not in a busy loop.
    pub(super) fn block(&mut self, id: Id, wait: Wait) -> Handled {
        self.thread(id).idle_polls = 0;
        Ok(Outcome::Wait(wait))
    }

    /// Counts a poll or yield. Returns how long the thread has to wait if it is in a busy loop.
    pub(super) fn busy_wait(&mut self, id: Id) -> Option<Duration> {
        let thread = self.thread(id);
        thread.idle_polls = thread.idle_polls.saturating_add(1);
        let excess = thread.idle_polls.checked_sub(FREE_POLLS)?;
        Some((RESOLUTION / 8 * excess).min(MAX_BUSY_WAIT))
    }

    /// Lets other threads run, and lets time pass if the thread does so in a busy loop.
    pub(super) fn yield_now(&mut self, id: Id, resume: Resume) -> Handled {
        Ok(match self.busy_wait(id) {
            Some(length) => self.delay(length, resume),
            None => Outcome::Yield(resume),
        })
    }

    /// Delays a thread in a call that does not normally wait. Signals do not interrupt the delay.
    pub(super) fn delay(&self, length: Duration, resume: Resume) -> Outcome {
        let wait = Wait::new(Event::Never, resume)
            .until(Some(self.clock.after(length)), resume)
            .on_signal(None);
        Outcome::Wait(wait)
    }
}
