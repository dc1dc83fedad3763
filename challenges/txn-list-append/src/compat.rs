//! Public items that exist only for backward compatibility. Nothing else in this crate uses them.

use glomers::prelude::*;
use serde::de::DeserializeOwned;

use crate::node::{Reply, Request};
use crate::{Strategy, simple};

/// The one-file solution (`simple.rs`), with this crate's public [`Request`] and [`Reply`] in place of its own types.
#[derive(Default)]
pub struct Database(simple::Database);

impl Node for Database {
    type Request = Request;
    type Reply = Reply;

    async fn handle(&self, Request::Txn { txn }: Request, cx: &Context) -> Result<Reply> {
        let txn = convert(&txn).map_err(|error| Error::malformed_request(error.to_string()))?;
        let simple::Reply::TxnOk { txn } = self.0.handle(simple::Request::Txn { txn }, cx).await?;
        let txn = convert(&txn).map_err(|error| Error::crash(error.to_string()))?;
        Ok(Reply::TxnOk { txn })
    }

    async fn background(&self, cx: &Context) {
        self.0.background(cx).await;
    }
}

/// Converts between two types that have the same JSON form.
fn convert<T: DeserializeOwned>(value: &impl Serialize) -> serde_json::Result<T> {
    serde_json::from_str(&serde_json::to_string(value)?)
}

impl Strategy {
    /// The former name of [`Simple`](Self::Simple).
    #[allow(non_upper_case_globals, reason = "the alias is named like a variant")]
    pub const Root: Self = Self::Simple;
}

/// The deprecated names that `hardened` re-exports.
pub mod hardened {
    use crate::RaftNode;

    /// Deprecated name of [`RaftNode`].
    #[deprecated(since = "0.2.0", note = "renamed to `RaftNode`")]
    pub type OnLog = RaftNode;
}

/// The former module of the one-file solution.
pub mod root {
    use crate::Database;

    /// Deprecated name of [`Database`].
    #[deprecated(since = "0.2.0", note = "renamed to `Database`")]
    pub type OnRoot = Database;
}
