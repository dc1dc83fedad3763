//! Finds the *synchronization points* in a traced process, which are the places where its code operates on a lock. The
//! supervisor, which traces the process, may pause a thread at such a point to expose races.
//!
//! Go and Rust inline their lock operations, so the points in a Go or Rust program are its atomic instructions.
//! Programs in other languages call the C library's lock functions, so their points are in that library. Neither case
//! needs debug symbols, so stripped executables work too.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::ops::Range;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use crate::platform::arch;
use crate::platform::binary::Binary;
use crate::platform::go::functions as go;
use crate::platform::kernel::tracee::Tracee;

/// The C library functions that release a lock. `sem_post` is included because Python's locks are semaphores. `fputs`
/// and `fwrite` are included because they lock and unlock a stream internally. C++ programs call these two functions
/// for each `<<` on `std::cout`.
const UNLOCK_FUNCTIONS: [&str; 6] = [
    "pthread_mutex_unlock",
    "pthread_rwlock_unlock",
    "pthread_spin_unlock",
    "sem_post",
    "fputs",
    "fwrite",
];

/// The file name prefixes of C libraries.
const C_LIBRARIES: [&str; 4] = ["libc.so", "libc-", "libpthread", "ld-musl"];

#[derive(Clone, Copy)]
pub(crate) enum SyncPoint {
    /// A thread may be paused just before it executes the instruction at this point.
    PauseLocation,
    /// This point is the entry of one of the [`UNLOCK_FUNCTIONS`]. A thread may be paused when the function returns.
    UnlockFunction,
}

/// Caches the synchronization points of each file. Each point is paired with its offset in the file.
#[derive(Default)]
pub(crate) struct SyncPointCache(BTreeMap<FileVersion, Vec<(u64, SyncPoint)>>);

/// Identifies one version of a file. The path is not enough, because the user may rebuild a program during a
/// simulation.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct FileVersion {
    device: u64,
    inode: u64,
    /// The modification time, as seconds and nanoseconds.
    modified: (i64, i64),
}

impl SyncPointCache {
    /// Returns the synchronization points in a process's executable and C library. Each point is paired with its
    /// address in the process.
    pub(crate) fn find_in_process(&mut self, Tracee(id): Tracee) -> Vec<(u64, SyncPoint)> {
        let link = format!("/proc/{id}/exe");
        let program = fs::read_link(&link).unwrap_or_default();
        let maps = fs::read(format!("/proc/{id}/maps")).unwrap_or_default();
        let mut points = Vec::new();
        for mapping in String::from_utf8_lossy(&maps)
            .lines()
            .filter_map(parse_code_mapping)
        {
            let path = if mapping.path == program {
                // The `exe` link can be opened even if the executable has been deleted or replaced.
                Path::new(&link)
            } else if is_c_library(mapping.path) {
                mapping.path
            } else {
                continue;
            };
            for &(offset, point) in self.find_in_file(path).unwrap_or_default() {
                if let Some(address) = mapping.address_of(offset) {
                    points.push((address, point));
                }
            }
        }
        points
    }

    fn find_in_file(&mut self, path: &Path) -> Option<&[(u64, SyncPoint)]> {
        let file = File::open(path).ok()?;
        let metadata = file.metadata().ok()?;
        let version = FileVersion {
            device: metadata.dev(),
            inode: metadata.ino(),
            modified: (metadata.mtime(), metadata.mtime_nsec()),
        };
        let scan_file = || Binary::open(file).map_or_default(find_sync_points);
        Some(self.0.entry(version).or_insert_with(scan_file))
    }
}

/// A part of a file that is mapped as code.
struct Mapping<'a> {
    addresses: Range<u64>,
    /// The file offset at which the mapping starts.
    offset: u64,
    path: &'a Path,
}

impl Mapping<'_> {
    /// Returns the address of a file offset, or `None` if the offset is outside this mapping.
    fn address_of(&self, offset: u64) -> Option<u64> {
        let address = self.addresses.start + offset.checked_sub(self.offset)?;
        (address < self.addresses.end).then_some(address)
    }
}

/// Parses a line of `/proc/PID/maps`. Returns `None` if the mapping is not executable code from a file.
fn parse_code_mapping(line: &str) -> Option<Mapping<'_>> {
    let parse_hex = |digits| u64::from_str_radix(digits, 16).ok();
    let mut fields = line.split(' ');
    let (start, end) = fields.next()?.split_once('-')?;
    let permissions = fields.next()?;
    if permissions != "r-xp" {
        return None;
    }
    Some(Mapping {
        addresses: parse_hex(start)?..parse_hex(end)?,
        offset: parse_hex(fields.next()?)?,
        path: Path::new(&line[line.find('/')?..]),
    })
}

fn is_c_library(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    C_LIBRARIES.iter().any(|library| name.starts_with(library))
}

/// Returns the synchronization points in an executable or a library. Each point is paired with its offset in the file.
fn find_sync_points(mut binary: Binary) -> Vec<(u64, SyncPoint)> {
    let pause_addresses =
        go_pause_addresses(&mut binary).or_else(|| rust_pause_addresses(&mut binary));
    let (addresses, point) = match pause_addresses {
        Some(addresses) => (addresses, SyncPoint::PauseLocation),
        None => (
            binary.functions_named(&UNLOCK_FUNCTIONS),
            SyncPoint::UnlockFunction,
        ),
    };
    let offset_of = |address| Some((binary.file_offset(address)?, point));
    addresses.into_iter().filter_map(offset_of).collect()
}

/// Returns the addresses at which a goroutine may be paused, or `None` if this is not a Go program.
fn go_pause_addresses(binary: &mut Binary) -> Option<Vec<u64>> {
    let functions = go::list(binary)?;
    let sync_functions = functions
        .iter()
        .filter(|function| function.is_sync_function());
    let user_functions = functions.iter().filter(|function| !function.is_internal());
    let mut pause_addresses =
        addresses_around_atomics(binary, user_functions.map(|function| function.code.clone()))?;
    // Some of Go's internal functions, such as the channel send, also synchronize goroutines. A goroutine is never
    // paused in the middle of an internal function, so pause it at the start instead.
    pause_addresses.extend(sync_functions.map(|function| function.code.start));
    Some(pause_addresses)
}

/// Returns the addresses at which a thread may be paused, or `None` if this is not a Rust program.
fn rust_pause_addresses(binary: &mut Binary) -> Option<Vec<u64>> {
    let (_, compiler_versions) = binary.section(".comment")?;
    if !String::from_utf8_lossy(compiler_versions).contains("rustc") {
        return None;
    }
    let functions = binary.unwindable_functions()?;
    addresses_around_atomics(binary, functions.into_iter())
}

/// Returns the addresses just before and just after each atomic instruction in `functions`. Each function is given as
/// an address range.
fn addresses_around_atomics(
    binary: &mut Binary,
    functions: impl Iterator<Item = Range<u64>>,
) -> Option<Vec<u64>> {
    let (text_address, text) = binary.section(".text")?;
    let mut addresses = Vec::new();
    for function in functions {
        let start = function.start.wrapping_sub(text_address) as usize;
        let end = function.end.wrapping_sub(text_address) as usize;
        if let Some(code) = text.get(start..end)
            && let Some(offsets) = arch::points_around_atomics(code)
        {
            addresses.extend(
                offsets
                    .into_iter()
                    .map(|offset| function.start + offset as u64),
            );
        }
    }
    Some(addresses)
}
