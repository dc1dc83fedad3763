//! Asks the operating system about the processes of a node.

use rustix::process::Pid;

use system::children;
pub(super) use system::executable;

/// Returns the descendants of a process, including those that have left its process group. Parents precede their
/// children.
pub(super) fn descendants(root: Pid) -> Vec<Pid> {
    let mut pids = Vec::new();
    let mut unvisited = vec![root];
    while let Some(parent) = unvisited.pop() {
        let children = children(parent);
        pids.extend(&children);
        unvisited.extend(children);
    }
    pids
}

/// Without Linux's `/proc`, these functions find nothing.
#[cfg(not(target_os = "macos"))]
mod system {
    use std::fs;
    use std::path::PathBuf;

    use rustix::process::Pid;

    pub(super) fn children(parent: Pid) -> Vec<Pid> {
        let mut pids = Vec::new();
        let threads = fs::read_dir(format!("/proc/{}/task", parent.as_raw_nonzero()));
        for thread in threads.into_iter().flatten().flatten() {
            let list = fs::read_to_string(thread.path().join("children")).unwrap_or_default();
            pids.extend(
                list.split_whitespace()
                    .filter_map(|child| Pid::from_raw(child.parse().ok()?)),
            );
        }
        pids
    }

    /// Returns the path of the program that a process runs.
    pub(crate) fn executable(pid: Pid) -> Option<PathBuf> {
        fs::read_link(format!("/proc/{}/exe", pid.as_raw_nonzero())).ok()
    }
}

#[cfg(target_os = "macos")]
#[expect(unsafe_code, reason = "libproc has only a C interface")]
mod system {
    use std::ffi::{CStr, OsStr};
    use std::os::unix::ffi::OsStrExt;
    use std::path::PathBuf;

    use rustix::process::Pid;

    /// Further children of one process are not listed.
    const CHILDREN_MAX: usize = 256;

    pub(super) fn children(parent: Pid) -> Vec<Pid> {
        let mut pids: [libc::pid_t; CHILDREN_MAX] = [0; CHILDREN_MAX];
        let size = size_of_val(&pids) as libc::c_int;
        // SAFETY: the pointer refers to `size` bytes, and the call writes no more than that.
        unsafe {
            libc::proc_listchildpids(
                parent.as_raw_nonzero().get(),
                pids.as_mut_ptr().cast(),
                size,
            );
        }
        // The unused entries are still 0, which is not a process ID.
        pids.into_iter().filter_map(Pid::from_raw).collect()
    }

    /// Returns the path of the program that a process runs.
    pub(crate) fn executable(pid: Pid) -> Option<PathBuf> {
        let mut path = [0_u8; libc::PROC_PIDPATHINFO_MAXSIZE as usize];
        let size = path.len() as u32;
        // SAFETY: the pointer refers to `size` bytes, and the call writes no more than that.
        let length = unsafe {
            libc::proc_pidpath(pid.as_raw_nonzero().get(), path.as_mut_ptr().cast(), size)
        };
        let path = CStr::from_bytes_until_nul(&path).ok()?;
        (length > 0).then(|| OsStr::from_bytes(path.to_bytes()).into())
    }
}
