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
use crate::warning::{Warning, WarningKind, format_seconds, short_excerpt};
use crate::workload::{Audit, CompletedRun};

/// The name of a client, and the `msg_id` of its request.
type RequestId = (String, u64);

/// A request that reached a node, and that has no reply yet or got the error `crash`.
struct Request {
    node: usize,
    delivered_at: Duration,
    body: Body,
    /// The kind of warning that the request causes if nothing else happens to it.
    problem: WarningKind,
}

pub(in crate::audits) struct Requests {
    node_names: Vec<String>,
    /// How long a client waits for a reply.
    timeout: Duration,
    /// The `msg_id` of each client's latest request.
    latest_ids: BTreeMap<EndpointId, u64>,
    open: BTreeMap<RequestId, Request>,
}

impl Observer for Requests {
    fn observe(&mut self, event: Event<'_>) {
        match event {
            Event::Sent(sent) if sent.roles() == (Role::Node, Role::Client) => {
                self.record_reply(sent.dest.name, sent.body);
            }
            Event::Delivered(delivered) if delivered.dest.role == Role::Node => {
                self.record_delivery(delivered);
            }
            Event::SentToGoneClient { client, body } => self.record_reply(client, body),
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
        if let Some(id) = self.new_request_id(src, body) {
            let request = Request {
                node,
                delivered_at: at,
                body: body.clone(),
                problem: WarningKind::UnansweredRequest,
            };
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

    fn describe(&self, request: &Request, has_faults: bool) -> String {
        let scope = if has_faults {
            " (requests near a fault are not counted)"
        } else {
            ""
        };
        format!(
            "{} received {} at {}{scope}.",
            self.node_names[request.node],
            short_excerpt(&request.body),
            format_seconds(request.delivered_at)
        )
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
