//! Tests the `side-channel` warning, which reports nodes that exchange data outside the network. Nodes that share
//! memory must trigger the warning. Nodes that only send messages must never trigger it, no matter how they encode and
//! route their values.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use eddy_harness::nemesis::{Fault, Partition};
use eddy_harness::seed::Seed;
use eddy_harness::simulation::{Load, Run, Simulation, WarningKind, secs};
use eddy_harness::workload::{self, Workload};
use glomers::prelude::*;

/// A correct database without replication. It handles the requests of all storage workloads.
#[derive(Default)]
struct Database {
    set: Vec<Value>,
    sum: i64,
    values: BTreeMap<String, Value>,
}

impl Database {
    fn execute(&mut self, workload: &str, request: &Value) -> Value {
        let kind = request["type"].as_str().unwrap();
        let key = request["key"].to_string();
        let mut reply = match (workload, kind) {
            ("broadcast", "read") => json!({ "messages": self.set }),
            ("g-set", "read") => json!({ "value": self.set }),
            ("broadcast" | "g-set", "broadcast" | "add") => {
                let value = request.get("message").unwrap_or(&request["element"]);
                self.set.push(value.clone());
                json!({})
            }
            (_, "add") => {
                self.sum += request["delta"].as_i64().unwrap();
                json!({})
            }
            ("lin-kv", "read") => json!({ "value": self.values.get(&key) }),
            (_, "read") => json!({ "value": self.sum }),
            (_, "cas") if self.values.get(&key) != Some(&request["from"]) => {
                return json!({ "type": "error", "code": 22 });
            }
            (_, "write" | "cas") => {
                let value = request.get("value").unwrap_or(&request["to"]);
                self.values.insert(key, value.clone());
                json!({})
            }
            (_, "txn") => {
                let mut txn = request["txn"].clone();
                for micro_op in txn.as_array_mut().unwrap() {
                    let key = micro_op[1].to_string();
                    match micro_op[0].as_str().unwrap() {
                        "r" => micro_op[2] = json!(self.values.get(&key)),
                        "w" => _ = self.values.insert(key, micro_op[2].clone()),
                        _ => self.list_mut(key).push(micro_op[2].clone()),
                    }
                }
                json!({ "txn": txn })
            }
            (_, "send") => {
                let log = self.list_mut(key);
                log.push(json!([log.len(), request["msg"]]));
                json!({ "offset": log.len() - 1 })
            }
            (_, "poll") => {
                let mut msgs = json!({});
                for (key, start_offset) in request["offsets"].as_object().unwrap() {
                    let log = self.list_mut(json!(key).to_string());
                    let records = &log[start_offset.as_u64().unwrap() as usize..];
                    if !records.is_empty() {
                        msgs[key] = json!(records);
                    }
                }
                json!({ "msgs": msgs })
            }
            (_, "list_committed_offsets") => json!({ "offsets": {} }),
            _ => json!({}),
        };
        reply["type"] = json!(format!("{kind}_ok"));
        reply
    }

    fn list_mut(&mut self, key: String) -> &mut Vec<Value> {
        let list = self.values.entry(key).or_insert(json!([]));
        list.as_array_mut().unwrap()
    }
}

/// How a node accesses the database.
#[derive(Clone, Copy, PartialEq)]
enum Access {
    /// Directly, bypassing the network. This is a side channel.
    SharedMemory,
    /// By forwarding each request to the next node in the list of nodes. Only the last node accesses the database.
    Forwarding,
}

/// A node that uses a `Database` to answer requests.
struct Frontend {
    workload: String,
    access: Access,
    database: Rc<RefCell<Database>>,
}

impl Node for Frontend {
    type Request = Value;
    type Reply = Value;

    async fn handle(&self, request: Value, cx: &Context) -> Result<Value> {
        let next_node = cx
            .nodes()
            .iter()
            .skip_while(|node| node.as_ref() != cx.id())
            .nth(1);
        match next_node {
            Some(next_node) if self.access == Access::Forwarding => {
                let reply = cx
                    .call(next_node, &without_field(request, "msg_id"))
                    .await?;
                Ok(without_field(reply, "in_reply_to"))
            }
            _ => Ok(self.database.borrow_mut().execute(&self.workload, &request)),
        }
    }
}

/// Removes a field from a message body before the body is forwarded. The runtime will set a new value for that field.
fn without_field(mut body: Value, field: &str) -> Value {
    body.as_object_mut().unwrap().remove(field);
    body
}

/// Returns the first example in a run's `side-channel` warning, or `None` if the run has no such warning.
fn side_channel_warning(run: &Run) -> Option<String> {
    let warnings = run.warnings();
    let warning = warnings
        .iter()
        .find(|candidate| candidate.kind == WarningKind::SideChannel)?;
    assert!(warning.kind.proves_bug());
    Some(warning.first.clone())
}

/// Runs one cluster with shared memory and one with forwarding. Both return the same values to clients. Asserts that
/// only the shared-memory cluster triggers the warning.
fn assert_only_shared_memory_is_reported(workload: impl Workload + Copy + 'static) {
    let name = workload.name();
    for access in [Access::SharedMemory, Access::Forwarding] {
        let database = Rc::default();
        let owned_name = name.to_owned();
        let run = Simulation::new(Seed(1))
            .nodes(3, move |_: &Context| Frontend {
                workload: owned_name.clone(),
                access,
                database: Rc::clone(&database),
            })
            .run(Load::of(workload).rate(50.0).time_limit(secs(2)));
        run.assert_valid();
        let warning = side_channel_warning(&run);
        assert_eq!(
            warning.is_some(),
            access == Access::SharedMemory,
            "{name}: {warning:?}"
        );
    }
}

#[test]
fn shared_memory_is_reported_in_every_storage_workload() {
    assert_only_shared_memory_is_reported(workload::Broadcast);
    assert_only_shared_memory_is_reported(workload::GSet);
    assert_only_shared_memory_is_reported(workload::GCounter);
    assert_only_shared_memory_is_reported(workload::PnCounter);
    assert_only_shared_memory_is_reported(workload::Kafka);
    assert_only_shared_memory_is_reported(workload::LinKv);
    assert_only_shared_memory_is_reported(workload::TxnRwRegister);
    assert_only_shared_memory_is_reported(workload::TxnListAppend);
}

/// How a node of the g-set workload shares its elements with the other nodes.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Channel {
    /// By gossiping a bitmap, so that no element appears in a message as a number.
    Bitmap,
    /// By storing a bitmap in `lin-kv`.
    Service,
    /// Through shared memory. The nodes also exchange heartbeats, which carry no elements.
    SharedMemory,
}

struct SetNode {
    channel: Channel,
    elements: Rc<RefCell<BTreeSet<usize>>>,
}

impl SetNode {
    fn bitmap(&self) -> String {
        let elements = self.elements.borrow();
        let end = elements.last().map_or(0, |last| last + 1);
        (0..end)
            .map(|n| if elements.contains(&n) { 'x' } else { '.' })
            .collect()
    }

    fn merge(&self, bitmap: &str) {
        let elements = bitmap.match_indices('x').map(|(n, _)| n);
        self.elements.borrow_mut().extend(elements);
    }
}

impl Node for SetNode {
    type Request = Value;
    type Reply = Value;

    async fn handle(&self, request: Value, _: &Context) -> Result<Value> {
        if let Some(element) = request["element"].as_u64() {
            self.elements.borrow_mut().insert(element as usize);
            return Ok(json!({ "type": "add_ok" }));
        }
        self.merge(request["bitmap"].as_str().unwrap_or_default());
        Ok(json!({ "type": "read_ok", "value": *self.elements.borrow() }))
    }

    async fn background(&self, cx: &Context) {
        loop {
            cx.sleep(Duration::from_millis(300)).await;
            for peer in cx.peers() {
                match self.channel {
                    Channel::Bitmap => {
                        cx.send(peer, &json!({ "type": "gossip", "bitmap": self.bitmap() }))
                    }
                    Channel::SharedMemory => cx.send(peer, &json!({ "type": "heartbeat" })),
                    Channel::Service => {
                        let store = cx.lin_kv();
                        store.write(cx.id(), &self.bitmap()).await.unwrap();
                        let bitmap: Option<String> = store.read(peer).await.unwrap();
                        self.merge(&bitmap.unwrap_or_default());
                    }
                }
            }
        }
    }
}

#[test]
fn set_nodes_trigger_the_warning_only_if_they_share_memory() {
    for channel in [Channel::Bitmap, Channel::Service, Channel::SharedMemory] {
        let shared_elements = Rc::default();
        let run = Simulation::new(Seed(1))
            .nodes(3, move |_: &Context| SetNode {
                channel,
                elements: match channel {
                    Channel::SharedMemory => Rc::clone(&shared_elements),
                    _ => Rc::default(),
                },
            })
            .nemesis(Partition::one().between(secs(1), secs(2)))
            .run(Load::of(workload::GSet).rate(50.0).time_limit(secs(3)));
        run.assert_valid();
        let warning = side_channel_warning(&run);
        assert_eq!(
            warning.is_some(),
            channel == Channel::SharedMemory,
            "{channel:?}: {warning:?}"
        );
    }
}
