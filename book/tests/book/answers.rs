//! Tests the request handling of the book's simulator. The tests run natively, without a browser.
//!
//! A request selects a challenge and a *step*. The challenge's lesson presents a series of node implementations, and
//! each implementation is one step. The last step is the hardened solution.

use book::{Conversation, RunRequest, RunResponse, catalog, respond};
use eddy_harness::net::Latency;
use eddy_harness::simulation::{Load, Simulation, ms, secs};
use eddy_harness::workload::Broadcast;
use serde_json::{Value as Json, json};

/// A schedule that splits the cluster in two from 3 s to 6 s.
const PARTITION_SCHEDULE: &str = r#"
{"at":3,"do":"cut","groups":[["n0","n1","n2"],["n3","n4"]]}
{"at":6,"do":"heal"}
"#;

/// Simulates one run. `commands` is a schedule with one JSON command per line, such as `PARTITION_SCHEDULE`.
fn simulate(challenge: &str, step: &str, commands: &str) -> RunResponse {
    let request = RunRequest {
        step: Some(step.to_owned()),
        commands: commands.to_owned(),
        ..RunRequest::for_challenge(challenge)
    };
    respond(&request).expect("the request is valid")
}

#[test]
fn correct_steps_are_valid_and_final_solutions_report_their_state() {
    for challenge in catalog::all() {
        // The summary of a deliberately flawed step contains the word "Wrong".
        let is_correct = |step: &&catalog::Step| !step.summary.contains("Wrong");
        for step in challenge.steps.iter().filter(is_correct) {
            let response = simulate(challenge.name, &step.name, "");
            let explanation = response.explanation.unwrap_or_default();
            assert_eq!(
                response.verdict, "valid",
                "{} {}: {explanation}",
                challenge.name, step.name
            );
            // The nodes of a hardened solution must report their internal state. The exception is echo, which is
            // stateless.
            let is_solution = Some(&step.name) == challenge.steps.last().map(|last| &last.name);
            if is_solution && challenge.name != "echo" {
                let states = response.run["states"].as_array();
                assert!(
                    states.is_some_and(|states| !states.is_empty()),
                    "{}",
                    challenge.name
                );
            }
        }
    }
}

#[test]
fn added_command_reports_its_effect_and_must_not_be_too_late() {
    let with_added = |added: &str| {
        respond(&RunRequest {
            added: added.to_owned(),
            seconds: Some(2),
            ..RunRequest::for_challenge("broadcast")
        })
    };
    let added = r#"
        {"at":1,"do":"resume","node":"n0"}
        {"at":1,"do":"heal"}
        {"at":5,"do":"pause","node":"n0"}
        {"at":5,"do":"pause","node":"n0"}
        {"at":6,"do":"cut","groups":[["n0"],["n1","n2"]]}
        {"at":6,"do":"cut","groups":[["n0"],["n1"]]}
        {"at":60,"do":"kill","node":"n0"}
    "#;
    let effects = with_added(added).unwrap().effects;
    assert_eq!(effects, [false, false, true, false, true, false]);
    let error = with_added(r#"{"at":1000,"do":"heal"}"#).unwrap_err();
    assert_eq!(error, "added, at must be from 0 to 180, not 1000");
}

#[test]
fn partition_loses_values_with_flooding_but_not_with_retries() {
    let flood = simulate("broadcast", "flood", PARTITION_SCHEDULE);
    assert_eq!(flood.verdict, "invalid");
    let explanation = flood.story.expect("a lost value has an explanation");
    assert_eq!(explanation.anomaly, "lost");
    assert_eq!(
        flood.run["findings"][0]["text"],
        explanation.headline.as_str()
    );
    assert_eq!(
        simulate("broadcast", "retry", PARTITION_SCHEDULE).verdict,
        "valid"
    );
}

#[test]
fn page_gets_a_one_line_reason_only_for_a_failed_run() {
    let reason = |commands: &str| {
        let request = json!({
            "challenge": "broadcast", "step": "flood", "brief": true, "commands": commands,
            "nodes": 3, "rate": 10, "seconds": 2,
        });
        let response = Conversation::default().handle_line(&request.to_string());
        let response: Json = serde_json::from_str(&response).unwrap();
        response["reason"].as_str().map(str::to_owned)
    };
    assert_eq!(reason(""), None);
    let cut = r#"{"at":0,"do":"cut","groups":[["n0"],["n1","n2"]]}"#;
    assert_eq!(reason(cut).map(|reason| reason.lines().count()), Some(1));
}

/// A request can choose between two network models, `maelstrom` and `independent`. A plain `Simulation` uses the
/// `maelstrom` model, so a request for that model must report the same latency. In the `independent` model, messages do
/// not queue behind each other, so the latency is lower.
#[test]
fn maelstrom_network_model_has_same_latency_as_plain_simulation() {
    let max_latency_ms = |network: &str| {
        let request = json!({
            "challenge": "broadcast", "step": "flood", "network": network, "brief": true,
            "nodes": 5, "rate": 20, "latency_ms": 100, "seconds": 2,
        });
        let response = Conversation::default().handle_line(&request.to_string());
        let response: Json = serde_json::from_str(&response).unwrap();
        let mut metrics = response["figures"].as_array().unwrap().iter();
        let max_latency = metrics.find(|metric| metric["name"] == "latency-max-ms");
        max_latency.unwrap()["value"].as_f64().unwrap()
    };
    let reference_run = Simulation::new(1)
        .latency(Latency::constant(ms(100)))
        .nodes(5, |cx: &glomers::Context| {
            broadcast::Strategy::Flood.node(cx, broadcast::Pace::BALANCED)
        })
        .run_once(Load::of(Broadcast).rate(20.0).time_limit(secs(2)));
    let expected = reference_run
        .history()
        .ok_latencies(None)
        .quantile(1.0)
        .unwrap();
    assert!((max_latency_ms("maelstrom") - expected.as_secs_f64() * 1000.0).abs() < 1e-6);
    assert!(max_latency_ms("independent") < max_latency_ms("maelstrom"));
}

#[test]
fn command_does_not_affect_earlier_messages() {
    let [without_command, with_command] =
        ["", r#"{"at":6,"do":"kill","node":"n1"}"#].map(|commands| {
            let response = simulate("broadcast", "retry", commands);
            // The response contains a recording of the run. In the recording, `m` is the table of messages, and its
            // column `t` holds the microseconds between consecutive sends.
            let time_deltas = response.run["m"]["t"].as_array().expect("a column").clone();
            let mut sent_us = 0;
            let earlier_messages = time_deltas.iter().take_while(|delta| {
                sent_us += delta.as_i64().expect("a number");
                sent_us < 6_000_000
            });
            let count = earlier_messages.count();
            assert!(count > 50, "{count} messages were sent before the command");
            response.bodies[..count].to_vec()
        });
    assert_eq!(without_command, with_command);
}

#[test]
fn error_for_invalid_request_lists_valid_choices() {
    let broadcast = RunRequest::for_challenge("broadcast");
    let cases = [
        (
            RunRequest::for_challenge("chess"),
            "there are echo, unique-ids, broadcast",
        ),
        (
            RunRequest {
                step: Some("shout".to_owned()),
                ..broadcast.clone()
            },
            "it has flood, retry",
        ),
        (
            RunRequest {
                nodes: Some(0),
                ..broadcast.clone()
            },
            "nodes must be from 1 to 50, not 0",
        ),
        (
            RunRequest {
                commands: r#"{"at":1,"do":"traffic","rate":1e300}"#.to_owned(),
                ..broadcast.clone()
            },
            "rate must be from 0 to 1000, not 1e300",
        ),
        (
            RunRequest {
                commands: "\n{\"at\":1,\"do\":\"kill\",\"node\":\"n7\"}".to_owned(),
                ..broadcast
            },
            "line 2: there is no node \"n7\"",
        ),
    ];
    for (request, expected) in cases {
        let problem = respond(&request).expect_err("the request is invalid");
        assert!(problem.contains(expected), "{problem}");
    }
}
