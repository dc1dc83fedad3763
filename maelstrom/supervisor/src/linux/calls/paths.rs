//! Handles system calls that take or return a path.
//!
//! A *guest* is a program that the supervisor traces. The `id` parameter of the methods below identifies the guest
//! thread that made the call. The supervisor must translate two kinds of paths before the kernel sees them:
//!
//! - Paths in a *mounted directory*, which is a real directory that guests see under a different, fixed path.
//! - Paths under `/proc` that contain *virtual IDs*. These are the process and thread IDs that a guest sees instead of
//!   the real IDs.
//!
//! Translated paths are stored in the *scratch space*, which is memory that the supervisor shares with the guest.

use std::ffi::OsString;
use std::io;
use std::os::unix::ffi::{OsStrExt, OsStringExt};
use std::path::{Path, PathBuf};

use syscalls::Sysno;

use crate::platform::arch::{self, FSTATAT, LegacyCall, SHARED_ADDRESS};
use crate::platform::clock::SCRATCH_OFFSET;
use crate::platform::file_watch::{Change, HALT};
use crate::platform::guest::Guest;
use crate::platform::kernel::tracee::Tracee;
use crate::platform::mounts::Inode;
use crate::platform::thread::{Abort, HandlerResult, Id, Transition};

/// The maximum path length in bytes, including the null terminator.
const PATH_MAX: usize = libc::PATH_MAX as usize;

/// The scratch space is divided into slots of `PATH_MAX` bytes. Slots 0 and 1 hold a call's path arguments, and this
/// slot holds the call's result.
const RESULT_SLOT: usize = 2;

/// If the supervisor opened a path with one of these prefixes, it would reach its own descriptors
/// instead of the guest's.
const PROCESS_SPECIFIC_PREFIXES: [&str; 5] = [
    "/dev/fd",
    "/dev/stdin",
    "/dev/stdout",
    "/dev/stderr",
    "/proc",
];

/// Returns the indices of the path arguments of `call`.
pub(super) fn path_indices(call: Sysno) -> &'static [usize] {
    use Sysno::*;
    match call {
        chdir | execve | statfs | truncate | getxattr | lgetxattr | listxattr | llistxattr
        | setxattr | lsetxattr | removexattr | lremovexattr => &[0],
        execveat | faccessat | faccessat2 | fchmodat | fchmodat2 | fchownat | FSTATAT
        | inotify_add_watch | mkdirat | mknodat | openat | readlinkat | statx | unlinkat
        | utimensat => &[1],
        linkat | renameat | renameat2 => &[1, 3],
        symlinkat => &[0, 2],
        // The field of `SetTimes` is the index of the path argument.
        _ => match arch::legacy_call(call) {
            Some(LegacyCall::SetTimes(0)) => &[0],
            Some(LegacyCall::SetTimes(_)) => &[1],
            _ => &[],
        },
    }
}

/// A system call whose paths have been translated for the kernel.
pub(in crate::platform) struct PathCall {
    tracee: Tracee,
    pub arguments: [u64; 6],
    /// The translated paths, indexed by argument position.
    paths: [Option<PathBuf>; 6],
    /// Whether any argument was changed by the translation.
    pub is_changed: bool,
}

impl PathCall {
    /// Returns the translated path argument at `index`, or `None` if the guest passed a bad pointer.
    pub(crate) fn path(&self, index: usize) -> Option<&Path> {
        self.paths[index].as_deref()
    }

    /// Resolves the path argument at `index` to a path that the supervisor itself can open. Returns `None` if the guest
    /// passed a bad pointer, or if the path's meaning depends on which process opens it.
    ///
    /// If the preceding argument is a directory descriptor, a relative path starts at that directory. Otherwise it
    /// starts at the guest's working directory.
    pub(crate) fn resolve_path(&self, index: usize) -> Option<PathBuf> {
        let path = self.path(index)?;
        if PROCESS_SPECIFIC_PREFIXES
            .iter()
            .any(|prefix| path.starts_with(prefix))
        {
            return None;
        }
        let real_id = self.tracee.real_id();
        let preceding_argument = index
            .checked_sub(1)
            .map(|previous| self.arguments[previous] as i32);
        let directory = match preceding_argument {
            Some(fd @ 0..) => format!("/proc/{real_id}/fd/{fd}"),
            _ => format!("/proc/{real_id}/cwd"),
        };
        Some(Path::new(&directory).join(path))
    }
}

impl Guest {
    /// Translates the path arguments of `call`, which the guest thread is about to execute.
    pub(in crate::platform) fn translate_paths(&self, id: Id, call: Sysno) -> io::Result<PathCall> {
        let (tracee, arguments) = self.tracee_and_arguments(id);
        let mut translated_call = PathCall {
            tracee,
            arguments,
            paths: Default::default(),
            is_changed: false,
        };
        for (slot, index) in path_indices(call).iter().copied().enumerate() {
            let path = read_path(tracee, arguments[index]);
            if let Some(path) = &path
                && creates_temporary_file(call, arguments)
            {
                self.shared
                    .mounts
                    .borrow_mut()
                    .redirect_temporary_file(path);
            }
            let real_path = path.as_deref().and_then(|path| self.real_path(path));
            if let Some(real_path) = &real_path {
                translated_call.arguments[index] = self.copy_path_to_scratch(slot, real_path)?;
                translated_call.is_changed = true;
            }
            translated_call.paths[index] = real_path.or(path);
        }
        Ok(translated_call)
    }

    /// Returns the real path for a guest's `path`, or `None` if the path needs no translation.
    pub(super) fn real_path(&self, path: &Path) -> Option<PathBuf> {
        let mounted_path = self.shared.mounts.borrow().real_path(path);
        mounted_path.or_else(|| self.with_real_ids(path.to_str()?))
    }

    /// Replaces the virtual IDs in a path under `/proc` with real IDs. Returns `None` if the path has no virtual IDs.
    fn with_real_ids(&self, path: &str) -> Option<PathBuf> {
        let components: Vec<String> = path
            .strip_prefix("/proc/")?
            .split('/')
            .map(|component| {
                let thread = component.parse().ok().and_then(|id| self.threads.get(&id));
                thread.map_or_else(
                    || component.to_owned(),
                    |thread| thread.tracee.real_id().to_string(),
                )
            })
            .collect();
        let real_path = format!("/proc/{}", components.join("/"));
        (real_path != path).then(|| real_path.into())
    }

    /// Copies a path into the scratch space, and returns its address in the guest.
    pub(super) fn copy_path_to_scratch(&self, slot: usize, path: &Path) -> io::Result<u64> {
        self.copy_to_scratch(slot, &[path.as_os_str().as_bytes(), b"\0"].concat())
    }

    /// Copies an argument into the scratch space, and returns its address in the guest.
    pub(super) fn copy_to_scratch(&self, slot: usize, bytes: &[u8]) -> io::Result<u64> {
        let offset = SCRATCH_OFFSET + slot * PATH_MAX;
        self.clock.memory.write(offset, bytes)?;
        Ok(SHARED_ADDRESS + offset as u64)
    }

    /// Forwards a translated call to the kernel. Use this method when the supervisor does not need to see the call's
    /// result.
    pub(super) fn forward_call(
        &mut self,
        id: Id,
        call: Sysno,
        translated_call: &PathCall,
    ) -> HandlerResult {
        if !translated_call.is_changed {
            return Ok(Transition::PROCEED);
        }
        self.execute_call(id, call, &translated_call.arguments)
            .map(Transition::returning)
    }

    /// Handles a call that only needs its paths translated.
    pub(super) fn translate_and_forward(&mut self, id: Id, call: Sysno) -> HandlerResult {
        let translated_call = self.translate_paths(id, call)?;
        self.forward_call(id, call, &translated_call)
    }

    /// Handles `truncate` and the calls that add or remove a directory entry.
    pub(super) fn handle_path_change(&mut self, id: Id, call: Sysno) -> HandlerResult {
        let translated_call = self.translate_paths(id, call)?;
        let indices = match call {
            // The first path is the link's target, which does not change. Only the second path, the new link, adds a
            // directory entry.
            Sysno::linkat | Sysno::symlinkat => &path_indices(call)[1..],
            _ => path_indices(call),
        };
        let change = match call {
            Sysno::truncate => Change::Truncate,
            Sysno::renameat | Sysno::renameat2 => Change::Rename,
            Sysno::unlinkat => Change::Remove,
            _ => Change::Create,
        };
        // A file may be renamed into the watched directory from outside, so the last path counts.
        if self.halts_before(change, || translated_call.resolve_path(*indices.last()?)) {
            return Ok(HALT);
        }
        let result = self.execute_call(id, call, &translated_call.arguments)?;
        if result != 0 {
            return Ok(Transition::returning(result));
        }
        let mut mounts = self.shared.mounts.borrow_mut();
        let now = self.clock.wall();
        for path in indices
            .iter()
            .filter_map(|index| translated_call.resolve_path(*index))
        {
            match call {
                Sysno::mkdirat | Sysno::mknodat | Sysno::symlinkat => {
                    let is_in_mounted_directory = mounts.record_creation(&path, now);
                    self.has_created_real_files |= !is_in_mounted_directory;
                }
                Sysno::truncate => mounts.record_write(Inode::from(&path.metadata()?), now),
                _ => {
                    mounts.record_entry_change(&path, now);
                }
            }
        }
        Ok(Transition::returning(result))
    }

    /// Handles `getcwd` and `readlinkat`.
    pub(super) fn handle_path_query(&mut self, id: Id, call: Sysno) -> HandlerResult {
        let PathCall {
            tracee,
            mut arguments,
            ..
        } = self.translate_paths(id, call)?;
        let (buffer_index, capacity_index) = if call == Sysno::getcwd {
            (0, 1)
        } else {
            (2, 3)
        };
        let buffer = arguments[buffer_index];
        let capacity = arguments[capacity_index] as usize;
        let scratch = self.copy_to_scratch(RESULT_SLOT, &[])?;
        arguments[buffer_index] = scratch;
        arguments[capacity_index] = PATH_MAX as u64;
        let result = self.execute_call(id, call, &arguments)?;
        let Ok(length) = usize::try_from(result) else {
            return Ok(Transition::returning(result));
        };

        let mut bytes = vec![0; length];
        tracee.read(scratch, &mut bytes)?;
        bytes.pop_if(|last| *last == 0);
        let real_path = PathBuf::from(OsString::from_vec(bytes));
        let guest_path = self.shared.mounts.borrow().guest_path(&real_path);
        let mut bytes = guest_path.unwrap_or(real_path).into_os_string().into_vec();
        if call == Sysno::getcwd {
            bytes.push(0);
            if bytes.len() > capacity {
                return Err(Abort::Errno(libc::ERANGE));
            }
        } else if capacity as i32 <= 0 {
            return Err(Abort::Errno(libc::EINVAL));
        }
        bytes.truncate(capacity);
        tracee.write(buffer, &bytes)?;
        Ok(Transition::returning(bytes.len() as i64))
    }
}

/// Returns whether a call creates a file as `mkstemp` does, or a directory as `mkdtemp` does.
fn creates_temporary_file(call: Sysno, arguments: [u64; 6]) -> bool {
    const EXCLUSIVE: i32 = libc::O_CREAT | libc::O_EXCL;
    match call {
        Sysno::openat => arguments[2] as i32 & EXCLUSIVE == EXCLUSIVE,
        Sysno::mkdirat => arguments[2] as u32 == libc::S_IRWXU,
        _ => false,
    }
}

/// Reads a path from the guest's memory. Returns `None` if the address is invalid or the path is too long. In both
/// cases, the kernel will reject the call.
fn read_path(tracee: Tracee, address: u64) -> Option<PathBuf> {
    // Try a small buffer first, because nearly all paths are short.
    [256, PATH_MAX].into_iter().find_map(|size| {
        let mut bytes = vec![0xff; size];
        // The read fails partway if the path lies near the end of a memory mapping. Ignore the error, because the bytes
        // that were read are enough if they include the null terminator.
        let _ = tracee.read(address, &mut bytes);
        bytes.truncate(bytes.iter().position(|byte| *byte == 0)?);
        Some(OsString::from_vec(bytes).into())
    })
}
