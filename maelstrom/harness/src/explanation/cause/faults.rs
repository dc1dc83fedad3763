//! Causes that blame a fault or a dropped message without saying how it did harm. Only a replay can confirm them. This
//! module also builds the interventions with which replays test all other causes.

use std::time::Duration;

use super::{AnyCause, Cause, Row};
use crate::explanation::Tone;
use crate::explanation::anomaly::Anomaly;
use crate::explanation::records::Records;
use crate::net::{Fate, Intervention};
use crate::trace::FaultInterval;

/// A *replay candidate* is a dropped message or a fault that may have caused the anomaly. To test a candidate, Eddy
/// replays the run without that drop or fault. Eddy tests at most this many drops, and at most this many faults. That
/// is typically enough for a failing run that has been minimized.
const REPLAY_CANDIDATES_MAX: usize = 2;

/// Returns the dropped messages and the faults that are worth testing by replay.
///
/// If the run has more than `REPLAY_CANDIDATES_MAX` faults, only the faults that were active during the anomaly are
/// considered. If those still exceed the limit, no faults are returned. Likewise, no dropped messages are returned if
/// their number exceeds the limit.
pub(super) fn replay_candidates(
    records: &Records<'_>,
    anomaly: &Anomaly<'_>,
) -> impl Iterator<Item = AnyCause> + use<> {
    let rows = records.table.rows.iter().enumerate();
    let dropped_rows =
        rows.filter(|(_, row)| matches!(row.fate, Some(Fate::Partitioned | Fate::Lost)));
    let drops: Vec<AnyCause> = dropped_rows
        .map(|(message, _)| DependsOnDroppedMessage { message }.into())
        .take(REPLAY_CANDIDATES_MAX + 1)
        .collect();
    let times = || anomaly.draft.events.iter().map(|event| event.at);
    let (from, to) = (
        times().min().unwrap_or_default(),
        times().max().unwrap_or_default(),
    );
    let faults: Vec<AnyCause> = (0..records.faults.len())
        .filter(|&fault| {
            records.faults.len() <= REPLAY_CANDIDATES_MAX
                || records.faults[fault].overlaps(from, to)
        })
        .map(|fault| DependsOnFault { fault }.into())
        .collect();
    [drops, faults]
        .into_iter()
        .filter(|candidates| candidates.len() <= REPLAY_CANDIDATES_MAX)
        .flatten()
}

/// The anomaly occurs only if this message is lost. To confirm this cause, Eddy replays the run and delivers the
/// message.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct DependsOnDroppedMessage {
    message: Row,
}

impl Cause for DependsOnDroppedMessage {
    fn name(&self) -> &'static str {
        "needed-drop"
    }

    fn render(&self, anomaly: &mut Anomaly<'_>) -> String {
        let draft = &mut anomaly.draft;
        let table = draft.records.table;
        let message = &table.rows[self.message];
        let (kind, [from, to]) = (&table.kinds[message.kind], table.ends(message));
        draft.add_message_with_default_text(message, Tone::Wrong, kind, kind);
        draft.add_fault_that_dropped(message);
        let why_undelivered = table.fate(message);
        format!("{from} sent {kind} to {to}, and {why_undelivered}")
    }

    fn intervention(&self, records: &Records<'_>) -> Option<Intervention> {
        deliver_message(records, self.message)
    }

    fn needs_replay(&self) -> bool {
        true
    }
}

/// The anomaly occurs only with this fault. To confirm this cause, Eddy replays the run without the fault.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct DependsOnFault {
    fault: usize,
}

impl Cause for DependsOnFault {
    fn name(&self) -> &'static str {
        "needed-fault"
    }

    fn render(&self, anomaly: &mut Anomaly<'_>) -> String {
        let draft = &mut anomaly.draft;
        let records = draft.records;
        let fault = &records.faults[self.fault];
        draft.add_fault(fault, None);
        let place = if fault.place.is_empty() {
            String::new()
        } else {
            format!(" ({})", fault.place)
        };
        format!(
            "the failure depends on the {}{place} at {:.3} s",
            fault.name,
            fault.from.as_secs_f64()
        )
    }

    fn intervention(&self, records: &Records<'_>) -> Option<Intervention> {
        Some(suspend_fault(&records.faults[self.fault]))
    }

    fn needs_replay(&self) -> bool {
        true
    }
}

/// Returns the intervention that removes `fault` from a replay.
pub(super) fn suspend_fault(fault: &FaultInterval) -> Intervention {
    match &*fault.name {
        // `SuspendFaults` takes an inclusive time range. A kill or a pause is injected at one instant, so the range
        // covers only that instant. A longer range would also remove other faults that began while the node was down.
        "kill" | "pause" => Intervention::SuspendFaults(fault.from, fault.from),
        _ => Intervention::SuspendFaults(
            fault.from,
            fault.repair.map_or(Duration::MAX, |_| fault.to),
        ),
    }
}

/// Returns the intervention that makes a replay deliver a message, or `None` if the message was not dropped.
pub(super) fn deliver_message(records: &Records<'_>, row: Row) -> Option<Intervention> {
    let message = &records.table.rows[row];
    match message.fate? {
        Fate::Partitioned | Fate::Lost => Some(Intervention::Deliver(message.id)),
        Fate::ReceiverDown => records.fault_that_dropped(message).map(suspend_fault),
        Fate::Received | Fate::Duplicated => None,
    }
}
