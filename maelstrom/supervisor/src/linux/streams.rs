//! The pipes for the standard streams of a guest (a supervised program).
//!
//! The capacity of a new pipe depends on how many pipes the user has open, so it can differ between runs. To make runs
//! reproducible, the supervisor shrinks the stdin pipe to a fixed capacity of two pages. It does the same to every pipe
//! that the guest creates.
//!
//! The stdout and stderr pipes are not shrunk, because larger pipes are faster. Their capacity cannot affect the guest,
//! because the supervisor drains a full output pipe immediately.

use std::collections::VecDeque;
use std::io::{self, ErrorKind, PipeReader, PipeWriter, Write};
use std::os::fd::AsFd;
use std::process::Command;

use rustix::buffer::spare_capacity;
use rustix::fs::Stat;

use super::descriptor::Descriptor;
use super::kernel::pipe;

// Indices into `Streams::outputs`.
const STDOUT: usize = 0;
const STDERR: usize = 1;

/// The default capacity of a pipe in bytes. A single read of this size empties the pipe.
const PIPE_CAPACITY: usize = 64 * 1024;

pub(crate) struct Streams {
    stdin: PipeWriter,
    /// The input that is waiting for space in the stdin pipe.
    pub input: VecDeque<u8>,
    /// Standard output and standard error.
    pub outputs: [Output; 2],
}

pub(crate) struct Output {
    pub pipe: PipeReader,
    /// The pipe's metadata, which is used to recognize file descriptors that refer to this pipe.
    stat: Stat,
    /// The bytes that have been read from the pipe, but that `take` has not returned yet.
    pub bytes: Vec<u8>,
}

impl Streams {
    /// Connects the streams of `command` to new pipes.
    pub(crate) fn connect(command: &mut Command) -> io::Result<Streams> {
        let (guest_stdin, stdin) = io::pipe()?;
        pipe::shrink(stdin.as_fd());
        let (stdout, guest_stdout) = io::pipe()?;
        let (stderr, guest_stderr) = io::pipe()?;
        command
            .stdin(guest_stdin)
            .stdout(guest_stdout)
            .stderr(guest_stderr);
        for pipe in [stdin.as_fd(), stdout.as_fd(), stderr.as_fd()] {
            rustix::io::ioctl_fionbio(pipe, true)?;
        }
        Ok(Streams {
            stdin,
            input: VecDeque::new(),
            outputs: [Output::new(stdout)?, Output::new(stderr)?],
        })
    }

    /// Moves bytes from `input` into the stdin pipe, until `input` is empty or the pipe is full.
    pub(crate) fn feed_stdin(&mut self) {
        if self.input.is_empty() {
            return;
        }
        match self.stdin.write(self.input.make_contiguous()) {
            Ok(count) => drop(self.input.drain(..count)),
            Err(error) if error.kind() == ErrorKind::WouldBlock => {}
            // The guest has closed its standard input.
            Err(_) => self.input.clear(),
        }
    }

    /// Returns whether the guest has read all input, which means that both `input` and the stdin pipe are empty.
    pub(crate) fn is_stdin_empty(&self) -> bool {
        self.input.is_empty() && rustix::io::ioctl_fionread(&self.stdin) == Ok(0)
    }

    /// Drains the stdout and stderr pipes into their buffers.
    pub(crate) fn drain(&mut self) {
        self.outputs.iter_mut().for_each(Output::drain);
    }

    /// Returns the output stream that `file` refers to, if any.
    pub(crate) fn find_output_stream(&mut self, file: &Descriptor) -> Option<&mut Output> {
        self.outputs
            .iter_mut()
            .find(|output| file.is_same_file(&output.stat))
    }

    /// Returns whether `file` refers to the stdin pipe.
    pub(crate) fn is_stdin(&self, file: &Descriptor) -> bool {
        rustix::fs::fstat(&self.stdin).is_ok_and(|stat| file.is_same_file(&stat))
    }

    pub(crate) fn take_stdout(&mut self) -> Vec<u8> {
        self.outputs[STDOUT].take()
    }

    pub(crate) fn take_stderr(&mut self) -> Vec<u8> {
        self.outputs[STDERR].take()
    }

    /// Returns whether the stdout buffer holds any bytes.
    pub(crate) fn has_buffered_stdout(&self) -> bool {
        !self.outputs[STDOUT].bytes.is_empty()
    }

    /// Returns the total number of bytes in the stdout and stderr buffers.
    pub(crate) fn buffered_output_len(&self) -> usize {
        self.outputs.iter().map(|output| output.bytes.len()).sum()
    }
}

impl Output {
    fn new(pipe: PipeReader) -> io::Result<Output> {
        Ok(Output {
            stat: rustix::fs::fstat(&pipe)?,
            pipe,
            bytes: Vec::new(),
        })
    }

    /// Empties the pipe into `bytes`.
    pub(crate) fn drain(&mut self) {
        loop {
            self.bytes.reserve(PIPE_CAPACITY);
            let count = rustix::io::read(&self.pipe, spare_capacity(&mut self.bytes));
            if count.unwrap_or(0) < PIPE_CAPACITY {
                return;
            }
        }
    }

    /// Removes and returns the buffered bytes. The bytes are copied rather than moved, so that the buffer keeps its
    /// large allocation.
    fn take(&mut self) -> Vec<u8> {
        let bytes = self.bytes.clone();
        self.bytes.clear();
        bytes
    }
}
