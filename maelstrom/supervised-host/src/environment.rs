//! Sets up the directories and environment variables of a simulated node. For a run to be reproducible, the node must
//! see the same paths and variables in every replay.
//!
//! `$EDDY_DATA_DIR` is `/eddy-data/n0` for node n0. `$TMPDIR` is `/eddy-tmp`, and files that `mkstemp` creates in
//! `/tmp` go there too. Files in both directories have virtual timestamps, and are listed in the same order on every
//! file system.
//!
//! The environment is the user's, without the variables that describe a shell session, and padded to a fixed size.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::path::{Path, PathBuf};

use anyhow::Result;
use eddy_supervisor::Supervisor;
use tempfile::TempDir;

use super::CannotSimulate;
use eddy_harness::cluster::host::node_command;
use eddy_harness::cluster::host::{
    Cancellation, Command, DataDirectories, scratch_directory, use_python_hook, write_python_hook,
};

/// The path at which nodes see the run's data directories. The path is the same in every run, because a program that
/// hashes a path could otherwise behave differently in a replay.
const DATA_MOUNT_POINT: &str = "/eddy-data";

/// The path at which nodes see the run's temporary directory. Like `DATA_MOUNT_POINT`, it is the same in every run.
const TEMP_MOUNT_POINT: &str = "/eddy-tmp";

/// The path at which Python nodes find the module that lists their tasks.
const PYTHON_MOUNT_POINT: &str = "/eddy-python";

/// An environment variable is a *session variable* if its name starts with one of these prefixes. Session variables
/// describe the user's shell, the terminal, or the way Eddy was started. They can differ between a run and its replay,
/// so they are removed from a node's environment. Nodes do not need them.
#[rustfmt::skip]
const SESSION_PREFIXES: &[&str] = &[
    "SSH_", "TERM_", "TMUX", "ITERM_", "KITTY_", "VSCODE_", "XDG_SESSION_", "MAKEFLAGS", "MAKELEVEL", "MFLAGS",
    "EDDY_RESULTS", "EDDY_SHRINK",
];

/// Additional session variables, which are matched by their full name.
const SESSION_NAMES: &[&str] = &["_", "OLDPWD", "SHLVL", "COLUMNS", "LINES", "WINDOWID"];

/// The environment is padded to a multiple of this number of bytes. A typical environment takes 2 to 8 KiB, so the
/// padded size is almost always 16 KiB.
const ENVIRONMENT_ALIGNMENT: usize = 16 * 1024;

/// How long an idle thread of .NET's pool spins before it sleeps. Spinning gains nothing in a simulation, and the
/// supervisor has to stop the thread at each of its system calls. A limit of 0 saves most of a .NET node's CPU time.
const DOTNET_SPIN_LIMIT: &str = "DOTNET_ThreadPool_UnfairSemaphoreSpinLimit";

/// A supervisor and the directories that it mounts for one run. The *supervisor* runs node processes in virtual time.
pub(super) struct Sandbox {
    pub(super) supervisor: Supervisor,
    pub(super) directories: DataDirectories,
    _scratch: TempDir,
    _python_hook: TempDir,
}

impl Sandbox {
    /// Creates a sandbox with one data directory per node. `directory_names` lists the names of these directories. They
    /// are created in `data_dir`, or in a temporary directory if `data_dir` is `None`.
    pub(super) fn new(
        data_dir: Option<&Path>,
        directory_names: &[String],
        cancellation: &Cancellation,
    ) -> Result<Sandbox> {
        let scratch = scratch_directory()?;
        let temp_dir = scratch.path().join("tmp");
        let data_root = data_dir.map_or_else(|| scratch.path().join("data"), Path::to_owned);
        let directories = directory_names.iter().map(|name| data_root.join(name));
        let directories = DataDirectories::create(directories.chain([temp_dir.clone()]))?;
        let supervisor = Supervisor::new().map_err(|error| CannotSimulate::for_machine(&error))?;
        let cancellation = cancellation.clone();
        supervisor.stop_when(move || cancellation.check().is_err());
        supervisor.mount(&data_root, Path::new(DATA_MOUNT_POINT))?;
        supervisor.mount(&temp_dir, Path::new(TEMP_MOUNT_POINT))?;
        supervisor.divert_temporary_files(&temp_dir);
        let python_hook = write_python_hook()?;
        supervisor.mount(python_hook.path(), Path::new(PYTHON_MOUNT_POINT))?;
        Ok(Sandbox {
            supervisor,
            directories,
            _scratch: scratch,
            _python_hook: python_hook,
        })
    }
}

/// Returns the path at which a node sees its data directory.
pub(super) fn data_directory(directory_name: &str) -> PathBuf {
    Path::new(DATA_MOUNT_POINT).join(directory_name)
}

/// Returns the command that starts a node. `directory_name` identifies the node's data directory. This command lets
/// Python write to its bytecode cache, whereas `replayable_command` disables such writes.
pub(super) fn command_with_caching(
    command: &Command,
    directory_name: &str,
) -> std::process::Command {
    // The argument `true` asks the node to report its internal state. Reporting takes no virtual time, so it is always
    // enabled.
    let mut node_cmd = node_command(&command.program, &data_directory(directory_name), true);
    node_cmd
        .args(&command.arguments)
        .env("TMPDIR", TEMP_MOUNT_POINT);
    use_python_hook(&mut node_cmd, Path::new(PYTHON_MOUNT_POINT));
    if std::env::var_os(DOTNET_SPIN_LIMIT).is_none() {
        node_cmd.env(DOTNET_SPIN_LIMIT, "0");
    }
    node_cmd
}

/// Returns the command that starts a node in a reproducible environment. `directory_name` identifies the node's data
/// directory.
pub(super) fn replayable_command(command: &Command, directory_name: &str) -> std::process::Command {
    let mut node_cmd = command_with_caching(command, directory_name);
    // Stop Python from caching bytecode. Otherwise the first run would compile a module when the node imports it, but a
    // replay would load the module from the cache.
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

/// Pads the environment to a multiple of `ENVIRONMENT_ALIGNMENT` bytes.
///
/// A program's stack begins just below its environment, so the environment's size affects all stack addresses. These
/// addresses must be the same in a replay, because Lua and other runtimes use a stack address to seed their hash
/// tables.
fn pad_environment(variables: &mut BTreeMap<OsString, OsString>) {
    const PADDING: &str = "EDDY_PADDING";
    variables.insert(PADDING.into(), OsString::new());
    // The kernel stores each variable as a string and an 8-byte pointer to that string. It aligns the array of pointers
    // to 16 bytes, separately from the strings. An odd number of pointers could therefore shift the stack, so keep the
    // number of variables even.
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
