//! Kept only for backward compatibility. Read `src/simple.rs` instead.
//!
//! Leader election: a candidate requests votes from all other nodes, and needs a quorum.

use std::rc::Rc;

use glomers::prelude::*;
use tokio::time::Instant;

use super::{Answer, End, Message, REPLY_TIMEOUT, Request, Role, Server};
use crate::node::call_peer;

/// The shortest election timeout. Each node waits a random time of up to twice as long, which makes split votes
/// unlikely (§5.2).
const ELECTION_TIMEOUT: Duration = Duration::from_millis(500);

impl Server {
    /// Starts an election whenever the election timeout passes without a message from a leader.
    pub(super) async fn watch_leader(self: &Rc<Self>, cx: &Context) {
        loop {
            let timeout = ELECTION_TIMEOUT.mul_f64(cx.rng().random_range(1.0..2.0));
            while self.last_heard.get().elapsed() < timeout {
                cx.sleep(timeout.saturating_sub(self.last_heard.get().elapsed()))
                    .await;
            }
            self.last_heard.set(Instant::now());
            if self.role.get() != Role::Leader {
                self.start_election(cx);
            }
        }
    }

    fn start_election(self: &Rc<Self>, cx: &Context) {
        let term = self.term.get() + 1;
        self.observe_term(term);
        self.role.set(Role::Candidate);
        self.voted_for.replace(Some(cx.id().into()));
        self.votes.set(0);
        self.count_vote(cx);
        let request = Request::Vote(self.end_at(self.log.borrow().len()));
        for peer in cx.peers() {
            let server = Rc::clone(self);
            let peer = peer.clone();
            let request = request.clone();
            cx.spawn_with(async move |cx| {
                let message = Message { term, request };
                let reply = call_peer::<Answer>(&peer, &message, REPLY_TIMEOUT, &cx).await;
                let Ok(reply) = reply else {
                    return;
                };
                server.observe_term(reply.term);
                if reply.success && server.is(Role::Candidate, term) {
                    server.count_vote(&cx);
                }
            });
        }
        self.show(cx);
    }

    fn count_vote(self: &Rc<Self>, cx: &Context) {
        self.votes.set(self.votes.get() + 1);
        if self.votes.get() > self.nodes / 2 {
            self.role.set(Role::Leader);
            self.lead(cx);
        }
    }

    /// Grants this node's one vote of the term, if the candidate's log is at least as up to date as
    /// its own. A quorum has every committed entry, so a candidate that lacks one loses (§5.4.1).
    pub(super) fn vote(&self, candidate: &str, end: End) -> bool {
        let mut voted_for = self.voted_for.borrow_mut();
        let can_vote = voted_for.as_deref().is_none_or(|node| node == candidate);
        let is_up_to_date = end >= self.end_at(self.log.borrow().len());
        let is_granted = can_vote && is_up_to_date;
        if is_granted {
            *voted_for = Some(candidate.into());
            self.last_heard.set(Instant::now());
        }
        is_granted
    }
}
