//! An exhaustive search over sequences of short leader terms, with Raft's invariants checked on the nodes' states
//! after every message.
//!
//! Runs under a nemesis rarely reach the hard cases of Raft. In those runs, a leader always has writes in its own term,
//! replies arrive long before the next election ends, and a wrong commit is detected only if a client later reads it.
//! In this search, two of five nodes alternate as leader, and every sequence of leader behaviors is tried. Messages
//! that are not delivered during a term arrive at the end of the next leader's term.

mod check;
mod cluster;

use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};

use lin_kv::Strategy;

use self::check::State;
use self::cluster::Cluster;

/// A leader's behavior during its term.
#[derive(Clone, Copy, Debug)]
struct Turn {
    /// The number of writes that the leader accepts. The range from zero to two covers three cases: no new entries,
    /// fewer entries than the other leader, and more entries than the other leader.
    writes: usize,
    replication: Replication,
}

/// The followers to which a leader replicates its log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Replication {
    Nobody,
    Rival,
    Quorum,
    /// The followers store the log, but their acknowledgements are delayed.
    QuorumWithLateAcks,
}

struct Search {
    strategy: Strategy,
    /// Maximum number of terms in a run.
    depth: usize,
    /// The states that have been explored. Each consists of the nodes' states and whether acknowledgements are delayed.
    seen: Vec<(Vec<State>, bool)>,
    runs: usize,
    runs_with_commits: usize,
    runs_with_truncations: usize,
}

impl Search {
    /// Runs the terms in `turns`, and then explores every continuation in which each candidate wins its election.
    fn explore(&mut self, turns: &[Turn]) {
        let mut cluster = Cluster::new(self.strategy);
        let play = || {
            for turn in turns {
                assert!(cluster.elect(), "a run is deterministic");
                cluster.play(*turn);
            }
            turns.len() < self.depth && cluster.elect()
        };
        let continues = catch_unwind(AssertUnwindSafe(play)).unwrap_or_else(|panic| {
            eprintln!("n0 and n1 took these turns: {turns:?}");
            resume_unwind(panic)
        });
        let invariants = cluster.invariants;
        self.runs += 1;
        self.runs_with_commits += usize::from(invariants.has_commits());
        self.runs_with_truncations += usize::from(invariants.has_truncations);
        let has_late_acks = turns
            .last()
            .is_some_and(|turn| turn.replication == Replication::QuorumWithLateAcks);
        let search_state = (invariants.states().to_vec(), has_late_acks);
        if !continues || self.seen.contains(&search_state) {
            return;
        }
        self.seen.push(search_state);
        for writes in 0..=2 {
            for replication in [
                Replication::Nobody,
                Replication::Rival,
                Replication::Quorum,
                Replication::QuorumWithLateAcks,
            ] {
                self.explore(
                    &[
                        turns,
                        &[Turn {
                            writes,
                            replication,
                        }],
                    ]
                    .concat(),
                );
            }
        }
    }
}

fn assert_invariants_hold(strategy: Strategy, depth: usize) {
    let mut search = Search {
        strategy,
        depth,
        seen: Vec::new(),
        runs: 0,
        runs_with_commits: 0,
        runs_with_truncations: 0,
    };
    search.explore(&[]);
    eprintln!("{strategy:?}: {} runs", search.runs);
    assert!(search.runs_with_commits > 0, "no entry was committed");
    assert!(search.runs_with_truncations > 0, "no entry was replaced");
}

#[test]
fn one_file_raft_keeps_the_invariants_in_every_sequence_of_turns() {
    assert_invariants_hold(Strategy::Simple, 4);
}

#[test]
fn raft_package_keeps_the_invariants_in_every_sequence_of_turns() {
    // A search of depth 4 takes three times as long with the `raft` crate as with the one-file Raft, so only `make sim`
    // searches that deep.
    let in_sim = std::env::var_os("EDDY_SIM_REPORT").is_some();
    assert_invariants_hold(Strategy::Raft, if in_sim { 4 } else { 3 });
}
