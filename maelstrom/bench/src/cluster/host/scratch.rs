//! Temporary directories for runs that are not stored.

use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt;

use anyhow::{Context, Result};
use tempfile::TempDir;

/// Creates a private temporary directory. Its absolute path always has the same length, so the random name cannot
/// affect a simulated run.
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
