//! Tells of a valid run in which requests timed out without any fault.

use std::collections::BTreeSet;

use super::FAILED_REQUESTS;
use crate::check::{Results, Timeouts, Verdict};
use crate::ending::proofs;
use crate::explanation::attribution::Attribution;
use crate::explanation::draft::{Diagnosis, Draft};
use crate::explanation::records::{Records, to_history_time};
use crate::explanation::{Explanation, Tone};
use crate::trace::MessageRow;
use crate::warning::Warning;

const TIMEOUTS: &str = "timeouts";

impl Results {
    /// Returns the diagnosis if it is about the run's [timeouts](Results::timeouts).
    #[doc(hidden)]
    pub fn timeout_diagnosis(&self) -> Option<&Explanation> {
        self.diagnosis().filter(|story| story.anomaly == TIMEOUTS)
    }

    /// Returns the timeouts of a run that fails for a lack of progress, which they may explain.
    /// Returns `None` if the diagnosis or a protocol error says already that requests failed.
    #[doc(hidden)]
    pub fn timeouts_beside_failure(&self) -> Option<&Timeouts> {
        let is_told = self.breach().is_some()
            || self.is_stall_diagnosis
            || self
                .diagnosis()
                .is_some_and(|story| story.anomaly == FAILED_REQUESTS);
        let lacks_progress = self.verdict() != Verdict::Valid
            && !self.is_interrupted()
            && self.has_only_missing_values();
        if lacks_progress && !is_told {
            self.timeouts()
        } else {
            None
        }
    }
}

/// Explains the first of the run's timeouts, unless something worse has happened.
pub(in crate::explanation) fn explain_timeouts(
    records: &Records<'_>,
    warnings: &[Warning],
) -> Option<Diagnosis> {
    let timeouts = records.results.timeouts()?;
    if records.results.verdict() != Verdict::Valid || proofs(warnings).next().is_some() {
        return None;
    }
    let operation = records.operation(timeouts.example);
    let mut draft = Draft::new(records);
    let deadline_us = timeouts.at.as_micros() as i64;
    // An operation may consist of several requests, of which only the last can have timed out.
    let request = records
        .table
        .rows
        .iter()
        .rfind(|row| row.operation == Some(operation.index));
    let clause = match request {
        Some(request) => {
            let event = draft.add_client_request(request, Tone::Wrong);
            draft.add_time(event, "The client gave up", timeouts.at);
            if let Some(reply) = records.answer(request) {
                draft.add_time(event, "The reply came", to_history_time(reply.sent_us));
            }
            add_open_calls(&mut draft, request, deadline_us)
        }
        None => {
            draft.add_operation(operation, Tone::Wrong);
            None
        }
    };
    let attribution = Attribution {
        clause,
        ..draft.without_cause()
    };
    Some(attribution.explain(TIMEOUTS, &timeouts.to_string()))
}

/// Adds the oldest request of the client's node that was open during the second half of the
/// client's wait, and such a request in the opposite direction. Returns a clause that states them.
fn add_open_calls(draft: &mut Draft<'_>, request: &MessageRow, deadline_us: i64) -> Option<String> {
    let records = draft.records;
    let table = records.table;
    let middle_us = request.sent_us.midpoint(deadline_us);
    let answered = table.rows.iter().filter(|row| row.answer.is_some());
    let answerable: BTreeSet<usize> = answered.clone().map(|row| row.kind).collect();
    // A retry may reuse its `msg_id`, so one reply answers every copy.
    let answered_in_time: BTreeSet<_> = answered
        .filter(|row| {
            records
                .answer(row)
                .is_some_and(|reply| reply.sent_us < deadline_us)
        })
        .map(|row| (row.src, row.dest, row.msg_id))
        .collect();
    let mut open_calls: Vec<&MessageRow> = table
        .rows
        .iter()
        .filter(|row| table.is_between_servers(row) && !row.is_relayed())
        .filter(|row| row.msg_id.is_some() && answerable.contains(&row.kind))
        .filter(|row| row.received_us.is_some_and(|at_us| at_us <= middle_us))
        .filter(|row| !answered_in_time.contains(&(row.src, row.dest, row.msg_id)))
        .collect();
    // A message that never gets a reply may not need one.
    open_calls.sort_by_key(|row| row.answer.is_none());
    let reverse_of = |call: &MessageRow| {
        open_calls
            .iter()
            .find(|row| row.src == call.dest && row.dest == call.src)
    };
    let call = open_calls
        .iter()
        .filter(|row| row.src == request.dest)
        .min_by_key(|call| reverse_of(call).is_none())?;
    let [node, peer] = table.ends(call);
    let kind = records.kind(call);
    draft.add_quoted_message(call, Tone::Missing);
    let Some(reverse) = reverse_of(call) else {
        return Some(format!(
            "while one waited on {node}, {peer} owed {node} a reply to its {kind}"
        ));
    };
    draft.add_quoted_message(reverse, Tone::Missing);
    Some(format!(
        "while one waited, {node} and {peer} owed each other a reply"
    ))
}

#[cfg(test)]
mod tests {
    use eddy_checkers::notation::history;

    use super::*;
    use crate::check::check;
    use crate::explanation::Record;
    use crate::trace::MessageTable;
    use crate::workload::{Decoder, Settings, UniqueIds};

    const HISTORY: &str = "
        0 invoke generate nil
        0 ok generate 1
        1 invoke generate nil
        1 info generate nil :error :net-timeout :time 5020000000";

    /// Returns the story of a request that waits on n1 from 0.02 s to 5.02 s.
    fn story(messages_between_nodes: &[&str]) -> Explanation {
        let request = [
            r#"[20000,1,"c1","n1",2,{"type":"generate","msg_id":1}]"#,
            "[20000,1]",
        ];
        let log = [&request, messages_between_nodes].concat().join("\n") + "\n";
        let table = MessageTable::read(log.as_bytes()).unwrap();
        let history = history(HISTORY);
        let settings = Settings::new(&UniqueIds, vec!["n0".to_owned(), "n1".to_owned()]);
        let results = check(&history, &UniqueIds, &settings, None);
        let records = Records::new(Decoder::of(&UniqueIds), &results, &history, Some(&table));
        explain_timeouts(&records, &[]).unwrap().story
    }

    #[test]
    fn story_cites_only_the_calls_that_are_open_at_the_timeout() {
        let calls = [
            r#"[30000,2,"n1","n0",null,{"type":"ask","msg_id":1}]"#,
            "[30000,2]",
            r#"[40000,3,"n0","n1",null,{"type":"ask","msg_id":1}]"#,
            "[40000,3]",
        ];
        for (reply_us, cited, ending) in [
            (
                6_000_000,
                vec![1, 2, 3],
                "n1 and n0 owed each other a reply.",
            ),
            (
                50_000,
                vec![1],
                "1 of 2 operations timed out without any fault.",
            ),
        ] {
            let reply =
                format!(r#"[{reply_us},4,"n0","n1",null,{{"type":"ask_ok","in_reply_to":1}}]"#);
            let story = story(&[&calls[..], &[&reply]].concat());
            let records: Vec<Record> = story.events.iter().map(|event| event.record).collect();
            assert_eq!(
                records,
                Vec::from_iter(cited.into_iter().map(Record::Message))
            );
            assert!(story.headline().ends_with(ending), "{}", story.headline());
        }
    }
}
