//! The final phase, which reads the whole state from every node.

use std::collections::VecDeque;

use super::generator::{OrderIds, at_node};
use super::{READS, product, request};
use crate::generator::{Generator, Invocation, Next, Turn};
use crate::history::{Kind, Operation, Process};
use crate::workload::Settings;

/// The number of attempts after which a final read counts as unanswered.
const ATTEMPTS_MAX: u32 = 5;

/// Asks every node for the stock and statistics of every product, and for the status of every order. A read that fails
/// or times out is retried a few times.
pub(super) struct FinalReads {
    nodes: Vec<String>,
    products: u64,
    orders: OrderIds,
    /// The remaining reads of each node, with their attempt numbers. Filled when the phase starts.
    remaining_reads: Option<Vec<VecDeque<(Invocation, u32)>>>,
    /// The read in flight on each thread.
    in_flight: Vec<Option<(Invocation, u32)>>,
}

impl FinalReads {
    pub fn new(settings: &Settings, orders: OrderIds) -> FinalReads {
        FinalReads {
            nodes: settings.nodes.clone(),
            products: settings.options.get("products"),
            orders,
            remaining_reads: None,
            in_flight: vec![None; settings.concurrency],
        }
    }

    fn reads(&self) -> VecDeque<(Invocation, u32)> {
        let final_read = |f: &'static str, key: &'static str, name: String| {
            (request(f, [(key, name.into())]).with("final?", true), 1)
        };
        let orders = self.orders.borrow();
        let statuses = orders
            .iter()
            .map(|order| final_read("status", "order", order.clone()));
        let stocks =
            (0..self.products).map(|number| final_read("stock", "product", product(number)));
        let statistics =
            (0..self.products).map(|number| final_read("statistics", "product", product(number)));
        statuses.chain(stocks).chain(statistics).collect()
    }
}

impl Generator for FinalReads {
    fn next(&mut self, turn: &mut Turn<'_>) -> Next {
        if self.remaining_reads.is_none() {
            let reads = self.reads();
            self.remaining_reads = Some(vec![reads; self.nodes.len()]);
        }
        let remaining_reads = self.remaining_reads.as_mut().expect("it was just filled");
        let count = remaining_reads.len();
        let free = (0..turn.threads.len()).filter(|&thread| turn.threads.is_free(thread));
        for thread in free {
            if let Some(read) = remaining_reads[thread % count].pop_front() {
                let invocation = read.0.clone();
                self.in_flight[thread] = Some(read);
                return Next::invoke(thread, turn.now, at_node(invocation, thread, &self.nodes));
            }
        }
        match turn.threads.all_free() {
            true => Next::Done,
            false => Next::Wait(None),
        }
    }

    fn observe(&mut self, operation: &Operation) {
        let (Process::Client(process), true) = (operation.process, operation.kind != Kind::Invoke)
        else {
            return;
        };
        if !READS.contains(&&*operation.f) {
            return;
        }
        // A process number is its thread number plus a multiple of the thread count.
        let thread = (process % self.in_flight.len() as u64) as usize;
        let Some((read, attempts)) = self.in_flight[thread].take() else {
            return;
        };
        let unanswered = operation.kind != Kind::Ok && operation.exception.is_none();
        if unanswered && attempts < ATTEMPTS_MAX {
            let remaining_reads = self.remaining_reads.as_mut().expect("the phase has begun");
            let node = thread % remaining_reads.len();
            remaining_reads[node].push_back((read, attempts + 1));
        }
    }
}
