//! A stub that replaces the process supervisor on unsupported platforms. `Supervisor::new` always returns an error.
//! `Supervisor` and `Guest` are enums without variants, so no value of either type exists, and the other methods can
//! never be called.

use std::env::consts::{ARCH, OS};
use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus};
use std::time::Duration;

use crate::{Error, Unavailable};

pub(crate) enum Supervisor {}

impl Supervisor {
    pub(crate) fn new(_: Duration) -> Result<Supervisor, Error> {
        Err(Error::Unavailable(match OS {
            "linux" => Unavailable::Architecture(ARCH),
            // On targets such as WebAssembly, `OS` is empty. Use the name of the architecture in its place.
            "" => Unavailable::OperatingSystem(ARCH),
            _ => Unavailable::OperatingSystem(OS),
        }))
    }

    pub(crate) fn mount(&self, _: &Path, _: &Path) -> Result<(), Error> {
        match *self {}
    }

    pub(crate) fn divert_temporary_files(&self, _: &Path) {
        match *self {}
    }

    pub(crate) fn set_preemption(&self, _: bool) {
        match *self {}
    }

    pub(crate) fn use_real_date(&self) {
        match *self {}
    }

    pub(crate) fn stop_when(&self, _: Box<dyn Fn() -> bool + Send>) {
        match *self {}
    }

    pub(crate) fn unpin(&self) {
        match *self {}
    }

    pub(crate) fn start(&self, _: Command, _: u64, _: Duration) -> Result<Guest, Error> {
        match *self {}
    }
}

/// A program that runs under the supervisor.
pub(crate) enum Guest {}

impl Guest {
    pub(crate) fn write_stdin(&mut self, _: &[u8]) {
        match *self {}
    }

    pub(crate) fn unread_stdin(&self) -> usize {
        match *self {}
    }

    pub(crate) fn has_read_stdin(&self) -> bool {
        match *self {}
    }

    pub(crate) fn next_wake(&self) -> Option<Duration> {
        match *self {}
    }

    pub(crate) fn run(&mut self, _: Duration) -> Result<(), Error> {
        match *self {}
    }

    pub(crate) fn take_stdout(&mut self) -> Vec<u8> {
        match *self {}
    }

    pub(crate) fn take_stderr(&mut self) -> Vec<u8> {
        match *self {}
    }

    pub(crate) fn exit_status(&self) -> Option<ExitStatus> {
        match *self {}
    }

    pub(crate) fn set_clock_offset(&mut self, _: i64) {
        match *self {}
    }

    pub(crate) fn refused_calls(&self) -> Vec<&'static str> {
        match *self {}
    }

    pub(crate) fn has_created_real_files(&self) -> bool {
        match *self {}
    }

    pub(crate) fn watch_directory(&mut self, _: PathBuf) {
        match *self {}
    }

    pub(crate) fn has_changed_directory(&self) -> bool {
        match *self {}
    }

    pub(crate) fn halt_after(&mut self, _: u32, _: u32) {
        match *self {}
    }

    pub(crate) fn cancel_halt(&mut self) {
        match *self {}
    }

    pub(crate) fn halted_before(&self) -> Option<&str> {
        match *self {}
    }

    pub(crate) fn process_ids(&self) -> Vec<i32> {
        match *self {}
    }

    pub(crate) fn release(&mut self, _: i32) {
        match *self {}
    }

    pub(crate) fn signal(&mut self, _: i32, _: i32) {
        match *self {}
    }

    /// Returns how many times the program has stopped under ptrace.
    pub(crate) fn stops(&self) -> u64 {
        match *self {}
    }
}
