//! Sets breakpoints at the lock operations of a supervised program (a *guest*). The supervisor can pause a thread at
//! these breakpoints to expose races. Without breakpoints, the supervisor would miss uncontended lock operations,
//! because they make no system calls.
//!
//! In each time slice, a thread gets a limited number of *pause opportunities*: points at which the supervisor
//! considers pausing it. The thread is *pausable* while it has opportunities left.
//!
//! To let a thread continue past a breakpoint, the supervisor disarms the breakpoint by restoring the original
//! instruction. It rearms the breakpoint later, when a pausable thread is scheduled or reaches another breakpoint. As a
//! result, the supervisor never has to single-step, and a thread that is not pausable runs at full speed.

use std::collections::{BTreeMap, BTreeSet};
use std::io;

use super::PauseOpportunities;
use super::points::SyncPoint;
use crate::platform::arch::TRAP;
use crate::platform::guest::Guest;
use crate::platform::kernel::tracee::Tracee;
use crate::platform::thread::{Abort, Id, Resume, Transition};

/// The breakpoints in the memory of one process. A child process inherits a copy of its parent's breakpoints.
#[derive(Clone, Default)]
pub(crate) struct Breakpoints {
    /// Whether the process's code has been searched for lock operations (`SyncPoint`s).
    has_searched: bool,
    by_address: BTreeMap<u64, Breakpoint>,
    /// The addresses of the disarmed breakpoints, which currently hold their original instructions.
    disarmed_addresses: BTreeSet<u64>,
}

#[derive(Clone, Copy)]
struct Breakpoint {
    point: SyncPoint,
    original_code: [u8; TRAP.len()],
}

impl Breakpoints {
    /// Adds a breakpoint, which takes effect at the next call to [`arm`](Breakpoints::arm).
    fn add(&mut self, tracee: Tracee, address: u64, point: SyncPoint) {
        if !self.by_address.contains_key(&address)
            && let Some(original_code) = code_at(tracee, address).filter(|code| *code != TRAP)
        {
            self.by_address.insert(
                address,
                Breakpoint {
                    point,
                    original_code,
                },
            );
            self.disarmed_addresses.insert(address);
        }
    }

    /// Writes the trap instruction at each disarmed breakpoint. Skips a breakpoint if its address no longer holds the
    /// original instruction, for example because a library was unloaded.
    fn arm(&mut self, tracee: Tracee) {
        for address in std::mem::take(&mut self.disarmed_addresses) {
            if code_at(tracee, address) == Some(self.by_address[&address].original_code) {
                // Ignore errors. A missing trap only means that threads are not paused at this address.
                let _ = tracee.patch(address, &TRAP);
            }
        }
    }
}

fn code_at(tracee: Tracee, address: u64) -> Option<[u8; TRAP.len()]> {
    let mut code = [0; TRAP.len()];
    tracee.read(address, &mut code).ok().map(|()| code)
}

impl Guest {
    /// Arms the breakpoints in the process of thread `id`. Call this before running a pausable thread.
    pub(in crate::platform) fn arm_breakpoints(&mut self, id: Id) {
        if !self.has_other_threads(id) {
            return;
        }
        let tracee = self.thread(id).tracee;
        if !self.breakpoints(id).has_searched {
            self.breakpoints(id).has_searched = true;
            let points = self.shared.sync_points.borrow_mut().find_in_process(tracee);
            for (address, point) in points {
                self.breakpoints(id).add(tracee, address, point);
            }
        }
        self.breakpoints(id).arm(tracee);
    }

    /// Handles a `SIGTRAP` in thread `id`. The returned transition either pauses the thread or lets
    /// it continue. Returns `None` if the signal does not come from one of these breakpoints.
    pub(in crate::platform) fn handle_breakpoint(
        &mut self,
        id: Id,
        opportunities: &mut PauseOpportunities,
    ) -> Result<Option<Transition>, Abort> {
        let tracee = self.thread(id).tracee;
        if self.breakpoints(id).by_address.is_empty() {
            return Ok(None);
        }
        let registers = tracee.registers()?;
        let address = registers.trap_address();
        let Some(&Breakpoint { point, .. }) = self.breakpoints(id).by_address.get(&address) else {
            return Ok(None);
        };
        let resume = Resume::StepOverBreakpoint(address);
        if opportunities.any_remain() && self.has_other_threads(id) {
            match point {
                SyncPoint::PauseLocation => {
                    if let Some(pause) = self.maybe_pause(id, address, opportunities, resume) {
                        return Ok(Some(pause));
                    }
                }
                // The thread is entering an unlock function. Set a breakpoint where the function returns, so that the
                // thread can be paused just after it has released the lock.
                SyncPoint::UnlockFunction => {
                    let return_address = registers.return_address(tracee)?;
                    self.breakpoints(id)
                        .add(tracee, return_address, SyncPoint::PauseLocation);
                }
            }
            self.breakpoints(id).arm(tracee);
        }
        Ok(Some(Transition::Continue(resume)))
    }

    /// Disarms the breakpoint at `address`, where thread `id` has stopped. The thread will execute the original
    /// instruction when it resumes.
    pub(in crate::platform) fn pass_breakpoint(&mut self, id: Id, address: u64) -> io::Result<()> {
        let tracee = self.thread(id).tracee;
        let breakpoints = self.breakpoints(id);
        tracee.patch(address, &breakpoints.by_address[&address].original_code)?;
        breakpoints.disarmed_addresses.insert(address);
        tracee.set_registers(tracee.registers()?.with_jump_to(address))
    }

    /// Returns whether thread `id` shares its process with other threads. A single-threaded process needs no
    /// breakpoints, and setting them could even do harm. If the process is a `vfork` child, it shares its parent's
    /// memory, so the breakpoints would also affect the parent.
    fn has_other_threads(&self, id: Id) -> bool {
        let process = self.threads[&id].process;
        self.threads
            .iter()
            .any(|(other, thread)| *other != id && thread.process == process)
    }

    pub(in crate::platform) fn breakpoints(&mut self, id: Id) -> &mut Breakpoints {
        let process = self.processes.get_mut(&self.threads[&id].process);
        &mut process.expect("a thread has a process").breakpoints
    }
}
