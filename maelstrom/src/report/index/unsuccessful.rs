//! Renders the table of operations that did not succeed.
//!
//! A thousand failed compare-and-set operations may be normal, while a single timeout may matter. To keep rare errors
//! visible, the table groups operations by function (such as `read`), outcome and kind of error. It lists only the
//! first few operations of each group.

use std::collections::BTreeMap;

use eddy_harness::tools::text::{counted, shortened};
use maud::{Html, html};

use crate::edn::Value;
use crate::history::{History, Kind, Operation};

/// The maximum number of operations listed per group.
const MAX_LISTED_OPERATIONS: usize = 5;
/// The maximum number of groups in the table.
const MAX_GROUPS: usize = 40;
/// The maximum length of an error message in the table, in characters.
const MAX_ERROR_CHARS: usize = 200;

/// The key of a group: the function, the outcome and the kind of error. The outcome is `None` if the operation never
/// completed.
type GroupKey = (String, Option<Kind>, String);

#[derive(Default)]
struct Group<'a> {
    invocations: Vec<&'a Operation>,
    first_error: Option<&'a Value>,
}

fn group_unsuccessful_operations(history: &History) -> Vec<(GroupKey, Group<'_>)> {
    let mut groups: BTreeMap<GroupKey, Group<'_>> = BTreeMap::new();
    for (invocation, completion) in history.pairs() {
        if completion.is_some_and(|completion| completion.kind == Kind::Ok) {
            continue;
        }
        let error = completion.and_then(|completion| completion.error.as_deref());
        let outcome = completion.map(|completion| completion.kind);
        let key = (invocation.f.to_string(), outcome, error_kind(error));
        let group = groups.entry(key).or_default();
        group.invocations.push(invocation);
        group.first_error = group.first_error.or(error);
    }
    let mut groups: Vec<_> = groups.into_iter().collect();
    // The rarest group comes first, because it is the most surprising.
    groups.sort_by_key(|(_, group)| group.invocations.len());
    groups
}

/// Returns the kind of an error without the details. For example, the kind of `[:timeout "no reply"]` is `:timeout`.
fn error_kind(error: Option<&Value>) -> String {
    let name = match error {
        // If the error is a string, it is an exception's message. The kind is the text before the first colon.
        Some(Value::Str(text)) => return text.split(':').next().unwrap_or_default().to_owned(),
        Some(Value::Vector(parts) | Value::List(parts)) => parts.first(),
        other => other,
    };
    name.map_or_default(ToString::to_string)
}

/// Renders the groups as a table, or nothing if every operation succeeded.
pub(super) fn render_table(history: &History) -> Html {
    let groups = group_unsuccessful_operations(history);
    html! {
        @if !groups.is_empty() {
            h2 { "Operations that did not succeed" }
            div.scroll { table {
                tr { th { "operation" } th { "outcome" } th.n { "count" } th { "first at" }
                     th { "first error" } }
                @for (key, group) in groups.iter().take(MAX_GROUPS) { (render_row(key, group)) }
            } }
            @if groups.len() > MAX_GROUPS {
                p.quiet { "Not shown: " (counted(groups.len() - MAX_GROUPS, "further kind")) "." }
            }
        }
    }
}

fn render_row((f, outcome, _): &GroupKey, group: &Group<'_>) -> Html {
    let outcome_name = outcome.map_or("never ended", Kind::name);
    let class = outcome.unwrap_or(Kind::Info).name();
    html! {
        tr {
            td { (f) }
            td { span class={ "verdict " (class) } { (outcome_name) } }
            td.n { (group.invocations.len()) }
            td {
                @for (index, invocation) in group.invocations.iter().take(MAX_LISTED_OPERATIONS).enumerate() {
                    @if index > 0 { ", " }
                    a href={ "timeline.html#i" (invocation.index) } {
                        (format!("{:.3}", invocation.time.as_secs_f64())) " s"
                    }
                }
                @if group.invocations.len() > MAX_LISTED_OPERATIONS { ", …" }
            }
            td {
                @if let Some(error) = group.first_error {
                    code { (shortened(&error.to_prose(), MAX_ERROR_CHARS)) }
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use eddy_checkers::notation::history;

    #[test]
    fn operations_are_grouped_by_outcome_with_the_rarest_first() {
        let history = history(
            "0 invoke cas [1 2]
             0 fail cas [1 2] :error [:precondition-failed \"expected 1, had 3\"]
             0 invoke cas [4 2]
             0 fail cas [4 2] :error [:precondition-failed \"expected 4, had 3\"]
             1 invoke cas [4 2]
             1 info cas [4 2] :error :net-timeout
             2 invoke read nil
             2 ok read 3",
        );
        let actual: Vec<_> = group_unsuccessful_operations(&history)
            .into_iter()
            .map(|((f, outcome, kind), group)| (f, outcome, kind, group.invocations.len()))
            .collect();
        let group =
            |outcome, kind: &str, count| ("cas".to_owned(), Some(outcome), kind.to_owned(), count);
        assert_eq!(
            actual,
            [
                group(Kind::Info, ":net-timeout", 1),
                group(Kind::Fail, ":precondition-failed", 2),
            ]
        );
    }

    #[test]
    fn history_without_failed_operations_has_no_table() {
        let history = history("2 invoke read nil\n2 ok read 3");
        assert_eq!(render_table(&history).into_string(), "");
    }
}
