//! The orders checker.
//!
//! [`ledger`] indexes the history by ID, and [`movements`] derives bounds on the stock at every moment. The checks are:
//!
//! - [`stock`] and [`readings`]: decisions and reads stay within those bounds.
//! - [`decisions`]: acknowledged decisions and payments are visible and final.
//! - [`agreement`]: all nodes agree at the end.
//! - [`linear`]: where all outcomes are known, a linearization exists.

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

use self::decisions::Contradictions;
use self::ledger::{Decision, Ledger};
use self::movements::Movements;
pub use self::stock::Oversold;
use crate::chart::{Chart, Mark, Series};
use crate::check::Figure;
use crate::check::findings::Findings;
use crate::history::{History, Kind};
use crate::trace::{fault_intervals, latencies};
use crate::workload::Settings;
use crate::workload::findings::{Meanings, Report, analysis_by_report, optional};

const MEANINGS: Meanings = Meanings::of("orders");

/// The result of the orders checker.
#[derive(Clone, Debug)]
pub struct OrdersAnalysis {
    report: Report,
    oversold: Option<Oversold>,
}

/// Checks a history of the orders workload.
pub(super) fn check(history: &History, _: &Settings) -> OrdersAnalysis {
    let ledger = Ledger::of(history);
    let movements = Movements::of(&ledger);
    let mut found = Findings::default();
    found.add_malformed_replies(history);
    let oversold = stock::oversold(&mut found, &ledger, &movements);
    let contradictions = Contradictions::of(&ledger);
    let orders_are_consistent = contradictions.is_empty();
    contradictions.report(&mut found);
    readings::stock(&mut found, &ledger, &movements);
    stock::unjustified_rejections(&mut found, &ledger, &movements);
    agreement::check(&mut found, history, &ledger);
    readings::statistics(&mut found, &ledger, &movements);
    // Skip the linearizability searches if the simpler checks have already found an anomaly.
    if orders_are_consistent {
        linear::orders(&mut found, &ledger);
    }
    if found.all().is_empty() {
        linear::products(&mut found, &ledger);
    }
    let decided = |decision| {
        let orders = ledger.orders.values();
        orders
            .filter(|order| order.decided(decision).is_some())
            .count()
    };
    let (accepted, rejected) = (decided(Decision::Accepted), decided(Decision::Rejected));
    // A history without sales does not test overselling.
    let untested = (accepted == 0).then(|| {
        format!("no order was accepted ({rejected} were rejected): nothing was sold, so nothing was tested")
    });
    let latencies = history.ok_latencies(Some("order"));
    let latency = |name: &str, quantile| optional(name, latencies.quantile_ms(quantile));
    let mut report = Report::new(&found, untested, charts(history, &ledger));
    report.figures = vec![
        Figure::new("orders-per-second", orders_per_second(history)),
        Figure::new("accepted", accepted as f64),
        Figure::new("rejected", rejected as f64),
        latency("order-median-ms", 0.5),
        latency("order-p99-ms", 0.99),
        Figure::new("anomaly-kinds", found.all().len() as f64),
    ];
    OrdersAnalysis { report, oversold }
}

analysis_by_report!(OrdersAnalysis, requires_complete_run: "no-final-answer");

impl OrdersAnalysis {
    /// Returns the first product that was oversold.
    pub fn oversold(&self) -> Option<&Oversold> {
        self.oversold.as_ref()
    }
}

/// Returns the number of answered orders per second of the main phase.
fn orders_per_second(history: &History) -> f64 {
    let main = || history.clients().filter(|op| !op.is_final());
    let end = main().map(|op| op.time).max().unwrap_or_default();
    let orders = main()
        .filter(|op| op.f == "order" && op.kind == Kind::Ok)
        .count();
    match end.is_zero() {
        true => 0.0,
        false => orders as f64 / end.as_secs_f64(),
    }
}

/// Returns charts of each product's stock over time, and of the order latency with and without faults.
fn charts(history: &History, ledger: &Ledger<'_>) -> Vec<Chart> {
    let mut series = Vec::new();
    for product in ledger.products() {
        let mut changes: Vec<(Duration, i64)> = Vec::new();
        let time_of = |at: usize| history.get(at).map(|op| op.time).unwrap_or_default();
        for restock in ledger.restocks.values().filter(|r| r.product == product) {
            let at = restock.requests.answered_at();
            changes.extend(at.map(|at| (time_of(at), restock.quantity)));
        }
        for order in ledger.orders.values() {
            for line in order.lines.iter().filter(|line| line.product == product) {
                let at = order.decided_as(Decision::Accepted);
                changes.extend(at.map(|at| (time_of(at), -line.quantity)));
            }
        }
        changes.sort();
        let mut stock = 0;
        let points = changes.into_iter().map(|(at, change)| {
            stock += change;
            (at, stock as f64)
        });
        series.push(Series {
            name: product.to_owned(),
            points: points.collect(),
            stepped: true,
        });
    }
    let rejections = ledger.orders.iter().filter_map(|(id, order)| {
        let rejection = order.decided(Decision::Rejected)?;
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
