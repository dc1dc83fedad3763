//! Checks each order's decision and payments. Once a node has acknowledged a decision or a payment, that result must
//! never change, and all later reads must reflect it.
//!
//! An order's *decision* is whether the order was accepted or rejected. A payment that arrives before the decision is
//! *held* until the order is decided. A payment is *captured* when it takes effect, which makes the order `paid`.
//! `Order::evidence` lists the replies that reveal an order's decision, earliest first.

use std::collections::BTreeMap;

use super::CATALOG;
use super::ledger::{Decision, HistoryIndex, Ledger, Order, Payment, reply_status};
use crate::history::Operation;
use crate::run::check::findings::{Example, Findings, cite_without_process};
use crate::run::workload::findings::string_field;

/// The anomalies that this module reports, in decreasing order of importance.
const ANOMALIES: [&str; 6] = [
    "double-payment",
    "lost-order",
    "lost-payment",
    "decision-changed",
    "phantom",
    "stale-status",
];

/// The examples of each anomaly, keyed by the anomaly's name.
#[derive(Default)]
pub(super) struct OrderAnomalies {
    examples: BTreeMap<&'static str, Vec<Example>>,
}

impl OrderAnomalies {
    pub(super) fn find(ledger: &Ledger<'_>) -> OrderAnomalies {
        let mut anomalies = OrderAnomalies::default();
        for (id, order) in &ledger.orders {
            let payments = order
                .payments
                .iter()
                .filter_map(|&id| Some((id, ledger.payments.get(id)?)));
            let order_payments = OrderPayments {
                id,
                order,
                payments: payments.collect(),
            };
            anomalies.check_decision(&order_payments);
            anomalies.check_status_reads(&order_payments);
            anomalies.check_payments(&order_payments);
        }
        anomalies
    }

    pub(super) fn report(self, findings: &mut Findings) {
        CATALOG.report_all(findings, self.examples, &ANOMALIES);
    }

    /// Returns whether no anomaly was found.
    pub(super) fn is_empty(&self) -> bool {
        self.examples.is_empty()
    }

    /// Adds an example of `anomaly`, and cites `replies` as proof. The callback `explain` receives one description per
    /// reply, and returns the example's text.
    fn add_example<const N: usize>(
        &mut self,
        anomaly: &'static str,
        replies: [&Operation; N],
        explain: impl FnOnce([String; N]) -> String,
    ) {
        let descriptions = replies.map(|reply| {
            let node = string_field(&reply.value, "node");
            let status = reply_status(reply);
            format!("{node} reported {status}, {}", cite_without_process(reply))
        });
        let example = Example::new(explain(descriptions), replies.map(|reply| reply.index));
        self.examples.entry(anomaly).or_default().push(example);
    }

    fn check_decision(&mut self, order_payments: &OrderPayments<'_, '_>) {
        let id = order_payments.id;
        let order = order_payments.order;
        let [accepted, rejected] =
            [Decision::Accepted, Decision::Rejected].map(|decision| order.evidence_for(decision));
        if let (Some(accepted), Some(rejected)) = (accepted, rejected) {
            let decisions = [accepted.completion, rejected.completion];
            self.add_example("decision-changed", decisions, |[a, b]| {
                format!("order {id} was accepted ({a}) and rejected ({b})")
            });
        }
        // A decision is a *phantom* if it was reported before any request for the order could have taken effect.
        if let Some(first) = order.evidence.first()
            && order
                .attempts
                .earliest_effect_index()
                .is_none_or(|invocation_index| invocation_index >= first.completion.index)
        {
            let decision = first.decision.name();
            self.add_example("phantom", [first.completion], |[a]| {
                format!(
                    "order {id} is {decision} ({a}), but no request for it could have taken effect by then"
                )
            });
        }
    }

    fn check_status_reads(&mut self, order_payments: &OrderPayments<'_, '_>) {
        let id = order_payments.id;
        let order = order_payments.order;
        for read in &order.status_reads {
            let invocation_index = read.invocation.index;
            let reply = read.completion;
            let reported_status = reply_status(reply);
            // If one of the final reads at the end of the run misses data, the data counts as lost. If an earlier read
            // misses data, that read is only stale.
            let anomaly_for = |anomaly_if_final_read| {
                if read.invocation.is_final() {
                    anomaly_if_final_read
                } else {
                    "stale-status"
                }
            };
            let earlier_reply = order
                .evidence
                .first()
                .map(|first| first.completion)
                .filter(|candidate| candidate.index < invocation_index);
            if let (Some(earlier_reply), "unknown") = (earlier_reply, reported_status) {
                self.add_example(
                    anomaly_for("lost-order"),
                    [earlier_reply, reply],
                    |[a, b]| format!("order {id} was decided ({a}), and later unknown ({b})"),
                );
            } else if reported_status != "paid"
                && let Some((payment, capture_reply)) =
                    order_payments.payment_captured_before(invocation_index)
            {
                self.add_example(anomaly_for("lost-payment"), [capture_reply, reply], |[a, b]| {
                    format!(
                        "payment {payment} of order {id} had been taken ({a}), but the order was \
                         {reported_status} afterwards ({b})"
                    )
                });
            }
        }
    }

    fn check_payments(&mut self, order_payments: &OrderPayments<'_, '_>) {
        let id = order_payments.id;
        let paid_payments = order_payments.payments_reported_as_paid();
        if let [(first, a), (second, b), ..] = paid_payments[..] {
            self.add_example("double-payment", [a, b], |[a, b]| {
                format!("order {id} was paid by {first} ({a}) and by {second} ({b})")
            });
        }
        for (payment, reply) in paid_payments {
            if !order_payments.may_have_taken_effect(payment, reply.index) {
                self.add_example("phantom", [reply], |[a]| {
                    format!(
                        "order {id} was paid by {payment} ({a}), but no such payment of it could have taken effect by then"
                    )
                });
            }
        }
        for (payment, payment_record) in &order_payments.payments {
            self.check_payment_replies(order_payments, payment, payment_record);
        }
    }

    /// Checks the replies to one payment request and to all of its retries.
    fn check_payment_replies(
        &mut self,
        order_payments: &OrderPayments<'_, '_>,
        payment: &str,
        payment_record: &Payment<'_>,
    ) {
        let id = order_payments.id;
        let order = order_payments.order;
        let replies: Vec<(HistoryIndex, &Operation)> = payment_record
            .attempts
            .all
            .iter()
            .filter_map(|attempt| Some((attempt.invocation_index(), attempt.ok_completion()?)))
            .collect();
        let first_with_status = |wanted_status: &str| {
            replies
                .iter()
                .find(|(_, reply)| reply_status(reply) == wanted_status)
        };
        if let (Some((_, paid)), Some((_, refunded))) =
            (first_with_status("paid"), first_with_status("refunded"))
        {
            self.add_example("decision-changed", [paid, refunded], |[a, b]| {
                format!("payment {payment} of order {id} was taken ({a}) and refunded ({b})")
            });
        }
        // Find the first reply that settles the payment, that is, reports it as paid or refunded.
        let settling_reply = replies
            .iter()
            .map(|(_, reply)| *reply)
            .filter(|reply| reply_status(reply) != "held")
            .min_by_key(|reply| reply.index);
        for &(invocation_index, reply) in &replies {
            match reply_status(reply) {
                "held" => {
                    let decision_reply = order.evidence.first().map(|first| first.completion);
                    let candidates = [decision_reply, settling_reply].into_iter().flatten();
                    if let Some(earlier_reply) = candidates.min_by_key(|candidate| candidate.index)
                        && earlier_reply.index < invocation_index
                    {
                        self.add_example("stale-status", [earlier_reply, reply], |[a, b]| {
                            format!(
                                "payment {payment} was held ({b}) after order {id} was known ({a})"
                            )
                        });
                    }
                }
                "refunded" if order_payments.has_no_reason_to_refund(payment, reply.index) => {
                    self.add_example("lost-payment", [reply], |[a]| {
                        format!(
                            "payment {payment} of order {id} was refunded ({a}), although the order \
                             was accepted and no other payment was sent"
                        )
                    });
                }
                _ => {}
            }
        }
    }
}

/// An order and its payments.
struct OrderPayments<'l, 'a> {
    id: &'l str,
    order: &'l Order<'a>,
    payments: Vec<(&'l str, &'l Payment<'a>)>,
}

impl<'l, 'a> OrderPayments<'l, 'a> {
    /// Finds a payment that was certainly captured before the history index `index`. Returns the payment's ID and the
    /// reply that proves the capture. A `paid` reply always proves a capture. A `held` reply proves a capture if the
    /// order was accepted before `index`.
    fn payment_captured_before(&self, index: HistoryIndex) -> Option<(&'l str, &'a Operation)> {
        let acceptance = self.order.evidence_for(Decision::Accepted);
        let is_accepted = acceptance.is_some_and(|evidence| evidence.completion.index < index);
        for (payment, payment_record) in &self.payments {
            let replies = payment_record.attempts.ok_completions();
            for reply in replies.filter(|reply| reply.index < index) {
                match reply_status(reply) {
                    "paid" => return Some((payment, reply)),
                    "held" if is_accepted => return Some((payment, reply)),
                    _ => {}
                }
            }
        }
        let mut status_replies = self.order.status_reads.iter().map(|read| read.completion);
        let status_reply =
            status_replies.find(|reply| reply.index < index && reply_status(reply) == "paid")?;
        Some((string_field(&status_reply.value, "payment"), status_reply))
    }

    /// Returns the ID of every payment that was reported as paid, together with the first reply that reported it.
    fn payments_reported_as_paid(&self) -> Vec<(&'l str, &'a Operation)> {
        let payments = self.payments.iter().flat_map(|&(payment, payment_record)| {
            let replies = payment_record.attempts.ok_completions();
            replies.map(move |reply| (payment, reply))
        });
        let statuses = self
            .order
            .status_reads
            .iter()
            .map(|read| read.completion)
            .map(|reply| (string_field(&reply.value, "payment"), reply));
        let mut paid_payments: Vec<(&str, &Operation)> = Vec::new();
        for (payment, reply) in payments.chain(statuses) {
            if reply_status(reply) == "paid"
                && !paid_payments
                    .iter()
                    .any(|(listed_id, _)| *listed_id == payment)
            {
                paid_payments.push((payment, reply));
            }
        }
        paid_payments
    }

    /// Returns whether `payment` may have taken effect on this order before the history index `index`.
    fn may_have_taken_effect(&self, payment: &str, index: HistoryIndex) -> bool {
        let payment_record = self
            .payments
            .iter()
            .find(|(id, payment_record)| *id == payment && payment_record.order == self.id);
        payment_record.is_some_and(|(_, payment_record)| {
            let earliest_index = payment_record.attempts.earliest_effect_index();
            earliest_index.is_some_and(|earliest_index| earliest_index < index)
        })
    }

    /// Returns whether a refund of `payment` at the history index `index` is unjustified. That is the case if the order
    /// was accepted and never rejected, and no other payment can have taken effect by then.
    fn has_no_reason_to_refund(&self, payment: &str, index: HistoryIndex) -> bool {
        let mut others = self.payments.iter().filter(|(id, _)| *id != payment);
        self.order.evidence_for(Decision::Accepted).is_some()
            && self.order.evidence_for(Decision::Rejected).is_none()
            && !others.any(|(id, _)| self.may_have_taken_effect(id, index))
    }
}
