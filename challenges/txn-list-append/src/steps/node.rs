//! Shared code for the first two steps of the lesson: the client requests, the replies, and the node type.

use glomers::prelude::*;

use crate::hardened::lists::Transaction;

/// A request from a client.
#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Request {
    /// Executes a transaction.
    Txn {
        /// The transaction's micro-operations. Each read has `null` as its value.
        txn: Transaction,
    },
}

/// The reply to a client.
#[derive(Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Reply {
    /// The transaction was executed.
    TxnOk {
        /// The transaction, with the results of its reads filled in.
        txn: Transaction,
    },
}

/// A strategy for storing the lists and committing transactions. Steps 1 and 2 of the lesson each implement this trait.
#[allow(
    async_fn_in_trait,
    reason = "nodes are single-threaded, so the futures need no `Send` bound"
)]
pub trait Step: 'static {
    /// Executes a transaction, and returns it with the results of its reads filled in.
    async fn execute(&self, txn: Transaction, cx: &Context) -> Result<Transaction>;
}

/// A stateless node that executes transactions according to a [`Step`].
pub struct StepNode<S>(pub S);

impl<S: Step> Node for StepNode<S> {
    type Request = Request;
    type Reply = Reply;

    async fn handle(&self, Request::Txn { txn }: Request, cx: &Context) -> Result<Reply> {
        let txn = self.0.execute(txn, cx).await?;
        Ok(Reply::TxnOk { txn })
    }
}
