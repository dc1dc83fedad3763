//! Checks over a run's record that Eddy kept the contract of Maelstrom's clients, in every phase.
//!
//! The rules are those of "What a node may rely on" in `maelstrom/docs/your-own-node.md`.

use std::collections::{BTreeMap, BTreeSet};

use eddy_harness::cluster::trace::{EndpointRole, MessageEvent, role};
use eddy_harness::net::Fate;
use eddy_harness::simulation::Run;
use eddy_harness::workload::{RequestSpec, Source, built_in};
use serde_json::{Value, json};

/// A broken rule.
type Violation = &'static str;

/// A node that takes this long for a step of its setup may be waiting for its peers, whose messages then arrive.
const SLOW_SETUP_US: i64 = 2_500_000;

/// Asserts that a run of a built-in workload kept the contract.
///
/// # Panics
///
/// Panics if it did not, or if the run has not recorded its messages.
#[track_caller]
pub fn assert_kept(run: &Run) {
    let mut log = run
        .message_log()
        .expect("the run records its messages")
        .clone();
    log.extend(&run.clone().load_trace().recovery.messages);
    if let Err(violation) = check(run.workload(), &String::from_utf8_lossy(&log)) {
        panic!("{}: {violation}", run.description());
    }
}

/// Checks a log in the format of `messages.jsonl`, whose nodes relay no request under a client's name.
///
/// # Errors
///
/// Returns the first broken rule, with its message.
pub fn check(workload: &str, log: &str) -> Result<(), String> {
    let mut contract = Contract {
        requests: built_in()
            .iter()
            .find(|candidate| candidate.name() == workload)
            .ok_or("the workload is not built in")?
            .requests(),
        is_grow_only: workload == "g-counter",
        ..Contract::default()
    };
    let mut messages = BTreeMap::new();
    for line in log.lines() {
        let (id, result) = match MessageEvent::parse(line).map_err(|error| error.to_string())? {
            Some(MessageEvent::Sent {
                at,
                id,
                src,
                dest,
                body,
                ..
            }) => {
                let message = messages.entry(id).or_insert(Message {
                    id,
                    src: src.into(),
                    dest: dest.into(),
                    body: serde_json::from_str(body).unwrap_or_default(),
                });
                (id, contract.on_send(at, message))
            }
            Some(MessageEvent::Ended {
                at,
                id,
                fate: Fate::Received,
            }) => (id, contract.on_arrival(at, &messages[&id])),
            _ => continue,
        };
        if let Err(violation) = result {
            let Message {
                src, dest, body, ..
            } = &messages[&id];
            return Err(format!(
                "{violation}: message {id} from {src} to {dest}, {body}"
            ));
        }
    }
    Ok(())
}

struct Message {
    id: u64,
    src: String,
    dest: String,
    body: Value,
}

/// The current process of a node.
struct Process {
    /// The ID of its `init`.
    init_id: u64,
    started_at: i64,
    is_restart: bool,
    /// The types of the setup requests that it has yet to answer, in order.
    setup: Vec<Value>,
    has_written_to_peer: bool,
}

struct Client {
    node: String,
    last_msg_id: u64,
    /// The highest offset of each key in the reply to its last request, if that was a poll.
    polled_offsets: BTreeMap<String, i64>,
}

#[derive(Default)]
struct Contract {
    requests: Vec<RequestSpec>,
    is_grow_only: bool,
    processes: BTreeMap<String, Process>,
    clients: BTreeMap<String, Client>,
    /// Each written pair of a key and a value, as JSON.
    writes: BTreeSet<String>,
    /// For each node and key, the offsets that a poll has returned.
    returned_offsets: BTreeMap<(String, String), BTreeSet<i64>>,
}

fn require(condition: bool, violation: Violation) -> Result<(), Violation> {
    if condition { Ok(()) } else { Err(violation) }
}

impl Contract {
    fn on_send(&mut self, at: i64, message: &Message) -> Result<(), Violation> {
        if let Some(process) = self.processes.get_mut(&message.src) {
            process.has_written_to_peer |= role(&message.dest) == EndpointRole::Node;
            let answered_type = message.body["type"]
                .as_str()
                .and_then(|kind| kind.strip_suffix("_ok"));
            process.setup.retain(|kind| kind.as_str() != answered_type);
        } else if message.body["type"] == "init" {
            self.start_process(at, message);
        } else if role(&message.src) == EndpointRole::Client {
            self.check_fields(&message.body)?;
            self.check_values(&message.body)?;
            self.check_client(message)?;
            self.check_poll(message)?;
        }
        Ok(())
    }

    fn start_process(&mut self, at: i64, init: &Message) {
        let setup_requests = self
            .requests
            .iter()
            .filter(|spec| spec.from == Source::Bench)
            .map(|spec| spec.request["type"].clone());
        let process = Process {
            init_id: init.id,
            started_at: at,
            is_restart: self.processes.contains_key(&init.dest),
            setup: [json!("init")].into_iter().chain(setup_requests).collect(),
            has_written_to_peer: false,
        };
        self.processes.insert(init.dest.clone(), process);
    }

    fn on_arrival(&mut self, at: i64, message: &Message) -> Result<(), Violation> {
        let Some(process) = self.processes.get(&message.dest) else {
            self.record_polled_offsets(message);
            return Ok(());
        };
        match (role(&message.src), process.setup.first()) {
            (EndpointRole::Client, Some(awaited_type)) => require(
                message.body["type"] == *awaited_type,
                "a request overtook the setup",
            ),
            (EndpointRole::Node, Some(_)) if process.is_restart => require(
                process.has_written_to_peer || at >= process.started_at + SLOW_SETUP_US,
                "a peer overtook the setup",
            ),
            (EndpointRole::Service, _) => require(
                message.id > process.init_id,
                "a service answered an earlier process",
            ),
            _ => Ok(()),
        }
    }

    fn record_polled_offsets(&mut self, reply: &Message) {
        let Some(client) = self.clients.get_mut(&reply.dest) else {
            return;
        };
        for (key, log) in reply.body["msgs"].as_object().into_iter().flatten() {
            let offsets = log
                .as_array()
                .into_iter()
                .flatten()
                .filter_map(|entry| entry[0].as_i64());
            if let Some(highest) = offsets.clone().max() {
                client.polled_offsets.insert(key.clone(), highest);
            }
            let node_and_key = (client.node.clone(), key.clone());
            self.returned_offsets
                .entry(node_and_key)
                .or_default()
                .extend(offsets);
        }
    }

    fn check_fields(&self, body: &Value) -> Result<(), Violation> {
        let shape = |body: &Value| -> BTreeMap<String, _> {
            body.as_object()
                .into_iter()
                .flatten()
                .filter(|(name, _)| *name != "msg_id")
                .map(|(name, value)| (name.clone(), std::mem::discriminant(value)))
                .collect()
        };
        let is_documented = self.requests.iter().any(|spec| {
            spec.request["type"] == body["type"] && shape(&spec.request) == shape(body)
        });
        require(is_documented, "the protocol has no such request")
    }

    fn check_values(&mut self, body: &Value) -> Result<(), Violation> {
        let elements = ["message", "element", "msg"]
            .into_iter()
            .filter_map(|field| Some((&body["key"], body.get(field)?)));
        let steps = body["txn"]
            .as_array()
            .into_iter()
            .flatten()
            .filter(|step| step[0] != "r")
            .map(|step| (&step[1], &step[2]));
        for (key, value) in elements.chain(steps) {
            require(value.is_u64(), "a value is not a non-negative integer")?;
            let is_new = self.writes.insert(json!([key, value]).to_string());
            require(is_new, "a value was written twice")?;
        }
        require(
            !self.is_grow_only || body.get("delta").is_none_or(Value::is_u64),
            "a grow-only counter got a negative delta",
        )
    }

    fn check_client(&mut self, request: &Message) -> Result<(), Violation> {
        let client = self.clients.entry(request.src.clone()).or_insert(Client {
            node: request.dest.clone(),
            last_msg_id: 0,
            polled_offsets: BTreeMap::new(),
        });
        require(client.node == request.dest, "a client changed its node")?;
        client.last_msg_id += 1;
        require(
            request.body["msg_id"] == client.last_msg_id,
            "a client did not count its requests",
        )?;
        let polled_offsets = std::mem::take(&mut client.polled_offsets);
        require(
            request.body["type"] != "commit_offsets"
                || request.body["offsets"] == json!(polled_offsets),
            "a client committed what it had not just polled",
        )
    }

    fn check_poll(&self, request: &Message) -> Result<(), Violation> {
        if request.body["type"] != "poll" {
            return Ok(());
        }
        for (key, offset) in request.body["offsets"].as_object().into_iter().flatten() {
            let follows_returned_offset = self
                .returned_offsets
                .get(&(request.dest.clone(), key.clone()))
                .zip(offset.as_i64())
                .is_some_and(|(returned, offset)| returned.contains(&(offset - 1)));
            require(
                *offset == 0 || follows_returned_offset,
                "a poll skipped ahead",
            )?;
        }
        Ok(())
    }
}
