//! Dispatches messages by term and type. See §5.1 and Figure 2 ("Rules for Servers") of the Raft paper.
//!
//! The term of each message is checked first. If it is higher than the receiver's term, the receiver adopts it and
//! becomes a follower. If it is lower, the message is rejected. The handlers in the other modules therefore see only
//! messages from the current term. The one exception is a forwarded client command, which is accepted from any term.

use std::time::Duration;

use glomers::NodeId;

use super::Raft;
use crate::message::{Appended, Command, Packet, Rpc};

impl<C: Command> Raft<C> {
    /// Handles a message from another server. `now` is the arrival time, measured from the start of this server.
    pub fn step(&mut self, now: Duration, from: &NodeId, packet: Packet<C>) {
        self.advance_clock(now);
        // Any server that sees a higher term becomes a follower (§5.1).
        if packet.term > self.current_term() {
            self.become_follower(packet.term);
        }
        if packet.term < self.current_term() {
            return self.reject_stale_term(from, packet.rpc);
        }
        match packet.rpc {
            Rpc::PreVote {
                last_log_index,
                last_log_term,
            } => self.handle_pre_vote(from, last_log_index, last_log_term),
            Rpc::PreVoteReply { granted, voters } => {
                self.handle_pre_vote_reply(from, granted, voters)
            }
            Rpc::RequestVote {
                last_log_index,
                last_log_term,
            } => self.handle_request_vote(from, last_log_index, last_log_term),
            Rpc::RequestVoteReply { vote_granted } => {
                self.handle_request_vote_reply(from, vote_granted)
            }
            Rpc::AppendEntries {
                prev_log_index,
                prev_log_term,
                entries,
                leader_commit,
                round,
            } => {
                self.follow_leader(from);
                let outcome = self.handle_append_entries(
                    prev_log_index,
                    prev_log_term,
                    entries,
                    leader_commit,
                );
                self.reply_to_append_entries(from, outcome, round);
            }
            Rpc::AppendEntriesReply { outcome, round } => {
                self.handle_append_entries_reply(from, outcome, round);
            }
            Rpc::InstallSnapshot {
                last_included_index,
                last_included_term,
                voters,
                offset,
                data,
                done,
            } => {
                self.follow_leader(from);
                let last_included = (last_included_index, last_included_term);
                let (received, installed) =
                    self.handle_install_snapshot(last_included, voters, offset, &data, done);
                let reply = Rpc::InstallSnapshotReply {
                    last_included_index,
                    received,
                    installed,
                };
                self.send(from, reply);
            }
            Rpc::InstallSnapshotReply {
                last_included_index,
                received,
                installed,
            } => self.handle_install_snapshot_reply(from, last_included_index, received, installed),
            Rpc::Propose { commands } => self.append_forwarded_commands(from, commands),
            Rpc::ReadIndex { id } => self.handle_read_index(from, id),
            Rpc::ReadIndexReply { id, index } => self.handle_read_index_reply(id, index),
        }
    }

    /// Rejects a message from an earlier term. The rejection carries the current term, so the sender learns that its
    /// own term is over. As an exception, `Propose` (forwarded client commands) is accepted.
    ///
    /// The sender may become the leader of the current term before the rejection arrives. The sender would then mistake
    /// the rejection for a reply to one of its new requests. A rejection must therefore not acknowledge any entry or
    /// confirm any read.
    fn reject_stale_term(&mut self, from: &NodeId, rpc: Rpc<C>) {
        match rpc {
            Rpc::PreVote { .. } => {
                let reply = Rpc::PreVoteReply {
                    granted: false,
                    voters: None,
                };
                self.send(from, reply);
            }
            Rpc::RequestVote { .. } => {
                let reply = Rpc::RequestVoteReply {
                    vote_granted: false,
                };
                self.send(from, reply);
            }
            Rpc::AppendEntries { prev_log_index, .. } => {
                let outcome = Appended::Conflict {
                    prev_log_index,
                    term: None,
                    index: prev_log_index,
                };
                // To confirm its leadership before a read, a leader starts a numbered round, and waits for a quorum to
                // echo that number. Round numbers start over in each term, so an echo of this stale request's number
                // could wrongly confirm a read in a later term. Reply with round 0, which confirms nothing.
                self.send(from, Rpc::AppendEntriesReply { outcome, round: 0 });
            }
            Rpc::InstallSnapshot {
                last_included_index,
                ..
            } => {
                let reply = Rpc::InstallSnapshotReply {
                    last_included_index,
                    received: 0,
                    installed: false,
                };
                self.send(from, reply);
            }
            Rpc::Propose { commands } => self.append_forwarded_commands(from, commands),
            Rpc::PreVoteReply { .. }
            | Rpc::RequestVoteReply { .. }
            | Rpc::AppendEntriesReply { .. }
            | Rpc::InstallSnapshotReply { .. }
            | Rpc::ReadIndex { .. }
            | Rpc::ReadIndexReply { .. } => {}
        }
    }
}
