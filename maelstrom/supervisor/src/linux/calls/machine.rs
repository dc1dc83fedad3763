//! Simulates the machine that a guest sees. The machine has a few idle cores and a fixed amount of memory, and its
//! random bytes are derived from the run's seed.
//!
//! A *guest* is a program that runs under this supervisor. The supervisor intercepts the guest's system calls with
//! ptrace. In each handler, `id` identifies the guest thread that made the call.

use std::io;

use rand::Rng;
use syscalls::Sysno;

use super::time::timeval;
use crate::platform::guest::Guest;
use crate::platform::kernel::tracee::Tracee;
use crate::platform::thread::{Abort, HandlerResult, Id, Transition};

/// The number of cores that a guest sees, even though only one of its threads runs at a time.
///
/// Language runtimes start one worker thread per core. With fewer cores, one or two blocking tasks could occupy a whole
/// thread pool. With more cores, the supervisor would have to intercept the system calls of more worker threads.
const CORES: u64 = 4;

/// The total and the free memory in bytes. Garbage collectors use these values to size their heaps.
const TOTAL_MEMORY_BYTES: u64 = 8 << 30;
const FREE_MEMORY_BYTES: u64 = 6 << 30;

/// The maximum number of random bytes that one call returns, as in Linux.
const MAX_RANDOM_BYTES: usize = (32 << 20) - 1;

/// Guests cannot open paths with these prefixes. The cgroup files would reveal the real memory usage. The `hsperfdata`
/// directory is shared by all of a user's JVMs, so one JVM would list and lock the files of other JVMs.
const HIDDEN_PATH_PREFIXES: [&str; 2] = ["/sys/fs/cgroup/", "/tmp/hsperfdata_"];

impl Guest {
    pub(super) fn get_random(&mut self, id: Id) -> HandlerResult {
        let (tracee, [address, length, ..]) = self.tracee_and_arguments(id);
        let count = self.fill_with_random_bytes(tracee, address, length as usize)?;
        Ok(Transition::returning(count))
    }

    /// Fills guest memory with seeded random bytes, and returns the number of bytes written.
    pub(super) fn fill_with_random_bytes(
        &mut self,
        tracee: Tracee,
        address: u64,
        length: usize,
    ) -> io::Result<i64> {
        let mut bytes = vec![0; length.min(MAX_RANDOM_BYTES)];
        self.entropy_rng.fill_bytes(&mut bytes);
        tracee.write(address, &bytes)?;
        Ok(bytes.len() as i64)
    }

    /// Answers a system call that asks about the machine or about the guest's resource usage.
    pub(super) fn handle_machine_query(&mut self, id: Id, call: Sysno) -> HandlerResult {
        let (tracee, [first, second, third, ..]) = self.tracee_and_arguments(id);
        let now = self.clock.now();
        let mut result = 0;
        match call {
            // The CPU mask takes 8 bytes. The call fails if the buffer size (the second argument) is smaller.
            // Otherwise, it returns the mask's size.
            Sysno::sched_getaffinity if second < 8 => return Err(Abort::Errno(libc::EINVAL)),
            Sysno::sched_getaffinity => {
                tracee.write_words(third, [(1 << CORES) - 1])?;
                result = 8;
            }
            Sysno::sched_getparam => tracee.write_i32(second, 0)?,
            // The kernel returns 20 minus the nice value, and a guest's nice value is 0.
            Sysno::getpriority => result = 20,
            Sysno::getcpu => {
                for address in [first, second].into_iter().filter(|address| *address != 0) {
                    tracee.write_i32(address, 0)?;
                }
            }
            Sysno::sysinfo => {
                let uptime = self.clock.read(libc::CLOCK_MONOTONIC).as_secs();
                let process_count = 1;
                let memory_unit_bytes = 1;
                #[rustfmt::skip]
                tracee.write_words(first, [
                    uptime, 0, 0, 0, TOTAL_MEMORY_BYTES, FREE_MEMORY_BYTES, 0, 0, 0, 0,
                    process_count, 0, 0, memory_unit_bytes,
                ])?;
            }
            Sysno::getrusage => {
                let mut usage = [0; size_of::<libc::rusage>() / 8];
                usage[..2].copy_from_slice(&timeval(now));
                tracee.write_words(second, usage)?;
            }
            // The remaining call is `times`, which counts in ticks of 10 ms.
            _ => {
                let ticks = now.as_millis() as u64 / 10;
                tracee.write_words(first, [ticks, 0, 0, 0])?;
                result = ticks as i64;
            }
        }
        Ok(Transition::returning(result))
    }

    /// Handles the `personality` system call. Whatever flags the guest requests, address space randomization stays
    /// disabled.
    pub(super) fn set_personality(&mut self, id: Id) -> HandlerResult {
        let (_, [requested, ..]) = self.tracee_and_arguments(id);
        let persona = requested | libc::ADDR_NO_RANDOMIZE as u64;
        self.execute_call(id, Sysno::personality, &[persona])
            .map(Transition::returning)
    }

    /// Returns the simulated contents of `path`, if it is one of the `/proc` or `/sys` files that describe the machine.
    /// Returns `None` for any other path.
    pub(super) fn virtual_file(&mut self, path: &str) -> Option<String> {
        Some(match path {
            "/sys/devices/system/cpu/online"
            | "/sys/devices/system/cpu/possible"
            | "/sys/devices/system/cpu/present" => format!("0-{}\n", CORES - 1),
            "/proc/loadavg" => "0.00 0.00 0.00 1/1 1\n".to_owned(),
            "/proc/stat" => {
                const IDLE: &str = "0 0 0 0 0 0 0 0 0 0";
                let cores = String::from_iter((0..CORES).map(|core| format!("cpu{core} {IDLE}\n")));
                format!("cpu  {IDLE}\n{cores}btime 0\n")
            }
            "/proc/uptime" => {
                let uptime = self.clock.read(libc::CLOCK_MONOTONIC).as_secs_f64();
                format!("{uptime:.2} 0.00\n")
            }
            "/proc/meminfo" => {
                let total = TOTAL_MEMORY_BYTES / 1024;
                let free = FREE_MEMORY_BYTES / 1024;
                format!(
                    "MemTotal: {total} kB\nMemFree: {free} kB\nMemAvailable: {free} kB\n\
                     Buffers: 0 kB\nCached: 0 kB\nSwapTotal: 0 kB\nSwapFree: 0 kB\n"
                )
            }
            "/proc/sys/kernel/random/uuid" => {
                let mut random_hex_digits =
                    |count: u32| self.entropy_rng.next_u64() >> (64 - 4 * count);
                let [a, b, c, d, e] = [8, 4, 3, 3, 12].map(&mut random_hex_digits);
                format!("{a:08x}-{b:04x}-4{c:03x}-8{d:03x}-{e:012x}\n")
            }
            _ => return None,
        })
    }
}

/// Returns whether `path` is hidden from guests.
pub(super) fn is_hidden(path: &str) -> bool {
    HIDDEN_PATH_PREFIXES
        .iter()
        .any(|prefix| path.starts_with(prefix))
}
