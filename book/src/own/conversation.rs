//! The simulator's line-based protocol, in which one request may take several round trips.

use std::cell::RefCell;
use std::pin::Pin;
use std::rc::Rc;
use std::task::{Context, Poll, Waker};

use eddy_harness::run::warning::Weight;
use eddy_harness::seed::Seed;
use eddy_harness::simulation::Run;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Map, Value as Json, json};

use super::remote_host::{Mailbox, RemoteHost};
use crate::catalog;
use crate::network::Network;
use crate::request::{ResolvedRequest, RunRequest};
use crate::response::{RunResponse, describe_abort, prepare, run_simulation, validate};

/// The line that requests the list of challenges.
const CATALOG_REQUEST: &str = r#""catalog""#;

/// Handles requests, one per line. A request is either a [`RunRequest`] in JSON, or the line `"catalog"`, which asks
/// for the list of [challenges](catalog::all).
///
/// The response to a run request is a [`RunResponse`] with an extra field `reason`. That is one line that says why the
/// verdict is not `valid`, or `null`.
///
/// A run request may have two extra fields:
///
/// * `network` selects the network model. In the `maelstrom` model, which matches Maelstrom's own network, a node
///   receives one message at a time, so a slow message delays the others. In the default model, `independent`, messages
///   do not delay each other.
/// * `shrunk` holds a token from the shrinker, the tool that minimizes a failing run. The run then includes only the
///   operations and faults that the token selects.
///
/// If the request sets [`own`](RunRequest::own), the caller runs the nodes itself, and the simulator provides the rest
/// of the cluster. The simulator first returns an `EventBatch` for the nodes to process. The
/// caller replies with a `NodeOutput`. These two steps repeat until the run ends. The simulator
/// then returns the response, which also has a field `warnings`. If the caller sends a new request instead of node
/// output, the run is abandoned.
#[derive(Default)]
pub struct Conversation {
    suspended: Option<SuspendedRun>,
}

/// A [`RunRequest`] plus the fields that only a [`Conversation`] accepts.
struct Request {
    run_request: RunRequest,
    network: Network,
    /// A token from the shrinker. It selects the operations and faults to keep.
    shrunk: Option<String>,
}

/// A run that is waiting for output from the caller's nodes.
struct SuspendedRun {
    run: Pin<Box<dyn Future<Output = ResponseWithWarnings>>>,
    mailbox: Rc<RefCell<Mailbox>>,
}

/// A [`RunResponse`] plus the field that only a [`Conversation`] returns.
#[derive(Serialize)]
struct PageResponse {
    #[serde(flatten)]
    response: RunResponse,
    /// The main reason for a verdict other than `valid`, in one line.
    reason: Option<String>,
}

/// The final response for a run that used the caller's nodes. It includes the warnings, because some kinds of warning
/// mean that the caller's solution is incorrect.
#[derive(Serialize)]
struct ResponseWithWarnings {
    #[serde(flatten)]
    response: PageResponse,
    warnings: Vec<PageWarning>,
}

/// A warning in the form that the web page displays.
#[derive(Serialize)]
struct PageWarning {
    kind: &'static str,
    /// A description of the warning's first occurrence, as a sentence without a final period.
    text: String,
    /// Whether this kind of warning means that the solution is incorrect.
    disproves_solution: bool,
}

impl Conversation {
    /// Handles one line and returns a one-line response. If the input is invalid, the response is an object whose
    /// `error` field describes what was expected.
    pub fn handle_line(&mut self, line: &str) -> String {
        self.try_handle_line(line)
            .unwrap_or_else(|error| json!({ "error": error }).to_string())
    }

    fn try_handle_line(&mut self, line: &str) -> Result<String, String> {
        if let Some(suspended) = self.suspended.take() {
            match parse(line) {
                Ok(output) => {
                    suspended.mailbox.borrow_mut().output = Some(output);
                    return self.resume(suspended);
                }
                // The line is not node output. If it is a new request, drop the suspended run and handle the request
                // below. Otherwise report the error from parsing the line as node output.
                Err(problem) => Request::parse(line).map_err(|_| problem)?,
            };
        }
        if line.trim() == CATALOG_REQUEST {
            return to_json(&catalog::all());
        }
        let request = Request::parse(line)?;
        if request.run_request.own {
            self.resume(SuspendedRun::start(request.resolve()?)?)
        } else {
            let request = request.resolve()?;
            let run = run_simulation(&request)?;
            to_json(&PageResponse::from_run(&run, request))
        }
    }

    /// Resumes the run until it ends or needs output from the caller's nodes. Returns the line to send to the caller.
    fn resume(&mut self, mut suspended: SuspendedRun) -> Result<String, String> {
        let mut cx = Context::from_waker(Waker::noop());
        if let Poll::Ready(response) = suspended.run.as_mut().poll(&mut cx) {
            return to_json(&response);
        }
        let batch = suspended
            .mailbox
            .borrow_mut()
            .batch
            .take()
            .expect("a suspended run has events for its nodes");
        self.suspended = Some(suspended);
        to_json(&batch)
    }
}

impl PageResponse {
    fn from_run(run: &Run, request: ResolvedRequest) -> PageResponse {
        let report = describe_abort(run).or_else(|| run.results().main_reason());
        PageResponse {
            response: RunResponse::from_run(run, request),
            reason: report.as_deref().and_then(first_item).map(str::to_owned),
        }
    }
}

/// Returns the first line of a report that is not the heading of a list.
fn first_item(report: &str) -> Option<&str> {
    report
        .lines()
        .map(str::trim)
        .find(|line| !line.is_empty() && !line.ends_with(':'))
}

impl SuspendedRun {
    fn start(request: ResolvedRequest) -> Result<SuspendedRun, String> {
        let (simulation, load) = prepare(&request);
        validate(&simulation, &load)?;
        let mailbox = Rc::new(RefCell::new(Mailbox::default()));
        let mut host = RemoteHost::new(Rc::clone(&mailbox), Seed(request.seed));
        let run = async move {
            let node_count = request.setting.nodes;
            let run = simulation
                .run_on_async_host(node_count, &mut host, load)
                .await;
            let warnings = run.warnings().iter().map(|warning| PageWarning {
                kind: warning.kind.name(),
                text: warning.first.clone(),
                // The editor has no recovery check that could clear a suspicion, so such a run is not a pass either.
                disproves_solution: warning.kind.weight() != Weight::Note,
            });
            ResponseWithWarnings {
                warnings: warnings.collect(),
                response: PageResponse::from_run(&run, request),
            }
        };
        Ok(SuspendedRun {
            run: Box::pin(run),
            mailbox,
        })
    }
}

impl Request {
    fn parse(line: &str) -> Result<Request, String> {
        let mut fields: Map<String, Json> = parse(line)?;
        Ok(Request {
            network: take_field(&mut fields, "network")?.unwrap_or(Network::Independent),
            shrunk: take_field(&mut fields, "shrunk")?,
            run_request: serde_json::from_value(fields.into())
                .map_err(|error| error.to_string())?,
        })
    }

    /// Validates the request and fills in its defaults.
    fn resolve(&self) -> Result<ResolvedRequest, String> {
        if self.run_request.own && self.shrunk.is_some() {
            return Err("shrunk cannot be used with own nodes".to_owned());
        }
        self.run_request
            .resolve(self.network)?
            .with_shrink_token(self.shrunk.as_deref())
    }
}

/// Removes an optional field, and returns its value.
fn take_field<T: DeserializeOwned>(
    fields: &mut Map<String, Json>,
    name: &str,
) -> Result<Option<T>, String> {
    let value = fields.remove(name).unwrap_or_default();
    serde_json::from_value(value).map_err(|error| format!("{name}: {error}"))
}

fn parse<'a, T: serde::Deserialize<'a>>(line: &'a str) -> Result<T, String> {
    serde_json::from_str(line).map_err(|error| error.to_string())
}

fn to_json(value: &impl Serialize) -> Result<String, String> {
    serde_json::to_string(value).map_err(|error| error.to_string())
}
