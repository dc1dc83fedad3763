//! A deliberately broken node. It causes anomalies that the workload's checker cannot detect.

use std::cell::RefCell;
use std::collections::BTreeMap;

use glomers::prelude::*;

/// The reads and writes of a transaction, as `(function, key, value)`. The function is `"r"` or `"w"`.
type MicroOps = Vec<(String, i64, Option<i64>)>;

/// A request from a client.
#[derive(Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub(crate) enum Request {
    Txn { txn: MicroOps },
}

/// A reply to a client.
#[derive(Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub(crate) enum Reply {
    TxnOk { txn: MicroOps },
}

/// A node that allows dirty writes: it interleaves concurrent transactions, and applies each write without waiting for
/// the commit. It is meant for a one-node cluster.
#[derive(Default)]
pub(crate) struct DirtyWrites(RefCell<BTreeMap<i64, i64>>);

impl Node for DirtyWrites {
    type Request = Request;
    type Reply = Reply;

    async fn handle(&self, Request::Txn { mut txn }: Request, cx: &Context) -> Result<Reply> {
        for (function, key, value) in &mut txn {
            match value {
                Some(value) if function == "w" => {
                    let pause = Duration::from_millis(cx.rng().random_range(0..10));
                    tokio::time::sleep(pause).await;
                    self.0.borrow_mut().insert(*key, *value);
                }
                value => *value = self.0.borrow().get(key).copied(),
            }
        }
        Ok(Reply::TxnOk { txn })
    }
}
