//! The simulator's line-based protocol, in which one request may take several round trips.

use std::cell::RefCell;
use std::pin::Pin;
use std::rc::Rc;
use std::task::{Context, Poll, Waker};

use eddy_bench::seed::Seed;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Map, Value as Json, json};

use super::remote_host::{Mailbox, RemoteHost};
use crate::catalog;
use crate::network::Network;
use crate::request::{Resolved, RunRequest};
use crate::response::{RunResponse, prepare, respond_resolved, validate};

/// The request line that asks for the list of challenges.
const CATALOG_REQUEST: &str = r#""catalog""#;

/// Handles requests, one per line. The line `"catalog"` requests the [challenges](catalog::all).
///
/// With `"network":"maelstrom"`, the run uses the network model of the official tests, in which messages to one node
/// queue behind each other. In the default model, `independent`, they do not. With `"shrunk":TOKEN`, the run includes
/// only the operations and faults that the token selects. Such tokens come from the shrinker, which minimizes a failing
/// run.
///
/// If the caller [executes the nodes itself](RunRequest::own), the simulator first returns an
/// [`EventBatch`](super::EventBatch). The caller replies with the nodes' output, a [`NodeOutput`](super::NodeOutput).
/// This repeats until the simulator returns the [`RunResponse`], which has an additional list of `warnings`. If the
/// caller sends a new request instead of node output, the run is abandoned.
#[derive(Default)]
pub struct Conversation {
    suspended: Option<SuspendedRun>,
}

/// A [`RunRequest`] plus the fields that only a [`Conversation`] accepts.
struct Request {
    run_request: RunRequest,
    network: Network,
    shrunk: Option<String>,
}

/// A run that is waiting for the caller to execute its nodes.
struct SuspendedRun {
    run: Pin<Box<dyn Future<Output = ResponseWithWarnings>>>,
    mailbox: Rc<RefCell<Mailbox>>,
}

/// The response for a run whose nodes the caller executed. It includes the warnings, because some kinds of warning mean
/// that the solution is incorrect.
#[derive(Serialize)]
struct ResponseWithWarnings {
    #[serde(flatten)]
    response: RunResponse,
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
                // A line that is not node output must be a new request, which abandons the suspended run and is handled
                // below. If the line is not a request either, report why it is not valid node output.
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
            to_json(&respond_resolved(request.resolve()?)?)
        }
    }

    /// Resumes the run until the caller must execute the nodes, or until the run ends.
    fn resume(&mut self, mut suspended: SuspendedRun) -> Result<String, String> {
        let mut cx = Context::from_waker(Waker::noop());
        if let Poll::Ready(response) = suspended.run.as_mut().poll(&mut cx) {
            return to_json(&response);
        }
        let batch = suspended.mailbox.borrow_mut().batch.take();
        let batch = batch.expect("a suspended run has events for its nodes");
        self.suspended = Some(suspended);
        to_json(&batch)
    }
}

impl SuspendedRun {
    fn start(request: Resolved) -> Result<SuspendedRun, String> {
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
                disproves_solution: warning.kind.disproves_solution(),
            });
            ResponseWithWarnings {
                warnings: warnings.collect(),
                response: RunResponse::from_run(&run, request),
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

    fn resolve(&self) -> Result<Resolved, String> {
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
