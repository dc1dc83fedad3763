//! Tracks the stock of each product in the `orders` workload. The tracker computes the stock from the acknowledged
//! restocks and orders, and shows it next to the stock that a node last reported.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::edn::Value;
use crate::history::{Kind, Operation};
use crate::run::workload::tracker::{Row, Table, Tracker};

/// The maximum number of products in the table.
const DISPLAYED_PRODUCTS_MAX: usize = 12;

#[derive(Default)]
pub(super) struct StockTracker {
    products: BTreeMap<String, Product>,
    /// The IDs of the restocks and orders that have been counted. The set prevents a retry from being counted twice.
    counted_ids: BTreeSet<String>,
}

#[derive(Default)]
struct Product {
    restocked: i64,
    sold: i64,
    /// The stock level that the most recent read returned, and the node that served that read.
    last_read: Option<(i64, String)>,
}

impl Tracker for StockTracker {
    fn record_completion(&mut self, node: &str, _: &Operation, completion: &Operation) {
        if completion.kind != Kind::Ok {
            return;
        }
        let string_field = |name| completion.value.get(name).and_then(Value::as_str);
        let int_field = |name| completion.value.get(name).and_then(Value::as_int);
        match (&*completion.f, string_field("product")) {
            ("stock", Some(product)) => {
                let stock_level = int_field("stock").unwrap_or_default();
                let product = self.products.entry(product.to_owned()).or_default();
                product.last_read = Some((stock_level, node.to_owned()));
            }
            ("restock", Some(product)) => {
                if !self.mark_counted("restock", string_field("restock")) {
                    return;
                }
                let product = self.products.entry(product.to_owned()).or_default();
                product.restocked += int_field("quantity").unwrap_or_default();
            }
            ("order", _) if string_field("status") == Some("accepted") => {
                if !self.mark_counted("order", string_field("order")) {
                    return;
                }
                // Each line of an order is a pair of a product and a quantity.
                let lines = completion.value.get("lines").and_then(Value::as_seq);
                for line in lines.unwrap_or_default() {
                    if let Some([Value::Str(product), quantity]) = line.as_seq() {
                        let product = self.products.entry(product.to_string()).or_default();
                        product.sold += quantity.as_int().unwrap_or_default();
                    }
                }
            }
            _ => {}
        }
    }

    fn table(&mut self, _: Duration) -> Option<Table> {
        let mut products: Vec<(&String, &Product)> = self.products.iter().collect();
        // Sort by length first, so that `p2` precedes `p10`.
        products.sort_by_key(|(name, _)| (name.len(), *name));
        let rows = products
            .into_iter()
            .take(DISPLAYED_PRODUCTS_MAX)
            .map(|(name, product)| {
                let remaining = product.restocked - product.sold;
                let last_read = product
                    .last_read
                    .as_ref()
                    .map(|(stock, node)| format!("{stock} at {node}"));
                Row {
                    is_wrong: remaining < 0,
                    ..Row::new([
                        name.clone(),
                        product.restocked.to_string(),
                        product.sold.to_string(),
                        remaining.to_string(),
                        last_read.unwrap_or_default(),
                    ])
                }
            });
        Some(Table {
            title: "Stock".to_owned(),
            columns: &["product", "restocked", "sold", "left", "last read"],
            rows: rows.collect(),
        })
    }
}

impl StockTracker {
    /// Marks a restock or an order as counted. Returns `false` if it was already counted.
    fn mark_counted(&mut self, kind: &str, id: Option<&str>) -> bool {
        self.counted_ids
            .insert(format!("{kind} {}", id.unwrap_or_default()))
    }
}
