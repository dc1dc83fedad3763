//! Lets a reply that comes after a retry still complete its call.
//!
//! A timeout cannot tell a lost request from a slow one. If a retry forgot the earlier attempts, it
//! would never succeed on a network whose round trips take longer than the timeout. So a call that
//! times out within a retry leaves its [`Attempts`] to that retry. If the next call has the same
//! request, it takes them over, and a reply to any of them completes it.
//!
//! Any other call that the retry starts in between discards them. Otherwise, a read that follows a write could get the
//! reply to a read that preceded the write.

use std::cell::Cell;
use std::collections::VecDeque;
use std::rc::Rc;
use std::task::{self, Poll};

use super::call::{CallGuard, RawReply};
use crate::outbox::ToJson;
use crate::{Context, Error};

/// The number of attempts whose replies still count. With the default timeout, that covers round
/// trips of over 20 s. More would only cost memory during a long partition.
const MAX_OPEN_ATTEMPTS: usize = 16;

/// The attempts that the latest call of a retry has left unanswered, and their request.
type Unanswered = Rc<Cell<Option<(Request, VecDeque<CallGuard>)>>>;

tokio::task_local! {
    /// Belongs to the innermost retry that is being polled. The retried operation can make its
    /// calls through any context, so a field of the context would not reach them.
    static UNANSWERED: Unanswered;
}

/// Runs the loop of a retry, whose calls then share their attempts.
pub(super) async fn share_attempts<T>(retry: impl Future<Output = T>) -> T {
    // For an outer retry, this one is another call in between.
    let _ = UNANSWERED.try_with(|outer| outer.take());
    UNANSWERED.scope(Unanswered::default(), retry).await
}

/// Whether a call within a retry accepts a reply to an earlier attempt.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum LateReplies {
    Accept,
    Ignore,
}

#[derive(PartialEq)]
struct Request {
    dest: Box<str>,
    json: Vec<u8>,
}

impl Request {
    fn new(dest: &str, body: &dyn ToJson) -> Option<Self> {
        let mut json = Vec::new();
        body.append_to(&mut json).ok()?;
        let dest = dest.into();
        Some(Self { dest, json })
    }
}

/// The messages with which one request has been sent, and which have not been answered.
pub(super) struct Attempts {
    /// The oldest attempt comes first. Outside of a retry, there is only one.
    open: VecDeque<CallGuard>,
    /// The retry that gets the open attempts if the call fails, and their request.
    retry: Option<(Unanswered, Request)>,
}

impl Attempts {
    /// Sends a request, unless an earlier attempt has been answered in the meantime.
    pub(super) fn send(
        cx: &Context,
        dest: &str,
        body: &dyn ToJson,
        late_replies: LateReplies,
    ) -> Self {
        let mut attempts = Self {
            open: VecDeque::with_capacity(1),
            retry: None,
        };
        if let Ok(unanswered) = UNANSWERED.try_with(Rc::clone) {
            let previous_call = unanswered.take();
            if late_replies == LateReplies::Accept
                && let Some(request) = Request::new(dest, body)
            {
                if let Some((_, open)) = previous_call.filter(|(previous, _)| *previous == request)
                {
                    attempts.open = open;
                }
                attempts.retry = Some((unanswered, request));
            }
        }
        if !attempts.open.iter().any(CallGuard::has_reply) {
            if attempts.open.len() == MAX_OPEN_ATTEMPTS {
                attempts.open.pop_front();
            }
            attempts.open.push_back(cx.start_call(dest, body));
        }
        attempts
    }

    /// Takes the reply to any attempt.
    pub(super) fn poll_reply(&mut self, task: &mut task::Context<'_>) -> Poll<RawReply> {
        for position in 0..self.open.len() {
            if let Poll::Ready(reply) = self.open[position].poll_reply(task) {
                if reply.as_ref().is_err_and(Error::is_transient) {
                    self.open.remove(position);
                    self.leave_to_retry();
                }
                return Poll::Ready(reply);
            }
        }
        Poll::Pending
    }

    /// Keeps the open attempts of a call that has failed for the next call of its retry, if any.
    pub(super) fn leave_to_retry(&mut self) {
        if let Some((unanswered, request)) = self.retry.take() {
            unanswered.set(Some((request, std::mem::take(&mut self.open))));
        }
    }
}
