//! Passes the events of a run that another harness has recorded through the runner. The runner checks the replies and
//! notifies its observers as usual, but no node runs, and the record decides what is delivered.

use super::Runner;
use super::calls::Purpose;
use crate::cluster::net::{Body, EndpointId, Message, Role};
use crate::cluster::trace::{EndpointRole, role};
use crate::history::{History, Kind, Operation, Process};
use crate::run::observer::{Completed, Event};

const CANNOT_ABORT: &str = "a recorded call cannot abort the run";

/// Takes the events of a recorded run, in the order of their times.
pub(crate) struct Recorded<'r, 'a> {
    runner: &'r mut Runner<'a>,
    history: &'r History,
    /// The messages that have not been received, by their IDs in the record.
    in_flight: foldhash::HashMap<u64, Message>,
    /// The client of each operation in progress that has sent a request, by the index of its invocation.
    clients: foldhash::HashMap<usize, EndpointId>,
}

impl<'r, 'a> Recorded<'r, 'a> {
    pub(crate) fn new(runner: &'r mut Runner<'a>, history: &'r History) -> Self {
        Recorded {
            runner,
            history,
            in_flight: foldhash::HashMap::default(),
            clients: foldhash::HashMap::default(),
        }
    }

    /// Adds an entry of the history.
    pub(crate) fn add_entry(&mut self, entry: &Operation) {
        let runner = &mut *self.runner;
        runner.observers.notify(Event::Entry(entry));
        let Process::Client(process) = entry.process else {
            return;
        };
        let name = runner.settings.node_of(process);
        let Some(endpoint) = name.and_then(|name| runner.net.id_of(name)) else {
            return;
        };
        let node = endpoint.index();
        if entry.kind == Kind::Invoke {
            runner.observers.notify(Event::Invoked {
                node,
                invocation: entry,
            });
        } else if let Some(invocation) = self.history.invocation(entry)
            && let Some(client) = self.clients.remove(&invocation.index)
        {
            runner.time_out_call(client).expect(CANNOT_ABORT);
            runner.observers.notify(Event::Completed(Completed {
                node,
                completion: entry,
                history: self.history,
                past: runner.net.causal_past(client),
            }));
        }
    }

    /// Adds the sending of a message. `names` holds its writer, the sender that it names, and its receiver. `operation`
    /// is the index of its invocation, if the message is a client's request.
    pub(crate) fn add_sending(
        &mut self,
        id: u64,
        names: [&str; 3],
        operation: Option<usize>,
        body: Body,
    ) {
        let [writer, src, dest] = names.map(|name| self.endpoint(name));
        let runner = &mut *self.runner;
        let mut message = Message::new(runner.net.next_id(), src, dest, body.clone());
        message.writer = writer;
        self.in_flight.insert(id, message);
        if let Some(invocation) = operation.and_then(|index| self.history.get(index))
            && let Some(msg_id) = msg_id(&body)
        {
            self.clients.insert(invocation.index, writer);
            runner.time_out_call(writer).expect(CANNOT_ABORT);
            let purpose = Purpose::Recorded {
                invocation: invocation.index,
            };
            runner.call_encoded(writer, dest.index(), body, msg_id, purpose);
        } else {
            runner.note_if_relayed(writer, [src, dest]);
            runner.send(None, writer, [src, dest], body);
        }
        // The runner's own network delivers everything at once. Its causal pasts are therefore too large, never too small.
        while runner.net.next_delivery(runner.host.now()).is_some() {}
    }

    /// Adds the receipt of the message that was sent with this `id`.
    pub(crate) fn add_receipt(&mut self, id: u64) {
        let Some(message) = self.in_flight.remove(&id) else {
            return;
        };
        let runner = &mut *self.runner;
        runner.notify_of_delivery(runner.host.now(), message.dest, &message);
        if runner.net.role(message.dest) == Role::Client {
            runner
                .deliver_to_client(message.dest, &message)
                .expect(CANNOT_ABORT);
        }
    }

    /// Ends the calls whose operations never completed.
    pub(crate) fn finish(self) {
        let mut clients = Vec::from_iter(self.clients.into_values());
        clients.sort();
        for client in clients {
            self.runner.time_out_call(client).expect(CANNOT_ABORT);
        }
    }

    /// Returns the ID of an endpoint, which is registered when it first appears. The runner knows all nodes already.
    fn endpoint(&mut self, name: &str) -> EndpointId {
        let net = &mut self.runner.net;
        net.id_of(name).unwrap_or_else(|| match role(name) {
            EndpointRole::Client => net.register(name, Role::Client),
            EndpointRole::Node | EndpointRole::Service => net.register(name, Role::Service),
        })
    }
}

fn msg_id(body: &str) -> Option<u64> {
    serde_json::from_str::<serde_json::Value>(body).ok()?["msg_id"].as_u64()
}
