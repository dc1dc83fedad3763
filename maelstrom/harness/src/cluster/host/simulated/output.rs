//! Carries the output of a simulated node to the *host*, the component that runs the nodes.

use std::io::{self, Write};

use tokio::sync::mpsc;

/// An event from a node.
pub(super) struct Output {
    /// The node's index.
    pub(super) node: usize,
    /// The node's incarnation number, which changes on every restart.
    pub(super) incarnation: u64,
    pub(super) kind: OutputKind,
}

pub(super) enum OutputKind {
    /// The node wrote this line to stdout.
    Line(String),
    /// The node exited. The field is the error message, if there is one.
    Exited(Option<String>),
}

/// A node's stdout, which forwards each line to the host.
pub(super) struct StdoutWriter {
    pub(super) node: usize,
    pub(super) incarnation: u64,
    pub(super) sender: mpsc::UnboundedSender<Output>,
}

impl Write for StdoutWriter {
    fn write(&mut self, batch: &[u8]) -> io::Result<usize> {
        let text = std::str::from_utf8(batch).map_err(io::Error::other)?;
        for line in text.lines() {
            let output = Output {
                node: self.node,
                incarnation: self.incarnation,
                kind: OutputKind::Line(line.to_owned()),
            };
            self.sender
                .send(output)
                .map_err(|_| io::ErrorKind::BrokenPipe)?;
        }
        Ok(batch.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
