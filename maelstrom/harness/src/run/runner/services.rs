//! The built-in services of a run, such as `lin-kv`.

use std::collections::BTreeMap;

use serde_json::Value as Json;

use super::diagnosis::excerpt;
use crate::cluster::net::{EndpointId, Message, Net, Role};
use crate::cluster::service::{self, Service, ServiceOptions};
use crate::edn::parse_json;
use crate::tools::seed::{ChaCha8Rng, Seed};

pub(crate) struct Services {
    by_endpoint: BTreeMap<EndpointId, Box<dyn Service>>,
    rng: ChaCha8Rng,
}

impl Services {
    /// Creates the services, and adds them to the network.
    pub(super) fn register(options: ServiceOptions, seed: Seed, net: &mut Net) -> Services {
        let services = service::all(options).into_iter();
        Services {
            by_endpoint: services
                .map(|(name, service)| (net.register(name, Role::Service), service))
                .collect(),
            rng: seed.stream("services"),
        }
    }

    /// Passes a message to the service that it is addressed to, and returns the body of the reply.
    ///
    /// # Errors
    ///
    /// Returns the text of a warning if the service does not understand the message.
    pub(crate) fn handle(&mut self, message: &Message, net: &Net) -> Result<Json, String> {
        let name = net.name(message.dest);
        let request = parse_json(&message.body).map_err(|error| {
            let body = excerpt(&message.body);
            format!("a message to {name} that is not JSON ({error}): {body}")
        })?;
        let service = self
            .by_endpoint
            .get_mut(&message.dest)
            .expect("the receiver is a service");
        let Some(mut reply) = service.handle(net.name(message.src), &request, &mut self.rng) else {
            let body = excerpt(&message.body);
            return Err(format!("a request that {name} does not know: {body}"));
        };
        reply["in_reply_to"] = request["msg_id"].clone();
        Ok(reply)
    }
}
