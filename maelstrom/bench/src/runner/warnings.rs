//! Warnings about a test run. A warning does not change the run's verdict (valid, invalid or unknown).

use std::collections::BTreeMap;
use std::fmt;

use super::RecoveryStatus;
use super::audit::Finding;

/// The kind of a [`Warning`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum WarningKind {
    /// An error reply that the workload does not normally produce.
    // The discriminants are public, and `MalformedLine` must remain 0. The three kinds that must sort before it
    // therefore have negative discriminants.
    ErrorReply = -3,
    /// A stack trace on standard error.
    StackTrace,
    /// A node that stopped answering its clients.
    SilentNode,
    /// A line on standard output that is not a message.
    MalformedLine,
    /// A message from an endpoint that does not exist.
    UnknownSource,
    /// A message to an endpoint that does not exist.
    UnknownDestination,
    /// A message to a client that no longer exists, because the client had already received its reply or timed out.
    ReplyToGoneClient,
    /// A malformed or unsupported request to a service.
    BadServiceRequest,
    /// A line with extra text after the JSON message. The extra text is ignored.
    TextAfterMessage,
    /// A reply that has forbidden fields or lacks required fields.
    MalformedReply,
    /// A message that a waiting client did not accept as its reply, because `in_reply_to` was missing or wrong.
    NoReply,
    /// A reply that arrived after the client had stopped waiting.
    LateReply,
    /// A second reply to a request.
    DuplicateReply,
    /// A reply from the wrong node: the client had sent its request to a different node.
    ForeignReply,
    /// A message that a node sent before it replied to `init`.
    MessageBeforeInit,
    /// Output on standard error that was dropped because the node's log was full.
    UnloggedOutput,
    /// A fault that could not be injected, such as a partition of a one-node cluster.
    IneffectiveFault,
    /// A node that exited by itself during an interactive run (a run that the user controls by hand).
    NodeExited,
    /// Two nodes that claim to lead the same term. A node reports its role and log by printing `state` lines to
    /// standard error.
    TwoLeaders,
    /// A log entry that changed after a `state` line had reported it as committed.
    CommittedEntryChanged,
    /// A Kafka offset commit that a node acknowledged and then lost: the same node later returned a lower offset, or
    /// none.
    CommittedOffsetLost,
    /// Acknowledged transactional writes that never became readable on a node.
    UnreadableWrites,
    /// Nodes that wait for each other's replies while their clients time out.
    Deadlock,
    /// A message that was delivered, but that its sender kept resending until the run ended.
    EndlessRetry,
    /// A partition or a period of message loss that was injected but dropped no message. The run therefore did not test
    /// how the nodes handle that fault.
    UntestedFault,
    /// A simulated run that behaved differently when it was replayed.
    ReplayDiffers,
    /// Messages or node states that were left out of the run's files because a file reached its size limit.
    TruncatedRecord,
    /// A read of a value that no client wrote.
    UnwrittenValue,
    /// A read that missed an earlier write of its own transaction.
    OwnWriteMissed,
    /// A key on which the nodes still disagree long after the last write and the last fault.
    DivergedReplicas,
    /// A Kafka offset that one node committed, but that another node never returned from `list_committed_offsets`.
    UnreplicatedOffset,
    /// Requests that keep failing, or replicas that keep differing, long after the last fault.
    Stuck,
    /// Acknowledged values that are still missing from every node long after the last fault.
    LostValues,
    /// A node that refuses or ignores most requests although there are no faults.
    RefusedRequests,
    /// Acknowledged values that were missing from the run's reads, but became visible later.
    LateValues,
    /// A cluster that takes more than 10 s to resume serving requests after a fault.
    SlowRecovery,
    /// A cluster that stops serving requests although only a minority of its nodes is down or partitioned away.
    UnavailableMajority,
    /// Traffic between nodes that keeps growing although there are no requests and no faults.
    GrowingTraffic,
    /// A recovery check that ended without a result, because a node crashed or sent a malformed reply. The recovery
    /// check follows the run, and tests whether the cluster has recovered from its faults.
    AbortedCheck,
    /// A read that returned a value written on another node, although no chain of messages could have carried the
    /// value. The nodes may be sharing a file, a socket or memory.
    SideChannel,
}

impl WarningKind {
    /// The kinds that concern the protocol and the node processes. Despite its name, this array omits the other kinds.
    /// Use [`WarningKind::all`] to get every kind.
    ///
    /// Adding the other kinds would be a breaking change, because the array's length is part of its public type.
    pub const ALL: [WarningKind; 18] = [
        WarningKind::ErrorReply,
        WarningKind::StackTrace,
        WarningKind::SilentNode,
        WarningKind::MalformedLine,
        WarningKind::UnknownSource,
        WarningKind::UnknownDestination,
        WarningKind::ReplyToGoneClient,
        WarningKind::BadServiceRequest,
        WarningKind::TextAfterMessage,
        WarningKind::MalformedReply,
        WarningKind::NoReply,
        WarningKind::LateReply,
        WarningKind::DuplicateReply,
        WarningKind::ForeignReply,
        WarningKind::MessageBeforeInit,
        WarningKind::UnloggedOutput,
        WarningKind::IneffectiveFault,
        WarningKind::NodeExited,
    ];

    /// The kinds that are not in [`WarningKind::ALL`].
    const ADDITIONAL_KINDS: &[WarningKind] = &[
        WarningKind::TwoLeaders,
        WarningKind::CommittedEntryChanged,
        WarningKind::CommittedOffsetLost,
        WarningKind::UnreadableWrites,
        WarningKind::Deadlock,
        WarningKind::EndlessRetry,
        WarningKind::UntestedFault,
        WarningKind::ReplayDiffers,
        WarningKind::TruncatedRecord,
        WarningKind::UnwrittenValue,
        WarningKind::OwnWriteMissed,
        WarningKind::SideChannel,
        WarningKind::DivergedReplicas,
        WarningKind::UnreplicatedOffset,
        WarningKind::Stuck,
        WarningKind::LostValues,
        WarningKind::RefusedRequests,
        WarningKind::LateValues,
        WarningKind::SlowRecovery,
        WarningKind::UnavailableMajority,
        WarningKind::GrowingTraffic,
        WarningKind::AbortedCheck,
    ];

    /// Returns every kind.
    pub fn all() -> impl Iterator<Item = WarningKind> {
        WarningKind::ALL
            .iter()
            .chain(WarningKind::ADDITIONAL_KINDS)
            .copied()
    }

    /// Returns the kind that has this [name](WarningKind::name). The file `results.json` uses these names.
    pub fn from_name(name: &str) -> Option<WarningKind> {
        WarningKind::all().find(|kind| kind.name() == name)
    }

    /// Returns the machine-readable name, such as `malformed-line`.
    pub fn name(self) -> &'static str {
        self.labels().name
    }

    /// Returns the plural label, such as `lines that are not messages`.
    pub fn label(self) -> &'static str {
        self.labels().plural
    }

    /// Formats a count with the singular or plural label, as in `1 late reply` or `3 late replies`.
    pub fn counted(self, count: u64) -> String {
        let Labels {
            singular, plural, ..
        } = self.labels();
        format!("{count} {}", if count == 1 { singular } else { plural })
    }

    fn labels(self) -> Labels {
        use WarningKind::*;
        let (name, singular, plural) = match self {
            ErrorReply => ("error-reply", "error reply", "error replies"),
            StackTrace => (
                "stack-trace",
                "stack trace on stderr",
                "stack traces on stderr",
            ),
            SilentNode => (
                "silent-node",
                "node that stopped answering",
                "nodes that stopped answering",
            ),
            MalformedLine => (
                "malformed-line",
                "line that is not a message",
                "lines that are not messages",
            ),
            UnknownSource => (
                "unknown-source",
                "message from an endpoint that does not exist",
                "messages from endpoints that do not exist",
            ),
            UnknownDestination => (
                "unknown-destination",
                "message to an endpoint that does not exist",
                "messages to endpoints that do not exist",
            ),
            ReplyToGoneClient => (
                "reply-to-gone-client",
                "message to a client that is gone",
                "messages to clients that are gone",
            ),
            BadServiceRequest => (
                "bad-service-request",
                "request that a service does not understand",
                "requests that a service does not understand",
            ),
            TextAfterMessage => (
                "text-after-message",
                "line with something after the message",
                "lines with something after the message",
            ),
            MalformedReply => ("malformed-reply", "malformed reply", "malformed replies"),
            NoReply => (
                "no-reply",
                "message to a client that answers no request",
                "messages to clients that answer no request",
            ),
            LateReply => ("late-reply", "late reply", "late replies"),
            DuplicateReply => ("duplicate-reply", "duplicate reply", "duplicate replies"),
            ForeignReply => (
                "foreign-reply",
                "reply from the wrong node",
                "replies from the wrong node",
            ),
            MessageBeforeInit => (
                "message-before-init",
                "message before the answer to init",
                "messages before the answer to init",
            ),
            UnloggedOutput => (
                "unlogged-output",
                "byte of stderr left out of the log",
                "bytes of stderr left out of the log",
            ),
            IneffectiveFault => (
                "ineffective-fault",
                "fault without effect",
                "faults without effect",
            ),
            NodeExited => ("node-exited", "node that exited", "nodes that exited"),
            TwoLeaders => (
                "two-leaders",
                "term with two leaders",
                "terms with two leaders",
            ),
            CommittedEntryChanged => (
                "committed-entry-changed",
                "committed entry that changed",
                "committed entries that changed",
            ),
            CommittedOffsetLost => (
                "committed-offset-lost",
                "committed offset that went back or disappeared",
                "committed offsets that went back or disappeared",
            ),
            UnreadableWrites => (
                "unreadable-writes",
                "read that missed an old write",
                "reads that missed old writes",
            ),
            Deadlock => ("deadlock", "deadlock", "deadlocks"),
            EndlessRetry => (
                "endless-retry",
                "message retried forever",
                "messages retried forever",
            ),
            UntestedFault => (
                "untested-fault",
                "fault that dropped nothing",
                "faults that dropped nothing",
            ),
            ReplayDiffers => (
                "replay-differs",
                "replay that differs",
                "replays that differ",
            ),
            TruncatedRecord => (
                "truncated-record",
                "line left out of the record",
                "lines left out of the record",
            ),
            UnwrittenValue => (
                "unwritten-value",
                "read of a value that nobody wrote",
                "reads of values that nobody wrote",
            ),
            OwnWriteMissed => (
                "own-write-missed",
                "read that missed its own transaction's write",
                "reads that missed their own transaction's write",
            ),
            SideChannel => (
                "side-channel",
                "read of a value that no message carried",
                "reads of values that no message carried",
            ),
            DivergedReplicas => (
                "diverged-replicas",
                "key whose replicas never converged",
                "keys whose replicas never converged",
            ),
            UnreplicatedOffset => (
                "unreplicated-offset",
                "committed offset that another node never listed",
                "committed offsets that another node never listed",
            ),
            Stuck => (
                "stuck",
                "stuck request or value",
                "stuck requests or values",
            ),
            LostValues => ("lost-values", "lost value", "lost values"),
            RefusedRequests => (
                "refused-requests",
                "run with mostly refused requests",
                "runs with mostly refused requests",
            ),
            LateValues => ("late-values", "slow convergence", "slow convergences"),
            SlowRecovery => ("slow-recovery", "slow recovery", "slow recoveries"),
            UnavailableMajority => (
                "unavailable-majority",
                "outage of a minority that stopped the majority",
                "outages of a minority that stopped the majority",
            ),
            GrowingTraffic => (
                "growing-traffic",
                "quiet period with growing traffic",
                "quiet periods with growing traffic",
            ),
            AbortedCheck => (
                "aborted-check",
                "recovery check that aborted",
                "recovery checks that aborted",
            ),
        };
        Labels {
            name,
            singular,
            plural,
        }
    }

    /// Returns whether a warning of this kind proves that the nodes have a bug. Such a warning means that the challenge
    /// is not solved, even if the run's verdict is valid.
    pub fn proves_bug(self) -> bool {
        // Certain protocol violations make Maelstrom stop reading the node's output, so the run would fail under
        // Maelstrom.
        let fails_on_maelstrom = self.is_violation() && self.is_fatal_in_maelstrom();
        fails_on_maelstrom
            // The statuses that are worse than `Slow` are `Stuck` and `Lost`.
            || self.recovery_status() > Some(RecoveryStatus::Slow)
            || matches!(
                self,
                WarningKind::TwoLeaders
                    | WarningKind::CommittedEntryChanged
                    | WarningKind::CommittedOffsetLost
                    | WarningKind::UnreadableWrites
                    | WarningKind::Deadlock
                    | WarningKind::UnwrittenValue
                    | WarningKind::OwnWriteMissed
                    | WarningKind::SideChannel
            )
    }

    /// Returns what this kind of warning says about the cluster's recovery from faults. Returns `None` if the kind is
    /// unrelated to recovery.
    pub fn recovery_status(self) -> Option<RecoveryStatus> {
        match self {
            WarningKind::LateValues | WarningKind::SlowRecovery => Some(RecoveryStatus::Slow),
            WarningKind::Stuck
            | WarningKind::RefusedRequests
            | WarningKind::DivergedReplicas
            | WarningKind::UnreplicatedOffset => Some(RecoveryStatus::Stuck),
            WarningKind::LostValues => Some(RecoveryStatus::Lost),
            _ => None,
        }
    }

    /// An alias for [`proves_bug`](WarningKind::proves_bug).
    pub fn disproves_solution(self) -> bool {
        self.proves_bug()
    }

    /// Returns whether Maelstrom stops reading a node's output after this kind of problem. A run that is valid under
    /// Eddy (this test harness) would then fail under Maelstrom.
    pub fn is_fatal_in_maelstrom(self) -> bool {
        matches!(
            self,
            WarningKind::MalformedLine
                | WarningKind::UnknownSource
                | WarningKind::UnknownDestination
                | WarningKind::ReplyToGoneClient
        )
    }

    /// Returns whether this kind is a violation of Maelstrom's protocol. `ReplyToGoneClient` is fatal in Maelstrom, but
    /// the protocol allows a reply to a client that has timed out.
    pub fn is_violation(self) -> bool {
        matches!(
            self,
            WarningKind::MalformedLine
                | WarningKind::UnknownSource
                | WarningKind::UnknownDestination
                | WarningKind::BadServiceRequest
                | WarningKind::TextAfterMessage
                | WarningKind::MalformedReply
                | WarningKind::MessageBeforeInit
        )
    }
}

/// The name and labels of a kind of warning.
struct Labels {
    name: &'static str,
    singular: &'static str,
    plural: &'static str,
}

impl fmt::Display for WarningKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

/// A problem that needs the user's attention, and the number of times that it occurred in a run.
///
/// An example of the displayed form is `n0: 3 late replies, the first: …`. The last part describes the first
/// occurrence.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Warning {
    /// What happened.
    pub kind: WarningKind,
    /// The name of the affected node, or `None` if the warning concerns the whole run.
    pub node: Option<String>,
    /// The number of occurrences. For `WarningKind::UnloggedOutput`, this is the number of bytes instead.
    pub count: u64,
    /// A description of the first occurrence, in one or two sentences.
    pub first: String,
}

impl fmt::Display for Warning {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let starts_with_node = |node: &str| self.first.split(' ').next() == Some(node);
        if let Some(node) = self.node.as_deref().filter(|node| !starts_with_node(node)) {
            write!(f, "{node}: ")?;
        }
        let Warning {
            kind, count, first, ..
        } = self;
        let qualifier = if *count == 1 { "" } else { ", the first" };
        write!(f, "{}{qualifier}: {first}", kind.counted(*count))
    }
}

/// The warnings of a run, as a map from `(kind, node index)` to `(count, text of the first occurrence)`.
#[derive(Debug, Default)]
pub(super) struct Warnings(BTreeMap<(WarningKind, Option<usize>), (u64, String)>);

impl Warnings {
    /// Records a warning about a node, or about the whole run if `node` is `None`. Returns the new total for this kind
    /// and node.
    pub(super) fn add(&mut self, kind: WarningKind, node: Option<usize>, text: &str) -> u64 {
        self.add_many(kind, node, 1, text)
    }

    /// Records `count` occurrences of a warning, and returns the new total.
    pub(super) fn add_many(
        &mut self,
        kind: WarningKind,
        node: Option<usize>,
        count: u64,
        text: &str,
    ) -> u64 {
        let entry = self.0.entry((kind, node));
        let (total, _) = entry.or_insert_with(|| (0, text.to_owned()));
        *total += count;
        *total
    }

    /// Returns the number of warnings of a kind, over all nodes.
    pub(super) fn count(&self, kind: WarningKind) -> u64 {
        let matching_entries = self
            .0
            .iter()
            .filter(|((entry_kind, _), _)| *entry_kind == kind);
        matching_entries.map(|(_, (count, _))| count).sum()
    }

    /// Adds the findings of the `audit` module, which looks for bugs that the checkers miss.
    pub(super) fn add_findings(&mut self, findings: impl IntoIterator<Item = Finding>) {
        for finding in findings {
            self.add_many(finding.kind, finding.node, finding.count, &finding.text);
        }
    }

    /// Returns all warnings, sorted by kind and node.
    pub(super) fn into_list(self, nodes: &[String]) -> Vec<Warning> {
        let warnings = self.0.into_iter();
        warnings
            .map(|((kind, node), (count, first))| Warning {
                kind,
                node: node.map(|node| nodes[node].clone()),
                count,
                first,
            })
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn warnings_are_grouped_by_kind_and_node() {
        let mut warnings = Warnings::default();
        warnings.add(WarningKind::LateReply, Some(1), "a");
        warnings.add(WarningKind::LateReply, Some(0), "b");
        let total = warnings.add(WarningKind::LateReply, Some(1), "c");
        assert_eq!(total, 2);
        warnings.add(WarningKind::MalformedLine, Some(1), "d");
        let nodes = ["n0".to_owned(), "n1".to_owned()];
        let lines: Vec<String> = warnings
            .into_list(&nodes)
            .iter()
            .map(Warning::to_string)
            .collect();
        assert_eq!(
            lines,
            [
                "n1: 1 line that is not a message: d",
                "n0: 1 late reply: b",
                "n1: 2 late replies, the first: a",
            ]
        );
    }

    #[test]
    fn kind_names_and_labels_are_unique() {
        let names: BTreeSet<_> = WarningKind::all().map(WarningKind::name).collect();
        let labels: BTreeSet<_> = WarningKind::all().map(WarningKind::label).collect();
        let count = WarningKind::all().count();
        assert_eq!((names.len(), labels.len()), (count, count));
    }
}
