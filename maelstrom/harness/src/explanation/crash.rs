//! Explains a write that an aimed crash destroyed: a client saw it while only a few nodes had it, and those nodes crashed.
//!
//! The adversary recorded the holders when it aimed. Few holders are not a bug by themselves, so the callers pass only a
//! write that a later request missed.

use super::Tone;
use super::anomaly::{Symptom, last_poll_that_missed};
use super::draft::{Diagnosis, Draft};
use super::finding::{Cause, Finding};
use super::onset::cited_operation;
use super::records::{Records, Row, amount, to_history_time};
use crate::check::counter::CounterAnalysis;
use crate::history::{Kind, Operation};
use crate::nemesis::Aim;
use crate::trace::FaultInterval;
use crate::warning::{Warning, WarningKind};
use crate::workload::{DataModel, Effect, normalize};

/// The write, the read that returned it, and the crash.
const ADDED_EVENTS_MAX: usize = 3;

/// An aimed crash of all nodes that held a write.
struct FatalCrash<'a> {
    aim: Aim,
    fault: &'a FaultInterval,
    /// The invocation of the write.
    write: &'a Operation,
}

fn fatal_crashes<'a>(records: &'a Records<'a>) -> impl Iterator<Item = FatalCrash<'a>> {
    records.faults.iter().filter_map(|fault| {
        let aim = Aim::of(records.history.get(fault.index)?)?;
        let write = records.history.get(aim.write)?;
        let has_survivor = aim.holders.iter().any(|node| !fault.nodes.contains(node));
        (!has_survivor && !aim.has_reached_service).then_some(FatalCrash { aim, fault, write })
    })
}

/// Detects that an aimed crash destroyed the write that `symptom` misses.
pub(super) fn detect<'a>(draft: &Draft<'a>, symptom: &Symptom<'_>) -> Option<Finding<'a>> {
    let records = draft.records;
    let (write, read) = match *symptom {
        Symptom::MissingElement(missing) => (missing.add, records.request_row(missing.read)),
        Symptom::MissedWrite(miss) | Symptom::MissingFromPoll(miss) => {
            (miss.write, records.request_row(miss.missed_by))
        }
        Symptom::LostWrite { write, read, .. } => (write, read),
        Symptom::WrongSum { read } => return detect_missing_adds(draft, read),
        _ => return None,
    };
    detect_between(draft, [records.request_row(write)?, read?])
}

/// Detects a write to a set or a log that no read returned after its holders had crashed. A crash often destroys several
/// writes, and the checker's examples may be about the others.
pub(super) fn detect_missing_value<'a>(records: &'a Records<'a>) -> Option<Finding<'a>> {
    fatal_crashes(records).find_map(|crash| {
        let write = records.workload.writes(crash.write).next()?;
        let is_same = |effect: &Effect<'_>, value| {
            effect.key == write.key && *normalize(value) == *write.value
        };
        let model = records.workload.data_model()?;
        let mut later_reads = records
            .history
            .clients()
            .filter(|entry| entry.kind == Kind::Ok && entry.index > crash.fault.index);
        let was_returned = later_reads
            .clone()
            .flat_map(|entry| records.workload.reads(entry))
            .any(|read| {
                model
                    .values_in(read.value)
                    .iter()
                    .any(|value| is_same(&read, value))
            });
        if was_returned {
            return None;
        }
        let (read, claim) = match model {
            DataModel::Set => {
                let read = later_reads.rfind(|entry| entry.is_final())?;
                let claim = format!(
                    "{} did not return the value {}",
                    records.node(read),
                    write.value
                );
                (records.request_row(read)?, claim)
            }
            DataModel::Logs => {
                let witness = match crash.aim.read {
                    Some(read) => records.history.get(read)?,
                    None => records.ok_completion(crash.write)?,
                };
                let effects = records.workload.effects(witness);
                let offset = effects
                    .iter()
                    .find(|effect| is_same(effect, effect.value))?
                    .offset?;
                let poll = last_poll_that_missed(records, write.key, offset, write.value)?;
                let node = records.table.ends(&records.table.rows[poll])[1];
                let claim = format!(
                    "a poll on {node} did not return message {} of key {}",
                    write.value,
                    write.key.to_prose()
                );
                (poll, claim)
            }
            _ => return None,
        };
        let requests = [records.request_row(crash.write)?, read];
        Some(detect_between(&Draft::new(records), requests)?.with_claim(claim))
    })
}

/// Detects an aimed crash between a client's write and a request that missed the write.
pub(super) fn detect_between<'a>(
    draft: &Draft<'a>,
    [write, read]: [Row; 2],
) -> Option<Finding<'a>> {
    let records = draft.records;
    let read = &records.table.rows[read];
    let answered_at = to_history_time(records.answer(read)?.sent_us);
    let crash = fatal_crashes(records).find(|crash| {
        records.request_row(crash.write) == Some(write) && crash.fault.from <= answered_at
    })?;
    let mut draft = if draft.has_room_for(ADDED_EVENTS_MAX + 1) && draft.picture.is_none() {
        draft.clone()
    } else {
        Draft::new(records)
    };
    draft.add_client_request(read, Tone::Wrong);
    Some(crash.blame(draft))
}

/// A sum does not show which adds it lacks, so this detector says how much of the gap the crashes can account for.
fn detect_missing_adds<'a>(draft: &Draft<'a>, read: &Operation) -> Option<Finding<'a>> {
    let records = draft.records;
    let gap = records.results.workload_as::<CounterAnalysis>()?.certain - amount(read);
    let crashes: Vec<FatalCrash<'_>> = fatal_crashes(records).collect();
    let first_crash = crashes.iter().find(|crash| amount(crash.write) <= gap)?;
    if !draft.has_room_for(ADDED_EVENTS_MAX) {
        return None;
    }
    let finding = first_crash.blame(draft.clone());
    let total: i128 = crashes.iter().map(|crash| amount(crash.write)).sum();
    if crashes.len() == 1 && total == gap {
        return Some(finding);
    }
    let remark = format!("the adds whose holders all crashed sum to {total}");
    Some(finding.with_extent(&remark, total == gap))
}

/// Explains a `denied-write` warning, if an aimed crash destroyed the last write of its key before that reply.
pub(super) fn explain_denial<'a>(
    records: &'a Records<'a>,
    warnings: &[Warning],
) -> Option<Diagnosis> {
    let warning = warnings
        .iter()
        .find(|warning| warning.kind == WarningKind::DeniedWrite)?;
    let denial = records
        .history
        .get(cited_operation(std::slice::from_ref(warning))?)?;
    let key = records.workload.effects(denial).first()?.key;
    let crash = fatal_crashes(records).find(|crash| {
        let mut writes = records.workload.writes(crash.write);
        writes.any(|write| write.key == key)
    })?;
    let requests = [
        records.request_row(crash.write)?,
        records.request_row(denial)?,
    ];
    let finding = detect_between(&Draft::new(records), requests)?;
    Some(finding.explain(warning.kind.name(), &warning.first))
}

impl FatalCrash<'_> {
    fn blame<'d>(&self, mut draft: Draft<'d>) -> Finding<'d> {
        let records = draft.records;
        let written = records.workload.writes(self.write).next();
        let subject = match (written, records.workload.data_model()) {
            (Some(add), Some(DataModel::Counter)) => format!("an add of {}", add.value),
            (Some(write), _) => {
                draft.subject.key = (!write.key.is_nil()).then(|| write.key.clone());
                draft.subject.member = Some(write.value.clone());
                format!("the write of {}", write.value)
            }
            (None, _) => "a write".to_owned(),
        };
        draft.add_operation(self.write, Tone::Established);
        let exposure = match self.aim.read.and_then(|index| records.history.get(index)) {
            Some(read) => {
                draft.add_operation(read, Tone::Established);
                format!("{} showed {subject} to a reader", records.node(read))
            }
            None => format!("{} acknowledged {subject}", records.node(self.write)),
        };
        draft.add_fault(self.fault, None);
        let holders = match &self.aim.holders[..] {
            [holder] => holder,
            [_, _] => "both",
            _ => "all of them",
        };
        let clause = format!(
            "{exposure} when {}, and then {holders} crashed",
            self.aim.describe_holders()
        );
        draft.blame(Cause::HoldersCrashed, clause)
    }
}
