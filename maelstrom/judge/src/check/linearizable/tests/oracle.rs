//! Compares the checker with an independent implementation on small random histories.

use std::collections::BTreeSet;

use super::simulated::{self, Clients};
use crate::check::linearizable;
use crate::check::linearizable::configuration::ReuseLimit;
use crate::check::linearizable::model::{RegisterOp, Symbol};
use crate::check::linearizable::problem::{Call, Problem};
use crate::check::linearizable::register::{self, NIL};
use crate::check::linearizable::search::{Outcome, search};
use crate::check::linearizable::sweep::sweep;
use crate::check::linearizable::window;
use crate::check::linearizable::{check, check_within};
use crate::check::{Analysis, Verdict};
use crate::history::History;

/// Returns the number of seeds per property. The environment variable `EDDY_SEEDS` overrides it.
fn seeds() -> u64 {
    let configured = std::env::var("EDDY_SEEDS")
        .ok()
        .and_then(|n| n.parse().ok());
    configured.unwrap_or(2_000)
}

fn calls(history: &History) -> Vec<Call> {
    let options = linearizable::Options::default();
    let mut keys = register::by_key(history, &options);
    let [key] = keys.as_mut_slice() else {
        panic!("a simulated history has one key");
    };
    assert_eq!(
        key.unsupported, None,
        "every operation must be a register operation"
    );
    std::mem::take(&mut key.calls)
}

/// Decides linearizability by brute force, independently of the checker. At each step it tries
/// every call whose predecessors are done. Unanswered calls may be omitted.
pub(super) fn is_linearizable(calls: &[Call]) -> bool {
    assert!(
        calls.len() <= 64,
        "the set of finished calls must fit in a u64"
    );
    can_finish(calls, 0, NIL, &mut BTreeSet::new())
}

/// Returns whether the calls that are not in the bit set `done` can be ordered, starting from
/// `value`.
fn can_finish(
    calls: &[Call],
    done: u64,
    value: Symbol,
    failed: &mut BTreeSet<(u64, Symbol)>,
) -> bool {
    let open = || (0..calls.len()).filter(|call| done & 1 << call == 0);
    let Some(first_return) = open().filter_map(|call| calls[call].returned).min() else {
        return true;
    };
    if failed.contains(&(done, value)) {
        return false;
    }
    let finished = open().any(|call| {
        let after = match calls[call].op {
            _ if calls[call].invoked > first_return => None,
            RegisterOp::Read(read) => (read == value).then_some(value),
            RegisterOp::Write(written) => Some(written),
            RegisterOp::Cas(from, to) => (from == value).then_some(to),
        };
        after.is_some_and(|value| can_finish(calls, done | 1 << call, value, failed))
    });
    if !finished {
        failed.insert((done, value));
    }
    finished
}

/// Generates a variety of valid and invalid histories.
fn histories() -> impl Iterator<Item = (u64, Clients, History)> {
    (0..seeds()).flat_map(|seed| {
        let clients = Clients {
            processes: 2 + seed % 4,
            operations: if seed % 20 == 0 {
                40
            } else {
                4 + (seed % 11) as usize
            },
            values: 2 + (seed / 2 % 3) as i64,
            unanswered: [0.0, 0.2, 0.5][(seed / 5 % 3) as usize],
            start_probability: [0.3, 0.6, 0.9][(seed / 7 % 3) as usize],
            reapply_probability: 0.0,
        };
        let valid = simulated::history(clients, 0, seed);
        let invalid = simulated::misread(&valid, clients.values, seed);
        let faulty_clients = Clients {
            reapply_probability: 0.7,
            ..clients
        };
        let reapplied = simulated::history(faulty_clients, 0, seed);
        [valid, reapplied]
            .into_iter()
            .chain(invalid)
            .map(move |history| (seed, clients, history))
    })
}

#[test]
fn the_verdict_matches_an_independent_checker() {
    let (mut valid, mut invalid) = (0, 0);
    for (seed, _, history) in histories() {
        let calls = calls(&history);
        if calls.iter().filter(|call| call.returned.is_none()).count() > 6 {
            continue;
        }
        let expected = Verdict::from_valid(is_linearizable(&calls));
        assert_eq!(
            check(&history).verdict(),
            expected,
            "seed {seed}: {calls:?}"
        );
        *if expected == Verdict::Valid {
            &mut valid
        } else {
            &mut invalid
        } += 1;
    }
    assert!(
        valid > 500 && invalid > 500,
        "a one-sided sample: {valid} valid, {invalid} invalid"
    );
}

#[test]
fn a_history_of_an_atomic_register_is_linearizable() {
    for (seed, clients, _) in histories() {
        let history = simulated::history(clients, 7, seed);
        assert_eq!(check(&history).verdict(), Verdict::Valid, "seed {seed}");
    }
}

/// A linearization is a proof that can be verified without the search.
#[test]
fn a_linearization_is_legal_and_respects_real_time() {
    for (seed, _, history) in histories() {
        let calls = calls(&history);
        let problem = Problem::new(&calls);
        let Outcome::Ordered(Some(steps)) = search(&problem, [NIL], 1_000_000) else {
            continue;
        };
        let order = problem.calls_of(&steps);
        let mut places = vec![None; calls.len()];
        let mut state = NIL;
        let mut latest_invocation = 0;
        for (place, &call) in order.iter().enumerate() {
            assert_eq!(
                places[call].replace(place),
                None,
                "seed {seed}: placed twice"
            );
            state = calls[call]
                .op
                .step(state)
                .expect("the order must be legal for a register");
            latest_invocation = latest_invocation.max(calls[call].invoked);
            let returned = calls[call].returned.unwrap_or(usize::MAX);
            assert!(
                latest_invocation < returned,
                "seed {seed}: placed after its return"
            );
        }
        for (call, place) in calls.iter().zip(places) {
            assert!(
                place.is_some() || call.returned.is_none(),
                "seed {seed}: left out"
            );
        }
    }
}

/// The two searches share their move generation, but not their memoization or traversal order.
#[test]
fn the_sweep_and_the_search_have_the_same_outcome() {
    for (seed, _, history) in histories() {
        let problem = Problem::new(&calls(&history));
        let searched = match search(&problem, [NIL], 1_000_000) {
            Outcome::Ordered(_) => Outcome::Ordered(None),
            other => other,
        };
        let swept = sweep(&problem, ReuseLimit::Once, 1_000_000);
        assert_eq!(searched, swept, "seed {seed}");
    }
}

#[test]
fn failing_a_relaxed_sweep_implies_failing_the_exact_sweep() {
    for (seed, _, history) in histories() {
        let problem = Problem::new(&calls(&history));
        let is_stuck = |reuse_limit| {
            let swept = sweep(&problem, reuse_limit, 1_000_000);
            matches!(swept, Outcome::Stuck(_))
        };
        let reuse_limits = problem.optional_states().map(ReuseLimit::SharedFor);
        if reuse_limits.chain([ReuseLimit::Unlimited]).any(is_stuck) {
            assert!(is_stuck(ReuseLimit::Once), "seed {seed}");
        }
    }
}

/// The window in an explanation must prove the violation by itself.
#[test]
fn the_window_is_not_linearizable_from_any_state() {
    let mut windows_checked = 0;
    for (seed, clients, history) in histories() {
        let calls = calls(&history);
        let problem = Problem::new(&calls);
        let Outcome::Stuck(frontier) = search(&problem, [NIL], 1_000_000) else {
            continue;
        };
        let stuck = problem.required[frontier.layer as usize].call;
        let Some(window) = window::shortest(&calls, stuck) else {
            continue;
        };
        if window.indeterminate.len() > 6 {
            continue;
        }
        assert!(window.calls.contains(&stuck), "seed {seed}");
        // Prepend a write, which the loop below sets to each possible value and to one unused
        // value.
        let mut window_calls = vec![Call {
            op: RegisterOp::Write(NIL),
            invoked: 0,
            returned: Some(1),
        }];
        let shifted = |call: usize| Call {
            invoked: calls[call].invoked + 2,
            ..calls[call]
        };
        window_calls.extend(window.calls.iter().map(|&call| Call {
            returned: calls[call].returned.map(|at| at + 2),
            ..shifted(call)
        }));
        let indeterminate = window.indeterminate.iter();
        window_calls.extend(indeterminate.map(|&call| Call {
            returned: None,
            ..shifted(call)
        }));
        let states = if window.from_start {
            0
        } else {
            clients.values as Symbol + 1
        };
        for state in 0..=states {
            window_calls[0].op = RegisterOp::Write(state);
            assert!(
                !is_linearizable(&window_calls),
                "seed {seed} from {state}: {window_calls:?}"
            );
        }
        windows_checked += 1;
    }
    assert!(windows_checked > 500, "only {windows_checked} windows");
}

#[test]
fn a_small_budget_gives_unknown_but_never_a_wrong_verdict() {
    let mut undecided = 0;
    for (seed, _, history) in histories() {
        let verdict = check(&history).verdict();
        let limited = check_within(&history, 3, &Default::default()).verdict();
        assert!(
            limited == verdict || limited == Verdict::Unknown,
            "seed {seed}"
        );
        undecided += u32::from(limited == Verdict::Unknown);
    }
    assert!(undecided > 0, "the budget was never too small");
}
