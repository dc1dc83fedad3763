//! Starts, sets up, kills, pauses and restarts the nodes.
//!
//! Some workloads send each node a *setup request*, such as `topology`, right after `init`. At the start of a run, no
//! other request reaches a node until the node has replied to the setup request. Nodes rely on that order. After a
//! restart, the network therefore holds back other messages until the node has completed its setup again.

use std::time::Duration;

use anyhow::{Result, anyhow};
use serde_json::json;

use super::Runner;
use super::calls::Purpose;
use super::diagnosis::{Suspect, Symptoms};
use crate::cluster::host::Hang;
use crate::cluster::nemesis::{Action, FaultContext, FaultRecord};
use crate::cluster::net::{EndpointId, Message};
use crate::edn::{Value, json_text};
use crate::run::observer::Event;
use crate::run::warning::WarningKind;
use crate::run::workload::SetUp;

/// The timeout for a step of the setup while a node is paused. It is longer than any run, so a paused node never times out.
const PAUSED_SETUP_TIMEOUT: Duration = Duration::from_secs(365 * 86_400);

/// The state of all nodes.
pub(crate) struct Nodes {
    pub(super) states: Vec<Node>,
    /// The list of names as JSON. It is long in a large cluster, so it is encoded only once.
    names_json: String,
    pub(super) init_timeout: Duration,
    /// Whether the initial setup is complete. From then on, only restarted nodes receive `init`.
    pub is_setup_complete: bool,
    /// Whether the run continues if a node exits or fails to initialize, because a user can restart the node.
    pub may_fail: bool,
    pub kills: usize,
    pub pauses: usize,
}

#[derive(Default)]
pub(super) struct Node {
    is_down: bool,
    is_paused: bool,
    /// When the current process started, in host time, unless it is the first.
    pub restarted_at: Option<Duration>,
    pub symptoms: Symptoms,
    /// The client that sent the latest `init`.
    init_client: Option<EndpointId>,
    /// Whether that `init` is still on its way to the node.
    awaits_init: bool,
    has_sent_init_ok: bool,
}

impl Node {
    /// Returns whether the node's process gets a message that has arrived. Its first message is always `init`. One that
    /// arrives earlier was on its way to the previous process, and is lost with it.
    pub(super) fn accepts(&mut self, message: &Message) -> bool {
        if self.init_client == Some(message.src) {
            self.awaits_init = false;
        }
        !self.awaits_init
    }
}

impl Nodes {
    pub(super) fn new(names: &[String], init_timeout: Duration) -> Nodes {
        Nodes {
            states: names.iter().map(|_| Node::default()).collect(),
            names_json: json_text(&json!(names)),
            init_timeout,
            is_setup_complete: false,
            may_fail: false,
            kills: 0,
            pauses: 0,
        }
    }

    pub(crate) fn is_down(&self, node: usize) -> bool {
        self.states[node].is_down
    }

    pub(crate) fn is_paused(&self, node: usize) -> bool {
        self.states[node].is_paused
    }

    pub(crate) fn has_restarted(&self, node: usize) -> bool {
        self.states[node].restarted_at.is_some()
    }
}

impl Runner<'_> {
    /// Sends `init` to a node that has not started yet. It and all later messages wait for
    /// [`start_node`](Runner::start_node).
    pub(crate) fn queue_init(&mut self, node: usize) {
        self.net
            .set_receiving(self.host.now(), EndpointId::of_node(node), false);
        self.send_init(node);
    }

    /// Starts a node whose `init` is queued. The node's time to reply begins now.
    pub(crate) fn start_node(&mut self, node: usize) -> Result<()> {
        self.host.start(node)?;
        let now = self.host.now();
        if let Some(client) = self.calls.init_client(node) {
            self.calls
                .set_deadline(client, now + self.nodes.init_timeout);
        }
        self.net.set_receiving(now, EndpointId::of_node(node), true);
        Ok(())
    }

    /// Opens a new client, which sends `init` to the node.
    fn send_init(&mut self, node: usize) {
        let id = json!(self.settings.nodes[node]);
        let names = &self.nodes.names_json;
        let body = format!(r#"{{"type":"init","node_id":{id},"node_ids":{names},"msg_id":1}}"#);
        let client = self.open_client();
        let has_restarted = self.nodes.is_setup_complete;
        if has_restarted {
            self.await_setup(node, client, self.nodes.init_timeout);
        }
        self.nodes.states[node] = Node {
            restarted_at: has_restarted.then(|| self.host.now()),
            init_client: Some(client),
            awaits_init: true,
            ..Node::default()
        };
        self.call_encoded(client, node, body.into(), 1, Purpose::Init);
    }

    /// Holds back the messages for a restarted node until it answers `client`, for which it has `timeout`. If it has not
    /// answered after half of that time, it may be waiting for its peers, whose messages then arrive.
    fn await_setup(&mut self, node: usize, client: EndpointId, timeout: Duration) {
        let peers_wait_until = self.host.now() + timeout / 2;
        self.net
            .await_setup(EndpointId::of_node(node), client, peers_wait_until);
    }

    /// Gives a restarted node `timeout` from now on for the current step of its setup, if there is one.
    fn reset_setup_timeout(&mut self, node: usize, timeout: Duration) {
        if let Some(client) = self.net.setup_client(EndpointId::of_node(node)) {
            self.calls.set_deadline(client, self.host.now() + timeout);
            self.await_setup(node, client, timeout);
        }
    }

    fn setup_for_restart(&self, node: usize) -> Option<SetUp> {
        let setup = self
            .workload
            .set_up(&self.settings, &self.settings.nodes[node]);
        setup.filter(|setup| setup.after_restart)
    }

    /// Notes whether a node's message to `dest` is an `init_ok`. Returns `true` if the node has sent one before.
    pub(super) fn is_repeated_init_ok(&mut self, node: usize, dest: &str, body: &str) -> bool {
        let state = &mut self.nodes.states[node];
        let is_init_ok = state
            .init_client
            .is_some_and(|client| **self.net.name(client) == *dest)
            && body.contains("\"init_ok\"");
        is_init_ok && std::mem::replace(&mut state.has_sent_init_ok, true)
    }

    /// Handles the `result` of a node's `init` request, which `client` sent. A restarted node then gets its setup request.
    pub(super) fn end_init(
        &mut self,
        node: usize,
        client: EndpointId,
        result: Result<()>,
    ) -> Result<()> {
        if let Err(problem) = result {
            if !self.nodes.may_fail {
                return Err(problem);
            }
            self.show_warning(&format!("{problem:#}"));
        } else if self.nodes.has_restarted(node)
            && let Some(setup) = self.setup_for_restart(node)
        {
            let client = self.open_client();
            self.await_setup(node, client, self.request_timeout());
            self.call(client, node, setup.request, 1, Purpose::Notification);
        }
        self.end_restart_if_waiting_on(node, client);
        Ok(())
    }

    /// Handles the end of a request from `client` to `node`. If the node's restart was waiting for that request, marks
    /// the restart as complete and delivers the held messages.
    pub(super) fn end_restart_if_waiting_on(&mut self, node: usize, client: EndpointId) {
        let node = EndpointId::of_node(node);
        if self.net.setup_client(node) == Some(client) {
            self.net.end_setup(self.host.now(), node);
        }
    }

    /// Handles a node that exited by itself. `report` describes the exit.
    pub(super) fn handle_exit(&mut self, node: usize, report: &str) -> Result<()> {
        self.observers.notify(Event::NodeExited { node, report });
        if !self.nodes.may_fail {
            return Err(self.exit_error(node, report));
        }
        self.mark_node_down(node);
        let name = Value::from(self.settings.nodes[node].as_str());
        let value = Value::Map([(name, Value::keyword("exited"))].into_iter().collect());
        // Record the exit as a kill. Like any fault, it has two history entries: a request and a result.
        self.record_nemesis_entry("kill", Value::keyword("by-itself"));
        self.record_nemesis_entry("kill", value);
        let report = self.with_cause_of_exit(node, report);
        self.warnings
            .add(WarningKind::NodeExited, Some(node), &report);
        self.show_warning(&report);
        Ok(())
    }

    /// Returns the error for a node that exited unexpectedly. `report` describes the exit.
    pub(crate) fn exit_error(&self, node: usize, report: &str) -> anyhow::Error {
        let report = self.with_cause_of_exit(node, report);
        let error = anyhow!("{report}\n{}", self.describe_input(node));
        match self.calls.init_client(node) {
            Some(_) => self.suspect(node).start_error(error),
            None => error,
        }
    }

    /// Begins the `report` of an exit with its cause, if the node's input shows one.
    fn with_cause_of_exit(&self, node: usize, report: &str) -> String {
        let long_line = self.nodes.states[node].symptoms.long_line.as_ref();
        let cause = long_line.and_then(|line| {
            let stderr = self.host.recent_output(node).stderr;
            line.blame(&self.settings.nodes[node], self.host.now(), &stderr)
        });
        match cause {
            Some(cause) => format!("{cause}\n{report}"),
            None => report.to_owned(),
        }
    }

    /// If `error` is a [`Hang`], adds the messages on which the node may have hung.
    pub(super) fn with_input(&self, mut error: anyhow::Error) -> anyhow::Error {
        if let Some(Hang { node, report }) = error.downcast_mut() {
            *report += &format!("\n{}", self.describe_input(*node));
        }
        error
    }

    fn describe_input(&self, node: usize) -> String {
        let symptoms = &self.nodes.states[node].symptoms;
        symptoms.describe_input(&self.calls.waiting_for(node), &self.net)
    }

    pub(super) fn suspect(&self, node: usize) -> Suspect<'_> {
        Suspect {
            index: node,
            name: &self.settings.nodes[node],
            has_restarted: self.nodes.has_restarted(node),
            symptoms: &self.nodes.states[node].symptoms,
            host: &*self.host,
        }
    }

    /// Calls `update`, which starts or ends faults, and carries out the actions that it requests.
    pub(crate) fn update_faults(
        &mut self,
        update: impl FnOnce(&mut FaultContext<'_>) -> Vec<FaultRecord>,
    ) -> Result<()> {
        let actions = self.record_faults(update);
        actions
            .into_iter()
            .try_for_each(|action| self.apply(action))
    }

    /// Calls `update`, which starts or ends faults, and adds the returned records to the history. Returns the actions
    /// that `update` requested, such as killing a node.
    pub(crate) fn record_faults(
        &mut self,
        update: impl FnOnce(&mut FaultContext<'_>) -> Vec<FaultRecord>,
    ) -> Vec<Action> {
        let mut cx = FaultContext {
            nodes: &self.settings.nodes,
            faults: self.net.faults(),
            rng: &mut self.fault_rng,
            actions: Vec::new(),
            warnings: Vec::new(),
        };
        let records = update(&mut cx);
        let FaultContext {
            actions, warnings, ..
        } = cx;
        for text in warnings {
            let count = self
                .warnings
                .add(WarningKind::IneffectiveFault, None, &text);
            if count == 1 {
                self.show_warning(&text);
            }
        }
        for FaultRecord { f, request, result } in records {
            self.record_nemesis_entry(f, request);
            self.record_nemesis_entry(f, result);
        }
        actions
    }

    /// Applies an action of a fault to a node.
    pub(crate) fn apply(&mut self, action: Action) -> Result<()> {
        // To find the cause of an anomaly, the harness can replay a run with its faults suspended for a time. Repairs
        // still apply during that time.
        let is_repair = matches!(
            action,
            Action::Restart(_) | Action::Resume(_) | Action::SetClock(_, 0)
        );
        if !is_repair && self.net.faults().borrow().are_suspended(self.host.now()) {
            return Ok(());
        }
        match action {
            Action::Kill(node) if !self.nodes.is_down(node) => {
                self.nodes.kills += 1;
                self.mark_node_down(node);
                self.host.kill(node)
            }
            Action::Restart(node) if self.nodes.is_down(node) => self.restart(node),
            Action::Pause(node) if !self.nodes.is_down(node) => {
                self.nodes.pauses += 1;
                self.nodes.states[node].is_paused = true;
                self.reset_setup_timeout(node, PAUSED_SETUP_TIMEOUT);
                self.host.pause(node)
            }
            Action::Resume(node) if !self.nodes.is_down(node) => {
                self.nodes.states[node].is_paused = false;
                self.reset_setup_timeout(node, self.nodes.init_timeout);
                self.host.resume(node)
            }
            Action::Request(node, request) if !self.nodes.is_down(node) => {
                self.call_once(node, request, Purpose::Notification);
                Ok(())
            }
            Action::LoseMessagesFrom(node) => {
                self.net.lose_messages_from(EndpointId::of_node(node));
                Ok(())
            }
            Action::SetClock(node, offset_ms) => {
                self.host.set_clock_offset(node, offset_ms);
                Ok(())
            }
            // Ignore an action that does not fit the node's state, such as killing a node that is already down. This
            // happens when two faults target the same node.
            _ => Ok(()),
        }
    }

    fn restart(&mut self, node: usize) -> Result<()> {
        self.nodes.states[node].is_down = false;
        self.collect_stderr();
        self.stderr.forget_state(node);
        self.host.start(node)?;
        self.net
            .bring_up(self.host.now(), EndpointId::of_node(node));
        // In a normal run, setup is complete before any node restarts. A replay of recorded messages skips the setup,
        // and needs no `init` here because the recording already contains one.
        if self.nodes.is_setup_complete {
            self.send_init(node);
        }
        Ok(())
    }

    /// Records that a node is down, cancels its setup, and disconnects it from the network.
    fn mark_node_down(&mut self, node: usize) {
        self.nodes.states[node].is_down = true;
        self.nodes.states[node].is_paused = false;
        self.observers.notify(Event::NodeDown(node));
        let endpoint = EndpointId::of_node(node);
        if let Some(client) = self
            .calls
            .init_client(node)
            .or(self.net.setup_client(endpoint))
        {
            self.calls.close(client);
            self.net.unregister(client);
        }
        self.net.take_down(endpoint);
        self.net.end_setup(self.host.now(), endpoint);
    }
}
