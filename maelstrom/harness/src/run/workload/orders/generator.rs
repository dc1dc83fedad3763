//! Generates the operations for the main phase of the `orders` workload. Clients place orders, pay for them, restock
//! products and read the results. They also retry some of their requests.

use std::cell::RefCell;
use std::collections::{BTreeSet, VecDeque};
use std::rc::Rc;

use rand::RngExt;
use rand::seq::IndexedRandom;
use rand_distr::{Distribution, Zipf};

use super::{invocation_with_fields, product_name};
use crate::cluster::generator::{Generator, Invocation, Next, Turn};
use crate::edn::Value;
use crate::history::{Kind, Operation};
use crate::run::workload::Settings;
use crate::tools::seed::ChaCha8Rng;

/// On average, one in this many operations is a retry of an earlier operation.
const OPERATIONS_PER_RETRY: u32 = 10;
/// The fraction of retries that repeat an operation with an unknown outcome, if there is such an operation. All other
/// retries repeat an operation with a known outcome.
const UNKNOWN_OUTCOME_RETRY_FRACTION: f64 = 0.75;
/// On average, one in this many payments is sent before its order.
const PAYMENTS_PER_EARLY_PAYMENT: u32 = 3;
/// The exponent of the Zipf distribution of product popularity.
const ZIPF_EXPONENT: f64 = 1.0;
/// The maximum quantity in an order line. An order has one *line* for each product that it requests.
const MAX_QUANTITY: u64 = 5;
/// The number of recent orders that later payments and status reads can refer to.
const MAX_RECENT_ORDERS: usize = 1000;
/// The number of recent operations that are kept as candidates for a retry.
const MAX_RETRY_CANDIDATES: usize = 200;

/// The IDs of all orders so far. After the main phase, a final phase reads the status of each of these orders.
pub(super) type OrderIds = Rc<RefCell<Vec<String>>>;

/// Generates the operations of the main phase, and assigns each operation to the next free client thread.
pub(super) struct TrafficGenerator {
    nodes: Vec<String>,
    popularity: Zipf<f64>,
    max_lines: usize,
    next_restock_number: u64,
    next_order_number: u64,
    next_payment_number: u64,
    /// The products that have been restocked at least once.
    stocked_products: BTreeSet<String>,
    /// The operations that must be sent next. The queue lets the generator restock a new product before it sends the
    /// first order for that product.
    queued_ops: VecDeque<Invocation>,
    /// The IDs of recently sent orders. Each payment is for one of these orders, unless the payment is sent early.
    recent_orders: VecDeque<String>,
    /// The IDs of orders whose payment was sent early. The orders themselves have not been sent yet.
    prepaid_orders: VecDeque<String>,
    /// Recent operations with a known outcome, which may be retried.
    known_outcome_ops: VecDeque<Invocation>,
    /// Recent operations with an unknown outcome, which may be retried.
    unknown_outcome_ops: VecDeque<Invocation>,
    order_ids: OrderIds,
}

impl TrafficGenerator {
    pub(super) fn new(settings: &Settings, order_ids: OrderIds) -> TrafficGenerator {
        let products: u64 = settings.options.get("products");
        TrafficGenerator {
            nodes: settings.nodes.clone(),
            popularity: Zipf::new(products as f64, ZIPF_EXPONENT).expect("there are products"),
            max_lines: settings.options.get("max-lines"),
            next_restock_number: 0,
            next_order_number: 0,
            next_payment_number: 0,
            stocked_products: BTreeSet::new(),
            queued_ops: VecDeque::new(),
            recent_orders: VecDeque::new(),
            prepaid_orders: VecDeque::new(),
            known_outcome_ops: VecDeque::new(),
            unknown_outcome_ops: VecDeque::new(),
            order_ids,
        }
    }

    fn sample_product(&self, rng: &mut ChaCha8Rng) -> String {
        product_name(self.popularity.sample(rng) as u64 - 1)
    }

    fn sample_operation(&mut self, rng: &mut ChaCha8Rng) -> Invocation {
        if let Some(invocation) = self.queued_ops.pop_front() {
            return invocation;
        }
        if rng.random_ratio(1, OPERATIONS_PER_RETRY)
            && let Some(retry) = self.sample_retry(rng)
        {
            return retry;
        }
        // The mix is 55% orders, 20% payments, 5% restocks and 20% reads.
        match rng.random_range(0..100) {
            0..55 => self.sample_order(rng),
            55..75 => self.sample_payment(rng),
            75..80 => {
                let product = self.sample_product(rng);
                self.sample_restock(product, rng)
            }
            _ => self.sample_read(rng),
        }
    }

    fn sample_retry(&self, rng: &mut ChaCha8Rng) -> Option<Invocation> {
        let prefers_unknown_outcome =
            rng.random_bool(UNKNOWN_OUTCOME_RETRY_FRACTION) && !self.unknown_outcome_ops.is_empty();
        let candidates = if prefers_unknown_outcome {
            &self.unknown_outcome_ops
        } else {
            &self.known_outcome_ops
        };
        if candidates.is_empty() {
            return None;
        }
        let index = rng.random_range(0..candidates.len());
        Some(candidates[index].clone())
    }

    /// Queues a new order, and returns the operation at the front of the queue. If a product in the order has never
    /// been restocked, a restock is queued ahead of the order. This ensures that even a short run at a low rate has
    /// something to sell.
    fn sample_order(&mut self, rng: &mut ChaCha8Rng) -> Invocation {
        let id = match self.prepaid_orders.pop_front() {
            Some(id) => id,
            None => {
                let id = self.new_order_id();
                push_bounded(&mut self.recent_orders, id.clone(), MAX_RECENT_ORDERS);
                id
            }
        };
        let lines = self.sample_lines(rng);
        for (product, _) in &lines {
            if !self.stocked_products.contains(product) {
                let restock = self.sample_restock(product.clone(), rng);
                self.queued_ops.push_back(restock);
            }
        }
        let lines = lines
            .into_iter()
            .map(|(product, quantity)| Value::Vector([product.into(), quantity.into()].into()));
        let fields = [("order", id.into()), ("lines", Value::vector(lines))];
        self.queued_ops
            .push_back(invocation_with_fields("order", fields));
        self.queued_ops
            .pop_front()
            .expect("the order was just added")
    }

    /// Samples the product and the quantity of each line of an order. No product appears twice.
    fn sample_lines(&self, rng: &mut ChaCha8Rng) -> Vec<(String, u64)> {
        let mut lines: Vec<(String, u64)> = Vec::new();
        for _ in 0..rng.random_range(1..=self.max_lines) {
            let product = self.sample_product(rng);
            if lines.iter().all(|(other, _)| *other != product) {
                lines.push((product, rng.random_range(1..=MAX_QUANTITY)));
            }
        }
        lines
    }

    fn new_order_id(&mut self) -> String {
        let id = next_id("o", &mut self.next_order_number);
        self.order_ids.borrow_mut().push(id.clone());
        id
    }

    /// Adds an order's ID to `order_ids` if it is missing, so that the final phase reads the order's status. An ID is
    /// missing if this generator did not create the order. Such orders come from the user or from the adversary (a
    /// nemesis that also sends requests).
    fn record_order_id(&mut self, order: &Value) {
        let Some(id) = order.get("order").and_then(Value::as_str) else {
            return;
        };
        // Most orders come from this generator. Their IDs are already near the end of the list, so search backward.
        let mut order_ids = self.order_ids.borrow_mut();
        if !order_ids.iter().rev().any(|other| other == id) {
            order_ids.push(id.to_owned());
        }
    }

    /// Returns a payment for an order that has been sent or will be sent later.
    fn sample_payment(&mut self, rng: &mut ChaCha8Rng) -> Invocation {
        let is_early =
            rng.random_ratio(1, PAYMENTS_PER_EARLY_PAYMENT) || self.recent_orders.is_empty();
        let order = if is_early {
            let id = self.new_order_id();
            self.prepaid_orders.push_back(id.clone());
            id
        } else {
            // The order stays in `recent_orders`, so it may be paid twice. This tests that only one payment takes
            // effect.
            let index = rng.random_range(0..self.recent_orders.len());
            self.recent_orders[index].clone()
        };
        let fields = [
            ("order", order.into()),
            (
                "payment",
                next_id("y", &mut self.next_payment_number).into(),
            ),
            ("amount", rng.random_range(1..=100u64).into()),
        ];
        invocation_with_fields("pay", fields)
    }

    /// Returns a restock of 30 to 60 units, or 45 on average. With the default options, clients order roughly 60 units
    /// per restock. The stock is therefore enough for most orders, but not for all.
    fn sample_restock(&mut self, product: String, rng: &mut ChaCha8Rng) -> Invocation {
        self.stocked_products.insert(product.clone());
        let fields = [
            (
                "restock",
                next_id("r", &mut self.next_restock_number).into(),
            ),
            ("product", product.into()),
            ("quantity", rng.random_range(30..=60u64).into()),
        ];
        invocation_with_fields("restock", fields)
    }

    /// Returns a `status` with probability 1/2, and otherwise a `stock` or a `statistics`. Before
    /// the first order, `stock` takes the place of `status`.
    fn sample_read(&mut self, rng: &mut ChaCha8Rng) -> Invocation {
        let order_ids = self.order_ids.borrow();
        let recent_ids = &order_ids[order_ids.len().saturating_sub(MAX_RECENT_ORDERS)..];
        match (rng.random_range(0..4), recent_ids.choose(rng)) {
            (0 | 1, Some(order)) => {
                invocation_with_fields("status", [("order", order.as_str().into())])
            }
            (3, _) => {
                invocation_with_fields("statistics", [("product", self.sample_product(rng).into())])
            }
            _ => invocation_with_fields("stock", [("product", self.sample_product(rng).into())]),
        }
    }
}

impl Generator for TrafficGenerator {
    fn next(&mut self, turn: &mut Turn<'_>) -> Next {
        let Some(thread) = turn.threads.next_free() else {
            return Next::Wait(None);
        };
        let invocation = self.sample_operation(turn.rng);
        Next::invoke(
            thread,
            turn.now,
            with_target_node(invocation, thread, &self.nodes),
        )
    }

    fn observe(&mut self, operation: &Operation) {
        if operation.kind == Kind::Invoke && operation.f == "order" {
            self.record_order_id(&operation.value);
        }
        if operation.kind == Kind::Invoke || !matches!(&*operation.f, "order" | "pay" | "restock") {
            return;
        }
        let retry = Invocation::new(operation.f.clone(), request_fields(operation));
        match operation.kind {
            Kind::Info => push_bounded(&mut self.unknown_outcome_ops, retry, MAX_RETRY_CANDIDATES),
            _ => push_bounded(&mut self.known_outcome_ops, retry, MAX_RETRY_CANDIDATES),
        }
    }
}

/// Returns a new ID that starts with `prefix`, and increments `counter`.
fn next_id(prefix: &str, counter: &mut u64) -> String {
    *counter += 1;
    format!("{prefix}{}", *counter - 1)
}

/// Appends an item, and evicts the oldest item if the queue is full.
fn push_bounded<T>(queue: &mut VecDeque<T>, item: T, capacity: usize) {
    if queue.len() == capacity {
        queue.pop_front();
    }
    queue.push_back(item);
}

/// Adds a `node` field to the invocation's value, so that the history shows where the request went. The field names the
/// node to which `thread` sends its requests.
pub(super) fn with_target_node(
    mut invocation: Invocation,
    thread: usize,
    nodes: &[String],
) -> Invocation {
    if let Value::Map(entries) = &mut invocation.value {
        let node = nodes[thread % nodes.len()].as_str();
        entries.insert(Value::keyword("node"), node.into());
    }
    invocation
}

/// Returns the fields of the original request: the operation's value without the `status` and `node` fields.
fn request_fields(operation: &Operation) -> Value {
    let mut value = operation.value.clone();
    if let Value::Map(entries) = &mut value {
        entries.remove(&Value::keyword("status"));
        entries.remove(&Value::keyword("node"));
    }
    value
}
