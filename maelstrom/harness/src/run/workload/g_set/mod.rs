//! The g-set workload tests a grow-only set. Every node must eventually have every element.

use serde_json::Value as Json;

use super::calls::{Call, CallTable, phases_for_set_workload, probe_for_set_workload};
use super::{Client, DataModel, Effect, Phases, RequestSpec, Rules, Scale, Settings, Workload};
use crate::cluster::generator::{Access, Invocation};
use crate::history::{History, Operation};
use crate::run::check::{Analysis, set_full};

const CALLS: CallTable = CallTable(&[
    Call::write("add", "element"),
    Call::read("read", |reply| reply.take_list("value")),
]);

/// The g-set workload.
#[derive(Clone, Copy, Debug)]
pub struct GSet;

impl Workload for GSet {
    fn name(&self) -> &str {
        "g-set"
    }

    fn summary(&self) -> &str {
        "elements added at one node must become readable at all nodes"
    }

    fn protocol(&self) -> &str {
        include_str!("protocol.md")
    }

    fn requests(&self) -> Vec<RequestSpec> {
        RequestSpec::parse_all(include_str!("requests.json"))
    }

    fn functions(&self) -> &[&str] {
        &["add", "read"]
    }

    /// The reply field `value` holds a set, so the order of its elements does not matter.
    fn sets(&self) -> &[&str] {
        &["value"]
    }

    fn operation(&self, _: &str, request: &Json) -> Option<Invocation> {
        CALLS.operation(request)
    }

    /// Converts a generic read or write into a `read` or an `add`. The adversary, a nemesis that sends its own
    /// requests, uses these operations to probe the nodes.
    fn probe(&self, access: Access, _: &str, _: &Settings) -> Vec<Invocation> {
        vec![probe_for_set_workload(access, "add")]
    }

    fn scale(&self) -> Scale {
        Scale {
            nodes_max: 12,
            ..Scale::SMALL
        }
    }

    fn data_model(&self) -> Option<DataModel> {
        Some(DataModel::Set)
    }

    fn effects<'a>(&self, operation: &'a Operation) -> Vec<Effect<'a>> {
        CALLS.effects(operation)
    }

    /// In the final phase, each client thread reads the set once. Unlike Maelstrom, Eddy marks these reads as final,
    /// which tells the checker that they must return every element.
    fn phases(&self, settings: &Settings) -> Phases {
        phases_for_set_workload(settings, "add")
    }

    fn client(&self, _: &Settings) -> Box<dyn Client> {
        Box::new(CALLS)
    }

    fn rules(&self, _: &Settings) -> Rules {
        Rules {
            // Do not distinguish definite from indefinite errors. Any error leaves the operation's outcome unknown.
            handles_errors: false,
            ..Rules::default()
        }
    }

    fn check(&self, history: &History, settings: &Settings) -> Box<dyn Analysis> {
        Box::new(set_full::check_on(history, "add", settings))
    }
}
