//! Converts Maelstrom's journal to Eddy's [message log](crate::cluster::net::message_log).

use std::fmt::Write;

use serde_json::json;

use super::journal::{Event, Kind};
use super::links::Links;
use crate::cluster::net::Fate;
use crate::cluster::trace::FaultInterval;

/// Returns the lines of the log. The messages are numbered in the order in which they were sent, and times count from
/// `origin_ns`.
///
/// The journal does not record drops, so they are inferred from `partitions`. That list must be empty if the journal is
/// incomplete, because a message may then have been received after all.
pub(super) fn message_log(
    timeline: &[&Event],
    links: &Links,
    origin_ns: i128,
    partitions: &[FaultInterval],
) -> String {
    let time_us = |event: &Event| (event.at_ns - origin_ns).div_euclid(1000) as i64;
    let mut received = foldhash::HashSet::default();
    let mut last_receipts_us = foldhash::HashMap::default();
    for event in timeline.iter().filter(|event| event.kind == Kind::Recv) {
        received.insert(event.message.id);
        last_receipts_us.insert(&event.message.dest, time_us(event));
    }
    let mut log = String::new();
    let mut numbers = foldhash::HashMap::default();
    for event in timeline {
        let message = &event.message;
        let at_us = time_us(event);
        if event.kind == Kind::Recv {
            // An incomplete journal may lack the send event.
            if let Some(number) = numbers.get(&message.id) {
                add_line(&mut log, format_args!("[{at_us},{number}]"));
            }
            continue;
        }
        let number = numbers.len();
        numbers.insert(message.id, number);
        add_send_line(&mut log, event, at_us, number, links);
        if !received.contains(&message.id)
            && let Some(&last_receipt_us) = last_receipts_us.get(&message.dest)
            && let Some(dropped_us) = drop_time(event, at_us, last_receipt_us, partitions)
        {
            let fate = Fate::Partitioned.name();
            add_line(&mut log, format_args!("[{dropped_us},{number},\"{fate}\"]"));
        }
    }
    log
}

/// Appends the line for a send event. `number` is the message's ID in the log.
fn add_send_line(log: &mut String, event: &Event, at_us: i64, number: usize, links: &Links) {
    let message = &event.message;
    let src = json!(message.src);
    let dest = json!(message.dest);
    let operation = json!(links.operations.get(&message.id));
    let body = &message.body;
    let writer = if event.actor == message.src {
        String::new()
    } else {
        format!(",{}", json!(event.actor))
    };
    add_line(
        log,
        format_args!("[{at_us},{number},{src},{dest},{operation},{body}{writer}]"),
    );
}

fn add_line(log: &mut String, line: std::fmt::Arguments<'_>) {
    writeln!(log, "{line}").expect("writing to memory cannot fail");
}

/// Returns the earliest time at which a partition can have dropped a message that was never received.
///
/// Maelstrom drops a message when it is next in the receiver's queue. If a node stops reading its input, the queue stops
/// too. The receiver must therefore have got another message later, unless the partition never ended.
fn drop_time(
    sending: &Event,
    sent_us: i64,
    last_receipt_us: i64,
    partitions: &[FaultInterval],
) -> Option<i64> {
    let src = &*sending.message.src;
    let dest = &*sending.message.dest;
    let first = partitions.partition_point(|partition| (partition.to.as_micros() as i64) < sent_us);
    let partition = partitions[first..].iter().find(|partition| {
        let blocked_senders = partition.blocked.get(dest);
        blocked_senders.is_some_and(|senders| senders.contains(src))
    })?;
    let dropped_us = sent_us.max(partition.from.as_micros() as i64);
    (dropped_us < last_receipt_us || partition.repair.is_none()).then_some(dropped_us)
}
