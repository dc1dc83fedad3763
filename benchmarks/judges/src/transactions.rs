//! Generates strictly serializable histories of list-append transactions.

use crate::rng::Rng;

/// The number of active keys, and the number of appends after which a key is replaced.
const KEYS: usize = 10;
const APPENDS_PER_KEY: u32 = 32;

/// A read of a key with the elements that it returned, or an append of an element to a key.
#[derive(Clone, Debug)]
pub enum Step {
    Read(u32, Vec<u32>),
    Append(u32, u32),
}

/// An entry of the history: a process invokes or completes a transaction.
pub struct Entry {
    pub process: usize,
    pub completes: bool,
    pub steps: Vec<Step>,
}

/// Generates `transactions` transactions by ten clients, and calls `yield_entry` with each entry.
pub fn each_entry(transactions: usize, seed: u64, mut yield_entry: impl FnMut(Entry)) {
    let mut rng = Rng::new(seed);
    let mut lists: Vec<(u32, Vec<u32>)> = (0..KEYS as u32).map(|key| (key, Vec::new())).collect();
    let mut next_key = KEYS as u32;
    let mut clients: Vec<Option<Vec<Step>>> = vec![None; 10];
    let (mut started, mut in_progress) = (0, 0);
    while started < transactions || in_progress > 0 {
        let process = rng.below(clients.len());
        if let Some(steps) = clients[process].take() {
            in_progress -= 1;
            yield_entry(Entry {
                process,
                completes: true,
                steps,
            });
        } else if started < transactions {
            // The transaction takes effect at its invocation, which is a valid linearization point.
            let steps = (0..=rng.below(4)).map(|_| {
                let (key, list) = &mut lists[rng.below(KEYS)];
                if rng.below(2) == 0 {
                    return Step::Read(*key, list.clone());
                }
                if list.len() as u32 == APPENDS_PER_KEY {
                    (*key, next_key) = (next_key, next_key + 1);
                    list.clear();
                }
                list.push(list.len() as u32 + 1);
                Step::Append(*key, list.len() as u32)
            });
            let steps: Vec<Step> = steps.collect();
            yield_entry(Entry {
                process,
                completes: false,
                steps: steps.clone(),
            });
            clients[process] = Some(steps);
            (started, in_progress) = (started + 1, in_progress + 1);
        }
    }
}
