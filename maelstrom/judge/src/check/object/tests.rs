use super::*;

/// A register. The operation `(true, v)` writes `v`, and `(false, v)` is a read that returns `v`.
struct Register;

impl Model for Register {
    type State = u32;
    type Op = (bool, u32);

    fn initial(&self) -> u32 {
        0
    }

    fn step(&self, state: &u32, &(writes, value): &(bool, u32)) -> Vec<u32> {
        match writes || *state == value {
            true => vec![value],
            false => Vec::new(),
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
fn read_that_overlaps_a_write_may_see_either_value() {
    for seen in [0, 1] {
        let calls = [call((true, 1), 0, Some(3)), call((false, seen), 1, Some(2))];
        assert_eq!(linearize(&Register, &calls, 100), Outcome::Linearizable);
    }
}

#[test]
fn read_after_a_write_must_see_it() {
    let calls = [call((true, 1), 0, Some(1)), call((false, 0), 2, Some(3))];
    assert_eq!(linearize(&Register, &calls, 100), Outcome::Stuck(1));
}

#[test]
fn unanswered_write_may_take_effect_at_any_time_or_never() {
    for seen in [[0, 0], [0, 1], [1, 1]] {
        let mut calls = vec![call((true, 1), 0, None)];
        calls.extend((0..2).map(|i| call((false, seen[i]), 2 * i + 1, Some(2 * i + 2))));
        assert_eq!(linearize(&Register, &calls, 100), Outcome::Linearizable);
    }
    let undone = [
        call((true, 1), 0, None),
        call((false, 1), 1, Some(2)),
        call((false, 0), 3, Some(4)),
    ];
    assert_eq!(linearize(&Register, &undone, 100), Outcome::Stuck(2));
}

#[test]
fn search_that_spends_its_budget_is_undecided() {
    let mut calls: Vec<_> = (0..12).map(|i| call((true, i), 0, None)).collect();
    calls.extend((0..12).map(|i| call((false, i), 1, Some(2 + i as usize))));
    assert_eq!(linearize(&Register, &calls, 5), Outcome::Undecided);
    assert_eq!(linearize(&Register, &calls, 10_000), Outcome::Linearizable);
}

/// With hundreds of unanswered writes, the search has hundreds of choices before each read.
#[test]
fn unanswered_calls_do_not_multiply_the_search() {
    for values in [4, 1000] {
        let mut calls: Vec<_> = (0..200)
            .map(|i| call((true, i % values), 0, None))
            .collect();
        for i in 0..100 {
            let at = 10 * i + 1;
            calls.push(call((true, 5000 + i as u32), at, Some(at + 4)));
            calls.push(call((true, 6000 + i as u32), at + 1, Some(at + 3)));
            calls.push(call((false, 5000 + i as u32), at + 5, Some(at + 6)));
        }
        assert_eq!(linearize(&Register, &calls, 100_000), Outcome::Linearizable);
        calls.push(call((false, 5000), 2000, Some(2001)));
        let answer = judge(&Register, &calls, &mut |visited| visited < 300_000);
        let Answer::Contradiction {
            calls: needed,
            stuck,
            states,
        } = answer
        else {
            panic!("expected a contradiction for a stale read: {answer:?}");
        };
        assert_eq!((stuck, states), (calls.len() - 1, vec![5099]));
        assert!(needed.contains(&stuck));
    }
}

#[test]
fn contradiction_omits_irrelevant_calls() {
    let mut calls: Vec<_> = (0..20)
        .map(|i| call((true, i), 2 * i as usize, Some(2 * i as usize + 1)))
        .collect();
    calls.push(call((true, 99), 0, None));
    calls.push(call((false, 7), 100, Some(101)));
    let answer = judge(&Register, &calls, &mut |_| true);
    let Answer::Contradiction {
        calls: needed,
        stuck: 21,
        states,
    } = answer
    else {
        panic!("{answer:?}");
    };
    // The contradiction consists of the write of the value that was read, one later write, and the
    // read.
    assert!(matches!(needed[..], [7, 8..20, 21]), "{needed:?}");
    assert_eq!(states, [19]);
}

mod oracle;
