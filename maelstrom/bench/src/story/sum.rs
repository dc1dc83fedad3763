//! A counter whose final reads do not show the sum.

use super::case::{Case, time};
use super::causes::scalars;
use super::draft::Draft;
use super::service::{Access, Overwrite};
use super::{Story, Tone, merge, service};
use crate::check::counter::CounterAnalysis;
use crate::history::{Kind, Operation};
use crate::trace::{EndpointRole, role};

/// What a node sends so soon after an answer belongs to it, in microseconds.
const SAME_STEP_US: i64 = 2000;

/// The greatest number of additions of a run that are all shown.
const ADDS_MAX: usize = 4;

pub(super) fn tell(case: &Case<'_>) -> Option<Story> {
    let analysis = case.results.workload_as::<CounterAnalysis>()?;
    let adds = case.history.pairs().map(|(operation, _)| operation);
    let adds: Vec<&Operation> = adds.filter(|operation| operation.f == "add").collect();
    let certain = adds.iter().copied();
    let certain = certain.filter(|add| case.answer(add).is_some() && amount(add) != 0);
    let certain: Vec<&Operation> = certain.collect();
    // A node that counts only its own additions shows most; else any wrong read does.
    let counts_alone = |read: &&Operation| {
        let own = certain.iter();
        let own = own.filter(|add| case.node(add) == case.node(read));
        let own: i128 = own.map(|add| amount(add)).sum();
        let is_own = case.knows_nodes(&[read]) && amount(read) == own;
        is_own && own != analysis.certain && own != 0
    };
    let alone = analysis.errors.iter().find(counts_alone);
    let wrong = alone.or(analysis.errors.first())?;
    let node = case.node(wrong);
    // The only addition of just the amount that is missing.
    let missing = analysis.certain - amount(wrong);
    let mut lost = certain.iter().filter(|add| amount(add) == missing);
    let lost = lost
        .next()
        .filter(|_| lost.next().is_none() && analysis.uncertain_count == 0);
    // A counter that only grows was never greater than in the end.
    let may_be_old = missing > 0 || adds.iter().any(|add| amount(add) < 0);

    let mut draft = Draft::new(case);
    let cause = service::tell_lost_update(&mut draft, |found| loses_add(case, found, &certain))
        .or_else(|| tell_refused_add(&mut draft, &certain))
        .or_else(|| may_be_old.then(|| service::tell_old_answer(&mut draft, wrong))?)
        .or_else(|| tell_merge(&mut draft, &node))
        .or_else(|| tell_dropped_add(&mut draft, &certain, &node))
        .or_else(|| tell_repeated_add(&mut draft, &certain, wrong))
        .or_else(|| tell_excess(&mut draft, wrong));
    let cause = cause.or_else(|| {
        let mut others = adds.iter();
        let elsewhere = others.find(|add| alone.is_some() && case.node(add) != node);
        let shown = match adds.len() {
            ..=ADDS_MAX => &adds[..],
            _ => lost.or(elsewhere).map_or(&[][..], std::slice::from_ref),
        };
        for add in shown {
            draft.tell(add, Tone::Plain);
        }
        alone.map(|_| tell_alone(case, &node))
    });
    if cause.is_none() {
        draft.last_kill(&node, Default::default(), wrong.time);
    }
    let cause = cause.or_else(|| {
        let added = case.deed(lost?, "added", " on ");
        Some(format!("what is missing is the {missing} that {added}"))
    });
    let right = analysis.final_reads.iter().rev().find(|read| {
        let mut errors = analysis.errors.iter();
        errors.all(|error| error.index != read.index) && case.node(read) != node
    });
    let holds = right.map(|read| draft.tell(read, Tone::Holds));
    let event = draft.tell(wrong, Tone::Wrong);
    if let Some(holds) = holds {
        draft.clash(holds, event);
    }
    let certain = analysis.certain;
    let sum = match analysis.uncertain_count {
        0 => format!("instead of {certain}"),
        1 => format!("although {certain} were acknowledged, and one addition is uncertain"),
        count => {
            format!("although {certain} were acknowledged, and {count} additions are uncertain")
        }
    };
    let counts = case.who(&[wrong], ["counts", "read"]);
    let claim = format!("{counts} {} in the end {sum}", wrong.value);
    Some(draft.finish("wrong-sum", &claim, cause))
}

/// Returns what an operation added or read.
fn amount(operation: &Operation) -> i128 {
    operation.value.as_int().unwrap_or_default().into()
}

/// Returns whether an overwrite undid an addition. A node may well write over its own sum, so then both writes have to be
/// what was read and one addition.
fn loses_add(case: &Case<'_>, found: &Overwrite<'_>, adds: &[&Operation]) -> bool {
    // A key that does not exist yet counts as 0.
    let sum = |Access { value, .. }: &Access| value.as_i64().or(value.is_null().then_some(0));
    let change =
        |read: Option<&Access>, write| Some(i128::from(sum(write)?) - i128::from(sum(read?)?));
    let is_add = |read, write| {
        let mut adds = adds.iter();
        adds.any(|add| change(read, write) == Some(amount(add)) && service::is_of(case, write, add))
    };
    match found.lost.node == found.write.node {
        true => is_add(found.base, found.lost) && is_add(Some(found.read), found.write),
        false => change(found.base, found.lost) != Some(0),
    }
}

/// Tells an addition that was acknowledged although a service had refused it. Returns it in half a sentence.
fn tell_refused_add(draft: &mut Draft<'_>, adds: &[&Operation]) -> Option<String> {
    adds.iter().find_map(|add| {
        service::tell_refusal(draft, add).inspect(|_| _ = draft.tell(add, Tone::Plain))
    })
}

/// Tells an addition that another node passed on more than once, if a wrong read is the sum of all amounts that its node
/// received. Returns it in half a sentence.
fn tell_repeated_add(
    draft: &mut Draft<'_>,
    adds: &[&Operation],
    wrong: &Operation,
) -> Option<String> {
    let (case, table) = (draft.case, draft.case.table);
    let node = table.rows[case.request(wrong)?].dest;
    let received = table.rows.iter().enumerate().filter_map(|(number, row)| {
        let data =
            (row.dest == node && row.received_us.is_some()).then(|| scalars(table, number))?;
        Some((row, i128::from(data.first()?.as_i64()?))).filter(|_| data.len() == 1)
    });
    let received: Vec<_> = received.collect();
    if received.iter().map(|(_, amount)| amount).sum::<i128>() != amount(wrong) {
        return None;
    }
    // The first message with an amount that its sender has sent more often than clients added it there.
    let (add, copies) = (0..received.len()).find_map(|at| {
        let (again, value) = received[at];
        let ([from, _], sent) = (table.ends(again), time(again.sent_us));
        let mut adds = adds.to_vec();
        adds.retain(|add| amount(add) == value && add.time <= sent && case.node(add) == from);
        let earlier = received[..at].iter();
        let mut copies = earlier.filter(|(row, other)| row.src == again.src && *other == value);
        Some((*adds.last()?, [copies.nth(adds.len() - 1)?.0, again]))
    })?;
    let (from, value) = (case.node(add), add.value.to_string());
    draft.tell(add, Tone::Plain);
    draft.delivery(copies[0], Tone::Holds, &value, &value);
    let again = format!("{value} again");
    draft.delivery(copies[1], Tone::Wrong, &again, &again);
    Some(format!(
        "{from} sent it additions such as {value} twice, and it counted every copy"
    ))
}

/// Tells the message after which a node was wrong for the first time, and the additions before it if they are few.
/// Returns it in half a sentence.
fn tell_merge(draft: &mut Draft<'_>, node: &str) -> Option<String> {
    let merge = merge::find(draft.case)?;
    if merge.adds.len() <= ADDS_MAX {
        for add in merge.adds {
            draft.tell(add, Tone::Plain);
        }
    }
    let [from, to] = draft.case.table.ends(merge.message);
    let (received, after, right) = (merge.received, merge.after, merge.right);
    let what = format!(
        "had {}, received {received} from {from}, and then counted {after} instead of {right}",
        merge.before
    );
    let label = format!("{received}: now {after}, not {right}");
    draft.message(merge.message, Tone::Wrong, &label, format!("{to} {what}."));
    let subject = if to == node { "it" } else { to };
    let assumption = merge.assumption.map(|text| format!(", {text}"));
    Some(format!(
        "{subject} {what}{}",
        assumption.unwrap_or_default()
    ))
}

/// Tells the first read with more than clients had added until then, or less than they had taken away, if it came before the
/// wrong one. Returns it in half a sentence.
fn tell_excess(draft: &mut Draft<'_>, wrong: &Operation) -> Option<String> {
    let case = draft.case;
    let (mut low, mut high) = (0, 0);
    let operations = case.history.clients();
    let mut operations = operations.take_while(|op| op.index < wrong.index);
    let (read, limit) = operations.find_map(|op| {
        let value = amount(op);
        if (&*op.f, op.kind) == ("add", Kind::Invoke) {
            low += value.min(0);
            high += value.max(0);
        }
        let is_read = (&*op.f, op.kind) == ("read", Kind::Ok);
        let limit = if value > high { high } else { low };
        (is_read && !(low..=high).contains(&value)).then_some((op, limit))
    })?;
    draft.tell(read, Tone::Wrong);
    let counted = case.who(&[read], ["already counted", "had already read"]);
    let (value, at) = (&read.value, read.time.as_secs_f64());
    Some(format!(
        "{counted} {value} at {at:.3} s, when the additions so far could not go beyond {limit}"
    ))
}

/// Tells an addition that its node sent to another one in a message that was dropped. Returns it in half a sentence.
fn tell_dropped_add(draft: &mut Draft<'_>, adds: &[&Operation], node: &str) -> Option<String> {
    let (case, table) = (draft.case, draft.case.table);
    let (add, message, fault) = adds.iter().find_map(|add| {
        let request = case.request(add)?;
        let answer = &table.rows[table.rows[request].answer?];
        let value = [add.value.to_plain_json()];
        let mut rows = (request..table.rows.len())
            .take_while(|&row| table.rows[row].sent_us <= answer.sent_us + SAME_STEP_US);
        let copy = rows.find(|&row| {
            let message = &table.rows[row];
            let is_there = message.src == answer.src && table.ends(message)[1] == node;
            is_there && scalars(table, row) == value
        });
        let copy = &table.rows[copy?];
        Some((add, copy, case.culprit(copy)?))
    })?;
    draft.tell(add, Tone::Plain);
    let (from, value, fate) = (case.node(add), add.value.to_string(), table.fate(message));
    draft.delivery(message, Tone::Wrong, &value, &value);
    draft.fault(fault, Some([&from, node]));
    Some(format!(
        "{from} sent it additions such as {value}, and {fate}"
    ))
}

/// Says in half a sentence that a node counts only what clients added on it.
fn tell_alone(case: &Case<'_>, node: &str) -> String {
    let mut rows = case.table.rows.iter().map(|row| case.table.ends(row));
    let is_from_node = |[from, to]: [&str; 2]| to == node && role(from) == EndpointRole::Node;
    let has_heard = rows.len() == 0 || rows.any(is_from_node);
    let only = "that is the sum of what clients added on it";
    match has_heard {
        true => format!("{only}, without what they added on other nodes"),
        false => format!("{only}, and no node sent it a message"),
    }
}

#[cfg(test)]
mod tests {
    use crate::story::tests::tell;
    use crate::workload::GCounter;

    #[test]
    fn wrong_sum_is_told_by_the_first_read_beyond_all_additions() {
        let history = "
            0 invoke add 5
            0 ok add 5
            1 invoke read nil
            1 ok read 10
            0 invoke add 1
            0 ok add 1
            1 invoke read nil :final? true
            1 ok read 11 :final? true";
        assert_eq!(
            tell(&GCounter, history, &[]).headline(),
            "n1 counts 11 in the end instead of 6: it already counted 10 at 0.030 s, when the additions so far could \
             not go beyond 5."
        );
    }
}
