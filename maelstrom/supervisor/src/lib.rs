//! Runs unmodified Linux programs deterministically in virtual time.
//!
//! A [`Supervisor`] starts a program as a [`Guest`]. The guest executes only during a call to [`Guest::run`], one
//! thread at a time, until all its threads are blocked. The caller controls the clock. A seed determines the thread
//! schedule, the process IDs, and the random bytes that the guest reads. Two runs therefore produce the same output if
//! they have the same seed and receive the same input at the same times.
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
//! The crate compiles for every target, but works only on x86-64 and aarch64 Linux. It is not a security sandbox. Its
//! README describes the design and the limitations.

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

use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus};
use std::time::Duration;

pub use error::{Error, Unavailable};

/// The maximum CPU time that a thread may use between two ptrace stops. A thread that uses more is assumed to be stuck
/// in a busy loop. Normal work uses far less, even if the guest is a script that runs a compiler. The limit applies to
/// CPU time rather than real time, so the load on the machine does not affect it.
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

/// Starts guests and traces them. All tracing happens on the thread that created the supervisor.
///
/// That thread is pinned to one core until the supervisor and all its guests are dropped. If the pinned thread spawns
/// other threads, they are pinned to the same core. Supervisors on different threads use different cores as long as
/// enough cores are available.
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

    /// Returns a supervisor that lets a guest thread compute for up to `cpu_time` between two ptrace stops. The default
    /// is 4 s. The supervisor's other limits on CPU time are proportional to `cpu_time`. A guest that exceeds a limit
    /// fails with [`Error::Spin`] or [`Error::Busy`].
    ///
    /// # Errors
    ///
    /// Returns the same errors as [`new`](Supervisor::new).
    pub fn with_max_computation(cpu_time: Duration) -> Result<Supervisor, Error> {
        platform::Supervisor::new(cpu_time).map(Supervisor)
    }

    /// Makes `directory` visible to this supervisor's guests at `guest_path`. That path must have a single component
    /// (for example, `/data`), and does not have to exist on the host.
    ///
    /// A guest's view of the directory does not depend on the directory's real location or on real time. Files have
    /// virtual timestamps, and are listed in the same order on every file system.
    ///
    /// # Errors
    ///
    /// Returns [`Error::System`] if the directory cannot be read.
    pub fn mount(&self, directory: &Path, guest_path: &Path) -> Result<(), Error> {
        self.0.mount(directory, guest_path)
    }

    /// Redirects the guests' temporary files from `/tmp` to `directory`. The caller should also pass `directory` to
    /// [`mount`](Supervisor::mount).
    ///
    /// The random names of temporary files are derived from the seed, so a replay uses the same names as the original
    /// run. Without redirection, the replay would collide with the files that the original run left in `/tmp`.
    ///
    /// This method is needed for programs that ignore `TMPDIR`, such as the JVM. It redirects only the files and
    /// directories that a guest creates with the same flags as `mkstemp` or `mkdtemp`.
    pub fn divert_temporary_files(&self, directory: &Path) {
        self.0.divert_temporary_files(directory);
    }

    /// Enables or disables thread preemption for guests that start from now on. It is disabled by default.
    ///
    /// Preemption starts once the guest has written to standard output. From then on, the supervisor pauses threads and
    /// goroutines at some lock and write operations. The seed determines which operations cause a pause. A pause lasts
    /// up to 20 ms of virtual time. Meanwhile, other threads handle new input, which exposes races. The README
    /// describes the preemption points and the limitations.
    pub fn set_preemption(&self, enabled: bool) {
        self.0.set_preemption(enabled);
    }

    /// Starts the wall clock of later guests at about the real time, so that they see the real timestamps of files. Their
    /// runs are not reproducible.
    pub fn use_real_date(&self) {
        self.0.use_real_date();
    }

    /// Ends every computation of a guest as if it had reached the limit on CPU time, once `should_stop` returns `true`.
    /// Another thread calls that function every few milliseconds.
    pub fn stop_when(&self, should_stop: impl Fn() -> bool + Send + 'static) {
        self.0.stop_when(Box::new(should_stop));
    }

    /// Lets the calling thread use all cores again. The guests still work, but run more slowly.
    pub fn unpin(&self) {
        self.0.unpin();
    }

    /// Starts a program at the virtual time `now`, and leaves it stopped before its first instruction.
    ///
    /// The standard streams of `command` are replaced by pipes. To reproduce a run, use the same seed, the same
    /// arguments and the same environment.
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
    /// Appends `bytes` to the guest's standard input. The bytes are buffered until the guest reads them.
    pub fn write_stdin(&mut self, bytes: &[u8]) {
        self.0.write_stdin(bytes);
    }

    /// Returns the number of input bytes that are still buffered in the supervisor. Unread bytes that are already in
    /// the guest's pipe are not counted.
    pub fn unread_stdin(&self) -> usize {
        self.0.unread_stdin()
    }

    /// Returns whether the guest has read all its input, including the bytes in its pipe.
    pub fn has_read_stdin(&self) -> bool {
        self.0.has_read_stdin()
    }

    /// Returns the virtual time at which the guest next needs to run. That time may be in the past. Returns `None` if
    /// the guest has exited, or if only new input can wake it.
    pub fn next_wake(&self) -> Option<Duration> {
        self.0.next_wake()
    }

    /// Advances the guest's clocks to `now`, and runs its threads until all of them are blocked.
    ///
    /// If the guest writes too much output or never becomes idle, this method suspends the guest and returns early. The
    /// guest's [`next_wake`](Guest::next_wake) is then later than `now`.
    ///
    /// # Errors
    ///
    /// Returns an error if the guest cannot be simulated. The guest then has no next wake time, but its output remains
    /// available.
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

    /// Returns the exit status of the guest's initial process, or `None` if that process is still running. When the
    /// initial process exits, all other processes of the guest are killed.
    pub fn exit_status(&self) -> Option<ExitStatus> {
        self.0.exit_status()
    }

    /// Skews the guest's wall clock by `offset_ms` milliseconds. The clock then reads a fixed origin plus the
    /// virtual time plus the offset. The monotonic clock does not change.
    pub fn set_clock_offset(&mut self, offset_ms: i64) {
        self.0.set_clock_offset(offset_ms);
    }

    /// Returns the names of the system calls that the supervisor refused with `ENOSYS` because it does not simulate
    /// them. Most language runtimes have fallbacks for these calls, but a refused call may explain why a guest exited.
    pub fn refused_calls(&self) -> Vec<&'static str> {
        self.0.refused_calls()
    }

    /// Returns whether the guest has created a file or a directory outside the mounted directories.
    /// A later run may find what the guest created, and behave differently.
    pub fn has_created_real_files(&self) -> bool {
        self.0.has_created_real_files()
    }

    /// Watches the guest's changes to the files below `guest_path`, which must be in a mounted directory.
    pub fn watch_directory(&mut self, guest_path: PathBuf) {
        self.0.watch_directory(guest_path);
    }

    /// Returns whether the guest has tried to change a file in the [watched](Guest::watch_directory) directory.
    pub fn has_changed_directory(&self) -> bool {
        self.0.has_changed_directory()
    }

    /// Halts all threads just before a change to the watched directory. The guest may first create, truncate, rename or
    /// remove files `rearrangements` times, and then make `changes` more changes, writes included.
    pub fn halt_after(&mut self, rearrangements: u32, changes: u32) {
        self.0.halt_after(rearrangements, changes);
    }

    /// Undoes [`halt_after`](Guest::halt_after). A guest that has halted continues.
    pub fn cancel_halt(&mut self) {
        self.0.cancel_halt();
    }

    /// If the guest has halted, returns what it was about to do, such as `write to "log"`.
    pub fn halted_before(&self) -> Option<&str> {
        self.0.halted_before()
    }

    /// Returns the real IDs of the guest's live processes, oldest first.
    pub fn process_ids(&self) -> Vec<i32> {
        self.0.process_ids()
    }

    /// Sends a signal to one of the guest's [processes](Guest::process_ids), and gives the guest a new budget of CPU
    /// time. This also wakes a guest that failed with [`Error::Spin`] or [`Error::Busy`]. From then on, the guest's
    /// run is not reproducible.
    pub fn signal(&mut self, process_id: i32, signal: i32) {
        self.0.signal(process_id, signal);
    }

    /// Stops tracing one of the guest's [processes](Guest::process_ids), so that a debugger can attach to it. The process
    /// stays stopped until the guest is dropped, which kills it. The guest must not run again.
    pub fn release(&mut self, process_id: i32) {
        self.0.release(process_id);
    }

    /// Returns the number of ptrace stops so far. These stops account for most of a guest's running time.
    pub fn stops(&self) -> u64 {
        self.0.stops()
    }
}
