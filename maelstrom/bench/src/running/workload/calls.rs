//! Workloads whose operations are one request each: a table says how.

use rand::RngExt;
use serde_json::{Value as Json, json};

use super::{Client, Fields, FinalPhase, Malformed, Phases, Settings, Step};
use crate::edn::Value;
use crate::generator::{Access, AnyThread, Invocation, Stagger, Stream};
use crate::seed::ChaCha8Rng;

/// Reads the result of an operation from the reply.
type Read = fn(&mut Fields<'_>) -> Result<Value, Malformed>;

/// An operation that is one request, whose type is its function.
pub(super) struct Call {
    f: &'static str,
    /// The field of the request that has the value of the operation.
    field: Option<&'static str>,
    /// Without it the operation keeps its value.
    result: Option<Read>,
}

impl Call {
    /// A request that brings the value of the operation in a field, and is acknowledged.
    pub const fn write(f: &'static str, field: &'static str) -> Call {
        let (field, result) = (Some(field), None);
        Call { f, field, result }
    }

    /// A request without fields, with the result in the reply.
    pub const fn read(f: &'static str, result: Read) -> Call {
        let (field, result) = (None, Some(result));
        Call { f, field, result }
    }

    /// A request with both.
    pub const fn exchange(f: &'static str, field: &'static str, result: Read) -> Call {
        let (field, result) = (Some(field), Some(result));
        Call { f, field, result }
    }
}

/// A client whose requests have the fields of an operation's value, but for the node that is asked. The answer, which a
/// function reads from the reply to a request of this type, is added to them.
pub(super) struct ByFields<A>(pub A);

/// Fields of an operation's value.
pub(super) type Answer = Result<Vec<(&'static str, Value)>, Malformed>;

impl<A: Fn(&str, &mut Fields<'_>) -> Answer> Client for ByFields<A> {
    fn invoke(&mut self, invocation: &Invocation) -> Step {
        let mut request = json!({ "type": invocation.f });
        for (key, value) in invocation.value.as_map().into_iter().flatten() {
            // Which node is asked stands in the history only.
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

/// The operations of a workload, and its client.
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

/// Returns operations for any thread, and then a read on each of them.
pub(super) fn with_final_reads(settings: &Settings, stream: impl Stream + 'static) -> Phases {
    let read = Invocation::new("read", Value::Nil).with("final?", true);
    Phases::main(Stagger::new(settings.rate, AnyThread(stream)))
        .then(FinalPhase::once_per_thread(read))
}

/// Returns as many reads as writes of 0, 1, 2, …, and then a read on each thread.
pub(super) fn growing_set(settings: &Settings, write: &'static str) -> Phases {
    let mut values = 0_u64..;
    let stream = move |rng: &mut ChaCha8Rng| match rng.random::<bool>() {
        true => Invocation::new(write, values.next()),
        false => Invocation::new("read", Value::Nil),
    };
    with_final_reads(settings, stream)
}

/// Returns a read of a set, or a write of the value. A set has no keys.
pub(super) fn set_probe(access: Access, write: &'static str) -> Invocation {
    match access {
        Access::Read(_) => Invocation::new("read", Value::Nil),
        Access::Write(_, value) => Invocation::new(write, value),
    }
}
