//! Finds dependency cycles: each transaction must precede the next, and the last must precede the first.

use std::collections::BTreeSet;

use super::{Anomaly, MissedWrite, Symptom};
use crate::check::txn::{Dependency, TxnAnalysis, step_in_words};
use crate::edn::Value;
use crate::explanation::draft::Draft;
use crate::explanation::phrases::list;
use crate::explanation::records::Records;
use crate::explanation::{Part, Picture, Record, Transaction};
use crate::history::{Kind, Operation};
use crate::text::shortened;

/// The maximum number of transactions in an explanation.
const TRANSACTIONS_MAX: usize = 6;

/// The maximum number of micro-operations per transaction in a picture.
const PARTS_MAX: usize = 5;

/// The number of trailing list elements that a picture shows.
const ELEMENTS_SHOWN: usize = 5;

/// The maximum length of a micro-operation in a picture, in characters.
const PART_CHARS_MAX: usize = 34;

/// Returns one cycle for each anomaly that the checker reported, shortest first.
pub(super) fn find<'a>(records: &'a Records<'a>) -> Vec<Anomaly<'a>> {
    let analysis = records.results.workload_as::<TxnAnalysis>();
    let mut cycles = analysis.map_or_else(Vec::new, TxnAnalysis::cycles);
    cycles.retain(|(_, links)| (2..=TRANSACTIONS_MAX).contains(&links.len()));
    cycles.sort_by_key(|(_, links)| (links.len(), fractured_read_writer(links).is_none()));
    let anomalies = cycles.into_iter().filter_map(|(anomaly, links)| {
        let operations = links.iter().map(|link| records.history.get(link.first));
        let operations = operations.collect::<Option<_>>()?;
        Some(Cycle { operations, links }.describe(records, anomaly))
    });
    anomalies.collect()
}

/// A cycle of transactions, with the dependency from each transaction to the next.
struct Cycle<'a> {
    operations: Vec<&'a Operation>,
    links: &'a [Dependency],
}

fn words(value: &Option<Value>) -> String {
    value.as_ref().unwrap_or(&Value::Nil).words()
}

/// Returns the reason why `first` precedes `second`, as a clause and as a short label.
fn reason(link: &Dependency, first: &str, second: &str) -> [String; 2] {
    let [key, version, next] = [&link.key, &link.version, &link.next].map(words);
    match link.relation {
        "wr" => [
            format!("{second} read value {version} from key {key}, which {first} wrote"),
            format!("{second} saw {version}"),
        ],
        "ww" => [
            format!("{second} wrote value {next} to key {key} after {first} wrote value {version}"),
            format!("{next} came after {version}"),
        ],
        "rw" => [
            format!("{first} read key {key} and missed value {next}, which {second} wrote"),
            format!("{first} did not see {next}"),
        ],
        "process" => [
            format!("the same client did {first} before {second}"),
            "the same client".to_owned(),
        ],
        _ => [
            format!("{first} had ended when {second} began"),
            format!("{first} had ended"),
        ],
    }
}

/// Returns the position of the writer if the cycle is a fractured read: one transaction saw only some of the other's
/// writes.
fn fractured_read_writer(links: &[Dependency]) -> Option<usize> {
    match [links.first()?.relation, links.get(1)?.relation] {
        ["wr", "rw"] if links.len() == 2 => Some(0),
        ["rw", "wr"] if links.len() == 2 => Some(1),
        _ => None,
    }
}

impl<'a> Cycle<'a> {
    /// Returns the two halves of the headline: what is wrong, and why. `reasons` has one clause per dependency.
    fn claim(&self, records: &Records<'_>, reasons: &[String]) -> (String, String) {
        let (count, links) = (self.operations.len(), self.links);
        let count_word = ["Two", "Three", "Four", "Five", "Six"][count - 2];
        let places: BTreeSet<String> = self.operations.iter().map(|op| records.node(op)).collect();
        let are_nodes_known = records.knows_nodes(&self.operations);
        let preposition = if are_nodes_known { "on" } else { "of" };
        let subject = format!("{count_word} transactions {preposition} {}", list(places));
        let contradiction_claim = format!("{subject} contradict each other");
        let [first, second] = reasons else {
            let order = (1..count).map(|number| format!("T{number} comes before T{}", number + 1));
            let order = order.collect::<Vec<_>>().join(", ");
            return (
                contradiction_claim,
                format!("{order}, but T{count} comes before T1"),
            );
        };
        if let Some(writer) = fractured_read_writer(links) {
            let (seen, missed, reader) = (&links[writer], &links[1 - writer], 1 - writer);
            let reader_phrase = records.who(&[self.operations[reader]], ["exposed", "saw"]);
            let [version, key, next, other] =
                [&seen.version, &seen.key, &missed.next, &missed.key].map(words);
            let (writer, reader) = (writer + 1, reader + 1);
            return (
                format!("{reader_phrase} only a part of transaction T{writer}"),
                format!(
                    "T{reader} saw its write of value {version} to key {key}, but not its write of value {next} to key {other}"
                ),
            );
        }
        match [links[0].relation, links[1].relation] {
            ["rw", "rw"] => (
                format!("{subject} did not see each other's writes"),
                format!("{first}, and {second}"),
            ),
            ["rw", "realtime" | "process"] => {
                (self.stale(records, 0), format!("{first}, but {second}"))
            }
            ["realtime" | "process", "rw"] => {
                (self.stale(records, 1), format!("{first}, but {second}"))
            }
            ["wr", "wr"] => (
                format!("{subject} each read what the other one wrote"),
                format!("{first}, and {second}"),
            ),
            _ => (contradiction_claim, format!("{first}, but {second}")),
        }
    }

    /// Returns the claim that the transaction at position `reader` missed a write that had already been acknowledged.
    fn stale(&self, records: &Records<'_>, reader: usize) -> String {
        let link = &self.links[reader];
        let read = records.who(&[self.operations[reader]], ["returned", "read"]);
        format!(
            "{read} key {} without the acknowledged value {}",
            words(&link.key),
            words(&link.next)
        )
    }

    fn describe(&self, records: &'a Records<'a>, anomaly: &str) -> Anomaly<'a> {
        let count = self.operations.len();
        let name = |number: usize| format!("T{}", number % count + 1);
        let (mut draft, mut transactions, mut reasons) =
            (Draft::new(records), Vec::new(), Vec::new());
        for (number, (operation, link)) in self.operations.iter().zip(self.links).enumerate() {
            let (first, second) = (name(number), name(number + 1));
            let [sentence, reason] = reason(link, &first, &second);
            let prefix = if number + 1 == count { "But " } else { "" };
            let proof = proof(records, link).map(|read| {
                let (client, index) = (records.client(read), read.index);
                format!(" ({client} read them in this order, operation {index})")
            });
            let proof = proof.unwrap_or_default();
            let text = format!("{prefix}{first} comes before {second}: {sentence}{proof}.");
            let begin = records.pair(operation).0.time;
            let record = Record::Operation(operation.index);
            draft.event(begin, &records.node(operation), text, record);
            transactions.push(Transaction {
                client: records.client(operation) + &records.place(operation, " on "),
                parts: self.parts(number),
                reason,
            });
            reasons.push(sentence);
        }
        let (claim, detail) = self.claim(records, &reasons);
        draft.picture = Some(Picture::Cycle(transactions));
        Anomaly {
            detail: Some(detail),
            symptoms: self.missed_writes(),
            ..Anomaly::new(anomaly, claim, draft)
        }
    }

    /// Returns the missed writes of a stale read or of write skew. Returns nothing for other cycles. There, missing a
    /// write is not an error in itself, so explaining the miss would not explain the anomaly.
    fn missed_writes(&self) -> Vec<Symptom<'a>> {
        let ([first, second], [a, b]) = (self.links, &self.operations[..]) else {
            return Vec::new();
        };
        [(first, second, a, b), (second, first, b, a)]
            .into_iter()
            .filter(|(link, reverse_link, ..)| {
                link.relation == "rw"
                    && ["realtime", "process", "rw"].contains(&reverse_link.relation)
            })
            .filter_map(|(link, _, reader, writer)| {
                Some(Symptom::MissedWrite(MissedWrite {
                    first: writer,
                    second: reader,
                    key: link.key.as_ref()?,
                    old: None,
                    new: link.next.as_ref()?,
                }))
            })
            .collect()
    }

    /// Returns up to `PARTS_MAX` micro-operations of a transaction, preferring those that prove a dependency.
    fn parts(&self, transaction: usize) -> Vec<Part> {
        let before = (transaction + self.links.len() - 1) % self.links.len();
        let (link, other) = (&self.links[transaction], &self.links[before]);
        let own = link.steps.map(|(first, _)| first);
        let other = other.steps.map(|(_, second)| second);
        let steps = self.operations[transaction].value.as_seq();
        let steps = steps.unwrap_or_default();
        let mut shown_steps: Vec<usize> = (0..steps.len()).collect();
        shown_steps.sort_by_key(|step| ![own, other].contains(&Some(*step)));
        shown_steps.truncate(PARTS_MAX);
        shown_steps.sort();
        let parts = shown_steps.into_iter().map(|step| {
            let is_missed_write = link.relation == "rw" && own == Some(step);
            let events = [(own, transaction), (other, before)].into_iter();
            let events = events.filter(|(proof, _)| *proof == Some(step));
            Part {
                text: shortened(&step_in_words(&steps[step], ELEMENTS_SHOWN), PART_CHARS_MAX),
                unseen: link
                    .next
                    .as_ref()
                    .filter(|_| is_missed_write)
                    .map(Value::words),
                events: events.map(|(_, event)| event).collect(),
            }
        });
        parts.collect()
    }
}

/// Returns a read of a list in which the two versions are adjacent, which proves their order.
fn proof<'a>(records: &Records<'a>, link: &Dependency) -> Option<&'a Operation> {
    let (version, next) = (link.version.as_ref()?, link.next.as_ref()?);
    let mut reads = records.history.clients().filter(|op| op.kind == Kind::Ok);
    reads.find(|op| {
        let parts = op.value.as_seq().unwrap_or_default();
        parts.iter().any(|part| match part.as_seq() {
            Some([_, key, Value::Vector(list)]) if Some(key) == link.key.as_ref() => {
                let mut pairs = list.windows(2);
                pairs.any(|pair| pair[0] == *version && pair[1] == *next)
            }
            _ => false,
        })
    })
}

#[cfg(test)]
mod tests {
    use crate::explanation::tests::explain_run;
    use crate::workload::TxnListAppend;

    #[test]
    fn fractured_read_is_explained_by_the_two_writes() {
        let history = "
            0 invoke txn [[:append 1 1] [:append 2 1]]
            1 invoke txn [[:r 1 nil] [:r 2 nil]]
            1 ok txn [[:r 1 [1]] [:r 2 []]]
            0 ok txn [[:append 1 1] [:append 2 1]]
            2 invoke txn [[:r 2 nil]]
            2 ok txn [[:r 2 [1]]]";
        let headline = explain_run(&TxnListAppend, history, &[]).headline();
        let expected = |writer, reader| {
            format!(
                "n1 exposed only a part of transaction T{writer}: T{reader} saw its write of value 1 to key 1, but not its \
                 write of value 1 to key 2."
            )
        };
        assert!(
            [expected(1, 2), expected(2, 1)].contains(&headline),
            "{headline}"
        );
    }
}
