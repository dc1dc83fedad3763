//! Checks that all nodes return the same state in the *final reads*, which query every node at the end of a run. This
//! check belongs to the `orders` workload, which models an online shop.

use super::CATALOG;
use super::ledger::{CompletedRead, Ledger, reply_status};
use crate::history::{History, Operation};
use crate::run::check::findings::{Example, Findings};
use crate::run::workload::findings::{single_operation_example, string_field, unanswered_requests};

/// Reports final reads that differ between nodes, and final reads that were never answered. `ledger` is an index of the
/// requests and replies in `history`.
pub(super) fn check(findings: &mut Findings, history: &History, ledger: &Ledger<'_>) {
    let mut examples = product_disagreements(ledger);
    examples.extend(order_disagreements(ledger));
    CATALOG.report(findings, "nodes-disagree", examples);
    report_unanswered_reads(findings, history);
}

/// Finds the products whose final stock or sales differ between nodes.
///
/// If the outcome of an order or a restock is unknown, that operation may take effect between two
/// final reads. The reads may therefore differ by up to the total quantity of all such operations.
fn product_disagreements(ledger: &Ledger<'_>) -> Vec<Example> {
    let mut examples = Vec::new();
    for (reads, field, subject) in [
        (&ledger.stock_reads, "stock", "stock"),
        (&ledger.statistics_reads, "sold", "statistics"),
    ] {
        for (product, reads) in reads {
            let final_reads: Vec<_> = reads
                .iter()
                .filter(|read| read.invocation.is_final())
                .collect();
            let values = || final_reads.iter().map(|read| read.integer_field(field));
            if let (Some(min), Some(max)) = (values().min(), values().max())
                && max - min > quantity_with_unknown_outcome(ledger, product)
            {
                examples.push(disagreement_example(
                    &format!("the {subject} of {product}"),
                    &final_reads,
                ));
            }
        }
    }
    examples
}

/// Finds the orders whose final status differs between nodes. Skips an order if it or one of its
/// payments has an unknown outcome.
fn order_disagreements(ledger: &Ledger<'_>) -> Vec<Example> {
    let mut examples = Vec::new();
    for (id, order) in &ledger.orders {
        let attempts = &order.attempts;
        if attempts.has_unknown_outcome()
            || has_payment_with_unknown_outcome(ledger, &order.payments)
        {
            continue;
        }
        let final_reads = order
            .status_reads
            .iter()
            .filter(|read| read.invocation.is_final());
        let replies: Vec<&Operation> = final_reads.map(|read| read.completion).collect();
        let outcome = |reply: &Operation| {
            let payment = string_field(&reply.value, "payment").to_owned();
            (reply_status(reply).to_owned(), payment)
        };
        if let Some(differing_reply) = replies
            .iter()
            .find(|reply| outcome(reply) != outcome(replies[0]))
        {
            let [a, b] = [replies[0], differing_reply].map(describe_status);
            examples.push(Example::new(
                format!("the status of order {id}: {a}, but {b}"),
                [replies[0].index, differing_reply.index],
            ));
        }
    }
    examples
}

/// Reports the final reads that failed on every attempt.
fn report_unanswered_reads(findings: &mut Findings, history: &History) {
    let final_requests = history.pairs().filter(|(op, _)| op.is_final());
    let examples = unanswered_requests(final_requests).map(|read| {
        let f = &read.f;
        let value = &read.value;
        let [node, order, product] =
            ["node", "order", "product"].map(|name| string_field(value, name));
        // Exactly one of `order` and `product` is nonempty.
        let text = format!("{node} did not answer the final {f} request for {order}{product}");
        single_operation_example(read, &text)
    });
    CATALOG.report(findings, "no-final-answer", examples.collect());
}

/// Returns the total quantity of `product` in the orders and restocks that have an unknown outcome.
fn quantity_with_unknown_outcome(ledger: &Ledger<'_>, product: &str) -> i64 {
    let orders = ledger
        .orders
        .values()
        .filter(|order| order.attempts.has_unknown_outcome());
    let lines = orders.flat_map(|order| &order.lines);
    let product_lines = lines.filter(|line| line.product == product);
    let restocks = ledger
        .restocks
        .values()
        .filter(|restock| restock.product == product && restock.attempts.has_unknown_outcome());
    product_lines.map(|line| line.quantity).sum::<i64>()
        + restocks.map(|restock| restock.quantity).sum::<i64>()
}

fn has_payment_with_unknown_outcome(ledger: &Ledger<'_>, payments: &[&str]) -> bool {
    let mut payments = payments.iter().filter_map(|id| ledger.payments.get(id));
    payments.any(|payment| payment.attempts.has_unknown_outcome())
}

/// Describes a disagreement about `subject` by listing each node's final read.
fn disagreement_example(subject: &str, final_reads: &[&CompletedRead<'_>]) -> Example {
    let replies: Vec<String> = final_reads
        .iter()
        .map(|read| {
            let reply = read.completion.value.to_json();
            let fields: Vec<String> = ["stock", "orders", "sold"]
                .into_iter()
                .filter_map(|name| Some(format!("{} {name}", reply.get(name)?)))
                .collect();
            format!("{} reported {}", read.node(), fields.join(", "))
        })
        .collect();
    let operations = final_reads.iter().map(|read| read.completion.index);
    Example::new(
        format!("{subject}: {}", replies.join("; ")),
        operations.collect::<Vec<_>>(),
    )
}

fn describe_status(reply: &Operation) -> String {
    let node = string_field(&reply.value, "node");
    let status = reply_status(reply);
    match string_field(&reply.value, "payment") {
        "" => format!("{node} reported {status}"),
        payment => format!("{node} reported {status} by {payment}"),
    }
}
