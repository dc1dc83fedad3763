//! Tests that servers whose election timeouts expire together do not split the vote.

use std::assert_matches;

use raft::Config;

use crate::admission::{FIVE_SERVERS, THREE_SERVERS, running_cluster};

#[test]
fn simultaneous_timeouts_elect_a_leader_in_one_term() {
    for servers in [THREE_SERVERS, FIVE_SERVERS] {
        for running_servers in [servers, &servers[1..]] {
            let mut sim = running_cluster(servers);
            sim.cluster.network.clear();
            for &i in servers {
                sim.cluster.crash(i, true);
                sim.cluster.start(i);
                sim.cluster
                    .advance_clock(i, Config::default().election_timeout.end);
            }
            sim.run(100, running_servers);
            assert_eq!(sim.leader(), Some(running_servers[0]));
            assert_eq!(sim.cluster.raft(running_servers[0]).current_term(), 2);
        }
    }
}

/// Server 0 has the lowest ID and keeps requesting pre-votes, but never hears a reply.
#[test]
fn rival_that_cannot_win_does_not_prevent_an_election() {
    let mut sim = running_cluster(THREE_SERVERS);
    sim.run_with(3000, |message| message.to != 0);
    assert_matches!(sim.leader(), Some(1 | 2));
}
