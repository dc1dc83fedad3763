//! Makes Python nodes load `sitecustomize.py`, which lists their threads and tasks on request.

use std::fs;
use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result};
use tempfile::TempDir;

use crate::cluster::host::scratch_directory;

/// Returns a temporary directory that contains the module.
///
/// # Errors
///
/// Returns an error if the system's temporary directory is not writable.
pub fn write_python_hook() -> Result<TempDir> {
    let directory = scratch_directory()?;
    let file = directory.path().join("sitecustomize.py");
    fs::write(&file, include_str!("sitecustomize.py"))
        .with_context(|| file.display().to_string())?;
    Ok(directory)
}

/// Puts the module's directory first on a node's `PYTHONPATH`.
pub fn use_python_hook(node: &mut Command, directory: &Path) {
    let mut path = directory.as_os_str().to_owned();
    if let Some(inherited) = std::env::var_os("PYTHONPATH")
        && !inherited.is_empty()
    {
        path.push(":");
        path.push(inherited);
    }
    node.env("PYTHONPATH", path);
}
