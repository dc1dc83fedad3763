//! The input of a node. It arrives in batches of lines, but is read line by line until the node exists.

use std::collections::VecDeque;
use std::sync::mpsc::Sender;

use tokio::sync::mpsc::UnboundedReceiver;

/// Returns processed batches to the thread that reads stdin.
pub(crate) type Recycler = Sender<Vec<u8>>;

/// The input that a node has not processed yet.
pub(crate) struct Inbox {
    /// Lines without their newlines. They precede the batches.
    lines: VecDeque<Vec<u8>>,
    pub(crate) batches: UnboundedReceiver<Vec<u8>>,
    recycler: Option<Recycler>,
}

/// What a node's constructor needs to exchange messages, as it must to find its disk on Maelstrom.
pub(crate) struct Setup {
    pub(crate) inbox: Inbox,
    /// The line that is creating the node, or `None` once it has been answered.
    pub(crate) unanswered_init: Option<Vec<u8>>,
}

impl Inbox {
    pub(crate) fn new(batches: UnboundedReceiver<Vec<u8>>, recycler: Option<Recycler>) -> Self {
        Self {
            lines: VecDeque::new(),
            batches,
            recycler,
        }
    }

    /// Returns the next line, or `None` at the end of the input. Canceling the call loses nothing.
    pub(crate) async fn next_line(&mut self) -> Option<Vec<u8>> {
        while self.lines.is_empty() {
            let batch = self.batches.recv().await?;
            let lines = batch.split(|byte| *byte == b'\n');
            self.lines
                .extend(lines.filter(|line| !line.is_empty()).map(Vec::from));
            self.recycle(batch);
        }
        self.lines.pop_front()
    }

    /// Returns lines to the front of the input.
    pub(crate) fn put_back(&mut self, lines: Vec<Vec<u8>>) {
        self.lines = lines.into_iter().chain(self.lines.drain(..)).collect();
    }

    /// Takes the lines that precede the next batch, as a batch of their own.
    pub(crate) fn take_lines(&mut self) -> Vec<u8> {
        Vec::from(std::mem::take(&mut self.lines)).join(&b'\n')
    }

    /// Hands back a processed batch. The reader counts them, so each must come back once.
    pub(crate) fn recycle(&self, batch: Vec<u8>) {
        if let Some(recycler) = &self.recycler {
            // The reader may have ended.
            let _ = recycler.send(batch);
        }
    }
}
