//! Finds a message that was lost or never answered, and that its sender never repeated.

use std::collections::{BTreeMap, BTreeSet};

use super::{Silence, Wait};
use crate::explanation::Tone;
use crate::explanation::draft::Draft;
use crate::explanation::records::{format_duration, to_history_time};
use crate::trace::{MessageRow, Symptom};

/// The last message of its type on a link.
pub(super) struct Abandoned<'a> {
    message: &'a MessageRow,
    /// The message or its reply, whichever the network dropped. `None` if neither was dropped.
    dropped: Option<&'a MessageRow>,
    /// How many messages of this type failed in a row on the link.
    attempts: usize,
    /// The time from the first of those failures to the last. A sender may give up after a count or after a time.
    failing_us: i64,
    /// Whether the sender kept sending this type of message to other nodes.
    is_left_out: bool,
    /// Whether the sender stopped answering requests afterward, and sent no other request.
    is_sender_blocked: bool,
    /// Whether the sender sent the receiver nothing but replies afterward.
    is_link_silent: bool,
    /// Whether the silence of the link can explain the stall. After a change of leader, many links are rightly silent.
    is_link_needed: bool,
    /// Whether the sender lacks values, and has stopped asking for them.
    has_stopped_pulling: bool,
}

impl<'a> Abandoned<'a> {
    /// Finds the most telling such message, and the latest among equals.
    pub fn find(wait: &Wait<'a>, silence: Option<&Silence<'_>>) -> Option<Abandoned<'a>> {
        let mut last_of_kind: BTreeMap<[usize; 3], (&MessageRow, Vec<i64>)> = BTreeMap::new();
        let (mut last_on_link, mut last_sent) = (BTreeMap::new(), BTreeMap::new());
        // The messages that were still being sent in the second half of the wait, by sender, receiver and type.
        let mut ongoing: BTreeSet<[usize; 3]> = BTreeSet::new();
        for row in wait.requests().filter(|row| wait.is_between_servers(row)) {
            let entry = last_of_kind.entry([row.src, row.dest, row.kind]);
            let (last, failures) = entry.or_insert((row, Vec::new()));
            if has_failed(wait, row) {
                failures.push(row.sent_us);
            } else {
                failures.clear();
            }
            *last = row;
            last_on_link.insert([row.src, row.dest], row.id);
            last_sent.insert(row.src, row.sent_us);
            if row.sent_us >= wait.middle_us() {
                ongoing.insert([row.src, row.dest, row.kind]);
            }
        }
        // A node that lacks values has stopped asking for them. Other nodes may still be asking the same receiver.
        let has_stopped_pulling = |row: &MessageRow| {
            wait.symptom == Symptom::MissingValues
                && wait.stalled.contains(&row.src)
                && !ongoing
                    .iter()
                    .any(|&[src, _, kind]| [src, kind] == [row.src, row.kind])
                && wait
                    .requests()
                    .filter(|other| other.kind == row.kind)
                    .filter_map(|other| wait.answer(other))
                    .any(|reply| wait.kind(reply) != "error" && !wait.table.data(reply).is_empty())
        };
        let is_link_needed = |row: &MessageRow| match wait.symptom {
            // Either the receiver has no other source, or the sender has dropped only this receiver.
            Symptom::MissingValues => {
                !ongoing
                    .iter()
                    .any(|&[_, dest, kind]| [dest, kind] == [row.dest, row.kind])
                    || ongoing
                        .iter()
                        .any(|&[src, _, kind]| [src, kind] == [row.src, row.kind])
                    || has_stopped_pulling(row)
            }
            Symptom::FailedRequests => !ongoing.iter().any(|&[_, dest, _]| dest == row.dest),
        };
        let silent_node = silence.map(|silence| silence.first.dest);
        // The sender has left out only this receiver. Without replies, the record cannot show why.
        let is_left_out = |row: &MessageRow| {
            wait.stalled.contains(&row.dest)
                && ongoing
                    .iter()
                    .any(|&[src, _, kind]| [src, kind] == [row.src, row.kind])
        };
        let failed = last_of_kind.into_values().filter(|(row, failures)| {
            (!failures.is_empty() || is_left_out(row))
                && row.sent_us < wait.middle_us()
                && (wait.involves_stalled_node(row) || silent_node == Some(row.src))
        });
        let candidates = failed.map(|(message, failures)| Abandoned {
            message,
            dropped: dropped_part(wait, message),
            attempts: failures.len(),
            failing_us: failures.first().map_or(0, |first| message.sent_us - first),
            is_left_out: is_left_out(message),
            is_sender_blocked: !failures.is_empty()
                && silent_node == Some(message.src)
                && wait.is_answerable[message.kind]
                && last_sent.get(&message.src) == Some(&message.sent_us),
            is_link_silent: last_on_link.get(&[message.src, message.dest]) == Some(&message.id),
            is_link_needed: is_link_needed(message),
            has_stopped_pulling: has_stopped_pulling(message),
        });
        // A sender that is still in touch with the receiver may have dropped only one job, such as sending a snapshot.
        // If the receiver now does that job, the two have only swapped roles.
        let is_dropped_job = |row: &MessageRow| {
            !wait.is_client_kind[row.kind]
                && ongoing
                    .iter()
                    .any(|&[src, dest, _]| [src, dest] == [row.src, row.dest])
                && !ongoing
                    .iter()
                    .any(|&[src, dest, kind]| kind == row.kind && [src, dest].contains(&row.dest))
        };
        candidates
            .filter(|it| {
                it.is_sender_blocked
                    || it.explains_silent_link()
                    || is_dropped_job(it.message)
                        && (it.is_left_out || !is_multicast(wait, it.message))
            })
            .max_by_key(|it| {
                let is_to_stalled_node = wait.stalled.first() == Some(&it.message.dest);
                (
                    it.is_sender_blocked,
                    it.explains_silent_link(),
                    it.has_stopped_pulling,
                    it.is_left_out,
                    is_to_stalled_node,
                    it.message.id,
                )
            })
    }

    fn explains_silent_link(&self) -> bool {
        self.attempts > 0 && self.is_link_silent && self.is_link_needed
    }

    pub fn add_events(&self, wait: &Wait<'_>, draft: &mut Draft<'_>) {
        let (table, message) = (wait.table, self.message);
        let ([sender, receiver], kind) = (table.ends(message), wait.kind(message));
        let fate = match self.dropped {
            Some(dropped) if dropped.id == message.id => table.fate(message),
            Some(reply) => format!("{receiver} answered, but {}", table.fate(reply)),
            None if self.attempts == 0 => format!("{receiver} received it"),
            None => format!("{receiver} received it, but never answered"),
        };
        let mut text = format!(
            "{sender} sent {} to {receiver}: {fate}.",
            wait.quote(message)
        );
        if self.attempts > 1 {
            let time = format_duration(to_history_time(self.failing_us));
            text += &format!(" That was failure {} in a row, over {time}.", self.attempts);
        }
        let what = if self.is_link_silent { "request" } else { kind };
        text += &format!(" {sender} sent {receiver} no {what} after this one");
        text += if self.is_left_out {
            ", although other nodes kept getting them."
        } else {
            "."
        };
        // The sentence is about the sender, whose log is the one to quote.
        let event = draft.add_message(message, Tone::Wrong, &format!("last {kind}"), text);
        sender.clone_into(&mut draft.events[event].place);
        if let Some(dropped) = self.dropped {
            draft.add_fault_that_dropped(dropped);
        }
    }

    /// Returns the cause if the sender seems to wait for the reply forever.
    pub fn blocked_sender(&self, wait: &Wait<'_>) -> Option<String> {
        let [sender, receiver] = wait.table.ends(self.message);
        let kind = wait.kind(self.message);
        self.is_sender_blocked.then(|| {
            format!("{sender} stopped answering, and its last request, {kind} to {receiver}, never got a reply")
        })
    }

    /// Returns the cause if the link fell silent, although it was needed.
    pub fn silent_link(&self, wait: &Wait<'_>) -> Option<String> {
        let [sender, receiver] = wait.table.ends(self.message);
        let kind = wait.kind(self.message);
        self.explains_silent_link().then(|| match self.attempts {
            1 => format!("{sender} never repeated a {kind} to {receiver} that failed"),
            attempts => {
                format!("{sender} stopped sending {kind} to {receiver} after {attempts} failures")
            }
        })
    }
}

fn dropped_part<'a>(wait: &Wait<'a>, row: &'a MessageRow) -> Option<&'a MessageRow> {
    let is_dropped = |row: &&MessageRow| row.received_us.is_none() && row.fate.is_some();
    Some(row)
        .filter(is_dropped)
        .or(wait.answer(row).filter(is_dropped))
}

/// Returns whether the sender sent other nodes a message of the same type at the same time. Such a message, like a request
/// for votes, rarely needs to reach everyone.
fn is_multicast(wait: &Wait<'_>, message: &MessageRow) -> bool {
    wait.requests().any(|row| {
        [row.src, row.kind] == [message.src, message.kind]
            && row.dest != message.dest
            && row.sent_us.abs_diff(message.sent_us) <= 1_000
    })
}

fn has_failed(wait: &Wait<'_>, row: &MessageRow) -> bool {
    dropped_part(wait, row).is_some() || wait.is_answerable[row.kind] && row.answer.is_none()
}
