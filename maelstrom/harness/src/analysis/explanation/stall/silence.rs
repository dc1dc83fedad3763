//! Finds the requests of clients that got no usable reply, and what their node did instead.

use std::collections::{BTreeMap, BTreeSet};

use super::{Attribution, Cause, Draft, Wait, abandoned};
use crate::analysis::explanation::records::{Records, to_history_time};
use crate::analysis::explanation::{Record, Shape, Tone};
use crate::cluster::trace::MessageRow;
use crate::run::warning::{Warning, WarningKind};

/// A node is silent only if it ignored at least this many requests of one type in a row.
const IGNORED_REQUESTS_MIN: usize = 3;

/// The clients' requests that reached a node, and that no node answered.
pub(super) struct Unanswered<'a> {
    /// The requests by ID.
    pub requests: BTreeMap<u64, &'a MessageRow>,
}

impl<'a> Unanswered<'a> {
    pub(super) fn find(records: &Records<'a>, warnings: &[Warning]) -> Unanswered<'a> {
        let table = records.table;
        let replies = BTreeSet::from_iter(table.rows.iter().filter_map(|row| row.answer));
        let mut requests = BTreeMap::new();
        let mut latest_by_client = BTreeMap::new();
        for (index, row) in table.rows.iter().enumerate() {
            if records.is_from_client(row) {
                latest_by_client.insert(row.src, row.id);
                if row.answer.is_none() && row.received_us.is_some() {
                    requests.insert(row.id, row);
                }
            } else if let Some(id) = latest_by_client.get(&row.dest)
                && !replies.contains(&index)
            {
                // The node did not ignore the request, although the client could not match the reply.
                requests.remove(id);
            }
        }
        // The history lacks the replies to clients that had closed, so it cannot show that their writer was silent.
        let has_relays = table.rows.iter().any(MessageRow::is_relayed);
        requests.retain(|_, row| {
            let [_, node] = table.ends(row);
            let may_have_replied_late = warnings
                .iter()
                .filter(|warning| warning.kind == WarningKind::ReplyToGoneClient)
                .any(|warning| has_relays || warning.node.as_deref() == Some(node));
            !may_have_replied_late
        });
        Unanswered { requests }
    }

    /// Returns, for each node and type of request, the requests that the node ignored after its
    /// last reply. Omits short series, and those that began in the second half of the wait.
    fn ignored_series<'w>(&self, wait: &Wait<'w>) -> Vec<Vec<&'w MessageRow>> {
        let mut by_node_and_kind: BTreeMap<(usize, usize), Vec<&MessageRow>> = BTreeMap::new();
        for row in wait
            .client_requests()
            .filter(|row| row.received_us.is_some())
        {
            let series = by_node_and_kind.entry((row.dest, row.kind)).or_default();
            if self.requests.contains_key(&row.id) {
                series.push(row);
            } else {
                series.clear();
            }
        }
        by_node_and_kind
            .into_values()
            .filter(|series| {
                series.len() >= IGNORED_REQUESTS_MIN && series[0].sent_us < wait.middle_us
            })
            .collect()
    }

    /// Detects that a node stopped answering one type of request. Shows the first it ignored.
    pub(super) fn detect_silence<'d>(
        &self,
        wait: &Wait<'_>,
        draft: &Draft<'d>,
    ) -> Option<Attribution<'d>> {
        let records = wait.records;
        let table = wait.table;
        let last_sent = |node| table.rows.iter().rfind(|row| row.src == node);
        let has_stopped = |node| last_sent(node).is_none_or(|row| row.sent_us < wait.middle_us);
        // Prefer a node that has stopped altogether, because the others may only be waiting for it. Of those,
        // prefer one that showed the symptom.
        let rank = |node| (!has_stopped(node), !wait.stalled.contains(&node));
        let requests = self
            .ignored_series(wait)
            .into_iter()
            .min_by_key(|requests| (rank(requests[0].dest), requests[0].id))?;

        let mut draft = draft.clone();
        let first = requests[0];
        let [_, node] = table.ends(first);
        let event = draft.add_client_request(first, Tone::Wrong);
        let sentence = format!(
            "{node} answered neither it nor the next {} of that type from clients",
            requests.len() - 1
        );
        draft.add_sentence(event, &sentence);
        let label = format!("answered no {}", records.kind(first));
        draft.add_mark_at_event(event, Shape::Note, Tone::Missing, &label, node);
        if let Some(attribution) = abandoned::detect_blocked_sender(wait, &draft, first.dest) {
            return Some(attribution);
        }
        if !has_stopped(first.dest) {
            return Some(draft.without_cause());
        }
        let last = last_sent(first.dest)?;
        let at = to_history_time(last.sent_us);
        if draft.has_room_for(1) && draft.cited_rows().all(|row| table.rows[row].id != last.id) {
            let [_, receiver] = table.ends(last);
            let quote = draft.quote(last);
            let text = format!("{node} sent its last message, to {receiver}: {quote}.");
            let event = draft.add_event(at, node, text, Record::Message(last.id));
            draft.add_mark_at_event(event, Shape::Note, Tone::Plain, "last message", node);
        }
        let clause = format!("{node} sent nothing after {}", draft.state_time(at));
        Some(draft.blame(Cause::SilentNode, clause))
    }
}
