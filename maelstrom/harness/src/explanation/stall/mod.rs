//! Explains why a cluster made no progress, from the messages and log lines of any protocol.
//!
//! Each submodule looks for one kind of evidence. All evidence that is found becomes events, but the headline names a
//! cause only if the evidence would be unusual in a healthy cluster.

mod abandoned;
mod logs;
mod repetition;
mod silence;

use std::time::Duration;

use serde_json::Value as Json;

use super::draft::Draft;
use super::records::{Records, to_history_time};
use super::{Evidence, Explanation, Record, Shape, Tone};
use crate::check::Results;
use crate::history::History;
use crate::text::shortened;
use crate::trace::{EndpointRole, Log, MessageRow, MessageTable, Stall, Symptom, role};
use crate::workload::Decoder;

use abandoned::Abandoned;
use repetition::Repetition;
use silence::Silence;

/// The anomalies that a checker reports when values are missing from the final reads, possibly because they have not
/// arrived yet. Set workloads report `lost`, counter workloads report `wrong-sum`, and the `kafka` workload reports
/// `unseen`.
pub const MISSING_VALUE_ANOMALIES: [&str; 3] = ["lost", "wrong-sum", "unseen"];

const BODY_CHARS_MAX: usize = 200;

/// A long list or map is cut to this length, so that the fields after it stay visible.
const COLLECTION_CHARS_MAX: usize = 48;

/// The end of a run that stalled.
struct Wait<'a> {
    table: &'a MessageTable,
    /// The role of each endpoint.
    roles: Vec<EndpointRole>,
    symptom: Symptom,
    /// The endpoints that showed the symptom.
    stalled: Vec<usize>,
    /// The nodes that were down at the end.
    down: Vec<usize>,
    since_us: i64,
    until_us: i64,
    /// Whether each row is a reply.
    is_reply: Vec<bool>,
    /// Whether a message of each kind was ever answered.
    is_answerable: Vec<bool>,
    /// Whether clients send each kind. Between nodes, such a message is usually a forwarded request.
    is_client_kind: Vec<bool>,
}

impl<'a> Wait<'a> {
    fn new(records: &Records<'a>, stall: &Stall) -> Wait<'a> {
        let table = records.table;
        let endpoints = |names: &[String]| -> Vec<usize> {
            let names = names.iter();
            names
                .filter_map(|name| records.endpoint_index(name))
                .collect()
        };
        let faults = records.faults.iter();
        let lasting_kills = faults.filter(|fault| fault.name == "kill" && fault.repair.is_none());
        let mut is_answerable = vec![false; table.kinds.len()];
        let mut is_client_kind = is_answerable.clone();
        let roles = Vec::from_iter(table.endpoints.iter().map(|name| role(name)));
        for row in &table.rows {
            is_answerable[row.kind] |= row.answer.is_some();
            is_client_kind[row.kind] |= roles[row.src] == EndpointRole::Client;
        }
        let is_reply = |row| crate::net::is_reply(table.body(row));
        Wait {
            table,
            roles,
            symptom: stall.symptom,
            stalled: endpoints(&stall.nodes),
            down: lasting_kills
                .flat_map(|kill| endpoints(&kill.nodes))
                .collect(),
            since_us: stall.since_us as i64,
            until_us: records.history.end().as_micros() as i64,
            is_reply: table.rows.iter().map(is_reply).collect(),
            is_answerable,
            is_client_kind,
        }
    }

    /// Returns the middle of the wait. What stopped before this time has stopped for good.
    fn middle_us(&self) -> i64 {
        self.since_us.midpoint(self.until_us)
    }

    /// Returns the messages that are not replies, except those to or from a node that is down.
    fn requests(&self) -> impl DoubleEndedIterator<Item = &'a MessageRow> {
        let rows = self.table.rows.iter().zip(&self.is_reply);
        rows.filter_map(|(row, is_reply)| (!is_reply).then_some(row))
            .filter(|row| !self.down.contains(&row.src) && !self.down.contains(&row.dest))
    }

    fn is_between_servers(&self, row: &MessageRow) -> bool {
        [row.src, row.dest].map(|end| self.roles[end] == EndpointRole::Client) == [false; 2]
    }

    fn involves_stalled_node(&self, row: &MessageRow) -> bool {
        self.stalled.contains(&row.src) || self.stalled.contains(&row.dest)
    }

    fn answer(&self, row: &MessageRow) -> Option<&'a MessageRow> {
        self.table.rows.get(row.answer?)
    }

    /// Returns a message's type, for use in a sentence.
    fn kind(&self, row: &MessageRow) -> &'a str {
        match &*self.table.kinds[row.kind] {
            "" => "message",
            kind => kind,
        }
    }

    /// Returns a message's body without its IDs.
    fn quote(&self, row: &MessageRow) -> String {
        let body = self.table.body(row);
        if self.table.is_body_truncated(row) {
            return format!(
                "{} of more than {} KiB",
                self.kind(row),
                (body.len() - 1) / 1024
            );
        }
        let Ok(Json::Object(fields)) = body.parse() else {
            return shortened(body, BODY_CHARS_MAX);
        };
        let mut fields = Vec::from_iter(fields);
        fields.retain(|(name, _)| name != "msg_id" && name != "in_reply_to");
        fields.sort_by_key(|(name, _)| name != "type");
        let fields = fields.into_iter().map(|(name, value)| {
            let max_chars = if value.is_string() {
                BODY_CHARS_MAX
            } else {
                COLLECTION_CHARS_MAX
            };
            format!("{name:?}:{}", shortened(&value.to_string(), max_chars))
        });
        shortened(
            &format!("{{{}}}", Vec::from_iter(fields).join(",")),
            BODY_CHARS_MAX,
        )
    }

    /// Adds the last client request that a stalled node received, with its outcome.
    fn add_last_request(&self, draft: &mut Draft<'_>) {
        let is_last_request = |row: &&MessageRow| {
            self.roles[row.src] == EndpointRole::Client && self.stalled.first() == Some(&row.dest)
        };
        let Some(request) = self.requests().rfind(is_last_request) else {
            return;
        };
        let (node, quote) = (self.table.ends(request)[1], self.quote(request));
        let (row, text) = match self.answer(request) {
            Some(reply) => {
                let text = format!(
                    "{node} answered a client's {quote} with {}.",
                    self.quote(reply)
                );
                (reply, text)
            }
            None => (
                request,
                format!("{node} did not answer a client's {quote}."),
            ),
        };
        let at = to_history_time(row.sent_us);
        let event = draft.add_event(at, node, text, Record::Message(row.id));
        draft.add_mark_at_event(
            event,
            Shape::Operation,
            Tone::Wrong,
            self.kind(request),
            node,
        );
    }
}

impl Results {
    /// Makes the explanation of a stall the diagnosis, unless that would hide an anomaly or its cause. `history`,
    /// `messages` and `log` cover the whole run. `messages` is `None` if some were not recorded.
    pub(crate) fn explain_stall(
        &mut self,
        workload: Decoder<'_>,
        stall: &Stall,
        history: &History,
        messages: Option<&MessageTable>,
        log: &Log,
    ) {
        let anomalies = self.workload_failures();
        let is_missing_value = |name: &String| MISSING_VALUE_ANOMALIES.contains(&name.as_str());
        if !anomalies.iter().all(is_missing_value) {
            return;
        }
        let explanation = explain(&Records::new(workload, self, history, messages), stall);
        let events = explanation.events.iter();
        let suspects = events.map(|event| &event.place).chain(&stall.nodes);
        let excerpt = logs::quote(log, suspects, Duration::from_micros(stall.since_us));
        let has_cause = |explanation: &Explanation| explanation.cause_name.is_some();
        self.is_stall_diagnosis = anomalies.is_empty()
            || has_cause(&explanation) && !self.diagnosis.as_ref().is_some_and(has_cause);
        if self.is_stall_diagnosis || self.log_excerpt.is_empty() {
            self.log_excerpt = excerpt;
        }
        if self.is_stall_diagnosis {
            self.diagnosis = Some(explanation);
        }
    }

    /// Returns the diagnosis if it explains why the cluster made no progress.
    #[doc(hidden)]
    pub fn stall_diagnosis(&self) -> Option<&Explanation> {
        self.diagnosis.as_ref().filter(|_| self.is_stall_diagnosis)
    }
}

fn explain(records: &Records<'_>, stall: &Stall) -> Explanation {
    let wait = Wait::new(records, stall);
    let silence = Silence::find(&wait);
    let abandoned = Abandoned::find(&wait, silence.as_ref());
    let repetitions = Repetition::find(&wait);

    let mut draft = Draft::new(records);
    if let Some(abandoned) = &abandoned {
        abandoned.add_events(&wait, &mut draft);
    }
    if let Some(silence) = &silence {
        silence.add_event(&wait, &mut draft);
    }
    for repetition in &repetitions {
        repetition.add_events(&wait, &mut draft);
    }
    wait.add_last_request(&mut draft);

    // The most specific cause comes first.
    let causes = [
        (
            "unanswered-request",
            abandoned.as_ref().and_then(|it| it.blocked_sender(&wait)),
        ),
        (
            "silent-node",
            silence.as_ref().and_then(|it| it.cause(&wait)),
        ),
        (
            "repeats-without-progress",
            repetitions.first().and_then(|it| it.cause(&wait)),
        ),
        (
            "silent-link",
            abandoned.as_ref().and_then(|it| it.silent_link(&wait)),
        ),
    ];
    let (cause_name, cause) = (causes.into_iter())
        .find_map(|(name, cause)| Some((name, cause?)))
        .unzip();
    let anomaly = match stall.symptom {
        Symptom::FailedRequests => "failed-requests",
        Symptom::MissingValues => "missing-values",
    };
    Explanation {
        cause_name,
        evidence: Some(cause_name.map_or(Evidence::NoCause, |_| Evidence::Records)),
        ..draft.finish(anomaly, &stall.claim, cause)
    }
}
