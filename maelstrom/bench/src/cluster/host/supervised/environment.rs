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

/// The paths at which nodes see the run's data directories and temporary directory. They are fixed because programs
/// hash paths.
const DATA: &str = "/eddy-data";
const TEMPORARY: &str = "/eddy-tmp";

/// The prefixes of variables that describe a shell, a terminal, or how Eddy was started. These variables differ between
/// a run and its replay, and do not configure a node.
#[rustfmt::skip]
const SESSION_PREFIXES: &[&str] = &[
    "SSH_", "TERM_", "TMUX", "ITERM_", "KITTY_", "VSCODE_", "XDG_SESSION_", "MAKEFLAGS", "MAKELEVEL", "MFLAGS",
    "EDDY_RESULTS", "EDDY_SHRINK",
];

/// The exact names of further variables that describe the session.
const SESSION_NAMES: &[&str] = &["_", "OLDPWD", "SHLVL", "COLUMNS", "LINES", "WINDOWID"];

/// The environment is padded to a multiple of this number of bytes. Most environments have 2 to 8 KiB.
const ENVIRONMENT_STEP: usize = 16 * 1024;

/// A supervisor with the directories of one run.
pub(super) struct Machine {
    pub(super) supervisor: Supervisor,
    _scratch: TempDir,
}

impl Machine {
    /// Creates a data directory for each of `file_names` in `data_dir`. Without `data_dir`, they are temporary.
    pub(super) fn new(data_dir: Option<&Path>, file_names: &[String]) -> Result<Machine> {
        let scratch = scratch_directory()?;
        let temporary = scratch.path().join("tmp");
        let data = data_dir.map_or_else(|| scratch.path().join("data"), Path::to_owned);
        let directories = file_names.iter().map(|name| data.join(name));
        for directory in directories.chain([temporary.clone()]) {
            fs::create_dir_all(&directory).with_context(|| directory.display().to_string())?;
        }
        let supervisor = Supervisor::new().map_err(|error| CannotSimulate::here(&error))?;
        supervisor.mount(&data, Path::new(DATA))?;
        supervisor.mount(&temporary, Path::new(TEMPORARY))?;
        supervisor.divert_temporary_files(&temporary);
        Ok(Machine {
            supervisor,
            _scratch: scratch,
        })
    }
}

/// Returns the command for the node whose data directory is called `file_name`. The command may write to Python's
/// bytecode cache.
pub(super) fn caching_command(command: &Command, file_name: &str) -> std::process::Command {
    // Always ask the node to report its state, because the reports take no virtual time.
    let mut node = node_command(&command.program, &Path::new(DATA).join(file_name), true);
    node.args(&command.arguments).env("TMPDIR", TEMPORARY);
    node
}

/// Returns the command for the node whose data directory is called `file_name`, with a reproducible environment.
pub(super) fn replayable_command(command: &Command, file_name: &str) -> std::process::Command {
    let mut node = caching_command(command, file_name);
    // Do not write bytecode. Otherwise a module that is first imported in the middle of a run would be compiled in the
    // first run but not in its replays.
    node.env("PYTHONDONTWRITEBYTECODE", "1");

    let mut variables: BTreeMap<OsString, OsString> = std::env::vars_os()
        .filter(|(name, _)| !describes_session(&name.to_string_lossy()))
        .collect();
    let node_variables = node
        .get_envs()
        .filter_map(|(name, value)| Some((name.to_owned(), value?.to_owned())));
    variables.extend(node_variables);
    pad(&mut variables);
    node.env_clear().envs(variables);
    node
}

fn describes_session(name: &str) -> bool {
    SESSION_NAMES.contains(&name)
        || SESSION_PREFIXES
            .iter()
            .any(|prefix| name.starts_with(prefix))
}

/// Adds variables until the environment takes a fixed amount of space. This fixes the address of the program's stack,
/// which begins below the environment. Lua and other runtimes seed their hash tables with an address on the stack.
fn pad(variables: &mut BTreeMap<OsString, OsString>) {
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
    let padding = "0".repeat(size.next_multiple_of(ENVIRONMENT_STEP) - size);
    variables.insert(PADDING.into(), padding.into());
}
