//! Tests of timing rules and individual messages. Each test runs one Raft server and plays the role of that server's
//! peers.

use std::time::Duration;

use glomers::NodeId;
use raft::{Appended, Config, Entry, Index, Packet, Persistent, Raft, Record, Rpc, Term};

use crate::cluster::Op;

/// The server `n0`, and the time on its clock.
struct Server {
    raft: Raft<Op>,
    now: Duration,
}

impl Server {
    /// Starts a follower in term 1. The cluster has five servers. The follower's log has `entry_count` entries, all
    /// from term 1.
    fn follower(entry_count: Index) -> Self {
        let mut persistent = Persistent::default();
        persistent.replay(Record::Term {
            current_term: 1,
            voted_for: None,
        });
        for index in 1..=entry_count {
            persistent.replay(Record::Entry(entry(index)));
        }
        let ids = ["n0", "n1", "n2", "n3", "n4"].map(NodeId::from);
        let mut raft = Raft::new(ids[0].clone(), &ids, Config::default(), 0, persistent);
        raft.output();
        let now = Duration::ZERO;
        Self { raft, now }
    }

    /// Starts a follower that has durably stored and acknowledged entry 1. Its leader in term 1 is `n1`.
    fn follower_with_durable_entry() -> Self {
        let mut server = Self::follower(0);
        server.receive("n1", 1, append_request(0, vec![entry(1)]));
        server.raft.output();
        // Each call of `output` starts a disk write and tells the server that the previous write is durable. This
        // second call therefore makes entry 1 durable.
        server.raft.output();
        server
    }

    /// Creates a server that has just been elected in term 2. Its log has `earlier_entry_count` entries from term 1.
    /// The server has sent its first entry of term 2, and has not received a reply yet.
    fn leader(earlier_entry_count: Index) -> Self {
        let mut server = Self::follower(earlier_entry_count);
        server.advance_clock(server.raft.deadline());
        for voter in ["n1", "n2"] {
            let reply = Rpc::PreVoteReply {
                granted: true,
                voters: None,
            };
            server.receive(voter, 1, reply);
        }
        for voter in ["n1", "n2"] {
            server.receive(voter, 2, Rpc::RequestVoteReply { vote_granted: true });
        }
        assert!(server.raft.is_leader());
        server.raft.output();
        server
    }

    fn advance_clock(&mut self, duration: Duration) {
        self.now += duration;
        self.raft.tick(self.now);
    }

    fn receive(&mut self, from: &str, term: Term, rpc: Rpc<Op>) {
        self.raft.step(self.now, &from.into(), Packet { term, rpc });
    }

    /// Returns the messages that the server sends if its current disk write is still unfinished after `elapsed`.
    fn messages_during_write(&mut self, elapsed: Duration) -> Vec<Rpc<Op>> {
        let messages = self.raft.take_messages_during_write(self.now + elapsed);
        messages.into_iter().map(|(_, packet)| packet.rpc).collect()
    }
}

fn entry(index: Index) -> Entry<Op> {
    Entry {
        index,
        term: 1,
        command: None,
        voters: None,
    }
}

/// Creates an AppendEntries request. The entry at `prev_log_index`, if there is one, is from term 1.
fn append_request(prev_log_index: Index, entries: Vec<Entry<Op>>) -> Rpc<Op> {
    Rpc::AppendEntries {
        prev_log_index,
        prev_log_term: prev_log_index.min(1),
        entries,
        leader_commit: 0,
        round: 0,
    }
}

fn reply(outcome: Appended) -> Rpc<Op> {
    Rpc::AppendEntriesReply { outcome, round: 0 }
}

#[test]
fn new_leader_waits_four_election_timeouts_for_its_first_replies() {
    let mut leader = Server::leader(0);
    let one_ms = Duration::from_millis(1);
    leader.advance_clock(4 * Config::default().election_timeout.end - one_ms);
    assert!(leader.raft.is_leader());
    leader.advance_clock(one_ms);
    assert!(!leader.raft.is_leader());
}

#[test]
fn heartbeat_is_answered_immediately_during_a_write() {
    let mut follower = Server::follower_with_durable_entry();
    follower.receive("n1", 1, append_request(1, Vec::new()));
    let messages = follower.messages_during_write(Duration::ZERO);
    assert_eq!(messages, [reply(Appended::Matched(1))]);
}

/// While entry 2 is being written, the follower acknowledges entry 1 again, to show that it is still alive. It stops
/// doing so once the write has taken `slow_write_limit`.
#[test]
fn follower_sends_interim_ack_only_within_the_slow_write_limit() {
    let limit = Config::default().slow_write_limit;
    let messages_after = |elapsed| {
        let mut follower = Server::follower_with_durable_entry();
        follower.receive("n1", 1, append_request(1, vec![entry(2)]));
        follower.messages_during_write(elapsed)
    };
    let just_before_limit = limit - Duration::from_millis(1);
    assert_eq!(
        messages_after(just_before_limit),
        [reply(Appended::Matched(1))]
    );
    assert_eq!(messages_after(limit), []);
}

/// During a write, a follower acknowledges only the durable entries that match its leader's log. Here, `n2` has just
/// become the leader. Until the new term is durable, the follower knows only which entries match the log of the
/// previous leader. `n2` may have different entries, so the follower must not reply.
#[test]
fn follower_does_not_reply_until_the_new_term_is_durable() {
    let mut follower = Server::follower_with_durable_entry();
    follower.receive("n2", 2, append_request(0, Vec::new()));
    assert_eq!(follower.messages_during_write(Duration::ZERO), []);
    assert_eq!(follower.messages_during_write(Duration::from_secs(1)), []);
}

/// `n1` has acknowledged entry 1. The leader then receives an older, delayed reply, which claims that the log of `n1`
/// is empty.
#[test]
fn leader_does_not_resend_acked_entries_after_a_stale_rejection() {
    let mut leader = Server::leader(3);
    leader.receive("n1", 2, reply(Appended::Matched(1)));
    let empty_log_conflict = Appended::Conflict {
        prev_log_index: 3,
        term: None,
        index: 1,
    };
    leader.receive("n1", 2, reply(empty_log_conflict));
    let messages = leader.raft.output().messages;
    let [(_, Packet { rpc, .. })] = &messages[..] else {
        panic!("expected one message: {messages:?}");
    };
    let resumes_after_entry_1 = matches!(
        rpc,
        Rpc::AppendEntries {
            prev_log_index: 1,
            ..
        }
    );
    assert!(resumes_after_entry_1, "{rpc:?}");
}

/// `n4` forwards a command to the leader. The leader must notify `n4` as soon as the command is committed.
#[test]
fn follower_learns_at_once_that_its_forwarded_command_is_committed() {
    let mut leader = Server::leader(0);
    let commands = vec![Op("x".to_owned())];
    leader.receive("n4", 2, Rpc::Propose { commands });
    leader.raft.output();
    // The command is entry 2, because the leader appended entry 1 when it was elected.
    for follower in ["n1", "n2"] {
        leader.receive(follower, 2, reply(Appended::Matched(2)));
    }
    let messages = leader.raft.output().messages;
    let [(to, Packet { rpc, .. })] = &messages[..] else {
        panic!("expected one message: {messages:?}");
    };
    assert_eq!(&**to, "n4");
    let announces_commit = matches!(
        rpc,
        Rpc::AppendEntries {
            leader_commit: 2,
            ..
        }
    );
    assert!(announces_commit, "{rpc:?}");
}

/// `n4` reports that it lacks the whole log, and then stops replying. With or without a snapshot, the leader must not
/// repeat the backlog in every heartbeat.
#[test]
fn silent_follower_gets_no_data_until_it_replies() {
    let reply = |outcome| Rpc::AppendEntriesReply { outcome, round: 0 };
    let conflict = || {
        reply(Appended::Conflict {
            prev_log_index: 3,
            term: None,
            index: 1,
        })
    };
    let next_heartbeat_has_data = |leader: &mut Server| {
        for follower in ["n1", "n2"] {
            leader.receive(follower, 2, reply(Appended::Matched(4)));
        }
        leader.advance_clock(Config::default().heartbeat_interval);
        let messages = leader.raft.output().messages;
        let (_, packet) = messages.iter().find(|(to, _)| &**to == "n4").unwrap();
        match &packet.rpc {
            Rpc::AppendEntries { entries, .. } => !entries.is_empty(),
            Rpc::InstallSnapshot { data, .. } => !data.is_empty(),
            other => panic!("{other:?} is not a heartbeat"),
        }
    };
    for has_snapshot in [false, true] {
        let mut leader = Server::leader(3);
        leader.receive("n4", 2, conflict());
        assert!(next_heartbeat_has_data(&mut leader));
        if has_snapshot {
            leader.raft.compact(4, "state".into());
        }
        let retries = (0..50)
            .filter(|_| next_heartbeat_has_data(&mut leader))
            .count();
        assert!(retries < 8, "{retries} retries outlast an election timeout");
        leader.receive("n4", 2, conflict());
        assert!(next_heartbeat_has_data(&mut leader));
    }
}

/// `n1` grants a pre-vote. After the next timeout, `n2` grants one too, which would complete a quorum of three.
#[test]
fn pre_vote_counts_across_timeouts_unless_its_sender_has_since_refused() {
    let pre_vote = |granted| Rpc::PreVoteReply {
        granted,
        voters: None,
    };
    for (has_refused, expected_term) in [(false, 2), (true, 1)] {
        let mut server = Server::follower(0);
        server.advance_clock(Config::default().election_timeout.end);
        server.receive("n1", 1, pre_vote(true));
        server.advance_clock(Config::default().election_timeout.end);
        if has_refused {
            server.receive("n1", 1, pre_vote(false));
        }
        server.receive("n2", 1, pre_vote(true));
        assert_eq!(server.raft.current_term(), expected_term);
    }
}

/// Two leaders may serialize the same state differently, so a follower must not join their chunks.
#[test]
fn snapshot_transfer_resumes_only_within_its_term() {
    let chunk = |offset, data: &str, done| Rpc::InstallSnapshot {
        last_included_index: 3,
        last_included_term: 1,
        voters: None,
        offset,
        data: data.into(),
        done,
    };
    for (leader, term, expected_data) in [("n1", 1, Some("state")), ("n2", 2, None)] {
        let mut follower = Server::follower(0);
        follower.receive("n1", 1, chunk(0, "st", false));
        follower.receive(leader, term, chunk(2, "ate", true));
        let installed = follower.raft.output().snapshot;
        assert_eq!(
            installed.as_ref().map(|snapshot| &*snapshot.data),
            expected_data
        );
    }
}
