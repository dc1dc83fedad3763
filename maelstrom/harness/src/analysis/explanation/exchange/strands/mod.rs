//! Lists everything that concerns the subject of an exchange.
//!
//! A *strand* holds the items that concern it for one reason, in the order of the record.

mod data;
mod requests;

use super::activity::{Item, Moment};
use super::scope::{Scope, Topic};
use crate::analysis::explanation::records::{Row, hits, to_history_time};
use crate::edn::Value;
use crate::tools::text::log_line_kind;

pub(super) type Strand = Vec<Item>;

impl Scope<'_> {
    /// Returns the strands, with those that bear most directly on the wrong result first.
    pub(super) fn strands(&self) -> Vec<Strand> {
        let activity = self.activity;
        let work: Vec<Strand> = self
            .requests_in_question()
            .rev()
            .map(|row| self.work_for(row))
            .collect();
        let failed_work = work
            .iter()
            .flatten()
            .copied()
            .filter(|&item| self.has_failed(item));
        let mut strands = vec![
            self.awaited_input(),
            self.on_blamed_link(),
            failed_work.collect(),
        ];
        strands.extend(work);
        strands.extend([self.log_lines(), self.requests_behind_cited_calls()]);
        match self.topic {
            Topic::Value => strands.extend([self.with_value(), self.with_keys()]),
            Topic::Keys => strands.push(self.with_keys()),
            Topic::State => strands.push(self.about_state()),
            Topic::Request(row) => strands.extend([
                self.calls_pending_at(row),
                self.replies_owed_during(row),
                self.leading_up_to(row),
            ]),
        }
        self.remove_other_keys(&mut strands);
        // A strand that was cut short would give wrong counts.
        if activity.records.budget.is_spent() {
            return Vec::new();
        }
        for strand in &mut strands {
            strand.retain(|item| !self.anchors.contains(item));
            strand.sort_by_key(|&item| activity.start(item));
            strand.dedup();
        }
        strands
    }

    /// Returns whether an item is a message that was dropped or refused, or whose reply was
    /// dropped.
    fn has_failed(&self, item: Item) -> bool {
        let activity = self.activity;
        item.row().is_some_and(|row| {
            activity.records.is_refused(activity.message(row))
                || activity
                    .with_reply(row)
                    .any(|row| activity.message(row).is_dropped())
        })
    }

    /// Returns the faults that hit the nodes during the period.
    pub(super) fn further_faults(&self) -> Vec<Item> {
        let records = self.activity.records;
        let nodes = self.node_names();
        let [from, to] =
            [self.period.start(), self.period.end()].map(|end| to_history_time(end.at_us));
        records
            .faults
            .iter()
            .filter(|fault| fault.overlaps(from, to) && nodes.iter().any(|node| hits(fault, node)))
            .filter_map(|fault| self.activity.fault_item(fault))
            .collect()
    }

    /// Returns the nodes' log lines that name the value, or the receiver of a cited call that
    /// failed. A node logs such a failure only after its timeout.
    fn log_lines(&self) -> Strand {
        let activity = self.activity;
        let table = activity.records.table;
        let mut failed_calls = self.cited_calls();
        failed_calls.retain(|&call| self.has_failed(Item::Message(call)));
        let value = self.subject.member.as_ref().map(Value::to_prose);
        let node_names = self.node_names();
        let concerns_subject = |index: usize| {
            let line = &activity.log.lines[index];
            let moment = activity.start(Item::Log(index));
            let names = |name: &str| {
                line.text
                    .split([' ', '=', ',', '[', ']'])
                    .any(|word| word.trim_matches(|c: char| c.is_ascii_punctuation()) == name)
            };
            let is_about_call = |&call: &Row| {
                let [sender, receiver] = table.ends(activity.message(call));
                // The record may have a log line before a message of the same instant.
                let sent_at = to_history_time(activity.message(call).sent_us);
                let wait = Moment::before(sent_at)..=activity.closing(call);
                line.node == sender && wait.contains(&moment) && names(receiver)
            };
            let is_about_value = node_names.contains(&line.node)
                && self.period.contains(&moment)
                && value.as_deref().is_some_and(names);
            (is_about_value || failed_calls.iter().any(is_about_call))
                && log_line_kind(&line.text).is_some()
        };
        (0..activity.log.lines.len())
            .filter(|&index| concerns_subject(index))
            .map(Item::Log)
            .collect()
    }

    /// Returns the messages between servers that the headline cites.
    fn cited_calls(&self) -> Vec<Row> {
        self.anchors
            .iter()
            .filter_map(|item| item.row())
            .filter(|&row| !self.activity.is_from_client(row))
            .collect()
    }
}
