//! Simulated disks for the archive, where a node stores its old records. The disks survive node crashes, and count how
//! often they are read.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::io::{self, ErrorKind};
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use glomers::disk::DiskWriteFuture;

use super::{Contents, FileNumber, Files, Fill, ReadAt};

type FileMap = BTreeMap<FileNumber, Arc<[u8]>>;

/// The simulated disks of a cluster, one per node. Clones share the same files.
#[derive(Clone, Default)]
pub struct MemoryFiles {
    files_by_node: Rc<RefCell<BTreeMap<String, FileMap>>>,
    sync_time: Duration,
    read_count: Arc<AtomicU64>,
}

impl MemoryFiles {
    /// Creates empty disks. Syncing a file to one of these disks takes `sync_time`.
    pub fn new(sync_time: Duration) -> Self {
        Self {
            sync_time,
            ..Self::default()
        }
    }

    /// Returns a handle to a node's files. Some of the files may be incomplete because of a crash.
    pub fn of(&self, node: &str) -> NodeFiles {
        NodeFiles {
            node: node.to_owned(),
            cluster_files: self.clone(),
        }
    }

    /// Returns the total number of reads so far, across all files.
    pub fn reads(&self) -> u64 {
        self.read_count.load(Ordering::Relaxed)
    }

    /// Returns the total size of a node's files, in bytes.
    pub fn bytes(&self, node: &str) -> usize {
        let files_by_node = self.files_by_node.borrow();
        files_by_node
            .get(node)
            .into_iter()
            .flat_map(BTreeMap::values)
            .map(|file| file.len())
            .sum()
    }

    /// Corrupts a node's files by calling `damage` on the contents of each file.
    #[cfg(test)]
    pub(super) fn damage(&self, node: &str, damage: impl Fn(&mut [u8])) {
        let mut files_by_node = self.files_by_node.borrow_mut();
        for file in files_by_node
            .entry(node.to_owned())
            .or_default()
            .values_mut()
        {
            let mut bytes = file.to_vec();
            damage(&mut bytes);
            *file = bytes.into();
        }
    }
}

/// The files of one node.
pub struct NodeFiles {
    node: String,
    cluster_files: MemoryFiles,
}

impl NodeFiles {
    fn with_files<T>(&self, update: impl FnOnce(&mut FileMap) -> T) -> T {
        let mut files_by_node = self.cluster_files.files_by_node.borrow_mut();
        update(files_by_node.entry(self.node.clone()).or_default())
    }
}

impl Files for NodeFiles {
    fn create(&self, number: FileNumber, fill: Fill) -> DiskWriteFuture<'_> {
        Box::pin(async move {
            let mut bytes = Vec::new();
            fill(&mut bytes)?;
            // Store only half of the file until the sync has finished, so that a crash during the sync leaves an
            // incomplete file.
            let first_half = bytes[..bytes.len() / 2].into();
            self.with_files(|files| files.insert(number, first_half));
            if !self.cluster_files.sync_time.is_zero() {
                tokio::time::sleep(self.cluster_files.sync_time).await;
            }
            self.with_files(|files| files.insert(number, bytes.into()));
            Ok(())
        })
    }

    fn open(&self, number: FileNumber) -> io::Result<Contents> {
        let bytes = self
            .with_files(|files| files.get(&number).cloned())
            .ok_or_else(|| io::Error::from(ErrorKind::NotFound))?;
        Ok(Arc::new(MemoryFile {
            bytes,
            read_count: Arc::clone(&self.cluster_files.read_count),
        }))
    }

    fn numbers(&self) -> io::Result<Vec<FileNumber>> {
        Ok(self.with_files(|files| files.keys().copied().collect()))
    }

    fn remove(&self, number: FileNumber) -> io::Result<()> {
        self.with_files(|files| files.remove(&number));
        Ok(())
    }
}

struct MemoryFile {
    bytes: Arc<[u8]>,
    read_count: Arc<AtomicU64>,
}

impl ReadAt for MemoryFile {
    fn length(&self) -> io::Result<u64> {
        Ok(self.bytes.len() as u64)
    }

    fn read_at(&self, offset: u64, buffer: &mut [u8]) -> io::Result<()> {
        self.read_count.fetch_add(1, Ordering::Relaxed);
        let start = usize::try_from(offset).map_err(io::Error::other)?;
        let bytes = self.bytes.get(start..start + buffer.len());
        buffer.copy_from_slice(bytes.ok_or_else(|| io::Error::from(ErrorKind::UnexpectedEof))?);
        Ok(())
    }
}
