//! Step 4 with synchronous replication. Unlike the steps of `FAILOVER.md`, it keeps one leader per key, and that leader
//! pushes each message to all nodes before acknowledging the send.
//!
//! A restarted leader recovers its logs from the replicas, but no send succeeds while any node is down.
//!
//! This step is safe under two conditions. First, at most one node crashes at a time. Second, if a node crashes, none
//! of its earlier messages arrives after its restart. The hardened solution counts each node's restarts, so it can
//! detect such late messages.

use std::collections::BTreeMap;

use glomers::prelude::*;
use glomers::sync::{Mutex, OnceCell};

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
    Copy(Entries),
    Logs,
}

#[derive(Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Reply {
    SendOk { offset: Offset },
    PollOk { msgs: Messages },
    CommitOffsetsOk,
    ListCommittedOffsetsOk { offsets: Offsets },
    CopyOk { length: usize },
    LogsOk { logs: BTreeMap<Key, Vec<Value>> },
}

/// Consecutive messages of a log. The first one has the offset `from`.
#[derive(Serialize, Deserialize)]
pub struct Entries {
    key: Key,
    from: usize,
    msgs: Vec<Value>,
}

/// The leader's reply to a forwarded send.
#[derive(Deserialize)]
struct SendOk {
    offset: Offset,
}

/// The leader's reply to a forwarded poll.
#[derive(Deserialize)]
struct PollOk {
    msgs: Messages,
}

/// A replica's reply to `Request::Copy`, with the length of its log.
#[derive(Deserialize)]
struct CopyOk {
    length: usize,
}

/// A replica's reply to `Request::Logs`.
#[derive(Deserialize)]
struct LogsOk {
    logs: BTreeMap<Key, Vec<Value>>,
}

#[derive(Default)]
pub struct MyNode {
    /// A replica of every log.
    pub logs: RefCell<BTreeMap<Key, Vec<Value>>>,
    /// Held while a message is replicated, so that all replicas store messages in the same order.
    append_lock: Mutex<()>,
    /// Set once this node has recovered its logs from the other replicas.
    recovered: OnceCell<()>,
}

impl Node for MyNode {
    type Request = Request;
    type Reply = Reply;

    async fn handle(&self, request: Request, cx: &Context) -> Result<Reply> {
        Ok(match request {
            Request::Send { key, msg } => Reply::SendOk {
                offset: self.produce(key, msg, cx).await?,
            },
            Request::Poll { offsets } => {
                let mut msgs = self.poll(offsets, cx).await?;
                // Maelstrom's checker crashes if every poll of some key returns an empty list.
                msgs.retain(|_, messages| !messages.is_empty());
                Reply::PollOk { msgs }
            }
            Request::CommitOffsets { offsets } => {
                self.commit(offsets, cx).await?;
                Reply::CommitOffsetsOk
            }
            Request::ListCommittedOffsets { keys } => Reply::ListCommittedOffsetsOk {
                offsets: self.list_committed(keys, cx).await?,
            },
            Request::Copy(entries) => {
                cx.refuse_clients()?;
                Reply::CopyOk {
                    length: self.store(entries),
                }
            }
            Request::Logs => {
                cx.refuse_clients()?;
                Reply::LogsOk {
                    logs: self.logs.borrow().clone(),
                }
            }
        })
    }
}

impl MyNode {
    pub fn new(_cx: &Context) -> MyNode {
        MyNode::default()
    }

    /// Appends a message at the leader of its key, which first replicates it to all other nodes.
    async fn produce(&self, key: Key, msg: Value, cx: &Context) -> Result<Offset> {
        self.recover(cx).await;
        let leader = leader_of(&key, cx);
        if leader != cx.id() {
            let reply: SendOk = cx.call(leader, &Request::Send { key, msg }).await?;
            return Ok(reply.offset);
        }
        let _guard = self.append_lock.lock().await;
        for node in cx.peers() {
            self.replicate(node, &key, &msg, cx).await?;
        }
        Ok(self.append(key, msg))
    }

    /// Appends a message to a log that this node leads.
    fn append(&self, key: Key, msg: Value) -> Offset {
        let mut logs = self.logs.borrow_mut();
        let log = logs.entry(key).or_default();
        log.push(msg);
        log.len() as Offset - 1
    }

    /// Sends a node the next message of a log, with any earlier ones that the node is missing.
    async fn replicate(&self, node: &str, key: &Key, msg: &Value, cx: &Context) -> Result<()> {
        let mut log = self.logs.borrow().get(key).cloned().unwrap_or_default();
        let mut from = log.len();
        log.push(msg.clone());
        while from < log.len() {
            let key = key.clone();
            let msgs = log[from..].to_vec();
            let request = Request::Copy(Entries { key, from, msgs });
            let attempt = async || cx.call::<CopyOk>(node, &request).await;
            from = cx.retry(Backoff::default(), attempt).await?.length;
        }
        Ok(())
    }

    /// Stores another node's messages, unless they would leave a gap. Returns the log's length.
    fn store(&self, Entries { key, from, msgs }: Entries) -> usize {
        let mut logs = self.logs.borrow_mut();
        let log = logs.entry(key).or_default();
        if let Some(duplicate_count) = log.len().checked_sub(from) {
            log.extend(msgs.into_iter().skip(duplicate_count));
        }
        log.len()
    }

    /// Fetches the logs from all other nodes. Only the first call after startup does any work.
    async fn recover(&self, cx: &Context) {
        let recover = async || {
            for node in cx.peers() {
                let fetch_logs = async || cx.call::<LogsOk>(node, &Request::Logs).await;
                if let Ok(reply) = cx.retry(Backoff::default(), fetch_logs).await {
                    for (key, msgs) in reply.logs {
                        self.store(Entries { key, from: 0, msgs });
                    }
                }
            }
        };
        self.recovered.get_or_init(recover).await;
    }

    /// Returns the messages of each log, from the given offset on. Asks each leader once.
    async fn poll(&self, offsets: Offsets, cx: &Context) -> Result<Messages> {
        self.recover(cx).await;
        let mut by_leader: BTreeMap<&str, Offsets> = BTreeMap::new();
        for (key, from) in offsets {
            let leader = leader_of(&key, cx);
            by_leader.entry(leader).or_default().insert(key, from);
        }
        let mut found = Messages::new();
        for (leader, offsets) in by_leader {
            if leader == cx.id() {
                found.extend(self.read(offsets));
            } else {
                let reply: PollOk = cx.call(leader, &Request::Poll { offsets }).await?;
                found.extend(reply.msgs);
            }
        }
        Ok(found)
    }

    /// Returns the messages of logs that this node leads.
    fn read(&self, offsets: Offsets) -> Messages {
        let logs = self.logs.borrow();
        let mut found = Messages::new();
        for (key, from) in offsets {
            if let Some(log) = logs.get(&key) {
                found.insert(key, messages_from(log, from));
            }
        }
        found
    }

    /// Records a consumer's progress in lin-kv. The greater offset wins.
    async fn commit(&self, offsets: Offsets, cx: &Context) -> Result<()> {
        for (key, offset) in offsets {
            let greatest = |stored: Option<Offset>| offset.max(stored.unwrap_or(0));
            cx.lin_kv().update(("committed", &key), greatest).await?;
        }
        Ok(())
    }

    /// Returns the committed offset of each key that has one.
    async fn list_committed(&self, keys: Vec<Key>, cx: &Context) -> Result<Offsets> {
        let mut offsets = Offsets::new();
        for key in keys {
            if let Some(offset) = cx.lin_kv().read(("committed", &key)).await? {
                offsets.insert(key, offset);
            }
        }
        Ok(offsets)
    }
}

/// Returns the leader of a key. All nodes have the same list of nodes and the same hash function,
/// so they agree on the leader without communicating.
fn leader_of<'a>(key: &str, cx: &'a Context) -> &'a str {
    let nodes = cx.nodes();
    let index = glomers::stable_hash(key.as_bytes()) % nodes.len() as u64;
    &nodes[index as usize]
}

/// Returns the `(offset, message)` pairs of a log, from an offset on.
fn messages_from(log: &[Value], from: Offset) -> Vec<(Offset, Value)> {
    (0..).zip(log.iter().cloned()).skip(from as usize).collect()
}
