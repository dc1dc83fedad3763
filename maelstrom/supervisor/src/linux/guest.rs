//! The state of one *guest*, a program that the supervisor runs in virtual (simulated) time. The crate's public `Guest`
//! type forwards its methods to the implementation here.
//!
//! A guest never sees the kernel's real process and thread IDs. It sees *virtual IDs*, which are derived from the seed.
//!
//! If a guest keeps running or printing without ever becoming idle, the supervisor *suspends* it: the guest does not
//! run again until some virtual time has passed or new input arrives.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::process::{Command, ExitStatus};
use std::rc::Rc;
use std::time::Duration;

use rand::rngs::Xoshiro256PlusPlus;
use rand::{RngExt, SeedableRng};

use super::budget::Budget;
use super::calls::timers::Timers;
use super::clock::Clock;
use super::descriptor::Descriptor;
use super::file_watch::FileWatch;
use super::filter::Filter;
use super::go::{self, poller::Poller};
use super::kernel::spawn::spawn_traced;
use super::kernel::tracee::Tracee;
use super::mounts::Inode;
use super::preempt::Preemption;
use super::streams::Streams;
use super::thread::{Abort, Id, Process, Thread};
use super::{SharedState, denied_error, system_error};
use crate::Error;

/// The ID that `getppid` returns in the guest's first process. The ID must not be 1, or the process would conclude that
/// it has been orphaned.
pub(crate) const EXTERNAL_PARENT_ID: Id = FIRST_ID_RANGE.start - 1;

/// The virtual ID of the process that adopts orphans.
pub(crate) const INIT_ID: Id = 1;

/// The ID of the guest's first process is sampled from this range. The range lies above 2²², the highest possible real
/// ID. A virtual ID therefore cannot refer to an unrelated process, even if it is passed to the kernel by mistake.
pub(crate) const FIRST_ID_RANGE: std::ops::Range<Id> = 5_000_000..9_000_000;

pub(crate) struct Guest {
    pub(super) shared: Rc<SharedState>,
    pub(super) clock: Clock,
    pub(super) budget: Budget,
    pub(super) streams: Streams,
    pub(super) threads: BTreeMap<Id, Thread>,
    pub(super) processes: BTreeMap<Id, Process>,
    pub(super) timers: Timers,
    pub(super) file_watch: FileWatch,
    /// `Some` if the guest is currently a Go program that uses Go's network poller to wait for standard input.
    pub(super) poller: Option<Poller>,
    /// `Some` if preemption is enabled, which lets the supervisor pause a thread in the middle of its work.
    pub(super) preemption: Option<Preemption>,
    pub(super) first_process: Id,
    /// The most recently assigned virtual ID.
    pub(super) last_id: Id,
    seed: u64,
    /// The source of the guest's random bytes.
    pub(super) entropy_rng: Xoshiro256PlusPlus,
    /// The source of scheduling decisions.
    pub(super) scheduler_rng: Xoshiro256PlusPlus,
    /// The time at which the guest must wake up to handle new input or to end a suspension. Timeouts are tracked
    /// separately, in `next_timeout`.
    pub(super) pending_wake: Option<Duration>,
    /// The earliest time at which a thread's timeout or a timer expires.
    pub(super) next_timeout: Option<Duration>,
    /// The number of times in a row that `run` has suspended the guest. It is zero if the guest is not suspended.
    pub(super) consecutive_suspensions: u32,
    /// Whether the guest has called `listen` on any socket.
    pub(super) has_listened: bool,
    /// Whether the guest has created a file or directory in the real file system, where a later run may find it.
    pub(super) has_created_real_files: bool,
    /// The port that the guest requested for each socket. The supervisor binds the socket to an arbitrary free port
    /// instead.
    pub(super) ports: BTreeMap<Inode, u16>,
    /// Whether the supervisor's caller has sent a signal. The rest of the guest's run need not be reproducible.
    pub(super) was_signaled: bool,
    /// The thread that has caused the latest [`Error::Spin`].
    pub(super) spinning_thread: Option<Id>,
    pub(super) exit_status: Option<ExitStatus>,
    /// The names of the system calls that failed with `ENOSYS` because the supervisor does not simulate them.
    pub(super) refused_calls: BTreeSet<&'static str>,
    /// The number of times that ptrace has stopped one of the guest's threads.
    pub(super) stops: u64,
}

impl Guest {
    pub(super) fn start(
        shared: Rc<SharedState>,
        mut command: Command,
        seed: u64,
        now: Duration,
    ) -> Result<Guest, Error> {
        let preemption = shared
            .preemption_enabled
            .get()
            .then(|| Preemption::new(seed));
        if preemption.is_some() {
            go::use_four_threads(&mut command);
        } else {
            go::use_one_thread(&mut command);
        }
        let mut entropy_rng = Xoshiro256PlusPlus::seed_from_u64(seed);
        let id = entropy_rng.random_range(FIRST_ID_RANGE);
        let date = shared.calendar.borrow().origin;
        let mut guest = Guest {
            budget: Budget::at_start(now, shared.max_cpu_time),
            shared,
            clock: Clock::new(date, now).map_err(system_error("create shared memory"))?,
            streams: Streams::connect(&mut command).map_err(system_error("create pipes"))?,
            threads: BTreeMap::new(),
            processes: BTreeMap::new(),
            timers: Timers::default(),
            file_watch: FileWatch::default(),
            poller: None,
            preemption,
            first_process: id,
            last_id: id,
            seed,
            entropy_rng,
            scheduler_rng: Xoshiro256PlusPlus::seed_from_u64(!seed),
            pending_wake: Some(now),
            next_timeout: None,
            consecutive_suspensions: 0,
            has_listened: false,
            has_created_real_files: false,
            ports: BTreeMap::new(),
            was_signaled: false,
            spinning_thread: None,
            exit_status: None,
            refused_calls: BTreeSet::new(),
            stops: 0,
        };
        let tracee = Tracee(spawn_traced(command)?.id() as i32);
        guest.threads.insert(id, Thread::new(tracee, id));
        match guest.attach(id, tracee) {
            Ok(()) => Ok(guest),
            Err(Abort::Fatal(error)) => Err(error),
            Err(Abort::Errno(errno)) => Err(Error::Spawn(io::Error::from_raw_os_error(errno))),
            Err(Abort::Exiting) => Err(Error::Spawn(io::Error::other("it was killed"))),
        }
    }

    fn attach(&mut self, id: Id, tracee: Tracee) -> Result<(), Abort> {
        tracee.wait()?;
        tracee.set_options().map_err(denied_error("ptrace"))?;
        self.add_process(id, tracee, EXTERNAL_PARENT_ID, id)
            .map_err(denied_error("pidfd_open (Linux 5.6 or later)"))?;
        // Check that the kernel lets the supervisor duplicate a descriptor of the guest.
        self.descriptor(id, 0)
            .map_err(denied_error("pidfd_getfd (Linux 5.6 or later)"))?;
        self.prepare_program(tracee)?;
        self.poller = Poller::new(tracee);
        let filter = match self.poller {
            Some(_) => Filter::PolledStdin,
            None => Filter::Standard,
        };
        self.install_traps(tracee, filter)
    }

    pub(crate) fn write_stdin(&mut self, bytes: &[u8]) {
        if !self.threads.is_empty() {
            self.streams.input.extend(bytes);
            self.pending_wake = Some(self.clock.now());
        }
    }

    /// Returns the number of input bytes that are still queued in the supervisor. Unread bytes that are already in the
    /// guest's pipe are not counted.
    pub(crate) fn unread_stdin(&self) -> usize {
        self.streams.input.len()
    }

    /// Returns whether the guest has read all of its input.
    pub(crate) fn has_read_stdin(&self) -> bool {
        self.streams.is_stdin_empty()
    }

    pub(crate) fn next_wake(&self) -> Option<Duration> {
        if self.halted_before().is_some() {
            return None;
        }
        self.pending_wake.into_iter().chain(self.next_timeout).min()
    }

    pub(crate) fn run(&mut self, now: Duration) -> Result<(), Error> {
        if now > self.clock.now() {
            // Reseed the random number generators whenever virtual time advances. The amount of randomness that a guest
            // consumes during startup can vary, for example if a build cache on disk is cold. Reseeding keeps such a
            // difference from affecting the rest of the run.
            let new_seed = self.seed ^ (now.as_nanos() as u64).wrapping_mul(0xd134_2543_de82_ef95);
            self.entropy_rng = Xoshiro256PlusPlus::seed_from_u64(new_seed);
            self.scheduler_rng = Xoshiro256PlusPlus::seed_from_u64(!new_seed);
        }
        // Reset the watchdog, which aborts a guest that computes for too long at one instant of virtual time.
        self.shared.watchdog.begin_instant();
        let result = self.run_instant(now).map_err(|error| match error {
            Error::Spin { .. } => self.confirm_endless_loop(error),
            _ => error,
        });
        if let Err(Error::Spin { .. } | Error::Busy { .. }) = result {
            // The guest stays stopped, so that a signal can still ask it for its stacks.
            self.pending_wake = None;
            self.next_timeout = None;
            self.streams.drain();
            return result;
        }
        if result.is_err() || self.exit_status.is_some() {
            self.kill();
        }
        // Preemption starts only once the guest has written to standard output. Until then, the guest may still be
        // compiling its program.
        self.begin_preemption_after_output();
        self.update_next_timeout();
        result
    }

    /// Advances virtual time to `now`, and runs the threads until all of them wait.
    pub(super) fn run_instant(&mut self, now: Duration) -> Result<(), Error> {
        self.clock.advance_to(now);
        self.pending_wake = None;
        self.run_until_idle()?;
        self.check_budget()
    }

    pub(crate) fn take_stdout(&mut self) -> Vec<u8> {
        self.streams.take_stdout()
    }

    pub(crate) fn take_stderr(&mut self) -> Vec<u8> {
        self.streams.take_stderr()
    }

    pub(crate) fn exit_status(&self) -> Option<ExitStatus> {
        self.exit_status
    }

    pub(crate) fn set_clock_offset(&mut self, offset_ms: i64) {
        self.clock.set_skew(offset_ms);
        self.update_next_timeout();
    }

    pub(crate) fn refused_calls(&self) -> Vec<&'static str> {
        self.refused_calls.iter().copied().collect()
    }

    pub(crate) fn has_created_real_files(&self) -> bool {
        self.has_created_real_files
    }

    pub(crate) fn process_ids(&self) -> Vec<i32> {
        self.processes
            .values()
            .filter(|process| process.status.is_none())
            .map(|process| process.leader.real_id())
            .collect()
    }

    pub(crate) fn signal(&mut self, process_id: i32, signal: i32) {
        let receiver = self.processes.iter().find(|(_, process)| {
            process.leader.real_id() == process_id && process.status.is_none()
        });
        if let Some((&id, process)) = receiver
            && process.leader.signal_process(signal).is_ok()
        {
            self.record_signal(id);
            self.was_signaled = true;
            self.pending_wake = Some(self.clock.now());
            self.budget = Budget::new(self.clock.now(), self.shared.max_cpu_time);
        }
    }

    pub(crate) fn release(&mut self, process_id: i32) {
        for thread in self.threads.values() {
            if self.processes[&thread.process].leader.real_id() == process_id {
                // This fails only for a thread that has been killed.
                let _ = thread.tracee.detach_stopped();
            }
        }
        self.pending_wake = None;
        self.next_timeout = None;
    }

    pub(crate) fn stops(&self) -> u64 {
        self.stops
    }

    pub(super) fn update_next_timeout(&mut self) {
        // Ignore all timeouts while the guest is suspended. An expired timeout would wake the guest
        // before its suspension ends.
        if self.consecutive_suspensions > 0 {
            self.next_timeout = None;
            return;
        }
        self.next_timeout = self
            .threads
            .iter()
            .filter_map(|(id, thread)| self.wait_deadline(*id, thread))
            .chain(self.timers.deadlines())
            .map(|deadline| self.clock.expiry(deadline))
            .min();
    }

    fn kill(&mut self) {
        // Killing the first process overwrites the exit status, so save the status and restore it afterward. Otherwise
        // this kill would be reported as the guest's own exit.
        let exit_status = self.exit_status;
        while let Some(thread) = self.threads.values().next() {
            self.terminate_process(thread.process);
        }
        self.exit_status = exit_status;
        self.timers = Timers::default();
        self.pending_wake = None;
        self.streams.drain();
    }

    pub(super) fn thread(&mut self, id: Id) -> &mut Thread {
        self.threads.get_mut(&id).expect("the thread is alive")
    }

    /// Returns the tracee and the system call arguments of a thread that is stopped at a system call.
    pub(super) fn tracee_and_arguments(&self, id: Id) -> (Tracee, [u64; 6]) {
        let thread = &self.threads[&id];
        (thread.tracee, thread.registers.arguments())
    }

    /// Returns a duplicate of one of the guest's file descriptors. `fd` is the descriptor's number, as seen by thread
    /// `id`.
    pub(super) fn descriptor(&self, id: Id, fd: u64) -> io::Result<Descriptor> {
        let process = &self.processes[&self.threads[&id].process];
        Descriptor::duplicate(&process.pidfd, fd as i32)
    }
}

impl Drop for Guest {
    fn drop(&mut self) {
        self.kill();
    }
}
