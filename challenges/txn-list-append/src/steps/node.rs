//! The requests of clients, and the node of the first two steps.

use glomers::prelude::*;

use crate::hardened::lists::Transaction;

/// A request from a client.
#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Request {
    /// Executes a transaction.
    Txn {
        /// Its micro-operations; the values of reads are `null`.
        txn: Transaction,
    },
}

/// The reply to a client.
#[derive(Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Reply {
    /// The transaction was executed.
    TxnOk {
        /// The transaction, with the values of its reads.
        txn: Transaction,
    },
}

/// A way to store the lists and commit transactions.
#[allow(
    async_fn_in_trait,
    reason = "nodes are single-threaded, so no bound is missing"
)]
pub trait Step: 'static {
    /// Executes a transaction, and returns it with the values of its reads.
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
