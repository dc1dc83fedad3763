//! Handles the system calls that take or return process IDs, including the calls that wait for a child process.
//!
//! A *guest* is a program that runs under the supervisor. A guest does not see the kernel's real process and thread
//! IDs. It sees *virtual IDs*, which are derived from the seed. In each handler, `id` identifies the guest thread that
//! made the system call.

use syscalls::Sysno;

use crate::platform::guest::Guest;
use crate::platform::thread::{Abort, Event, HandlerResult, Id, Resume, Transition, Wait};

/// The arguments of a `wait4` or `waitid` call.
struct WaitRequest {
    /// The children to wait for, in the format of the `pid` argument of `wait4`.
    selector: i32,
    /// Where the kernel stores the `status` of `wait4`, or the `info` of `waitid`.
    status_address: u64,
    options: u64,
    usage_address: u64,
}

impl WaitRequest {
    fn parse(call: Sysno, arguments: [u64; 6]) -> Result<WaitRequest, Abort> {
        if call == Sysno::wait4 {
            let [pid, status_address, options, usage_address, ..] = arguments;
            return Ok(WaitRequest {
                selector: pid as i32,
                status_address,
                options,
                usage_address,
            });
        }
        let [id_type, pid, status_address, options, usage_address, _] = arguments;
        let selector = match id_type as u32 {
            libc::P_ALL => -1,
            libc::P_PID => pid as i32,
            libc::P_PGID => (pid as i32).wrapping_neg(),
            _ => return Err(Abort::Errno(libc::EINVAL)),
        };
        Ok(WaitRequest {
            selector,
            status_address,
            options,
            usage_address,
        })
    }
}

impl Guest {
    /// Handles the calls that read or change the ID of a thread, process, process group or session. The supervisor
    /// emulates process groups, so the kernel never sees a change of group.
    pub(super) fn handle_id_call(&mut self, id: Id, call: Sysno) -> HandlerResult {
        let (_, [first, second, ..]) = self.tracee_and_arguments(id);
        let caller_process = self.thread(id).process;
        let default_if_zero = |argument: u64, default| match argument as Id {
            0 => default,
            nonzero_id => nonzero_id,
        };
        let target_process = match call {
            Sysno::getpgid | Sysno::setpgid => default_if_zero(first, caller_process),
            _ => caller_process,
        };
        let process = self
            .processes
            .get_mut(&target_process)
            .ok_or(Abort::Errno(libc::ESRCH))?;
        Ok(Transition::returning(match call {
            Sysno::getpid => caller_process,
            Sysno::getppid => process.parent,
            Sysno::getpgid => process.group,
            Sysno::getsid => self.first_process,
            Sysno::setpgid => {
                process.group = default_if_zero(second, target_process);
                0
            }
            Sysno::setsid => {
                process.group = caller_process;
                caller_process
            }
            Sysno::set_tid_address => {
                self.execute_call(id, call, &[first])?;
                self.thread(id).exit_futex = first;
                id
            }
            // The remaining call is `gettid`.
            _ => id,
        }))
    }

    /// Handles a `prlimit64` call with a nonzero `pid` argument. That ID is virtual, so it must be translated to the
    /// real ID.
    pub(super) fn handle_prlimit(&mut self, id: Id) -> HandlerResult {
        let (_, [target, resource, new_limit, old_limit, ..]) = self.tracee_and_arguments(id);
        let thread = self
            .threads
            .get(&(target as Id))
            .ok_or(Abort::Errno(libc::ESRCH))?;
        let real_id = thread.tracee.real_id() as u64;
        self.execute_call(
            id,
            Sysno::prlimit64,
            &[real_id, resource, new_limit, old_limit],
        )
        .map(Transition::returning)
    }

    /// Returns the processes that match `selector`, which is interpreted like the `pid` argument of `kill` or `wait4`.
    /// `caller` is the process that made the call.
    pub(super) fn processes_matching(&self, caller: Id, selector: i32) -> Vec<Id> {
        self.processes
            .iter()
            .filter(|(pid, process)| match selector {
                -1 => **pid != caller,
                0 => process.group == self.processes[&caller].group,
                1.. => **pid == selector,
                _ => process.group == selector.wrapping_neg(),
            })
            .map(|(pid, _)| *pid)
            .collect()
    }

    /// Handles `wait4` and `waitid`.
    pub(super) fn wait_for_child(&mut self, id: Id, call: Sysno) -> HandlerResult {
        let (tracee, arguments) = self.tracee_and_arguments(id);
        let WaitRequest {
            selector,
            status_address,
            options,
            usage_address,
        } = WaitRequest::parse(call, arguments)?;
        let parent = self.thread(id).process;
        let mut children = self.processes_matching(parent, selector);
        children.retain(|child| self.processes[child].parent == parent);
        if children.is_empty() {
            return Err(Abort::Errno(libc::ECHILD));
        }
        let exited_child = children
            .into_iter()
            .find(|child| self.processes[child].status.is_some());
        let Some(child) = exited_child else {
            if options as i32 & libc::WNOHANG == 0 {
                let wait = Wait::new(Event::ChildExit, Resume::RerunHandler);
                return self.block_thread(id, wait.on_signal(Some(Resume::Interrupt)));
            }
            if call == Sysno::waitid {
                // Zero the start of `info` to tell the caller that no child has exited.
                tracee.write_words(status_address, [0; 4])?;
            }
            return self.yield_now(id, Resume::Return(0));
        };

        // The kernel identifies a process by the ID of its main thread, the *leader*.
        let real_id = self.processes[&child].leader.real_id() as u64;
        let result = if call == Sysno::wait4 {
            let result = self.execute_call(id, call, &[real_id, status_address, options, 0])?;
            if result > 0 { child.into() } else { result }
        } else {
            let arguments = [libc::P_PID.into(), real_id, status_address, options, 0];
            let result = self.execute_call(id, call, &arguments)?;
            if result == 0 && status_address != 0 {
                // The kernel wrote real IDs and times to `info`. Replace them with virtual ones.
                self.virtualize_stored_info(id, status_address)?;
            }
            result
        };
        if options as i32 & libc::WNOWAIT == 0 {
            self.processes.remove(&child);
        }
        tracee.write_words(usage_address, [0; size_of::<libc::rusage>() / 8])?;
        Ok(Transition::returning(result))
    }
}
