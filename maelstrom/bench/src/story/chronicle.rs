//! A story without a plot of its own: the operations that prove a finding, or all operations of a small
//! run, in the order of time.

use super::case::{Case, interval};
use super::causes::{self, Question};
use super::draft::Draft;
use super::phrases::echoed;
use super::{EVENTS_MAX, Shape, Story, Tone};
use crate::edn::Value;
use crate::history::{Kind, Operation};
use crate::trace::shortened;

/// The greatest length of a claim, in characters.
const CLAIM_CHARS_MAX: usize = 220;

/// The greatest length of a value in a claim, in characters.
const VALUE_CHARS_MAX: usize = 80;

/// Identifiers are taken for the time if they differ from it by less than this part of the run.
const CLOCK_PRECISION: i128 = 8;

/// Tells the operations of the first contradiction.
pub(super) fn tell(case: &Case<'_>) -> Option<Story> {
    let found = case.results.contradictions().into_iter().next()?;
    let entries = case.operations(&found.operations);
    let mut operations: Vec<&Operation> = entries.iter().map(|entry| case.whole(entry).0).collect();
    operations.dedup_by_key(|operation| operation.index);
    let mut draft = Draft::new(case);
    let clash = match &*found.anomaly {
        "duplicate-id" => duplicate(&mut draft, found.values.first()?, &operations),
        "two-leaders-in-a-term" => two_leaders(case, &operations),
        "split-brain" => split_brain(&mut draft, &entries),
        "term-went-back" => term_went_back(&mut draft, &operations),
        _ => None,
    };
    if let Some((operations, claim, cause)) = clash {
        let events = operations.map(|operation| draft.tell(operation, Tone::Wrong));
        draft.clash(events[0], events[1]);
        return Some(draft.finish(&found.anomaly, &claim, cause));
    }
    let mut claim = claim(&found.text);
    if let Some(echo) = operations
        .first()
        .copied()
        .filter(|first| first.f == "echo")
    {
        let (sent, answer) = (&echo.value, echoed(case.whole(echo).1?));
        claim = match case.known_node(echo) {
            Some(node) => format!("{node} answered the echo {sent} with {answer}"),
            None => format!("the answer to the echo {sent} was {answer}"),
        };
        operations.truncate(1);
    }
    for operation in operations.into_iter().take(EVENTS_MAX) {
        draft.tell(operation, Tone::Wrong);
    }
    let is_told = !draft.events.is_empty();
    is_told.then(|| draft.finish(&found.anomaly, &claim, None))
}

/// Tells the first operations of a run and its faults, whatever the verdict is.
pub(super) fn tell_all(case: &Case<'_>, claim: &str) -> Story {
    let mut draft = Draft::new(case);
    for fault in case.faults.iter().take(EVENTS_MAX / 2) {
        draft.fault(fault, None);
    }
    let room = EVENTS_MAX - draft.events.len();
    for (invocation, _) in case.history.pairs().take(room) {
        draft.tell(invocation, Tone::Plain);
    }
    draft.finish("", claim, None)
}

/// Two answers that cannot both be right, what is wrong, and why.
type Clash<'a> = ([&'a Operation; 2], String, Option<String>);

/// An identifier was handed out twice.
fn duplicate<'a>(
    draft: &mut Draft<'_>,
    id: &Value,
    receivers: &[&'a Operation],
) -> Option<Clash<'a>> {
    let (case, first) = (draft.case, *receivers.first()?);
    let id = shortened(&id.words(), VALUE_CHARS_MAX);
    // Two nodes that clash show more than one that repeats itself.
    let mut others = receivers.iter();
    let other = others.find(|op| case.node(op) != case.node(first));
    let both = [first, *other.or(receivers.get(1))?];
    let who = |did| case.who(&both, did);
    let claim = match other {
        Some(_) => format!("{} the id {id}", who(["both handed out", "both got"])),
        None => format!("{} the id {id} twice", who(["handed out", "got"])),
    };
    let question = Question(both, None);
    let reasons = [causes::lost_update, causes::refusal, causes::kill];
    let cause = reasons.iter().find_map(|reason| reason(draft, &question));
    let [from, to] = both.map(|op| case.answer(op).map_or(op.time, |done| done.time));
    let after = interval(to.saturating_sub(from));
    let cause = cause.unwrap_or_else(|| match clock_unit(case) {
        Some(unit) => format!("ids are the time in {unit}, and these were given {after} apart"),
        None => format!("{after} apart"),
    });
    Some((both, claim, Some(cause)))
}

/// Returns the unit in which identifiers are the time, if all of them are.
fn clock_unit(case: &Case<'_>) -> Option<&'static str> {
    let answers = case.history.clients().filter(|op| op.kind == Kind::Ok);
    let ids = answers.map(|op| Some((i128::from(op.value.as_int()?), op.time.as_nanos() as i128)));
    let ids: Vec<(i128, i128)> = ids.collect::<Option<_>>()?;
    let length = ids.last()?.1 - ids.first()?.1;
    let units = [
        (1_000_000_000, "seconds"),
        (1_000_000, "milliseconds"),
        (1000, "microseconds"),
        (1, "nanoseconds"),
    ];
    let is_time = |unit: i128| {
        let starts = || ids.iter().map(|(id, at)| id * unit - at);
        let spread = starts().max().unwrap_or(0) - starts().min().unwrap_or(0);
        spread * CLOCK_PRECISION < length
    };
    let found = units.into_iter().find(|(unit, _)| is_time(*unit));
    found.map(|(_, name)| name)
}

/// Returns the node that answered the question who leads, the one that it named, and the term.
fn named(case: &Case<'_>, operation: &Operation) -> Option<[String; 3]> {
    let answer = case.answer(operation)?;
    let field = |name: &str| answer.value.get(name).map(Value::words);
    Some([field("node")?, field("leader")?, field("term")?])
}

/// Two nodes were leader of one term.
fn two_leaders<'a>(case: &Case<'_>, replies: &[&'a Operation]) -> Option<Clash<'a>> {
    let operations = *replies.first_chunk()?;
    let [first, second] = operations.map(|reply| named(case, reply));
    let ([a, first, term], [b, second, _]) = (first?, second?);
    let cause = match (a == b, a == first && b == second) {
        (true, _) => format!("{a} named one after the other"),
        (_, true) => "each of them named itself".to_owned(),
        _ => format!("according to {a} and {b}"),
    };
    let claim = format!("{first} and {second} were both leader of term {term}");
    Some((operations, claim, Some(cause)))
}

/// Two reigns overlap, each from its first claim to its last.
fn split_brain<'a>(draft: &mut Draft<'_>, replies: &[&'a Operation]) -> Option<Clash<'a>> {
    let case = draft.case;
    let [a_first, a_last, b_first, b_last] = *replies.first_chunk()?;
    let ([a, _, first], [b, _, second]) = (named(case, a_first)?, named(case, b_first)?);
    for (node, term, from, to) in [
        (&a, &first, a_first, a_last),
        (&b, &second, b_first, b_last),
    ] {
        let event = draft.tell(to, Tone::Wrong);
        let (label, time) = (format!("leads, term {term}"), (from.time, Some(to.time)));
        draft.mark((event, Tone::Holds, &label), Shape::Span, [node; 2], time);
    }
    let from = a_first.time.max(b_first.time);
    let mut faults = case.faults.iter();
    let partition = faults.rfind(|fault| fault.separates(&a, &b) && fault.is_between(from, from));
    if let Some(partition) = partition {
        draft.fault(partition, Some([&a, &b]));
    }
    let [a_end, b_end] = [a_last, b_last].map(|last| case.whole(last).0.time);
    let ms = a_end.min(b_end).saturating_sub(from).as_secs_f64() * 1000.0;
    let cause = format!("in the terms {first} and {second}, for at least {ms:.0} ms");
    let claim = format!("{a} and {b} led at the same time");
    Some(([a_first, b_first], claim, Some(cause)))
}

/// A node answered with a smaller term than before.
fn term_went_back<'a>(draft: &mut Draft<'_>, replies: &[&'a Operation]) -> Option<Clash<'a>> {
    let operations = *replies.first_chunk()?;
    let [old, new] = operations.map(|reply| named(draft.case, reply));
    let ([node, _, old], [_, _, new]) = (old?, new?);
    let cause = causes::kill(draft, &Question(operations, None));
    let claim = format!("{node} went back from term {old} to term {new}");
    Some((operations, claim, cause))
}

/// Returns the first example of a text, or else its first line, without the references to operations in brackets,
/// which the events have.
fn claim(text: &str) -> String {
    let mut lines = text.lines();
    let first = lines.next().unwrap_or_default();
    let example = lines.next().filter(|line| line.starts_with("  "));
    let mut pieces = example.unwrap_or(first).trim().split(" (");
    let mut claim = pieces.next().unwrap_or_default().to_owned();
    for piece in pieces {
        let begins = |word: &&str| piece.starts_with(word);
        let mut nouns = ["operation ", "op ", "process ", "client "].iter();
        let is_reference = nouns.any(begins);
        match piece.split_once(')').filter(|_| is_reference) {
            Some((_, after)) => claim.push_str(after),
            None => claim = format!("{claim} ({piece}"),
        }
    }
    shortened(claim.trim_end_matches('.'), CLAIM_CHARS_MAX)
}

#[cfg(test)]
mod tests {
    use crate::story::tests::tell;
    use crate::workload::UniqueIds;

    #[test]
    fn identifiers_that_are_the_time_are_recognized() {
        // The history has an entry every 10 ms. The first identifier is given twice.
        let ids = (0..20).map(|number| (number % 2, 5010 + 20 * number.max(1)));
        let history: Vec<String> = ids
            .map(|(client, id)| format!("{client} invoke generate nil\n{client} ok generate {id}"))
            .collect();
        assert_eq!(
            tell(&UniqueIds, &history.join("\n"), &[]).headline(),
            "n0 and n1 both handed out the id 5030: ids are the time in milliseconds, and these were given 20 ms apart."
        );
    }
}
