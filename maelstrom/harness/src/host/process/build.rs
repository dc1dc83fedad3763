//! Ties all runs of a command to the build of the program that the command started with.
//!
//! A linker replaces an executable instead of overwriting it, so the old one stays readable through a file that is
//! already open. Programs in Go and Rust are self-contained, and therefore continue from a copy of that file. Any other
//! change cancels the command.

use std::fs::{File, Metadata};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::process;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};

use anyhow::Result;
use tempfile::TempDir;

use super::target::is_self_contained;
use super::{CancelReason, Cancellation, Command};
use crate::host::{BuildTool, Interrupted, scratch_directory};

/// A shared handle to one build of a program.
#[derive(Clone, Debug)]
pub struct Build(Arc<State>);

#[derive(Debug)]
struct State {
    command: Command,
    tool: Option<BuildTool>,
    /// The files whose changes count, each with its [stamp](file_stamp) at the start.
    files: Vec<(PathBuf, Option<String>)>,
    cancellation: Cancellation,
    reason: CancelReason,
    /// The program as it was at the start, if it may continue from a copy.
    original: Option<File>,
    /// Set once the program has changed, to the copy of `original` if there is a usable one.
    copy: OnceLock<Option<(TempDir, PathBuf)>>,
    changed_file: OnceLock<PathBuf>,
    /// Stays set even if the changed file comes back, because a node may have started meanwhile.
    is_lost: AtomicBool,
}

impl From<Command> for Build {
    /// Returns a build that starts whatever file is at the program's path.
    fn from(command: Command) -> Build {
        let reason = CancelReason::ProgramChanged;
        Build::pin(command, Vec::new(), Cancellation::default(), reason)
    }
}

impl Build {
    /// Returns the build that `files` make up now. A change of one cancels `cancellation` with `reason`. If the reason
    /// is [`CancelReason::ProgramChanged`], that happens only if the build cannot be kept.
    pub fn pin(
        command: Command,
        files: Vec<PathBuf>,
        cancellation: Cancellation,
        reason: CancelReason,
    ) -> Build {
        let may_continue = reason == CancelReason::ProgramChanged && !files.is_empty();
        let with_stamp = |path: PathBuf| {
            let stamp = file_stamp(&path);
            (path, stamp)
        };
        Build(Arc::new(State {
            original: File::open(&command.program).ok().filter(|_| may_continue),
            tool: BuildTool::of_command(&command.program, &command.arguments),
            command,
            files: files.into_iter().map(with_stamp).collect(),
            cancellation,
            reason,
            copy: OnceLock::new(),
            changed_file: OnceLock::new(),
            is_lost: AtomicBool::new(false),
        }))
    }

    /// Returns the command as the user gave it.
    pub fn command(&self) -> &Command {
        &self.0.command
    }

    /// Returns the build tool that the command runs, if any.
    pub fn tool(&self) -> Option<BuildTool> {
        self.0.tool
    }

    /// Returns a text that differs between any two builds.
    pub fn name(&self) -> String {
        format!("{:?} {:?}", self.0.command, self.0.files)
    }

    /// Returns the first file in which a change was noticed.
    pub fn changed_file(&self) -> Option<&Path> {
        self.0.changed_file.get().map(PathBuf::as_path)
    }

    /// Returns the path at which this build of the program is now. A success also shows that every node so far has run
    /// this build.
    ///
    /// # Errors
    ///
    /// If the build is lost, cancels the command and returns an error.
    pub fn locate(&self) -> Result<&Path, Interrupted> {
        let state = &*self.0;
        for (path, stamp) in &state.files {
            if file_stamp(path) != *stamp {
                state.changed_file.get_or_init(|| path.clone());
                let is_kept = *path == state.command.program
                    && (state.copy)
                        .get_or_init(|| self.copy_original(stamp.as_deref()?))
                        .is_some();
                if !is_kept {
                    return Err(self.give_up());
                }
            }
        }
        match state.copy.get() {
            _ if state.is_lost.load(Ordering::SeqCst) => Err(Interrupted),
            Some(Some((_, copy))) => Ok(copy),
            _ => Ok(&state.command.program),
        }
    }

    /// Checks that the program is still at its own path, for a harness that starts the nodes by itself.
    ///
    /// # Errors
    ///
    /// If it is not, cancels the command and returns an error.
    pub fn check_unchanged(&self) -> Result<(), Interrupted> {
        self.locate()?;
        self.changed_file().map_or(Ok(()), |_| Err(self.give_up()))
    }

    /// Starts a node of this build with `spawn`. Dropping the result of `spawn` must end the node.
    ///
    /// # Errors
    ///
    /// Returns the error of [`Build::locate`] or of `spawn`.
    pub fn start<T>(&self, spawn: impl Fn(&Command) -> Result<T>) -> Result<T> {
        loop {
            let command = Command {
                program: self.locate()?.to_owned(),
                arguments: self.0.command.arguments.clone(),
            };
            let node = spawn(&command);
            // The file may have been replaced just before it was executed.
            if self.locate()? == command.program {
                return node;
            }
        }
    }

    /// Returns the copy that has taken the place of the program, if any.
    pub fn copy(&self) -> Option<&Path> {
        let path = self.locate().ok();
        path.filter(|path| *path != self.0.command.program)
    }

    fn give_up(&self) -> Interrupted {
        self.0.cancellation.cancel(self.0.reason);
        self.0.is_lost.store(true, Ordering::SeqCst);
        Interrupted
    }

    /// Copies the original program, unless it no longer has this stamp or may need files beside it.
    fn copy_original(&self, stamp: &str) -> Option<(TempDir, PathBuf)> {
        let original = self.0.original.as_ref()?;
        let directory = scratch_directory().ok()?;
        let copy = directory.path().join(self.0.command.program.file_name()?);
        // If this process wrote the file, a child that another thread forks meanwhile would inherit it open for writing,
        // and the system would refuse to execute it.
        let mut writer = process::Command::new(super::command::SHELL);
        writer.args(["-c", r#"cat > "$0" && chmod 700 "$0""#]);
        writer.arg(&copy).stdin(original.try_clone().ok()?);
        let is_written = super::spawn(&mut writer).ok()?.wait().ok()?.success();
        let metadata = original.metadata().ok()?;
        // Stacks quote only the source files that are older than the program.
        let time = metadata.modified().ok()?;
        File::open(&copy).ok()?.set_modified(time).ok()?;
        (is_written && stamp_of(&metadata) == stamp && is_self_contained(&copy))
            .then_some((directory, copy))
    }
}

/// Returns the *stamp* of a file, which holds its size and its modification time, or `None` if there is no such file.
pub fn file_stamp(path: &Path) -> Option<String> {
    let metadata = path.metadata().ok().filter(Metadata::is_file)?;
    Some(stamp_of(&metadata))
}

fn stamp_of(metadata: &Metadata) -> String {
    let (seconds, nanoseconds) = (metadata.mtime(), metadata.mtime_nsec());
    format!("{}@{seconds}.{nanoseconds:09}", metadata.len())
}
