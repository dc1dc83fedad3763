//! Formats Raft messages and disk records for test transcripts, which list what happened in a scenario. A log entry is
//! shown as `index:term`.

use raft::{Entry, Packet, Record, Rpc, Voters};

use super::Op;

/// Describes a message in one line.
pub(crate) fn describe_packet(packet: &Packet<Op>) -> String {
    let description = match &packet.rpc {
        Rpc::PreVote {
            last_log_index,
            last_log_term,
        } => format!("PreVote, last entry {last_log_index}:{last_log_term}"),
        Rpc::PreVoteReply { granted, voters } => {
            let voters = describe_voters(voters.as_ref());
            format!("PreVote reply, {}{voters}", yes_or_no(*granted))
        }
        Rpc::RequestVote {
            last_log_index,
            last_log_term,
        } => format!("RequestVote, last entry {last_log_index}:{last_log_term}"),
        Rpc::RequestVoteReply { vote_granted } => {
            format!("RequestVote reply, {}", yes_or_no(*vote_granted))
        }
        Rpc::AppendEntries {
            prev_log_index,
            prev_log_term,
            entries,
            leader_commit,
            ..
        } => {
            let entries: Vec<String> = entries
                .iter()
                .map(|entry| {
                    let voters = describe_voters(entry.voters.as_ref());
                    format!("{}:{}{voters}", entry.index, entry.term)
                })
                .collect();
            let entries = if entries.is_empty() {
                "nothing".to_owned()
            } else {
                entries.join(" ")
            };
            format!(
                "AppendEntries, {entries} after {prev_log_index}:{prev_log_term}, committed {leader_commit}"
            )
        }
        Rpc::AppendEntriesReply { outcome, .. } => format!("AppendEntries reply, {outcome:?}"),
        Rpc::InstallSnapshot {
            last_included_index,
            last_included_term,
            voters,
            offset,
            data,
            done,
        } => {
            let done_suffix = if *done { ", the last" } else { "" };
            let end = offset + data.len();
            format!(
                "InstallSnapshot {last_included_index}:{last_included_term}{}, bytes {offset}..{end}{done_suffix}",
                describe_voters(voters.as_ref())
            )
        }
        Rpc::InstallSnapshotReply {
            received,
            installed,
            ..
        } => format!(
            "InstallSnapshot reply, has {received}, installed {}",
            yes_or_no(*installed)
        ),
        Rpc::Propose { commands } => format!("Propose {commands:?}"),
        Rpc::ReadIndex { id } => format!("ReadIndex {id}"),
        Rpc::ReadIndexReply { id, index } => format!("ReadIndex reply {id}, apply {index}"),
    };
    format!("term {}, {description}", packet.term)
}

/// Describes a cluster configuration (the set of voters). The text starts with a space, so that it can be appended to
/// other text. If `voters` is `None`, the text is empty.
fn describe_voters(voters: Option<&Voters>) -> String {
    voters.map_or_default(|voters| format!(" voters({})", voters.join(", ")))
}

fn yes_or_no(value: bool) -> &'static str {
    if value { "yes" } else { "no" }
}

/// Describes a record that a server writes to its disk. The description is a verb phrase such as "enters term 2".
pub(crate) fn describe_record(record: &Record<Op>) -> String {
    match record {
        Record::Term {
            current_term,
            voted_for: None,
        } => format!("enters term {current_term}"),
        Record::Term {
            current_term,
            voted_for: Some(candidate),
        } => format!("votes for {candidate} in term {current_term}"),
        Record::Entry(Entry {
            index,
            term,
            command,
            voters: None,
        }) => {
            let command = command.as_ref().map_or("nothing", |op| &op.0);
            format!("stores {index}:{term} {command}")
        }
        Record::Entry(Entry {
            index,
            term,
            voters,
            ..
        }) => {
            let voters = describe_voters(voters.as_ref());
            format!("stores {index}:{term}{voters}")
        }
        Record::Snapshot(snapshot) => {
            let index = snapshot.last_included_index;
            let term = snapshot.last_included_term;
            let voters = describe_voters(snapshot.voters.as_ref());
            format!("stores the snapshot {index}:{term}{voters}")
        }
    }
}
