//! Builds the errors that abort a run. Each error explains what a node did and what was expected.

use std::collections::BTreeMap;

use anyhow::{Result, anyhow, bail};

use super::calls::{Call, CallOutcome};
use crate::cluster::host::long_line::LongLine;
use crate::cluster::host::{BuildTool, Hang, Host, RecentOutput};
use crate::cluster::net::{EndpointId, Message, Net};
use crate::run::check::Breach;
use crate::run::warning::WarningKind;
use crate::tools::text::{counted, shortened_body};

/// If a node does not reply to `init`, the error message lists up to this many of the node's warnings.
const MAX_PRINTED_WARNINGS: usize = 3;

/// The maximum number of characters that a warning or an error quotes from a line.
const MAX_EXCERPT_CHARS: usize = 200;

/// What a node has received and done wrong since its latest start.
#[derive(Default)]
pub(super) struct Symptoms {
    /// A sentence about the first output that broke the protocol.
    breach: Option<String>,
    /// A sentence about the first output that may be a build tool's.
    tool_output: Option<String>,
    other_warnings: Vec<String>,
    last_delivered: Option<Message>,
    /// The first message that was delivered after the node's latest output, and the number of such messages.
    since_output: Option<(Message, usize)>,
    pub long_line: Option<LongLine>,
}

impl Symptoms {
    pub(super) fn add(&mut self, kind: WarningKind, sentence: &str) {
        if WarningKind::BREACHES.contains(&kind) {
            self.breach.get_or_insert_with(|| sentence.to_owned());
        } else if kind == WarningKind::BuildToolOutput {
            self.tool_output.get_or_insert_with(|| sentence.to_owned());
        } else if self.other_warnings.len() < MAX_PRINTED_WARNINGS {
            self.other_warnings.push(sentence.to_owned());
        }
    }

    pub(super) fn record_delivery(&mut self, message: Message) {
        let (_, count) = self
            .since_output
            .get_or_insert_with(|| (message.clone(), 0));
        *count += 1;
        self.last_delivered = Some(message);
    }

    pub(super) fn record_output(&mut self) {
        self.since_output = None;
    }

    /// Describes the messages on which a node may have crashed or hung, from the earliest to the latest. A crash takes a
    /// moment, so the last message is often a harmless one. `calls` are those that wait for the node, the oldest first.
    pub(super) fn describe_input(&self, calls: &[(EndpointId, &Call)], net: &Net) -> String {
        let Some(last) = &self.last_delivered else {
            return "It had received no message.".to_owned();
        };
        // The headings by message ID. If one message has several, the last one applies.
        let mut quotes = BTreeMap::new();
        if let Some((first, count)) = &self.since_output {
            let heading =
                format!("Eddy delivered {count} messages after its last output. The first");
            quotes.insert(first.id, (heading, first.writer, &first.body));
        }
        let heading = "The last message that Eddy delivered to it".to_owned();
        quotes.insert(last.id, (heading, last.writer, &last.body));
        if let Some((client, call)) = calls.first()
            && call.message_id != last.id
        {
            let count = counted(calls.len(), "client request");
            let heading = format!("It had not answered {count}. The first");
            quotes.insert(call.message_id, (heading, *client, &call.request));
        }
        let lines = quotes.into_values().map(|(heading, sender, body)| {
            format!("{heading}, from {}:\n  {}", net.name(sender), excerpt(body))
        });
        Vec::from_iter(lines).join("\n")
    }
}

/// A node whose reply to `init` or to the setup request is being checked.
pub(super) struct Suspect<'a> {
    pub index: usize,
    pub name: &'a str,
    pub has_restarted: bool,
    pub symptoms: &'a Symptoms,
    pub host: &'a dyn Host,
}

impl Suspect<'_> {
    /// Returns an error unless `init` or the workload's setup request, such as `topology`, got a usable reply.
    pub(super) fn check_setup(
        &self,
        call: &Call,
        reply_type: &str,
        outcome: CallOutcome,
    ) -> Result<()> {
        let name = self.name;
        let request_type = call.request_type();
        if let Some(text) = &call.broken_reply {
            bail!(Breach::new(WarningKind::UnusableReplies, text));
        }
        match outcome {
            CallOutcome::Reply(_) => Ok(()),
            CallOutcome::Error(code, text) => {
                let occasion = self.occasion();
                bail!("Node {name} refused {request_type}{occasion} with error {code}: {text}")
            }
            CallOutcome::Timeout => Err(self.timeout_error(request_type, reply_type)),
        }
    }

    /// Returns the words that tell a restart from the first start. A node that finds its own data in a service may fail
    /// only the second time.
    fn occasion(&self) -> &'static str {
        if self.has_restarted {
            " after a restart"
        } else {
            ""
        }
    }

    /// Returns the error for an `init` or setup request that has timed out.
    fn timeout_error(&self, request_type: &str, reply_type: &str) -> anyhow::Error {
        if let Some(breach) = &self.symptoms.breach {
            let text = format!("{breach}. Its {request_type} request got no usable reply");
            return anyhow!(Breach::new(WarningKind::UnusableReplies, &text));
        }
        let name = self.name;
        let occasion = self.occasion();
        let report = format!(
            "Node {name} did not answer {request_type} in time{occasion}: expected a line on its stdout with \
             \"type\":\"{reply_type}\" and the request's msg_id as \"in_reply_to\".{}",
            self.describe_symptoms()
        );
        let error = anyhow::Error::new(Hang {
            node: self.index,
            report,
        });
        if request_type == "init" {
            self.start_error(error)
        } else {
            error
        }
    }

    /// Returns the error for a node that has exited or timed out before `init_ok`. Its build tool may have garbled the
    /// reply, or not have started the node.
    pub(super) fn start_error(&self, error: anyhow::Error) -> anyhow::Error {
        // A build takes no virtual time.
        let may_be_building = error.is::<Hang>() && self.host.is_real_time();
        let doubt = if let Some(sentence) = &self.symptoms.tool_output {
            sentence.clone()
        } else if may_be_building
            && let Some(BuildTool { name, advice, .. }) = self.host.build_tool()
        {
            format!("{name} may need more time than --init-timeout allows. {advice}")
        } else {
            return error;
        };
        anyhow::Error::new(Breach::by_build_tool(format!("{doubt}\n{error}")))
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
        for warning in &self.symptoms.other_warnings {
            text += &format!("\n{warning}");
        }
        if !unfinished_line.is_empty() {
            text += &format!(
                "\n{name} wrote {} bytes without a line break: does it flush, does it end its \
                 lines?\n  {}",
                unfinished_line.len(),
                excerpt(&unfinished_line)
            );
        } else if stdout.is_empty() && self.symptoms.other_warnings.is_empty() {
            text += &format!(
                "\n{name} wrote nothing to stdout: does it read its stdin, and flush its stdout \
                 after each line?"
            );
        }
        if !stderr.is_empty() {
            text += "\nIts last lines on stderr, apart from messages and states:";
            for line in &stderr {
                text += &format!("\n  {}", excerpt(line));
            }
        }
        text
    }
}

/// Returns `text` unchanged if it is short. Otherwise, shortens it, and adds its original length in bytes.
pub(super) fn excerpt(text: &str) -> String {
    match text.char_indices().nth(MAX_EXCERPT_CHARS) {
        None => text.to_owned(),
        Some(_) => format!(
            "{} ({} bytes)",
            shortened_body(text, MAX_EXCERPT_CHARS),
            text.len()
        ),
    }
}
