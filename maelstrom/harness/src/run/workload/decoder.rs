//! Decodes the operations of a recorded run.

use std::cmp::Reverse;

use serde_json::Value as Json;

use super::{
    Broadcast, DataModel, Effect, GSet, Kafka, LinKv, Phrase, Settings, Step, TxnListAppend,
    Workload,
};
use crate::cluster::generator::Invocation;
use crate::history::{Kind, Operation, Process};

/// Built-in workloads whose operations have the forms that the built-in checkers require.
const STANDARD_FORMS: [&dyn Workload; 5] = [&LinKv, &TxnListAppend, &Kafka, &GSet, &Broadcast];

/// What explanations and reports know about the workload of a recorded run: its name, its data model, and the effects
/// of its operations.
#[derive(Clone, Copy)]
#[doc(hidden)]
pub struct Decoder<'a> {
    name: &'a str,
    data_model: Option<DataModel>,
    /// The run's workload, if this program has it.
    workload: Option<&'a dyn Workload>,
    /// The workload that can decode the operations, if there is one.
    definition: Option<&'a dyn Workload>,
}

impl<'a> Decoder<'a> {
    /// Creates the decoder of `workload`.
    ///
    /// A workload without a data model may still use a built-in checker. Its operations are therefore decoded like
    /// those of the built-in workload with which it shares the most [functions](Workload::functions).
    pub fn of(workload: &'a dyn Workload) -> Decoder<'a> {
        let data_model = workload.data_model();
        Decoder {
            name: workload.name(),
            data_model,
            workload: Some(workload),
            definition: match data_model {
                Some(_) => Some(workload),
                None => closest_standard_form(workload),
            },
        }
    }

    /// Creates a decoder that decodes nothing, for a stored run of a workload that this program does not have.
    pub(super) fn unknown(name: &'a str) -> Decoder<'a> {
        Decoder {
            name,
            data_model: None,
            workload: None,
            definition: None,
        }
    }

    /// Returns the name of the workload.
    pub fn name(self) -> &'a str {
        self.name
    }

    /// Returns the workload's [data model](Workload::data_model).
    pub fn data_model(self) -> Option<DataModel> {
        self.data_model
    }

    /// Returns what an entry of the history [writes and reads](Workload::effects), in order.
    pub(crate) fn effects(self, operation: &Operation) -> Vec<Effect<'_>> {
        self.definition
            .map_or_default(|workload| workload.effects(operation))
    }

    /// Returns the writes among the [effects](Decoder::effects) of an entry.
    pub(crate) fn writes(self, operation: &Operation) -> impl Iterator<Item = Effect<'_>> {
        self.effects(operation).into_iter().filter(Effect::is_write)
    }

    /// Returns the reads among the [effects](Decoder::effects) of an entry.
    pub(crate) fn reads(self, operation: &Operation) -> impl Iterator<Item = Effect<'_>> {
        self.effects(operation).into_iter().filter(Effect::is_read)
    }

    /// Returns the [operation](Workload::operation) that is equivalent to sending `request` to `node`.
    pub(crate) fn operation(self, node: &str, request: &Json) -> Option<Invocation> {
        self.definition?.operation(node, request)
    }

    /// Returns the successful operation that consists of one request to `node` and its reply, or `None` if the two bodies
    /// are not such an operation.
    pub(crate) fn completion(
        self,
        settings: &Settings,
        node: &str,
        [request, reply]: [&str; 2],
    ) -> Option<Operation> {
        let invocation = self.operation(node, &request.parse().ok()?)?;
        let reply: Json = reply.parse().ok()?;
        if reply["type"] == "error" {
            return None;
        }
        let mut client = self.definition?.client(settings);
        client.invoke(&invocation);
        let Ok(Step::Ok(value)) = client.reply(&invocation, &reply) else {
            return None;
        };
        Some(Operation {
            value,
            ..invocation.to_entry(Process::Nemesis, Kind::Ok)
        })
    }

    /// Returns the workload's own [words](Workload::phrase) for an operation.
    pub(crate) fn phrase(
        self,
        invocation: &Operation,
        completion: Option<&Operation>,
    ) -> Option<Phrase> {
        self.workload?.phrase(invocation, completion)
    }

    /// Returns the names of the reply fields that hold [sets](Workload::sets).
    pub(crate) fn sets(self) -> &'a [&'a str] {
        self.definition.map_or(&[], |workload| workload.sets())
    }
}

/// Returns the first of the `STANDARD_FORMS` that share the most functions with `workload`, or `None` if none shares any.
fn closest_standard_form(workload: &dyn Workload) -> Option<&'static dyn Workload> {
    let shared_count = |standard: &&dyn Workload| {
        let is_shared = |f: &&&str| standard.functions().contains(f);
        workload.functions().iter().filter(is_shared).count()
    };
    STANDARD_FORMS
        .into_iter()
        .filter(|standard| shared_count(standard) > 0)
        .min_by_key(|standard| Reverse(shared_count(standard)))
}

#[cfg(test)]
mod tests {
    use eddy_checkers::notation::history;

    use super::*;
    use crate::history::History;
    use crate::run::check::Analysis;
    use crate::run::workload::{Client, Phases, Settings};

    /// A user's workload that has these functions and no data model.
    struct Custom(&'static [&'static str]);

    impl Workload for Custom {
        fn name(&self) -> &str {
            "custom"
        }

        fn summary(&self) -> &str {
            ""
        }

        fn protocol(&self) -> &str {
            ""
        }

        fn functions(&self) -> &[&str] {
            self.0
        }

        fn phases(&self, settings: &Settings) -> Phases {
            LinKv.phases(settings)
        }

        fn client(&self, settings: &Settings) -> Box<dyn Client> {
            LinKv.client(settings)
        }

        fn check(&self, history: &History, settings: &Settings) -> Box<dyn Analysis> {
            LinKv.check(history, settings)
        }
    }

    #[test]
    fn workload_without_data_model_is_decoded_like_the_closest_built_in_one() {
        for (functions, entry, expected) in [
            (&["read", "write", "delete"][..], "write [1 7]", &["7"][..]),
            (&["read", "add"], "add 8", &["8"]),
            (&["txn"], "txn [[:r 1 nil] [:w 2 9]]", &["9"]),
            (&["transfer"], "transfer [1 7]", &[]),
        ] {
            let history = history(&format!("0 invoke {entry}"));
            let written: Vec<String> = Decoder::of(&Custom(functions))
                .writes(history.get(0).unwrap())
                .map(|write| write.value.to_string())
                .collect();
            assert_eq!(written, expected, "{entry}");
        }
    }
}
