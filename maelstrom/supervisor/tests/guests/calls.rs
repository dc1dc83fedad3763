//! Tests that system calls behave as on Linux, but in virtual time.

use std::collections::BTreeSet;

use crate::{can_trace, case, output, shell};

fn assert_lines(name: &str, expected: &[&str]) {
    for seed in 0..3 {
        assert_eq!(Vec::from_iter(output(case(name), seed).lines()), expected);
    }
}

#[test]
fn seed_decides_random_bytes_and_ids() {
    if !can_trace() {
        return;
    }
    let [first, replay, other] = [1, 1, 2].map(|seed| output(case("entropy"), seed));
    assert_eq!(first, replay);
    for (one, another) in first.split_whitespace().zip(other.split(' ')).take(4) {
        assert_ne!(one, another);
    }
}

#[test]
fn seed_decides_the_order_of_threads() {
    if !can_trace() {
        return;
    }
    let orders = || Vec::from_iter((0..60).map(|seed| output(case("race"), seed)));
    let first = orders();
    assert_eq!(first, orders());
    let distinct = BTreeSet::from_iter(first.iter().map(String::as_str));
    assert!(distinct.contains("aabb") && distinct.contains("bbaa"));
    assert!(distinct.len() > 2, "no thread was preempted at a write");
}

#[test]
fn timeouts_expire_in_virtual_time() {
    if !can_trace() {
        return;
    }
    let expected = [
        "select 0 at 1000",
        "poll 0 at 2000",
        "epoll 0 at 3000",
        "timerfd 2 at 5500",
        "timerfd 1 at 6000",
    ];
    assert_lines("timeouts", &expected);
}

#[test]
fn signals_interrupt_waits() {
    if !can_trace() {
        return;
    }
    let expected = [
        "pause -1 at 1000",
        "sleep 8 at 2000",
        "read -1 at 3000",
        "sigwait 1 at 4000",
    ];
    assert_lines("signals", &expected);
}

#[test]
fn children_are_awaited_by_virtual_id() {
    if !can_trace() {
        return;
    }
    assert_lines("children", &["waitpid 7 at 2000", "waitid 15 at 2000"]);
}

#[test]
fn write_larger_than_a_pipe_or_socket_completes() {
    if !can_trace() {
        return;
    }
    assert_lines("transfers", &["received 1048576 at 0"; 2]);
}

#[test]
fn busy_loops_let_time_pass() {
    if !can_trace() {
        return;
    }
    assert_lines("busy", &["clock 0 at 100", "poll 0 at 200"]);
}

#[test]
fn priority_inheritance_lock_is_handed_over() {
    if !can_trace() {
        return;
    }
    assert_lines("inheritance", &["locked 0 at 1000"]);
}

#[test]
fn thread_executes_a_program_after_the_main_thread_ended() {
    if !can_trace() {
        return;
    }
    assert_lines("exec", &["executed"]);
}

#[test]
fn named_pipe_is_opened_from_either_end_first() {
    if !can_trace() {
        return;
    }
    let script = r#"
        cd "$(mktemp -d)"; mkfifo a b unopened
        cat unopened & cat a & sleep 1; echo reader first > a
        echo writer first > b & sleep 1; cat b
        rm -r "$PWD""#;
    assert_eq!(output(shell(script), 1), "reader first\nwriter first\n");
}

#[test]
fn pipeline_with_a_slow_reader_loses_nothing() {
    if !can_trace() {
        return;
    }
    let script = "seq 100000 | (sleep 60; wc -l); yes | head -n 1; date +%s";
    assert_eq!(output(shell(script), 1), "100000\ny\n1780000060\n");
}
