//! A test cluster in which all clocks advance in lockstep, and every message takes one tick to arrive.

use std::time::Duration;

use raft::{Config, Raft, StartMode};

use super::{Cluster, InFlightMessage, Invariants, Op};

const TICK_MS: u64 = 10;

/// A cluster that checks Raft's invariants after every tick.
///
/// A server that has lost its disk may not vote or acknowledge entries until it is *admitted* to the cluster again.
/// `with_admission` enables the protocol that admits such servers.
pub(crate) struct TimedCluster {
    pub cluster: Cluster,
    invariants: Invariants,
}

impl TimedCluster {
    /// Creates a cluster of `size` servers, all of which are voters.
    pub(crate) fn new(size: usize, config: Config) -> Self {
        Self {
            cluster: Cluster::new(size, size, config, 0).with_admission(),
            invariants: Invariants::default(),
        }
    }

    /// Runs for `ms` milliseconds, during which only the `connected` servers can reach each other.
    pub(crate) fn run(&mut self, ms: u64, connected: &[usize]) {
        self.run_with(ms, |message| {
            connected.contains(&message.from) && connected.contains(&message.to)
        });
    }

    /// Runs for `ms` milliseconds. Delivers the messages that `is_delivered` accepts, and drops the rest.
    pub(crate) fn run_with(
        &mut self,
        ms: u64,
        mut is_delivered: impl FnMut(&InFlightMessage) -> bool,
    ) {
        for _ in 0..ms / TICK_MS {
            for message in std::mem::take(&mut self.cluster.network) {
                if is_delivered(&message) {
                    self.cluster.deliver(message);
                }
            }
            for i in 0..self.cluster.servers.len() {
                self.cluster
                    .advance_clock(i, Duration::from_millis(TICK_MS));
                let output = self.cluster.process_output(i);
                self.invariants.check(&self.cluster, i, &output);
            }
        }
    }

    /// Returns the index of the leader, or `None` if no running server is a leader. If several servers consider
    /// themselves the leader, returns the one with the highest term.
    pub(crate) fn leader(&self) -> Option<usize> {
        self.cluster
            .servers
            .iter()
            .enumerate()
            .filter_map(|(i, server)| Some((i, server.raft.as_ref()?)))
            .filter(|(_, raft)| raft.is_leader())
            .max_by_key(|(_, raft)| Raft::current_term(raft))
            .map(|(i, _)| i)
    }

    /// Proposes a command to the leader.
    pub(crate) fn write(&mut self, command: &str) {
        let leader = self.leader().expect("there is a leader");
        let result = self.cluster.raft(leader).propose(Op(command.to_owned()));
        result.expect("the server is the leader");
    }

    /// Restarts a server with an empty disk.
    pub(crate) fn replace_disk(&mut self, i: usize) {
        self.cluster.lose_disk(i);
        self.cluster.start(i);
    }

    /// Restarts a server, and tells it what to do if its disk is empty.
    pub(crate) fn restart(&mut self, i: usize, start_mode: StartMode) {
        self.cluster.crash(i, true);
        self.cluster.servers[i].start_mode = start_mode;
        self.cluster.start(i);
    }

    /// Takes the messages that a server has logged.
    pub(crate) fn take_log(&mut self, i: usize) -> String {
        let admission = self.cluster.servers[i]
            .admission
            .as_mut()
            .expect("the server has started");
        Vec::from_iter(std::iter::from_fn(|| admission.take_log_message())).join("\n")
    }

    /// Returns the reason why a server must stop, if any.
    pub(crate) fn failure(&self, i: usize) -> Option<&str> {
        self.cluster.servers[i].admission.as_ref()?.failure()
    }

    pub(crate) fn is_admitted(&self, i: usize) -> bool {
        self.cluster.servers[i].is_admitted()
    }

    /// Asserts that each of `servers` has applied exactly `commands`.
    #[track_caller]
    pub(crate) fn assert_applied(&self, servers: &[usize], commands: &[&str]) {
        for &i in servers {
            assert_eq!(self.cluster.servers[i].state, commands, "server {i}");
        }
    }
}
