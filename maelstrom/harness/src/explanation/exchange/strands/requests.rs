//! The strands about the clients' requests: the work for them, and what their nodes were waiting
//! for.

use super::Strand;
use crate::explanation::Record;
use crate::explanation::exchange::activity::{Item, Moment, Step};
use crate::explanation::exchange::scope::Scope;
use crate::explanation::records::Row;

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

    /// Returns the work for a request, without that on other keys. Of a message to all peers, the
    /// copies for the subject's nodes stand for the others.
    pub(super) fn work_for(&self, request: Row) -> Strand {
        let activity = self.activity;
        let is_for_subject = |row: Row| self.nodes.contains(&activity.message(row).dest);
        let keys = self.subject.keys();
        let request_keys = activity.keys_near(request);
        let mut work = activity.work_for(request);
        // A name such as `n0-17` may have any number, so a message counts as being about another
        // key only if the protocol names keys.
        let names_keys = work
            .iter()
            .any(|&item| matches!(item, Item::Message(row) if activity.has_any_key(row, &keys)));
        let is_about_other_key = |row: Row| {
            let has_key_field = !activity.is_to_service(row)
                && activity
                    .records
                    .table
                    .data(activity.message(row))
                    .contains_key("key");
            (has_key_field || activity.has_any_key(row, &request_keys))
                && !self
                    .with_reply(row)
                    .any(|row| activity.has_any_key(row, &keys))
        };
        let has_copy_for_subject = |row: Row| {
            activity
                .copies_for_others(row)
                .into_iter()
                .any(is_for_subject)
        };
        work.retain(|&item| {
            let Item::Message(row) = item else {
                return true;
            };
            if names_keys && is_about_other_key(row) {
                return false;
            }
            is_for_subject(row) || !has_copy_for_subject(row)
        });
        work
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
            .iter()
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
            .iter()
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
