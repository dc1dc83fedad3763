//! Starts a traced process.

use std::io;
use std::os::unix::process::CommandExt;
use std::process::{Child, Command};
use std::sync::{LazyLock, PoisonError, RwLock};

use rustix::process::{Resource, Rlimit, getpid, getppid, getrlimit, setrlimit};

use super::check;
use crate::Error;
use crate::platform::denied;

/// The child can report only an `errno`. It adds a multiple of this number to encode which step failed.
const STEP: i32 = 10_000;

/// Locked for writing while a new process holds copies of this process's descriptors.
static FORKING: RwLock<()> = RwLock::new(());

/// The limit on open files that this process started with, which guests inherit. The supervisor's
/// own limit is raised, because large clusters on many cores need more than the usual 1,024.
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
pub fn spawn_traced(mut command: Command) -> Result<Child, Error> {
    let (parent, file_limit) = (getpid(), *FILE_LIMIT);
    let in_step = |step: i32| {
        move |error: io::Error| {
            io::Error::from_raw_os_error(step * STEP + error.raw_os_error().unwrap_or(0))
        }
    };
    let prepare = move || {
        rustix::process::setsid()?;
        // Kill the child if the supervisor dies before it has set PTRACE_O_EXITKILL.
        rustix::process::set_parent_process_death_signal(Some(rustix::process::Signal::KILL))?;
        if getppid() != Some(parent) {
            return Err(io::Error::from_raw_os_error(libc::ESRCH));
        }
        setrlimit(Resource::Nofile, file_limit)?;
        // SAFETY: the call takes no pointer.
        check(unsafe { libc::personality(libc::ADDR_NO_RANDOMIZE as _) }).map_err(in_step(1))?;
        // SAFETY: this request ignores its other arguments.
        check(unsafe { libc::ptrace(libc::PTRACE_TRACEME, 0, 0usize, 0usize) })
            .map_err(in_step(2))?;
        Ok(())
    };
    // SAFETY: `prepare` only makes system calls. It does not allocate or lock.
    unsafe { command.pre_exec(prepare) };

    let _forking = FORKING.write().unwrap_or_else(PoisonError::into_inner);
    command.spawn().map_err(|error| {
        let code = error.raw_os_error().unwrap_or(0);
        let source = io::Error::from_raw_os_error(code % STEP);
        match code / STEP {
            1 => denied("personality(ADDR_NO_RANDOMIZE)")(source),
            2 => denied("ptrace")(source),
            _ => Error::Spawn(error),
        }
    })
}

/// Waits until no supervisor is between `fork` and `execve`. A descriptor that was closed before
/// this call then has no copy left.
pub fn await_forks() {
    drop(FORKING.read());
}
