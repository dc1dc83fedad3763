//! Accounts for every client request, and warns about those that a healthy cluster never answered or answered with the
//! error `crash`.
//!
//! Neither proves a bug, because the protocol allows both. The checkers ignore such requests, so a handler that hangs
//! or panics now and then would otherwise go unnoticed.
//!
//! A request does not count if a fault was active within one client timeout before or after it. Eddy does not check
//! runs that follow commands or a schedule, or runs on Maelstrom.

use std::collections::BTreeMap;
use std::time::Duration;

use glomers::ErrorCode;
use serde_json::Value as Json;

use super::{IN_REPLY_TO, IdField, MSG_ID};
use crate::net::{Body, EndpointId, Role};
use crate::observer::{Endpoint, Event, Observer, Transit};
use crate::text::is_message_echo;
use crate::trace::LogLine;
use crate::warning::{Warning, WarningKind, format_seconds, short_excerpt};
use crate::workload::{Audit, CompletedRun};

/// The number of a node's steps that a warning shows after a request. This affects only the text.
const SHOWN_STEPS: usize = 6;

/// The name of a client, and the `msg_id` of its request.
type RequestId = (String, u64);

/// A request that reached a node, and that has no reply yet or got the error `crash`.
struct Request {
    node: usize,
    delivered_at: Duration,
    body: Body,
    /// The kind of warning that the request causes if nothing else happens to it.
    problem: WarningKind,
    /// What the node did until the client gave up, for this request or for any other reason.
    steps: Vec<Step>,
}

struct Step {
    at: Duration,
    action: Action,
}

enum Action {
    Sent { dest: String, body: Body },
    Received { src: String, body: Body },
    Logged(String),
}

pub(in crate::audits) struct Requests {
    node_names: Vec<String>,
    /// How long a client waits for a reply.
    timeout: Duration,
    /// The `msg_id` of each client's latest request.
    latest_ids: BTreeMap<EndpointId, u64>,
    open: BTreeMap<RequestId, Request>,
    /// For each node, the requests that have room for more steps.
    recent: Vec<Vec<RequestId>>,
}

impl Observer for Requests {
    fn observe(&mut self, event: Event<'_>) {
        match event {
            Event::Sent(sent) if sent.src.role == Role::Node => self.record_sent(sent),
            Event::Delivered(delivered) if delivered.dest.role == Role::Node => {
                self.record_delivery(delivered);
            }
            Event::SentToGoneClient { client, body } => self.record_reply(client, body),
            Event::Logged(line) => self.record_log_line(line),
            _ => {}
        }
    }
}

impl Audit for Requests {
    fn omissions(&self, run: &CompletedRun<'_>) -> Vec<Warning> {
        let is_unexcused = |request: &&Request| {
            // A node needs time to notice that a fault has ended, so a recent fault is an excuse too.
            let from = request.delivered_at.saturating_sub(self.timeout);
            let deadline = request.delivered_at + self.timeout;
            let has_ended =
                request.problem == WarningKind::CrashedRequest || deadline <= run.ended_at;
            has_ended
                && !run
                    .faults
                    .iter()
                    .any(|fault| fault.overlaps(from, deadline))
        };
        let warning = |kind: WarningKind| {
            let requests: Vec<&Request> = self
                .open
                .values()
                .filter(|request| request.problem == kind)
                .filter(is_unexcused)
                .collect();
            let first = requests.iter().min_by_key(|request| request.delivered_at)?;
            Some(Warning::of_cluster(
                kind,
                requests.len() as u64,
                self.describe(first, !run.faults.is_empty()),
            ))
        };
        [WarningKind::UnansweredRequest, WarningKind::CrashedRequest]
            .into_iter()
            .filter_map(warning)
            .collect()
    }
}

impl Requests {
    pub fn new(node_names: &[String], timeout: Duration) -> Requests {
        Requests {
            node_names: node_names.to_vec(),
            timeout,
            latest_ids: BTreeMap::new(),
            open: BTreeMap::new(),
            recent: vec![Vec::new(); node_names.len()],
        }
    }

    fn record_delivery(&mut self, delivered: Transit<'_>) {
        let Transit {
            at,
            src,
            dest,
            body,
            ..
        } = delivered;
        let node = dest.id.index();
        self.add_step(node, at, client_name(src), || Action::Received {
            src: src.name.to_owned(),
            body: body.clone(),
        });
        if let Some(id) = self.new_request_id(src, body) {
            let request = Request {
                node,
                delivered_at: at,
                body: body.clone(),
                problem: WarningKind::UnansweredRequest,
                steps: Vec::new(),
            };
            self.recent[node].push(id.clone());
            self.open.insert(id, request);
        }
    }

    /// Returns the ID of a message if it is a client's new request. A node may forward a request under the client's
    /// name, so the same request can be delivered again.
    fn new_request_id(&mut self, src: Endpoint<'_>, body: &str) -> Option<RequestId> {
        if src.role != Role::Client {
            return None;
        }
        let msg_id = IdField::find(body, &MSG_ID)?.value;
        let latest_id = self.latest_ids.entry(src.id).or_default();
        (msg_id > *latest_id).then(|| {
            *latest_id = msg_id;
            (src.name.to_owned(), msg_id)
        })
    }

    fn record_sent(&mut self, sent: Transit<'_>) {
        let Transit {
            at,
            src,
            dest,
            body,
            ..
        } = sent;
        let node = src.id.index();
        if dest.role == Role::Client {
            self.record_reply(dest.name, body);
        }
        self.add_step(node, at, client_name(dest), || Action::Sent {
            dest: dest.name.to_owned(),
            body: body.clone(),
        });
    }

    /// Records a message to a client. A reply counts even if the client no longer waits for it.
    fn record_reply(&mut self, client: &str, body: &str) {
        let msg_id = IdField::find(body, &IN_REPLY_TO)
            .map(|field| field.value)
            .or_else(|| serde_json::from_str::<Json>(body).ok()?["in_reply_to"].as_u64());
        let Some(id) = msg_id.map(|msg_id| (client.to_owned(), msg_id)) else {
            return;
        };
        if !is_crash(body) {
            self.open.remove(&id);
        } else if let Some(request) = self.open.get_mut(&id) {
            request.problem = WarningKind::CrashedRequest;
        }
    }

    fn record_log_line(&mut self, line: &LogLine) {
        let node = self.node_names.iter().position(|name| *name == line.node);
        if let Some(node) = node.filter(|node| !self.recent[*node].is_empty())
            && let Ok(at_us) = line.at_us.try_into()
            && !line.text.trim().is_empty()
            && !is_message_echo(&line.text)
        {
            let at = Duration::from_micros(at_us);
            self.add_step(node, at, None, || Action::Logged(line.text.clone()));
        }
    }

    /// Adds a step to the node's open requests that have room for it. A message to or from `client` is a step only
    /// of that client's requests.
    fn add_step(
        &mut self,
        node: usize,
        at: Duration,
        client: Option<&str>,
        action: impl Fn() -> Action,
    ) {
        self.recent[node].retain(|id| {
            self.open.get_mut(id).is_some_and(|request| {
                if client.is_none_or(|client| client == id.0) {
                    request.steps.push(Step {
                        at,
                        action: action(),
                    });
                }
                request.steps.len() < SHOWN_STEPS && at < request.delivered_at + self.timeout
            })
        });
    }

    /// Describes a request in one line, followed by one line for each of its steps.
    fn describe(&self, request: &Request, has_faults: bool) -> String {
        let name = &self.node_names[request.node];
        let scope = if has_faults {
            " (requests near a fault are not counted)"
        } else {
            ""
        };
        let received = format!(
            "{name} received {} at {}{scope}",
            short_excerpt(&request.body),
            format_seconds(request.delivered_at)
        );
        if request.steps.is_empty() {
            return received + ".";
        }
        let steps: String = request
            .steps
            .iter()
            .map(|step| {
                format!(
                    "\n  {}  {}",
                    format_seconds(step.at),
                    self.describe_step(request.node, step)
                )
            })
            .collect();
        format!("{received}.\nWhat {name} did next:{steps}")
    }

    fn describe_step(&self, node: usize, step: &Step) -> String {
        let name = &self.node_names[node];
        match &step.action {
            Action::Received { src, body } => format!("{src} → {name}  {}", short_excerpt(body)),
            Action::Logged(text) => format!("{name} logged: {}", short_excerpt(text)),
            Action::Sent { dest, body } => format!("{name} → {dest}  {}", short_excerpt(body)),
        }
    }
}

/// Returns whether a reply is the error `crash`. The text search avoids parsing every reply.
fn is_crash(body: &str) -> bool {
    body.contains("\"error\"")
        && serde_json::from_str::<Json>(body).is_ok_and(|reply| {
            reply["type"] == "error"
                && reply["code"].as_i64().map(ErrorCode::from) == Some(ErrorCode::Crash)
        })
}

fn client_name(endpoint: Endpoint<'_>) -> Option<&str> {
    (endpoint.role == Role::Client).then_some(endpoint.name)
}
