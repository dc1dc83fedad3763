//! The state machine of one shard of an online shop. Each product belongs to one shard.
//!
//! An order can include products from several shards. The products from one shard are that shard's *part* of the order.
//! The node that handles the order (the *coordinator*) runs a two-phase commit. First, each shard tries to reserve its
//! part, and *votes* yes if it succeeds. The order is accepted if all shards vote yes. Then each shard *settles* its
//! part: it sells the items if the order is accepted, and releases them otherwise.
//!
//! Each order also has a *home shard*, which is derived from the order's ID. The home shard stores the order's payments
//! and its *decision* (accepted or rejected).

use std::collections::BTreeMap;
use std::rc::Rc;

use serde::{Deserialize, Serialize};

use super::record::{PartState, order_id_from_key, order_key, restock_key};
use super::{Command, Order, OrderForm, Output, PaymentStatus, Record, ShardId};

/// The maximum number of products that a shard displays. The line is built after every message, so it must be bounded.
const MAX_DISPLAYED_PRODUCTS: usize = 12;

/// The stock and sales of a product.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Product {
    /// The number of items in stock: all items restocked, minus all items sold.
    pub stock: u64,
    /// The number of items in stock that are reserved for undecided orders.
    pub reserved: u64,
    /// The number of accepted orders that include this product.
    pub orders: u64,
    /// The number of items sold.
    pub sold: u64,
}

/// The state of a shard.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Shard {
    id: ShardId,
    products: BTreeMap<String, Product>,
    /// What the shard remembers about each order and restock, so that it can recognize retries. The caller may
    /// [`evict`](Self::evict) records that are not in use.
    records: BTreeMap<String, Record>,
    /// The contents of the *open* orders, by order ID. At its home shard, an order is open until it is decided. At any
    /// other shard, it is open until that shard has settled its part.
    #[serde(rename = "open")]
    open_orders: BTreeMap<String, Rc<OrderForm>>,
    /// The nodes that have joined the cluster, in join order. Only one shard, the configuration shard, keeps this list.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    joined: Vec<String>,
}

impl Shard {
    /// Creates a shard without products.
    pub fn new(id: ShardId) -> Self {
        Self {
            id,
            ..Self::default()
        }
    }

    /// Applies a command and returns its outcome. If the record with the command's [key](Command::key) was evicted,
    /// the caller must [restore](Self::restore) it first.
    pub(crate) fn apply(&mut self, command: &Command) -> Output {
        match command {
            Command::Restock {
                restock,
                product,
                quantity,
            } => self.restock(restock, product, *quantity),
            Command::Join { node } => {
                if !self.joined.contains(node) {
                    self.joined.push(node.clone());
                }
                Output::Done
            }
            Command::Begin(form) => self.begin(form),
            Command::Reserve(form) => Output::Reserved(self.reserve(form)),
            Command::Settle { order, accepted } => {
                self.settle(order, *accepted);
                Output::Done
            }
            Command::Decide { order, accepted } => {
                self.decide(order, *accepted);
                Output::Done
            }
            Command::Pay { order, payment } => self.pay(order, payment),
        }
    }

    /// Returns a product's counts. They are all zero if the product was never restocked.
    pub(crate) fn product(&self, product: &str) -> Product {
        self.products.get(product).copied().unwrap_or_default()
    }

    /// Returns all products that were ever restocked, sorted by name.
    pub(crate) fn products(&self) -> impl Iterator<Item = (&String, &Product)> {
        self.products.iter()
    }

    /// Formats the stock of the first twelve products as one line of text, for the diagrams of a test run.
    pub(crate) fn stock_line(&self) -> String {
        let mut items: Vec<_> = self
            .products
            .iter()
            .take(MAX_DISPLAYED_PRODUCTS)
            .map(|(name, product)| format!("{name} {}", product.stock))
            .collect();
        if items.len() < self.products.len() {
            items.push(format!("and {} more", self.products.len() - items.len()));
        }
        items.join(", ")
    }

    /// Returns the nodes that have joined, in join order.
    pub(crate) fn joined(&self) -> &[String] {
        &self.joined
    }

    /// Returns an order, if this shard is its home shard and its record is in memory.
    pub(crate) fn order(&self, order_id: &str) -> Option<&Order> {
        self.records.get(&order_key(order_id))?.order.as_ref()
    }

    /// Returns whether the shard has a record with this key in memory.
    pub(crate) fn holds(&self, key: &str) -> bool {
        self.records.contains_key(key)
    }

    /// Returns the number of records in memory.
    pub fn record_count(&self) -> usize {
        self.records.len()
    }

    /// Returns the records that may be evicted, with their keys. These are all records except those of open orders.
    pub(crate) fn closed_records(&self) -> impl Iterator<Item = (&String, &Record)> {
        let is_open = |key: &str| {
            order_id_from_key(key).is_some_and(|order| self.open_orders.contains_key(order))
        };
        self.records.iter().filter(move |(key, _)| !is_open(key))
    }

    /// Removes a record from memory. The caller must store the record, and restore it before applying a command that
    /// uses it.
    pub(crate) fn evict(&mut self, key: &str) -> Option<Record> {
        self.records.remove(key)
    }

    /// Puts an evicted record back into memory.
    pub(crate) fn restore(&mut self, key: String, record: Record) {
        self.records.insert(key, record);
    }

    /// Returns an order if it is open at this shard.
    pub(crate) fn open_order(&self, order_id: &str) -> Option<&Rc<OrderForm>> {
        self.open_orders.get(order_id)
    }

    /// Returns all orders that are open at this shard.
    pub(crate) fn open_orders(&self) -> impl Iterator<Item = &Rc<OrderForm>> {
        self.open_orders.values()
    }

    /// Adds `quantity` items to a product's stock.
    ///
    /// If the sum of all the product's restocks would overflow a `u64`, this method refuses the restock and returns
    /// `Output::Decided(false)`. No field of a [`Product`] can exceed that sum, so no field can overflow.
    ///
    /// A refusal is not recorded. The sum only grows, so a retry would be refused too.
    fn restock(&mut self, id: &str, product: &str, quantity: u64) -> Output {
        let key = restock_key(id);
        if self.holds(&key) {
            return Output::Done;
        }
        let Product { stock, sold, .. } = self.product(product);
        if stock.saturating_add(sold).checked_add(quantity).is_none() {
            return Output::Decided(false);
        }
        self.records.insert(key, Record::default());
        self.products.entry(product.to_owned()).or_default().stock += quantity;
        Output::Done
    }

    /// Registers an order at its home shard. Also reserves any of the order's products that belong to this shard.
    fn begin(&mut self, form: &Rc<OrderForm>) -> Output {
        let order = self.order_mut(&form.order);
        if let Some(accepted) = order.accepted {
            return Output::Decided(accepted);
        }
        let votes_yes = form.part(self.id).is_none() || self.reserve(form);
        if form.shards().all(|shard| shard == self.id) {
            self.decide(&form.order, votes_yes);
            return Output::Decided(votes_yes);
        }
        self.open_orders.insert(form.order.clone(), Rc::clone(form));
        Output::Reserved(votes_yes)
    }

    /// Reserves this shard's items for an order, either all of them or none. Returns the shard's vote.
    fn reserve(&mut self, form: &Rc<OrderForm>) -> bool {
        if let Some(part) = self.part_state(&form.order) {
            // This is a retry. It gets the same vote, unless the order has been rejected since.
            return matches!(part, PartState::Reserved | PartState::Sold);
        }
        let quantities = || form.part(self.id).into_iter().flatten();
        let is_available = quantities().all(|(product, quantity)| {
            let product = self.product(product);
            product.stock - product.reserved >= *quantity
        });
        if !is_available {
            self.set_part_state(&form.order, PartState::Refused);
            return false;
        }
        for (product, quantity) in quantities() {
            let product = self.products.entry(product.clone()).or_default();
            product.reserved += quantity;
        }
        self.set_part_state(&form.order, PartState::Reserved);
        if !form.spans_shards() {
            // No other shard votes, so the items can be sold at once.
            self.end_reservation(form, true);
        }
        // Keep the whole order, so that this shard can finish it if the coordinator crashes.
        self.open_orders.insert(form.order.clone(), Rc::clone(form));
        true
    }

    /// Settles this shard's reservation, once the order has been accepted or rejected.
    fn settle(&mut self, order: &str, accepted: bool) {
        let form = self.open_orders.get(order).cloned();
        match (self.part_state(order), &form) {
            (Some(PartState::Reserved), Some(form)) => self.end_reservation(form, accepted),
            // The rejection arrived before the reserve command. Record it, so that the late command is refused.
            (None, _) if !accepted => self.set_part_state(order, PartState::Released),
            _ => {}
        }
        if form.is_some_and(|form| form.home != self.id) {
            self.open_orders.remove(order);
        }
    }

    /// Sells the reserved items, or makes them available again.
    fn end_reservation(&mut self, form: &OrderForm, is_sale: bool) {
        for (product, quantity) in form.part(self.id).into_iter().flatten() {
            let product = self.products.entry(product.clone()).or_default();
            product.reserved -= quantity;
            if is_sale {
                product.stock -= quantity;
                product.sold += quantity;
                product.orders += 1;
            }
        }
        let part = if is_sale {
            PartState::Sold
        } else {
            PartState::Released
        };
        self.set_part_state(&form.order, part);
    }

    /// Records an order's decision and closes the order. The first decision is final. This shard must be the order's
    /// home shard.
    fn decide(&mut self, order_id: &str, accepted: bool) {
        self.open_orders.remove(order_id);
        let order = self.order_mut(order_id);
        order.accepted.get_or_insert(accepted);
    }

    /// Records a payment for an order. An accepted order keeps its first payment and refunds any further payments. A
    /// rejected order refunds all payments.
    fn pay(&mut self, id: &str, payment: &str) -> Output {
        let is_open = self.open_orders.contains_key(id);
        let order = self.order_mut(id);
        if !order.payments.iter().any(|existing| existing == payment) {
            order.payments.push(payment.to_owned());
        }
        let is_first = order.payments.first().is_some_and(|first| first == payment);
        Output::Payment(match order.accepted {
            None if is_open => return Output::Undecided,
            // The payment arrived before its order, so hold the payment.
            None => PaymentStatus::Held,
            Some(true) if is_first => PaymentStatus::Paid,
            Some(_) => PaymentStatus::Refunded,
        })
    }

    fn part_state(&self, order_id: &str) -> Option<PartState> {
        self.records.get(&order_key(order_id))?.part
    }

    fn set_part_state(&mut self, order_id: &str, state: PartState) {
        let record = self.records.entry(order_key(order_id)).or_default();
        record.part = Some(state);
    }

    /// Returns an order, and creates it if necessary. This shard must be the order's home shard.
    fn order_mut(&mut self, order_id: &str) -> &mut Order {
        let record = self.records.entry(order_key(order_id)).or_default();
        record.order.get_or_insert_default()
    }
}
