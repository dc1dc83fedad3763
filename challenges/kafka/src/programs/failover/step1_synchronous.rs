//! Step 1: synchronous replication. The first node is the *leader* of all keys, and appends every
//! change to one *journal*. The *followers* fetch its entries, and a client gets its reply once all
//! of them have the entry.
//!
//! **Wrong** if the leader restarts. Also, no send succeeds while any node is down.

use std::collections::BTreeMap;

use glomers::prelude::*;
use glomers::sync::{Notify, oneshot};

/// How often an idle leader answers its followers. A longer pause would make their polls staler.
const HEARTBEAT: Duration = Duration::from_millis(100);

/// How long a follower waits for a batch. It must exceed a heartbeat plus a round trip.
const FETCH_TIMEOUT: Duration = Duration::from_millis(500);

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
    Append { entry: Entry },
    Fetch(Fetch),
}

#[derive(Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Reply {
    SendOk { offset: Offset },
    PollOk { msgs: Messages },
    CommitOffsetsOk,
    ListCommittedOffsetsOk { offsets: Offsets },
    FetchOk(Batch),
}

/// A change that a client has requested.
#[derive(Clone, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Entry {
    Send { key: Key, msg: Value },
    CommitOffsets { offsets: Offsets },
}

/// A follower's request for more entries, which also acknowledges the first `length` entries.
#[derive(Serialize, Deserialize)]
pub struct Fetch {
    follower: Member,
    length: usize,
}

/// The entries that a follower lacks.
#[derive(Serialize, Deserialize)]
pub struct Batch {
    entries: Vec<Entry>,
    high_water_mark: usize,
}

/// The owner of a journal.
#[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
struct Member {
    node: String,
}

pub struct MyNode {
    replica: RefCell<Replica>,
    /// Wakes the fetches that the leader is holding.
    batch_due: Notify,
}

impl Node for MyNode {
    type Request = Request;
    type Reply = Reply;

    async fn handle(&self, request: Request, cx: &Context) -> Result<Reply> {
        match request {
            Request::Send { key, msg } => {
                refuse_huge_numbers(&msg)?;
                self.submit(Entry::Send { key, msg }, cx).await
            }
            Request::Poll { offsets } => Ok(Reply::PollOk {
                msgs: self.replica.borrow().logs.poll(offsets),
            }),
            Request::CommitOffsets { offsets } => {
                // After a definite error, Maelstrom's client skips the messages that it just polled.
                self.submit(Entry::CommitOffsets { offsets }, cx)
                    .await
                    .map_err(|error| Error::new(ErrorCode::Timeout, error.text))
            }
            Request::ListCommittedOffsets { keys } => Ok(Reply::ListCommittedOffsetsOk {
                offsets: self.replica.borrow().logs.list_committed(keys),
            }),
            Request::Append { entry } => {
                cx.refuse_clients()?;
                self.append(entry).await
            }
            Request::Fetch(fetch) => {
                cx.refuse_clients()?;
                self.serve_fetch(fetch).await.map(Reply::FetchOk)
            }
        }
    }

    async fn background(&self, cx: &Context) {
        cx.wait_for_cluster().await;
        loop {
            if self.replica.borrow().is_leader() {
                self.lead(cx).await;
            } else {
                self.follow(cx).await;
            }
        }
    }
}

impl MyNode {
    pub fn new(cx: &Context) -> MyNode {
        MyNode {
            replica: RefCell::new(Replica::new(cx)),
            batch_due: Notify::new(),
        }
    }

    /// Returns the name of the leader's node.
    fn leader(&self, cx: &Context) -> String {
        cx.nodes()[0].to_string()
    }

    /// Hands an entry to the leader, and returns the reply for the client.
    async fn submit(&self, entry: Entry, cx: &Context) -> Result<Reply> {
        let leader = self.leader(cx);
        if leader == cx.id() {
            return self.append(entry).await;
        }
        // After a timeout, the leader may have the entry, so a retry could append it twice.
        cx.call(&leader, &Request::Append { entry }).await
    }

    /// On the leader, appends an entry and waits until it is committed.
    async fn append(&self, entry: Entry) -> Result<Reply> {
        let reply = self.replica.borrow_mut().append(entry)?;
        self.batch_due.notify_waiters();
        reply
            .await
            .map_err(|_| Error::crash("the entry may or may not be committed"))
    }

    /// On the leader, answers a fetch. If there is nothing new, waits for an entry or a heartbeat.
    async fn serve_fetch(&self, fetch: Fetch) -> Result<Batch> {
        let batch = self.replica.borrow().batch_for(&fetch)?;
        self.replica.borrow_mut().acknowledge(&fetch);
        if batch.entries.is_empty() {
            self.batch_due.notified().await;
            return self.replica.borrow().batch_for(&fetch);
        }
        Ok(batch)
    }

    /// Leads for one heartbeat.
    async fn lead(&self, cx: &Context) {
        self.batch_due.notify_waiters();
        cx.sleep(HEARTBEAT).await;
    }

    /// Fetches one batch, and pauses if that fails.
    async fn follow(&self, cx: &Context) {
        if self.fetch(cx).await.is_err() {
            cx.sleep(HEARTBEAT).await;
        }
    }

    /// Asks the leader for the entries that this node lacks, and stores them.
    async fn fetch(&self, cx: &Context) -> Result<()> {
        let leader = self.leader(cx);
        let request = Request::Fetch(self.replica.borrow().next_fetch());
        let batch = cx.call_within(FETCH_TIMEOUT, &leader, &request).await?;
        self.replica.borrow_mut().store(batch);
        Ok(())
    }
}

/// A node's state. Its methods never wait, so each of them is atomic.
#[derive(Default)]
struct Replica {
    me: Member,
    is_first_node: bool,
    journal: Vec<Entry>,
    /// The number of entries that this node knows to be committed.
    high_water_mark: usize,
    logs: Logs,
    /// On the leader, the number of entries that each follower has acknowledged.
    progress: BTreeMap<Member, usize>,
    /// On the leader, the request that waits for each position of the journal.
    waiting: BTreeMap<usize, oneshot::Sender<Reply>>,
}

impl Replica {
    fn new(cx: &Context) -> Replica {
        let member = |node: &str| Member { node: node.into() };
        Replica {
            me: member(cx.id()),
            is_first_node: cx.id() == &*cx.nodes()[0],
            progress: cx.peers().iter().map(|peer| (member(peer), 0)).collect(),
            ..Replica::default()
        }
    }

    fn is_leader(&self) -> bool {
        self.is_first_node
    }

    /// On the leader, appends an entry. The returned channel gets the reply once it is committed.
    fn append(&mut self, entry: Entry) -> Result<oneshot::Receiver<Reply>> {
        if !self.is_leader() {
            return Err(Error::temporarily_unavailable("only the leader appends"));
        }
        let (sender, receiver) = oneshot::channel();
        self.waiting.insert(self.journal.len(), sender);
        self.journal.push(entry);
        self.raise_high_water_mark(); // A cluster of one has no follower to wait for.
        Ok(receiver)
    }

    /// On the leader, returns the entries that a follower lacks.
    fn batch_for(&self, fetch: &Fetch) -> Result<Batch> {
        if !self.is_leader() {
            return Err(Error::temporarily_unavailable("not the leader"));
        }
        let Some(entries) = self.journal.get(fetch.length..) else {
            return Err(Error::crash("the follower is ahead of the leader"));
        };
        Ok(Batch {
            entries: entries.to_vec(),
            high_water_mark: self.high_water_mark,
        })
    }

    /// On the leader, notes how many entries a follower has.
    fn acknowledge(&mut self, fetch: &Fetch) {
        self.progress.insert(fetch.follower.clone(), fetch.length);
        self.raise_high_water_mark();
    }

    /// On the leader, commits the entries that all followers have.
    fn raise_high_water_mark(&mut self) {
        let shortest = self.progress.values().copied().min();
        self.commit_up_to(shortest.unwrap_or(self.journal.len()));
    }

    /// Applies the newly committed entries, and answers the requests that wait for them.
    fn commit_up_to(&mut self, length: usize) {
        for position in self.high_water_mark..length {
            let reply = self.logs.apply(self.journal[position].clone());
            if let Some(request) = self.waiting.remove(&position) {
                let _ = request.send(reply);
            }
            self.high_water_mark += 1;
        }
    }

    fn next_fetch(&self) -> Fetch {
        Fetch {
            follower: self.me.clone(),
            length: self.journal.len(),
        }
    }

    /// On a follower, stores the reply to its fetch.
    fn store(&mut self, batch: Batch) {
        self.journal.extend(batch.entries);
        self.commit_up_to(batch.high_water_mark);
    }
}

/// What clients can read, which is the result of applying the committed entries in order.
#[derive(Default)]
struct Logs {
    messages: BTreeMap<Key, Vec<Value>>,
    /// How far consumers have processed each log.
    committed: Offsets,
}

impl Logs {
    /// Makes a change, and returns the reply for the client that requested it.
    fn apply(&mut self, entry: Entry) -> Reply {
        match entry {
            Entry::Send { key, msg } => {
                let log = self.messages.entry(key).or_default();
                let offset = log.len() as Offset;
                log.push(msg);
                Reply::SendOk { offset }
            }
            Entry::CommitOffsets { offsets } => {
                for (key, offset) in offsets {
                    let greatest = self.committed.entry(key).or_default();
                    *greatest = offset.max(*greatest);
                }
                Reply::CommitOffsetsOk
            }
        }
    }

    /// Returns the messages of each log from the given offset on, omitting logs that have none.
    fn poll(&self, offsets: Offsets) -> Messages {
        let mut found = Messages::new();
        for (key, from) in offsets {
            if let Some(log) = self.messages.get(&key)
                && from < log.len() as Offset
            {
                let messages = log[from as usize..].iter().cloned();
                found.insert(key, (from..).zip(messages).collect());
            }
        }
        found
    }

    /// Returns the committed offset of each key, omitting keys that have none.
    fn list_committed(&self, keys: Vec<Key>) -> Offsets {
        keys.into_iter()
            .filter_map(|key| self.committed.get(&key).map(|&offset| (key, offset)))
            .collect()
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
