//! Patches the code of a *guest* (a program that runs under the supervisor), so that its clocks and random numbers are
//! simulated. The executable is patched right after `execve`. A shared library is patched when the guest maps it into
//! memory.

use std::fs::File;
use std::io;
use std::os::fd::AsRawFd;
use std::os::unix::fs::FileExt;

use elf::ElfBytes;
use elf::endian::NativeEndian;
use rand::Rng;
use syscalls::Sysno;

use super::arch::{self, Registers, SHARED_ADDRESS};
use super::binary::Binary;
use super::filter::Filter;
use super::guest::Guest;
use super::kernel::memory;
use super::kernel::tracee::{Stop, Tracee};
use super::thread::{Abort, HandlerResult, Id, Transition};
use super::{denied_error, system_error, unsupported_error};

/// The mangled name of `std::random_device::_M_getval` in libstdc++. This function must be replaced, because it uses
/// the `rdseed` instruction, which the supervisor cannot trap.
const RANDOM_DEVICE_SYMBOL: &str = "_ZNSt13random_device9_M_getvalEv";

/// The size of a pointer, in bytes.
const WORD_SIZE: u64 = 8;

/// Returns a `/proc` path through which a guest can open `file`, one of the supervisor's open files.
pub(crate) fn path_for_guest(file: &File) -> String {
    format!("/proc/{}/fd/{}", std::process::id(), file.as_raw_fd())
}

impl Guest {
    /// Sets up virtual clocks and seeded random numbers for a new program. The program must be stopped before its first
    /// instruction.
    pub(super) fn prepare_program(&mut self, tracee: Tracee) -> Result<(), Abort> {
        let mut injector = Injector::new(tracee)?;
        let stack_pointer = injector.saved_registers.stack_pointer();
        injector.map_shared_memory(self.clock.memory.file())?;
        // Let a debugger that this process starts attach after `release`. The call fails on a kernel without Yama, which
        // needs no such permission.
        let permission = [libc::PR_SET_PTRACER as u64, std::process::id().into()];
        let _ = injector.call(Sysno::prctl, &permission)?;
        injector.finish()?;
        self.patch_auxiliary_vector(tracee, stack_pointer)
    }

    /// Replaces the kernel's random bytes with seeded ones, hides the CPU features that cannot be
    /// simulated, and redirects the vDSO.
    fn patch_auxiliary_vector(&mut self, tracee: Tracee, stack_pointer: u64) -> Result<(), Abort> {
        let mut entry_address = auxiliary_vector_address(tracee, stack_pointer)?;
        loop {
            let [key, value] = tracee.read_words(entry_address)?;
            match key {
                libc::AT_NULL => return Ok(()),
                libc::AT_RANDOM => tracee.write_words(
                    value,
                    [self.entropy_rng.next_u64(), self.entropy_rng.next_u64()],
                )?,
                libc::AT_HWCAP2 => {
                    tracee.write_words(entry_address, [key, value & !arch::HIDDEN_HWCAP2])?
                }
                libc::AT_SYSINFO_EHDR => redirect_vdso(tracee, value)?,
                _ => {}
            }
            entry_address += 2 * WORD_SIZE;
        }
    }

    /// Installs two traps in the guest's first process. A seccomp filter traps system calls, and a `prctl` setting
    /// traps reads of the CPU's timestamp counter. Child processes inherit both traps.
    pub(super) fn install_traps(&mut self, tracee: Tracee, filter: Filter) -> Result<(), Abort> {
        let mut injector = Injector::new(tracee)?;
        let prctl_arguments = [libc::PR_SET_TSC as u64, libc::PR_TSC_SIGSEGV as u64];
        let trap_result = injector.call(Sysno::prctl, &prctl_arguments)?;
        // On aarch64, only recent kernels can trap reads of the counter, so ignore a failure on that architecture.
        if arch::CAN_ALWAYS_TRAP_COUNTER {
            trap_result.map_err(denied_error("prctl(PR_SET_TSC)"))?;
        }
        injector
            .call(
                Sysno::prctl,
                &[libc::PR_SET_NO_NEW_PRIVS as u64, 1, 0, 0, 0],
            )?
            .map_err(denied_error("seccomp"))?;
        injector
            .call(Sysno::seccomp, &filter.copy_to_guest(tracee)?)?
            .map_err(denied_error("seccomp"))?;
        Ok(injector.finish()?)
    }

    /// Handles an `mmap` call that maps executable memory. If the call maps libstdc++, this method patches
    /// `random_device` to return seeded random numbers.
    pub(super) fn handle_executable_mmap(&mut self, id: Id) -> HandlerResult {
        let (tracee, arguments) = self.tracee_and_arguments(id);
        let [_, length, _, flags, fd, offset] = arguments;
        let Some(replacement) = arch::RANDOM_DEVICE_REPLACEMENT else {
            return Ok(Transition::PROCEED);
        };
        if flags as i32 & libc::MAP_ANONYMOUS != 0 {
            return Ok(Transition::PROCEED);
        }
        let fd_path = format!("/proc/{}/fd/{}", tracee.real_id(), fd as i32);
        let is_libstdcxx = std::fs::read_link(&fd_path)
            .is_ok_and(|path| path.to_string_lossy().contains("/libstdc++"));
        if !is_libstdcxx {
            return Ok(Transition::PROCEED);
        }
        let mapped_offsets = offset..offset.saturating_add(length);
        let function_offset = file_offset(&fd_path, RANDOM_DEVICE_SYMBOL)
            .filter(|function_offset| mapped_offsets.contains(function_offset));
        let Some(function_offset) = function_offset else {
            return Ok(Transition::PROCEED);
        };
        let address = self.execute_call(id, Sysno::mmap, &arguments)?;
        if address > 0 {
            tracee.patch(address as u64 + function_offset - offset, replacement)?;
        }
        Ok(Transition::returning(address))
    }
}

/// Returns the address of a new program's auxiliary vector. On the initial stack, the vector comes after `argc` and the
/// null-terminated arrays `argv` and `envp`.
fn auxiliary_vector_address(tracee: Tracee, stack_pointer: u64) -> io::Result<u64> {
    let [argc] = tracee.read_words(stack_pointer)?;
    let mut address = stack_pointer + WORD_SIZE * (argc + 2);
    while tracee.read_words(address)? != [0] {
        address += WORD_SIZE;
    }
    Ok(address + WORD_SIZE)
}

/// Returns the file offset of the exported function `name` in the shared library at `path`.
fn file_offset(path: &str, name: &str) -> Option<u64> {
    let mut library = Binary::open(File::open(path).ok()?)?;
    let address = library.functions_named(&[name]).pop()?;
    library.file_offset(address)
}

fn symbol_address(library: &ElfBytes<'_, NativeEndian>, name: &str) -> Option<u64> {
    let (symbols, names) = library.dynamic_symbol_table().ok()??;
    symbols
        .iter()
        .find(|symbol| names.get_raw(symbol.st_name as usize).ok() == Some(name.as_bytes()))
        .map(|symbol| symbol.st_value)
}

/// Patches each vDSO function to jump to its replacement in the shared memory. `base` is the address of the vDSO.
fn redirect_vdso(tracee: Tracee, base: u64) -> Result<(), Abort> {
    // The size of the vDSO is not known in advance, so read one page at a time until the image can be parsed. Parsing
    // succeeds once the section headers have been read.
    let mut image = Vec::new();
    let vdso = loop {
        let mut page = [0; 4096];
        tracee
            .read(base + image.len() as u64, &mut page)
            .map_err(system_error("read the vDSO"))?;
        image.extend(page);
        if let Ok(vdso) = ElfBytes::minimal_parse(&image) {
            break vdso;
        }
    };
    for (index, name) in arch::VDSO_FUNCTIONS.iter().enumerate() {
        if let Some(offset) = symbol_address(&vdso, name) {
            tracee
                .patch(base + offset, &arch::jump_to_shared(index))
                .map_err(denied_error("a writable vDSO"))?;
        }
    }
    Ok(())
}

/// Injects system calls into a stopped thread.
struct Injector {
    tracee: Tracee,
    saved_registers: Registers,
    original_code: [u8; arch::CALL_AND_TRAP.len()],
    /// The signals that arrived during the injected calls. `finish` sends them to the thread again.
    deferred_signals: Vec<i32>,
}

impl Injector {
    fn new(tracee: Tracee) -> Result<Injector, Abort> {
        let mut elf_header = [0; 5];
        File::open(format!("/proc/{}/exe", tracee.real_id()))?.read_exact_at(&mut elf_header, 0)?;
        if elf_header[elf::abi::EI_CLASS] != elf::abi::ELFCLASS64 {
            return Err(unsupported_error("32-bit code").into());
        }
        let saved_registers = tracee.registers()?;
        let mut original_code = arch::CALL_AND_TRAP;
        tracee.read(saved_registers.instruction_pointer(), &mut original_code)?;
        tracee.patch(saved_registers.instruction_pointer(), &arch::CALL_AND_TRAP)?;
        Ok(Injector {
            tracee,
            saved_registers,
            original_code,
            deferred_signals: Vec::new(),
        })
    }

    /// Executes a system call in the guest. Returns `Err` if the call could not be injected, and `Ok(Err(_))` if the
    /// system call itself failed.
    fn call(&mut self, call: Sysno, arguments: &[u64]) -> Result<io::Result<u64>, Abort> {
        self.tracee
            .set_registers(self.saved_registers.with_call(call, arguments))?;
        loop {
            self.tracee.resume(0)?;
            match self.tracee.wait()? {
                Stop::Signal(libc::SIGTRAP) => break,
                Stop::Signal(signal) => self.deferred_signals.push(signal),
                Stop::Exiting | Stop::Ended(_) => return Err(Abort::Exiting),
                _ => {}
            }
        }
        let result = self.tracee.registers()?.result();
        Ok(u64::try_from(result).map_err(|_| io::Error::from_raw_os_error(-result as i32)))
    }

    /// Maps the supervisor's shared memory into the program. That memory holds the virtual clocks,
    /// and replacements for the vDSO functions (such as `clock_gettime`).
    fn map_shared_memory(&mut self, file: &File) -> Result<(), Abort> {
        let path = path_for_guest(file) + "\0";
        // Store the path below the stack pointer, where the stack is still unused.
        let path_address = self.saved_registers.stack_pointer() - 256;
        self.tracee.write(path_address, path.as_bytes())?;
        let open_arguments = [libc::AT_FDCWD as u64, path_address, libc::O_RDWR as u64];
        let fd = self
            .call(Sysno::openat, &open_arguments)?
            .map_err(system_error("share its clock through /proc"))?;
        self.tracee.write(path_address, &vec![0; path.len()])?;

        let protection = (libc::PROT_READ | libc::PROT_WRITE | libc::PROT_EXEC) as u64;
        let flags = (libc::MAP_SHARED | libc::MAP_FIXED_NOREPLACE) as u64;
        let size = memory::SIZE as u64;
        let mmap_arguments = [SHARED_ADDRESS, size, protection, flags, fd, 0];
        self.call(Sysno::mmap, &mmap_arguments)?
            .map_err(system_error("map its clock into the program"))?;
        self.call(Sysno::close, &[fd])??;
        Ok(())
    }

    /// Restores the thread's code and registers, and sends the deferred signals.
    fn finish(self) -> io::Result<()> {
        self.tracee.patch(
            self.saved_registers.instruction_pointer(),
            &self.original_code,
        )?;
        self.tracee.set_registers(
            self.saved_registers
                .with_return(self.saved_registers.result()),
        )?;
        self.deferred_signals
            .iter()
            .try_for_each(|signal| self.tracee.signal(*signal))
    }
}
