//! Waking the host from other threads.

use std::io::{PipeReader, PipeWriter, Read, Write};
use std::sync::Arc;

use anyhow::{Context, Result};
use rustix::event::{PollFd, PollFlags};

/// Ends a host's wait from another thread. Clones wake the same host.
#[derive(Clone, Debug)]
pub struct Waker(Arc<PipeWriter>);

impl Waker {
    /// Ends the current wait, or else the next one.
    pub fn wake(&self) {
        // A full pipe wakes the host as well, and a host that is gone needs no waking.
        let _ = (&*self.0).write(&[0]);
    }
}

/// The host's end.
pub(super) struct Wakes(PipeReader);

impl Wakes {
    /// Creates both ends.
    ///
    /// # Errors
    ///
    /// No pipe can be created.
    pub(super) fn new() -> Result<(Waker, Wakes)> {
        let (reader, writer) = std::io::pipe().context("creating a pipe")?;
        rustix::io::ioctl_fionbio(&reader, true).context("making a pipe non-blocking")?;
        rustix::io::ioctl_fionbio(&writer, true).context("making a pipe non-blocking")?;
        Ok((Waker(Arc::new(writer)), Wakes(reader)))
    }

    pub(super) fn watch(&self) -> PollFd<'_> {
        PollFd::new(&self.0, PollFlags::IN)
    }

    /// Forgets all calls so far.
    pub(super) fn clear(&self) {
        let mut bytes = [0; 64];
        while (&self.0)
            .read(&mut bytes)
            .is_ok_and(|count| count == bytes.len())
        {}
    }
}
