//! The *audit* is a set of extra checks for bugs that Maelstrom's checkers miss. The audit reports these bugs as
//! warnings, which do not change the verdict.
//!
//! The audit observes messages and node states while a test runs. It needs no stored files, and works for both real and
//! simulated nodes. `docs/explanations.md` describes what triggers each warning.

mod consensus;
mod deadlock;
mod faults;
mod offsets;
mod reads;
mod retries;
mod side_channel;
pub(super) mod txn;
mod writes;

#[cfg(test)]
mod tests;

use std::sync::LazyLock;
use std::time::Duration;

use memchr::memmem::Finder;

use super::warnings::Warnings;
use super::{Warning, WarningKind};
use crate::history::History;
use crate::net::{Body, CausalPast, EndpointId, FaultCounts, Net, Role, is_reply};
use crate::trace::{FaultInterval, fault_intervals};
use crate::workload::Settings;

/// Returns the warnings that can be derived from the history alone. Use this function for a run whose messages are not
/// available.
pub fn audit_history(workload: &str, history: &History, settings: &Settings) -> Vec<Warning> {
    let run = CompletedRun::new(history, settings, FaultCounts::default(), history.end());
    let mut warnings = Warnings::default();
    warnings.add_findings(reads::findings(workload, history, settings));
    warnings.add_findings(writes::findings(&run));
    warnings.into_list(&settings.nodes)
}

/// A problem that the audit found. It is reported as a warning.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Finding {
    pub kind: WarningKind,
    /// The index of the affected node, or `None` if the problem is not specific to one node.
    pub node: Option<usize>,
    /// The number of occurrences.
    pub count: u64,
    /// A description of the first occurrence, as a sentence without a final period.
    pub text: String,
}

/// The sender and the receiver of a message. A node is identified by its index in the list of nodes, and a client by
/// its index in the network's list of all endpoints.
#[derive(Clone, Copy)]
pub(super) enum Route {
    Peers { from: usize, to: usize },
    Request { client: usize, node: usize },
    Reply { node: usize, client: usize },
}

impl Route {
    /// Returns the route of a message, or `None` if the sender or the receiver is a service, such as `lin-kv`.
    pub fn of(net: &Net, src: EndpointId, dest: EndpointId) -> Option<Route> {
        let (from, to) = (src.index(), dest.index());
        match (net.role(src), net.role(dest)) {
            (Role::Node, Role::Node) => Some(Route::Peers { from, to }),
            (Role::Client, Role::Node) => Some(Route::Request {
                client: from,
                node: to,
            }),
            (Role::Node, Role::Client) => Some(Route::Reply {
                node: from,
                client: to,
            }),
            _ => None,
        }
    }
}

/// The data of a completed run.
pub(super) struct CompletedRun<'a> {
    history: &'a History,
    settings: &'a Settings,
    faults: Vec<FaultInterval>,
    fault_counts: FaultCounts,
    ended_at: Duration,
}

impl<'a> CompletedRun<'a> {
    pub fn new(
        history: &'a History,
        settings: &'a Settings,
        fault_counts: FaultCounts,
        ended_at: Duration,
    ) -> Self {
        let faults = fault_intervals(history);
        CompletedRun {
            history,
            settings,
            faults,
            fault_counts,
            ended_at,
        }
    }
}

/// The state of all checks during a run. All times are relative to the start of the history.
pub(super) struct Audit {
    consensus: consensus::ConsensusCheck,
    offsets: offsets::OffsetCheck,
    retries: retries::RetryCheck,
    side_channels: side_channel::SideChannelCheck,
    wait_for_graph: deadlock::WaitForGraph,
    /// Whether any node sent a message to another node.
    has_peer_traffic: bool,
}

impl Audit {
    pub fn new(settings: &Settings) -> Audit {
        Audit {
            consensus: consensus::ConsensusCheck::default(),
            offsets: offsets::OffsetCheck::new(settings),
            retries: retries::RetryCheck::default(),
            side_channels: side_channel::SideChannelCheck::default(),
            wait_for_graph: deadlock::WaitForGraph::default(),
            has_peer_traffic: false,
        }
    }

    /// Enables the side-channel check if `workload` is supported. The check detects nodes that share data by some means
    /// other than messages, such as a file.
    pub fn enable_side_channel_check(&mut self, workload: &str) {
        self.side_channels = side_channel::SideChannelCheck::new(workload);
    }

    /// Records that an operation was invoked on `node`. The invocation must be the last entry of the history.
    pub fn record_invocation(&mut self, node: usize, history: &History) {
        if let Some(invocation) = history.iter().next_back() {
            self.side_channels.record_invocation(node, invocation);
        }
    }

    /// Records that an operation completed on `node`. The completion must be the last entry of the history.
    ///
    /// `past` holds the requests that may have influenced the operation's result. A request is included if a chain of
    /// messages leads from that request to the operation's client.
    pub fn record_completion(&mut self, node: usize, history: &History, past: &CausalPast) {
        if let Some(completion) = history.iter().next_back() {
            self.side_channels
                .record_completion(node, completion, past, history);
        }
    }

    /// Records that a message was sent.
    pub fn record_sent(&mut self, at: Duration, route: Route, body: &Body) {
        match route {
            Route::Peers { from, to } if from != to => {
                self.has_peer_traffic = true;
                if let Some(id) = IdField::find(body, &IN_REPLY_TO) {
                    // This message is a reply. Its request traveled in the opposite direction, hence `[to, from]`.
                    self.retries.record_reply([to, from], id.value);
                    self.wait_for_graph.record_reply([to, from], id.value);
                }
            }
            Route::Peers { .. } => {}
            Route::Request { client, node } => {
                self.retries
                    .record_request(at, IdField::find(body, &MSG_ID).as_ref(), body);
                self.offsets.record_request(at, client, node, body);
            }
            Route::Reply { node, client } => {
                self.retries.record_client_reply(node, body);
                self.offsets.record_reply(at, client, body);
            }
        }
    }

    /// Records that a message was delivered.
    pub fn record_delivery(&mut self, at: Duration, route: Route, body: &Body) {
        if let Route::Peers { from, to } = route
            && from != to
            && !is_reply_body(body)
        {
            let id = IdField::find(body, &MSG_ID);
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

    /// Records a node's description of its own state, which the node printed to stderr.
    pub fn record_state(&mut self, at: Duration, node: usize, state: &str) {
        self.consensus.record_state(at, node, state);
    }

    /// Records that a node was killed and lost its in-memory state.
    pub fn record_kill(&mut self, node: usize) {
        self.offsets.forget_node(node);
        self.wait_for_graph.forget_node(node);
    }

    /// Returns the safety violations. These findings are valid even if the run ended early.
    pub fn violations(
        &self,
        workload: &str,
        history: &History,
        settings: &Settings,
    ) -> Vec<Finding> {
        let faults = fault_intervals(history);
        self.consensus
            .findings(&settings.nodes)
            .chain(self.offsets.findings(&settings.nodes, &faults))
            .chain(reads::findings(workload, history, settings))
            .chain(self.side_channels.finding(history, &settings.nodes))
            .collect()
    }

    /// Returns findings about endless retries: messages that nodes were still resending when the run ended.
    pub fn endless_retries(&self, run: &CompletedRun<'_>) -> Vec<Finding> {
        self.retries.findings(run)
    }

    /// Returns findings about things that should have happened but did not, such as a write that never became readable.
    /// These findings are meaningful only if the run finished normally.
    pub fn omissions(&self, run: &CompletedRun<'_>) -> Vec<Finding> {
        let mut findings = writes::findings(run);
        match self.wait_for_graph.finding(run) {
            // Deadlocked nodes also retry endlessly. Report only the deadlock.
            Some(deadlock) => findings.push(deadlock),
            None => findings.extend(self.endless_retries(run)),
        }
        // `faults::findings` warns if a network fault never dropped a message. That warning is useless if the nodes
        // never talk to each other, because then there is nothing to drop.
        if self.has_peer_traffic {
            findings.extend(faults::findings(run));
        }
        findings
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
        let (before, rest) = (&body[..start], &body[start + name.needle().len()..]);
        let rest = rest.trim_start().strip_prefix(':')?.trim_start();
        let (digits, after) = rest.split_at(rest.find(|c: char| !c.is_ascii_digit())?);
        let value = digits.parse().ok()?;
        (!has_field(after, name)).then_some(IdField {
            value,
            surrounding_text: [before, after],
        })
    }
}

/// Formats a time for a warning, such as `1.204 s`.
fn format_seconds(at: Duration) -> String {
    format!("{:.3} s", at.as_secs_f64())
}

/// Truncates text, such as a message body, so that it fits in a one-line warning.
pub(super) fn short_excerpt(text: &str) -> String {
    crate::text::shortened(text, 70)
}
