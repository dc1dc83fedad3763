//! Clients for workloads in which each operation is a single request. Such a workload can describe its operations in a
//! table instead of implementing its own client.

use rand::RngExt;
use serde_json::{Value as Json, json};

use super::{Client, Effect, EffectKind, Fields, FinalPhase, Malformed, Phases, Settings, Step};
use crate::cluster::generator::{Access, AnyThread, Invocation, Stagger, Stream};
use crate::edn::Value;
use crate::history::Operation;
use crate::tools::seed::ChaCha8Rng;

/// A function that extracts the result of an operation from the reply.
type ResultParser = fn(&mut Fields<'_>) -> Result<Value, Malformed>;

/// An operation that consists of one request.
pub(super) struct Call {
    /// The operation's name, such as `read`. It is also the request's `type`.
    f: &'static str,
    /// The request field that carries the operation's value, or `None` if the request carries no value.
    field: Option<&'static str>,
    /// Extracts the result from the reply. If this is `None`, the completion repeats the invocation's value.
    parse_result: Option<ResultParser>,
}

impl Call {
    /// Describes a write. The request carries the operation's value in `field`, and the reply is only an
    /// acknowledgement.
    pub(super) const fn write(f: &'static str, field: &'static str) -> Call {
        Call {
            f,
            field: Some(field),
            parse_result: None,
        }
    }

    /// Describes a read. The request has no fields, and the reply carries the result.
    pub(super) const fn read(f: &'static str, parse_result: ResultParser) -> Call {
        Call {
            f,
            field: None,
            parse_result: Some(parse_result),
        }
    }

    /// Describes an operation that both sends and receives data. The request carries the operation's value in `field`,
    /// and the reply carries the result.
    pub(super) const fn exchange(
        f: &'static str,
        field: &'static str,
        parse_result: ResultParser,
    ) -> Call {
        Call {
            f,
            field: Some(field),
            parse_result: Some(parse_result),
        }
    }
}

/// A client for operations whose value is a map. Each entry of the map becomes a field of the request, except for
/// `node`, which names the recipient.
///
/// `P` is a function that parses the reply. The function receives the operation's name and the reply's fields, and
/// returns the entries to add to the operation's value.
pub(super) struct MapClient<P>(pub P);

/// The result fields to add to an operation's value, or an error if the reply is malformed.
pub(super) type ResultFields = Result<Vec<(&'static str, Value)>, Malformed>;

impl<P: Fn(&str, &mut Fields<'_>) -> ResultFields> Client for MapClient<P> {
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
        let MapClient(parse_reply) = self;
        let result_fields = parse_reply(&invocation.f, &mut fields)?;
        fields.end()?;
        let mut value = invocation.value.clone();
        if let Value::Map(entries) = &mut value {
            let new_entries = result_fields
                .into_iter()
                .map(|(name, field)| (Value::keyword(name), field));
            entries.extend(new_entries);
        }
        Ok(Step::Ok(value))
    }
}

/// The table of a workload's operations. The table also serves as the workload's client.
pub(super) struct CallTable(pub &'static [Call]);

impl CallTable {
    fn find(&self, f: &str) -> Option<&'static Call> {
        self.0.iter().find(|call| call.f == f)
    }

    /// Returns the effect of an operation on a set or a counter.
    pub(super) fn effects<'a>(&self, operation: &'a Operation) -> Vec<Effect<'a>> {
        let kind = match self.find(&operation.f) {
            Some(Call { field: Some(_), .. }) => EffectKind::Write,
            Some(_) => EffectKind::Read,
            None => return Vec::new(),
        };
        vec![Effect::new(kind, Effect::NO_KEY, &operation.value)]
    }

    /// Converts a request into the equivalent operation, or returns `None` if the request matches no table entry.
    pub(super) fn operation(&self, request: &Json) -> Option<Invocation> {
        let call = self.find(request["type"].as_str()?)?;
        let value = match call.field {
            Some(field) => Value::from_json(request.get(field)?),
            None => Value::Nil,
        };
        Some(Invocation::new(call.f, value))
    }
}

impl Client for CallTable {
    fn invoke(&mut self, invocation: &Invocation) -> Step {
        let mut request = json!({ "type": invocation.f });
        if let Some(field) = self.find(&invocation.f).and_then(|call| call.field) {
            request[field] = invocation.value.to_json();
        }
        Step::Call(request)
    }

    fn reply(&mut self, invocation: &Invocation, body: &Json) -> Result<Step, Malformed> {
        let mut fields = Fields::of(body, &format!("{}_ok", invocation.f))?;
        let value = match self.find(&invocation.f).and_then(|call| call.parse_result) {
            Some(parse_result) => parse_result(&mut fields)?,
            None => invocation.value.clone(),
        };
        fields.end()?;
        Ok(Step::Ok(value))
    }
}

/// Returns a workload's two phases. In the main phase, any idle client thread runs the next operation from `stream`. In
/// the final phase, every thread reads once.
pub(super) fn phases_with_final_reads(
    settings: &Settings,
    stream: impl Stream + 'static,
) -> Phases {
    let read = Invocation::new("read", Value::Nil).with("final?", true);
    Phases::main(Stagger::new(settings.rate, AnyThread(stream)))
        .then(FinalPhase::once_per_thread(read))
}

/// Returns the phases of a workload that tests a set. The main phase is an even mix of reads and writes. The writes add
/// the elements 0, 1, 2, and so on. `write_function` is their operation name, such as `add`. In the final phase, every
/// thread reads the set once.
pub(super) fn phases_for_set_workload(settings: &Settings, write_function: &'static str) -> Phases {
    let mut values = 0_u64..;
    let stream = move |rng: &mut ChaCha8Rng| {
        if rng.random::<bool>() {
            Invocation::new(write_function, values.next())
        } else {
            Invocation::new("read", Value::Nil)
        }
    };
    phases_with_final_reads(settings, stream)
}

/// Converts `access` into an operation on a set. An access is an abstract read or write. It comes from the *adversary*,
/// a nemesis that sends its own client requests. `write_function` is the operation name to use for a write. The key in
/// `access` is ignored, because a set has no keys.
pub(super) fn probe_for_set_workload(access: Access, write_function: &'static str) -> Invocation {
    match access {
        Access::Read(_) => Invocation::new("read", Value::Nil),
        Access::Write(_, value) => Invocation::new(write_function, value),
    }
}
