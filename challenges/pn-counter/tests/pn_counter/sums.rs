//! Checks the sums that reads return. The workload's checker looks only at final reads, and does not account for
//! killed nodes.

use std::collections::BTreeSet;
use std::ops::Range;
use std::time::Duration;

use eddy_bench::edn::Value;
use eddy_bench::history::{Kind, Operation, Process};
use eddy_bench::simulation::Run;

/// The number of nodes of every run.
pub const NODES: usize = 5;

fn number(op: &Operation) -> i128 {
    op.value.as_int().expect("an integer").into()
}

/// Returns the operations called `f`, with their completions.
fn completed<'a>(run: &'a Run, f: &'a str) -> impl Iterator<Item = (&'a Operation, &'a Operation)> {
    let pairs = run.history().pairs().filter(move |(op, _)| op.f == f);
    pairs.filter_map(|(op, completion)| Some((op, completion?)))
}

fn succeeded<'a>(run: &'a Run, f: &'a str) -> impl Iterator<Item = (&'a Operation, &'a Operation)> {
    completed(run, f).filter(|(_, completion)| completion.kind == Kind::Ok)
}

/// Asserts that every read invoked within `span` includes all adds acknowledged at least `lag` earlier, and no add
/// invoked after its reply.
pub fn assert_reads_are_recent(run: &Run, span: Range<Duration>, lag: Duration) {
    let reads = succeeded(run, "read").filter(|(read, _)| span.contains(&read.time));
    let mut checked_count = 0;
    for (read, answer) in reads {
        let (mut lower_bound, mut upper_bound) = (0, 0);
        for (add, ack) in succeeded(run, "add").filter(|(add, _)| add.index < answer.index) {
            let delta = number(add);
            let is_required = ack.time + lag <= read.time;
            lower_bound += if is_required { delta } else { delta.min(0) };
            upper_bound += if is_required { delta } else { delta.max(0) };
        }
        let value = number(answer);
        assert!(
            (lower_bound..=upper_bound).contains(&value),
            "{value} is not between {lower_bound} and {upper_bound}: {answer:?}"
        );
        checked_count += 1;
    }
    assert!(checked_count > 100, "{checked_count} reads are too few");
}

/// Asserts that all final reads agree in a run with a single kill. Their sum must include every add, except
/// possibly the latest adds that the killed node acknowledged within `loss_window` before the kill.
pub fn assert_killed_node_counts_once(run: &Run, loss_window: Duration) {
    let (victim, time) = find_kill(run);
    let on_victim = |op: &Operation| match op.process {
        Process::Client(process) => process as usize % NODES == victim,
        _ => false,
    };
    let (mut base_sum, mut adds_at_risk) = (0, vec![0]);
    for (add, ack) in succeeded(run, "add") {
        if on_victim(add) && ack.time <= time && ack.time + loss_window > time {
            adds_at_risk.push(number(add));
        } else {
            base_sum += number(add);
        }
    }
    // A kill loses the latest adds first. An add without a reply may have been the latest.
    let mut acceptable: BTreeSet<i128> = BTreeSet::new();
    for delta in adds_at_risk {
        base_sum += delta;
        acceptable.insert(base_sum);
    }
    let unknown = completed(run, "add").filter(|(_, completion)| completion.kind == Kind::Info);
    for (add, _) in unknown {
        let sums_with_add = acceptable.iter().map(|sum| sum + number(add));
        acceptable = sums_with_add.chain(acceptable.iter().copied()).collect();
    }
    let finals = succeeded(run, "read").filter(|(_, answer)| answer.is_final());
    let values: BTreeSet<i128> = finals.map(|(_, answer)| number(answer)).collect();
    assert_eq!(values.len(), 1, "the final reads differ: {values:?}");
    assert!(
        values.is_subset(&acceptable),
        "{values:?} is not among {acceptable:?}"
    );
}

/// Returns the node that was killed, and when.
fn find_kill(run: &Run) -> (usize, Duration) {
    let mut kills = Vec::new();
    for op in run.history().iter().filter(|op| op.f == "kill") {
        if let Value::Map(killed) = &op.value {
            kills.extend(killed.keys().map(|name| (name.clone(), op.time)));
        }
    }
    let [(name, time)] = &kills[..] else {
        panic!("one node should be killed once: {kills:?}");
    };
    let node = (0..NODES).find(|node| *name == Value::from(format!("n{node}").as_str()));
    (node.expect("the name of a node"), *time)
}
