//! Compares `UniqueWrites` with a brute-force search. `UniqueWrites` is a fast linearizability check for registers in
//! which each value is written at most once.
//!
//! A *call* is one operation on the register. A call is *unanswered* if it never returned, so it may or may not have
//! taken effect.

use expect_test::{Expect, expect};
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use test_support::seeds::{has_default_seeds, seeds};

use super::history;
use super::oracle::is_linearizable;
use crate::check::linearizable;
use crate::check::linearizable::explain;
use crate::check::linearizable::model::{RegisterOp, Symbol};
use crate::check::linearizable::problem::Call;
use crate::check::linearizable::register::{self, INITIAL_SYMBOL};
use crate::check::linearizable::unique_writes::{UniqueWrites, Violation};

/// Generates random calls on a register. Returns the calls and the number of possible values.
/// Values are numbered from 0, so every value in the calls is less than that number.
///
/// A few writes are lost, so they never return or take effect. Each of the remaining calls takes effect between its
/// invocation and its return. For half of the seeds, one read is then changed to return a random value.
fn generate_calls(seed: u64) -> (Vec<Call>, usize) {
    let mut rng = ChaCha8Rng::seed_from_u64(seed);
    let mut state = INITIAL_SYMBOL;
    let mut next_value = 1;
    let mut calls: Vec<Call> = Vec::new();
    let max_delay = rng.random_range(1..6);
    for index in 0..rng.random_range(2..10) {
        let (op, new_state) = match rng.random_range(0..5) {
            0 | 1 => (RegisterOp::Read(state), state),
            2 => (RegisterOp::Cas(state, next_value), next_value),
            3 if state != INITIAL_SYMBOL => (RegisterOp::Cas(state, state), state),
            _ => (RegisterOp::Write(next_value), next_value),
        };
        next_value += Symbol::from(new_state == next_value);
        let is_lost = rng.random_bool(0.1) && op.written_value().is_some();
        state = if is_lost { state } else { new_state };
        // Each timestamp includes the call's index and `is_return`, which makes all timestamps
        // unique. `is_return` is 0 for the invocation and 1 for the return.
        let timestamp = |time: usize, is_return: usize| (time * 10 + index) * 2 + is_return;
        calls.push(Call {
            op,
            invoked: timestamp(10 + index - rng.random_range(0..max_delay), 0),
            returned: (!is_lost && rng.random_bool(0.9))
                .then(|| timestamp(10 + index + rng.random_range(0..max_delay), 1)),
        });
    }
    if rng.random_bool(0.5) {
        let reads = calls
            .iter_mut()
            .filter(|call| matches!(call.op, RegisterOp::Read(_)));
        for read in reads.take(1) {
            read.op = RegisterOp::Read(rng.random_range(INITIAL_SYMBOL..=next_value));
        }
    }
    calls.sort_by_key(|call| call.invoked);
    (calls, next_value as usize + 1)
}

/// Returns the calls that were invoked before time `end`. A call that has not returned by then becomes unanswered.
fn prefix_before(calls: &[Call], end: usize) -> Vec<Call> {
    let invoked_calls = calls.iter().filter(|call| call.invoked < end);
    let truncated = invoked_calls.map(|call| Call {
        returned: call.returned.filter(|time| *time < end),
        ..*call
    });
    truncated.collect()
}

/// Asserts that `order`, a list of indexes into `calls`, is a valid linearization. It must follow the register's
/// semantics, respect real time, and include every answered call.
fn assert_valid_linearization(calls: &[Call], order: &[usize], seed: u64) {
    let mut state = INITIAL_SYMBOL;
    let mut latest_invocation = 0;
    for &call in order {
        let Call {
            op,
            invoked,
            returned,
        } = calls[call];
        state = op
            .step(state)
            .unwrap_or_else(|| panic!("seed {seed}: {calls:?}"));
        latest_invocation = latest_invocation.max(invoked);
        assert!(
            returned.is_none_or(|time| time > latest_invocation),
            "seed {seed}"
        );
    }
    let answered = (0..calls.len()).filter(|&call| calls[call].returned.is_some());
    assert!(
        answered.into_iter().all(|call| order.contains(&call)),
        "seed {seed}"
    );
}

/// Asserts that the history stops being linearizable exactly when the violating call returns. Also asserts that the
/// calls in `violation.conflict` are a counterexample: even without the other calls, they are not linearizable.
fn assert_violation(calls: &[Call], violation: &Violation, seed: u64) {
    let end = calls[violation.call]
        .returned
        .expect("the violating call has returned");
    let prefix = prefix_before(calls, end);
    assert!(is_linearizable(&prefix), "seed {seed}");
    assert!(
        !is_linearizable(&prefix_before(calls, end + 1)),
        "seed {seed}"
    );
    // `violation.states` lists the values that the register could hold just before the violating call returns. Verify
    // each value by appending a read that returns it.
    for &state in &violation.states {
        let final_read = Call {
            op: RegisterOp::Read(state),
            invoked: end,
            returned: Some(end + 1),
        };
        assert!(
            is_linearizable(&[&prefix[..], &[final_read]].concat()),
            "seed {seed}: {state}"
        );
    }
    let conflict_calls: Vec<_> = violation
        .conflict
        .calls
        .iter()
        .map(|&call| calls[call])
        .collect();
    let is_written = |value| {
        conflict_calls
            .iter()
            .any(|call| call.op.written_value() == Some(value))
    };
    // A `cas` may expect a value that none of the conflict's calls wrote. That alone would make the
    // calls nonlinearizable, and the assertion below would prove nothing. Treat such a `cas` as a
    // plain write instead.
    let counterexample = prefix_before(&conflict_calls, end + 1)
        .into_iter()
        .map(|call| Call {
            op: match call.op {
                RegisterOp::Cas(from, to) if from != INITIAL_SYMBOL && !is_written(from) => {
                    RegisterOp::Write(to)
                }
                op => op,
            },
            ..call
        });
    let counterexample: Vec<_> = counterexample.collect();
    assert!(
        !is_linearizable(&counterexample),
        "seed {seed}: {:?} {counterexample:?}",
        violation.conflict.reason
    );
}

#[test]
fn verdict_and_order_match_brute_force() {
    let mut valid = 0;
    let mut invalid = 0;
    for seed in seeds(6_000) {
        let (calls, value_count) = generate_calls(seed);
        let unique_writes =
            UniqueWrites::new(&calls, value_count).expect("every value is set once");
        match unique_writes.linearize() {
            Ok(order) => {
                assert!(is_linearizable(&calls), "seed {seed}: {calls:?}");
                assert_valid_linearization(&calls, &order, seed);
                valid += 1;
            }
            Err(violation) => {
                assert!(
                    !is_linearizable(&calls),
                    "seed {seed}: {calls:?} {violation:?}"
                );
                assert_violation(&calls, &violation, seed);
                invalid += 1;
            }
        }
    }
    if has_default_seeds() {
        assert!(
            valid > 1_000 && invalid > 1_000,
            "{valid} valid, {invalid} invalid"
        );
    }
}

#[test]
fn duplicate_values_disable_the_fast_check() {
    let call = |op, time| Call {
        op,
        invoked: time,
        returned: None,
    };
    let duplicate_writes = [
        call(RegisterOp::Write(1), 0),
        call(RegisterOp::Cas(2, 1), 1),
    ];
    assert!(UniqueWrites::new(&duplicate_writes, 3).is_none());
    assert!(UniqueWrites::new(&duplicate_writes[..1], 3).is_some());
    assert!(UniqueWrites::new(&[call(RegisterOp::Write(INITIAL_SYMBOL), 0)], 1).is_none());
}

#[track_caller]
fn assert_explanation(entries: &str, expected: Expect) {
    let history = history(entries);
    let options = linearizable::Options::default();
    let keys = register::by_key(&history, &options);
    let unique_writes = UniqueWrites::new(&keys[0].calls, keys[0].symbols.values.len());
    let violation = unique_writes
        .expect("every value is set once")
        .linearize()
        .expect_err("there is no order");
    expected.assert_eq(&explain::explain_unique_writes_violation(&keys[0], violation).text);
}

#[test]
fn explanation_shows_conflicting_values() {
    assert_explanation(
        "0 invoke write 1
         0 ok write 1
         0 invoke cas [1 2]
         0 ok cas [1 2]
         0 invoke write 3
         0 ok write 3
         1 invoke read
         1 ok read 2",
        expect![[r#"
            key 0 is not linearizable: read 2 (process 1, 6.000–7.000 ms) fits no order of the operations.
            The 3 operations on this key that ended earlier can be ordered.
            But write 3 had ended when read 2 began, and write 1 when write 3 began: each value would have to come before the other.
            No other operation sets these values, so these operations cannot be ordered:
                ├─┤              write 1     process 0, 0.000–1.000 ms
                    ├─┤          cas 1 to 2  process 0, 2.000–3.000 ms
                        ├─┤      write 3     process 0, 4.000–5.000 ms
                            ├─┤  read 2      process 1, 6.000–7.000 ms  <- impossible
        "#]],
    );
    assert_explanation(
        "0 invoke write 1
         0 ok write 1
         0 invoke cas [1 2]
         0 ok cas [1 2]
         1 invoke read
         1 ok read 1",
        expect![[r#"
            key 0 is not linearizable: read 1 (process 1, 4.000–5.000 ms) fits no order of the operations.
            The 2 operations on this key that ended earlier can be ordered.
            But cas 1 to 2 had ended when read 1 began, although the values require the opposite order.
            No other operation sets these values, so these operations cannot be ordered:
                ├─┤          write 1     process 0, 0.000–1.000 ms
                    ├─┤      cas 1 to 2  process 0, 2.000–3.000 ms
                        ├─┤  read 1      process 1, 4.000–5.000 ms  <- impossible
        "#]],
    );
    assert_explanation(
        "0 invoke write 1
         0 fail write 1
         1 invoke read
         1 ok read 1",
        expect![[r#"
            key 0 is not linearizable: read 1 (process 1, 2.000–3.000 ms) fits no order of the operations.
            Only a failed operation would have set the value: write 1 (process 0, 0.000–1.000 ms).
            No other operation sets these values, so these operations cannot be ordered:
                ├─┤  read 1  process 1, 2.000–3.000 ms  <- impossible
        "#]],
    );
}
