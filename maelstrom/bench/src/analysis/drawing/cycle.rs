//! Draws a dependency cycle of transactions. Each arrow orders one transaction before the next, and the last arrow
//! closes the cycle.

use crate::explanation::{Tone, Transaction};

use super::Layout;
use super::pen::{self, Pen, Point, width, wrap};

/// The height of a transaction card's header, in pixels.
const HEADER_HEIGHT: f64 = 46.0;

/// Draws a cycle.
pub(super) fn draw(transactions: &[Transaction], title: &str, layout: Layout) -> String {
    let plan = CycleLayout::new(transactions, layout);
    pen::draw(plan.size(), title, layout, |pen| {
        for number in 0..transactions.len() {
            plan.transaction(pen, number);
        }
        for number in 0..transactions.len() {
            let is_last = number + 1 == transactions.len();
            let tone = if is_last {
                Tone::Wrong
            } else {
                Tone::Established
            };
            pen.event(number, tone, |pen| plan.arrow(pen, number));
        }
    })
}

/// The bounding box of a transaction.
struct Card {
    from: Point,
    to: Point,
}

struct CycleLayout<'a> {
    transactions: &'a [Transaction],
    layout: Layout,
    cards: Vec<Card>,
    row: f64,
}

impl<'a> CycleLayout<'a> {
    fn new(transactions: &'a [Transaction], layout: Layout) -> CycleLayout<'a> {
        let row = layout.pick(38.0, 34.0);
        let height =
            |transaction: &Transaction| HEADER_HEIGHT + row * transaction.parts.len() as f64 + 10.0;
        let mut cards = Vec::new();
        match layout {
            Layout::Wide => {
                let count = transactions.len() as f64;
                let gap = if count > 3.0 { 130.0 } else { 170.0 };
                let card = ((1200.0 - gap * (count - 1.0)) / count).clamp(235.0, 340.0);
                let step = ((1200.0 - card) / (count - 1.0)).max(card + gap);
                for (number, transaction) in transactions.iter().enumerate() {
                    let from = Point::new(4.0 + step * number as f64, 54.0);
                    let to = Point::new(from.x + card, from.y + height(transaction));
                    cards.push(Card { from, to });
                }
            }
            Layout::Narrow => {
                let mut y = 8.0;
                for transaction in transactions {
                    let from = Point::new(4.0, y);
                    let to = Point::new(318.0, y + height(transaction));
                    y = to.y + 62.0;
                    cards.push(Card { from, to });
                }
            }
        }
        CycleLayout {
            transactions,
            layout,
            cards,
            row,
        }
    }

    fn bottom(&self) -> f64 {
        self.cards.iter().map(|card| card.to.y).fold(0.0, f64::max)
    }

    fn size(&self) -> (f64, f64) {
        let last = self.cards.last().map_or(0.0, |card| card.to.x);
        self.layout.pick(
            (last + 6.0, self.bottom() + 86.0),
            (360.0, self.bottom() + 8.0),
        )
    }

    fn transaction(&self, pen: &mut Pen<'_>, number: usize) {
        let (transaction, card) = (&self.transactions[number], &self.cards[number]);
        pen.rect("card", card.from, card.to, 9.0);
        let header_y = card.from.y + 24.0;
        pen.text("name start", (card.from.x + 14.0, header_y), &name(number));
        pen.text(
            "small end",
            (card.to.x - 14.0, header_y),
            &transaction.client,
        );
        for (number, part) in transaction.parts.iter().enumerate() {
            let y = card.from.y + HEADER_HEIGHT + self.row * (number as f64 + 0.5);
            let [from, to] = [card.from.x + 7.0, card.to.x - 7.0];
            for &event in &part.events {
                pen.event(event, Tone::Established, |pen| {
                    let half_size = self.row / 2.0 - 3.0;
                    pen.rect("span", (from, y - half_size), (to, y + half_size), 6.0);
                });
            }
            let class = if part.events.is_empty() {
                "small start"
            } else {
                "start"
            };
            pen.text(class, (from + 9.0, y), &part.text);
            if let (Some(unseen), Some(&event)) = (&part.unseen, part.events.first()) {
                let half_size = width(unseen, pen.size) / 2.0 + 9.0;
                let after = from + 9.0 + width(&part.text, pen.size) + half_size + 10.0;
                let at = Point::new(after.min(to - half_size - 4.0), y);
                pen.event(event, Tone::Missing, |pen| {
                    pen.token(at, unseen);
                });
            }
        }
    }

    /// Returns the y coordinate at which an event's arrow attaches to a transaction. This is the row of the
    /// micro-operation that proves the dependency.
    fn arrow_y(&self, transaction: usize, event: usize) -> f64 {
        let top = self.cards[transaction].from.y;
        let mut parts = self.transactions[transaction].parts.iter();
        let part = parts.position(|part| part.events.contains(&event));
        part.map_or(top + HEADER_HEIGHT / 2.0, |part| {
            top + HEADER_HEIGHT + self.row * (part as f64 + 0.5)
        })
    }

    /// Draws the arrow from a transaction to the next one, labeled with the reason for that order.
    fn arrow(&self, pen: &mut Pen<'_>, number: usize) {
        let next = (number + 1) % self.cards.len();
        let [a, b] = [number, next].map(|number| &self.cards[number]);
        let [from, to] = [number, next].map(|transaction| self.arrow_y(transaction, number));
        let reason = &self.transactions[number].reason;
        let order = format!("{} before {}", name(number), name(next));
        let closing_label = format!("but {order}: {reason}");
        match (self.layout, next == 0) {
            (Layout::Wide, false) => {
                let (begin, end) = (a.to.x + 2.0, b.from.x - 2.0);
                pen.path(&[(begin, from), (end, to)]);
                pen.text("strong halo", ((begin + end) / 2.0, 14.0), &order);
                pen.text("small halo", ((begin + end) / 2.0, 34.0), reason);
            }
            (Layout::Wide, true) => {
                let [begin, end] = [a, b].map(|card| (card.from.x + card.to.x) / 2.0);
                let y = self.bottom() + 34.0;
                pen.path(&[
                    (begin, a.to.y + 2.0),
                    (begin, y),
                    (end, y),
                    (end, b.to.y + 2.0),
                ]);
                pen.text(
                    "strong halo",
                    ((begin + end) / 2.0, y + 24.0),
                    &closing_label,
                );
            }
            (Layout::Narrow, false) => {
                let (x, begin, end) = (a.from.x + 30.0, a.to.y + 2.0, b.from.y - 2.0);
                pen.path(&[(x, begin), (x, end)]);
                let middle = (begin + end) / 2.0;
                pen.text("strong start", (x + 18.0, middle - 10.0), &order);
                pen.text("small start", (x + 18.0, middle + 9.0), reason);
            }
            (Layout::Narrow, true) => {
                let (edge, x) = (a.to.x + 2.0, 346.0);
                pen.path(&[(edge, from), (x, from), (x, to), (edge, to)]);
                let lines = wrap(&closing_label, pen.size, 150.0);
                for (number, line) in lines.iter().enumerate() {
                    let y_offset = (number as f64 - (lines.len() as f64 - 1.0) / 2.0) * 17.0;
                    pen.text(
                        "strong end halo",
                        (x - 12.0, a.from.y - 31.0 + y_offset),
                        line,
                    );
                }
            }
        }
    }
}

fn name(transaction: usize) -> String {
    format!("T{}", transaction + 1)
}
