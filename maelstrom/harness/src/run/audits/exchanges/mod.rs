//! Follows requests and their replies, to detect deadlocks, endless retries and unanswered clients.

mod deadlock;
pub(super) mod requests;
mod retries;

use std::sync::LazyLock;

use memchr::memmem::Finder;

use crate::cluster::net::{Role, is_reply};
use crate::run::observer::{Event, Observer, Transit};
use crate::run::warning::Warning;
use crate::run::workload::{Audit, CompletedRun};

#[derive(Default)]
pub(super) struct Exchanges {
    retries: retries::RetryCheck,
    wait_for_graph: deadlock::WaitForGraph,
}

impl Observer for Exchanges {
    fn observe(&mut self, event: Event<'_>) {
        match event {
            Event::Sent(sent) => self.record_sent(sent),
            Event::Delivered(delivered) => self.record_delivery(delivered),
            Event::NodeDown(node) => self.wait_for_graph.forget_node(node),
            _ => {}
        }
    }
}

impl Audit for Exchanges {
    fn omissions(&self, run: &CompletedRun<'_>) -> Vec<Warning> {
        match self.wait_for_graph.finding(run) {
            // Deadlocked nodes also retry endlessly. Report only the deadlock.
            Some(deadlock) => vec![deadlock],
            None => self.retries.findings(run),
        }
    }
}

impl Exchanges {
    fn record_sent(&mut self, sent: Transit<'_>) {
        let body = sent.body;
        match (sent.roles(), sent.peers()) {
            (_, Some([from, to])) => {
                if let Some(id) = IdField::find(body, &IN_REPLY_TO) {
                    // This message is a reply. Its request traveled in the opposite direction, hence `[to, from]`.
                    self.retries.record_reply([to, from], id.value);
                    self.wait_for_graph
                        .record_reply(sent.at, [to, from], id.value);
                }
            }
            ((Role::Client, Role::Node), _) => {
                let id = IdField::find(body, &MSG_ID);
                self.retries.record_request(sent.at, id.as_ref(), body);
            }
            ((Role::Node, Role::Client), _) => {
                self.retries.record_client_reply(sent.src.id.index(), body)
            }
            _ => {}
        }
    }

    fn record_delivery(&mut self, delivered: Transit<'_>) {
        let Transit { at, body, .. } = delivered;
        let Some([from, to]) = delivered.peers() else {
            return;
        };
        if is_reply_body(body) {
            return;
        }
        // The reply to a relayed request does not return over this link.
        let id = if delivered.is_relayed() {
            None
        } else {
            IdField::find(body, &MSG_ID)
        };
        let delivery_count = self
            .retries
            .record_delivery(at, [from, to], id.as_ref(), body);
        // A new message shows that its sender is making progress, but a retry does not.
        if delivery_count == 1 {
            self.wait_for_graph.record_progress(at, from);
        }
        if let Some(id) = id {
            self.wait_for_graph
                .record_delivery(at, [from, to], id.value, body);
        }
    }
}

/// A `[sender, receiver]` pair of node indices.
type Link = [usize; 2];

static MSG_ID: LazyLock<Finder<'static>> = LazyLock::new(|| Finder::new("\"msg_id\""));
static IN_REPLY_TO: LazyLock<Finder<'static>> = LazyLock::new(|| Finder::new("\"in_reply_to\""));

/// Returns whether a body contains the given field name, at any depth.
fn has_field(body: &str, name: &Finder<'_>) -> bool {
    name.find(body.as_bytes()).is_some()
}

/// Returns whether a body is a reply, that is, whether it has a nonzero `in_reply_to`. Tries a fast text search first.
/// Parses the body as JSON only if the search finds the field but cannot extract its number.
fn is_reply_body(body: &str) -> bool {
    has_field(body, &IN_REPLY_TO)
        && IdField::find(body, &IN_REPLY_TO).map_or_else(|| is_reply(body), |id| id.value != 0)
}

/// A numeric field of a message body, such as `msg_id`.
struct IdField<'a> {
    value: u64,
    /// The text of the body before the field, and the text after it.
    surrounding_text: [&'a str; 2],
}

impl<'a> IdField<'a> {
    /// Finds the field whose name (including the quotes) matches `name`. Uses a text search, because parsing every body
    /// would make simulations several times slower.
    ///
    /// Returns `None` if the field is missing or is not a number. Also returns `None` if the name appears twice, which
    /// can happen if the body wraps another message.
    fn find(body: &'a str, name: &Finder<'_>) -> Option<IdField<'a>> {
        let start = name.find(body.as_bytes())?;
        let before = &body[..start];
        let rest = &body[start + name.needle().len()..];
        let rest = rest.trim_start().strip_prefix(':')?.trim_start();
        let (digits, after) = rest.split_at(rest.find(|c: char| !c.is_ascii_digit())?);
        let value = digits.parse().ok()?;
        (!has_field(after, name)).then_some(IdField {
            value,
            surrounding_text: [before, after],
        })
    }
}
