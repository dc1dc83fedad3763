//! One node process and its pipes.

use std::fs;
use std::io::{ErrorKind, Read, Write};
use std::os::fd::AsFd;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Child, ChildStderr, ChildStdin, ChildStdout, Stdio};

use anyhow::{Context, Result};
use rustix::event::{PollFd, PollFlags};
use rustix::process::{Pid, Signal};

use super::command::{Command, SHELL, SHELL_HINT, node_command};
use super::guard::{Guard, MARKER};

/// A pipe of a process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Pipe {
    Stdin,
    Stdout,
    Stderr,
}

/// A node process, which is killed on drop.
pub(super) struct Process {
    pub(super) child: Child,
    stdin: ChildStdin,
    /// `None` once the process has closed the pipe, for example by exiting.
    pub(super) stdout: Option<ChildStdout>,
    stderr: Option<ChildStderr>,
    /// The node's buffered input. The first `written` bytes have already been written to the pipe.
    outgoing: Vec<u8>,
    written: usize,
    /// Whether the program runs in a shell because it has no `#!` line.
    in_shell: bool,
}

impl Process {
    /// Starts a process with non-blocking pipes and the data directory `data`. If `is_watched` is set, the node is
    /// asked to report its state. The process inherits the working directory, so that its arguments can be relative
    /// paths.
    ///
    /// # Errors
    ///
    /// Returns an error if the program cannot be run.
    pub(super) fn spawn(
        command: &Command,
        data: &Path,
        is_watched: bool,
        guard: Option<&Guard>,
    ) -> Result<Process> {
        let start = |program: &Path, script: Option<&Path>| {
            node_command(program, data, is_watched)
                .envs(guard.map(|guard| (MARKER, guard.run_id())))
                .args(script)
                .args(&command.arguments)
                .stdin(Stdio::piped())
                .stdout(Stdio::piped())
                .stderr(Stdio::piped())
                // The node gets its own process group, so that its child processes die with it, and
                // so that a Ctrl-C reaches this process and not the nodes.
                .process_group(0)
                .spawn()
        };
        let program = command.program.as_path();
        let (child, in_shell) = match start(program, None) {
            Err(error)
                if error.raw_os_error() == Some(rustix::io::Errno::NOEXEC.raw_os_error())
                    && command.lacks_shebang() =>
            {
                (start(Path::new(SHELL), Some(program)), true)
            }
            started => (started, false),
        };
        let mut child = child.map_err(|error| command.explain(error))?;
        let pipes = (child.stdin.take(), child.stdout.take(), child.stderr.take());
        let (Some(stdin), Some(stdout), Some(stderr)) = pipes else {
            unreachable!("all three streams of the process are pipes")
        };
        for pipe in [stdin.as_fd(), stdout.as_fd(), stderr.as_fd()] {
            rustix::io::ioctl_fionbio(pipe, true).context("making a pipe non-blocking")?;
        }
        Ok(Process {
            child,
            stdin,
            stdout: Some(stdout),
            stderr: Some(stderr),
            outgoing: Vec::new(),
            written: 0,
            in_shell,
        })
    }

    /// Adds the pipes to poll: stdin if input is buffered, and the outputs that are still open.
    pub(super) fn watch<'a>(&'a self, mut add: impl FnMut(Pipe, PollFd<'a>)) {
        if self.written < self.outgoing.len() {
            add(Pipe::Stdin, PollFd::new(&self.stdin, PollFlags::OUT));
        }
        if let Some(stdout) = &self.stdout {
            add(Pipe::Stdout, PollFd::new(stdout, PollFlags::IN));
        }
        if let Some(stderr) = &self.stderr {
            add(Pipe::Stderr, PollFd::new(stderr, PollFlags::IN));
        }
    }

    /// Returns the process group ID, which equals the process ID.
    pub(super) fn group(&self) -> Pid {
        Pid::from_child(&self.child)
    }

    /// Sends SIGKILL to the process and its descendants, without waiting for them to exit.
    pub(super) fn kill(&mut self) {
        // Look for descendants only while the process is running: once it is reaped, its ID may be reused.
        let descendants = match self.child.try_wait() {
            Ok(None) => descendants(self.group()),
            _ => Vec::new(),
        };
        // Kill the whole group: a node may be a script that started the real program.
        let _ = rustix::process::kill_process_group(self.group(), Signal::KILL);
        let _ = self.child.kill();
        for descendant in descendants {
            let _ = rustix::process::kill_process(descendant, Signal::KILL);
        }
    }

    /// Appends a line to the node's input.
    pub(super) fn write_line(&mut self, line: &[u8]) {
        self.outgoing.extend_from_slice(line);
        self.outgoing.push(b'\n');
    }

    /// Returns the number of bytes of the node's input that did not fit into its pipe yet.
    pub(super) fn unread_bytes(&self) -> usize {
        self.outgoing.len() - self.written
    }

    /// Writes as much of the node's input as its pipe has room for.
    pub(super) fn flush(&mut self) {
        while self.written < self.outgoing.len() {
            match self.stdin.write(&self.outgoing[self.written..]) {
                Ok(count) => self.written += count,
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                Err(error) if error.kind() == ErrorKind::WouldBlock => break,
                // Discard the input, because the process has stopped reading. Its exit is detected elsewhere.
                Err(_) => self.written = self.outgoing.len(),
            }
        }
        if self.written == self.outgoing.len() {
            self.outgoing.clear();
            self.written = 0;
        } else if self.written > self.unread_bytes().max(1 << 20) {
            // Compact only when most of the buffer has been written, to avoid moving a long backlog repeatedly.
            self.outgoing.drain(..self.written);
            self.written = 0;
        }
    }

    /// Reads one chunk of an output without blocking.
    pub(super) fn read<'a>(&mut self, pipe: Pipe, buffer: &'a mut [u8]) -> Chunk<'a> {
        match pipe {
            Pipe::Stdin => Chunk::Nothing,
            Pipe::Stdout => read_chunk(&mut self.stdout, buffer),
            Pipe::Stderr => read_chunk(&mut self.stderr, buffer),
        }
    }

    /// Returns advice for the report about this process's exit, if there is any.
    pub(super) fn exit_hint(&self) -> Option<&'static str> {
        self.in_shell.then_some(SHELL_HINT)
    }
}

/// Returns the descendants of a process, including those that left its group. This works only on Linux. Elsewhere, the
/// [`Guard`] finds them when the run ends.
fn descendants(root: Pid) -> Vec<Pid> {
    let mut found = Vec::new();
    let mut unvisited = vec![root];
    while let Some(parent) = unvisited.pop() {
        let threads = fs::read_dir(format!("/proc/{}/task", parent.as_raw_nonzero()));
        for thread in threads.into_iter().flatten().flatten() {
            let list = fs::read_to_string(thread.path().join("children")).unwrap_or_default();
            let children = list
                .split_whitespace()
                .filter_map(|child| Pid::from_raw(child.parse().ok()?));
            found.extend(children.clone());
            unvisited.extend(children);
        }
    }
    found
}

/// The result of one read from a pipe.
pub(super) enum Chunk<'a> {
    /// These bytes were read, and there may be more.
    Bytes(&'a [u8]),
    /// Nothing can be read now.
    Nothing,
    /// The process has just closed the pipe.
    End,
}

/// Reads from a pipe, and drops the pipe at end of file.
fn read_chunk<'a>(pipe: &mut Option<impl Read>, buffer: &'a mut [u8]) -> Chunk<'a> {
    let Some(reader) = pipe else {
        return Chunk::Nothing;
    };
    match reader.read(buffer) {
        Ok(count @ 1..) => Chunk::Bytes(&buffer[..count]),
        Err(error) if error.kind() == ErrorKind::WouldBlock => Chunk::Nothing,
        Err(error) if error.kind() == ErrorKind::Interrupted => Chunk::Bytes(&[]),
        Ok(0) | Err(_) => {
            *pipe = None;
            Chunk::End
        }
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        self.kill();
    }
}
