//! Starts a process under `ptrace`.

use std::io;
use std::os::unix::process::CommandExt;
use std::process::{Child, Command};
use std::sync::{LazyLock, PoisonError, RwLock};

use rustix::process::{Resource, Rlimit, getpid, getppid, getrlimit, setrlimit};

use super::check_errno;
use crate::Error;
use crate::platform::denied_error;

/// The child process can report a failure only as a single error number. To identify which setup step failed, the child
/// reports `step * STEP_FACTOR + errno`.
const STEP_FACTOR: i32 = 10_000;
const PERSONALITY_STEP: i32 = 1;
const PTRACE_STEP: i32 = 2;

/// Locked for writing from `fork` until `execve`. During that time, the child holds copies of this process's file
/// descriptors.
static FORK_LOCK: RwLock<()> = RwLock::new(());

/// The supervisor's original limit on open files. Each traced process starts with this limit.
///
/// Initializing this value also raises the supervisor's own limit, because simulating large clusters on many cores
/// needs more than the usual 1,024 open files.
static FILE_LIMIT: LazyLock<Rlimit> = LazyLock::new(|| {
    let original = getrlimit(Resource::Nofile);
    let current = original.maximum;
    let _ = setrlimit(
        Resource::Nofile,
        Rlimit {
            current,
            ..original
        },
    );
    original
});

/// Starts `command` in a new session. The process stops with `SIGTRAP` after its `execve`.
pub(crate) fn spawn_traced(mut command: Command) -> Result<Child, Error> {
    let parent = getpid();
    let file_limit = *FILE_LIMIT;
    let tag_with_step = |step: i32| {
        move |error: io::Error| {
            io::Error::from_raw_os_error(step * STEP_FACTOR + error.raw_os_error().unwrap_or(0))
        }
    };
    let prepare_child = move || {
        rustix::process::setsid()?;
        // Have the kernel kill the child if the supervisor dies. `PTRACE_O_EXITKILL` does the same, but is set only
        // later.
        rustix::process::set_parent_process_death_signal(Some(rustix::process::Signal::KILL))?;
        if getppid() != Some(parent) {
            return Err(io::Error::from_raw_os_error(libc::ESRCH));
        }
        setrlimit(Resource::Nofile, file_limit)?;
        // SAFETY: `personality` takes no pointer.
        check_errno(unsafe { libc::personality(libc::ADDR_NO_RANDOMIZE as _) })
            .map_err(tag_with_step(PERSONALITY_STEP))?;
        // SAFETY: `PTRACE_TRACEME` ignores the other arguments.
        check_errno(unsafe { libc::ptrace(libc::PTRACE_TRACEME, 0, 0usize, 0usize) })
            .map_err(tag_with_step(PTRACE_STEP))?;
        Ok(())
    };
    // SAFETY: `prepare_child` only makes system calls. It does not allocate or lock.
    unsafe { command.pre_exec(prepare_child) };

    let _fork_guard = FORK_LOCK.write().unwrap_or_else(PoisonError::into_inner);
    command.spawn().map_err(|error| {
        let code = error.raw_os_error().unwrap_or(0);
        let source = io::Error::from_raw_os_error(code % STEP_FACTOR);
        match code / STEP_FACTOR {
            PERSONALITY_STEP => denied_error("personality(ADDR_NO_RANDOMIZE)")(source),
            PTRACE_STEP => denied_error("ptrace")(source),
            _ => Error::Spawn(error),
        }
    })
}

/// Waits until no child process is between `fork` and `execve`. If a descriptor was closed before this call, no child
/// holds a copy of it afterward.
pub(crate) fn await_forks() {
    drop(FORK_LOCK.read());
}
