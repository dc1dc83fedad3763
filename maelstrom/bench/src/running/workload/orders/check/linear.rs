//! An exact linearizability check for individual orders and products.
//!
//! The bounds of [`stock`](super::stock) and the rules of [`decisions`](super::decisions) examine one reply at a time,
//! and give each anomaly a specific name. Some replies are only contradictory in combination. This module therefore
//! searches for a linearization of each order, and of each product whose operations all have known outcomes.

use std::collections::{BTreeMap, BTreeSet};

use super::ledger::{Attempt, Decision, Ledger, Order, status};
use crate::check::findings::{Example, Findings};
use crate::check::object::{Call, Model, Outcome, linearize};
use crate::history::Operation;
use crate::workload::findings::{example_at, text};

/// The maximum number of configurations to explore per order or product.
const BUDGET: usize = 50_000;

/// An operation on the stock of one product.
#[derive(Clone, Copy, Debug)]
enum StockOp {
    Restock(i64),
    Sell(i64),
    Refuse(i64),
    Read(i64),
}

/// The stock of one product.
struct Stock;

impl Model for Stock {
    type State = i64;
    type Op = StockOp;

    fn initial(&self) -> i64 {
        0
    }

    fn step(&self, &stock: &i64, op: &StockOp) -> Vec<i64> {
        let next = match *op {
            StockOp::Restock(quantity) => Some(stock + quantity),
            StockOp::Sell(quantity) => Some(stock - quantity).filter(|left| *left >= 0),
            StockOp::Refuse(quantity) => Some(stock).filter(|stock| *stock < quantity),
            StockOp::Read(observed) => Some(stock).filter(|stock| *stock == observed),
        };
        next.into_iter().collect()
    }
}

/// Reports products whose operations are not linearizable.
pub(super) fn products(found: &mut Findings, ledger: &Ledger<'_>) {
    let mut examples: BTreeMap<&str, Vec<Example>> = BTreeMap::new();
    for (product, (calls, answers)) in stock_calls(ledger) {
        if let Outcome::Stuck(stuck) = linearize(&Stock, &calls, BUDGET) {
            let (anomaly, description) = match calls[stuck].op {
                StockOp::Sell(quantity) => ("oversold", format!("an order for {quantity}")),
                StockOp::Refuse(quantity) => (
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
            let example = example_at(answers[stuck], &text);
            examples.entry(anomaly).or_default().push(example);
        }
    }
    for (anomaly, examples) in examples {
        found.add(
            anomaly,
            "the answers about a product contradict each other: it is not linearizable.",
            examples,
        );
    }
}

type Calls<'a> = (Vec<Call<StockOp>>, Vec<&'a Operation>);

/// Returns the calls on each product whose operations all have known outcomes.
///
/// Rejections are included only if every order has a single line. Otherwise a rejection may be due to another line, or
/// to another order's reservation.
fn stock_calls<'a>(ledger: &Ledger<'a>) -> BTreeMap<&'a str, Calls<'a>> {
    let mut products: BTreeMap<&str, Calls<'a>> = BTreeMap::new();
    let mut excluded = Vec::new();
    let all_single_line = ledger.orders.values().all(|order| order.lines.len() <= 1);
    let mut add = |product, op, invoked, answer: &'a Operation| {
        let (calls, answers) = products.entry(product).or_default();
        let returned = Some(answer.index);
        calls.push(Call {
            op,
            invoked,
            returned,
        });
        answers.push(answer);
    };
    for restock in ledger.restocks.values() {
        let Some(first_invoked) = restock.requests.possible_from() else {
            continue;
        };
        let answers = restock.requests.0.iter().filter_map(Attempt::answer);
        match answers.min_by_key(|answer| answer.index) {
            Some(answer) => {
                let op = StockOp::Restock(restock.quantity);
                add(restock.product, op, first_invoked, answer);
            }
            None => excluded.push(restock.product),
        }
    }
    for order in ledger.orders.values() {
        let Some(first_invoked) = order.requests.possible_from() else {
            continue;
        };
        for line in &order.lines {
            let Some(first) = order.evidence.first() else {
                excluded.push(line.product);
                continue;
            };
            let op = match first.decision {
                Decision::Accepted => StockOp::Sell(line.quantity),
                Decision::Rejected if all_single_line => StockOp::Refuse(line.quantity),
                Decision::Rejected => continue,
            };
            add(line.product, op, first_invoked, first.completion);
        }
    }
    for (product, readings) in &ledger.stocks {
        for reading in readings {
            let op = StockOp::Read(reading.number("stock"));
            add(product, op, reading.invocation.index, reading.completion);
        }
    }
    for product in excluded {
        products.remove(product);
    }
    products
}

/// The state of one order.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
struct OrderState<'a> {
    decision: Option<Decision>,
    paid: Option<&'a str>,
    /// Payments that came before the order.
    held: BTreeSet<&'a str>,
}

/// An operation on one order, with its answer if there is one.
#[derive(Clone, Copy, Debug)]
enum OrderOp<'a> {
    Decide(Option<Decision>),
    Pay(&'a str, Option<&'a str>),
    Read(&'a str, &'a str),
}

struct OneOrder<'a>(std::marker::PhantomData<&'a ()>);

impl<'a> Model for OneOrder<'a> {
    type State = OrderState<'a>;
    type Op = OrderOp<'a>;

    fn initial(&self) -> OrderState<'a> {
        OrderState::default()
    }

    fn step(&self, state: &OrderState<'a>, op: &OrderOp<'a>) -> Vec<OrderState<'a>> {
        match *op {
            OrderOp::Decide(answer) => {
                let decisions = match state.decision {
                    Some(decision) => vec![decision],
                    None => vec![Decision::Accepted, Decision::Rejected],
                };
                let possible = decisions.into_iter();
                possible
                    .filter(|decision| answer.is_none_or(|answer| answer == *decision))
                    .flat_map(|decision| state.clone().decide(decision))
                    .collect()
            }
            OrderOp::Pay(payment, answer) => {
                let (next, correct_answer) = state.clone().pay(payment);
                let is_consistent = answer.is_none_or(|answer| answer == correct_answer);
                is_consistent.then_some(next).into_iter().collect()
            }
            OrderOp::Read(observed, payment) => {
                let is_consistent =
                    state.status() == observed && state.paid.unwrap_or_default() == payment;
                is_consistent.then(|| state.clone()).into_iter().collect()
            }
        }
    }
}

impl<'a> OrderState<'a> {
    /// Returns the possible states after a decision. Any of the held payments may be the one that takes effect.
    fn decide(mut self, decision: Decision) -> Vec<OrderState<'a>> {
        if self.decision.is_some() {
            return vec![self];
        }
        self.decision = Some(decision);
        let held = std::mem::take(&mut self.held);
        if decision == Decision::Rejected || held.is_empty() {
            return vec![self];
        }
        let paid_by = |payment| OrderState {
            paid: Some(payment),
            ..self.clone()
        };
        held.into_iter().map(paid_by).collect()
    }

    /// Returns the state after a payment, and the status of the reply.
    fn pay(mut self, payment: &'a str) -> (OrderState<'a>, &'static str) {
        let answer = match (self.decision, self.paid) {
            (None, _) => {
                self.held.insert(payment);
                "held"
            }
            (Some(Decision::Rejected), _) => "refunded",
            (Some(Decision::Accepted), Some(paid)) if paid != payment => "refunded",
            (Some(Decision::Accepted), _) => {
                self.paid = Some(payment);
                "paid"
            }
        };
        (self, answer)
    }

    fn status(&self) -> &'static str {
        match (self.decision, self.paid) {
            (None, _) => "unknown",
            (Some(Decision::Rejected), _) => "rejected",
            (Some(Decision::Accepted), None) => "accepted",
            (Some(Decision::Accepted), Some(_)) => "paid",
        }
    }
}

/// Reports orders whose operations are not linearizable.
pub(super) fn orders(found: &mut Findings, ledger: &Ledger<'_>) {
    let mut examples = Vec::new();
    for (id, order) in &ledger.orders {
        let (calls, answers) = order_calls(ledger, order);
        let model = OneOrder(std::marker::PhantomData);
        if let Outcome::Stuck(stuck) = linearize(&model, &calls, BUDGET)
            && let Some(answer) = answers[stuck]
        {
            let (node, status) = (text(&answer.value, "node"), status(answer));
            let text = format!(
                "no order of the operations on order {id} explains that {node} reported {status}"
            );
            examples.push(example_at(answer, &text));
        }
    }
    found.add(
        "stale-status",
        "the answers about an order contradict each other: it is not linearizable.",
        examples,
    );
}

type OrderCalls<'a> = (Vec<Call<OrderOp<'a>>>, Vec<Option<&'a Operation>>);

fn order_calls<'a>(ledger: &Ledger<'a>, order: &Order<'a>) -> OrderCalls<'a> {
    let (mut calls, mut answers) = (Vec::new(), Vec::new());
    let mut add = |invoked, answer: Option<&'a Operation>, op| {
        let returned = answer.map(|answer| answer.index);
        calls.push(Call {
            op,
            invoked,
            returned,
        });
        answers.push(answer);
    };
    for attempt in order.requests.possible() {
        let answer = attempt.answer();
        let decision = answer.map(|answer| match status(answer) {
            "accepted" => Decision::Accepted,
            _ => Decision::Rejected,
        });
        add(attempt.invoked(), answer, OrderOp::Decide(decision));
    }
    for payment in &order.payments {
        for attempt in ledger.payments[payment].requests.possible() {
            let (invoked, answer) = (attempt.invoked(), attempt.answer());
            add(invoked, answer, OrderOp::Pay(payment, answer.map(status)));
            if answer.is_some_and(|answer| status(answer) != "held") {
                // The payment may have been held first, with the reply delayed until its order was decided.
                add(invoked, answer, OrderOp::Pay(payment, None));
            }
        }
    }
    for reading in &order.statuses {
        let (invoked_at, answer) = (reading.invocation.index, reading.completion);
        let payment = text(&answer.value, "payment");
        add(
            invoked_at,
            Some(answer),
            OrderOp::Read(status(answer), payment),
        );
    }
    (calls, answers)
}
