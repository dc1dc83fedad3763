//! Stores a node's Raft log in a real file, and selects the data directory.

use std::fs::{self, File, OpenOptions};
use std::io::{self, ErrorKind, Read, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use glomers::Context;

use super::node_dir::{NodeDir, with_path};
use super::{Disk, DiskWriteFuture, NODE_REPLACEMENT_HINT, temp_dir};
use crate::admission::StartMode;

/// The environment variable that names the data directory. Eddy, the test harness, sets it to a directory that survives
/// node restarts.
const DATA_DIR_ENV_VAR: &str = "EDDY_DATA_DIR";

/// A `Disk` that is backed by a real file. The file is synced on another thread, so the node can handle messages in the
/// meantime.
pub struct FileDisk {
    dir: Arc<NodeDir>,
    path: PathBuf,
    file: Arc<File>,
    start_mode: StartMode,
}

impl FileDisk {
    /// Opens or creates the log of a node: `<data_dir>/<node>/raft.log`. On Unix, the node's directory stays locked
    /// until the `FileDisk` is dropped.
    ///
    /// # Errors
    ///
    /// Returns [`ErrorKind::ResourceBusy`] if the directory is already locked and stays locked for one second. Returns
    /// [`ErrorKind::NotFound`] if the log is missing from a directory that contains other files. Any other error means
    /// that the directory or the log cannot be created or opened.
    pub fn open(data_dir: &Path, node: &str) -> io::Result<Self> {
        let dir = NodeDir::lock(data_dir.join(escape_node_id(node)))?;
        let path = dir.path().join("raft.log");
        // A node creates its log before any other file. If only other files exist, the log has been lost.
        if !path.try_exists().map_err(|e| with_path(&path, &e))?
            && let Some(other_file) = dir.find_any_file()?
        {
            let text = format!(
                "{} is missing, although {} exists: refusing to start, since votes or entries may be missing. {NODE_REPLACEMENT_HINT}",
                path.display(),
                other_file.display()
            );
            return Err(io::Error::new(ErrorKind::NotFound, text));
        }
        let file = open_log_file(&path)?;
        // Sync the directory, because a new file is not durable until its directory entry is.
        dir.sync()?;
        Ok(Self {
            dir: Arc::new(dir),
            path,
            file: Arc::new(file),
            start_mode: StartMode::Infer,
        })
    }

    /// Opens this node's log in `explicit_dir`, or else in `EDDY_DATA_DIR`, or else in a new temporary directory, which a
    /// restarted node cannot find again. If another process has locked the directory, this function also
    /// [reports a fatal error](Context::fail), which makes the current process exit.
    ///
    /// The start mode is [`StartMode::Infer`] with an `explicit_dir`, and [`StartMode::Optimistic`] without one. A
    /// default directory belongs to a test, in which an empty directory is the sign of a first start.
    ///
    /// # Errors
    ///
    /// Returns the errors of [`open`](Self::open), or an error if the temporary directory cannot be created.
    pub fn for_node(cx: &Context, explicit_dir: Option<PathBuf>) -> glomers::Result<Self> {
        let start_mode = match explicit_dir {
            Some(_) => StartMode::Infer,
            None => StartMode::Optimistic,
        };
        let disk = Self::open(&data_dir(explicit_dir)?, cx.id()).map_err(|e| {
            let error = glomers::Error::crash(e.to_string());
            if e.kind() == ErrorKind::ResourceBusy {
                cx.fail(error.clone());
            }
            error
        })?;
        Ok(disk.with_start_mode(start_mode))
    }

    /// Sets what the node does if this disk is empty.
    #[must_use]
    pub fn with_start_mode(self, start_mode: StartMode) -> Self {
        Self { start_mode, ..self }
    }

    /// Returns the node's directory. The node may store other files there, next to its log.
    pub fn dir(&self) -> &Path {
        self.dir.path()
    }
}

impl Disk for FileDisk {
    fn name(&self) -> String {
        self.path.display().to_string()
    }

    fn start_mode(&self) -> StartMode {
        self.start_mode
    }

    fn read(&mut self) -> io::Result<Vec<u8>> {
        let mut bytes = Vec::new();
        (&*self.file).read_to_end(&mut bytes)?;
        Ok(bytes)
    }

    fn synced_length(&self) -> io::Result<u64> {
        match self.dir.synced_length()? {
            Some(length) => Ok(length),
            // There is no record of how many bytes are durable. Returning 0 would let recovery treat a damaged first
            // write as torn, and discard it. But the first write may be a snapshot, and a snapshot cannot be torn: it
            // is synced before it replaces the old log. Report one byte as synced, so that recovery treats the damage
            // as corruption.
            None => Ok(self.file.metadata()?.len().min(1)),
        }
    }

    fn truncate(&mut self, length: u64) -> io::Result<()> {
        self.file.set_len(length)?;
        self.file.sync_all()?;
        self.dir.reset_synced_length(length)
    }

    fn append(&mut self, bytes: &[u8]) -> io::Result<()> {
        (&*self.file).write_all(bytes)
    }

    fn sync(&mut self) -> DiskWriteFuture<'_> {
        let dir = Arc::clone(&self.dir);
        let file = Arc::clone(&self.file);
        Box::pin(run_blocking(move || {
            let length = file.metadata()?.len();
            file.sync_data()?;
            dir.raise_synced_length(length)
        }))
    }

    fn replace(&mut self, contents: Vec<u8>) -> DiskWriteFuture<'_> {
        Box::pin(async move {
            let dir = Arc::clone(&self.dir);
            let path = self.path.clone();
            let reopened_file = run_blocking(move || {
                let new_path = path.with_extension("new");
                let mut file = File::create(&new_path).map_err(|e| with_path(&new_path, &e))?;
                file.write_all(&contents)?;
                file.sync_all()?;
                // A crash leaves either the old log or the new one, so the recorded synced length must not exceed the
                // size of either log.
                let length = contents.len() as u64;
                dir.reset_synced_length(length.min(dir.synced_length()?.unwrap_or(0)))?;
                fs::rename(&new_path, &path).map_err(|e| with_path(&path, &e))?;
                dir.sync()?;
                dir.raise_synced_length(length)?;
                open_log_file(&path)
            });
            self.file = Arc::new(reopened_file.await?);
            Ok(())
        })
    }
}

fn open_log_file(path: &Path) -> io::Result<File> {
    let options = OpenOptions::new()
        .read(true)
        .append(true)
        .create(true)
        .clone();
    options.open(path).map_err(|e| with_path(path, &e))
}

/// Returns the file name for a node ID. All bytes except letters, digits, `-` and `_` are percent-encoded, so that an
/// ID such as `../x` cannot refer to a path outside the data directory.
fn escape_node_id(node: &str) -> String {
    let escaped = node.bytes().map(|byte| match byte {
        b'-' | b'_' => char::from(byte).to_string(),
        _ if byte.is_ascii_alphanumeric() => char::from(byte).to_string(),
        _ => format!("%{byte:02X}"),
    });
    escaped.collect()
}

async fn run_blocking<T: Send + 'static>(
    work: impl FnOnce() -> io::Result<T> + Send + 'static,
) -> io::Result<T> {
    match tokio::task::spawn_blocking(work).await {
        Ok(result) => result,
        Err(e) => Err(io::Error::other(e)),
    }
}

/// Returns the directory in which this process keeps its logs. In order of preference, this is `explicit_dir`, the
/// value of `EDDY_DATA_DIR`, or a new temporary directory.
///
/// A temporary directory cannot be found again after a restart, so a node that will be restarted needs `explicit_dir`
/// or `EDDY_DATA_DIR`. Eddy sets that variable. Maelstrom does not.
///
/// Each process gets a new temporary directory, so that the process cannot recover the log of an earlier test. On
/// Unix, the temporary directories of exited processes are removed.
///
/// # Errors
///
/// Returns an error if the temporary directory cannot be created.
fn data_dir(explicit_dir: Option<PathBuf>) -> io::Result<PathBuf> {
    let configured_dir =
        explicit_dir.or_else(|| std::env::var_os(DATA_DIR_ENV_VAR).map(PathBuf::from));
    match configured_dir {
        Some(dir) => Ok(dir),
        None => {
            let temp = std::env::temp_dir();
            temp_dir::remove_abandoned(&temp);
            let (dir, lock) = temp_dir::create(&temp)?;
            // The operating system releases the lock when the process ends.
            std::mem::forget(lock);
            Ok(dir)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn node_id_cannot_escape_the_data_directory() {
        let temp = tempfile::tempdir().expect("a temporary directory");
        let data_dir = temp.path().join("a/b");
        for node in ["n1", "../x", "a/b", "..", "", "ü"] {
            let disk = FileDisk::open(&data_dir, node).expect("the log can be opened");
            assert!(disk.path.starts_with(&data_dir), "{}", disk.path.display());
            assert!(!escape_node_id(node).contains(['/', '.']), "{node}");
        }
        assert!(data_dir.join("n1/raft.log").exists());
    }
}
