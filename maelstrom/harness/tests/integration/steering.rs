//! Tests *steering*: controlling a run with manual commands. For example, a command can send a request or inject a
//! fault. A *schedule* lists the commands and their times.

use std::cell::RefCell;
use std::rc::Rc;

use eddy_harness::check::Verdict;
use eddy_harness::history::{Kind, Process};
use eddy_harness::net::Latency;
use eddy_harness::simulation::{Load, Run, Simulation, WarningKind, ms, secs};
use eddy_harness::steering::Schedule;
use eddy_harness::workload;
use glomers::prelude::*;
use serde_json::json;

/// A node that stores values and sends each value once to every other node. It also answers `ping`, which is not part
/// of any workload.
#[derive(Default)]
struct Gossip {
    values: RefCell<Vec<Value>>,
}

impl Node for Gossip {
    type Request = Value;
    type Reply = Value;

    async fn handle(&self, request: Value, cx: &Context) -> Result<Value> {
        let value = request["message"].clone();
        match request["type"].as_str().unwrap_or_default() {
            "broadcast" => {
                for peer in cx.peers() {
                    cx.send(peer, &json!({ "type": "gossip", "message": value }));
                }
                self.values.borrow_mut().push(value);
                Ok(json!({ "type": "broadcast_ok" }))
            }
            "gossip" => {
                self.values.borrow_mut().push(value);
                Ok(json!({ "type": "gossip_ok" }))
            }
            "read" => Ok(json!({ "type": "read_ok", "messages": *self.values.borrow() })),
            "topology" => Ok(json!({ "type": "topology_ok" })),
            _ => Ok(json!({ "type": "pong" })),
        }
    }
}

/// Runs `schedule` on three nodes. The workload generates no requests of its own until a `traffic` command sets a rate.
fn run_schedule(schedule: &str) -> Run {
    let nodes = ["n0", "n1", "n2"].map(str::to_owned);
    let schedule = Schedule::parse(schedule, &nodes).expect("the schedule is well-formed");
    Simulation::new(3)
        .nodes(3, |_: &Context| Gossip::default())
        .latency(Latency::constant(ms(10)))
        .commands(schedule)
        .run(Load::of(workload::Broadcast).rate(0.0).time_limit(secs(60)))
}

/// Returns the time, the name and the value of every successful operation. Excludes the *final reads*, which the
/// workload performs at the end of a run.
fn completions(run: &Run) -> Vec<String> {
    let ok_operations = run.history().clients().filter(|op| op.kind == Kind::Ok);
    // A final read has the extra field `:final?`. Other operations have no extra fields.
    let ok_operations = ok_operations.filter(|op| op.extra.is_empty());
    ok_operations
        .map(|op| format!("{:?} {} {}", op.time, op.f, op.value))
        .collect()
}

#[test]
fn manual_requests_are_checked_as_operations() {
    let run = run_schedule(
        r#"{"at":1,"do":"request","node":"n0","body":{"type":"broadcast","message":7}}
           {"at":2,"do":"request","node":"n2","body":{"type":"read"}}
           {"at":2,"do":"request","node":"n2","body":{"type":"read"}}
           {"at":3,"do":"request","node":"n1","body":{"type":"ping"}}
           {"at":4,"do":"stop"}"#,
    );
    assert_eq!(
        completions(&run),
        ["1s broadcast 7", "2s read [7]", "2s read [7]"]
    );
    run.assert_valid();
    let history = run.history();
    let last_entry = history.iter().next_back().expect("there are final reads");
    // The `stop` command ends the run's main phase at 4 s instead of 60 s. The recovery period and the final reads then
    // take less than 12 s.
    assert!(last_entry.time < secs(16), "the main phase ended at 4 s");
    let mut processes: Vec<Process> = history.clients().map(|op| op.process).collect();
    processes.sort_unstable();
    processes.dedup();
    assert_eq!(
        processes.len(),
        6,
        "the manual requests use three processes, and the final reads use three more"
    );
    // `ping` is not part of the workload, so the history records it as a generic `request` operation.
    let raw_requests: Vec<String> = history
        .iter()
        .filter(|op| op.f == "request")
        .map(|op| op.value.to_string())
        .collect();
    assert!(
        raw_requests[1].contains(":reply {\"in_reply_to\" 1, \"type\" \"pong\"}"),
        "{raw_requests:?}"
    );
}

/// A node that writes its values to disk only when it is dropped.
struct SavesOnDrop {
    node: Gossip,
    disk: Rc<RefCell<Vec<Value>>>,
}

impl Drop for SavesOnDrop {
    fn drop(&mut self) {
        *self.disk.borrow_mut() = self.node.values.take();
    }
}

impl Node for SavesOnDrop {
    type Request = Value;
    type Reply = Value;

    async fn handle(&self, request: Value, cx: &Context) -> Result<Value> {
        self.node.handle(request, cx).await
    }
}

#[test]
fn killed_node_runs_no_destructor() {
    let disk = Rc::new(RefCell::new(Vec::new()));
    let node_disk = disk.clone();
    let schedule = r#"{"at":1,"do":"request","node":"n0","body":{"type":"broadcast","message":7}}
                      {"at":2,"do":"kill","node":"n0"}
                      {"at":3,"do":"restart","node":"n0"}
                      {"at":4,"do":"request","node":"n0","body":{"type":"read"}}
                      {"at":5,"do":"stop"}"#;
    let schedule =
        Schedule::parse(schedule, &["n0".to_owned()]).expect("the schedule is well-formed");
    let run = Simulation::new(3)
        .nodes(1, move |_: &Context| SavesOnDrop {
            node: Gossip {
                values: node_disk.borrow().clone().into(),
            },
            disk: node_disk.clone(),
        })
        .commands(schedule)
        .run(Load::of(workload::Broadcast).rate(0.0).time_limit(secs(60)));
    assert_eq!(completions(&run).last().expect("a read"), "4s read []");
    assert_eq!(run.verdict(), Verdict::Invalid);
    assert_eq!(
        Rc::strong_count(&disk),
        1,
        "killed nodes are freed after the run"
    );
}

#[test]
fn commands_past_the_time_limit_produce_a_warning() {
    let heal_command = |at_secs: u64| format!("{{\"at\":{at_secs},\"do\":\"heal\"}}\n");
    let stop_command = "{\"at\":99,\"do\":\"stop\"}";
    let warnings = |schedule: String| {
        let run = run_schedule(&schedule);
        let warnings = run.warnings().iter();
        // A warning can occur several times. `warning.first` is the text of its first occurrence.
        let warnings = warnings.map(|warning| (warning.count, warning.first.clone()));
        warnings.collect::<Vec<_>>()
    };
    assert_eq!(warnings(heal_command(59) + stop_command), []);
    let late_warnings =
        warnings(heal_command(59) + &heal_command(61) + &heal_command(70) + stop_command);
    // The warning counts the two `heal` commands that are due after the time limit of 60 s.
    let [(2, text)] = &late_warnings[..] else {
        panic!("{late_warnings:?}");
    };
    assert!(
        text.contains("ended at 60.0 s") && text.contains("due at 61.0 s"),
        "{text}"
    );
}

#[test]
fn manual_faults_last_until_explicitly_ended() {
    let broadcast_command = |at_secs: u32, node: u32| {
        format!(
            r#"{{"at":{at_secs},"do":"request","node":"n{node}","body":{{"type":"broadcast","message":{at_secs}}}}}"#
        )
    };
    let schedule = [
        r#"{"at":1,"do":"cut","groups":[["n0"],["n1","n2"]]}"#.to_owned(),
        broadcast_command(2, 0),
        r#"{"at":3,"do":"heal"}"#.to_owned(),
        broadcast_command(4, 0),
        r#"{"at":5,"do":"kill","node":"n2"}"#.to_owned(),
        broadcast_command(6, 2),
        broadcast_command(7, 0),
        r#"{"at":8,"do":"stop"}"#.to_owned(),
    ];
    let run = run_schedule(&schedule.join("\n"));
    // Three of the four broadcasts complete. The broadcast at 6 s was refused, because n2 was down.
    assert_eq!(completions(&run).len(), 3, "{:?}", completions(&run));
    // In the final reads, client process 0 reads from n0, process 1 reads from n1, and so on.
    let last_read = |node: u64| {
        let mut reads = run.history().clients().rev();
        let read = reads.find(|op| op.kind == Kind::Ok && op.process == Process::Client(node));
        read.expect("every node is read at the end")
            .value
            .to_string()
    };
    assert_eq!([0, 1, 2].map(last_read), ["[2 4 7]", "[4 7]", "[]"]);
    let faults: Vec<&str> = run
        .history()
        .iter()
        .filter(|op| op.process == Process::Nemesis)
        .map(|op| &*op.f)
        .collect();
    assert_eq!(
        faults,
        [
            "start-partition",
            "start-partition",
            "stop-partition",
            "stop-partition",
            "kill",
            "kill",
            "start",
            "start",
        ],
        "the killed node is started for the final reads"
    );
}

#[test]
fn individual_messages_can_be_dropped_held_and_delivered() {
    let run = run_schedule(
        r#"{"at":0.5,"do":"drop","message":{"from":"n0","to":"n1","nth":1}}
           {"at":0.5,"do":"hold","message":{"from":"n0","to":"n2","nth":1}}
           {"at":1,"do":"request","node":"n0","body":{"type":"broadcast","message":7}}
           {"at":2,"do":"request","node":"n1","body":{"type":"read"}}
           {"at":3,"do":"request","node":"n2","body":{"type":"read"}}
           {"at":4,"do":"deliver","message":{"from":"n0","to":"n2","nth":1}}
           {"at":5,"do":"request","node":"n2","body":{"type":"read"}}
           {"at":6,"do":"stop"}"#,
    );
    assert_eq!(
        completions(&run),
        ["1s broadcast 7", "2s read []", "3s read []", "5s read [7]"]
    );
}

#[test]
fn traffic_command_sets_the_rate_deterministically() {
    let schedule = r#"{"at":10,"do":"traffic","rate":20}
                      {"at":20,"do":"traffic","rate":0}
                      {"at":30,"do":"stop"}"#;
    let [first_run, second_run] = [run_schedule(schedule), run_schedule(schedule)];
    let invocations_between = |from: u64, to: u64| {
        let range = secs(from)..secs(to);
        first_run
            .history()
            .clients()
            .filter(|op| op.kind == Kind::Invoke && op.extra.is_empty())
            .filter(|op: &&_| range.contains(&op.time))
            .count()
    };
    assert_eq!(
        (invocations_between(0, 10), invocations_between(21, 30)),
        (0, 0)
    );
    assert!(
        (150..250).contains(&invocations_between(10, 21)),
        "{}",
        invocations_between(10, 21)
    );
    assert_eq!(completions(&first_run), completions(&second_run));
}

#[test]
fn command_does_not_affect_earlier_operations() {
    let schedule = r#"{"at":0,"do":"traffic","rate":20}
                      {"at":9,"do":"stop"}"#;
    let schedule_with_kill = format!("{schedule}\n{}", r#"{"at":5,"do":"kill","node":"n1"}"#);
    let [baseline, with_kill] =
        [run_schedule(schedule), run_schedule(&schedule_with_kill)].map(|run| completions(&run));
    let common_prefix_len = baseline
        .iter()
        .zip(&with_kill)
        .take_while(|(a, b)| a == b)
        .count();
    assert!(
        common_prefix_len > 80,
        "only {common_prefix_len} operations are the same"
    );
    assert!(
        common_prefix_len < baseline.len(),
        "the kill changed nothing"
    );
}

#[test]
fn request_with_explicit_msg_id_is_recorded_as_an_operation() {
    let run = run_schedule(
        r#"{"at":1,"do":"request","node":"n0","body":{"type":"broadcast","message":7,"msg_id":9}}"#,
    );
    assert_eq!(completions(&run), ["1s broadcast 7"]);
}

#[test]
fn final_polls_include_manually_sent_keys() {
    let sends = ["k1", "007", ""].map(|key| {
        let body = json!({ "type": "send", "key": key, "msg": 123 });
        json!({ "at": 1, "do": "request", "node": "n0", "body": body }).to_string()
    });
    let schedule = Schedule::parse(&sends.join("\n"), &["n0".to_owned()]).unwrap();
    let run = Simulation::new(3)
        .nodes(1, |cx: &Context| {
            kafka::Strategy::Leader.node(cx, kafka::Settings::default())
        })
        .commands(schedule)
        .run(Load::of(workload::Kafka).rate(50.0).time_limit(secs(3)));
    run.assert_valid();
    let mut polls = run.history().clients().filter(|op| op.f == "poll");
    assert!(polls.any(|poll| poll.value.to_string().contains("\"k1\" [[0 123]]")));
}

#[test]
fn mistyped_request_is_reported() {
    for (body, expected) in [
        (r#"{"type":"send","key":"1","msg":2}"#, None),
        (r#"{"type":"poll","offsets":{}}"#, None),
        (
            r#"{"type":"sned","key":"1","msg":2}"#,
            Some("only the types"),
        ),
        (r#"{"type":"send","key":1,"msg":2}"#, Some("fields differ")),
        (r#"{"type":"poll","ofsets":{}}"#, Some("fields differ")),
    ] {
        let line = format!(r#"{{"at":0,"do":"request","node":"n0","body":{body}}}"#);
        let run = Simulation::new(1)
            .nodes(1, |_: &Context| Gossip::default())
            .commands(Schedule::parse(&line, &["n0".to_owned()]).unwrap())
            .run(Load::of(workload::Kafka).rate(0.0).time_limit(secs(1)));
        let warning = run
            .warnings()
            .iter()
            .find(|warning| warning.kind == WarningKind::UnknownRequest);
        assert_eq!(warning.is_some(), expected.is_some(), "{body}");
        if let Some((warning, expected)) = warning.zip(expected) {
            assert!(warning.first.contains(expected), "{warning}");
        }
    }
}
