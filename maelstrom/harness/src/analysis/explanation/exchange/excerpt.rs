//! Fits the strands of an exchange on a screen. It keeps both ends of each, and says how many items
//! it left out.

use std::collections::{BTreeSet, VecDeque};

use super::activity::{Item, Moment};
use super::scope::Scope;
use super::strands::Strand;
use crate::run::check::exchange::{ExchangeEvent, TEXT_WIDTH};
use crate::tools::text::log_line_kind;

/// The exchange has more lines than this, apart from its gaps, only if the cited items need them.
const LINES_MAX: usize = 13;

/// Each end of a strand has this many items, which bounds the time for comparing their bodies.
const END_LEN_MAX: usize = 100;

pub(super) struct Excerpt {
    pub items: BTreeSet<Item>,
    pub lines: Vec<ExchangeEvent>,
}

impl Excerpt {
    /// Returns the number of lines after wrapping, without the gaps.
    fn height(&self) -> usize {
        self.lines
            .iter()
            .filter(|event| event.omitted == 0)
            .map(|event| event.text.chars().count().div_ceil(TEXT_WIDTH))
            .sum()
    }
}

impl Scope<'_> {
    /// Returns the anchors, and as much of both ends of each strand as fits.
    pub(super) fn excerpt(&self, strands: &[Strand]) -> Excerpt {
        let mut all: Vec<(Moment, Item)> = strands
            .iter()
            .flatten()
            .chain(&self.further_faults())
            .map(|&item| (self.activity.start(item), item))
            .collect();
        all.sort();
        all.dedup();

        let mut excerpt = self.lay_out(self.anchors.clone(), &all);
        let mut strands: Vec<VecDeque<Item>> = strands
            .iter()
            .map(|strand| self.ends_of_runs(strand))
            .collect();
        // Each round takes one item from every strand, alternately from the front and the back.
        let mut is_from_front = true;
        while !strands.is_empty() {
            let take_end = if is_from_front {
                VecDeque::pop_front
            } else {
                VecDeque::pop_back
            };
            is_from_front = !is_from_front;
            // A strand is done once it is empty, or one of its items does not fit.
            strands.retain_mut(|strand| {
                let mut ends = std::iter::from_fn(|| take_end(strand));
                let Some(item) = ends.find(|item| !excerpt.items.contains(item)) else {
                    return false;
                };
                let mut items = excerpt.items.clone();
                items.insert(item);
                let longer = self.lay_out(items, &all);
                let fits = longer.height() <= LINES_MAX.max(excerpt.height());
                if fits {
                    excerpt = longer;
                }
                fits
            });
        }
        excerpt
    }

    /// Returns the items at both ends of a strand that may get a line. Of consecutive repetitions,
    /// those are the first and the last.
    fn ends_of_runs(&self, strand: &[Item]) -> VecDeque<Item> {
        let is_near_end = |index: usize| index.min(strand.len() - 1 - index) < END_LEN_MAX;
        let is_inside_run = |index: usize| {
            index > 0
                && index + 1 < strand.len()
                && self.repeats(strand[index - 1], strand[index])
                && self.repeats(strand[index], strand[index + 1])
        };
        (0..strand.len())
            .filter(|&index| is_near_end(index) && !is_inside_run(index))
            .map(|index| strand[index])
            .collect()
    }

    /// Returns whether two items differ only in their times and IDs.
    fn repeats(&self, first: Item, second: Item) -> bool {
        let activity = self.activity;
        match (first, second) {
            (Item::Message(first), Item::Message(second)) => {
                let [earlier, later] = [first, second].map(|row| activity.message(row));
                let have_equal_replies = match (earlier.answer, later.answer) {
                    (Some(reply), Some(other)) => activity.is_repetition(reply, other),
                    (reply, other) => reply == other,
                };
                earlier.fate == later.fate
                    && activity.is_repetition(first, second)
                    && have_equal_replies
            }
            (Item::Log(first), Item::Log(second)) => {
                let kind = |index: usize| log_line_kind(&activity.log.lines[index].text);
                kind(first) == kind(second)
            }
            _ => false,
        }
    }

    /// Returns the lines of `items` and of the faults that dropped them. Each gap counts what is missing from `all`, which
    /// is in the order of the record.
    fn lay_out(&self, mut items: BTreeSet<Item>, all: &[(Moment, Item)]) -> Excerpt {
        let activity = self.activity;
        let faults: Vec<Item> = items
            .iter()
            .filter_map(|item| item.row())
            .flat_map(|row| activity.with_reply(row))
            .filter_map(|row| activity.records.fault_that_dropped(activity.message(row)))
            .filter_map(|fault| activity.fault_item(fault))
            .collect();
        items.extend(faults);
        let mut missing = all
            .iter()
            .filter(|(_, item)| !items.contains(item))
            .peekable();
        let mut lines = Vec::new();
        for (moment, line) in self.lines(&items) {
            let count =
                std::iter::from_fn(|| missing.next_if(|(other, _)| *other < moment)).count();
            if count > 0 {
                lines.push(ExchangeEvent::gap(moment.at_us, count));
            }
            lines.push(line);
        }
        if let Some(&&(moment, _)) = missing.peek() {
            lines.push(ExchangeEvent::gap(moment.at_us, missing.count()));
        }
        Excerpt { items, lines }
    }
}
