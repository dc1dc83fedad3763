//! Finds out why a read of a counter returned a wrong value.
//!
//! The *error* is the value of the wrong read minus the sum of the acknowledged additions. A cause must explain the
//! sign of the error. For example, losing a positive addition cannot explain a read that is too high. A cause that
//! involves messages between nodes must also explain the exact value of the wrong read. One that involves a service may
//! explain a part of the error, and then says how much.
//!
//! A *service* is one of Maelstrom's key-value stores, and an *access* is a read or write of a key in a service. The
//! *reading node* is the node that served the wrong read.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value as Json;

use super::{Attribution, Cause, Draft, Row, service};
use crate::analysis::explanation::Tone;
use crate::analysis::explanation::access::Access;
use crate::analysis::explanation::erasure::adds::{Suspect, sum, suspects};
use crate::analysis::explanation::phrases::list;
use crate::analysis::explanation::records::{Records, amount, to_history_time};
use crate::analysis::explanation::story::Story;
use crate::cluster::trace::{EndpointRole, MessageRow, role, scalars};
use crate::history::{Kind, Operation};
use crate::run::check::counter::CounterAnalysis;

/// The number of additions that are shown for a wrong sum. Each needs room for its exchange.
const ADDS_MAX: usize = 2;

/// A wrong read, and the additions of the run.
struct WrongRead<'a> {
    draft: Draft<'a>,
    records: &'a Records<'a>,
    read: &'a Operation,
    /// The name of the reading node.
    node: String,
    /// The value of the read minus the sum of the acknowledged additions.
    error: i128,
    /// The invocations of the additions that may have taken effect.
    adds: Vec<&'a Operation>,
    /// The kills that can have erased additions, the most likely first.
    suspects: Vec<Suspect<'a>>,
    /// The largest count that those additions can reach.
    max_count: i128,
}

/// Runs each detector on a wrong read. A detector that finds no cause contributes `None`.
pub(super) fn causes<'a>(draft: &Draft<'a>, read: &Operation) -> Vec<Option<Attribution<'a>>> {
    let records = draft.records;
    let Some(analysis) = records.results.workload_as::<CounterAnalysis>() else {
        return Vec::new();
    };
    let adds = records.history.pairs().filter(|(add, completion)| {
        add.f == "add"
            && amount(add) != 0
            && completion.is_none_or(|completion| completion.kind != Kind::Fail)
    });
    let adds: Vec<&Operation> = adds.map(|(add, _)| add).collect();
    let wrong_read = WrongRead {
        draft: draft.clone(),
        records,
        read: records.operation(read.index),
        node: records.node(read),
        error: amount(read) - analysis.certain,
        suspects: suspects(records, read),
        max_count: adds.iter().map(|add| amount(add).abs()).sum(),
        adds,
    };
    let mut attributions = vec![
        wrong_read.detect_lost_updates(),
        wrong_read.detect_ignored_refusals(analysis),
        wrong_read.detect_stale_reads(&analysis.final_reads),
        wrong_read.detect_lowered_count(),
        wrong_read.detect_killed_additions(),
    ];
    // If a service or a kill lost the other nodes' additions, that says more than the sum that is left.
    if attributions.iter().all(Option::is_none) {
        attributions.push(wrong_read.detect_own_additions_only());
    }
    attributions.extend([
        wrong_read
            .deltas_by_field()
            .values()
            .take_while(|_| records.budget.spend(records.history.len()))
            .find_map(|deltas| {
                wrong_read
                    .detect_double_count(deltas)
                    .or_else(|| wrong_read.detect_dropped_additions(deltas))
            }),
        Some(wrong_read.show_divergence()),
    ]);
    attributions
}

/// Returns the number that was read or written. A key that does not exist yet counts as 0.
fn numeric_value(access: &Access) -> Option<i128> {
    access
        .value
        .as_i64()
        .or(access.value.is_null().then_some(0))
        .map(i128::from)
}

/// Returns by how much the number in `stored` exceeds the one in `other`.
fn difference(stored: &Access, other: &Access) -> Option<i128> {
    Some(numeric_value(stored)? - numeric_value(other)?)
}

/// An amount that may represent one or more additions. Another node sent it to the reading node in the message `row`.
/// `amount` is the sum of the numbers in one field of that message.
#[derive(Clone, Copy)]
struct Delta {
    row: Row,
    amount: i128,
}

/// How often clients added one amount on other nodes, and how often it reached the reading node.
#[derive(Clone, Copy, Default)]
struct Tally {
    added: usize,
    arrived: usize,
}

impl<'a> WrongRead<'a> {
    /// Returns whether losing an addition of `amount` would cause an error with the observed sign. To ask the same
    /// about counting an addition twice, negate `amount`.
    fn loss_matches_error_sign(&self, amount: i128) -> bool {
        amount.signum() == -self.error.signum()
    }

    /// Makes an attribution say how much of the error it explains. `losses` has the amount by which
    /// each occurrence of the cause lowered the sum, if that is known. The first is the one in the
    /// events, and `noun` is what they are called.
    fn with_extent(
        &self,
        attribution: Attribution<'a>,
        losses: &[Option<i128>],
        noun: &str,
    ) -> Attribution<'a> {
        let gap = self.error.abs();
        let count = losses.len();
        let share = |loss: i128| -loss * self.error.signum();
        // An addition with an unknown outcome may be among the losses.
        let is_whole = |loss| share(loss) == gap || (self.has_unknown_adds() && share(loss) > gap);
        let first_loss = losses[0];
        let total_loss: Option<i128> = losses.iter().copied().sum();
        if first_loss.is_some_and(is_whole) {
            return attribution;
        }
        if total_loss.is_some_and(is_whole) {
            let remark = format!("{count} such {noun} account for the whole difference");
            return attribution.with_extent(&remark, true);
        }
        let remark = match first_loss.map(share) {
            Some(part) if (1..gap).contains(&part) => {
                let mut remark = format!("that accounts for {part} of the difference of {gap}");
                if count > 1 {
                    remark += &format!(", and there were more such {noun}");
                }
                remark
            }
            _ => "that may not account for the whole difference".to_owned(),
        };
        attribution.with_extent(&remark, false)
    }

    fn has_unknown_adds(&self) -> bool {
        self.adds
            .iter()
            .any(|add| self.records.ok_completion(add).is_none())
    }

    /// Detects writes to a service that were based on an old value.
    fn detect_lost_updates(&self) -> Option<Attribution<'a>> {
        let records = self.records;
        let example = *service::lost_updates(records, |story, write| self.undoes_add(story, write))
            .first()?;
        let loss = |story: &Story<'_>| difference(story.stored, story.race(records)?.read);
        // In a counter with negative additions, other overwrites move the sum the other way.
        let others = service::lost_updates(records, |story, write| {
            story.stored.request != example.stored.request
                && self.may_hold_count(story.stored)
                && self.may_hold_count(write)
        });
        let losses = Vec::from_iter([example].iter().chain(&others).map(loss));
        let attribution = example.tell(&self.draft);
        (attribution.cause == Some(Cause::LostUpdate))
            .then(|| self.with_extent(attribution, &losses, "overwrites"))
    }

    /// Detects additions that were acknowledged although a service had refused them.
    fn detect_ignored_refusals(&self, analysis: &CounterAnalysis) -> Option<Attribution<'a>> {
        // If one read has the whole sum, no addition was lost. The refusal may belong to a background task.
        let is_whole_sum = |read| amount(read) == analysis.certain;
        if analysis.final_reads.iter().any(is_whole_sum) {
            return None;
        }
        let mut refused: Vec<(i128, Attribution<'a>)> = self
            .adds
            .iter()
            .filter_map(|add| {
                Some((
                    amount(add),
                    service::detect_ignored_refusal(&self.draft, add)?,
                ))
            })
            .collect();
        // Put an addition first whose loss fits the sign of the error.
        refused.sort_by_key(|(amount, _)| !self.loss_matches_error_sign(*amount));
        let losses = Vec::from_iter(refused.iter().map(|(amount, _)| Some(*amount)));
        let (amount, example) = refused.into_iter().next()?;
        self.loss_matches_error_sign(amount)
            .then(|| self.with_extent(example, &losses, "refusals"))
    }

    /// Detects that a service answered the reading node with old counts.
    fn detect_stale_reads(&self, final_reads: &[Operation]) -> Option<Attribution<'a>> {
        let mut stories = service::stale_reads(self.records, self.read, final_reads);
        stories.retain(|story| self.may_hold_count(story.stored));
        let example = stories.first()?;
        let losses = Vec::from_iter(
            stories
                .iter()
                .map(|story| difference(story.stored, story.read?)),
        );
        self.adds
            .iter()
            .any(|add| self.loss_matches_error_sign(amount(add)))
            .then(|| self.with_extent(example.tell(&self.draft), &losses, "stale reads"))
    }

    /// Returns the sum of the additions that clients sent to the reading node.
    fn own_sum(&self) -> i128 {
        let own_adds = self
            .adds
            .iter()
            .filter(|add| self.records.node(add) == self.node);
        own_adds.map(|add| amount(add)).sum()
    }

    /// Returns whether an overwrite undid an addition.
    ///
    /// A node may legitimately overwrite its own sum. If both writes come from the same node, this method therefore
    /// requires more evidence: each written value must equal the node's preceding read plus a single addition.
    fn undoes_add(&self, story: &Story<'_>, write: &Access) -> bool {
        let base = |write| story.read_before(self.records, write);
        let change = |read: Option<&Access>, write: &Access| difference(write, read?);
        let is_single_add = |read: Option<&Access>, write: &Access| {
            self.records
                .open_requests(write.request)
                .filter_map(|row| {
                    self.records
                        .history
                        .get(self.records.table.rows[row].operation?)
                })
                .any(|add| amount(add) != 0 && change(read, write) == Some(amount(add)))
        };
        let matches_error_sign = match change(base(story.stored), story.stored) {
            Some(lost_amount) => self.loss_matches_error_sign(lost_amount),
            None => self
                .adds
                .iter()
                .any(|add| self.loss_matches_error_sign(amount(add))),
        };
        if !matches_error_sign || !self.may_hold_count(story.stored) || !self.may_hold_count(write)
        {
            return false;
        }
        if story.stored.node != write.node {
            return true;
        }
        is_single_add(base(story.stored), story.stored) && is_single_add(base(write), write)
    }

    /// Returns whether the written value could be a count. Some writes store no count: a node may write a random value
    /// to seq-kv to make its next read fresh.
    fn may_hold_count(&self, write: &Access) -> bool {
        scalars(&write.value).any(|value| {
            value
                .as_i64()
                .is_some_and(|count| i128::from(count).abs() <= self.max_count)
        })
    }

    /// Returns the reading node's last read among `accesses`, up to the wrong read.
    fn last_service_read<'x>(&self, accesses: &'x [Access]) -> Option<&'x Access> {
        let table = self.records.table;
        accesses.iter().rfind(|access| {
            access.is_read
                && table.endpoints[access.node] == self.node
                && to_history_time(table.rows[access.reply].sent_us) <= self.read.time
        })
    }

    /// Detects a write that lowered a count in a service, although clients only increase the counter.
    fn detect_lowered_count(&self) -> Option<Attribution<'a>> {
        if self.error >= 0 || self.adds.iter().any(|add| amount(add) < 0) {
            return None;
        }
        let total = |access: &Access| -> i128 {
            scalars(&access.value)
                .filter_map(Json::as_i64)
                .map(i128::from)
                .sum()
        };
        Story::of_overwrites(self.records)
            .filter(|(story, write)| {
                total(write) < total(story.stored)
                    && self.may_hold_count(story.stored)
                    && self.may_hold_count(write)
            })
            .take_while(|(story, _)| self.records.budget.spend(story.accesses.len()))
            .find_map(|(story, write)| {
                let read = self
                    .last_service_read(story.accesses)
                    .filter(|read| read.reply > write.reply)?;
                let attribution = Story {
                    read: Some(read),
                    ..story
                }
                .tell(&self.draft);
                // A node that keeps its count in memory repairs its own key with the next write.
                let may_be_repaired = write.node == story.stored.node
                    && total(read) >= total(story.stored)
                    && attribution.cause != Some(Cause::OverwroteAfterRestart);
                // A later write may have made up for a part of it, so only an exact match says anything.
                let loss = difference(story.stored, write).filter(|loss| *loss == -self.error);
                (!may_be_repaired).then(|| self.with_extent(attribution, &[loss], "overwrites"))
            })
    }

    /// Detects that the read lacks exactly the additions that nodes had not passed on when they were killed.
    fn detect_killed_additions(&self) -> Option<Attribution<'a>> {
        let records = self.records;
        let first = self.suspects.first()?;
        let total: i128 = self
            .suspects
            .iter()
            .map(|suspect| sum(&suspect.unsent))
            .sum();
        if total != -self.error || !records.has_linked_messages() {
            return None;
        }
        let mut draft = self.draft.clone();
        // Each node that the clause names needs an event.
        let mut nodes = BTreeSet::new();
        for (position, add) in first.unsent.iter().rev().enumerate() {
            let is_new_node = nodes.insert(records.node(add));
            if (is_new_node || position < ADDS_MAX) && draft.has_room_for(2) {
                draft.add_operation(add, Tone::Established);
            }
        }
        draft.add_fault(first.kill, None);
        for other in &self.suspects[1..] {
            if let Some(add) = other.example()
                && draft.has_room_for(2)
            {
                draft.add_operation(add, Tone::Established);
                draft.add_fault(other.kill, None);
            }
        }
        let verb = if nodes.len() == 1 {
            first.kill.kill_verb()
        } else {
            "were killed"
        };
        let clause = format!(
            "{} acknowledged additions that sum to {}, and {verb} before passing them on",
            list(nodes),
            sum(&first.unsent)
        );
        let attribution = draft.blame(Cause::Killed, clause).due_to_fault(first.kill);
        Some(match self.suspects.len() {
            1 => attribution,
            count => attribution.with_extent(
                &format!("{count} such kills account for the whole difference"),
                true,
            ),
        })
    }

    /// Selects the events for a wrong sum without a cause: the reading node's last read that matched the additions so far,
    /// its next read, and some of the additions in between. Those that a kill can have erased take precedence.
    fn show_divergence(&self) -> Attribution<'a> {
        let records = self.records;
        // The sum lies in this range if it has every acknowledged addition, and any of those in progress.
        let mut low = 0;
        let mut high = 0;
        let mut last_match = None;
        let mut next_read = None;
        let mut adds = Vec::new();
        // The draft may have an earlier read that was already impossible.
        let first_cited_read = records
            .operations(&self.draft.operation_indices())
            .into_iter()
            .find(|entry| entry.f == "read" && !entry.is_final())
            .unwrap_or(self.read);
        for entry in records
            .history
            .clients()
            .take_while(|entry| entry.index < first_cited_read.index)
        {
            let decrease = amount(entry).min(0);
            let increase = amount(entry).max(0);
            match (&*entry.f, entry.kind) {
                ("add", Kind::Invoke) => (low, high) = (low + decrease, high + increase),
                ("add", Kind::Ok) => (low, high) = (low + increase, high + decrease),
                ("add", Kind::Fail) => (low, high) = (low - decrease, high - increase),
                ("read", Kind::Ok) if records.node(entry) == self.node => {
                    if (low..=high).contains(&amount(entry)) {
                        last_match = Some(entry);
                        next_read = None;
                        adds.clear();
                    } else {
                        next_read.get_or_insert(entry);
                    }
                }
                _ => {}
            }
            if entry.f == "add"
                && entry.kind != Kind::Invoke
                && amount(entry) != 0
                && next_read.is_none()
            {
                adds.push(entry);
            }
        }
        // An addition that failed or took long is the most likely to have met a conflict or a retry.
        adds.sort_by_key(|add| {
            let (invocation, _) = records.invocation_and_completion(add);
            let latency = add.time.saturating_sub(invocation.time);
            (add.kind == Kind::Ok, Reverse(latency))
        });
        if !self.suspects.is_empty() {
            adds = self.suspects.iter().filter_map(Suspect::example).collect();
        }
        let mut draft = self.draft.clone();
        for operation in adds
            .into_iter()
            .take(ADDS_MAX)
            .chain(last_match)
            .chain(next_read)
        {
            draft.add_operation(operation, Tone::Plain);
        }
        draft.without_cause()
    }

    /// Returns the deltas that other nodes sent to the reading node, grouped by message type and field.
    fn deltas_by_field(&self) -> BTreeMap<(usize, String), Vec<Delta>> {
        fn sum_by_path(value: &Json, path: String, sums: &mut BTreeMap<String, i128>) {
            match value {
                Json::Object(fields) => {
                    for (name, field) in fields {
                        sum_by_path(field, format!("{path}.{name}"), sums);
                    }
                }
                Json::Array(items) => {
                    for item in items {
                        sum_by_path(item, path.clone(), sums);
                    }
                }
                other => *sums.entry(path).or_default() += other.as_i64().map_or(0, i128::from),
            }
        }
        let table = self.records.table;
        let mut deltas: BTreeMap<_, Vec<Delta>> = BTreeMap::new();
        for (row, message) in table.rows.iter().enumerate() {
            let [from, to] = table.ends(message);
            if to == self.node && role(from) == EndpointRole::Node {
                let mut sums = BTreeMap::new();
                sum_by_path(&Json::Object(table.data(message)), String::new(), &mut sums);
                for (path, amount) in sums.into_iter().filter(|(_, amount)| *amount != 0) {
                    deltas
                        .entry((message.kind, path))
                        .or_default()
                        .push(Delta { row, amount });
                }
            }
        }
        deltas
    }

    /// Returns whether the wrong read equals the reading node's own additions plus all deltas that had arrived by then.
    fn read_equals_own_sum_plus_deltas(&self, deltas: &[Delta]) -> bool {
        let received_amounts = deltas
            .iter()
            .map(|delta| self.arrivals(delta) as i128 * delta.amount);
        self.own_sum() + received_amounts.sum::<i128>() == amount(self.read)
    }

    /// Returns how often the delta arrived before the wrong read. That is twice if the network duplicated it.
    fn arrivals(&self, delta: &Delta) -> usize {
        let message = &self.records.table.rows[delta.row];
        match message.received_us {
            Some(at_us) if to_history_time(at_us) <= self.read.time => {
                1 + usize::from(message.is_duplicated)
            }
            _ => 0,
        }
    }

    /// Returns a tally for each amount that clients added on other nodes. Returns `None` if a delta
    /// has any other amount. It is then the sum of a batch, which makes the tallies meaningless.
    fn tally_by_amount(&self, deltas: &[Delta]) -> Option<BTreeMap<i128, Tally>> {
        let mut tallies: BTreeMap<i128, Tally> = BTreeMap::new();
        for add in &self.adds {
            if self.records.node(add) != self.node {
                tallies.entry(amount(add)).or_default().added += 1;
            }
        }
        for delta in deltas {
            tallies.get_mut(&delta.amount)?.arrived += self.arrivals(delta);
        }
        Some(tallies)
    }

    /// Detects that the reading node counted an amount more often than clients added it. Nothing identifies the message
    /// that is a retry of another, so the cause only counts them.
    fn detect_double_count(&self, deltas: &[Delta]) -> Option<Attribution<'a>> {
        let records = self.records;
        let rows = &records.table.rows;
        let tallies = self.tally_by_amount(deltas)?;
        let is_counted_twice = |amount: i128| {
            let Tally { added, arrived } = tallies[&amount];
            arrived > added && self.loss_matches_error_sign(-amount)
        };
        let may_be_repeated = |message: &MessageRow| {
            let is_ack_dropped = records
                .answer(message)
                .is_some_and(|ack| ack.received_us.is_none());
            message.is_duplicated || is_ack_dropped
        };
        let example = deltas
            .iter()
            .find(|delta| is_counted_twice(delta.amount) && may_be_repeated(&rows[delta.row]));
        let amount = match example {
            Some(delta) => delta.amount,
            None => tallies
                .keys()
                .copied()
                .find(|&amount| is_counted_twice(amount))?,
        };
        let Tally { added, arrived } = tallies[&amount];
        if !self.read_equals_own_sum_plus_deltas(deltas) {
            return None;
        }
        let mut draft = self.draft.clone();
        if let Some(message) = example.map(|delta| &rows[delta.row]) {
            let label = amount.to_string();
            let quote = draft.quote(message);
            let event = draft.add_message_with_default_text(message, Tone::Wrong, &label, &quote);
            if message.is_duplicated {
                draft.append_to_event(event, ", and the network duplicated the message");
            } else if let Some(ack) = records.answer(message) {
                draft.add_quoted_message(ack, Tone::Wrong);
            }
        }
        let clause = format!(
            "{} received and counted {arrived} additions of {amount} from other nodes, \
             whose clients had made only {added}",
            self.node
        );
        Some(draft.blame(Cause::CountedTwice, clause))
    }

    /// Detects that the wrong read lacks additions because the network dropped the messages that carried them.
    fn detect_dropped_additions(&self, deltas: &[Delta]) -> Option<Attribution<'a>> {
        let dropped_deltas = deltas
            .iter()
            .filter(|delta| self.records.table.rows[delta.row].received_us.is_none());
        let total: i128 = self.adds.iter().map(|add| amount(add)).sum();
        let dropped_sum: i128 = dropped_deltas.clone().map(|delta| delta.amount).sum();
        // A replay can confirm the example only if its delivery does not overshoot the right sum.
        let example = dropped_deltas
            .filter(|delta| self.loss_matches_error_sign(delta.amount))
            .min_by_key(|delta| delta.amount.abs() > self.error.abs())?;
        let deficit = total - amount(self.read);
        // With retries, the same addition can be dropped several times, so `dropped_sum` may exceed `deficit`.
        let explains_deficit = dropped_sum == deficit
            || (dropped_sum.signum() == deficit.signum() && dropped_sum.abs() > deficit.abs());
        if !self.read_equals_own_sum_plus_deltas(deltas) || !explains_deficit {
            return None;
        }
        let mut draft = self.draft.clone();
        let table = self.records.table;
        let message = &table.rows[example.row];
        let amount = example.amount.to_string();
        let source = self.adds.iter().find(|add| {
            self.records
                .request_row(add)
                .is_some_and(|request| self.records.is_sent_for(example.row, &[request]))
        });
        if let Some(add) = source {
            draft.add_operation(add, Tone::Plain);
        }
        draft.add_message_with_default_text(message, Tone::Wrong, &amount, &amount);
        draft.add_fault_that_dropped(message);
        let [from, to] = table.ends(message);
        let fate = table.fate(message);
        let clause = format!(
            "{from} sent {to} an addition of {amount}, and {fate}; \
             {to} counts only what arrived"
        );
        Some(
            draft
                .blame(Cause::AdditionsDropped, clause)
                .due_to_drop(message),
        )
    }

    /// Detects that the reading node counted only the additions of its own clients.
    fn detect_own_additions_only(&self) -> Option<Attribution<'a>> {
        let table = self.records.table;
        let own_sum = self.own_sum();
        if !self.records.are_nodes_known(&[self.read])
            || own_sum == 0
            || own_sum != amount(self.read)
        {
            return None;
        }
        // If no messages were recorded at all, assume that the node received some.
        let has_received_messages = table.rows.is_empty()
            || table.rows.iter().any(|row| {
                let [from, to] = table.ends(row);
                to == self.node && role(from) != EndpointRole::Client
            });
        let mut draft = self.draft.clone();
        let missed_add = self.adds.iter().rfind(|add| {
            self.records.node(add) != self.node && self.records.ok_completion(add).is_some()
        });
        if let Some(add) = missed_add {
            draft.add_operation(add, Tone::Plain);
        }
        let suffix = if has_received_messages {
            "without what they added on other nodes"
        } else {
            "and no node sent it a message"
        };
        let clause = format!(
            "that is the sum of what clients added on {}, {suffix}",
            self.node
        );
        Some(draft.blame(Cause::OwnAdditionsOnly, clause))
    }
}
