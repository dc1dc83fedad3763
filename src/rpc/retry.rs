//! Retries with exponential backoff and jitter.

use std::panic::Location;
use std::time::Duration;

use rand::RngExt;
use tokio::time::{Instant, timeout_at};

use super::attempts::share_attempts;
use crate::diagnostics::trace::{Awaited, Caller, sleep};
use crate::{Context, Error, ErrorCode, Result};

/// The schedule of pauses between the attempts of [`Context::retry`].
///
/// The pauses double up to a limit. Each is shortened at random by up to half, so that nodes that
/// failed together do not retry together.
#[derive(Clone, Copy, Debug)]
pub struct Backoff {
    first: Duration,
    max: Duration,
    time_limit: Option<Duration>,
}

impl Default for Backoff {
    /// Starts at 50 ms and grows up to 1 s, without a time limit.
    fn default() -> Self {
        Self::new(Duration::from_millis(50), Duration::from_secs(1))
    }
}

impl Backoff {
    /// Creates a backoff that starts at `first` and grows up to `max`, without a time limit.
    pub fn new(first: Duration, max: Duration) -> Self {
        Self {
            first,
            max,
            time_limit: None,
        }
    }

    /// Limits the total time, including the last attempt.
    pub fn within(self, limit: Duration) -> Self {
        Self {
            time_limit: Some(limit),
            ..self
        }
    }

    /// Sleeps for the pause that follows `failures` consecutive failures.
    pub(crate) async fn pause(&self, failures: u32, cx: &Context, caller: Caller) {
        let growth = 2_u32.saturating_pow(failures.saturating_sub(1));
        let full_pause = self.first.saturating_mul(growth).min(self.max);
        let jitter = cx.rng().random_range(0.5..=1.0);
        sleep(full_pause.mul_f64(jitter), Awaited::Backoff, caller).await;
    }
}

/// The largest factor by which [`Context::retry_patiently`] lengthens call timeouts. A larger one
/// would allow slower networks, and take longer to notice that an outage has ended.
const MAX_TIMEOUT_FACTOR: u32 = 8;

impl Context {
    /// Runs `attempt` until it succeeds or fails with an error that is not transient.
    ///
    /// [Transient](Error::is_transient) errors are retried: "temporarily unavailable", and
    /// timeouts, crashes and unknown codes, after which the operation **may have taken effect**. So
    /// `attempt` must be safe to apply more than once.
    ///
    /// A slow reply is not wasted. If a call times out, and the next call sends the same request to
    /// the same node, a reply to either completes that call. The reply can thus be older than the
    /// attempt that gets it, though never older than the retry. If that matters, as it does for
    /// measuring a round trip, use [`call_within`](Self::call_within).
    ///
    /// # Errors
    ///
    /// Returns the first error that is not transient, or a transient one if the time limit of the
    /// backoff passes. The error is [definite](Error::is_definite) only if every attempt definitely
    /// failed.
    ///
    /// For example, a compare-and-set that timed out but took effect fails its precondition when it
    /// is retried. That error has the code `PreconditionFailed` but is not definite, and a handler
    /// that returns it replies with a crash (error 13).
    ///
    /// ```no_run
    /// # use glomers::prelude::*;
    /// # async fn deliver(cx: &Context, body: &Value) -> Result<Value> {
    /// cx.retry(Backoff::default(), async || cx.call("n2", body).await).await
    /// # }
    /// ```
    #[track_caller]
    pub fn retry<T>(
        &self,
        backoff: Backoff,
        attempt: impl AsyncFnMut() -> Result<T>,
    ) -> impl Future<Output = Result<T>> {
        self.retry_with_caller(Location::caller(), backoff, attempt)
    }

    /// Retries like [`retry`](Self::retry), and doubles the timeout of the calls in `attempt` after
    /// each attempt that times out, up to eight times the default.
    ///
    /// Use it for an attempt that makes several calls, or whose request changes. A late reply does
    /// not help such an attempt, so with a fixed timeout it never succeeds on a network whose round
    /// trips take longer. `attempt` must make its calls through the context that it is given.
    ///
    /// # Errors
    ///
    /// Returns the same errors as [`retry`](Self::retry).
    #[track_caller]
    pub fn retry_patiently<T>(
        &self,
        backoff: Backoff,
        mut attempt: impl AsyncFnMut(&Self) -> Result<T>,
    ) -> impl Future<Output = Result<T>> {
        let mut cx = self.clone();
        cx.timeout_factor = 1;
        self.retry_with_caller(Location::caller(), backoff, async move || {
            attempt(&cx).await.inspect_err(|error| {
                if error.code == ErrorCode::Timeout {
                    cx.timeout_factor = MAX_TIMEOUT_FACTOR.min(2 * cx.timeout_factor);
                }
            })
        })
    }

    /// Retries like [`retry`](Self::retry), on behalf of `caller`.
    pub(super) async fn retry_with_caller<T>(
        &self,
        caller: Caller,
        backoff: Backoff,
        mut attempt: impl AsyncFnMut() -> Result<T>,
    ) -> Result<T> {
        let deadline = backoff
            .time_limit
            .and_then(|limit| Instant::now().checked_add(limit));
        let mut history = History::default();
        let attempts = share_attempts(async {
            loop {
                history.is_attempting = true;
                match attempt().await {
                    Ok(value) => return Ok(value),
                    Err(error) if error.is_transient() => history.record_failure(error),
                    Err(error) => return Err(history.permanent_error(error)),
                }
                backoff.pause(history.failures, self, caller).await;
            }
        });
        match deadline {
            Some(deadline) => timeout_at(deadline, attempts)
                .await
                .unwrap_or_else(|_| Err(history.deadline_error())),
            None => attempts.await,
        }
    }
}

/// The attempts of a retry so far. They decide whether its final error is definite.
#[derive(Default)]
struct History {
    failures: u32,
    last_definite: Option<Error>,
    last_indefinite: Option<Error>,
    is_attempting: bool,
}

impl History {
    fn record_failure(&mut self, error: Error) {
        self.is_attempting = false;
        self.failures += 1;
        if error.is_definite() {
            self.last_definite = Some(error);
        } else {
            self.last_indefinite = Some(error);
        }
    }

    /// Returns the error of the last attempt, made indefinite if an earlier one may have succeeded.
    fn permanent_error(&self, error: Error) -> Error {
        match self.last_indefinite {
            Some(_) => error.after_unknown_outcome(),
            None => error,
        }
    }

    /// Returns the error to report at the time limit. An attempt that was cut off may still
    /// succeed.
    fn deadline_error(self) -> Error {
        match (self.last_indefinite, self.last_definite) {
            (Some(error), _) => error,
            (None, Some(error)) if !self.is_attempting => error,
            (None, _) => Error::timeout("no attempt finished in time"),
        }
    }
}
