//! Finds the crash that hit every node which had a write, and tells its story.

use crate::explanation::Tone;
use crate::explanation::draft::Draft;
use crate::explanation::finding::{Cause, Finding};
use crate::explanation::records::{Records, to_history_time};
use crate::history::Operation;
use crate::nemesis::{Aim, numbers_in};
use crate::text::list;
use crate::trace::{FaultInterval, MessageRow};
use crate::workload::DataModel;

/// A crash of all nodes that held a write which a client had seen.
pub(super) struct FatalCrash<'a> {
    /// The invocation of the write.
    pub write: &'a Operation,
    /// The completion with which a client saw the write: its own, or that of a read.
    pub witness: &'a Operation,
    pub fault: &'a FaultInterval,
    holders: Vec<&'a str>,
    /// Whether the holders received the value itself. Otherwise they are all nodes that a chain of messages had reached.
    is_traced: bool,
}

/// The aimed crashes of a run. They show whether values can be traced in its protocol.
pub(super) struct Aims<'a> {
    records: &'a Records<'a>,
    aims: Vec<Aim>,
}

impl<'a> Aims<'a> {
    pub fn of(records: &'a Records<'a>) -> Option<Aims<'a>> {
        let aims: Vec<Aim> = records.history.iter().filter_map(Aim::of).collect();
        (!aims.is_empty()).then_some(Aims { records, aims })
    }

    /// Returns the invocations of the writes at which the crashes were aimed.
    pub fn writes(&self) -> impl Iterator<Item = &'a Operation> {
        self.aims
            .iter()
            .filter_map(|aim| self.records.history.get(aim.write))
    }

    /// Returns the next crash of the node that got `write`, if that crash left no holder. It may have been aimed at another
    /// write.
    pub fn fatal_crash(&self, write: &Operation) -> Option<FatalCrash<'a>> {
        let records = self.records;
        let (write, _) = records.invocation_and_completion(write);
        let aim = self.aims.iter().find(|aim| aim.write == write.index);
        let witness = match aim.and_then(|aim| aim.read) {
            Some(read) => records.history.get(read)?,
            None => records.ok_completion(write)?,
        };
        let node = records.node(write);
        let fault = records.faults.iter().find(|fault| {
            fault.name == "kill" && fault.index > witness.index && fault.nodes.contains(&node)
        })?;
        let is_traced = self.aims.iter().any(|aim| aim.is_traced);
        let holders = self.holders(write, fault, is_traced)?;
        Some(FatalCrash {
            write,
            witness,
            fault,
            holders,
            is_traced,
        })
    }

    /// Returns the nodes that `write` had reached before `crash`, or `None` if it had reached a server that survived.
    fn holders(
        &self,
        write: &Operation,
        crash: &FaultInterval,
        is_traced: bool,
    ) -> Option<Vec<&'a str>> {
        let table = self.records.table;
        let request_row = self.records.request_row(write)?;
        let value = self.records.workload.writes(write).next()?.value.as_int()?;
        let mut arrivals: Vec<(i64, &MessageRow)> = table.rows[request_row..]
            .iter()
            .take_while(|message| to_history_time(message.sent_us) <= crash.from)
            .filter(|message| table.is_between_servers(message))
            .filter_map(|message| Some((message.received_us?, message)))
            .filter(|(at_us, _)| to_history_time(*at_us) <= crash.from)
            .collect();
        arrivals.sort_by_key(|(at_us, _)| *at_us);

        // Each holder, with the time at which it became one.
        let request = &table.rows[request_row];
        let mut holders = vec![(table.ends(request)[1], request.sent_us)];
        for (at_us, message) in arrivals {
            let [sender, receiver] = table.ends(message);
            let is_from_holder = holders
                .iter()
                .any(|(holder, since_us)| *holder == sender && *since_us <= message.sent_us);
            let may_show_value = || {
                table.is_body_truncated(message)
                    || numbers_in(table.body(message)).any(|number| number == value.unsigned_abs())
            };
            let is_new = holders.iter().all(|(holder, _)| *holder != receiver);
            if is_new && is_from_holder && (!is_traced || may_show_value()) {
                if !crash.nodes.iter().any(|victim| victim == receiver) {
                    return None;
                }
                holders.push((receiver, at_us));
            }
        }
        Some(holders.into_iter().map(|(holder, _)| holder).collect())
    }
}

impl FatalCrash<'_> {
    /// The write, the read that returned it, and the crash.
    pub const EVENTS_MAX: usize = 3;

    /// Adds the events to `draft`, and blames the crash.
    pub fn blame<'d>(&self, mut draft: Draft<'d>) -> Finding<'d> {
        let records = draft.records;
        let mut subject = "a write".to_owned();
        if let Some(write) = records.workload.writes(self.write).next() {
            if records.workload.data_model() == Some(DataModel::Counter) {
                subject = format!("an add of {}", write.value);
            } else {
                subject = format!("the write of {}", write.value);
                draft.subject.key = (!write.key.is_nil()).then(|| write.key.clone());
                draft.subject.member = Some(write.value.clone());
            }
        }
        draft.add_operation(self.write, Tone::Established);
        draft.add_operation(self.witness, Tone::Established);
        draft.add_fault(self.fault, None);

        let node = records.node(self.witness);
        let (invocation, _) = records.invocation_and_completion(self.witness);
        let exposure = if invocation.index == self.write.index {
            format!("{node} acknowledged {subject}")
        } else {
            format!("{node} showed {subject} to a reader")
        };
        let names = list(self.holders.iter().map(ToString::to_string));
        let reach = if self.is_traced || self.holders.len() == 1 {
            format!("only {names} had received it")
        } else {
            format!("it could have reached only {names}")
        };
        let victims = match self.holders[..] {
            [holder] => holder,
            [_, _] => "both",
            _ => "all of them",
        };
        let clause = format!("{exposure}, but {reach} when {victims} crashed");
        draft.blame(Cause::HoldersCrashed, clause)
    }
}
