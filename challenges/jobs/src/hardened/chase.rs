//! Queries other nodes about overdue jobs, and probes whether nodes are alive.

use std::rc::Rc;
use std::time::Duration;

use tokio::time::{Instant, sleep_until};

use crate::Outgoing;
use crate::hardened::balancer::Balancer;
use crate::hardened::health::MISSED_ANSWERS_MAX;
use crate::hardened::message::{Answer, Ask, Attempt, JobId, Outcome};
use crate::hardened::peer::Peer;

/// A reply is overdue this long after its expected time.
pub(crate) const LATE_AFTER: Duration = Duration::from_millis(50);

/// A timer that fires this late shows that this process was paused. Replies that it missed during the pause are no
/// evidence that other nodes have failed.
const STALLED_AFTER: Duration = Duration::from_millis(50);

/// The result of an attempt.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum AttemptResult {
    /// The job has run on this worker.
    Ran(usize),
    /// No slot was free.
    Busy,
    /// The node that forwarded the job has canceled the attempt.
    Withdrawn,
    /// The node did not have the job, and will never start this attempt.
    Absent,
    /// The node does not answer.
    Unreachable,
}

impl Balancer {
    /// Converts an outcome to the result of the attempt. Returns `None` if the outcome is not final.
    pub(crate) fn attempt_result(&self, outcome: &Outcome) -> Option<AttemptResult> {
        match outcome {
            Outcome::Ran { worker, .. } => {
                let nodes = self.cx.nodes().iter();
                Some(AttemptResult::Ran(
                    nodes.clone().position(|node| node == worker)?,
                ))
            }
            Outcome::Refused { withdrawn: true } => Some(AttemptResult::Withdrawn),
            Outcome::Refused { withdrawn: false } => Some(AttemptResult::Busy),
            Outcome::Held { .. } | Outcome::Alive => None,
        }
    }
}

/// A guard that marks a node as overdue until it is dropped.
struct OverdueGuard<'a>(&'a Balancer, usize);

impl<'a> OverdueGuard<'a> {
    fn begin(balancer: &'a Balancer, node: usize) -> Self {
        balancer.peers.borrow_mut()[node].health.set_overdue(true);
        Self(balancer, node)
    }
}

impl Drop for OverdueGuard<'_> {
    fn drop(&mut self) {
        self.0.peers.borrow_mut()[self.1].health.set_overdue(false);
    }
}

/// Queries a node about a job at `ask_at`, and repeats the query for as long as the node holds the job.
pub(crate) async fn chase(
    balancer: &Rc<Balancer>,
    job: &JobId,
    attempt: Attempt,
    node: usize,
    mut ask_at: Instant,
) -> AttemptResult {
    loop {
        sleep_until(ask_at).await;
        if Instant::now() > ask_at + STALLED_AFTER {
            // This process was paused. Postpone the query, because the answer may be among its unread messages.
            ask_at = Instant::now() + STALLED_AFTER;
            continue;
        }
        let _overdue = OverdueGuard::begin(balancer, node);
        let mut timeout_count = 0;
        let time_left = loop {
            match ask(balancer, job, attempt, node, timeout_count > 0).await {
                Some(Outcome::Held { left_ms }) => break Duration::from_millis(left_ms),
                Some(Outcome::Refused { .. }) => return AttemptResult::Absent,
                Some(outcome) => {
                    return balancer
                        .attempt_result(&outcome)
                        .unwrap_or(AttemptResult::Unreachable);
                }
                None => timeout_count += 1,
            }
            if timeout_count >= MISSED_ANSWERS_MAX {
                return AttemptResult::Unreachable;
            }
        };
        ask_at = Instant::now() + time_left + LATE_AFTER;
    }
}

/// Queries a node about a job once. Returns `None` on a timeout.
async fn ask(
    balancer: &Rc<Balancer>,
    job: &JobId,
    attempt: Attempt,
    node: usize,
    withdraw: bool,
) -> Option<Outcome> {
    loop {
        let ask = Ask {
            job: job.clone(),
            attempt,
            withdraw,
            report: balancer.report_to(node),
        };
        match call_peer(balancer, node, &Outgoing::Ask(ask)).await {
            Ok(answer) => return Some(answer.outcome),
            Err(NoReply::Stalled) => {}
            Err(NoReply::TimedOut) => return None,
        }
    }
}

/// The reason why a request got no reply.
enum NoReply {
    /// This process was paused while it waited.
    Stalled,
    /// The other node did not reply in time.
    TimedOut,
}

async fn call_peer(
    balancer: &Rc<Balancer>,
    node: usize,
    body: &Outgoing,
) -> std::result::Result<Answer, NoReply> {
    let timeout = balancer.peers.borrow()[node].reply_timeout();
    let name = &balancer.cx.nodes()[node];
    let sent_at = Instant::now();
    let answer = balancer.cx.call_within::<Answer>(timeout, name, body).await;
    let elapsed = sent_at.elapsed();
    match answer {
        Ok(answer) => {
            balancer.peers.borrow_mut()[node].record_round_trip(elapsed);
            balancer.receive(node, &answer.report, None);
            Ok(answer)
        }
        Err(_) if elapsed > timeout + STALLED_AFTER => Err(NoReply::Stalled),
        Err(_) => {
            balancer.peers.borrow_mut()[node].health.record_timeout();
            Err(NoReply::TimedOut)
        }
    }
}

/// Probes nodes that are suspected or whose capacity is unknown. It is called when a job arrives, so an idle cluster
/// sends nothing.
pub fn probe(balancer: &Rc<Balancer>) {
    let now = Instant::now();
    let is_due = |peer: &mut Peer| {
        (peer.health.is_suspected() || !peer.is_known()) && peer.health.take_probe(now)
    };
    let due: Vec<usize> = {
        let peers = &mut *balancer.peers.borrow_mut();
        let peers = peers.iter_mut().enumerate();
        let others = peers.filter(|(position, _)| *position != balancer.me);
        let due = others.filter_map(|(position, peer)| is_due(peer).then_some(position));
        due.collect()
    };
    for node in due {
        let this = Rc::clone(balancer);
        balancer.cx.spawn(async move {
            let probe = Outgoing::Probe(this.report_to(node));
            // Ignore a timeout: the node is probed again when a later job arrives.
            let _ = call_peer(&this, node, &probe).await;
        });
    }
}
