//! Finds the process of a node whose runtime can dump its stacks.

use std::fs;
use std::path::{Path, PathBuf};

use memchr::memmem;
use rustix::process::{Pid, Signal};

use super::tree::executable;
use crate::stacks::{Dump, Runtime};

/// The Go linker puts these bytes into every program, even a stripped one.
const GO_MARKER: &[u8] = b"\xff Go buildinf:";

/// A process with a known runtime.
pub struct Target {
    pid: Pid,
    runtime: Runtime,
    executable: PathBuf,
}

/// How to ask a [`Target`] for its stacks.
pub enum StackRequest {
    /// Send the signal to the process.
    Signal(Pid, Signal),
    /// Write the line to the node's stdin.
    Line(&'static str),
}

impl Target {
    /// Returns the last of a node's processes whose runtime is known. Parents must precede their children, so that a
    /// wrapper such as `go run` is passed over.
    pub fn find(processes: &[Pid]) -> Option<Target> {
        processes.iter().rev().find_map(|&pid| {
            let executable = executable(pid)?;
            Some(Target {
                pid,
                runtime: recognize(&executable)?,
                executable,
            })
        })
    }

    /// Returns the request to send, and an empty dump for the answer. `program` is the file that started the node.
    pub fn prepare(self, program: &Path) -> (StackRequest, Dump) {
        // Python aborts after its dump, which should not leave a core file in the user's directory.
        #[cfg(target_os = "linux")]
        {
            use rustix::process::{Resource, Rlimit, prlimit};
            let nothing = Rlimit {
                current: Some(0),
                maximum: Some(0),
            };
            let _ = prlimit(Some(self.pid), Resource::Core, nothing);
        }
        let signal = |signal| StackRequest::Signal(self.pid, signal);
        let (request, program) = match self.runtime {
            Runtime::Go => (signal(Signal::QUIT), self.executable),
            Runtime::Python => (signal(Signal::ABORT), program.to_owned()),
            Runtime::Java => (signal(Signal::QUIT), program.to_owned()),
            Runtime::Glomers => (StackRequest::Line(glomers::LIST_TASKS), self.executable),
        };
        (request, Dump::new(self.runtime, program))
    }
}

fn recognize(executable: &Path) -> Option<Runtime> {
    let name = executable.file_name()?.to_str()?.to_ascii_lowercase();
    // For example, `python3.13t`, or `Python` on macOS.
    match name.split(|c: char| c.is_ascii_digit()).next()? {
        "python" | "pypy" => return Some(Runtime::Python),
        "java" => return Some(Runtime::Java),
        _ => {}
    }
    let bytes = fs::read(executable).ok()?;
    // A program that links this crate has both markers, so the order matters.
    [
        (Runtime::Glomers, glomers::LIST_TASKS.as_bytes()),
        (Runtime::Go, GO_MARKER),
    ]
    .into_iter()
    .find_map(|(runtime, marker)| memmem::find(&bytes, marker).map(|_| runtime))
}
