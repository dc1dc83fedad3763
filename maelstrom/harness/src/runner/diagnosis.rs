//! Builds the errors that abort a run. Each error explains what a node did and what was expected.

use anyhow::{Result, anyhow, bail};

use super::calls::CallOutcome;
use crate::edn::json_text;
use crate::host::{Hang, Host, RecentOutput};
use crate::net::{Message, Net};
use crate::workload::Fields;

/// If a node does not reply to `init`, the error message lists up to this many of the node's protocol errors, such as
/// malformed lines on stdout.
const MAX_PRINTED_PROTOCOL_ERRORS: usize = 3;

/// The maximum number of characters that a warning or an error quotes from a line.
const MAX_EXCERPT_CHARS: usize = 200;

/// What a node has received and done wrong since its latest start.
#[derive(Default)]
pub(super) struct Symptoms {
    protocol_errors: Vec<String>,
    pub last_delivered: Option<Message>,
}

impl Symptoms {
    pub fn add_protocol_error(&mut self, text: &str) {
        if self.protocol_errors.len() < MAX_PRINTED_PROTOCOL_ERRORS {
            self.protocol_errors.push(text.to_owned());
        }
    }

    /// Describes the last message that the node received.
    pub fn describe_last_message(&self, net: &Net) -> String {
        match &self.last_delivered {
            None => "It had received no message.".to_owned(),
            Some(message) => {
                let src = net.name(message.src);
                let body = excerpt(&message.body);
                format!("The last message that it received, from {src}:\n  {body}")
            }
        }
    }
}

/// A node whose reply to `init` or to the setup request is being checked.
pub(super) struct Suspect<'a> {
    pub index: usize,
    pub name: &'a str,
    pub symptoms: &'a Symptoms,
    pub host: &'a dyn Host,
}

impl Suspect<'_> {
    /// Checks a node's reply to `init`. As in Maelstrom, only the reply's type is checked.
    pub fn check_init_reply(&self, outcome: CallOutcome) -> Result<()> {
        match outcome {
            CallOutcome::Reply(body) if body["type"] == "init_ok" => Ok(()),
            outcome => Err(self.bad_reply_error("init", "init_ok", outcome)),
        }
    }

    /// Checks a node's reply to the workload's setup request, such as `topology`. As in Maelstrom, the reply must not
    /// have any extra fields.
    pub fn check_setup_reply(&self, reply_type: &str, outcome: CallOutcome) -> Result<()> {
        let request_type = reply_type.trim_end_matches("_ok");
        match outcome {
            CallOutcome::Reply(body) if body["type"] == reply_type => {
                // `Fields::end` rejects any field that has not been read. Nothing is read here, so it rejects all extra
                // fields.
                let field_check = Fields::of(&body, reply_type).and_then(Fields::end);
                if let Err(problem) = field_check {
                    let name = self.name;
                    bail!("The answer of node {name} to {request_type} is malformed: {problem}");
                }
                Ok(())
            }
            outcome => Err(self.bad_reply_error(request_type, reply_type, outcome)),
        }
    }

    fn bad_reply_error(
        &self,
        request_type: &str,
        reply_type: &str,
        outcome: CallOutcome,
    ) -> anyhow::Error {
        let name = self.name;
        match outcome {
            CallOutcome::Reply(body) => anyhow!(
                "Node {name} answered {request_type} with {}: expected a reply of type {reply_type}",
                json_text(&body)
            ),
            CallOutcome::Error(code, text) => {
                anyhow!("Node {name} refused {request_type} with error {code}: {text}")
            }
            CallOutcome::Timeout => anyhow!(Hang {
                node: self.index,
                report: format!(
                    "Node {name} did not answer {request_type} in time: expected a line on its stdout with \
                 \"type\":\"{reply_type}\" and the request's msg_id as \"in_reply_to\".{}",
                    self.describe_symptoms()
                )
            }),
        }
    }

    /// Describes the recent output of an unresponsive node, with one observation per line.
    fn describe_symptoms(&self) -> String {
        let name = self.name;
        let RecentOutput {
            stdout,
            unfinished: unfinished_line,
            stderr,
        } = self.host.recent_output(self.index);
        let mut text = String::new();
        for problem in &self.symptoms.protocol_errors {
            text += &format!("\n{name} wrote {problem}");
        }
        if !unfinished_line.is_empty() {
            text += &format!(
                "\n{name} wrote {} bytes without a line break: does it flush, does it end its \
                 lines?\n  {}",
                unfinished_line.len(),
                excerpt(&unfinished_line)
            );
        } else if stdout.is_empty() && self.symptoms.protocol_errors.is_empty() {
            text += &format!(
                "\n{name} wrote nothing to stdout: does it read its stdin, and flush its stdout \
                 after each line?"
            );
        }
        if !stderr.is_empty() {
            text += "\nIts last lines on stderr:";
            for line in &stderr {
                text += &format!("\n  {}", excerpt(line));
            }
        }
        text
    }
}

/// Returns `text` unchanged if it is short. Otherwise, returns the start of `text`, followed by the original length in
/// bytes.
pub(super) fn excerpt(text: &str) -> String {
    match text.char_indices().nth(MAX_EXCERPT_CHARS) {
        None => text.to_owned(),
        Some((end, _)) => format!("{}… ({} bytes)", &text[..end], text.len()),
    }
}
