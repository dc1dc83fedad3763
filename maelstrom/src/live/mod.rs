//! A live cluster. While it runs, users can watch it, send it requests, and inject faults.
//!
//! A live cluster is an ordinary test run that accepts [commands](crate::steering). An HTTP server receives the
//! commands from the cluster's web page or from `curl`. The run reports its progress as *updates*. The server applies
//! the updates to its own state, and streams the changes back to the page. Meanwhile, a checker computes a provisional
//! verdict from the history so far.
//!
//! ```text
//! page, curl → server → commands → run → updates → state → stream → page
//!                                              ↘ operations → provisional verdict
//! ```

mod balancer;
mod exchanges;
mod faults;
mod form;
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
use std::sync::mpsc::channel;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock};
use std::thread;
use std::time::Duration;

use anyhow::Result;
use serde_json::Value as Json;

pub(crate) use form::LiveSteering;
pub use simulated::play;
pub(crate) use simulated::{
    OmittedRequest, PageData, RunParameters, RunRequest, ShownRun, serve_cluster_page,
    serve_simulation,
};
pub(crate) use updates::Reporter;

use self::updates::now;
use crate::http::Server;
use crate::spec::TestSpec;
use crate::workload::{AnyWorkload, Settings};
use form::Senders;
use guard::Guard;
use state::State;
use stream::Stream;

/// How often the server applies the run's updates and refreshes the web page.
const TICK_INTERVAL: Duration = Duration::from_millis(100);

/// The maximum time to wait for the open browser pages to receive the final update.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(1);

/// Message bodies and operation values are shortened to this many characters before they are sent to the page.
const MAX_TEXT_CHARS: usize = 1000;

/// The server's view of a live cluster.
pub(crate) struct Live {
    workload: AnyWorkload,
    settings: Settings,
    /// Rejects requests that lack the cluster's secret token.
    guard: Guard,
    /// Whether a nemesis injects faults beside those of the user.
    has_nemesis: bool,
    /// Whether the run resumes a stored one, whose cuts it takes over as if commands had made them.
    is_resumed: bool,
    commands: Senders,
    /// The handle through which the run queues its updates for the server.
    pub reporter: Reporter,
    /// The run's output directory, and a function that wakes the run. Both are set when the run starts.
    run: OnceLock<(PathBuf, WakeFn)>,
    state: Mutex<State>,
    /// The stream of server-sent events to the open pages.
    stream: Arc<Stream>,
}

/// A function that wakes the run, so that the run reads any new commands.
type WakeFn = Box<dyn Fn() + Send + Sync>;

impl Live {
    /// Starts the server on localhost. Returns the cluster, and the source that delivers the user's
    /// commands to the run.
    ///
    /// # Errors
    ///
    /// Returns an error if the port is in use.
    pub(crate) fn start(
        spec: &TestSpec,
        port: u16,
        is_resumed: bool,
    ) -> Result<(Arc<Live>, LiveSteering)> {
        let TestSpec {
            workload, settings, ..
        } = spec;
        let server = Server::listen("127.0.0.1", port)?;
        let reporter = Reporter::new(workload);
        let (commands, command_source) = LiveSteering::new(reporter.clone());
        let live = Arc::new(Live {
            workload: workload.clone(),
            settings: settings.clone(),
            guard: Guard::new(server.address()),
            has_nemesis: !spec.config.faults().is_empty(),
            is_resumed,
            commands,
            reporter,
            run: OnceLock::new(),
            state: Mutex::new(State::new(workload.clone(), settings.clone())),
            stream: Arc::default(),
        });
        // These threads run until the process exits.
        let live_for_server = live.clone();
        let live_for_updates = live.clone();
        thread::spawn(move || server.run(live_for_server));
        thread::spawn(move || live_for_updates.process_updates());
        Ok((live, command_source))
    }

    /// Returns the URL of the cluster's web page. All other URLs of the cluster are relative to it.
    pub(crate) fn page_url(&self) -> String {
        self.guard.base_url()
    }

    /// Registers the run's directory, and a function that wakes the run.
    pub(crate) fn attach_run(&self, directory: &Path, wake: impl Fn() + Send + Sync + 'static) {
        // `set` cannot fail, because a cluster has only one run.
        let _ = self.run.set((directory.to_owned(), Box::new(wake)));
    }

    /// Sends the final verdict to the open pages, and closes their streams.
    pub(crate) fn publish_final_verdict(&self, verdict: Json) {
        let mut state = self.state();
        state.verdict = verdict;
        state.is_over = true;
        let mut event = state.apply(self.reporter.take_updates(), now());
        // A page that has only just opened can no longer ask for the past.
        event["past"] = state.past();
        self.stream.push(&event.to_string());
        self.stream.close();
        drop(state);
        let deadline = now() + SHUTDOWN_TIMEOUT;
        while self.stream.has_readers() && now() < deadline {
            thread::sleep(TICK_INTERVAL / 10);
        }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state
            .lock()
            .expect("updating the state does not panic")
    }

    /// Processes the run's updates once per tick, until the run is over.
    fn process_updates(self: Arc<Live>) {
        let (operation_sender, operation_receiver) = channel();
        let live = self.clone();
        thread::spawn(move || {
            verdict::check_periodically(
                &live.workload,
                &live.settings,
                &operation_receiver,
                |verdict| {
                    let mut state = live.state();
                    if !state.is_over {
                        state.verdict = verdict;
                    }
                },
            );
        });
        loop {
            thread::sleep(TICK_INTERVAL);
            // Holding the lock until the event is in the stream keeps the final event the last one.
            let mut state = self.state();
            if state.is_over {
                return;
            }
            let updates = self.reporter.take_updates();
            // Pass new operations to the checker thread. Sending fails only if that thread has died from an uncaught
            // panic.
            if !updates.operations.is_empty() {
                let _ = operation_sender.send(updates.operations.clone());
            }
            self.stream.push(&state.apply(updates, now()).to_string());
        }
    }
}
