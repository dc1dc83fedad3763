//! Tests what each step of the lesson achieves, and how it fails. The last step has its own test modules.

use std::collections::{BTreeMap, BTreeSet};

use eddy_bench::check::Analysis;
use eddy_bench::history::{Kind, Operation};
use eddy_bench::nemesis::{Fault, Kill, Partition, Schedule, Target};
use eddy_bench::simulation::{Run, secs};
use eddy_bench::steering;
use eddy_bench::workload::OrdersAnalysis;
use orders::Options;

use crate::cluster::{Strategy, cluster, load};

/// Returns the kinds of anomalies of a run.
fn anomalies(run: &Run) -> BTreeSet<String> {
    assert!(run.failure().is_none(), "{:?}", run.failure());
    let analysis: Option<&OrdersAnalysis> = run.results().workload_as();
    let findings = analysis.expect("the workload is orders").findings();
    findings
        .into_iter()
        .map(|finding| finding.anomaly)
        .collect()
}

/// Returns the kinds of anomalies that a fault causes over a few seeds. Prints the checker's explanations.
fn anomalies_under(strategy: Strategy, fault: fn() -> Schedule) -> BTreeSet<String> {
    let mut all = BTreeSet::new();
    for seed in 0..3 {
        let run = cluster(seed, strategy, Options::default())
            .nemesis(fault())
            .run(load());
        let explanation = run.results().explanation().unwrap_or_default();
        eprintln!("{strategy:?}, seed {seed}:\n{explanation}\n");
        all.extend(anomalies(&run));
    }
    all
}

fn assert_contains(anomalies: &BTreeSet<String>, kinds: &[&str]) {
    for kind in kinds {
        assert!(anomalies.contains(*kind), "no {kind} in {anomalies:?}");
    }
}

#[test]
fn quiet_cluster_serves_every_request() {
    for strategy in [
        Strategy::OneNode,
        Strategy::Bully,
        Strategy::Ring,
        Strategy::OneLog,
    ] {
        cluster(1, strategy, Options::default())
            .run(load())
            .assert_valid();
    }
}

#[test]
fn one_node_is_unavailable_while_down_and_loses_orders_on_restart() {
    let run = cluster(1, Strategy::OneNode, Options::default())
        .nemesis(Kill::of(Target::Node(0)).between(secs(3), secs(7)))
        .run(load());
    let orders = run.history().pairs().filter(|(it, _)| it.f == "order");
    let during_outage = orders.filter(|(it, _)| secs(3) < it.time && it.time < secs(6));
    let answered = |done: &Operation| done.kind == Kind::Ok && done.time < secs(7);
    let mut answers = during_outage.map(|(_, done)| done.is_some_and(answered));
    assert_eq!(answers.next(), Some(false));
    assert!(answers.all(|is_answered| !is_answered));
    assert_contains(&anomalies(&run), &["lost-order"]);
}

#[test]
fn bully_oversells_and_loses_payments_in_partitions() {
    let partition = || Partition::halves().every(secs(3));
    let anomalies = anomalies_under(Strategy::Bully, partition);
    assert_contains(
        &anomalies,
        &["oversold", "decision-changed", "lost-payment"],
    );
}

#[test]
fn ring_oversells_and_loses_payments_in_partitions() {
    let partition = || Partition::halves().every(secs(3));
    let anomalies = anomalies_under(Strategy::Ring, partition);
    assert_contains(&anomalies, &["oversold", "lost-payment"]);
}

#[test]
fn ring_loses_orders_when_replicas_restart() {
    let anomalies = anomalies_under(Strategy::Ring, || Kill::one().every(secs(2)));
    assert_contains(&anomalies, &["lost-order"]);
}

#[test]
fn one_log_preserves_stock_and_orders() {
    for fault in [Partition::any().every(secs(2)), Kill::one().every(secs(2))] {
        let run = cluster(1, Strategy::OneLog, Options::default())
            .nemesis(fault)
            .run(load());
        run.assert_valid();
    }
}

/// Returns the fraction of the messages between nodes that the busiest node sends or receives.
fn share_of_busiest_node(strategy: Strategy) -> f64 {
    let run = cluster(1, strategy, Options::default())
        .record_all_messages()
        .run(load().time_limit(secs(5)));
    let table = run.message_table();
    let is_node = |end: usize| table.endpoints[end].starts_with('n');
    let messages = table.rows.iter();
    let messages = messages.filter(|it| is_node(it.src) && is_node(it.dest));
    let (mut all, mut by_node) = (0, BTreeMap::<usize, u32>::new());
    for message in messages {
        all += 1;
        for end in [message.src, message.dest] {
            *by_node.entry(end).or_default() += 1;
        }
    }
    let busiest = by_node.into_values().max().unwrap_or(0);
    f64::from(busiest) / f64::from(all)
}

#[test]
fn leader_of_one_log_handles_nearly_all_messages() {
    let shares = [Strategy::OneLog, Strategy::Sharded].map(share_of_busiest_node);
    eprintln!("{shares:?}");
    assert!(shares[0] > 0.95 && shares[1] < 0.6, "{shares:?}");
}

/// This needs no fault, only a shard that runs out of stock.
#[test]
fn parts_sell_half_of_an_order() {
    let run = cluster(1, Strategy::Parts, Options::default()).run(load());
    assert_contains(&anomalies(&run), &["leak"]);
    eprintln!("{}", run.results().explanation().unwrap_or_default());
}

/// Each order reserves the item that the other order needs.
#[test]
fn two_orders_for_the_last_tea_and_cup_can_both_be_rejected() {
    let both = r#""lines": [["tea", 1], ["cup", 1]]"#;
    let commands = format!(
        r#"
        {{"at": 2, "do": "request", "node": "n0", "body": {{"type": "restock", "restock": "r1", "product": "tea", "quantity": 1}}}}
        {{"at": 2, "do": "request", "node": "n0", "body": {{"type": "restock", "restock": "r2", "product": "cup", "quantity": 1}}}}
        {{"at": 3, "do": "request", "node": "n0", "body": {{"type": "order", "order": "o1", {both}}}}}
        {{"at": 3, "do": "request", "node": "n2", "body": {{"type": "order", "order": "o2", {both}}}}}
        "#
    );
    let names: Vec<String> = (0..5).map(|node| format!("n{node}")).collect();
    let rejected = |seed: u64| {
        let schedule = steering::Schedule::parse(&commands, &names).expect("the schedule is valid");
        let run = cluster(seed, Strategy::Sharded, Options::default())
            .commands(schedule)
            .record_all_messages()
            .run(load().rate(0.01).time_limit(secs(4)));
        let table = run.message_table();
        let bodies = table.rows.iter().map(|row| table.body(row));
        let answers = bodies.filter(|body| body.contains("order_ok"));
        answers.filter(|body| body.contains("rejected")).count()
    };
    assert!((0..10).any(|seed| rejected(seed) == 2));
}
