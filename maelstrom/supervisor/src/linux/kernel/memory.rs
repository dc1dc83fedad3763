//! Memory that the supervisor shares with all processes of a guest (a supervised program).

use std::fs::File;
use std::io;
use std::os::fd::AsRawFd;
use std::os::unix::fs::FileExt;
use std::sync::atomic::{AtomicI64, Ordering};

use rustix::fs::{MemfdFlags, SealFlags};

/// The size of the shared memory, in bytes. The first page holds machine code for the guest to run, and the second
/// holds the values of the guest's clocks. In the remaining pages, the supervisor stores arguments for the guest's
/// system calls, such as a seccomp filter or a file path.
pub(crate) const SIZE: usize = 32 * 1024;

/// An in-memory file that is also mapped into the supervisor's address space. All offsets are in bytes.
pub(crate) struct SharedMemory {
    file: File,
    /// The mapping of `file`, as 64-bit words.
    words: *const [AtomicI64; SIZE / 8],
}

impl SharedMemory {
    pub(crate) fn new() -> io::Result<SharedMemory> {
        let flags = MemfdFlags::CLOEXEC | MemfdFlags::ALLOW_SEALING;
        let file = File::from(rustix::fs::memfd_create("supervisor", flags)?);
        file.set_len(SIZE as u64)?;
        rustix::fs::fcntl_add_seals(&file, SealFlags::SHRINK)?;
        // SAFETY: the kernel chooses an unused address, so no existing memory changes.
        let address = unsafe {
            libc::mmap(
                std::ptr::null_mut(),
                SIZE,
                libc::PROT_READ | libc::PROT_WRITE,
                libc::MAP_SHARED,
                file.as_raw_fd(),
                0,
            )
        };
        if address == libc::MAP_FAILED {
            return Err(io::Error::last_os_error());
        }
        let words = address.cast_const().cast();
        Ok(SharedMemory { file, words })
    }

    pub(crate) fn file(&self) -> &File {
        &self.file
    }

    pub(crate) fn write(&self, offset: usize, bytes: &[u8]) -> io::Result<()> {
        self.file.write_all_at(bytes, offset as u64)
    }

    pub(crate) fn load(&self, offset: usize) -> i64 {
        self.word(offset).load(Ordering::Relaxed)
    }

    pub(crate) fn store(&self, offset: usize, value: i64) {
        self.word(offset).store(value, Ordering::Relaxed);
    }

    fn word(&self, offset: usize) -> &AtomicI64 {
        // SAFETY: the mapping is aligned and lives as long as `self`, and its file is sealed against shrinking. The
        // words are atomics, so other processes may write to them while this reference exists.
        let words = unsafe { &*self.words };
        &words[offset / 8]
    }
}

impl Drop for SharedMemory {
    fn drop(&mut self) {
        // SAFETY: this is the mapping from `new`, and no reference to it outlives `self`.
        unsafe { libc::munmap(self.words.cast_mut().cast(), SIZE) };
    }
}
