//! The HTTP API of a *live* cluster, which is a test run that the user controls interactively.
//!
//! | request | response |
//! |---|---|
//! | `GET /` | the web page |
//! | `POST /nodes/n3` with a message body | the body of the node's reply |
//! | `POST /nodes` with a message body | the reply from a running node, chosen in round-robin order |
//! | `POST /commands` with a [`Command`] | whether the command was executed |
//! | `GET /state` | the state of the cluster, as JSON |
//! | `GET /events` | the state and recent activity, as server-sent events (ten per second) |
//! | `GET /nodes/n3/log` | the end of the node's standard error |
//! | `GET /requests` | the request types of the workload's protocol |
//! | `GET /schedule` | the commands so far, in the format of `eddy test --schedule` |
//! | `POST /form/n3` with a message body | like `POST /nodes/n3`, but refuses a value that the run has used |
//! | `GET /past` | what the page needs if it has missed events |
//! | `GET /worker.js` | the page's service worker |
//!
//! A request that belongs to the workload's protocol becomes an operation in the history. Any other request is recorded
//! beside the faults, and the checkers do not know its effect. Eddy replaces any `msg_id`.

use std::fs::File;
use std::io::{Read, Seek, SeekFrom};
use std::sync::Arc;
use std::sync::mpsc::{RecvTimeoutError, Sender, channel};
use std::time::Duration;

use serde_json::{Value as Json, json};

use super::Live;
use super::page;
use super::updates::now;
use crate::http::{Method, Request, Response, Site};
use crate::report::percent_decode;
use crate::steering::{self, Command, IssuedCommand};
use eddy_harness::cluster::host::file_names;

/// The number of bytes to show from the end of a node's log.
const LOG_TAIL_BYTES: u64 = 64 * 1024;

/// How long an HTTP request waits for its outcome, in wall-clock time. Requests to nodes also time out on the cluster's
/// clock. That alone is not enough, because the user can pause the cluster's clock.
const RESPONSE_TIMEOUT: Duration = Duration::from_mins(2);

// The HTTP statuses for the outcomes of a command.
const OK: u16 = 200;
const REFUSED: u16 = 409;
const TIMED_OUT: u16 = 504;

impl Site for Arc<Live> {
    fn admit<'a>(&self, request: &'a Request<()>) -> Result<&'a str, Response> {
        self.guard.admit(request)
    }

    fn answer(&self, path: &str, request: &Request<()>, body: &[u8]) -> Response {
        let path = percent_decode(path).unwrap_or_else(|| path.to_owned());
        let segments: Vec<&str> = path.split('/').skip(1).collect();
        let is_post = request.method() == Method::POST;
        let is_read = [Method::GET, Method::HEAD].contains(request.method());
        match segments[..] {
            ["nodes"] | ["nodes" | "form", _] | ["commands"] if !is_post => {
                Response::method_not_allowed("POST")
            }
            ["nodes"] => with_json_body(body, |body| self.send_to_next_node(body)),
            ["nodes", node] => with_json_body(body, |body| {
                self.send_to_node(node, body, &self.commands.unchecked)
            }),
            ["form", node] => with_json_body(body, |body| {
                self.send_to_node(node, body, &self.commands.form)
            }),
            ["commands"] => with_json_body(body, |body| self.handle_command(body)),
            _ => match self.handle_get(&segments, request) {
                Some(response) if is_read => response,
                Some(_) => Response::method_not_allowed("GET, HEAD"),
                None => Response::json_error(
                    404,
                    "There is no such address; see GET /state and POST /nodes/NAME.",
                ),
            },
        }
    }
}

impl Live {
    /// Handles a GET request. Returns `None` if the path does not exist.
    fn handle_get(&self, segments: &[&str], request: &Request<()>) -> Option<Response> {
        Some(match segments {
            [] => Response::redirect_with_slash(&self.guard.base_url()),
            [""] => Response::html(page::render_page(self)),
            ["state"] => Response::json(OK, &self.state().summary(now())),
            ["past"] => Response::json(OK, &self.state().past()),
            ["worker.js"] => Response::with_body("text/javascript", page::SERVICE_WORKER),
            ["requests"] => Response::json(OK, &json!(self.workload.requests())),
            ["schedule"] => Response::text(self.state().commands_as_text()),
            ["nodes", node, "log"] => self.read_log_tail(node),
            ["events"] => Response::event_stream(self.stream.subscribe(last_event_id(request))),
            _ => return None,
        })
    }

    /// Sends a request to a node, and returns the node's reply.
    fn send_to_node(&self, node: &str, body: Json, run: &Sender<IssuedCommand>) -> Response {
        let node = node.to_owned();
        self.submit(Command::Request { node, body }, run)
    }

    /// Sends a request to the next running node in round-robin order. If that node has just stopped, `send_to_node`
    /// returns status 409, and this method tries the following node.
    fn send_to_next_node(&self, body: Json) -> Response {
        let nodes = &self.settings.nodes;
        let candidates = self.state().candidate_nodes(now());
        for node in candidates {
            let response = self.send_to_node(&nodes[node], body.clone(), &self.commands.unchecked);
            let has_replied = match response.status() {
                REFUSED => continue,
                OK => true,
                TIMED_OUT => false,
                _ => return response,
            };
            self.state()
                .balancer
                .record_outcome(node, has_replied, now());
            return response;
        }
        Response::json_error(503, "No node is running.")
    }

    fn handle_command(&self, body: Json) -> Response {
        match serde_json::from_value(body) {
            Ok(command) => self.submit(command, &self.commands.unchecked),
            Err(error) => Response::json_error(400, &format!("This is not a command: {error}")),
        }
    }

    /// Submits a command to the run, and returns the command's outcome.
    fn submit(&self, command: Command, run: &Sender<IssuedCommand>) -> Response {
        if let Err(reason) = command.validate(&self.settings.nodes) {
            return Response::json_error(400, &reason);
        }
        let exchange = match &command {
            Command::Request { node, body } => Some(self.state().exchanges.begin(node, body)),
            _ => None,
        };
        let (status, body) = self.execute(command, run);
        if let Some(id) = exchange {
            let exchanges = &mut self.state().exchanges;
            match status {
                OK | TIMED_OUT => exchanges.complete(id, &body),
                _ => exchanges.cancel(id),
            }
        }
        Response::json(status, &body)
    }

    /// Waits for the run to execute a valid command, and returns the status and the body of the response.
    fn execute(&self, command: Command, run: &Sender<IssuedCommand>) -> (u16, Json) {
        let (response_sender, response_receiver) = channel();
        // Sending fails if the run no longer accepts commands. That drops `response_sender`, so `recv_timeout` below
        // reports the failure.
        let _ = run.send(IssuedCommand {
            command,
            answer_to: Some(response_sender),
        });
        if let Some((_, wake)) = self.run.get() {
            wake();
        }
        let error = |status, reason: &str| (status, json!({ "error": reason }));
        match response_receiver.recv_timeout(RESPONSE_TIMEOUT) {
            Ok(steering::Response::Done) => (OK, json!({ "done": true })),
            Ok(steering::Response::Reply(body)) => (OK, body),
            Ok(steering::Response::Refused(reason)) => error(REFUSED, &reason),
            Ok(steering::Response::Timeout) => error(
                TIMED_OUT,
                "The node did not answer in time. The request may or may not have taken effect.",
            ),
            Err(RecvTimeoutError::Timeout) => {
                error(TIMED_OUT, "There was no answer within two minutes.")
            }
            Err(RecvTimeoutError::Disconnected) => {
                error(503, "The cluster is ending, or has ended.")
            }
        }
    }

    /// Returns the end of a node's log.
    fn read_log_tail(&self, node: &str) -> Response {
        let nodes = &self.settings.nodes;
        let node_index = nodes.iter().position(|name| name == node);
        let (Some((directory, _)), Some(node_index)) = (self.run.get(), node_index) else {
            return Response::json_error(404, "There is no such node.");
        };
        let file_name = file_names(nodes).swap_remove(node_index) + ".log";
        let path = directory.join("node-logs").join(file_name);
        let read_tail = || -> std::io::Result<Vec<u8>> {
            let mut file = File::open(&path)?;
            let length = file.metadata()?.len();
            file.seek(SeekFrom::Start(length.saturating_sub(LOG_TAIL_BYTES)))?;
            let mut text = Vec::new();
            file.take(LOG_TAIL_BYTES).read_to_end(&mut text)?;
            Ok(text)
        };
        match read_tail() {
            Ok(text) => Response::text(String::from_utf8_lossy_owned(text)),
            Err(error) => Response::json_error(500, &format!("{}: {error}", path.display())),
        }
    }
}

/// Returns the ID of the last event that the browser has received. A reconnecting browser sends the ID in the
/// `Last-Event-ID` header.
///
/// The ID may also be in the query parameter `after`. Only one tab per browser reads the event stream, on behalf of all
/// tabs. If another tab takes over, it opens a new connection and passes the ID in `after`.
fn last_event_id(request: &Request<()>) -> Option<u64> {
    let header_id = request
        .headers()
        .get("Last-Event-ID")
        .and_then(|id| id.to_str().ok());
    let query = request.uri().query().unwrap_or_default();
    let query_id = query
        .split('&')
        .find_map(|pair| pair.strip_prefix("after="));
    header_id.or(query_id)?.parse().ok()
}

fn with_json_body(text: &[u8], handler: impl FnOnce(Json) -> Response) -> Response {
    match serde_json::from_slice(text) {
        Ok(body) => handler(body),
        Err(error) => Response::json_error(
            400,
            &format!("The body must be JSON, such as {{\"type\":\"read\"}}: {error}"),
        ),
    }
}
