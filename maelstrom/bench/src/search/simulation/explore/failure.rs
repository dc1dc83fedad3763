//! Shrinks a failing schedule, and describes the result step by step.

use super::step::{Packet, Step, to_text};
use super::trace::{Strategy, Trace};
use super::{CheckResult, Order, Scope};
use crate::edn::json_text;
use crate::history::{Kind, Operation, Process};
use crate::panics::quietly;
use crate::service;
use crate::simulation::delta_debug::{Tested, delta_debug};
use crate::simulation::scenario::Scenario;
use crate::text::shortened;
use serde_json::Value as Json;

use super::races::causally_grouped;

/// The maximum number of rounds of delta debugging. One round may enable further reductions in the next.
const ROUNDS_MAX: usize = 4;

/// The maximum number of characters that are shown per message.
const EXCERPT_CHARS: usize = 91;

/// A schedule that fails.
pub(in crate::search::simulation) struct Failure {
    /// The command that replays the schedule.
    pub(in crate::search::simulation) replay: String,
    /// A description of each step.
    pub(in crate::search::simulation) steps: Vec<String>,
    /// The path of the run's page, if it was written.
    pub(in crate::search::simulation) page: Option<String>,
}

/// A schedule for which the scenario panicked.
struct FailedAttempt {
    check_result: CheckResult,
    steps: Vec<Step>,
}

/// Shrinks a failing schedule, replays the result to write its page, and describes it.
pub(super) fn smallest(
    scope: &Scope,
    steps: Vec<Step>,
    reporter: &Scenario,
    scenario: &impl Fn(&Order),
) -> Failure {
    let mut best = shorten(scope, steps, scenario);
    let order = Order::new(scope, Strategy::only(best.clone()), None);
    attempt(&order, scenario);
    if let Some(trace) = order.0.trace.take() {
        best = causally_grouped(&trace.executed);
    }
    let replay = reporter.replay_of(&format!("EDDY_SCHEDULE={}", to_text(&best)));
    let order = Order::new(scope, Strategy::only(best), Some(replay.clone()));
    attempt(&order, scenario);
    let trace = order.0.trace.take().unwrap_or_default();
    Failure {
        replay,
        steps: Failure::describe(&trace),
        page: order.0.page.take(),
    }
}

/// Removes steps as long as the run still fails in the same way.
pub(super) fn shorten(scope: &Scope, steps: Vec<Step>, scenario: &impl Fn(&Order)) -> Vec<Step> {
    let run_schedule = |steps| attempt(&Order::new(scope, Strategy::only(steps), None), scenario);
    let Some(original) = run_schedule(steps.clone()) else {
        return steps;
    };
    // Reverse the list so that delta debugging removes the last steps first. Steps after the failure are the most
    // likely to be unnecessary.
    let reversed = |steps: Vec<Step>| -> Vec<Step> { steps.into_iter().rev().collect() };
    let test = |steps| match run_schedule(reversed(steps)) {
        Some(failed) if failed.check_result.fails_like(&original.check_result) => {
            Tested::Fails(reversed(failed.steps))
        }
        _ => Tested::Passes,
    };
    let mut best = reversed(original.steps.clone());
    for _ in 0..ROUNDS_MAX {
        let previous_length = best.len();
        best = delta_debug(best, test);
        if best.len() == previous_length {
            break;
        }
    }
    reversed(best)
}

/// Runs a schedule. Returns the failure, if there is one.
fn attempt(order: &Order, scenario: &impl Fn(&Order)) -> Option<FailedAttempt> {
    let outcome = quietly(|| scenario(order));
    crate::simulation::tally::take();
    let steps = order.0.trace.borrow().as_ref().map(Trace::steps)?;
    let check_result = order.0.check_result.take()?;
    outcome.err().map(|_| FailedAttempt {
        check_result,
        steps,
    })
}

impl Failure {
    /// Describes a schedule with one line per step. A request and its reply share a line if they are consecutive.
    pub(super) fn describe(trace: &Trace) -> Vec<String> {
        let mut lines: Vec<String> = Vec::new();
        for (at, (executed, content)) in trace.executed.iter().zip(&trace.contents).enumerate() {
            let previous = at
                .checked_sub(1)
                .map(|previous| trace.executed[previous].effect.step);
            let operations = trace.operations.get(at).map_or(&[][..], Vec::as_slice);
            let operations = describe_operations(operations, trace);
            match (previous, executed.effect.step, lines.last_mut()) {
                (Some(Step::Deliver(request)), Step::Deliver(reply), Some(line))
                    if executed.enabled_by == at.checked_sub(1)
                        && (request.src, request.dest) == (reply.dest, reply.src) =>
                {
                    *line += &format!(" → {}{operations}", describe_body(content));
                }
                (_, step, _) => lines.push(describe_step(step, content, trace.nodes) + &operations),
            }
        }
        lines
    }
}

fn describe_step(step: Step, content: &str, nodes: usize) -> String {
    let name = |endpoint: usize| match endpoint.checked_sub(nodes) {
        None => format!("n{endpoint}"),
        Some(service) => service::NAMES[service.min(service::NAMES.len() - 1)].to_owned(),
    };
    let message = |packet: Packet| {
        let (src, dest) = (name(packet.src), name(packet.dest));
        format!("{src} → {dest}: {}", describe_body(content))
    };
    match step {
        Step::Begin(thread) => format!("client {thread} → {}:", name(thread % nodes)),
        Step::Deliver(packet) => message(packet),
        Step::Copy(packet) => format!("{} (which arrives again later)", message(packet)),
        Step::Drop(packet) => format!("{} is lost", message(packet)),
        Step::Timeout(node) => format!("{}: time passes until it sends something", name(node)),
        Step::Crash(node) => format!("{} is killed and starts again", name(node)),
    }
}

/// Describes the operations that began and ended in a step.
fn describe_operations(operations: &[Operation], trace: &Trace) -> String {
    let thread = |operation: &Operation| match operation.process {
        Process::Client(process) => process as usize % trace.threads.max(1),
        Process::Nemesis => 0,
    };
    let mut text = String::new();
    for operation in operations {
        let Operation { f, value, .. } = operation;
        text += &match (operation.kind, thread(operation)) {
            (Kind::Invoke, _) => format!(" {f} {value}"),
            (Kind::Ok, client) => format!("; client {client}: ok {value}"),
            (Kind::Fail, client) => format!("; client {client}: refused"),
            (Kind::Info, client) => format!("; client {client}: unknown outcome"),
        };
    }
    text
}

/// Describes a message body without `msg_id` and `in_reply_to`, as in `vote {"term":3}`.
fn describe_body(content: &str) -> String {
    let body = content.split_once(' ').map_or("", |(_, body)| body);
    let text = match serde_json::from_str::<serde_json::Map<String, Json>>(body) {
        Ok(mut body) => {
            let kind = body.remove("type");
            let kind = kind
                .as_ref()
                .and_then(Json::as_str)
                .unwrap_or("?")
                .to_owned();
            body.retain(|name, _| name != "msg_id" && name != "in_reply_to");
            match body.is_empty() {
                true => kind,
                false => format!("{kind} {}", json_text(&Json::Object(body))),
            }
        }
        Err(_) => body.to_owned(),
    };
    shortened(&text, EXCERPT_CHARS)
}
