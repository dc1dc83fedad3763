//! The few file operations that differ between operating systems.

use std::fs::{DirBuilder, File, Metadata, OpenOptions};
use std::io;
use std::path::Path;

cfg_select! {
    unix => {
        use std::os::unix::fs::{DirBuilderExt, MetadataExt, OpenOptionsExt};

        /// Makes `options` create a file that only this user can read.
        pub(super) fn private(options: &mut OpenOptions) -> &mut OpenOptions {
            options.mode(0o600)
        }

        /// Creates a directory that only this user can enter.
        pub(super) fn create_private_dir(path: &Path) -> io::Result<()> {
            DirBuilder::new().mode(0o700).create(path)
        }

        /// Opens the handle through which a directory is locked and synced. Unlike a lock file, it
        /// leaves the directory of a node that refuses to start unchanged.
        pub(super) fn open_dir(path: &Path) -> io::Result<File> {
            File::open(path)
        }

        pub(super) fn have_same_owner(a: &Metadata, b: &Metadata) -> bool {
            a.uid() == b.uid()
        }
    }
    // On Windows, files inherit their permissions, and each user has a temporary directory.
    _ => {
        pub(super) fn private(options: &mut OpenOptions) -> &mut OpenOptions {
            options
        }

        pub(super) fn create_private_dir(path: &Path) -> io::Result<()> {
            DirBuilder::new().create(path)
        }

        /// A directory can be neither locked nor synced here, so a file in it stands in for it.
        pub(super) fn open_dir(path: &Path) -> io::Result<File> {
            File::options().append(true).read(true).create(true).open(path.join(super::node_dir::LOCK_FILE))
        }

        pub(super) fn have_same_owner(_: &Metadata, _: &Metadata) -> bool {
            true
        }
    }
}

/// Calls `fsync`. On macOS, the standard library would also flush the drive's cache.
pub(super) fn fsync(file: &File) -> io::Result<()> {
    cfg_select! {
        target_os = "macos" => Ok(rustix::fs::fsync(file)?),
        _ => file.sync_all(),
    }
}
