//! Chooses the directory of a real process, and thereby how far its writes are synced and what an empty disk means.

use std::io::ErrorKind;
use std::path::PathBuf;

use glomers::{Context, Error, Result};

use super::test_dir::{self, TestDir};
use crate::disk::Durability;
use crate::{FileDisk, Format, StartMode};

/// The environment variable that names the data directory. Eddy, the test harness, sets it to a directory that starts
/// empty and survives restarts.
const DATA_DIR_VARIABLE: &str = "EDDY_DATA_DIR";

/// The operator's options.
pub(super) struct DataDir {
    pub(super) explicit_dir: Option<PathBuf>,
    pub(super) start_mode: Option<StartMode>,
}

impl DataDir {
    /// Opens the node's disk in the directory that the operator or the harness has given, if there is one.
    pub(super) fn open_if_given(&self, cx: &Context, format: Format) -> Result<Option<FileDisk>> {
        if let Some(data_dir) = &self.explicit_dir {
            let dir = FileDisk::node_dir(data_dir, cx.id());
            let disk = open(cx, dir, format, Durability::Flushed)?;
            return Ok(Some(self.with_start_mode(disk, StartMode::Infer)));
        }
        // As is usual for such a variable, an empty one counts as unset.
        let Some(data_dir) = std::env::var_os(DATA_DIR_VARIABLE).filter(|dir| !dir.is_empty())
        else {
            return Ok(None);
        };
        let dir = FileDisk::node_dir(data_dir.as_ref(), cx.id());
        let disk = open(cx, dir, format, Durability::Synced)?;
        let start_mode = StartMode::in_a_test(disk.is_empty());
        Ok(Some(self.with_start_mode(disk, start_mode)))
    }

    /// Opens the node's disk in the temporary directory of the current test. Waits until lin-kv answers.
    pub(super) async fn open_temporary(&self, cx: &Context, format: Format) -> Result<FileDisk> {
        let TestDir {
            path,
            is_replacement,
        } = test_dir::find(cx, &std::env::temp_dir()).await?;
        cx.log(&format!("the data directory is {}", path.display()));
        let disk = open(cx, path, format, Durability::Written)?;
        let start_mode = if is_replacement && disk.is_empty() {
            StartMode::Rejoin
        } else {
            StartMode::in_a_test(disk.is_empty())
        };
        Ok(self.with_start_mode(disk, start_mode))
    }

    fn with_start_mode(&self, disk: FileDisk, default: StartMode) -> FileDisk {
        disk.with_start_mode(self.start_mode.unwrap_or(default))
    }
}

fn open(cx: &Context, dir: PathBuf, format: Format, durability: Durability) -> Result<FileDisk> {
    FileDisk::open_in(dir, format, durability).map_err(|e| {
        let error = Error::crash(e.to_string());
        if e.kind() == ErrorKind::ResourceBusy {
            cx.fail(error.clone());
        }
        error
    })
}
