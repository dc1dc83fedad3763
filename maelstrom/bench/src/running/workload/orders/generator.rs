//! The main phase: orders, payments, restocks and reads, with occasional retries.

use std::cell::RefCell;
use std::collections::{BTreeSet, VecDeque};
use std::rc::Rc;

use rand::RngExt;
use rand::seq::IndexedRandom;
use rand_distr::{Distribution, Zipf};

use super::{product, request};
use crate::edn::Value;
use crate::generator::{Generator, Invocation, Next, Turn};
use crate::history::{Kind, Operation};
use crate::seed::ChaCha8Rng;
use crate::workload::Settings;

/// On average, one in this many operations is a retry of an earlier operation.
const OPERATIONS_PER_RETRY: u32 = 10;
/// The fraction of retries that pick an operation with an unknown outcome, if there is one.
const UNKNOWN_RETRY_FRACTION: f64 = 0.75;
/// On average, one in this many payments is sent before its order.
const PAYMENTS_PER_EARLY_PAYMENT: u32 = 3;
/// The exponent of Zipf's law for the popularity of products.
const ZIPF_EXPONENT: f64 = 1.0;
/// The maximum quantity of an order line.
const QUANTITY_MAX: u64 = 5;
/// The number of recent orders that are remembered for payment.
const UNPAID_MAX: usize = 1000;
/// The number of recent operations that are remembered for retries.
const RETRYABLE_MAX: usize = 200;

/// The ids of all orders that were sent, for the final phase.
pub(super) type OrderIds = Rc<RefCell<Vec<String>>>;

/// Generates the operations of the main phase, each on the next free thread.
pub(super) struct Traffic {
    nodes: Vec<String>,
    popularity: Zipf<f64>,
    max_lines: usize,
    next_restock: u64,
    next_order: u64,
    next_payment: u64,
    /// The products that have been restocked at least once.
    stocked: BTreeSet<String>,
    /// Queued operations: the initial restocks of an order's products, and then the order.
    queued: VecDeque<Invocation>,
    /// Orders that were sent, and perhaps not yet paid.
    unpaid: VecDeque<String>,
    /// Orders whose payment was sent first.
    paid_early: VecDeque<String>,
    /// Recent operations with a known outcome, which may be retried. `unanswered` holds the operations with an unknown
    /// outcome.
    answered: VecDeque<Invocation>,
    unanswered: VecDeque<Invocation>,
    orders: OrderIds,
}

impl Traffic {
    pub fn new(settings: &Settings, orders: OrderIds) -> Traffic {
        let products: u64 = settings.options.get("products");
        Traffic {
            nodes: settings.nodes.clone(),
            popularity: Zipf::new(products as f64, ZIPF_EXPONENT).expect("there are products"),
            max_lines: settings.options.get("max-lines"),
            next_restock: 0,
            next_order: 0,
            next_payment: 0,
            stocked: BTreeSet::new(),
            queued: VecDeque::new(),
            unpaid: VecDeque::new(),
            paid_early: VecDeque::new(),
            answered: VecDeque::new(),
            unanswered: VecDeque::new(),
            orders,
        }
    }

    fn product(&self, rng: &mut ChaCha8Rng) -> String {
        product(self.popularity.sample(rng) as u64 - 1)
    }

    fn sample(&mut self, rng: &mut ChaCha8Rng) -> Invocation {
        if let Some(queued) = self.queued.pop_front() {
            return queued;
        }
        if rng.random_ratio(1, OPERATIONS_PER_RETRY)
            && let Some(retry) = self.sample_retry(rng)
        {
            return retry;
        }
        match rng.random_range(0..100) {
            0..55 => self.order(rng),
            55..75 => self.pay(rng),
            75..80 => {
                let product = self.product(rng);
                self.restock(product, rng)
            }
            _ => self.read(rng),
        }
    }

    fn sample_retry(&self, rng: &mut ChaCha8Rng) -> Option<Invocation> {
        let unknown = rng.random_bool(UNKNOWN_RETRY_FRACTION) && !self.unanswered.is_empty();
        let candidates = if unknown {
            &self.unanswered
        } else {
            &self.answered
        };
        let index = (!candidates.is_empty()).then(|| rng.random_range(0..candidates.len()))?;
        Some(candidates[index].clone())
    }

    /// Queues an order and returns the next queued operation. Products that were never restocked get a restock first,
    /// so that even a short run at a low rate has something to sell.
    fn order(&mut self, rng: &mut ChaCha8Rng) -> Invocation {
        let id = match self.paid_early.pop_front() {
            Some(id) => id,
            None => {
                let id = self.fresh_order();
                remember(&mut self.unpaid, id.clone(), UNPAID_MAX);
                id
            }
        };
        let mut lines: Vec<(String, u64)> = Vec::new();
        for _ in 0..rng.random_range(1..=self.max_lines) {
            let product = self.product(rng);
            if lines.iter().all(|(other, _)| *other != product) {
                lines.push((product, rng.random_range(1..=QUANTITY_MAX)));
            }
        }
        for (product, _) in &lines {
            if !self.stocked.contains(product) {
                let restock = self.restock(product.clone(), rng);
                self.queued.push_back(restock);
            }
        }
        let lines = lines
            .into_iter()
            .map(|(product, quantity)| Value::Vector([product.into(), quantity.into()].into()));
        let fields = [("order", id.into()), ("lines", Value::vector(lines))];
        self.queued.push_back(request("order", fields));
        self.queued.pop_front().expect("the order was just added")
    }

    fn fresh_order(&mut self) -> String {
        let id = next_id("o", &mut self.next_order);
        self.orders.borrow_mut().push(id.clone());
        id
    }

    /// Records an order from the adversary or the user, so that the final phase also reads it.
    fn record_external_order(&mut self, order: &Value) {
        let Some(id) = order.get("order").and_then(Value::as_str) else {
            return;
        };
        // Search backward, because the generator's own orders were added recently.
        let mut orders = self.orders.borrow_mut();
        if !orders.iter().rev().any(|other| other == id) {
            orders.push(id.to_owned());
        }
    }

    /// Returns a payment for an order that has been sent or will be sent later.
    fn pay(&mut self, rng: &mut ChaCha8Rng) -> Invocation {
        let early = rng.random_ratio(1, PAYMENTS_PER_EARLY_PAYMENT) || self.unpaid.is_empty();
        let order = if early {
            let id = self.fresh_order();
            self.paid_early.push_back(id.clone());
            id
        } else {
            // Some orders are paid twice, which tests that only one payment takes effect.
            let index = rng.random_range(0..self.unpaid.len());
            self.unpaid[index].clone()
        };
        let fields = [
            ("order", order.into()),
            ("payment", next_id("y", &mut self.next_payment).into()),
            ("amount", rng.random_range(1..=100u64).into()),
        ];
        request("pay", fields)
    }

    /// Returns a restock. An order line has 3 units on average and there are eleven orders per restock, so 30 to 60
    /// units satisfy most orders but not all.
    fn restock(&mut self, product: String, rng: &mut ChaCha8Rng) -> Invocation {
        self.stocked.insert(product.clone());
        let fields = [
            ("restock", next_id("r", &mut self.next_restock).into()),
            ("product", product.into()),
            ("quantity", rng.random_range(30..=60u64).into()),
        ];
        request("restock", fields)
    }

    fn read(&mut self, rng: &mut ChaCha8Rng) -> Invocation {
        let orders = self.orders.borrow();
        let recent = &orders[orders.len().saturating_sub(UNPAID_MAX)..];
        match (rng.random_range(0..4), recent.choose(rng)) {
            (0 | 1, Some(order)) => request("status", [("order", order.as_str().into())]),
            (3, _) => request("statistics", [("product", self.product(rng).into())]),
            _ => request("stock", [("product", self.product(rng).into())]),
        }
    }
}

impl Generator for Traffic {
    fn next(&mut self, turn: &mut Turn<'_>) -> Next {
        let Some(thread) = turn.threads.next_free() else {
            return Next::Wait(None);
        };
        let invocation = self.sample(turn.rng);
        Next::invoke(thread, turn.now, at_node(invocation, thread, &self.nodes))
    }

    fn observe(&mut self, operation: &Operation) {
        if operation.kind == Kind::Invoke && operation.f == "order" {
            self.record_external_order(&operation.value);
        }
        if operation.kind == Kind::Invoke || !matches!(&*operation.f, "order" | "pay" | "restock") {
            return;
        }
        let retry = Invocation::new(operation.f.clone(), request_of(operation));
        match operation.kind {
            Kind::Info => remember(&mut self.unanswered, retry, RETRYABLE_MAX),
            _ => remember(&mut self.answered, retry, RETRYABLE_MAX),
        }
    }
}

/// Returns the next ID with the prefix `kind`.
fn next_id(kind: &str, next: &mut u64) -> String {
    *next += 1;
    format!("{kind}{}", *next - 1)
}

/// Appends an item, and evicts the oldest item if the queue is full.
fn remember<T>(queue: &mut VecDeque<T>, item: T, max: usize) {
    if queue.len() == max {
        queue.pop_front();
    }
    queue.push_back(item);
}

/// Adds the node of `thread` to the operation's value, so that the history shows where the request went.
pub(super) fn at_node(mut invocation: Invocation, thread: usize, nodes: &[String]) -> Invocation {
    if let Value::Map(entries) = &mut invocation.value {
        let node = nodes[thread % nodes.len()].as_str();
        entries.insert(Value::keyword("node"), node.into());
    }
    invocation
}

/// Returns an operation's value without its status and node.
fn request_of(operation: &Operation) -> Value {
    let mut value = operation.value.clone();
    if let Value::Map(entries) = &mut value {
        entries.remove(&Value::keyword("status"));
        entries.remove(&Value::keyword("node"));
    }
    value
}
