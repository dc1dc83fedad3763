//! Holds the state of a command that tests programs: which build of each program it tests, and why
//! it stops early.
//!
//! A command gets its [`Session`] from the [`Workbench`](crate::Workbench), and passes it on in each
//! [`TestSpec`](crate::spec::TestSpec). The [`Monitor`] beside it tells other threads how far one run has come.
//!
//! A build covers only the files that the command names, so guesses about other files never cancel anything.
//!
//! | reason to stop | given by | stops | what has finished is |
//! |---|---|---|---|
//! | enough failures | the series of a test's runs | its other runs | reported |
//! | the program has changed | the build, if it has no copy or the copy fails | the command | reported |
//! | a new build | the build, under `--watch` | the command | dropped |
//! | Ctrl-C or SIGTERM | the signal handler | the command | reported |
//!
//! `Execution` decides what remains of a canceled run, and `Job::outlasts` whether that counts. After a signal,
//! the scheduler abandons a run that is still being checked or explained.

mod environment;
mod files;
mod monitor;
mod own_output;
mod program;
mod shared_files;

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::thread;
use std::time::Duration;

use anyhow::Result;
use eddy_harness::cluster::host::{Build, CancelReason, Cancellation, Command, Snapshot};
use eddy_harness::tools::progress::print_above;

pub(crate) use environment::Stamp;
pub(crate) use files::{Files, is_code, is_source};
pub(crate) use monitor::{Monitor, Unfinished};
pub(crate) use program::Program;
use shared_files::SharedFiles;

/// How often the files of the programs are checked for changes.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// A shared handle to one command. The default session, which `eddy live` has, starts whatever build it finds.
#[derive(Clone, Debug, Default)]
pub(crate) struct Session {
    pub cancellation: Cancellation,
    builds: Option<Arc<Builds>>,
}

#[derive(Debug)]
struct Builds {
    /// The cancellation of the whole command, and its reason if a program changes.
    cancellation: Cancellation,
    reason: CancelReason,
    /// The files that every program follows, besides those that it seems to name.
    watched_files: BTreeSet<PathBuf>,
    /// The program of each command line, as it was when the session first saw it.
    programs: Mutex<Vec<Arc<Program>>>,
}

impl Session {
    /// Returns a session that tests the builds that it starts with, for as long as it can.
    pub(crate) fn new() -> Session {
        Session::with_builds(CancelReason::ProgramChanged, BTreeSet::new())
    }

    /// Returns a session that a new build cancels. Its programs also take snapshots of `watched_files`.
    pub(crate) fn until_new_build(watched_files: BTreeSet<PathBuf>) -> Session {
        Session::with_builds(CancelReason::NewBuild, watched_files)
    }

    fn with_builds(reason: CancelReason, watched_files: BTreeSet<PathBuf>) -> Session {
        let cancellation = Cancellation::default();
        let builds = Builds {
            cancellation: cancellation.clone(),
            reason,
            watched_files,
            programs: Mutex::default(),
        };
        Session {
            cancellation,
            builds: Some(Arc::new(builds)),
        }
    }

    /// Returns the session of some of the command's runs, which can be canceled without the others.
    pub(crate) fn part(&self) -> Session {
        Session {
            cancellation: self.cancellation.child(),
            builds: self.builds.clone(),
        }
    }

    /// Runs `command`, while another thread looks for changes of the programs.
    pub(crate) fn run<T>(&self, command: impl FnOnce() -> T) -> T {
        thread::scope(|threads| {
            // The thread ends when this closure drops the sender.
            let (_sender, end) = mpsc::channel();
            if let Some(builds) = &self.builds {
                threads.spawn(move || builds.poll_until(&end));
            }
            command()
        })
    }

    /// Returns the build of a program that this session tests. The first call for a command line decides which that is.
    ///
    /// # Errors
    ///
    /// Returns an error if there is no build yet, and the program cannot be run.
    pub(crate) fn program(&self, path: &Path, arguments: &[String]) -> Result<Arc<Program>> {
        let mut programs = self.builds.as_deref().map(Builds::programs);
        let absolute_path = std::path::absolute(path).unwrap_or_default();
        for program in programs.as_deref().into_iter().flatten() {
            let command = &program.build.command;
            if command.program == absolute_path && command.arguments == arguments {
                return Ok(program.clone());
            }
        }
        let program = Arc::new(self.load_program(Command::new(path, arguments.to_vec())?));
        if let Some(programs) = &mut programs {
            programs.push(program.clone());
        }
        Ok(program)
    }

    /// Finds the files of a command. Unless this is the default session, also pins its build.
    fn load_program(&self, command: Command) -> Program {
        let files = Files::of(&command.program, &command.arguments);
        let mut followed = BTreeSet::new();
        let mut build = match self.builds.as_deref() {
            Some(builds) => {
                followed.extend(files.guessed.iter().chain(&builds.watched_files).cloned());
                let cancellation = builds.cancellation.clone();
                Build::pin(command, &files.named, cancellation, builds.reason)
            }
            None => command.into(),
        };
        build.tool = files.tool;
        build.stamp = files.stamp.clone();
        Program {
            build,
            files,
            snapshots: followed.into_iter().map(Snapshot::take).collect(),
            written_at_start: OnceLock::new(),
            shared_files: SharedFiles::from_now(),
        }
    }

    /// Returns the program that the session saw first.
    pub(crate) fn first_program(&self) -> Option<Arc<Program>> {
        self.builds.as_ref()?.programs().first().cloned()
    }
}

impl Builds {
    fn programs(&self) -> MutexGuard<'_, Vec<Arc<Program>>> {
        self.programs.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Lets each build look for changes until `end` is closed, and prints each notice once.
    fn poll_until(&self, end: &mpsc::Receiver<()>) {
        let mut notices = BTreeSet::new();
        let mut is_running = true;
        while is_running {
            is_running = end.recv_timeout(POLL_INTERVAL) == Err(RecvTimeoutError::Timeout);
            let programs = self.programs().clone();
            for program in programs {
                if is_running {
                    let _ = program.build.locate();
                }
                let edits = program.edited_files().map(|file| {
                    format!(
                        "note: {} has changed. If the node uses that file, the results may mix two builds.",
                        short_path(file).display()
                    )
                });
                for notice in edits.chain(self.notice(&program.build)) {
                    if notices.insert(notice.clone()) {
                        print_above(notice);
                    }
                }
            }
        }
    }

    /// Returns what the user must know about a build that has changed.
    fn notice(&self, build: &Build) -> Option<String> {
        let file = short_path(build.changed_file()?).display();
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

/// Returns a path relative to the working directory, if it is inside.
pub(crate) fn short_path(path: &Path) -> &Path {
    let directory = std::env::current_dir().unwrap_or_default();
    path.strip_prefix(directory)
        .or(path.strip_prefix("."))
        .unwrap_or(path)
}
