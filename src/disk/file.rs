//! Stores a node's log in a real file.

use std::fs::{self, File, OpenOptions};
use std::io::{self, ErrorKind, Read, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::node_dir::{Durability, NodeDir, open_private_file, with_path};
use super::synced_length::SyncedLength;
use super::{Disk, DiskWriteFuture, Format, Lifetime};

/// A `Disk` that is backed by a real file. Its errors name the file.
pub struct FileDisk {
    files: Arc<Files>,
    log: Arc<File>,
    /// The length of the log in bytes, synced or not.
    length: u64,
    works_during_sync: bool,
    lifetime: Lifetime,
}

/// The parts of a disk that never change, which the thread that syncs it shares.
struct Files {
    dir: NodeDir,
    log_path: PathBuf,
    synced_length: SyncedLength,
}

impl FileDisk {
    /// Opens or creates the log of a node, such as `<data_dir>/<node>/raft.log`. The node's directory stays locked until
    /// the `FileDisk` is dropped.
    ///
    /// # Errors
    ///
    /// Returns [`ErrorKind::ResourceBusy`] if the directory is already locked and stays locked for one second. Returns
    /// [`ErrorKind::NotFound`] if the log is missing from a directory that contains other files. Any other error means
    /// that the directory or the log cannot be created or opened.
    pub fn open(data_dir: &Path, node: &str, format: Format) -> io::Result<Self> {
        let dir = Self::node_dir(data_dir, node);
        Self::open_in(dir, format, Durability::Flushed, Lifetime::Unknown)
    }

    /// Returns the directory of a node. All bytes of its ID except letters, digits, `-` and `_` are percent-encoded, so
    /// that an ID such as `../x` cannot refer to a path outside the data directory.
    pub(super) fn node_dir(data_dir: &Path, node: &str) -> PathBuf {
        let escaped = node.bytes().map(|byte| match byte {
            b'-' | b'_' => char::from(byte).to_string(),
            _ if byte.is_ascii_alphanumeric() => char::from(byte).to_string(),
            _ => format!("%{byte:02X}"),
        });
        data_dir.join(escaped.collect::<String>())
    }

    /// Opens a log like [`open`](Self::open), given the node's own directory.
    pub(super) fn open_in(
        node_dir: PathBuf,
        format: Format,
        durability: Durability,
        lifetime: Lifetime,
    ) -> io::Result<Self> {
        let dir = NodeDir::lock(node_dir, durability)?;
        let log_path = dir.path().join(format.name).with_extension("log");
        // A node creates its log before any other file. If only other files exist, the log has been lost.
        if !log_path
            .try_exists()
            .map_err(|e| with_path(&log_path, &e))?
            && let Some(other_file) = dir.find_any_file()?
        {
            let damage = format!(
                "{} is missing, although {} exists",
                log_path.display(),
                other_file.display()
            );
            return Err(io::Error::new(ErrorKind::NotFound, format.refusal(&damage)));
        }
        // Windows cannot truncate a file that is open for appending, so writes follow the file's position.
        let log = open_private_file(&log_path, OpenOptions::new().read(true).write(true))?;
        // Sync the directory, because a new file is not durable until its directory entry is.
        dir.sync()?;
        Ok(Self {
            length: log.metadata()?.len(),
            log: Arc::new(log),
            files: Arc::new(Files {
                dir,
                synced_length: SyncedLength::new(log_path.with_extension("synced")),
                log_path,
            }),
            works_during_sync: format.works_during_sync,
            lifetime,
        })
    }

    /// Runs a write that waits for the device.
    async fn run<T: Send + 'static>(
        &self,
        write: impl FnOnce(&Files) -> io::Result<T> + Send + 'static,
    ) -> io::Result<T> {
        if !self.works_during_sync {
            return write(&self.files);
        }
        let files = Arc::clone(&self.files);
        tokio::task::spawn_blocking(move || write(&files)).await?
    }
}

impl Files {
    fn sync_log(&self, log: &File) -> io::Result<()> {
        self.dir
            .durability
            .sync(log)
            .map_err(|e| with_path(&self.log_path, &e))
    }

    /// Replaces the log atomically, and returns the new file.
    fn replace_log(&self, contents: &[u8]) -> io::Result<File> {
        let new_path = self.log_path.with_extension("new");
        let mut file = open_private_file(&new_path, OpenOptions::new().write(true).truncate(true))?;
        if let Err(e) = file
            .write_all(contents)
            .and_then(|()| self.dir.durability.sync(&file))
        {
            // The device may be full, and the old log is all that a restart needs.
            let _ = fs::remove_file(&new_path);
            return Err(with_path(&new_path, &e));
        }
        // A crash leaves either the old log or the new one, so the recorded synced length must not exceed the size of
        // either log.
        let length = contents.len() as u64;
        let common_length = length.min(self.synced_length.read()?.unwrap_or(0));
        self.synced_length.reset(common_length, &self.dir)?;
        fs::rename(&new_path, &self.log_path).map_err(|e| with_path(&self.log_path, &e))?;
        self.dir.sync()?;
        self.synced_length.raise(length)?;
        Ok(file)
    }
}

impl Disk for FileDisk {
    fn name(&self) -> String {
        self.files.log_path.display().to_string()
    }

    fn dir(&self) -> Option<&Path> {
        Some(self.files.dir.path())
    }

    fn lifetime(&self) -> Lifetime {
        self.lifetime
    }

    fn read(&mut self) -> io::Result<Vec<u8>> {
        let mut bytes = Vec::new();
        (&*self.log)
            .read_to_end(&mut bytes)
            .map_err(|e| with_path(&self.files.log_path, &e))?;
        Ok(bytes)
    }

    fn synced_length(&self) -> io::Result<u64> {
        // Without a record, returning 0 would let recovery treat a damaged first write as torn, and discard it. But the
        // first write may be a snapshot, and a snapshot cannot be torn: it is synced before it replaces the old log.
        // Report one byte as synced, so that recovery treats the damage as corruption.
        let recorded_length = self.files.synced_length.read()?;
        Ok(recorded_length.unwrap_or(self.length.min(1)))
    }

    fn truncate(&mut self, length: u64) -> io::Result<()> {
        self.log
            .set_len(length)
            .and_then(|()| (&*self.log).seek(SeekFrom::Start(length)))
            .map_err(|e| with_path(&self.files.log_path, &e))?;
        self.length = length;
        self.files.sync_log(&self.log)?;
        self.files.synced_length.reset(length, &self.files.dir)
    }

    fn append(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.length += bytes.len() as u64;
        (&*self.log)
            .write_all(bytes)
            .map_err(|e| with_path(&self.files.log_path, &e))
    }

    fn sync(&mut self) -> DiskWriteFuture<'_> {
        let log = Arc::clone(&self.log);
        let length = self.length;
        Box::pin(self.run(move |files| {
            files.sync_log(&log)?;
            files.synced_length.raise(length)
        }))
    }

    fn replace(&mut self, contents: Vec<u8>) -> DiskWriteFuture<'_> {
        Box::pin(async move {
            self.length = contents.len() as u64;
            self.log = Arc::new(self.run(move |files| files.replace_log(&contents)).await?);
            Ok(())
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn node_id_cannot_escape_the_data_directory() {
        let data_dir = Path::new("a/b");
        assert_eq!(FileDisk::node_dir(data_dir, "n1"), Path::new("a/b/n1"));
        for node in ["../x", "a/b", "/a", "..", "ü"] {
            let dir = FileDisk::node_dir(data_dir, node);
            assert_eq!(dir.parent(), Some(data_dir), "{node}");
            assert!(!dir.to_string_lossy().contains('.'), "{node}");
        }
    }
}
