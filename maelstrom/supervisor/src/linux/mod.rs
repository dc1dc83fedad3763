//! The implementation of the supervisor for Linux on x86-64 and aarch64. The supervisor runs programs under ptrace and
//! in virtual time. These programs are called *guests*. The public `Supervisor` at the crate root wraps this
//! implementation and documents its methods.
//!
//! Only the modules `arch` and `kernel` contain `unsafe` code.

#[allow(unsafe_code)]
mod arch;
mod binary;
mod budget;
mod calendar;
mod calls;
mod clock;
mod descriptor;
mod endless_loop;
mod exec;
mod file_watch;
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
use calendar::Calendar;
pub(crate) use guest::Guest;
use kernel::cpu::PinGuard;
use mounts::Mounts;
use preempt::points::SyncPointCache;
use watchdog::Watchdog;

/// The wall-clock time of every guest at virtual time zero (28 May 2026), as a duration since the Unix epoch.
///
/// No real file looks newer than this date. Guests see all later timestamps within the hour before it, in their true
/// order. The date is recent, because many ID generators count time from a recent custom epoch and need a clock that is
/// past that epoch.
const WALL_CLOCK_ORIGIN: Duration = Duration::from_secs(1_780_000_000);

/// The state that a supervisor shares with its guests. Each guest refers to this state through an `Rc`, so a guest is
/// not `Send`. This is deliberate: ptrace lets only the tracing thread control a guest.
struct SharedState {
    /// A thread that interrupts a guest if the guest runs or blocks for too long without a ptrace stop.
    watchdog: Watchdog,
    /// The CPU time that a guest's thread may use between two ptrace stops.
    max_cpu_time: Duration,
    calendar: RefCell<Calendar>,
    mounts: RefCell<Mounts>,
    preemption_enabled: Cell<bool>,
    /// The locations of the lock operations in each guest binary. If preemption is enabled, the supervisor may pause a
    /// guest's thread at these locations.
    sync_points: RefCell<SyncPointCache>,
    /// Keeps the supervisor's thread pinned to one core until this state is dropped, or the guard is taken.
    pin: Cell<Option<PinGuard>>,
}

pub(crate) struct Supervisor(Rc<SharedState>);

impl Supervisor {
    pub(crate) fn new(max_cpu_time: Duration) -> Result<Supervisor, Error> {
        // Start the watchdog thread before pinning this thread, so that the watchdog does not inherit the CPU affinity.
        let watchdog = Watchdog::start(max_cpu_time).map_err(system_error("start its watchdog"))?;
        let pin =
            PinGuard::pin_to_least_used_core().map_err(system_error("pin its thread to a core"))?;
        Ok(Supervisor(Rc::new(SharedState {
            watchdog,
            max_cpu_time,
            calendar: RefCell::new(Calendar::simulated()),
            mounts: RefCell::default(),
            preemption_enabled: Cell::new(false),
            sync_points: RefCell::default(),
            pin: Cell::new(Some(pin)),
        })))
    }

    /// Makes `directory` available to guests at `guest_path`, such as `/data`.
    pub(crate) fn mount(&self, directory: &Path, guest_path: &Path) -> Result<(), Error> {
        let mut mounts = self.0.mounts.borrow_mut();
        mounts
            .add(directory, guest_path)
            .map_err(system_error("read a directory"))
    }

    /// Stores the guests' temporary files in `directory` instead of `/tmp`.
    pub(crate) fn divert_temporary_files(&self, directory: &Path) {
        self.0.mounts.borrow_mut().temporary_directory = Some(directory.to_owned());
    }

    pub(crate) fn set_preemption(&self, preemption_enabled: bool) {
        self.0.preemption_enabled.set(preemption_enabled);
    }

    pub(crate) fn use_real_date(&self) {
        self.0.calendar.replace(Calendar::real());
    }

    pub(crate) fn stop_when(&self, should_stop: Box<dyn Fn() -> bool + Send>) {
        self.0.watchdog.stop_when(should_stop);
    }

    pub(crate) fn unpin(&self) {
        self.0.pin.take();
    }

    pub(crate) fn start(&self, command: Command, seed: u64, now: Duration) -> Result<Guest, Error> {
        Guest::start(Rc::clone(&self.0), command, seed, now)
    }
}

/// Returns a function that turns a kernel error into [`Error::System`]. `action` says what the supervisor was trying to
/// do.
fn system_error<E: Into<io::Error>>(action: &'static str) -> impl Fn(E) -> Error {
    move |source| Error::System {
        action,
        source: source.into(),
    }
}

/// Returns a function that turns a kernel error into [`Unavailable::Denied`]. `facility` names the kernel feature that
/// the supervisor was trying to use.
fn denied_error<E: Into<io::Error>>(facility: &'static str) -> impl Fn(E) -> Error {
    move |source| {
        Error::Unavailable(Unavailable::Denied {
            facility,
            source: source.into(),
        })
    }
}

fn unsupported_error(what: impl Into<String>) -> Error {
    Error::Unsupported { what: what.into() }
}
