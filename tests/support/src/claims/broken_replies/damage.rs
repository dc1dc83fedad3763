//! Generates the ways to break a reply from the example in its workload's protocol, and a host that applies them.

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use anyhow::Result;
use eddy_harness::cluster::host::{Event, Host, SimulatedHost};
use serde_json::{Value, json};

/// The fields whose value may have any type.
const UNTYPED_FIELDS: [&str; 3] = ["echo echo", "unique-ids id", "lin-kv value"];

/// The fields whose value must be one of a few strings.
const ENUMERATIONS: [&str; 3] = ["leader", "status", "worker"];

/// A change to a message.
#[derive(Clone, Debug)]
pub enum Damage {
    Remove(String),
    Set(String, Value),
    /// Adds a field beside `src`, `dest` and `body`.
    AddToEnvelope(&'static str),
    /// Prints the message as Python prints a dictionary.
    SingleQuotes,
    /// Replaces the reply with a well-formed error.
    Refuse,
}

impl Damage {
    /// Returns the damages that break any reply.
    pub(super) fn of_any_reply() -> Vec<Damage> {
        let set = |field: &str, value| Damage::Set(field.to_owned(), value);
        vec![
            Damage::Remove("type".to_owned()),
            set("type", json!("done")),
            Damage::Remove("in_reply_to".to_owned()),
            set("in_reply_to", json!("1")),
            set("in_reply_to", json!(0)),
            set("in_reply_to", json!(1_000_000)),
            Damage::AddToEnvelope("trace"),
            Damage::SingleQuotes,
        ]
    }

    /// Returns the damages that break a reply like `example`: each field removed, mistyped and out of range, and one added.
    pub(super) fn all(workload: &str, example: &Value) -> Vec<Damage> {
        let mut damages = Damage::of_any_reply();
        damages.push(Damage::Set("surplus".to_owned(), json!(1)));
        damages.push(Damage::Set("msg_id".to_owned(), json!("7")));
        let fields = example.as_object().expect("a reply is an object");
        for (field, value) in fields.iter().filter(|(field, _)| *field != "type") {
            damages.push(Damage::Remove(field.clone()));
            let mut wrong_values = match value {
                _ if UNTYPED_FIELDS.contains(&&*format!("{workload} {field}")) => Vec::new(),
                Value::Number(_) => vec![json!("1"), json!(0.5), json!(null)],
                Value::Object(_) => vec![json!([]), json!(null), json!({ "7": "1" })],
                _ => vec![json!(1), json!({})],
            };
            if ENUMERATIONS.contains(&&**field) {
                wrong_values.push(json!("n99"));
            }
            let set = |value| Damage::Set(field.clone(), value);
            damages.extend(wrong_values.into_iter().map(set));
        }
        damages
    }

    /// Returns a word that a description of the damage must contain.
    pub(super) fn subject(&self) -> &str {
        match self {
            Damage::Remove(field) | Damage::Set(field, _) => field,
            Damage::AddToEnvelope(field) => field,
            Damage::SingleQuotes => "double quotes",
            Damage::Refuse => "error",
        }
    }

    fn apply(&self, mut message: Value) -> String {
        match self {
            Damage::Remove(field) => {
                let body = message["body"].as_object_mut();
                body.expect("a body is an object").remove(field);
            }
            Damage::Set(field, value) => message["body"][field] = value.clone(),
            Damage::AddToEnvelope(field) => message[field] = json!(1),
            Damage::Refuse => {
                message["body"]["type"] = json!("error");
                message["body"]["code"] = json!(11);
            }
            Damage::SingleQuotes => return message.to_string().replace('"', "'"),
        }
        message.to_string()
    }
}

/// Runs correct nodes, and damages some of their replies to clients.
pub(super) struct DamagingHost<F> {
    pub nodes: SimulatedHost,
    /// Chooses the damage, if any, from the number of earlier replies and the reply's body.
    pub choose: F,
    /// The number of replies to clients so far.
    pub reply_count: Rc<Cell<usize>>,
}

impl<F: Fn(usize, &Value) -> Option<Damage>> Host for DamagingHost<F> {
    fn wait(&mut self, until: Option<Duration>) -> Result<Event> {
        let mut event = self.nodes.wait(until)?;
        if let Event::Line { line, .. } = &mut event
            && line.contains(r#""dest":"c"#)
        {
            let message: Value = serde_json::from_str(line)?;
            let number = self.reply_count.replace(self.reply_count.get() + 1);
            if let Some(damage) = (self.choose)(number, &message["body"]) {
                *line = damage.apply(message);
            }
        }
        Ok(event)
    }

    fn now(&self) -> Duration {
        self.nodes.now()
    }

    fn start(&mut self, node: usize) -> Result<()> {
        self.nodes.start(node)
    }

    fn deliver(&mut self, node: usize, line: Vec<u8>) {
        self.nodes.deliver(node, line);
    }

    fn kill(&mut self, node: usize) -> Result<()> {
        self.nodes.kill(node)
    }

    fn pause(&mut self, node: usize) -> Result<()> {
        self.nodes.pause(node)
    }

    fn resume(&mut self, node: usize) -> Result<()> {
        self.nodes.resume(node)
    }
}
