//! Calls: requests that this node sends, matched with their replies by `msg_id`.
//!
//! A call is registered before its request is sent, so its reply cannot arrive too early. A
//! [`CallGuard`] removes the registration however the call ends, so nothing leaks.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::marker::PhantomData;
use std::panic::Location;
use std::pin::Pin;
use std::rc::Rc;
use std::task::{self, Poll, Waker, ready};
use std::time::Duration;

use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::value::RawValue;
use tokio::time::{Sleep, sleep};

use super::attempts::{Attempts, LateReplies};
use crate::diagnostics::backlog::Backlog;
use crate::diagnostics::trace::{Awaited, Caller, note_wait};
use crate::outbox::{HeaderField, ToJson};
use crate::{Context, Error, Result, wire};

/// How long a call waits by default. A client waits for 5 s, so a handler can make several calls.
const CALL_TIMEOUT: Duration = Duration::from_secs(1);

/// The number of bits in a node's first `msg_id`. Many JSON parsers are exact only up to 53 bits,
/// which leaves room for 2^53 - 2^48 calls.
const FIRST_ID_BITS: u32 = 48;

/// 2^64 divided by the golden ratio. Its consecutive multiples are spread evenly over the range of
/// a `u64` (Fibonacci hashing).
const GOLDEN_RATIO_STEP: u64 = 0x9e37_79b9_7f4a_7c15;

/// The unparsed body of a reply, or the error that has ended the call.
pub(super) type RawReply = Result<Box<RawValue>>;

impl Context {
    /// Sends a request and returns the future of its reply.
    ///
    /// The request is sent immediately, even if the [`Call`] is never awaited. The timeout is one
    /// second unless [`set_call_timeout`](Self::set_call_timeout) has set another. Within a
    /// [`retry`](Self::retry), a reply that misses the timeout completes the next attempt.
    ///
    /// The type of the reply can be an enum like [`Node::Request`](crate::Node::Request), with or
    /// without a serde tag: the `type` of the reply selects the variant. Any other type gets the
    /// whole body.
    ///
    /// # Errors
    ///
    /// - The code of the error reply, if there is one.
    /// - [`ErrorCode::Timeout`] if no reply arrives in time.
    /// - [`ErrorCode::Crash`] if the reply does not deserialize to `R`. The other node may have
    ///   acted on the request, so this error is not definite.
    /// - [`ErrorCode::MalformedRequest`] if `body` does not serialize to an object with a `type`.
    ///   Nothing was sent then.
    ///
    /// [`ErrorCode::Timeout`]: crate::ErrorCode::Timeout
    /// [`ErrorCode::Crash`]: crate::ErrorCode::Crash
    /// [`ErrorCode::MalformedRequest`]: crate::ErrorCode::MalformedRequest
    #[track_caller]
    pub fn call<R>(&self, dest: &str, body: &(impl Serialize + ?Sized)) -> Call<R> {
        self.call_with_caller(Location::caller(), None, dest, &body)
    }

    /// Sends a request like [`call`](Self::call), with this timeout instead of the default one.
    /// A reply that misses it never counts, even within a [`retry`](Self::retry).
    #[track_caller]
    pub fn call_within<R>(
        &self,
        timeout: Duration,
        dest: &str,
        body: &(impl Serialize + ?Sized),
    ) -> Call<R> {
        self.call_with_caller(Location::caller(), Some(timeout), dest, &body)
    }

    /// Sets the timeout of this node's later [`call`](Self::call)s.
    pub fn set_call_timeout(&self, timeout: Duration) {
        self.shared.calls.default_timeout.set(timeout);
    }

    /// Returns the number of this node's calls that have not ended.
    pub fn calls_waiting(&self) -> usize {
        self.shared.calls.slots.borrow().len()
    }

    /// Returns the number of replies that arrived after their call had ended.
    pub fn late_replies(&self) -> u64 {
        self.shared.calls.late_replies.get()
    }

    fn call_timeout(&self) -> Duration {
        let default = self.shared.calls.default_timeout.get();
        default.saturating_mul(self.timeout_factor)
    }

    /// Sends a request on behalf of `caller`: like [`call_within`](Self::call_within) if there is a
    /// timeout, and otherwise like [`call`](Self::call).
    pub(crate) fn call_with_caller<R>(
        &self,
        caller: Caller,
        timeout: Option<Duration>,
        dest: &str,
        body: &dyn ToJson,
    ) -> Call<R> {
        let (timeout, late_replies) = match timeout {
            Some(timeout) => (timeout, LateReplies::Ignore),
            None => (self.call_timeout(), LateReplies::Accept),
        };
        let raw = RawCall {
            attempts: Attempts::send(self, dest, body, late_replies),
            dest: dest.into(),
            timeout,
            timer: Box::pin(sleep(timeout)),
            caller,
        };
        Call {
            raw,
            reply: PhantomData,
        }
    }

    /// Registers a call without a timeout, and sends its request.
    pub(super) fn start_call(&self, dest: &str, body: &dyn ToJson) -> CallGuard {
        let calls = &self.shared.calls;
        let guard = calls.register();
        calls
            .backlog
            .observe(self.calls_waiting(), |line| self.log(line));
        if let Err(error) = self.write_message(dest, Some(HeaderField::MsgId(guard.msg_id)), body) {
            let text = format!("the request cannot be serialized: {error}");
            calls.complete(guard.msg_id, Err(Error::malformed_request(text)));
        }
        guard
    }

    /// Hands a reply to the call that waits for it. Any other reply is counted and dropped.
    pub(crate) fn complete_call(&self, in_reply_to: &RawValue, reply: RawReply) {
        let calls = &self.shared.calls;
        match in_reply_to.get().parse() {
            Ok(msg_id) => calls.complete(msg_id, reply),
            Err(_) => calls.count_late_reply(),
        }
    }
}

/// A future that resolves to the reply to a request. [`Context::call`] returns it.
///
/// The request has already been sent, so several calls run concurrently even if you await them one
/// after another. Dropping the future abandons the reply.
#[must_use = "the request is sent, but its reply is ignored"]
pub struct Call<R> {
    raw: RawCall,
    reply: PhantomData<fn() -> R>,
}

impl<R: DeserializeOwned> Future for Call<R> {
    type Output = Result<R>;

    fn poll(mut self: Pin<&mut Self>, task: &mut task::Context<'_>) -> Poll<Result<R>> {
        let body = ready!(self.raw.poll(task))?;
        Poll::Ready(wire::parse_reply(&body).map_err(|error| self.raw.unexpected_reply(error)))
    }
}

/// The part of a [`Call`] that does not depend on the type of its reply, and so is compiled once.
struct RawCall {
    attempts: Attempts,
    dest: Box<str>,
    timeout: Duration,
    timer: Pin<Box<Sleep>>,
    caller: Caller,
}

impl RawCall {
    fn poll(&mut self, task: &mut task::Context<'_>) -> Poll<RawReply> {
        if let Poll::Ready(reply) = self.attempts.poll_reply(task) {
            return Poll::Ready(reply);
        }
        if self.timer.as_mut().poll(task).is_ready() {
            self.attempts.leave_to_retry();
            let text = format!("no reply from {} within {:?}", self.dest, self.timeout);
            return Poll::Ready(Err(Error::timeout(text)));
        }
        note_wait(self.caller, &|| Awaited::Reply((*self.dest).into()));
        Poll::Pending
    }

    /// Returns an indefinite error, because the other node may have acted on the request.
    fn unexpected_reply(&self, error: serde_json::Error) -> Error {
        Error::crash(format!("unexpected reply from {}: {error}", self.dest))
    }
}

/// The calls of a node that have not ended.
pub(crate) struct Calls {
    /// A slot for each call, by `msg_id`.
    slots: RefCell<BTreeMap<u64, ReplySlot>>,
    last_msg_id: Cell<u64>,
    default_timeout: Cell<Duration>,
    late_replies: Cell<u64>,
    backlog: Backlog,
}

/// Holds a reply from its arrival until the calling task takes it.
#[derive(Default)]
struct ReplySlot {
    reply: Option<RawReply>,
    waker: Option<Waker>,
}

impl Calls {
    /// Creates an empty table whose first `msg_id` is a hash of `seed`.
    ///
    /// A restarted node has another seed, so it does not mistake a late reply to its previous
    /// incarnation for a reply to one of its own calls. That holds for neighboring seeds too. With
    /// seed 1, which tests often use, the IDs start at 1.
    pub(crate) fn new(seed: u64) -> Self {
        let hash = seed.wrapping_sub(1).wrapping_mul(GOLDEN_RATIO_STEP);
        Self {
            slots: RefCell::default(),
            last_msg_id: Cell::new(hash >> (u64::BITS - FIRST_ID_BITS)),
            default_timeout: Cell::new(CALL_TIMEOUT),
            late_replies: Cell::new(0),
            backlog: Backlog::new("calls without a reply"),
        }
    }

    fn register(self: &Rc<Self>) -> CallGuard {
        let msg_id = self.last_msg_id.get() + 1;
        self.last_msg_id.set(msg_id);
        self.slots.borrow_mut().insert(msg_id, ReplySlot::default());
        CallGuard {
            msg_id,
            calls: Rc::clone(self),
        }
    }

    fn complete(&self, msg_id: u64, reply: RawReply) {
        let mut slots = self.slots.borrow_mut();
        let Some(slot) = slots.get_mut(&msg_id).filter(|slot| slot.reply.is_none()) else {
            self.count_late_reply();
            return;
        };
        slot.reply = Some(reply);
        let waker = slot.waker.take();
        // A waker can run any code, including the destructor of another call.
        drop(slots);
        if let Some(waker) = waker {
            waker.wake();
        }
    }

    fn count_late_reply(&self) {
        self.late_replies.update(|count| count + 1);
    }
}

/// Keeps a call registered until the guard is dropped.
pub(super) struct CallGuard {
    msg_id: u64,
    calls: Rc<Calls>,
}

impl CallGuard {
    pub(super) fn has_reply(&self) -> bool {
        self.calls.slots.borrow()[&self.msg_id].reply.is_some()
    }

    pub(super) fn poll_reply(&self, task: &mut task::Context<'_>) -> Poll<RawReply> {
        let mut slots = self.calls.slots.borrow_mut();
        let slot = slots
            .get_mut(&self.msg_id)
            .expect("only the guard removes its slot");
        if let Some(reply) = slot.reply.take() {
            return Poll::Ready(reply);
        }
        slot.waker = Some(task.waker().clone());
        Poll::Pending
    }
}

impl Drop for CallGuard {
    fn drop(&mut self) {
        self.calls.slots.borrow_mut().remove(&self.msg_id);
    }
}
