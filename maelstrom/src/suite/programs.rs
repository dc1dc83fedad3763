//! Locates the node programs of suites.

use std::path::{Path, PathBuf};

use anyhow::{Context, Result};

/// Returns the directory of this executable. In both release archives and local builds, this directory also contains
/// the bundled solutions.
pub fn directory_of_eddy() -> Result<PathBuf> {
    // Resolve symlinks, because the `eddy` on the PATH may be a symlink into the unpacked archive.
    let mut path = std::env::current_exe()
        .and_then(std::fs::canonicalize)
        .context("the path of eddy itself")?;
    path.pop();
    Ok(path)
}

/// Returns whether a path is a file that this user may execute.
pub fn is_executable(path: &Path) -> bool {
    path.is_file() && rustix::fs::access(path, rustix::fs::Access::EXEC_OK).is_ok()
}
