//! The hardened solution: a replicated log of transactions.
//!
//! The [`raft`] crate replicates the log, as in the lin-kv lesson. A whole transaction goes into one log entry, which
//! makes the transaction atomic. This module only has to decide which transactions need a log entry.

mod lists;

use glomers::prelude::*;
use raft::{Message, Options, Replica};

use crate::hardened::lists::{Lists, Transaction};

/// The default timeout of a transaction. It is a little shorter than the five seconds that Maelstrom's clients wait.
pub const REQUEST_TIMEOUT: Duration = Duration::from_millis(4_500);

/// A request from a client, or a message from another node.
#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Request {
    /// Executes a transaction.
    Txn {
        /// The transaction's micro-operations. In a request, the value of each read is `null`.
        txn: Transaction,
    },
    /// A message between replicas.
    Raft(Message<Lists>),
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

/// A node that keeps a replica of all lists, and uses Raft to keep the replicas consistent.
pub struct RaftNode(Replica<Lists>);

impl RaftNode {
    /// Creates the node from the contents of its disk.
    ///
    /// # Errors
    ///
    /// Returns an error if the disk is unreadable or corrupt.
    pub fn new(cx: &Context, options: Options) -> Result<Self> {
        Ok(Self(Replica::new(cx, options)?))
    }
}

impl Node for RaftNode {
    type Request = Request;
    type Reply = Option<Reply>;

    async fn handle(&self, request: Request, cx: &Context) -> Result<Option<Reply>> {
        if let Request::Txn { txn } = &request {
            lists::check_reads(txn)?;
        }
        let txn = match request {
            // A read-only transaction needs no log entry. `read` waits until this replica is up to date.
            Request::Txn { txn } if lists::is_read_only(&txn) => {
                self.0.read(|lists| lists.view(&txn)).await?
            }
            Request::Txn { txn } => self.0.execute(txn).await?,
            Request::Raft(message) => {
                cx.refuse_clients()?;
                self.0.receive(cx.sender(), message);
                return Ok(None);
            }
        };
        Ok(Some(Reply::TxnOk { txn }))
    }

    async fn background(&self, cx: &Context) {
        cx.wait_for_cluster().await;
        self.0.run(cx).await;
    }
}
