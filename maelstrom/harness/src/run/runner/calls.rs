//! Tracks pending calls. A *call* is a request from a client to a node. A call ends when its reply arrives or when it
//! times out.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use anyhow::Result;
use serde_json::{Value as Json, json};

use super::error_replies::error_warning;
use super::quote::quote;
use super::{Runner, earliest};
use crate::cluster::net::{Body, EndpointId, Message, Role, body_text};
use crate::edn::{is_json_integer, json_text, parse_json};
use crate::run::warning::{WarningKind, short_excerpt};
use crate::run::workload::{Fields, Malformed, Rules, check_type};

/// A request that is waiting for its reply.
pub(super) struct Call {
    node: usize,
    pub request: Body,
    /// The time since the start of the history at which the request was sent.
    pub sent_at: Duration,
    /// The `msg_id` that the reply must refer to.
    pub msg_id: u64,
    /// The deadline for the reply, in *host time*. The host is the component that runs the nodes, and it has its own
    /// clock.
    deadline: Duration,
    /// The sender of the latest message to the client. Until there is one, this is the node that was asked.
    pub replier: EndpointId,
    /// A sentence about the reply, if it breaks the protocol.
    pub broken_reply: Option<String>,
    /// What the client received that looked like a reply to an earlier request. If no other reply comes, it was this
    /// request's reply with a wrong `in_reply_to`.
    stale_reply: Option<String>,
    /// The network's ID of the request. A message with a lower one cannot be its reply.
    pub message_id: u64,
}

impl Call {
    /// Returns the `type` of the request, which [`body_text`] puts first.
    pub(super) fn request_type(&self) -> &str {
        let rest = self.request.strip_prefix(r#"{"type":""#);
        rest.and_then(|rest| rest.split('"').next())
            .unwrap_or("client")
    }
}

/// The pending calls, at most one per client.
#[derive(Default)]
pub(crate) struct Calls {
    by_client: BTreeMap<EndpointId, (Call, Purpose)>,
    /// The calls, sorted by deadline. The event loop looks up the earliest deadline on every event, so that lookup must
    /// be fast.
    by_deadline: BTreeSet<(Duration, EndpointId)>,
    /// For each node with a pending `init` request, the client that sent the request. Every message from a node causes
    /// a lookup in this map, so that lookup must be fast.
    init_clients: BTreeMap<usize, EndpointId>,
    /// The time in the run at which each call timed out, by its client and `msg_id`. The first late reply removes it.
    timed_out: BTreeMap<(EndpointId, u64), Duration>,
    /// The earliest timeout among the calls that have received a late reply since a phase last took this value.
    pub earliest_answered_timeout: Option<Duration>,
    /// The idle client of each node and [session](crate::run::workload::Workload::session), with its last `msg_id`.
    sessions: BTreeMap<(usize, String), (EndpointId, u64)>,
    /// The number in the name of the next client, such as 3 for `c3`.
    pub next_client_number: usize,
}

impl Calls {
    fn open(&mut self, client: EndpointId, call: Call, purpose: Purpose) {
        self.by_deadline.insert((call.deadline, client));
        if matches!(purpose, Purpose::Init) {
            self.init_clients.insert(call.node, client);
        }
        let previous_call = self.by_client.insert(client, (call, purpose));
        assert!(
            previous_call.is_none(),
            "a client waits for one answer at a time"
        );
    }

    pub(super) fn close(&mut self, client: EndpointId) -> (Call, Purpose) {
        let (call, purpose) = self
            .by_client
            .remove(&client)
            .expect("the client has a pending call");
        self.by_deadline.remove(&(call.deadline, client));
        if matches!(purpose, Purpose::Init) {
            self.init_clients.remove(&call.node);
        }
        (call, purpose)
    }

    fn pending(&mut self, client: EndpointId) -> &mut Call {
        let (call, _) = self
            .by_client
            .get_mut(&client)
            .expect("the client has a pending call");
        call
    }

    pub(super) fn set_deadline(&mut self, client: EndpointId, deadline: Duration) {
        let old_deadline = std::mem::replace(&mut self.pending(client).deadline, deadline);
        self.by_deadline.remove(&(old_deadline, client));
        self.by_deadline.insert((deadline, client));
    }

    /// Records a reply that no client waits for. Returns whether it is *late*: the first reply to a call that timed out.
    fn note_unexpected_reply(&mut self, client: EndpointId, msg_id: u64) -> bool {
        let timed_out_at = self.timed_out.remove(&(client, msg_id));
        self.earliest_answered_timeout = earliest([self.earliest_answered_timeout, timed_out_at]);
        timed_out_at.is_some()
    }

    /// Returns the earliest deadline, and the client whose call has that deadline.
    fn next_to_expire(&self) -> Option<(Duration, EndpointId)> {
        self.by_deadline.first().copied()
    }

    /// Returns the pending calls to a node with their clients, the oldest first.
    pub(super) fn waiting_for(&self, node: usize) -> Vec<(EndpointId, &Call)> {
        let mut calls: Vec<_> = self
            .by_client
            .iter()
            .filter(|(_, (call, _))| call.node == node)
            .map(|(client, (call, _))| (*client, call))
            .collect();
        calls.sort_by_key(|(_, call)| call.message_id);
        calls
    }

    /// Returns the client that is waiting for this node's reply to `init`.
    pub(super) fn init_client(&self, node: usize) -> Option<EndpointId> {
        self.init_clients.get(&node).copied()
    }

    /// Makes every pending operation expire by `deadline`, in host time. An earlier deadline stays unchanged.
    pub(crate) fn cap_operation_deadlines(&mut self, deadline: Duration) {
        let clients: Vec<EndpointId> = self
            .by_client
            .iter()
            .filter(|(_, (_, purpose))| matches!(purpose, Purpose::Operation(_)))
            .filter(|(_, (call, _))| call.deadline > deadline)
            .map(|(client, _)| *client)
            .collect();
        for client in clients {
            self.set_deadline(client, deadline);
        }
    }

    /// Returns the earliest deadline of any pending call, in host time.
    pub(super) fn next_deadline(&self) -> Option<Duration> {
        self.next_to_expire().map(|(deadline, _)| deadline)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.by_client.is_empty()
    }
}

/// The reason for a call, which determines how its reply is handled.
pub(super) enum Purpose {
    /// The call is the node's `init` request.
    Init,
    /// The call is the workload's setup request, such as `topology`. The field is the `type` that the reply must have.
    Setup(Cow<'static, str>),
    /// The call only passes information to the node. The content of the reply is ignored.
    Notification,
    /// The call is part of a client operation. The field is the index of the *worker* that executes the operation. A
    /// worker executes one operation at a time.
    Operation(usize),
    /// The call is a phase's own request, which is not an operation.
    Request {
        timeout: Duration,
        session: Option<String>,
        on_end: OnEnd,
    },
    /// The call is part of an operation in a [recorded](super::Recorded) run, whose history has the outcome already.
    Recorded {
        /// The history index of the operation's invocation.
        invocation: usize,
    },
}

/// A setup request that has not been sent yet.
pub(crate) struct SetupRequest {
    client: EndpointId,
    node: usize,
    body: Body,
    reply_type: Cow<'static, str>,
}

type OnEnd = Box<dyn FnOnce(&mut Runner<'_>, CallOutcome)>;

/// How a call ended.
pub(crate) enum CallOutcome {
    /// The node replied with something other than an error. The field is the body of the reply.
    Reply(Json),
    /// The node replied with an error. The fields are the error's code and text.
    Error(Json, String),
    /// No reply arrived before the deadline.
    Timeout,
}

impl CallOutcome {
    /// Returns a warning if the outcome is an error that a correct node would not send.
    pub(super) fn error_warning(&self, request_type: &str, rules: &Rules) -> Option<String> {
        let CallOutcome::Error(code, text) = self else {
            return None;
        };
        error_warning(code, text, request_type, rules)
    }
}

impl CallOutcome {
    /// Returns the body of the reply, which may be an error. Returns `None` after a timeout.
    pub(crate) fn body(&self) -> Option<Json> {
        match self {
            CallOutcome::Reply(body) => Some(body.clone()),
            CallOutcome::Error(code, text) => {
                Some(json!({ "type": "error", "code": code, "text": text }))
            }
            CallOutcome::Timeout => None,
        }
    }
}

/// Sets the `msg_id` of a request body, and encodes the body as JSON.
fn encode_request(mut body: Json, msg_id: u64) -> Body {
    body["msg_id"] = msg_id.into();
    body_text(&body)
}

impl Runner<'_> {
    /// Registers a new client under the next unused name, such as `c7`.
    pub(super) fn open_client(&mut self) -> EndpointId {
        let name = format!("c{}", self.calls.next_client_number);
        self.calls.next_client_number += 1;
        self.net.register(&name, Role::Client)
    }

    /// Sends a request that is not an operation of the workload. `on_end` receives the reply or the timeout.
    ///
    /// The request comes from a new client, unless the node has served the previous request of the same `session`.
    pub(crate) fn request(
        &mut self,
        node: usize,
        session: Option<String>,
        body: Json,
        timeout: Duration,
        on_end: impl FnOnce(&mut Runner<'_>, CallOutcome) + 'static,
    ) {
        let on_end = Box::new(on_end);
        let (client, last_msg_id) = session
            .clone()
            .and_then(|session| self.calls.sessions.remove(&(node, session)))
            .unwrap_or_else(|| (self.open_client(), 0));
        let purpose = Purpose::Request {
            timeout,
            session,
            on_end,
        };
        self.call(client, node, body, last_msg_id + 1, purpose);
    }

    /// Opens a client for each node, and returns the workload's setup requests, such as `topology`.
    pub(crate) fn prepare_setup_requests(&mut self) -> Vec<SetupRequest> {
        let mut requests = Vec::new();
        let has_common_setup = self.workload.has_common_set_up();
        let mut setup: Option<(Body, Cow<'static, str>)> = None;
        for node in 0..self.settings.nodes.len() {
            let client = self.open_client();
            // If the workload uses the same setup request for all nodes, encode the request only once.
            if setup.is_none() || !has_common_setup {
                setup = self
                    .workload
                    .set_up(&self.settings, &self.settings.nodes[node])
                    .map(|setup| (encode_request(setup.request, 1), setup.reply_type));
            }
            requests.extend(setup.clone().map(|(body, reply_type)| SetupRequest {
                client,
                node,
                body,
                reply_type,
            }));
        }
        requests
    }

    pub(crate) fn send_setup_request(&mut self, request: SetupRequest) {
        let purpose = Purpose::Setup(request.reply_type);
        self.call_encoded(request.client, request.node, request.body, 1, purpose);
    }

    /// Sends one request from a newly registered client.
    pub(super) fn call_once(&mut self, node: usize, body: Json, purpose: Purpose) {
        let client = self.open_client();
        self.call(client, node, body, 1, purpose);
    }

    /// Sends a request. [`Runner::end_call`] later handles the reply or the timeout.
    pub(super) fn call(
        &mut self,
        client: EndpointId,
        node: usize,
        body: Json,
        msg_id: u64,
        purpose: Purpose,
    ) {
        let body = encode_request(body, msg_id);
        self.call_encoded(client, node, body, msg_id, purpose);
    }

    /// Sends a request that is already encoded. `body` must contain the given `msg_id`.
    pub(super) fn call_encoded(
        &mut self,
        client: EndpointId,
        node: usize,
        body: Body,
        msg_id: u64,
        purpose: Purpose,
    ) {
        let now = self.host.now();
        let (operation, timeout) = match purpose {
            Purpose::Operation(worker) => (
                Some(self.workers.invocation_index(worker)),
                self.workers.timeout(worker),
            ),
            Purpose::Recorded { invocation } => (Some(invocation), self.request_timeout()),
            Purpose::Init => (None, self.nodes.init_timeout),
            Purpose::Request { timeout, .. } => (None, timeout),
            Purpose::Setup(_) | Purpose::Notification => (None, self.request_timeout()),
        };
        let dest = EndpointId::of_node(node);
        let call = Call {
            node,
            request: body.clone(),
            sent_at: self.now(),
            msg_id,
            deadline: now + timeout,
            replier: dest,
            broken_reply: None,
            stale_reply: None,
            message_id: self.net.next_id(),
        };
        self.calls.open(client, call, purpose);
        self.send(operation, client, [client, dest], body);
        // Enabling delivery releases any messages that were queued while the client was idle, so the call must be
        // registered first.
        self.net.set_receiving(now, client, true);
    }

    /// Returns whether an operation or a [request](Runner::request) is still waiting for a reply.
    pub(crate) fn has_pending_requests(&self) -> bool {
        let is_request =
            |purpose: &Purpose| matches!(purpose, Purpose::Operation(_) | Purpose::Request { .. });
        !self.threads.all_free()
            || self
                .calls
                .by_client
                .values()
                .any(|(_, purpose)| is_request(purpose))
    }

    /// Ends the call that has the earliest deadline, if that deadline has passed. Returns whether a call timed out.
    pub(super) fn expire_call(&mut self, now: Duration) -> Result<bool> {
        match self.calls.next_to_expire() {
            Some((deadline, client)) if deadline <= now => {
                self.time_out_call(client)?;
                Ok(true)
            }
            _ => Ok(false),
        }
    }

    /// Ends the client's pending call without a reply, if it has one.
    pub(super) fn time_out_call(&mut self, client: EndpointId) -> Result<()> {
        let Some((call, _)) = self.calls.by_client.get(&client) else {
            return Ok(());
        };
        let msg_id = call.msg_id;
        self.calls.timed_out.insert((client, msg_id), self.now());
        self.end_call(client, None)
    }

    /// Records a message to a client that has been closed, because it may be a late reply.
    pub(super) fn note_reply_to_gone_client(&mut self, name: &str, body: &str) {
        if let Some(client) = self.net.id_of(name)
            && let Ok(body) = parse_json(body)
            && let Some(msg_id) = body["in_reply_to"].as_u64()
        {
            self.calls.note_unexpected_reply(client, msg_id);
        }
    }

    /// Delivers a message to a client. Ignores the message if the client has no pending call.
    pub(super) fn deliver_to_client(
        &mut self,
        client: EndpointId,
        message: &Message,
    ) -> Result<()> {
        let Some((call, _)) = self.calls.by_client.get_mut(&client) else {
            return Ok(());
        };
        call.replier = message.writer;
        let node = call.node;
        let msg_id = call.msg_id;
        let body = match parse_json(&message.body) {
            Ok(body) => body,
            Err(error) => {
                let text = format!(
                    "a reply that is not JSON ({error}): {}",
                    quote(&message.body)
                );
                self.note_unmatched_message(client, WarningKind::MalformedReply, &text);
                return Ok(());
            }
        };
        match body["in_reply_to"].as_u64() {
            Some(id) if id == msg_id => {}
            Some(id) if (1..msg_id).contains(&id) => {
                self.note_reply_to_earlier_request(client, id, message, &body);
                return Ok(());
            }
            _ => {
                let text = describe_unmatched(call, &body);
                self.note_unmatched_message(client, WarningKind::NoReply, &text);
                return Ok(());
            }
        }
        // A reply from a different node (a *foreign reply*) is accepted, but causes a warning.
        if message.writer != EndpointId::of_node(node) {
            let requested_node = &self.settings.nodes[node];
            let text = format!("the reply to a request that was sent to {requested_node}");
            self.warn_about(message.writer, WarningKind::ForeignReply, &text);
        }
        self.end_call(client, Some(body))
    }

    /// Warns about a message that a waiting client cannot match with its request. The client keeps waiting.
    fn note_unmatched_message(&mut self, client: EndpointId, kind: WarningKind, text: &str) {
        let replier = self.calls.pending(client).replier;
        let description = self.warn_about(replier, kind, text);
        self.calls.pending(client).broken_reply = Some(description);
    }

    /// Warns about a late reply, or about a second reply to the client's earlier request `id`.
    fn note_reply_to_earlier_request(
        &mut self,
        client: EndpointId,
        id: u64,
        message: &Message,
        body: &Json,
    ) {
        let is_late = self.calls.note_unexpected_reply(client, id);
        let call = self.calls.pending(client);
        if !is_late
            && message.id > call.message_id
            && body["type"] == format!("{}_ok", call.request_type())
        {
            call.stale_reply = Some(describe_unmatched(call, body));
        }
        let (kind, reason) = if is_late {
            (WarningKind::LateReply, "a reply after the client's timeout")
        } else {
            (WarningKind::DuplicateReply, "a second reply")
        };
        let replier = call.replier;
        let text = quote(&body_text(body));
        self.warn_about(replier, kind, &format!("{reason}: {text}"));
    }

    /// Parses an error reply. Warns if the `code` field is not an integer. The `text` field may have any value, because
    /// it is used only for display.
    fn parse_error_reply(&mut self, call: &mut Call, body: &Json) -> CallOutcome {
        let code = body.get("code").cloned().unwrap_or_default();
        let mut text = match body.get("text") {
            None | Some(Json::Null) => String::new(),
            Some(Json::String(text)) => text.clone(),
            Some(other) => json_text(other),
        };
        if !is_json_integer(&code) {
            let problem = match body.get("code") {
                Some(code) => format!("code must be an integer, not {}", json_text(code)),
                None => "code must be an integer, and there is none".to_owned(),
            };
            text = format!("{problem}: {text}");
            self.reject_reply(call, body, &Malformed(problem));
        }
        CallOutcome::Error(code, text)
    }

    /// Ends a call with the body of its reply, or with `None` if it has timed out.
    fn end_call(&mut self, client: EndpointId, reply: Option<Json>) -> Result<()> {
        if reply.is_some() {
            // Any unmatched message was not meant as the reply.
            self.calls.pending(client).broken_reply = None;
        } else if let Some(text) = self.calls.pending(client).stale_reply.take() {
            self.note_unmatched_message(client, WarningKind::NoReply, &text);
        }
        let (mut call, purpose) = self.calls.close(client);
        self.net.set_receiving(self.host.now(), client, false);
        let outcome = match reply {
            Some(body) if body["type"] == "error" => self.parse_error_reply(&mut call, &body),
            Some(body) => CallOutcome::Reply(body),
            None => CallOutcome::Timeout,
        };
        if let CallOutcome::Reply(body) = &outcome
            && let Err(malformed) = self.check_reply(&call, &purpose, body)
        {
            self.reject_reply(&mut call, body, &malformed);
        }
        self.handle_outcome(client, call, purpose, outcome)
    }

    /// Passes the outcome of a closed call to the part of the runner that made the call.
    fn handle_outcome(
        &mut self,
        client: EndpointId,
        mut call: Call,
        purpose: Purpose,
        outcome: CallOutcome,
    ) -> Result<()> {
        let node = call.node;
        let is_reply = matches!(outcome, CallOutcome::Reply(_));
        match purpose {
            Purpose::Init => {
                self.net.unregister(client);
                let result = self.suspect(node).check_setup(&call, "init_ok", outcome);
                self.end_init(node, client, result)
            }
            Purpose::Notification => {
                self.end_restart_if_waiting_on(node, client);
                self.net.unregister(client);
                Ok(())
            }
            Purpose::Setup(reply_type) => {
                self.suspect(node).check_setup(&call, &reply_type, outcome)
            }
            Purpose::Operation(worker) => {
                let result = self.continue_operation(worker, &mut call, outcome);
                self.replies.record(&call, is_reply, self.now());
                result
            }
            Purpose::Recorded { .. } => {
                if let Some(text) = outcome.error_warning(call.request_type(), &self.workers.rules)
                {
                    self.warn_about(EndpointId::of_node(node), WarningKind::ErrorReply, &text);
                }
                self.replies.record(&call, is_reply, self.now());
                Ok(())
            }
            Purpose::Request {
                session, on_end, ..
            } => {
                self.replies.record(&call, is_reply, self.now());
                if let Some(session) = session
                    && is_reply
                {
                    self.calls
                        .sessions
                        .insert((node, session), (client, call.msg_id));
                } else {
                    self.net.unregister(client);
                }
                on_end(self, outcome);
                Ok(())
            }
        }
    }

    /// Checks the reply to a request that no worker sent. A worker's client checks its own replies.
    fn check_reply(&self, call: &Call, purpose: &Purpose, body: &Json) -> Result<(), Malformed> {
        match purpose {
            // Maelstrom checks only the type of this reply.
            Purpose::Init => check_type(body, "init_ok"),
            Purpose::Setup(reply_type) => Fields::of(body, reply_type)?.end(),
            Purpose::Request { .. } | Purpose::Recorded { .. } => {
                let request = parse_json(&call.request).unwrap_or_default();
                let node = &self.settings.nodes[call.node];
                self.workload
                    .check_reply(&self.settings, node, &request, body)
            }
            Purpose::Notification | Purpose::Operation(_) => Ok(()),
        }
    }
}

/// Describes a message whose `in_reply_to` does not name the request that its client waits for.
fn describe_unmatched(call: &Call, body: &Json) -> String {
    let actual = match &body["in_reply_to"] {
        Json::Null => "missing".to_owned(),
        id => {
            let type_name = match id {
                Json::String(_) => "the string ",
                id if id.is_f64() => "the float ",
                id if is_json_integer(id) => "the integer ",
                _ => "",
            };
            format!("{type_name}{}", short_excerpt(&json_text(id)))
        }
    };
    format!(
        "a message that does not answer the pending {} request (in_reply_to is {actual}, expected the integer {}): {}",
        call.request_type(),
        call.msg_id,
        quote(&body_text(body))
    )
}
