//! Tests of runs that follow commands from a person or a schedule.

use std::cell::RefCell;
use std::rc::Rc;

use eddy_bench::check::Verdict;
use eddy_bench::history::{Kind, Process};
use eddy_bench::net::Latency;
use eddy_bench::simulation::{Load, Run, Simulation, ms, secs};
use eddy_bench::steering::Schedule;
use eddy_bench::workload;
use glomers::prelude::*;
use serde_json::json;

/// Stores values, sends each value once to every other node, and answers `ping`, which is not part of any workload.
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

/// Runs three nodes with no generated traffic, unless the schedule turns it on.
fn run(schedule: &str) -> Run {
    let nodes = ["n0", "n1", "n2"].map(str::to_owned);
    let schedule = Schedule::parse(schedule, &nodes).expect("the schedule is well-formed");
    Simulation::new(3)
        .nodes(3, |_: &Context| Gossip::default())
        .latency(Latency::constant(ms(10)))
        .commands(schedule)
        .run(Load::of(workload::Broadcast).rate(0.0).time_limit(secs(60)))
}

/// Returns the time, the function and the value of every completed operation before the final reads.
fn completions(run: &Run) -> Vec<String> {
    let done = run.history().clients().filter(|op| op.kind == Kind::Ok);
    let done = done.filter(|op| op.extra.is_empty());
    done.map(|op| format!("{:?} {} {}", op.time, op.f, op.value))
        .collect()
}

#[test]
fn manual_requests_are_checked_as_operations() {
    let run = run(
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
    let last = history.iter().next_back().expect("there are final reads");
    assert!(last.time < secs(16), "the main phase ended at 4 s");
    let mut processes: Vec<Process> = history.clients().map(|op| op.process).collect();
    processes.sort_unstable();
    processes.dedup();
    assert_eq!(processes.len(), 6, "three manual clients and three threads");
    let others = history.iter().filter(|op| op.f == "request");
    let others: Vec<String> = others.map(|op| op.value.to_string()).collect();
    assert!(
        others[1].contains(":reply {\"in_reply_to\" 1, \"type\" \"pong\"}"),
        "{others:?}"
    );
}

/// Writes its values to a disk only when it is dropped.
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
    let schedule = Schedule::parse(schedule, &["n0".to_owned()]).expect("a schedule");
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
fn commands_after_the_end_of_a_run_cause_a_warning() {
    let heal = |at: u64| format!("{{\"at\":{at},\"do\":\"heal\"}}\n");
    let stop = "{\"at\":99,\"do\":\"stop\"}";
    let warnings = |schedule: String| {
        let run = run(&schedule);
        let warnings = run.warnings().iter();
        let warnings = warnings.map(|warning| (warning.count, warning.first.clone()));
        warnings.collect::<Vec<_>>()
    };
    assert_eq!(warnings(heal(59) + stop), []);
    let late = warnings(heal(59) + &heal(61) + &heal(70) + stop);
    let [(2, text)] = &late[..] else {
        panic!("{late:?}");
    };
    assert!(
        text.contains("ended at 60.0 s") && text.contains("due at 61.0 s"),
        "{text}"
    );
}

#[test]
fn manual_faults_last_until_they_are_ended() {
    let broadcast_command = |at: u32, node: u32| {
        format!(
            r#"{{"at":{at},"do":"request","node":"n{node}","body":{{"type":"broadcast","message":{at}}}}}"#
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
    let run = run(&schedule.join("\n"));
    // The request to the killed node was refused, so it did not start an operation.
    assert_eq!(completions(&run).len(), 3, "{:?}", completions(&run));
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
fn single_message_is_dropped_held_and_delivered_by_its_position() {
    let run = run(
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
fn traffic_follows_its_rate_and_the_same_schedule_gives_the_same_run() {
    let schedule = r#"{"at":10,"do":"traffic","rate":20}
                      {"at":20,"do":"traffic","rate":0}
                      {"at":30,"do":"stop"}"#;
    let [first, second] = [run(schedule), run(schedule)];
    let between = |from: u64, to: u64| {
        let range = secs(from)..secs(to);
        let invoked = first.history().clients();
        let invoked = invoked.filter(|op| op.kind == Kind::Invoke && op.extra.is_empty());
        invoked.filter(|op: &&_| range.contains(&op.time)).count()
    };
    assert_eq!((between(0, 10), between(21, 30)), (0, 0));
    assert!((150..250).contains(&between(10, 21)), "{}", between(10, 21));
    assert_eq!(completions(&first), completions(&second));
}

#[test]
fn command_changes_the_future_and_not_the_past() {
    let schedule = r#"{"at":0,"do":"traffic","rate":20}
                      {"at":9,"do":"stop"}"#;
    let killed = format!("{schedule}\n{}", r#"{"at":5,"do":"kill","node":"n1"}"#);
    let [baseline, after_kill] = [run(schedule), run(&killed)].map(|run| completions(&run));
    let common_prefix = baseline
        .iter()
        .zip(&after_kill)
        .take_while(|(a, b)| a == b)
        .count();
    assert!(
        common_prefix > 80,
        "only {common_prefix} operations are the same"
    );
    assert!(common_prefix < baseline.len(), "the kill changed nothing");
}

#[test]
fn request_with_its_own_msg_id_is_an_operation() {
    let run = run(
        r#"{"at":1,"do":"request","node":"n0","body":{"type":"broadcast","message":7,"msg_id":9}}"#,
    );
    assert_eq!(completions(&run), ["1s broadcast 7"]);
}

#[test]
fn final_polls_read_the_keys_of_manual_sends() {
    let sends = ["k1", "007", ""].map(|key| {
        let body = json!({ "type": "send", "key": key, "msg": 123 });
        json!({ "at": 1, "do": "request", "node": "n0", "body": body }).to_string()
    });
    let schedule = Schedule::parse(&sends.join("\n"), &["n0".to_owned()]).unwrap();
    let run = Simulation::new(3)
        .nodes(1, |cx: &Context| kafka::Strategy::Leader.node(cx))
        .commands(schedule)
        .run(Load::of(workload::Kafka).rate(50.0).time_limit(secs(3)));
    run.assert_valid();
    let mut polls = run.history().clients().filter(|op| op.f == "poll");
    assert!(polls.any(|poll| poll.value.to_string().contains("\"k1\" [[0 123]]")));
}
