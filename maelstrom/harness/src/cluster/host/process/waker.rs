//! Lets other threads wake the *host*, the component that runs the node processes and waits for their output. While it
//! waits, the host also polls a *wakeup pipe*, so any write to that pipe wakes it.

use std::io::{PipeReader, PipeWriter, Read, Write};
use std::sync::Arc;

use anyhow::{Context, Result};
use rustix::event::{PollFd, PollFlags};

/// A handle that lets another thread wake the host. All clones of a handle wake the same host.
#[derive(Clone, Debug)]
pub struct Waker(Arc<PipeWriter>);

impl Waker {
    /// Interrupts the current wait, or the next wait if the host is not waiting.
    pub fn wake(&self) {
        // Ignore errors. If the pipe is full, a wakeup is already pending. If it is closed, the host is gone.
        let _ = (&*self.0).write(&[0]);
    }
}

/// The host's end of the wakeup pipe.
pub(super) struct WakeReceiver(PipeReader);

impl WakeReceiver {
    /// Creates the wakeup pipe and returns both of its ends.
    ///
    /// # Errors
    ///
    /// Returns an error if the pipe cannot be created.
    pub(super) fn new() -> Result<(Waker, WakeReceiver)> {
        let (reader, writer) = std::io::pipe().context("creating a pipe")?;
        rustix::io::ioctl_fionbio(&reader, true).context("making a pipe non-blocking")?;
        rustix::io::ioctl_fionbio(&writer, true).context("making a pipe non-blocking")?;
        Ok((Waker(Arc::new(writer)), WakeReceiver(reader)))
    }

    pub(super) fn poll_fd(&self) -> PollFd<'_> {
        PollFd::new(&self.0, PollFlags::IN)
    }

    /// Discards all pending wakeups.
    pub(super) fn clear(&self) {
        let mut bytes = [0; 64];
        while (&self.0)
            .read(&mut bytes)
            .is_ok_and(|count| count == bytes.len())
        {}
    }
}
