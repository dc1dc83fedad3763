//! Strictly serializable transactions in one file: a persistent tree in lin-kv.
//!
//! The lists are divided among *leaves*. A leaf never changes, so a node can cache it. One key, the
//! *root*, names the current leaves. A transaction reads the root and the leaves that it needs, stores
//! its changes as new leaves, and commits by replacing the root with a compare-and-set. If another
//! node has committed in the meantime, that fails and the transaction starts over. This is
//! *optimistic concurrency control*. Transactions that arrive during a commit share the next one.
//!
//! This survives partitions and crashes, because nodes talk only to lin-kv and keep nothing but a
//! cache. It does not survive an outage of lin-kv, or a network that duplicates the compare-and-set:
//! if the duplicate's failure is reported first, the node retries a transaction that has committed,
//! and applies it twice. All writers contend for the root, and old leaves are never deleted.

use std::collections::{BTreeMap, BTreeSet};

use glomers::prelude::*;
use glomers::stable_hash;
use glomers::sync::{Notify, oneshot};

/// The number of leaves. With more leaves, each leaf is smaller, but the root is larger.
const LEAF_COUNT: u64 = 64;

/// The number of attempts to commit a batch before its clients get error 30, a conflict.
const MAX_ATTEMPTS: u32 = 100;

/// The longest pause between batches. A pause grows with the commit time, which a timeout inflates.
const MAX_PAUSE: Duration = Duration::from_millis(500);

/// The name under which each leaf is stored, by the leaf's number. An empty leaf has no name.
type Root = BTreeMap<u64, String>;

/// Some of the lists, by the JSON text of their keys.
type Leaf = BTreeMap<String, Vec<Value>>;

/// Leaves by name.
type Cache = BTreeMap<String, Leaf>;

type Transaction = Vec<MicroOp>;

#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Request {
    Txn { txn: Transaction },
}

#[derive(Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Reply {
    TxnOk { txn: Transaction },
}

/// A function, a key and a value: `["r", 1, null]` or `["append", 1, 5]`.
#[derive(Serialize, Deserialize)]
pub struct MicroOp(Function, Value, Value);

#[derive(Serialize, Deserialize)]
enum Function {
    #[serde(rename = "r")]
    Read,
    #[serde(rename = "append")]
    Append,
}

/// lin-kv's reply to the read of a leaf.
#[derive(Deserialize)]
struct ReadOk {
    value: Leaf,
}

/// A node that commits its clients' transactions in batches.
#[derive(Default)]
pub struct Database {
    /// The next batch, and the clients that wait for it.
    batch: RefCell<Vec<Transaction>>,
    clients: RefCell<Vec<oneshot::Sender<Result<Reply>>>>,
    has_work: Notify,
}

impl Node for Database {
    type Request = Request;
    type Reply = Reply;

    async fn handle(&self, Request::Txn { txn }: Request, _: &Context) -> Result<Reply> {
        let (client, reply) = oneshot::channel();
        self.batch.borrow_mut().push(txn);
        self.clients.borrow_mut().push(client);
        self.has_work.notify_one();
        reply.await.expect("every batch answers its clients")
    }

    async fn background(&self, cx: &Context) {
        let mut cache = Cache::new();
        loop {
            while self.batch.borrow().is_empty() {
                self.has_work.notified().await;
            }
            let (mut batch, clients) = (self.batch.take(), self.clients.take());
            let start = Instant::now();
            let outcome = commit(&mut batch, &mut cache, cx).await;
            for (txn, client) in batch.into_iter().zip(clients) {
                let _ = client.send(outcome.clone().map(|()| Reply::TxnOk { txn }));
            }
            // Pause to let other nodes commit. With its warm cache, this node would win every race.
            let turns = cx.peers().len() as f64 * cx.rng().random_range(0.0..2.0);
            let pause = start.elapsed().mul_f64(turns);
            cx.sleep(pause.min(MAX_PAUSE)).await;
        }
    }
}

/// Commits a batch, and fills in its reads. Only a conflict is retried, because it certainly had no
/// effect. A timeout is not retried, because the compare-and-set may have succeeded.
async fn commit(batch: &mut [Transaction], cache: &mut Cache, cx: &Context) -> Result<()> {
    for _ in 0..MAX_ATTEMPTS {
        match try_commit(batch, cache, cx).await {
            Err(error) if error.code == ErrorCode::PreconditionFailed => {}
            outcome => return outcome,
        }
    }
    Err(Error::txn_conflict("other nodes kept replacing the root"))
}

/// Executes a batch on the current root. The batch takes effect at the compare-and-set. A read-only
/// batch needs none, and takes effect when the root is read.
async fn try_commit(batch: &mut [Transaction], cache: &mut Cache, cx: &Context) -> Result<()> {
    let store = cx.lin_kv();
    let root: Root = store.read("root").await?.unwrap_or_default();
    cache.retain(|name, _| root.values().any(|current| current == name));
    fetch_leaves(batch, &root, cache, cx).await?;

    let changed = execute(batch, &root, cache);
    if changed.is_empty() {
        return Ok(());
    }
    // No other node can see the new leaves before the root names them.
    let mut new_root = root.clone();
    let mut writes = Vec::new();
    for (number, leaf) in changed {
        let name = format!("{}-{:x}", cx.id(), cx.rng().random::<u64>());
        let write = json!({"type": "write", "key": name, "value": leaf});
        writes.push(cx.call::<Value>("lin-kv", &write));
        cache.insert(name.clone(), leaf);
        new_root.insert(number, name);
    }
    for write in writes {
        write.await?;
    }
    let swap = store.compare_and_set_or_create("root", root, new_root);
    swap.await
}

/// Brings the leaves that a batch needs into the cache. All requests are sent before any is awaited.
async fn fetch_leaves(
    batch: &[Transaction],
    root: &Root,
    cache: &mut Cache,
    cx: &Context,
) -> Result<()> {
    let missing: BTreeSet<&String> = batch
        .iter()
        .flatten()
        .filter_map(|MicroOp(_, key, _)| root.get(&leaf_number(key)))
        .filter(|name| !cache.contains_key(*name))
        .collect();
    let read = |name| cx.call::<ReadOk>("lin-kv", &json!({"type": "read", "key": name}));
    let reads: Vec<_> = missing.iter().map(read).collect();
    for (name, read) in missing.into_iter().zip(reads) {
        cache.insert(name.clone(), read.await?.value);
    }
    Ok(())
}

/// Executes the transactions in order. Returns the new version of each changed leaf, by number.
fn execute(batch: &mut [Transaction], root: &Root, cache: &Cache) -> BTreeMap<u64, Leaf> {
    let mut changed = BTreeMap::new();
    let empty = Leaf::new();
    for MicroOp(function, key, value) in batch.iter_mut().flatten() {
        let number = leaf_number(key);
        let stored = root.get(&number).map_or(&empty, |name| &cache[name]);
        match function {
            Function::Read => {
                let leaf = changed.get(&number).unwrap_or(stored);
                *value = json!(leaf.get(&key.to_string()));
            }
            Function::Append => {
                let leaf = changed.entry(number).or_insert_with(|| stored.clone());
                leaf.entry(key.to_string()).or_default().push(value.clone());
            }
        }
    }
    changed
}

fn leaf_number(key: &Value) -> u64 {
    stable_hash(key.to_string().as_bytes()) % LEAF_COUNT
}

fn main() -> std::process::ExitCode {
    run(|_| Database::default())
}
