//! The checker for the `orders` workload, in which clients restock products, place orders and pay for them. An order's
//! *decision* is whether it was accepted or rejected.
//!
//! The [`ledger`] module indexes the history by the IDs of orders, restocks and payments. The [`movements`] module
//! computes lower and upper bounds on each product's stock throughout the history. The remaining modules check these
//! properties:
//!
//! - [`stock`] and [`readings`]: every decision and every read of the stock is consistent with those bounds.
//! - [`decisions`]: once a decision or payment is acknowledged, later reads see it, and it never changes.
//! - [`agreement`]: all nodes agree at the end.
//! - [`linear`]: the operations on each order are linearizable. The operations on a product must be linearizable too,
//!   but this is checked only if all of their outcomes are known.

mod agreement;
mod decisions;
#[cfg(test)]
mod exhaustive;
mod ledger;
mod linear;
mod movements;
mod readings;
mod stock;

#[cfg(test)]
mod tests;

use std::time::Duration;

use self::decisions::OrderAnomalies;
use self::ledger::{Decision, Ledger};
use self::movements::StockTotals;
pub(crate) use self::stock::Oversold;
use crate::chart::{Chart, Mark, Series};
use crate::cluster::trace::{fault_intervals, latencies};
use crate::history::{History, Kind};
use crate::run::check::Figure;
use crate::run::check::findings::Findings;
use crate::run::workload::Settings;
use crate::run::workload::findings::{
    AnomalyCatalog, Report, impl_analysis_from_report, optional_metric,
};

const CATALOG: AnomalyCatalog = AnomalyCatalog::for_workload("orders");

/// The result of the orders checker.
#[derive(Clone, Debug)]
pub struct OrdersAnalysis {
    report: Report,
    oversold: Option<Oversold>,
}

/// Checks a history of the orders workload.
pub(super) fn check(history: &History, _: &Settings) -> OrdersAnalysis {
    let ledger = Ledger::from_history(history);
    let totals = StockTotals::per_product(&ledger);
    let mut findings = Findings::default();
    findings.add_malformed_replies(history);
    let oversold = stock::report_oversold(&mut findings, &ledger, &totals);
    let order_anomalies = OrderAnomalies::find(&ledger);
    let orders_are_consistent = order_anomalies.is_empty();
    order_anomalies.report(&mut findings);
    readings::check_stock_reads(&mut findings, &ledger, &totals);
    stock::report_unjustified_rejections(&mut findings, &ledger, &totals);
    agreement::check(&mut findings, history, &ledger);
    readings::check_statistics(&mut findings, &ledger, &totals);
    // The linearizability searches run last. The search on orders is skipped if `OrderAnomalies::find` found an
    // anomaly. The search on products is skipped if any check found one.
    if orders_are_consistent {
        linear::check_orders(&mut findings, &ledger);
    }
    if findings.all().is_empty() {
        linear::check_products(&mut findings, &ledger);
    }
    let count_orders = |decision| {
        ledger
            .orders
            .values()
            .filter(|order| order.evidence_for(decision).is_some())
            .count()
    };
    let accepted_count = count_orders(Decision::Accepted);
    let rejected_count = count_orders(Decision::Rejected);
    // If nothing was sold, the absence of overselling proves nothing.
    let untested_reason = (accepted_count == 0).then(|| {
        format!("no order was accepted ({rejected_count} were rejected): nothing was sold, so nothing was tested")
    });
    let order_latencies = history.ok_latencies(Some("order"));
    let latency_metric =
        |name: &str, quantile| optional_metric(name, order_latencies.quantile_ms(quantile));
    let mut report = Report::new(&findings, untested_reason, charts(history, &ledger));
    // A `Figure` is a named metric.
    report.metrics = vec![
        Figure::new("orders-per-second", orders_per_second(history)),
        Figure::new("accepted", accepted_count as f64),
        Figure::new("rejected", rejected_count as f64),
        latency_metric("order-median-ms", 0.5),
        latency_metric("order-p99-ms", 0.99),
        Figure::new("anomaly-kinds", findings.all().len() as f64),
    ];
    OrdersAnalysis { report, oversold }
}

impl_analysis_from_report!(OrdersAnalysis, requires_complete_run: "no-final-answer");

impl OrdersAnalysis {
    /// Returns the first product that was oversold.
    pub(crate) fn oversold(&self) -> Option<&Oversold> {
        self.oversold.as_ref()
    }
}

/// Returns the number of answered orders per second during the main phase, which precedes the run's final reads.
fn orders_per_second(history: &History) -> f64 {
    let main_phase_ops = || history.clients().filter(|op| !op.is_final());
    let end = main_phase_ops().map(|op| op.time).max().unwrap_or_default();
    let order_count = main_phase_ops()
        .filter(|op| op.f == "order" && op.kind == Kind::Ok)
        .count();
    if end.is_zero() {
        0.0
    } else {
        order_count as f64 / end.as_secs_f64()
    }
}

/// Returns a product's stock over time. A restock or a sale counts from its first reply.
fn stock_series(history: &History, ledger: &Ledger<'_>, product: &str) -> Series {
    let time_of = |index: usize| history.get(index).map_or_default(|op| op.time);
    let mut changes: Vec<(Duration, i64)> = Vec::new();
    for restock in ledger.restocks.values().filter(|r| r.product == product) {
        if let Some(index) = restock.attempts.first_reply_index() {
            changes.push((time_of(index), restock.quantity));
        }
    }
    for order in ledger.orders.values() {
        for line in order.lines.iter().filter(|line| line.product == product) {
            if let Some(index) = order.decision_index(Decision::Accepted) {
                changes.push((time_of(index), -line.quantity));
            }
        }
    }
    changes.sort();
    let mut stock = 0;
    let mut points = Vec::new();
    for (time, change) in changes {
        stock += change;
        points.push((time, stock as f64));
    }
    Series {
        name: product.to_owned(),
        points,
        stepped: true,
    }
}

/// Returns two charts. The first shows each product's stock over time. The second compares the latency of orders during
/// faults with their latency at other times.
fn charts(history: &History, ledger: &Ledger<'_>) -> Vec<Chart> {
    let series = ledger
        .products()
        .into_iter()
        .map(|product| stock_series(history, ledger, product))
        .collect();
    let rejections = ledger.orders.iter().filter_map(|(id, order)| {
        let rejection = order.evidence_for(Decision::Rejected)?;
        Some(Mark {
            at: rejection.completion.time,
            label: format!("order {id} rejected"),
            operation: Some(rejection.completion.index),
        })
    });
    vec![
        Chart::Lines {
            title: "Stock, as restocks and accepted orders were answered".to_owned(),
            unit: "pieces".to_owned(),
            series,
            marks: rejections.collect(),
        },
        latencies(
            "Latency of orders",
            history,
            Some("order"),
            &fault_intervals(history),
        ),
    ]
}
