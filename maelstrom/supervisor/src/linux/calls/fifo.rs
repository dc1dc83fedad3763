//! Opens named pipes. The first end waits for the second, which .NET's debugger thread does forever.

use std::fs::{File, Metadata};
use std::os::unix::fs::{FileTypeExt, MetadataExt};
use std::path::Path;

use syscalls::Sysno;

use crate::platform::descriptor::Descriptor;
use crate::platform::guest::Guest;
use crate::platform::thread::{Event, FifoEnd, Handled, Id, Outcome, Resume, Wait};

impl Guest {
    /// Handles an `open` of a real file, which blocks only if the file is a named pipe.
    pub(super) fn open_real_file(
        &mut self,
        id: Id,
        call: Sysno,
        path: &str,
        flags: i32,
    ) -> Handled {
        let (tracee, arguments) = self.call_of(id);
        if let Some(_both_ends) = self.thread(id).fifo.take() {
            return self.perform(id, call, &arguments).map(Outcome::returning);
        }
        let access = flags & libc::O_ACCMODE;
        // Paths in /dev and /proc would name the supervisor's own descriptors.
        if flags & (libc::O_NONBLOCK | libc::O_PATH) != 0
            || access == libc::O_RDWR
            || path.starts_with("/dev/")
            || path.starts_with("/proc/")
        {
            return Ok(Outcome::PROCEED);
        }
        let directory = match arguments[0] as i32 {
            number @ 0.. if call == Sysno::openat => format!("/proc/{}/fd/{number}", tracee.0),
            _ => format!("/proc/{}/cwd", tracee.0),
        };
        let path = Path::new(&directory).join(path);
        let Some(file) = path.metadata().ok().filter(|it| it.file_type().is_fifo()) else {
            return Ok(Outcome::PROCEED);
        };

        let end = FifoEnd {
            inode: inode(&file),
            is_writer: access == libc::O_WRONLY,
        };
        let peer = self.threads.values_mut().find(|thread| {
            matches!(thread.wait().map(|wait| &wait.event), Some(Event::FifoPeer(other))
                if other.inode == end.inode && other.is_writer != end.is_writer)
        });
        if let Some(peer) = peer {
            // While the supervisor has both ends open, neither thread blocks in the kernel.
            let both_ends = File::options().read(true).write(true).open(path)?;
            peer.fifo = Some(Descriptor::new(both_ends.into())?);
            peer.wake();
            return Ok(Outcome::PROCEED);
        }
        if self.has_open(&file) {
            return Ok(Outcome::PROCEED);
        }
        self.block(id, Wait::new(Event::FifoPeer(end), Resume::Retry))
    }

    /// Returns whether a process of the guest has a descriptor for `file`.
    fn has_open(&self, file: &Metadata) -> bool {
        self.processes
            .values()
            .flat_map(|process| std::fs::read_dir(format!("/proc/{}/fd", process.leader.0)))
            .flatten()
            .flat_map(|entry| entry?.path().metadata())
            .any(|open| inode(&open) == inode(file))
    }
}

fn inode(file: &Metadata) -> (u64, u64) {
    (file.dev(), file.ino())
}
