//! Locates the node programs of suites.

use std::path::{Path, PathBuf};

use anyhow::{Context, Result};

/// Returns the directory of this executable. Release archives and builds both put our solutions there too.
pub fn directory_of_eddy() -> Result<PathBuf> {
    // Resolve links, because the `eddy` on the PATH may be a link into the unpacked archive.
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
