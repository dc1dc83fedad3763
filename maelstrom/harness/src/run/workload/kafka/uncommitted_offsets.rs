//! Detects listed offsets that nobody committed.
//!
//! A consumer resumes at the listed offset, so the protocol requires that every message before that offset has been
//! committed. This audit checks exactly that. It therefore accepts the usual conventions: 0, -1 or the first offset for
//! a key without a commit, and the offset after the committed one, as in Apache Kafka.
//!
//! Every commit that a client has requested counts, whatever its outcome.
//!
//! Clients list offsets in one of 64 operations, so a very short run can miss the bug. Nor can Eddy check a resumed
//! run, because the history lacks the commits of the earlier run.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::commit_messages::Message;
use crate::cluster::net::Role;
use crate::cluster::trace::{EndpointRole, MessageTable, role};
use crate::history::{History, Kind};
use crate::run::observer::{Event, Observer};
use crate::run::warning::{Subject, Warning, WarningKind, format_seconds};
use crate::run::workload::{Audit, CompletedRun, Decoder};

/// For each key, the offsets at which a send or a poll showed a message.
type Logs<'a> = BTreeMap<&'a str, BTreeSet<i64>>;

#[derive(Default)]
pub(super) struct UncommittedOffsets {
    /// For each key, the highest offset that a client has asked to commit. A request counts whatever its outcome is.
    highest_commits: foldhash::HashMap<String, i64>,
    /// The listed offsets that were above the highest commit.
    suspects: Vec<Listing>,
}

/// One offset in a reply to `list_committed_offsets`.
struct Listing {
    node: usize,
    at: Duration,
    key: String,
    offset: i64,
    /// The key's highest commit at the time of the reply.
    highest_commit: Option<i64>,
}

impl UncommittedOffsets {
    fn record_request(&mut self, body: &str) {
        if let Some(Message::CommitOffsets { offsets, .. }) = Message::parse(body) {
            for (key, offset) in offsets {
                let highest = self.highest_commits.entry(key).or_insert(offset);
                *highest = offset.max(*highest);
            }
        }
    }

    fn record_reply(&mut self, at: Duration, node: usize, body: &str) {
        // Nearly all replies about offsets only acknowledge a commit, and need no parsing.
        if body.contains("list_")
            && let Some(Message::ListCommittedOffsetsOk { offsets, .. }) = Message::parse(body)
        {
            for (key, offset) in offsets {
                let highest_commit = self.highest_commits.get(&key).copied();
                if highest_commit.is_none_or(|highest| offset > highest) {
                    self.suspects.push(Listing {
                        node,
                        at,
                        key,
                        offset,
                        highest_commit,
                    });
                }
            }
        }
    }
}

impl Observer for UncommittedOffsets {
    fn observe(&mut self, event: Event<'_>) {
        if let Event::Sent(sent) = event {
            match sent.roles() {
                (Role::Client, Role::Node) => self.record_request(sent.body),
                (Role::Node, Role::Client) => {
                    self.record_reply(sent.at, sent.src.id.index(), sent.body)
                }
                _ => {}
            }
        }
    }
}

impl Audit for UncommittedOffsets {
    fn violations(&self, run: &CompletedRun<'_>) -> Vec<Warning> {
        if self.suspects.is_empty() {
            return Vec::new();
        }
        let logs = message_offsets(run.history, Decoder::of(run.workload));
        self.suspects
            .iter()
            .filter_map(|listing| {
                let skipped = listing.skipped_offset(&logs)?;
                Some(listing.warning(&run.settings.nodes[listing.node], skipped))
            })
            .collect()
    }
}

/// A listed offset that skips an uncommitted message, with its place in the recorded messages.
pub(crate) struct UncommittedListing {
    pub key: String,
    pub offset: i64,
    /// The row of the `list_committed_offsets` request.
    pub request: usize,
    /// The row of the key's highest commit before the reply, if there was one.
    pub commit: Option<usize>,
}

impl UncommittedListing {
    /// Repeats the audit, and returns its first finding on the endpoint `node`.
    pub(crate) fn first_on(
        node: usize,
        table: &MessageTable,
        history: &History,
        workload: Decoder<'_>,
    ) -> Option<UncommittedListing> {
        let logs = message_offsets(history, workload);
        let (reply, listing) = first_skipping_reply(node, table, &logs)?;
        let earlier_rows = &table.rows[..reply];
        let commit = earlier_rows.iter().position(|row| {
            let [sender, _] = table.ends(row);
            role(sender) == EndpointRole::Client && listing.is_highest_commit(table.body(row))
        });
        Some(UncommittedListing {
            request: earlier_rows
                .iter()
                .rposition(|row| row.answer == Some(reply))?,
            key: listing.key,
            offset: listing.offset,
            commit,
        })
    }
}

/// Returns the row of the first reply from `node` whose listed offset skips a message, and that
/// offset's listing.
fn first_skipping_reply(
    node: usize,
    table: &MessageTable,
    logs: &Logs<'_>,
) -> Option<(usize, Listing)> {
    let mut audit = UncommittedOffsets::default();
    for (index, row) in table.rows.iter().enumerate() {
        match table.ends(row).map(role) {
            [EndpointRole::Client, _] => audit.record_request(table.body(row)),
            [_, EndpointRole::Client] if row.src == node => {
                let at = Duration::from_micros(row.sent_us.max(0) as u64);
                audit.record_reply(at, node, table.body(row));
            }
            _ => {}
        }
        for suspect in audit.suspects.drain(..) {
            if suspect.skipped_offset(logs).is_some() {
                return Some((index, suspect));
            }
        }
    }
    None
}

impl Listing {
    /// Returns whether `request` commits this key at the offset `highest_commit`.
    fn is_highest_commit(&self, request: &str) -> bool {
        let Some(Message::CommitOffsets { offsets, .. }) = Message::parse(request) else {
            return false;
        };
        self.highest_commit
            .is_some_and(|highest| offsets.get(&self.key) == Some(&highest))
    }

    /// Returns the offset of the first uncommitted message before the listed offset.
    fn skipped_offset(&self, logs: &Logs<'_>) -> Option<i64> {
        logs.get(self.key.as_str())?
            .range(..self.offset)
            .copied()
            .find(|offset| self.highest_commit.is_none_or(|highest| *offset > highest))
    }

    fn warning(&self, node: &str, skipped_offset: i64) -> Warning {
        let commits = match self.highest_commit {
            Some(offset) => format!("the highest commit was {offset}"),
            None => "no client had committed that key".to_owned(),
        };
        Warning {
            kind: WarningKind::UncommittedOffset,
            node: Some(node.to_owned()),
            count: 1,
            first: format!(
                "{node} listed offset {} for key {} at {}, but {commits}. A consumer that resumes there skips the \
                 message at offset {skipped_offset}",
                self.offset,
                self.key,
                format_seconds(self.at)
            ),
            subject: Box::new(
                Subject::default()
                    .with_key(&self.key.as_str().into())
                    .with_times([self.at]),
            ),
        }
    }
}

fn message_offsets<'a>(history: &'a History, workload: Decoder<'a>) -> Logs<'a> {
    let mut logs = Logs::new();
    let successes = history.clients().filter(|op| op.kind == Kind::Ok);
    for effect in successes.flat_map(|op| workload.effects(op)) {
        if let Some(key) = effect.key.as_str() {
            // A negative offset is a broken reply, not the place of a message.
            let offset = effect.offset.filter(|offset| *offset >= 0);
            logs.entry(key).or_default().extend(offset);
        }
    }
    logs
}
