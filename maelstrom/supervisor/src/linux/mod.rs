//! The supervisor for Linux on x86-64 and aarch64.
//!
//! Only the modules `arch` and `kernel` contain `unsafe` code.

#[allow(unsafe_code)]
mod arch;
mod binary;
mod budget;
mod calls;
mod clock;
mod descriptor;
mod exec;
mod filter;
mod go;
mod guest;
#[allow(unsafe_code)]
mod kernel;
mod lifecycle;
mod mounts;
mod preempt;
mod scheduler;
mod streams;
mod thread;
mod watchdog;

use std::cell::{Cell, RefCell};
use std::io;
use std::path::Path;
use std::process::Command;
use std::rc::Rc;
use std::time::Duration;

use crate::{Error, Unavailable};
pub use guest::Guest;
use kernel::cpu::Pin;
use mounts::Mounts;
use preempt::points::Points;
use watchdog::Watchdog;

/// The state that a supervisor shares with its guests. Holding it in an `Rc` makes a guest `!Send`, which keeps the
/// guest on the thread that traces it.
struct Shared {
    watchdog: Watchdog,
    max_computation: Duration,
    mounts: RefCell<Mounts>,
    preempts: Cell<bool>,
    points: RefCell<Points>,
    _pin: Pin,
}

pub struct Supervisor(Rc<Shared>);

impl Supervisor {
    pub fn new(max_computation: Duration) -> Result<Supervisor, Error> {
        // Start the watchdog thread first, so that it does not inherit this thread's CPU affinity.
        let watchdog = Watchdog::start(max_computation).map_err(failed("start its watchdog"))?;
        let _pin = Pin::to_least_used_core().map_err(failed("pin its thread to a core"))?;
        Ok(Supervisor(Rc::new(Shared {
            watchdog,
            max_computation,
            mounts: RefCell::default(),
            preempts: Cell::new(false),
            points: RefCell::default(),
            _pin,
        })))
    }

    pub fn mount(&self, directory: &Path, name: &Path) -> Result<(), Error> {
        let mut mounts = self.0.mounts.borrow_mut();
        mounts
            .add(directory, name)
            .map_err(failed("read a directory"))
    }

    pub fn divert_temporary_files(&self, directory: &Path) {
        self.0.mounts.borrow_mut().temporary = Some(directory.to_owned());
    }

    pub fn set_preemption(&self, preempts: bool) {
        self.0.preempts.set(preempts);
    }

    pub fn start(&self, command: Command, seed: u64, now: Duration) -> Result<Guest, Error> {
        Guest::start(Rc::clone(&self.0), command, seed, now)
    }
}

/// Returns a function that turns a kernel error into [`Error::System`].
fn failed<E: Into<io::Error>>(action: &'static str) -> impl Fn(E) -> Error {
    move |source| Error::System {
        action,
        source: source.into(),
    }
}

/// Returns a function that turns a kernel error into [`Unavailable::Denied`].
fn denied<E: Into<io::Error>>(facility: &'static str) -> impl Fn(E) -> Error {
    move |source| {
        Error::Unavailable(Unavailable::Denied {
            facility,
            source: source.into(),
        })
    }
}

fn unsupported(what: impl Into<String>) -> Error {
    Error::Unsupported { what: what.into() }
}
