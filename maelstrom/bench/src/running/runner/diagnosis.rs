//! Builds the errors that abort a run. Each error explains what a node did and what was expected.

use anyhow::{Result, anyhow, bail};

use super::Run;
use super::calls::Answer;
use super::nodes::excerpt;
use crate::edn::json_text;
use crate::host::RecentOutput;
use crate::workload::Fields;

impl Run<'_> {
    /// Returns an error unless the node replied correctly to `init`. As in Maelstrom, only the reply's type is checked.
    pub(super) fn check_init(&self, node: usize, answer: Answer) -> Result<()> {
        match answer {
            Answer::Reply(body) if body["type"] == "init_ok" => Ok(()),
            answer => Err(self.bad_answer_error(node, "init", "init_ok", answer)),
        }
    }

    /// Returns an error unless the node replied correctly to the workload's setup request. As in Maelstrom, the reply
    /// must not have any extra fields.
    pub(super) fn check_set_up(&self, node: usize, reply_type: &str, answer: Answer) -> Result<()> {
        let request = reply_type.trim_end_matches("_ok");
        match answer {
            Answer::Reply(body) if body["type"] == reply_type => {
                let fields = Fields::of(&body, reply_type).and_then(Fields::end);
                if let Err(problem) = fields {
                    let name = &self.plan.settings.nodes[node];
                    bail!("The answer of node {name} to {request} is malformed: {problem}");
                }
                Ok(())
            }
            answer => Err(self.bad_answer_error(node, request, reply_type, answer)),
        }
    }

    fn bad_answer_error(
        &self,
        node: usize,
        request: &str,
        reply_type: &str,
        answer: Answer,
    ) -> anyhow::Error {
        let name = &self.plan.settings.nodes[node];
        match answer {
            Answer::Reply(body) => anyhow!(
                "Node {name} answered {request} with {}: expected a reply of type {reply_type}",
                json_text(&body)
            ),
            Answer::Error(code, text) => {
                anyhow!("Node {name} refused {request} with error {code}: {text}")
            }
            Answer::Timeout => anyhow!(
                "Node {name} did not answer {request} in time: expected a line on its stdout with \
                 \"type\":\"{reply_type}\" and the request's msg_id as \"in_reply_to\".{}",
                self.symptoms(node)
            ),
        }
    }

    /// Describes the recent output of an unresponsive node, with one observation per line.
    fn symptoms(&self, node: usize) -> String {
        let name = &self.plan.settings.nodes[node];
        let RecentOutput {
            stdout,
            unfinished,
            stderr,
        } = self.host.recent_output(node);
        let mut text = String::new();
        for problem in &self.problems[node] {
            text += &format!("\n{name} wrote {problem}");
        }
        if !unfinished.is_empty() {
            text += &format!(
                "\n{name} wrote {} bytes without a line break: does it flush, does it end its \
                 lines?\n  {}",
                unfinished.len(),
                excerpt(&unfinished)
            );
        } else if stdout.is_empty() && self.problems[node].is_empty() {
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

    /// Returns the error for a node that exited on its own.
    pub(super) fn node_ended(&self, node: usize, report: &str) -> anyhow::Error {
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
