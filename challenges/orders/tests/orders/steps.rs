//! Tests what each step of the lesson achieves, and how it fails. Each step is one `Strategy`. The two complete
//! solutions have further tests in other modules.

use std::collections::{BTreeMap, BTreeSet};

use eddy_harness::check::Analysis;
use eddy_harness::history::{Kind, Operation};
use eddy_harness::nemesis::{Fault, Kill, Partition, Schedule, Target};
use eddy_harness::simulation::{Run, secs};
use eddy_harness::steering;
use eddy_harness::workload::OrdersAnalysis;
use orders::Options;

use crate::cluster::{Strategy, cluster, load};

/// Returns the kinds of anomalies found in a run.
fn anomalies(run: &Run) -> BTreeSet<String> {
    assert!(run.failure().is_none(), "{:?}", run.failure());
    let analysis: Option<&OrdersAnalysis> = run.results().workload_as();
    let findings = analysis.expect("the workload is orders").findings();
    findings
        .into_iter()
        .map(|finding| finding.anomaly)
        .collect()
}

/// Runs `strategy` under `fault` three times, with different seeds, and returns the kinds of anomalies found. Also
/// prints the checker's explanations.
fn anomalies_with_fault(strategy: Strategy, fault: fn() -> Schedule) -> BTreeSet<String> {
    let mut all_anomalies = BTreeSet::new();
    for seed in 0..3 {
        let run = cluster(seed, strategy, Options::default())
            .nemesis(fault())
            .run(load());
        let explanation = run.results().explanation().unwrap_or_default();
        eprintln!("{strategy:?}, seed {seed}:\n{explanation}\n");
        all_anomalies.extend(anomalies(&run));
    }
    all_anomalies
}

fn assert_contains(anomalies: &BTreeSet<String>, kinds: &[&str]) {
    for kind in kinds {
        assert!(anomalies.contains(*kind), "no {kind} in {anomalies:?}");
    }
}

#[test]
fn every_step_but_parts_is_valid_without_faults() {
    for strategy in [
        Strategy::OneNode,
        Strategy::Primary,
        Strategy::SharedLog,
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
fn crash_makes_one_node_strategy_unavailable_and_loses_orders() {
    let run = cluster(1, Strategy::OneNode, Options::default())
        .nemesis(Kill::of(Target::Node(0)).between(secs(3), secs(7)))
        .run(load());
    let orders = run.history().pairs().filter(|(op, _)| op.f == "order");
    let orders_during_outage = orders.filter(|(op, _)| secs(3) < op.time && op.time < secs(6));
    let succeeded_during_outage =
        |completion: &Operation| completion.kind == Kind::Ok && completion.time < secs(7);
    let mut success_flags =
        orders_during_outage.map(|(_, completion)| completion.is_some_and(succeeded_during_outage));
    assert_eq!(success_flags.next(), Some(false));
    assert!(success_flags.all(|succeeded| !succeeded));
    assert_contains(&anomalies(&run), &["lost-order"]);
}

#[test]
fn primary_strategy_survives_the_crash_of_its_primary() {
    cluster(1, Strategy::Primary, Options::default())
        .nemesis(Kill::of(Target::Node(0)).between(secs(3), secs(7)))
        .run(load())
        .assert_valid();
}

#[test]
fn primary_strategy_oversells_in_partitions() {
    let partition = || Partition::halves().every(secs(3));
    let anomalies = anomalies_with_fault(Strategy::Primary, partition);
    assert_contains(&anomalies, &["oversold"]);
}

#[test]
fn shared_log_strategy_is_not_affected_by_partitions() {
    let run = cluster(1, Strategy::SharedLog, Options::default())
        .nemesis(Partition::halves().every(secs(3)))
        .run(load());
    run.assert_valid();
    assert_eq!(run.ok_fraction(), 1.0);
}

/// n0 is killed while `lin-tso` answers its request for a position.
#[test]
fn hole_blocks_the_shared_log_unless_readers_fill_it() {
    let commands = r#"
        {"at": 1, "do": "request", "node": "n0", "body": {"type": "stock", "product": "tea"}}
        {"at": 1.015, "do": "kill", "node": "n0"}
        {"at": 2, "do": "restart", "node": "n0"}
    "#;
    let names: Vec<String> = (0..5).map(|node| format!("n{node}")).collect();
    let run = |strategy| {
        let schedule = steering::Schedule::parse(commands, &names).expect("the schedule is valid");
        cluster(1, strategy, Options::default())
            .commands(schedule)
            .run(load().rate(5.0).time_limit(secs(5)))
    };
    assert_contains(&anomalies(&run(Strategy::SharedLog)), &["no-final-answer"]);
    run(Strategy::Simple).assert_valid();
}

#[test]
fn bully_strategy_oversells_and_loses_payments_in_partitions() {
    let partition = || Partition::halves().every(secs(3));
    let anomalies = anomalies_with_fault(Strategy::Bully, partition);
    assert_contains(
        &anomalies,
        &["oversold", "decision-changed", "lost-payment"],
    );
}

#[test]
fn ring_strategy_oversells_and_loses_payments_in_partitions() {
    let partition = || Partition::halves().every(secs(3));
    let anomalies = anomalies_with_fault(Strategy::Ring, partition);
    assert_contains(&anomalies, &["oversold", "lost-payment"]);
}

#[test]
fn ring_strategy_loses_orders_when_replicas_restart() {
    let anomalies = anomalies_with_fault(Strategy::Ring, || Kill::one().every(secs(2)));
    assert_contains(&anomalies, &["lost-order"]);
}

#[test]
fn one_log_strategy_preserves_stock_and_orders() {
    for fault in [Partition::any().every(secs(2)), Kill::one().every(secs(2))] {
        let run = cluster(1, Strategy::OneLog, Options::default())
            .nemesis(fault)
            .run(load());
        run.assert_valid();
    }
}

/// Returns the fraction of all inter-node messages that are sent or received by the busiest node.
fn busiest_node_share(strategy: Strategy) -> f64 {
    let run = cluster(1, strategy, Options::default())
        .record_all_messages()
        .run(load().time_limit(secs(5)));
    let table = run.message_table();
    let is_node = |endpoint: usize| table.endpoints[endpoint].starts_with('n');
    let messages = table
        .rows
        .iter()
        .filter(|message| is_node(message.src) && is_node(message.dest));
    let mut total = 0;
    let mut count_by_node = BTreeMap::<usize, u32>::new();
    for message in messages {
        total += 1;
        for endpoint in [message.src, message.dest] {
            *count_by_node.entry(endpoint).or_default() += 1;
        }
    }
    let max_count = count_by_node.into_values().max().unwrap_or(0);
    f64::from(max_count) / f64::from(total)
}

#[test]
fn one_log_strategy_sends_nearly_all_messages_through_one_node() {
    let shares = [Strategy::OneLog, Strategy::Hardened].map(busiest_node_share);
    eprintln!("{shares:?}");
    assert!(shares[0] > 0.95 && shares[1] < 0.6, "{shares:?}");
}

/// The `leak` anomaly means that stock disappeared without an accepted order. With `Strategy::Parts`, it occurs even
/// without faults. If one shard is out of stock, the order is rejected, but the other shards still sell their parts of
/// that order.
#[test]
fn parts_strategy_sells_items_of_rejected_orders() {
    let run = cluster(1, Strategy::Parts, Options::default()).run(load());
    assert_contains(&anomalies(&run), &["leak"]);
    eprintln!("{}", run.results().explanation().unwrap_or_default());
}

/// The shop has two items in stock: one `tea` and one `cup`. Two concurrent orders each ask for both items. With some
/// seeds, one order reserves the tea while the other reserves the cup, so both orders are rejected.
#[test]
fn competing_orders_can_both_be_rejected() {
    let order_lines = r#""lines": [["tea", 1], ["cup", 1]]"#;
    let commands = format!(
        r#"
        {{"at": 2, "do": "request", "node": "n0", "body": {{"type": "restock", "restock": "r1", "product": "tea", "quantity": 1}}}}
        {{"at": 2, "do": "request", "node": "n0", "body": {{"type": "restock", "restock": "r2", "product": "cup", "quantity": 1}}}}
        {{"at": 3, "do": "request", "node": "n0", "body": {{"type": "order", "order": "o1", {order_lines}}}}}
        {{"at": 3, "do": "request", "node": "n2", "body": {{"type": "order", "order": "o2", {order_lines}}}}}
        "#
    );
    let names: Vec<String> = (0..5).map(|node| format!("n{node}")).collect();
    let count_rejections = |seed: u64| {
        let schedule = steering::Schedule::parse(&commands, &names).expect("the schedule is valid");
        let run = cluster(seed, Strategy::Hardened, Options::default())
            .commands(schedule)
            .record_all_messages()
            .run(load().rate(0.01).time_limit(secs(4)));
        let table = run.message_table();
        table
            .rows
            .iter()
            .map(|row| table.body(row))
            .filter(|body| body.contains("order_ok"))
            .filter(|body| body.contains("rejected"))
            .count()
    };
    assert!((0..10).any(|seed| count_rejections(seed) == 2));
}
