//! The invariants that must hold in every state of a cluster.

use std::collections::BTreeMap;

use raft::{Index, Output, Raft, ReadId, Rpc, Term, Voters};

use super::{Cluster, Op};

/// An entry that has been observed as committed.
struct CommittedEntry {
    /// The term of the entry.
    term: Term,
    /// The current term of the server that first reported this entry as committed. The commit happened in that term or
    /// earlier.
    commit_term: Term,
}

/// The content of a log entry. Two entries with the same index and term must have the same content.
#[derive(Clone, Debug, PartialEq, Eq)]
struct EntryContent {
    /// The term of the preceding entry, if known.
    prev_term: Option<Term>,
    command: Option<Op>,
    voters: Option<Voters>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
struct Vote {
    candidate: usize,
    /// The number of disks that the voter had lost before it voted.
    lost_disk_count: u64,
}

/// Checks the safety properties from Figure 3 of the Raft paper after every step of the simulated cluster.
#[derive(Default)]
pub(crate) struct Invariants {
    /// The leader of each term, as an index into `Cluster::servers`.
    leaders: BTreeMap<Term, usize>,
    /// The votes, keyed by (voter, term). A vote stays in this map even if the voter later loses its disk.
    votes: BTreeMap<(usize, Term), Vec<Vote>>,
    /// Every entry seen so far, by index and term.
    entries: BTreeMap<(Index, Term), EntryContent>,
    committed: BTreeMap<Index, CommittedEntry>,
    /// The state machine's contents at each applied index, as first seen on any server.
    states_by_index: BTreeMap<Index, Vec<String>>,
    /// The committed membership configurations, keyed by log index.
    pub configurations: BTreeMap<Index, Voters>,
    /// For each read, the highest index that any server had reported as committed before the read started.
    min_read_indices: BTreeMap<ReadId, Index>,
}

impl Invariants {
    /// Returns whether `term` has had no leader so far.
    pub(crate) fn is_new_term(&self, term: Term) -> bool {
        !self.leaders.contains_key(&term)
    }

    /// Records a read that is about to start.
    pub(crate) fn record_read(&mut self, id: ReadId) {
        let last_committed = self.committed.keys().next_back().copied();
        self.min_read_indices
            .insert(id, last_committed.unwrap_or(0));
    }

    /// Checks server `i` and its output after a step.
    pub(crate) fn check(&mut self, cluster: &Cluster, i: usize, output: &Output<Op>) {
        let server = &cluster.servers[i];
        let Some(raft) = &server.raft else { return };
        // Skip the next two checks if this server is the only voter. Such a server elects itself and commits entries on
        // its own. If it crashes before persisting them, the same term may later have another leader and other entries.
        // This is safe, because the server had not yet told any other server about the lost term or entries.
        if !(raft.is_member() && raft.voters().len() == 1) {
            self.check_election_safety(raft, i);
            self.check_log_matching(raft);
        }
        for entry in &output.committed {
            let committed = self.committed.entry(entry.index).or_insert(CommittedEntry {
                term: entry.term,
                commit_term: raft.current_term(),
            });
            assert_eq!(
                committed.term, entry.term,
                "two entries are committed at {}",
                entry.index
            );
            let voters = entry
                .voters
                .iter()
                .map(|voters| (entry.index, voters.clone()));
            self.configurations.extend(voters);
        }
        self.check_one_vote_per_term(cluster);
        self.check_configuration_safety(cluster);
        self.check_leader_completeness(raft);
        let state = self
            .states_by_index
            .entry(server.applied_index)
            .or_insert_with(|| server.state.clone());
        assert_eq!(
            *state, server.state,
            "state machine safety at {}",
            server.applied_index
        );
        for (id, index) in &output.reads {
            let required_index = self.min_read_indices[id];
            assert!(
                *index >= required_index,
                "read {id} misses what was committed up to {required_index}"
            );
        }
    }

    fn check_election_safety(&mut self, raft: &Raft<Op>, i: usize) {
        if raft.is_leader() {
            let leader = *self.leaders.entry(raft.current_term()).or_insert(i);
            assert_eq!(leader, i, "two leaders in term {}", raft.current_term());
        }
    }

    fn check_one_vote_per_term(&mut self, cluster: &Cluster) {
        for message in &cluster.network {
            let candidate = match message.packet.rpc {
                Rpc::RequestVote { .. } => message.from,
                Rpc::RequestVoteReply { vote_granted: true } => message.to,
                _ => continue,
            };
            let voter = message.from;
            let term = message.packet.term;
            let vote = Vote {
                candidate,
                lost_disk_count: message.sender_lost_disk_count,
            };
            let votes = self.votes.entry((voter, term)).or_default();
            if votes.contains(&vote) {
                continue;
            }
            // A candidacy ends with the candidate's disk, and so does the candidate's vote for itself.
            let has_ended = |earlier: &Vote, later: &Vote| {
                earlier.candidate == voter && earlier.lost_disk_count < later.lost_disk_count
            };
            let is_compatible = |other: &Vote| {
                other.candidate == candidate || has_ended(other, &vote) || has_ended(&vote, other)
            };
            assert!(
                votes.iter().all(is_compatible),
                "server {voter} votes twice in term {term}"
            );
            votes.push(vote);
        }
    }

    /// Checks that entries with the same index and term have the same content, which includes the term of the preceding
    /// entry. By induction, all earlier entries are then equal too.
    fn check_log_matching(&mut self, raft: &Raft<Op>) {
        let log = &raft.persistent().log;
        for entry in log.entries() {
            let key = (entry.index, entry.term);
            let first_seen = self.entries.entry(key);
            let content = EntryContent {
                prev_term: log.term_at(entry.index - 1),
                command: entry.command.clone(),
                voters: entry.voters.clone(),
            };
            let first_seen = first_seen.or_insert_with(|| content.clone());
            assert_eq!(*first_seen, content, "log matching at {key:?}");
        }
    }

    /// Checks that each committed configuration differs from its predecessor by exactly one server. This guarantees
    /// that every majority of the old configuration overlaps every majority of the new one.
    fn check_configuration_safety(&self, cluster: &Cluster) {
        let initial_voters = Voters::from(&cluster.names[..cluster.initial_voter_count]);
        let mut previous = &initial_voters;
        for (index, voters) in &self.configurations {
            let count_missing = |configuration: &Voters, other: &Voters| {
                configuration
                    .iter()
                    .filter(|voter| !other.contains(voter))
                    .count()
            };
            let changed_count = count_missing(previous, voters) + count_missing(voters, previous);
            assert_eq!(
                changed_count, 1,
                "{previous:?} becomes {voters:?} at {index}"
            );
            previous = voters;
        }
    }

    fn check_leader_completeness(&self, raft: &Raft<Op>) {
        if !raft.is_leader() {
            return;
        }
        let log = &raft.persistent().log;
        for (&index, committed) in self.committed.range(log.last_included_index() + 1..) {
            // A deposed leader that has not stepped down yet may lack entries committed in later terms.
            if committed.commit_term <= raft.current_term() {
                assert_eq!(
                    log.term_at(index),
                    Some(committed.term),
                    "leader completeness at {index}"
                );
            }
        }
    }
}
