//! Finds the process of a node whose runtime can dump its stacks.

use std::fs;
use std::path::{Path, PathBuf};

use memchr::memmem;
use rustix::process::{Pid, Signal};

use super::Build;
use super::tree::executable;
use crate::tools::stacks::{Dump, Runtime};

/// The Go linker puts these bytes into every program, even a stripped one.
const GO_MARKER: &[u8] = b"\xff Go buildinf:";

/// The symbol of `node::Start`. The name of the executable is no evidence, because many users call theirs `node`.
const NODE_JS_MARKER: &[u8] = b"_ZN4node5StartEiPPc";

/// The markers of Rust's standard library and of those of C++.
const NATIVE_MARKERS: [&str; 4] = ["RUST_BACKTRACE", "libstdc++.so", "libc++.", "St9exception"];

/// The programs here are interpreters or the tools of a wrapper script, even if they are written in Rust or C++.
const SYSTEM_DIRECTORIES: [&str; 3] = ["/bin", "/usr/bin", "/usr/lib"];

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
    pub fn find(processes: &[Pid], build: &Build) -> Option<Target> {
        processes
            .iter()
            .enumerate()
            .rev()
            .find_map(|(index, &pid)| {
                // After a rebuild, the file that the first process runs has no path any more, or that of the new build.
                let executable = executable(pid).filter(|path| path.is_file());
                let is_rebuilt = executable.is_none() || build.changed_file().is_some();
                let executable = match build.locate() {
                    Ok(program) if index == 0 && is_rebuilt => program.to_owned(),
                    _ => executable?,
                };
                Some(Target {
                    pid,
                    runtime: recognize(&executable)?,
                    executable,
                })
            })
    }

    pub(super) fn pid(&self) -> Pid {
        self.pid
    }

    pub(super) fn executable(&self) -> &Path {
        &self.executable
    }

    /// Returns whether the runtime can answer while the user's code is in an endless loop.
    pub fn answers_while_spinning(&self) -> bool {
        matches!(self.runtime, Runtime::Go | Runtime::Python | Runtime::Java)
    }

    /// Returns whether a debugger can list the threads, given that the runtime itself has answered with `dump`.
    pub fn needs_debugger(&self, dump: &Dump) -> bool {
        matches!(self.runtime, Runtime::Native | Runtime::Glomers)
            && !dump.has_begun()
            && !dump.is_over()
    }

    /// Returns an empty dump for the answer of a debugger. The process must be stopped.
    pub(super) fn native_dump(&self) -> Dump {
        self.with_running_threads(Dump::new(Runtime::Native, self.executable.clone()))
    }

    #[cfg(target_os = "linux")]
    fn with_running_threads(&self, mut dump: Dump) -> Dump {
        dump.running_threads = super::threads::running_threads(self.pid);
        dump
    }

    #[cfg(not(target_os = "linux"))]
    fn with_running_threads(&self, dump: Dump) -> Dump {
        dump
    }

    /// Returns the request to send, if the runtime takes one, and an empty dump for the answer. The process must be
    /// stopped. `program` is the file that started the node.
    pub fn prepare(&self, program: &Path) -> (Option<StackRequest>, Dump) {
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
        let signal = |signal| Some(StackRequest::Signal(self.pid, signal));
        let dump = |program: &Path| Dump::new(self.runtime, program.to_owned());
        match self.runtime {
            Runtime::Go => (signal(Signal::QUIT), dump(&self.executable)),
            Runtime::Python => (
                signal(Signal::ABORT),
                self.with_running_threads(dump(program)),
            ),
            Runtime::Java => (signal(Signal::QUIT), dump(program)),
            Runtime::JavaScript => (signal(Signal::USR2), dump(program)),
            Runtime::Glomers => (
                Some(StackRequest::Line(glomers::LIST_TASKS)),
                dump(&self.executable),
            ),
            Runtime::Native => (None, dump(&self.executable)),
        }
    }
}

fn recognize(executable: &Path) -> Option<Runtime> {
    let name = executable.file_name()?.to_str()?.to_ascii_lowercase();
    // For example, `python3.13t`, or `Python` on macOS.
    match name.split(|c: char| c.is_ascii_digit()).next()? {
        "python" | "pypy" => return Some(Runtime::Python),
        "java" => return Some(Runtime::Java),
        // A debugger would show the code of the interpreter.
        "beam.smp" | "bun" | "deno" | "dotnet" | "php" | "ruby" => return None,
        _ => {}
    }
    let bytes = fs::read(executable).ok()?;
    let has = |marker: &[u8]| memmem::find(&bytes, marker).is_some();
    let is_system_tool = SYSTEM_DIRECTORIES
        .iter()
        .any(|directory| executable.starts_with(directory));
    // A program that links this crate has all markers, so the order matters.
    if has(glomers::LIST_TASKS.as_bytes()) {
        Some(Runtime::Glomers)
    } else if has(GO_MARKER) {
        Some(Runtime::Go)
    } else if has(NODE_JS_MARKER) {
        Some(Runtime::JavaScript)
    } else {
        let is_native = NATIVE_MARKERS.iter().any(|marker| has(marker.as_bytes()));
        (is_native && !is_system_tool).then_some(Runtime::Native)
    }
}
