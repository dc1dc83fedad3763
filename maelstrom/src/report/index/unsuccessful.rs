//! Renders the table of operations that did not succeed.
//!
//! A thousand failed compare-and-sets are normal, but a single timeout among them matters. Operations are therefore
//! grouped by function, outcome and kind of error, and each group lists only its first few operations.

use std::collections::BTreeMap;

use eddy_bench::text::shortened;
use maud::{Markup, html};

use crate::edn::Value;
use crate::history::{History, Kind, Operation};

/// The maximum number of operations listed per group.
const MAX_LISTED_MEMBERS: usize = 5;
/// The maximum number of groups.
const MAX_GROUPS: usize = 40;
/// The maximum length of an error, in characters.
const MAX_ERROR_CHARS: usize = 200;

/// The key of a group: function, outcome and kind of error.
type GroupKey = (String, Option<Kind>, String);

#[derive(Default)]
struct Group<'a> {
    members: Vec<&'a Operation>,
    error: Option<&'a Value>,
}

fn groups(history: &History) -> Vec<(GroupKey, Group<'_>)> {
    let mut groups: BTreeMap<GroupKey, Group<'_>> = BTreeMap::new();
    for (invocation, completion) in history.pairs() {
        if completion.is_some_and(|completion| completion.kind == Kind::Ok) {
            continue;
        }
        let error = completion.and_then(|completion| completion.error.as_deref());
        let outcome = completion.map(|completion| completion.kind);
        let key = (invocation.f.to_string(), outcome, kind_of(error));
        let group = groups.entry(key).or_default();
        group.members.push(invocation);
        group.error = group.error.or(error);
    }
    let mut groups: Vec<_> = groups.into_iter().collect();
    // The rarest group comes first, because it is the most surprising.
    groups.sort_by_key(|(_, group)| group.members.len());
    groups
}

/// Returns the kind of an error without its details, such as `name` for `[name text]`.
fn kind_of(error: Option<&Value>) -> String {
    let name = match error {
        // An exception's message starts with its kind.
        Some(Value::Str(text)) => return text.split(':').next().unwrap_or_default().to_owned(),
        Some(Value::Vector(parts) | Value::List(parts)) => parts.first(),
        other => other,
    };
    name.map_or_else(String::new, ToString::to_string)
}

/// Renders the groups as a table, or nothing if every operation succeeded.
pub(super) fn table(history: &History) -> Markup {
    let groups = groups(history);
    html! {
        @if !groups.is_empty() {
            h2 { "Operations that did not succeed" }
            div.scroll { table {
                tr { th { "operation" } th { "outcome" } th.n { "count" } th { "first at" }
                     th { "first error" } }
                @for (key, group) in groups.iter().take(MAX_GROUPS) { (row(key, group)) }
            } }
            @if groups.len() > MAX_GROUPS {
                p.quiet { (groups.len() - MAX_GROUPS) " further kinds are not shown." }
            }
        }
    }
}

fn row((f, outcome, _): &GroupKey, group: &Group<'_>) -> Markup {
    let name = outcome.map_or("never ended", Kind::name);
    let class = outcome.unwrap_or(Kind::Info).name();
    html! {
        tr {
            td { (f) }
            td { span class={ "verdict " (class) } { (name) } }
            td.n { (group.members.len()) }
            td {
                @for (number, invocation) in group.members.iter().take(MAX_LISTED_MEMBERS).enumerate() {
                    @if number > 0 { ", " }
                    a href={ "timeline.html#i" (invocation.index) } {
                        (format!("{:.3}", invocation.time.as_secs_f64())) " s"
                    }
                }
                @if group.members.len() > MAX_LISTED_MEMBERS { ", …" }
            }
            td {
                @if let Some(error) = group.error {
                    code { (shortened(&error.words(), MAX_ERROR_CHARS)) }
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use eddy_judge::notation::history;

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
        let found: Vec<_> = groups(&history)
            .into_iter()
            .map(|((f, outcome, kind), group)| (f, outcome, kind, group.members.len()))
            .collect();
        let group =
            |outcome, kind: &str, count| ("cas".to_owned(), Some(outcome), kind.to_owned(), count);
        assert_eq!(
            found,
            [
                group(Kind::Info, ":net-timeout", 1),
                group(Kind::Fail, ":precondition-failed", 2),
            ]
        );
    }

    #[test]
    fn history_without_failed_operations_has_no_table() {
        let history = history("2 invoke read nil\n2 ok read 3");
        assert_eq!(table(&history).into_string(), "");
    }
}
