//! Explains a write that a run with aimed crashes destroyed: a client saw it, and then nodes that had it crashed.
//!
//! Few holders are not a bug by themselves, so each detector starts from a request that missed the write. If a holder
//! survived, the crash is named only if the write never appeared again. The restarted nodes then usually outvoted that holder.

mod holders;

use std::time::Duration;

use super::Explanation;
use super::Tone;
use super::anomaly::{Symptom, last_poll_that_missed};
use super::attribution::Attribution;
use super::draft::Draft;
use super::erasure::adds::CompleteReads;
use super::records::{Records, Row, Write, amount, to_history_time};
use crate::edn::Value;
use crate::history::Operation;
use crate::run::check::counter::CounterAnalysis;
use crate::run::warning::{Warning, WarningKind};
use crate::run::workload::{DataModel, Effect};
use holders::{Aims, Crash};

/// Detects that a crash destroyed the write that `symptom` misses.
pub(super) fn detect<'a>(draft: &Draft<'a>, symptom: &Symptom<'_>) -> Option<Attribution<'a>> {
    let records = draft.records;
    let aims = Aims::of(records)?;
    let (write, read) = match *symptom {
        Symptom::MissingElement(missing) => (
            records.write_in(missing.add, [Effect::NO_KEY, missing.element]),
            records.request_row(missing.read),
        ),
        Symptom::MissedWrite(miss) | Symptom::MissingFromPoll(miss) => (
            records.write_in(miss.write, [miss.key, miss.expected_value]),
            records.request_row(miss.missed_by),
        ),
        Symptom::LostWrite {
            write,
            read,
            key,
            value,
        } => (records.write_in(write, [key, value]), read),
        Symptom::WrongSum { read } => return detect_missing_adds(draft, &aims, read),
        _ => return None,
    };
    let read = read?;
    let crash = aims.crash_after(write?, replied_at(records, read)?)?;
    blame_if_before(draft, &crash, read)
}

/// Detects the crash of all holders between the request that wrote `value` to `key` and a request that missed it.
pub(super) fn detect_between<'a>(
    draft: &Draft<'a>,
    [write, read]: [Row; 2],
    [key, value]: [&Value; 2],
) -> Option<Attribution<'a>> {
    let records = draft.records;
    let operation = records.history.get(records.table.rows[write].operation?)?;
    let write = records.write_in(operation, [key, value])?;
    let crash = Aims::of(records)?
        .crash_after(write, replied_at(records, read)?)
        .filter(Crash::is_fatal)?;
    blame_if_before(draft, &crash, read)
}

/// Returns the time at which a request was answered.
fn replied_at(records: &Records<'_>, request: Row) -> Option<Duration> {
    let reply = records.answer(&records.table.rows[request])?;
    Some(to_history_time(reply.sent_us))
}

/// Blames `crash` if it came before the reply to `read`. A crash that spared a holder is blamed
/// only if no later read returned the write.
fn blame_if_before<'a>(draft: &Draft<'a>, crash: &Crash<'_>, read: Row) -> Option<Attribution<'a>> {
    let records = draft.records;
    if replied_at(records, read)? < crash.fault.from {
        return None;
    }
    if !crash.is_fatal() && crash.has_survived(records) {
        return None;
    }
    let mut draft = if draft.has_room_for(Crash::EVENTS_MAX + 1) && draft.picture.is_none() {
        draft.clone()
    } else {
        Draft::new(records)
    };
    draft.add_client_request(&records.table.rows[read], Tone::Wrong);
    Some(crash.blame(draft))
}

/// Detects a targeted write to a set or a log that no read returned after its holders had crashed. The checker's examples
/// may be about other writes, which cannot be traced.
pub(super) fn detect_missing_target<'a>(records: &'a Records<'a>) -> Option<Attribution<'a>> {
    let aims = Aims::of(records)?;
    let model = records.workload.data_model()?;
    aims.writes()
        .filter_map(|write| {
            let crash = aims.crash_after(write, Duration::MAX)?;
            let (read, claim) = request_that_missed(records, model, &crash)?;
            Some(blame_if_before(&Draft::new(records), &crash, read)?.with_claim(claim))
        })
        .min_by_key(|attribution| attribution.cause)
}

/// If no read returned the write after the crash, returns one that should have, and a sentence that says so.
fn request_that_missed(
    records: &Records<'_>,
    model: DataModel,
    crash: &Crash<'_>,
) -> Option<(Row, String)> {
    let Write { key, value, .. } = crash.write;
    if crash.has_survived(records) {
        return None;
    }
    match model {
        DataModel::Set => {
            let read = records.successes().rfind(|entry| entry.is_final())?;
            let claim = format!("{} did not return the value {value}", records.node(read));
            Some((records.request_row(read)?, claim))
        }
        DataModel::Logs => {
            let effects = records.workload.effects(crash.witness);
            let offset = effects
                .into_iter()
                .find(|effect| records.shows_write(effect, crash.write))?
                .offset?;
            let poll = last_poll_that_missed(records, key, offset, value)?;
            let [_, node] = records.table.ends(&records.table.rows[poll]);
            let key = key.to_prose();
            Some((
                poll,
                format!("a poll on {node} did not return message {value} of key {key}"),
            ))
        }
        _ => None,
    }
}

/// A sum does not show which adds it lacks, so this detector says how much of the gap the crashes can account for.
fn detect_missing_adds<'a>(
    draft: &Draft<'a>,
    aims: &Aims<'_>,
    read: &Operation,
) -> Option<Attribution<'a>> {
    let records = draft.records;
    let gap = records.results.workload_as::<CounterAnalysis>()?.certain - amount(read);
    let complete_reads = CompleteReads::find(records);
    let crashes: Vec<Crash<'_>> = records
        .successes()
        .flat_map(|entry| records.writes_in(entry))
        .filter_map(|add| aims.crash_after(add, Duration::MAX))
        .filter(Crash::is_fatal)
        .filter(|crash| {
            complete_reads.last_on(&records.node(crash.write.invocation)) <= crash.fault.from
        })
        .collect();
    let example = crashes
        .iter()
        .find(|crash| (1..=gap).contains(&amount(crash.write.invocation)))?;
    if !draft.has_room_for(Crash::EVENTS_MAX) {
        return None;
    }
    let attribution = example.blame(draft.clone());
    let total: i128 = crashes
        .iter()
        .map(|crash| amount(crash.write.invocation))
        .sum();
    if crashes.len() == 1 && total == gap {
        return Some(attribution);
    }
    let remark = format!("the adds whose holders all crashed sum to {total}");
    Some(attribution.with_extent(&remark, total == gap))
}

/// Explains a `denied-write` warning, if a crash destroyed the write that it names.
pub(super) fn explain_denial<'a>(
    records: &'a Records<'a>,
    warnings: &[Warning],
) -> Option<Explanation> {
    let aims = Aims::of(records)?;
    let warning = warnings
        .iter()
        .find(|warning| warning.kind == WarningKind::DeniedWrite)?;
    let [denial, write] = records.operations(&warning.subject.operations)[..] else {
        return None;
    };
    let read = records.request_row(denial)?;
    let crash = aims.crash_after(records.writes_in(write).next()?, replied_at(records, read)?)?;
    let attribution = blame_if_before(&Draft::new(records), &crash, read)?;
    Some(attribution.explain_warning(warning))
}
