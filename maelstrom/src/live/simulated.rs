//! Interactive simulated clusters. A run is determined by its seed and its commands, so no cluster is kept running.
//! After each command, the page requests the whole run again.

use std::path::Path;
use std::sync::mpsc::{RecvTimeoutError, Sender, channel};
use std::thread;

use anyhow::{Context as _, Result};
use eddy_bench::explanation::Explanation;
use eddy_bench::host::Interrupts;
use eddy_bench::recording::Recording;
use eddy_bench::simulation::{Run, secs};
use eddy_bench::steering::Schedule;
use maud::html;
use serde::{Deserialize, Serialize};
use serde_json::{Value as Json, json};

use super::TICK;
use super::guard::Guard;
use crate::Test;
use crate::http::{Request, Response, Server, Site};
use crate::report::modules::{Module, data};
use crate::report::player_page;
use crate::workload::{AnyWorkload, RequestSpec, Settings};
use eddy_bench::terminal::print;

const MODULES: [Module; 2] = files! { "assets": "simulated.js" "ask.js"; };

/// The initial length of a run, in seconds. The page requests a longer run when it reaches the end.
const INITIAL_SECONDS: u64 = 20;

/// The maximum length of a run, in seconds. Runs are limited because the server answers no other request while it
/// computes a run.
const MAX_SECONDS: u64 = 3600;

/// The maximum rate that a command may set, in operations per second, unless the test's own rate is higher.
const MAX_RATE: f64 = 1000.0;

/// The initial data that is embedded in the page.
#[derive(Serialize)]
pub(crate) struct PageData {
    #[serde(skip)]
    pub title: String,
    /// The parameters that the page sends with every request, unless the user changes them.
    pub question: Json,
    pub requests: Vec<RequestSpec>,
    /// The programs that the user can choose from, as objects with `name` and `summary`.
    pub steps: Json,
}

/// The body of a pending request, and the channel for its response.
type PendingRequest = (String, Sender<String>);

struct Api {
    guard: Guard,
    page: String,
    request_sender: Sender<PendingRequest>,
}

impl Site for Api {
    fn admit<'a>(&self, request: &'a Request<()>) -> Result<&'a str, Response> {
        self.guard.admit(request)
    }

    fn answer(&self, path: &str, request: &Request<()>, body: &[u8]) -> Response {
        let is_post = request.method() == "POST";
        match path {
            "" => Response::with_slash(&self.guard.base()),
            "/" if !is_post => Response::html(self.page.clone()),
            "/run" if is_post => self.ask(String::from_utf8_lossy(body).into_owned()),
            "/" => Response::not_allowed("GET, HEAD"),
            "/run" => Response::not_allowed("POST"),
            _ => Response::refusal(404, "There is no such address; see POST /run."),
        }
    }
}

impl Api {
    fn ask(&self, question: String) -> Response {
        let (answer_to, answer) = channel();
        // If the receiver is gone, this drops `answer_to`, and the receive below reports that.
        let _ = self.request_sender.send((question, answer_to));
        match answer.recv() {
            Ok(answer) => Response::of("application/json", answer),
            Err(_) => Response::problem(503, "Eddy is shutting down."),
        }
    }
}

/// Serves a cluster's page on localhost until Ctrl-C. The page's requests are answered on the calling thread.
///
/// # Errors
///
/// Returns an error if the port is in use.
pub(crate) fn show(
    page_data: &PageData,
    port: u16,
    mut answer: impl FnMut(&str) -> String,
) -> Result<()> {
    let interrupts = Interrupts::watch()?;
    let server = Server::listen("127.0.0.1", port)?;
    let guard = Guard::new(server.address());
    print(&format!(
        "The cluster runs until Ctrl-C. Watch it at\n\n  {}/\n",
        guard.base()
    ));
    let (request_sender, pending_requests) = channel();
    let api = Api {
        guard,
        page: page(page_data),
        request_sender,
    };
    thread::spawn(move || server.run(api));
    while !interrupts.arrived() {
        match pending_requests.recv_timeout(TICK) {
            // The page may have been closed.
            Ok((question, answer_to)) => drop(answer_to.send(answer(&question))),
            Err(RecvTimeoutError::Timeout) => {}
            Err(RecvTimeoutError::Disconnected) => break,
        }
    }
    Ok(())
}

fn page(page_data: &PageData) -> String {
    let nav = html! { nav { b { (page_data.title) } } };
    let data = data("setting", &json!(page_data));
    player_page(&page_data.title, &nav, &data, "simulated.js", &MODULES)
}

/// A request from the page: the commands as lines of a schedule, and the settings that differ from the test.
#[derive(Default, Deserialize, Serialize)]
#[serde(default)]
pub(crate) struct RunRequest {
    pub commands: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub seed: Option<u64>,
    pub seconds: Option<u64>,
}

/// Serves an interactive simulation of Rust nodes in the browser. Users can inject faults at any point in simulated
/// time, including the past, and watch the consequences. Returns after Ctrl-C, and saves the last run in the store.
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
/// Returns an error if the test has no simulated nodes, or if its workload cannot run with its settings.
pub fn play(test: impl Fn() -> Test) -> Result<()> {
    let (workload, settings) = test().setting();
    let outcome = play_with(
        &workload,
        &settings,
        0,
        RunRequest::default(),
        |parameters| {
            let mut test = test().commands(parameters.commands.clone());
            if let Some(seed) = parameters.seed {
                test = test.seed(seed);
            }
            test.time_limit(secs(parameters.seconds)).watched()
        },
    );
    let (_, last) = outcome?;
    let page = crate::write_report(&last, Path::new("store"))?;
    print(&format!("{}: {}", last.verdict().name(), page.display()));
    Ok(())
}

/// The parameters of a run that the page requested.
pub(crate) struct RunParameters {
    pub commands: Schedule,
    /// The seed, or `None` to use the test's seed.
    pub seed: Option<u64>,
    /// The length of the main phase.
    pub seconds: u64,
}

/// Serves an interactive cluster on any deterministic host, starting with the run that `first` describes. `simulate`
/// computes each run that the page requests. Returns the last run after Ctrl-C.
///
/// # Errors
///
/// Returns an error if the first run fails or the port is in use.
pub(crate) fn play_with(
    workload: &AnyWorkload,
    settings: &Settings,
    port: u16,
    first_request: RunRequest,
    simulate: impl Fn(&RunParameters) -> Result<Run>,
) -> Result<(RunParameters, Run)> {
    let perform = |question: &RunRequest| -> Result<(RunParameters, Run)> {
        let commands = Schedule::parse(&question.commands, &settings.nodes)
            .and_then(|all| all.with_rates_up_to(MAX_RATE.max(settings.rate)))
            .map_err(anyhow::Error::msg)?;
        let seconds = question.seconds.unwrap_or(INITIAL_SECONDS);
        anyhow::ensure!(
            seconds <= MAX_SECONDS,
            "a run can last at most {MAX_SECONDS} s"
        );
        let parameters = RunParameters {
            commands,
            seed: question.seed,
            seconds,
        };
        let run = simulate(&parameters)?;
        Ok((parameters, run))
    };
    // Run once up front, so that configuration errors appear before the user opens the page.
    let mut last = perform(&first_request)?;
    let page_data = PageData {
        title: format!("{}, simulated", workload.name()),
        question: json!(RunRequest {
            seconds: Some(last.0.seconds),
            ..first_request
        }),
        requests: workload.requests(),
        steps: json!([]),
    };
    show(&page_data, port, |question| {
        let question = serde_json::from_str::<RunRequest>(question).context("invalid request");
        match question.and_then(|question| perform(&question)) {
            Ok(run) => {
                last = run;
                run_to_json(&last.1).to_string()
            }
            Err(problem) => json!({ "error": format!("{problem:#}") }).to_string(),
        }
    })?;
    Ok(last)
}

/// Converts a run to the JSON that the page expects.
fn run_to_json(run: &Run) -> Json {
    let table = run.message_table();
    let explanation = Explanation::of(run.results(), run.history(), Some(&table));
    let Recording { columns, bodies } = Recording::of(run, &table, explanation.as_ref());
    let failure = run.failure().map(|failure| format!("{failure:#}"));
    json!({
        "verdict": run.verdict().name(),
        "explanation": failure.or_else(|| run.results().explanation()),
        "run": columns,
        "bodies": bodies,
    })
}
