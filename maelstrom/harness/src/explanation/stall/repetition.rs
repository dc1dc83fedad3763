//! Finds the exchanges that repeat while the cluster makes no progress.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value as Json;

use super::Wait;
use crate::explanation::Tone;
use crate::explanation::draft::Draft;
use crate::history::{Kind, Process};
use crate::limits::Limit;
use crate::text::{list, shortened};
use crate::trace::{EndpointRole, MessageRow, Symptom};

/// An exchange repeats if it occurs at least this often during the wait.
const REPEATS_MIN: usize = 5;

/// The maximum number of exchanges in an explanation. A livelock often has two, such as a rejected append and the
/// snapshot that follows it.
const EXCHANGES_MAX: usize = 3;

/// The number of recent messages that decide how an exchange ends.
const SAMPLE_SIZE: usize = 4;

/// The maximum number of fields or types that a sentence lists.
const LISTED_NAMES_MAX: usize = 3;

/// How the recent messages of an exchange ended. Later variants are more suspicious.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Ending {
    /// Nothing sets the exchange apart from a heartbeat.
    Ordinary,
    /// The same data is sent every time, as in periodic gossip or in a retry.
    SameData,
    /// The message has no reply, but it looks like a refusal itself.
    Refusing,
    /// The sender keeps sending one old message to a node that lacks values, although it has newer data.
    Outdated,
    /// The receiver has answered such messages before, but no longer does.
    Ignored,
    /// The reply is an error, or differs from the run's first such reply in its fields or by saying `false`.
    Refused,
}

/// Messages of one type on one link, which continue until the end of the wait.
pub(super) struct Repetition<'a> {
    messages: Vec<&'a MessageRow>,
    /// The last message that had time to be answered.
    example: &'a MessageRow,
    ending: Ending,
}

impl<'a> Repetition<'a> {
    /// Returns the most suspicious exchanges first, at most one of each type.
    pub fn find(wait: &Wait<'a>) -> Vec<Repetition<'a>> {
        let mut first_replies: BTreeMap<usize, &MessageRow> = BTreeMap::new();
        let mut exchanges: BTreeMap<[usize; 3], Vec<&MessageRow>> = BTreeMap::new();
        for row in wait.requests().filter(|row| wait.is_between_servers(row)) {
            if let Some(reply) = wait.answer(row).filter(|reply| wait.kind(reply) != "error") {
                first_replies.entry(row.kind).or_insert(reply);
            }
            if row.sent_us >= wait.since_us && row.received_us.is_some() {
                exchanges
                    .entry([row.src, row.dest, row.kind])
                    .or_default()
                    .push(row);
            }
        }
        let mut repetitions: Vec<Repetition<'_>> = (exchanges.into_values())
            .filter(|messages| messages.len() >= REPEATS_MIN)
            .filter(|messages| messages[messages.len() - 1].sent_us >= wait.middle_us())
            .map(|messages| {
                // The reply to the very last message may be missing only because the run ended.
                let sample = &messages[messages.len() - 1 - SAMPLE_SIZE..messages.len() - 1];
                let first_reply = first_replies.get(&messages[0].kind).copied();
                let repetition = Repetition {
                    example: sample[SAMPLE_SIZE - 1],
                    ending: ending(wait, sample, first_reply),
                    messages,
                };
                repetition.as_outdated(wait).unwrap_or(repetition)
            })
            .chain(Repetition::find_refused_retry(wait))
            .collect();
        repetitions.sort_by_key(|it| {
            let is_involved = wait.involves_stalled_node(it.example);
            // The first event of an anomaly is usually the write whose value is missing.
            let first_event = wait
                .records
                .results
                .diagnosis()
                .and_then(|it| it.events.first());
            let is_from_writer =
                first_event.is_some_and(|event| event.place == wait.table.ends(it.example)[0]);
            Reverse((is_involved, it.ending, is_from_writer, it.messages.len()))
        });
        // The check's own requests explain why nodes keep forwarding them.
        repetitions
            .retain(|it| it.ending > Ending::SameData || !wait.is_client_kind[it.example.kind]);
        let mut kinds = BTreeSet::new();
        repetitions.retain(|it| kinds.insert(it.example.kind));
        repetitions.truncate(EXCHANGES_MAX);
        repetitions
    }

    /// Finds the earliest request that a stalled node repeats unchanged for half of the wait, and that gets an error every
    /// time. Successful requests of the same type may come in between.
    fn find_refused_retry(wait: &Wait<'a>) -> Option<Repetition<'a>> {
        // A service answers the read of a missing key with an error, which is not a refusal.
        let is_refused = |row: &MessageRow| {
            let is_service_read =
                wait.roles[row.dest] == EndpointRole::Service && wait.kind(row) == "read";
            !is_service_read
                && wait
                    .answer(row)
                    .is_some_and(|reply| wait.kind(reply) == "error")
        };
        let mut retries: BTreeMap<([usize; 3], String), Vec<&MessageRow>> = BTreeMap::new();
        for row in wait.requests() {
            let is_forwarded =
                wait.is_client_kind[row.kind] && wait.roles[row.dest] == EndpointRole::Node;
            if wait.stalled.contains(&row.src)
                && row.sent_us >= wait.since_us
                && !is_forwarded
                && is_refused(row)
            {
                let data = Json::Object(wait.table.data(row)).to_string();
                retries
                    .entry(([row.src, row.dest, row.kind], data))
                    .or_default()
                    .push(row);
            }
        }
        let messages = retries
            .into_values()
            .filter(|messages| {
                let duration_us = messages[messages.len() - 1].sent_us - messages[0].sent_us;
                messages.len() >= REPEATS_MIN && duration_us >= wait.until_us - wait.middle_us()
            })
            .min_by_key(|messages| messages[0].id)?;
        Some(Repetition {
            example: messages[messages.len() - 1],
            ending: Ending::Refused,
            messages,
        })
    }

    /// Returns the equal messages at the end of this exchange, if they are [outdated](Ending::Outdated). Periodic gossip
    /// would have changed with the sender's later writes, and a heartbeat would never have changed.
    fn as_outdated(&self, wait: &Wait<'a>) -> Option<Repetition<'a>> {
        let (table, example) = (wait.table, self.example);
        if self.ending != Ending::SameData
            || wait.symptom != Symptom::MissingValues
            || !wait.stalled.contains(&example.dest)
        {
            return None;
        }
        let data = table.data(example);
        let sent = || wait.requests().filter(|row| row.src == example.src);
        let mut messages: Vec<&MessageRow> = sent()
            .rev()
            .filter(|row| row.dest == example.dest)
            .filter(|row| {
                row.kind == example.kind || wait.is_client_kind[row.kind] || has_payload(wait, row)
            })
            .take_while(|row| row.kind == example.kind && table.data(row) == data)
            .collect();
        messages.reverse();
        let period = messages.first()?.id..example.id;
        let has_later_write = wait.requests().any(|row| {
            row.dest == example.src && period.contains(&row.id) && is_acknowledged_write(wait, row)
        });
        let has_varied = sent().any(|row| row.kind == example.kind && table.data(row) != data);
        (has_later_write && has_varied).then_some(Repetition {
            messages,
            example,
            ending: Ending::Outdated,
        })
    }

    pub fn add_events(&self, wait: &Wait<'_>, draft: &mut Draft<'_>) {
        let [sender, receiver] = wait.table.ends(self.example);
        let tone = if self.ending >= Ending::Refusing {
            Tone::Wrong
        } else {
            Tone::Plain
        };
        let count = Limit::Count(self.messages.len() as u64);
        let mut text = format!(
            "{sender} sent {receiver} {}, one of {count} in {} s.{}",
            wait.quote(self.example),
            (wait.until_us - self.messages[0].sent_us) / 1_000_000,
            describe_changes(wait, &self.messages)
        );
        if self.ending == Ending::Ignored {
            text += &format!(" {receiver} did not answer.");
        } else if self.example.answer.is_none() {
            text += &self.describe_reverse_link(wait);
        }
        let label = format!("{} × {count}", wait.kind(self.example));
        draft.add_message(self.example, tone, &label, text);
        if let Some(reply) = wait.answer(self.example) {
            let replies = Vec::from_iter(self.messages.iter().filter_map(|row| wait.answer(row)));
            let changes = describe_changes(wait, &replies);
            let text = format!("{receiver} answered {}.{changes}", wait.quote(reply));
            draft.add_message(reply, tone, wait.kind(reply), text);
        }
    }

    /// Returns a sentence, with a leading space, about what the receiver sent back. Many protocols answer without
    /// `in_reply_to`.
    fn describe_reverse_link(&self, wait: &Wait<'_>) -> String {
        let [sender, receiver] = wait.table.ends(self.example);
        let is_sent_back = |row: &&MessageRow| {
            [row.dest, row.src] == [self.example.src, self.example.dest]
                && row.sent_us >= wait.middle_us()
        };
        let rows = wait.table.rows.iter().filter(is_sent_back);
        let kinds = BTreeSet::from_iter(rows.map(|row| wait.kind(row).to_owned()));
        match kinds.len() {
            0 => format!(" {receiver} sent {sender} nothing."),
            1..=LISTED_NAMES_MAX => format!(" {receiver} sent {sender} only {}.", list(kinds)),
            _ => String::new(),
        }
    }

    /// Returns the cause if the exchange keeps failing.
    pub fn cause(&self, wait: &Wait<'_>) -> Option<String> {
        let [sender, receiver] = wait.table.ends(self.example);
        let outcome = match (self.ending, wait.answer(self.example)) {
            (Ending::Refused, Some(reply)) => {
                format!("{receiver} kept answering {}", wait.quote(reply))
            }
            (Ending::Ignored, _) => format!("{receiver} no longer answered"),
            (Ending::Outdated, Some(_)) => {
                format!("nothing newer, although {receiver} answered it")
            }
            (Ending::Outdated, None) => "nothing newer".to_owned(),
            _ => return None,
        };
        let same = if self.ending == Ending::Outdated {
            "the same "
        } else {
            ""
        };
        let (kind, count) = (
            wait.kind(self.example),
            Limit::Count(self.messages.len() as u64),
        );
        wait.involves_stalled_node(self.example).then(|| {
            format!("{sender} sent {same}{kind} to {receiver} {count} times, and {outcome}")
        })
    }
}

fn ending(wait: &Wait<'_>, sample: &[&MessageRow], first_reply: Option<&MessageRow>) -> Ending {
    let data = |row: &MessageRow| wait.table.data(row);
    let is_refusal = |row: &MessageRow| {
        let flags = Vec::from_iter(data(row).values().filter_map(Json::as_bool));
        wait.kind(row) == "error" || !flags.is_empty() && !flags.contains(&true)
    };
    // The reply to a forwarded request of a client differs with the request.
    let is_always_the_same = sample.windows(2).all(|pair| data(pair[0]) == data(pair[1]));
    let is_unusual = |reply: &MessageRow| {
        is_always_the_same
            && first_reply.is_some_and(|first| !data(first).keys().eq(data(reply).keys()))
    };
    // A flag that was false from the start, as in `"reject":false`, may mean success.
    let is_new_refusal = |reply: &MessageRow| {
        wait.kind(reply) == "error"
            || is_refusal(reply) && first_reply.is_some_and(|first| !is_refusal(first))
    };
    let is_refused = |row: &&MessageRow| {
        wait.answer(row)
            .is_some_and(|reply| is_new_refusal(reply) || is_unusual(reply))
    };
    // While a cluster serves clients, a few errors in a row are normal, and so are refusals of different requests.
    let has_errors = sample
        .iter()
        .filter_map(|row| wait.answer(row))
        .any(|reply| wait.kind(reply) == "error");
    let is_refusal_unusual = wait.is_stall || is_always_the_same && !has_errors;
    let has_no_replies = sample.iter().all(|row| row.answer.is_none());
    if is_refusal_unusual && sample.iter().all(is_refused) {
        Ending::Refused
    } else if has_no_replies && wait.is_answerable[sample[0].kind] {
        Ending::Ignored
    } else if has_no_replies && sample.iter().all(|row| is_refusal(row)) {
        Ending::Refusing
    } else if is_always_the_same && has_payload(wait, sample[0]) {
        Ending::SameData
    } else {
        Ending::Ordinary
    }
}

/// Returns whether a message carries a list or a map that is not empty.
fn has_payload(wait: &Wait<'_>, row: &MessageRow) -> bool {
    wait.table.data(row).values().any(|value| match value {
        Json::Array(items) => !items.is_empty(),
        Json::Object(fields) => !fields.is_empty(),
        _ => false,
    })
}

/// Returns whether a message is a client's write that succeeded. An addition of 0 changes nothing, so it does not count.
fn is_acknowledged_write(wait: &Wait<'_>, row: &MessageRow) -> bool {
    let workload = wait.records.workload;
    let invocation =
        || workload.operation(wait.table.ends(row)[1], &wait.table.body(row).parse().ok()?);
    wait.roles[row.src] == EndpointRole::Client
        && wait
            .answer(row)
            .is_some_and(|reply| wait.kind(reply) != "error")
        && invocation().is_some_and(|invocation| {
            let entry = invocation.to_entry(Process::Nemesis, Kind::Invoke);
            workload
                .writes(&entry)
                .any(|write| write.value.as_int() != Some(0))
        })
}

/// Returns a sentence, with a leading space, that compares the messages. The result is empty if many fields changed.
fn describe_changes(wait: &Wait<'_>, messages: &[&MessageRow]) -> String {
    let is_truncated = |row: &&MessageRow| wait.table.is_body_truncated(row);
    let [first, .., last] = messages else {
        return String::new();
    };
    if messages.iter().any(is_truncated) {
        return String::new();
    }
    let (first, last) = (wait.table.data(first), wait.table.data(last));
    let mut changed: BTreeSet<String> = BTreeSet::new();
    let mut equal_at_the_end = 0;
    for data in messages.iter().map(|row| wait.table.data(row)) {
        let names = data.keys().chain(first.keys());
        changed.extend(
            names
                .filter(|name| data.get(*name) != first.get(*name))
                .cloned(),
        );
        equal_at_the_end = if data == last {
            equal_at_the_end + 1
        } else {
            0
        };
    }
    let describe = |name: String| match (first.get(&name), last.get(&name)) {
        (Some(from @ Json::Number(_)), Some(to)) if from != to => {
            format!("{name} (from {from} to {})", shortened(&to.to_string(), 20))
        }
        _ => name,
    };
    match changed.len() {
        0 => " All were equal.".to_owned(),
        _ if equal_at_the_end > messages.len() / 2 => {
            format!(
                " The last {} were equal.",
                Limit::Count(equal_at_the_end as u64)
            )
        }
        1..=LISTED_NAMES_MAX => format!(
            " They differed only in {}.",
            list(changed.into_iter().map(describe))
        ),
        _ => String::new(),
    }
}
