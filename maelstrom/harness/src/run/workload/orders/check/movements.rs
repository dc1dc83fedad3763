//! Computes bounds on each product's stock at any point in the history. A restock increases the stock, and a sale (an
//! accepted order) decreases it.
//!
//! A restock or sale counts as *possible* once its first request has been sent, because it may take effect at any time
//! after that. It counts as *certain* once a successful reply has arrived. Every certain operation thus also counts as
//! possible.
//!
//! The stock is at least the certain restocks minus the possible sales. It is at most the possible restocks minus the
//! certain sales. Each of these four terms is a running total over the history.

use std::cmp::Ordering;
use std::collections::BTreeMap;

use super::ledger::{CompletedRead, Decision, HistoryIndex, Ledger, Line};

/// A running total. Each pair holds the history index of a change, and the total after that change.
#[derive(Clone, Debug, Default)]
pub(super) struct RunningTotal(Vec<(HistoryIndex, i64)>);

impl RunningTotal {
    fn from_changes(mut changes: Vec<(HistoryIndex, i64)>) -> RunningTotal {
        changes.sort();
        let mut sum = 0;
        for (_, change) in &mut changes {
            sum += *change;
            *change = sum;
        }
        RunningTotal(changes)
    }

    fn total_before(&self, index: HistoryIndex) -> i64 {
        let count = self.0.partition_point(|(position, _)| *position < index);
        self.0[..count].last().map_or(0, |(_, total)| *total)
    }
}

/// What a running total counts. Restocks and sales are counted in units of the product. `PossibleOrders` and
/// `CertainOrders` count how many accepted orders include the product.
#[derive(Clone, Copy)]
pub(super) enum TotalKind {
    PossibleRestocks,
    CertainRestocks,
    PossibleSales,
    CertainSales,
    PossibleOrders,
    CertainOrders,
    /// The units requested by all orders that may have been processed, including rejected orders.
    Demand,
    /// The part of the demand that is known to have been rejected.
    RejectedDemand,
}

/// The number of variants of [`TotalKind`].
const TOTAL_KIND_COUNT: usize = 8;

/// The running total of each [`TotalKind`] for one product.
#[derive(Clone, Debug, Default)]
pub(super) struct StockTotals([RunningTotal; TOTAL_KIND_COUNT]);

impl StockTotals {
    /// Computes the running totals for every product.
    pub(super) fn per_product<'a>(ledger: &Ledger<'a>) -> BTreeMap<&'a str, StockTotals> {
        let mut changes: BTreeMap<&str, [Vec<(HistoryIndex, i64)>; TOTAL_KIND_COUNT]> =
            BTreeMap::new();
        let mut add_change = |product, kind: TotalKind, position: Option<HistoryIndex>, change| {
            let changes: &mut [Vec<_>; TOTAL_KIND_COUNT] = changes.entry(product).or_default();
            if let Some(position) = position {
                changes[kind as usize].push((position, change));
            }
        };
        for restock in ledger.restocks.values() {
            let product = restock.product;
            let quantity = restock.quantity;
            let first_invocation = restock.attempts.earliest_effect_index();
            let first_reply = restock.attempts.first_reply_index();
            add_change(
                product,
                TotalKind::PossibleRestocks,
                first_invocation,
                quantity,
            );
            add_change(product, TotalKind::CertainRestocks, first_reply, quantity);
        }
        for order in ledger.orders.values() {
            let first_invocation = order.attempts.earliest_effect_index();
            let possible_since = if order.may_be_accepted() {
                first_invocation
            } else {
                None
            };
            let certain_since = order.decision_index(Decision::Accepted);
            let rejected_since = if first_invocation.is_some() {
                order.decision_index(Decision::Rejected)
            } else {
                None
            };
            for &Line { product, quantity } in &order.lines {
                add_change(product, TotalKind::PossibleSales, possible_since, quantity);
                add_change(product, TotalKind::CertainSales, certain_since, quantity);
                add_change(product, TotalKind::PossibleOrders, possible_since, 1);
                add_change(product, TotalKind::CertainOrders, certain_since, 1);
                add_change(product, TotalKind::Demand, first_invocation, quantity);
                add_change(product, TotalKind::RejectedDemand, rejected_since, quantity);
            }
        }
        changes
            .into_iter()
            .map(|(product, changes)| {
                (
                    product,
                    StockTotals(changes.map(RunningTotal::from_changes)),
                )
            })
            .collect()
    }

    /// Returns the running total for `kind` just before the history entry at `index`.
    pub(super) fn total_before(&self, index: HistoryIndex, kind: TotalKind) -> i64 {
        self.0[kind as usize].total_before(index)
    }

    /// Returns the minimum and maximum stock that a read can return.
    fn stock_bounds(&self, read: &CompletedRead<'_>) -> (i64, i64) {
        let start = read.invocation.index;
        let end = read.completion.index;
        let min = self.total_before(start, TotalKind::CertainRestocks)
            - self.total_before(end, TotalKind::PossibleSales);
        let max = self.total_before(end, TotalKind::PossibleRestocks)
            - self.total_before(start, TotalKind::CertainSales);
        (min.max(0), max)
    }

    /// Returns the lowest stock that could have been available to an order between `start` and `end`. Assumes that
    /// every concurrent order took all the units that it requested. `own_quantity` is the number of units that the
    /// order itself requested. Those units are not subtracted from the stock.
    pub(super) fn min_stock_between(
        &self,
        start: HistoryIndex,
        end: HistoryIndex,
        own_quantity: i64,
    ) -> i64 {
        let competing_demand = self.total_before(end, TotalKind::Demand)
            - self.total_before(start, TotalKind::RejectedDemand)
            - own_quantity;
        self.total_before(start, TotalKind::CertainRestocks) - competing_demand
    }

    /// Returns the bounds on a product's statistics. There are two counters: the number of accepted orders and the number
    /// of units sold. Each is returned as `(name, min, max)`. Statistics are eventually consistent, so only a final read
    /// must count any order.
    pub(super) fn statistics_bounds(
        &self,
        read: &CompletedRead<'_>,
    ) -> [(&'static str, i64, i64); 2] {
        let start = read.invocation.index;
        let end = read.completion.index;
        let bounds = |name, certain, possible| {
            let min = if read.invocation.is_final() {
                self.total_before(start, certain)
            } else {
                0
            };
            (name, min, self.total_before(end, possible))
        };
        [
            bounds(
                "orders",
                TotalKind::CertainOrders,
                TotalKind::PossibleOrders,
            ),
            bounds("sold", TotalKind::CertainSales, TotalKind::PossibleSales),
        ]
    }
}

/// A read of a product's stock whose result is outside `min..=max`.
#[derive(Clone, Copy)]
pub(super) struct BoundsViolation {
    pub stock: i64,
    pub min: i64,
    pub max: i64,
}

impl BoundsViolation {
    pub(super) fn describe_bounds(self) -> String {
        let BoundsViolation { min, max, .. } = self;
        match min.cmp(&max) {
            Ordering::Less => format!("it must be between {min} and {max}"),
            Ordering::Equal => format!("it must be {min}"),
            Ordering::Greater => "no value is possible".to_owned(),
        }
    }
}

/// Checks a read of a product's stock. Returns `None` if the result is within the bounds.
pub(super) fn find_bounds_violation(
    totals_by_product: &BTreeMap<&str, StockTotals>,
    product: &str,
    read: &CompletedRead<'_>,
) -> Option<BoundsViolation> {
    let product_totals = totals_by_product.get(product);
    let stock = read.integer_field("stock");
    let (min, max) = product_totals.map_or((0, 0), |totals| totals.stock_bounds(read));
    let is_within_bounds = (min..=max).contains(&stock);
    (!is_within_bounds).then_some(BoundsViolation { stock, min, max })
}
