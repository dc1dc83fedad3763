//! Step 4: as step 3, but a primary needs replies from a quorum, both to take over and to answer a client.
//!
//! This is linearizable, but every message carries the whole store, and one dead node delays every operation.

use std::collections::BTreeMap;

use glomers::prelude::*;

/// The time between the primary's heartbeats.
const HEARTBEAT_INTERVAL: Duration = Duration::from_millis(100);

/// How long the primary waits for a backup's reply before it continues without that backup.
const REPLY_TIMEOUT: Duration = Duration::from_millis(300);

/// How long the next node in line waits for a heartbeat before it takes over. The node after it waits twice as long.
const TAKEOVER_TIMEOUT: Duration = Duration::from_millis(500);

/// A map from each key, serialized as JSON, to its value.
type Store = BTreeMap<String, Value>;

#[derive(Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Request {
    Read { key: Value },
    Write { key: Value, value: Value },
    Cas { key: Value, from: Value, to: Value },
    Forward { operation: Operation },
    Replicate { replica: Replica },
    TakeOver { view: usize },
}

#[derive(Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Reply {
    ReadOk { value: Value },
    WriteOk,
    CasOk,
    ReplicateOk { view: usize },
    TakeOverOk { view: usize, replica: Replica },
}

/// A client's request, in a form that a node can pass on to another node.
#[derive(Clone, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Operation {
    Read { key: Value },
    Write { key: Value, value: Value },
    Cas { key: Value, from: Value, to: Value },
}

/// Executes an operation on one replica of the store.
fn apply(operation: &Operation, store: &mut Store) -> Result<Reply> {
    let missing = || Error::key_does_not_exist("this key was never written");
    match operation {
        Operation::Read { key } => {
            let value = store.get(&key.to_string()).ok_or_else(missing)?.clone();
            Ok(Reply::ReadOk { value })
        }
        Operation::Write { key, value } => {
            store.insert(key.to_string(), value.clone());
            Ok(Reply::WriteOk)
        }
        Operation::Cas { key, from, to } => {
            let value = store.get_mut(&key.to_string()).ok_or_else(missing)?;
            if value != from {
                return Err(Error::precondition_failed(format!("the value is {value}")));
            }
            *value = to.clone();
            Ok(Reply::CasOk)
        }
    }
}

/// A node's copy of the store.
#[derive(Clone, Default, Serialize, Deserialize)]
pub struct Replica {
    /// The view whose primary produced this copy.
    view: usize,
    /// The number of operations that have been applied.
    version: u64,
    pub store: Store,
}

/// Returns the primary of a view. The nodes take turns, and the first node has view 1.
fn primary_of(view: usize, cx: &Context) -> &str {
    let nodes = cx.nodes();
    &nodes[(view + nodes.len() - 1) % nodes.len()]
}

pub struct MyNode {
    /// The latest view that this node has seen.
    pub view: Cell<usize>,
    /// Whether this node is the primary of `view`, and has finished taking over.
    pub is_primary: Cell<bool>,
    pub replica: RefCell<Replica>,
    /// When this node last heard from a primary.
    last_heard: Cell<Instant>,
}

impl Node for MyNode {
    type Request = Request;
    type Reply = Reply;

    async fn handle(&self, request: Request, cx: &Context) -> Result<Reply> {
        match request {
            Request::Read { key } => self.submit(Operation::Read { key }, cx).await,
            Request::Write { key, value } => self.submit(Operation::Write { key, value }, cx).await,
            Request::Cas { key, from, to } => {
                self.submit(Operation::Cas { key, from, to }, cx).await
            }
            Request::Forward { operation } => self.execute(operation, cx).await,
            Request::Replicate { replica } => {
                if self.follow(replica.view) {
                    self.keep_if_newer(replica);
                }
                let view = self.view.get();
                Ok(Reply::ReplicateOk { view })
            }
            Request::TakeOver { view } => {
                self.follow(view);
                let view = self.view.get();
                let replica = self.replica.borrow().clone();
                Ok(Reply::TakeOverOk { view, replica })
            }
        }
    }

    async fn background(&self, cx: &Context) {
        cx.wait_for_cluster().await;
        loop {
            if self.is_primary.get() {
                // No client waits for a heartbeat, so its outcome does not matter.
                let _ = self.replicate(cx).await;
            } else {
                self.take_over_if_due(cx).await;
            }
            cx.sleep(HEARTBEAT_INTERVAL).await;
        }
    }
}

impl MyNode {
    pub fn new(_cx: &Context) -> MyNode {
        MyNode {
            view: Cell::new(0),
            is_primary: Cell::new(false),
            replica: RefCell::default(),
            last_heard: Cell::new(Instant::now()),
        }
    }

    /// Executes a client's operation if this node is the primary, and otherwise forwards it.
    async fn submit(&self, operation: Operation, cx: &Context) -> Result<Reply> {
        let primary = primary_of(self.view.get(), cx);
        if primary == cx.id() {
            self.execute(operation, cx).await
        } else {
            cx.call(primary, &Request::Forward { operation }).await
        }
    }

    /// Applies an operation, and replicates the result before it returns. Only the primary can do this.
    async fn execute(&self, operation: Operation, cx: &Context) -> Result<Reply> {
        if !self.is_primary.get() {
            return Err(Error::temporarily_unavailable("this is not the primary"));
        }
        let result = apply(&operation, &mut self.replica.borrow_mut().store);
        self.replica.borrow_mut().version += 1;
        // Even a read waits for the backups, because only they can confirm that this node is still the primary.
        self.replicate(cx).await?;
        result
    }

    /// Sends this node's replica to the backups.
    async fn replicate(&self, cx: &Context) -> Result<()> {
        let replica = self.replica.borrow().clone();
        self.call_all(&Request::Replicate { replica }, cx).await
    }

    /// Sends a request to all other nodes, and waits until each has replied or timed out. Fails if a later view has
    /// begun, or if no quorum has replied.
    async fn call_all(&self, request: &Request, cx: &Context) -> Result<()> {
        let own_view = self.view.get();
        let calls: Vec<_> = cx
            .peers()
            .iter()
            .map(|peer| cx.call_within(REPLY_TIMEOUT, peer, request))
            .collect();
        let mut replies = 0;
        for call in calls {
            let view = match call.await {
                Ok(Reply::ReplicateOk { view }) => view,
                Ok(Reply::TakeOverOk { view, replica }) => {
                    self.keep_if_newer(replica);
                    view
                }
                _ => continue,
            };
            if view > own_view {
                self.follow(view);
            }
            replies += 1;
        }
        if self.view.get() > own_view {
            return Err(Error::crash("another node has taken over"));
        }
        // This node and half of all nodes, rounded down, are a majority.
        if replies < cx.nodes().len() / 2 {
            return Err(Error::crash("too few nodes have replied"));
        }
        Ok(())
    }

    /// Enters `view`, and restarts the wait for its primary. Returns false if this node has seen a later view.
    fn follow(&self, view: usize) -> bool {
        if view < self.view.get() {
            return false;
        }
        if view > self.view.get() {
            self.view.set(view);
            self.is_primary.set(false);
        }
        self.last_heard.set(Instant::now());
        true
    }

    /// Replaces this node's replica if `other` is newer.
    fn keep_if_newer(&self, other: Replica) {
        let mut own = self.replica.borrow_mut();
        if (other.view, other.version) > (own.view, own.version) {
            *own = other;
        }
    }

    /// Becomes the primary of this node's next view, if the nodes before it in line have been silent for too long.
    async fn take_over_if_due(&self, cx: &Context) {
        let mut view = self.view.get() + 1;
        let mut timeout = TAKEOVER_TIMEOUT;
        while primary_of(view, cx) != cx.id() {
            view += 1;
            timeout += TAKEOVER_TIMEOUT;
        }
        if self.last_heard.get().elapsed() < timeout {
            return;
        }
        self.follow(view);
        if self.call_all(&Request::TakeOver { view }, cx).await.is_ok() {
            self.replica.borrow_mut().view = view;
            self.is_primary.set(true);
        }
    }
}
