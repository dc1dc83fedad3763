//! Carries the output of a simulated node to the *host*, the component that runs the nodes.

use std::io::{self, Write};

use tokio::sync::mpsc;

/// An event from a node. The first two fields of each variant are the node's index and its incarnation number, which
/// changes on every restart.
pub(super) enum Output {
    /// The node wrote this line to stdout.
    Line(usize, u64, String),
    /// The node exited. The last field is the error message, if there is one.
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
