//! Temporary directories for runs that are not stored.

use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt;

use anyhow::{Context, Result};
use tempfile::TempDir;

/// Creates a private temporary directory. All have absolute paths of the same length, so the name cannot change a
/// simulated run.
///
/// # Errors
///
/// The directory for temporary files cannot be written.
pub fn scratch_directory() -> Result<TempDir> {
    tempfile::Builder::new()
        .prefix("eddy-")
        .permissions(Permissions::from_mode(0o700))
        .tempdir()
        .context("creating a temporary directory")
}
