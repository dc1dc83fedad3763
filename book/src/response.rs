//! Simulates the run that a request describes, and builds the response. The response contains a recording for playback,
//! the checker's verdict, and the metrics that are quoted in the book's lessons.

use std::borrow::Cow;
use std::time::Duration;

use eddy_harness::analysis::explanation::Explanation;
use eddy_harness::check::set_full::SetAnalysis;
use eddy_harness::cluster::trace::{MessageTable, fault_intervals};
use eddy_harness::nemesis::Faults;
use eddy_harness::net::Latency;
use eddy_harness::simulation::{Load, Run, Simulation, ms, secs};
use eddy_harness::steering::Steering;
use eddy_inspect::drawing;
use eddy_inspect::recording::Recording;
use glomers::Context;
use serde::Serialize;
use serde_json::{Value as Json, json};

use crate::RunRequest;
use crate::catalog::Setting;
use crate::network::Network;
use crate::panel::{self, PanelMetric};
use crate::request::ResolvedRequest;

/// The mean duration of a fault, and also the mean gap between faults. `eddy test` uses the same value by default.
const FAULT_INTERVAL: Duration = secs(10);

/// The response to a [`RunRequest`]: the outcome of one simulated run.
#[derive(Debug, Serialize)]
pub struct RunResponse {
    /// The name of the challenge.
    challenge: String,
    /// The name of the lesson step, which selects the node implementation.
    step: String,
    /// The seed of the run.
    seed: u64,
    /// The cluster size, client load, latency and duration of the run.
    setting: Setting,
    /// `valid`, `invalid` or `unknown`.
    pub verdict: &'static str,
    /// A short text that says why the run was aborted, or why its verdict is not `valid`. It is `None` if there is
    /// nothing to explain.
    pub explanation: Option<String>,
    /// A step-by-step account of the first anomaly, in more detail than `explanation`. It is `None` if there is no
    /// anomaly, or if the run recorded too little data for such an account.
    pub story: Option<AnomalyExplanation>,
    /// The run's metrics, as numbers.
    figures: Vec<Metric>,
    /// The run's metrics, as `eddy test` names and formats them.
    panel: Vec<PanelMetric>,
    /// Whether each of the request's added commands had an effect, in the order of their times. The list lacks those
    /// that came after the start of the final reads, or after the run was aborted.
    pub effects: Vec<bool>,
    /// The same for the request's `commands`. Those that hold or drop a message count as due at time 0.
    command_effects: Vec<bool>,
    /// The time in microseconds at which the run stopped generating operations and faults. It is `None` if the run was
    /// aborted before that.
    load_end: Option<u64>,
    /// The time in microseconds at which the history ends.
    end: u64,
    /// Whether the run was aborted.
    aborted: bool,
    /// Whether each fault of the recording was still in force when the run ended. The recording cannot tell, because it
    /// ends such a fault with the history.
    unrepaired: Vec<bool>,
    /// The recording of the run, in the format of Eddy's web player. The message bodies are stored separately, in
    /// `bodies`. This field is `null` if the request has the `brief` flag.
    pub run: Json,
    /// The bodies of the recording's messages. The list is empty if the request has the `brief` flag.
    pub bodies: Vec<String>,
}

/// A step-by-step explanation of an anomaly.
#[derive(Debug, Serialize)]
pub struct AnomalyExplanation {
    /// The name of the anomaly, such as `lost`.
    pub anomaly: String,
    /// A summary of the anomaly and its cause.
    pub headline: String,
    /// The events that led to the anomaly, in chronological order.
    events: Vec<Event>,
    /// An SVG diagram of the events, laid out for wide screens. It has no style sheet.
    wide: String,
    /// The same diagram, laid out for narrow screens such as phones.
    narrow: String,
}

/// An event in the explanation of an anomaly.
#[derive(Debug, Serialize)]
pub(crate) struct Event {
    /// The time since the history began, in microseconds.
    pub time: u64,
    /// A one-sentence description.
    pub text: String,
}

/// A metric of a run.
#[derive(Debug, Serialize)]
pub(crate) struct Metric {
    /// The metric's name, such as `messages-per-op` or `stable-latency-median-ms`. If the metric has a unit, the name
    /// ends with that unit.
    pub name: String,
    /// The measured value.
    pub value: f64,
}

/// Simulates the requested run.
///
/// The network delivers each message independently of the others. The request can therefore schedule *commands* that
/// hold, drop or deliver one message without affecting the rest.
///
/// # Errors
///
/// Returns an error if the request names something that does not exist, or if its options are invalid for the workload.
/// The error message describes what was expected.
pub fn respond(request: &RunRequest) -> Result<RunResponse, String> {
    // The `own` flag means that the caller supplies its own node implementation. This function does not support that.
    if request.own {
        return Err("a request with `own` set must go through a `Conversation`".to_owned());
    }
    let resolved = request.resolve(Network::Independent)?;
    let run = run_simulation(&resolved)?;
    Ok(RunResponse::from_run(&run, resolved))
}

impl RunResponse {
    /// Builds the response for a finished run.
    pub(crate) fn from_run(run: &Run, request: ResolvedRequest) -> RunResponse {
        let table = run.message_table();
        let anomaly_explanation =
            Explanation::of(run.decoder(), run.results(), run.history(), Some(&table));
        let recording = (!request.brief).then(|| {
            let Recording { columns, bodies } =
                Recording::of(run, &table, anomaly_explanation.as_ref());
            let bodies = bodies.into_iter().map(Cow::into_owned);
            (json!(columns), bodies.collect())
        });
        let (columns, bodies) = recording.unwrap_or_default();
        let report = request.added.report();
        RunResponse {
            panel: panel::metrics(run, &request),
            challenge: request.challenge.name.to_owned(),
            step: request.step.name,
            seed: request.seed,
            setting: request.setting,
            verdict: run.verdict().name(),
            explanation: describe_abort(run).or_else(|| run.results().explanation()),
            story: anomaly_explanation.map(AnomalyExplanation::from),
            figures: metrics(run, &table),
            effects: report.added_effects.clone(),
            command_effects: report.command_effects.clone(),
            load_end: report.load_end.map(|end| end.as_micros() as u64),
            end: run.history().end().as_micros() as u64,
            aborted: run.failure().is_some(),
            unrepaired: fault_intervals(run.history())
                .iter()
                .map(|fault| fault.repair.is_none())
                .collect(),
            run: columns,
            bodies,
        }
    }
}

/// Says why the run was aborted, if it was.
pub(crate) fn describe_abort(run: &Run) -> Option<String> {
    run.failure()
        .map(|failure| format!("the run was aborted: {failure:#}"))
}

/// Runs the simulation for a resolved request.
pub(crate) fn run_simulation(request: &ResolvedRequest) -> Result<Run, String> {
    let make_node = request.step.node_factory();
    let (simulation, mut load) = prepare(request);
    let mut simulation = simulation.nodes(request.setting.nodes, move |cx: &Context| make_node(cx));
    // The request may replay a failing run that was minimized. `reduction` lists the operations and faults to keep.
    if let Some(reduction) = &request.reduction {
        simulation.reduce(reduction.clone(), &mut load);
    }
    validate(&simulation, &load)?;
    Ok(simulation.run_once(load))
}

/// Builds the simulation and the client load for a request. The caller must add the nodes.
pub(crate) fn prepare(request: &ResolvedRequest) -> (Simulation, Load) {
    let ResolvedRequest { setting, .. } = request;
    let load = Load::of_any(request.challenge.workload.clone());
    let mut load = request
        .options
        .iter()
        .fold(load, |load, (name, value)| load.option(name, value));
    load = load.rate(setting.rate).time_limit(secs(setting.seconds));
    if let Some(concurrency) = request.concurrency {
        load = load.concurrency(concurrency);
    }
    if let Some(availability) = request.availability {
        load = load.availability(availability);
    }
    let mut simulation = Simulation::new(request.seed)
        .latency(Latency::constant(ms(setting.latency_ms)))
        .additions(request.added.clone())
        .record_all_messages();
    if request.watches_states {
        simulation = simulation.watch_states();
    }
    // At rate 0, omit the command list if it has no effect. An empty list still has an effect if it selects independent
    // message delivery (`controls_messages`).
    //
    // Omitting the list keeps the numbers in the book's pictures short. The adversary (an adaptive nemesis) normally
    // uses large keys and values in its requests, to avoid collisions with other requests. At rate 0 and without a
    // command list, there are no other requests, so the adversary counts from 0.
    let commands = &request.commands;
    if setting.rate > 0.0 || !commands.is_empty() || commands.controls_messages() {
        simulation = simulation.commands(commands.clone());
    }
    let fault_registry = Faults::default();
    let faults = request
        .faults
        .iter()
        .map(|name| fault_registry.find(name))
        .filter_map(|fault| Some(fault.ok()?.schedule(FAULT_INTERVAL)));
    (faults.fold(simulation, Simulation::nemesis), load)
}

pub(crate) fn validate(simulation: &Simulation, load: &Load) -> Result<(), String> {
    simulation
        .validate(load)
        .map_err(|problem| format!("{problem:#}"))
}

fn metrics(run: &Run, table: &MessageTable) -> Vec<Metric> {
    let results = run.results();
    let to_millis = |latency: Duration| latency.as_secs_f64() * 1000.0;
    let mut metrics = vec![
        ("operations", run.operations() as f64),
        ("messages", table.rows.len() as f64),
    ];
    if run.operations() > 0 {
        metrics.push(("messages-per-op", run.messages_per_op()));
        metrics.push(("ok-fraction", run.ok_fraction()));
    }
    let latencies = run.history().ok_latencies(None);
    for (name, quantile) in [("latency-median-ms", 0.5), ("latency-max-ms", 1.0)] {
        metrics.extend(
            latencies
                .quantile(quantile)
                .map(|latency| (name, to_millis(latency))),
        );
    }
    if let Some(set_analysis) = results.workload_as::<SetAnalysis>() {
        for (name, quantile) in [
            ("stable-latency-median-ms", 0.5),
            ("stable-latency-max-ms", 1.0),
        ] {
            metrics.extend(
                set_analysis
                    .stable_latency(quantile)
                    .map(|latency| (name, to_millis(latency))),
            );
        }
    }
    let workload_metrics = results
        .workload()
        .figures()
        .into_iter()
        .filter_map(|metric| Some((metric.name, metric.value?)));
    let common_metrics = metrics
        .into_iter()
        .map(|(name, value)| (name.to_owned(), value));
    common_metrics
        .chain(workload_metrics)
        .map(|(name, value)| Metric { name, value })
        .collect()
}

impl From<Explanation> for AnomalyExplanation {
    fn from(anomaly_explanation: Explanation) -> AnomalyExplanation {
        let events = anomaly_explanation.events.iter().map(|event| Event {
            time: event.at.as_micros() as u64,
            text: event.text.clone(),
        });
        AnomalyExplanation {
            headline: anomaly_explanation.headline(),
            events: events.collect(),
            wide: drawing::draw(&anomaly_explanation, drawing::Layout::Wide),
            narrow: drawing::draw(&anomaly_explanation, drawing::Layout::Narrow),
            anomaly: anomaly_explanation.anomaly,
        }
    }
}
