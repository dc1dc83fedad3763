//! Unit tests of a three-node cluster. The tests deliver the messages and advance the clocks themselves.
//!
//! The leader's lease lasts 1000 ms. When a voter receives a request to renew the lease, the voter makes a *promise*:
//! it will not vote for another node during the next 1010 ms.
//!
//! `Message::Vote` is a request for a vote, like Raft's `RequestVote`.

use super::*;
use crate::hardened::timing::CLOCK_RATE_ERROR;

const fn ms(count: u64) -> Duration {
    Duration::from_millis(count)
}

fn node(position: usize) -> NodeId {
    format!("n{position}").into()
}

/// Creates a node that starts at time `now` and finds `term_and_vote` on its disk. Every node gets the random seed 1.
fn elector(position: usize, term_and_vote: (Term, Option<NodeId>), now: Duration) -> Elector {
    let nodes = [0, 1, 2].map(node);
    Elector::new(
        node(position),
        &nodes,
        Timing::default(),
        1,
        term_and_vote,
        now,
    )
}

/// Delivers messages without delay until none are left. Drops the messages to and from `isolated_node`.
fn deliver_all(electors: &mut [Elector; 3], now: Duration, isolated_node: Option<usize>) {
    while deliver_one_hop(electors, now, isolated_node) {}
}

/// Delivers the messages that are pending, but not the replies to them. Returns whether there were any.
fn deliver_one_hop(
    electors: &mut [Elector; 3],
    now: Duration,
    isolated_node: Option<usize>,
) -> bool {
    let mut outbox = Vec::new();
    for (from, elector) in electors.iter_mut().enumerate() {
        let messages = elector.output().messages.into_iter();
        outbox.extend(messages.map(|(to, packet)| (from, to, packet)));
    }
    let has_messages = !outbox.is_empty();
    for (from, to, packet) in outbox {
        let dest = (0..3)
            .find(|&position| node(position) == to)
            .expect("the destination is one of the three nodes");
        if isolated_node != Some(from) && isolated_node != Some(dest) {
            electors[dest].step(now, &node(from), packet);
        }
    }
    has_messages
}

/// Creates three nodes, and elects `n0` at 1000 ms. The lease and the voters' promises start at that time.
fn cluster() -> [Elector; 3] {
    let mut electors = [0, 1, 2].map(|position| elector(position, (0, None), ms(0)));
    electors[0].tick(ms(1000));
    deliver_all(&mut electors, ms(1000), None);
    assert_eq!(electors[0].leader(ms(1000)), Some((node(0), 1)));
    electors
}

fn packet(term: Term, message: Message) -> Packet {
    Packet { term, message }
}

/// Takes the elector's pending messages, and returns whether exactly one of them is `VoteGranted`.
fn grants_vote(elector: &mut Elector) -> bool {
    elector
        .output()
        .messages
        .into_iter()
        .filter(|(_, packet)| packet.message == Message::VoteGranted)
        .count()
        == 1
}

#[test]
fn nodes_stop_reporting_a_leader_that_does_not_renew() {
    let electors = cluster();
    for elector in &electors {
        assert_eq!(elector.leader(ms(1999)), Some((node(0), 1)));
    }
    // The leader's lease expires at 2000 ms.
    assert_eq!(electors[0].leader(ms(2000)), None);
    // The promise of `n1` expires at 2010 ms, and its election timeout expires 40 ms later. At that point, `n1` becomes
    // a candidate and no longer reports a leader.
    assert_eq!(electors[1].leader(ms(2049)), Some((node(0), 1)));
    assert_eq!(electors[1].leader(ms(2050)), None);
}

#[test]
fn lease_starts_when_renewal_is_sent() {
    let mut electors = cluster();
    let renew_at = electors[0].deadline();
    electors[0].tick(renew_at);
    // The replies arrive half a second late.
    deliver_all(&mut electors, renew_at + ms(500), None);
    let lease = Timing::default().lease;
    assert!(electors[0].leader(renew_at + lease - ms(1)).is_some());
    assert!(electors[0].leader(renew_at + lease).is_none());
}

/// The leader's lease must expire before a voter votes for another node, even if the leader's clock is slow. A clock
/// drift of 1% (`CLOCK_RATE_ERROR`) is safe, but 1.2% is not.
///
/// The voter's clock is accurate, and runs `rate_ratio` times as fast as the leader's clock. The test assumes the worst
/// case, in which a vote request arrives just as the voter's promise expires.
#[test]
fn lease_is_safe_up_to_one_percent_clock_drift() {
    let lease_overlaps_vote = |rate_ratio: f64| {
        let mut electors = cluster();
        let voter = &mut electors[1];
        let real_elapsed = (0..2_000).map(ms).find(|&elapsed| {
            voter.step(ms(1000) + elapsed, &node(2), packet(2, Message::Vote));
            grants_vote(voter)
        });
        let leader_elapsed = real_elapsed.expect("a vote is granted").div_f64(rate_ratio);
        electors[0].leader(ms(1000) + leader_elapsed).is_some()
    };
    assert!(!lease_overlaps_vote(1.0));
    assert!(!lease_overlaps_vote(1.0 + CLOCK_RATE_ERROR));
    assert!(lease_overlaps_vote(1.0 + CLOCK_RATE_ERROR + 0.002));
}

#[test]
fn voter_grants_its_vote_to_one_candidate_per_term() {
    let mut voter = elector(0, (0, None), ms(0));
    for (candidate, is_granted) in [(1, true), (2, false), (1, true)] {
        voter.step(ms(5), &node(candidate), packet(4, Message::Vote));
        assert_eq!(grants_vote(&mut voter), is_granted, "n{candidate}");
    }
}

#[test]
fn one_output_contains_both_the_vote_and_the_reply() {
    let mut voter = elector(0, (0, None), ms(0));
    voter.step(ms(5), &node(1), packet(4, Message::Vote));
    let output = voter.output();
    // `output.vote` holds the term and the vote to persist.
    assert_eq!(output.vote, Some((4, Some(node(1)))));
    assert_eq!(output.messages.len(), 1);
}

#[test]
fn restarted_node_withholds_its_vote_for_the_duration_of_a_promise() {
    let promise = Timing::default().promise;
    let mut restarted_node = elector(1, (3, None), ms(100));
    restarted_node.step(
        ms(100) + promise - ms(1),
        &node(2),
        packet(4, Message::Vote),
    );
    assert!(!grants_vote(&mut restarted_node));
    restarted_node.step(ms(100) + promise, &node(2), packet(4, Message::Vote));
    assert!(grants_vote(&mut restarted_node));
}

#[test]
fn vote_request_during_promise_does_not_change_term() {
    let mut electors = cluster();
    electors[1].step(ms(1500), &node(2), packet(9, Message::Vote));
    assert_eq!(electors[1].term(), 1);
    assert!(electors[1].output().messages.is_empty());
}

#[test]
fn isolated_leader_resigns_and_is_replaced() {
    let mut electors = cluster();
    let mut now = ms(1000);
    while electors[1]
        .leader(now)
        .is_none_or(|(leader, _)| leader != node(1))
    {
        now = electors
            .iter()
            .map(Elector::deadline)
            .min()
            .unwrap()
            .max(now + ms(1));
        assert!(now < ms(3000), "no leader in two seconds");
        for elector in &mut electors {
            elector.tick(now);
        }
        deliver_all(&mut electors, now, Some(0));
    }
    assert_eq!(electors[1].leader(now), Some((node(1), 2)));
    assert_eq!(electors[0].leader(now), None);
}

/// Each round trip takes 2 s.
#[test]
fn slow_leader_is_confirmed_only_by_a_renewal_after_the_request() {
    let mut electors = [0, 1, 2].map(|position| elector(position, (0, None), ms(0)));
    electors[0].tick(ms(1000));
    // The pre-vote, the vote and the first renewal take one round trip each.
    for second in 2..=7 {
        deliver_one_hop(&mut electors, ms(1000 * second), None);
    }
    let leader = &mut electors[0];
    assert_eq!(leader.leader(ms(7000)), None, "the lease has ended");
    assert_eq!(leader.confirmed_leader(ms(7000)), None);

    leader.tick(ms(7100));
    deliver_one_hop(&mut electors, ms(8100), None);
    deliver_one_hop(&mut electors, ms(9100), None);
    assert_eq!(electors[0].confirmed_leader(ms(7000)), Some((node(0), 1)));
    assert_eq!(electors[0].confirmed_leader(ms(7100)), None);
}

#[test]
fn messages_from_self_or_unknown_nodes_are_ignored() {
    let mut voter = elector(0, (0, None), ms(0));
    for sender in ["n0", "n9", "c1"] {
        voter.step(ms(5), &sender.into(), packet(4, Message::Vote));
    }
    let output = voter.output();
    assert!(output.vote.is_none() && output.messages.is_empty());
}

#[test]
fn number_of_unsent_messages_is_bounded() {
    let [_, mut voter, _] = cluster();
    let renewal = Message::Renew {
        sent_at_micros: 0,
        reply: true,
    };
    for _ in 0..10_000 {
        voter.step(ms(1000), &node(0), packet(1, renewal));
    }
    assert_eq!(voter.output().messages.len(), 3 * MAX_UNSENT_PER_NODE);
    voter.step(ms(1000), &node(0), packet(1, renewal));
    assert_eq!(voter.output().messages.len(), 1);
}

/// An acknowledgement echoes the timestamp of the leader's renewal request. A restart resets the leader's clock, so a
/// timestamp from before the restart may look recent. Only the term reveals that such an acknowledgement is old.
#[test]
fn ack_from_earlier_term_does_not_grant_lease() {
    let mut restarted_node = elector(0, (1, Some(node(0))), ms(0));
    let now = restarted_node.deadline();
    restarted_node.tick(now);
    let sent_at_micros = now.as_micros() as u64;
    let pre_vote = Message::PreVoteGranted { sent_at_micros };
    restarted_node.step(now, &node(1), packet(2, pre_vote));
    restarted_node.step(now, &node(1), packet(2, Message::VoteGranted));
    let ack = Message::Renewed { sent_at_micros };
    restarted_node.step(now, &node(1), packet(1, ack));
    assert_eq!(restarted_node.leader(now), None);
    restarted_node.step(now, &node(1), packet(2, ack));
    assert_eq!(restarted_node.leader(now), Some((node(0), 2)));
}
