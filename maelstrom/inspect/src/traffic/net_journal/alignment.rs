//! Aligns the two records of a Maelstrom run: the *journal*, which lists the messages, and the history, which lists the
//! operations. The two records use different clocks, and the journal does not say which operation caused a request.

use std::collections::BTreeMap;

use eddy_checkers::history::{History, Process};

/// A request that a client sent during the test.
pub(super) struct Request<'a> {
    /// The message ID.
    pub id: u64,
    pub client: &'a str,
    /// The send time on the journal's clock, in microseconds.
    pub sent_us: i64,
}

/// The clock offset between a journal and a history, and the operation that caused each request.
#[derive(Debug, Default, PartialEq)]
pub(super) struct Alignment {
    /// The history's *origin* (its time zero), in microseconds on the journal's clock. This is `None` if the journal
    /// has no requests or the history has no operations.
    pub origin_us: Option<i64>,
    /// Maps the message ID of each request to the operation that caused it. An operation is identified by the history
    /// index of its invocation.
    pub operations: BTreeMap<u64, usize>,
}

/// The interval during which an operation was in progress, on the history's clock.
struct Span {
    /// The index of the invocation in the history.
    invocation_index: usize,
    invoked_us: i64,
    /// The completion time, or `i64::MAX` if the operation never completed.
    completed_us: i64,
}

impl Alignment {
    /// Matches requests to the operations of a history. The requests must be in send order.
    pub fn new(requests: &[Request<'_>], history: &History) -> Alignment {
        let process_spans = spans_by_process(history);
        let Some(origin_us) = estimate_origin_us(requests, &process_spans) else {
            return Alignment::default();
        };
        let mut requests_by_client: BTreeMap<&str, Vec<&Request<'_>>> = BTreeMap::new();
        for request in requests {
            requests_by_client
                .entry(request.client)
                .or_default()
                .push(request);
        }
        let mut operations = BTreeMap::new();
        for requests in requests_by_client.values() {
            // The journal identifies a client by a name such as `c4`, but the history identifies it by a process
            // number. Find the process that best fits this client. Whenever the client sends a request, the correct
            // process has an operation in progress, and has usually just invoked that operation.
            let mismatch_score = |spans: &&Vec<Span>| {
                let (mut unmatched_count, mut delay_us) = (0, 0);
                for request in requests {
                    let at_us = request.sent_us - origin_us;
                    match span_at(spans, at_us) {
                        Some(span) => delay_us += at_us - span.invoked_us,
                        None => unmatched_count += 1,
                    }
                }
                (unmatched_count, delay_us)
            };
            let Some(spans) = process_spans.values().min_by_key(mismatch_score) else {
                continue;
            };
            operations.extend(requests.iter().filter_map(|request| {
                Some((
                    request.id,
                    span_at(spans, request.sent_us - origin_us)?.invocation_index,
                ))
            }));
        }
        Alignment {
            origin_us: Some(origin_us),
            operations,
        }
    }
}

fn spans_by_process(history: &History) -> BTreeMap<u64, Vec<Span>> {
    let mut processes: BTreeMap<u64, Vec<Span>> = BTreeMap::new();
    for (invocation, completion) in history.pairs() {
        if let Process::Client(process) = invocation.process {
            processes.entry(process).or_default().push(Span {
                invocation_index: invocation.index,
                invoked_us: invocation.time.as_micros() as i64,
                completed_us: completion.map_or(i64::MAX, |entry| entry.time.as_micros() as i64),
            });
        }
    }
    processes
}

/// Estimates the history's origin on the journal's clock.
///
/// A client sends a request shortly after it invokes an operation. The send time is on the journal's clock, and the
/// invocation time is on the history's clock. Their difference is therefore the origin plus a short delay. The smallest
/// such difference is the best estimate.
///
/// This function pairs the nth request with the nth invocation. If the numbers of requests and invocations differ,
/// later pairs may be mismatched, so it uses only the first pair.
fn estimate_origin_us(
    requests: &[Request<'_>],
    processes: &BTreeMap<u64, Vec<Span>>,
) -> Option<i64> {
    let mut invocations: Vec<i64> = processes
        .values()
        .flatten()
        .map(|span| span.invoked_us)
        .collect();
    invocations.sort_unstable();
    if invocations.len() != requests.len() {
        invocations.truncate(1);
    }
    requests
        .iter()
        .zip(invocations)
        .map(|(request, invoked_us)| request.sent_us - invoked_us)
        .min()
}

/// Returns the span that contains the time `at_us`, if any.
fn span_at(spans: &[Span], at_us: i64) -> Option<&Span> {
    let invoked_count = spans.partition_point(|span| span.invoked_us <= at_us);
    spans[..invoked_count]
        .last()
        .filter(|span| at_us <= span.completed_us)
}

#[cfg(test)]
mod tests {
    use super::*;
    use eddy_checkers::history::read_edn;

    #[test]
    fn requests_are_matched_despite_concurrent_operations() {
        let history = read_edn(
            "{:index 0, :time 1000000, :type :invoke, :process 0, :f :read}
             {:index 1, :time 2000000, :type :invoke, :process 1, :f :read}
             {:index 2, :time 6000000, :type :ok, :process 1, :f :read}
             {:index 3, :time 7000000, :type :invoke, :process 1, :f :read}
             {:index 4, :time 8000000, :type :ok, :process 1, :f :read}
             {:index 5, :time 9000000, :type :ok, :process 0, :f :read}",
        )
        .unwrap();
        let requests = [
            (10, "c4", 501_900),
            (11, "c5", 502_300),
            (12, "c5", 507_000),
        ]
        .map(|(id, client, sent_us)| Request {
            id,
            client,
            sent_us,
        });
        let expected = Alignment {
            origin_us: Some(500_000),
            operations: [(10, 0), (11, 1), (12, 3)].into(),
        };
        assert_eq!(Alignment::new(&requests, &history), expected);
        assert_eq!(
            Alignment::new(&requests, &History::default()),
            Alignment::default()
        );
    }
}
