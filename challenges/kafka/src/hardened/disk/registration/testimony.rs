//! The exchange in which a restarted node learns what its peers have [seen](crate::hardened::disk::witness) of its disk.

use glomers::prelude::*;

use super::{ASK_INTERVAL, Answer, Refusal, Registrar, Registration, peers};
use crate::hardened::disk::witness::{DiskMark, Testimony};
use crate::hardened::node::Message;

/// Asking the witnesses.
impl Registrar {
    /// Returns whether this node may exchange batches with a peer. That needs the peer's agreement, so a witness that was
    /// absent at the start is never sent anything from a backup.
    pub(crate) fn may_talk_to(&self, node: usize) -> bool {
        let answers = self.answers.borrow();
        self.disk.is_new || answers.get(&node).is_some_and(|answer| answer.agrees)
    }

    pub(super) fn disagrees(&self, node: usize) -> bool {
        let answers = self.answers.borrow();
        answers.get(&node).is_some_and(|answer| !answer.agrees)
    }

    pub(super) fn agreeing_count(&self) -> usize {
        let answers = self.answers.borrow();
        answers.values().filter(|answer| answer.agrees).count()
    }

    pub(super) async fn wait_until(&self, is_done: impl Fn() -> bool) {
        while !is_done() {
            self.answer_signal.notified().await;
        }
    }

    /// Asks each peer what it has seen of this node, until all of them agree with the disk.
    pub(crate) async fn ask_witnesses(&self, cx: &Context) {
        while peers(cx).any(|(index, _)| !self.may_talk_to(index)) {
            if self.own_testimony.get().is_none() {
                self.answer_signal.notified().await;
                continue;
            }
            for (_, node) in peers(cx).filter(|(index, _)| !self.may_talk_to(*index)) {
                cx.send(node, &Message::Restarted { token: self.token });
            }
            cx.sleep(ASK_INTERVAL).await;
        }
    }

    /// Handles a peer's answer, and [stops the node](Context::fail) if it shows that the disk is a backup.
    pub(crate) fn on_testimony(&self, cx: &Context, node: usize, testimony: Testimony) {
        let Some(own) = self.own_testimony.get() else {
            return;
        };
        if testimony.token != self.token || self.may_talk_to(node) {
            return;
        }
        let mark = testimony.mark;
        if mark.is_some_and(|mark| self.disk.is_behind(mark)) {
            self.refuse(cx, Refusal::Behind(cx.sender()));
            return;
        }
        let peer_mark = self.marks.borrow().get(&node).copied();
        let answer = Answer {
            agrees: mark.is_none_or(|mark| mark.allows(own.disk, own.member_since))
                && peer_mark.is_none_or(|mark| mark.allows(testimony.disk, testimony.member_since)),
            awaits_disk: testimony.is_restoring && mark.is_some_and(|mark| mark.id == own.disk),
        };
        self.answers.borrow_mut().insert(node, answer);
        self.answer_signal.notify_waiters();
    }
}

/// Being a witness.
impl Registrar {
    pub(super) fn become_witness(&self, registration: Registration, is_restoring: bool) {
        self.own_testimony.set(Some(Testimony {
            token: 0,
            mark: None,
            disk: self.disk.id,
            member_since: registration.member_since,
            is_restoring,
        }));
        self.answer_signal.notify_waiters();
    }

    /// Returns what this node has seen of a peer that asks with `token`, or `None` if it cannot say yet.
    pub(crate) fn testify(&self, node: usize, token: u32) -> Option<Testimony> {
        Some(Testimony {
            token,
            mark: self.marks.borrow().get(&node).copied(),
            ..self.own_testimony.get()?
        })
    }

    /// Remembers the mark of a peer's batch. Returns whether it is news, which the caller must store.
    pub(crate) fn remember(&self, node: usize, mark: DiskMark) -> bool {
        let mut marks = self.marks.borrow_mut();
        let is_news = marks.get(&node).is_none_or(|known| mark.is_after(*known));
        if is_news {
            marks.insert(node, mark);
        }
        is_news
    }
}
