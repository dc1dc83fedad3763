//! Translates the timestamps of real files, so that no file is newer than a guest's wall clock.
//!
//! A file that is older than the *window*, which is the last hour before the clock starts, keeps its timestamp. All
//! later times are *compressed* into the window, in their true order. The README gives the reasons for this design.

use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::fs;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use super::WALL_CLOCK_ORIGIN;
use super::kernel::tracee::Tracee;
use super::mounts::Inode;

/// The length of the window. In a longer one, new files would look old, and tools would refresh or delete them. A
/// shorter one would round more timestamps to the same value, and leave less room for a clock that is skewed backward.
const WINDOW: Duration = Duration::from_hours(1);

/// With the real date, the window has this length and begins this far in the future. The files that a build writes
/// meanwhile keep their timestamps too.
const REAL_DATE_WINDOW: Duration = Duration::from_mins(1);

/// The times in this period after the start of the window fill its first half. With ten years, times that are 1 ms
/// apart stay distinct until about 2050.
const HALF_WINDOW_PERIOD: Duration = Duration::from_secs(10 * 365 * 86_400);

/// A guest that copies a timestamp may round it by this much, as Java does.
const COPY_TOLERANCE: Duration = Duration::from_millis(1);

/// A guest may read its clock, and set a timestamp to that time later. Meanwhile, the clock may have been skewed
/// backward by this much.
const CLOCK_TOLERANCE: Duration = Duration::from_mins(1);

/// These programs see real timestamps. They store timestamps in the user's files and rebuild if one differs, but do not
/// mind a file that is newer than the clock.
const TIMESTAMP_RECORDERS: [&str; 4] = ["cargo", "git", "ninja", "uv"];

/// The date on which the guests' clocks start, and the guests' view of real timestamps. All times are durations since
/// the Unix epoch.
pub(crate) struct Calendar {
    /// The wall-clock time at virtual time zero, and the end of the window.
    pub origin: Duration,
    window_start: Duration,
    /// The real time of each compressed time that a guest has seen.
    real_times: BTreeMap<Duration, Duration>,
}

impl Calendar {
    pub(crate) fn simulated() -> Calendar {
        Calendar::new(WALL_CLOCK_ORIGIN, WINDOW)
    }

    #[expect(
        clippy::disallowed_methods,
        reason = "guests with the real date are not replayed"
    )]
    pub(crate) fn real() -> Calendar {
        let now = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH);
        let origin = now.unwrap_or_default() + 2 * REAL_DATE_WINDOW;
        Calendar::new(origin, REAL_DATE_WINDOW)
    }

    fn new(origin: Duration, window: Duration) -> Calendar {
        Calendar {
            origin,
            window_start: origin - window,
            real_times: BTreeMap::new(),
        }
    }

    /// Returns whether guests see this real timestamp as a different one.
    pub(crate) fn is_compressed(&self, real_time: Duration) -> bool {
        // A time before 1970 is negative, and has wrapped around.
        real_time > self.window_start && i64::try_from(real_time.as_secs()).is_ok()
    }

    /// Returns the timestamp that guests see in place of a real one.
    pub(crate) fn guest_time(&mut self, real_time: Duration) -> Duration {
        if !self.is_compressed(real_time) {
            return real_time;
        }
        let window = (self.origin - self.window_start).as_nanos();
        let half = HALF_WINDOW_PERIOD.as_nanos();
        let age = window * half / (half + (real_time - self.window_start).as_nanos());
        let guest_time = self.origin - Duration::from_nanos(age as u64);
        self.real_times.insert(guest_time, real_time);
        guest_time
    }

    /// Returns the timestamp that a real file gets if a guest sets it to `guest_time` while its wall clock shows `now`.
    /// `None` stands for the current real time.
    pub(crate) fn real_time(&self, guest_time: Duration, now: Duration) -> Option<Duration> {
        if !(self.window_start..now + CLOCK_TOLERANCE).contains(&guest_time) {
            return Some(guest_time);
        }
        // The guest has either copied the time from another file, or computed it from its clock.
        self.real_times
            .range(guest_time - COPY_TOLERANCE..guest_time + COPY_TOLERANCE)
            .min_by_key(|(seen_time, _)| seen_time.abs_diff(guest_time))
            .map(|(_, real_time)| *real_time)
    }
}

/// Returns whether a thread must see the real timestamps of `file`, which it has named by `path`.
pub(crate) fn needs_real_times(Tracee(real_id): Tracee, path: Option<&Path>, file: Inode) -> bool {
    let process = PathBuf::from(format!("/proc/{real_id}"));
    let executable = process.join("exe").read_link().unwrap_or_default();
    let name = executable.file_name().unwrap_or_default().to_string_lossy();
    if name.starts_with("python") || name.starts_with("pypy") {
        // Cached bytecode is valid only if it has the timestamp of its module. The main script is not cached.
        let is_source = path.and_then(Path::extension) == Some("py".as_ref());
        return is_source && !is_argument(&process, file);
    }
    TIMESTAMP_RECORDERS.contains(&&*name)
}

/// Returns whether the command line of a process names `file`. `process` is its directory in `/proc`.
fn is_argument(process: &Path, file: Inode) -> bool {
    let command_line = fs::read(process.join("cmdline")).unwrap_or_default();
    command_line
        .split(|byte| *byte == 0)
        .map(|argument| process.join("cwd").join(OsStr::from_bytes(argument)))
        .any(|path| {
            path.metadata()
                .is_ok_and(|metadata| Inode::from(&metadata) == file)
        })
}
