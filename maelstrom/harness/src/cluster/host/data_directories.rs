//! The directories that a host gives to its nodes for their files.

use std::fs;
use std::path::PathBuf;
use std::time::SystemTime;

use anyhow::{Context, Result};

/// A disk with less free space than this counts as full. It is not 0, because a node that fails to write a file may
/// remove it again, and so may a concurrent run. A node on a disk with this little space would soon fill it anyway.
const FREE_BYTES_MIN: u64 = 1 << 20;

/// Directories that were empty when a run began, each with the time of its creation.
pub struct DataDirectories(Vec<(PathBuf, SystemTime)>);

impl DataDirectories {
    /// Creates the directories.
    ///
    /// # Errors
    ///
    /// Returns an error that names a directory which cannot be created.
    pub fn create(paths: impl IntoIterator<Item = PathBuf>) -> Result<DataDirectories> {
        let create = |path: PathBuf| {
            let created_at = fs::create_dir_all(&path)
                .and_then(|()| path.metadata()?.modified())
                .with_context(|| path.display().to_string())?;
            Ok((path, created_at))
        };
        let directories = paths.into_iter().map(create).collect::<Result<_>>()?;
        Ok(DataDirectories(directories))
    }

    /// See [`Host::full_disk`](super::Host::full_disk).
    pub fn full_disk(&self) -> Option<String> {
        self.0.iter().find_map(|(path, created_at)| {
            let disk = rustix::fs::statvfs(path).ok()?;
            // Some file systems have no limit on the number of files, and report 0.
            let lacks_files = disk.f_files > 0 && disk.f_favail == 0;
            let lacks_space = disk.f_bavail.saturating_mul(disk.f_frsize) < FREE_BYTES_MIN;
            let is_used = || {
                let modified_at = path.metadata().and_then(|directory| directory.modified());
                modified_at.is_ok_and(|time| time != *created_at)
                    || path.read_dir().is_ok_and(|mut files| files.next().is_some())
            };
            (lacks_files || (lacks_space && disk.f_blocks > 0 && is_used())).then(|| {
                format!(
                    "the disk of the nodes' directory {} is full. Free some space on it, and test again",
                    path.display()
                )
            })
        })
    }
}
