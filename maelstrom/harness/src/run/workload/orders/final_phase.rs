//! The final phase of the orders workload, which models a shop. This phase reads the shop's whole state from every
//! node.

use std::collections::VecDeque;

use super::generator::{OrderIds, with_target_node};
use super::{READ_FUNCTIONS, invocation_with_fields, product_name};
use crate::cluster::generator::{Generator, Invocation, Next, Turn};
use crate::history::{Kind, Operation, Process};
use crate::run::workload::Settings;

/// The maximum number of attempts for each final read.
const MAX_ATTEMPTS: u32 = 5;

/// Asks every node for each product's stock and sales statistics, and for each order's status. A read that fails or
/// times out is retried a few times.
pub(super) struct FinalReads {
    nodes: Vec<String>,
    product_count: u64,
    order_ids: OrderIds,
    /// For each node, the reads that have yet to be sent. This is `None` until the phase starts.
    remaining_reads: Option<Vec<VecDeque<Read>>>,
    /// For each thread, the read that is in flight.
    in_flight: Vec<Option<Read>>,
}

#[derive(Clone)]
struct Read {
    invocation: Invocation,
    /// The number of this attempt, counting from 1.
    attempt: u32,
}

impl FinalReads {
    pub(super) fn new(settings: &Settings, order_ids: OrderIds) -> FinalReads {
        FinalReads {
            nodes: settings.nodes.clone(),
            product_count: settings.options.get("products"),
            order_ids,
            remaining_reads: None,
            in_flight: vec![None; settings.concurrency],
        }
    }

    fn initial_reads(&self) -> VecDeque<Read> {
        let final_read = |f: &'static str, key: &'static str, name: String| Read {
            invocation: invocation_with_fields(f, [(key, name.into())]).with("final?", true),
            attempt: 1,
        };
        let order_ids = self.order_ids.borrow();
        let statuses = order_ids
            .iter()
            .map(|order| final_read("status", "order", order.clone()));
        let stocks = (0..self.product_count)
            .map(|number| final_read("stock", "product", product_name(number)));
        let statistics = (0..self.product_count)
            .map(|number| final_read("statistics", "product", product_name(number)));
        statuses.chain(stocks).chain(statistics).collect()
    }
}

impl Generator for FinalReads {
    fn next(&mut self, turn: &mut Turn<'_>) -> Next {
        if self.remaining_reads.is_none() {
            let reads = self.initial_reads();
            self.remaining_reads = Some(vec![reads; self.nodes.len()]);
        }
        let remaining_reads = self
            .remaining_reads
            .as_mut()
            .expect("the reads were just initialized");
        let node_count = remaining_reads.len();
        let free_threads = (0..turn.threads.len()).filter(|&thread| turn.threads.is_free(thread));
        for thread in free_threads {
            // Threads are assigned to nodes round-robin.
            if let Some(read) = remaining_reads[thread % node_count].pop_front() {
                let invocation = read.invocation.clone();
                self.in_flight[thread] = Some(read);
                return Next::invoke(
                    thread,
                    turn.now,
                    with_target_node(invocation, thread, &self.nodes),
                );
            }
        }
        if turn.threads.all_free() {
            Next::Done
        } else {
            Next::Wait(None)
        }
    }

    fn observe(&mut self, operation: &Operation) {
        let Process::Client(process) = operation.process else {
            return;
        };
        if operation.kind == Kind::Invoke || !READ_FUNCTIONS.contains(&&*operation.f) {
            return;
        }
        // A process number is its thread number plus a multiple of the thread count.
        let thread = (process % self.in_flight.len() as u64) as usize;
        let Some(mut read) = self.in_flight[thread].take() else {
            return;
        };
        let is_retryable = operation.kind != Kind::Ok && operation.exception.is_none();
        if is_retryable && read.attempt < MAX_ATTEMPTS {
            let remaining_reads = self.remaining_reads.as_mut().expect("the phase has begun");
            let node = thread % remaining_reads.len();
            read.attempt += 1;
            remaining_reads[node].push_back(read);
        }
    }
}
