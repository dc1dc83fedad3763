//! Tracks the stock of each product, both as read from the nodes and as computed from acknowledged operations.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::{Row, Table, Tracker};
use crate::edn::Value;
use crate::history::{Kind, Operation};

/// The maximum number of products that are shown.
const SHOWN_MAX: usize = 12;

#[derive(Default)]
pub(super) struct Stock {
    products: BTreeMap<String, Product>,
    /// The restocks and orders that have been counted, so that retries count only once.
    counted: BTreeSet<String>,
}

#[derive(Default)]
struct Product {
    restocked: i64,
    sold: i64,
    /// The last stock level that was read, and the node that returned it.
    read: Option<(i64, String)>,
}

impl Tracker for Stock {
    fn end(&mut self, node: &str, _: &Operation, completion: &Operation) {
        if completion.kind != Kind::Ok {
            return;
        }
        let text = |name| completion.value.get(name).and_then(Value::as_str);
        let number = |name| completion.value.get(name).and_then(Value::as_int);
        match (&*completion.f, text("product")) {
            ("stock", Some(product)) => {
                let read = number("stock").unwrap_or_default();
                let product = self.products.entry(product.to_owned()).or_default();
                product.read = Some((read, node.to_owned()));
            }
            ("restock", Some(product)) if self.is_first("restock", text("restock")) => {
                let product = self.products.entry(product.to_owned()).or_default();
                product.restocked += number("quantity").unwrap_or_default();
            }
            ("order", _) if text("status") == Some("accepted") => {
                if !self.is_first("order", text("order")) {
                    return;
                }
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
        products.sort_by_key(|(name, _)| (name.len(), *name));
        let rows = products.into_iter().take(SHOWN_MAX).map(|(name, product)| {
            let left = product.restocked - product.sold;
            let read = product.read.as_ref();
            let read = read.map(|(stock, node)| format!("{stock} at {node}"));
            Row {
                is_wrong: left < 0,
                ..Row::new([
                    name.clone(),
                    product.restocked.to_string(),
                    product.sold.to_string(),
                    left.to_string(),
                    read.unwrap_or_default(),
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

impl Stock {
    fn is_first(&mut self, kind: &str, id: Option<&str>) -> bool {
        self.counted
            .insert(format!("{kind} {}", id.unwrap_or_default()))
    }
}
