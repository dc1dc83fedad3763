//! The g-set workload: a grow-only set, in which every node must eventually have every element.

use serde_json::Value as Json;

use super::calls::{Call, CallTable, set_phases, set_probe};
use super::{Client, Phases, RequestSpec, Rules, Scale, Settings, Workload};
use crate::check::{Analysis, set_full};
use crate::generator::{Access, Invocation};
use crate::history::History;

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

    fn sets(&self) -> &[&str] {
        &["value"]
    }

    fn operation(&self, _: &str, request: &Json) -> Option<Invocation> {
        CALLS.operation(request)
    }

    fn probe(&self, access: Access, _: &str, _: &Settings) -> Vec<Invocation> {
        vec![set_probe(access, "add")]
    }

    fn scale(&self) -> Scale {
        Scale {
            nodes_max: 12,
            ..Scale::SMALL
        }
    }

    /// The final phase is one read per thread. Unlike Maelstrom, Eddy marks these reads as final, because each must
    /// return every element.
    fn phases(&self, settings: &Settings) -> Phases {
        set_phases(settings, "add")
    }

    fn client(&self, _: &Settings) -> Box<dyn Client> {
        Box::new(CALLS)
    }

    fn rules(&self, _: &Settings) -> Rules {
        Rules {
            handles_errors: false,
            ..Rules::default()
        }
    }

    fn check(&self, history: &History, settings: &Settings) -> Box<dyn Analysis> {
        Box::new(set_full::check_on(history, "add", settings))
    }
}
