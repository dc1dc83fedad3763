//! Generates strictly serializable histories of list-append transactions.

use crate::rng::Rng;

/// The number of keys that are in use at any time.
const ACTIVE_KEYS: usize = 10;

/// The maximum number of appends to one key. A key that has reached this limit is replaced with a fresh key.
const APPENDS_PER_KEY: u32 = 32;

/// One operation within a transaction.
#[derive(Clone, Debug)]
pub enum MicroOp {
    /// A read: `(key, list that was read)`.
    Read(u32, Vec<u32>),
    /// An append: `(key, new element)`.
    Append(u32, u32),
}

/// A history entry: the invocation or the completion of a transaction.
pub struct Entry {
    pub process: usize,
    pub is_completion: bool,
    pub micro_ops: Vec<MicroOp>,
}

/// Generates a history of `txn_count` transactions by ten clients, and passes each history entry to `on_entry`.
pub fn for_each_entry(txn_count: usize, seed: u64, mut on_entry: impl FnMut(Entry)) {
    let mut rng = Rng::new(seed);
    let mut lists: Vec<(u32, Vec<u32>)> = (0..ACTIVE_KEYS as u32)
        .map(|key| (key, Vec::new()))
        .collect();
    let mut next_key = ACTIVE_KEYS as u32;
    let mut pending_txn_by_client: Vec<Option<Vec<MicroOp>>> = vec![None; 10];
    let mut started_count = 0;
    let mut pending_count = 0;
    while started_count < txn_count || pending_count > 0 {
        let process = rng.below(pending_txn_by_client.len());
        if let Some(micro_ops) = pending_txn_by_client[process].take() {
            pending_count -= 1;
            on_entry(Entry {
                process,
                is_completion: true,
                micro_ops,
            });
        } else if started_count < txn_count {
            // The transaction takes effect at its invocation, which is a valid linearization point.
            let micro_ops = (0..=rng.below(4)).map(|_| {
                let (key, list) = &mut lists[rng.below(ACTIVE_KEYS)];
                if rng.below(2) == 0 {
                    return MicroOp::Read(*key, list.clone());
                }
                if list.len() as u32 == APPENDS_PER_KEY {
                    *key = next_key;
                    next_key += 1;
                    list.clear();
                }
                list.push(list.len() as u32 + 1);
                MicroOp::Append(*key, list.len() as u32)
            });
            let micro_ops: Vec<MicroOp> = micro_ops.collect();
            on_entry(Entry {
                process,
                is_completion: false,
                micro_ops: micro_ops.clone(),
            });
            pending_txn_by_client[process] = Some(micro_ops);
            started_count += 1;
            pending_count += 1;
        }
    }
}
