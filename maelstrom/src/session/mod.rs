//! Owns the life of a command that tests programs: which build of each program it tests, and why it stops early.
//!
//! A command gets its [`Session`] from the [`Workbench`], and passes it on in each [`TestSpec`](crate::spec::TestSpec).
//! The [`Monitor`] beside it tells other threads how far one run has come.

mod files;
mod monitor;

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::Duration;

use anyhow::Result;
use eddy_harness::host::{Build, CancelReason, Cancellation, Command};
use eddy_harness::progress::print_above;

pub use files::{code_files, is_code, stamp_of_command};
pub use monitor::Monitor;

use crate::Workbench;

/// How often the files of the programs are checked for changes.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// A shared handle to one command. The default session, which `eddy live` has, starts whatever build it finds.
#[derive(Clone, Debug, Default)]
pub struct Session {
    pub cancellation: Cancellation,
    builds: Option<Arc<Builds>>,
}

#[derive(Debug)]
struct Builds {
    /// The cancellation of the whole command, and its reason if a program changes.
    cancellation: Cancellation,
    reason: CancelReason,
    /// The files that count as a part of every program, besides its code.
    data_files: Vec<PathBuf>,
    /// The program of each command line, as it was when the session first saw it.
    programs: Mutex<BTreeMap<(PathBuf, Vec<String>), Program>>,
}

/// One build of a program.
#[derive(Clone, Debug)]
pub struct Program {
    pub build: Build,
    /// The [stamp](stamp_of_command) by which stored runs name the build.
    pub stamp: String,
}

impl Session {
    /// Returns a session that tests the builds that it starts with, for as long as it can.
    pub fn new() -> Session {
        Session::with_builds(CancelReason::ProgramChanged, Vec::new())
    }

    /// Returns a session that a new build cancels. So does a change of one of `data_files`.
    pub fn until_new_build(data_files: Vec<PathBuf>) -> Session {
        Session::with_builds(CancelReason::NewBuild, data_files)
    }

    fn with_builds(reason: CancelReason, data_files: Vec<PathBuf>) -> Session {
        let cancellation = Cancellation::default();
        let builds = Builds {
            cancellation: cancellation.clone(),
            reason,
            data_files,
            programs: Mutex::default(),
        };
        Session {
            cancellation,
            builds: Some(Arc::new(builds)),
        }
    }

    /// Returns the session of some of the command's runs, which can be canceled without the others.
    pub fn part(&self) -> Session {
        Session {
            cancellation: self.cancellation.child(),
            builds: self.builds.clone(),
        }
    }

    /// Runs `command` in this session. Meanwhile, another thread looks for changes of the programs.
    pub fn run<T>(&self, workbench: &Workbench, command: impl FnOnce(&Workbench) -> T) -> T {
        let workbench = Workbench {
            session: self.clone(),
            ..workbench.clone()
        };
        thread::scope(|threads| {
            // The thread ends when this closure drops the sender.
            let (_sender, end) = mpsc::channel();
            if let Some(builds) = &self.builds {
                threads.spawn(move || builds.poll_until(&end));
            }
            command(&workbench)
        })
    }

    /// Returns the build of a program that this session tests. The first call for a command line decides which that is.
    ///
    /// # Errors
    ///
    /// Returns an error if there is no build yet, and the program cannot be run.
    pub fn program(&self, path: PathBuf, arguments: Vec<String>) -> Result<Program> {
        let key = (path, arguments);
        let mut programs = self.builds.as_deref().map(Builds::programs);
        if let Some(program) = programs.as_ref().and_then(|programs| programs.get(&key)) {
            return Ok(program.clone());
        }
        let command = Command::new(&key.0, key.1.clone())?;
        let stamp = stamp_of_command(&command.program, &command.arguments);
        let Some((builds, programs)) = self.builds.as_deref().zip(programs.as_mut()) else {
            let build = command.into();
            return Ok(Program { build, stamp });
        };
        let mut files = code_files(&command.program, &command.arguments);
        files.extend_from_slice(&builds.data_files);
        let build = Build::pin(command, files, builds.cancellation.clone(), builds.reason);
        Ok(programs
            .entry(key)
            .or_insert(Program { build, stamp })
            .clone())
    }
}

impl Builds {
    fn programs(&self) -> MutexGuard<'_, BTreeMap<(PathBuf, Vec<String>), Program>> {
        self.programs.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Lets each build look for changes until `end` is closed, and prints what follows from them.
    fn poll_until(&self, end: &mpsc::Receiver<()>) {
        let (mut notices, mut is_running) = (Vec::new(), true);
        while is_running {
            is_running = end.recv_timeout(POLL_INTERVAL) == Err(RecvTimeoutError::Timeout);
            for Program { build, .. } in self.programs().values() {
                if is_running {
                    let _ = build.locate();
                }
                if let Some(notice) = self.notice(build).filter(|it| !notices.contains(it)) {
                    print_above(&notice);
                    notices.push(notice);
                }
            }
        }
    }

    /// Returns what the user must know about a build that has changed.
    fn notice(&self, build: &Build) -> Option<String> {
        let file = build.changed_file()?;
        let directory = std::env::current_dir().unwrap_or_default();
        let file = file.strip_prefix(directory).unwrap_or(file).display();
        match self.cancellation.reason() {
            None => Some(format!(
                "note: the program has changed ({file}). The results will be those of the earlier build."
            )),
            Some(CancelReason::ProgramChanged) => Some(format!(
                "The program has changed ({file}), so Eddy stops. The results are those of the earlier build."
            )),
            Some(_) => None,
        }
    }
}
