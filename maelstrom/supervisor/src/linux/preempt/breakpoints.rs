//! Sets breakpoints at the lock operations of a supervised program, so that the supervisor can pause a thread there to
//! expose races. Breakpoints are needed because an uncontended lock makes no system call.
//!
//! To let a thread continue past a breakpoint, the supervisor restores the original instruction. The breakpoint is
//! rearmed only when a thread that may be paused reaches another breakpoint or is scheduled again. As a result, no
//! instruction is single-stepped, and code that cannot be paused runs at full speed.

use std::collections::{BTreeMap, BTreeSet};
use std::io;

use super::PauseOpportunities;
use super::points::SyncPoint;
use crate::platform::arch::TRAP;
use crate::platform::guest::Guest;
use crate::platform::kernel::tracee::Tracee;
use crate::platform::thread::{Abort, Id, Outcome, Resume};

/// The breakpoints in the memory of one process. A child process starts with a copy.
#[derive(Clone, Default)]
pub struct Breakpoints {
    /// Whether the process's code has been searched for lock operations (`SyncPoint`s).
    has_searched: bool,
    by_address: BTreeMap<u64, Breakpoint>,
    /// The addresses at which the original instruction is in place.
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

    /// Writes the trap instruction for each disarmed breakpoint. A breakpoint is skipped if the original instruction is
    /// no longer there, as happens when its library is unloaded.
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
    /// Arms the breakpoints before running a thread that may be paused.
    pub(in crate::platform) fn arm_breakpoints(&mut self, id: Id) {
        if !self.has_other_threads(id) {
            return;
        }
        let tracee = self.thread(id).tracee;
        if !std::mem::replace(&mut self.breakpoints(id).has_searched, true) {
            let points = self.shared.sync_points.borrow_mut().find_in_process(tracee);
            for (address, point) in points {
                self.breakpoints(id).add(tracee, address, point);
            }
        }
        self.breakpoints(id).arm(tracee);
    }

    /// Handles a `SIGTRAP`. Returns `None` if it does not come from a breakpoint.
    pub(in crate::platform) fn handle_breakpoint(
        &mut self,
        id: Id,
        opportunities: &mut PauseOpportunities,
    ) -> Result<Option<Outcome>, Abort> {
        let tracee = self.thread(id).tracee;
        if self.breakpoints(id).by_address.is_empty() {
            return Ok(None);
        }
        let registers = tracee.registers()?;
        let address = registers.trap_address();
        let Some(&Breakpoint { point, .. }) = self.breakpoints(id).by_address.get(&address) else {
            return Ok(None);
        };
        let resume = Resume::PassBreakpoint(address);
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
        Ok(Some(Outcome::Continue(resume)))
    }

    /// Lets a thread that has trapped at `address` execute the original instruction.
    pub(in crate::platform) fn pass_breakpoint(&mut self, id: Id, address: u64) -> io::Result<()> {
        let tracee = self.thread(id).tracee;
        let breakpoints = self.breakpoints(id);
        tracee.patch(address, &breakpoints.by_address[&address].original_code)?;
        breakpoints.disarmed_addresses.insert(address);
        tracee.set_registers(tracee.registers()?.with_jump_to(address))
    }

    /// Returns whether a thread's process has other threads. A single-threaded process needs no breakpoints. Setting
    /// them could even be harmful: if the process is a `vfork` child, they would also appear in its parent's memory.
    fn has_other_threads(&self, id: Id) -> bool {
        let process = self.threads[&id].process;
        (self.threads.iter()).any(|(other, thread)| *other != id && thread.process == process)
    }

    pub(in crate::platform) fn breakpoints(&mut self, id: Id) -> &mut Breakpoints {
        let process = self.processes.get_mut(&self.threads[&id].process);
        &mut process.expect("a thread has a process").breakpoints
    }
}
