//! Sends *manual requests*, which come from a command instead of the workload's generator.

use std::mem::discriminant;
use std::sync::mpsc::Sender;

use anyhow::Result;
use serde_json::Value as Json;

use crate::cluster::generator::Invocation;
use crate::cluster::steering::{MANUAL_REQUEST_FUNCTION, Response};
use crate::edn::Value;
use crate::run::runner::{CallOutcome, Runner, Task};
use crate::run::warning::WarningKind;
use crate::run::workload::{RequestSpec, Step};
use crate::tools::text::{list, shortened};

/// A warning quotes this many characters of a request.
const QUOTED_CHARS_MAX: usize = 100;

/// Sends a request to a node. If an operation of the workload would send the same body, the history records the request
/// as that operation. Otherwise the request and its reply become entries of the nemesis.
pub(super) fn send(
    runner: &mut Runner<'_>,
    node: usize,
    mut body: Json,
    answer_to: Option<Sender<Response>>,
) -> Result<()> {
    // Remove any `msg_id`, because the client assigns its own.
    if let Some(fields) = body.as_object_mut() {
        fields.remove("msg_id");
    }
    if let Some(invocation) = matching_operation(runner, node, &body) {
        let operation = ManualOperation {
            invocation: Some(invocation),
            answer_to,
        };
        return runner.begin_task(node, operation);
    }
    if let Some(problem) = deviation(&body, &runner.workload.requests()) {
        let request = shortened(&body.to_string(), QUOTED_CHARS_MAX);
        let text = format!("no checker counts the request {request}, because {problem}");
        runner
            .warnings
            .add(WarningKind::UnknownRequest, None, &text);
        runner.show_warning(&text);
    }
    record(runner, node, "body", &body);
    runner.request(
        node,
        None,
        body,
        runner.request_timeout(),
        move |runner, outcome| {
            record(runner, node, "reply", &outcome.body().unwrap_or_default());
            respond(answer_to, response(&outcome));
        },
    );
    Ok(())
}

/// Returns the workload operation that would send this request body. Returns `None` if there is no such operation.
fn matching_operation(runner: &Runner<'_>, node: usize, body: &Json) -> Option<Invocation> {
    let workload = &runner.workload;
    let settings = &runner.settings;
    let invocation = workload.operation(&settings.nodes[node], body)?;
    let step = workload.client(settings).invoke(&invocation);
    let is_exact_match = matches!(step, Step::Call(request) if request == *body);
    is_exact_match.then_some(invocation)
}

/// Says how `body` differs from the workload's requests, if it does. A node may support requests of its own, so this is
/// not an error.
fn deviation(body: &Json, requests: &[RequestSpec]) -> Option<String> {
    if requests.is_empty() {
        return Some("it is not one of the workload's operations".to_owned());
    }
    let examples = requests.iter().map(|spec| &spec.request);
    let Some(example) = examples
        .clone()
        .find(|example| example["type"] == body["type"])
    else {
        let types = list(examples.map(|example| example["type"].to_string()));
        return Some(format!("the workload has only the types {types}"));
    };
    let (fields, expected_fields) = body.as_object().zip(example.as_object())?;
    let has_same_fields = fields.len() == expected_fields.len()
        && fields.iter().all(|(name, value)| {
            expected_fields.get(name).map(discriminant) == Some(discriminant(value))
        });
    (!has_same_fields).then(|| format!("its fields differ from those of {example}"))
}

fn record(runner: &mut Runner<'_>, node: usize, key: &'static str, body: &Json) {
    let node = runner.settings.nodes[node].as_str();
    let value = Value::map([("node", node.into()), (key, Value::from_json(body))]);
    runner.record_nemesis_entry(MANUAL_REQUEST_FUNCTION, value);
}

/// A manual request that is an operation of the workload.
struct ManualOperation {
    invocation: Option<Invocation>,
    answer_to: Option<Sender<Response>>,
}

impl Task for ManualOperation {
    fn next_operation(&mut self, _: usize) -> Option<Invocation> {
        self.invocation.take()
    }

    fn on_call_ended(&mut self, outcome: &CallOutcome) {
        respond(self.answer_to.take(), response(outcome));
    }
}

fn response(outcome: &CallOutcome) -> Response {
    outcome.body().map_or(Response::Timeout, Response::Reply)
}

/// Sends a command's response. Does nothing if the issuer of the command does not wait for one.
pub(super) fn respond(answer_to: Option<Sender<Response>>, response: Response) {
    if let Some(sender) = answer_to {
        let _ = sender.send(response);
    }
}
