//! Step 3: a record in lin-kv names the leader and the in-sync replicas, and any in-sync replica
//! can *take over* by compare-and-set.
//!
//! **Wrong** if a node restarts while the record still names it, or if a node has entries that a
//! new leader lacks.

use std::collections::{BTreeMap, BTreeSet};

use glomers::prelude::*;
use glomers::sync::{Notify, oneshot};

/// How often an idle leader answers its followers. A longer pause would make their polls staler.
const HEARTBEAT: Duration = Duration::from_millis(100);

/// How long a follower waits for a batch. It must exceed a heartbeat plus a round trip.
const FETCH_TIMEOUT: Duration = Duration::from_millis(500);

/// How long the leader waits for a silent follower. On a fast network, that allows one retry.
const DROP_AFTER: Duration = Duration::from_millis(750);

/// How long a follower waits for a silent leader. It exceeds `DROP_AFTER`, so that a follower that
/// is cut off is dropped before it can depose a leader that still has a quorum.
const TAKE_OVER_AFTER: Duration = Duration::from_secs(1);

/// The key of the leadership record in lin-kv.
const RECORD_KEY: &str = "leadership";

/// A request that changes nothing. Its small reply proves that messages pass in both directions.
const PROBE: Request = Request::Poll {
    offsets: Offsets::new(),
};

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

/// The leadership record, which is stored in lin-kv.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
struct Leadership {
    /// Incremented on every change, so that a delayed compare-and-set cannot match a later record.
    version: u64,
    /// Is `None` until a node has taken over.
    leader: Option<Member>,
    /// Includes the leader. It is empty only in a new cluster, which has committed nothing.
    in_sync: BTreeSet<Member>,
}

/// What the leader knows about a follower.
struct Progress {
    length: usize,
    heard_at: Instant,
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
        // The first node leads a new cluster. If a record exists, its proposal loses to that one.
        if self.leader(cx) == cx.id() {
            self.take_over(cx).await;
        }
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

    /// Returns the name of the leader's node. Without a record, the best guess is the first node.
    fn leader(&self, cx: &Context) -> String {
        match &self.replica.borrow().record.leader {
            Some(leader) => leader.node.clone(),
            None => cx.nodes()[0].to_string(),
        }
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
        self.review_in_sync(cx).await;
        self.batch_due.notify_waiters();
        cx.sleep(HEARTBEAT).await;
    }

    /// Drops the followers that have fallen silent, and adds those that have caught up.
    async fn review_in_sync(&self, cx: &Context) {
        let record = self.record();
        let in_sync = self.replica.borrow().keeping_up();
        if !self.replica.borrow().is_quorum(&in_sync) {
            // The followers may be silent because they have a new leader.
            self.refresh(cx).await;
        } else if in_sync != record.in_sync {
            self.propose(Leadership { in_sync, ..record }, cx).await;
            self.replica.borrow_mut().raise_high_water_mark();
        }
    }

    /// Follows the current leader until it is replaced. If it falls silent, tries to take over.
    async fn follow(&self, cx: &Context) {
        let leader = self.record().leader;
        let mut heard_at = Instant::now();
        while self.record().leader == leader {
            if heard_at.elapsed() > TAKE_OVER_AFTER {
                if self.reaches_quorum(cx).await {
                    self.take_over(cx).await;
                }
                return;
            }
            if leader.is_some() && self.reaches_leader(cx).await {
                while self.fetch(cx).await.is_ok() {
                    heard_at = Instant::now();
                }
            }
            cx.sleep(HEARTBEAT).await;
            self.refresh(cx).await;
        }
    }

    /// Returns whether the leader's node answers a probe.
    async fn reaches_leader(&self, cx: &Context) -> bool {
        let leader = self.leader(cx);
        let probe = cx.call_within::<Value>(FETCH_TIMEOUT, &leader, &PROBE);
        probe.await.is_ok()
    }

    /// Returns whether this node and the peers that answer a probe are a quorum.
    async fn reaches_quorum(&self, cx: &Context) -> bool {
        let probes: Vec<_> = cx
            .peers()
            .iter()
            .map(|peer| cx.call_within::<Value>(FETCH_TIMEOUT, peer, &PROBE))
            .collect();
        let mut reached = 1;
        for probe in probes {
            if probe.await.is_ok() {
                reached += 1;
            }
        }
        reached >= self.replica.borrow().quorum
    }

    /// Asks the leader for the entries that this node lacks, and stores them.
    async fn fetch(&self, cx: &Context) -> Result<()> {
        let leader = self.leader(cx);
        let request = Request::Fetch(self.replica.borrow().next_fetch());
        let batch = cx.call_within(FETCH_TIMEOUT, &leader, &request).await?;
        self.replica.borrow_mut().store(batch);
        Ok(())
    }

    /// Becomes the leader, if this node is in sync and the record has not changed.
    ///
    /// That *fences* the old leader. It cannot commit without this node, which has stopped
    /// fetching, and it cannot drop this node, because its compare-and-set would fail.
    async fn take_over(&self, cx: &Context) {
        let me = self.replica.borrow().me.clone();
        let mut record = self.record();
        if record.in_sync.contains(&me) || record.in_sync.is_empty() {
            record.leader = Some(me);
            self.propose(record, cx).await;
        }
    }

    /// Tries to replace the record. Returns once this proposal or another has replaced it.
    async fn propose(&self, mut new: Leadership, cx: &Context) {
        let old = self.record();
        new.version += 1;
        self.replica.borrow_mut().is_proposing = true;
        // A request that has timed out can still succeed, for as long as lin-kv has the old record.
        while self.record() == old {
            let kv = cx.lin_kv();
            match kv.compare_and_set_or_create(RECORD_KEY, &old, &new).await {
                Ok(()) => self.replica.borrow_mut().adopt(new.clone(), cx),
                Err(_) => self.refresh(cx).await,
            }
        }
        self.replica.borrow_mut().is_proposing = false;
    }

    /// Reads the record from lin-kv. If that fails, the node keeps the record that it has.
    async fn refresh(&self, cx: &Context) {
        if let Ok(Some(record)) = cx.lin_kv().read(RECORD_KEY).await {
            self.replica.borrow_mut().adopt(record, cx);
        }
    }

    fn record(&self) -> Leadership {
        self.replica.borrow().record.clone()
    }
}

/// A node's state. Its methods never wait, so each of them is atomic.
#[derive(Default)]
struct Replica {
    me: Member,
    /// The size of a majority of the nodes.
    quorum: usize,
    /// The leadership record as this node last saw it.
    record: Leadership,
    /// Whether this node is waiting for the outcome of a compare-and-set.
    is_proposing: bool,
    journal: Vec<Entry>,
    /// The number of entries that this node knows to be committed.
    high_water_mark: usize,
    logs: Logs,
    /// On the leader, what each follower has acknowledged.
    progress: BTreeMap<Member, Progress>,
    /// On the leader, the request that waits for each position of the journal.
    waiting: BTreeMap<usize, oneshot::Sender<Reply>>,
}

impl Replica {
    fn new(cx: &Context) -> Replica {
        Replica {
            me: Member {
                node: cx.id().into(),
            },
            quorum: cx.nodes().len() / 2 + 1,
            ..Replica::default()
        }
    }

    fn is_leader(&self) -> bool {
        self.record.leader.as_ref() == Some(&self.me)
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
        let progress = Progress {
            length: fetch.length,
            heard_at: Instant::now(),
        };
        self.progress.insert(fetch.follower.clone(), progress);
        self.raise_high_water_mark();
    }

    /// On the leader, commits the entries that all in-sync replicas have.
    fn raise_high_water_mark(&mut self) {
        // During a proposal, lin-kv may already list a follower that our record does not.
        if self.is_proposing {
            return;
        }
        let in_sync = &self.record.in_sync;
        let shortest = in_sync.iter().map(|member| self.length_of(member)).min();
        self.commit_up_to(shortest.unwrap_or(0));
    }

    /// On the leader, returns the number of entries that a member is known to have.
    fn length_of(&self, member: &Member) -> usize {
        if *member == self.me {
            return self.journal.len();
        }
        self.progress
            .get(member)
            .map_or(0, |progress| progress.length)
    }

    /// Returns the leader, and the followers that are fetching and have all committed entries.
    fn keeping_up(&self) -> BTreeSet<Member> {
        self.progress
            .iter()
            .filter(|(_, progress)| progress.heard_at.elapsed() < DROP_AFTER)
            .filter(|(_, progress)| progress.length >= self.high_water_mark)
            .map(|(follower, _)| follower.clone())
            .chain([self.me.clone()])
            .collect()
    }

    fn is_quorum(&self, members: &BTreeSet<Member>) -> bool {
        members.len() >= self.quorum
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

    /// Starts to act on a record that lin-kv has confirmed.
    fn adopt(&mut self, record: Leadership, cx: &Context) {
        if record != self.record {
            cx.log(&format!("adopted {}", json!(record)));
        }
        self.record = record;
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
