//! Compares the checker with an exhaustive search for a linearization, on histories in which each order is for a single
//! product and every outcome is known.

use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};

use proptest::prelude::*;
use proptest::test_runner::{Config, RngSeed, TestRunner};

use super::*;
use crate::check::{Analysis, Verdict};
use crate::workload::Orders;
use eddy_judge::notation::history;

/// A restock, an order, or a stock read. Requests with the same ID are identical.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Request {
    f: &'static str,
    id: usize,
    product: usize,
    quantity: i64,
}

/// A request with its result and its position in the history. The result is 1 or 0 for an accepted or rejected order,
/// the stock for a read, and 0 for a restock.
#[derive(Clone, Copy, Debug)]
struct Call {
    request: Request,
    result: i64,
    invoked: usize,
    returned: usize,
}

/// The sequential specification of a shop.
#[derive(Clone, Debug, Default)]
struct Shop {
    stock: BTreeMap<usize, i64>,
    restocks: BTreeSet<usize>,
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

/// Tries every ordering of the calls that respects real time.
fn is_linearizable(shop: &Shop, remaining: &[Call]) -> bool {
    let Some(first_return) = remaining.iter().map(|call| call.returned).min() else {
        return true;
    };
    let may_be_next = |call: &Call| call.invoked < first_return;
    (0..remaining.len())
        .filter(|i| may_be_next(&remaining[*i]))
        .any(|next| {
            let mut shop = shop.clone();
            let mut remaining = remaining.to_vec();
            let call = remaining.remove(next);
            shop.execute(call.request) == call.result && is_linearizable(&shop, &remaining)
        })
}

/// Generates a request. The ID determines the request's contents, and the range of IDs is small, so some requests are
/// repeated.
fn request() -> impl Strategy<Value = Request> {
    let request = |f, id_count: usize| {
        (0..id_count).prop_map(move |id| Request {
            f,
            id,
            product: id % 2,
            quantity: 1 + (id as i64 * 7) % 4,
        })
    };
    let orders = || request("order", 9);
    prop_oneof![
        request("restock", 6),
        orders(),
        orders(),
        request("stock", 2)
    ]
}

/// Generates calls with the results of a correct shop, and then overwrites up to two results with random values. Each
/// call has three timestamps: invocation, effect and return.
fn calls() -> impl Strategy<Value = Vec<Call>> {
    let timing = (0..40_u32, 0..12_u32, 0..12_u32);
    let call = (request(), timing);
    let corruptions = prop::collection::vec((any::<prop::sample::Index>(), 0..6_i64), 0..=2);
    (prop::collection::vec(call, 1..8), corruptions).prop_map(|(samples, corruptions)| {
        let mut events: Vec<(u32, usize, u32)> = Vec::new();
        for (call, (_, (start, effect_delay, return_delay))) in samples.iter().enumerate() {
            let effect = start + effect_delay;
            events.extend([
                (*start, call, 0),
                (effect, call, 1),
                (effect + return_delay, call, 2),
            ]);
        }
        // Sort by time. Simultaneous events of one call stay in the order invocation, effect, return.
        events.sort();
        let mut shop = Shop::default();
        let blank_call = |(request, _): &(Request, _)| Call {
            request: *request,
            result: 0,
            invoked: 0,
            returned: 0,
        };
        let mut calls: Vec<Call> = samples.iter().map(blank_call).collect();
        for (position, (_, call, event)) in events.into_iter().enumerate() {
            let call = &mut calls[call];
            match event {
                0 => call.invoked = position,
                1 => call.result = shop.execute(call.request),
                _ => call.returned = position,
            }
        }
        for (index, result) in corruptions {
            let call = index.index(calls.len());
            let call = &mut calls[call];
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
        lines.insert(call.invoked, line("invoke", ""));
        lines.insert(call.returned, line("ok", &result));
    }
    lines.into_values().collect()
}

#[test]
fn verdict_matches_an_exhaustive_search() {
    let config = Config {
        cases: 2000,
        rng_seed: RngSeed::Fixed(7319),
        failure_persistence: None,
        ..Config::default()
    };
    let invalid_count = Cell::new(0);
    let outcome = TestRunner::new(config).run(&calls(), |calls| {
        let text = to_history_text(&calls);
        let settings = Settings::new(&Orders, vec!["n0".to_owned()]);
        let analysis = check(&history(&text), &settings);
        let is_valid = analysis.verdict() != Verdict::Invalid;
        invalid_count.set(invalid_count.get() + u32::from(!is_valid));
        let expected = is_linearizable(&Shop::default(), &calls);
        prop_assert_eq!(is_valid, expected, "{}\n{:#?}", text, analysis.findings());
        Ok(())
    });
    outcome.unwrap();
    assert!(
        (500..1500).contains(&invalid_count.get()),
        "{invalid_count:?} histories are wrong"
    );
}
