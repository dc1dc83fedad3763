//! Resumes a recorded run from a given time. The events before that time are the *prefix*. This module starts new node
//! processes, and restores their state by replaying the prefix. The *host* is the component that runs those processes.
//!
//! Each process receives the recorded messages at their original times. The messages that a process sends during the
//! replay are not delivered, because the recording determines what arrives. The replay only checks that the process's
//! replies match the recorded replies. After the prefix, the run continues normally.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use anyhow::{Context, Result, bail};
use serde_json::Value as Json;

use crate::cluster::generator::{Generator, Next, Threads, Turn};
use crate::cluster::host::Event;
use crate::cluster::nemesis::{Nemesis, action_for_function};
use crate::cluster::net::{EndpointId, Fate, Message, Role, SendError, parse_line};
use crate::cluster::trace::MessageEvent;
use crate::edn::parse_json;
use crate::history::{Kind, Operation, Process};
use crate::run::runner::Runner;
use crate::run::store::{MESSAGES_FILE, RunDirectory};
use crate::tools::seed::ChaCha8Rng;

/// The events of a recorded run up to a point in time.
#[derive(Debug)]
pub struct RecordedPrefix {
    /// The end of the prefix, relative to the start of the history.
    end: Duration,
    /// The contents of the message log.
    message_log: String,
    operations: Vec<Operation>,
}

impl RecordedPrefix {
    /// Reads the prefix of a run up to `at`.
    ///
    /// # Errors
    ///
    /// Returns an error if the run has no message log or ended before `at`.
    pub fn read(run: &RunDirectory, at: Duration) -> Result<RecordedPrefix> {
        let path = run.file(MESSAGES_FILE);
        let message_log = std::fs::read_to_string(&path).with_context(|| {
            format!(
                "{}: only a run with a message log can be replayed",
                path.display()
            )
        })?;
        let history = run.history()?;
        let end = history.end();
        if at > end {
            bail!(
                "{} lasted only {:.1} s, so it cannot be resumed at {:.1} s",
                run.path().display(),
                end.as_secs_f64(),
                at.as_secs_f64()
            );
        }
        Ok(RecordedPrefix {
            end: at,
            message_log,
            operations: history.iter().filter(|op| op.time <= at).cloned().collect(),
        })
    }
}

/// Identifies a reply: (index of the sending node, name of the receiver, value of `in_reply_to`).
type ReplyKey = (usize, String, u64);

/// The nodes' replies in the recorded run and in the replay.
#[derive(Default)]
struct Replies {
    recorded: BTreeMap<ReplyKey, Json>,
    replayed: BTreeMap<ReplyKey, Json>,
}

impl Replies {
    /// Adds `body` to `replies`, or does nothing if `body` is not a reply. `unordered_fields` names the fields whose
    /// element order is irrelevant. Their elements are sorted, so that the order does not affect the comparison.
    fn insert(
        replies: &mut BTreeMap<ReplyKey, Json>,
        unordered_fields: &[&str],
        node: usize,
        dest: &str,
        body: &str,
    ) {
        let Ok(mut body) = parse_json(body) else {
            return;
        };
        if let (Some(request_id), Some(fields)) =
            (body["in_reply_to"].as_u64(), body.as_object_mut())
        {
            // The reply's own `msg_id` is irrelevant to the comparison.
            fields.remove("msg_id");
            for field in unordered_fields {
                if let Some(Json::Array(elements)) = fields.get_mut(*field) {
                    elements.sort_by_cached_key(Json::to_string);
                }
            }
            replies.insert((node, dest.to_owned(), request_id), body);
        }
    }

    fn are_all_replayed(&self) -> bool {
        self.recorded
            .keys()
            .all(|key| self.replayed.contains_key(key))
    }

    /// Returns a warning for each node whose replies differ from the recording. The warning gives the number of
    /// differing replies, and shows the first of them.
    fn differences(&self, nodes: &[String]) -> Vec<String> {
        let mut by_node: BTreeMap<usize, (usize, String)> = BTreeMap::new();
        for (key, recorded) in &self.recorded {
            let replayed = self.replayed.get(key);
            if replayed == Some(recorded) {
                continue;
            }
            let replayed = replayed.map_or_else(|| "nothing yet".to_owned(), Json::to_string);
            let (node, dest, _) = key;
            let first_difference =
                || format!("it sent {dest} {recorded} before, and {replayed} now");
            let (count, _) = by_node
                .entry(*node)
                .or_insert_with(|| (0, first_difference()));
            *count += 1;
        }
        by_node
            .into_iter()
            .map(|(node, (count, first))| {
                let name = &nodes[node];
                format!(
                    "{name} answers differently this time ({count} answers), the first: {first}"
                )
            })
            .collect()
    }
}

/// Starts the nodes, and replays the messages that they received in the prefix.
pub(super) fn run(
    runner: &mut Runner<'_>,
    nemesis: &mut Nemesis,
    prefix: RecordedPrefix,
) -> Result<()> {
    runner.announce("Replaying the earlier run");
    let mut replay = Replay {
        unstarted: (0..runner.settings.nodes.len()).collect(),
        runner,
        nemesis,
    };
    replay.replay_prefix(prefix)
}

struct Replay<'r, 'a> {
    runner: &'r mut Runner<'a>,
    nemesis: &'r mut Nemesis,
    /// Each node starts when its first message arrives, as it did in the recorded run.
    unstarted: BTreeSet<usize>,
}

impl Replay<'_, '_> {
    fn replay_prefix(&mut self, prefix: RecordedPrefix) -> Result<()> {
        let mut replies = Replies::default();
        let in_flight = self.replay_events(&prefix, &mut replies)?;
        if let Some(&node) = self.unstarted.first() {
            let name = &self.runner.settings.nodes[node];
            bail!("the earlier run cannot be resumed, because its record has no init for {name}");
        }
        self.await_late_replies(&mut replies)?;
        self.adopt_prefix(prefix, in_flight)?;
        self.report_differences(&replies);
        Ok(())
    }

    /// Replays the prefix's messages and faults in order of time. Returns the messages that are
    /// still in flight at its end, by ID.
    fn replay_events(
        &mut self,
        prefix: &RecordedPrefix,
        replies: &mut Replies,
    ) -> Result<BTreeMap<u64, Message>> {
        let mut faults = prefix
            .operations
            .iter()
            .filter(|op| !op.is_client())
            .peekable();
        let mut in_flight = BTreeMap::new();
        // The end of the prefix on the host's clock. It is unknown until the message log shows when
        // the history began.
        let mut end = Duration::MAX;
        for line in prefix.message_log.lines() {
            // If the recorded run was killed, its last line may be truncated.
            let Ok(Some(event)) = MessageEvent::parse(line) else {
                continue;
            };
            let (MessageEvent::HistoryBegan(at)
            | MessageEvent::Sent { at, .. }
            | MessageEvent::Ended { at, .. }) = event;
            let at = Duration::from_micros(u64::try_from(at)?);
            if at > end {
                continue;
            }
            while let Some(fault) = faults.next_if(|fault| self.host_time(fault.time) <= at) {
                self.replay_until(self.host_time(fault.time), replies)?;
                self.replay_fault(fault)?;
            }
            self.replay_until(at, replies)?;
            match event {
                MessageEvent::HistoryBegan(_) => {
                    self.runner.begin_history(at);
                    end = at + prefix.end;
                }
                MessageEvent::Sent {
                    id,
                    src,
                    dest,
                    operation,
                    body,
                    ..
                } => {
                    let message = self.restore_message(id, &src, &dest, body, replies);
                    self.runner.net.restore_send(at, &message, operation);
                    in_flight.insert(id, message);
                }
                MessageEvent::Ended { id, fate, .. } => {
                    self.replay_fate(at, id, fate, &mut in_flight)?;
                }
            }
        }
        for fault in faults {
            self.replay_until(self.host_time(fault.time), replies)?;
            self.replay_fault(fault)?;
        }
        self.replay_until(self.host_time(prefix.end), replies)?;
        Ok(in_flight)
    }

    /// Converts a time that is relative to the start of the history to the host's clock.
    fn host_time(&self, history_time: Duration) -> Duration {
        self.runner.origin() + history_time
    }

    /// Rebuilds a recorded message. If it is a node's reply, also adds it to the recorded replies.
    fn restore_message(
        &mut self,
        id: u64,
        src: &str,
        dest: &str,
        body: &str,
        replies: &mut Replies,
    ) -> Message {
        let sender = self.find_or_register_endpoint(src);
        let receiver = self.find_or_register_endpoint(dest);
        if self.runner.net.role(sender) == Role::Node {
            let unordered_fields = self.runner.workload.sets();
            Replies::insert(
                &mut replies.recorded,
                unordered_fields,
                sender.index(),
                dest,
                body,
            );
        }
        Message::new(id, sender, receiver, body.into())
    }

    /// Records the fate of message `id`, and delivers the message if it was received.
    fn replay_fate(
        &mut self,
        at: Duration,
        id: u64,
        fate: Fate,
        in_flight: &mut BTreeMap<u64, Message>,
    ) -> Result<()> {
        self.runner
            .net
            .restore_fate(at, id, fate, in_flight.get(&id));
        // The original of a duplicate is still in flight.
        if fate == Fate::Duplicated {
            return Ok(());
        }
        let message = in_flight.remove(&id);
        if fate == Fate::Received
            && let Some(message) = message
        {
            self.replay_delivery(message)?;
        }
        Ok(())
    }

    /// Reports whether the nodes reproduced the recorded replies.
    fn report_differences(&mut self, replies: &Replies) {
        let differences = replies.differences(&self.runner.settings.nodes);
        if differences.is_empty() {
            let count = replies.recorded.len();
            self.runner
                .announce(&format!("All {count} answers match the earlier run"));
        }
        for difference in differences {
            self.runner.show_warning(&difference);
        }
    }

    /// Waits briefly until the nodes have reproduced all recorded replies. Without this wait, a node that is merely
    /// slow would be reported as answering differently.
    fn await_late_replies(&mut self, replies: &mut Replies) -> Result<()> {
        /// The maximum time to wait for the replies. On a busy machine, a process may have to wait this long for a CPU
        /// core.
        const TIMEOUT: Duration = Duration::from_secs(2);
        const POLL_INTERVAL: Duration = Duration::from_millis(10);
        let deadline = self.runner.host.now() + TIMEOUT;
        while self.runner.host.now() < deadline && !replies.are_all_replayed() {
            self.replay_until(self.runner.host.now() + POLL_INTERVAL, replies)?;
        }
        Ok(())
    }

    /// Runs the nodes until the host's clock reaches `until`, and records their replies.
    fn replay_until(&mut self, until: Duration, replies: &mut Replies) -> Result<()> {
        while self.runner.host.now() < until {
            match self.runner.host.wait(Some(until))? {
                Event::Line { node, line } => {
                    if let Ok(parsed) = parse_line(&line) {
                        let unordered_fields = self.runner.workload.sets();
                        Replies::insert(
                            &mut replies.replayed,
                            unordered_fields,
                            node,
                            &parsed.dest,
                            parsed.body,
                        );
                    }
                }
                Event::Exited { node, report } => {
                    return Err(self.runner.exit_error(node, &report));
                }
                // `Crash` means that the host wants a node to be killed and restarted. Ignore this event, because the
                // replay must inject only the recorded faults.
                Event::Crash { .. } | Event::TimeReached | Event::Woken => {}
            }
        }
        Ok(())
    }

    /// Applies a recorded fault to the nodes. Network faults need no replay, because the recording shows which messages
    /// arrived.
    fn replay_fault(&mut self, fault: &Operation) -> Result<()> {
        let Some(action) = action_for_function(&fault.f) else {
            return Ok(());
        };
        for (name, _) in fault.value.as_map().into_iter().flatten() {
            let nodes = &self.runner.settings.nodes;
            if let Some(node) = nodes
                .iter()
                .position(|node| Some(node.as_str()) == name.as_str())
            {
                self.runner.apply(action(node))?;
            }
        }
        Ok(())
    }

    /// Returns the endpoint called `name`. If there is no such endpoint, registers a new client with that name.
    fn find_or_register_endpoint(&mut self, name: &str) -> EndpointId {
        match self.runner.net.resolve(name) {
            Ok(endpoint) => endpoint,
            Err(SendError::Gone(_) | SendError::Unknown(_)) => {
                if let Some(Ok(number)) = name.strip_prefix('c').map(str::parse::<usize>) {
                    let next_number = &mut self.runner.calls.next_client_number;
                    *next_number = (number + 1).max(*next_number);
                }
                self.runner.net.register(name, Role::Client)
            }
        }
    }

    fn replay_delivery(&mut self, message: Message) -> Result<()> {
        match self.runner.net.role(message.dest) {
            Role::Node => {
                let node = message.dest.index();
                if self.unstarted.remove(&node) {
                    self.runner.host.start(node)?;
                }
                self.runner.write_to_node(node, message);
            }
            // The receiver is a built-in service, such as `lin-kv`. Let it handle the request, so that its state is
            // restored. Discard the reply, which is already in the recording.
            Role::Service => drop(self.runner.services.handle(&message, &self.runner.net)),
            Role::Client => {}
        }
        Ok(())
    }

    /// Copies the prefix's history, active faults and in-flight messages into this run.
    fn adopt_prefix(
        &mut self,
        prefix: RecordedPrefix,
        in_flight: BTreeMap<u64, Message>,
    ) -> Result<()> {
        self.adopt_history(prefix);
        let faults: Vec<Operation> = self
            .runner
            .history
            .iter()
            .filter(|op| !op.is_client())
            .cloned()
            .collect();
        self.runner
            .update_faults(|cx| self.nemesis.adopt(&faults, cx))?;
        let now = self.runner.host.now();
        for message in in_flight.into_values() {
            let is_client = |endpoint| self.runner.net.role(endpoint) == Role::Client;
            if !is_client(message.src) && !is_client(message.dest) {
                self.runner.net.restore_in_flight(now, message);
            }
        }
        self.runner.net.unregister_clients();
        Ok(())
    }

    /// Copies the prefix's operations into this run's history, and completes the pending ones.
    fn adopt_history(&mut self, prefix: RecordedPrefix) {
        let mut pending_invocations: BTreeMap<Process, Operation> = BTreeMap::new();
        let thread_count = self.runner.threads.len() as u64;
        for operation in prefix.operations {
            if let Process::Client(process) = operation.process {
                self.runner
                    .threads
                    .restore_process((process % thread_count) as usize, process);
                if operation.kind == Kind::Invoke {
                    pending_invocations.insert(operation.process, operation.clone());
                } else {
                    pending_invocations.remove(&operation.process);
                }
            }
            self.runner.record_entry(operation);
        }
        // The clients of the recorded run no longer exist, so their pending operations have an unknown outcome.
        for (process, invocation) in pending_invocations {
            if let Process::Client(id) = process {
                self.runner
                    .threads
                    .replace_process((id % thread_count) as usize);
            }
            self.runner.record_entry(Operation {
                time: prefix.end,
                kind: Kind::Info,
                ..invocation
            });
        }
    }
}

/// Advances the generator past the operations of the prefix, so that they are not generated again.
pub(super) fn skip_prefix(
    runner: &Runner<'_>,
    generator: &mut dyn Generator,
    rng: &mut ChaCha8Rng,
) {
    let invocations = runner
        .history
        .clients()
        .filter(|op| op.kind == Kind::Invoke);
    let mut remaining = invocations.count();
    let threads = Threads::new(runner.threads.len());
    let mut now = Duration::ZERO;
    while remaining > 0 {
        let mut turn = Turn {
            now,
            threads: &threads,
            rng,
        };
        match generator.next(&mut turn) {
            Next::Invoke { .. } => remaining -= 1,
            Next::Wait(Some(until)) if until > now => now = until,
            Next::Wait(_) | Next::Done => return,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn element_order_is_ignored_only_in_unordered_fields() {
        let differences = |unordered_fields: &[&str], recorded: &str, replayed: &str| {
            let mut replies = Replies::default();
            let body = |elements| format!(r#"{{"messages":{elements},"in_reply_to":1}}"#);
            Replies::insert(
                &mut replies.recorded,
                unordered_fields,
                0,
                "c1",
                &body(recorded),
            );
            Replies::insert(
                &mut replies.replayed,
                unordered_fields,
                0,
                "c1",
                &body(replayed),
            );
            replies.differences(&["n0".to_owned()]).len()
        };
        assert_eq!(differences(&["messages"], "[1,2,10]", "[10,2,1]"), 0);
        assert_eq!(differences(&["messages"], "[1,2]", "[1,3]"), 1);
        assert_eq!(differences(&[], "[1,2]", "[2,1]"), 1);
    }
}
