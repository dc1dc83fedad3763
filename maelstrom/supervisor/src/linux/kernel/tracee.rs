//! Uses `ptrace` to control one thread: its execution, registers, memory and signals. The process that does the tracing
//! is called the *supervisor*.

use std::io;
use std::os::unix::process::ExitStatusExt;
use std::process::ExitStatus;

use super::check_errno;
use crate::platform::arch::Registers;

/// A `siginfo_t`, viewed as an array of 32-bit fields.
pub(crate) type SignalInfo = [i32; 32];
/// The index of `si_signo` in a `SignalInfo`.
pub(crate) const SIGNAL_NUMBER_INDEX: usize = 0;
/// The index of `si_code` in a `SignalInfo`.
pub(crate) const SIGNAL_CODE_INDEX: usize = 2;
/// The index of the sender's process ID (`si_pid`) in a `SignalInfo`.
pub(crate) const SIGNAL_SENDER_INDEX: usize = 4;

// The `libc` crate lacks these two constants for musl.
const PTRACE_GET_SYSCALL_INFO: u32 = 0x420e;
const PTRACE_SYSCALL_INFO_ENTRY: u8 = 1;

/// The reason why a thread stopped.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Stop {
    /// The thread is entering a system call, and the seccomp filter has passed that call to the supervisor.
    Seccomp,
    /// The thread is entering or leaving a system call. This stop occurs only after
    /// [`Tracee::resume_until_syscall_stop`].
    Call,
    Signal(i32),
    /// The thread has created another thread or a process.
    Clone,
    Exec,
    /// The thread is about to exit.
    Exiting,
    /// The thread has exited, and its ID is free for reuse.
    Ended(ExitStatus),
}

/// A traced thread, identified by the kernel's thread ID.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Tracee(pub i32);

impl Tracee {
    /// Returns the kernel's ID of the thread.
    pub(crate) fn real_id(self) -> i32 {
        self.0
    }

    /// Makes a ptrace request.
    ///
    /// # Safety
    ///
    /// If the request treats `data` as a pointer, the pointer must be valid for all of the request's reads and writes.
    unsafe fn request(self, request: u32, data: usize) -> io::Result<()> {
        // SAFETY: the caller guarantees that `data` is valid. The address argument is 0, which is safe because the
        // requests that go through this function all ignore it.
        check_errno(unsafe { libc::ptrace(request as _, self.0, 0usize, data) }).map(drop)
    }

    /// Sets the ptrace options: descendants are traced too, and all tracees are killed when the tracing thread ends.
    pub(crate) fn set_options(self) -> io::Result<()> {
        let options = libc::PTRACE_O_EXITKILL
            | libc::PTRACE_O_TRACESYSGOOD
            | libc::PTRACE_O_TRACESECCOMP
            | libc::PTRACE_O_TRACECLONE
            | libc::PTRACE_O_TRACEFORK
            | libc::PTRACE_O_TRACEVFORK
            | libc::PTRACE_O_TRACEEXEC
            | libc::PTRACE_O_TRACEEXIT;
        // SAFETY: `data` is an integer, not a pointer.
        unsafe { self.request(libc::PTRACE_SETOPTIONS as _, options as usize) }
    }

    /// Resumes the thread and delivers `signal` to it. Pass 0 to deliver no signal.
    pub(crate) fn resume(self, signal: i32) -> io::Result<()> {
        // SAFETY: `data` is an integer, not a pointer.
        unsafe { self.request(libc::PTRACE_CONT as _, signal as usize) }
    }

    /// Resumes the thread until it enters or leaves any system call.
    pub(crate) fn resume_until_syscall_stop(self, signal: i32) -> io::Result<()> {
        // SAFETY: `data` is an integer, not a pointer.
        unsafe { self.request(libc::PTRACE_SYSCALL as _, signal as usize) }
    }

    /// Stops tracing the thread, which executes no further instruction. Its stack stays intact, but it cannot continue.
    pub(crate) fn detach_stopped(self) -> io::Result<()> {
        // The kernel must not perform a system call that the supervisor would have emulated.
        self.set_registers(self.registers()?.with_return(-i64::from(libc::EINTR)))?;
        self.signal(libc::SIGSTOP)?;
        // SAFETY: `data` is an integer, not a pointer.
        unsafe { self.request(libc::PTRACE_DETACH as _, 0) }
    }

    /// Copies a group of registers into `value`, or sets the registers from `value`. `request` selects the direction,
    /// and `set` identifies the group, such as `NT_PRSTATUS`.
    ///
    /// # Safety
    ///
    /// If the request writes to `value`, every bit pattern must be a valid `T`.
    unsafe fn access_registers<T>(self, request: u32, set: i32, value: &mut T) -> io::Result<()> {
        let mut iovec = libc::iovec {
            iov_base: std::ptr::from_mut(value).cast(),
            iov_len: size_of::<T>(),
        };
        // SAFETY: the kernel accesses only `iovec` and the bytes of `value`.
        check_errno(unsafe { libc::ptrace(request as _, self.0, set as usize, &raw mut iovec) })
            .map(drop)
    }

    pub(crate) fn registers(self) -> io::Result<Registers> {
        let mut registers = Registers::default();
        let request = libc::PTRACE_GETREGSET as _;
        // SAFETY: the general registers are integers.
        unsafe { self.access_registers(request, libc::NT_PRSTATUS, &mut registers.general) }?;
        Ok(registers)
    }

    pub(crate) fn set_registers(self, mut registers: Registers) -> io::Result<()> {
        let request = libc::PTRACE_SETREGSET as _;
        // SAFETY: the request only reads from its buffer.
        unsafe { self.access_registers(request, libc::NT_PRSTATUS, &mut registers.general) }?;
        if let Some((set, mut value)) = registers.extra_register_set() {
            // SAFETY: the request only reads from its buffer.
            unsafe { self.access_registers(request, set, &mut value) }?;
        }
        Ok(())
    }

    /// At a [`Stop::Call`], returns `true` if the thread is entering the system call, and `false` if it is leaving.
    pub(crate) fn is_entering_call(self) -> io::Result<bool> {
        let mut kind = 0u8;
        // SAFETY: the size argument is 1, so the kernel writes only one byte, to `kind`. That byte is the first field
        // of `ptrace_syscall_info`, and holds the kind of stop.
        check_errno(unsafe {
            libc::ptrace(PTRACE_GET_SYSCALL_INFO as _, self.0, 1usize, &raw mut kind)
        })?;
        Ok(kind == PTRACE_SYSCALL_INFO_ENTRY)
    }

    /// At a [`Stop::Clone`], returns the thread that was just created.
    pub(crate) fn created_thread(self) -> io::Result<Tracee> {
        let mut id = 0u64;
        // SAFETY: the request writes one 64-bit word.
        unsafe { self.request(libc::PTRACE_GETEVENTMSG as _, &raw mut id as usize) }?;
        Ok(Tracee(id as i32))
    }

    pub(crate) fn signal_info(self) -> io::Result<SignalInfo> {
        let mut info = SignalInfo::default();
        // SAFETY: the request writes 128 bytes.
        unsafe { self.request(libc::PTRACE_GETSIGINFO as _, &raw mut info as usize) }?;
        Ok(info)
    }

    pub(crate) fn set_signal_info(self, info: SignalInfo) -> io::Result<()> {
        // SAFETY: the request reads 128 bytes.
        unsafe { self.request(libc::PTRACE_SETSIGINFO as _, &raw const info as usize) }
    }

    /// Sends a signal to this thread.
    pub(crate) fn signal(self, signal: i32) -> io::Result<()> {
        // SAFETY: the call takes no pointer.
        check_errno(unsafe { libc::syscall(libc::SYS_tkill, self.0, signal) }).map(drop)
    }

    /// Sends a signal to the whole process. `self` must be the process's main thread.
    pub(crate) fn signal_process(self, signal: i32) -> io::Result<()> {
        // SAFETY: the call takes no pointer.
        check_errno(unsafe { libc::kill(self.0, signal) }).map(drop)
    }

    /// Sends a signal with a payload to `thread`, or to the whole process if `thread` is `None`. `self` must be the
    /// process's main thread.
    pub(crate) fn queue_signal(self, thread: Option<Tracee>, info: SignalInfo) -> io::Result<()> {
        let signal = info[SIGNAL_NUMBER_INDEX];
        let info = &raw const info;
        // SAFETY: both calls read 128 bytes from `info`.
        check_errno(unsafe {
            match thread {
                Some(Tracee(id)) => {
                    libc::syscall(libc::SYS_rt_tgsigqueueinfo, self.0, id, signal, info)
                }
                None => libc::syscall(libc::SYS_rt_sigqueueinfo, self.0, signal, info),
            }
        })
        .map(drop)
    }

    /// Waits until the thread stops or exits.
    pub(crate) fn wait(self) -> io::Result<Stop> {
        loop {
            if let Some(stop) = self.wait_with(0)? {
                return Ok(stop);
            }
        }
    }

    pub(crate) fn try_wait(self) -> io::Result<Option<Stop>> {
        self.wait_with(libc::WNOHANG)
    }

    /// Calls `waitpid` with additional `flags`. Returns `None` if the call was interrupted or has no stop to report.
    fn wait_with(self, flags: i32) -> io::Result<Option<Stop>> {
        let mut status = 0;
        // SAFETY: the kernel writes one integer to `status`.
        match check_errno(unsafe { libc::waitpid(self.0, &raw mut status, libc::__WALL | flags) }) {
            Err(error) if error.kind() == io::ErrorKind::Interrupted => return Ok(None),
            Err(error) => return Err(error),
            Ok(0) => return Ok(None),
            Ok(_) => {}
        }
        if !libc::WIFSTOPPED(status) {
            return Ok(Some(Stop::Ended(ExitStatus::from_raw(status))));
        }
        Ok(Some(match status >> 16 {
            0 if libc::WSTOPSIG(status) == libc::SIGTRAP | 0x80 => Stop::Call,
            0 => Stop::Signal(libc::WSTOPSIG(status)),
            libc::PTRACE_EVENT_SECCOMP => Stop::Seccomp,
            libc::PTRACE_EVENT_EXEC => Stop::Exec,
            libc::PTRACE_EVENT_EXIT => Stop::Exiting,
            _ => Stop::Clone,
        }))
    }

    /// Lets an exiting or killed thread run to its end, and returns its exit status.
    pub(crate) fn reap(self) -> io::Result<ExitStatus> {
        loop {
            // `resume` fails if the thread is not stopped. Ignore that error, because such a thread is already exiting.
            let _ = self.resume(0);
            if let Stop::Ended(status) = self.wait()? {
                return Ok(status);
            }
        }
    }

    /// Fills `buffer` from the thread's memory. Fails with `EFAULT` if any part is not mapped.
    pub(crate) fn read(self, address: u64, buffer: &mut [u8]) -> io::Result<()> {
        let [local, remote] = iovec_pair(buffer.as_mut_ptr(), address, buffer.len());
        // SAFETY: in this process, the kernel writes only to `buffer`.
        let count =
            check_errno(unsafe { libc::process_vm_readv(self.0, &local, 1, &remote, 1, 0) })?;
        require_full_transfer(count, buffer.len())
    }

    /// Writes to the thread's memory. Fails with `EFAULT` if any part is not writable.
    pub(crate) fn write(self, address: u64, bytes: &[u8]) -> io::Result<()> {
        let [local, remote] = iovec_pair(bytes.as_ptr().cast_mut(), address, bytes.len());
        // SAFETY: in this process, the kernel only reads `bytes`.
        let count =
            check_errno(unsafe { libc::process_vm_writev(self.0, &local, 1, &remote, 1, 0) })?;
        require_full_transfer(count, bytes.len())
    }

    /// Overwrites the thread's machine code. Unlike `write`, this works on read-only memory.
    pub(crate) fn patch(self, address: u64, code: &[u8]) -> io::Result<()> {
        for (chunk, address) in code.chunks(8).zip((address..).step_by(8)) {
            let mut word = [0; 8];
            self.read(address, &mut word)?;
            word[..chunk.len()].copy_from_slice(chunk);
            let word = u64::from_ne_bytes(word);
            // SAFETY: the address belongs to the other process, and the data is an integer, not a pointer.
            check_errno(unsafe { libc::ptrace(libc::PTRACE_POKETEXT, self.0, address, word) })?;
        }
        Ok(())
    }

    pub(crate) fn read_i32(self, address: u64) -> io::Result<i32> {
        let mut bytes = [0; 4];
        self.read(address, &mut bytes)?;
        Ok(i32::from_ne_bytes(bytes))
    }

    pub(crate) fn write_i32(self, address: u64, value: i32) -> io::Result<()> {
        self.write(address, &value.to_ne_bytes())
    }

    pub(crate) fn read_words<const N: usize>(self, address: u64) -> io::Result<[u64; N]> {
        let mut words = [[0; 8]; N];
        self.read(address, words.as_flattened_mut())?;
        Ok(words.map(u64::from_ne_bytes))
    }

    /// Writes 64-bit words. Does nothing if `address` is null, because many system calls accept null in place of an
    /// output pointer.
    pub(crate) fn write_words<const N: usize>(
        self,
        address: u64,
        words: [u64; N],
    ) -> io::Result<()> {
        if address == 0 {
            return Ok(());
        }
        self.write(address, words.map(u64::to_ne_bytes).as_flattened())
    }
}

fn iovec_pair(local: *mut u8, remote: u64, iov_len: usize) -> [libc::iovec; 2] {
    [local.cast(), remote as *mut _].map(|iov_base| libc::iovec { iov_base, iov_len })
}

fn require_full_transfer(count: isize, expected: usize) -> io::Result<()> {
    if count as usize == expected {
        Ok(())
    } else {
        Err(io::Error::from_raw_os_error(libc::EFAULT))
    }
}
