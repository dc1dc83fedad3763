//! Checks that all nodes return the same state in the final phase.

use super::MEANINGS;
use super::ledger::{Ledger, Reading, status};
use crate::check::findings::{Example, Findings};
use crate::history::{History, Operation};
use crate::workload::findings::{self, example_at, text};

/// Reports final reads that differ between nodes or were never answered.
pub(super) fn check(found: &mut Findings, history: &History, ledger: &Ledger<'_>) {
    let mut examples = Vec::new();
    // An operation that may still take effect explains a difference of up to its quantity.
    for (readings, field, subject) in [
        (&ledger.stocks, "stock", "stock"),
        (&ledger.statistics, "sold", "statistics"),
    ] {
        for (product, readings) in readings {
            let finals = readings.iter();
            let finals: Vec<_> = finals
                .filter(|reading| reading.invocation.is_final())
                .collect();
            let numbers = || finals.iter().map(|reading| reading.number(field));
            if let (Some(least), Some(most)) = (numbers().min(), numbers().max())
                && most - least > indeterminate_quantity(ledger, product)
            {
                examples.push(difference(&format!("the {subject} of {product}"), &finals));
            }
        }
    }
    for (id, order) in &ledger.orders {
        let requests = &order.requests;
        if requests.are_unknown() || has_indeterminate_payment(ledger, &order.payments) {
            continue;
        }
        let finals = order.statuses.iter();
        let finals = finals.filter(|read| read.invocation.is_final());
        let answers: Vec<&Operation> = finals.map(|read| read.completion).collect();
        let outcome = |answer: &Operation| {
            let payment = text(&answer.value, "payment").to_owned();
            (status(answer).to_owned(), payment)
        };
        let mut others = answers.iter();
        if let Some(other) = others.find(|answer| outcome(answer) != outcome(answers[0])) {
            let [a, b] = [answers[0], other].map(status_of);
            examples.push(Example::new(
                format!("the status of order {id}: {a}, but {b}"),
                [answers[0].index, other.index],
            ));
        }
    }
    MEANINGS.add(found, "nodes-disagree", examples);
    unanswered(found, history);
}

/// Reports final reads for which no attempt succeeded.
fn unanswered(found: &mut Findings, history: &History) {
    let final_requests = history.pairs().filter(|(op, _)| op.is_final());
    let examples = findings::unanswered(final_requests).map(|read| {
        let (f, value) = (&read.f, &read.value);
        let [node, order, product] = ["node", "order", "product"].map(|name| text(value, name));
        // Exactly one of `order` and `product` is nonempty.
        let text = format!("{node} did not answer the final {f} request for {order}{product}");
        example_at(read, &text)
    });
    MEANINGS.add(found, "no-final-answer", examples.collect());
}

/// Returns the total quantity of a product in requests with an unknown outcome.
fn indeterminate_quantity(ledger: &Ledger<'_>, product: &str) -> i64 {
    let orders = ledger
        .orders
        .values()
        .filter(|order| order.requests.are_unknown());
    let lines = orders.flat_map(|order| &order.lines);
    let ordered = lines.filter(|line| line.product == product);
    let restocks = ledger.restocks.values();
    let restocks =
        restocks.filter(|restock| restock.product == product && restock.requests.are_unknown());
    ordered.map(|line| line.quantity).sum::<i64>()
        + restocks.map(|restock| restock.quantity).sum::<i64>()
}

fn has_indeterminate_payment(ledger: &Ledger<'_>, payments: &[&str]) -> bool {
    let mut payments = payments.iter().filter_map(|id| ledger.payments.get(id));
    payments.any(|payment| payment.requests.are_unknown())
}

/// Returns an example that lists each node's final read.
fn difference(subject: &str, finals: &[&Reading<'_>]) -> Example {
    let answers = finals.iter().map(|reading| {
        let answer = reading.completion.value.to_json();
        let fields = ["stock", "orders", "sold"].into_iter();
        let fields = fields.filter_map(|name| Some(format!("{} {name}", answer.get(name)?)));
        let fields: Vec<String> = fields.collect();
        format!("{} reported {}", reading.node(), fields.join(", "))
    });
    let answers: Vec<String> = answers.collect();
    let operations = finals.iter().map(|reading| reading.completion.index);
    Example::new(
        format!("{subject}: {}", answers.join("; ")),
        operations.collect::<Vec<_>>(),
    )
}

fn status_of(answer: &Operation) -> String {
    let (node, status) = (text(&answer.value, "node"), status(answer));
    match text(&answer.value, "payment") {
        "" => format!("{node} reported {status}"),
        payment => format!("{node} reported {status} by {payment}"),
    }
}
