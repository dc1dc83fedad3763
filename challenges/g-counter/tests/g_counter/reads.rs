//! Assertions on all reads in a history. The workload's checker examines only the final reads.

use std::time::Duration;

use eddy_bench::history::{Kind, Operation};
use eddy_bench::simulation::Run;

/// Returns the invocation and completion of each completed operation with function `f`.
fn completed<'a>(run: &'a Run, f: &'a str) -> impl Iterator<Item = (&'a Operation, &'a Operation)> {
    let pairs = run.history().pairs().filter(move |(op, _)| op.f == f);
    pairs.filter_map(|(op, completion)| Some((op, completion?)))
}

fn succeeded<'a>(run: &'a Run, f: &'a str) -> impl Iterator<Item = (&'a Operation, &'a Operation)> {
    completed(run, f).filter(|(_, completion)| completion.kind == Kind::Ok)
}

fn number(op: &Operation) -> i64 {
    op.value.as_int().expect("an integer")
}

/// Asserts that every read includes at least the adds acknowledged `lag` before its invocation, and
/// at most the adds invoked before its completion.
pub fn assert_reads_are_fresh(run: &Run, lag: Duration) {
    let acknowledged: Vec<_> = succeeded(run, "add").collect();
    let pairs = run.history().pairs();
    let invoked: Vec<_> = pairs.map(|(op, _)| op).filter(|op| op.f == "add").collect();
    for (read, answer) in succeeded(run, "read") {
        let required_adds = acknowledged
            .iter()
            .filter(|(_, ack)| ack.index < read.index && ack.time + lag <= read.time);
        let lower_bound: i64 = required_adds.map(|(add, _)| number(add)).sum();
        let possible_adds = invoked.iter().take_while(|add| add.index < answer.index);
        let upper_bound: i64 = possible_adds.map(|add| number(add)).sum();
        let value = number(answer);
        assert!(
            (lower_bound..=upper_bound).contains(&value),
            "{value} is not in {lower_bound}..={upper_bound}: {answer:?}"
        );
    }
}

/// Asserts that reads are monotonic: each is at least as large as every read that completed before its invocation.
pub fn assert_reads_are_monotonic(run: &Run) {
    let reads: Vec<_> = succeeded(run, "read").collect();
    for (read, answer) in &reads {
        let earlier_reads = reads
            .iter()
            .filter(|(_, earlier)| earlier.index < read.index);
        let earlier_max = earlier_reads.map(|(_, earlier)| number(earlier)).max();
        assert!(
            Some(number(answer)) >= earlier_max,
            "{earlier_max:?} was seen before {answer:?}"
        );
    }
}
