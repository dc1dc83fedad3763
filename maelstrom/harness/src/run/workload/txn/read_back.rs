//! Reads the keys back for the recovery check, several in each transaction.
//!
//! The check reads four lists, or 20 registers, in one transaction, and up to 4,000 registers in all. A node that
//! refuses every such transaction is called stuck.

use std::sync::Arc;

use super::agreement::AgreementQuery;
use super::{KeyType, TxnListAppend, TxnRwRegister};
use crate::cluster::generator::Access;
use crate::run::workload::read_back::{KeyWrites, MAX_KEYS, Query, Reader, ValuesQuery, newest};
use crate::run::workload::{AnyWorkload, DataModel, Settings};

/// The number of registers per read request. The number is small so that the request does not time out, even if the
/// node makes a separate RPC for each register.
const REGISTERS_PER_REQUEST: usize = 20;

/// The maximum number of registers to compare across nodes. For scale, a Fly.io challenge writes about 2,000 registers.
const MAX_REGISTERS: usize = 4_000;

/// The number of lists per read request. With this limit, a read request is never larger than the workload's own
/// transactions.
const LISTS_PER_REQUEST: usize = 4;

pub(super) fn list_queries(keys: &[&KeyWrites], settings: &Settings) -> Vec<Box<dyn Query>> {
    newest(keys, MAX_KEYS)
        .chunks(LISTS_PER_REQUEST)
        .map(|keys| {
            let reader = reader(Arc::new(TxnListAppend), KeyType::List, keys, settings);
            Box::new(ValuesQuery::new(reader, DataModel::Lists, keys)) as Box<dyn Query>
        })
        .collect()
}

pub(super) fn register_queries(keys: &[&KeyWrites], settings: &Settings) -> Vec<Box<dyn Query>> {
    let step = keys.len().div_ceil(MAX_REGISTERS).max(1);
    let sampled_keys: Vec<&KeyWrites> = keys.iter().copied().step_by(step).collect();
    sampled_keys
        .chunks(REGISTERS_PER_REQUEST)
        .map(|keys| {
            let reader = reader(Arc::new(TxnRwRegister), KeyType::Register, keys, settings);
            Box::new(AgreementQuery::new(reader, keys)) as Box<dyn Query>
        })
        .collect()
}

fn reader(
    workload: AnyWorkload,
    key_type: KeyType,
    keys: &[&KeyWrites],
    settings: &Settings,
) -> Reader {
    let transaction =
        key_type.invocation(keys.iter().map(|key| Access::Read(key.key.unsigned_abs())));
    Reader::new(workload, settings, |_| vec![transaction.clone()])
        .expect("a transaction is one request")
}
