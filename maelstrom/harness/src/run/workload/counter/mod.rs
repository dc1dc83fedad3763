//! The g-counter and pn-counter workloads: eventually, a read on any node must return the sum of all additions.

use rand::RngExt;
use serde_json::Value as Json;

use super::calls::{Call, CallTable, phases_with_final_reads};
use super::{Client, DataModel, Effect, Phases, RequestSpec, Rules, Settings, Workload};
use crate::cluster::generator::{Access, Invocation};
use crate::edn::Value;
use crate::history::{History, Operation};
use crate::run::check::{Analysis, counter, staleness};
use crate::tools::seed::ChaCha8Rng;

/// The g-counter workload: a grow-only counter with deltas in `0..=4`.
///
/// As in Maelstrom, this workload generates the operations of [`PnCounter`] and discards the negative additions. Two
/// thirds of the remaining operations are reads.
#[derive(Clone, Copy, Debug)]
pub struct GCounter;

/// The pn-counter workload: a counter with deltas in `-5..=4`. Half of the operations are reads.
#[derive(Clone, Copy, Debug)]
pub struct PnCounter;

impl Workload for GCounter {
    fn name(&self) -> &str {
        "g-counter"
    }

    fn summary(&self) -> &str {
        "a counter that only grows; in the end every node must read the sum"
    }

    fn protocol(&self) -> &str {
        include_str!("g_counter.md")
    }

    fn requests(&self) -> Vec<RequestSpec> {
        RequestSpec::parse_all(include_str!("g_counter.json"))
    }

    fn functions(&self) -> &[&str] {
        &["add", "read"]
    }

    fn operation(&self, _: &str, request: &Json) -> Option<Invocation> {
        CALLS.operation(request)
    }

    fn probe(&self, access: Access, _: &str, _: &Settings) -> Vec<Invocation> {
        vec![probe_operation(access)]
    }
    fn data_model(&self) -> Option<DataModel> {
        Some(DataModel::Counter)
    }

    fn effects<'a>(&self, operation: &'a Operation) -> Vec<Effect<'a>> {
        CALLS.effects(operation)
    }

    fn phases(&self, settings: &Settings) -> Phases {
        phases(settings, 0)
    }

    fn client(&self, _: &Settings) -> Box<dyn Client> {
        Box::new(CALLS)
    }

    fn rules(&self, _: &Settings) -> Rules {
        Rules {
            // Do not classify errors. After an error reply or a timeout, the operation's outcome is unknown.
            handles_errors: false,
            ..Rules::default()
        }
    }

    fn stale_data(&self) -> Option<staleness::Data> {
        Some(staleness::Data::Counter)
    }

    fn check(&self, history: &History, _: &Settings) -> Box<dyn Analysis> {
        Box::new(counter::check(history))
    }
}

impl Workload for PnCounter {
    fn name(&self) -> &str {
        "pn-counter"
    }

    fn summary(&self) -> &str {
        "a counter that grows and shrinks; in the end every node must read the sum"
    }

    fn protocol(&self) -> &str {
        include_str!("pn_counter.md")
    }

    fn requests(&self) -> Vec<RequestSpec> {
        RequestSpec::parse_all(include_str!("pn_counter.json"))
    }

    fn functions(&self) -> &[&str] {
        &["add", "read"]
    }

    fn operation(&self, _: &str, request: &Json) -> Option<Invocation> {
        CALLS.operation(request)
    }

    fn probe(&self, access: Access, _: &str, _: &Settings) -> Vec<Invocation> {
        vec![probe_operation(access)]
    }
    fn data_model(&self) -> Option<DataModel> {
        Some(DataModel::Counter)
    }

    fn effects<'a>(&self, operation: &'a Operation) -> Vec<Effect<'a>> {
        CALLS.effects(operation)
    }

    fn update_probe(&self, _: u64, _: u64, value: u64) -> Option<Invocation> {
        Some(Invocation::new("add", -1 - (value % 4) as i64))
    }

    fn phases(&self, settings: &Settings) -> Phases {
        phases(settings, -5)
    }

    fn client(&self, _: &Settings) -> Box<dyn Client> {
        Box::new(CALLS)
    }

    fn rules(&self, settings: &Settings) -> Rules {
        GCounter.rules(settings)
    }

    fn check(&self, history: &History, _: &Settings) -> Box<dyn Analysis> {
        Box::new(counter::check(history))
    }
}

/// The requests that clients send. An `add` request has a `delta` field, and the reply to a `read` has a `value` field.
const CALLS: CallTable = CallTable(&[
    Call::write("add", "delta"),
    Call::read("read", |reply| reply.take_integer("value")),
]);

/// Converts a *probe* into a counter operation. A probe is a read or write that the adversary (a nemesis) sends in
/// addition to the regular load. A write becomes an `add` with a positive delta, because g-counter does not allow
/// negative deltas.
fn probe_operation(access: Access) -> Invocation {
    match access {
        Access::Read(_) => Invocation::new("read", Value::Nil),
        Access::Write(_, value) => Invocation::new("add", 1 + value % 4),
    }
}

/// Returns the phases of a run. The main phase mixes reads and additions. The deltas are in `delta_min..=4`. In the
/// final phase, every client thread reads once.
fn phases(settings: &Settings, delta_min: i32) -> Phases {
    let next_operation = move |rng: &mut ChaCha8Rng| {
        loop {
            if rng.random() {
                return Invocation::new("read", Value::Nil);
            }
            let delta: i32 = rng.random_range(-5..5);
            if delta >= delta_min {
                return Invocation::new("add", delta);
            }
        }
    };
    phases_with_final_reads(settings, next_operation)
}
