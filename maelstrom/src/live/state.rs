//! The state of a running cluster, as `eddy live` shows it on a web page. This module derives the state from the
//! `Updates` that the test runner sends. The page receives the state as a stream of server-sent events.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::{Duration, Instant};

use serde_json::{Value as Json, json};

use super::balancer::Balancer;
use super::exchanges::Exchanges;
use super::faults::{LiveFaults, NodeStatus, micros};
use super::metrics::Metrics;
use super::updates::Updates;
use super::{MAX_TEXT_CHARS, tracker};
use crate::history::{Operation, Process};
use crate::steering::{Command, ScheduledCommand};
use crate::workload::tracker::Tracker;
use crate::workload::{AnyWorkload, Decoder, Settings};
use eddy_harness::analysis::explanation::value_in_words;
use eddy_harness::cluster::net::Fate;
use eddy_harness::cluster::trace::{EndpointRole, MessageEvent, NodeState, role};
use eddy_harness::tools::text::shortened;

/// The maximum number of notes (warnings and progress messages) that are kept.
const MAX_NOTES: usize = 50;

/// A page that opens during a run gets at most this many earlier entries of the history, as many commands, and as
/// many messages in flight.
const MAX_PAST_ENTRIES: usize = 2000;

/// The approximate limit on the number of network messages in one server-sent event. Above the limit, the event
/// includes only a sample: every 2nd message, or every 4th, and so on.
const MAX_MESSAGES_PER_EVENT: u64 = 150;

/// The estimated size of one message in the message log.
const LOG_BYTES_PER_MESSAGE: u64 = 300;

/// The current state of the run.
pub(super) struct State {
    settings: Settings,
    workload: AnyWorkload,
    /// The start of the history of client operations, or `None` if the history has not started yet. Like all times in
    /// the message log, it is in microseconds since the network started. Subtract this offset to convert such a time to
    /// a time in the history.
    history_start_us: Option<i64>,
    /// The latest report of the cluster's clock. It holds the run's elapsed time, and the real time of the report.
    /// The clock does not advance before the first report, which follows the setup of the nodes.
    clock_report: Option<(Duration, Instant)>,
    /// The time of the latest message or operation. This time is a lower bound on the elapsed time. The bound is needed
    /// while the cluster's clock is paused, because the clock may have advanced between its latest report and the
    /// pause.
    latest_event_time: Duration,
    /// The speed of the cluster's clock relative to real time.
    pace: f64,
    request_rate: f64,
    pending_invocations: BTreeMap<Process, Operation>,
    metrics: Metrics,
    faults: LiveFaults,
    /// The latest invocations and completions, as JSON.
    recent_entries: VecDeque<Json>,
    /// The sampled messages between servers that are still in flight, as JSON, by their ID.
    in_flight: BTreeMap<u64, Json>,
    /// The servers to which each server has sent a message.
    links: BTreeMap<String, BTreeSet<String>>,
    /// Infers each node's state by observing the client operations.
    tracker: Box<dyn Tracker>,
    /// The state that each node most recently reported about itself.
    reported_states: BTreeMap<String, Json>,
    notes: Vec<String>,
    /// The commands executed so far. For example, a command can kill a node.
    commands: Vec<ScheduledCommand>,
    pub exchanges: Exchanges,
    /// Chooses the receiving node when the user sends a request without naming a node.
    pub balancer: Balancer,
    /// The checker's provisional verdict. The JSON also says how much of the history has been checked.
    pub verdict: Json,
    pub is_over: bool,
}

/// The changes since the previous server-sent event.
#[derive(Default)]
struct Changes {
    messages: Vec<Json>,
    message_outcomes: Vec<Json>,
    operations: Vec<Json>,
    /// The sampling interval: one in every `stride` messages is included.
    stride: u64,
}

impl State {
    pub(super) fn new(workload: AnyWorkload, settings: Settings) -> State {
        State {
            tracker: tracker::for_workload(&workload, &settings),
            request_rate: workload.traffic(&settings),
            balancer: Balancer::new(settings.nodes.len()),
            workload,
            settings,
            history_start_us: None,
            clock_report: None,
            latest_event_time: Duration::ZERO,
            pace: 1.0,
            pending_invocations: BTreeMap::new(),
            metrics: Metrics::default(),
            faults: LiveFaults::default(),
            recent_entries: VecDeque::new(),
            in_flight: BTreeMap::new(),
            links: BTreeMap::new(),
            reported_states: BTreeMap::new(),
            notes: Vec::new(),
            commands: Vec::new(),
            exchanges: Exchanges::default(),
            verdict: Json::Null,
            is_over: false,
        }
    }

    /// Returns the elapsed time of the run, extrapolated from the latest clock report.
    fn elapsed_time(&self, now: Instant) -> Duration {
        let (reported_time, reported_at) = self.clock_report.unwrap_or((Duration::ZERO, now));
        let time_since_report = now
            .saturating_duration_since(reported_at)
            .mul_f64(self.pace);
        self.latest_event_time
            .max(reported_time + time_since_report)
    }

    /// Applies updates from the run, and returns the next server-sent event: the [summary](State::summary), extended with
    /// the changes.
    pub(super) fn apply(&mut self, updates: Updates, now: Instant) -> Json {
        let lines = String::from_utf8_lossy(&updates.messages);
        let mut changes = Changes {
            stride: sampling_stride(lines.len() as u64),
            ..Changes::default()
        };
        for line in lines.lines() {
            // Eddy wrote this log itself, so every line parses.
            if let Ok(Some(event)) = MessageEvent::parse(line) {
                self.apply_message(&event, &mut changes);
            }
        }
        for (node, crash) in updates.crashes {
            let name = self.settings.nodes[node].clone();
            self.faults.crashes.insert(name, crash);
        }
        for operation in updates.operations {
            self.apply_operation(operation, &mut changes);
        }
        for ScheduledCommand { command, .. } in &updates.commands {
            match command {
                Command::Pace { pace } => self.pace = *pace,
                Command::Traffic { rate } => self.request_rate = *rate,
                _ => self.faults.observe_command(command),
            }
        }
        let earlier_command_count = self.commands.len();
        self.commands.extend(updates.commands);
        for NodeState { at_us, node, state } in updates.states {
            // A reported state is always a JSON object, so parsing cannot fail.
            let state: Json = serde_json::from_str(&state).unwrap_or_default();
            self.reported_states
                .insert(node, json!({ "at": at_us, "state": state }));
        }
        self.notes.extend(updates.notes);
        let excess_count = self.notes.len().saturating_sub(MAX_NOTES);
        self.notes.drain(..excess_count);
        self.clock_report = updates.progress_report.or(self.clock_report);
        let mut event = self.summary(now);
        event["messages"] = changes.messages.into();
        event["ended"] = changes.message_outcomes.into();
        event["operations"] = changes.operations.into();
        event["commands"] = self.commands_to_json(earlier_command_count);
        event["stride"] = changes.stride.into();
        event
    }

    /// Returns what a page needs if it has missed events: the latest operations and commands, the messages in flight,
    /// and the links in use.
    pub(super) fn past(&self) -> Json {
        let first_command = self.commands.len().saturating_sub(MAX_PAST_ENTRIES);
        json!({
            "operations": self.recent_entries,
            "commands": self.commands_to_json(first_command),
            "messages": Vec::from_iter(self.in_flight.values()),
            "links": self.links,
        })
    }

    /// Returns the commands from position `first` on.
    fn commands_to_json(&self, first: usize) -> Json {
        let numbered = self.commands.iter().enumerate().skip(first);
        numbered
            .map(|(number, ScheduledCommand { at, command })| {
                json!({ "number": number, "at": micros(*at), "command": command })
            })
            .collect()
    }

    fn apply_message(&mut self, event: &MessageEvent<'_>, changes: &mut Changes) {
        match event {
            MessageEvent::HistoryBegan(start_us) => self.history_start_us = Some(*start_us),
            MessageEvent::Sent {
                at,
                id,
                src,
                dest,
                operation,
                body,
                ..
            } => {
                let at = at - self.history_start_us.unwrap_or_default();
                let time = Duration::from_micros(u64::try_from(at).unwrap_or_default());
                let is_client = |endpoint| role(endpoint) == EndpointRole::Client;
                let is_between_servers = !is_client(src) && !is_client(dest);
                if self.history_start_us.is_some() {
                    self.latest_event_time = self.latest_event_time.max(time);
                    if is_between_servers {
                        self.metrics.record_message(time);
                        self.record_link(src, dest);
                    }
                }
                // Always include a message that starts a client operation, regardless of sampling. The page needs that
                // message to find the operation's client and node.
                if id % changes.stride == 0 || operation.is_some() {
                    let body = shortened(body, MAX_TEXT_CHARS);
                    let message = json!([id, at, src, dest, operation, body]);
                    if is_between_servers {
                        self.in_flight.insert(*id, message.clone());
                        if self.in_flight.len() > MAX_PAST_ENTRIES {
                            self.in_flight.pop_first();
                        }
                    }
                    changes.messages.push(message);
                }
            }
            MessageEvent::Ended { at, id, fate } => {
                let at = at - self.history_start_us.unwrap_or_default();
                if *fate != Fate::Duplicated {
                    self.in_flight.remove(id);
                }
                changes.message_outcomes.push(json!([id, at, fate.name()]));
            }
        }
    }

    fn record_link(&mut self, src: &str, dest: &str) {
        if !self.links.get(src).is_some_and(|ends| ends.contains(dest)) {
            let ends = self.links.entry(src.to_owned()).or_default();
            ends.insert(dest.to_owned());
        }
    }

    fn apply_operation(&mut self, operation: Operation, changes: &mut Changes) {
        self.latest_event_time = self.latest_event_time.max(operation.time);
        let Process::Client(process) = operation.process else {
            self.faults.observe(&operation);
            return;
        };
        let node = self.settings.node_of(process).unwrap_or_default();
        let invocation = self.pending_invocations.remove(&operation.process);
        let entry =
            self.operation_to_json(&operation, invocation.as_ref().unwrap_or(&operation), node);
        if self.recent_entries.len() == MAX_PAST_ENTRIES {
            self.recent_entries.pop_front();
        }
        self.recent_entries.push_back(entry.clone());
        changes.operations.push(entry);
        if let Some(invocation) = invocation {
            let latency = operation.time.saturating_sub(invocation.time);
            self.metrics
                .record_completion(operation.time, operation.kind, latency);
            self.tracker
                .record_completion(node, &invocation, &operation);
        } else {
            self.metrics.record_invocation(operation.time);
            self.tracker.record_invocation(node, &operation);
            self.pending_invocations
                .insert(operation.process, operation);
        }
    }

    /// Converts an invocation or a completion to JSON. A completion includes the index and the time of its `invocation`,
    /// which the page may have missed.
    fn operation_to_json(&self, operation: &Operation, invocation: &Operation, node: &str) -> Json {
        let value = match operation.error.as_deref() {
            Some(error) => error.to_prose(),
            None => value_in_words(Decoder::of(&*self.workload), operation, usize::MAX),
        };
        json!({
            "index": operation.index,
            "of": invocation.index,
            "invoked": micros(invocation.time),
            "node": node,
            "at": micros(operation.time),
            "kind": operation.kind.name(),
            "process": operation.process.to_string(),
            "f": operation.f,
            "value": shortened(&value, MAX_TEXT_CHARS),
        })
    }

    /// Returns the indices of the running nodes, in the load balancer's order of preference for the next request.
    pub(super) fn candidate_nodes(&mut self, now: Instant) -> Vec<usize> {
        let status = |node: usize| self.faults.status(&self.settings.nodes[node]);
        self.balancer
            .candidates(now, |node| status(node) == NodeStatus::Running)
    }

    /// Returns the commands executed so far, one per line.
    pub(super) fn commands_as_text(&self) -> String {
        let lines = self.commands.iter().map(ScheduledCommand::to_line);
        lines.map(|line| line + "\n").collect()
    }

    /// Returns the whole state as JSON, for the page and for `GET /state`.
    pub(super) fn summary(&mut self, now: Instant) -> Json {
        let now = self.elapsed_time(now);
        let mut nodes = serde_json::Map::new();
        for node in &self.settings.nodes {
            // `knows` holds the node's inferred state, and `said` holds its self-reported state.
            let entry = json!({
                "state": self.faults.status(node),
                "crash": self.faults.crashes.get(node),
                "knows": self.tracker.node_summary(node),
                "said": self.reported_states.get(node),
            });
            nodes.insert(node.clone(), entry);
        }
        json!({
            "workload": self.workload.name(),
            // The time is not rounded, because rounding down could make the latest event appear to be in the future.
            "time": now.as_micros() as f64 / 1e6,
            "pace": self.pace,
            "traffic": self.request_rate,
            "nodes": nodes,
            "figures": self.metrics.snapshot(now),
            "faults": self.faults.json(),
            "healable": self.faults.healable,
            "exchanges": self.exchanges.to_json(),
            "table": self.tracker.table(now),
            "verdict": self.verdict,
            "notes": self.notes,
            "is-over": self.is_over,
        })
    }
}

/// Returns the sampling interval for this many bytes of the message log. It is a power of two.
fn sampling_stride(log_bytes: u64) -> u64 {
    let message_count = log_bytes / LOG_BYTES_PER_MESSAGE;
    let mut stride = 1;
    while message_count / stride > MAX_MESSAGES_PER_EVENT {
        stride *= 2;
    }
    stride
}
