//! Parses the pending promises that our JavaScript starter lists, each with the stack that created it:
//!
//! ```text
//! Error: The runtime
//!     at /home/me/node.js:23:19
//!     at Object.<anonymous> (/home/me/node.js:254:3)
//!
//! Await
//!     at handle (/home/me/node.js:8:26)
//!     at async answer (/home/me/node.js:205:21)
//! ```
//!
//! The first entry has the lines between which the starter's own code lies. A handler has several promises: one for each
//! async function and each `await` in its chain of calls. Only the innermost one is kept.

use std::collections::BTreeSet;

use super::symbol::parse_location;
use super::{Dump, Format, Sources, Stack};

pub(super) const FORMAT: Format = Format {
    unit: "promise",
    start: "Pending promises:",
    end: Some("End of the pending promises."),
    parse,
    // The runtime does the reading.
    may_read_input: |_, _| true,
};

struct Call<'a> {
    function: &'a str,
    /// The file and the line. A built-in function has none.
    location: Option<(&'a str, usize)>,
}

fn parse(dump: &Dump, sources: &mut Sources) -> Vec<Stack> {
    let text = dump.text();
    let mut entries = text.split("\n\n").skip(1);
    let [first, last, ..] = &parse_calls(entries.next().unwrap_or_default())[..] else {
        return Vec::new();
    };
    let is_users = |call: &Call<'_>| {
        let is_library = |file: &str| file.starts_with("node:") || file.contains("/node_modules/");
        call.location.is_some_and(|(file, _)| !is_library(file))
            && !(first.location..=last.location).contains(&call.location)
    };
    let promises: Vec<Vec<Call<'_>>> = entries
        .filter(|entry| {
            entry.starts_with("Await") || entry.starts_with("Promise\n    at new Promise")
        })
        .map(parse_calls)
        .collect();
    let callers: BTreeSet<_> = promises
        .iter()
        .flat_map(|calls| calls.iter().skip(1))
        .filter_map(|call| call.location)
        .collect();
    // A promise is not the innermost one if the line that created it is a caller in some stack.
    let is_innermost = |calls: &[Call<'_>]| {
        let location = calls.first().and_then(|call| call.location);
        location.is_none_or(|location| !callers.contains(&location))
    };
    promises
        .iter()
        .filter(|calls| is_innermost(calls))
        .filter_map(|calls| to_stack(calls, is_users, sources))
        .collect()
}

/// Returns the stack of a promise, or `None` if none of its calls is in the user's code.
fn to_stack(
    calls: &[Call<'_>],
    is_users: impl Fn(&Call<'_>) -> bool,
    sources: &mut Sources,
) -> Option<Stack> {
    let (library, rest) = calls.split_at(calls.iter().position(&is_users)?);
    let frames = rest
        .iter()
        .filter(|call| is_users(call))
        .filter_map(|call| {
            let (file, line) = call.location?;
            Some(sources.frame(file, line, call.function))
        })
        .collect();
    let call = library.last().map_or("await", |call| call.function);
    Some(Stack {
        call: call.to_owned(),
        frames,
        ..Stack::default()
    })
}

fn parse_calls(entry: &str) -> Vec<Call<'_>> {
    entry.lines().filter_map(parse_call).collect()
}

fn parse_call(line: &str) -> Option<Call<'_>> {
    let call = line.strip_prefix("    at ")?.trim_start_matches("async ");
    let named = call
        .strip_suffix(')')
        .and_then(|call| call.split_once(" ("));
    let (function, location) = named.unwrap_or(("", call));
    Some(Call {
        function,
        location: parse_location(location.trim_start_matches("file://")),
    })
}
