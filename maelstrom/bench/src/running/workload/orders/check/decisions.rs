//! Checks that acknowledged decisions and payments are visible to later reads and never change.

use std::collections::BTreeMap;

use super::MEANINGS;
use super::ledger::{Attempt, Decision, Ledger, Moment, Order, Payment, status};
use crate::check::findings::{Example, Findings, place};
use crate::history::Operation;
use crate::workload::findings::text;

/// The anomalies of decisions and payments, the most important first.
const ANOMALIES: [&str; 6] = [
    "double-payment",
    "lost-order",
    "lost-payment",
    "decision-changed",
    "phantom",
    "stale-status",
];

/// The examples of each anomaly, collected one order at a time.
#[derive(Default)]
pub(super) struct Contradictions(BTreeMap<&'static str, Vec<Example>>);

impl Contradictions {
    pub fn of(ledger: &Ledger<'_>) -> Contradictions {
        let mut found = Contradictions::default();
        for (id, order) in &ledger.orders {
            let payments = order.payments.iter();
            let payments = payments.filter_map(|&id| Some((id, ledger.payments.get(id)?)));
            let order_payments = OrderPayments {
                id,
                order,
                payments: payments.collect(),
            };
            found.decision(&order_payments);
            found.statuses(&order_payments);
            found.payments(&order_payments);
        }
        found
    }

    pub fn report(self, found: &mut Findings) {
        MEANINGS.add_all(found, self.0, &ANOMALIES);
    }

    /// Returns whether no anomaly was found.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Adds an example that the replies in `answers` prove. `explain` receives a description of each reply.
    fn add<const N: usize>(
        &mut self,
        anomaly: &'static str,
        answers: [&Operation; N],
        explain: impl FnOnce([String; N]) -> String,
    ) {
        let descriptions = answers.map(|answer| {
            let (node, status) = (text(&answer.value, "node"), status(answer));
            format!("{node} reported {status}, {}", place(answer))
        });
        let example = Example::new(explain(descriptions), answers.map(|answer| answer.index));
        self.0.entry(anomaly).or_default().push(example);
    }

    fn decision(&mut self, order_payments: &OrderPayments<'_, '_>) {
        let (id, order) = (order_payments.id, order_payments.order);
        let [accepted, rejected] =
            [Decision::Accepted, Decision::Rejected].map(|decision| order.decided(decision));
        if let (Some(accepted), Some(rejected)) = (accepted, rejected) {
            let decisions = [accepted.completion, rejected.completion];
            self.add("decision-changed", decisions, |[a, b]| {
                format!("order {id} was accepted ({a}) and rejected ({b})")
            });
        }
        if let Some(first) = order.evidence.first()
            && order
                .requests
                .possible_from()
                .is_none_or(|invoked| invoked >= first.completion.index)
        {
            let decision = first.decision.name();
            self.add("phantom", [first.completion], |[a]| {
                format!(
                    "order {id} is {decision} ({a}), but no request for it could have taken effect by then"
                )
            });
        }
    }

    fn statuses(&mut self, order_payments: &OrderPayments<'_, '_>) {
        let (id, order) = (order_payments.id, order_payments.order);
        for reading in &order.statuses {
            let (invoked_at, answer) = (reading.invocation.index, reading.completion);
            let reported_status = status(answer);
            let anomaly_for = |final_anomaly| match reading.invocation.is_final() {
                true => final_anomaly,
                false => "stale-status",
            };
            let earlier = order.evidence.first().map(|first| first.completion);
            let earlier = earlier.filter(|earlier| earlier.index < invoked_at);
            if let (Some(earlier), "unknown") = (earlier, reported_status) {
                self.add(anomaly_for("lost-order"), [earlier, answer], |[a, b]| {
                    format!("order {id} was decided ({a}), and later unknown ({b})")
                });
            } else if reported_status != "paid"
                && let Some((payment, capture_reply)) = order_payments.captured_before(invoked_at)
            {
                self.add(anomaly_for("lost-payment"), [capture_reply, answer], |[a, b]| {
                    format!(
                        "payment {payment} of order {id} had been taken ({a}), but the order was \
                         {reported_status} afterwards ({b})"
                    )
                });
            }
        }
    }

    fn payments(&mut self, order_payments: &OrderPayments<'_, '_>) {
        let id = order_payments.id;
        let paid = order_payments.reported_as_paid();
        if let [(first, a), (second, b), ..] = paid[..] {
            self.add("double-payment", [a, b], |[a, b]| {
                format!("order {id} was paid by {first} ({a}) and by {second} ({b})")
            });
        }
        for (payment, answer) in paid {
            if !order_payments.may_pay(payment, answer.index) {
                self.add("phantom", [answer], |[a]| {
                    format!(
                        "order {id} was paid by {payment} ({a}), but no such payment of it could have taken effect by then"
                    )
                });
            }
        }
        for (payment, entry) in &order_payments.payments {
            self.answers(order_payments, payment, entry);
        }
    }

    /// Checks the replies to one payment and its retries.
    fn answers(
        &mut self,
        order_payments: &OrderPayments<'_, '_>,
        payment: &str,
        entry: &Payment<'_>,
    ) {
        let (id, order) = (order_payments.id, order_payments.order);
        let attempts = entry.requests.0.iter();
        let answers = attempts.filter_map(|attempt| Some((attempt.invoked(), attempt.answer()?)));
        let answers: Vec<(Moment, &Operation)> = answers.collect();
        let first = |wanted: &str| {
            let mut answers = answers.iter();
            answers.find(|(_, answer)| status(answer) == wanted)
        };
        if let (Some((_, paid)), Some((_, refunded))) = (first("paid"), first("refunded")) {
            self.add("decision-changed", [paid, refunded], |[a, b]| {
                format!("payment {payment} of order {id} was taken ({a}) and refunded ({b})")
            });
        }
        let settled = answers.iter().map(|(_, answer)| *answer);
        let settled = settled.filter(|answer| status(answer) != "held");
        let settled = settled.min_by_key(|answer| answer.index);
        for &(invoked_at, answer) in &answers {
            match status(answer) {
                "held" => {
                    let decision_reply = order.evidence.first().map(|first| first.completion);
                    let earlier = [decision_reply, settled].into_iter().flatten();
                    if let Some(earlier) = earlier.min_by_key(|earlier| earlier.index)
                        && earlier.index < invoked_at
                    {
                        self.add("stale-status", [earlier, answer], |[a, b]| {
                            format!(
                                "payment {payment} was held ({b}) after order {id} was known ({a})"
                            )
                        });
                    }
                }
                "refunded" if order_payments.has_no_reason_to_refund(payment, answer.index) => {
                    self.add("lost-payment", [answer], |[a]| {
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
    /// Returns a payment that must have been captured before `moment`, and the reply that proves it. Either the payment
    /// was reported as paid, or it was held and the order was accepted.
    fn captured_before(&self, moment: Moment) -> Option<(&'l str, &'a Operation)> {
        let accepted = self.order.decided(Decision::Accepted);
        let accepted = accepted.is_some_and(|found| found.completion.index < moment);
        for (payment, entry) in &self.payments {
            let replies = entry.requests.0.iter().filter_map(Attempt::answer);
            for answer in replies.filter(|answer| answer.index < moment) {
                match status(answer) {
                    "paid" => return Some((payment, answer)),
                    "held" if accepted => return Some((payment, answer)),
                    _ => {}
                }
            }
        }
        let mut status_reply = self.order.statuses.iter().map(|reading| reading.completion);
        let status_reply =
            status_reply.find(|answer| answer.index < moment && status(answer) == "paid")?;
        Some((text(&status_reply.value, "payment"), status_reply))
    }

    /// Returns every payment that a reply reports as paid, with the first such reply.
    fn reported_as_paid(&self) -> Vec<(&'l str, &'a Operation)> {
        let payments = self.payments.iter().flat_map(|&(payment, entry)| {
            let answers = entry.requests.0.iter().filter_map(Attempt::answer);
            answers.map(move |answer| (payment, answer))
        });
        let statuses = self.order.statuses.iter().map(|reading| reading.completion);
        let statuses = statuses.map(|answer| (text(&answer.value, "payment"), answer));
        let mut paid: Vec<(&str, &Operation)> = Vec::new();
        for (payment, answer) in payments.chain(statuses) {
            if status(answer) == "paid" && !paid.iter().any(|(listed, _)| *listed == payment) {
                paid.push((payment, answer));
            }
        }
        paid
    }

    /// Returns whether `payment` may have taken effect on this order before `moment`.
    fn may_pay(&self, payment: &str, moment: Moment) -> bool {
        let mut payments = self.payments.iter();
        let entry = payments.find(|(id, entry)| *id == payment && entry.order == self.id);
        entry.is_some_and(|(_, entry)| {
            let invoked = entry.requests.possible_from();
            invoked.is_some_and(|invoked| invoked < moment)
        })
    }

    /// Returns whether the order was accepted, never rejected, and had no other payment before `moment`.
    fn has_no_reason_to_refund(&self, payment: &str, moment: Moment) -> bool {
        let mut others = self.payments.iter().filter(|(id, _)| *id != payment);
        self.order.decided(Decision::Accepted).is_some()
            && self.order.decided(Decision::Rejected).is_none()
            && !others.any(|(id, _)| self.may_pay(id, moment))
    }
}
