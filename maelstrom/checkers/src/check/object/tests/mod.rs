//! Tests the linearizability search on a register. A *call* is an operation with an invocation time
//! and, usually, a return time. A call without a return time is *unanswered*. It may take effect at
//! any time after its invocation, or never.
//!
//! The last argument of `linearize` is the budget: the maximum number of states to visit.
//! `Outcome::Stuck(i)` means that call `i` cannot be linearized.

use super::*;

const WRITE: bool = true;
const READ: bool = false;

/// A register whose initial value is 0. The operation `(WRITE, v)` writes `v`, and `(READ, v)` is a
/// read that returns `v`.
struct Register;

impl Model for Register {
    type State = u32;
    type Op = (bool, u32);

    fn initial(&self) -> u32 {
        0
    }

    fn step(&self, state: &u32, &(is_write, value): &(bool, u32)) -> Vec<u32> {
        if is_write || *state == value {
            vec![value]
        } else {
            Vec::new()
        }
    }
}

fn call(op: (bool, u32), invoked: usize, returned: Option<usize>) -> Call<(bool, u32)> {
    Call {
        op,
        invoked,
        returned,
    }
}

#[test]
fn concurrent_read_may_see_either_value() {
    for read_value in [0, 1] {
        let calls = [
            call((WRITE, 1), 0, Some(3)),
            call((READ, read_value), 1, Some(2)),
        ];
        assert_eq!(linearize(&Register, &calls, 100), Outcome::Linearizable);
    }
}

#[test]
fn read_must_see_completed_write() {
    let calls = [call((WRITE, 1), 0, Some(1)), call((READ, 0), 2, Some(3))];
    assert_eq!(linearize(&Register, &calls, 100), Outcome::Stuck(1));
}

#[test]
fn unanswered_write_may_take_effect_at_any_time_or_never() {
    for read_values in [[0, 0], [0, 1], [1, 1]] {
        let mut calls = vec![call((WRITE, 1), 0, None)];
        calls.extend((0..2).map(|i| call((READ, read_values[i]), 2 * i + 1, Some(2 * i + 2))));
        assert_eq!(linearize(&Register, &calls, 100), Outcome::Linearizable);
    }
    let reverted_write = [
        call((WRITE, 1), 0, None),
        call((READ, 1), 1, Some(2)),
        call((READ, 0), 3, Some(4)),
    ];
    assert_eq!(
        linearize(&Register, &reverted_write, 100),
        Outcome::Stuck(2)
    );
}

#[test]
fn exhausted_budget_gives_undecided_outcome() {
    let mut calls: Vec<_> = (0..12).map(|i| call((WRITE, i), 0, None)).collect();
    calls.extend((0..12).map(|i| call((READ, i), 1, Some(2 + i as usize))));
    assert_eq!(linearize(&Register, &calls, 5), Outcome::Undecided);
    assert_eq!(linearize(&Register, &calls, 10_000), Outcome::Linearizable);
}

/// With hundreds of unanswered writes, the search has hundreds of choices before each read. The
/// search must still reach a verdict within its budget.
#[test]
fn many_unanswered_calls_stay_within_budget() {
    for value_count in [4, 1000] {
        let mut calls: Vec<_> = (0..200)
            .map(|i| call((WRITE, i % value_count), 0, None))
            .collect();
        for i in 0..100 {
            let start = 10 * i + 1;
            calls.push(call((WRITE, 5000 + i as u32), start, Some(start + 4)));
            calls.push(call((WRITE, 6000 + i as u32), start + 1, Some(start + 3)));
            calls.push(call((READ, 5000 + i as u32), start + 5, Some(start + 6)));
        }
        assert_eq!(linearize(&Register, &calls, 100_000), Outcome::Linearizable);
        // Add a stale read: it returns 5000, although the register holds 5099 by then.
        calls.push(call((READ, 5000), 2000, Some(2001)));
        // `judge` is like `linearize`, but also returns a counterexample. It searches for as long
        // as the closure returns true.
        let answer = judge(&Register, &calls, &mut |visited| visited < 300_000);
        let Answer::Contradiction {
            calls: counterexample,
            stuck,
            states,
        } = answer
        else {
            panic!("expected a contradiction for a stale read: {answer:?}");
        };
        // The stale read is the call that cannot be linearized. `states` lists the values that the
        // register could hold at that point.
        assert_eq!((stuck, states), (calls.len() - 1, vec![5099]));
        assert!(counterexample.contains(&stuck));
    }
}

#[test]
fn counterexample_omits_irrelevant_calls() {
    let mut calls: Vec<_> = (0..20)
        .map(|i| call((WRITE, i), 2 * i as usize, Some(2 * i as usize + 1)))
        .collect();
    calls.push(call((WRITE, 99), 0, None));
    calls.push(call((READ, 7), 100, Some(101)));
    let answer = judge(&Register, &calls, &mut |_| true);
    let Answer::Contradiction {
        calls: counterexample,
        stuck: 21,
        states,
    } = answer
    else {
        panic!("{answer:?}");
    };
    // The counterexample lists three calls by index: the write of 7, one later write, and the read
    // of 7.
    assert!(
        matches!(counterexample[..], [7, 8..20, 21]),
        "{counterexample:?}"
    );
    assert_eq!(states, [19]);
}

mod oracle;
