//! Tests the checker of the `orders` workload, which models an online shop. The checker's verdict must match the result
//! of an exhaustive search for a linearization. In the generated histories, each order is for a single product, and
//! every operation has a known outcome.

use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};

use proptest::prelude::*;
use proptest::test_runner::TestRunner;
use test_support::seeds::{has_default_seeds, property_cases};

use super::*;
use crate::run::check::{Analysis, Verdict};
use crate::run::workload::Orders;
use eddy_checkers::notation::history;

/// A request to restock a product, to order it, or to read its stock. Two requests with the same `f` and `id` are
/// identical, like a request and its retry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Request {
    /// The function: `restock`, `order` or `stock`.
    f: &'static str,
    id: usize,
    product: usize,
    quantity: i64,
}

/// A request and its result.
#[derive(Clone, Copy, Debug)]
struct Call {
    request: Request,
    /// For an order, 1 if it was accepted and 0 if it was rejected. For a read, the quantity in stock. For a restock,
    /// always 0.
    result: i64,
    /// The position of the invocation in the history.
    invoked_at: usize,
    /// The position of the completion in the history.
    returned_at: usize,
}

/// The sequential specification of a shop.
#[derive(Clone, Debug, Default)]
struct Shop {
    /// The quantity in stock, by product.
    stock: BTreeMap<usize, i64>,
    /// The IDs of the restocks that have been applied.
    restocks: BTreeSet<usize>,
    /// Whether each order was accepted, by ID.
    decisions: BTreeMap<usize, bool>,
}

impl Shop {
    /// Executes a request and returns the correct result.
    fn execute(&mut self, request: Request) -> i64 {
        let stock = self.stock.entry(request.product).or_default();
        match request.f {
            "restock" => {
                if self.restocks.insert(request.id) {
                    *stock += request.quantity;
                }
                0
            }
            "order" => {
                let accepted = *self.decisions.entry(request.id).or_insert_with(|| {
                    let accepted = *stock >= request.quantity;
                    *stock -= if accepted { request.quantity } else { 0 };
                    accepted
                });
                i64::from(accepted)
            }
            _ => *stock,
        }
    }
}

/// Returns whether the `remaining` calls are linearizable, starting from the state `shop`. Tries every sequence of the
/// calls that respects real time.
fn is_linearizable(shop: &Shop, remaining: &[Call]) -> bool {
    let Some(first_return) = remaining.iter().map(|call| call.returned_at).min() else {
        return true;
    };
    let may_be_next = |call: &Call| call.invoked_at < first_return;
    (0..remaining.len())
        .filter(|i| may_be_next(&remaining[*i]))
        .any(|next| {
            let mut shop = shop.clone();
            let mut remaining = remaining.to_vec();
            let call = remaining.remove(next);
            shop.execute(call.request) == call.result && is_linearizable(&shop, &remaining)
        })
}

/// Generates a request. The product and the quantity are derived from the ID. There are only a few IDs, so some
/// requests are repeated.
fn request() -> impl Strategy<Value = Request> {
    let request_with = |f, id_count: usize| {
        (0..id_count).prop_map(move |id| Request {
            f,
            id,
            product: id % 2,
            quantity: 1 + (id as i64 * 7) % 4,
        })
    };
    let orders = || request_with("order", 9);
    // `orders()` appears twice, so that half of the requests are orders.
    prop_oneof![
        request_with("restock", 6),
        orders(),
        orders(),
        request_with("stock", 2)
    ]
}

/// Generates concurrent calls, and computes their results by executing them on a correct shop. Then overwrites up to
/// two of the results with random values.
fn calls() -> impl Strategy<Value = Vec<Call>> {
    let timing = (0..40_u32, 0..12_u32, 0..12_u32);
    let call = (request(), timing);
    let corruptions = prop::collection::vec((any::<prop::sample::Index>(), 0..6_i64), 0..=2);
    (prop::collection::vec(call, 1..8), corruptions).prop_map(|(samples, corruptions)| {
        // Each event is `(time, call index, phase)`. Phase 0 is the invocation, 1 is the moment at which the call takes
        // effect, and 2 is the return.
        let mut events: Vec<(u32, usize, u32)> = Vec::new();
        for (call_index, (_, (start, effect_delay, return_delay))) in samples.iter().enumerate() {
            let effect = start + effect_delay;
            events.extend([
                (*start, call_index, 0),
                (effect, call_index, 1),
                (effect + return_delay, call_index, 2),
            ]);
        }
        // Sort by time. If two events of a call have the same time, their phases keep them in sequence.
        events.sort();
        let mut shop = Shop::default();
        let blank_call = |(request, _): &(Request, _)| Call {
            request: *request,
            result: 0,
            invoked_at: 0,
            returned_at: 0,
        };
        let mut calls: Vec<Call> = samples.iter().map(blank_call).collect();
        for (position, (_, call_index, phase)) in events.into_iter().enumerate() {
            let call = &mut calls[call_index];
            match phase {
                0 => call.invoked_at = position,
                1 => call.result = shop.execute(call.request),
                _ => call.returned_at = position,
            }
        }
        for (index, result) in corruptions {
            let call_index = index.index(calls.len());
            let call = &mut calls[call_index];
            call.result = match call.request.f {
                "restock" => 0,
                "order" => result % 2,
                _ => result,
            };
        }
        calls
    })
}

/// Formats the calls as a history. Each call has its own process and goes to node n0.
fn to_history_text(calls: &[Call]) -> String {
    let mut lines = BTreeMap::new();
    for (process, call) in calls.iter().enumerate() {
        let Request {
            f,
            id,
            product,
            quantity,
        } = call.request;
        let (request, result) = match f {
            "restock" => {
                let request = format!(":restock \"r{id}\" :quantity {quantity}");
                (format!("{request} :product \"p{product}\""), String::new())
            }
            "order" => {
                let status = ["rejected", "accepted"][call.result as usize];
                let request = format!(":order \"o{id}\" :lines [[\"p{product}\" {quantity}]]");
                (request, format!(":status \"{status}\""))
            }
            _ => (
                format!(":product \"p{product}\""),
                format!(":stock {}", call.result),
            ),
        };
        let line =
            |kind, result| format!("{process} {kind} {f} {{{request} :node \"n0\" {result}}}\n");
        lines.insert(call.invoked_at, line("invoke", ""));
        lines.insert(call.returned_at, line("ok", &result));
    }
    lines.into_values().collect()
}

#[test]
fn verdict_matches_an_exhaustive_search() {
    let invalid_count = Cell::new(0);
    let outcome = TestRunner::new(property_cases(2000)).run(&calls(), |calls| {
        let text = to_history_text(&calls);
        let settings = Settings::new(&Orders, vec!["n0".to_owned()]);
        let analysis = check(&history(&text), &settings);
        let is_valid = analysis.verdict() != Verdict::Invalid;
        invalid_count.update(|count| count + u32::from(!is_valid));
        let expected = is_linearizable(&Shop::default(), &calls);
        prop_assert_eq!(is_valid, expected, "{}\n{:#?}", text, analysis.findings());
        Ok(())
    });
    outcome.unwrap();
    if has_default_seeds() {
        assert!(
            (500..1500).contains(&invalid_count.get()),
            "{invalid_count:?} histories are invalid"
        );
    }
}
