//! Kept only for backward compatibility. Read `src/programs/step2_whole.rs` instead.

use glomers::prelude::*;
use raft::StateMachine;

use crate::hardened::lists::{Lists, Transaction};
use crate::steps::node::Step;

/// Executes a transaction on a copy of the whole database, and then writes the copy back.
pub struct Whole;

impl Step for Whole {
    async fn execute(&self, txn: Transaction, cx: &Context) -> Result<Transaction> {
        let mut completed_ops = Vec::new();
        let apply_txn = |lists: Option<Lists>| {
            let mut lists = lists.unwrap_or_default();
            completed_ops = lists.apply(&txn);
            lists
        };
        cx.lin_kv().update("lists", apply_txn).await?;
        Ok(completed_ops)
    }
}
