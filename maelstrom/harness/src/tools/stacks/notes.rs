//! Says what a dump cannot show, and what the user can do instead.

use super::summary::Group;
use super::{Dump, Runtime, State, native, python};

/// The reason why a node could not be asked for its stacks.
#[derive(Clone, Debug)]
pub enum Obstacle {
    /// Eddy does not recognize the node's executable.
    UnknownRuntime,
    /// gdb is not installed, or this system is not Linux.
    NoDebugger,
    /// The system did not let gdb attach.
    DebuggerDenied,
    /// gdb printed no stacks, for this reason.
    DebuggerFailed(String),
}

impl Dump {
    /// Returns the line that explains why a node has no table.
    pub(super) fn why_no_table(&self, node: &str) -> String {
        let reason = match &self.obstacle {
            Some(Obstacle::UnknownRuntime) => {
                "Eddy cannot ask this runtime. Log a line before and after each wait."
            }
            Some(Obstacle::NoDebugger) if cfg!(target_os = "linux") => {
                "the threads of Rust and C++ need a debugger. Install gdb."
            }
            Some(Obstacle::NoDebugger) => {
                "native threads need Linux. During a run, use `lldb -p PID` and `bt all`."
            }
            Some(Obstacle::DebuggerDenied) => {
                "gdb may not attach. Use `exec` in a wrapper script, or try --simulate."
            }
            Some(Obstacle::DebuggerFailed(error)) => {
                &format!("gdb failed ({error}). During a run, try `gdb -p PID`.")
            }
            None if !self.has_begun => self.why_no_answer(),
            None => self
                .omission(&[])
                .unwrap_or("nothing waits in your code, apart from any idle loops."),
        };
        format!("No stacks for {node}: {reason}")
    }

    fn why_no_answer(&self) -> &'static str {
        match self.runtime {
            Runtime::Go | Runtime::Java => {
                "it printed none on SIGQUIT. Remove any handler of that signal."
            }
            Runtime::Python => {
                "it printed none on SIGABRT. Remove any handler of it, and -E or -I."
            }
            Runtime::JavaScript if self.has_ended => {
                "Node.js cannot list promises. The starter of `eddy new` shows how to."
            }
            Runtime::JavaScript | Runtime::Glomers | Runtime::Native => {
                "it did not answer. Look for a loop or a blocking call without an await."
            }
        }
    }

    /// Returns what this dump is known to lack, with advice. `groups` is what it has.
    pub(super) fn omission(&self, groups: &[Group]) -> Option<&'static str> {
        let text = self.text();
        let has_tokio = text.contains("tokio::runtime") || text.contains("/tokio-");
        let only_waits = groups.iter().all(|group| group.stack.state == State::Waits);
        match self.runtime {
            Runtime::Native if native::is_cut_short(&text) => {
                Some("gdb cannot unwind past this C library. Build for glibc instead of musl.")
            }
            Runtime::Native if has_tokio && only_waits => {
                Some("tokio's tasks have no stack while they await. Try tokio-console.")
            }
            Runtime::Native if !native::has_lines(&text) => Some(
                "lines need debug information. Build with CARGO_PROFILE_RELEASE_DEBUG=1 or -g, and don't strip.",
            ),
            Runtime::Python if python::is_partial(&text) => Some(
                "faulthandler lists only 100 threads, and no asyncio tasks. For all, keep PYTHONPATH and omit -S.",
            ),
            Runtime::Java if text.contains("\"VirtualThread-") => {
                Some("waiting virtual threads are not listed. Try `jcmd PID Thread.dump_to_file`.")
            }
            _ => None,
        }
    }
}
