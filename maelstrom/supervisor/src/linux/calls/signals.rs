//! Handles signals for a supervised program, the *guest*. The kernel queues and delivers the signals. If a signal
//! should interrupt a thread that is waiting in a system call, the supervisor wakes that thread.
//!
//! The guest sees *virtual IDs* instead of the kernel's real process and thread IDs. In this module, the parameter `id`
//! identifies the guest thread that made the system call.

use std::io;

use syscalls::Sysno;

use super::time::read_timespec;
use crate::platform::guest::{EXTERNAL_PARENT_ID, FIRST_ID_RANGE, Guest};
use crate::platform::kernel::tracee::{
    SIGNAL_CODE_INDEX, SIGNAL_NUMBER_INDEX, SIGNAL_SENDER_INDEX, SignalInfo, Tracee,
};
use crate::platform::thread::{
    Abort, Event, HandlerResult, Id, PendingSignals, Resume, Thread, Transition, Wait,
};
use crate::platform::unsupported_error;

const IGNORED_BY_DEFAULT: u64 = signal_bit(libc::SIGCHLD)
    | signal_bit(libc::SIGCONT)
    | signal_bit(libc::SIGURG)
    | signal_bit(libc::SIGWINCH);

/// The indices of `si_utime` and `si_stime` in a [`SignalInfo`], which is a `siginfo_t` viewed as an array of `i32`.
const CPU_TIME_INDICES: std::ops::Range<usize> = 8..12;

const fn signal_bit(signal: i32) -> u64 {
    1 << (signal - 1)
}

/// Reads a signal mask. Returns `None` if the address is null.
pub(super) fn read_mask(tracee: Tracee, address: u64) -> io::Result<Option<u64>> {
    if address == 0 {
        return Ok(None);
    }
    Ok(Some(tracee.read_words::<1>(address)?[0]))
}

fn read_info(tracee: Tracee, address: u64) -> io::Result<SignalInfo> {
    let mut fields = [[0; 4]; 32];
    tracee.read(address, fields.as_flattened_mut())?;
    Ok(fields.map(i32::from_ne_bytes))
}

/// Reads the `siginfo_t` that a guest attaches to `signal`. Returns `None` if the kernel does not
/// let a user process send its `si_code`. The kernel reserves `SI_TKILL` and all nonnegative codes.
fn read_payload(tracee: Tracee, address: u64, signal: i32) -> io::Result<Option<SignalInfo>> {
    let mut info = read_info(tracee, address)?;
    info[SIGNAL_NUMBER_INDEX] = signal;
    let code = info[SIGNAL_CODE_INDEX];
    let is_allowed = code < 0 && code != libc::SI_TKILL;
    Ok(is_allowed.then_some(info))
}

/// Rejects the job control signals and invalid signal numbers.
fn check_sendable(signal: i32) -> Result<(), Abort> {
    match signal {
        libc::SIGSTOP | libc::SIGTSTP | libc::SIGTTIN | libc::SIGTTOU => {
            Err(unsupported_error(format!("job control (signal {signal})")).into())
        }
        0..=64 => Ok(()),
        _ => Err(Abort::Errno(libc::EINVAL)),
    }
}

/// Returns the error for a signal whose `target` matches none of the guest's processes or threads.
fn missing_receiver_error(target: Id) -> Abort {
    // An ID below the range of virtual IDs may belong to a real process outside the guest. `ESRCH`
    // would tell the guest that the process is dead, and the guest might then delete that process's
    // lock files.
    if (1..FIRST_ID_RANGE.start).contains(&target) {
        Abort::Errno(libc::EPERM)
    } else {
        Abort::Errno(libc::ESRCH)
    }
}

/// A thread's pending, blocked and ignored signals, each as a bit mask.
struct SignalMasks {
    pending: u64,
    blocked: u64,
    ignored: u64,
}

impl SignalMasks {
    fn read(Tracee(id): Tracee) -> Option<SignalMasks> {
        let status = std::fs::read(format!("/proc/{id}/status")).ok()?;
        let status = String::from_utf8_lossy(&status);
        let mask = |name: &str| {
            let digits = status.lines().find_map(|line| line.strip_prefix(name))?;
            u64::from_str_radix(digits.trim(), 16).ok()
        };
        Some(SignalMasks {
            // Never count `SIGSTOP` as pending. That signal always comes from the supervisor's watchdog, which uses it
            // to interrupt a running thread. If the thread has since started to wait, the signal must not wake it.
            pending: (mask("SigPnd:")? | mask("ShdPnd:")?) & !signal_bit(libc::SIGSTOP),
            blocked: mask("SigBlk:")?,
            ignored: mask("SigIgn:")? | (IGNORED_BY_DEFAULT & !mask("SigCgt:")?),
        })
    }
}

impl Thread {
    /// Checks whether a pending signal interrupts the thread's wait. If so, returns how to resume the thread.
    pub(in crate::platform) fn check_signal_interruption(&mut self) -> Option<Resume> {
        if self.pending_signals != PendingSignals::Possible {
            return None;
        }
        let wait = self.current_wait()?;
        let masks = SignalMasks::read(self.tracee)?;
        if let Event::Signals(awaited_signals) = wait.event
            && masks.pending & awaited_signals != 0
        {
            return Some(wait.on_event);
        }
        let blocked = wait.signal_mask.unwrap_or(masks.blocked);
        if masks.pending & !blocked & !masks.ignored != 0 {
            return wait.on_signal;
        }
        self.pending_signals = if masks.pending == 0 {
            PendingSignals::None
        } else {
            PendingSignals::Blocked
        };
        None
    }
}

impl Guest {
    /// Records that a signal was sent to a process.
    pub(in crate::platform) fn record_signal(&mut self, process: Id) {
        if let Some(process) = self.processes.get_mut(&process) {
            process.has_new_signal = true;
        }
        for thread in self.threads.values_mut() {
            if thread.process == process {
                thread.pending_signals = PendingSignals::Possible;
            }
        }
    }

    /// Handles the system calls that send a signal. A guest can signal only its own processes.
    pub(super) fn send_signal(&mut self, id: Id, call: Sysno) -> HandlerResult {
        let (tracee, arguments) = self.tracee_and_arguments(id);
        // `tgkill` and `rt_tgsigqueueinfo` take a process ID before the target.
        let target_index = match call {
            Sysno::tgkill | Sysno::rt_tgsigqueueinfo => 1,
            _ => 0,
        };
        let target = arguments[target_index] as Id;
        let signal = arguments[target_index + 1] as i32;
        let is_for_process = matches!(call, Sysno::kill | Sysno::rt_sigqueueinfo);
        let payload = if matches!(call, Sysno::rt_sigqueueinfo | Sysno::rt_tgsigqueueinfo) {
            read_payload(tracee, arguments[target_index + 2], signal)?
        } else {
            None
        };
        // Signal 0 only tests whether a process exists. The guest's initial process sees the fake ID
        // `EXTERNAL_PARENT_ID` as its parent's ID. Pretend that this parent exists.
        if target == EXTERNAL_PARENT_ID && signal == 0 {
            return Ok(Transition::returning(0));
        }
        check_sendable(signal)?;
        let sender = self.thread(id).process;
        let receivers = if is_for_process {
            self.processes_matching(sender, target)
        } else {
            Vec::from_iter(self.threads.get(&target).map(|thread| thread.process))
        };
        if receivers.is_empty() {
            return Err(missing_receiver_error(target));
        }
        if signal == 0 {
            return Ok(Transition::returning(0));
        }

        for process in receivers {
            // A process's leader is its main thread, which has the same ID as the process.
            let Some(leader) = self.threads.get(&process).map(|thread| thread.tracee) else {
                continue;
            };
            if signal == libc::SIGKILL {
                self.terminate_process(process);
            } else if is_for_process {
                match payload {
                    Some(info) => leader.queue_signal(None, info)?,
                    None => leader.signal_process(signal)?,
                }
                self.record_signal(process);
            } else {
                let thread = self.thread(target);
                match payload {
                    Some(info) => leader.queue_signal(Some(thread.tracee), info)?,
                    None => thread.tracee.signal(signal)?,
                }
                thread.pending_signals = PendingSignals::Possible;
            }
        }
        // If the caller has just killed its own process, the calling thread no longer exists.
        Ok(if self.threads.contains_key(&id) {
            Transition::Yield(Resume::Return(0))
        } else {
            Transition::Gone
        })
    }

    /// Handles `rt_sigsuspend` and `rt_sigtimedwait`.
    pub(super) fn await_signal(&mut self, id: Id, call: Sysno) -> HandlerResult {
        let (tracee, [set, info, timeout, size, ..]) = self.tracee_and_arguments(id);
        if call == Sysno::rt_sigsuspend {
            let mask = read_mask(tracee, set)?;
            self.thread(id).pending_signals = PendingSignals::Possible;
            // Only a signal can end this wait, so the wait's event is `Never`.
            let wait = Wait::new(Event::Never, Resume::Proceed).with_signal_mask(mask);
            return self.block_thread(id, wait);
        }
        let awaited_signals = read_mask(tracee, set)?.ok_or(Abort::Errno(libc::EFAULT))?;
        if SignalMasks::read(tracee).is_none_or(|masks| masks.pending & awaited_signals == 0) {
            let deadline =
                read_timespec(tracee, timeout)?.map(|duration| self.clock.deadline_after(duration));
            let wait = Wait::new(Event::Signals(awaited_signals), Resume::RerunHandler)
                .until(deadline, Resume::error(libc::EAGAIN));
            return self.block_thread(id, wait);
        }
        let result = self.execute_call(id, call, &[set, info, timeout, size])?;
        if result > 0 && info != 0 {
            self.virtualize_stored_info(id, info)?;
        }
        Ok(Transition::returning(result))
    }

    /// Handles a signal that the kernel is about to deliver. Returns the number of the signal to deliver, or 0 to
    /// suppress the signal.
    pub(in crate::platform) fn signal_to_deliver(
        &mut self,
        id: Id,
        signal: i32,
    ) -> Result<i32, Abort> {
        let tracee = self.thread(id).tracee;
        let info = tracee.signal_info()?;
        // The guest is configured so that reading the CPU's timestamp counter raises `SIGSEGV`. If such a read caused
        // this signal, emulate the instruction and suppress the signal.
        if signal == libc::SIGSEGV
            && info[SIGNAL_CODE_INDEX] == libc::SI_KERNEL
            && self.emulate_counter_read(tracee)?
        {
            return Ok(0);
        }
        tracee.set_signal_info(self.virtualize_signal_info(id, info))?;
        Ok(signal)
    }

    /// Emulates the thread's next instruction if it reads the timestamp counter. Returns whether
    /// it does.
    fn emulate_counter_read(&self, tracee: Tracee) -> io::Result<bool> {
        let registers = tracee.registers()?;
        let mut instruction = [0; 4];
        if tracee
            .read(registers.instruction_pointer(), &mut instruction)
            .is_err()
        {
            return Ok(false);
        }
        let counter = self.clock.read(libc::CLOCK_MONOTONIC).as_nanos() as u64;
        let Some(registers) = registers.after_counter_read(instruction, counter) else {
            return Ok(false);
        };
        tracee.set_registers(registers)?;
        Ok(true)
    }

    /// Rewrites the `siginfo_t` at `address` in the guest's memory, so that it reveals no real IDs or CPU times.
    pub(super) fn virtualize_stored_info(&self, id: Id, address: u64) -> io::Result<()> {
        let tracee = self.threads[&id].tracee;
        let info = self.virtualize_signal_info(id, read_info(tracee, address)?);
        tracee.write(address, info.map(i32::to_ne_bytes).as_flattened())
    }

    fn virtualize_signal_info(&self, id: Id, mut info: SignalInfo) -> SignalInfo {
        if matches!(info[SIGNAL_CODE_INDEX], libc::SI_USER | libc::SI_TKILL) {
            // The supervisor sent this signal on the guest's behalf, so the kernel lists the supervisor as the sender.
            // List the receiving process instead, because language runtimes check that a signal came from their own
            // process.
            info[SIGNAL_SENDER_INDEX] = self.threads[&id].process;
        } else if info[SIGNAL_NUMBER_INDEX] == libc::SIGCHLD {
            let child = self
                .processes
                .iter()
                .find(|(_, process)| process.leader.real_id() == info[SIGNAL_SENDER_INDEX]);
            info[SIGNAL_SENDER_INDEX] = child.map_or(0, |(id, _)| *id);
            info[CPU_TIME_INDICES].fill(0);
        }
        info
    }
}
