//! Compares the linearizability checker with a brute-force search that tries every order of the
//! calls.

use std::collections::VecDeque;
use std::fmt::Debug;

use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use test_support::seeds::{has_default_seeds, seeds};

use super::*;

const HISTORY_COUNT: u64 = 3000;

/// A FIFO queue of small numbers.
struct Queue;

/// An operation on a queue or multiset. `Result` serves only as a two-variant enum here: `Ok(item)`
/// adds an item, and `Err(response)` removes an item. The response is one of:
///
/// - `Some(Some(item))` if the call removed `item`.
/// - `Some(None)` if there was no item to remove.
/// - `None` if the call was never answered.
type QueueOp = Result<u8, Option<Option<u8>>>;

impl Model for Queue {
    type State = VecDeque<u8>;
    type Op = QueueOp;

    fn initial(&self) -> VecDeque<u8> {
        VecDeque::new()
    }

    fn step(&self, state: &VecDeque<u8>, op: &QueueOp) -> Vec<VecDeque<u8>> {
        let mut next = state.clone();
        match op {
            Ok(item) => next.push_back(*item),
            Err(response) => {
                let dequeued = next.pop_front();
                if response.is_some_and(|response| response != dequeued) {
                    return Vec::new();
                }
            }
        }
        vec![next]
    }

    /// Returns whether the `unanswered` operation could explain the result of `op`.
    fn may_explain(&self, unanswered: &QueueOp, op: &QueueOp) -> bool {
        match (unanswered, op) {
            (Ok(item), Err(response)) => response.is_none_or(|response| response == Some(*item)),
            (_, op) => op.is_err(),
        }
    }
}

/// A multiset. An unanswered removal may remove any item, so there are several possible next
/// states.
struct Bag;

impl Model for Bag {
    type State = Vec<u8>;
    type Op = QueueOp;

    fn initial(&self) -> Vec<u8> {
        Vec::new()
    }

    fn step(&self, state: &Vec<u8>, op: &QueueOp) -> Vec<Vec<u8>> {
        let without_item_at = |position: usize| {
            let mut next = state.clone();
            next.remove(position);
            next
        };
        match op {
            Ok(item) => {
                let mut next = state.clone();
                next.insert(next.partition_point(|other| other < item), *item);
                vec![next]
            }
            Err(Some(None)) => state.is_empty().then(Vec::new).into_iter().collect(),
            Err(Some(Some(item))) => {
                let position = state.iter().position(|other| other == item);
                position.map(without_item_at).into_iter().collect()
            }
            Err(None) if state.is_empty() => vec![Vec::new()],
            Err(None) => (0..state.len()).map(without_item_at).collect(),
        }
    }
}

/// Returns whether the `remaining` calls can be linearized, starting from `state`. Tries every
/// order.
fn is_linearizable<M: Model>(model: &M, state: &M::State, remaining: &[&Call<M::Op>]) -> bool {
    let Some(earliest_return) = remaining.iter().filter_map(|call| call.returned).min() else {
        return true;
    };
    (0..remaining.len())
        .filter(|&next| remaining[next].invoked < earliest_return)
        .any(|next| {
            let mut remaining = remaining.to_vec();
            let call = remaining.remove(next);
            model
                .step(state, &call.op)
                .into_iter()
                .any(|state| is_linearizable(model, &state, &remaining))
        })
}

/// Generates a random history of calls for `model`. Each answered call takes effect between its
/// invocation and its return. Some calls are never answered, and those may or may not take effect.
/// In some histories, the result of one call is corrupted.
///
/// `request` samples an operation. `respond` fills in the operation's correct result for a given
/// state. `corrupt` replaces that result with a random result.
fn generate_calls<M: Model<Op: Clone>>(
    model: &M,
    rng: &mut ChaCha8Rng,
    request: impl Fn(&mut ChaCha8Rng) -> M::Op,
    respond: impl Fn(&M::State, &M::Op) -> M::Op,
    corrupt: impl Fn(&mut ChaCha8Rng, &M::Op) -> M::Op,
) -> Vec<Call<M::Op>> {
    let count = rng.random_range(2..8);
    // An event is `(time, call index, kind)`. Each call has three events: it is invoked (kind 0),
    // takes effect (kind 1) and returns (kind 2).
    let mut events: Vec<(u32, usize, u8)> = Vec::new();
    for call in 0..count {
        let start = rng.random_range(0..30);
        let effect_time = start + rng.random_range(0..12);
        let end = effect_time + rng.random_range(0..12);
        events.extend([(start, call, 0), (effect_time, call, 1), (end, call, 2)]);
    }
    events.sort_unstable();
    let mut calls: Vec<_> = (0..count)
        .map(|_| Call {
            op: request(rng),
            invoked: 0,
            returned: None,
        })
        .collect();
    let mut state = model.initial();
    for (time, (_, call, kind)) in events.into_iter().enumerate() {
        let is_unanswered = call % 4 == 3;
        match kind {
            0 => calls[call].invoked = time,
            1 if !is_unanswered || rng.random_bool(0.5) => {
                let op = respond(&state, &calls[call].op);
                let next = model.step(&state, &op);
                state = next[rng.random_range(0..next.len())].clone();
                if !is_unanswered {
                    calls[call].op = op;
                }
            }
            2 if !is_unanswered => calls[call].returned = Some(time),
            _ => {}
        }
    }
    if rng.random_bool(0.6) {
        let call = rng.random_range(0..count);
        if calls[call].returned.is_some() {
            calls[call].op = corrupt(rng, &calls[call].op);
        }
    }
    calls
}

/// Asserts that both of the checker's entry points, `linearize` and `judge`, agree with the
/// brute-force search on one history. Returns whether the history is linearizable.
fn assert_matches_brute_force<M: Model<Op: PartialEq + Clone + Debug, State: Debug>>(
    model: &M,
    calls: &[Call<M::Op>],
) -> bool {
    let expected = is_linearizable(model, &model.initial(), &calls.iter().collect::<Vec<_>>());
    let outcome = linearize(model, calls, 1_000_000);
    assert_eq!(outcome == Outcome::Linearizable, expected, "{calls:#?}");
    // The closure lets the search continue until it has visited a million states.
    match judge(model, calls, &mut |visited| visited < 1_000_000) {
        Answer::Order(order) => {
            assert!(expected, "{calls:#?}");
            let answered = (0..calls.len()).filter(|&call| calls[call].returned.is_some());
            assert!(answered.into_iter().all(|call| order.contains(&call)));
            let mut states = vec![model.initial()];
            for (position, &call) in order.iter().enumerate() {
                let next = states
                    .iter()
                    .flat_map(|state| model.step(state, &calls[call].op));
                states = next.collect();
                assert!(
                    !states.is_empty(),
                    "{order:?} is not a linearization of {calls:#?}"
                );
                // The order must respect real time.
                let later_returns = order[position..]
                    .iter()
                    .filter_map(|&later| calls[later].returned);
                assert!(
                    later_returns
                        .min()
                        .is_none_or(|returned| calls[call].invoked < returned)
                );
            }
        }
        Answer::Contradiction {
            calls: counterexample,
            stuck,
            ..
        } => {
            assert!(!expected, "{calls:#?}");
            // `stuck` is the call that the search could not linearize.
            assert_eq!(outcome, Outcome::Stuck(stuck));
            assert!(counterexample.contains(&stuck));
            // The calls in the counterexample must be enough to rule out a linearization, even if
            // all other calls are treated as unanswered.
            let relaxed_calls: Vec<_> = (0..calls.len())
                .map(|call| Call {
                    returned: if counterexample.contains(&call) {
                        calls[call].returned
                    } else {
                        None
                    },
                    ..calls[call].clone()
                })
                .collect();
            let relaxed_calls: Vec<_> = relaxed_calls.iter().collect();
            assert!(
                !is_linearizable(model, &model.initial(), &relaxed_calls),
                "{counterexample:?} {calls:#?}"
            );
        }
        Answer::Stopped { .. } => panic!("undecided: {calls:#?}"),
    }
    expected
}

/// Asserts that the checker agrees with the brute-force search on many random histories of a queue
/// or multiset. `peek` takes a state and returns the next item to be removed.
fn assert_collection_matches_brute_force<M: Model<Op = QueueOp, State: Debug>>(
    model: &M,
    peek: impl Fn(&M::State) -> Option<u8>,
) {
    let mut valid_count = 0;
    for seed in seeds(HISTORY_COUNT) {
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        let request = |rng: &mut ChaCha8Rng| {
            if rng.random_bool(0.5) {
                Ok(rng.random_range(0..4))
            } else {
                Err(None)
            }
        };
        let respond = |state: &M::State, op: &QueueOp| match op {
            Ok(item) => Ok(*item),
            Err(_) => Err(Some(peek(state))),
        };
        let corrupt = |rng: &mut ChaCha8Rng, op: &QueueOp| match op {
            Ok(item) => Ok(*item),
            Err(_) => Err(Some(rng.random_bool(0.7).then(|| rng.random_range(0..4)))),
        };
        let calls = generate_calls(model, &mut rng, request, respond, corrupt);
        valid_count += u64::from(assert_matches_brute_force(model, &calls));
    }
    // Both verdicts must be common, or else the comparison proves little.
    if has_default_seeds() {
        assert!(
            (HISTORY_COUNT / 4..HISTORY_COUNT * 9 / 10).contains(&valid_count),
            "{valid_count} are valid"
        );
    }
}

#[test]
fn queue_verdicts_match_brute_force() {
    assert_collection_matches_brute_force(&Queue, |state| state.front().copied());
}

#[test]
fn nondeterministic_model_verdicts_match_brute_force() {
    assert_collection_matches_brute_force(&Bag, |state| state.first().copied());
}

#[test]
fn register_verdicts_match_brute_force() {
    let mut valid_count = 0;
    for seed in seeds(HISTORY_COUNT) {
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        // An operation on the register is a pair `(is_write, value)`.
        let op = |rng: &mut ChaCha8Rng| (rng.random_bool(0.5), rng.random_range(0..4));
        let respond = |state: &u32, &(is_write, value): &(bool, u32)| {
            (is_write, if is_write { value } else { *state })
        };
        let calls = generate_calls(&Register, &mut rng, op, respond, |rng, &(is_write, _)| {
            (is_write, rng.random_range(0..4))
        });
        valid_count += u64::from(assert_matches_brute_force(&Register, &calls));
    }
    if has_default_seeds() {
        assert!(
            (HISTORY_COUNT / 4..HISTORY_COUNT * 9 / 10).contains(&valid_count),
            "{valid_count} are valid"
        );
    }
}
