//! Kept only for backward compatibility. Read `src/simple.rs` instead.
//!
//! Log replication and commitment.

use std::rc::Rc;

use glomers::prelude::*;
use raft::ExactJson;
use tokio::sync::oneshot;
use tokio::time::{Instant, timeout};

use super::{Answer, Append, End, Entry, Message, REPLY_TIMEOUT, Request, Role, Server};
use crate::node::{Operation, call_peer};

/// The interval between the heartbeats of a leader that has no new entries.
const HEARTBEAT_INTERVAL: Duration = Duration::from_millis(100);

impl Server {
    /// Starts one replication task per follower.
    pub(super) fn lead(self: &Rc<Self>, cx: &Context) {
        let term = self.term.get();
        self.match_index.borrow_mut().clear();
        for follower in cx.peers() {
            let server = Rc::clone(self);
            let follower = follower.clone();
            cx.spawn_with(async move |cx| server.replicate(&follower, term, &cx).await);
        }
        self.show(cx);
    }

    /// Appends an operation to a leader's log. The receiver gets its result when the entry is committed.
    pub(super) fn propose(&self, operation: Operation) -> oneshot::Receiver<Result<ExactJson>> {
        let (client, outcome) = oneshot::channel();
        let mut log = self.log.borrow_mut();
        self.clients.borrow_mut().insert(log.len(), client);
        log.push(Entry {
            term: self.term.get(),
            operation,
        });
        drop(log);
        self.log_appended.notify_waiters();
        self.advance_commit_index();
        outcome
    }

    /// Replicates the log to one follower, for as long as this node leads in `term`.
    async fn replicate(&self, follower: &NodeId, term: u64, cx: &Context) {
        // A guess at how much of the log the follower has. Each rejection lowers it.
        let mut prev_index = self.log.borrow().len();
        while self.is(Role::Leader, term) {
            let entries = self.log.borrow()[prev_index..].to_vec();
            let end = prev_index + entries.len();
            let request = Request::Append(Append {
                prev: self.end_at(prev_index),
                entries,
                commit_index: self.commit_index.get(),
            });
            let message = Message { term, request };
            let reply = call_peer::<Answer>(follower, &message, REPLY_TIMEOUT, cx).await;
            // This node may have been deposed while it waited. Its log may then have changed, so
            // the reply must not count towards a commit.
            if !self.is(Role::Leader, term) {
                return;
            }
            match reply {
                Ok(reply) if reply.term > term => self.observe_term(reply.term),
                Ok(reply) if reply.success => {
                    prev_index = end;
                    self.match_index
                        .borrow_mut()
                        .insert(follower.clone(), prev_index);
                    self.advance_commit_index();
                    self.show(cx);
                }
                // The consistency check failed.
                Ok(reply) => prev_index = reply.length.min(prev_index.saturating_sub(1)),
                // The request or its reply was lost, so the same entries are retried.
                Err(_) => {}
            }
            if prev_index == self.log.borrow().len() {
                let _ = timeout(HEARTBEAT_INTERVAL, self.log_appended.notified()).await;
            }
        }
    }

    /// Appends a leader's entries, if this log has the entry that precedes them (§5.3).
    pub(super) fn append(&self, leader: &str, request: Append) -> bool {
        let prev = request.prev;
        self.role.set(Role::Follower);
        self.leader.replace(Some(leader.into()));
        self.last_heard.set(Instant::now());
        if prev.length > self.log.borrow().len() || prev != self.end_at(prev.length) {
            return false;
        }
        let end = prev.length + request.entries.len();
        for (position, entry) in (prev.length..).zip(request.entries) {
            let mut log = self.log.borrow_mut();
            // Truncate only at a conflict. A delayed request must not remove newer entries.
            if log.get(position).is_some_and(|own| own.term != entry.term) {
                log.truncate(position);
                self.clients.borrow_mut().split_off(&position);
            }
            if position == log.len() {
                log.push(entry);
            }
        }
        self.commit_and_apply(request.commit_index.min(end));
        true
    }

    /// Commits the last entry that a quorum has, if it is from this leader's term (§5.4.2).
    fn advance_commit_index(&self) {
        let mut lengths: Vec<usize> = self.match_index.borrow().values().copied().collect();
        lengths.push(self.log.borrow().len());
        lengths.sort_unstable_by(|one, other| other.cmp(one));
        // In descending order, the middle length is the greatest that a quorum has reached.
        if let Some(&index) = lengths.get(self.nodes / 2)
            && (self.end_at(index).term == self.term.get() || self.skips_term_check)
        {
            self.commit_and_apply(index);
        }
    }

    /// Commits and applies the entries up to index `end`, and replies to their clients.
    fn commit_and_apply(&self, end: usize) {
        let log = self.log.borrow();
        for position in self.commit_index.get()..end {
            let outcome = log[position]
                .operation
                .apply_to(&mut self.registers.borrow_mut());
            if let Some(client) = self.clients.borrow_mut().remove(&position) {
                // The client may have given up.
                let _ = client.send(outcome);
            }
            self.commit_index.set(position + 1);
        }
    }

    /// Returns the end of the first `length` entries of the log.
    pub(super) fn end_at(&self, length: usize) -> End {
        let last = length
            .checked_sub(1)
            .map(|last| self.log.borrow()[last].term);
        End {
            term: last.unwrap_or_default(),
            length,
        }
    }
}
