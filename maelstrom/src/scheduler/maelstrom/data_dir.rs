//! Gives nodes on Maelstrom a directory for the files that must survive a kill.
//!
//! Maelstrom starts every node with the same arguments and environment, so all nodes get the same directory. On Eddy,
//! each has its own. A program may rely on that, so only a test with kills sets the variable.
//!
//! Maelstrom never inherits the variable from the user's shell, because each test would then start with the data of the
//! test before it.

use std::fs;
use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result};
use eddy_harness::run::store::RunDirectory;
use tempfile::TempDir;

use crate::spec::TestConfig;

const VARIABLE: &str = "EDDY_DATA_DIR";

/// The data directory of one run. It is removed unless it is stored.
pub(crate) struct DataDir(TempDir);

impl DataDir {
    /// What the author of a node needs to know.
    pub(crate) const NOTE: &str =
        "On Maelstrom all nodes share one $EDDY_DATA_DIR, so put the node's ID in its file names.";

    pub(crate) fn is_needed(config: &TestConfig) -> bool {
        config.has_fault("kill")
    }

    /// Creates an empty directory in `parent`, and passes it to the nodes that `maelstrom` starts.
    pub(super) fn create(parent: &Path, maelstrom: &mut Command) -> Result<DataDir> {
        let directory = std::path::absolute(parent)
            .and_then(|parent| TempDir::with_prefix_in(".node-data-", parent))
            .with_context(|| format!("cannot create a data directory in {}", parent.display()))?;
        maelstrom.env(VARIABLE, directory.path());
        Ok(DataDir(directory))
    }

    /// Returns a shell command that gets a new data directory each time it runs.
    pub(super) fn add_to_command(command_line: &str) -> String {
        format!("{VARIABLE}=$(mktemp -d) {command_line}")
    }

    /// Keeps the shell's data directory from the nodes that `maelstrom` starts.
    pub(super) fn remove_inherited(maelstrom: &mut Command) {
        maelstrom.env_remove(VARIABLE);
    }

    /// Returns a shell command that starts Maelstrom without the shell's data directory. The command is unchanged if
    /// the shell has none, or if the command already sets or removes the variable.
    pub(crate) fn remove_inherited_from_command(command_line: String) -> String {
        let removal = format!("env -u {VARIABLE} ");
        let is_inherited = std::env::var_os(VARIABLE).is_some()
            && !command_line.starts_with(&removal)
            && !command_line.starts_with(&format!("{VARIABLE}="));
        if is_inherited {
            removal + &command_line
        } else {
            command_line
        }
    }

    /// Moves the directory into the finished run.
    pub(super) fn store(self, run: &RunDirectory) -> Result<()> {
        fs::rename(self.0.path(), run.file("node-data")).context("node-data")
    }
}
