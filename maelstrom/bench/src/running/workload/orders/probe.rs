//! Translates the adversary's writes and reads into operations of the orders workload. The adversary is a nemesis that
//! sends its own requests in addition to injecting faults.

use super::{map_invocation, product_name};
use crate::edn::Value;
use crate::generator::{Access, Invocation};
use crate::workload::Settings;

/// One in this many writes is a restock. Each remaining write is an order for two products, which may belong to
/// different shards. The constant must be odd: the adversary alternates between two keys, so with an even value one
/// product would get all restocks.
const WRITES_PER_RESTOCK: u64 = 3;

/// The quantity of a restock. It is enough for only about two orders, so some orders are rejected.
const RESTOCK_QUANTITY: u64 = 4;

/// Maps the key to a product, and returns an order, a restock or a stock read for that product.
pub(super) fn operations(access: Access, node: &str, settings: &Settings) -> Vec<Invocation> {
    // Map keys onto the workload's own products, because the final phase reads only those.
    let products: u64 = settings.options.get("products");
    let product_of = |key: u64| Value::from(product_name(key % products));
    let node = ("node", Value::from(node));
    let operation = match access {
        Access::Read(key) => map_invocation("stock", [("product", product_of(key)), node]),
        Access::Write(key, id) if id % WRITES_PER_RESTOCK == 1 => map_invocation(
            "restock",
            [
                ("restock", format!("r{id}").into()),
                ("product", product_of(key)),
                ("quantity", RESTOCK_QUANTITY.into()),
                node,
            ],
        ),
        Access::Write(key, id) => {
            let line = |key: u64| Value::vector([product_of(key), 1_u64.into()]);
            let keys = [key, key ^ 1];
            let line_count = 1 + usize::from(product_of(keys[0]) != product_of(keys[1]));
            let lines = Value::vector(keys.into_iter().take(line_count).map(line));
            let order = ("order", format!("o{id}").into());
            map_invocation("order", [order, ("lines", lines), node])
        }
    };
    vec![operation]
}
