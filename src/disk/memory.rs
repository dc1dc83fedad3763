//! Disks for simulated nodes. A disk survives a crash of its node, but may lose unsynced bytes.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::io;
use std::rc::Rc;
use std::time::Duration;

use rand::{Rng, RngExt};

use super::{Disk, DiskWriteFuture, Lifetime, OpenDisk};
use crate::Context;

/// Simulated disks, one per node. In a crash, a disk keeps a random prefix of the bytes that were not yet synced.
///
/// Eddy's simulations and [`TestNode`](crate::TestNode) have their own. Use this type to make syncs take time, or to
/// restart a node that you [`serve`](crate::serve) yourself. Clones share the same disks, so each run needs new ones.
#[derive(Clone, Default)]
pub struct Disks {
    disks: Rc<RefCell<BTreeMap<String, Rc<RefCell<DiskContents>>>>>,
    sync_time: Rc<Cell<Duration>>,
    losses: Rc<RefCell<Losses>>,
}

/// Statistics on crashes and data loss. Tests use them to assert that torn writes occurred.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Losses {
    /// Number of times a disk was opened again after a crash.
    pub crashes: u64,
    /// Number of crashes that lost unsynced bytes.
    pub unsynced: u64,
    /// Number of crashes that kept some of the unsynced bytes and lost the rest (a torn write).
    pub torn: u64,
}

/// The contents of a disk.
#[derive(Debug, Default)]
struct DiskContents {
    durable_bytes: Vec<u8>,
    /// Number of bytes written by the last call to `replace`.
    replaced_length: usize,
    /// The bytes that have been appended but not yet synced.
    unsynced_bytes: Vec<u8>,
    was_opened: bool,
}

impl Disks {
    /// Creates empty disks whose syncs take `sync_time`.
    pub fn new(sync_time: Duration) -> Self {
        let disks = Self::default();
        disks.set_sync_time(sync_time);
        disks
    }

    /// Sets the duration of future syncs.
    #[doc(hidden)]
    pub fn set_sync_time(&self, sync_time: Duration) {
        self.sync_time.set(sync_time);
    }

    /// Returns a constructor of nodes that gives each node its disk, and then calls `make_node`.
    pub fn give_to<N>(
        self,
        make_node: impl Fn(&Context) -> N + Clone,
    ) -> impl Fn(&Context) -> N + Clone {
        move |cx| {
            self.attach(cx);
            make_node(cx)
        }
    }

    /// Gives a starting node its disk, which stays closed unless the node opens it.
    #[doc(hidden)]
    pub fn attach(&self, cx: &Context) {
        cx.replace_disk(self.clone().into_seam());
    }

    pub(crate) fn into_seam(self) -> OpenDisk {
        Box::new(move |cx, _| Ok(Box::new(self.for_node(cx))))
    }

    /// Opens the disk of a starting node, which lasts as long as the test.
    #[doc(hidden)]
    pub fn for_node(&self, cx: &Context) -> MemoryDisk {
        MemoryDisk {
            lifetime: Lifetime::Test,
            ..self.open(cx.id(), &mut cx.rng())
        }
    }

    /// Opens a node's disk. Only a random prefix of the unsynced bytes survives, as if the node had just crashed.
    #[doc(hidden)]
    pub fn open(&self, node: &str, rng: &mut impl Rng) -> MemoryDisk {
        let mut disks = self.disks.borrow_mut();
        let contents = Rc::clone(disks.entry(node.to_owned()).or_default());
        {
            let mut contents = contents.borrow_mut();
            let unsynced_bytes = std::mem::take(&mut contents.unsynced_bytes);
            let kept_length = rng.random_range(0..=unsynced_bytes.len());
            contents
                .durable_bytes
                .extend_from_slice(&unsynced_bytes[..kept_length]);
            let mut losses = self.losses.borrow_mut();
            losses.crashes += u64::from(contents.was_opened);
            losses.unsynced += u64::from(kept_length < unsynced_bytes.len());
            losses.torn += u64::from(0 < kept_length && kept_length < unsynced_bytes.len());
            contents.was_opened = true;
        }
        MemoryDisk {
            node: node.to_owned(),
            contents,
            sync_time: Rc::clone(&self.sync_time),
            lifetime: Lifetime::Unknown,
        }
    }

    /// Returns the crash and data loss counters.
    #[doc(hidden)]
    pub fn losses(&self) -> Losses {
        *self.losses.borrow()
    }

    /// Simulates damage to a node's disk, by letting a closure modify the durable bytes.
    #[doc(hidden)]
    pub fn damage(&self, node: &str, modify: impl FnOnce(&mut Vec<u8>)) {
        if let Some(contents) = self.disks.borrow().get(node) {
            modify(&mut contents.borrow_mut().durable_bytes);
        }
    }
}

/// The disk of a simulated node.
pub struct MemoryDisk {
    node: String,
    contents: Rc<RefCell<DiskContents>>,
    sync_time: Rc<Cell<Duration>>,
    lifetime: Lifetime,
}

impl MemoryDisk {
    /// Sleeps for as long as an fsync takes. The node may crash in the meantime.
    async fn fsync_delay(&self) {
        let sync_time = self.sync_time.get();
        if !sync_time.is_zero() {
            tokio::time::sleep(sync_time).await;
        }
    }
}

impl Disk for MemoryDisk {
    fn name(&self) -> String {
        format!("the disk of {}", self.node)
    }

    fn lifetime(&self) -> Lifetime {
        self.lifetime
    }

    fn read(&mut self) -> io::Result<Vec<u8>> {
        Ok(self.contents.borrow().durable_bytes.clone())
    }

    /// Returns a lower bound on the number of synced bytes. Recovery fails if any of these bytes are missing.
    ///
    /// The bound is the number of bytes that [`replace`](Self::replace) last wrote, or the disk's current length if
    /// that is smaller. A test can therefore shorten the disk with [`Disks::damage`] without making recovery fail.
    /// Truncating the disk simulates a torn write, and clearing it simulates a lost disk.
    fn synced_length(&self) -> io::Result<u64> {
        let contents = self.contents.borrow();
        Ok(contents.replaced_length.min(contents.durable_bytes.len()) as u64)
    }

    fn truncate(&mut self, length: u64) -> io::Result<()> {
        let length = usize::try_from(length).map_err(io::Error::other)?;
        let mut contents = self.contents.borrow_mut();
        contents.durable_bytes.truncate(length);
        contents.replaced_length = contents.replaced_length.min(length);
        Ok(())
    }

    fn append(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.contents
            .borrow_mut()
            .unsynced_bytes
            .extend_from_slice(bytes);
        Ok(())
    }

    fn sync(&mut self) -> DiskWriteFuture<'_> {
        Box::pin(async move {
            self.fsync_delay().await;
            let mut contents = self.contents.borrow_mut();
            let unsynced_bytes = std::mem::take(&mut contents.unsynced_bytes);
            contents.durable_bytes.extend_from_slice(&unsynced_bytes);
            Ok(())
        })
    }

    fn replace(&mut self, new_contents: Vec<u8>) -> DiskWriteFuture<'_> {
        Box::pin(async move {
            self.fsync_delay().await;
            let mut contents = self.contents.borrow_mut();
            contents.replaced_length = new_contents.len();
            contents.durable_bytes = new_contents;
            contents.unsynced_bytes.clear();
            Ok(())
        })
    }
}
