//! Temporary directories, for runs whose files are not kept.

use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt;

use anyhow::{Context, Result};
use tempfile::TempDir;

/// Creates a temporary directory that only the current user can access.
///
/// The directory's name is random, but cannot affect a simulated run. Simulated nodes access the directory through
/// fixed mount points, and its real path always has the same length.
///
/// # Errors
///
/// Returns an error if the system's temporary directory is not writable.
pub fn scratch_directory() -> Result<TempDir> {
    tempfile::Builder::new()
        .prefix("eddy-")
        .permissions(Permissions::from_mode(0o700))
        .tempdir()
        .context("creating a temporary directory")
}
