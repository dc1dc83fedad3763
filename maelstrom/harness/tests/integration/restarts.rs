//! Tests what a restarted node receives, and how a failed restart is reported.

use std::time::Duration;

use anyhow::Result;
use eddy_harness::cluster::host::{Event, Host};
use eddy_harness::simulation::{Load, Run, Simulation, secs};
use eddy_harness::steering::Schedule;
use eddy_harness::workload::Echo;
use serde_json::{Value, json};

/// A host with one node, which answers every request and records the types that each of its processes receives.
#[derive(Default)]
struct RecordingHost {
    now: Duration,
    received: Vec<Vec<String>>,
    replies: Vec<Value>,
    /// The process, counted from 1, that answers with an error.
    refusing_process: Option<usize>,
}

impl Host for RecordingHost {
    fn now(&self) -> Duration {
        self.now
    }

    fn start(&mut self, _: usize) -> Result<()> {
        self.received.push(Vec::new());
        Ok(())
    }

    fn deliver(&mut self, _: usize, line: Vec<u8>) {
        let request: Value = serde_json::from_slice(&line).unwrap();
        let kind = request["body"]["type"].as_str().unwrap();
        self.received.last_mut().unwrap().push(kind.to_owned());
        let mut body = if self.refusing_process == Some(self.received.len()) {
            json!({ "type": "error", "code": 22, "text": "the key exists" })
        } else {
            json!({ "type": format!("{kind}_ok") })
        };
        body["in_reply_to"] = request["body"]["msg_id"].clone();
        self.replies
            .push(json!({ "src": "n0", "dest": request["src"], "body": body }));
    }

    fn wait(&mut self, until: Option<Duration>) -> Result<Event> {
        if let Some(reply) = self.replies.pop() {
            let line = reply.to_string();
            return Ok(Event::Line { node: 0, line });
        }
        self.now = self.now.max(until.unwrap());
        Ok(Event::TimeReached)
    }

    fn kill(&mut self, _: usize) -> Result<()> {
        Ok(())
    }

    fn pause(&mut self, _: usize) -> Result<()> {
        Ok(())
    }

    fn resume(&mut self, _: usize) -> Result<()> {
        Ok(())
    }
}

fn run(schedule: &str, host: &mut RecordingHost) -> Run {
    let run = Simulation::new(1)
        .commands(Schedule::parse(schedule, &["n0".to_owned()]).unwrap())
        .run_on_async_host(1, host, Load::of(Echo).rate(0.0).time_limit(secs(2)));
    let runtime = tokio::runtime::Builder::new_current_thread().build();
    runtime.unwrap().block_on(run)
}

#[test]
fn init_is_the_first_message_and_comes_once() {
    // All commands have the same time, so the request and the first restart's `init` are still on their way.
    let schedule = r#"{"at":1,"do":"request","node":"n0","body":{"type":"echo","echo":"early"}}
                      {"at":1,"do":"kill","node":"n0"}
                      {"at":1,"do":"restart","node":"n0"}
                      {"at":1,"do":"kill","node":"n0"}
                      {"at":1,"do":"restart","node":"n0"}
                      {"at":1,"do":"request","node":"n0","body":{"type":"echo","echo":"late"}}"#;
    let mut host = RecordingHost::default();
    run(schedule, &mut host);
    assert_eq!(host.received, [&["init"][..], &[], &["init", "echo"]]);
}

#[test]
fn refused_init_says_whether_it_followed_a_restart() {
    let schedule = r#"{"at":1,"do":"kill","node":"n0"}
                      {"at":1,"do":"restart","node":"n0"}"#;
    for (process, expected) in [
        (1, "Node n0 refused init with error 22"),
        (2, "Node n0 refused init after a restart with error 22"),
    ] {
        let mut host = RecordingHost {
            refusing_process: Some(process),
            ..RecordingHost::default()
        };
        let failure = format!("{:#}", run(schedule, &mut host).failure().unwrap());
        assert!(failure.contains(expected), "{failure}");
    }
}
