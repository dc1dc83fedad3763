//! Broadcast: every value sent to one node must reach every node.

mod topology;

use serde_json::{Value as Json, json};

use super::calls::{Call, CallTable, set_phases, set_probe};
use super::{Client, OptionSpec, Phases, RequestSpec, Rules, Scale, SetUp, Settings, Workload};
use crate::check::{Analysis, set_full};
use crate::generator::{Access, Invocation};
use crate::history::History;

pub use topology::Topology;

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
        vec![set_probe(access, "broadcast")]
    }

    fn scale(&self) -> Scale {
        Scale {
            nodes_max: 12,
            ..Scale::SMALL
        }
    }

    fn phases(&self, settings: &Settings) -> Phases {
        set_phases(settings, "broadcast")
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
