//! Gives the supervisor its own duplicates of a guest's file descriptors. A *guest* is a supervised program. The
//! supervisor polls a duplicate to find out whether the guest's system call would block.

use std::io;
use std::os::fd::{AsFd, BorrowedFd, OwnedFd};

use rustix::event::{PollFd, PollFlags, Timespec};
use rustix::fs::{FileType, OFlags, Stat};
use rustix::process::PidfdGetfdFlags;

use super::kernel::spawn;

// The device numbers of `/dev/random` and `/dev/urandom`.
const RANDOM_DEVICE_MAJOR: u32 = 1;
const RANDOM_DEVICE_MINORS: [u32; 2] = [8, 9];

/// A duplicate of a guest's file descriptor. The duplicate and the original share their file position and status flags.
pub(crate) struct Descriptor {
    file: OwnedFd,
    pub stat: Stat,
    /// This field must be declared after `file`, so that the file is closed before the barrier is dropped.
    _barrier: Option<ForkBarrier>,
}

/// A guard whose destructor waits until all forks that are in progress have finished.
///
/// When another thread in the supervisor's process forks, the child briefly inherits all duplicates. Suppose that the
/// guest closes its end of a pipe or socket during that time. The child's copy would keep that end open, so the other
/// end would see the end-of-file too late. The barrier prevents this by waiting until the child's copies are gone.
struct ForkBarrier;

impl Drop for ForkBarrier {
    fn drop(&mut self) {
        spawn::await_forks();
    }
}

impl Descriptor {
    /// Duplicates the descriptor `fd` of the process that `pidfd` refers to.
    pub(crate) fn duplicate(pidfd: &OwnedFd, fd: i32) -> io::Result<Descriptor> {
        let file = rustix::process::pidfd_getfd(pidfd, fd, PidfdGetfdFlags::empty())?;
        Descriptor::new(file)
    }

    pub(crate) fn new(file: OwnedFd) -> io::Result<Descriptor> {
        let stat = rustix::fs::fstat(&file)?;
        let has_peer = matches!(
            FileType::from_raw_mode(stat.st_mode),
            FileType::Fifo | FileType::Socket
        );
        Ok(Descriptor {
            file,
            stat,
            _barrier: has_peer.then(|| ForkBarrier),
        })
    }

    pub(crate) fn file_type(&self) -> FileType {
        FileType::from_raw_mode(self.stat.st_mode)
    }

    /// Returns whether this is `/dev/random` or `/dev/urandom`.
    pub(crate) fn is_random_device(&self) -> bool {
        let device = self.stat.st_rdev;
        self.file_type() == FileType::CharacterDevice
            && rustix::fs::major(device) == RANDOM_DEVICE_MAJOR
            && RANDOM_DEVICE_MINORS.contains(&rustix::fs::minor(device))
    }

    pub(crate) fn is_blocking(&self) -> io::Result<bool> {
        Ok(!rustix::fs::fcntl_getfl(self)?.contains(OFlags::NONBLOCK))
    }

    pub(crate) fn set_blocking(&self, is_blocking: bool) -> io::Result<()> {
        Ok(rustix::io::ioctl_fionbio(self, !is_blocking)?)
    }

    /// Returns whether this descriptor and `other` refer to the same file. The two ends of a pipe count as the same
    /// file.
    pub(crate) fn is_same_file(&self, other: &Stat) -> bool {
        (self.stat.st_dev, self.stat.st_ino) == (other.st_dev, other.st_ino)
    }

    /// Returns the subset of `events` that is ready, plus any error and hang-up flags.
    pub(crate) fn poll(&self, events: PollFlags) -> io::Result<PollFlags> {
        let mut files = [PollFd::new(self, events)];
        poll_now(&mut files)?;
        Ok(files[0].revents())
    }
}

impl AsFd for Descriptor {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.file.as_fd()
    }
}

/// Polls without waiting.
pub(crate) fn poll_now(files: &mut [PollFd<'_>]) -> io::Result<()> {
    rustix::io::retry_on_intr(|| rustix::event::poll(files, Some(&Timespec::default())))?;
    Ok(())
}
