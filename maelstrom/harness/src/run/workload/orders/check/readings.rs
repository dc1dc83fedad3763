//! Checks the replies to `stock` and `statistics` requests in the orders workload.
//!
//! A `Ledger` summarizes the history's orders and restock operations. Any of these may be concurrent with a read, or
//! may have an unknown outcome. The checks therefore accept any result between a lower and an upper bound.

use std::collections::BTreeMap;

use super::CATALOG;
use super::ledger::{Decision, Ledger, Order};
use super::movements::{BoundsViolation, StockTotals, find_bounds_violation};
use crate::run::check::findings::{Example, Findings, cite_without_process};

/// Reports each `stock` reply whose value is out of bounds.
///
/// For a final read (one at the end of the run), this function also looks for a cause: either a restock was lost, or a
/// retried request was counted twice. If neither explains the value, the anomaly is called a *leak*.
pub(super) fn check_stock_reads(
    findings: &mut Findings,
    ledger: &Ledger<'_>,
    totals_by_product: &BTreeMap<&str, StockTotals>,
) {
    let mut by_anomaly: BTreeMap<&str, Vec<Example>> = BTreeMap::new();
    for (product, reads) in &ledger.stock_reads {
        for read in reads {
            let Some(violation) = find_bounds_violation(totals_by_product, product, read) else {
                continue;
            };
            let node = read.node();
            let location = cite_without_process(read.completion);
            let stock = violation.stock;
            let bounds_text = violation.describe_bounds();
            let description =
                format!("{node} reported a stock of {stock} for {product}, but {bounds_text}");
            let (anomaly, text) = if read.invocation.is_final() {
                let (anomaly, likely_cause) = diagnose_final_stock(ledger, product, violation);
                (
                    anomaly,
                    format!("at the end {description}: {likely_cause} ({location})"),
                )
            } else {
                ("stock-out-of-bounds", format!("{description} ({location})"))
            };
            let operations = [read.invocation.index, read.completion.index];
            let example = Example::new(text, operations);
            by_anomaly.entry(anomaly).or_default().push(example);
        }
    }
    let anomalies = [
        "counted-twice",
        "lost-restock",
        "leak",
        "stock-out-of-bounds",
    ];
    CATALOG.report_all(findings, by_anomaly, &anomalies);
}

/// Diagnoses a final read whose `stock` value is outside `min..=max`. Returns the name of the most likely anomaly, and
/// a description of the surplus or deficit.
fn diagnose_final_stock(
    ledger: &Ledger<'_>,
    product: &str,
    BoundsViolation { stock, min, max }: BoundsViolation,
) -> (&'static str, String) {
    let restocks = || {
        ledger
            .restocks
            .iter()
            .filter(|(_, restock)| restock.product == product)
    };
    if stock > max {
        let surplus = stock - max;
        let retried_restock = restocks()
            .find(|(_, restock)| restock.attempts.has_retries() && restock.quantity == surplus);
        return match retried_restock {
            Some((id, _)) => (
                "counted-twice",
                format!("{surplus} too many, which equals the repeated restock {id}"),
            ),
            None => ("leak", format!("{surplus} too many")),
        };
    }
    let deficit = min - stock;
    let matches_deficit = |order: &Order<'_>| {
        order
            .lines
            .iter()
            .any(|line| line.product == product && line.quantity == deficit)
    };
    let retried_order = ledger.orders.iter().find(|(_, order)| {
        order.attempts.has_retries()
            && order.evidence_for(Decision::Accepted).is_some()
            && matches_deficit(order)
    });
    let lost_restock = restocks().find(|(_, restock)| {
        restock.quantity == deficit && restock.attempts.first_reply_index().is_some()
    });
    match (lost_restock, retried_order) {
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

/// Compares the `statistics` replies with the accepted orders, and reports any mismatch. Each reply has two counters for
/// a product: the number of accepted orders and the number of units sold.
pub(super) fn check_statistics(
    findings: &mut Findings,
    ledger: &Ledger<'_>,
    totals_by_product: &BTreeMap<&str, StockTotals>,
) {
    let empty_totals = StockTotals::default();
    let mut examples = Vec::new();
    for (product, reads) in &ledger.statistics_reads {
        let product_totals = totals_by_product.get(product).unwrap_or(&empty_totals);
        for read in reads {
            for (name, min, max) in product_totals.statistics_bounds(read) {
                let count = read.integer_field(name);
                if !(min..=max).contains(&count) {
                    let node = read.node();
                    let location = cite_without_process(read.completion);
                    let expected = if min == max {
                        min.to_string()
                    } else {
                        format!("between {min} and {max}")
                    };
                    let when = if read.invocation.is_final() {
                        "at the end "
                    } else {
                        ""
                    };
                    examples.push(Example::new(
                        format!(
                            "{when}{node} counted {count} {name} of {product}, but there were {expected} ({location})"
                        ),
                        [read.invocation.index, read.completion.index],
                    ));
                }
            }
        }
    }
    CATALOG.report(findings, "wrong-statistics", examples);
}
