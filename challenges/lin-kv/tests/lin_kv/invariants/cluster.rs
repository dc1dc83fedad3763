//! A five-node cluster in which the test controls all messages and timeouts. The test advances each node's clock
//! separately, so it can delay a reply without causing a timeout. The nodes run one of two Raft implementations: the
//! lesson's single-file version or the `raft` crate.

use eddy_harness::simulation::ms;
use lin_kv::Strategy;
use raft::{Config, Options};
use serde::Deserialize;
use serde_json::json;

use super::check::Invariants;
use super::{Replication, TermPlan};
use glomers::TestNode;

/// The cluster has five nodes. With only three, the leader and any follower would be a quorum, which would hide bugs in
/// counting votes and acknowledgments.
const NODES: [&str; 5] = ["n0", "n1", "n2", "n3", "n4"];

/// Nodes n0 and n1 take turns as the leader. `QUORUMS[leader]` lists the two followers that form a quorum with
/// `leader`.
const QUORUMS: [[usize; 2]; 2] = [[2, 3], [3, 4]];

/// A message between two nodes.
struct Message {
    src: usize,
    dest: usize,
    line: String,
}

pub(super) struct Cluster {
    strategy: Strategy,
    nodes: Vec<TestNode>,
    pub invariants: Invariants,
    /// The node that is the candidate in an election, and then the leader of the resulting term. This is always node 0
    /// or node 1.
    candidate: usize,
    /// Undelivered messages from the current term, oldest first.
    in_flight: Vec<Message>,
    /// Undelivered messages from the previous term.
    delayed: Vec<Message>,
    /// The number of writes so far, across all terms. Each write uses its number as a unique value.
    write_count: usize,
}

impl Cluster {
    pub(super) fn new(strategy: Strategy) -> Self {
        let start = |id: &&str| {
            let node = TestNode::in_cluster(id, &NODES, move |cx| {
                // Use a short request timeout, so that a write expires before the next election. Otherwise the `raft`
                // crate would propose the write again to every new leader. The logs would then grow too long to check,
                // because a node reports only the last few entries of its log.
                strategy.node(cx, Options::with_request_timeout(ms(100)))
            })
            .expect("the node starts");
            // Any request ends the node's wait for its cluster.
            node.send("c0", json!({"type": "ping"}));
            node
        };
        // A node reports its state only if it starts while `watch_states` is on. The invariant checks need those
        // reports.
        glomers::watch_states(true);
        let nodes = NODES.iter().map(start).collect();
        glomers::watch_states(false);
        Self {
            strategy,
            nodes,
            invariants: Invariants::new(NODES.len()),
            candidate: 0,
            in_flight: Vec::new(),
            delayed: Vec::new(),
            write_count: 0,
        }
    }

    /// Makes `self.candidate` start an election, and delivers messages until the candidate wins or none are left.
    /// Returns whether the candidate won.
    pub(super) fn run_election(&mut self) -> bool {
        if self.strategy == Strategy::Hardened {
            // In the `raft` crate, a node denies pre-votes if it has heard from a leader within the last election
            // timeout. Advance all clocks by that timeout, so that the nodes will grant pre-votes.
            for node in 0..NODES.len() {
                self.nodes[node].run_for(Config::default().election_timeout.start);
                self.observe(node);
            }
        }
        self.in_flight.clear();
        self.run_until_message_sent(self.candidate);
        while !self.in_flight.is_empty() {
            self.deliver_at(0);
            if self.invariants.states()[self.candidate].is_leader() {
                return true;
            }
        }
        false
    }

    /// Runs the newly elected leader's term according to `plan`, and then delivers the remaining messages from the
    /// previous term.
    pub(super) fn run_term(&mut self, plan: TermPlan) {
        let leader = self.candidate;
        let other_leader = 1 - self.candidate;
        for _ in 0..plan.write_count {
            self.write_count += 1;
            let write_id = self.write_count;
            let write = json!({"type": "write", "msg_id": write_id, "key": 0, "value": write_id});
            self.nodes[leader].send("c1", write);
            self.observe(leader);
        }
        let followers: &[usize] = match plan.replication {
            Replication::None => &[],
            Replication::OtherLeader => &[other_leader],
            Replication::Quorum | Replication::QuorumWithLateAcks => &QUORUMS[leader],
        };
        for &follower in followers {
            while let Some(position) = self.oldest_message_between(leader, follower) {
                self.deliver_at(position);
                if plan.replication == Replication::QuorumWithLateAcks
                    && self.invariants.have_same_log(leader, follower)
                {
                    break;
                }
            }
        }
        let delayed_messages =
            std::mem::replace(&mut self.delayed, std::mem::take(&mut self.in_flight));
        for message in delayed_messages {
            self.deliver(message);
        }
        self.candidate = other_leader;
    }

    /// Returns the position of the oldest message between two nodes, in either direction.
    fn oldest_message_between(&self, a: usize, b: usize) -> Option<usize> {
        self.in_flight
            .iter()
            .position(|message| [(a, b), (b, a)].contains(&(message.src, message.dest)))
    }

    fn deliver_at(&mut self, position: usize) {
        let message = self.in_flight.remove(position);
        self.deliver(message);
    }

    fn deliver(&mut self, message: Message) {
        self.nodes[message.dest].deliver(message.line);
        self.observe(message.dest);
    }

    /// Advances the clock of a node until one of its timers fires and the node sends a message.
    fn run_until_message_sent(&mut self, node: usize) {
        for _ in 0..20 {
            self.nodes[node].run_for(ms(100));
            self.observe(node);
            if !self.in_flight.is_empty() {
                return;
            }
        }
        panic!("n{node} has been silent for two seconds");
    }

    /// Moves the messages that node `src` has sent to other nodes into `in_flight`. If the node has reported a new
    /// state, checks the invariants.
    fn observe(&mut self, src: usize) {
        #[derive(Deserialize)]
        struct Envelope<'a> {
            dest: &'a str,
        }

        while let Some(line) = self.nodes[src].next_line() {
            let envelope: Envelope = serde_json::from_str(&line).expect("a message");
            if let Some(dest) = NODES.iter().position(|id| *id == envelope.dest) {
                self.in_flight.push(Message { src, dest, line });
            }
        }
        let log = self.nodes[src].take_log();
        if let Some(state) = log
            .iter()
            .rev()
            .find_map(|line| line.strip_prefix("state "))
        {
            let state = serde_json::from_str(state).expect("the state of a Raft node");
            self.invariants.observe(src, state);
        }
    }
}
