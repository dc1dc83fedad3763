//! Unique IDs: no ID may be generated twice.

mod check;

use serde_json::Value as Json;

use super::calls::{Call, CallTable};
use super::phrase::{Phrase, ok_value};
use super::{Client, DataModel, Phases, RequestSpec, Rules, Scale, Settings, Workload};
use crate::cluster::generator::{Access, AnyThread, Invocation, Stagger};
use crate::edn::Value;
use crate::history::{History, Operation};
use crate::run::check::Analysis;
use crate::tools::seed::ChaCha8Rng;

pub use check::UniqueIdsAnalysis;

/// The workload's only request, `generate`. It is declared with `Call::read`, because it takes no arguments and returns
/// a value. That value is the reply's `id` field, which may have any type.
const CALLS: CallTable = CallTable(&[Call::read("generate", |reply| reply.take_any("id"))]);

/// The unique-ids workload.
#[derive(Clone, Copy, Debug)]
pub struct UniqueIds;

impl Workload for UniqueIds {
    fn name(&self) -> &str {
        "unique-ids"
    }

    fn summary(&self) -> &str {
        "no id may be generated twice"
    }

    fn protocol(&self) -> &str {
        include_str!("protocol.md")
    }

    fn requests(&self) -> Vec<RequestSpec> {
        RequestSpec::parse_all(include_str!("requests.json"))
    }

    fn functions(&self) -> &[&str] {
        &["generate"]
    }

    fn operation(&self, _: &str, request: &Json) -> Option<Invocation> {
        CALLS.operation(request)
    }

    /// Returns the operations to run when the adversary (an adaptive nemesis) asks for a read or a write. This workload
    /// has neither, so it runs one `generate` instead.
    fn probe(&self, _: Access, _: &str, _: &Settings) -> Vec<Invocation> {
        vec![Invocation::new("generate", Value::Nil)]
    }

    fn scale(&self) -> Scale {
        // Use more than ten nodes, to catch programs that concatenate a node number and a counter without a separator.
        // For example, (node 1, counter 11) and (node 11, counter 1) both give `111`.
        Scale {
            nodes_max: 16,
            rate: 300,
            seconds: 3,
            has_leader: false,
        }
    }
    fn data_model(&self) -> Option<DataModel> {
        Some(DataModel::Stateless)
    }

    fn phrase(&self, _: &Operation, completion: Option<&Operation>) -> Option<Phrase> {
        let id = ok_value(completion)?.to_prose();
        Some(Phrase::Observed {
            label: format!("id {id}"),
            before_node: format!("got the id {id}"),
            after_node: String::new(),
        })
    }

    fn phases(&self, settings: &Settings) -> Phases {
        let next_invocation = |_: &mut ChaCha8Rng| Invocation::new("generate", Value::Nil);
        Phases::main(Stagger::new(settings.rate, AnyThread(next_invocation)))
    }

    fn client(&self, _: &Settings) -> Box<dyn Client> {
        Box::new(CALLS)
    }

    fn rules(&self, _: &Settings) -> Rules {
        Rules {
            // Keep using the same client after an indeterminate operation, instead of opening a new client.
            reusable: true,
            ..Rules::default()
        }
    }

    fn check(&self, history: &History, _: &Settings) -> Box<dyn Analysis> {
        Box::new(check::check(history))
    }
}
