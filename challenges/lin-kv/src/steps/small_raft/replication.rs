//! How the logs become equal, and when an entry is safe.

use std::rc::Rc;

use glomers::prelude::*;
use raft::ExactJson;
use tokio::sync::oneshot;
use tokio::time::{Instant, timeout};

use super::{Answer, Append, End, Entry, Message, REPLY_TIMEOUT, Request, Role, Server};
use crate::node::{Operation, ask};

/// The time after which a leader without news says that it is still there.
const HEARTBEAT: Duration = Duration::from_millis(100);

impl Server {
    /// Begins to copy this node's log to all others.
    pub(super) fn lead(self: &Rc<Self>, cx: &Context) {
        let term = self.term.get();
        self.stored.borrow_mut().clear();
        for follower in cx.peers() {
            let (server, follower) = (Rc::clone(self), follower.clone());
            cx.spawn_with(async move |cx| server.replicate(&follower, term, &cx).await);
        }
        self.show(cx);
    }

    /// Adds an operation to a leader's log. Its outcome follows when the entry is committed.
    pub(super) fn propose(&self, operation: Operation) -> oneshot::Receiver<Result<ExactJson>> {
        let (client, outcome) = oneshot::channel();
        let mut log = self.log.borrow_mut();
        self.clients.borrow_mut().insert(log.len(), client);
        log.push(Entry {
            term: self.term.get(),
            operation,
        });
        drop(log);
        self.has_grown.notify_waiters();
        self.commit_what_a_majority_has();
        outcome
    }

    /// Makes a follower's log equal to this one, for as long as this node leads in the term.
    async fn replicate(&self, follower: &NodeId, term: u64, cx: &Context) {
        // The entries that the follower probably has. If it has fewer or others, it says so, and the leader goes back.
        let mut equal = self.log.borrow().len();
        while self.is(Role::Leader, term) {
            let entries = self.log.borrow()[equal..].to_vec();
            let end = equal + entries.len();
            let request = Request::Append(Append {
                after: self.end_at(equal),
                entries,
                committed: self.committed.get(),
            });
            let message = Message { term, request };
            let answer = ask::<Answer>(follower, &message, REPLY_TIMEOUT, cx).await;
            // Other messages were handled during the wait. If this node was deposed, the answer is about a log that it may no
            // longer have, and must not count towards a commit.
            if !self.is(Role::Leader, term) {
                return;
            }
            match answer {
                Ok(answer) if answer.term > term => self.observe(answer.term),
                Ok(answer) if answer.agrees => {
                    equal = end;
                    self.stored.borrow_mut().insert(follower.clone(), equal);
                    self.commit_what_a_majority_has();
                    self.show(cx);
                }
                Ok(answer) => equal = answer.length.min(equal.saturating_sub(1)),
                // Nothing is known, so the same entries follow again.
                Err(_) => {}
            }
            if equal == self.log.borrow().len() {
                let _ = timeout(HEARTBEAT, self.has_grown.notified()).await;
            }
        }
    }

    /// Takes a leader's entries, if this log is equal to the leader's up to the place that they follow (§5.3).
    pub(super) fn append(&self, leader: &str, new: Append) -> bool {
        let after = new.after;
        self.role.set(Role::Follower);
        self.leader.replace(Some(leader.into()));
        self.heard.set(Instant::now());
        if after.length > self.log.borrow().len() || after != self.end_at(after.length) {
            return false;
        }
        let end = after.length + new.entries.len();
        for (place, entry) in (after.length..).zip(new.entries) {
            let mut log = self.log.borrow_mut();
            // Only entries that differ are removed, with all that follow them: the message may be an old one.
            if log.get(place).is_some_and(|own| own.term != entry.term) {
                log.truncate(place);
                self.clients.borrow_mut().split_off(&place);
            }
            if place == log.len() {
                log.push(entry);
            }
        }
        self.commit(new.committed.min(end));
        true
    }

    /// An entry is safe when a majority has it. That holds for entries of the leader's own term, and with one of them for all
    /// before it (§5.4.2, Figure 8).
    fn commit_what_a_majority_has(&self) {
        let mut lengths: Vec<usize> = self.stored.borrow().values().copied().collect();
        lengths.push(self.log.borrow().len());
        lengths.sort_unstable_by(|one, other| other.cmp(one));
        if let Some(&safe) = lengths.get(self.nodes / 2)
            && self.end_at(safe).term == self.term.get()
        {
            self.commit(safe);
        }
    }

    /// Performs the entries up to this one, in the order of the log, and answers their clients.
    fn commit(&self, end: usize) {
        let log = self.log.borrow();
        for place in self.committed.get()..end {
            let outcome = log[place].operation.on(&mut self.registers.borrow_mut());
            if let Some(client) = self.clients.borrow_mut().remove(&place) {
                // The client may have given up.
                let _ = client.send(outcome);
            }
            self.committed.set(place + 1);
        }
    }

    /// Describes the first entries of the log, up to this number.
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
