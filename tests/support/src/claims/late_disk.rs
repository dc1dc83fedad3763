//! A disk that turns any solution into one that replies before it writes.

use std::collections::VecDeque;
use std::io;
use std::time::Duration;

use glomers::disk::{Disk, DiskWriteFuture, Lifetime, MemoryDisk};
use tokio::time::Instant;

/// A write is carried out with the first sync that is at least this much later.
const DELAY: Duration = Duration::from_millis(500);

/// A disk that reports a write as synced while it is only in the node's memory.
pub(super) struct LateDisk {
    disk: MemoryDisk,
    unwritten: VecDeque<(Instant, Vec<u8>)>,
}

impl LateDisk {
    pub(super) fn new(disk: MemoryDisk) -> Self {
        Self {
            disk,
            unwritten: VecDeque::new(),
        }
    }
}

impl Disk for LateDisk {
    fn name(&self) -> String {
        self.disk.name()
    }

    fn lifetime(&self) -> Lifetime {
        self.disk.lifetime()
    }

    fn read(&mut self) -> io::Result<Vec<u8>> {
        self.disk.read()
    }

    fn truncate(&mut self, length: u64) -> io::Result<()> {
        self.disk.truncate(length)
    }

    fn append(&mut self, bytes: &[u8]) -> io::Result<()> {
        let due_at = Instant::now() + DELAY;
        self.unwritten.push_back((due_at, bytes.to_vec()));
        Ok(())
    }

    fn sync(&mut self) -> DiskWriteFuture<'_> {
        Box::pin(async {
            let now = Instant::now();
            let due_count = self.unwritten.partition_point(|(at, _)| *at <= now);
            for (_, bytes) in self.unwritten.drain(..due_count) {
                self.disk.append(&bytes)?;
            }
            self.disk.sync().await
        })
    }

    fn replace(&mut self, contents: Vec<u8>) -> DiskWriteFuture<'_> {
        self.unwritten.clear();
        self.disk.replace(contents)
    }
}
