//! Describes the replies that break the protocol, and counts the requests that they leave without a usable reply.
//!
//! Every phase sends its requests through the runner, so a *broken* reply reads the same wherever it occurs.

use std::cell::OnceCell;
use std::collections::BTreeMap;
use std::time::Duration;

use serde_json::{Value as Json, json};

use super::Runner;
use super::calls::Call;
use super::quote::{PROBLEM_CHARS_MAX, quote};
use crate::cluster::net::body_text;
use crate::run::warning::{Warning, WarningKind, format_seconds};
use crate::run::workload::{Malformed, RequestSpec};
use crate::tools::text::{counted, list, shortened};

/// What became of the requests of a run, by their `type`.
#[derive(Default)]
pub(crate) struct Replies {
    by_request_type: BTreeMap<String, Tally>,
    /// The time at which the latest request ended that got only a broken reply.
    last_broken_at: Option<Duration>,
    /// The examples of the workload's protocol. Most runs never need them.
    specs: OnceCell<Vec<RequestSpec>>,
}

#[derive(Default)]
struct Tally {
    requests: usize,
    has_success: bool,
    broken_count: usize,
    /// The earliest request that got only a broken reply: when it was sent, and a sentence about the reply.
    first_broken: Option<(Duration, String)>,
}

impl Replies {
    /// Records a request that has ended. `is_reply` is `false` after an error or a timeout.
    pub(super) fn record(&mut self, call: &Call, is_reply: bool, at: Duration) {
        let request_type = call.request_type();
        let tally = match self.by_request_type.get_mut(request_type) {
            Some(tally) => tally,
            None => self
                .by_request_type
                .entry(request_type.to_owned())
                .or_default(),
        };
        tally.requests += 1;
        match &call.broken_reply {
            Some(description) => {
                tally.broken_count += 1;
                let is_earliest = tally
                    .first_broken
                    .as_ref()
                    .is_none_or(|(first_sent_at, _)| call.sent_at < *first_sent_at);
                if is_earliest {
                    tally.first_broken = Some((call.sent_at, description.clone()));
                }
                self.last_broken_at = Some(at);
            }
            None => tally.has_success |= is_reply,
        }
    }

    /// Returns whether every kind of request that was sent has succeeded at least once.
    pub(crate) fn has_every_kind_succeeded(&self) -> bool {
        self.by_request_type.values().all(|tally| tally.has_success)
    }

    /// Returns a warning that proves a bug if a kind of request got broken replies and never
    /// succeeded. No fault excuses that, and neither does a small number of requests, because a
    /// correct node sends no broken reply at all.
    pub(crate) fn never_usable(&self) -> Option<Warning> {
        let (types, tallies): (Vec<String>, Vec<&Tally>) = self
            .by_request_type
            .iter()
            .filter(|(_, tally)| !tally.has_success && tally.broken_count > 0)
            .map(|(request_type, tally)| (request_type.clone(), tally))
            .unzip();
        let (_, example) = tallies.iter().flat_map(|tally| &tally.first_broken).min()?;
        let type_list = list(types);
        let text = match tallies.iter().map(|tally| tally.requests).sum() {
            1 => format!("{example}. That was the only {type_list} request"),
            total => format!("{example}. None of the {total} {type_list} requests succeeded"),
        };
        Some(Warning::of_cluster(WarningKind::UnusableReplies, 1, text))
    }

    /// Returns a warning that proves a bug if requests got only broken replies from `since` on. The
    /// caller has seen that the cluster did not serve its clients in that period. The warning cites
    /// the first such request of the run.
    pub(crate) fn unusable_since(&self, since: Duration) -> Option<Warning> {
        if self.last_broken_at.is_none_or(|at| at < since) {
            return None;
        }
        let tallies = self.by_request_type.values();
        let (onset, example) = tallies
            .clone()
            .flat_map(|tally| &tally.first_broken)
            .min()?;
        let text = format!(
            "{example}. From {} on, {} got no usable reply",
            format_seconds(*onset),
            counted(tallies.map(|tally| tally.broken_count).sum(), "request")
        );
        Some(Warning::of_cluster(WarningKind::UnusableReplies, 1, text))
    }
}

impl Runner<'_> {
    /// Warns about a reply that does not match the schema, and marks the call.
    pub(super) fn reject_reply(
        &mut self,
        call: &mut Call,
        body: &Json,
        Malformed(problem): &Malformed,
    ) {
        let mut text = format!(
            "a malformed reply to {} ({}): {}",
            call.request_type(),
            shortened(problem, PROBLEM_CHARS_MAX),
            quote(&body_text(body))
        );
        if let Some(mut example) = self.example_reply(call)
            && body["type"] != "error"
        {
            example["in_reply_to"] = call.msg_id.into();
            text += &format!(". A correct reply looks like {}", body_text(&example));
        }
        let description = self.warn_about(call.replier, WarningKind::MalformedReply, &text);
        call.broken_reply = Some(description);
    }

    fn example_reply(&self, call: &Call) -> Option<Json> {
        if call.request_type() == "init" {
            return Some(json!({ "type": "init_ok" }));
        }
        let specs = self.replies.specs.get_or_init(|| self.workload.requests());
        let spec = specs
            .iter()
            .find(|spec| spec.request["type"] == call.request_type())?;
        spec.reply.is_object().then(|| spec.reply.clone())
    }
}
