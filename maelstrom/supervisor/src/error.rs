//! The reasons why a program cannot be simulated.

use std::time::Duration;
use std::{fmt, io};

/// A reason why a *guest* cannot start or continue. A guest is a program that the supervisor runs in virtual time. The
/// `Display` texts refer to the guest as "it".
#[derive(Debug)]
pub enum Error {
    /// This machine cannot supervise any program.
    Unavailable(Unavailable),
    /// The program cannot be executed.
    Spawn(io::Error),
    /// The guest does something that cannot be simulated.
    Unsupported {
        /// The unsupported feature, such as "the system call ptrace".
        what: String,
    },
    /// A thread computes without ever waiting, so virtual time cannot advance.
    Spin {
        /// The CPU time that the thread used before it was stopped.
        cpu_time: Duration,
    },
    /// The guest's threads compute so much between waits that virtual time barely advances.
    Busy {
        /// The CPU time that the guest used in one virtual second.
        cpu_time: Duration,
    },
    /// A thread is blocked in the kernel, waiting for an event from outside the simulation.
    Blocked {
        /// The name of the system call.
        call: String,
    },
    /// One of the supervisor's own system calls failed.
    System {
        /// The action that failed, such as "create pipes".
        action: &'static str,
        /// The kernel's error.
        source: io::Error,
    },
}

/// A reason why this machine cannot supervise any program.
#[derive(Debug)]
pub enum Unavailable {
    /// The operating system is not Linux. The string names the actual operating system.
    OperatingSystem(&'static str),
    /// The processor architecture is neither x86-64 nor aarch64. The string names the actual architecture.
    Architecture(&'static str),
    /// The kernel lacks a required feature, or a security policy forbids its use.
    Denied {
        /// The name of the kernel feature, such as "ptrace".
        facility: &'static str,
        /// The kernel's error.
        source: io::Error,
    },
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Error::Unavailable(reason) => reason.fmt(f),
            Error::Spawn(source) => write!(f, "it cannot be executed: {source}"),
            Error::Unsupported { what } => write!(f, "it uses {what}, which cannot be simulated"),
            Error::Spin { cpu_time } => write!(
                f,
                "a thread computed for {} s without waiting",
                cpu_time.as_secs()
            ),
            Error::Busy { cpu_time } => write!(
                f,
                "it computed for {} s in one virtual second",
                cpu_time.as_secs()
            ),
            Error::Blocked { call } => write!(
                f,
                "a thread is blocked in the system call {call}, which cannot be simulated"
            ),
            Error::System { action, source } => {
                write!(f, "the supervisor cannot {action}: {source}")
            }
        }
    }
}

impl fmt::Display for Unavailable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Unavailable::OperatingSystem(name) => {
                write!(f, "simulating a program needs Linux, and this is {name}")
            }
            Unavailable::Architecture(name) => write!(
                f,
                "simulating a program needs an x86-64 or aarch64 processor, and this is {name}"
            ),
            Unavailable::Denied { facility, source } => write!(
                f,
                "simulating a program needs {facility}, which this system denies: {source}"
            ),
        }
    }
}

impl std::error::Error for Error {}
