//! Temporary directories for runs that are not stored.

use std::fs::{self, DirBuilder};
use std::io::ErrorKind;
use std::os::unix::fs::DirBuilderExt;
use std::path::{self, Path, PathBuf};

use anyhow::{Context, Result};

use crate::seed::Seed;

/// A private temporary directory, which is removed when this is dropped. The paths of all of them have the same length.
pub struct Scratch(PathBuf);

impl Scratch {
    /// Creates an empty directory.
    ///
    /// # Errors
    ///
    /// The directory for temporary files cannot be written.
    pub fn create() -> Result<Scratch> {
        loop {
            let name = format!("eddy-{:08x}", Seed::from_entropy().0);
            let path = path::absolute(std::env::temp_dir().join(name))?;
            match DirBuilder::new().mode(0o700).create(&path) {
                Ok(()) => return Ok(Scratch(path)),
                Err(error) if error.kind() == ErrorKind::AlreadyExists => {}
                Err(error) => {
                    return Err(error).with_context(|| {
                        format!("creating the temporary directory {}", path.display())
                    });
                }
            }
        }
    }

    /// Returns the absolute path of the directory.
    pub fn path(&self) -> &Path {
        &self.0
    }
}

impl Drop for Scratch {
    fn drop(&mut self) {
        // A failure is harmless, since this is in the directory for temporary files.
        let _ = fs::remove_dir_all(&self.0);
    }
}
