//! Step 3: a persistent tree. The lists are stored in immutable leaves, and a transaction commits by replacing the root,
//! which names the current leaves.
//!
//! A transaction transfers only the leaves that it uses, but any two concurrent writers still conflict.

use std::collections::BTreeMap;
use std::collections::BTreeSet;

use glomers::prelude::*;

/// The number of leaves. With more leaves, each leaf is smaller, but the root is larger.
const LEAF_COUNT: u64 = 64;

/// How many times a node tries to commit before it replies with error 30 (`txn-conflict`).
const MAX_ATTEMPTS: u32 = 100;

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

#[derive(Default)]
pub struct MyNode {}

impl MyNode {
    pub fn new(_cx: &Context) -> MyNode {
        MyNode::default()
    }
}

impl Node for MyNode {
    type Request = Request;
    type Reply = Reply;

    async fn handle(&self, Request::Txn { mut txn }: Request, cx: &Context) -> Result<Reply> {
        commit(&mut txn, &mut Cache::new(), cx).await?;
        Ok(Reply::TxnOk { txn })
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
