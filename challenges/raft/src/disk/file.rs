//! Stores a node's Raft log in a real file, and selects the data directory.

use std::ffi::OsStr;
use std::fs::{self, File, OpenOptions};
use std::io::{self, ErrorKind, Read, Write};
use std::path::{Path, PathBuf};
use std::process;
use std::sync::Arc;

use glomers::Context;

use super::node_dir::{NodeDir, with_path};
use super::{Disk, DiskWriteFuture, NODE_REPLACEMENT_HINT};
use crate::admission::StartMode;

/// The environment variable that names the data directory. Eddy, the test harness, sets it to a directory that survives
/// node restarts.
const DATA_DIR_ENV_VAR: &str = "EDDY_DATA_DIR";

/// The name prefix of temporary data directories. The prefix is followed by the ID and start time of the process that
/// owns the directory.
const TEMP_DIR_PREFIX: &str = "glomers-raft-";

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

    /// Opens this node's log in `explicit_dir`, or else in the default directory (see [`data_dir`]). If another process
    /// has locked the directory, this function also [reports a fatal error](Context::fail), which makes the current
    /// process exit.
    ///
    /// The start mode is [`StartMode::Infer`] with an `explicit_dir`, and [`StartMode::Optimistic`] without one. A
    /// default directory belongs to a test, in which an empty directory is the sign of a first start.
    ///
    /// # Errors
    ///
    /// Returns the errors of [`data_dir`] and [`open`](Self::open).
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
        let (dir, file) = (Arc::clone(&self.dir), Arc::clone(&self.file));
        Box::pin(run_blocking(move || {
            let length = file.metadata()?.len();
            file.sync_data()?;
            dir.raise_synced_length(length)
        }))
    }

    fn replace(&mut self, contents: Vec<u8>) -> DiskWriteFuture<'_> {
        Box::pin(async move {
            let (dir, path) = (Arc::clone(&self.dir), self.path.clone());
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
/// or `EDDY_DATA_DIR`. Eddy sets that variable. Maelstrom does not set it, but also never restarts a node.
///
/// Each process gets a new temporary directory, so that the process cannot recover the log of an earlier test. On
/// systems with `/proc`, the temporary directories of exited processes are removed.
///
/// # Errors
///
/// Returns an error if the temporary directory cannot be created.
pub fn data_dir(explicit_dir: Option<PathBuf>) -> io::Result<PathBuf> {
    let configured_dir =
        explicit_dir.or_else(|| std::env::var_os(DATA_DIR_ENV_VAR).map(PathBuf::from));
    match configured_dir {
        Some(dir) => Ok(dir),
        None => {
            let temp = std::env::temp_dir();
            remove_abandoned_dirs(&temp);
            create_temp_dir(&temp)
        }
    }
}

/// Creates a new directory whose name contains this process's ID and start time.
fn create_temp_dir(temp_root: &Path) -> io::Result<PathBuf> {
    let pid = process::id();
    let start_ticks = start_time(pid).unwrap_or(0);
    let mut suffix = 0;
    loop {
        let dir = temp_root.join(format!("{TEMP_DIR_PREFIX}{pid}-{start_ticks}-{suffix}"));
        match fs::create_dir(&dir) {
            Ok(()) => return Ok(dir),
            Err(e) if e.kind() == ErrorKind::AlreadyExists => suffix += 1,
            Err(e) => return Err(with_path(&dir, &e)),
        }
    }
}

/// Removes the temporary directories of exited processes. Process IDs can be reused, so a directory is kept only if a
/// running process has both the ID and the start time in the directory's name.
fn remove_abandoned_dirs(temp_root: &Path) {
    // Without `/proc`, there is no way to tell which processes have exited.
    if start_time(process::id()).is_none() {
        return;
    }
    for entry in fs::read_dir(temp_root).into_iter().flatten().flatten() {
        let owner = parse_owner(&entry.file_name());
        if owner.is_some_and(|(pid, start_ticks)| start_time(pid) != Some(start_ticks)) {
            // Ignore errors, because a leftover directory does no harm.
            let _ = fs::remove_dir_all(entry.path());
        }
    }
}

/// Parses the process ID and start time from the name of a temporary directory.
fn parse_owner(name: &OsStr) -> Option<(u32, u64)> {
    let mut parts = name.to_str()?.strip_prefix(TEMP_DIR_PREFIX)?.split('-');
    Some((parts.next()?.parse().ok()?, parts.next()?.parse().ok()?))
}

/// Returns the start time of a process, in clock ticks since boot. Returns `None` if there is no such process or no
/// `/proc`.
fn start_time(pid: u32) -> Option<u64> {
    let stat = fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
    let (_, after_name) = stat.rsplit_once(')')?;
    // The start time is field 22, and `after_name` begins with field 3.
    after_name.split_whitespace().nth(19)?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn temp_dirs_are_unique_within_a_process() {
        let temp = tempfile::tempdir().expect("a temporary directory");
        let first = create_temp_dir(temp.path()).expect("it can be created");
        let second = create_temp_dir(temp.path()).expect("it can be created");
        assert_ne!(first, second);
    }

    #[test]
    fn cleanup_removes_only_abandoned_temp_dirs() {
        let temp = tempfile::tempdir().expect("a temporary directory");
        let own_dir = create_temp_dir(temp.path()).expect("it can be created");
        let pid = process::id();
        let Some(start_ticks) = start_time(pid) else {
            return;
        };
        let abandoned_dirs = [
            format!("{TEMP_DIR_PREFIX}{pid}-{}-0", start_ticks - 1),
            format!("{TEMP_DIR_PREFIX}{}-{start_ticks}-0", u32::MAX),
        ];
        let abandoned_dirs = abandoned_dirs.map(|name| temp.path().join(name));
        let unrelated_dir = temp.path().join("glomers-raft-notes");
        for dir in abandoned_dirs.iter().chain([&unrelated_dir]) {
            fs::create_dir(dir).expect("it can be created");
        }
        remove_abandoned_dirs(temp.path());
        assert!(own_dir.exists() && unrelated_dir.exists());
        assert!(abandoned_dirs.iter().all(|dir| !dir.exists()));
    }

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
