//! Queries other nodes about overdue jobs, and probes whether nodes are alive.
//!
//! An *attempt* is one try at running a job on a particular node. A job is *overdue* if that node's reply is late.

use std::mem::DropGuard;
use std::rc::Rc;
use std::time::Duration;

use tokio::time::{Instant, sleep_until};

use crate::hardened::balancer::Balancer;
use crate::hardened::health::MAX_MISSED_REPLIES;
use crate::hardened::message::{Answer, Attempt, JobId, Outcome, PeerRequest, StatusQuery};
use crate::hardened::peer::Peer;

/// A job becomes overdue this long after its reply was expected.
pub(crate) const OVERDUE_AFTER: Duration = Duration::from_millis(50);

/// If a timer is late by more than this duration, we assume that the local process was paused. After such a pause, a
/// missing reply does not show that the other node has failed.
const PAUSE_THRESHOLD: Duration = Duration::from_millis(50);

/// The result of an attempt to run a job on another node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum AttemptResult {
    /// The job has run. The value is the index of the node that ran it.
    Ran(usize),
    /// The node had no free slot for the job.
    Busy,
    /// The attempt was canceled, for example because the node that submitted the job has taken the job back.
    Withdrawn,
    /// A status query found that the node does not have the job. The node will never start this attempt.
    Absent,
    /// The node does not answer.
    Unreachable,
}

impl Balancer {
    /// Interprets `outcome`, which comes from another node's reply. Returns the attempt's result, or `None` if the
    /// reply does not end the attempt.
    pub(crate) fn attempt_result(&self, outcome: &Outcome) -> Option<AttemptResult> {
        match outcome {
            Outcome::Ran { worker, .. } => self.cx.index_of(worker).map(AttemptResult::Ran),
            Outcome::Refused { withdrawn: true } => Some(AttemptResult::Withdrawn),
            Outcome::Refused { withdrawn: false } => Some(AttemptResult::Busy),
            // `Held` means that the job is still queued or running. `Alive` is the reply to a probe.
            Outcome::Held { .. } | Outcome::Alive => None,
        }
    }
}

/// Waits until `query_at`, and then asks `node` for the status of a job. Keeps polling while the job is queued or
/// running on that node. After a query times out, the next query also tries to withdraw the job from the node's queue.
pub(crate) async fn poll_job_status(
    balancer: &Rc<Balancer>,
    job: &JobId,
    attempt: Attempt,
    node: usize,
    mut query_at: Instant,
) -> AttemptResult {
    let set_overdue = |is_overdue| {
        balancer.peers.borrow_mut()[node]
            .health
            .update_overdue_count(is_overdue);
    };
    loop {
        sleep_until(query_at).await;
        if Instant::now() > query_at + PAUSE_THRESHOLD {
            // This process was paused. Postpone the query, because the job's reply may have arrived during the pause
            // and still be unread.
            query_at = Instant::now() + PAUSE_THRESHOLD;
            continue;
        }
        set_overdue(true);
        let _guard = DropGuard::new((), |()| set_overdue(false));
        let mut timeout_count = 0;
        let time_left = loop {
            match query_job_status(balancer, job, attempt, node, timeout_count > 0).await {
                Some(Outcome::Held { left_ms }) => break Duration::from_millis(left_ms),
                Some(Outcome::Refused { .. }) => return AttemptResult::Absent,
                Some(outcome) => {
                    return balancer
                        .attempt_result(&outcome)
                        .unwrap_or(AttemptResult::Unreachable);
                }
                None => timeout_count += 1,
            }
            if timeout_count >= MAX_MISSED_REPLIES {
                return AttemptResult::Unreachable;
            }
        };
        query_at = Instant::now() + time_left + OVERDUE_AFTER;
    }
}

/// Asks `node` for the status of a job. If `withdraw` is true and the job is still queued, the node drops the job.
///
/// Returns `None` if the query times out. However, if this process was paused during the wait, the function sends the
/// query again instead.
async fn query_job_status(
    balancer: &Rc<Balancer>,
    job: &JobId,
    attempt: Attempt,
    node: usize,
    withdraw: bool,
) -> Option<Outcome> {
    loop {
        let query = StatusQuery {
            job: job.clone(),
            attempt,
            withdraw,
            report: balancer.make_load_report_for(node),
        };
        match call_peer(balancer, node, &PeerRequest::Ask(query)).await {
            Ok(answer) => return Some(answer.outcome),
            Err(NoReply::LocalPause) => {}
            Err(NoReply::TimedOut) => return None,
        }
    }
}

/// The reason why a request got no reply.
enum NoReply {
    /// This process was paused while it waited.
    LocalPause,
    /// The other node did not reply in time.
    TimedOut,
}

async fn call_peer(
    balancer: &Rc<Balancer>,
    node: usize,
    body: &PeerRequest,
) -> std::result::Result<Answer, NoReply> {
    let timeout = balancer.peers.borrow()[node].reply_timeout();
    let node_id = &balancer.cx.nodes()[node];
    let sent_at = Instant::now();
    let answer = balancer
        .cx
        .call_within::<Answer>(timeout, node_id, body)
        .await;
    let elapsed = sent_at.elapsed();
    match answer {
        Ok(answer) => {
            balancer.peers.borrow_mut()[node].record_round_trip(elapsed);
            balancer.record_report(node, &answer.report, None);
            Ok(answer)
        }
        Err(_) if elapsed > timeout + PAUSE_THRESHOLD => Err(NoReply::LocalPause),
        Err(_) => {
            balancer.peers.borrow_mut()[node].health.record_timeout();
            Err(NoReply::TimedOut)
        }
    }
}

/// Probes the peers that may have crashed, and the peers that have not yet reported their capacity. This function is
/// called only when a job arrives, so an idle cluster sends no probes.
pub(super) fn probe_peers(balancer: &Rc<Balancer>) {
    let now = Instant::now();
    let start_probe_if_due = |peer: &mut Peer| {
        (peer.health.is_suspected() || !peer.has_reported_capacity())
            && peer.health.try_start_probe(now)
    };
    let due_peers: Vec<usize> = balancer
        .peers
        .borrow_mut()
        .iter_mut()
        .enumerate()
        .filter(|(index, _)| *index != balancer.own_index)
        .filter_map(|(index, peer)| start_probe_if_due(peer).then_some(index))
        .collect();
    for node in due_peers {
        let this = Rc::clone(balancer);
        balancer.cx.spawn(async move {
            let probe = PeerRequest::Probe(this.make_load_report_for(node));
            // Ignore a timeout: the node is probed again when a later job arrives.
            let _ = call_peer(&this, node, &probe).await;
        });
    }
}
