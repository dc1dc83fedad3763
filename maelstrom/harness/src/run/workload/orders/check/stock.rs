//! Finds orders that were accepted although there was too little stock, or rejected although there was enough.
//!
//! An order consists of *lines*, each with a product and a quantity. A client may retry an order or a restock, so each
//! can have several *attempts*. The `Ledger` lists the orders and restocks that appear in the history.

use std::collections::BTreeMap;

use super::CATALOG;
use super::ledger::{Decision, HistoryIndex, Ledger, Line, Order};
use super::movements::{StockTotals, TotalKind};
use crate::run::check::findings::{Example, Findings, cite_without_process};
use crate::run::workload::findings::string_field;

/// A product that was *oversold*: more units were sold than had been restocked.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Oversold {
    /// The product.
    pub product: String,
    /// The product's restocks and accepted orders, up to and including the order that exceeded the stock.
    pub movements: Vec<Movement>,
}

/// A change in a product's stock: either a restock or an accepted order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Movement {
    /// An index into the history. For a restock, it points to the first attempt that may have taken effect. For an
    /// order, it points to the first reply that confirms the order's acceptance.
    pub operation: usize,
    /// The change in stock.
    pub change: i64,
    /// The ID of the order, or `None` for a restock.
    pub order: Option<String>,
}

impl Oversold {
    /// Collects the stock movements of a product, up to and including the history index `end`.
    fn from_ledger(end: HistoryIndex, product: &str, ledger: &Ledger<'_>) -> Oversold {
        let restocks = ledger
            .restocks
            .values()
            .filter(|restock| restock.product == product)
            .filter_map(|restock| {
                Some(Movement {
                    operation: restock.attempts.earliest_effect_index()?,
                    change: restock.quantity,
                    order: None,
                })
            });
        let orders = ledger.orders.iter().filter_map(|(id, order)| {
            let lines = order.lines.iter().filter(|line| line.product == product);
            Some(Movement {
                operation: order.decision_index(Decision::Accepted)?,
                change: -lines.map(|line| line.quantity).sum::<i64>(),
                order: Some((*id).to_owned()),
            })
        });
        let mut movements: Vec<Movement> = restocks
            .chain(orders)
            .filter(|movement| movement.operation <= end && movement.change != 0)
            .collect();
        movements.sort_by_key(|movement| movement.operation);
        Oversold {
            product: product.to_owned(),
            movements,
        }
    }
}

/// One line of an accepted order.
#[derive(Clone, Copy)]
struct Acceptance<'a> {
    product: &'a str,
    id: &'a str,
    order: &'a Order<'a>,
    /// The history index of the first reply that shows the order's acceptance.
    index: HistoryIndex,
}

/// Returns the lines of all accepted orders, sorted by product and then by time.
fn acceptances<'a>(ledger: &'a Ledger<'_>) -> Vec<Acceptance<'a>> {
    let mut acceptances = Vec::new();
    for (id, order) in &ledger.orders {
        let Some(index) = order.decision_index(Decision::Accepted) else {
            continue;
        };
        for line in &order.lines {
            acceptances.push(Acceptance {
                product: line.product,
                id,
                order,
                index,
            });
        }
    }
    acceptances.sort_by_key(|acceptance| (acceptance.product, acceptance.index));
    acceptances
}

/// Reports every oversold product, and returns the first such product. The outcome of some operations is unknown, so
/// the check compares two bounds. A product is oversold if the lower bound on its sales ever exceeds the upper bound on
/// its restocks.
pub(super) fn report_oversold(
    findings: &mut Findings,
    ledger: &Ledger<'_>,
    totals_by_product: &BTreeMap<&str, StockTotals>,
) -> Option<Oversold> {
    let mut examples: BTreeMap<&str, Example> = BTreeMap::new();
    let mut previous_acceptance: Option<Acceptance<'_>> = None;
    let mut first_oversold: Option<Oversold> = None;
    for acceptance in acceptances(ledger) {
        let Acceptance {
            product,
            id,
            order,
            index,
        } = acceptance;
        let product_totals = &totals_by_product[product];
        // Use `index + 1` so that `sold` includes this order.
        let sold = product_totals.total_before(index + 1, TotalKind::CertainSales);
        let restocked = product_totals.total_before(index, TotalKind::PossibleRestocks);
        if sold > restocked && !examples.contains_key(product) {
            let mut text = format!(
                "{product} had been restocked with at most {restocked} units when {sold} were sold: {}",
                describe_acceptance(id, order, product)
            );
            let mut operations = vec![index];
            if let Some(previous) = previous_acceptance
                && previous.product == product
            {
                let description = describe_acceptance(previous.id, previous.order, product);
                text += &format!("; before it, {description}");
                operations.push(previous.index);
            }
            examples.insert(product, Example::new(text, operations));
            first_oversold.get_or_insert_with(|| Oversold::from_ledger(index, product, ledger));
        }
        previous_acceptance = Some(acceptance);
    }
    CATALOG.report(findings, "oversold", examples.into_values().collect());
    first_oversold
}

fn describe_acceptance(id: &str, order: &Order<'_>, product: &str) -> String {
    let lines = order.lines.iter().filter(|line| line.product == product);
    let quantity: i64 = lines.map(|line| line.quantity).sum();
    match order.evidence_for(Decision::Accepted) {
        Some(evidence) => format!(
            "order {id} for {quantity} was accepted according to {} ({})",
            string_field(&evidence.completion.value, "node"),
            cite_without_process(evidence.completion)
        ),
        None => format!("order {id} for {quantity}"),
    }
}

/// Reports the orders that were rejected even though enough stock was available the whole time.
pub(super) fn report_unjustified_rejections(
    findings: &mut Findings,
    ledger: &Ledger<'_>,
    totals_by_product: &BTreeMap<&str, StockTotals>,
) {
    let mut examples = Vec::new();
    for (id, order) in &ledger.orders {
        let Some(rejection) = order.evidence_for(Decision::Rejected) else {
            continue;
        };
        let Some(start) = order.attempts.earliest_effect_index() else {
            continue;
        };
        let end = rejection.completion.index;
        // The lowest stock that this order could have found. The last argument excludes the order's own demand.
        let min_stock = |line: &Line<'_>| {
            totals_by_product[line.product].min_stock_between(start, end, line.quantity)
        };
        let is_in_stock = |line: &Line<'_>| min_stock(line) >= line.quantity;
        if !order.lines.is_empty() && order.lines.iter().all(is_in_stock) {
            let lines = order
                .lines
                .iter()
                .map(|line| {
                    let Line { product, quantity } = line;
                    let min = min_stock(line);
                    format!("{quantity} of {product} (at least {min} in stock)")
                })
                .collect::<Vec<_>>()
                .join(" and ");
            let location = cite_without_process(rejection.completion);
            examples.push(Example::new(
                format!("order {id} was rejected, although there was always enough stock for {lines} ({location})"),
                [start, end],
            ));
        }
    }
    CATALOG.report(findings, "unjustified-rejection", examples);
}
