//! What each product can have had at any moment.
//!
//! Between the first request and the first answer an effect may or may not have happened. So the
//! stock at a moment has two bounds: certain restocks minus possible orders, and possible restocks
//! minus certain orders. Both are sums over everything before the moment, kept as running totals.

use std::collections::BTreeMap;

use super::ledger::{Decision, Ledger, Line, Moment, Reading};

/// A running total over moments.
#[derive(Clone, Debug, Default)]
pub(super) struct Total(Vec<(Moment, i64)>);

impl Total {
    fn of(mut changes: Vec<(Moment, i64)>) -> Total {
        changes.sort();
        let mut sum = 0;
        for (_, change) in &mut changes {
            sum += *change;
            *change = sum;
        }
        Total(changes)
    }

    fn before(&self, moment: Moment) -> i64 {
        let count = self.0.partition_point(|(at, _)| *at < moment);
        count.checked_sub(1).map_or(0, |last| self.0[last].1)
    }
}

/// What adds up.
#[derive(Clone, Copy)]
pub(super) enum Flow {
    RestocksPossible,
    RestocksCertain,
    SalesPossible,
    SalesCertain,
    OrdersPossible,
    OrdersCertain,
    /// What was asked for by orders that may have been accepted, or were rejected at this moment.
    Demand,
    /// The same of orders whose rejection was known.
    DemandRejected,
}

/// What can have happened to a product: the total of each [`Flow`].
#[derive(Clone, Debug, Default)]
pub(super) struct Movements([Total; 8]);

impl Movements {
    /// The movements of every product.
    pub fn of<'a>(ledger: &Ledger<'a>) -> BTreeMap<&'a str, Movements> {
        let mut changes: BTreeMap<&str, [Vec<(Moment, i64)>; 8]> = BTreeMap::new();
        let mut note = |product, flow: Flow, at: Option<Moment>, change| {
            let changes: &mut [Vec<_>; 8] = changes.entry(product).or_default();
            changes[flow as usize].extend(at.map(|at| (at, change)));
        };
        for restock in ledger.restocks.values() {
            let (product, quantity) = (restock.product, restock.quantity);
            let (begun, answered) = (
                restock.requests.possible_from(),
                restock.requests.answered_at(),
            );
            note(product, Flow::RestocksPossible, begun, quantity);
            note(product, Flow::RestocksCertain, answered, quantity);
        }
        for order in ledger.orders.values() {
            let begun = order.requests.possible_from();
            let possible = begun.filter(|_| order.may_be_accepted());
            let certain = order.decided_as(Decision::Accepted);
            let rejected = order
                .decided_as(Decision::Rejected)
                .filter(|_| begun.is_some());
            for &Line { product, quantity } in &order.lines {
                note(product, Flow::SalesPossible, possible, quantity);
                note(product, Flow::SalesCertain, certain, quantity);
                note(product, Flow::OrdersPossible, possible, 1);
                note(product, Flow::OrdersCertain, certain, 1);
                note(product, Flow::Demand, begun, quantity);
                note(product, Flow::DemandRejected, rejected, quantity);
            }
        }
        let totals = changes.into_iter();
        totals
            .map(|(product, changes)| (product, Movements(changes.map(Total::of))))
            .collect()
    }

    /// The total of the changes before a moment.
    pub fn before(&self, moment: Moment, flow: Flow) -> i64 {
        self.0[flow as usize].before(moment)
    }

    /// The least and the most stock that a reading can show.
    fn bounds(&self, reading: &Reading<'_>) -> (i64, i64) {
        let (begin, end) = (reading.invocation.index, reading.completion.index);
        let least =
            self.before(begin, Flow::RestocksCertain) - self.before(end, Flow::SalesPossible);
        let most =
            self.before(end, Flow::RestocksPossible) - self.before(begin, Flow::SalesCertain);
        (least.max(0), most)
    }

    /// The least stock at any moment of an interval, if every concurrent order took what it asked
    /// for, but for one that asked for `own`.
    pub fn least_within(&self, begin: Moment, end: Moment, own: i64) -> i64 {
        let taken = self.before(end, Flow::Demand) - self.before(begin, Flow::DemandRejected) - own;
        self.before(begin, Flow::RestocksCertain) - taken
    }

    /// The least and the most that statistics can count when they are read in the end.
    pub fn statistics_bounds(&self, reading: &Reading<'_>) -> [(&'static str, i64, i64); 2] {
        let (begin, end) = (reading.invocation.index, reading.completion.index);
        let bounds = |name, certain, possible| {
            (
                name,
                self.before(begin, certain),
                self.before(end, possible),
            )
        };
        [
            bounds("orders", Flow::OrdersCertain, Flow::OrdersPossible),
            bounds("sold", Flow::SalesCertain, Flow::SalesPossible),
        ]
    }
}

/// The stock that a reading shows, if it is impossible, with what is possible: in words, and the least and the most.
pub(super) fn impossible(
    movements: &BTreeMap<&str, Movements>,
    product: &str,
    reading: &Reading<'_>,
) -> Option<(i64, String, (i64, i64))> {
    let (moves, stock) = (movements.get(product), reading.number("stock"));
    let (least, most) = moves.map_or((0, 0), |moves| moves.bounds(reading));
    let range = match (least == most, least > most) {
        (true, _) => format!("it must be {least}"),
        (false, false) => format!("it must be between {least} and {most}"),
        (false, true) => "no value is possible".to_owned(),
    };
    (!(least..=most).contains(&stock)).then_some((stock, range, (least, most)))
}
