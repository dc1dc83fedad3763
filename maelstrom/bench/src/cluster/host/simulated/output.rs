//! Carries the output of a simulated node to the host.

use std::io::{self, Write};

use tokio::sync::mpsc;

/// A line of a node's stdout, or the node's exit with an optional error message. Both variants start with the node's
/// index and its incarnation number, which changes on every restart.
pub(super) enum Output {
    Line(usize, u64, String),
    Exited(usize, u64, Option<String>),
}

/// A node's stdout, which forwards each line to the host.
pub(super) struct StdoutWriter {
    pub(super) node: usize,
    pub(super) incarnation: u64,
    pub(super) sender: mpsc::UnboundedSender<Output>,
}

impl Write for StdoutWriter {
    fn write(&mut self, batch: &[u8]) -> io::Result<usize> {
        for line in std::str::from_utf8(batch)
            .map_err(io::Error::other)?
            .lines()
        {
            let line = Output::Line(self.node, self.incarnation, line.to_owned());
            self.sender
                .send(line)
                .map_err(|_| io::ErrorKind::BrokenPipe)?;
        }
        Ok(batch.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
