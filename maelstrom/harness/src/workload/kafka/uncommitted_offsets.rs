//! Detects listed offsets that nobody committed.
//!
//! A consumer resumes at the listed offset, so the protocol requires that every message before that offset has been
//! committed. This audit checks exactly that. It therefore accepts the usual conventions: 0, -1 or the first offset for
//! a key without a commit, and the offset after the committed one, as in Apache Kafka.
//!
//! Every commit that a client has requested counts, whatever its outcome.
//!
//! Clients list offsets in one of 64 operations, so a very short run can miss the bug. The history has no listed
//! offsets, so Eddy cannot check them in a run on Maelstrom or in a resumed run.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::commit_messages::Message;
use crate::history::Kind;
use crate::net::Role;
use crate::observer::{Event, Observer, Transit};
use crate::warning::{Warning, WarningKind, format_seconds};
use crate::workload::{Audit, CompletedRun};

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
    fn record_request(&mut self, request: &Transit<'_>) {
        if let Some(Message::CommitOffsets { offsets, .. }) = Message::parse(request.body) {
            for (key, offset) in offsets {
                let highest = self.highest_commits.entry(key).or_insert(offset);
                *highest = offset.max(*highest);
            }
        }
    }

    fn record_reply(&mut self, reply: &Transit<'_>) {
        // Nearly all replies about offsets only acknowledge a commit, and need no parsing.
        if reply.body.contains("list_")
            && let Some(Message::ListCommittedOffsetsOk { offsets, .. }) =
                Message::parse(reply.body)
        {
            for (key, offset) in offsets {
                let highest_commit = self.highest_commits.get(&key).copied();
                if Some(offset) > highest_commit {
                    self.suspects.push(Listing {
                        node: reply.src.id.index(),
                        at: reply.at,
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
                (Role::Client, Role::Node) => self.record_request(&sent),
                (Role::Node, Role::Client) => self.record_reply(&sent),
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
        let logs = message_offsets(run);
        let warnings = self.suspects.iter().filter_map(|listing| {
            let skipped = logs
                .get(listing.key.as_str())?
                .range(..listing.offset)
                .find(|offset| Some(**offset) > listing.highest_commit)?;
            Some(listing.warning(&run.settings.nodes[listing.node], *skipped))
        });
        warnings.collect()
    }
}

impl Listing {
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
        }
    }
}

/// Returns, for each key, the offsets at which a send or a poll showed a message.
fn message_offsets<'a>(run: &CompletedRun<'a>) -> BTreeMap<&'a str, BTreeSet<i64>> {
    let mut logs: BTreeMap<&str, BTreeSet<i64>> = BTreeMap::new();
    let successes = run.history.clients().filter(|op| op.kind == Kind::Ok);
    for effect in successes.flat_map(|op| run.workload.effects(op)) {
        if let Some(key) = effect.key.as_str() {
            // A negative offset is a broken reply, not the place of a message.
            let offset = effect.offset.filter(|offset| *offset >= 0);
            logs.entry(key).or_default().extend(offset);
        }
    }
    logs
}
