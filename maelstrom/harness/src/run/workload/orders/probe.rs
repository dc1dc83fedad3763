//! Translates the adversary's writes and reads into operations of the orders workload. The adversary is a nemesis that
//! sends its own requests in addition to injecting faults.

use super::{invocation_with_fields, product_name};
use crate::cluster::generator::{Access, Invocation};
use crate::edn::Value;
use crate::run::workload::Settings;

/// Every Nth write becomes a restock, where N is this constant. All other writes become orders. Each order is for two
/// products, which may belong to different shards.
///
/// This constant must be odd. The adversary alternates between two keys, so with an even value, all restocks would go
/// to the same product.
const WRITES_PER_RESTOCK: u64 = 3;

/// The number of units that a restock adds. This is enough for only about two orders, so some orders are rejected for
/// lack of stock.
const RESTOCK_QUANTITY: u64 = 4;

/// Translates one of the adversary's reads or writes into a list that holds a single operation. The accessed key
/// selects a product. A read becomes a query for the stock of that product, and a write becomes an order or a restock.
pub(super) fn operations(access: Access, node: &str, settings: &Settings) -> Vec<Invocation> {
    // Use the same products as the rest of the workload, because the final reads at the end of the run cover only those
    // products.
    let product_count: u64 = settings.options.get("products");
    let product_of = |key: u64| Value::from(product_name(key % product_count));
    let node = ("node", Value::from(node));
    let operation = match access {
        Access::Read(key) => invocation_with_fields("stock", [("product", product_of(key)), node]),
        Access::Write(key, id) if id % WRITES_PER_RESTOCK == 1 => invocation_with_fields(
            "restock",
            [
                ("restock", format!("r{id}").into()),
                ("product", product_of(key)),
                ("quantity", RESTOCK_QUANTITY.into()),
                node,
            ],
        ),
        Access::Write(key, id) => {
            // An order has one line item per product. The products are those of `key` and `key ^ 1`. If both keys map
            // to the same product, the order has only one line item.
            let line_item = |key: u64| Value::vector([product_of(key), 1_u64.into()]);
            let other_key = key ^ 1;
            let mut line_items = vec![line_item(key)];
            if product_of(other_key) != product_of(key) {
                line_items.push(line_item(other_key));
            }
            let order = ("order", format!("o{id}").into());
            let lines = ("lines", Value::vector(line_items));
            invocation_with_fields("order", [order, lines, node])
        }
    };
    vec![operation]
}
