//! Organizes a history of the `orders` workload into a *ledger*. In this workload, clients place orders, pay for them
//! and restock products. Every order, payment and restock has an ID. The ledger groups the requests and replies by that
//! ID.

use std::collections::BTreeMap;

use crate::edn::Value;
use crate::history::{History, Kind, Operation};
use crate::run::workload::findings::{integer_field, string_field};

/// The position of an entry in the history. The checker uses it as a logical timestamp.
pub(super) type HistoryIndex = usize;

/// The outcome of an order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Decision {
    Accepted,
    Rejected,
}

impl Decision {
    pub(super) fn name(self) -> &'static str {
        match self {
            Decision::Accepted => "accepted",
            Decision::Rejected => "rejected",
        }
    }
}

/// A single request. `completion` is `None` if the request was still pending when the history ended.
#[derive(Clone, Copy, Debug)]
pub(super) struct Attempt<'a> {
    pub invocation: &'a Operation,
    pub completion: Option<&'a Operation>,
}

impl<'a> Attempt<'a> {
    pub(super) fn invocation_index(&self) -> HistoryIndex {
        self.invocation.index
    }

    /// Returns the completion if the request succeeded.
    pub(super) fn ok_completion(&self) -> Option<&'a Operation> {
        self.completion
            .filter(|completion| completion.kind == Kind::Ok)
    }

    fn has_unknown_outcome(&self) -> bool {
        self.completion
            .is_none_or(|completion| completion.kind == Kind::Info)
    }
}

/// A request and its retries. They all have the same ID, so a correct system applies at most one of them.
#[derive(Clone, Debug, Default)]
pub(super) struct Attempts<'a> {
    pub all: Vec<Attempt<'a>>,
}

impl<'a> Attempts<'a> {
    /// Returns the attempts that may have taken effect, that is, all attempts except definite failures.
    pub(super) fn possibly_applied(&self) -> impl Iterator<Item = &Attempt<'a>> {
        let is_failure = |completion: &Operation| completion.kind == Kind::Fail;
        self.all
            .iter()
            .filter(move |attempt| !attempt.completion.is_some_and(is_failure))
    }

    /// Returns the invocation index of the earliest attempt that may have taken effect.
    pub(super) fn earliest_effect_index(&self) -> Option<HistoryIndex> {
        self.possibly_applied().map(Attempt::invocation_index).min()
    }

    /// Returns the completions of the successful attempts.
    pub(super) fn ok_completions(&self) -> impl Iterator<Item = &'a Operation> {
        self.all.iter().filter_map(Attempt::ok_completion)
    }

    /// Returns the index of the first successful completion.
    pub(super) fn first_reply_index(&self) -> Option<HistoryIndex> {
        self.ok_completions().map(|reply| reply.index).min()
    }

    pub(super) fn has_retries(&self) -> bool {
        self.all.len() > 1
    }

    /// Returns whether any attempt has an unknown outcome. Such an attempt may take effect at any time after its
    /// invocation, even after the history ends.
    pub(super) fn has_unknown_outcome(&self) -> bool {
        self.all.iter().any(Attempt::has_unknown_outcome)
    }
}

/// A line item of an order: a product and a quantity.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Line<'a> {
    pub product: &'a str,
    pub quantity: i64,
}

/// A reply that shows whether an order was accepted or rejected.
#[derive(Clone, Copy, Debug)]
pub(super) struct Witness<'a> {
    pub decision: Decision,
    pub completion: &'a Operation,
}

/// Everything that the history contains about one order.
#[derive(Clone, Debug, Default)]
pub(super) struct Order<'a> {
    pub lines: Vec<Line<'a>>,
    pub attempts: Attempts<'a>,
    /// The replies that show whether the order was accepted or rejected, earliest first.
    pub evidence: Vec<Witness<'a>>,
    /// The IDs of the payments that were sent for this order.
    pub payments: Vec<&'a str>,
    /// The successful reads of the order's status.
    pub status_reads: Vec<CompletedRead<'a>>,
}

impl Order<'_> {
    /// Returns the first reply that shows `decision`.
    pub(super) fn evidence_for(&self, decision: Decision) -> Option<&Witness<'_>> {
        self.evidence
            .iter()
            .find(|evidence| evidence.decision == decision)
    }

    /// Returns the history index of the first reply that shows `decision`.
    pub(super) fn decision_index(&self, decision: Decision) -> Option<HistoryIndex> {
        self.evidence_for(decision)
            .map(|evidence| evidence.completion.index)
    }

    /// Returns whether the order may have been accepted. A reply that shows a rejection rules this out. Otherwise, it
    /// is enough that a reply shows an acceptance, or that an attempt to place the order may have taken effect.
    pub(super) fn may_be_accepted(&self) -> bool {
        if self.evidence_for(Decision::Rejected).is_some() {
            return false;
        }
        self.attempts.earliest_effect_index().is_some()
            || self.evidence_for(Decision::Accepted).is_some()
    }
}

/// A restock and the attempts to perform it.
#[derive(Clone, Debug)]
pub(super) struct Restock<'a> {
    pub product: &'a str,
    pub quantity: i64,
    pub attempts: Attempts<'a>,
}

/// A payment and the attempts to perform it.
#[derive(Clone, Debug)]
pub(super) struct Payment<'a> {
    pub order: &'a str,
    pub attempts: Attempts<'a>,
}

/// A successful read.
#[derive(Clone, Copy, Debug)]
pub(super) struct CompletedRead<'a> {
    pub invocation: &'a Operation,
    pub completion: &'a Operation,
}

impl<'a> CompletedRead<'a> {
    pub(super) fn integer_field(&self, name: &str) -> i64 {
        integer_field(&self.completion.value, name)
    }

    pub(super) fn node(&self) -> &'a str {
        string_field(&self.completion.value, "node")
    }
}

/// The operations of a history. Orders, restocks and payments are keyed by their IDs.
#[derive(Clone, Debug, Default)]
pub(super) struct Ledger<'a> {
    pub orders: BTreeMap<&'a str, Order<'a>>,
    pub restocks: BTreeMap<&'a str, Restock<'a>>,
    pub payments: BTreeMap<&'a str, Payment<'a>>,
    /// The successful `stock` operations, keyed by product.
    pub stock_reads: BTreeMap<&'a str, Vec<CompletedRead<'a>>>,
    /// The successful `statistics` operations, keyed by product.
    pub statistics_reads: BTreeMap<&'a str, Vec<CompletedRead<'a>>>,
}

impl<'a> Ledger<'a> {
    pub(super) fn from_history(history: &'a History) -> Ledger<'a> {
        let mut ledger = Ledger::default();
        for (invocation, completion) in history.pairs() {
            ledger.record_attempt(Attempt {
                invocation,
                completion,
            });
        }
        for order in ledger.orders.values_mut() {
            order
                .evidence
                .sort_by_key(|evidence| evidence.completion.index);
        }
        ledger
    }

    fn record_attempt(&mut self, attempt: Attempt<'a>) {
        let value = &attempt.invocation.value;
        let read = attempt.ok_completion().map(|completion| CompletedRead {
            invocation: attempt.invocation,
            completion,
        });
        match &*attempt.invocation.f {
            "restock" => {
                let restock = Restock {
                    product: string_field(value, "product"),
                    quantity: integer_field(value, "quantity"),
                    attempts: Attempts::default(),
                };
                let id = string_field(value, "restock");
                let entry = self.restocks.entry(id).or_insert(restock);
                entry.attempts.all.push(attempt);
            }
            "order" => {
                let order = self.orders.entry(string_field(value, "order")).or_default();
                if order.lines.is_empty() {
                    order.lines = parse_lines(value);
                }
                order.attempts.all.push(attempt);
                order.record_evidence(attempt);
            }
            "pay" => self.record_payment(attempt),
            "status" => {
                let order = self.orders.entry(string_field(value, "order")).or_default();
                order.status_reads.extend(read);
                order.record_evidence(attempt);
            }
            "stock" => {
                let reads = self
                    .stock_reads
                    .entry(string_field(value, "product"))
                    .or_default();
                reads.extend(read);
            }
            "statistics" => {
                let reads = self
                    .statistics_reads
                    .entry(string_field(value, "product"))
                    .or_default();
                reads.extend(read);
            }
            _ => {}
        }
    }

    fn record_payment(&mut self, attempt: Attempt<'a>) {
        let value = &attempt.invocation.value;
        let id = string_field(value, "payment");
        let order_id = string_field(value, "order");
        let payment = self.payments.entry(id).or_insert_with(|| Payment {
            order: order_id,
            attempts: Attempts::default(),
        });
        payment.attempts.all.push(attempt);
        let order = self.orders.entry(order_id).or_default();
        if !order.payments.contains(&id) {
            order.payments.push(id);
        }
        order.record_evidence(attempt);
    }

    /// Returns every product that appears in the history.
    pub(super) fn products(&self) -> std::collections::BTreeSet<&'a str> {
        let order_lines = self.orders.values().flat_map(|order| &order.lines);
        let restocked_products = self.restocks.values().map(|restock| restock.product);
        let read_products = self
            .stock_reads
            .keys()
            .chain(self.statistics_reads.keys())
            .copied();
        order_lines
            .map(|line| line.product)
            .chain(restocked_products)
            .chain(read_products)
            .collect()
    }
}

impl<'a> Order<'a> {
    /// If the attempt's reply shows that the order was accepted or rejected, records the reply as evidence.
    fn record_evidence(&mut self, attempt: Attempt<'a>) {
        let Some(completion) = attempt.ok_completion() else {
            return;
        };
        let decision = match reply_status(completion) {
            "accepted" | "paid" => Decision::Accepted,
            "rejected" => Decision::Rejected,
            _ => return,
        };
        self.evidence.push(Witness {
            decision,
            completion,
        });
    }
}

/// Returns the order status that a reply reports, such as `accepted` or `paid`.
pub(super) fn reply_status(reply: &Operation) -> &str {
    string_field(&reply.value, "status")
}

fn parse_lines(value: &Value) -> Vec<Line<'_>> {
    value
        .get("lines")
        .and_then(Value::as_seq)
        .unwrap_or_default()
        .iter()
        .filter_map(|line| match line.as_seq() {
            Some([product, quantity]) => Some(Line {
                product: product.as_str()?,
                quantity: quantity.as_int()?,
            }),
            _ => None,
        })
        .collect()
}
