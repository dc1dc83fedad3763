//! The echo workload: each reply must contain the same value as its request.

mod check;
mod unanswered;

use rand::RngExt;
use serde_json::Value as Json;

use super::calls::{Call, CallTable};
use super::phrase::Phrase;
use super::{Audit, Client, Phases, RequestSpec, Settings, Workload};
use crate::cluster::generator::{EachThread, Invocation, Stagger};
use crate::history::{History, Operation};
use crate::run::check::Analysis;
use crate::tools::seed::ChaCha8Rng;
use unanswered::UnansweredEchoes;

pub use check::EchoAnalysis;

/// The workload's only request. Its type is `echo`, and it carries the value in a field that is also named `echo`.
const CALLS: CallTable = CallTable(&[Call::exchange("echo", "echo", |reply| {
    // A reply without the `echo` field is malformed.
    reply.take("echo")?;
    // The history records the whole reply. The field names become EDN keywords.
    Ok(reply.to_keyword_map())
})]);

/// The echo workload.
#[derive(Clone, Copy, Debug)]
pub struct Echo;

impl Workload for Echo {
    fn name(&self) -> &str {
        "echo"
    }

    fn summary(&self) -> &str {
        "each reply must carry the value of its request"
    }

    fn protocol(&self) -> &str {
        include_str!("protocol.md")
    }

    fn requests(&self) -> Vec<RequestSpec> {
        RequestSpec::parse_all(include_str!("requests.json"))
    }

    fn functions(&self) -> &[&str] {
        &["echo"]
    }

    fn operation(&self, _: &str, request: &Json) -> Option<Invocation> {
        CALLS.operation(request)
    }

    fn audits(&self, _: &Settings) -> Vec<Box<dyn Audit>> {
        vec![Box::<UnansweredEchoes>::default()]
    }

    fn phrase(&self, _: &Operation, completion: Option<&Operation>) -> Option<Phrase> {
        let completion = completion?;
        Some(Phrase::Answered(
            match (&completion.error, completion.value.get("echo")) {
                (Some(error), _) => format!("the error {}", error.to_prose()),
                (None, Some(echo)) => echo.to_string(),
                (None, None) => "no echo at all".to_owned(),
            },
        ))
    }

    fn phases(&self, settings: &Settings) -> Phases {
        let generate_invocation = |rng: &mut ChaCha8Rng| {
            Invocation::new("echo", format!("Please echo {}", rng.random_range(0..128)))
        };
        Phases::main(Stagger::new(settings.rate, EachThread(generate_invocation)))
    }

    fn client(&self, _: &Settings) -> Box<dyn Client> {
        Box::new(CALLS)
    }

    fn check(&self, history: &History, _: &Settings) -> Box<dyn Analysis> {
        Box::new(check::check(history))
    }
}
