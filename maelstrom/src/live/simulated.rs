//! Simulated clusters to play with. A run follows from its seed and its commands, so nothing is kept alive: after each
//! command the page asks for the whole run again.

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

/// The length of a run at first, in seconds. The page asks for a longer one when it comes to the end.
const SECONDS: u64 = 20;

/// The longest run, in seconds. No other question is answered while a run is computed.
const MAX_SECONDS: u64 = 3600;

/// The most operations a second that a command may ask for, unless the test has more.
const MAX_RATE: f64 = 1000.0;

/// What the page of a cluster knows before it asks.
#[derive(Serialize)]
pub(crate) struct Setting {
    #[serde(skip)]
    pub title: String,
    /// What stays the same in all questions, unless people change it.
    pub question: Json,
    pub requests: Vec<RequestSpec>,
    /// The programs that can be chosen: objects with `name` and `summary`.
    pub steps: Json,
}

/// A question that waits for its answer.
type Asked = (String, Sender<String>);

struct Api {
    guard: Guard,
    page: String,
    questions: Sender<Asked>,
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
        // If the question is not taken, there will be no answer either.
        let _ = self.questions.send((question, answer_to));
        match answer.recv() {
            Ok(answer) => Response::of("application/json", answer),
            Err(_) => Response::problem(503, "Eddy is ending."),
        }
    }
}

/// Shows a cluster on this machine, and answers the questions of its page on this thread, until Ctrl-C.
///
/// # Errors
///
/// The port is taken.
pub(crate) fn show(
    setting: &Setting,
    port: u16,
    mut answer: impl FnMut(&str) -> String,
) -> Result<()> {
    let interrupts = Interrupts::watch()?;
    let server = Server::listen("127.0.0.1", port)?;
    let guard = Guard::new(server.address());
    print(&format!(
        "The cluster is there until Ctrl-C. Watch it at\n\n  {}/\n",
        guard.base()
    ));
    let (questions, asked) = channel();
    let api = Api {
        guard,
        page: page(setting),
        questions,
    };
    thread::spawn(move || server.run(api));
    while !interrupts.arrived() {
        match asked.recv_timeout(TICK) {
            // The page may be gone.
            Ok((question, answer_to)) => drop(answer_to.send(answer(&question))),
            Err(RecvTimeoutError::Timeout) => {}
            Err(RecvTimeoutError::Disconnected) => break,
        }
    }
    Ok(())
}

fn page(setting: &Setting) -> String {
    let nav = html! { nav { b { (setting.title) } } };
    let data = data("setting", &json!(setting));
    player_page(&setting.title, &nav, &data, "simulated.js", &MODULES)
}

/// What the page asks: the commands as lines of a schedule, and what differs from the test.
#[derive(Default, Deserialize, Serialize)]
#[serde(default)]
pub(crate) struct Question {
    pub commands: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub seed: Option<u64>,
    pub seconds: Option<u64>,
}

/// Shows Rust nodes as a cluster to play with, in simulated time: people break it at any moment, also an earlier one, and
/// see what becomes of it. Returns after Ctrl-C, and leaves the last run in the store.
///
/// `test` makes the test again for each run.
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
/// The test has no simulated nodes, or its workload cannot run with its settings.
pub fn play(test: impl Fn() -> Test) -> Result<()> {
    let (workload, settings) = test().setting();
    let played = play_with(&workload, &settings, 0, Question::default(), |variant| {
        let mut test = test().commands(variant.commands.clone());
        if let Some(seed) = variant.seed {
            test = test.seed(seed);
        }
        test.time_limit(secs(variant.seconds)).watched()
    });
    let (_, last) = played?;
    let page = crate::write_report(&last, Path::new("store"))?;
    print(&format!("{}: {}", last.verdict().name(), page.display()));
    Ok(())
}

/// A run that the page asks for.
pub(crate) struct Variant {
    pub commands: Schedule,
    /// `None` for the seed of the test.
    pub seed: Option<u64>,
    /// The length of the main phase.
    pub seconds: u64,
}

/// Shows a cluster on any deterministic host, starting with the run of `first`. `simulate` computes each run that the
/// page asks for. Returns the last run after Ctrl-C.
///
/// # Errors
///
/// The first run fails, or the port is taken.
pub(crate) fn play_with(
    workload: &AnyWorkload,
    settings: &Settings,
    port: u16,
    first: Question,
    simulate: impl Fn(&Variant) -> Result<Run>,
) -> Result<(Variant, Run)> {
    let perform = |question: &Question| -> Result<(Variant, Run)> {
        let commands = Schedule::parse(&question.commands, &settings.nodes)
            .and_then(|all| all.with_rates_up_to(MAX_RATE.max(settings.rate)))
            .map_err(anyhow::Error::msg)?;
        let seconds = question.seconds.unwrap_or(SECONDS);
        anyhow::ensure!(seconds <= MAX_SECONDS, "a run lasts up to {MAX_SECONDS} s");
        let variant = Variant {
            commands,
            seed: question.seed,
            seconds,
        };
        let run = simulate(&variant)?;
        Ok((variant, run))
    };
    // Whatever cannot run is found before anybody opens the page.
    let mut last = perform(&first)?;
    let setting = Setting {
        title: format!("{}, simulated", workload.name()),
        question: json!(Question {
            seconds: Some(last.0.seconds),
            ..first
        }),
        requests: workload.requests(),
        steps: json!([]),
    };
    show(&setting, port, |question| {
        let question = serde_json::from_str::<Question>(question).context("the question");
        match question.and_then(|question| perform(&question)) {
            Ok(run) => {
                last = run;
                answer(&last.1).to_string()
            }
            Err(problem) => json!({ "error": format!("{problem:#}") }).to_string(),
        }
    })?;
    Ok(last)
}

/// Returns a run as the page takes it.
fn answer(run: &Run) -> Json {
    let table = run.message_table();
    let story = Explanation::of(run.results(), run.history(), Some(&table));
    let Recording { columns, bodies } = Recording::of(run, &table, story.as_ref());
    let failure = run.failure().map(|failure| format!("{failure:#}"));
    json!({
        "verdict": run.verdict().name(),
        "explanation": failure.or_else(|| run.results().explanation()),
        "run": columns,
        "bodies": bodies,
    })
}
