//! Handles the system calls that access files. In mounted directories, the handlers keep timestamps and directory
//! listings deterministic.
//!
//! A *guest* is a supervised program. In each handler, `id` identifies the guest thread that made the call. A *mounted
//! directory* is a real directory that guests see under a fixed path, with virtual timestamps. The *scratch space* is
//! an area of guest memory, divided into numbered slots. When the supervisor rewrites an argument of a call, it stores
//! the new data in a slot. To let a call *proceed* is to let the kernel execute it unchanged.

use std::fs::{self, File};
use std::io::{self, Write};
use std::mem::offset_of;
use std::os::fd::{AsFd, AsRawFd};
use std::os::unix::ffi::OsStringExt;
use std::os::unix::fs::{DirEntryExt, FileTypeExt, MetadataExt};
use std::path::Path;
use std::time::Duration;

use rustix::fs::{FileType, MemfdFlags, SeekFrom};
use syscalls::Sysno;

use super::machine::is_hidden;
use super::time::timespec;
use crate::platform::calendar::needs_real_times;
use crate::platform::descriptor::Descriptor;
use crate::platform::exec::path_for_guest;
use crate::platform::file_watch::{Change, HALT};
use crate::platform::guest::Guest;
use crate::platform::kernel::tracee::Tracee;
use crate::platform::mounts::{Inode, Timestamps};
use crate::platform::thread::{Abort, HandlerResult, Id, Transition};

/// The `struct timespec` that tells `utimensat` to use the current time.
const NOW: [u64; 2] = [0, libc::UTIME_NOW as u64];

const STAT_TIMES_OFFSET: u64 = offset_of!(libc::stat, st_atime) as u64;

/// The offsets of `stx_ino`, `stx_atime` and `stx_dev_major` in `struct statx`.
const STATX_INODE_OFFSET: u64 = 32;
const STATX_TIMES_OFFSET: u64 = 64;
const STATX_DEVICE_OFFSET: u64 = 136;

impl Guest {
    /// Handles `openat`. If a file would reveal details of the real machine, the handler hides the file or substitutes
    /// simulated contents.
    pub(super) fn handle_open(&mut self, id: Id) -> HandlerResult {
        let mut call = self.translate_paths(id, Sysno::openat)?;
        let flags = call.arguments[2] as i32;
        let name = call.path(1).and_then(Path::to_str).unwrap_or_default();
        if is_hidden(name) {
            return Err(Abort::Errno(libc::ENOENT));
        }
        if let Some(text) = self.virtual_file(name) {
            let file = create_memory_file(&text)?;
            call.arguments[1] = self.copy_path_to_scratch(0, path_for_guest(&file).as_ref())?;
            call.arguments[2] &= !(libc::O_NOFOLLOW as u64);
            return self
                .execute_call(id, Sysno::openat, &call.arguments)
                .map(Transition::returning);
        }

        let Some(path) = call.resolve_path(1) else {
            return self.forward_call(id, Sysno::openat, &call);
        };
        let existing_file = path.metadata().ok();
        if let Some(fifo) = &existing_file
            && fifo.file_type().is_fifo()
        {
            return self.open_fifo(id, &call, &path, Inode::from(fifo));
        }
        // Opening a file with `O_APPEND` counts as a write, because the supervisor may not see the later writes. The
        // supervisor does not intercept small writes to stdout and stderr, even if a shell has redirected those streams
        // to a file.
        let modifying_flags = match existing_file {
            Some(_) => libc::O_TRUNC | libc::O_APPEND,
            None => libc::O_CREAT,
        };
        if flags & modifying_flags == 0 {
            return self.forward_call(id, Sysno::openat, &call);
        }
        let change = match existing_file {
            Some(_) => (flags & libc::O_TRUNC != 0).then_some(Change::Truncate),
            None => Some(Change::Create),
        };
        if let Some(change) = change
            && self.halts_before(change, || Some(path.clone()))
        {
            return Ok(HALT);
        }
        let result = self.execute_call(id, Sysno::openat, &call.arguments)?;
        if result < 0 {
            return Ok(Transition::returning(result));
        }
        let mut mounts = self.shared.mounts.borrow_mut();
        let now = self.clock.wall();
        match existing_file {
            Some(file) => mounts.record_write(Inode::from(&file), now),
            // `record_creation` returns `false` if the new file is outside the mounted directories.
            None => self.has_created_real_files |= !mounts.record_creation(&path, now),
        }
        Ok(Transition::returning(result))
    }

    /// Handles a call that modifies a file and cannot block, such as `ftruncate`. `fd` is the file's descriptor.
    pub(super) fn handle_file_change(&mut self, id: Id, fd: u64, change: Change) -> HandlerResult {
        Ok(self.change_file(&self.descriptor(id, fd)?, change))
    }

    /// Updates a file's virtual modification time and lets the change proceed, unless the guest halts before it.
    pub(super) fn change_file(&mut self, file: &Descriptor, change: Change) -> Transition {
        let real_path =
            || fs::read_link(format!("/proc/self/fd/{}", file.as_fd().as_raw_fd())).ok();
        if file.file_type() == FileType::RegularFile && self.halts_before(change, real_path) {
            return HALT;
        }
        let mut mounts = self.shared.mounts.borrow_mut();
        mounts.record_write(Inode::from(&file.stat), self.clock.wall());
        Transition::PROCEED
    }

    /// Handles `sendfile`. The call proceeds if both files are regular files. Any other kind of file could make the
    /// call block, so the handler returns `EINVAL`, as Linux does for unsupported files. Language runtimes react to
    /// that error by copying the bytes themselves.
    pub(super) fn handle_sendfile(&mut self, id: Id) -> HandlerResult {
        let (_, [output, input, ..]) = self.tracee_and_arguments(id);
        for fd in [output, input] {
            if self.descriptor(id, fd)?.file_type() != FileType::RegularFile {
                return Err(Abort::Errno(libc::EINVAL));
            }
        }
        self.handle_file_change(id, output, Change::Write)
    }

    /// Handles `fstat`, `fstatat` and `statx`.
    pub(super) fn handle_stat(&mut self, id: Id, call: Sysno) -> HandlerResult {
        let translated_call = self.translate_paths(id, call)?;
        let arguments = translated_call.arguments;
        let result = self.execute_call(id, call, &arguments)?;
        if result != 0 {
            return Ok(Transition::returning(result));
        }
        let tracee = self.thread(id).tracee;
        let buffer = match call {
            Sysno::statx => StatBuffer::Statx(arguments[4]),
            Sysno::fstat => StatBuffer::Stat(arguments[1]),
            _ => StatBuffer::Stat(arguments[2]),
        };
        let file = buffer.inode(tracee)?;
        if let Some(times) = self.shared.mounts.borrow_mut().times(file) {
            buffer.write_times(tracee, *times)?;
            return Ok(Transition::returning(0));
        }
        let mut times = buffer.times(tracee)?;
        let mut calendar = self.shared.calendar.borrow_mut();
        let fields = [
            &mut times.created,
            &mut times.accessed,
            &mut times.modified,
            &mut times.changed,
        ];
        if fields.iter().any(|time| calendar.is_compressed(**time))
            && !needs_real_times(tracee, translated_call.path(1), file)
        {
            for time in fields {
                *time = calendar.guest_time(*time);
            }
            buffer.write_times(tracee, times)?;
        }
        Ok(Transition::returning(0))
    }

    /// Handles `utimensat`. If the guest takes a timestamp from its clock or from another file, the file on disk gets the
    /// corresponding real time. The guest's own value would make the file look stale to tools outside the simulation.
    pub(super) fn handle_utimensat(&mut self, id: Id) -> HandlerResult {
        let mut call = self.translate_paths(id, Sysno::utimensat)?;
        let (tracee, [fd, path_address, times_address, flags, ..]) = self.tracee_and_arguments(id);
        let now = self.clock.wall();
        let mut requested_times = [NOW; 2];
        if times_address != 0 {
            let [atime, atime_ns, mtime, mtime_ns] = tracee.read_words(times_address)?;
            requested_times = [[atime, atime_ns], [mtime, mtime_ns]];
            let calendar = self.shared.calendar.borrow();
            let real_times = requested_times.map(|time| match parse_timespec(time) {
                Some(guest_time) => calendar.real_time(guest_time, now).map_or(NOW, timespec),
                None => time,
            });
            let bytes = real_times.map(|time| time.map(u64::to_ne_bytes));
            call.arguments[2] = self.copy_to_scratch(1, bytes.as_flattened().as_flattened())?;
        }
        let result = self.execute_call(id, Sysno::utimensat, &call.arguments)?;
        if result != 0 {
            return Ok(Transition::returning(result));
        }

        let file = if path_address == 0 {
            Some(Inode::from(&self.descriptor(id, fd)?.stat))
        } else {
            call.resolve_path(1)
                .and_then(|path| inode_at(&path, flags as i32))
        };
        let mut mounts = self.shared.mounts.borrow_mut();
        if let Some(times) = file.and_then(|file| mounts.times(file)) {
            let [accessed, modified] = requested_times;
            update_timestamp(&mut times.accessed, accessed, now);
            update_timestamp(&mut times.modified, modified, now);
            times.changed = now;
        }
        Ok(Transition::returning(result))
    }

    /// Handles `getdents64`. The entries of a mounted directory are returned in a fixed order that does not depend on
    /// the underlying file system.
    pub(super) fn handle_getdents(&mut self, id: Id) -> HandlerResult {
        let (tracee, [fd, address, capacity, ..]) = self.tracee_and_arguments(id);
        let directory = self.descriptor(id, fd)?;
        let inode = Inode::from(&directory.stat);
        // Only a mounted directory has virtual timestamps. Leave all other directories to the kernel.
        if self.shared.mounts.borrow_mut().times(inode).is_none() {
            return Ok(Transition::PROCEED);
        }
        let path = format!("/proc/self/fd/{}", directory.as_fd().as_raw_fd());
        let (Ok(entries), Ok(position)) =
            (sorted_entries(path.as_ref()), rustix::fs::tell(&directory))
        else {
            // Let the call proceed, so that the kernel reports the error to the guest.
            return Ok(Transition::PROCEED);
        };

        let mut bytes = Vec::new();
        let mut new_position = position;
        let remaining_entries =
            &entries[entries.partition_point(|entry| entry.next_position <= position)..];
        // An entry's position in the directory is a hash of its name, so several entries can have the same position. A
        // later call could not resume between such entries, so they must all be returned together.
        for group in remaining_entries.chunk_by(|a, b| a.next_position == b.next_position) {
            let records: Vec<u8> = group.iter().flat_map(Entry::encode).collect();
            if bytes.len() + records.len() > capacity as u32 as usize {
                break;
            }
            bytes.extend(records);
            new_position = group[0].next_position;
        }
        if bytes.is_empty() && !remaining_entries.is_empty() {
            return Err(Abort::Errno(libc::EINVAL));
        }
        tracee.write(address, &bytes)?;
        rustix::fs::seek(&directory, SeekFrom::Start(new_position)).map_err(io::Error::from)?;
        Ok(Transition::returning(bytes.len() as i64))
    }
}

/// The address of a `struct stat` or a `struct statx` in a guest's memory.
#[derive(Clone, Copy)]
enum StatBuffer {
    Stat(u64),
    Statx(u64),
}

impl StatBuffer {
    fn inode(self, tracee: Tracee) -> io::Result<Inode> {
        let [device, number] = match self {
            StatBuffer::Stat(address) => tracee.read_words(address)?,
            StatBuffer::Statx(address) => {
                let [number] = tracee.read_words(address + STATX_INODE_OFFSET)?;
                let [device] = tracee.read_words(address + STATX_DEVICE_OFFSET)?;
                let device = rustix::fs::makedev(device as u32, (device >> 32) as u32);
                [device, number]
            }
        };
        Ok(Inode { device, number })
    }

    fn times(self, tracee: Tracee) -> io::Result<Timestamps> {
        let times = match self {
            StatBuffer::Stat(address) => {
                let [atime, atime_ns, mtime, mtime_ns, ctime, ctime_ns] =
                    tracee.read_words(address + STAT_TIMES_OFFSET)?;
                // `struct stat` has no creation time.
                [
                    [atime, atime_ns],
                    [0, 0],
                    [ctime, ctime_ns],
                    [mtime, mtime_ns],
                ]
            }
            StatBuffer::Statx(address) => {
                let words: [u64; 8] = tracee.read_words(address + STATX_TIMES_OFFSET)?;
                std::array::from_fn(|index| [words[2 * index], words[2 * index + 1]])
            }
        };
        let [accessed, created, changed, modified] =
            times.map(|time| parse_timespec(time).unwrap_or_default());
        Ok(Timestamps {
            created,
            accessed,
            modified,
            changed,
        })
    }

    fn write_times(self, tracee: Tracee, times: Timestamps) -> io::Result<()> {
        let [atime, atime_ns] = timespec(times.accessed);
        let [btime, btime_ns] = timespec(times.created);
        let [ctime, ctime_ns] = timespec(times.changed);
        let [mtime, mtime_ns] = timespec(times.modified);
        match self {
            StatBuffer::Stat(address) => tracee.write_words(
                address + STAT_TIMES_OFFSET,
                [atime, atime_ns, mtime, mtime_ns, ctime, ctime_ns],
            ),
            StatBuffer::Statx(address) => tracee.write_words(
                address + STATX_TIMES_OFFSET,
                [
                    atime, atime_ns, btime, btime_ns, ctime, ctime_ns, mtime, mtime_ns,
                ],
            ),
        }
    }
}

/// A directory entry.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Entry {
    /// The directory position at which reading resumes after this entry. As on ext4, the position is a hash of the
    /// entry's name, so the position stays valid when other entries are added or removed. Entries are sorted by this
    /// hash, not alphabetically.
    next_position: u64,
    name: Vec<u8>,
    inode: u64,
    kind: u8,
}

impl Entry {
    fn new(name: Vec<u8>, inode: u64, mode: u32) -> Entry {
        let mix =
            |hash: u64, byte: &u8| (hash ^ u64::from(*byte)).wrapping_mul(0x9e37_79b9_7f4a_7c15);
        Entry {
            // Keep the position below 2³¹, so that every file system accepts it.
            next_position: 1 + (name.iter().fold(0, mix) >> 34),
            name,
            inode,
            kind: (mode >> 12) as u8,
        }
    }

    /// Returns the entry as a `struct linux_dirent64`.
    fn encode(&self) -> Vec<u8> {
        let size = (offset_of!(libc::dirent64, d_name) + self.name.len() + 1).next_multiple_of(8);
        let mut record = [self.inode, self.next_position]
            .map(u64::to_ne_bytes)
            .concat();
        record.extend((size as u16).to_ne_bytes());
        record.push(self.kind);
        record.extend(&self.name);
        record.resize(size, 0);
        record
    }
}

/// Returns the entries of a directory, sorted by position.
fn sorted_entries(directory: &Path) -> io::Result<Vec<Entry>> {
    let mut entries = Vec::new();
    for name in [".", ".."] {
        let file = directory.join(name).metadata()?;
        entries.push(Entry::new(name.into(), file.ino(), file.mode()));
    }
    for entry in fs::read_dir(directory)? {
        let entry = entry?;
        let name = entry.file_name().into_vec();
        entries.push(Entry::new(name, entry.ino(), entry.metadata()?.mode()));
    }
    entries.sort_unstable();
    Ok(entries)
}

/// Returns the inode at `path`. Follows a symbolic link unless `flags` has `AT_SYMLINK_NOFOLLOW`.
fn inode_at(path: &Path, flags: i32) -> Option<Inode> {
    let metadata = if flags & libc::AT_SYMLINK_NOFOLLOW == 0 {
        path.metadata()
    } else {
        path.symlink_metadata()
    };
    Some(Inode::from(&metadata.ok()?))
}

/// Applies one `struct timespec` of a `utimensat` call to a virtual timestamp.
fn update_timestamp(timestamp: &mut Duration, requested: [u64; 2], now: Duration) {
    let [_, nanoseconds] = requested;
    if nanoseconds != libc::UTIME_OMIT as u64 {
        *timestamp = parse_timespec(requested).unwrap_or(now);
    }
}

/// Returns the time in a `struct timespec`, or `None` if it is `UTIME_NOW`, `UTIME_OMIT` or invalid.
fn parse_timespec([seconds, nanoseconds]: [u64; 2]) -> Option<Duration> {
    (nanoseconds < 1_000_000_000).then(|| Duration::new(seconds, nanoseconds as u32))
}

fn create_memory_file(text: &str) -> io::Result<File> {
    let mut file = File::from(rustix::fs::memfd_create("virtual", MemfdFlags::CLOEXEC)?);
    file.write_all(text.as_bytes())?;
    Ok(file)
}
