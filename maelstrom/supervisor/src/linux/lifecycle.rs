//! Handles the creation and termination of threads and processes.
//!
//! A *guest* is a supervised program. It sees *virtual IDs* (`Id`) instead of the kernel's real process and thread IDs.
//! A `Tracee` identifies a thread by its real ID. The *leader* of a process is its main thread, whose ID is also the
//! process ID.

use std::collections::BTreeSet;
use std::io;
use std::process::ExitStatus;
use std::time::Duration;

use rustix::process::{Pid, PidfdFlags};
use syscalls::Sysno;

use super::guest::{Guest, INIT_ID};
use super::kernel::tracee::{Stop, Tracee};
use super::preempt::breakpoints::Breakpoints;
use super::thread::{Abort, Event, HandlerResult, Id, Process, Resume, Thread, Transition, Wait};
use super::unsupported_error;

/// How often the supervisor checks whether an `execve` in a multithreaded process has completed. This is real time, not
/// the guest's virtual time.
const EXEC_POLL_INTERVAL: Duration = Duration::from_micros(100);

impl Guest {
    pub(super) fn add_process(
        &mut self,
        id: Id,
        leader: Tracee,
        parent: Id,
        group: Id,
    ) -> io::Result<()> {
        let pid = Pid::from_raw(leader.real_id()).ok_or(io::ErrorKind::InvalidInput)?;
        let process = Process {
            leader,
            pidfd: rustix::process::pidfd_open(pid, PidfdFlags::empty())?,
            parent,
            group,
            status: None,
            inspected_call_sites: BTreeSet::new(),
            breakpoints: Breakpoints::default(),
            has_new_signal: false,
        };
        self.processes.insert(id, process);
        Ok(())
    }

    /// Handles `clone`.
    pub(super) fn handle_clone(&mut self, id: Id) -> HandlerResult {
        let (tracee, [flags, _, parent_tid_address, child_tid_address, ..]) =
            self.tracee_and_arguments(id);
        let has_flag = |flag: i32| flags as i32 & flag != 0;
        if has_flag(libc::CLONE_UNTRACED | libc::CLONE_PARENT | libc::CLONE_NEWPID) {
            return Err(unsupported_error(format!("clone with the flags {flags:#x}")).into());
        }
        tracee.resume_until_syscall_stop(0)?;
        if self.next_stop(tracee)? != Stop::Clone {
            // Either the call failed, or a signal interrupted it and the kernel will restart it.
            return Ok(Transition::PROCEED);
        }

        let new_tracee = tracee.created_thread()?;
        let calling_process = self.thread(id).process;
        self.last_id += 1;
        let new_id = self.last_id;
        let process = if has_flag(libc::CLONE_THREAD) {
            calling_process
        } else {
            new_id
        };
        self.threads
            .insert(new_id, Thread::new(new_tracee, process));
        new_tracee.wait()?;
        if process == new_id {
            self.add_process(
                new_id,
                new_tracee,
                calling_process,
                self.processes[&calling_process].group,
            )?;
            *self.breakpoints(new_id) = self.breakpoints(id).clone();
        }
        // With the `SETTID` flags, the kernel has stored the new thread's real ID in the guest's memory. Overwrite it
        // with the virtual ID.
        if has_flag(libc::CLONE_PARENT_SETTID) {
            tracee.write_i32(parent_tid_address, new_id)?;
        }
        if has_flag(libc::CLONE_CHILD_SETTID) {
            new_tracee.write_i32(child_tid_address, new_id)?;
        }
        if has_flag(libc::CLONE_CHILD_CLEARTID) {
            self.thread(new_id).exit_futex = child_tid_address;
        }
        let resume = Resume::FinishClone(new_id);
        Ok(if has_flag(libc::CLONE_VFORK) {
            Transition::Wait(Wait::new(Event::VforkDone(new_id), resume).on_signal(None))
        } else {
            Transition::Yield(resume)
        })
    }

    /// Handles `execve` and `execveat`.
    pub(super) fn handle_execve(&mut self, id: Id, call: Sysno) -> HandlerResult {
        let Thread {
            tracee,
            process,
            registers,
            ..
        } = *self.thread(id);
        let leader = self.processes[&process].leader;
        let arguments = self.translate_paths(id, call)?.arguments;
        tracee.set_registers(registers.with_call(call, &arguments))?;
        tracee.resume_until_syscall_stop(0)?;
        let stop = if self.threads_of(process).len() == 1 {
            self.next_stop(tracee)?
        } else {
            self.wait_for_multithreaded_exec(process, tracee)?
        };
        if stop != Stop::Exec {
            return Ok(Transition::returning(tracee.registers()?.result()));
        }
        // The caller is now the only thread of the process, and has taken over the process ID.
        self.threads.retain(|_, thread| thread.process != process);
        self.threads.insert(process, Thread::new(leader, process));
        self.timers.remove_posix_timers(process);
        if let Some(process) = self.processes.get_mut(&process) {
            process.inspected_call_sites.clear();
            process.breakpoints = Breakpoints::default();
        }
        self.finish_call(leader)?;
        self.prepare_program(leader)?;
        self.wake_where(|_, event| matches!(event, Event::VforkDone(child) if *child == process));
        Ok(Transition::Gone)
    }

    /// Waits for an `execve` in a multithreaded process. The call kills the other threads, and cannot finish until the
    /// supervisor has reaped them.
    fn wait_for_multithreaded_exec(&mut self, process: Id, caller: Tracee) -> Result<Stop, Abort> {
        let tracees: Vec<Tracee> = self
            .threads_of(process)
            .iter()
            .map(|id| self.threads[id].tracee)
            .collect();
        loop {
            for tracee in &tracees {
                // An error means that the thread's ID no longer exists. Either the thread is gone, or it called
                // `execve` and has taken over the leader's ID.
                let Ok(stop) = tracee.try_wait() else {
                    continue;
                };
                match stop {
                    Some(Stop::Exec) => return Ok(Stop::Exec),
                    Some(Stop::Call) if *tracee == caller => return Ok(Stop::Call),
                    Some(Stop::Exiting) => drop(tracee.resume(0)),
                    Some(Stop::Ended(status)) => self.remove_reaped_thread(*tracee, status),
                    _ => {}
                }
            }
            // Give up if the whole process has exited. `remove_reaped_thread` sets `status` when it removes the leader.
            if self.processes[&process].status.is_some() {
                return Err(Abort::Exiting);
            }
            std::thread::sleep(EXEC_POLL_INTERVAL);
        }
    }

    /// Handles `exit`, which terminates only the calling thread.
    pub(super) fn exit_thread(&mut self, id: Id) -> HandlerResult {
        let Thread {
            tracee,
            process,
            exit_futex,
            ..
        } = *self.thread(id);
        let remaining_threads = self.threads_of(process).len() - 1;
        if remaining_threads == 0 {
            return Ok(Transition::PROCEED);
        }
        if exit_futex != 0 {
            // Emulate `CLONE_CHILD_CLEARTID`: clear the futex and wake one waiter. Ignore a bad address, as the kernel
            // does.
            let _ = tracee.write_i32(exit_futex, 0);
            self.wake_futex(process, exit_futex, u32::MAX, 1);
        }
        if id == process {
            // Keep the leader stopped until all other threads have exited. The supervisor needs to duplicate the
            // process's file descriptors, which is possible only while the leader is alive.
            self.thread(id).exit_futex = 0;
            let wait = Wait::new(Event::OtherThreadsExited, Resume::Proceed).on_signal(None);
            return Ok(Transition::Wait(wait));
        }
        tracee.reap()?;
        self.threads.remove(&id);
        if remaining_threads == 1 {
            self.wake_where(|waiting_process, event| {
                waiting_process == process && matches!(event, Event::OtherThreadsExited)
            });
        }
        Ok(Transition::Gone)
    }

    /// Kills a process, reaps its threads and notifies its parent. It is safe to call this on a process that is already
    /// exiting.
    pub(super) fn terminate_process(&mut self, process: Id) {
        if let Some(leader) = self.threads.get(&process) {
            // If the process is already exiting, the signal does not change its exit status.
            let _ = leader.tracee.signal_process(libc::SIGKILL);
        }
        // The kernel reports the leader's exit only after the other threads are reaped. The leader has the lowest
        // virtual ID, so reap in descending ID order.
        for id in self.threads_of(process).into_iter().rev() {
            let tracee = self.thread(id).tracee;
            if let Ok(status) = tracee.reap() {
                self.remove_reaped_thread(tracee, status);
            }
            self.threads.remove(&id);
        }
        self.timers.remove_all(process);
        // Forget the children that have already exited. The init process adopts the remaining children.
        self.processes
            .retain(|_, child| child.parent != process || child.status.is_none());
        for child in self.processes.values_mut() {
            if child.parent == process {
                child.parent = INIT_ID;
            }
        }

        let Some(&Process { parent, .. }) = self.processes.get(&process) else {
            return;
        };
        if !self.processes.contains_key(&parent) {
            self.processes.remove(&process);
        }
        self.record_signal(parent);
        self.wake_where(|waiting_process, event| match event {
            Event::ChildExit => waiting_process == parent,
            Event::VforkDone(child) => *child == process,
            _ => false,
        });
    }

    /// Forgets a thread that has been reaped. The thread's real ID is no longer valid. If the thread was the leader of
    /// a process, records the exit status of that process.
    pub(super) fn remove_reaped_thread(&mut self, tracee: Tracee, status: ExitStatus) {
        self.threads.retain(|_, thread| thread.tracee != tracee);
        for (id, process) in &mut self.processes {
            if process.leader == tracee && process.status.is_none() {
                process.status = Some(status);
                if *id == self.first_process {
                    self.exit_status = Some(status);
                }
            }
        }
    }

    pub(super) fn threads_of(&self, process: Id) -> Vec<Id> {
        self.threads
            .iter()
            .filter(|(_, thread)| thread.process == process)
            .map(|(id, _)| *id)
            .collect()
    }

    /// Wakes each blocked thread for which `has_occurred` returns true. The predicate receives the ID of the thread's
    /// process and the event that the thread is waiting for.
    fn wake_where(&mut self, has_occurred: impl Fn(Id, &Event) -> bool) {
        for thread in self.threads.values_mut() {
            if thread
                .current_wait()
                .is_some_and(|wait| has_occurred(thread.process, &wait.event))
            {
                thread.wake();
            }
        }
    }
}
