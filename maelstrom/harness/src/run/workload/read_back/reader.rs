//! Performs a read through the workload's own client, so that a query needs to know nothing about the protocol.

use anyhow::{Result, bail};
use serde_json::Value as Json;

use crate::cluster::generator::{Access, Invocation};
use crate::history::{Kind, Operation, Process};
use crate::run::workload::{AnyWorkload, Client, Effect, Settings, Step};

/// One read for each node. Each read is one request, which may be sent many times.
pub(crate) struct Reader {
    workload: AnyWorkload,
    reads: Vec<Read>,
}

struct Read {
    client: Box<dyn Client>,
    invocation: Invocation,
    request: Json,
}

impl Reader {
    /// Reads `key` as the workload's probe does.
    pub(crate) fn of_probe(
        workload: &AnyWorkload,
        settings: &Settings,
        key: i64,
    ) -> Result<Reader> {
        let access = Access::Read(key.unsigned_abs());
        Reader::new(workload.clone(), settings, |node| {
            workload.probe(access, node, settings)
        })
    }

    /// Reads with the operations that `operations_on` returns for the name of a node.
    ///
    /// # Errors
    ///
    /// Returns an error unless they are a single operation that begins with a request.
    pub(crate) fn new(
        workload: AnyWorkload,
        settings: &Settings,
        operations_on: impl Fn(&str) -> Vec<Invocation>,
    ) -> Result<Reader> {
        let mut reads = Vec::new();
        for node in &settings.nodes {
            let mut client = workload.client(settings);
            if let Ok([invocation]) = <[Invocation; 1]>::try_from(operations_on(node))
                && let Step::Call(request) = client.invoke(&invocation)
            {
                reads.push(Read {
                    client,
                    invocation,
                    request,
                });
            } else {
                bail!(
                    "the probe of the workload {} does not read with one request, so the workload needs `read_back`",
                    workload.name()
                );
            }
        }
        Ok(Reader { workload, reads })
    }

    pub(crate) fn request(&self, node: usize) -> Json {
        self.reads[node].request.clone()
    }

    /// Returns the read as a completed operation, or `None` if the reply is an error or is malformed.
    pub(crate) fn complete(&mut self, node: usize, reply: &Json) -> Option<Operation> {
        let Read {
            client, invocation, ..
        } = &mut self.reads[node];
        if reply["type"] == "error" {
            return None;
        }
        match client.reply(invocation, reply) {
            Ok(Step::Ok(value)) => Some(Operation {
                value,
                ..invocation.to_entry(Process::Nemesis, Kind::Ok)
            }),
            _ => None,
        }
    }

    /// Returns the results in a completed read.
    pub(crate) fn results<'a>(
        &self,
        read: &'a Operation,
    ) -> impl Iterator<Item = Effect<'a>> + use<'a> {
        self.workload
            .effects(read)
            .into_iter()
            .filter(Effect::is_read)
    }
}
