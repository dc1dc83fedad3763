//! Table-driven clients for workloads in which each operation is a single request.

use rand::RngExt;
use serde_json::{Value as Json, json};

use super::{Client, Fields, FinalPhase, Malformed, Phases, Settings, Step};
use crate::edn::Value;
use crate::generator::{Access, AnyThread, Invocation, Stagger, Stream};
use crate::seed::ChaCha8Rng;

/// Reads the result of an operation from the reply.
type Read = fn(&mut Fields<'_>) -> Result<Value, Malformed>;

/// An operation that consists of one request. The request's type is the operation's function.
pub(super) struct Call {
    f: &'static str,
    /// The request field that carries the operation's value.
    field: Option<&'static str>,
    /// Reads the result. If `None`, the completion has the invocation's value.
    result: Option<Read>,
}

impl Call {
    /// Describes a request that carries the operation's value in `field`, and whose reply is only an acknowledgement.
    pub const fn write(f: &'static str, field: &'static str) -> Call {
        let (field, result) = (Some(field), None);
        Call { f, field, result }
    }

    /// Describes a request that has no fields, and whose reply carries the result.
    pub const fn read(f: &'static str, result: Read) -> Call {
        let (field, result) = (None, Some(result));
        Call { f, field, result }
    }

    /// Describes a request that carries the operation's value in `field`, and whose reply carries the result.
    pub const fn exchange(f: &'static str, field: &'static str, result: Read) -> Call {
        let (field, result) = (Some(field), Some(result));
        Call { f, field, result }
    }
}

/// A client for operations whose value is a map. Each entry except `node` becomes a field of the request. The function
/// `A` reads the result fields from the reply, and the client adds them to the map.
pub(super) struct ByFields<A>(pub A);

/// The result fields to add to an operation's value.
pub(super) type Answer = Result<Vec<(&'static str, Value)>, Malformed>;

impl<A: Fn(&str, &mut Fields<'_>) -> Answer> Client for ByFields<A> {
    fn invoke(&mut self, invocation: &Invocation) -> Step {
        let mut request = json!({ "type": invocation.f });
        for (key, value) in invocation.value.as_map().into_iter().flatten() {
            // The target node is recorded in the history, but is not part of the request.
            if let Some(name) = key.as_keyword().filter(|name| *name != "node") {
                request[name] = value.to_json();
            }
        }
        Step::Call(request)
    }

    fn reply(&mut self, invocation: &Invocation, body: &Json) -> Result<Step, Malformed> {
        let mut fields = Fields::of(body, &format!("{}_ok", invocation.f))?;
        let answer = (self.0)(&invocation.f, &mut fields)
            .map_err(|Malformed(problem)| Malformed(format!("{problem}: {body}")))?;
        fields.end()?;
        let mut value = invocation.value.clone();
        if let Value::Map(entries) = &mut value {
            let answer = answer.into_iter();
            entries.extend(answer.map(|(name, value)| (Value::keyword(name), value)));
        }
        Ok(Step::Ok(value))
    }
}

/// The table of a workload's operations, which also serves as its client.
pub(super) struct Calls(pub &'static [Call]);

impl Calls {
    fn of(&self, f: &str) -> Option<&'static Call> {
        self.0.iter().find(|call| call.f == f)
    }

    /// Returns the operation whose client sends this request.
    pub fn operation(&self, request: &Json) -> Option<Invocation> {
        let call = self.of(request["type"].as_str()?)?;
        let value = match call.field {
            Some(field) => Value::from_json(request.get(field)?),
            None => Value::Nil,
        };
        Some(Invocation::new(call.f, value))
    }
}

impl Client for Calls {
    fn invoke(&mut self, invocation: &Invocation) -> Step {
        let mut request = json!({ "type": invocation.f });
        if let Some(field) = self.of(&invocation.f).and_then(|call| call.field) {
            request[field] = invocation.value.to_json();
        }
        Step::Call(request)
    }

    fn reply(&mut self, invocation: &Invocation, body: &Json) -> Result<Step, Malformed> {
        let mut fields = Fields::of(body, &format!("{}_ok", invocation.f))?;
        let value = match self.of(&invocation.f).and_then(|call| call.result) {
            Some(result) => result(&mut fields)?,
            None => invocation.value.clone(),
        };
        fields.end()?;
        Ok(Step::Ok(value))
    }
}

/// Returns phases that run `stream` on any free thread, and then a final read on every thread.
pub(super) fn with_final_reads(settings: &Settings, stream: impl Stream + 'static) -> Phases {
    let read = Invocation::new("read", Value::Nil).with("final?", true);
    Phases::main(Stagger::new(settings.rate, AnyThread(stream)))
        .then(FinalPhase::once_per_thread(read))
}

/// Returns phases with an even mix of reads and writes of 0, 1, 2, …, and then a final read on every thread.
pub(super) fn growing_set(settings: &Settings, write: &'static str) -> Phases {
    let mut values = 0_u64..;
    let stream = move |rng: &mut ChaCha8Rng| match rng.random::<bool>() {
        true => Invocation::new(write, values.next()),
        false => Invocation::new("read", Value::Nil),
    };
    with_final_reads(settings, stream)
}

/// Returns a read of a set, or a write of the value. The key of the access is ignored, because a set has no keys.
pub(super) fn set_probe(access: Access, write: &'static str) -> Invocation {
    match access {
        Access::Read(_) => Invocation::new("read", Value::Nil),
        Access::Write(_, value) => Invocation::new(write, value),
    }
}
