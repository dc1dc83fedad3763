//! A grow-only counter in one file. It stores one key per node in seq-kv, and caches the values.
//!
//! Each node stores the *total* of its own adds under its node ID, so nodes never compete for a
//! key. The counter is the sum of all totals. An add costs one compare-and-set, and is acknowledged
//! only after seq-kv has stored it. A read returns the sum of the cached totals.
//!
//! Because seq-kv is only sequentially consistent, a node that does nothing but read may get stale
//! values forever. However, a node never reads a state from before its own last write. Each refresh
//! of the cache therefore begins with a write.
//!
//! Nodes talk only to seq-kv, so every acknowledged add survives partitions, pauses and crashes.
//! The design has these limits:
//!
//! - Adds fail while seq-kv is down. Concurrent adds at one node slow each other down.
//! - A restarted node has an empty cache, so its reads can drop to 0 until its first refresh. That
//!   refresh starts with the node's first request, or after 5 s.
//! - If the network duplicates a compare-and-set, the second copy fails. If its error arrives
//!   before the success reply, the node retries and the add counts twice.
//! - A refresh reads the keys one by one, so the final reads of N nodes can be stale if a message
//!   takes longer than 2 s / (N + 1), or longer than 400 ms.

use std::collections::BTreeMap;

use glomers::prelude::*;

/// How often the cache is refreshed, and so how stale a read normally gets. Shorter intervals cost
/// more messages. Much longer ones would make the final reads (10 s after the last add) stale.
const REFRESH_INTERVAL: Duration = Duration::from_millis(1500);

#[derive(Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Request {
    Add { delta: u64 },
    Read,
}

#[derive(Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Reply {
    AddOk,
    ReadOk { value: u128 },
}

#[derive(Default)]
pub struct Counter {
    /// The cache. For each node, it holds the greatest total seen in seq-kv so far. Totals have 128
    /// bits, so that 64-bit adds cannot overflow them.
    totals: RefCell<BTreeMap<NodeId, u128>>,
}

impl Node for Counter {
    type Request = Request;
    type Reply = Reply;

    async fn handle(&self, request: Request, cx: &Context) -> Result<Reply> {
        Ok(match request {
            // A delta of zero needs no write. This is the case for a fifth of the workload's adds.
            Request::Add { delta: 0 } => Reply::AddOk,
            Request::Add { delta } => {
                self.add(delta, cx).await?;
                Reply::AddOk
            }
            Request::Read => Reply::ReadOk {
                value: self.totals.borrow().values().sum(),
            },
        })
    }

    async fn background(&self, cx: &Context) {
        cx.wait_for_cluster().await;
        loop {
            if let Err(error) = self.refresh(cx).await {
                cx.log(&format!("cannot refresh the totals from seq-kv: {error}"));
            }
            cx.sleep(REFRESH_INTERVAL).await;
        }
    }
}

impl Counter {
    /// Adds to this node's total in seq-kv.
    ///
    /// A plain write could overwrite a newer total if the request is delayed or the node has just
    /// restarted. Totals only grow, so an outdated compare-and-set always fails.
    async fn add(&self, delta: u64, cx: &Context) -> Result<()> {
        let store = cx.seq_kv();
        loop {
            let old = self.cached(cx.id());
            let new = old + u128::from(delta);
            match store.compare_and_set_or_create(cx.id(), old, new).await {
                Ok(()) => {
                    self.remember(cx.id(), new);
                    return Ok(());
                }
                // The cached total was outdated. The add had no effect, so it is safe to retry.
                Err(error) if error.code == ErrorCode::PreconditionFailed => {
                    self.fetch(cx.id(), cx).await?;
                }
                // After a timeout, the add may have been stored, so a retry could count it twice.
                Err(error) => return Err(error),
            }
        }
    }

    /// Brings the cache up to date with everything that seq-kv has stored so far.
    async fn refresh(&self, cx: &Context) -> Result<()> {
        // Write a random value, because only a write that changes the key prevents stale reads.
        let key = format!("{} refresh", cx.id());
        let nonce: u32 = cx.rng().random();
        cx.seq_kv().write(key, nonce).await?;

        for node in cx.nodes() {
            self.fetch(node, cx).await?;
        }
        Ok(())
    }

    /// Reads one node's total into the cache.
    async fn fetch(&self, node: &str, cx: &Context) -> Result<()> {
        let total = cx.seq_kv().read(node).await?;
        self.remember(node, total.unwrap_or(0));
        Ok(())
    }

    /// Caches a node's total. Replies can arrive out of order, so the greater total wins.
    fn remember(&self, node: &str, total: u128) {
        let greatest = total.max(self.cached(node));
        self.totals.borrow_mut().insert(node.into(), greatest);
    }

    fn cached(&self, node: &str) -> u128 {
        self.totals.borrow().get(node).copied().unwrap_or(0)
    }
}

fn main() -> std::process::ExitCode {
    run(|_| Counter::default())
}
