//! The strands about the clients' requests: the work for them, and what their nodes were waiting
//! for.

use std::collections::BTreeSet;

use super::Strand;
use crate::analysis::explanation::Record;
use crate::analysis::explanation::cause::awaited_input;
use crate::analysis::explanation::exchange::activity::{Item, Moment, Step};
use crate::analysis::explanation::exchange::scope::Scope;
use crate::analysis::explanation::records::Row;
use crate::cluster::trace::MessageRow;

impl Scope<'_> {
    /// Returns the cited requests, without the reads that the story only has for contrast with the
    /// checker's proof.
    pub(super) fn requests_in_question(&self) -> impl DoubleEndedIterator<Item = Row> {
        let records = self.activity.records;
        let anomaly = records
            .results
            .diagnosis()
            .map(|story| story.anomaly.as_str());
        let proof: Vec<Row> = records
            .contradictions
            .iter()
            .filter(|contradiction| Some(contradiction.anomaly.as_str()) == anomaly)
            .flat_map(|contradiction| &contradiction.operations)
            .filter_map(|&index| records.message_row(Record::Operation(index)))
            .collect();
        let is_proven_read = |row: &Row| proof.contains(row) && self.activity.is_client_read(*row);
        let has_proven_read = self.requests.iter().any(is_proven_read);
        let is_for_contrast = move |row: Row| {
            has_proven_read && !proof.contains(&row) && self.activity.is_client_read(row)
        };
        self.requests
            .iter()
            .copied()
            .filter(move |&row| !is_for_contrast(row))
    }

    /// Returns the work for a request. If messages of one type went to the subject's nodes, those to
    /// other nodes are left out.
    pub(super) fn work_for(&self, request: Row) -> Strand {
        let activity = self.activity;
        let work = activity.work_for(request);
        let message = |item: &Item| item.row().map(|row| activity.message(row));
        let is_for_bystander = |call: &MessageRow| {
            activity.records.is_to_node(call) && !self.nodes.contains(&call.dest)
        };
        let shown: BTreeSet<[usize; 2]> = work
            .iter()
            .filter_map(message)
            .filter(|call| !is_for_bystander(call))
            .map(|call| [call.src, call.kind])
            .collect();
        let is_copy =
            |call: &MessageRow| is_for_bystander(call) && shown.contains(&[call.src, call.kind]);
        work.into_iter()
            .filter(|item| !message(item).is_some_and(is_copy))
            .collect()
    }

    /// Returns the message for which the node may have waited before it answered the last request.
    pub(super) fn awaited_input(&self) -> Strand {
        let input = self
            .requests_in_question()
            .next_back()
            .and_then(|request| awaited_input(self.activity.records, request));
        Vec::from_iter(input.map(|row| self.activity.item(row)))
    }

    /// Returns the client's request for which a node made each cited call to a service, if no other
    /// was open.
    pub(super) fn requests_behind_cited_calls(&self) -> Strand {
        let activity = self.activity;
        self.cited_calls()
            .into_iter()
            .filter(|&call| activity.is_to_service(call))
            .filter_map(|call| match activity.open_requests(call)[..] {
                [request] => Some(Item::Message(request)),
                _ => None,
            })
            .collect()
    }

    /// Returns the calls for whose replies a node was waiting when `request` arrived. It may hold a
    /// lock for one of them.
    pub(super) fn calls_pending_at(&self, request: Row) -> Strand {
        let activity = self.activity;
        let node = activity.message(request).dest;
        let arrival = activity.start(Item::Message(request));
        let is_pending = |row: Row| {
            let call = activity.message(row);
            let reply_arrival = || activity.reply(row).and_then(Moment::of_arrival);
            call.src == node
                && call.msg_id.is_some()
                && activity.request_of(row).is_none()
                && Moment::of_sending(call) < arrival
                && reply_arrival().unwrap_or(activity.closing(row)) > arrival
        };
        (0..activity.records.table.rows.len())
            .filter(|&row| is_pending(row))
            .map(Item::Message)
            .collect()
    }

    /// Returns the peers' calls that a node received after it was last right, and had not answered
    /// when `request` ended.
    pub(super) fn replies_owed_during(&self, request: Row) -> Strand {
        let activity = self.activity;
        let closing = activity.closing(request);
        let is_owed = |row: Row| {
            let call = activity.message(row);
            call.msg_id.is_some()
                && !activity.is_from_client(row)
                && activity.request_of(row).is_none()
                && (call.answer.is_none() || activity.closing(row) > closing)
        };
        activity
            .steps_from(activity.message(request).dest, *self.period.start())
            .take_while(|(moment, _)| *moment < closing)
            .filter_map(|&(_, step)| match step {
                Step::Received(row) if is_owed(row) => Some(Item::Message(row)),
                _ => None,
            })
            .collect()
    }

    /// Returns what a node received and logged between the last request that it served and
    /// `request`.
    pub(super) fn leading_up_to(&self, request: Row) -> Strand {
        let activity = self.activity;
        let arrival = activity.start(Item::Message(request));
        activity
            .steps_from(activity.message(request).dest, *self.period.start())
            .take_while(|(moment, _)| *moment < arrival)
            .filter_map(|&(_, step)| match step {
                Step::Received(row) if activity.request_of(row).is_none() => {
                    Some(Item::Message(row))
                }
                Step::Logged(index) => Some(Item::Log(index)),
                Step::Received(_) | Step::Sent(_) => None,
            })
            .collect()
    }
}
