//! Tests a cluster while a fault lasts, and a minute after it has ended.

use super::*;

const PROFILES: [Windows; 4] = [
    Windows::balanced(),
    Windows::frugal(),
    Windows::swift(),
    Windows::every(ms(50)),
];

/// The messages that a period of load has cost, and the longest time that one of its values took.
#[derive(Debug)]
struct Cost {
    messages: u64,
    latency: Duration,
}

impl Cluster<i64> {
    /// Publishes 50 values per second for `duration`, at the `writers` in turn.
    fn load(&mut self, duration: Duration, writers: impl Iterator<Item = usize> + Clone) {
        for writer in writers.cycle().take(to_ms(duration) as usize / 20) {
            self.publish(writer, self.published_at.len() as i64 + 1);
            self.run_for(ms(20));
        }
    }

    fn measure(
        &mut self,
        duration: Duration,
        writers: impl Iterator<Item = usize> + Clone,
    ) -> Cost {
        let start = self.now;
        let sent_before = self.total_sent;
        self.load(duration, writers.clone());
        let messages = self.total_sent - sent_before;
        self.load(secs(4), writers);
        Cost {
            messages,
            latency: self.max_latency_since(start),
        }
    }

    fn begin(&mut self, fault: Fault) {
        match fault {
            Fault::DeadHub => self.restart_and_disconnect(&[], &[0]),
            Fault::SlowHub => self.delays[0] = secs(5),
            Fault::SlowNetwork => self.hop = secs(1),
            Fault::Partition => self.is_lost = Box::new(|_, from, to, _| (from < 3) != (to < 3)),
            Fault::Loss => self.is_lost = Box::new(|_, _, _, rng| rng.random_bool(0.2)),
        }
    }

    fn set_links(&mut self, works: fn(usize, usize) -> bool) {
        self.is_lost = Box::new(move |_, from, to, _| !works(from, to));
    }

    fn heal(&mut self) {
        self.restart_and_disconnect(&[], &[]);
        self.delays.fill(Duration::ZERO);
        self.hop = HOP;
    }
}

#[derive(Clone, Copy, Debug)]
enum Fault {
    DeadHub,
    SlowHub,
    SlowNetwork,
    Partition,
    Loss,
}

const FAULTS: [Fault; 5] = [
    Fault::DeadHub,
    Fault::SlowHub,
    Fault::SlowNetwork,
    Fault::Partition,
    Fault::Loss,
];

#[test]
fn no_fault_leaves_a_trace_after_a_minute() {
    for windows in PROFILES {
        for (fault, is_idle) in FAULTS.into_iter().flat_map(|f| [(f, false), (f, true)]) {
            let mut cluster = Cluster::new(5, windows, 0);
            cluster.load(secs(5), 0..5);
            let before = cluster.measure(secs(14), 0..5);
            cluster.begin(fault);
            cluster.load(secs(15), 0..5);
            cluster.heal();
            if is_idle {
                cluster.run_for(secs(57));
                cluster.load(secs(3), 0..5);
            } else {
                cluster.load(secs(60), 0..5);
            }
            let after = cluster.measure(secs(14), 0..5);
            assert!(
                after.messages <= before.messages * 21 / 20
                    && after.latency <= before.latency + ms(20),
                "{windows:?}, {fault:?}, idle: {is_idle}: {before:?}, {after:?}"
            );
        }
    }
}

/// A node's timeout must not remember the round trips of the first fault.
#[test]
fn earlier_fault_does_not_slow_the_next_failover() {
    for fault in FAULTS {
        let mut cluster = Cluster::new(5, Windows::balanced(), 0);
        cluster.load(secs(5), 0..5);
        cluster.begin(fault);
        cluster.load(secs(15), 0..5);
        cluster.heal();
        cluster.load(secs(10), 0..5);
        cluster.run_for(secs(50));
        cluster.begin(Fault::DeadHub);
        cluster.load(ms(20), 4..5);
        cluster.run_for(ms(1500));
        assert!(cluster.agrees_without(&[0]), "{fault:?}");
    }
}

#[test]
fn leaves_do_not_return_to_a_slow_hub() {
    for (node_count, slow_count) in [(3, 1), (5, 1), (25, 1), (25, 6), (25, 12)] {
        for delay in [secs(2), secs(5)] {
            let mut cluster = Cluster::new(node_count, Windows::balanced(), 0);
            cluster.load(secs(3), 0..node_count);
            cluster.delays[..slow_count].fill(delay);
            let start = cluster.now;
            let sent_before = cluster.total_sent;
            cluster.load(secs(20), slow_count..node_count);
            let messages = cluster.total_sent - sent_before;
            let case = format!("{slow_count} of {node_count} nodes are {delay:?} late");
            // Under the load of challenge 3d, 20 s have 2,000 operations.
            assert!(messages <= 6 * 2000, "{case}: {messages} messages");
            let stranded = cluster.stranded_nodes();
            assert!((slow_count..node_count).all(|node| stranded.contains(&node)));
            cluster.run_for(secs(10));
            assert!(cluster.has_converged(), "{case}");
            cluster.received[..slow_count].fill(Vec::new());
            cluster.received_at[..slow_count].fill(Vec::new());
            let latency = cluster.max_latency_since(start);
            assert!(latency <= secs(2), "{case}: {latency:?}");
        }
    }
}

#[test]
fn network_that_slows_down_for_everybody_strands_nobody_for_long() {
    let mut cluster = Cluster::new(25, Windows::balanced(), 0);
    cluster.load(secs(5), 0..25);
    let before = cluster.measure(secs(10), 0..25);
    cluster.begin(Fault::SlowNetwork);
    let sent_before = cluster.total_sent;
    cluster.load(secs(10), 0..25);
    // Every node pings every other once.
    let transition = cluster.total_sent - sent_before;
    assert!(
        transition <= 2 * before.messages + 2 * 24 * 23,
        "{transition}"
    );
    assert!(cluster.stranded_nodes().is_empty());
    let after = cluster.measure(secs(10), 0..25);
    assert!(
        after.messages <= before.messages * 3 / 2,
        "{before:?}, {after:?}"
    );
}

#[test]
fn idle_cluster_with_a_dead_hub_backs_off() {
    let mut cluster = Cluster::new(25, Windows::balanced(), 0);
    cluster.load(secs(3), 0..25);
    cluster.begin(Fault::DeadHub);
    cluster.run_for(secs(300));
    let sent_before = cluster.total_sent;
    cluster.run_for(secs(100));
    // Every 10 s, a node retries the hub, and gets answers from two peers.
    let messages = cluster.total_sent - sent_before;
    assert!((1..=24 * 11 * 5).contains(&messages), "{messages}");
}

/// The last node publishes nothing, so it has no reason to notice that it cannot reach the hub.
#[test]
fn idle_node_without_a_link_to_the_hub_gets_a_value_within_two_seconds() {
    for node_count in [3, 25, 64] {
        let mut cluster = Cluster::new(node_count, Windows::balanced(), 0);
        cluster.has_anti_entropy = false;
        cluster.load(secs(2), 0..node_count);
        cluster.run_for(secs(10));
        let link = [0, node_count - 1];
        cluster.is_lost =
            Box::new(move |_, from, to, _| link.contains(&from) && link.contains(&to));
        cluster.load(ms(20), 1..2);
        cluster.run_for(ms(1980));
        assert!(cluster.has_converged(), "{node_count} nodes");
    }
}

/// Returns an idle cluster in which only the links for which `works` holds carry messages.
fn idle_cluster(node_count: usize, works: fn(usize, usize) -> bool) -> Cluster<i64> {
    let mut cluster = Cluster::new(node_count, Windows::balanced(), 0);
    cluster.has_anti_entropy = false;
    cluster.load(secs(3), 0..node_count);
    cluster.run_for(secs(10));
    cluster.set_links(works);
    cluster
}

#[test]
fn idle_peer_that_joins_an_isolated_node_gets_its_value_within_two_seconds() {
    let mut cluster = idle_cluster(25, |a, b| a != 1 && b != 1);
    cluster.load(ms(20), 1..2);
    cluster.run_for(secs(4));
    cluster.set_links(|a, b| [1, 17].contains(&a) == [1, 17].contains(&b));
    cluster.run_for(secs(2));
    assert_eq!(cluster.data[17], cluster.data[1]);
}

#[test]
fn value_passes_an_idle_relay_within_two_seconds_while_the_hub_is_dead() {
    let mut cluster = idle_cluster(4, |a, b| a.min(b) > 0 && a.abs_diff(b) == 1);
    cluster.load(ms(20), 1..2);
    cluster.run_for(ms(1980));
    assert!(cluster.agrees_without(&[0]));
}

#[test]
fn idle_leaf_that_reaches_only_one_peer_gets_a_value_within_two_seconds() {
    let mut cluster = idle_cluster(25, |a, b| a.max(b) != 24 || a.min(b) == 15);
    cluster.load(ms(20), 1..2);
    cluster.run_for(ms(1980));
    assert!(cluster.has_converged());
}

/// The hub lacks the value, although the node that could pass it on has had it all along.
#[test]
fn value_that_was_sent_directly_reaches_a_hub_without_a_link_to_its_origin() {
    for (node_count, windows, writer) in [(3, Windows::swift(), 2), (100, WINDOWS, 20)] {
        let mut cluster = Cluster::new(node_count, windows, 0);
        cluster.has_anti_entropy = false;
        cluster.load(secs(2), 0..node_count);
        cluster.run_for(secs(10));
        cluster.is_lost =
            Box::new(move |_, from, to, _| [(0, writer), (writer, 0)].contains(&(from, to)));
        cluster.load(ms(20), writer..writer + 1);
        cluster.run_for(secs(2) + windows.round);
        assert!(cluster.has_converged(), "{node_count} nodes");
    }
}
