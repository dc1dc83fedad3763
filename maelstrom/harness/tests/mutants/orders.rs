//! Tests the checker of the orders workload with *mutants*. A mutant is a version of a simple shop that has one
//! deliberate flaw. The flaws are typical mistakes.
//!
//! Node n0 holds the shop's state, and the other nodes forward every request to n0.

use std::cell::{Cell, Ref, RefCell};
use std::collections::{BTreeMap, BTreeSet};

use eddy_harness::seed::Seed;
use eddy_harness::simulation::{Load, Run, Simulation, ms, secs};
use eddy_harness::workload;
use glomers::prelude::*;
use serde_json::{Value, json};
use tokio::time::sleep;

use crate::fault_profile::FaultProfile;
use crate::suite::{Mutant, MutantSuite};

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Flaw {
    #[default]
    None,
    ChecksStockNonAtomically,
    ReadsStaleStock,
    ReadsStaleStatus,
    RedecidesRejectedOrders,
    DropsOrders,
    DropsEarlyPayments,
    DropsRestocks,
    AcceptsSecondPayment,
    CountsRestocksTwice,
    RejectsWithoutReason,
    DeductsForRejectedOrder,
    CountsOnlyLocalOrders,
    CountsRepeatedOrders,
    RefusesStatistics,
    InventsPayments,
    StockIsString,
}

macro_rules! mutant {
    ($flaw:ident: $description:literal => $anomaly:literal) => {
        Mutant {
            flaw: $description,
            profile: FaultProfile::LowLatency,
            anomaly: $anomaly,
            run: |profile, seed| run(Flaw::$flaw, profile, seed),
        }
    };
}

/// The correct shop and its mutants. Each entry has the form `Flaw: "description" => "expected anomaly"`. The
/// description completes the phrase "nodes that ...".
pub(crate) static SUITE: MutantSuite = MutantSuite::new(
    &workload::Orders,
    |profile, seed| run(Flaw::None, profile, seed),
    &[
        mutant!(ChecksStockNonAtomically: "check the stock and reduce it in two steps" => "oversold"),
        mutant!(ReadsStaleStock: "read stock from a copy that lags" => "stock-out-of-bounds"),
        mutant!(ReadsStaleStatus: "read orders from a copy that lags" => "stale-status"),
        mutant!(RedecidesRejectedOrders: "decide a rejected order again when it is repeated" => "decision-changed"),
        mutant!(DropsOrders: "accept one order in ten without storing it" => "lost-order"),
        mutant!(DropsEarlyPayments: "drop payments that come before their order" => "lost-payment"),
        mutant!(DropsRestocks: "acknowledge one restock in three without storing it" => "lost-restock"),
        mutant!(AcceptsSecondPayment: "accept a second payment for an order" => "double-payment"),
        mutant!(CountsRestocksTwice: "count a repeated restock again" => "counted-twice"),
        mutant!(RejectsWithoutReason: "reject one order in ten" => "unjustified-rejection"),
        mutant!(DeductsForRejectedOrder: "keep the first line of an order whose second line fails" => "leak"),
        mutant!(CountsOnlyLocalOrders: "count only the orders that they received themselves" => "nodes-disagree"),
        mutant!(CountsRepeatedOrders: "count repeated orders in the statistics" => "wrong-statistics"),
        mutant!(RefusesStatistics: "have no statistics at n2" => "no-final-answer"),
        mutant!(InventsPayments: "show payments that do not exist" => "phantom"),
        mutant!(StockIsString: "send the stock as a string" => "malformed-reply"),
    ],
);

/// The interval at which a node copies the current state of its shop. Some mutants serve reads from this copy, which
/// may be stale.
const COPY_REFRESH_INTERVAL: Duration = ms(400);

#[derive(Clone, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
enum Request {
    Restock {
        restock: String,
        product: String,
        quantity: i64,
    },
    Order {
        order: String,
        /// The order lines, as `(product, quantity)` pairs.
        lines: Vec<(String, i64)>,
    },
    Pay {
        order: String,
        payment: String,
    },
    Status {
        order: String,
    },
    Stock {
        product: String,
    },
    Statistics {
        product: String,
    },
}

#[derive(Clone, Default)]
struct Order {
    /// Whether the order was accepted. This is `None` if a payment has arrived but the order itself has not.
    accepted: Option<bool>,
    payments: Vec<String>,
}

/// Maps each product to `(number of orders, units sold)`.
type Statistics = BTreeMap<String, (u64, i64)>;

#[derive(Clone, Default)]
struct Shop {
    stock: BTreeMap<String, i64>,
    restocks: BTreeSet<String>,
    orders: BTreeMap<String, Order>,
    statistics: Statistics,
}

impl Shop {
    fn has_stock(&self, (product, quantity): &(String, i64)) -> bool {
        self.stock
            .get(product)
            .is_some_and(|stock| stock >= quantity)
    }

    fn deduct_stock(&mut self, (product, quantity): &(String, i64)) {
        *self.stock.entry(product.clone()).or_default() -= quantity;
    }

    fn add_to_statistics(statistics: &mut Statistics, lines: &[(String, i64)]) {
        for (product, quantity) in lines {
            let (orders, sold) = statistics.entry(product.clone()).or_default();
            *orders += 1;
            *sold += quantity;
        }
    }

    /// Returns the status of an order, and the payment that paid for it, if any.
    fn status(&self, order: &str) -> (&'static str, Option<&str>) {
        let order = self.orders.get(order);
        let payment = order.and_then(|order| order.payments.first());
        match (order.and_then(|order| order.accepted), payment) {
            (None, _) => ("unknown", None),
            (Some(false), _) => ("rejected", None),
            (Some(true), None) => ("accepted", None),
            (Some(true), Some(payment)) => ("paid", Some(payment)),
        }
    }
}

#[derive(Default)]
struct ShopNode {
    flaw: Flaw,
    shop: RefCell<Shop>,
    stale_copy: RefCell<Shop>,
    /// Statistics that count only the orders that this node forwarded to n0.
    local_statistics: RefCell<Statistics>,
    /// The number of times that `should_inject` has been called.
    injection_attempt_count: Cell<u64>,
}

impl ShopNode {
    fn new(flaw: Flaw) -> Self {
        Self {
            flaw,
            ..Self::default()
        }
    }

    /// Returns whether to inject `flaw` now. If the node has this flaw, the method returns `true` once every `period`
    /// calls. Otherwise it always returns `false`.
    fn should_inject(&self, flaw: Flaw, period: u64) -> bool {
        self.injection_attempt_count.update(|count| count + 1);
        self.flaw == flaw && self.injection_attempt_count.get().is_multiple_of(period)
    }

    /// Returns the stale copy of the shop if the node has `stale_read_flaw`, and otherwise the current shop.
    fn shop_to_read(&self, stale_read_flaw: Flaw) -> Ref<'_, Shop> {
        if self.flaw == stale_read_flaw {
            self.stale_copy.borrow()
        } else {
            self.shop.borrow()
        }
    }

    async fn place_order(&self, id: String, lines: Vec<(String, i64)>) -> &'static str {
        let status_name = |accepted| if accepted { "accepted" } else { "rejected" };
        let previous_decision = self
            .shop
            .borrow()
            .orders
            .get(&id)
            .and_then(|order| order.accepted);
        if let Some(accepted) = previous_decision
            .filter(|was_accepted| *was_accepted || self.flaw != Flaw::RedecidesRejectedOrders)
        {
            if accepted && self.flaw == Flaw::CountsRepeatedOrders {
                Shop::add_to_statistics(&mut self.shop.borrow_mut().statistics, &lines);
            }
            return status_name(accepted);
        }
        if self.should_inject(Flaw::DropsOrders, 10) {
            return "accepted";
        }
        let mut accepted = lines.iter().all(|line| self.shop.borrow().has_stock(line));
        if self.flaw == Flaw::ChecksStockNonAtomically {
            sleep(ms(100)).await;
        }
        if self.should_inject(Flaw::RejectsWithoutReason, 10) {
            accepted = false;
        }
        let mut shop = self.shop.borrow_mut();
        shop.orders.entry(id).or_default().accepted = Some(accepted);
        if accepted {
            for line in &lines {
                shop.deduct_stock(line);
            }
            Shop::add_to_statistics(&mut shop.statistics, &lines);
        } else if self.flaw == Flaw::DeductsForRejectedOrder && shop.has_stock(&lines[0]) {
            shop.deduct_stock(&lines[0]);
        }
        status_name(accepted)
    }

    fn apply_payment(&self, id: String, payment: String) -> &'static str {
        let mut shop = self.shop.borrow_mut();
        let is_early = shop
            .orders
            .get(&id)
            .is_none_or(|order| order.accepted.is_none());
        if is_early && self.flaw == Flaw::DropsEarlyPayments {
            return "held";
        }
        let order = shop.orders.entry(id).or_default();
        if !order.payments.contains(&payment) {
            order.payments.push(payment.clone());
        }
        match order.accepted {
            None => "held",
            Some(true) if self.flaw == Flaw::AcceptsSecondPayment => "paid",
            Some(true) if order.payments[0] == payment => "paid",
            Some(_) => "refunded",
        }
    }

    async fn execute(&self, request: Request) -> Value {
        match request {
            Request::Restock {
                restock,
                product,
                quantity,
            } => {
                let is_dropped = self.should_inject(Flaw::DropsRestocks, 3);
                let mut shop = self.shop.borrow_mut();
                let is_new = shop.restocks.insert(restock);
                if !is_dropped && (is_new || self.flaw == Flaw::CountsRestocksTwice) {
                    *shop.stock.entry(product).or_default() += quantity;
                }
                json!({ "type": "restock_ok" })
            }
            Request::Order { order, lines } => {
                let status = self.place_order(order, lines).await;
                json!({ "type": "order_ok", "status": status })
            }
            Request::Pay { order, payment } => {
                json!({ "type": "pay_ok", "status": self.apply_payment(order, payment) })
            }
            Request::Status { order } => {
                let shop = self.shop_to_read(Flaw::ReadsStaleStatus);
                let (status, mut payment) = shop.status(&order);
                if payment.is_some() && self.flaw == Flaw::InventsPayments {
                    payment = Some("none");
                }
                json!({ "type": "status_ok", "status": status, "payment": payment })
            }
            Request::Stock { product } => {
                let shop = self.shop_to_read(Flaw::ReadsStaleStock);
                let stock = shop.stock.get(&product).copied().unwrap_or_default();
                match self.flaw {
                    Flaw::StockIsString => {
                        json!({ "type": "stock_ok", "stock": stock.to_string() })
                    }
                    _ => json!({ "type": "stock_ok", "stock": stock }),
                }
            }
            Request::Statistics { product } => {
                let totals = match self.flaw {
                    Flaw::CountsOnlyLocalOrders => {
                        self.local_statistics.borrow().get(&product).copied()
                    }
                    _ => self.shop.borrow().statistics.get(&product).copied(),
                };
                let (orders, sold) = totals.unwrap_or_default();
                json!({ "type": "statistics_ok", "orders": orders, "sold": sold })
            }
        }
    }

    async fn forward(&self, request: Request, cx: &Context) -> Result<Value> {
        let mut reply: Value = cx.call("n0", &request).await?;
        if let Some(fields) = reply.as_object_mut() {
            fields.remove("in_reply_to");
        }
        if let (Request::Order { lines, .. }, "accepted") =
            (&request, reply["status"].as_str().unwrap_or_default())
        {
            Shop::add_to_statistics(&mut self.local_statistics.borrow_mut(), lines);
        }
        Ok(reply)
    }
}

impl Node for ShopNode {
    type Request = Request;
    type Reply = Value;

    async fn handle(&self, request: Request, cx: &Context) -> Result<Value> {
        let is_statistics = matches!(request, Request::Statistics { .. });
        if is_statistics && self.flaw == Flaw::RefusesStatistics && cx.id() == "n2" {
            return Err(Error::temporarily_unavailable("no statistics here"));
        }
        let is_local = is_statistics && self.flaw == Flaw::CountsOnlyLocalOrders;
        if cx.id() == "n0" || is_local {
            Ok(self.execute(request).await)
        } else {
            self.forward(request, cx).await
        }
    }

    async fn background(&self, _: &Context) {
        loop {
            sleep(COPY_REFRESH_INTERVAL).await;
            let snapshot = self.shop.borrow().clone();
            self.stale_copy.replace(snapshot);
        }
    }
}

fn run(flaw: Flaw, profile: FaultProfile, seed: Seed) -> Run {
    let simulation = Simulation::new(seed).nodes(3, move |_: &Context| ShopNode::new(flaw));
    let load = Load::of(workload::Orders)
        .rate(60.0)
        .concurrency(9)
        .time_limit(secs(15));
    profile.apply_to(simulation).run(load)
}

#[test]
fn every_mutant_shows_its_expected_anomaly() {
    SUITE.assert_mutants_rejected();
}

#[test]
fn correct_version_is_accepted() {
    SUITE.assert_correct_version_accepted();
}
