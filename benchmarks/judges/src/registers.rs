//! Generates histories in which concurrent clients use linearizable registers, optionally with one stale read.

use std::collections::BTreeMap;

use anyhow::{Result, bail};

use crate::rng::Rng;

/// An operation and its result.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Op {
    /// A read and its result. The result is `None` if the register had not been written yet.
    Read(Option<u32>),
    /// A write of this value.
    Write(u32),
    /// A compare-and-set from the first value to the second.
    Cas(u32, u32),
}

impl Op {
    /// Returns the value that this operation writes, or `None` for a read.
    fn written_value(self) -> Option<u32> {
        match self {
            Op::Read(_) => None,
            Op::Write(value) | Op::Cas(_, value) => Some(value),
        }
    }
}

/// One operation on a register, from its invocation to its response.
#[derive(Clone, Copy, Debug)]
pub struct Call {
    pub key: u32,
    pub process: u32,
    pub op: Op,
    /// The logical time of the invocation. All times in a history are distinct.
    pub invoked_at: usize,
    /// The time of the response, or `None` if there was none.
    pub returned_at: Option<usize>,
}

/// The parameters of a register history.
#[derive(Clone, Copy, Debug)]
pub struct HistoryParams {
    pub operations: usize,
    pub clients: usize,
    pub keys: usize,
    /// The number of distinct values, or 0 if every write has a unique value.
    pub values: usize,
    /// The number of writes that get no response. About half of these writes still take effect.
    pub unanswered: usize,
    /// Whether the history has one stale read near its end.
    pub has_stale_read: bool,
}

/// The state of a simulated client.
struct Client {
    process: u32,
    /// The index of the pending call, or `None` while the client is idle.
    call_index: Option<usize>,
    /// Whether the pending call has taken effect.
    has_taken_effect: bool,
}

impl HistoryParams {
    /// Parses the numbers from the command line. The last number is the seed, which the caller passes separately to
    /// `generate_calls`.
    pub fn from_arguments(numbers: &[usize]) -> Result<HistoryParams> {
        let &[
            operations,
            clients,
            keys,
            values,
            unanswered,
            has_stale_read,
            _,
        ] = numbers
        else {
            bail!("a register history takes seven numbers, not {numbers:?}");
        };
        Ok(HistoryParams {
            operations,
            clients,
            keys,
            values,
            unanswered,
            has_stale_read: has_stale_read > 0,
        })
    }

    /// Generates the calls in invocation order. Failed compare-and-set calls are omitted.
    pub fn generate_calls(&self, seed: u64) -> Vec<Call> {
        let mut rng = Rng::new(seed);
        let mut calls: Vec<Call> = Vec::with_capacity(self.operations);
        let mut failed: Vec<bool> = Vec::with_capacity(self.operations);
        let mut registers: Vec<Option<u32>> = vec![None; self.keys];
        let new_client = |process| Client {
            process,
            call_index: None,
            has_taken_effect: false,
        };
        let mut clients: Vec<Client> = (0..self.clients as u32).map(new_client).collect();
        let mut now = 0;
        let mut next_value = 0;
        let mut unanswered_count = 0;
        let mut next_process = self.clients as u32;
        let mut needs_stale_read = self.has_stale_read;
        while calls.len() < self.operations
            || clients.iter().any(|client| client.call_index.is_some())
        {
            let client = &mut clients[rng.below(self.clients)];
            now += 1;
            let Some(index) = client.call_index else {
                if calls.len() == self.operations {
                    continue;
                }
                let key = rng.below(self.keys) as u32;
                let mut sample_value = || match self.values {
                    0 => {
                        next_value += 1;
                        next_value
                    }
                    values => rng.below(values) as u32,
                };
                let op = match (now % 3, registers[key as usize]) {
                    (0, _) => Op::Read(None),
                    (1, Some(current)) if self.values == 0 => Op::Cas(current, sample_value()),
                    (1, Some(_)) => Op::Cas(sample_value(), sample_value()),
                    _ => Op::Write(sample_value()),
                };
                client.call_index = Some(calls.len());
                client.has_taken_effect = false;
                failed.push(false);
                calls.push(Call {
                    key,
                    process: client.process,
                    op,
                    invoked_at: now,
                    returned_at: None,
                });
                continue;
            };
            let invoked_count = calls.len();
            let call = &mut calls[index];
            let current = &mut registers[call.key as usize];
            if !client.has_taken_effect {
                // Spread the lost responses evenly over the history.
                let should_lose_response = unanswered_count < self.unanswered
                    && invoked_count * (self.unanswered + 1) > unanswered_count * self.operations;
                if should_lose_response && call.op.written_value().is_some() {
                    unanswered_count += 1;
                    let can_take_effect = match call.op {
                        Op::Cas(from, _) => *current == Some(from),
                        _ => true,
                    };
                    if unanswered_count % 2 == 0 && can_take_effect {
                        *current = call.op.written_value();
                    }
                    client.call_index = None;
                    client.process = next_process;
                    next_process += 1;
                    continue;
                }
                client.has_taken_effect = true;
                match &mut call.op {
                    Op::Read(value) => *value = *current,
                    Op::Cas(from, _) if *current != Some(*from) => failed[index] = true,
                    op => *current = op.written_value(),
                }
                continue;
            }
            client.call_index = None;
            call.returned_at = Some(now);
            // Put the stale read in the last tenth of the history.
            if needs_stale_read
                && 10 * invoked_count > 9 * self.operations
                && matches!(call.op, Op::Read(_))
            {
                let read = *call;
                if let Some(value) = stale_value(&calls, &failed, read) {
                    calls[index].op = Op::Read(Some(value));
                    needs_stale_read = false;
                }
            }
        }
        assert!(!needs_stale_read, "no read could be made stale");
        let mut failed = failed.into_iter();
        calls.retain(|_| failed.next() == Some(false));
        calls
    }
}

/// Returns the most recent value that would be stale for `read`, or `None` if there is none. `failed[i]` says whether
/// `calls[i]` failed.
///
/// A value is stale if a write of another value has certainly overwritten it. The overwrite must begin after all writes
/// of the stale value have returned, and must return before `read` begins.
fn stale_value(calls: &[Call], failed: &[bool], read: Call) -> Option<u32> {
    let mut last_return_by_value: BTreeMap<u32, usize> = BTreeMap::new();
    // Consider only the writes that returned before the read began. `latest_writes[0]` is the one that was invoked
    // last. `latest_writes[1]` is the latest one with a different value. Each is stored as (invocation time, value).
    let mut latest_writes: [Option<(usize, u32)>; 2] = [None; 2];
    for (index, call) in calls.iter().enumerate() {
        if call.key != read.key {
            continue;
        }
        let Some(value) = call.op.written_value() else {
            continue;
        };
        let returned_at = call.returned_at.unwrap_or(usize::MAX);
        let last_return = last_return_by_value.entry(value).or_default();
        *last_return = returned_at.max(*last_return);
        if returned_at < read.invoked_at && !failed[index] {
            let candidate = Some((call.invoked_at, value));
            match latest_writes {
                [Some((_, first)), _] if first == value => {
                    latest_writes[0] = candidate.max(latest_writes[0])
                }
                [first, _] if candidate > first => latest_writes = [candidate, first],
                [first, second] => latest_writes = [first, candidate.max(second)],
            }
        }
    }
    let start_of_latest_overwrite = |value: u32| {
        let overwrite = latest_writes
            .iter()
            .flatten()
            .find(|(_, written_value)| *written_value != value);
        overwrite.map_or(0, |(invoked_at, _)| *invoked_at)
    };
    let stale_values = last_return_by_value.into_iter();
    let stale_values =
        stale_values.filter(|&(value, returned_at)| returned_at < start_of_latest_overwrite(value));
    stale_values
        .max_by_key(|(_, returned_at)| *returned_at)
        .map(|(value, _)| value)
}
