//! Checks the sums that reads return. The workload's checker looks only at final reads, and does not account for
//! killed nodes.

use std::collections::BTreeSet;
use std::ops::Range;
use std::time::Duration;

use eddy_bench::edn::Value;
use eddy_bench::history::{Kind, Operation, Process};
use eddy_bench::simulation::Run;

/// The number of nodes in every run.
pub const NODES: usize = 5;

fn int_value(op: &Operation) -> i128 {
    op.value.as_int().expect("an integer").into()
}

/// Returns the invocation and completion of each completed operation with function `f`.
fn completed_ops<'a>(
    run: &'a Run,
    f: &'a str,
) -> impl Iterator<Item = (&'a Operation, &'a Operation)> {
    let pairs = run.history().pairs().filter(move |(op, _)| op.f == f);
    pairs.filter_map(|(op, completion)| Some((op, completion?)))
}

fn successful_ops<'a>(
    run: &'a Run,
    f: &'a str,
) -> impl Iterator<Item = (&'a Operation, &'a Operation)> {
    completed_ops(run, f).filter(|(_, completion)| completion.kind == Kind::Ok)
}

/// Asserts that every read invoked within `window` includes all adds acknowledged at least `lag` earlier, and no add
/// invoked after its reply.
pub fn assert_reads_are_recent(run: &Run, window: Range<Duration>, lag: Duration) {
    let reads = successful_ops(run, "read").filter(|(read, _)| window.contains(&read.time));
    let mut checked_count = 0;
    for (read, completion) in reads {
        let (mut lower_bound, mut upper_bound) = (0, 0);
        for (add, ack) in successful_ops(run, "add").filter(|(add, _)| add.index < completion.index)
        {
            let delta = int_value(add);
            let is_required = ack.time + lag <= read.time;
            lower_bound += if is_required { delta } else { delta.min(0) };
            upper_bound += if is_required { delta } else { delta.max(0) };
        }
        let value = int_value(completion);
        assert!(
            (lower_bound..=upper_bound).contains(&value),
            "{value} is not between {lower_bound} and {upper_bound}: {completion:?}"
        );
        checked_count += 1;
    }
    assert!(checked_count > 100, "{checked_count} reads are too few");
}

/// Asserts that all final reads agree in a run with a single kill. The value must include every acknowledged add,
/// except that the killed node may lose adds from the last `loss_window` before the kill.
pub fn assert_kill_loses_only_recent_adds(run: &Run, loss_window: Duration) {
    let (killed_node, kill_time) = find_kill(run);
    let is_on_killed_node = |op: &Operation| match op.process {
        Process::Client(process) => process as usize % NODES == killed_node,
        _ => false,
    };
    // The adds *at risk* are those that the kill may lose. The initial 0 covers the case in which all of them are lost.
    let (mut base_sum, mut adds_at_risk) = (0, vec![0]);
    for (add, ack) in successful_ops(run, "add") {
        if is_on_killed_node(add) && ack.time <= kill_time && ack.time + loss_window > kill_time {
            adds_at_risk.push(int_value(add));
        } else {
            base_sum += int_value(add);
        }
    }
    // The adds that survive are a prefix of the adds at risk. An add without a reply may or may not have taken effect.
    let mut acceptable_sums: BTreeSet<i128> = BTreeSet::new();
    for delta in adds_at_risk {
        base_sum += delta;
        acceptable_sums.insert(base_sum);
    }
    let indeterminate_adds =
        completed_ops(run, "add").filter(|(_, completion)| completion.kind == Kind::Info);
    for (add, _) in indeterminate_adds {
        let sums_with_add = acceptable_sums.iter().map(|sum| sum + int_value(add));
        acceptable_sums = sums_with_add
            .chain(acceptable_sums.iter().copied())
            .collect();
    }
    let final_reads = successful_ops(run, "read").filter(|(_, completion)| completion.is_final());
    let values: BTreeSet<i128> = final_reads
        .map(|(_, completion)| int_value(completion))
        .collect();
    assert_eq!(values.len(), 1, "the final reads differ: {values:?}");
    assert!(
        values.is_subset(&acceptable_sums),
        "{values:?} is not among {acceptable_sums:?}"
    );
}

/// Returns the index of the killed node and the time of the kill.
fn find_kill(run: &Run) -> (usize, Duration) {
    let mut kills = Vec::new();
    for op in run.history().iter().filter(|op| op.f == "kill") {
        if let Value::Map(killed_nodes) = &op.value {
            kills.extend(killed_nodes.keys().map(|name| (name.clone(), op.time)));
        }
    }
    let [(name, kill_time)] = &kills[..] else {
        panic!("one node should be killed once: {kills:?}");
    };
    let node = (0..NODES).find(|node| *name == Value::from(format!("n{node}").as_str()));
    (node.expect("the name of a node"), *kill_time)
}
