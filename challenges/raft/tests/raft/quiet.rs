//! Tests idle Raft servers. A server is *quiet* if it has no work to do and its log matches the logs of its peers. An
//! application may stop calling `tick` on a quiet server. Before the next `tick`, the application must then call
//! `resume`, which resets the server's timers.

use std::time::Duration;

use glomers::NodeId;
use raft::{Command, Config, Output, Packet, Persistent, Raft};

#[derive(Clone, Debug, PartialEq, Eq)]
struct Op;

impl Command for Op {
    fn size_bytes(&self) -> usize {
        1
    }
}

const TICK: Duration = Duration::from_millis(50);

/// A duration that exceeds every election timeout.
const LONG_PAUSE: Duration = Duration::from_mins(1);

/// Three servers on a network without latency.
struct Cluster {
    servers: Vec<(NodeId, Raft<Op>)>,
    now: Duration,
}

impl Cluster {
    /// Creates a cluster, waits for it to elect a leader, and commits one command on all servers.
    fn with_committed_command() -> Self {
        let ids = ["n0", "n1", "n2"].map(NodeId::from);
        let servers = (0..).zip(&ids).map(|(seed, id)| {
            let raft = Raft::new(
                id.clone(),
                &ids,
                Config::default(),
                seed,
                Persistent::default(),
            );
            (id.clone(), raft)
        });
        let mut cluster = Self {
            servers: servers.collect(),
            now: Duration::ZERO,
        };
        cluster.run(Duration::from_secs(2));
        let leader = cluster.leader_index();
        cluster.servers[leader]
            .1
            .propose(Op)
            .expect("the server is the leader");
        cluster.run(Duration::from_secs(1));
        cluster
    }

    /// Returns the leader's index in `servers`. Panics if there is no leader.
    fn leader_index(&self) -> usize {
        let leader = self.servers.iter().position(|(_, raft)| raft.is_leader());
        leader.expect("there is a leader")
    }

    /// Advances the clock by `duration`. After each tick, delivers all messages. Returns the number of delivered
    /// messages.
    fn run(&mut self, duration: Duration) -> usize {
        let end = self.now + duration;
        let mut message_count = 0;
        while self.now < end {
            self.now += TICK;
            for (_, raft) in &mut self.servers {
                raft.tick(self.now);
            }
            loop {
                let messages = self.take_messages();
                if messages.is_empty() {
                    break;
                }
                message_count += messages.len();
                for (from, to, packet) in messages {
                    let receiver = self.servers.iter_mut().find(|(id, _)| *id == to);
                    let (_, raft) = receiver.expect("the receiver is in the cluster");
                    raft.step(self.now, &from, packet);
                }
            }
        }
        message_count
    }

    /// Takes the outgoing messages of all servers, as `(sender, receiver, packet)` tuples.
    fn take_messages(&mut self) -> Vec<(NodeId, NodeId, Packet<Op>)> {
        let mut all_messages = Vec::new();
        for (id, raft) in &mut self.servers {
            let Output { messages, .. } = raft.output();
            let messages = messages.into_iter();
            all_messages.extend(messages.map(|(to, packet)| (id.clone(), to, packet)));
        }
        all_messages
    }
}

#[test]
fn idle_cluster_is_quiet_until_a_command_arrives() {
    let mut cluster = Cluster::with_committed_command();
    assert!(cluster.servers.iter().all(|(_, raft)| raft.is_quiet()));
    let leader = cluster.leader_index();
    cluster.servers[leader]
        .1
        .propose(Op)
        .expect("the server is the leader");
    assert!(!cluster.servers[leader].1.is_quiet());
}

#[test]
fn resumed_cluster_keeps_its_leader_and_term() {
    let mut cluster = Cluster::with_committed_command();
    let leader = cluster.leader_index();
    let term = cluster.servers[0].1.current_term();
    cluster.now += LONG_PAUSE;
    for (_, raft) in &mut cluster.servers {
        raft.resume(cluster.now);
    }
    cluster.run(Duration::from_secs(2));
    assert_eq!(cluster.leader_index(), leader);
    assert_eq!(cluster.servers[0].1.current_term(), term);
}

#[test]
fn resumed_followers_replace_a_dead_leader() {
    let mut cluster = Cluster::with_committed_command();
    let leader = cluster.leader_index();
    let removed_leader = cluster.servers.remove(leader).0;
    cluster.now += LONG_PAUSE;
    for (_, raft) in &mut cluster.servers {
        raft.resume(cluster.now);
    }
    let end = cluster.now + Duration::from_secs(4);
    while cluster.now < end {
        cluster.now += TICK;
        for (_, raft) in &mut cluster.servers {
            raft.tick(cluster.now);
        }
        for (from, to, packet) in cluster.take_messages() {
            if to == removed_leader {
                continue;
            }
            let receiver = cluster.servers.iter_mut().find(|(id, _)| *id == to);
            let (_, raft) = receiver.expect("the receiver is in the cluster");
            raft.step(cluster.now, &from, packet);
        }
    }
    // This call panics if there is no leader.
    cluster.leader_index();
}
