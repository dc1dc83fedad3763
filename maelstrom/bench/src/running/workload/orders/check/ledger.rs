//! Indexes a history by ID: the requests for each order, restock and payment, and what their replies prove.

use std::collections::BTreeMap;

use crate::edn::Value;
use crate::history::{History, Kind, Operation};
use crate::workload::findings::{number, text};

/// A moment, as an index in the history.
pub(super) type Moment = usize;

/// The outcome of an order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Decision {
    Accepted,
    Rejected,
}

impl Decision {
    pub fn name(self) -> &'static str {
        match self {
            Decision::Accepted => "accepted",
            Decision::Rejected => "rejected",
        }
    }
}

/// A request and its completion, if any.
#[derive(Clone, Copy, Debug)]
pub(super) struct Attempt<'a> {
    pub invocation: &'a Operation,
    pub completion: Option<&'a Operation>,
}

impl<'a> Attempt<'a> {
    pub fn invoked(&self) -> Moment {
        self.invocation.index
    }

    /// Returns the completion if the request succeeded.
    pub fn answer(&self) -> Option<&'a Operation> {
        self.completion.filter(|done| done.kind == Kind::Ok)
    }

    fn is_unknown(&self) -> bool {
        self.completion.is_none_or(|done| done.kind == Kind::Info)
    }
}

/// The requests with the same ID, which together may take effect at most once.
#[derive(Clone, Debug, Default)]
pub(super) struct Requests<'a>(pub Vec<Attempt<'a>>);

impl<'a> Requests<'a> {
    /// Returns the attempts that may have taken effect, which excludes definite failures.
    pub fn possible(&self) -> impl Iterator<Item = &Attempt<'a>> {
        let is_refused = |done: &Operation| done.kind == Kind::Fail;
        let attempts = self.0.iter();
        attempts.filter(move |attempt| !attempt.completion.is_some_and(is_refused))
    }

    /// Returns the index of the first invocation that may have taken effect.
    pub fn possible_from(&self) -> Option<Moment> {
        self.possible().map(Attempt::invoked).min()
    }

    /// Returns the index of the first successful completion.
    pub fn answered_at(&self) -> Option<Moment> {
        let answers = self.0.iter().filter_map(Attempt::answer);
        answers.map(|answer| answer.index).min()
    }

    pub fn are_repeated(&self) -> bool {
        self.0.len() > 1
    }

    /// Returns whether an attempt has an unknown outcome. It may then take effect at any time, even after the run.
    pub fn are_unknown(&self) -> bool {
        self.0.iter().any(Attempt::is_unknown)
    }
}

/// A line of an order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Line<'a> {
    pub product: &'a str,
    pub quantity: i64,
}

/// A reply that shows how an order was decided.
#[derive(Clone, Copy, Debug)]
pub(super) struct Evidence<'a> {
    pub decision: Decision,
    pub completion: &'a Operation,
}

/// An order.
#[derive(Clone, Debug, Default)]
pub(super) struct Order<'a> {
    pub lines: Vec<Line<'a>>,
    pub requests: Requests<'a>,
    /// The replies that show the order's decision, sorted by completion time.
    pub evidence: Vec<Evidence<'a>>,
    /// The IDs of the payments that were sent for this order.
    pub payments: Vec<&'a str>,
    /// The successful reads of the order's status.
    pub statuses: Vec<Reading<'a>>,
}

impl Order<'_> {
    /// Returns the first completion that shows this decision.
    pub fn decided(&self, decision: Decision) -> Option<&Evidence<'_>> {
        self.evidence
            .iter()
            .find(|evidence| evidence.decision == decision)
    }

    pub fn decided_as(&self, decision: Decision) -> Option<Moment> {
        self.decided(decision).map(|found| found.completion.index)
    }

    /// Returns whether the order may have been accepted.
    pub fn may_be_accepted(&self) -> bool {
        self.decided(Decision::Rejected).is_none()
            && (self.requests.possible_from().is_some()
                || self.decided(Decision::Accepted).is_some())
    }
}

/// A restock.
#[derive(Clone, Debug)]
pub(super) struct Restock<'a> {
    pub product: &'a str,
    pub quantity: i64,
    pub requests: Requests<'a>,
}

/// A payment.
#[derive(Clone, Debug)]
pub(super) struct Payment<'a> {
    pub order: &'a str,
    pub requests: Requests<'a>,
}

/// A successful read.
#[derive(Clone, Copy, Debug)]
pub(super) struct Reading<'a> {
    pub invocation: &'a Operation,
    pub completion: &'a Operation,
}

impl<'a> Reading<'a> {
    pub fn number(&self, name: &str) -> i64 {
        number(&self.completion.value, name)
    }

    pub fn node(&self) -> &'a str {
        text(&self.completion.value, "node")
    }
}

/// All operations of a history, by ID.
#[derive(Clone, Debug, Default)]
pub(super) struct Ledger<'a> {
    pub orders: BTreeMap<&'a str, Order<'a>>,
    pub restocks: BTreeMap<&'a str, Restock<'a>>,
    pub payments: BTreeMap<&'a str, Payment<'a>>,
    /// The stock reads of each product.
    pub stocks: BTreeMap<&'a str, Vec<Reading<'a>>>,
    /// The statistics reads of each product.
    pub statistics: BTreeMap<&'a str, Vec<Reading<'a>>>,
}

impl<'a> Ledger<'a> {
    pub fn of(history: &'a History) -> Ledger<'a> {
        let mut ledger = Ledger::default();
        for (invocation, completion) in history.pairs() {
            ledger.record(Attempt {
                invocation,
                completion,
            });
        }
        for order in ledger.orders.values_mut() {
            order.evidence.sort_by_key(|found| found.completion.index);
        }
        ledger
    }

    fn record(&mut self, attempt: Attempt<'a>) {
        let value = &attempt.invocation.value;
        let reading = attempt.answer().map(|completion| Reading {
            invocation: attempt.invocation,
            completion,
        });
        match &*attempt.invocation.f {
            "restock" => {
                let restock = Restock {
                    product: text(value, "product"),
                    quantity: number(value, "quantity"),
                    requests: Requests::default(),
                };
                let id = text(value, "restock");
                let recorded = self.restocks.entry(id).or_insert(restock);
                recorded.requests.0.push(attempt);
            }
            "order" => {
                let order = self.orders.entry(text(value, "order")).or_default();
                if order.lines.is_empty() {
                    order.lines = lines(value);
                }
                order.requests.0.push(attempt);
                order.record_evidence(attempt);
            }
            "pay" => self.record_payment(attempt),
            "status" => {
                let order = self.orders.entry(text(value, "order")).or_default();
                order.statuses.extend(reading);
                order.record_evidence(attempt);
            }
            "stock" => {
                let readings = self.stocks.entry(text(value, "product")).or_default();
                readings.extend(reading);
            }
            "statistics" => {
                let readings = self.statistics.entry(text(value, "product")).or_default();
                readings.extend(reading);
            }
            _ => {}
        }
    }

    fn record_payment(&mut self, attempt: Attempt<'a>) {
        let value = &attempt.invocation.value;
        let (id, order_id) = (text(value, "payment"), text(value, "order"));
        let payment = self.payments.entry(id).or_insert_with(|| Payment {
            order: order_id,
            requests: Requests::default(),
        });
        payment.requests.0.push(attempt);
        let order = self.orders.entry(order_id).or_default();
        if !order.payments.contains(&id) {
            order.payments.push(id);
        }
        order.record_evidence(attempt);
    }

    /// Returns every product that appears in the history.
    pub fn products(&self) -> std::collections::BTreeSet<&'a str> {
        let ordered = self.orders.values().flat_map(|order| &order.lines);
        let restocked = self.restocks.values().map(|restock| restock.product);
        let read = self.stocks.keys().chain(self.statistics.keys()).copied();
        ordered
            .map(|line| line.product)
            .chain(restocked)
            .chain(read)
            .collect()
    }
}

impl<'a> Order<'a> {
    /// Records the decision that the attempt's reply shows, if any.
    fn record_evidence(&mut self, attempt: Attempt<'a>) {
        let evidence = attempt.answer().and_then(|completion| {
            let decision = match status(completion) {
                "accepted" | "paid" => Decision::Accepted,
                "rejected" => Decision::Rejected,
                _ => return None,
            };
            Some(Evidence {
                decision,
                completion,
            })
        });
        self.evidence.extend(evidence);
    }
}

/// Returns the status in a reply.
pub(super) fn status(answer: &Operation) -> &str {
    text(&answer.value, "status")
}

fn lines(value: &Value) -> Vec<Line<'_>> {
    let lines = value.get("lines").and_then(Value::as_seq);
    let lines = lines.unwrap_or_default().iter();
    lines
        .filter_map(|line| match line.as_seq() {
            Some([product, quantity]) => Some(Line {
                product: product.as_str()?,
                quantity: quantity.as_int()?,
            }),
            _ => None,
        })
        .collect()
}
