//! Checks for anomalies that the workload's checker cannot see.
//!
//! A register does not keep its earlier values. If no read separates two writes, the history does not show which
//! came first, so the checker cannot order them. But reading every register at the end reveals its final write,
//! which must have followed all its other writes.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::transaction::{Transaction, Transactions};

/// The final value of each register that has one.
pub type FinalState = BTreeMap<i64, i64>;

/// Returns the state that the final reads observed.
///
/// # Errors
///
/// Returns an error if a final read is missing or unanswered, or if two disagree because the nodes did not
/// converge.
pub fn final_state(transactions: &Transactions) -> Result<FinalState, String> {
    let mut final_reads = transactions.all.iter().filter(|t| t.is_final);
    if final_reads.clone().any(|t| t.completed.is_none()) {
        return Err("a final read was not answered".to_owned());
    }
    let first = final_reads.next().ok_or("there were no final reads")?;
    for other in final_reads {
        for (key, value) in &first.reads {
            if other.reads.get(key) != Some(value) {
                let other = other.reads.get(key);
                return Err(format!("register {key} holds {value:?} and {other:?}"));
            }
        }
    }
    let final_values = first.reads.iter();
    Ok(final_values
        .filter_map(|(&key, &value)| Some((key, value?)))
        .collect())
}

/// Finds Adya's G0, a cycle of transactions in which each one's write is overwritten by the next. *Read
/// uncommitted* forbids it.
pub fn write_cycle(transactions: &Transactions, state: &FinalState) -> Option<Vec<usize>> {
    let mut successors = vec![Vec::new(); transactions.all.len()];
    let mut predecessors = vec![0_usize; transactions.all.len()];
    for (first, transaction) in transactions.all.iter().enumerate() {
        for (key, value) in &transaction.writes {
            let last = state.get(key).filter(|last| *last != value);
            let last = last.and_then(|&last| transactions.writer(*key, last));
            if let Some(last) = last.filter(|last| *last != first) {
                successors[first].push(last);
                predecessors[last] += 1;
            }
        }
    }
    // Kahn's algorithm repeatedly removes transactions without predecessors. The remaining transactions are on a
    // cycle or reachable from one.
    let mut ready: Vec<usize> = (0..predecessors.len())
        .filter(|&index| predecessors[index] == 0)
        .collect();
    while let Some(index) = ready.pop() {
        for &next in &successors[index] {
            predecessors[next] -= 1;
            if predecessors[next] == 0 {
                ready.push(next);
            }
        }
    }
    let remaining: Vec<usize> = (0..predecessors.len())
        .filter(|&index| predecessors[index] > 0)
        .collect();
    (!remaining.is_empty()).then_some(remaining)
}

/// Finds fractured reads, in which a transaction sees one write of another transaction but misses a second.
/// *Monotonic atomic view* forbids this in one order of the two reads, and *read atomic* forbids it in both.
pub fn fractured_reads(transactions: &Transactions) -> Vec<String> {
    let mut anomalies = Vec::new();
    for transaction in &transactions.all {
        for (&seen_key, &seen_value) in &transaction.reads {
            let writer =
                seen_value.and_then(|seen_value| transactions.writer(seen_key, seen_value));
            let Some(writer) = writer.map(|writer| &transactions.all[writer]) else {
                continue;
            };
            let find_fracture = |(key, value): (&i64, &i64)| {
                let read = *transaction.reads.get(key)?;
                let is_stale = read != Some(*value) && is_older(writer, *key, read);
                is_stale.then(|| {
                    format!("{transaction:?} saw {seen_key} of {writer:?}, but {key} from before")
                })
            };
            anomalies.extend(writer.writes.iter().filter_map(find_fracture));
        }
    }
    anomalies
}

/// Returns whether `value` certainly predates `writer`'s write to the register. That is the case if the register
/// was still empty, or if `writer` itself read `value`.
fn is_older(writer: &Transaction, key: i64, value: Option<i64>) -> bool {
    value.is_none() || writer.reads.get(&key) == Some(&value)
}

/// Finds writes that lost to an earlier write. The winner was acknowledged more than `tolerance` before the loser
/// was invoked, yet it is the register's final value.
pub fn writes_lost_to_older(
    transactions: &Transactions,
    state: &FinalState,
    tolerance: Duration,
) -> Vec<String> {
    let mut anomalies = Vec::new();
    for later in transactions.all.iter().filter(|t| t.completed.is_some()) {
        for (&key, &value) in &later.writes {
            let last = state.get(&key).copied().filter(|last| *last != value);
            let writer = last.and_then(|last| transactions.writer(key, last));
            let Some(writer) = writer.map(|writer| &transactions.all[writer]) else {
                continue;
            };
            let is_earlier = |at: Duration| at + tolerance < later.invoked;
            if writer.completed.is_some_and(is_earlier) {
                anomalies.push(format!("register {key}: {writer:?} won over {later:?}"));
            }
        }
    }
    anomalies
}

mod tests {
    use super::*;

    /// Creates a transaction from its reads and writes.
    fn txn(reads: &[(i64, Option<i64>)], writes: &[(i64, i64)]) -> Transaction {
        Transaction {
            completed: Some(Duration::ZERO),
            reads: reads.iter().copied().collect(),
            writes: writes.iter().copied().collect(),
            ..Transaction::default()
        }
    }

    fn final_read(reads: &[(i64, Option<i64>)]) -> Transaction {
        Transaction {
            is_final: true,
            ..txn(reads, &[])
        }
    }

    #[test]
    fn final_reads_must_agree() {
        let one = final_read(&[(1, Some(5)), (2, None)]);
        let same = Transactions::new(vec![one.clone(), one.clone()]);
        assert_eq!(final_state(&same), Ok(FinalState::from([(1, 5)])));
        let other = final_read(&[(1, Some(6)), (2, None)]);
        assert!(final_state(&Transactions::new(vec![one, other])).is_err());
        let unanswered = Transaction {
            completed: None,
            ..final_read(&[])
        };
        assert!(final_state(&Transactions::new(vec![unanswered])).is_err());
        assert!(final_state(&Transactions::default()).is_err());
    }

    /// Two transactions write to two registers, and each is the last to write to one of them.
    #[test]
    fn write_cycle_is_found_in_the_final_state() {
        let both = |value| txn(&[], &[(1, value), (2, value)]);
        let transactions = Transactions::new(vec![both(10), both(20)]);
        let cycle = |state| write_cycle(&transactions, &FinalState::from(state));
        assert_eq!(cycle([(1, 10), (2, 20)]), Some(vec![0, 1]));
        assert_eq!(cycle([(1, 20), (2, 20)]), None);
        assert_eq!(cycle([(1, 10), (2, 10)]), None);
    }

    #[test]
    fn fractured_read_is_distinguished_from_a_read_of_a_newer_value() {
        let writer = txn(&[(3, Some(7))], &[(1, 10), (2, 10), (3, 10)]);
        let other = txn(&[], &[(2, 20), (3, 7)]);
        let fractures = |reads: &[_]| {
            let reader = txn(reads, &[]);
            let all = vec![writer.clone(), other.clone(), reader];
            fractured_reads(&Transactions::new(all)).len()
        };
        assert_eq!(fractures(&[(1, Some(10)), (2, None)]), 1);
        assert_eq!(fractures(&[(1, Some(10)), (3, Some(7))]), 1);
        assert_eq!(fractures(&[(1, Some(10)), (2, Some(10))]), 0);
        // This read is not fractured, because value 20 may have been written after value 10.
        assert_eq!(fractures(&[(1, Some(10)), (2, Some(20))]), 0);
    }

    #[test]
    fn write_that_lost_to_an_earlier_one_is_found() {
        let write_at = |value, ms| Transaction {
            invoked: Duration::from_millis(ms),
            completed: Some(Duration::from_millis(ms + 1)),
            ..txn(&[], &[(1, value)])
        };
        let transactions = Transactions::new(vec![write_at(10, 0), write_at(20, 100)]);
        let writes_lost_to_older = |last| {
            let state = FinalState::from([(1, last)]);
            writes_lost_to_older(&transactions, &state, Duration::from_millis(2)).len()
        };
        assert_eq!(writes_lost_to_older(10), 1);
        assert_eq!(writes_lost_to_older(20), 0);
    }
}
