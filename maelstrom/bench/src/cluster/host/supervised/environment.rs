//! The directories and environment variables of a simulated node. They are identical in every run with the same seed.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fs;
use std::path::Path;

use anyhow::{Context, Result};
use eddy_supervisor::Supervisor;
use tempfile::TempDir;

use super::CannotSimulate;
use crate::host::process::node_command;
use crate::host::{Command, scratch_directory};

/// The paths at which nodes see the run's data directories and temporary directory. The paths are fixed because a
/// program's behavior can depend on the hash of a path.
const DATA_MOUNT_POINT: &str = "/eddy-data";
const TEMP_MOUNT_POINT: &str = "/eddy-tmp";

/// The name prefixes of session variables, which describe a shell, a terminal, or how Eddy was started. They are
/// removed from a node's environment, because they differ between a run and its replay, and do not configure a node.
#[rustfmt::skip]
const SESSION_PREFIXES: &[&str] = &[
    "SSH_", "TERM_", "TMUX", "ITERM_", "KITTY_", "VSCODE_", "XDG_SESSION_", "MAKEFLAGS", "MAKELEVEL", "MFLAGS",
    "EDDY_RESULTS", "EDDY_SHRINK",
];

/// The names of the session variables that have no such prefix.
const SESSION_NAMES: &[&str] = &["_", "OLDPWD", "SHLVL", "COLUMNS", "LINES", "WINDOWID"];

/// The environment is padded to a multiple of this number of bytes. Most environments have 2 to 8 KiB.
const ENVIRONMENT_ALIGNMENT: usize = 16 * 1024;

/// A supervisor, which runs node processes in virtual time, with one run's data and temporary directories mounted.
pub(super) struct Sandbox {
    pub(super) supervisor: Supervisor,
    _scratch: TempDir,
}

impl Sandbox {
    /// Creates a data directory for each of `file_names` in `data_dir`. If `data_dir` is `None`, the directories are
    /// temporary.
    pub(super) fn new(data_dir: Option<&Path>, file_names: &[String]) -> Result<Sandbox> {
        let scratch = scratch_directory()?;
        let temp_dir = scratch.path().join("tmp");
        let data_root = data_dir.map_or_else(|| scratch.path().join("data"), Path::to_owned);
        let directories = file_names.iter().map(|name| data_root.join(name));
        for directory in directories.chain([temp_dir.clone()]) {
            fs::create_dir_all(&directory).with_context(|| directory.display().to_string())?;
        }
        let supervisor = Supervisor::new().map_err(|error| CannotSimulate::for_machine(&error))?;
        supervisor.mount(&data_root, Path::new(DATA_MOUNT_POINT))?;
        supervisor.mount(&temp_dir, Path::new(TEMP_MOUNT_POINT))?;
        supervisor.divert_temporary_files(&temp_dir);
        Ok(Sandbox {
            supervisor,
            _scratch: scratch,
        })
    }
}

/// Returns the command for the node whose data directory is called `file_name`. Unlike `replayable_command`, this
/// command lets Python write to its bytecode cache.
pub(super) fn command_with_caching(command: &Command, file_name: &str) -> std::process::Command {
    // Always ask the node to report its state, because the reports take no virtual time.
    let mut node_cmd = node_command(
        &command.program,
        &Path::new(DATA_MOUNT_POINT).join(file_name),
        true,
    );
    node_cmd
        .args(&command.arguments)
        .env("TMPDIR", TEMP_MOUNT_POINT);
    node_cmd
}

/// Returns the command for the node whose data directory is called `file_name`, with a reproducible environment.
pub(super) fn replayable_command(command: &Command, file_name: &str) -> std::process::Command {
    let mut node_cmd = command_with_caching(command, file_name);
    // Do not write bytecode. Otherwise a module that is first imported in the middle of a run would be compiled in the
    // first run but not in its replays.
    node_cmd.env("PYTHONDONTWRITEBYTECODE", "1");

    let mut variables: BTreeMap<OsString, OsString> = std::env::vars_os()
        .filter(|(name, _)| !is_session_variable(&name.to_string_lossy()))
        .collect();
    let node_variables = node_cmd
        .get_envs()
        .filter_map(|(name, value)| Some((name.to_owned(), value?.to_owned())));
    variables.extend(node_variables);
    pad_environment(&mut variables);
    node_cmd.env_clear().envs(variables);
    node_cmd
}

fn is_session_variable(name: &str) -> bool {
    SESSION_NAMES.contains(&name)
        || SESSION_PREFIXES
            .iter()
            .any(|prefix| name.starts_with(prefix))
}

/// Adds variables until the environment takes a fixed amount of space. The program's stack begins below the
/// environment, so padding keeps stack addresses constant. Lua and other runtimes seed their hash tables with an
/// address on the stack.
fn pad_environment(variables: &mut BTreeMap<OsString, OsString>) {
    const PADDING: &str = "EDDY_PADDING";
    variables.insert(PADDING.into(), OsString::new());
    // Make the number of variables even, because the kernel aligns the strings and their pointers to 16 bytes
    // separately.
    if variables.len() % 2 == 1 {
        variables.insert("EDDY_PADDING_2".into(), OsString::new());
    }
    let size: usize = variables
        .iter()
        .map(|(name, value)| name.len() + "=".len() + value.len() + "\0".len() + size_of::<usize>())
        .sum();
    let padding = "0".repeat(size.next_multiple_of(ENVIRONMENT_ALIGNMENT) - size);
    variables.insert(PADDING.into(), padding.into());
}
