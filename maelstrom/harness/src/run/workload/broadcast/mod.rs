//! The broadcast workload: every value sent to one node must reach every node.

mod topology;

use serde_json::{Value as Json, json};

use super::calls::{Call, CallTable, phases_for_set_workload, probe_for_set_workload};
use super::phrase::Phrase;
use super::{
    Client, DataModel, Effect, OptionSpec, Phases, RequestSpec, Rules, Scale, SetUp, Settings,
    Workload,
};
use crate::cluster::generator::{Access, Invocation};
use crate::history::{History, Operation};
use crate::run::check::{Analysis, set_full};

pub use topology::Topology;

/// Maps the workload's operations to requests. A `broadcast` request carries its value in the field `message`, and the
/// reply to a `read` lists the values in the field `messages`. `CallTable` implements `Client`, so this table is also
/// the workload's client.
const CALLS: CallTable = CallTable(&[
    Call::write("broadcast", "message"),
    Call::read("read", |reply| reply.take_list("messages")),
]);

/// The broadcast workload.
#[derive(Clone, Copy, Debug)]
pub struct Broadcast;

impl Workload for Broadcast {
    fn name(&self) -> &str {
        "broadcast"
    }

    fn summary(&self) -> &str {
        "values sent to one node must become readable at all nodes"
    }

    fn protocol(&self) -> &str {
        include_str!("protocol.md")
    }

    fn requests(&self) -> Vec<RequestSpec> {
        RequestSpec::parse_all(include_str!("requests.json"))
    }

    fn functions(&self) -> &[&str] {
        &["broadcast", "read"]
    }

    fn sets(&self) -> &[&str] {
        // The reply field `messages` is a set, so the order of its elements does not matter.
        &["messages"]
    }

    fn options(&self) -> Vec<OptionSpec> {
        vec![OptionSpec::new(
            "topology",
            "NAME",
            Topology::default(),
            "Topology that nodes receive: line, grid, tree, tree2, tree3, tree4 or total",
            |text| text.parse::<Topology>().map(drop),
        )]
    }

    fn operation(&self, _: &str, request: &Json) -> Option<Invocation> {
        CALLS.operation(request)
    }

    fn probe(&self, access: Access, _: &str, _: &Settings) -> Vec<Invocation> {
        // Some nemeses send their own reads and writes, called probes. In this workload, a write is a `broadcast`.
        vec![probe_for_set_workload(access, "broadcast")]
    }

    fn scale(&self) -> Scale {
        // Eddy can search for bugs in many short, random runs. `Scale` sets the size of those runs.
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

    fn phrase(&self, invocation: &Operation, _: Option<&Operation>) -> Option<Phrase> {
        (invocation.f == "broadcast").then_some(Phrase::Sent)
    }

    fn phases(&self, settings: &Settings) -> Phases {
        // A broadcast cluster behaves like a grow-only set whose add operation is named `broadcast`.
        phases_for_set_workload(settings, "broadcast")
    }

    fn client(&self, _: &Settings) -> Box<dyn Client> {
        Box::new(CALLS)
    }

    fn set_up(&self, settings: &Settings, _: &str) -> Option<SetUp> {
        let topology: Topology = settings.options.get("topology");
        let neighbors = topology.neighbors(&settings.nodes);
        Some(SetUp {
            request: json!({ "type": "topology", "topology": neighbors }),
            reply_type: "topology_ok".into(),
            after_restart: true,
        })
    }

    fn has_common_set_up(&self) -> bool {
        // Every node gets the same `topology` request.
        true
    }

    fn rules(&self, _: &Settings) -> Rules {
        Rules {
            idempotent: vec!["read".into()],
            ..Rules::default()
        }
    }

    fn check(&self, history: &History, settings: &Settings) -> Box<dyn Analysis> {
        Box::new(set_full::check_on(history, "broadcast", settings))
    }
}
