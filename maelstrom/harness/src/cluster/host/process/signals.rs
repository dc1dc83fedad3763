//! Handles Ctrl-C (SIGINT) and SIGTERM.
//!
//! While an [`Interrupts`] guard exists, the first signal is a *shutdown request*: the test run stops gracefully, and
//! its history is checked and saved. Further signals within [`DEBOUNCE_WINDOW`] count as part of the same request. Such
//! bursts are common. For example, users often press Ctrl-C repeatedly, and the `timeout` command signals both a
//! program and its process group.
//!
//! A signal after that window is a second shutdown request. The user evidently does not want to wait for the checker,
//! so this process terminates. If no guard exists, every signal outside that window terminates the process.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use signal_hook::consts::{SIGINT, SIGTERM};
use signal_hook::iterator::Signals;
use signal_hook::{flag, low_level};

/// Once a shutdown request begins, further signals are ignored for this long.
const DEBOUNCE_WINDOW: Duration = Duration::from_secs(1);

/// The state of the signal handlers. It is global because the handlers must stay installed until the process exits.
/// Removing a handler would leave the signal ignored instead of restoring its default action.
struct Handlers {
    /// Whether a signal arrived. The signal handler sets this flag directly, so that the flag is already set when an
    /// interrupted system call returns.
    was_signaled: Arc<AtomicBool>,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// The number of live [`Interrupts`] guards.
    guard_count: usize,
    /// When the latest shutdown request began, or `None` if there has been no request.
    requested_at: Option<Instant>,
    /// Whether `mark_handled` was called for the latest shutdown request. If so, the next request counts as a first
    /// request again, and does not terminate the process.
    is_handled: bool,
    exit_hook: Option<ExitHook>,
}

/// A callback that runs before a second shutdown request terminates the process.
type ExitHook = Box<dyn FnOnce() + Send>;

static HANDLERS: OnceLock<Handlers> = OnceLock::new();

/// Returns whether a shutdown request is pending.
pub(super) fn has_arrived() -> bool {
    HANDLERS.get().is_some_and(Handlers::has_request)
}

/// A guard that prevents the first signal from terminating this process.
pub struct Interrupts(&'static Handlers);

impl Interrupts {
    /// Starts watching for signals.
    ///
    /// # Errors
    ///
    /// Returns an error if the handlers cannot be installed.
    pub fn watch() -> Result<Interrupts> {
        let handlers = match HANDLERS.get() {
            Some(handlers) => handlers,
            None => Handlers::install().context("setting signal handlers")?,
        };
        handlers.state().guard_count += 1;
        Ok(Interrupts(handlers))
    }

    /// Returns whether a shutdown request is pending.
    pub fn arrived(&self) -> bool {
        self.0.has_request()
    }

    /// Sets a callback that runs just before a second shutdown request terminates this process.
    pub fn set_exit_hook(&self, hook: impl FnOnce() + Send + 'static) {
        self.0.state().exit_hook = Some(Box::new(hook));
    }

    /// Runs `work` without letting a second shutdown request interrupt it. Removes the callback that was set with
    /// [`set_exit_hook`](Interrupts::set_exit_hook).
    pub fn run_uninterrupted<T>(&self, work: impl FnOnce() -> T) -> T {
        // Hold the lock until `work` returns. `Handlers::handle` needs the lock before it can terminate the process.
        let mut state = self.0.state();
        state.exit_hook = None;
        work()
    }

    /// Marks the pending shutdown request as handled. Call this method if the process has acted on the request but
    /// keeps running. The next request then counts as a first request again.
    pub fn mark_handled(&self) {
        let mut state = self.0.state();
        state.is_handled = true;
        self.0.was_signaled.store(false, Ordering::SeqCst);
    }
}

impl Drop for Interrupts {
    fn drop(&mut self) {
        self.0.state().guard_count -= 1;
    }
}

impl Handlers {
    fn install() -> std::io::Result<&'static Handlers> {
        let was_signaled = Arc::new(AtomicBool::new(false));
        for signal in [SIGINT, SIGTERM] {
            flag::register(signal, was_signaled.clone())?;
        }
        let mut signals = Signals::new([SIGINT, SIGTERM])?;
        let handlers = HANDLERS.get_or_init(|| Handlers {
            was_signaled,
            state: Mutex::default(),
        });
        thread::spawn(move || signals.forever().for_each(|signal| handlers.handle(signal)));
        Ok(handlers)
    }

    #[expect(clippy::disallowed_methods, reason = "signals come in real time")]
    fn has_request(&self) -> bool {
        if !self.was_signaled.load(Ordering::SeqCst) {
            return false;
        }
        let mut state = self.state();
        // The caller may drop its guard before the signal thread gets to `Handlers::handle`. Begin the request here, so
        // that the thread does not mistake the signal for one that arrived without a guard.
        state.requested_at.get_or_insert_with(Instant::now);
        // If the latest request has been handled, ignore any further signals within its debounce window.
        !state.is_handled
            || state
                .requested_at
                .is_none_or(|time| time.elapsed() >= DEBOUNCE_WINDOW)
    }

    #[expect(clippy::disallowed_methods, reason = "signals come in real time")]
    fn handle(&self, signal: i32) {
        let mut state = self.state();
        let now = Instant::now();
        if state
            .requested_at
            .is_some_and(|time| now - time < DEBOUNCE_WINDOW)
        {
            return;
        }
        if state.guard_count > 0 {
            let is_first_request =
                state.requested_at.is_none() || std::mem::take(&mut state.is_handled);
            if is_first_request {
                state.requested_at = Some(now);
                return;
            }
        }
        let exit_hook = state.exit_hook.take();
        drop(state);
        if let Some(hook) = exit_hook {
            hook();
        }
        // In a container, this process may be PID 1. The default signal action does not terminate PID 1, so exit
        // explicitly.
        if std::process::id() == 1 {
            std::process::exit(128 + signal);
        }
        // This call terminates the process, which is the default action for SIGINT and SIGTERM.
        let _ = low_level::emulate_default_handler(signal);
    }

    fn state(&self) -> MutexGuard<'_, State> {
        // The state is always consistent, so poisoning can be ignored.
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
