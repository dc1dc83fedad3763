//! Fits the strands of an exchange on a screen. It keeps both ends of each, and says how many items
//! it left out.

use std::collections::{BTreeSet, VecDeque};

use super::activity::{Item, Moment};
use super::scope::Scope;
use super::strands::Strand;
use crate::check::exchange::ExchangeEvent;
use crate::text::log_line_kind;

/// The exchange has more lines than this only if the cited items need them. With the headline and
/// the commands, a failure then fits in about 30 lines.
const LINES_MAX: usize = 13;

/// With more gaps than this, one line at the end counts them all. The gaps would otherwise crowd
/// out the messages.
const GAPS_MAX: usize = 2;

/// Each end of a strand has this many items, which bounds the time for comparing their bodies.
const END_LEN_MAX: usize = 100;

pub(super) struct Excerpt {
    pub items: BTreeSet<Item>,
    pub lines: Vec<ExchangeEvent>,
}

impl Excerpt {
    /// Returns the number of lines after wrapping.
    fn height(&self) -> usize {
        self.lines.iter().map(|event| event.lines().len()).sum()
    }
}

/// The items that are not shown.
struct Remainder {
    /// In the order of the record.
    items: Vec<(Moment, Item)>,
}

impl Scope<'_> {
    /// Returns the anchors, and as much of both ends of each strand as fits.
    pub fn excerpt(&self, strands: &[Strand]) -> Excerpt {
        let mut remainder = Remainder {
            items: strands
                .iter()
                .flatten()
                .chain(&self.further_faults())
                .map(|&item| (self.activity.start(item), item))
                .collect(),
        };
        remainder.items.sort();
        remainder.items.dedup();

        let mut excerpt = self.lay_out(self.anchors.clone(), &remainder);
        let mut covered = self.covered_by(&excerpt.items);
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
                let Some(item) = ends.find(|item| !covered.contains(item)) else {
                    return false;
                };
                let mut items = excerpt.items.clone();
                items.insert(item);
                let longer = self.lay_out(items, &remainder);
                let fits = longer.height() <= LINES_MAX.max(excerpt.height());
                if fits {
                    covered = self.covered_by(&longer.items);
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

    /// Returns the items, and the copies that their lines mention. A copy for one of the subject's
    /// nodes needs its own line.
    fn covered_by(&self, items: &BTreeSet<Item>) -> BTreeSet<Item> {
        let mut covered = items.clone();
        for &item in items {
            if let Item::Message(row) = item {
                covered.extend(
                    self.copies_for_bystanders(row)
                        .into_iter()
                        .map(Item::Message),
                );
            }
        }
        covered
    }

    /// Returns the lines of `items`, with the counts of what is missing in between.
    fn lay_out(&self, items: BTreeSet<Item>, remainder: &Remainder) -> Excerpt {
        let lines = self.lines(&items);
        let covered: BTreeSet<(Moment, Item)> = self
            .covered_by(&items)
            .into_iter()
            .map(|item| (self.activity.start(item), item))
            .filter(|entry| remainder.items.binary_search(entry).is_ok())
            .collect();
        let missing_before = |end: Moment| {
            let all = remainder.items.partition_point(|(moment, _)| *moment < end);
            all - covered.iter().filter(|(moment, _)| *moment < end).count()
        };
        let missing_count = remainder.items.len() - covered.len();

        let mut events = Vec::new();
        let mut counted = 0;
        for (moment, line) in lines {
            let count = missing_before(moment) - counted;
            if count > 0 {
                events.push(ExchangeEvent::gap(moment.at_us, count, "more"));
            }
            counted += count;
            events.push(line);
        }
        let end_us = events.last().map_or(0, |event| event.at_us);
        if missing_count > counted {
            events.push(ExchangeEvent::gap(end_us, missing_count - counted, "more"));
        }
        if events.iter().filter(|event| event.omitted > 0).count() > GAPS_MAX {
            events.retain(|event| event.omitted == 0);
            events.push(ExchangeEvent::gap(
                end_us,
                missing_count,
                "more, between these lines",
            ));
        }
        Excerpt {
            items,
            lines: events,
        }
    }
}
