//! Kept only for backward compatibility. This is the node that runs a [`Step`].

use std::cell::RefCell;

use glomers::prelude::*;

use crate::hardened::micro_op::execute;
use crate::hardened::store::Store;
use crate::{MicroOp, Write};

/// A strategy, which decides how writes are replicated, and which of two conflicting writes wins.
pub trait Step: 'static {
    /// Commits the writes of a transaction that this node has executed. The writes are in program order, and may
    /// include several writes to one register.
    fn commit(&self, writes: Vec<Write>, store: &mut Store, cx: &Context);

    /// Applies the writes that another node has sent.
    fn install(&self, message: &Install, store: &mut Store, _cx: &Context) {
        store.overwrite(&message.writes);
    }
}

/// A message that asks another node to install (apply) writes.
#[derive(Deserialize, Serialize)]
#[serde(tag = "type", rename = "install")]
pub struct Install {
    /// The transaction's commit time, according to the sender's logical clock. It is `None` if the sender has no
    /// clock.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub at: Option<u64>,
    /// The writes to apply.
    pub writes: Vec<Write>,
}

/// A request from a client or another node.
#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
#[allow(
    missing_docs,
    reason = "the workload's protocol documents these fields"
)]
pub enum Request {
    Txn { txn: Vec<MicroOp> },
    Install(Install),
}

/// A reply to a client or another node.
#[derive(Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
#[allow(
    missing_docs,
    reason = "the workload's protocol documents these fields"
)]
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
    /// Creates a node whose registers are all empty.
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

    /// Handles a request. This method never awaits, so transactions cannot interleave.
    async fn handle(&self, request: Request, cx: &Context) -> Result<Reply> {
        let mut store = self.store.borrow_mut();
        let reply = match request {
            Request::Txn { mut txn } => {
                let writes = execute(&mut txn, &store);
                self.step.commit(writes, &mut store, cx);
                Reply::TxnOk { txn }
            }
            Request::Install(message) => {
                self.step.install(&message, &mut store, cx);
                Reply::InstallOk
            }
        };
        store.report_state(cx);
        Ok(reply)
    }
}
