//! Kept only for backward compatibility. This is the node that runs a [`Step`].

use glomers::prelude::*;

use crate::hardened::lists::Transaction;

pub use crate::hardened::Reply;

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

/// A strategy for storing the lists and committing transactions.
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
