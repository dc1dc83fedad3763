//! Writes a run's output files line by line, on a background thread.

use std::fs::File;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use anyhow::{Context, Result};

/// The interval at which lines are flushed to the file. If the program is killed, unflushed lines are lost.
const FLUSH_INTERVAL: Duration = Duration::from_millis(250);

/// The maximum number of items per write. Batching amortizes the cost of the system call.
const ITEMS_PER_WRITE: usize = 256;

/// Writes items to a file on a background thread, one line per item.
///
/// [`push`](Self::push) only queues an item. It does not format the item, wake the thread or wait for the disk. If a
/// write fails, for example because the disk is full, the remaining items are discarded and the run continues.
/// [`finish`](Self::finish) then returns the error.
#[derive(Debug)]
pub struct LineStream<T> {
    path: PathBuf,
    items: Sender<T>,
    /// Nothing is sent on this channel. Dropping the sender tells the thread to write the remaining items and exit.
    keep_open: Option<Sender<()>>,
    thread: Option<JoinHandle<std::io::Result<()>>>,
}

impl<T: Send + 'static> LineStream<T> {
    /// Creates the file, and starts the writer thread. `format_line` must append an item's text to the given string,
    /// without a line break.
    ///
    /// # Errors
    ///
    /// Returns an error if the file cannot be created.
    pub fn create(
        path: &Path,
        format_line: impl Fn(&T, &mut String) + Send + 'static,
    ) -> Result<LineStream<T>> {
        let file = File::create(path).with_context(|| format!("{}", path.display()))?;
        let (items, item_receiver) = channel();
        let (keep_open, close_signal) = channel();
        let thread =
            thread::spawn(move || run_writer(file, &item_receiver, &close_signal, format_line));
        Ok(LineStream {
            path: path.to_owned(),
            items,
            keep_open: Some(keep_open),
            thread: Some(thread),
        })
    }

    /// Queues an item for writing.
    pub fn push(&self, item: T) {
        // The send cannot fail, because the thread receives items until the stream is closed.
        let _ = self.items.send(item);
    }

    /// Writes `items`, and closes the file.
    ///
    /// # Errors
    ///
    /// Returns the same errors as [`finish`](Self::finish).
    pub(crate) fn push_all_and_finish(self, items: &[T]) -> Result<()>
    where
        T: Clone,
    {
        for item in items {
            self.push(item.clone());
        }
        self.finish()
    }

    /// Writes the remaining items, and closes the file.
    ///
    /// # Errors
    ///
    /// Returns an error if an item could not be written. The error includes the file's path.
    pub fn finish(mut self) -> Result<()> {
        self.close()
            .with_context(|| format!("{}", self.path.display()))
    }
}

impl<T> LineStream<T> {
    fn close(&mut self) -> std::io::Result<()> {
        self.keep_open = None;
        match self.thread.take() {
            Some(thread) => thread.join().expect("writing lines does not panic"),
            None => Ok(()),
        }
    }
}

impl<T> Drop for LineStream<T> {
    fn drop(&mut self) {
        // If `finish` was not called, write the remaining items now. Errors cannot be reported here.
        let _ = self.close();
    }
}

/// The writer thread's loop. It writes queued items until the stream is closed and the queue is empty.
fn run_writer<T>(
    mut file: File,
    items: &Receiver<T>,
    close_signal: &Receiver<()>,
    format_line: impl Fn(&T, &mut String),
) -> std::io::Result<()> {
    let mut text = String::new();
    let mut result = Ok(());
    loop {
        let is_closed = close_signal.recv_timeout(FLUSH_INTERVAL) != Err(RecvTimeoutError::Timeout);
        loop {
            text.clear();
            for item in items.try_iter().take(ITEMS_PER_WRITE) {
                format_line(&item, &mut text);
                text.push('\n');
            }
            if text.is_empty() {
                break;
            }
            // After a failed write, all remaining items are discarded.
            result = result.and_then(|()| file.write_all(text.as_bytes()));
        }
        if is_closed {
            return result;
        }
    }
}
