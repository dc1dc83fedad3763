//! Finds acceptances and rejections that contradict the bounds on a product's stock.

use std::collections::BTreeMap;

use super::MEANINGS;
use super::ledger::{Decision, Ledger, Line, Moment, Order};
use super::movements::{Flow, Movements};
use crate::check::findings::{Example, Findings, place};
use crate::workload::findings::text;

/// An oversold product, with the stock movements up to the point where it was oversold.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Oversold {
    /// The product.
    pub product: String,
    /// The restocks and accepted orders. The last order exceeded the stock.
    pub movements: Vec<Movement>,
}

/// A restock, or an order that was accepted.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Movement {
    /// The index in the history of the restock's first request, or of the first reply that shows the order as accepted.
    pub operation: usize,
    /// The change in stock.
    pub change: i64,
    /// The id of the order; `None` for a restock.
    pub order: Option<String>,
}

impl Oversold {
    /// Collects the stock movements of a product up to `end`.
    fn until(end: Moment, product: &str, ledger: &Ledger<'_>) -> Oversold {
        let restocks = ledger.restocks.values();
        let restocks = restocks.filter(|restock| restock.product == product);
        let restocks = restocks.filter_map(|restock| {
            Some(Movement {
                operation: restock.requests.possible_from()?,
                change: restock.quantity,
                order: None,
            })
        });
        let orders = ledger.orders.iter().filter_map(|(id, order)| {
            let lines = order.lines.iter().filter(|line| line.product == product);
            Some(Movement {
                operation: order.decided_as(Decision::Accepted)?,
                change: -lines.map(|line| line.quantity).sum::<i64>(),
                order: Some((*id).to_owned()),
            })
        });
        let moves = restocks.chain(orders);
        let mut movements: Vec<Movement> = moves
            .filter(|movement| movement.operation <= end && movement.change != 0)
            .collect();
        movements.sort_by_key(|movement| movement.operation);
        Oversold {
            product: product.to_owned(),
            movements,
        }
    }
}

/// Reports products whose accepted orders exceed the largest quantity that can have been restocked. Returns the first
/// such product.
pub(super) fn oversold(
    found: &mut Findings,
    ledger: &Ledger<'_>,
    movements: &BTreeMap<&str, Movements>,
) -> Option<Oversold> {
    let mut acceptances: Vec<(&str, &str, &Order<'_>, Moment)> = Vec::new();
    for (id, order) in &ledger.orders {
        if let Some(at) = order.decided_as(Decision::Accepted) {
            let products = order.lines.iter().map(|line| line.product);
            acceptances.extend(products.map(|product| (product, *id, order, at)));
        }
    }
    acceptances.sort_by_key(|(product, _, _, at)| (*product, *at));
    let mut examples: BTreeMap<&str, Example> = BTreeMap::new();
    let mut previous: Option<(&str, &str, &Order<'_>)> = None;
    let mut first: Option<Oversold> = None;
    for (product, id, order, at) in acceptances {
        let moves = &movements[product];
        let (sold, restocked) = (
            moves.before(at + 1, Flow::SalesCertain),
            moves.before(at, Flow::RestocksPossible),
        );
        if sold > restocked && !examples.contains_key(product) {
            let mut text = format!(
                "{product} had been restocked with at most {restocked} units when {sold} were sold: {}",
                describe_acceptance(id, order, product)
            );
            let mut operations = vec![at];
            if let Some((_, id, order)) = previous.filter(|(other, _, _)| *other == product) {
                text += &format!("; before it, {}", describe_acceptance(id, order, product));
                operations.extend(order.decided_as(Decision::Accepted));
            }
            examples.insert(product, Example::new(text, operations));
            first.get_or_insert_with(|| Oversold::until(at, product, ledger));
        }
        previous = Some((product, id, order));
    }
    MEANINGS.add(found, "oversold", examples.into_values().collect());
    first
}

fn describe_acceptance(id: &str, order: &Order<'_>, product: &str) -> String {
    let lines = order.lines.iter().filter(|line| line.product == product);
    let quantity: i64 = lines.map(|line| line.quantity).sum();
    match order.decided(Decision::Accepted) {
        Some(evidence) => format!(
            "order {id} for {quantity} was accepted according to {} ({})",
            text(&evidence.completion.value, "node"),
            place(evidence.completion)
        ),
        None => format!("order {id} for {quantity}"),
    }
}

/// Reports rejected orders for which there must have been enough stock.
pub(super) fn unjustified_rejections(
    found: &mut Findings,
    ledger: &Ledger<'_>,
    movements: &BTreeMap<&str, Movements>,
) {
    let mut examples = Vec::new();
    for (id, order) in &ledger.orders {
        let Some(rejection) = order.decided(Decision::Rejected) else {
            continue;
        };
        let Some(begin) = order.requests.possible_from() else {
            continue;
        };
        let end = rejection.completion.index;
        let least =
            |line: &Line<'_>| movements[line.product].least_within(begin, end, line.quantity);
        if !order.lines.is_empty() && order.lines.iter().all(|line| least(line) >= line.quantity) {
            let lines = order.lines.iter().map(|line| {
                let (Line { product, quantity }, least) = (line, least(line));
                format!("{quantity} of {product} (at least {least} in stock)")
            });
            let lines = lines.collect::<Vec<_>>().join(" and ");
            let place = place(rejection.completion);
            examples.push(Example::new(
                format!("order {id} was rejected, although there was always enough stock for {lines} ({place})"),
                [begin, end],
            ));
        }
    }
    MEANINGS.add(found, "unjustified-rejection", examples);
}
