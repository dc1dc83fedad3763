//! Public items that exist only for backward compatibility. Nothing else in this crate uses them.

#![allow(deprecated, reason = "these items build on each other and on `steps`")]

#[deprecated(note = "use `Variant`")]
pub mod steps;

use clap::ValueEnum;
use glomers::AnyNode;
use glomers::prelude::*;
use raft::{Disk, Options};
use serde::de::DeserializeOwned;

use crate::steps::node::Request;
use crate::{Reply, Variant, simple};

/// The one-file solution (`simple.rs`), with this crate's public [`Request`] and [`Reply`] in place of its own types.
#[derive(Default)]
pub struct Database(simple::MyNode);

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

/// The strategies of [`Variant`] without `Tree`. Callers may match on this type exhaustively, so it cannot grow.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Strategy {
    /// Store each list under its own key in lin-kv. Wrong: clients see partial transactions.
    Keys,
    /// Store all lists under one key in lin-kv, and update it with compare-and-set.
    Whole,
    /// The one-file solution: store an immutable tree in lin-kv, and swap its root with compare-and-set.
    #[value(alias = "root")]
    Simple,
    /// Replicate a log of transactions with Raft.
    Raft,
}

impl Strategy {
    /// The former name of [`Simple`](Self::Simple).
    #[allow(non_upper_case_globals, reason = "the alias is named like a variant")]
    pub const Root: Self = Self::Simple;

    /// Creates a node that uses this strategy, as [`Variant::node`] does.
    pub fn node<D: Disk>(
        self,
        cx: &Context,
        open_disk: impl FnOnce() -> Result<D>,
        options: Options,
    ) -> Result<AnyNode> {
        let variant = match self {
            Self::Keys => Variant::Keys,
            Self::Whole => Variant::Whole,
            Self::Simple => Variant::Simple,
            Self::Raft => Variant::Raft,
        };
        variant.node(cx, open_disk, options)
    }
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
