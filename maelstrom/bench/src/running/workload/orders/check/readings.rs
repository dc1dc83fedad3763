//! Checks the reads of stock and statistics.

use std::collections::BTreeMap;

use super::MEANINGS;
use super::ledger::{Decision, Ledger, Order};
use super::movements::{Movements, out_of_bounds};
use crate::check::findings::{Example, Findings, place};

/// Reports stock reads that are outside the possible bounds. A wrong final read gets a more specific anomaly: units
/// were lost, counted twice, or never released.
pub(super) fn stock(
    found: &mut Findings,
    ledger: &Ledger<'_>,
    movements: &BTreeMap<&str, Movements>,
) {
    let mut by_anomaly: BTreeMap<&str, Vec<Example>> = BTreeMap::new();
    for (product, readings) in &ledger.stocks {
        for reading in readings {
            let Some((stock, range, bounds)) = out_of_bounds(movements, product, reading) else {
                continue;
            };
            let (node, place) = (reading.node(), place(reading.completion));
            let description =
                format!("{node} reported a stock of {stock} for {product}, but {range}");
            let (anomaly, text) = match reading.invocation.is_final() {
                true => {
                    let (anomaly, likely_cause) = explain(ledger, product, stock, bounds);
                    (
                        anomaly,
                        format!("at the end {description}: {likely_cause} ({place})"),
                    )
                }
                false => ("stock-out-of-bounds", format!("{description} ({place})")),
            };
            let operations = [reading.invocation.index, reading.completion.index];
            let example = Example::new(text, operations);
            by_anomaly.entry(anomaly).or_default().push(example);
        }
    }
    let order = [
        "counted-twice",
        "lost-restock",
        "leak",
        "stock-out-of-bounds",
    ];
    MEANINGS.add_all(found, by_anomaly, &order);
}

/// Returns the most likely anomaly behind a wrong final stock, and a description.
fn explain(
    ledger: &Ledger<'_>,
    product: &str,
    stock: i64,
    (least, most): (i64, i64),
) -> (&'static str, String) {
    let restocks = || {
        let restocks = ledger.restocks.iter();
        restocks.filter(|(_, restock)| restock.product == product)
    };
    if stock > most {
        let surplus = stock - most;
        let duplicate = restocks()
            .find(|(_, restock)| restock.requests.are_repeated() && restock.quantity == surplus);
        return match duplicate {
            Some((id, _)) => (
                "counted-twice",
                format!("{surplus} too many, which equals the repeated restock {id}"),
            ),
            None => ("leak", format!("{surplus} too many")),
        };
    }
    let deficit = least - stock;
    let matches_deficit = |order: &Order<'_>| {
        let mut lines = order.lines.iter();
        lines.any(|line| line.product == product && line.quantity == deficit)
    };
    let duplicate = ledger.orders.iter().find(|(_, order)| {
        order.requests.are_repeated()
            && order.decided(Decision::Accepted).is_some()
            && matches_deficit(order)
    });
    let lost = restocks().find(|(_, restock)| {
        restock.quantity == deficit && restock.requests.answered_at().is_some()
    });
    match (lost, duplicate) {
        (Some((id, _)), _) => (
            "lost-restock",
            format!("{deficit} too few, which equals the acknowledged restock {id}"),
        ),
        (None, Some((id, _))) => (
            "counted-twice",
            format!("{deficit} too few, which equals the repeated order {id}"),
        ),
        (None, None) => ("leak", format!("{deficit} too few")),
    }
}

/// Reports final statistics that do not match the accepted orders.
pub(super) fn statistics(
    found: &mut Findings,
    ledger: &Ledger<'_>,
    movements: &BTreeMap<&str, Movements>,
) {
    let no_movements = Movements::default();
    let mut examples = Vec::new();
    for (product, readings) in &ledger.statistics {
        let moves = movements.get(product).unwrap_or(&no_movements);
        let readings = readings.iter();
        for reading in readings.filter(|reading| reading.invocation.is_final()) {
            for (name, least, most) in moves.statistics_bounds(reading) {
                let count = reading.number(name);
                if !(least..=most).contains(&count) {
                    let (node, place) = (reading.node(), place(reading.completion));
                    let expected = if least == most {
                        least.to_string()
                    } else {
                        format!("between {least} and {most}")
                    };
                    examples.push(Example::new(
                        format!(
                            "at the end {node} counted {count} {name} of {product}, but there were {expected} ({place})"
                        ),
                        [reading.invocation.index, reading.completion.index],
                    ));
                }
            }
        }
    }
    MEANINGS.add(found, "wrong-statistics", examples);
}
