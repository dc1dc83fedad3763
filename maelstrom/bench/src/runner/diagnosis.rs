//! Builds the errors that abort a run. Each error explains what a node did and what was expected.

use anyhow::{Result, anyhow, bail};

use super::Run;
use super::calls::CallOutcome;
use super::nodes::excerpt;
use crate::edn::json_text;
use crate::host::RecentOutput;
use crate::workload::Fields;

impl Run<'_> {
    /// Checks a node's reply to `init`. As in Maelstrom, only the reply's type is checked.
    pub(super) fn check_init_reply(&self, node: usize, outcome: CallOutcome) -> Result<()> {
        match outcome {
            CallOutcome::Reply(body) if body["type"] == "init_ok" => Ok(()),
            outcome => Err(self.bad_reply_error(node, "init", "init_ok", outcome)),
        }
    }

    /// Checks a node's reply to the workload's setup request, such as `topology`. As in Maelstrom, the reply must not
    /// have any extra fields.
    pub(super) fn check_setup_reply(
        &self,
        node: usize,
        reply_type: &str,
        outcome: CallOutcome,
    ) -> Result<()> {
        let request_type = reply_type.trim_end_matches("_ok");
        match outcome {
            CallOutcome::Reply(body) if body["type"] == reply_type => {
                // `Fields::end` rejects any field that has not been read. Nothing is read here, so it rejects all extra
                // fields.
                let field_check = Fields::of(&body, reply_type).and_then(Fields::end);
                if let Err(problem) = field_check {
                    let name = &self.plan.settings.nodes[node];
                    bail!("The answer of node {name} to {request_type} is malformed: {problem}");
                }
                Ok(())
            }
            outcome => Err(self.bad_reply_error(node, request_type, reply_type, outcome)),
        }
    }

    fn bad_reply_error(
        &self,
        node: usize,
        request_type: &str,
        reply_type: &str,
        outcome: CallOutcome,
    ) -> anyhow::Error {
        let name = &self.plan.settings.nodes[node];
        match outcome {
            CallOutcome::Reply(body) => anyhow!(
                "Node {name} answered {request_type} with {}: expected a reply of type {reply_type}",
                json_text(&body)
            ),
            CallOutcome::Error(code, text) => {
                anyhow!("Node {name} refused {request_type} with error {code}: {text}")
            }
            CallOutcome::Timeout => anyhow!(
                "Node {name} did not answer {request_type} in time: expected a line on its stdout with \
                 \"type\":\"{reply_type}\" and the request's msg_id as \"in_reply_to\".{}",
                self.describe_symptoms(node)
            ),
        }
    }

    /// Describes the recent output of an unresponsive node, with one observation per line.
    fn describe_symptoms(&self, node: usize) -> String {
        let name = &self.plan.settings.nodes[node];
        let RecentOutput {
            stdout,
            unfinished: unfinished_line,
            stderr,
        } = self.host.recent_output(node);
        let mut text = String::new();
        for problem in &self.protocol_errors[node] {
            text += &format!("\n{name} wrote {problem}");
        }
        if !unfinished_line.is_empty() {
            text += &format!(
                "\n{name} wrote {} bytes without a line break: does it flush, does it end its \
                 lines?\n  {}",
                unfinished_line.len(),
                excerpt(&unfinished_line)
            );
        } else if stdout.is_empty() && self.protocol_errors[node].is_empty() {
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

    /// Returns the error for a node that exited unexpectedly. `report` describes the exit, and this method appends the
    /// last message that the node received.
    pub(super) fn node_exit_error(&self, node: usize, report: &str) -> anyhow::Error {
        match &self.last_delivered[node] {
            None => anyhow!("{report}\nIt had received no message."),
            Some(message) => {
                let src = self.net.name(message.src);
                let body = excerpt(&message.body);
                anyhow!("{report}\nThe last message that it received, from {src}:\n  {body}")
            }
        }
    }
}
