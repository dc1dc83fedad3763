//! Executes *steering* commands, which control a run while it is in progress. For example, a command can kill a node or
//! send a request. The commands come from an interactive user or from a prerecorded schedule.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use anyhow::Result;

use super::manual_request;
use super::message_control::{LinkPosition, MessageAction, MessageControl};
use crate::cluster::generator::{Generator, TimeScaled};
use crate::cluster::nemesis::Nemesis;
use crate::cluster::steering::{
    Command, IssuedCommand, MessageName, Response, Steering, SteeringReport,
};
use crate::run::observer::Event;
use crate::run::phases::Plan;
use crate::run::runner::Runner;
use crate::run::warning::WarningKind;
use crate::run::workload::{Phases, Settings, Workload};

/// If the configured rate is 0, the workload's generator is created with this rate instead. `Commands::speed` is
/// then set to 0, so the generator produces nothing until a command raises the rate.
const PLACEHOLDER_RATE: f64 = 10.0;

/// The minimum latency between servers in slow motion. A run is in slow motion after a `Pace` command sets the pace
/// (the speed of time) below 1.
const MIN_SLOW_MOTION_LATENCY: Duration = Duration::from_millis(1);

/// The source of a run's commands, and the settings that they change.
#[derive(Default)]
pub(in crate::run::phases) struct Commands {
    /// The source, until the load phase has ended.
    source: Option<Box<dyn Steering>>,
    /// Lets commands hold, drop and deliver messages, if the network model allows that.
    messages: Option<Rc<RefCell<MessageControl>>>,
    /// The speed factor, which multiplies the generator's rate.
    speed: Rc<Cell<f64>>,
    /// The workload's request rate when `speed` is 1.
    base_rate: f64,
    /// The types that `Expect` commands have stated.
    expected_types: BTreeMap<LinkPosition, String>,
    /// Whether the run must match its schedule. A real-time run never does exactly, and a page that recomputes a run
    /// after each edit is not a test.
    must_match: bool,
    /// Whether a `Stop` command has ended the load phase.
    pub(super) is_stopped: bool,
    /// Receives the effects of the source's commands.
    report: Rc<RefCell<SteeringReport>>,
}

impl Commands {
    /// Returns `None` if the run accepts no commands. Commands count a link's messages from the start of the run, so
    /// call this before the nodes start.
    pub(crate) fn attach(runner: &mut Runner<'_>, plan: &mut Plan) -> Option<Commands> {
        let source = plan.steering.take()?;
        let messages = plan.in_flight.clone().map(MessageControl::new);
        Some(Commands {
            source: Some(source),
            messages: messages.map(|messages| runner.observers.attach(messages)),
            speed: Rc::new(Cell::new(1.0)),
            base_rate: 0.0,
            expected_types: BTreeMap::new(),
            must_match: plan.checks_convergence && !runner.host.is_real_time(),
            is_stopped: false,
            report: plan.additions.report.clone(),
        })
    }

    /// Returns an instance without a source, which can act on the same messages as `commands`.
    pub(super) fn beside(commands: Option<&Commands>) -> Commands {
        Commands {
            messages: commands.and_then(|commands| commands.messages.clone()),
            ..Commands::default()
        }
    }

    /// Returns whether an interactive user controls the cluster. Such a user can restart a node that exits.
    pub(super) fn is_interactive(&self) -> bool {
        self.source
            .as_ref()
            .is_some_and(|source| source.is_interactive())
    }

    /// Returns the workload's generators. A command may raise the rate later, so they work even if the initial rate is 0.
    pub(super) fn generators(&mut self, workload: &dyn Workload, settings: &Settings) -> Phases {
        let mut generator_settings = settings.clone();
        if settings.rate <= 0.0 {
            generator_settings.rate = PLACEHOLDER_RATE;
        }
        self.base_rate = workload.traffic(&generator_settings);
        self.set_traffic_rate(workload.traffic(settings));
        workload.phases(&generator_settings)
    }

    fn set_traffic_rate(&self, rate: f64) {
        self.speed.set(rate / self.base_rate);
    }

    /// Wraps a generator so that commands can change its rate.
    pub(super) fn with_rate_control(&self, generator: Box<dyn Generator>) -> Box<dyn Generator> {
        Box::new(TimeScaled::new(generator, self.speed.clone()))
    }

    /// Stops accepting commands, and warns if the time limit came before all scheduled commands had run. The source is
    /// dropped, which tells later senders that the run is ending.
    pub(super) fn close(&mut self, runner: &mut Runner<'_>) {
        let Some(mut source) = self.source.take() else {
            return;
        };
        self.check_named_messages(runner);
        let Some(first_due_at) = source.next_at() else {
            return;
        };
        if self.is_stopped {
            return;
        }
        let remaining_commands = std::iter::from_fn(|| source.next(Duration::MAX));
        let count = remaining_commands
            .filter(|scheduled| scheduled.command != Command::Stop)
            .count();
        if count == 0 {
            return;
        }
        let text = format!(
            "the schedule is longer than the run: the main phase ended at {:.1} s, and the first command after it is \
             due at {:.1} s (--time-limit)",
            runner.now().as_secs_f64(),
            first_due_at.as_secs_f64()
        );
        let kind = WarningKind::IneffectiveFault;
        runner.warnings.add_many(kind, None, count as u64, &text);
        runner.show_warning(&text);
    }

    /// Compares each message that a command has named with its expected type. If the schedule states none, records the
    /// actual type, so that the stored schedule notices when another message takes this position.
    fn check_named_messages(&self, runner: &mut Runner<'_>) {
        let Some(messages) = &self.messages else {
            return;
        };
        let named = messages.borrow().named().clone();
        for (position, actual) in named {
            let (src, dest, nth) = position;
            let [from, to] = [src, dest].map(|endpoint| runner.net.name(endpoint).to_string());
            let name = format!("message {nth} from {from} to {to}");
            let Some(actual) = actual else {
                self.report_mismatch(runner, &format!("{name} was never sent"));
                continue;
            };
            match self.expected_types.get(&position) {
                Some(expected) if actual == *expected => {}
                Some(expected) => {
                    let text = format!("{name} had the type {actual}, not {expected}");
                    self.report_mismatch(runner, &text);
                }
                None => {
                    let message = MessageName::OnLink { from, to, nth };
                    runner.observers.notify(Event::Command {
                        at: Duration::ZERO,
                        command: &Command::Expect {
                            message,
                            kind: actual,
                        },
                    });
                }
            }
        }
    }

    fn report_mismatch(&self, runner: &mut Runner<'_>, text: &str) {
        if self.must_match {
            runner
                .warnings
                .add(WarningKind::ScheduleMismatch, None, text);
        }
        runner.show_warning(text);
    }

    /// Executes the commands that are due. Returns the time of the next command, if it is known.
    pub(super) fn execute_due(
        &mut self,
        runner: &mut Runner<'_>,
        nemesis: &mut Nemesis,
    ) -> Result<Option<Duration>> {
        while let Some(source) = &mut self.source {
            let Some(issued) = source.next(runner.now()) else {
                return Ok(source.next_at());
            };
            let has_effect = self.handle(runner, nemesis, issued)?;
            self.report.borrow_mut().command_effects.push(has_effect);
        }
        Ok(None)
    }

    /// Executes a command or refuses it. Returns whether it has sent a request, changed a fault or acted on a message.
    pub(super) fn handle(
        &mut self,
        runner: &mut Runner<'_>,
        nemesis: &mut Nemesis,
        IssuedCommand { command, answer_to }: IssuedCommand,
    ) -> Result<bool> {
        match self.validate(runner, command) {
            Ok(command) => {
                runner.observers.notify(Event::Command {
                    at: runner.now(),
                    command: &command,
                });
                if let Command::Request { node, body } = command {
                    manual_request::send(runner, node_index(runner, &node), body, answer_to)?;
                    return Ok(true);
                }
                let has_effect = self.execute(runner, nemesis, &command)?;
                manual_request::respond(answer_to, Response::Done);
                return Ok(has_effect);
            }
            Err(reason) if answer_to.is_none() => {
                self.report_mismatch(runner, &format!("a command was skipped: {reason}"));
            }
            Err(reason) => manual_request::respond(answer_to, Response::Refused(reason)),
        }
        Ok(false)
    }

    /// Returns the replayable form of a command, or the reason why it cannot be executed now.
    fn validate(&self, runner: &Runner<'_>, command: Command) -> Result<Command, String> {
        let command = self.make_replayable(runner, command)?;
        match refusal_reason(runner, &command) {
            Some(reason) => Err(reason),
            None => Ok(command),
        }
    }

    /// Converts a command to a form that can be replayed, or returns the reason for refusing it.
    ///
    /// Message IDs differ between runs, so the returned command identifies a message by its position on a link, such as
    /// the third message from n1 to n2. `Command::Step` is converted to a command that delivers the oldest message in
    /// flight.
    fn make_replayable(
        &self,
        runner: &Runner<'_>,
        mut command: Command,
    ) -> Result<Command, String> {
        let to_message_name = |(src, dest, nth): LinkPosition| {
            let [from, to] = [src, dest].map(|endpoint| runner.net.name(endpoint).to_string());
            MessageName::OnLink { from, to, nth }
        };
        let messages = self.messages.as_ref().map(|messages| messages.borrow());
        let message_control = messages.as_deref();
        if command == Command::Step {
            let oldest = message_control.and_then(MessageControl::oldest_in_flight);
            let message = to_message_name(oldest.ok_or("no message is in flight")?);
            return Ok(Command::Deliver { message });
        }
        if let Command::Hold { message }
        | Command::Drop { message }
        | Command::Deliver { message }
        | Command::Expect { message, .. } = &mut command
            && let MessageName::Number(id) = *message
        {
            let link_position = message_control.and_then(|control| control.link_position_of(id));
            *message = to_message_name(link_position.ok_or("the message is not in flight")?);
        }
        Ok(command)
    }

    /// Executes any command other than a request. Returns whether it has changed a fault or acted on a message.
    fn execute(
        &mut self,
        runner: &mut Runner<'_>,
        nemesis: &mut Nemesis,
        command: &Command,
    ) -> Result<bool> {
        let is_paused = |node: &str| runner.nodes.is_paused(node_index(runner, node));
        match command {
            Command::Pause { node } if is_paused(node) => {}
            Command::Resume { node } if !is_paused(node) => {}
            Command::Traffic { rate } => self.set_traffic_rate(*rate),
            Command::Pace { pace } => self.set_pace(runner, *pace),
            Command::Hold { message } => {
                return Ok(self.act_on(runner, message, MessageAction::Hold));
            }
            Command::Drop { message } => {
                return Ok(self.act_on(runner, message, MessageAction::Drop));
            }
            Command::Deliver { message } => {
                return Ok(self.act_on(runner, message, MessageAction::Deliver));
            }
            Command::Expect { message, kind } => {
                if let (Some(position), Some(messages)) =
                    (link_position(runner, message), &self.messages)
                {
                    messages.borrow_mut().name(position);
                    self.expected_types.insert(position, kind.clone());
                }
            }
            Command::Stop => self.stop(runner),
            _ => {
                let entry_count = runner.history.len();
                runner.update_faults(|cx| nemesis.execute(command, cx))?;
                return Ok(runner.history.len() > entry_count);
            }
        }
        Ok(false)
    }

    /// Ends the load phase after Ctrl-C, and lets the run continue with the next phase.
    pub(super) fn stop_after_interrupt(&mut self, runner: &mut Runner<'_>) {
        runner.host.continue_after_interrupt();
        runner.announce(
            "Interrupted: running the final operations; interrupt again to exit immediately",
        );
        // Record a `Stop` command, so that a replay of the recorded commands also ends here.
        runner.observers.notify(Event::Command {
            at: runner.now(),
            command: &Command::Stop,
        });
        self.stop(runner);
    }

    fn stop(&mut self, runner: &mut Runner<'_>) {
        self.is_stopped = true;
        self.release_messages(runner);
    }

    /// Delivers all held messages, and lets time run at full speed. Returns whether any message was held.
    pub(crate) fn release_messages(&self, runner: &mut Runner<'_>) -> bool {
        self.set_pace(runner, 1.0);
        self.messages
            .as_ref()
            .is_some_and(|messages| messages.borrow_mut().release_all())
    }

    fn set_pace(&self, runner: &mut Runner<'_>, pace: f64) {
        runner.host.set_pace(pace);
        // Set a minimum latency in slow motion. Otherwise a message with zero latency would arrive instantly at any
        // pace.
        let min_latency = if pace < 1.0 {
            MIN_SLOW_MOTION_LATENCY
        } else {
            Duration::ZERO
        };
        runner.net.set_min_latency(min_latency);
        if let Some(messages) = &self.messages {
            messages.borrow_mut().set_hold_all(pace == 0.0);
        }
    }

    /// Returns whether the action was applied, or will be when the message is sent.
    fn act_on(
        &self,
        runner: &mut Runner<'_>,
        message: &MessageName,
        action: MessageAction,
    ) -> bool {
        let (Some(position), Some(messages)) = (link_position(runner, message), &self.messages)
        else {
            return false;
        };
        let is_applied = messages.borrow_mut().apply_action_at(position, action);
        if !is_applied {
            let (src, dest, nth) = position;
            let [from, to] = [src, dest].map(|endpoint| runner.net.name(endpoint));
            let text = format!("message {nth} from {from} to {to} had already arrived");
            self.report_mismatch(runner, &text);
        }
        is_applied
    }
}

fn link_position(runner: &Runner<'_>, message: &MessageName) -> Option<LinkPosition> {
    let MessageName::OnLink { from, to, nth } = message else {
        unreachable!("`make_replayable` has replaced message IDs with link positions");
    };
    Some((
        runner.net.resolve(from).ok()?,
        runner.net.resolve(to).ok()?,
        *nth,
    ))
}

/// Returns the reason why a command cannot be executed now, if there is one.
fn refusal_reason(runner: &Runner<'_>, command: &Command) -> Option<String> {
    let is_down = |node: &str| runner.nodes.is_down(node_index(runner, node));
    match command {
        Command::Request { node, .. }
        | Command::Kill { node }
        | Command::Pause { node }
        | Command::Resume { node } => is_down(node).then(|| format!("{node} is not running")),
        Command::Restart { node } => (!is_down(node)).then(|| format!("{node} is running")),
        Command::Back { .. } => Some(
            "real processes cannot be rewound: eddy live --from RUN --at S replays a run"
                .to_owned(),
        ),
        _ => None,
    }
}

fn node_index(runner: &Runner<'_>, name: &str) -> usize {
    runner
        .settings
        .nodes
        .iter()
        .position(|node| node == name)
        .expect("node names were validated with the command")
}
