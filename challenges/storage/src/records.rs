//! A log of JSON records, with *group commit*. A write begins only when something waits for a record, and takes all
//! records that have been appended since the previous write.
//!
//! A frame holds one record per line. The first line of the log is a [`Header`].

use std::cell::RefCell;
use std::marker::PhantomData;
use std::rc::Rc;

use glomers::{Context, Error, NodeId, Result};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tokio::sync::{Notify, oneshot};

use crate::{Disk, Format, Log};

/// A smaller log is never compacted. It is read in about 20 ms, so more rewrites would not speed up a restart.
const MIN_COMPACTION_BYTES: u64 = 1024 * 1024;

/// A node's durable records, of type `R`.
///
/// Records that are appended without an `.await` between them are in one frame, so a crash keeps all of them or none.
/// If a write fails, the log [stops the node](Context::fail), and nothing that waits for the write ever continues.
pub struct RecordLog<R> {
    shared: Rc<Shared>,
    header: Header,
    record_type: PhantomData<fn(&R)>,
}

/// Says who wrote a log. Records may refer to nodes by their positions in the list, so they fit no other cluster.
#[derive(Serialize, Deserialize)]
struct Header {
    /// The version of the records' format.
    version: u32,
    node: NodeId,
    nodes: Vec<NodeId>,
}

/// The state that a `RecordLog` shares with the task that writes its frames.
#[derive(Default)]
struct Shared {
    state: RefCell<State>,
    is_write_needed: Notify,
}

#[derive(Default)]
struct State {
    /// The write that collects new records, or `None` if there are none.
    next_write: Option<Write>,
    /// The actions that wait for the write in progress, or `None` if no write is in progress.
    waiting_for_current_write: Option<Vec<Action>>,
    is_log_empty: bool,
    is_compaction_due: bool,
}

struct Write {
    lines: Vec<u8>,
    replaces_log: bool,
    waiting: Vec<Action>,
}

type Action = Box<dyn FnOnce()>;

impl<R: Serialize + DeserializeOwned> RecordLog<R> {
    /// Passes the records on `disk` to `replay`, oldest first, and opens the log for writing. `version` is the version
    /// of the records' format.
    ///
    /// # Errors
    ///
    /// Returns an error if the disk fails or is damaged, or if it was written in another version, by another node or in
    /// another cluster. The disk is then unchanged, unless it has failed.
    pub fn open(
        cx: &Context,
        disk: impl Into<Box<dyn Disk>>,
        version: u32,
        mut replay: impl FnMut(R),
    ) -> Result<Self> {
        let disk = disk.into();
        let name = disk.name();
        let header = Header {
            version,
            node: cx.id().into(),
            nodes: cx.nodes().to_vec(),
        };
        let mut has_header = false;
        let mut mismatch = None;
        let scanned = Log::scan(disk, Format::of_records(""), |frame| {
            for line in frame.split_inclusive(|byte| *byte == b'\n') {
                if !std::mem::replace(&mut has_header, true) {
                    mismatch = header.describe_mismatch(&serde_json::from_slice(line)?);
                } else if mismatch.is_none() {
                    replay(serde_json::from_slice(line)?);
                }
            }
            Ok::<_, serde_json::Error>(())
        })?;
        if let Some(mismatch) = mismatch {
            return Err(Error::crash(format!("{name} {mismatch}")));
        }

        let shared = Rc::new(Shared::default());
        shared.state.borrow_mut().is_log_empty = scanned.is_empty();
        let (log, warning) = scanned.open(MIN_COMPACTION_BYTES)?;
        if let Some(warning) = warning {
            cx.log(&warning);
        }
        cx.spawn(write_frames(Rc::clone(&shared), log, cx.clone()));
        Ok(Self {
            shared,
            header,
            record_type: PhantomData,
        })
    }

    /// Appends a record. It stays in memory until the next [`sync`](Self::sync) or [`after_sync`](Self::after_sync).
    ///
    /// # Panics
    ///
    /// Panics if the record cannot be written as JSON.
    pub fn append(&self, record: &R) {
        let state = &mut *self.shared.state.borrow_mut();
        let write = state.next_write.get_or_insert_with(|| Write {
            lines: Vec::new(),
            replaces_log: false,
            waiting: Vec::new(),
        });
        if std::mem::take(&mut state.is_log_empty) {
            push_line(&mut write.lines, &self.header);
        }
        push_line(&mut write.lines, record);
    }

    /// If the log has grown enough, replaces all records with those that `snapshot` returns. Call this right after
    /// [`append`](Self::append) if records can become obsolete.
    pub fn compact_if_due<I: IntoIterator<Item = R>>(&self, snapshot: impl FnOnce() -> I) {
        let state = &mut *self.shared.state.borrow_mut();
        if let Some(write) = &mut state.next_write
            && std::mem::take(&mut state.is_compaction_due)
        {
            write.replaces_log = true;
            write.lines.clear();
            push_line(&mut write.lines, &self.header);
            for record in snapshot() {
                push_line(&mut write.lines, &record);
            }
        }
    }

    /// Runs `action` once all records that have been appended so far are durable, which may be at once. Actions run in
    /// the order of the calls.
    pub fn after_sync(&self, action: impl FnOnce() + 'static) {
        let mut state = self.shared.state.borrow_mut();
        if let Some(write) = &mut state.next_write {
            write.waiting.push(Box::new(action));
            self.shared.is_write_needed.notify_one();
        } else if let Some(waiting) = &mut state.waiting_for_current_write {
            waiting.push(Box::new(action));
        } else {
            drop(state);
            action();
        }
    }

    /// Waits until all records that have been appended so far are durable.
    pub async fn sync(&self) {
        let (sender, receiver) = oneshot::channel();
        self.after_sync(move || _ = sender.send(()));
        if receiver.await.is_err() {
            // The write has failed, and the node is stopping.
            std::future::pending().await
        }
    }
}

impl Header {
    /// Returns why this node cannot use a log with the `stored` header, or `None` if it can.
    fn describe_mismatch(&self, stored: &Self) -> Option<String> {
        if stored.version != self.version {
            Some(format!(
                "has format version {}, but this program reads version {}: refusing to start. Use the release that \
                 wrote it",
                stored.version, self.version
            ))
        } else if stored.node != self.node || stored.nodes != self.nodes {
            Some(format!(
                "belongs to {}, but this is {}: refusing to start. Use the original nodes, or an empty data directory",
                stored.describe_node(),
                self.describe_node()
            ))
        } else {
            None
        }
    }

    fn describe_node(&self) -> String {
        format!("node {} of [{}]", self.node, self.nodes.join(", "))
    }
}

fn push_line(lines: &mut Vec<u8>, value: &impl Serialize) {
    serde_json::to_writer(&mut *lines, value).expect("a record can be written as JSON");
    lines.push(b'\n');
}

/// Writes one frame after another, until the disk fails.
async fn write_frames(shared: Rc<Shared>, mut log: Log, cx: Context) {
    loop {
        shared.is_write_needed.notified().await;
        let Some(write) = shared.state.borrow_mut().next_write.take() else {
            continue;
        };
        shared.state.borrow_mut().waiting_for_current_write = Some(write.waiting);
        let outcome = if write.replaces_log {
            log.rewrite(&write.lines).await
        } else {
            log.append(&write.lines).await
        };
        if let Err(e) = outcome {
            // The contents of the disk are now unknown, and a second sync could succeed although data was lost.
            cx.fail(Error::crash(format!("the disk failed: {e}")));
            return;
        }
        let waiting = {
            let state = &mut *shared.state.borrow_mut();
            let is_compacting = matches!(&state.next_write, Some(next) if next.replaces_log);
            state.is_compaction_due =
                !is_compacting && log.size_bytes() > log.compaction_threshold();
            state.waiting_for_current_write.take()
        };
        waiting.into_iter().flatten().for_each(|action| action());
    }
}
