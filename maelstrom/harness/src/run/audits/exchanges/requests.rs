//! Accounts for every client request, and warns about those that a healthy cluster never answered or answered with the
//! error `crash`.
//!
//! Neither proves a bug, because the protocol allows both. The checkers ignore such requests, so a handler that hangs
//! or panics now and then would otherwise go unnoticed.
//!
//! A request does not count if a fault was active within one client timeout before or after it. Eddy does not check
//! runs that follow commands or a schedule.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::sync::LazyLock;
use std::time::Duration;

use glomers::ErrorCode;
use memchr::memmem::Finder;
use serde_json::Value as Json;

use super::{IN_REPLY_TO, IdField, MSG_ID};
use crate::cluster::net::{Body, Role};
use crate::run::observer::{Event, Observer, Transit};
use crate::run::warning::{Warning, WarningKind, format_seconds, short_excerpt};
use crate::run::workload::{Audit, CompletedRun};

/// A request that reached a node, and that has no reply yet or got the error `crash`.
struct Request {
    msg_id: u64,
    node: usize,
    /// The last node that received the request or a relayed copy, unless that node has been killed since.
    holder: Option<usize>,
    delivered_at: Duration,
    body: Body,
    /// The kind of warning that the request causes if nothing else happens to it.
    problem: WarningKind,
}

pub(in crate::run::audits) struct Requests {
    node_names: Vec<String>,
    /// How long a client waits for a reply.
    timeout: Duration,
    /// The requests of each client that may cause a warning, sorted by `msg_id`.
    by_client: foldhash::HashMap<String, Vec<Request>>,
}

impl Observer for Requests {
    fn observe(&mut self, event: Event<'_>) {
        match event {
            Event::Sent(sent) if sent.dest.role == Role::Client => {
                self.record_reply(sent.dest.name, sent.body);
            }
            Event::Delivered(delivered)
                if (delivered.named_src.role, delivered.dest.role)
                    == (Role::Client, Role::Node) =>
            {
                self.record_delivery(delivered);
            }
            Event::SentToGoneClient { client, body } => self.record_reply(client, body),
            Event::NodeDown(node) => {
                for request in self.by_client.values_mut().flatten() {
                    request.holder.take_if(|holder| *holder == node);
                }
            }
            _ => {}
        }
    }
}

impl Audit for Requests {
    fn omissions(&self, run: &CompletedRun<'_>) -> Vec<Warning> {
        [WarningKind::UnansweredRequest, WarningKind::CrashedRequest]
            .into_iter()
            .filter_map(|kind| self.finding(kind, run))
            .collect()
    }
}

impl Requests {
    pub(crate) fn new(node_names: &[String], timeout: Duration) -> Requests {
        Requests {
            node_names: node_names.to_vec(),
            timeout,
            by_client: foldhash::HashMap::default(),
        }
    }

    /// Returns the node that holds each unanswered request, from the latest request to the earliest. The latest is the
    /// least likely to have been dropped because of a fault.
    pub(crate) fn nodes_owing_replies(&self) -> Vec<usize> {
        let holders: BTreeSet<_> = self
            .by_client
            .values()
            .flatten()
            .filter(|request| request.problem == WarningKind::UnansweredRequest)
            .filter_map(|request| Some((Reverse(request.delivered_at), request.holder?)))
            .collect();
        holders.into_iter().map(|(_, node)| node).collect()
    }

    fn record_delivery(&mut self, delivered: Transit<'_>) {
        let Some(IdField { value: msg_id, .. }) = IdField::find(delivered.body, &MSG_ID) else {
            return;
        };
        let client = delivered.named_src.name;
        let node = delivered.dest.id.index();
        let open = match self.by_client.get_mut(client) {
            Some(open) => open,
            None => self.by_client.entry(client.to_owned()).or_default(),
        };
        if !delivered.is_relayed() {
            open.push(Request {
                msg_id,
                node,
                holder: Some(node),
                delivered_at: delivered.at,
                body: delivered.body.clone(),
                problem: WarningKind::UnansweredRequest,
            });
        } else if let Some(request) = open.iter_mut().rfind(|request| request.msg_id == msg_id) {
            request.holder = Some(node);
        }
    }

    /// Records a message to a client. A reply counts even if the client no longer waits for it.
    fn record_reply(&mut self, client: &str, body: &str) {
        let msg_id = IdField::find(body, &IN_REPLY_TO)
            .map(|field| field.value)
            .or_else(|| serde_json::from_str::<Json>(body).ok()?["in_reply_to"].as_u64());
        if let Some(msg_id) = msg_id
            && let Some(open) = self.by_client.get_mut(client)
            && let Ok(index) = open.binary_search_by_key(&msg_id, |request| request.msg_id)
        {
            if is_crash(body) {
                open[index].problem = WarningKind::CrashedRequest;
            } else {
                open.remove(index);
            }
        }
    }

    /// Returns a warning about the requests with one kind of problem, or `None` if there are none.
    fn finding(&self, kind: WarningKind, run: &CompletedRun<'_>) -> Option<Warning> {
        let requests: Vec<(&String, &Request)> = self
            .by_client
            .iter()
            .flat_map(|(client, open)| open.iter().map(move |request| (client, request)))
            .filter(|(_, request)| request.problem == kind && self.is_unexcused(request, run))
            .collect();
        let (_, first) = requests
            .iter()
            .min_by_key(|(client, request)| (request.delivered_at, *client))?;
        let description = self.describe(first, !run.faults.is_empty());
        Some(Warning::of_cluster(
            kind,
            requests.len() as u64,
            description,
        ))
    }

    /// Returns whether a request crashed or timed out, and no fault was active around that time.
    fn is_unexcused(&self, request: &Request, run: &CompletedRun<'_>) -> bool {
        // A node needs time to notice that a fault has ended, so a recent fault is an excuse too.
        let from = request.delivered_at.saturating_sub(self.timeout);
        let deadline = request.delivered_at + self.timeout;
        let has_ended = request.problem == WarningKind::CrashedRequest || deadline <= run.ended_at;
        has_ended
            && !run
                .faults
                .iter()
                .any(|fault| fault.overlaps(from, deadline))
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
    static ERROR: LazyLock<Finder<'static>> = LazyLock::new(|| Finder::new("\"error\""));
    ERROR.find(body.as_bytes()).is_some()
        && serde_json::from_str::<Json>(body).is_ok_and(|reply| {
            reply["type"] == "error"
                && reply["code"].as_i64().map(ErrorCode::from) == Some(ErrorCode::Crash)
        })
}
