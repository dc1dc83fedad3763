//! Serves a web page on which the user controls a simulated cluster. The user issues *commands*, for example to inject
//! a fault or to send a client request.
//!
//! The seed and the commands fully determine a run, so the server does not keep a cluster running. After each command,
//! the page asks the server to compute the whole run again. The server keeps the parameters of the latest run, which
//! every tab follows.

use std::path::Path;
use std::sync::mpsc::{RecvTimeoutError, Sender, channel};
use std::sync::{Arc, Mutex, MutexGuard};
use std::thread;

use anyhow::{Context as _, Result};
use eddy_harness::analysis::explanation::Explanation;
use eddy_harness::cluster::host::Interrupts;
use eddy_harness::simulation::{Run, secs};
use eddy_harness::steering::Schedule;
use eddy_inspect::recording::Recording;
use maud::html;
use serde::{Deserialize, Serialize};
use serde_json::{Value as Json, json};

use super::TICK_INTERVAL;
use super::guard::Guard;
use super::page::lost_notice;
use crate::Test;
use crate::http::{Request, Response, Server, Site};
use crate::report::modules::{Module, render_json_data};
use crate::report::render_player_page;
use crate::workload::{AnyWorkload, RequestSpec, Settings};
use eddy_harness::tools::terminal::print;

const MODULES: [Module; 3] = files! { "assets": "simulated.js" "ask.js" "connection.js"; };

/// The initial length of a run, in seconds. The page animates the run, and asks for a longer run when the animation
/// reaches the end.
const INITIAL_SECONDS: u64 = 20;

/// The maximum length of a run, in seconds. The limit exists because the server computes one run at a time, so a
/// long run delays all later commands.
const MAX_SECONDS: u64 = 3600;

/// The highest rate of client operations that a command may set, in operations per second. If the test's own rate is
/// higher, that rate is the limit instead.
const MAX_RATE: f64 = 1000.0;

/// The initial data that is embedded in the page.
#[derive(Serialize)]
pub(crate) struct PageData {
    #[serde(skip)]
    pub title: String,
    /// The types of client request that the workload's protocol defines.
    pub requests: Vec<RequestSpec>,
    /// The lesson steps (successive versions of a solution) that the user can choose from. Each step is a JSON object
    /// with a `name` and a `summary`.
    pub steps: Json,
}

/// The parameters of a run. This is the response to `GET /question`, and the body of `POST /run`.
#[derive(Deserialize, Serialize)]
struct Revision {
    /// How often the cluster's parameters have changed. In a request, this is the count that the tab has seen.
    revision: u64,
    question: Json,
}

/// The parameters of the cluster's latest run.
#[derive(Clone)]
struct Current(Arc<Mutex<Revision>>);

impl Current {
    fn lock(&self) -> MutexGuard<'_, Revision> {
        self.0.lock().expect("replacing a value does not panic")
    }

    /// Answers the `body` of a `POST /run`, and makes its run the current one. Refuses a tab that has missed a change,
    /// which it would otherwise undo.
    fn replace(&self, body: &str, compute: impl FnOnce(&Json) -> Result<String>) -> Result<String> {
        let Revision { revision, question } =
            serde_json::from_str(body).context("invalid request")?;
        anyhow::ensure!(
            revision == self.lock().revision,
            "another tab has just changed the run"
        );
        let answer = compute(&question)?;
        let mut current = self.lock();
        let revision = revision + u64::from(question != current.question);
        *current = Revision { revision, question };
        Ok(format!(r#"{{"revision":{revision},"answer":{answer}}}"#))
    }
}

/// The body of a pending HTTP request, and the channel for its response.
type PendingRequest = (String, Sender<String>);

struct Api {
    /// The page's URL contains a secret token. The guard rejects HTTP requests that do not include the token.
    guard: Guard,
    page: String,
    current: Current,
    request_sender: Sender<PendingRequest>,
}

impl Site for Api {
    fn admit<'a>(&self, request: &'a Request<()>) -> Result<&'a str, Response> {
        self.guard.admit(request)
    }

    fn answer(&self, path: &str, request: &Request<()>, body: &[u8]) -> Response {
        let is_post = request.method() == "POST";
        match path {
            "" => Response::redirect_with_slash(&self.guard.base_url()),
            "/" if !is_post => Response::html(self.page.clone()),
            "/question" if !is_post => Response::json(200, &json!(*self.current.lock())),
            "/run" if is_post => self.forward_request(String::from_utf8_lossy(body).into_owned()),
            "/" | "/question" => Response::method_not_allowed("GET, HEAD"),
            "/run" => Response::method_not_allowed("POST"),
            _ => Response::text_error(404, "There is no such address; see POST /run."),
        }
    }
}

impl Api {
    /// Passes the request to the thread that computes runs, and waits for that thread's response.
    fn forward_request(&self, body: String) -> Response {
        let (response_sender, response_receiver) = channel();
        // A failed send needs no handling here. It drops `response_sender`, which makes the `recv` below fail.
        let _ = self.request_sender.send((body, response_sender));
        match response_receiver.recv() {
            Ok(response) => Response::with_body("application/json", response),
            Err(_) => Response::json_error(503, "Eddy is shutting down."),
        }
    }
}

/// Serves a cluster's page on localhost until the user presses Ctrl-C. Whenever the page asks for a run,
/// `compute` is called on the current thread. It takes the run's parameters and returns the run as JSON. `question`
/// holds the initial parameters.
///
/// # Errors
///
/// Returns an error if the port is in use.
pub(crate) fn serve_cluster_page(
    page_data: &PageData,
    question: Json,
    port: u16,
    mut compute: impl FnMut(&Json) -> Result<String>,
) -> Result<()> {
    let interrupts = Interrupts::watch()?;
    let server = Server::listen("127.0.0.1", port)?;
    let guard = Guard::new(server.address());
    print(&format!(
        "The cluster runs until Ctrl-C. Watch it at\n\n  {}/\n",
        guard.base_url()
    ));
    let (request_sender, pending_requests) = channel();
    let current = Current(Arc::new(Mutex::new(Revision {
        revision: 0,
        question,
    })));
    let api = Api {
        guard,
        page: render_page(page_data),
        current: current.clone(),
        request_sender,
    };
    thread::spawn(move || server.run(api));
    while !interrupts.arrived() {
        match pending_requests.recv_timeout(TICK_INTERVAL) {
            Ok((body, response_sender)) => {
                let response = current
                    .replace(&body, &mut compute)
                    .unwrap_or_else(|error| {
                        json!({ "answer": { "error": format!("{error:#}") } }).to_string()
                    });
                // The page may have been closed.
                let _ = response_sender.send(response);
            }
            Err(RecvTimeoutError::Timeout) => {}
            Err(RecvTimeoutError::Disconnected) => break,
        }
    }
    Ok(())
}

fn render_page(page_data: &PageData) -> String {
    let nav = html! {
        (lost_notice())
        nav { b { (page_data.title) } }
    };
    let data = render_json_data("setting", &json!(page_data));
    render_player_page(&page_data.title, &nav, &data, "simulated.js", &MODULES)
}

/// The parameters with which the page asks for a run. `seed` and `seconds` override the test's settings.
#[derive(Default, Deserialize, Serialize)]
#[serde(default)]
pub(crate) struct RunRequest {
    /// The user's commands, in the text format that `Schedule::parse` reads.
    pub commands: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub seed: Option<u64>,
    /// The length of the run in seconds, or `None` to use `INITIAL_SECONDS`.
    pub seconds: Option<u64>,
}

/// Simulates a cluster of Rust nodes, and serves a web page for controlling it. The user can inject a fault at any
/// point on the run's timeline, even at a point that has already played, and watch the consequences. When the user
/// presses Ctrl-C, this function saves the last run in the `store` directory and returns.
///
/// `test` is called to create a fresh test for each run.
///
/// ```no_run
/// # use glomers::prelude::*;
/// # #[derive(Deserialize)]
/// # #[serde(tag = "type", rename_all = "snake_case")]
/// # enum Request { Echo { echo: Value } }
/// # #[derive(Serialize)]
/// # #[serde(tag = "type", rename_all = "snake_case")]
/// # enum Reply { EchoOk { echo: Value } }
/// # struct MyNode;
/// # impl Node for MyNode {
/// #     type Request = Request;
/// #     type Reply = Reply;
/// #     async fn handle(&self, Request::Echo { echo }: Request, _: &Context) -> Result<Reply> {
/// #         Ok(Reply::EchoOk { echo })
/// #     }
/// # }
/// fn main() -> anyhow::Result<()> {
///     eddy::play(|| eddy::Test::new(eddy::workload::Echo).simulated(|_: &Context| MyNode))
/// }
/// ```
///
/// # Errors
///
/// Returns an error if the test has no simulated nodes, or if the settings are invalid for the workload.
pub fn play(test: impl Fn() -> Test) -> Result<()> {
    let (workload, settings) = test().workload_and_settings();
    let outcome = serve_simulation(
        &workload,
        &settings,
        0,
        RunRequest::default(),
        |parameters| {
            let mut test = test().commands(parameters.commands.clone());
            if let Some(seed) = parameters.seed {
                test = test.seed(seed);
            }
            Ok(ShownRun {
                run: test.time_limit(secs(parameters.seconds)).run_and_record()?,
                crashed: None,
                omitted: Vec::new(),
            })
        },
    );
    let (_, last_run) = outcome?;
    let page = crate::write_report(&last_run, Path::new("store"))?;
    print(&format!(
        "{}: {}",
        last_run.verdict().name(),
        page.display()
    ));
    Ok(())
}

/// The parameters of a run that the page requested.
pub(crate) struct RunParameters {
    pub commands: Schedule,
    /// The seed, or `None` to use the test's seed.
    pub seed: Option<u64>,
    /// The test's time limit in seconds, which is how long clients send requests.
    pub seconds: u64,
}

/// A run, and what the page shows beside its recording.
pub(crate) struct ShownRun {
    pub run: Run,
    /// The node whose crash aborted the run, if it is known.
    pub crashed: Option<String>,
    pub omitted: Vec<OmittedRequest>,
}

/// A request among the commands that the run leaves out.
#[derive(Serialize)]
pub(crate) struct OmittedRequest {
    pub node: String,
    pub body: Json,
    pub reason: String,
}

/// Serves an interactive cluster, starting with the run that `first_request` describes. `simulate` computes each run
/// that the page requests, and must be deterministic. It removes the requests that it omits from the parameters. When
/// the user presses Ctrl-C, this function returns the most recent run and its parameters. If `port` is 0, any free port
/// is used.
///
/// # Errors
///
/// Returns an error if the first run fails or the port is in use.
pub(crate) fn serve_simulation(
    workload: &AnyWorkload,
    settings: &Settings,
    port: u16,
    first_request: RunRequest,
    mut simulate: impl FnMut(&mut RunParameters) -> Result<ShownRun>,
) -> Result<(RunParameters, Run)> {
    let mut compute_run = |request: &RunRequest| -> Result<(RunParameters, ShownRun)> {
        let commands = Schedule::parse(&request.commands, &settings.nodes)
            .and_then(|schedule| schedule.require_rates_up_to(MAX_RATE.max(settings.rate)))
            .map_err(anyhow::Error::msg)?;
        let seconds = request.seconds.unwrap_or(INITIAL_SECONDS);
        anyhow::ensure!(
            seconds <= MAX_SECONDS,
            "a run can last at most {MAX_SECONDS} s"
        );
        let mut parameters = RunParameters {
            commands,
            seed: request.seed,
            seconds,
        };
        let run = simulate(&mut parameters)?;
        Ok((parameters, run))
    };
    // Run once up front, so that configuration errors appear before the user opens the page.
    let (mut last_parameters, mut last_run) = compute_run(&first_request)?;
    let page_data = PageData {
        title: format!("{}, simulated", workload.name()),
        requests: workload.requests(),
        steps: json!([]),
    };
    let question = json!(RunRequest {
        seconds: Some(last_parameters.seconds),
        ..first_request
    });
    serve_cluster_page(&page_data, question, port, |question| {
        let request = RunRequest::deserialize(question).context("invalid request")?;
        (last_parameters, last_run) = compute_run(&request)?;
        Ok(run_to_json(&last_run).to_string())
    })?;
    Ok((last_parameters, last_run.run))
}

/// Converts a run to the JSON that the page expects.
fn run_to_json(shown: &ShownRun) -> Json {
    let run = &shown.run;
    let table = run.message_table();
    let explanation = Explanation::of(run.decoder(), run.results(), run.history(), Some(&table));
    let Recording { columns, bodies } = Recording::of(run, &table, explanation.as_ref());
    let failure = run.failure().map(|failure| format!("{failure:#}"));
    json!({
        "verdict": run.verdict().name(),
        "explanation": failure.or_else(|| run.results().explanation()),
        "crashed": shown.crashed,
        "omitted": shown.omitted,
        "run": columns,
        "bodies": bodies,
    })
}
