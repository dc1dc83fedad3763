//! Starts the nodes of a run, routes their messages, and applies the nemesis's actions to the nodes.
//!
//! A *call* is a request that a client has sent to a node. The call is pending until it gets a reply or times out.

use std::borrow::Cow;
use std::io::{self, Write};
use std::time::Duration;

use anyhow::Result;
use serde_json::{Value, json};

use super::calls::{Purpose, encode_request};
use super::{Run, WarningKind};
use crate::edn::{json_text, parse_json};
use crate::nemesis::Action;
use crate::net::{Body, EndpointId, Message, Role, SendError, body_text, parse_line, with_escapes};

/// The maximum time that a node may take to reply to `init`.
pub(super) const INIT_TIMEOUT: Duration = Duration::from_secs(10);

/// The timeout for `init` while a node is paused. It is longer than any run, so a paused node never times out.
const PAUSED_INIT_TIMEOUT: Duration = Duration::from_secs(365 * 86_400);

/// How many warnings of each kind are printed for each node. Further warnings are counted but not printed.
const MAX_PRINTED_WARNINGS: u64 = 5;

/// If a node does not reply to `init`, the error message lists up to this many of the node's protocol errors, such as
/// malformed lines on stdout.
const MAX_PRINTED_PROTOCOL_ERRORS: usize = 3;

/// The maximum number of characters that a warning or an error quotes from a line.
const MAX_EXCERPT_CHARS: usize = 200;

impl Run<'_> {
    /// Starts and initializes every node.
    pub(super) async fn start_nodes(&mut self) -> Result<()> {
        for node in 0..self.plan.settings.nodes.len() {
            self.host.start(node)?;
            self.send_init(node);
        }
        self.await_calls().await
    }

    /// Opens a client for each node, and sends the workload's setup requests, such as `topology`.
    pub(super) async fn set_up_clients(&mut self) -> Result<()> {
        let has_common_setup = self.plan.workload.has_common_set_up();
        let mut setup: Option<(Body, Cow<'static, str>)> = None;
        for node in 0..self.plan.settings.nodes.len() {
            let client = self.open_client();
            // If the workload uses the same setup request for all nodes, encode the request only once.
            if setup.is_none() || !has_common_setup {
                setup = self.encode_setup_request(node);
            }
            if let Some((request, reply_type)) = setup.clone() {
                self.call_encoded(client, node, request, 1, Purpose::Setup(reply_type));
            }
        }
        self.await_calls().await
    }

    /// Returns a node's setup request, encoded with `msg_id` 1, and the expected reply type. Returns `None` if the
    /// workload has no setup request for the node.
    fn encode_setup_request(&self, node: usize) -> Option<(Body, Cow<'static, str>)> {
        let name = &self.plan.settings.nodes[node];
        let setup = self.plan.workload.set_up(&self.plan.settings, name)?;
        Some((encode_request(setup.request, 1), setup.reply_type))
    }

    /// Waits until every pending call has received a reply or timed out.
    pub(super) async fn await_calls(&mut self) -> Result<()> {
        loop {
            self.process_due_events()?;
            if self.calls.is_empty() {
                return Ok(());
            }
            self.wait_for_event(None).await?;
        }
    }

    /// Opens a new client, which sends `init` to the node.
    fn send_init(&mut self, node: usize) {
        self.protocol_errors[node].clear();
        self.last_delivered[node] = None;
        let nodes = &self.plan.settings.nodes;
        // The list of nodes is long in a large cluster, so encode it only once.
        let node_ids_json = self
            .node_ids_json
            .get_or_insert_with(|| json_text(&json!(nodes)));
        let id = json!(nodes[node]);
        let body =
            format!(r#"{{"type":"init","node_id":{id},"node_ids":{node_ids_json},"msg_id":1}}"#);
        let client = self.open_client();
        if self.is_setup_complete {
            self.begin_restart(node, client);
        }
        self.call_encoded(client, node, body.into(), 1, Purpose::Init);
    }

    /// Sends a request to a node, and ignores the reply.
    pub(super) fn notify(&mut self, node: usize, request: Value) {
        self.call_once(node, request, Purpose::Notification);
    }

    /// Delivers a message to a node, a service or a client. A request to a restarting node may be held back until the
    /// node has been set up.
    pub(super) fn deliver(&mut self, receiver: EndpointId, message: Message) -> Result<()> {
        match self.net.role(receiver) {
            Role::Node => {
                self.deliver_or_hold(receiver.index(), message);
                Ok(())
            }
            Role::Service => {
                self.handle_service_request(receiver, &message);
                Ok(())
            }
            Role::Client => self.deliver_to_client(receiver, &message),
        }
    }

    /// Writes a message to a node's stdin immediately.
    pub(super) fn deliver_to_node_now(&mut self, node: usize, message: Message) {
        let mut line = Vec::with_capacity(message.body.len() + 96);
        let (src, dest) = (self.net.name(message.src), self.net.name(message.dest));
        let mut write = || -> io::Result<()> {
            write!(line, r#"{{"id":{},"src":"#, message.id)?;
            // Node names come from the command line, so they may need escaping.
            serde_json::to_writer(&mut line, &**src)?;
            line.extend_from_slice(br#","dest":"#);
            serde_json::to_writer(&mut line, &**dest)?;
            line.extend_from_slice(br#","body":"#);
            line.extend_from_slice(message.body.as_bytes());
            line.push(b'}');
            Ok(())
        };
        write().expect("writing to memory cannot fail");
        self.host.deliver(node, line);
        self.last_delivered[node] = Some(message);
    }

    /// Passes a request to a service such as `lin-kv`, and sends the service's reply.
    fn handle_service_request(&mut self, service: EndpointId, message: &Message) {
        let name = self.net.name(service).clone();
        let request = match parse_json(&message.body) {
            Ok(request) => request,
            Err(error) => {
                let text = format!(
                    "a message to {name} that is not JSON ({error}): {}",
                    excerpt(&message.body)
                );
                self.warn_about(message.src, WarningKind::BadServiceRequest, &text);
                return;
            }
        };
        let requester = self.net.name(message.src).clone();
        let handler = self
            .services
            .get_mut(&service)
            .expect("a service has a handler");
        match handler.handle(&requester, &request, &mut self.service_rng) {
            Some(mut reply) => {
                reply["in_reply_to"] = request["msg_id"].clone();
                self.send(service, message.src, body_text(&reply));
            }
            None => {
                let body = excerpt(&message.body);
                let text = format!("a request that {name} does not know: {body}");
                self.warn_about(message.src, WarningKind::BadServiceRequest, &text);
            }
        }
    }

    /// Parses a line from a node's stdout. If the line is a valid message, sends the message.
    pub(super) fn handle_line(&mut self, node: usize, line: &str) {
        if line.trim().is_empty() {
            return;
        }
        let parsed = match parse_line(line) {
            Ok(parsed) => parsed,
            Err(problem) => {
                // If the line has raw control characters in its strings, escape them and try again.
                return match with_escapes(line) {
                    Some(escaped) => self.handle_line(node, &escaped),
                    None => self.warn_about_line(node, WarningKind::MalformedLine, &problem, line),
                };
            }
        };
        if !parsed.rest.is_empty() {
            let problem = "only the first message of a line counts: a missing line break, or \
                           threads that write at the same time?";
            self.warn_about_line(node, WarningKind::TextAfterMessage, problem, line);
        }
        if parsed.has_byte_order_mark {
            let problem = "it begins with a byte order mark";
            self.warn_about_line(node, WarningKind::MalformedLine, problem, line);
        }
        let (src, dest) = (
            self.net.resolve(&parsed.src),
            self.net.resolve(&parsed.dest),
        );
        let (kind, problem) = match (src, dest) {
            (Ok(src), Ok(dest)) => {
                self.warn_if_before_init(node, dest, line);
                // A node that forwards a request may keep the original `src`, so record the actual sender.
                self.net.record_author(EndpointId::of_node(node), src);
                self.send(src, dest, parsed.body.into());
                return;
            }
            (Err(SendError::Unknown(name) | SendError::Gone(name)), _) => (
                WarningKind::UnknownSource,
                format!("\"src\" is {name:?}, which is not a node of this test"),
            ),
            (_, Err(SendError::Unknown(name))) => (
                WarningKind::UnknownDestination,
                format!("\"dest\" is {name:?}, which does not exist in this test"),
            ),
            // The destination is a client that has been closed, for example after a timeout. Such late replies are
            // common, so count the warning but do not print it.
            (_, Err(SendError::Gone(name))) => {
                let text = format!(
                    "a message to {name}, which no longer exists: it got its reply, or timed out\n  {}",
                    excerpt(line)
                );
                let node = Some(node);
                self.warnings
                    .add(WarningKind::ReplyToGoneClient, node, &text);
                return;
            }
        };
        self.warn_about_line(node, kind, &problem, line);
    }

    /// Warns if a node sends a message too early. Until the node has replied to `init`, it may contact only services
    /// (which are available from the start) and the client that sent `init`.
    fn warn_if_before_init(&mut self, node: usize, dest: EndpointId, line: &str) {
        if let Some(client) = self.calls.init_client(node)
            && dest != client
            && self.net.role(dest) != Role::Service
        {
            let text = format!(
                "a message to {}, while {} waits for the answer to init\n  {}",
                self.net.name(dest),
                self.net.name(client),
                excerpt(line)
            );
            let src = EndpointId::of_node(node);
            self.warn_about(src, WarningKind::MessageBeforeInit, &text);
        }
    }

    fn warn_about_line(&mut self, node: usize, kind: WarningKind, problem: &str, line: &str) {
        let text = format!("a bad line on stdout: {problem}:\n  {}", excerpt(line));
        self.warn_about(EndpointId::of_node(node), kind, &text);
    }

    /// Records a warning about a message or a line from `src`. Only the first few warnings of each kind are printed.
    pub(super) fn warn_about(&mut self, src: EndpointId, kind: WarningKind, text: &str) {
        let name = self.net.name(src).clone();
        let node = (self.net.role(src) == Role::Node).then(|| src.index());
        if let Some(protocol_errors) = node.and_then(|node| self.protocol_errors.get_mut(node))
            && protocol_errors.len() < MAX_PRINTED_PROTOCOL_ERRORS
        {
            protocol_errors.push(text.to_owned());
        }
        let count = self.warnings.add(kind, node, text);
        if count <= MAX_PRINTED_WARNINGS {
            let suffix = match count {
                MAX_PRINTED_WARNINGS => {
                    format!("\n  (more {} are counted, not shown)", kind.label())
                }
                _ => String::new(),
            };
            self.observer
                .warning(&format!("{name} wrote {text}{suffix}"));
        }
    }

    /// Applies an action of the nemesis.
    pub(super) fn apply_nemesis_action(&mut self, action: Action) -> Result<()> {
        let is_repair = matches!(
            action,
            Action::Restart(_) | Action::Resume(_) | Action::SetClock(_, 0)
        );
        // To find the cause of an anomaly, the harness can repeat a run and suspend all faults for part of it. Repairs,
        // such as restarts, still apply during the suspension. So do the actions that start and stop the adversary (an
        // adaptive nemesis), because the repeated run must include the client requests that the adversary sends.
        let is_adversary = matches!(action, Action::StartAdversary(_) | Action::StopAdversary);
        if !is_repair && !is_adversary && self.net.faults().borrow().are_suspended(self.host.now())
        {
            return Ok(());
        }
        match action {
            Action::Kill(node) if !self.is_down[node] => {
                self.kills += 1;
                self.mark_node_down(node);
                self.host.kill(node)
            }
            Action::Restart(node) if self.is_down[node] => {
                self.is_down[node] = false;
                self.clear_reported_state(node);
                self.host.start(node)?;
                let now = self.host.now();
                self.net.bring_up(now, EndpointId::of_node(node));
                // In a normal run, setup is complete before any node restarts. A replay of recorded messages skips the
                // setup, and needs no `init` here because the recording already contains one.
                if self.is_setup_complete {
                    self.send_init(node);
                }
                Ok(())
            }
            Action::Pause(node) if !self.is_down[node] => {
                self.pauses += 1;
                self.reset_init_deadline(node, PAUSED_INIT_TIMEOUT);
                self.host.pause(node)
            }
            Action::Resume(node) if !self.is_down[node] => {
                self.reset_init_deadline(node, self.plan.init_timeout);
                self.host.resume(node)
            }
            Action::Request(node, request) if !self.is_down[node] => {
                self.notify(node, request);
                Ok(())
            }
            Action::SetClock(node, offset_ms) => {
                self.host.set_clock_offset(node, offset_ms);
                Ok(())
            }
            Action::StartAdversary(adversary) => self.start_attack(adversary),
            Action::StopAdversary => self.stop_attack(),
            // Ignore an action that does not fit the node's state, such as killing a node that is already down. This
            // happens when two faults target the same node.
            _ => Ok(()),
        }
    }

    /// Records that a node is down, cancels its pending `init`, and disconnects it from the network.
    pub(super) fn mark_node_down(&mut self, node: usize) {
        self.is_down[node] = true;
        self.audit.record_kill(node);
        self.cancel_init(node);
        self.pending_restarts.remove(&node);
        self.net.take_down(EndpointId::of_node(node));
    }
}

/// Returns `text` unchanged if it is short. Otherwise, returns the start of `text`, followed by the original length in
/// bytes.
pub(super) fn excerpt(text: &str) -> String {
    match text.char_indices().nth(MAX_EXCERPT_CHARS) {
        None => text.to_owned(),
        Some((end, _)) => format!("{}… ({} bytes)", &text[..end], text.len()),
    }
}
