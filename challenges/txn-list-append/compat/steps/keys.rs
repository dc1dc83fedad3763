//! Kept only for backward compatibility. Read `src/programs/step1_keys.rs` instead.

use glomers::prelude::*;
use raft::ExactJson;

use crate::hardened::lists::{Function, MicroOp, Transaction};
use crate::steps::node::Step;

/// Executes each micro-operation (a read or an append) as a separate lin-kv operation.
pub struct Keys;

impl Step for Keys {
    async fn execute(&self, txn: Transaction, cx: &Context) -> Result<Transaction> {
        let mut completed_ops = Vec::new();
        for MicroOp(function, key, element) in txn {
            let value = match function {
                Function::R => cx.lin_kv().read(&key).await?,
                Function::Append => {
                    let append = |list: Option<Vec<ExactJson>>| {
                        let mut list = list.unwrap_or_default();
                        list.push(element.clone());
                        list
                    };
                    cx.lin_kv().update(&key, append).await?;
                    Some(element)
                }
            };
            completed_ops.push(MicroOp(
                function,
                key,
                value.unwrap_or_else(ExactJson::null),
            ));
        }
        Ok(completed_ops)
    }
}
