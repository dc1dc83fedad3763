//! A cluster that people can watch, break and ask while it runs.
//!
//! The run is an ordinary one, which takes [commands](crate::steering) and reports what happens:
//!
//! ```text
//! page, curl → server → commands → run → updates → state → stream → page
//!                                              ↘ operations → verdict so far
//! ```

mod balancer;
mod faults;
mod guard;
mod metrics;
mod page;
mod server;
mod simulated;
mod state;
mod stream;
mod tracker;
mod updates;
mod verdict;

use std::path::{Path, PathBuf};
use std::sync::mpsc::{Sender, channel};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock};
use std::thread;
use std::time::Duration;

use anyhow::Result;
use serde_json::Value as Json;

pub use simulated::play;
pub(crate) use simulated::{Question, Setting, Variant, play_with, show};
pub(crate) use updates::Reporter;

use self::updates::now;
use crate::http::Server;
use crate::steering::{Given, Person};
use crate::workload::{AnyWorkload, Settings};
use guard::Guard;
use state::State;
use stream::Stream;

/// The interval at which the page hears what is new.
const TICK: Duration = Duration::from_millis(100);

/// The longest wait for pages to hear the end.
const GOODBYE: Duration = Duration::from_secs(1);

/// A live cluster as its server sees it.
pub(crate) struct Live {
    workload: AnyWorkload,
    settings: Settings,
    guard: Guard,
    commands: Sender<Given>,
    /// The run's end of the queue of updates.
    pub reporter: Reporter,
    /// The directory of the run, and how to wake it. Set as soon as the run has a host.
    run: OnceLock<(PathBuf, Wake)>,
    state: Mutex<State>,
    stream: Arc<Stream>,
}

type Wake = Box<dyn Fn() + Send + Sync>;

impl Live {
    /// Listens on this machine only. Returns also the source of the commands that people give.
    ///
    /// # Errors
    ///
    /// The port is taken.
    pub fn start(
        workload: &AnyWorkload,
        settings: &Settings,
        port: u16,
    ) -> Result<(Arc<Live>, Person)> {
        let server = Server::listen("127.0.0.1", port)?;
        let (commands, person) = Person::new();
        let live = Arc::new(Live {
            workload: workload.clone(),
            settings: settings.clone(),
            guard: Guard::new(server.address()),
            commands,
            reporter: Reporter::default(),
            run: OnceLock::new(),
            state: Mutex::new(State::new(workload.clone(), settings.clone(), now())),
            stream: Arc::default(),
        });
        // The threads end with the program.
        let (answering, watching) = (live.clone(), live.clone());
        thread::spawn(move || server.run(answering));
        thread::spawn(move || watching.watch());
        Ok((live, person))
    }

    /// Returns the address of the page, which is the base of all others.
    pub fn address(&self) -> String {
        self.guard.base()
    }

    /// Tells where the run is, and how to wake it.
    pub fn attach(&self, directory: &Path, wake: impl Fn() + Send + Sync + 'static) {
        // There is one run.
        let _ = self.run.set((directory.to_owned(), Box::new(wake)));
    }

    /// Tells the pages the final verdict, and ends their streams.
    pub fn end(&self, verdict: Json) {
        let mut state = self.state();
        state.verdict = verdict;
        state.is_over = true;
        drop(state);
        self.tell(self.reporter.take());
        self.stream.end();
        let until = now() + GOODBYE;
        while self.stream.has_readers() && now() < until {
            thread::sleep(TICK / 10);
        }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().expect("the state takes any news")
    }

    /// Takes the news again and again, for as long as the program runs.
    fn watch(self: Arc<Live>) {
        let (operations, judged) = channel();
        let judge = self.clone();
        thread::spawn(move || {
            verdict::judge(&judge.workload, &judge.settings, &judged, |verdict| {
                let mut state = judge.state();
                if !state.is_over {
                    state.verdict = verdict;
                }
            });
        });
        loop {
            thread::sleep(TICK);
            let updates = self.reporter.take();
            // The judge ends only if a checker panics outside of its guard.
            if !updates.operations.is_empty() {
                let _ = operations.send(updates.operations.clone());
            }
            self.tell(updates);
        }
    }

    /// Brings the state up to date, and tells those who watch.
    fn tell(&self, updates: updates::Updates) {
        let mut state = self.state();
        let changes = state.take(updates);
        if self.stream.is_wanted() {
            let part = changes.with(state.summary(now()));
            drop(state);
            self.stream.push(&part.to_string());
        }
    }
}
