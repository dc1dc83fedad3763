//! Strictly serializable list-append transactions in one file: a copy-on-write tree in lin-kv.
//!
//! The lists are stored in immutable *leaves*, which nodes can cache. One key, the *root*, holds
//! the names of the current leaves. A transaction reads the root and some leaves, stores its
//! changes as new leaves, and commits by replacing the root with a compare-and-set. If another node
//! has committed first, the compare-and-set fails and the transaction starts over. This is
//! *optimistic concurrency control*. A node commits its waiting transactions as one batch.
//!
//! A node talks only to lin-kv and keeps only a cache, so it tolerates partitions, pauses and crashes.
//! It does not tolerate a lin-kv outage or duplicated messages. If a compare-and-set is duplicated, the
//! second copy fails. A node that gets this error before the success reply commits the batch twice.
//!
//! All writers contend for the root, so some transactions time out once the number of nodes times the
//! latency exceeds about 200 ms. From a latency of 500 ms, every call times out, and nothing commits.
//! Old leaves are never deleted.

use std::collections::{BTreeMap, BTreeSet};

use glomers::prelude::*;
use glomers::sync::{Notify, oneshot};

/// The number of leaves. With more leaves, each leaf is smaller, but the root is larger.
const LEAF_COUNT: u64 = 64;

/// How many times a node tries to commit before it replies with error 30 (`txn-conflict`).
const MAX_ATTEMPTS: u32 = 100;

/// How often a transaction may read one list. Each read returns the whole list, so without a limit,
/// one request could ask for more than fits in memory.
const MAX_READS_PER_KEY: usize = 100;

/// The longest pause after a commit. Below this limit, a slower commit causes a longer pause.
const MAX_PAUSE: Duration = Duration::from_millis(500);

/// Maps each leaf's number to its current name, which is its lin-kv key. Empty leaves are omitted.
type Root = BTreeMap<u64, String>;

/// Maps each list's key (as JSON text) to the list. The key's hash determines the leaf.
type Leaf = BTreeMap<String, Vec<Value>>;

/// Maps each leaf's name to its contents.
type Cache = BTreeMap<String, Leaf>;

#[derive(Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Request {
    Txn { txn: Vec<MicroOp> },
}

#[derive(Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Reply {
    TxnOk { txn: Vec<MicroOp> },
}

/// One read or append: `[function, key, value]`, such as `["r", 1, null]` or `["append", 1, 5]`.
#[derive(Clone, Serialize, Deserialize)]
pub struct MicroOp(Function, Value, Value);

#[derive(Clone, Serialize, Deserialize)]
enum Function {
    #[serde(rename = "r")]
    Read,
    #[serde(rename = "append")]
    Append,
}

/// The reply from lin-kv when a node reads a leaf.
#[derive(Deserialize)]
struct ReadOk {
    value: Leaf,
}

/// A transaction, and the channel on which its handler waits for the reply.
struct Pending {
    txn: Vec<MicroOp>,
    client: oneshot::Sender<Result<Reply>>,
}

#[derive(Default)]
pub struct MyNode {
    /// The transactions of the next batch.
    batch: RefCell<Vec<Pending>>,
    /// Wakes `background` when a transaction arrives.
    new_work: Notify,
}

impl MyNode {
    pub fn new(_cx: &Context) -> MyNode {
        MyNode::default()
    }
}

impl Node for MyNode {
    type Request = Request;
    type Reply = Reply;

    async fn handle(&self, Request::Txn { txn }: Request, _: &Context) -> Result<Reply> {
        check_reads(&txn)?;
        let (client, reply) = oneshot::channel();
        self.batch.borrow_mut().push(Pending { txn, client });
        self.new_work.notify_one();
        reply.await.expect("every batch answers its clients")
    }

    async fn background(&self, cx: &Context) {
        let mut cache = Cache::new();
        loop {
            while self.batch.borrow().is_empty() {
                self.new_work.notified().await;
            }
            let start = Instant::now();
            commit_batch(self.batch.take(), &mut cache, cx).await;
            // The node that committed last has the new leaves in its cache, and the others must fetch
            // them. Without a pause, it would win every race for the root and starve the others. On
            // average, the pause lets each peer make one commit that takes as long as this one. It
            // is random, so that nodes do not keep starting at the same moment.
            let factor = cx.peers().len() as f64 * cx.rng().random_range(0.0..2.0);
            let pause = start.elapsed().mul_f64(factor);
            cx.sleep(pause.min(MAX_PAUSE)).await;
        }
    }
}

/// Refuses a transaction that reads one list too often.
fn check_reads(txn: &[MicroOp]) -> Result<()> {
    let mut reads = BTreeMap::<String, usize>::new();
    for MicroOp(function, key, _) in txn {
        if let Function::Read = function {
            *reads.entry(key.to_string()).or_default() += 1;
        }
    }
    if reads.values().any(|count| *count > MAX_READS_PER_KEY) {
        let text = format!("a transaction may read a key at most {MAX_READS_PER_KEY} times");
        return Err(Error::malformed_request(text));
    }
    Ok(())
}

/// Commits a batch as one long transaction, and gives each client its part of the result.
async fn commit_batch(batch: Vec<Pending>, cache: &mut Cache, cx: &Context) {
    let mut combined = Vec::new();
    for pending in &batch {
        combined.extend_from_slice(&pending.txn);
    }
    let outcome = commit(&mut combined, cache, cx).await;
    let mut results = combined.into_iter();
    for Pending { txn, client } in batch {
        let txn = results.by_ref().take(txn.len()).collect();
        let _ = client.send(outcome.clone().map(|()| Reply::TxnOk { txn }));
    }
}

/// Commits a transaction, and fills in the results of its reads. Retries after a conflict, which has
/// no effect. Does not retry after a timeout, because the compare-and-set may have succeeded.
async fn commit(txn: &mut [MicroOp], cache: &mut Cache, cx: &Context) -> Result<()> {
    for _ in 0..MAX_ATTEMPTS {
        match try_commit(txn, cache, cx).await {
            Err(error) if error.code == ErrorCode::PreconditionFailed => {}
            outcome => return outcome,
        }
    }
    Err(Error::txn_conflict("too many conflicting commits"))
}

/// Makes one attempt to commit a transaction. It takes effect when the compare-and-set succeeds. A
/// read-only transaction needs no compare-and-set, and takes effect when the root is read.
async fn try_commit(txn: &mut [MicroOp], cache: &mut Cache, cx: &Context) -> Result<()> {
    let store = cx.lin_kv();
    let root: Root = store.read("root").await?.unwrap_or_default();
    // Evict the leaves that are no longer part of the database.
    cache.retain(|name, _| root.values().any(|current| current == name));
    fetch_leaves(txn, &root, cache, cx).await?;

    let changed = execute(txn, &root, cache);
    if changed.is_empty() {
        return Ok(());
    }
    // No other node can see the new leaves until the root refers to them.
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
    store
        .compare_and_set_or_create("root", root, new_root)
        .await
}

/// Brings the leaves that a transaction needs into the cache. Sends all requests before awaiting any.
async fn fetch_leaves(txn: &[MicroOp], root: &Root, cache: &mut Cache, cx: &Context) -> Result<()> {
    let missing: BTreeSet<&String> = txn
        .iter()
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

/// Executes a transaction on copies of the cached leaves. Returns the changed leaves by number.
fn execute(txn: &mut [MicroOp], root: &Root, cache: &Cache) -> BTreeMap<u64, Leaf> {
    let mut changed = BTreeMap::new();
    let empty = Leaf::new();
    for MicroOp(function, key, value) in txn {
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

/// Returns the number of the leaf that holds the list with this key.
fn leaf_number(key: &Value) -> u64 {
    glomers::stable_hash(key.to_string().as_bytes()) % LEAF_COUNT
}

fn main() -> std::process::ExitCode {
    run(MyNode::new)
}
