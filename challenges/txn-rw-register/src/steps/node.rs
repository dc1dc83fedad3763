//! The node that steps 1 to 5 share. It executes transactions on its own registers.

use std::cell::RefCell;

use glomers::prelude::*;

use crate::hardened::micro_op::execute;
use crate::hardened::store::Store;
use crate::{MicroOp, Write};

/// The part of a node that differs between steps: how writes are replicated, and which write wins.
pub trait Step: 'static {
    /// Commits the writes of a transaction that this node has executed. They are in order, and may
    /// include several writes to one register.
    fn commit(&self, writes: Vec<Write>, store: &mut Store, cx: &Context);

    /// Applies the writes that another node has sent.
    fn install(&self, sent: &Install, store: &mut Store, _cx: &Context) {
        store.overwrite(&sent.writes);
    }
}

/// The message that carries writes from node to node.
#[derive(Deserialize, Serialize)]
#[serde(tag = "type", rename = "install")]
pub struct Install {
    /// The clock reading in the transaction's timestamp. Steps 1 to 3 have none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub at: Option<u64>,
    /// The writes.
    pub writes: Vec<Write>,
}

/// The requests of clients and nodes.
#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
#[allow(missing_docs, reason = "the fields are those of the workload")]
pub enum Request {
    Txn { txn: Vec<MicroOp> },
    Install(Install),
}

/// The replies to clients and nodes.
#[derive(Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
#[allow(missing_docs, reason = "the fields are those of the workload")]
pub enum Reply {
    TxnOk { txn: Vec<MicroOp> },
    InstallOk,
}

/// A node that replicates writes according to a [`Step`].
pub struct StepNode<S> {
    step: S,
    store: RefCell<Store>,
}

impl<S: Step> StepNode<S> {
    /// Creates a node without values.
    pub fn new(step: S) -> Self {
        Self {
            step,
            store: RefCell::default(),
        }
    }
}

impl<S: Step> Node for StepNode<S> {
    type Request = Request;
    type Reply = Reply;

    /// Nothing is awaited, so no other transaction runs in between.
    async fn handle(&self, request: Request, cx: &Context) -> Result<Reply> {
        let mut store = self.store.borrow_mut();
        let reply = match request {
            Request::Txn { mut txn } => {
                let writes = execute(&mut txn, &store);
                self.step.commit(writes, &mut store, cx);
                Reply::TxnOk { txn }
            }
            Request::Install(sent) => {
                self.step.install(&sent, &mut store, cx);
                Reply::InstallOk
            }
        };
        store.show(cx);
        Ok(reply)
    }
}
