//! A grow-only counter in one file: one key per node in seq-kv, and reads from a cache.
//!
//! Each node stores the total of its own clients' adds under its own name, so nodes never compete
//! for a key. The counter is the sum of all totals. An add costs one compare-and-set, and is
//! acknowledged only after seq-kv has stored it. A read sums the totals in the node's cache.
//!
//! seq-kv is only sequentially consistent, so a node that does nothing but read may get stale
//! values forever. However, a node never reads a state from before its own last write. Each refresh
//! of the cache therefore begins with a write.
//!
//! This survives partitions, because nodes talk only to seq-kv, and crashes, because seq-kv has
//! every acknowledged add. Adds fail during an outage of seq-kv. An add can count twice if the
//! network duplicates its compare-and-set: the duplicate fails, and if that reply arrives first,
//! the node retries the add. Many concurrent adds at one node are correct but slow.

use std::collections::BTreeMap;

use glomers::prelude::*;

/// The time between refreshes, and so the usual limit on how stale a read is. A shorter interval
/// costs more messages. A much longer one makes the final reads (10 s after the last add) stale.
const REFRESH_INTERVAL: Duration = Duration::from_secs(4);

#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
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
    /// The greatest total of each node that this node has seen in seq-kv. Totals have 128 bits, so
    /// that 64-bit adds cannot overflow them.
    totals: RefCell<BTreeMap<NodeId, u128>>,
}

impl Node for Counter {
    type Request = Request;
    type Reply = Reply;

    async fn handle(&self, request: Request, cx: &Context) -> Result<Reply> {
        Ok(match request {
            // A fifth of the workload's adds are zero, and need no message.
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
    /// A plain write would let a delayed request, or a restarted node with an empty cache, overwrite
    /// a newer total. Totals only grow, so a compare-and-set from an old total always fails.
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
                // The cache was out of date. Nothing has changed, so it is safe to try again.
                Err(error) if error.code == ErrorCode::PreconditionFailed => {
                    self.fetch(cx.id(), cx).await?;
                }
                // After a timeout the add may have been stored, and a retry could count it twice.
                Err(error) => return Err(error),
            }
        }
    }

    /// Brings the cache up to date with everything that seq-kv has stored so far.
    async fn refresh(&self, cx: &Context) -> Result<()> {
        // The value must be new. seq-kv may order a no-op write in the past, leaving reads stale.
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
        let total = cx.seq_kv().read(node).await.map_err(|error| {
            Error::new(
                error.code,
                format!("cannot read key {node}: {}", error.text),
            )
        })?;
        self.remember(node, total.unwrap_or(0));
        Ok(())
    }

    /// Caches a total, unless a greater one arrived while the request was in flight.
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
