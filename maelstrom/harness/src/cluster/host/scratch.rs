//! Temporary directories, for runs whose files are not kept.

use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt;

use anyhow::{Context, Result};
use tempfile::TempDir;

/// Creates a temporary directory that only the current user can access.
///
/// The directory's random name does not make a simulated run nondeterministic. Simulated nodes access the directory
/// through fixed mount points, and even the length of the real path is the same in every run.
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
