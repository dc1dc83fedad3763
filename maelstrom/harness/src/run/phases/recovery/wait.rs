//! Sends the requests of the recovery check. This check takes place after a run, and tests whether the cluster has
//! recovered.
//!
//! The check consists of several *waits*. A wait sends rounds of requests until some condition holds, for example until
//! the nodes return all acknowledged writes. The wait fails if the cluster makes no progress for a period called
//! `stall_timeout`.
//!
//! Each wait ends after 60 s without progress, plus the length of the longest fault, because a retry with exponential
//! backoff can be that far away. With progress, it lasts at most five times as long. After 30 s without progress, Eddy
//! lowers the latency to 5 ms, so a program whose timeouts are too short for the run's latency is slow rather than
//! stuck.
//!
//! A node makes progress if it answers for the first time, lacks fewer values than before, or answers a request that
//! timed out before the wait. A late reply to one of the check's own requests doubles their timeout, up to 30 s. Such a
//! reply counts as progress until the timeout has reached that limit. A repeated reply is never progress, and
//! neither is one that breaks the protocol. The check asks every node, even one that had no client.
//!
//! In real time, only a swarm waits for values whose absence made the run invalid. It waits the full 60 s, and so does
//! a run with a suspicion. Other runs give up after 15 s without progress, and are inconclusive.

use std::sync::mpsc::channel;
use std::time::Duration;

use anyhow::Result;
use glomers::ErrorCode;
use serde_json::Value as Json;

use super::RecoveryCheck;
use crate::cluster::net::Latency;
use crate::run::observer::Event;
use crate::run::warning::{Warning, WarningKind, short_excerpt};
use crate::run::workload::read_back::{Discrepancy, Requests};
use crate::tools::text::list;

/// The bounds on the pause between two rounds of requests. Within these bounds, the pause is a quarter of the time
/// since the cluster last made progress. If the cluster stalls for a minute, the check sends about 30 rounds.
const MIN_PAUSE: Duration = Duration::from_millis(100);
const MAX_PAUSE: Duration = Duration::from_secs(5);

/// The minimum for a wait's initial request timeout. On a slow network, the initial timeout is ten times the mean
/// latency instead.
///
/// The minimum is short because a request may be dropped during an election. That request blocks its round until the
/// timeout expires. With a long timeout, that one request would dominate the measured recovery time.
const MIN_REQUEST_TIMEOUT: Duration = Duration::from_secs(1);

/// The maximum request timeout. The timeout doubles whenever a reply is *late*, that is, arrives after its request has
/// timed out. Doubling keeps the check from mistaking a slow node for an unresponsive one.
const MAX_REQUEST_TIMEOUT: Duration = Duration::from_secs(30);

/// The total time limit of a wait, as a multiple of `stall_timeout`. This limit applies even if the cluster is still
/// making progress.
const WAIT_LIMIT_FACTOR: u32 = 5;

/// If the cluster makes no progress for this long, the check lowers the network latency to [`LOW_LATENCY`]. This period
/// is capped at half of `stall_timeout`.
///
/// A program's timeouts may be too short for the original latency. Such a program makes progress at the lower latency,
/// and is then reported as slow instead of stuck.
const LOWER_LATENCY_AFTER: Duration = Duration::from_secs(30);

/// The network latency after the check has lowered it. The latency is not zero, because two nodes that keep replying to
/// each other would then prevent virtual time from advancing.
const LOW_LATENCY: Duration = Duration::from_millis(5);

/// The result of one request to a node.
pub(super) struct RequestResult {
    pub node: usize,
    /// The `type` of the request.
    pub request_type: String,
    /// The reply, which may be an error, or `None` after a timeout.
    pub reply: Option<Json>,
    pub sent_at: Duration,
    /// How long the request took. If several requests were sent concurrently, this is the latency of the slowest one.
    pub duration: Duration,
}

impl RequestResult {
    /// Returns whether the node replied with an error.
    pub(super) fn is_error(&self) -> bool {
        self.reply
            .as_ref()
            .is_some_and(|reply| reply["type"] == "error")
    }

    /// Returns whether the node replied, and the reply is not an error.
    pub(super) fn is_non_error_reply(&self) -> bool {
        self.reply.is_some() && !self.is_error()
    }

    /// Returns whether the reply to this failed request may be a *redirect*. A redirect means that the node refused the
    /// request because another node, such as the leader, should handle it.
    ///
    /// A node that does not answer, or that answers with `timeout` or `crash`, is not redirecting.
    pub(super) fn may_be_redirect(&self) -> bool {
        self.reply.as_ref().is_some_and(|reply| {
            let code = reply["code"].as_i64().map(ErrorCode::from);
            !matches!(code, Some(ErrorCode::Timeout | ErrorCode::Crash))
        })
    }
}

/// Whether a request is sent only after the previous one has completed.
#[derive(Clone, Copy)]
pub(super) enum Dispatch {
    Sequential,
    Concurrent,
}

impl Dispatch {
    pub(super) fn sequential_if(condition: bool) -> Dispatch {
        if condition {
            Dispatch::Sequential
        } else {
            Dispatch::Concurrent
        }
    }
}

/// How a wait ended.
pub(super) enum WaitOutcome {
    /// The awaited condition was met.
    Succeeded(SuccessTiming),
    /// The wait reached its total time limit while the cluster was still making progress.
    Unfinished,
    /// The cluster stopped making progress.
    Failed(Stalled),
}

/// A failure that persisted for `stall_time`.
pub(super) struct Stalled {
    pub stall_time: Duration,
    pub failure: Failure,
}

/// The timing of a successful wait.
#[derive(Clone, Copy)]
pub(super) struct SuccessTiming {
    /// The start time of the successful round of requests.
    pub round_started_at: Duration,
    /// The latency of the slowest request in that round.
    pub duration: Duration,
    /// Whether no earlier round showed that the cluster had not recovered.
    pub is_first_round: bool,
}

/// The reason why a wait failed.
pub(super) enum Failure {
    /// Reads or writes kept failing on some nodes.
    RequestsFailed {
        nodes: Vec<usize>,
        request_type: String,
        /// A phrase such as `refused every read for` or `ignored 3 of 9 read requests in`, which a duration completes.
        tally: String,
        /// The reply to a failed request as a remark, or an empty string.
        reason: String,
    },
    /// The nodes replied, but the replies of one node lacked acknowledged writes.
    MissingData(Discrepancy),
}

impl Failure {
    /// Describes a failure that persisted for `stall_time`. `when` is a phrase such as `after the faults ended`, and
    /// `names` holds the names of all nodes.
    pub(super) fn describe(&self, stall_time: Duration, when: &str, names: &[String]) -> Warning {
        let stall_time = stall_time.as_secs();
        match self {
            Failure::MissingData(Discrepancy { warning, .. }) => Warning {
                first: format!(
                    "{}, with no progress for {stall_time} s {when}",
                    warning.first
                ),
                ..warning.clone()
            },
            Failure::RequestsFailed {
                nodes,
                tally,
                reason,
                ..
            } => {
                let nodes = list(nodes.iter().map(|node| names[*node].clone()));
                let text = format!("{nodes} {tally} {stall_time} s {when}{reason}");
                Warning::of_cluster(WarningKind::Stuck, 1, text)
            }
        }
    }
}

/// Formats the reply to a failed request as a remark in parentheses.
fn format_reason(reply: &Json) -> String {
    match (reply.get("code"), reply["text"].as_str()) {
        (Some(code), None | Some("")) => format!(" (error {code})"),
        (Some(code), Some(text)) => format!(" (error {code}: {})", short_excerpt(text)),
        (None, _) => format!(" ({})", short_excerpt(&reply.to_string())),
    }
}

/// A request of a wait, without its reply.
struct Attempt {
    node: usize,
    request_type: String,
    sent_at: Duration,
    has_reply: bool,
    is_served: bool,
}

/// The state of one wait.
pub(super) struct Wait {
    started_at: Duration,
    last_progress_at: Duration,
    /// The wait fails if the cluster makes no progress for this long.
    stall_timeout: Duration,
    request_timeout: Duration,
    attempts: Vec<Attempt>,
    /// The end of the first round in which a request timed out.
    first_timeout_round_ended_at: Option<Duration>,
    first_late_reply_at: Option<Duration>,
    last_late_reply_at: Option<Duration>,
    /// Whether a reply has lacked acknowledged data.
    pub has_seen_missing_data: bool,
}

impl Wait {
    /// Sets the initial request timeout.
    pub(super) fn with_request_timeout(self, request_timeout: Duration) -> Wait {
        Wait {
            request_timeout,
            ..self
        }
    }

    pub(super) fn record_progress(&mut self, now: Duration) {
        self.last_progress_at = now;
    }

    pub(super) fn record_attempt(&mut self, result: &RequestResult, is_served: bool) {
        self.attempts.push(Attempt {
            node: result.node,
            request_type: result.request_type.clone(),
            sent_at: result.sent_at,
            has_reply: result.reply.is_some(),
            is_served,
        });
    }

    /// Returns whether the earlier rounds failed only because their timeout was shorter than the cluster's usual latency.
    /// Such rounds do not show that the cluster was still recovering. `round_length` is how long the successful round took.
    pub(super) fn was_only_impatient(&self, round_length: Duration) -> bool {
        let has_refusal = self
            .attempts
            .iter()
            .any(|attempt| attempt.has_reply && !attempt.is_served);
        // The check notices a late reply only at the end of a later round.
        let is_reply_prompt = self
            .first_late_reply_at
            .zip(self.first_timeout_round_ended_at)
            .is_some_and(|(noticed_at, ended_at)| noticed_at <= ended_at + 2 * round_length);
        !has_refusal && !self.has_seen_missing_data && is_reply_prompt
    }

    /// Returns whether a node served a request in the second half of the stall.
    pub(super) fn is_responsive(&self, node: usize) -> bool {
        let middle = self.last_progress_at + self.stall_timeout / 2;
        self.attempts
            .iter()
            .any(|attempt| attempt.node == node && attempt.is_served && attempt.sent_at > middle)
    }

    /// Counts the requests after `since` that have the node and the type of one of the `last` failures.
    pub(super) fn failure(&self, last: &[RequestResult], since: Duration) -> Failure {
        let request_type = last
            .first()
            .map_or("request", |result| &result.request_type);
        let attempts = self.attempts.iter().filter(|attempt| {
            attempt.request_type == request_type
                && last.iter().any(|last| {
                    let is_recent = attempt.sent_at > since || attempt.sent_at == last.sent_at;
                    attempt.node == last.node && is_recent
                })
        });
        let failed = Vec::from_iter(attempts.clone().filter(|attempt| !attempt.is_served));
        let silence = if self.last_late_reply_at.is_some_and(|at| at > since) {
            "timed out on"
        } else {
            "ignored"
        };
        let verb = match failed.iter().filter(|attempt| attempt.has_reply).count() {
            0 => silence,
            refused if refused == failed.len() => "refused",
            _ => &format!("refused or {silence}"),
        };
        let tally = match attempts.count() {
            total if total == failed.len() => format!("{verb} every {request_type} for"),
            total => format!(
                "{verb} {} of {total} {request_type} requests in",
                failed.len()
            ),
        };
        let reply = last.iter().rev().find_map(|result| result.reply.as_ref());
        Failure::RequestsFailed {
            nodes: last.iter().map(|result| result.node).collect(),
            request_type: request_type.to_owned(),
            tally,
            reason: reply.map_or_default(format_reason),
        }
    }

    /// Records the first reply to a request that had timed out. It counts as progress if the node is working through a
    /// backlog from before this wait, or if a longer timeout may help. Both can happen only so often, so late replies
    /// cannot keep a wait alive.
    fn record_late_reply(&mut self, timed_out_at: Duration, now: Duration) {
        if timed_out_at > self.started_at {
            self.first_late_reply_at.get_or_insert(now);
        }
        self.last_late_reply_at = Some(now);
        if timed_out_at <= self.started_at || self.request_timeout < MAX_REQUEST_TIMEOUT {
            self.record_progress(now);
        }
        self.request_timeout = (self.request_timeout * 2).min(MAX_REQUEST_TIMEOUT);
    }

    /// Returns how long the cluster has gone without progress, or `None` if that time is still below `stall_timeout`.
    pub(super) fn stalled_for(&self, now: Duration) -> Option<Duration> {
        let stall_time = now - self.last_progress_at;
        (stall_time >= self.stall_timeout).then_some(stall_time)
    }

    /// Returns how long the wait has lasted, or `None` if that time is still below its total time limit.
    pub(super) fn exhausted_after(&self, now: Duration) -> Option<Duration> {
        let elapsed = now - self.started_at;
        (elapsed >= self.stall_timeout * WAIT_LIMIT_FACTOR).then_some(elapsed)
    }
}

impl RecoveryCheck<'_, '_> {
    /// Tells the observers that the check may take long, so that they need not wait for it to check the history.
    pub(super) fn report_long_wait(&self) {
        self.runner
            .observers
            .notify(Event::Waiting(self.history, self.history_warnings));
    }

    pub(super) fn begin_wait(&mut self, stall_timeout: Duration) -> Wait {
        self.runner.calls.earliest_answered_timeout = None;
        let now = self.runner.now();
        Wait {
            started_at: now,
            last_progress_at: now,
            stall_timeout,
            request_timeout: MIN_REQUEST_TIMEOUT.max(self.plan.latency.mean() * 10),
            attempts: Vec::new(),
            first_timeout_round_ended_at: None,
            first_late_reply_at: None,
            last_late_reply_at: None,
            has_seen_missing_data: false,
        }
    }

    /// Sends each request to its node, concurrently or sequentially, and waits until all requests have completed.
    pub(super) async fn send_requests(
        &mut self,
        wait: &mut Wait,
        requests: Requests,
        dispatch: Dispatch,
    ) -> Result<Vec<RequestResult>> {
        let batch_size = match dispatch {
            Dispatch::Sequential => 1,
            Dispatch::Concurrent => usize::MAX,
        };
        let mut results = Vec::new();
        for batch in requests.chunks(batch_size) {
            let started_at = self.runner.now();
            let mut responses = Vec::new();
            for (node, request) in batch {
                let (sender, response) = channel();
                self.runner.request(
                    *node,
                    self.plan.workload.session(request),
                    request.clone(),
                    wait.request_timeout,
                    move |_, outcome| {
                        // The receiver is gone if the check has aborted.
                        let _ = sender.send(outcome.body());
                    },
                );
                let request_type = request["type"].as_str().unwrap_or("request").to_owned();
                responses.push((*node, request_type, response));
            }
            self.runner.await_calls().await?;
            for (node, request_type, response) in responses {
                results.push(RequestResult {
                    node,
                    request_type,
                    reply: response.try_recv().ok().flatten(),
                    sent_at: started_at,
                    duration: self.runner.now() - started_at,
                });
            }
        }
        if results.iter().any(|result| result.reply.is_none()) {
            wait.first_timeout_round_ended_at
                .get_or_insert(self.runner.now());
        }
        if let Some(timed_out_at) = self.runner.calls.earliest_answered_timeout.take() {
            wait.record_late_reply(timed_out_at, self.runner.now());
        }
        Ok(results)
    }

    /// Pauses before the next round of requests, and lowers the latency if there has been no progress for a long time.
    pub(super) async fn pause_between_rounds(&mut self, wait: &Wait) -> Result<()> {
        let now = self.runner.now();
        let stall_time = now - wait.last_progress_at;
        if stall_time >= LOWER_LATENCY_AFTER.min(self.stall_timeout / 2)
            && wait.stalled_for(now).is_none()
        {
            self.lower_latency();
        }
        let pause = (stall_time / 4).clamp(MIN_PAUSE, MAX_PAUSE);
        if pause > MIN_PAUSE {
            self.report_long_wait();
        }
        self.runner.idle_until(now + pause).await
    }

    /// Lowers the network latency for the rest of the check.
    pub(super) fn lower_latency(&mut self) {
        if self.plan.latency.mean() > LOW_LATENCY {
            self.runner.net.set_latency(Latency::constant(LOW_LATENCY));
            self.has_lowered_latency = true;
        }
    }
}
