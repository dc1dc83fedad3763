//! Routes messages between the nodes, the services and the clients, and warns about lines that are not valid messages.

use std::io;
use std::time::Duration;

use anyhow::Result;

use super::Runner;
use super::quote::{PROBLEM_CHARS_MAX, quote};
use crate::cluster::host::BuildTool;
use crate::cluster::host::long_line::{LONG_LINE_BYTES, LongLine};
use crate::cluster::net::{
    Body, EndpointId, Message, Role, SendError, body_text, parse_line, with_escapes,
};
use crate::run::observer::{Endpoint, Event, Transit};
use crate::run::warning::WarningKind;
use crate::tools::text::shortened;

/// How many warnings of each kind are printed for each node. Further warnings are counted but not printed.
const MAX_PRINTED_WARNINGS: u64 = 5;

const REPEATED_INIT_OK: &str = "init_ok twice. If the second one comes after Maelstrom has closed the client, \
    Maelstrom ignores all later output of the node. Do both your library and your handler reply to init?";

const RELAY_EFFECT: &str = "They cross partitions and do not count in msgs/op";

impl Runner<'_> {
    /// Puts a message that `writer` wrote into the network. If the message belongs to a client operation, `operation`
    /// is that operation's index in the history.
    pub(super) fn send(
        &mut self,
        operation: Option<usize>,
        writer: EndpointId,
        [src, dest]: [EndpointId; 2],
        body: Body,
    ) {
        let now = self.host.now();
        let id = self
            .net
            .send_as(operation, now, writer, [src, dest], body.clone());
        self.observers.notify(Event::Sent(Transit {
            at: now.saturating_sub(self.origin),
            id,
            src: self.endpoint(writer),
            dest: self.endpoint(dest),
            body: &body,
            named_src: self.endpoint(src),
        }));
    }

    /// Delivers a message to a node, a service or a client. `now` is the time on the host's clock.
    pub(super) fn deliver(
        &mut self,
        now: Duration,
        receiver: EndpointId,
        message: Message,
    ) -> Result<()> {
        self.notify_of_delivery(now, receiver, &message);
        match self.net.role(receiver) {
            Role::Node => {
                if self.nodes.states[receiver.index()].accepts(&message) {
                    self.write_to_node(receiver.index(), message);
                }
            }
            Role::Service => match self.services.handle(&message, &self.net) {
                // The request takes effect, but the process that would get the reply is gone.
                Ok(_) if self.net.precedes_restart(&message, message.src) => {}
                Ok(reply) => self.send(None, receiver, [receiver, message.src], body_text(&reply)),
                Err(text) => {
                    self.warn_about(message.writer, WarningKind::BadServiceRequest, &text);
                }
            },
            Role::Client => return self.deliver_to_client(receiver, &message),
        }
        Ok(())
    }

    pub(super) fn notify_of_delivery(
        &self,
        now: Duration,
        receiver: EndpointId,
        message: &Message,
    ) {
        self.observers.notify(Event::Delivered(Transit {
            at: now.saturating_sub(self.origin),
            id: message.id,
            src: self.endpoint(message.writer),
            dest: self.endpoint(receiver),
            body: &message.body,
            named_src: self.endpoint(message.src),
        }));
    }

    fn endpoint(&self, id: EndpointId) -> Endpoint<'_> {
        Endpoint {
            id,
            role: self.net.role(id),
            name: self.net.name(id),
        }
    }

    /// Writes a message to a node's stdin immediately.
    pub(crate) fn write_to_node(&mut self, node: usize, message: Message) {
        let mut line = Vec::with_capacity(message.body.len() + 96);
        let src = self.net.name(message.src);
        let dest = self.net.name(message.dest);
        let mut write = || -> io::Result<()> {
            line.extend_from_slice(br#"{"id":"#);
            serde_json::to_writer(&mut line, &message.id)?;
            line.extend_from_slice(br#","src":"#);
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
        let symptoms = &mut self.nodes.states[node].symptoms;
        if line.len() >= LONG_LINE_BYTES {
            symptoms.long_line.get_or_insert_with(|| LongLine {
                bytes: line.len(),
                sender: self.net.name(message.writer).to_string(),
                at: self.host.now(),
                stderr: self.host.recent_output(node).stderr,
            });
        }
        self.host.deliver(node, line);
        symptoms.record_delivery(message);
    }

    /// Parses a line from a node's stdout. If the line is a valid message, sends the message.
    pub(super) fn handle_line(&mut self, node: usize, line: &str) {
        if line.trim().is_empty() {
            return;
        }
        self.nodes.states[node].symptoms.record_output();
        let parsed = match parse_line(line) {
            Ok(parsed) => parsed,
            Err(problem) => {
                // If the line has raw control characters in its strings, escape them and try again.
                if let Some(escaped) = with_escapes(line) {
                    return self.handle_line(node, &escaped);
                }
                return self.warn_about_malformed_line(node, &problem, line);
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
        if self.is_repeated_init_ok(node, &parsed.dest, parsed.body) {
            self.warn_about(
                EndpointId::of_node(node),
                WarningKind::RepeatedInitOk,
                REPEATED_INIT_OK,
            );
            // If the first `init_ok` was malformed, the client still waits for this one.
            if self.calls.init_client(node).is_none() {
                return;
            }
        }
        self.route(node, &parsed.src, &parsed.dest, parsed.body, line);
    }

    /// Sends the message on a node's `line`, or warns if its sender or its receiver is unknown.
    fn route(&mut self, node: usize, src_name: &str, dest_name: &str, body: &str, line: &str) {
        let resolved_src = self
            .net
            .resolve(src_name)
            .or_else(|error| self.closed_recovery_client(src_name).ok_or(error));
        let src = match resolved_src {
            Ok(src) => src,
            Err(SendError::Unknown(name) | SendError::Gone(name)) => {
                let problem = format!("\"src\" is {name:?}, which is not a node of this test");
                return self.warn_about_line(node, WarningKind::UnknownSource, &problem, line);
            }
        };
        match self.net.resolve(dest_name) {
            Ok(dest) => {
                let writer = EndpointId::of_node(node);
                self.warn_if_before_init(node, dest, line);
                self.note_if_relayed(writer, [src, dest]);
                self.send(None, writer, [src, dest], body.into());
            }
            Err(SendError::Unknown(name)) => {
                let problem = format!("\"dest\" is {name:?}, which does not exist in this test");
                self.warn_about_line(node, WarningKind::UnknownDestination, &problem, line);
            }
            Err(SendError::Gone(name)) => self.send_to_gone_client(node, src, &name, body, line),
        }
    }

    /// Looks up a closed client, but only after the history. The recovery check closes a client
    /// after each request, which Maelstrom's clients would outlive.
    fn closed_recovery_client(&self, name: &str) -> Option<EndpointId> {
        if self.net.is_history_over() {
            self.net.id_of(name)
        } else {
            None
        }
    }

    /// Handles a message to a client that has been closed, for example after a timeout. Such late
    /// replies are common, so the warning is counted but not printed.
    fn send_to_gone_client(
        &mut self,
        node: usize,
        src: EndpointId,
        client: &str,
        body: &str,
        line: &str,
    ) {
        if let Some(dest) = self.closed_recovery_client(client) {
            // The record must show that the node did reply.
            let now = self.host.now();
            let writer = EndpointId::of_node(node);
            self.net
                .send_as(None, now, writer, [src, dest], body.into());
        }
        self.observers
            .notify(Event::SentToGoneClient { client, body });
        let text = format!(
            "a message to {client}, which no longer exists: it got its reply, or timed out: {}",
            quote(line)
        );
        self.warnings
            .add(WarningKind::ReplyToGoneClient, Some(node), &text);
        self.note_reply_to_gone_client(client, body);
    }

    /// Warns if a node passes a message on to another endpoint under the name of a client.
    pub(super) fn note_if_relayed(&mut self, writer: EndpointId, [src, dest]: [EndpointId; 2]) {
        if self.net.role(src) == Role::Client && src != writer && dest != writer {
            let writer = self.net.name(writer);
            let dest = self.net.name(dest);
            let text = format!("{writer} to {dest}. {RELAY_EFFECT}");
            self.warnings.add(WarningKind::RelayedMessage, None, &text);
        }
    }

    /// Warns if a node sends a message too early. Until the node has replied to `init`, it may contact only services
    /// (which are available from the start) and the client that sent `init`.
    fn warn_if_before_init(&mut self, node: usize, dest: EndpointId, line: &str) {
        if let Some(client) = self.calls.init_client(node)
            && dest != client
            && self.net.role(dest) != Role::Service
            // In a simulation, a kill and a restart can come between two lines that the old process wrote together.
            // This also excuses an in-process node that is early only after a restart, because that takes no time.
            && self.nodes.states[node].restarted_at != Some(self.host.now())
        {
            let text = format!(
                "a message to {}, while {} waits for the answer to init: {}",
                self.net.name(dest),
                self.net.name(client),
                quote(line)
            );
            let src = EndpointId::of_node(node);
            self.warn_about(src, WarningKind::MessageBeforeInit, &text);
        }
    }

    /// Blames the node for a line that is not a message, unless its build tool may have written the line.
    fn warn_about_malformed_line(&mut self, node: usize, problem: &str, line: &str) {
        let is_starting = self.calls.init_client(node).is_some();
        match self.host.build_tool() {
            Some(BuildTool { name, advice, .. }) if is_starting && !line.starts_with('{') => {
                let text = format!(
                    "`{}` on stdout, which is not a message and may come from {name}. {advice}",
                    quote(line)
                );
                let kind = WarningKind::BuildToolOutput;
                self.warn_about(EndpointId::of_node(node), kind, &text);
            }
            _ => self.warn_about_line(node, WarningKind::MalformedLine, problem, line),
        }
    }

    fn warn_about_line(&mut self, node: usize, kind: WarningKind, problem: &str, line: &str) {
        let text = format!(
            "a bad line on stdout, `{}`: {}",
            quote(line),
            shortened(problem, PROBLEM_CHARS_MAX)
        );
        self.warn_about(EndpointId::of_node(node), kind, &text);
    }

    /// Records a warning about a message or a line from `src`, and returns it as a sentence. Only the first few warnings
    /// of each kind are printed.
    pub(super) fn warn_about(&mut self, src: EndpointId, kind: WarningKind, text: &str) -> String {
        let sentence = format!("{} wrote {text}", self.net.name(src));
        let node = (self.net.role(src) == Role::Node).then(|| src.index());
        if let Some(node) = node {
            self.nodes.states[node].symptoms.add(kind, &sentence);
        }
        // A headline needs a subject.
        let may_be_headline =
            WarningKind::BREACHES.contains(&kind) || kind == WarningKind::BuildToolOutput;
        let count = self
            .warnings
            .add(kind, node, if may_be_headline { &sentence } else { text });
        if count < MAX_PRINTED_WARNINGS {
            self.show_warning(&sentence);
        } else if count == MAX_PRINTED_WARNINGS {
            let label = kind.label();
            self.show_warning(&format!(
                "{sentence}\n  (more {label} are counted, not shown)"
            ));
        }
        sentence
    }
}
