//! Checks the counter values that reads return. The standard pn-counter checker is not enough: it looks only at the
//! final reads, and it does not account for killed nodes.

use std::collections::BTreeSet;
use std::ops::Range;
use std::time::Duration;

use eddy_harness::edn::Value;
use eddy_harness::history::{Kind, Operation, Process};
use eddy_harness::simulation::Run;

/// The number of nodes in every run.
pub(crate) const NODES: usize = 5;

fn int_value(op: &Operation) -> i128 {
    op.value.as_int().expect("an integer").into()
}

/// Returns an `(invocation, completion)` pair for each completed operation of one kind. `f` names the kind, such as
/// `add`.
fn completed_ops<'a>(
    run: &'a Run,
    f: &'a str,
) -> impl Iterator<Item = (&'a Operation, &'a Operation)> {
    run.history()
        .pairs()
        .filter(move |(op, _)| op.f == f)
        .filter_map(|(op, completion)| Some((op, completion?)))
}

fn successful_ops<'a>(
    run: &'a Run,
    f: &'a str,
) -> impl Iterator<Item = (&'a Operation, &'a Operation)> {
    completed_ops(run, f).filter(|(_, completion)| completion.kind == Kind::Ok)
}

/// Checks each read that was invoked within `window`. The read must include every add that was acknowledged at least
/// `lag` before the read began. It must not include any add that was invoked after the read completed.
pub(crate) fn assert_reads_are_recent(run: &Run, window: Range<Duration>, lag: Duration) {
    let reads = successful_ops(run, "read").filter(|(read, _)| window.contains(&read.time));
    let mut checked_count = 0;
    for (read, completion) in reads {
        let mut lower_bound = 0;
        let mut upper_bound = 0;
        for (add, ack) in successful_ops(run, "add").filter(|(add, _)| add.index < completion.index)
        {
            let delta = int_value(add);
            // An add is optional if it was acknowledged too late. An optional add only widens the bounds.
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

/// Checks a run that contains exactly one kill. The killed node may lose the adds that it acknowledged within
/// `loss_window` before the kill. All final reads must return the same value, and that value must include all other
/// acknowledged adds.
pub(crate) fn assert_kill_loses_only_recent_adds(run: &Run, loss_window: Duration) {
    let (killed_node, kill_time) = find_kill(run);
    let is_on_killed_node = |op: &Operation| match op.process {
        Process::Client(process) => process as usize % NODES == killed_node,
        _ => false,
    };
    // `adds_at_risk` lists the adds that the killed node may have lost. It starts with a dummy add of 0, which covers
    // the case where the node lost all of them.
    let mut surviving_sum = 0;
    let mut adds_at_risk = vec![0];
    for (add, ack) in successful_ops(run, "add") {
        if is_on_killed_node(add) && ack.time <= kill_time && ack.time + loss_window > kill_time {
            adds_at_risk.push(int_value(add));
        } else {
            surviving_sum += int_value(add);
        }
    }
    // The node can lose only its latest adds, so the survivors are a prefix of `adds_at_risk`. Accept every prefix.
    let mut acceptable_sums: BTreeSet<i128> = BTreeSet::new();
    for delta in adds_at_risk {
        surviving_sum += delta;
        acceptable_sums.insert(surviving_sum);
    }
    // An add without a reply may or may not have taken effect, so accept both possibilities.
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
