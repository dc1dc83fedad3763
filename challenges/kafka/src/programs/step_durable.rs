//! The simple solution with a journal. A node stores each change of its replica, so all nodes may crash at once.
//!
//! A restarted node cannot know what its peers have, so it sends them again all that it leads, and all committed offsets.
//! A key accepts no sends while its leader is down, and a leader that loses its disk assigns the same offsets again.

use std::collections::BTreeMap;

use glomers::prelude::*;

/// The pause between rounds. A longer pause would make polls staler and save little traffic: in the
/// official test (challenge 5c), forwarded `send` requests already far outnumber the batches.
const ROUND: Duration = Duration::from_millis(50);

type Key = String;
type Offset = u64;
type Offsets = BTreeMap<Key, Offset>;
type Messages = BTreeMap<Key, Vec<(Offset, Value)>>;

#[derive(Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Request {
    Send { key: Key, msg: Value },
    Poll { offsets: Offsets },
    CommitOffsets { offsets: Offsets },
    ListCommittedOffsets { keys: Vec<Key> },
    Replicate(Batch),
}

#[derive(Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Reply {
    SendOk { offset: Offset },
    PollOk { msgs: Messages },
    CommitOffsetsOk,
    ListCommittedOffsetsOk { offsets: Offsets },
    ReplicateOk,
}

/// The leader's reply to a forwarded send.
#[derive(Deserialize)]
struct SendOk {
    offset: Offset,
}

/// Changes that one node has made.
#[derive(Clone, Default, Serialize, Deserialize)]
pub struct Batch {
    /// The messages that the node appended as a leader.
    records: Vec<Record>,
    /// The offsets that the node's clients committed.
    committed: Offsets,
}

/// A message, with its key and the offset that the leader assigned to it.
#[derive(Clone, Serialize, Deserialize)]
struct Record {
    key: Key,
    offset: Offset,
    msg: Value,
}

/// A record in the journal. An append needs no offset, because the journal keeps the order.
#[derive(Serialize, Deserialize)]
enum Change {
    Append(Key, Value),
    Commit(Offsets),
}

#[derive(Default)]
pub struct MyNode {
    /// All logs. A log that another node leads can lack its latest messages.
    logs: RefCell<BTreeMap<Key, Vec<Value>>>,
    /// How far consumers have processed each log.
    committed: RefCell<Offsets>,
    /// This node's changes since the last round.
    unsent: RefCell<Batch>,
}

impl Node for MyNode {
    type Request = Request;
    type Reply = Reply;

    async fn handle(&self, request: Request, cx: &Context) -> Result<Reply> {
        Ok(match request {
            Request::Send { key, msg } => Reply::SendOk {
                offset: self.produce(key, msg, cx).await?,
            },
            Request::Poll { offsets } => Reply::PollOk {
                msgs: self.poll(offsets),
            },
            Request::CommitOffsets { offsets } => {
                self.commit(&offsets);
                cx.store(&Change::Commit(offsets));
                Reply::CommitOffsetsOk
            }
            Request::ListCommittedOffsets { keys } => Reply::ListCommittedOffsetsOk {
                offsets: self.list_committed(keys),
            },
            Request::Replicate(batch) => {
                cx.refuse_clients()?; // Fails unless the sender is a node.
                self.apply(batch, cx);
                Reply::ReplicateOk
            }
        })
    }

    async fn background(&self, cx: &Context) {
        cx.wait_for_cluster().await;
        let mut backlogs = vec![Batch::default(); cx.peers().len()];
        loop {
            cx.sleep(ROUND).await;
            self.replicate(&mut backlogs, cx).await;
        }
    }
}

impl MyNode {
    /// Replays the journal. `append` and `commit` also refill `unsent`.
    pub fn new(cx: &Context) -> Result<MyNode> {
        let node = MyNode::default();
        for change in cx.recover()? {
            match change {
                Change::Append(key, msg) if leader_of(&key, cx) == cx.id() => {
                    node.append(key, msg);
                }
                Change::Append(key, msg) => {
                    node.logs.borrow_mut().entry(key).or_default().push(msg);
                }
                Change::Commit(offsets) => node.commit(&offsets),
            }
        }
        Ok(node)
    }

    /// Appends a message at the leader of its key, and returns its offset.
    async fn produce(&self, key: Key, msg: Value, cx: &Context) -> Result<Offset> {
        refuse_huge_numbers(&msg)?;
        let leader = leader_of(&key, cx);
        if leader == cx.id() {
            cx.store(&Change::Append(key.clone(), msg.clone()));
            return Ok(self.append(key, msg));
        }
        let reply: SendOk = cx.call(leader, &Request::Send { key, msg }).await?;
        Ok(reply.offset)
    }

    /// Appends a message to a log that this node leads.
    fn append(&self, key: Key, msg: Value) -> Offset {
        let mut logs = self.logs.borrow_mut();
        let log = logs.entry(key.clone()).or_default();
        let offset = log.len() as Offset;
        log.push(msg.clone());

        let record = Record { key, offset, msg };
        self.unsent.borrow_mut().records.push(record);
        offset
    }

    /// Returns the messages of each log from the given offset on, omitting logs that have none.
    fn poll(&self, offsets: Offsets) -> Messages {
        let logs = self.logs.borrow();
        let mut found = Messages::new();
        for (key, from) in offsets {
            let Some(log) = logs.get(&key) else { continue };
            if from < log.len() as Offset {
                let messages = log[from as usize..].iter().cloned();
                found.insert(key, (from..).zip(messages).collect());
            }
        }
        found
    }

    /// Records a consumer's progress. This needs no leader, because the greater offset always wins.
    fn commit(&self, offsets: &Offsets) {
        merge(&mut self.committed.borrow_mut(), offsets);
        merge(&mut self.unsent.borrow_mut().committed, offsets);
    }

    /// Returns the committed offset of each key, omitting keys that have none.
    fn list_committed(&self, keys: Vec<Key>) -> Offsets {
        let committed = self.committed.borrow();
        keys.into_iter()
            .filter_map(|key| committed.get(&key).map(|&offset| (key, offset)))
            .collect()
    }

    /// Runs one round. `backlogs` holds, for each peer, the changes that it has not acknowledged.
    async fn replicate(&self, backlogs: &mut [Batch], cx: &Context) {
        let changes = self.unsent.take();
        let mut calls = Vec::new();
        for (peer, backlog) in cx.peers().iter().zip(backlogs) {
            backlog.records.extend_from_slice(&changes.records);
            merge(&mut backlog.committed, &changes.committed);
            if !backlog.records.is_empty() || !backlog.committed.is_empty() {
                let call = cx.call::<Value>(peer, &Request::Replicate(backlog.clone()));
                calls.push((call, backlog));
            }
        }
        // All batches are already on their way, so their timeouts overlap.
        for (call, backlog) in calls {
            if call.await.is_ok() {
                *backlog = Batch::default();
            }
        }
    }

    /// Applies another node's changes. Applying a batch a second time changes nothing.
    fn apply(&self, batch: Batch, cx: &Context) {
        let mut logs = self.logs.borrow_mut();
        for Record { key, offset, msg } in batch.records {
            let log = logs.entry(key.clone()).or_default();
            if offset == log.len() as Offset {
                cx.store(&Change::Append(key, msg.clone()));
                log.push(msg);
            }
        }
        merge(&mut self.committed.borrow_mut(), &batch.committed);
        cx.store(&Change::Commit(batch.committed));
    }
}

/// Returns the leader of a key. All nodes have the same list of nodes and the same hash function,
/// so they agree on the leader without communicating.
fn leader_of<'a>(key: &str, cx: &'a Context) -> &'a str {
    let nodes = cx.nodes();
    let index = glomers::stable_hash(key.as_bytes()) % nodes.len() as u64;
    &nodes[index as usize]
}

/// Keeps the greater offset for each key, so that a delayed commit cannot move a consumer backward.
fn merge(known: &mut Offsets, offsets: &Offsets) {
    for (key, &offset) in offsets {
        let greatest = known.entry(key.clone()).or_default();
        *greatest = offset.max(*greatest);
    }
}

/// Fails if a message may have lost digits, because an integer beyond 64 bits is parsed as a float.
fn refuse_huge_numbers(msg: &Value) -> Result<()> {
    match msg {
        Value::Array(items) => items.iter().try_for_each(refuse_huge_numbers),
        Value::Object(fields) => fields.values().try_for_each(refuse_huge_numbers),
        _ => match msg.as_f64() {
            Some(float) if msg.is_f64() && float.abs() >= 2_f64.powi(63) => {
                Err(Error::malformed_request("a number is too large to store"))
            }
            _ => Ok(()),
        },
    }
}
