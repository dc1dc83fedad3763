//! The machine that a guest sees: one idle core, fixed memory, and randomness from the seed.

use std::fs::File;
use std::io::{self, Write};

use rand::Rng;
use rustix::fs::MemfdFlags;
use syscalls::Sysno;

use super::time::timeval;
use crate::platform::arch::SHARED_ADDRESS;
use crate::platform::clock::SCRATCH;
use crate::platform::exec::path_for_guest;
use crate::platform::guest::Guest;
use crate::platform::kernel::tracee::Tracee;
use crate::platform::thread::{Abort, Handled, Id, Outcome};

/// The total and the free memory in bytes. Garbage collectors size their heaps by them.
const MEMORY: u64 = 8 << 30;
const FREE_MEMORY: u64 = 6 << 30;

/// The most random bytes that one call returns, as in Linux.
const MAX_RANDOM: usize = (32 << 20) - 1;

/// Guests cannot open paths with these prefixes. Control groups show the current memory use. The
/// JVM lists and locks the files of other JVMs in `hsperfdata`.
const HIDDEN: [&str; 2] = ["/sys/fs/cgroup/", "/tmp/hsperfdata_"];

/// No special path is longer than this, in bytes.
const MAX_SPECIAL_PATH: usize = 256;

impl Guest {
    pub(super) fn get_random(&mut self, id: Id) -> Handled {
        let (tracee, [address, length, ..]) = self.call_of(id);
        let count = self.fill_randomly(tracee, address, length as usize)?;
        Ok(Outcome::returning(count))
    }

    /// Returns the number of bytes written.
    pub(super) fn fill_randomly(
        &mut self,
        tracee: Tracee,
        address: u64,
        length: usize,
    ) -> io::Result<i64> {
        let mut bytes = vec![0; length.min(MAX_RANDOM)];
        self.entropy.fill_bytes(&mut bytes);
        tracee.write(address, &bytes)?;
        Ok(bytes.len() as i64)
    }

    pub(super) fn describe_machine(&mut self, id: Id, call: Sysno) -> Handled {
        let (tracee, [first, second, third, ..]) = self.call_of(id);
        let now = self.clock.now();
        let mut result = 0;
        match call {
            Sysno::sched_getaffinity if second < 8 => return Err(Abort::Errno(libc::EINVAL)),
            Sysno::sched_getaffinity => {
                tracee.write_words(third, [1])?;
                result = 8;
            }
            Sysno::sched_getparam => tracee.write_i32(second, 0)?,
            // The kernel returns 20 minus the nice value.
            Sysno::getpriority => result = 20,
            Sysno::getcpu => {
                for address in [first, second].into_iter().filter(|address| *address != 0) {
                    tracee.write_i32(address, 0)?;
                }
            }
            Sysno::sysinfo => {
                let uptime = self.clock.read(libc::CLOCK_MONOTONIC).as_secs();
                let (processes, unit) = (1, 1);
                #[rustfmt::skip]
                tracee.write_words(first, [
                    uptime, 0, 0, 0, MEMORY, FREE_MEMORY, 0, 0, 0, 0, processes, 0, 0, unit,
                ])?;
            }
            Sysno::getrusage => {
                let mut usage = [0; size_of::<libc::rusage>() / 8];
                usage[..2].copy_from_slice(&timeval(now));
                tracee.write_words(second, usage)?;
            }
            _ => {
                let ticks = now.as_millis() as u64 / 10;
                tracee.write_words(first, [ticks, 0, 0, 0])?;
                result = ticks as i64;
            }
        }
        Ok(Outcome::returning(result))
    }

    /// Handles `open` and `openat`, replacing files that would reveal the real machine.
    pub(super) fn open(&mut self, id: Id, call: Sysno) -> Handled {
        let (tracee, mut arguments) = self.call_of(id);
        let path_index = usize::from(call == Sysno::openat);
        let Some(path) = read_short_path(tracee, arguments[path_index]) else {
            return Ok(Outcome::PROCEED);
        };
        if HIDDEN.iter().any(|prefix| path.starts_with(prefix)) {
            return Err(Abort::Errno(libc::ENOENT));
        }
        let file = self.virtual_file(&path).map(file_with).transpose()?;
        let replacement = file.as_ref().map(path_for_guest);
        let Some(replacement) = replacement.or_else(|| self.with_real_ids(&path)) else {
            return self.open_real_file(id, call, &path, arguments[path_index + 1] as i32);
        };
        self.clock
            .memory
            .write(SCRATCH, (replacement + "\0").as_bytes())?;
        arguments[path_index] = SHARED_ADDRESS + SCRATCH as u64;
        if file.is_some() {
            arguments[path_index + 1] &= !(libc::O_NOFOLLOW as u64);
        }
        self.perform(id, call, &arguments).map(Outcome::returning)
    }

    fn virtual_file(&mut self, path: &str) -> Option<String> {
        Some(match path {
            "/sys/devices/system/cpu/online"
            | "/sys/devices/system/cpu/possible"
            | "/sys/devices/system/cpu/present" => "0\n".to_owned(),
            "/proc/loadavg" => "0.00 0.00 0.00 1/1 1\n".to_owned(),
            "/proc/stat" => {
                "cpu  0 0 0 0 0 0 0 0 0 0\ncpu0 0 0 0 0 0 0 0 0 0 0\nbtime 0\n".to_owned()
            }
            "/proc/uptime" => {
                let uptime = self.clock.read(libc::CLOCK_MONOTONIC).as_secs_f64();
                format!("{uptime:.2} 0.00\n")
            }
            "/proc/meminfo" => {
                let (total, free) = (MEMORY / 1024, FREE_MEMORY / 1024);
                format!(
                    "MemTotal: {total} kB\nMemFree: {free} kB\nMemAvailable: {free} kB\n\
                     Buffers: 0 kB\nCached: 0 kB\nSwapTotal: 0 kB\nSwapFree: 0 kB\n"
                )
            }
            "/proc/sys/kernel/random/uuid" => {
                let mut digits = |count: u32| self.entropy.next_u64() >> (64 - 4 * count);
                let [a, b, c, d, e] = [8, 4, 3, 3, 12].map(&mut digits);
                format!("{a:08x}-{b:04x}-4{c:03x}-8{d:03x}-{e:012x}\n")
            }
            _ => return None,
        })
    }

    /// Translates the virtual ids in a path below `/proc`. Returns `None` if there are none.
    fn with_real_ids(&self, path: &str) -> Option<String> {
        let components: Vec<String> = path
            .strip_prefix("/proc/")?
            .split('/')
            .map(|component| {
                let thread = component.parse().ok().and_then(|id| self.threads.get(&id));
                thread.map_or_else(
                    || component.to_owned(),
                    |thread| thread.tracee.0.to_string(),
                )
            })
            .collect();
        Some(format!("/proc/{}", components.join("/"))).filter(|real| real != path)
    }
}

fn file_with(text: String) -> io::Result<File> {
    let mut file = File::from(rustix::fs::memfd_create("virtual", MemfdFlags::CLOEXEC)?);
    file.write_all(text.as_bytes())?;
    Ok(file)
}

/// Reads a path, unless it is too long to be special.
fn read_short_path(tracee: Tracee, address: u64) -> Option<String> {
    let mut bytes = [0xff; MAX_SPECIAL_PATH];
    // A path at the end of a mapping is read in part, which is enough if it includes the terminator.
    let _ = tracee.read(address, &mut bytes);
    let path = std::ffi::CStr::from_bytes_until_nul(&bytes).ok()?;
    path.to_str().ok().map(str::to_owned)
}
