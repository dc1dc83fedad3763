//! The orders workload: a shop that must never oversell its stock.
//!
//! An order consists of lines, each with a product and a quantity. Orders are atomic: the shop fulfills either all
//! lines or none. A payment may arrive before its order, may arrive twice, or may refer to a rejected order. Every node
//! serves every kind of request. A request that changes state carries an ID, and a retry with the same ID must have no
//! further effect.

mod check;
mod final_phase;
mod generator;
mod probe;
mod tracker;

use std::time::Duration;

use serde_json::Value as Json;

use super::calls::{MapClient, ResultFields};
use super::phrase::{Phrase, field, ok_value};
use super::tracker::Tracker;
use super::{
    Client, DataModel, Fields, FinalPhase, Malformed, OptionSpec, Phases, RequestSpec, Rules,
    Scale, Settings, Workload,
};
use crate::cluster::generator::{Access, Invocation, Stagger};
use crate::edn::Value;
use crate::history::{History, Operation};
use crate::run::check::Analysis;
use crate::tools::limits::{PRODUCTS, STEPS};
use final_phase::FinalReads;
use generator::{OrderIds, TrafficGenerator};

pub use check::OrdersAnalysis;

/// The time limit of the final phase. Every node must answer all final reads within this time.
const FINAL_PHASE_LIMIT: Duration = Duration::from_mins(1);

/// The names of the read-only operations.
const READ_FUNCTIONS: [&str; 3] = ["status", "stock", "statistics"];

/// The orders workload.
#[derive(Clone, Copy, Debug)]
pub struct Orders;

impl Workload for Orders {
    fn name(&self) -> &str {
        "orders"
    }

    fn summary(&self) -> &str {
        "a shop: orders take from stock that must never be oversold, and payments are never lost"
    }

    fn protocol(&self) -> &str {
        include_str!("protocol.md")
    }

    fn requests(&self) -> Vec<RequestSpec> {
        RequestSpec::parse_all(include_str!("requests.json"))
    }

    fn functions(&self) -> &[&str] {
        &["restock", "order", "pay", "status", "stock", "statistics"]
    }

    fn options(&self) -> Vec<OptionSpec> {
        vec![
            OptionSpec::count(
                "products",
                10,
                "Number of products, chosen with a Zipf distribution",
            )
            .with_limit(PRODUCTS),
            OptionSpec::count("max-lines", 3, "Maximum number of lines per order")
                .with_limit(STEPS),
        ]
    }

    fn validate(&self, settings: &Settings) -> Result<(), String> {
        settings.require_thread_per_node("orders asks every node at the end", 1)
    }

    fn operation(&self, node: &str, request: &Json) -> Option<Invocation> {
        let f = request["type"].as_str()?;
        let f = self.functions().iter().find(|function| **function == f)?;
        let fields = request
            .as_object()?
            .iter()
            .filter(|(name, _)| *name != "type")
            .map(|(name, value)| (name.as_str(), Value::from_json(value)))
            .chain([("node", node.into())]);
        Some(Invocation::new((*f).to_owned(), Value::map(fields)))
    }

    fn probe(&self, access: Access, node: &str, settings: &Settings) -> Vec<Invocation> {
        probe::operations(access, node, settings)
    }

    fn scale(&self) -> Scale {
        Scale::WITH_LEADER
    }
    fn data_model(&self) -> Option<DataModel> {
        Some(DataModel::Other)
    }

    fn tracker(&self, _: &Settings) -> Option<Box<dyn Tracker>> {
        Some(Box::new(tracker::StockTracker::default()))
    }

    fn phrase(&self, invocation: &Operation, completion: Option<&Operation>) -> Option<Phrase> {
        let value = &invocation.value;
        let [order, product] = ["order", "product"].map(|name| field(value, name));
        let request = match &*invocation.f {
            "restock" => format!("add {} to stock of {product}", field(value, "quantity")),
            "order" => {
                let lines = value.get("lines")?.as_seq()?.iter().filter_map(|line| {
                    let [product, quantity] = line.as_seq()?.first_chunk()?;
                    Some(format!("{quantity} of {}", product.as_str()?))
                });
                format!("order {order}, {}", Vec::from_iter(lines).join(", "))
            }
            "pay" => format!("payment {} for order {order}", field(value, "payment")),
            "status" => format!("the status of order {order}"),
            f => format!("the {f} of {product}"),
        };
        let result = ok_value(completion).and_then(|reply| {
            ["status", "stock", "sold"]
                .into_iter()
                .find_map(|name| reply.get(name))
        });
        Some(Phrase::Asked {
            item: Some(if order.is_empty() { product } else { order }),
            request,
            result: result.map(Value::to_prose),
        })
    }

    fn phases(&self, settings: &Settings) -> Phases {
        // The final phase reads the orders that the main phase created.
        let order_ids = OrderIds::default();
        let traffic = TrafficGenerator::new(settings, order_ids.clone());
        Phases::main(Stagger::new(settings.rate, traffic)).then(FinalPhase {
            generator: Box::new(FinalReads::new(settings, order_ids)),
            limit: Some(FINAL_PHASE_LIMIT),
        })
    }

    fn client(&self, _: &Settings) -> Box<dyn Client> {
        Box::new(MapClient(parse_reply))
    }

    fn rules(&self, _: &Settings) -> Rules {
        Rules {
            idempotent: READ_FUNCTIONS.map(Into::into).to_vec(),
            ..Rules::default()
        }
    }

    fn check(&self, history: &History, settings: &Settings) -> Box<dyn Analysis> {
        Box::new(check::check(history, settings))
    }
}

/// Returns an invocation whose value is a map of `fields`.
fn invocation_with_fields<'a>(
    f: &'static str,
    fields: impl IntoIterator<Item = (&'a str, Value)>,
) -> Invocation {
    Invocation::new(f, Value::map(fields))
}

/// Returns the name of the product with this number.
fn product_name(number: u64) -> String {
    format!("p{number}")
}

/// Extracts the result from the `fields` of a reply. `f` is the type of the request.
fn parse_reply(f: &str, fields: &mut Fields<'_>) -> ResultFields {
    Ok(match f {
        "order" => {
            let status = fields.take_one_of("status", &["accepted", "rejected"])?;
            vec![("status", status)]
        }
        "pay" => {
            let status = fields.take_one_of("status", &["paid", "held", "refunded"])?;
            vec![("status", status)]
        }
        "status" => parse_status_reply(fields)?,
        "stock" => vec![("stock", fields.take_integer("stock")?)],
        "statistics" => vec![
            ("orders", fields.take_integer("orders")?),
            ("sold", fields.take_integer("sold")?),
        ],
        _ => Vec::new(),
    })
}

/// Parses the reply to a `status` request. The reply must include a payment if and only if the order is paid.
fn parse_status_reply(fields: &mut Fields<'_>) -> ResultFields {
    let status = fields.take_one_of("status", &["unknown", "accepted", "rejected", "paid"])?;
    let payment = fields.take("payment")?;
    let is_paid = status.as_str() == Some("paid");
    match (is_paid, payment) {
        (true, Json::String(_)) | (false, Json::Null) => Ok(vec![
            ("status", status),
            ("payment", Value::from_json(payment)),
        ]),
        (true, other) => Err(Malformed(format!(
            "payment of a paid order must be the payment's id, not {other}"
        ))),
        (false, other) => Err(Malformed(format!(
            "payment must be null unless the order is paid, not {other}"
        ))),
    }
}
