//! Tests of the simulated network.
//!
//! A *server* is a node or a service. By default, each receiver handles one message at a time. It dequeues the message
//! with the earliest *deadline* (scheduled arrival time), and sleeps until that deadline. The message is then
//! delivered.

use std::collections::{BTreeMap, BTreeSet};

use super::*;

impl Net {
    /// Sends a message that is not associated with any client operation.
    pub(super) fn send(&mut self, now: Duration, src: EndpointId, dest: EndpointId, body: Body) {
        self.send_for(None, now, src, dest, body);
    }
}

const LATENCY: Duration = Duration::from_millis(100);

/// Returns a network and its endpoints: two nodes, a service and a client. The latency is always 100 ms. The client is
/// ready to receive messages.
fn net() -> (Net, [EndpointId; 4]) {
    let mut net = Net::new(Latency::constant(LATENCY), Seed(1), Recording::All);
    let ids = [
        net.register("n0", Role::Node),
        net.register("n1", Role::Node),
        net.register("lin-kv", Role::Service),
        net.register("c0", Role::Client),
    ];
    net.set_receiving(Duration::ZERO, ids[3], true);
    (net, ids)
}

fn ms(count: u64) -> Duration {
    Duration::from_millis(count)
}

fn us(count: u64) -> Duration {
    Duration::from_micros(count)
}

/// Returns the bodies of the messages that arrive by `now`.
fn arrivals(net: &mut Net, now: Duration) -> Vec<String> {
    std::iter::from_fn(|| net.next_delivery(now))
        .map(|(_, message)| message.body.to_string())
        .collect()
}

#[test]
fn server_messages_have_latency_and_client_messages_do_not() {
    let (mut net, [n0, n1, service, client]) = net();
    net.send(ms(0), n0, n1, "a".into());
    net.send(ms(0), n0, service, "b".into());
    net.send(ms(0), n0, client, "c".into());
    assert_eq!(arrivals(&mut net, ms(0)), ["c"]);
    assert_eq!(arrivals(&mut net, ms(99)), [""; 0]);
    assert_eq!(net.next_wake(), Some(LATENCY));
    assert_eq!(arrivals(&mut net, ms(100)), ["a", "b"]);
}

#[test]
fn client_request_waits_behind_a_delayed_server_message() {
    let (mut net, [n0, n1, _, client]) = net();
    net.send(ms(0), n0, n1, "peer".into());
    net.send(ms(10), client, n1, "client".into());
    assert_eq!(arrivals(&mut net, ms(99)), [""; 0]);
    assert_eq!(arrivals(&mut net, ms(100)), ["peer", "client"]);
}

#[test]
fn message_with_earliest_deadline_is_dequeued_first() {
    let (mut net, [n0, n1, _, client]) = net();
    net.send(ms(0), n0, n1, "first".into());
    net.send(ms(50), n0, n1, "second".into());
    net.send(ms(60), client, n1, "client".into());
    // The client's message has no latency, so its deadline (60 ms) is earlier than that of "second" (150 ms).
    assert_eq!(arrivals(&mut net, ms(100)), ["first", "client"]);
    assert_eq!(arrivals(&mut net, ms(150)), ["second"]);
}

#[test]
fn receiver_rounds_its_sleep_down_to_whole_milliseconds() {
    let (mut net, [n0, n1, ..]) = net();
    net.send(us(0), n0, n1, "first".into());
    net.send(us(300), n0, n1, "second".into());
    // The second message is due at 100.3 ms, and is dequeued at 100.0 ms. The receiver's sleep of 0.3 ms rounds down to
    // zero.
    assert_eq!(arrivals(&mut net, ms(100)), ["first", "second"]);
}

#[test]
fn partition_is_checked_when_a_message_is_dequeued() {
    let (mut net, [n0, n1, ..]) = net();
    let blocked = BTreeMap::from([(n1, BTreeSet::from([n0]))]);
    // The receiver dequeues the first message at once, before the partition begins. It dequeues the second message at
    // 100 ms, during the partition.
    net.send(ms(0), n0, n1, "taken before".into());
    net.send(ms(1), n0, n1, "taken during".into());
    let cut = net.faults().borrow_mut().cut(blocked);
    assert_eq!(arrivals(&mut net, ms(100)), ["taken before"]);
    assert_eq!(net.faults().borrow().counts().dropped, 1);
    net.send(ms(110), n1, n0, "the other way".into());
    net.faults().borrow_mut().remove(cut);
    net.send(ms(120), n0, n1, "after".into());
    assert_eq!(arrivals(&mut net, ms(300)), ["the other way", "after"]);
    // A dropped message counts as sent but not as received.
    assert_eq!(
        net.journal.servers,
        Counts {
            sent: 4,
            received: 3
        }
    );
}

#[test]
fn service_messages_count_as_server_traffic_but_client_messages_do_not() {
    let (mut net, [n0, _, service, client]) = net();
    net.send(ms(0), n0, service, "{}".into());
    net.send(ms(0), client, n0, "{}".into());
    arrivals(&mut net, ms(100));
    // The argument is the number of client operations. One server message for four operations is 0.25 msgs/op.
    let stats = net.journal.to_edn(4).to_string();
    assert!(
        stats.contains(":servers {:msg-count 1, :msgs-per-op 0.25"),
        "{stats}"
    );
    assert!(
        stats.contains(":clients {:msg-count 1, :recv-count 1, :send-count 1}"),
        "{stats}"
    );
    assert!(!net.journal.to_edn(0).to_string().contains("msgs-per-op"));
}

#[test]
fn client_receives_only_while_it_awaits_a_reply() {
    let (mut net, [n0, _, _, client]) = net();
    net.set_receiving(ms(0), client, false);
    net.send(ms(0), n0, client, "late".into());
    assert_eq!(arrivals(&mut net, ms(10)), [""; 0]);
    net.set_receiving(ms(20), client, true);
    assert_eq!(arrivals(&mut net, ms(20)), ["late"]);
    net.unregister(client);
    assert_eq!(net.resolve("c0"), Err(SendError::Gone("c0".into())));
    assert_eq!(net.resolve("c1"), Err(SendError::Unknown("c1".into())));
}

#[test]
fn message_is_lost_if_its_receiver_is_down() {
    let (mut net, [n0, n1, _, client]) = net();
    net.send(ms(0), n0, n1, "due while down".into());
    net.send(ms(60), n0, n1, "due after the restart".into());
    net.take_down(n1);
    net.send(ms(70), client, n1, "at once".into());
    assert_eq!(arrivals(&mut net, ms(120)), [""; 0]);
    net.bring_up(ms(120), n1);
    net.send(ms(120), client, n1, "init".into());
    assert_eq!(arrivals(&mut net, ms(159)), ["init"]);
    assert_eq!(arrivals(&mut net, ms(160)), ["due after the restart"]);
    let journal = net.journal;
    assert_eq!((journal.servers.received, journal.clients.received), (1, 1));
}

#[test]
fn message_is_delivered_once_across_two_restarts() {
    let (mut net, [n0, n1, _, client]) = net();
    net.send(ms(0), n0, n1, "message".into());
    for time in [20, 40] {
        net.take_down(n1);
        net.bring_up(ms(time), n1);
        net.send(ms(time), client, n1, "init".into());
    }
    assert_eq!(arrivals(&mut net, ms(99)), ["init", "init"]);
    assert_eq!(arrivals(&mut net, ms(200)), ["message"]);
}

#[test]
fn removing_one_fault_leaves_the_other_faults_active() {
    let (mut net, [n0, n1, ..]) = net();
    let faults = net.faults();
    let total_loss = faults.borrow_mut().add(LinkFault::Loss(1.0));
    let zero_loss = faults.borrow_mut().add(LinkFault::Loss(0.0));
    faults.borrow_mut().remove(zero_loss);
    net.send(ms(0), n0, n1, "lost".into());
    let latency_fault = faults.borrow_mut().add(LinkFault::LatencyFactor(3));
    faults.borrow_mut().remove(total_loss);
    net.send(ms(0), n0, n1, "slow".into());
    faults.borrow_mut().remove(latency_fault);
    net.send(ms(0), n0, n1, "as usual".into());
    assert_eq!(arrivals(&mut net, ms(299)), [""; 0]);
    // The last message has the normal latency, but it waits behind the slow message.
    assert_eq!(arrivals(&mut net, ms(300)), ["slow", "as usual"]);
    let counts = faults.borrow().counts();
    assert_eq!((counts.lost, counts.delayed), (1, 1));
}

#[test]
fn partition_ends_when_its_guard_is_dropped() {
    let (mut net, [n0, n1, ..]) = net();
    let cut = Cut::new(net.faults(), BTreeMap::from([(n1, BTreeSet::from([n0]))]));
    net.send(ms(0), n0, n1, "during".into());
    drop(cut);
    net.send(ms(0), n0, n1, "after".into());
    assert_eq!(arrivals(&mut net, ms(100)), ["after"]);
}

#[test]
fn loss_and_duplication_rates_match_their_probabilities() {
    let (mut net, [n0, n1, service, _]) = net();
    let faults = net.faults();
    faults.borrow_mut().add(LinkFault::Loss(0.5));
    faults.borrow_mut().add(LinkFault::Duplication(0.25));
    for _ in 0..1000 {
        net.send(ms(0), n0, n1, "x".into());
        net.send(ms(0), n0, service, "y".into());
    }
    let bodies = arrivals(&mut net, ms(1000));
    let counts = faults.borrow().counts();
    assert!((400..600).contains(&counts.lost), "{counts:?}");
    assert!((80..180).contains(&counts.duplicated), "{counts:?}");
    let delivered_count = bodies.iter().filter(|body| *body == "x").count() as u64;
    assert_eq!(delivered_count, 1000 - counts.lost + counts.duplicated);
    assert_eq!(
        bodies.iter().filter(|body| *body == "y").count(),
        1000,
        "services are not affected"
    );
}

/// Returns the same network as [`net`], but in reordering mode. In this mode, a message between servers never waits
/// behind another message. The `InFlight` handle gives access to the undelivered messages.
fn reordering_net() -> (Net, [EndpointId; 4], InFlight) {
    let (net, ids) = net();
    let in_flight = InFlight::default();
    (net.reordering(in_flight.clone()), ids, in_flight)
}

#[test]
fn reordering_net_lets_later_messages_overtake() {
    let (mut net, [n0, n1, _, client], in_flight) = reordering_net();
    net.send(ms(0), n0, n1, "slow".into());
    net.send(ms(10), client, n1, "client".into());
    assert_eq!(arrivals(&mut net, ms(10)), ["client"]);
    assert_eq!(net.next_wake(), Some(LATENCY));
    net.latency = Latency::constant(ms(20));
    net.send(ms(20), n0, n1, "quick".into());
    assert_eq!(arrivals(&mut net, ms(40)), ["quick"]);
    assert_eq!(arrivals(&mut net, ms(100)), ["slow"]);
    assert!(in_flight.list().is_empty());
}

#[test]
fn in_flight_messages_can_be_delivered_held_or_dropped() {
    let (mut net, [n0, n1, ..], in_flight) = reordering_net();
    for body in ["a", "b", "c"] {
        net.send(ms(0), n0, n1, body.into());
    }
    let sequence_numbers: Vec<u64> = in_flight.list().iter().map(|(number, _)| *number).collect();
    let [a, b, c] = sequence_numbers[..] else {
        panic!("expected three messages in flight, found {sequence_numbers:?}");
    };
    assert!(in_flight.hold(a) && in_flight.drop_message(b) && in_flight.deliver(c));
    assert_eq!(arrivals(&mut net, ms(1)), ["c"]);
    assert_eq!(arrivals(&mut net, ms(1000)), [""; 0]);
    assert!(in_flight.deliver(a));
    assert!(!in_flight.deliver(b) && !in_flight.hold(c), "both are gone");
    assert_eq!(arrivals(&mut net, ms(1000)), ["a"]);
}

#[test]
fn reordering_net_delivers_message_that_is_due_after_a_restart() {
    let (mut net, [n0, n1, ..], _) = reordering_net();
    net.send(ms(0), n0, n1, "early".into());
    net.send(ms(50), n0, n1, "late".into());
    net.take_down(n1);
    assert_eq!(arrivals(&mut net, ms(100)), [""; 0]);
    net.bring_up(ms(110), n1);
    assert_eq!(arrivals(&mut net, ms(150)), ["late"]);
}

#[test]
fn reordering_net_checks_partitions_at_send_time() {
    let (mut net, [n0, n1, ..], _) = reordering_net();
    net.send(ms(0), n0, n1, "before".into());
    let cut = Cut::new(net.faults(), BTreeMap::from([(n1, BTreeSet::from([n0]))]));
    net.send(ms(10), n0, n1, "during".into());
    drop(cut);
    net.send(ms(20), n0, n1, "after".into());
    assert_eq!(arrivals(&mut net, ms(200)), ["before", "after"]);
}
