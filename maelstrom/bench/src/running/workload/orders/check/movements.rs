//! Computes bounds on each product's stock at any moment.
//!
//! Between its first request and its first reply, an operation may or may not have taken effect. The lower bound is
//! therefore certain restocks minus possible orders, and the upper bound is possible restocks minus certain orders.
//! Both are prefix sums over the history.

use std::collections::BTreeMap;

use super::ledger::{Decision, Ledger, Line, Moment, Reading};

/// A running total, indexed by position in the history.
#[derive(Clone, Debug, Default)]
pub(super) struct RunningTotal(Vec<(Moment, i64)>);

impl RunningTotal {
    fn of(mut changes: Vec<(Moment, i64)>) -> RunningTotal {
        changes.sort();
        let mut sum = 0;
        for (_, change) in &mut changes {
            sum += *change;
            *change = sum;
        }
        RunningTotal(changes)
    }

    fn before(&self, moment: Moment) -> i64 {
        let count = self.0.partition_point(|(at, _)| *at < moment);
        count.checked_sub(1).map_or(0, |last| self.0[last].1)
    }
}

/// A quantity for which a running total is kept.
#[derive(Clone, Copy)]
pub(super) enum Flow {
    RestocksPossible,
    RestocksCertain,
    SalesPossible,
    SalesCertain,
    OrdersPossible,
    OrdersCertain,
    /// The quantity requested by orders that may have reached the shop, whatever their outcome.
    Demand,
    /// The part of the demand that is known to have been rejected.
    DemandRejected,
}

/// The running total of each [`Flow`] for one product.
#[derive(Clone, Debug, Default)]
pub(super) struct Movements([RunningTotal; 8]);

impl Movements {
    /// Returns the movements of every product.
    pub fn of<'a>(ledger: &Ledger<'a>) -> BTreeMap<&'a str, Movements> {
        let mut changes: BTreeMap<&str, [Vec<(Moment, i64)>; 8]> = BTreeMap::new();
        let mut add_change = |product, flow: Flow, at: Option<Moment>, change| {
            let changes: &mut [Vec<_>; 8] = changes.entry(product).or_default();
            changes[flow as usize].extend(at.map(|at| (at, change)));
        };
        for restock in ledger.restocks.values() {
            let (product, quantity) = (restock.product, restock.quantity);
            let (first_invoked, answered) = (
                restock.requests.possible_from(),
                restock.requests.answered_at(),
            );
            add_change(product, Flow::RestocksPossible, first_invoked, quantity);
            add_change(product, Flow::RestocksCertain, answered, quantity);
        }
        for order in ledger.orders.values() {
            let first_invoked = order.requests.possible_from();
            let possible = first_invoked.filter(|_| order.may_be_accepted());
            let certain = order.decided_as(Decision::Accepted);
            let rejected = order
                .decided_as(Decision::Rejected)
                .filter(|_| first_invoked.is_some());
            for &Line { product, quantity } in &order.lines {
                add_change(product, Flow::SalesPossible, possible, quantity);
                add_change(product, Flow::SalesCertain, certain, quantity);
                add_change(product, Flow::OrdersPossible, possible, 1);
                add_change(product, Flow::OrdersCertain, certain, 1);
                add_change(product, Flow::Demand, first_invoked, quantity);
                add_change(product, Flow::DemandRejected, rejected, quantity);
            }
        }
        let totals = changes.into_iter();
        totals
            .map(|(product, changes)| (product, Movements(changes.map(RunningTotal::of))))
            .collect()
    }

    /// Returns the total of the changes before a moment.
    pub fn before(&self, moment: Moment, flow: Flow) -> i64 {
        self.0[flow as usize].before(moment)
    }

    /// Returns the minimum and maximum stock that a read can return.
    fn bounds(&self, reading: &Reading<'_>) -> (i64, i64) {
        let (begin, end) = (reading.invocation.index, reading.completion.index);
        let least =
            self.before(begin, Flow::RestocksCertain) - self.before(end, Flow::SalesPossible);
        let most =
            self.before(end, Flow::RestocksPossible) - self.before(begin, Flow::SalesCertain);
        (least.max(0), most)
    }

    /// Returns the minimum stock during an interval, assuming that every concurrent order took its full quantity. The
    /// order being checked, whose quantity is `own`, is excluded.
    pub fn least_within(&self, begin: Moment, end: Moment, own: i64) -> i64 {
        let taken = self.before(end, Flow::Demand) - self.before(begin, Flow::DemandRejected) - own;
        self.before(begin, Flow::RestocksCertain) - taken
    }

    /// Returns the minimum and maximum of each counter in a final statistics read.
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

/// If a read is out of bounds, returns its stock, a description of the bounds, and the bounds. Otherwise returns
/// `None`.
pub(super) fn out_of_bounds(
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
