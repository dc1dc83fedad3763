//! A deliberately broken node whose anomalies the workload's checker cannot detect.

use std::cell::RefCell;
use std::collections::BTreeMap;

use glomers::prelude::*;

type MicroOps = Vec<(String, i64, Option<i64>)>;

/// A request from a client.
#[derive(Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Request {
    Txn { txn: MicroOps },
}

/// A reply to a client.
#[derive(Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Reply {
    TxnOk { txn: MicroOps },
}

/// A single node that interleaves transactions and applies each write immediately, which allows dirty writes.
#[derive(Default)]
pub struct DirtyWrites(RefCell<BTreeMap<i64, i64>>);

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
