//! Carries the output of a simulated node to the host.

use std::io::{self, Write};

use tokio::sync::mpsc;

/// A line that a node wrote, or its exit. Both carry the node's index and its incarnation number.
pub(super) enum Output {
    Line(usize, u64, String),
    Ended(usize, u64, Option<String>),
}

/// A node's stdout, which forwards each line to the host.
pub(super) struct Lines {
    pub(super) node: usize,
    pub(super) incarnation: u64,
    pub(super) output: mpsc::UnboundedSender<Output>,
}

impl Write for Lines {
    fn write(&mut self, batch: &[u8]) -> io::Result<usize> {
        for line in std::str::from_utf8(batch)
            .map_err(io::Error::other)?
            .lines()
        {
            let line = Output::Line(self.node, self.incarnation, line.to_owned());
            self.output
                .send(line)
                .map_err(|_| io::ErrorKind::BrokenPipe)?;
        }
        Ok(batch.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
