//! The temporary directories of nodes that have not been given one.
//!
//! Harnesses kill their nodes, so a node cannot remove its directory. A later node does that, once
//! the directory is neither locked nor fresh. A running node holds the lock, and keeps its directory
//! fresh, so a directory begins to age only when its node dies.

use std::fs::{self, Metadata};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::thread;
use std::time::{Duration, SystemTime};

use crate::disk::node_dir::create_private_dir;
use crate::disk::{Lifetime, platform};

/// The name of a directory is this prefix and a random number.
const PREFIX: &str = "glomers-node-";

/// A directory that takes the place of a vanished one has that name with this suffix, so that the
/// loss is still known after one more restart.
const REPLACEMENT_SUFFIX: &str = ".replacement";

/// A directory without a running node counts as abandoned at this age. It must exceed the time for
/// which a test leaves a node dead. With more, directories would pile up for longer.
pub(super) const MAX_AGE: Duration = Duration::from_hours(1);

/// How often a running node renews its directory. A killed node's is at most this old.
const REFRESH_INTERVAL: Duration = Duration::from_mins(1);

/// The directory of this node in the current test.
#[derive(Debug)]
pub(super) struct TempDir {
    pub(super) path: PathBuf,
    pub(super) lifetime: Lifetime,
}

/// A new directory, which becomes the node's if lin-kv accepts its name. Otherwise it is removed.
pub(super) struct Candidate<'a> {
    root: &'a Path,
    token: String,
    is_accepted: bool,
}

impl<'a> Candidate<'a> {
    pub(super) fn create(root: &'a Path, mut random: u64) -> io::Result<Self> {
        loop {
            let token = format!("{PREFIX}{random:016x}");
            match create_private_dir(&root.join(&token)) {
                // Two simulated tests can have the same seed.
                Err(e) if e.kind() == ErrorKind::AlreadyExists => random = random.wrapping_add(1),
                outcome => {
                    return outcome.map(|()| Self {
                        root,
                        token,
                        is_accepted: false,
                    });
                }
            }
        }
    }

    pub(super) fn token(&self) -> &str {
        &self.token
    }

    /// Returns the directory that lin-kv's token names, or its replacement if it has vanished.
    pub(super) fn resolve(mut self, token: &str) -> io::Result<TempDir> {
        if !is_node_dir(token) {
            let text = format!("lin-kv holds {token:?}, which is not the name of one");
            return Err(io::Error::other(text));
        }
        self.is_accepted = token == self.token;
        let own = fs::metadata(self.root.join(&self.token))?;
        let path = self.root.join(token);
        if is_own_dir(&path, &own) {
            let lifetime = Lifetime::Test;
            return Ok(TempDir { path, lifetime });
        }
        let path = self.root.join(format!("{token}{REPLACEMENT_SUFFIX}"));
        if !is_own_dir(&path, &own) {
            // This fails if another user has taken the name.
            create_private_dir(&path)?;
        }
        let lifetime = Lifetime::Replacement;
        Ok(TempDir { path, lifetime })
    }
}

impl Drop for Candidate<'_> {
    fn drop(&mut self) {
        if !self.is_accepted {
            // A directory that stays behind is empty, and a later test removes it.
            let _ = fs::remove_dir(self.root.join(&self.token));
        }
    }
}

/// Renews the modification time of a directory for as long as this process runs.
pub(super) fn keep_fresh(dir: PathBuf) {
    thread::spawn(move || {
        loop {
            thread::sleep(REFRESH_INTERVAL);
            refresh(&dir);
        }
    });
}

/// Changes a directory in a way that needs no clock, and leaves no file that could pass for data.
pub(super) fn refresh(dir: &Path) {
    let marker = dir.join("alive");
    let _ = fs::create_dir(&marker);
    let _ = fs::remove_dir(&marker);
}

/// Removes the abandoned directories in `root` that have the same owner as `own_dir`. Their age
/// counts up to its last change, which does not depend on this node's clock. Errors are ignored,
/// because a leftover directory does no harm.
pub(super) fn remove_abandoned(root: &Path, own_dir: &Path) {
    let (Ok(own), Ok(now)) = (fs::metadata(own_dir), last_change(own_dir)) else {
        return;
    };
    for entry in fs::read_dir(root).into_iter().flatten().flatten() {
        let dir = entry.path();
        if entry.file_name().to_str().is_some_and(is_node_dir)
            && is_own_dir(&dir, &own)
            && last_change(&dir)
                .is_ok_and(|at| now.duration_since(at).is_ok_and(|age| age > MAX_AGE))
        {
            let _ = remove_unless_locked(&dir);
        }
    }
}

/// Returns whether a name is that of a node's directory. Release 0.3.0 put a dash in the number.
fn is_node_dir(name: &str) -> bool {
    let name = name.strip_suffix(REPLACEMENT_SUFFIX).unwrap_or(name);
    name.strip_prefix(PREFIX).is_some_and(|number| {
        number.len() >= 16 && number.chars().all(|c| c.is_ascii_hexdigit() || c == '-')
    })
}

/// Returns whether `path` is a directory with the same owner as `own`, and not a link to one.
fn is_own_dir(path: &Path, own: &Metadata) -> bool {
    fs::symlink_metadata(path).is_ok_and(|dir| dir.is_dir() && platform::have_same_owner(&dir, own))
}

/// Returns when a directory or one of its files last changed.
fn last_change(dir: &Path) -> io::Result<SystemTime> {
    let mut changed_at = fs::metadata(dir)?.modified()?;
    for entry in fs::read_dir(dir)? {
        changed_at = changed_at.max(entry?.metadata()?.modified()?);
    }
    Ok(changed_at)
}

fn remove_unless_locked(dir: &Path) -> io::Result<()> {
    let handle = platform::open_dir(dir)?;
    handle.try_lock()?;
    fs::remove_dir_all(dir)
}
