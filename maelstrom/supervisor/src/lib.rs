//! Runs unmodified Linux programs deterministically in virtual time.
//!
//! A [`Supervisor`] starts a program as a [`Guest`]. The guest runs only inside [`Guest::run`], one thread at a time,
//! until all its threads are blocked. The caller controls the clock. A seed determines the thread schedule, random
//! bytes and process IDs. Two runs therefore produce the same output if they have the same seed and receive the same
//! input at the same times.
//!
//! The supervisor uses ptrace to intercept the guest's system calls. A *stop* occurs whenever a guest thread traps to
//! the supervisor.
//!
//! ```no_run
//! use std::{process::Command, time::Duration};
//!
//! let mut command = Command::new("sh");
//! command.args(["-c", "sleep 3600; date"]);
//! let mut guest = eddy_supervisor::Supervisor::new()?.start(command, 7, Duration::ZERO)?;
//! while let Some(now) = guest.next_wake() {
//!     guest.run(now)?;
//! }
//! assert!(!guest.take_stdout().is_empty());
//! # Ok::<(), eddy_supervisor::Error>(())
//! ```
//!
//! The crate compiles for every target, but works only on Linux, on x86-64 and aarch64. It is not a
//! security sandbox. Its README describes the design and the limits.

mod error;
#[cfg_attr(
    all(
        target_os = "linux",
        any(target_arch = "x86_64", target_arch = "aarch64")
    ),
    path = "linux/mod.rs"
)]
#[cfg_attr(
    not(all(
        target_os = "linux",
        any(target_arch = "x86_64", target_arch = "aarch64")
    )),
    path = "unsupported.rs"
)]
mod platform;

use std::path::Path;
use std::process::{Command, ExitStatus};
use std::time::Duration;

pub use error::{Error, Unavailable};

/// The wall-clock time of every guest at virtual time zero (28 May 2026), as a duration since the Unix epoch.
///
/// The date is in the past, so a guest never overestimates the age of a real file. Otherwise tools that delete old
/// files, such as Go's build cache cleaner, could delete new ones. The date is also recent, because many ID generators
/// count from a recent custom epoch, and the clock has to be past that epoch.
pub const WALL_CLOCK_ORIGIN: Duration = Duration::from_secs(1_780_000_000);

/// The CPU time that a thread may use between two ptrace stops before it is considered to be spinning. Even a wrapper
/// script that compiles the program uses far less CPU time between two stops. The limit applies to CPU time rather than
/// real time, so that it is not affected by the load on the machine.
const DEFAULT_MAX_CPU_TIME: Duration = Duration::from_secs(4);

/// Checks that programs can be supervised on this machine.
///
/// # Errors
///
/// Returns [`Error::Unavailable`] if a required facility is missing or denied.
pub fn probe() -> Result<(), Error> {
    // Start the current executable as a guest. Dropping the guest kills it before its first instruction.
    let command = Command::new("/proc/self/exe");
    Supervisor::new()?
        .start(command, 0, Duration::ZERO)
        .map(drop)
}

/// Starts guests, which are traced by the thread that created the supervisor.
///
/// That thread is pinned to one core until the supervisor and all its guests are dropped. Any thread that it spawns in
/// the meantime is pinned to the same core. Supervisors on different threads use different cores as long as enough
/// cores are available.
pub struct Supervisor(platform::Supervisor);

impl Supervisor {
    /// Returns a supervisor for the calling thread.
    ///
    /// # Errors
    ///
    /// Returns [`Error::Unavailable`] on any platform other than Linux on x86-64 or aarch64.
    pub fn new() -> Result<Supervisor, Error> {
        Supervisor::with_max_computation(DEFAULT_MAX_CPU_TIME)
    }

    /// Returns a supervisor whose guests may use `cpu_time` between two ptrace stops, instead of the default of 4 s.
    /// All other CPU time limits, which cause [`Error::Spin`] and [`Error::Busy`], are scaled proportionally.
    ///
    /// # Errors
    ///
    /// Returns the same errors as [`new`](Supervisor::new).
    pub fn with_max_computation(cpu_time: Duration) -> Result<Supervisor, Error> {
        platform::Supervisor::new(cpu_time).map(Supervisor)
    }

    /// Makes `directory` available to this supervisor's guests at the path `name`, such as `/data`. `name` must have a
    /// single component, and does not have to exist on the host.
    ///
    /// A guest's view of the directory does not depend on the directory's real location or on real time. Files have
    /// virtual timestamps, and are listed in the same order on every file system.
    ///
    /// # Errors
    ///
    /// Returns [`Error::System`] if the directory cannot be read.
    pub fn mount(&self, directory: &Path, name: &Path) -> Result<(), Error> {
        self.0.mount(directory, name)
    }

    /// Redirects the temporary files that guests create in `/tmp` to `directory`, which should also be passed to
    /// [`mount`](Supervisor::mount). The file names are derived from the seed, so a replay would otherwise collide with
    /// the files of the previous run.
    ///
    /// This is for programs that ignore `TMPDIR`, as Java does. It applies to new files and directories
    /// that are created with the same flags that `mkstemp` or `mkdtemp` use. Other files in `/tmp` are
    /// not redirected.
    pub fn divert_temporary_files(&self, directory: &Path) {
        self.0.divert_temporary_files(directory);
    }

    /// Enables or disables thread preemption for guests that start from now on. It is disabled by default.
    ///
    /// Preemption starts once the guest has written to standard output. At locks and writes chosen by the seed, threads
    /// and goroutines are then paused for up to 20 ms of virtual time. Other threads handle new input in the meantime,
    /// which exposes races. The README describes the preemption points and the limits.
    pub fn set_preemption(&self, enabled: bool) {
        self.0.set_preemption(enabled);
    }

    /// Starts a program at the virtual time `now`, and leaves it stopped before its first instruction.
    ///
    /// The standard streams of `command` are replaced by pipes. Like the seed, the command's arguments and environment
    /// are inputs that affect the run.
    ///
    /// # Errors
    ///
    /// Returns [`Error::Spawn`] if the program cannot be executed, and [`Error::Unavailable`] if the kernel denies
    /// tracing.
    pub fn start(&self, command: Command, seed: u64, now: Duration) -> Result<Guest, Error> {
        self.0.start(command, seed, now).map(Guest)
    }
}

/// A supervised program, including all its threads and child processes. Dropping the guest kills all of them.
///
/// To pause a guest, stop calling [`run`](Guest::run).
pub struct Guest(platform::Guest);

impl Guest {
    /// Appends to the guest's standard input. The bytes are buffered until the guest reads them.
    pub fn write_stdin(&mut self, bytes: &[u8]) {
        self.0.write_stdin(bytes);
    }

    /// Returns the number of input bytes that are still buffered in the supervisor. Unread bytes that are already in
    /// the guest's pipe are not counted.
    pub fn unread_stdin(&self) -> usize {
        self.0.unread_stdin()
    }

    /// Returns whether the guest has read all its input.
    pub fn has_read_stdin(&self) -> bool {
        self.0.has_read_stdin()
    }

    /// Returns the virtual time at which the guest has to run next, which may be in the past.
    /// Returns `None` if the guest waits only for input, or has ended.
    pub fn next_wake(&self) -> Option<Duration> {
        self.0.next_wake()
    }

    /// Advances the guest's clocks to `now`, and runs its threads until all of them are blocked.
    ///
    /// A guest that floods its output or never becomes idle is suspended instead. Its [`next_wake`](Guest::next_wake)
    /// is then later than `now`.
    ///
    /// # Errors
    ///
    /// Returns an error if the guest cannot be simulated. The guest is then killed, but its output remains available.
    pub fn run(&mut self, now: Duration) -> Result<(), Error> {
        self.0.run(now)
    }

    /// Returns the bytes that the guest has written to standard output since the last call.
    pub fn take_stdout(&mut self) -> Vec<u8> {
        self.0.take_stdout()
    }

    /// Returns the bytes that the guest has written to standard error since the last call.
    pub fn take_stderr(&mut self) -> Vec<u8> {
        self.0.take_stderr()
    }

    /// Returns the exit status of the guest's first process, if it has exited. All other processes of the guest are
    /// killed when the first one exits.
    pub fn exit_status(&self) -> Option<ExitStatus> {
        self.0.exit_status()
    }

    /// Sets the guest's wall clock to [`WALL_CLOCK_ORIGIN`] plus the virtual time plus `offset_ms`
    /// milliseconds. The monotonic clock does not change.
    pub fn set_clock_offset(&mut self, offset_ms: i64) {
        self.0.set_clock_offset(offset_ms);
    }

    /// Returns the names of the system calls that failed with `ENOSYS` because they are not simulated.
    /// Most runtimes have fallbacks for these calls, but a refused call may explain why a guest exited.
    pub fn refused_calls(&self) -> Vec<&'static str> {
        self.0.refused_calls()
    }

    /// Returns whether the guest has created a file or a directory outside the mounted directories.
    /// A later run may find that file, and behave differently.
    pub fn has_created_real_files(&self) -> bool {
        self.0.has_created_real_files()
    }

    /// Returns the number of ptrace stops so far. These stops account for most of a guest's running time.
    pub fn stops(&self) -> u64 {
        self.0.stops()
    }
}
