//! Ctrl-C and SIGTERM.
//!
//! While [`Interrupts`] are watched, a signal asks for an orderly end: the run stops, and what it saw is
//! judged and saved. `timeout` signals a program and then its whole group, and people press Ctrl-C several
//! times, so signals that follow within [`SAME_REQUEST`] mean the same. A later one comes from a user who does
//! not want to wait any longer, for an analysis for example, and ends this process. While nothing is watched,
//! every signal does.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use signal_hook::consts::{SIGINT, SIGTERM};
use signal_hook::iterator::Signals;
use signal_hook::{flag, low_level};

/// The time after a signal in which further ones do not count.
const SAME_REQUEST: Duration = Duration::from_secs(1);

/// What a signal does. There is one for the whole process, because handlers cannot be removed: the signal
/// would be ignored from then on.
struct Handlers {
    /// Whether a signal arrived. The handler itself sets it, so that an interrupted system call finds it set.
    arrived: Arc<AtomicBool>,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// The number of [`Interrupts`] that are watched.
    watchers: usize,
    asked_at: Option<Instant>,
    /// Whether the last request was met, so that another one counts as the first.
    is_met: bool,
    last_act: Option<LastAct>,
}

/// What is done before a second request ends the process.
type LastAct = Box<dyn FnOnce() + Send>;

static HANDLERS: OnceLock<Handlers> = OnceLock::new();

/// Keeps the first signal from ending this process, until it is dropped.
pub struct Interrupts(&'static Handlers);

impl Interrupts {
    /// Starts to watch for signals.
    ///
    /// # Errors
    ///
    /// The handlers cannot be set.
    pub fn watch() -> Result<Interrupts> {
        let handlers = match HANDLERS.get() {
            Some(handlers) => handlers,
            None => Handlers::install().context("setting signal handlers")?,
        };
        handlers.state().watchers += 1;
        Ok(Interrupts(handlers))
    }

    /// Returns whether a signal arrived since this process first watched for them.
    pub fn arrived(&self) -> bool {
        if !self.0.arrived.load(Ordering::SeqCst) {
            return false;
        }
        let state = self.0.state();
        let asked_at = state.asked_at.filter(|_| state.is_met);
        asked_at.is_none_or(|asked_at| asked_at.elapsed() >= SAME_REQUEST)
    }

    /// Sets what is done if the user asks a second time, right before this process ends.
    pub fn before_the_end(&self, act: impl FnOnce() + Send + 'static) {
        self.0.state().last_act = Some(Box::new(act));
    }

    /// Does something that no second request interrupts, and that replaces what
    /// [`before_the_end`](Interrupts::before_the_end) set.
    pub fn undisturbed<T>(&self, work: impl FnOnce() -> T) -> T {
        let mut state = self.0.state();
        state.last_act = None;
        work()
    }

    /// Goes on although a signal arrived, because what the user asked for happens. Another request counts
    /// as the first.
    pub fn meet(&self) {
        let mut state = self.0.state();
        state.is_met = true;
        self.0.arrived.store(false, Ordering::SeqCst);
    }
}

impl Drop for Interrupts {
    fn drop(&mut self) {
        self.0.state().watchers -= 1;
    }
}

impl Handlers {
    fn install() -> std::io::Result<&'static Handlers> {
        let arrived = Arc::new(AtomicBool::new(false));
        for signal in [SIGINT, SIGTERM] {
            flag::register(signal, arrived.clone())?;
        }
        let mut signals = Signals::new([SIGINT, SIGTERM])?;
        let handlers = HANDLERS.get_or_init(|| Handlers {
            arrived,
            state: Mutex::default(),
        });
        thread::spawn(move || signals.forever().for_each(|signal| handlers.handle(signal)));
        Ok(handlers)
    }

    #[expect(clippy::disallowed_methods, reason = "signals come in real time")]
    fn handle(&self, signal: i32) {
        let mut state = self.state();
        let now = Instant::now();
        if state.watchers > 0 {
            let asked_at = *state.asked_at.get_or_insert(now);
            if now - asked_at < SAME_REQUEST {
                return;
            }
            if std::mem::take(&mut state.is_met) {
                state.asked_at = Some(now);
                return;
            }
        }
        let last_act = state.last_act.take();
        drop(state);
        if let Some(act) = last_act {
            act();
        }
        // Signals do not end process 1, which is the first one of a container.
        if std::process::id() == 1 {
            std::process::exit(128 + signal);
        }
        // SIGINT and SIGTERM have a default, which does not return.
        let _ = low_level::emulate_default_handler(signal);
    }

    fn state(&self) -> MutexGuard<'_, State> {
        // The state is whole at any time.
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
