//! Draws a dependency cycle of transactions. Each transaction is a box, called a *card*, with one row for each of its
//! reads and writes (its `parts`). An arrow from one card to the next means that the first transaction must precede the
//! second. The last arrow closes the cycle.
//!
//! The picture accompanies the explanation of an anomaly. That explanation is a list of numbered *events*. Event `i`
//! describes the arrow that starts at transaction `i`. The SVG elements that illustrate one event (the arrow, its label
//! and the rows that it connects) are grouped, so that the web page can highlight them together. A `Tone` selects the
//! color of a group.
//!
//! Strings such as `"small start"` are lists of CSS classes.

use eddy_harness::analysis::explanation::{Tone, Transaction};

use super::Layout;
use super::pen::{self, Pen, Point, text_width, wrap};

/// The height of a card's header, in pixels.
const HEADER_HEIGHT: f64 = 46.0;

/// Draws a dependency cycle as SVG.
pub(super) fn draw(transactions: &[Transaction], title: &str, layout: Layout) -> String {
    let cycle_layout = CycleLayout::new(transactions, layout);
    pen::draw(cycle_layout.size(), title, layout, |pen| {
        for index in 0..transactions.len() {
            cycle_layout.draw_transaction(pen, index);
        }
        for index in 0..transactions.len() {
            let is_last = index + 1 == transactions.len();
            let tone = if is_last {
                Tone::Wrong
            } else {
                Tone::Established
            };
            pen.event_group(index, tone, |pen| cycle_layout.draw_arrow(pen, index));
        }
    })
}

/// The bounding box of a transaction's card.
struct Card {
    top_left: Point,
    bottom_right: Point,
}

/// The positions of the cards. They form a row if `layout` is wide, and a column if it is narrow.
struct CycleLayout<'a> {
    transactions: &'a [Transaction],
    layout: Layout,
    cards: Vec<Card>,
    row_height: f64,
}

impl<'a> CycleLayout<'a> {
    fn new(transactions: &'a [Transaction], layout: Layout) -> CycleLayout<'a> {
        let row_height = layout.wide_or_narrow(38.0, 34.0);
        let height = |transaction: &Transaction| {
            HEADER_HEIGHT + row_height * transaction.parts.len() as f64 + 10.0
        };
        let mut cards = Vec::new();
        match layout {
            Layout::Wide => {
                let count = transactions.len() as f64;
                let gap = if count > 3.0 { 130.0 } else { 170.0 };
                let card_width = ((1200.0 - gap * (count - 1.0)) / count).clamp(235.0, 340.0);
                let card_spacing = ((1200.0 - card_width) / (count - 1.0)).max(card_width + gap);
                for (index, transaction) in transactions.iter().enumerate() {
                    let top_left = Point::new(4.0 + card_spacing * index as f64, 54.0);
                    let bottom_right =
                        Point::new(top_left.x + card_width, top_left.y + height(transaction));
                    cards.push(Card {
                        top_left,
                        bottom_right,
                    });
                }
            }
            Layout::Narrow => {
                let mut y = 8.0;
                for transaction in transactions {
                    let top_left = Point::new(4.0, y);
                    let bottom_right = Point::new(318.0, y + height(transaction));
                    y = bottom_right.y + 62.0;
                    cards.push(Card {
                        top_left,
                        bottom_right,
                    });
                }
            }
        }
        CycleLayout {
            transactions,
            layout,
            cards,
            row_height,
        }
    }

    fn bottom(&self) -> f64 {
        self.cards
            .iter()
            .map(|card| card.bottom_right.y)
            .fold(0.0, f64::max)
    }

    /// Returns the width and the height of the picture.
    fn size(&self) -> (f64, f64) {
        let right_edge = self.cards.last().map_or(0.0, |card| card.bottom_right.x);
        self.layout.wide_or_narrow(
            (right_edge + 6.0, self.bottom() + 86.0),
            (360.0, self.bottom() + 8.0),
        )
    }

    fn draw_transaction(&self, pen: &mut Pen<'_>, index: usize) {
        let transaction = &self.transactions[index];
        let card = &self.cards[index];
        pen.rect("card", card.top_left, card.bottom_right, 9.0);
        let header_y = card.top_left.y + 24.0;
        pen.text(
            "name start",
            (card.top_left.x + 14.0, header_y),
            &transaction_name(index),
        );
        pen.text(
            "small end",
            (card.bottom_right.x - 14.0, header_y),
            &transaction.client,
        );
        for (row_index, part) in transaction.parts.iter().enumerate() {
            let y = card.top_left.y + HEADER_HEIGHT + self.row_height * (row_index as f64 + 0.5);
            let [left, right] = [card.top_left.x + 7.0, card.bottom_right.x - 7.0];
            // `part.events` lists the dependencies that this read or write proves. Highlight the row whenever the arrow
            // for one of those dependencies is highlighted.
            for &event in &part.events {
                pen.event_group(event, Tone::Established, |pen| {
                    let half_height = self.row_height / 2.0 - 3.0;
                    pen.rect(
                        "span",
                        (left, y - half_height),
                        (right, y + half_height),
                        6.0,
                    );
                });
            }
            let class = if part.events.is_empty() {
                "small start"
            } else {
                "start"
            };
            pen.text(class, (left + 9.0, y), &part.text);
            // If the read missed a value that it should have seen, show that value in a badge.
            if let (Some(missed_value), Some(&event)) = (&part.unseen, part.events.first()) {
                let half_width = text_width(missed_value, pen.font_size) / 2.0 + 9.0;
                let badge_x =
                    left + 9.0 + text_width(&part.text, pen.font_size) + half_width + 10.0;
                let badge_center = Point::new(badge_x.min(right - half_width - 4.0), y);
                pen.event_group(event, Tone::Missing, |pen| {
                    pen.badge(badge_center, missed_value);
                });
            }
        }
    }

    /// Returns the y coordinate at which the arrow for `event` attaches to a transaction's card. The arrow attaches to
    /// the row of the read or write that proves the dependency. If the card has no such row, the arrow attaches to the
    /// header.
    fn arrow_y(&self, card_index: usize, event: usize) -> f64 {
        let top = self.cards[card_index].top_left.y;
        let row_index = self.transactions[card_index]
            .parts
            .iter()
            .position(|part| part.events.contains(&event));
        row_index.map_or(top + HEADER_HEIGHT / 2.0, |row_index| {
            top + HEADER_HEIGHT + self.row_height * (row_index as f64 + 0.5)
        })
    }

    /// Draws the arrow from a transaction to the next one. The arrow's label says why the two transactions must be in
    /// that order.
    fn draw_arrow(&self, pen: &mut Pen<'_>, index: usize) {
        let next = (index + 1) % self.cards.len();
        let [source, target] = [index, next].map(|index| &self.cards[index]);
        let [source_y, target_y] = [index, next].map(|card_index| self.arrow_y(card_index, index));
        let reason = &self.transactions[index].reason;
        let order = format!(
            "{} before {}",
            transaction_name(index),
            transaction_name(next)
        );
        let closing_label = format!("but {order}: {reason}");
        let closes_cycle = next == 0;
        match self.layout {
            Layout::Wide if !closes_cycle => {
                let start = source.bottom_right.x + 2.0;
                let end = target.top_left.x - 2.0;
                pen.arrow_path(&[(start, source_y), (end, target_y)]);
                pen.text("strong halo", ((start + end) / 2.0, 14.0), &order);
                pen.text("small halo", ((start + end) / 2.0, 34.0), reason);
            }
            // The closing arrow runs back below the row of cards.
            Layout::Wide => {
                let start = (source.top_left.x + source.bottom_right.x) / 2.0;
                let end = (target.top_left.x + target.bottom_right.x) / 2.0;
                let y = self.bottom() + 34.0;
                pen.arrow_path(&[
                    (start, source.bottom_right.y + 2.0),
                    (start, y),
                    (end, y),
                    (end, target.bottom_right.y + 2.0),
                ]);
                pen.text(
                    "strong halo",
                    ((start + end) / 2.0, y + 24.0),
                    &closing_label,
                );
            }
            Layout::Narrow if !closes_cycle => {
                let x = source.top_left.x + 30.0;
                let start = source.bottom_right.y + 2.0;
                let end = target.top_left.y - 2.0;
                pen.arrow_path(&[(x, start), (x, end)]);
                let middle = (start + end) / 2.0;
                pen.text("strong start", (x + 18.0, middle - 10.0), &order);
                pen.text("small start", (x + 18.0, middle + 9.0), reason);
            }
            // The closing arrow runs back to the right of the column of cards.
            Layout::Narrow => {
                let card_right = source.bottom_right.x + 2.0;
                let x = 346.0;
                pen.arrow_path(&[
                    (card_right, source_y),
                    (x, source_y),
                    (x, target_y),
                    (card_right, target_y),
                ]);
                let lines = wrap(&closing_label, pen.font_size, 150.0);
                for (line_index, line) in lines.iter().enumerate() {
                    let y_offset = (line_index as f64 - (lines.len() as f64 - 1.0) / 2.0) * 17.0;
                    pen.text(
                        "strong end halo",
                        (x - 12.0, source.top_left.y - 31.0 + y_offset),
                        line,
                    );
                }
            }
        }
    }
}

fn transaction_name(index: usize) -> String {
    format!("T{}", index + 1)
}
