//! Executes *steering* commands, which control a run while it is in progress. For example, a command can kill a node or
//! send a request. The commands come from an interactive user or from a prerecorded schedule.

use std::cell::Cell;
use std::rc::Rc;
use std::sync::mpsc::Sender;
use std::time::Duration;

use anyhow::Result;
use serde_json::{Value as Json, json};

use super::calls::{CallOutcome, Purpose};
use super::message_control::{LinkPosition, MessageAction, MessageControl};
use super::workers::Worker;
use super::{Run, WarningKind};
use crate::edn::Value;
use crate::generator::{Generator, Invocation, TimeScaled};
use crate::steering::{Command, IssuedCommand, MessageName, Response, Steering};
use crate::workload::{Phases, Settings, Step};

/// If the configured rate is 0, the workload's generator is created with this rate instead. `SteeringState::speed` is
/// then set to 0, so the generator produces nothing until a command raises the rate.
const PLACEHOLDER_RATE: f64 = 10.0;

/// The minimum latency between servers in slow motion. A run is in slow motion after a `Pace` command sets the pace
/// (the speed of time) below 1.
const MIN_SLOW_MOTION_LATENCY: Duration = Duration::from_millis(1);

/// A *manual request* comes from a command, not from the workload's generator. If the request is not one of the
/// workload's operations, the history records it under this function name (`:f`).
const MANUAL_REQUEST_FUNCTION: &str = "request";

/// The settings that steering commands can change during a run.
pub(super) struct SteeringState {
    /// The speed factor, which multiplies the generator's rate.
    speed: Rc<Cell<f64>>,
    /// The workload's request rate when `speed` is 1.
    base_rate: f64,
    /// Whether a `Stop` command has ended the main phase, in which the workload generates operations.
    pub(super) is_stopped: bool,
}

impl Default for SteeringState {
    fn default() -> SteeringState {
        SteeringState {
            speed: Rc::new(Cell::new(1.0)),
            base_rate: 0.0,
            is_stopped: false,
        }
    }
}

impl Response {
    pub(super) fn from_outcome(outcome: &CallOutcome) -> Response {
        match outcome {
            CallOutcome::Reply(body) => Response::Reply(body.clone()),
            CallOutcome::Error(code, text) => {
                Response::Reply(json!({ "type": "error", "code": code, "text": text }))
            }
            CallOutcome::Timeout => Response::Timeout,
        }
    }
}

impl Run<'_> {
    /// Returns the workload's phases.
    ///
    /// If the run accepts commands, a command may raise the rate later. The main phase then needs a working generator
    /// even if the initial rate is 0.
    pub(super) fn workload_phases(&mut self) -> Phases {
        let (workload, settings) = (&self.plan.workload, &self.plan.settings);
        if self.plan.steering.is_none() {
            return workload.phases(settings);
        }
        let generator_settings = if settings.rate > 0.0 {
            settings.clone()
        } else {
            Settings {
                rate: PLACEHOLDER_RATE,
                ..settings.clone()
            }
        };
        // `traffic` returns the workload's request rate under the given settings.
        self.steering_state.base_rate = workload.traffic(&generator_settings);
        let phases = workload.phases(&generator_settings);
        self.set_traffic_rate(self.plan.workload.traffic(&self.plan.settings));
        phases
    }

    /// Warns if the main phase reached its time limit before all scheduled commands had run.
    pub(super) fn warn_about_late_commands(&mut self, mut steering: Box<dyn Steering>) {
        let Some(first_due_at) = steering
            .next_at()
            .filter(|_| !self.steering_state.is_stopped)
        else {
            return;
        };
        let remaining_commands = std::iter::from_fn(|| steering.next(Duration::MAX));
        let count = remaining_commands
            .filter(|scheduled| scheduled.command != Command::Stop)
            .count();
        if count == 0 {
            return;
        }
        let text = format!(
            "the schedule is longer than the run: the main phase ended at {:.1} s, and the first command after it is \
             due at {:.1} s (--time-limit)",
            self.now().as_secs_f64(),
            first_due_at.as_secs_f64()
        );
        let kind = WarningKind::IneffectiveFault;
        self.warnings.add_many(kind, None, count as u64, &text);
        self.observer.warning(&text);
    }

    fn set_traffic_rate(&self, rate: f64) {
        self.steering_state
            .speed
            .set(rate / self.steering_state.base_rate);
    }

    /// Wraps a generator so that commands can change its rate. Returns the generator unchanged if the run does not
    /// accept commands.
    pub(super) fn with_rate_control(&self, generator: Box<dyn Generator>) -> Box<dyn Generator> {
        match self.plan.steering {
            None => generator,
            Some(_) => Box::new(TimeScaled::new(
                generator,
                self.steering_state.speed.clone(),
            )),
        }
    }

    /// Executes the commands that are due. Returns the time of the next command, if it is known.
    pub(super) fn execute_due_commands(&mut self) -> Result<Option<Duration>> {
        loop {
            let now = self.now();
            let Some(steering) = &mut self.plan.steering else {
                return Ok(None);
            };
            let Some(IssuedCommand { command, answer_to }) = steering.next(now) else {
                return Ok(steering.next_at());
            };
            let command = self.make_replayable(command);
            let command = command.and_then(|command| match self.refusal_reason(&command) {
                Some(reason) => Err(reason),
                None => Ok(command),
            });
            let response = match command {
                Ok(command) => {
                    self.observer.command(now, &command);
                    if let Command::Request { node, body } = command {
                        self.send_manual_request(self.node_index(&node), body, answer_to)?;
                        continue;
                    }
                    self.execute_command(&command)?;
                    Response::Done
                }
                Err(reason) => Response::Refused(reason),
            };
            match (answer_to, response) {
                (Some(answer_to), response) => respond(answer_to, response),
                (None, Response::Refused(reason)) => {
                    self.observer
                        .warning(&format!("a command was skipped: {reason}"));
                }
                _ => {}
            }
        }
    }

    fn node_index(&self, name: &str) -> usize {
        let mut nodes = self.plan.settings.nodes.iter();
        let index = nodes.position(|node| node == name);
        index.expect("node names were validated with the command")
    }

    /// Converts a command to a form that can be replayed, or returns the reason for refusing it.
    ///
    /// Message IDs differ between runs, so the returned command identifies a message by its position on a link, such as
    /// the third message from n1 to n2. `Command::Step` is converted to a command that delivers the oldest message in
    /// flight.
    fn make_replayable(&self, mut command: Command) -> Result<Command, String> {
        let to_message_name = |(src, dest, nth): LinkPosition| {
            let [from, to] = [src, dest].map(|endpoint| self.net.name(endpoint).to_string());
            MessageName::OnLink { from, to, nth }
        };
        let message_control = self.message_control.as_ref();
        if command == Command::Step {
            let oldest = message_control.and_then(MessageControl::oldest_in_flight);
            let message = to_message_name(oldest.ok_or("no message is in flight")?);
            return Ok(Command::Deliver { message });
        }
        if let Command::Hold { message } | Command::Drop { message } | Command::Deliver { message } =
            &mut command
            && let MessageName::Number(id) = *message
        {
            let link_position = message_control.and_then(|control| control.link_position_of(id));
            *message = to_message_name(link_position.ok_or("the message is not in flight")?);
        }
        Ok(command)
    }

    /// Returns the reason why a command cannot be executed now, if there is one.
    fn refusal_reason(&self, command: &Command) -> Option<String> {
        let (node, must_be_running) = match command {
            Command::Request { node, .. }
            | Command::Kill { node }
            | Command::Pause { node }
            | Command::Resume { node } => (node, true),
            Command::Restart { node } => (node, false),
            Command::Back { .. } => {
                return Some(
                    "real processes cannot be rewound: eddy live --from RUN --at S replays a run"
                        .to_owned(),
                );
            }
            _ => return None,
        };
        match (self.is_down[self.node_index(node)], must_be_running) {
            (true, true) => Some(format!("{node} is not running")),
            (false, false) => Some(format!("{node} is running")),
            _ => None,
        }
    }

    /// Executes any command other than a request.
    pub(super) fn execute_command(&mut self, command: &Command) -> Result<()> {
        match command {
            Command::Traffic { rate } => self.set_traffic_rate(*rate),
            Command::Pace { pace } => self.set_pace(*pace),
            Command::Hold { message } => self.apply_message_action(message, MessageAction::Hold),
            Command::Drop { message } => self.apply_message_action(message, MessageAction::Drop),
            Command::Deliver { message } => {
                self.apply_message_action(message, MessageAction::Deliver);
            }
            Command::Stop => {
                self.steering_state.is_stopped = true;
                self.set_pace(1.0);
                if let Some(control) = &mut self.message_control {
                    control.release_all();
                }
            }
            _ => return self.update_faults(|nemesis, cx| nemesis.execute(command, cx)),
        }
        Ok(())
    }

    fn set_pace(&mut self, pace: f64) {
        self.host.set_pace(pace);
        // Set a minimum latency in slow motion. Otherwise a message with zero latency would arrive instantly at any
        // pace.
        let min_latency = if pace < 1.0 {
            MIN_SLOW_MOTION_LATENCY
        } else {
            Duration::ZERO
        };
        self.net.set_min_latency(min_latency);
        if let Some(control) = &mut self.message_control {
            control.set_hold_all(pace == 0.0);
        }
    }

    fn apply_message_action(&mut self, message: &MessageName, action: MessageAction) {
        let MessageName::OnLink { from, to, nth } = message else {
            unreachable!("`make_replayable` has replaced message IDs with link positions");
        };
        let endpoints = (self.net.resolve(from), self.net.resolve(to));
        if let (Ok(src), Ok(dest), Some(control)) =
            (endpoints.0, endpoints.1, &mut self.message_control)
            && !control.apply_action_at((src, dest, *nth), action)
        {
            let text = format!("message {nth} from {from} to {to} had already arrived");
            self.observer.warning(&text);
        }
    }

    /// Sends a manual request to a node. If an operation of the workload would send the same body, the history records
    /// the request as that operation.
    fn send_manual_request(
        &mut self,
        node: usize,
        mut body: Json,
        response_sender: Option<Sender<Response>>,
    ) -> Result<()> {
        // Remove any `msg_id`, because the client assigns its own.
        if let Some(fields) = body.as_object_mut() {
            fields.remove("msg_id");
        }
        if let Some(invocation) = self.matching_operation(node, &body) {
            let worker = self.idle_extra_worker(node);
            self.workers[worker].response_sender = response_sender;
            return self.begin_operation(worker, self.now(), invocation);
        }
        self.record_manual_request(node, "body", &body);
        self.call_once(node, body, Purpose::ManualRequest(response_sender));
        Ok(())
    }

    /// Returns the workload operation that would send this request body. Returns `None` if there is no such operation.
    /// A near match causes a warning.
    fn matching_operation(&mut self, node: usize, body: &Json) -> Option<Invocation> {
        let (workload, settings) = (&self.plan.workload, &self.plan.settings);
        let invocation = workload.operation(&settings.nodes[node], body)?;
        let step = workload.client(settings).invoke(&invocation);
        let is_exact_match = matches!(step, Step::Call(request) if request == *body);
        if !is_exact_match {
            self.observer.warning(&format!(
                "{body} has different fields from the workload's requests, so the checkers do not count it: \
                 whatever it changes will look like a bug in the node"
            ));
        }
        is_exact_match.then_some(invocation)
    }

    /// Returns the index of an idle extra worker for `node`, creating one if necessary.
    ///
    /// A *worker* performs one operation at a time. Each of the workload's client threads has one worker, and any
    /// further workers are *extra*. Extra workers send manual requests. They also send requests for the adversary, a
    /// nemesis that acts as a client.
    pub(super) fn idle_extra_worker(&mut self, node: usize) -> usize {
        let thread_count = self.threads.len();
        let mut extra_workers = self.workers[thread_count..].iter();
        if let Some(offset) = extra_workers.position(|worker| worker.is_idle_for(node)) {
            return thread_count + offset;
        }
        let process = self.threads.new_process(node % thread_count);
        self.workers.push(Worker::new(node, Some(process)));
        self.workers.len() - 1
    }

    /// Completes a manual request that matches no operation of the workload. Records the response in the history, and
    /// sends it to `response_sender` if there is one.
    pub(super) fn end_manual_request(
        &mut self,
        node: usize,
        response_sender: Option<Sender<Response>>,
        outcome: &CallOutcome,
    ) {
        let response = Response::from_outcome(outcome);
        let body = match &response {
            Response::Reply(body) => body.clone(),
            _ => Json::Null,
        };
        self.record_manual_request(node, "reply", &body);
        if let Some(response_sender) = response_sender {
            respond(response_sender, response);
        }
    }

    /// Records a manual request or its reply as a nemesis entry in the history. `key` is `"body"` for the request and
    /// `"reply"` for the reply.
    fn record_manual_request(&mut self, node: usize, key: &'static str, body: &Json) {
        let node = self.plan.settings.nodes[node].as_str();
        let value = Value::map([("node", node.into()), (key, Value::from_json(body))]);
        self.record_nemesis_entry(MANUAL_REQUEST_FUNCTION, value);
    }

    /// Returns whether an interactive user controls the cluster. Such a user can restart a node that exits.
    pub(super) fn is_interactive(&self) -> bool {
        let steering = self.plan.steering.as_ref();
        self.is_setup_complete && steering.is_some_and(|steering| steering.is_interactive())
    }

    /// Records that a node exited on its own, and lets the run continue without the node.
    pub(super) fn handle_node_exit(&mut self, node: usize, report: &str) {
        self.mark_node_down(node);
        let name = Value::from(self.plan.settings.nodes[node].as_str());
        let value = Value::Map([(name, Value::keyword("exited"))].into_iter().collect());
        // Record the exit as a kill. Like any fault, it has two history entries: a request and a result.
        self.record_nemesis_entry("kill", Value::keyword("by-itself"));
        self.record_nemesis_entry("kill", value);
        self.warnings
            .add(WarningKind::NodeExited, Some(node), report);
        self.observer.warning(report);
    }
}

/// Sends a command's response. Does nothing if the issuer of the command has stopped waiting.
pub(super) fn respond(sender: Sender<Response>, response: Response) {
    let _ = sender.send(response);
}
