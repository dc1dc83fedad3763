//! Finds the request from which on a node stopped answering.

use std::collections::BTreeMap;

use super::Wait;
use crate::explanation::draft::Draft;
use crate::explanation::records::to_history_time;
use crate::explanation::{Record, Shape, Tone};
use crate::trace::{EndpointRole, MessageRow};

/// A node is silent only if it ignored at least this many requests of one type in a row.
const IGNORED_REQUESTS_MIN: usize = 3;

/// A node that received requests of one type until the end, and answered none of them.
pub(super) struct Silence<'a> {
    /// The first request that the node ignored.
    pub first: &'a MessageRow,
    count: usize,
    /// The time of the last message that the node sent to anyone.
    last_sent_us: i64,
}

impl<'a> Silence<'a> {
    /// Finds the earliest silence. Prefers a node that has stopped altogether, because other nodes may only be waiting
    /// for it.
    pub fn find(wait: &Wait<'a>) -> Option<Silence<'a>> {
        let mut ignored: BTreeMap<(usize, usize), Vec<&MessageRow>> = BTreeMap::new();
        for row in wait.requests().filter(|row| row.received_us.is_some()) {
            let expects_reply =
                wait.is_answerable[row.kind] || wait.roles[row.src] == EndpointRole::Client;
            let requests = ignored.entry((row.dest, row.kind)).or_default();
            if row.answer.is_some() {
                requests.clear();
            } else if expects_reply {
                requests.push(row);
            }
        }
        let mut last_sent_us = vec![i64::MIN; wait.roles.len()];
        for row in &wait.table.rows {
            last_sent_us[row.src] = row.sent_us;
        }
        let silences = ignored.into_values().filter_map(|requests| {
            let (first, last) = (*requests.first()?, *requests.last()?);
            let is_lasting = first.sent_us < wait.middle_us() && last.sent_us >= wait.middle_us();
            (is_lasting && requests.len() >= IGNORED_REQUESTS_MIN).then_some(Silence {
                first,
                count: requests.len(),
                last_sent_us: last_sent_us[first.dest],
            })
        });
        silences.min_by_key(|silence| (!silence.has_stopped(wait), silence.first.received_us))
    }

    fn has_stopped(&self, wait: &Wait<'_>) -> bool {
        self.last_sent_us < wait.middle_us()
    }

    pub fn add_event(&self, wait: &Wait<'_>, draft: &mut Draft<'_>) {
        let ([sender, node], kind) = (wait.table.ends(self.first), wait.kind(self.first));
        let mut text = format!(
            "{node} received {} from {sender}, and answered neither it nor the next {} of that type.",
            wait.quote(self.first),
            self.count - 1
        );
        if self.has_stopped(wait) {
            let at = to_history_time(self.last_sent_us).as_secs_f64();
            text += &format!(" It sent nothing after {at:.3} s.");
        }
        let at = to_history_time(self.first.received_us.unwrap_or(self.first.sent_us));
        let event = draft.add_event(at, node, text, Record::Message(self.first.id));
        let label = format!("answered no {kind}");
        draft.add_mark_at_event(event, Shape::Note, Tone::Missing, &label, node);
    }

    /// Returns the cause if the node has sent nothing since the request.
    pub fn cause(&self, wait: &Wait<'_>) -> Option<String> {
        let [sender, node] = wait.table.ends(self.first);
        (Some(self.last_sent_us) <= self.first.received_us).then(|| {
            format!(
                "{node} sent nothing after it received {} from {sender}",
                wait.kind(self.first)
            )
        })
    }
}
