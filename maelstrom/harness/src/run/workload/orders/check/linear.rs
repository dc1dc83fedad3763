//! An exact linearizability check for a shop. It checks each customer order and each product separately.
//!
//! The modules [`stock`](super::stock) and [`decisions`](super::decisions) examine one reply at a time, and give each
//! anomaly a specific name. However, replies that look correct in isolation may still contradict one another. This
//! module therefore searches for a linearization of the operations on each order. It does the same for each product,
//! provided that all operations on the product have known outcomes.
//!
//! An order has one *line* (line item) per product. The shop's *decision* either accepts or rejects the order. A
//! `Ledger` groups the history's operations by order, payment and product. This module converts those operations to
//! *calls*, the input of the linearizability search.

use std::collections::{BTreeMap, BTreeSet};

use super::ledger::{Decision, Ledger, Order, reply_status};
use crate::history::Operation;
use crate::run::check::findings::{Example, Findings};
use crate::run::check::object::{Call, Model, Outcome, linearize};
use crate::run::workload::findings::{single_operation_example, string_field};

/// The maximum number of configurations (states of the linearizability search) to explore per order or product.
const MAX_CONFIGURATIONS: usize = 50_000;

/// An operation on the stock of one product.
#[derive(Clone, Copy, Debug)]
enum StockOp {
    /// Adds this quantity to the stock.
    Restock(i64),
    /// Accepts an order for this quantity.
    Sell(i64),
    /// Rejects an order for this quantity, because the stock is too low.
    Reject(i64),
    /// Observes this stock level.
    Read(i64),
}

/// The sequential specification of one product's stock.
struct StockModel;

impl Model for StockModel {
    type State = i64;
    type Op = StockOp;

    fn initial(&self) -> i64 {
        0
    }

    fn step(&self, &stock: &i64, op: &StockOp) -> Vec<i64> {
        let (is_legal, next) = match *op {
            StockOp::Restock(quantity) => (true, stock + quantity),
            StockOp::Sell(quantity) => {
                let remaining = stock - quantity;
                (remaining >= 0, remaining)
            }
            StockOp::Reject(quantity) => (stock < quantity, stock),
            StockOp::Read(observed) => (stock == observed, stock),
        };
        if is_legal { vec![next] } else { Vec::new() }
    }
}

/// Reports every product whose history is not linearizable.
pub(super) fn check_products(findings: &mut Findings, ledger: &Ledger<'_>) {
    let mut examples: BTreeMap<&str, Vec<Example>> = BTreeMap::new();
    for (product, (calls, replies)) in stock_calls(ledger) {
        // `Stuck` holds the index of the first call that cannot be linearized.
        if let Outcome::Stuck(stuck_index) = linearize(&StockModel, &calls, MAX_CONFIGURATIONS) {
            let (anomaly, description) = match calls[stuck_index].op {
                StockOp::Sell(quantity) => ("oversold", format!("an order for {quantity}")),
                StockOp::Reject(quantity) => (
                    "unjustified-rejection",
                    format!("the rejection of {quantity}"),
                ),
                StockOp::Read(observed) => {
                    ("stock-out-of-bounds", format!("a reading of {observed}"))
                }
                StockOp::Restock(quantity) => {
                    ("stock-out-of-bounds", format!("a restock of {quantity}"))
                }
            };
            let text = format!("no order of the operations on {product} explains {description}");
            let example = single_operation_example(replies[stuck_index], &text);
            examples.entry(anomaly).or_default().push(example);
        }
    }
    for (anomaly, examples) in examples {
        findings.add(
            anomaly,
            "the answers about a product contradict each other: it is not linearizable.",
            examples,
        );
    }
}

/// The calls on one product, and the reply to each call.
type StockCalls<'a> = (Vec<Call<StockOp>>, Vec<&'a Operation>);

/// Returns the calls on each product. A product is omitted if any of its operations has an unknown outcome.
///
/// Rejections are included only if every order is for a single product. Otherwise, a rejection does not prove that this
/// product's stock was too low. A different product may have run out, or another order may have reserved the stock
/// temporarily.
fn stock_calls<'a>(ledger: &Ledger<'a>) -> BTreeMap<&'a str, StockCalls<'a>> {
    let mut products: BTreeMap<&str, StockCalls<'a>> = BTreeMap::new();
    let mut excluded_products = Vec::new();
    let all_orders_have_one_line = ledger.orders.values().all(|order| order.lines.len() <= 1);
    let mut add_call = |product, op, invoked, reply: &'a Operation| {
        let (calls, replies) = products.entry(product).or_default();
        let returned = Some(reply.index);
        calls.push(Call {
            op,
            invoked,
            returned,
        });
        replies.push(reply);
    };
    for restock in ledger.restocks.values() {
        // A client may retry a request, so there can be several attempts. Skip the restock if every attempt definitely
        // failed.
        let Some(first_invocation_index) = restock.attempts.earliest_effect_index() else {
            continue;
        };
        let replies = restock.attempts.ok_completions();
        match replies.min_by_key(|reply| reply.index) {
            Some(reply) => {
                let op = StockOp::Restock(restock.quantity);
                add_call(restock.product, op, first_invocation_index, reply);
            }
            None => excluded_products.push(restock.product),
        }
    }
    for order in ledger.orders.values() {
        let Some(first_invocation_index) = order.attempts.earliest_effect_index() else {
            continue;
        };
        for line in &order.lines {
            // `order.evidence` lists the replies that reveal the order's decision.
            let Some(evidence) = order.evidence.first() else {
                excluded_products.push(line.product);
                continue;
            };
            let op = match evidence.decision {
                Decision::Accepted => StockOp::Sell(line.quantity),
                Decision::Rejected if all_orders_have_one_line => StockOp::Reject(line.quantity),
                Decision::Rejected => continue,
            };
            add_call(
                line.product,
                op,
                first_invocation_index,
                evidence.completion,
            );
        }
    }
    for (product, reads) in &ledger.stock_reads {
        for read in reads {
            let op = StockOp::Read(read.integer_field("stock"));
            add_call(product, op, read.invocation.index, read.completion);
        }
    }
    for product in excluded_products {
        products.remove(product);
    }
    products
}

/// The state of one order.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
struct OrderState<'a> {
    decision: Option<Decision>,
    /// The ID of the payment that was *captured*, that is, used to pay for the order. All other payments are refunded.
    captured_payment: Option<&'a str>,
    /// The IDs of the payments that arrived before the order was decided. These payments are held until the decision.
    held_payments: BTreeSet<&'a str>,
}

/// An operation on one order, and the result that the client observed. `None` means that the result is unknown.
#[derive(Clone, Copy, Debug)]
enum OrderOp<'a> {
    /// Places the order. Contains the decision that the reply reported.
    Decide(Option<Decision>),
    /// Pays for the order. Contains the payment's ID, and the status that the reply reported.
    Pay(&'a str, Option<&'a str>),
    /// Reads the order. Contains the observed status and the captured payment's ID. The ID is empty if no payment was
    /// captured.
    Read(&'a str, &'a str),
}

/// The sequential specification of one order.
struct OrderModel<'a>(std::marker::PhantomData<&'a ()>);

impl<'a> Model for OrderModel<'a> {
    type State = OrderState<'a>;
    type Op = OrderOp<'a>;

    fn initial(&self) -> OrderState<'a> {
        OrderState::default()
    }

    fn step(&self, state: &OrderState<'a>, op: &OrderOp<'a>) -> Vec<OrderState<'a>> {
        match *op {
            OrderOp::Decide(reply) => {
                let decisions = match state.decision {
                    Some(decision) => vec![decision],
                    None => vec![Decision::Accepted, Decision::Rejected],
                };
                decisions
                    .into_iter()
                    .filter(|decision| reply.is_none_or(|reply| reply == *decision))
                    .flat_map(|decision| state.clone().decide(decision))
                    .collect()
            }
            OrderOp::Pay(payment, reply) => {
                let (next, expected_reply) = state.clone().pay(payment);
                let is_consistent = reply.is_none_or(|reply| reply == expected_reply);
                if is_consistent {
                    vec![next]
                } else {
                    Vec::new()
                }
            }
            OrderOp::Read(observed, payment) => {
                let is_consistent = state.status() == observed
                    && state.captured_payment.unwrap_or_default() == payment;
                if is_consistent {
                    vec![state.clone()]
                } else {
                    Vec::new()
                }
            }
        }
    }
}

impl<'a> OrderState<'a> {
    /// Returns the possible states after a decision. An accepted order may capture any one of the held payments, so
    /// there can be several such states.
    fn decide(mut self, decision: Decision) -> Vec<OrderState<'a>> {
        if self.decision.is_some() {
            return vec![self];
        }
        self.decision = Some(decision);
        let held_payments = std::mem::take(&mut self.held_payments);
        if decision == Decision::Rejected || held_payments.is_empty() {
            return vec![self];
        }
        let with_captured_payment = |payment| OrderState {
            captured_payment: Some(payment),
            ..self.clone()
        };
        held_payments
            .into_iter()
            .map(with_captured_payment)
            .collect()
    }

    /// Applies a payment. Returns the new state, and the status that the reply must have.
    fn pay(mut self, payment: &'a str) -> (OrderState<'a>, &'static str) {
        let reply = match (self.decision, self.captured_payment) {
            (None, _) => {
                self.held_payments.insert(payment);
                "held"
            }
            (Some(Decision::Rejected), _) => "refunded",
            (Some(Decision::Accepted), Some(captured_id)) if captured_id != payment => "refunded",
            (Some(Decision::Accepted), _) => {
                self.captured_payment = Some(payment);
                "paid"
            }
        };
        (self, reply)
    }

    fn status(&self) -> &'static str {
        match (self.decision, self.captured_payment) {
            (None, _) => "unknown",
            (Some(Decision::Rejected), _) => "rejected",
            (Some(Decision::Accepted), None) => "accepted",
            (Some(Decision::Accepted), Some(_)) => "paid",
        }
    }
}

/// Reports every order whose history is not linearizable.
pub(super) fn check_orders(findings: &mut Findings, ledger: &Ledger<'_>) {
    let mut examples = Vec::new();
    for (id, order) in &ledger.orders {
        let (calls, replies) = order_calls(ledger, order);
        let model = OrderModel(std::marker::PhantomData);
        if let Outcome::Stuck(stuck_index) = linearize(&model, &calls, MAX_CONFIGURATIONS)
            && let Some(reply) = replies[stuck_index]
        {
            let node = string_field(&reply.value, "node");
            let status = reply_status(reply);
            let text = format!(
                "no order of the operations on order {id} explains that {node} reported {status}"
            );
            examples.push(single_operation_example(reply, &text));
        }
    }
    findings.add(
        "stale-status",
        "the answers about an order contradict each other: it is not linearizable.",
        examples,
    );
}

/// The calls on one order, and the reply to each call (`None` if the call got no reply).
type OrderCalls<'a> = (Vec<Call<OrderOp<'a>>>, Vec<Option<&'a Operation>>);

fn order_calls<'a>(ledger: &Ledger<'a>, order: &Order<'a>) -> OrderCalls<'a> {
    let mut calls = Vec::new();
    let mut replies = Vec::new();
    let mut add_call = |invoked, reply: Option<&'a Operation>, op| {
        let returned = reply.map(|reply| reply.index);
        calls.push(Call {
            op,
            invoked,
            returned,
        });
        replies.push(reply);
    };
    for attempt in order.attempts.possibly_applied() {
        let reply = attempt.ok_completion();
        let decision = reply.map(|reply| match reply_status(reply) {
            "accepted" => Decision::Accepted,
            _ => Decision::Rejected,
        });
        add_call(attempt.invocation_index(), reply, OrderOp::Decide(decision));
    }
    for payment in &order.payments {
        for attempt in ledger.payments[payment].attempts.possibly_applied() {
            let invoked = attempt.invocation_index();
            let reply = attempt.ok_completion();
            add_call(
                invoked,
                reply,
                OrderOp::Pay(payment, reply.map(reply_status)),
            );
            if reply.is_some_and(|reply| reply_status(reply) != "held") {
                // The node may have held the payment at first, and replied only after the order was decided. Add a
                // second call, with an unknown result, to model the start of the hold.
                add_call(invoked, reply, OrderOp::Pay(payment, None));
            }
        }
    }
    for read in &order.status_reads {
        let invocation_index = read.invocation.index;
        let reply = read.completion;
        let payment = string_field(&reply.value, "payment");
        add_call(
            invocation_index,
            Some(reply),
            OrderOp::Read(reply_status(reply), payment),
        );
    }
    (calls, replies)
}
