//! Finds the first request that failed, in whichever phase.
//!
//! Once a node is stuck, every later request fails in the same way, and says nothing about the reason. A story about a lack
//! of progress therefore starts at the first one. A contradiction is different: the checkers allow for failed requests, so
//! its story starts at its own operations.
//!
//! If requests timed out without any fault, and the test also misses one of Fly.io's limits, Eddy reports the timeouts
//! first, because they distort the metrics.

use std::cmp::Reverse;
use std::time::Duration;

use glomers::ErrorCode;
use serde_json::Value as Json;

use super::Tone;
use super::draft::Draft;
use super::records::{Records, Row, to_history_time};
use crate::analysis::ending::proofs;
use crate::cluster::trace::MessageRow;
use crate::run::check::Verdict;
use crate::run::check::silence::is_timeout;
use crate::run::warning::{Warning, WarningKind};
use crate::run::workload::DataModel;

/// A healthy node may take this long to answer a request, or to pass on a write.
pub(super) const DELAY_MAX: Duration = Duration::from_secs(2);

/// A healthy node may fail requests for this long after a fault, for example until an election has ended. A fault that
/// begins this long after a request can still make it time out.
const FAULT_MARGIN: Duration = Duration::from_secs(5);

/// What became of a client's request, from the best to the worst.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Service {
    /// The request succeeded, or the record ends too early to tell.
    Served,
    /// The error is a normal result in this workload, such as a failed compare-and-set.
    Declined,
    /// The node was temporarily unavailable, as a follower or a starting node may be.
    Refused,
    /// The request got any other error, or no reply in time.
    Failed,
}

impl<'a> Records<'a> {
    /// Returns the clients' requests that reached a node.
    fn client_requests(&self) -> impl DoubleEndedIterator<Item = &'a MessageRow> {
        self.table
            .rows
            .iter()
            .filter(|row| self.is_from_client(row) && row.received_us.is_some())
    }

    /// Returns whether a message arrived long enough before the end of the record for its receiver to react.
    pub(super) fn is_overdue(&self, message: &MessageRow) -> bool {
        message
            .received_us
            .is_some_and(|at| to_history_time(at) + DELAY_MAX <= self.history.end())
    }

    /// Returns whether a fault was active at about the time at which a request arrived.
    pub(super) fn is_near_fault(&self, request: &MessageRow) -> bool {
        let at = to_history_time(request.received_us.unwrap_or(request.sent_us));
        let from = at.saturating_sub(FAULT_MARGIN);
        let to = at + FAULT_MARGIN;
        self.faults.iter().any(|fault| fault.overlaps(from, to))
    }

    /// Returns the reply to a client's request, unless the client had stopped waiting for it.
    pub(super) fn timely_answer(&self, request: &MessageRow) -> Option<&'a MessageRow> {
        let reply = self.answer(request)?;
        let is_late = request
            .operation
            .and_then(|index| self.history.completion(self.history.get(index)?))
            .is_some_and(|end| is_timeout(end) && end.time <= to_history_time(reply.sent_us));
        (reply.received_us.is_some() && !is_late).then_some(reply)
    }

    /// Returns what became of a client's request.
    pub(super) fn service(&self, request: &MessageRow) -> Service {
        let Some(reply) = self.timely_answer(request) else {
            return if self.is_overdue(request) {
                Service::Failed
            } else {
                Service::Served
            };
        };
        if self.kind(reply) != "error" {
            return Service::Served;
        }
        let body: Json = self.table.body(reply).parse().unwrap_or_default();
        let model = self.workload.data_model();
        match body["code"].as_i64().map(ErrorCode::from) {
            Some(ErrorCode::TemporarilyUnavailable) => Service::Refused,
            Some(ErrorCode::KeyDoesNotExist | ErrorCode::PreconditionFailed)
                if model == Some(DataModel::Registers) =>
            {
                Service::Declined
            }
            Some(ErrorCode::TxnConflict | ErrorCode::Abort)
                if model.is_some_and(DataModel::is_transactional) =>
            {
                Service::Declined
            }
            _ => Service::Failed,
        }
    }

    /// Returns the run's first request that failed although no fault excuses that.
    pub(super) fn first_failure(&self) -> Option<&'a MessageRow> {
        self.client_requests()
            .find(|row| self.service(row) == Service::Failed && !self.is_near_fault(row))
    }

    /// Returns the first of the consecutive requests of one type that `nodes` refused or failed, in
    /// the series that ends with `failure`.
    pub(super) fn start_of_series(
        &self,
        failure: &'a MessageRow,
        nodes: &[usize],
    ) -> &'a MessageRow {
        self.client_requests()
            .rev()
            .filter(|row| row.id < failure.id)
            .filter(|row| row.kind == failure.kind && nodes.contains(&row.dest))
            .take_while(|row| self.service(row) >= Service::Refused)
            .last()
            .unwrap_or(failure)
    }

    /// Returns the request to show for a failure that has no explanation. That is the request which
    /// a warning or a checker cites, or else the first of those with the worst outcome.
    pub(super) fn failing_request(&self, warnings: &[Warning]) -> Option<Row> {
        let results = self.results;
        let cited = match warning_with_operation(warnings) {
            Some(warning) => warning.subject.operations.first(),
            None if results.is_explained_by_breach() => None,
            None => self
                .contradictions
                .first()
                .and_then(|first| first.operations.last()),
        };
        if let Some(&index) = cited {
            return self.request_row(self.history.get(index)?);
        }
        // A crash after the history has nothing to do with the history's timeouts.
        let has_crashed = warnings
            .iter()
            .any(|warning| warning.kind == WarningKind::AbortedCheck);
        let request = if self.history.is_empty() {
            self.failed_setup_request(warnings)
        } else if has_crashed || !self.has_linked_messages() || self.table.is_truncated() {
            None
        } else if results.verdict() == Verdict::Valid || results.is_interrupted() {
            self.first_failure()
        } else {
            self.worst_request()
        };
        request.map(|row| self.row_of(row))
    }

    /// Returns a request that failed in a run that aborted during its setup. Prefers one that got an
    /// error, and then one to a node that a warning is about.
    fn failed_setup_request(&self, warnings: &[Warning]) -> Option<&'a MessageRow> {
        self.results.abort_reason()?;
        self.client_requests()
            .filter(|row| row.answer.is_none() || self.is_refused(row))
            .min_by_key(|row| {
                let [_, node] = self.table.ends(row);
                let has_warning = warnings
                    .iter()
                    .any(|warning| warning.node.as_deref() == Some(node));
                (!self.is_refused(row), !has_warning)
            })
    }

    /// Returns a request of the history that was not served. Prefers a type of operation that never
    /// succeeded, then the worst outcome, and then a request that no fault excuses.
    fn worst_request(&self) -> Option<&'a MessageRow> {
        let has_never_succeeded = |request: &MessageRow| {
            request
                .operation
                .and_then(|index| self.history.get(index))
                .and_then(|operation| self.results.stats().by_f.get(&*operation.f))
                .is_some_and(|counts| counts.ok == 0)
        };
        self.client_requests()
            .filter(|row| row.operation.is_some() && self.service(row) != Service::Served)
            .min_by_key(|row| {
                (
                    !has_never_succeeded(row),
                    Reverse(self.service(row)),
                    self.is_near_fault(row),
                )
            })
    }
}

/// Returns the first warning that proves a bug by an operation. Without a story, that warning is the run's headline.
pub fn warning_with_operation(warnings: &[Warning]) -> Option<&Warning> {
    proofs(warnings).find(|warning| !warning.subject.operations.is_empty())
}

impl Draft<'_> {
    /// Adds the run's [first failure](Records::first_failure), unless it comes after all events.
    pub(super) fn start_at_first_failure(&mut self) {
        if let Some(request) = self.records.first_failure()
            && self
                .events
                .iter()
                .any(|event| to_history_time(request.sent_us) <= event.at)
            && self.has_room_for(1)
        {
            self.add_client_request(request, Tone::Wrong);
        }
    }
}
