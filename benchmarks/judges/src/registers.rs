//! Generates the calls of concurrent clients on linearizable registers, optionally with one stale read.

use std::collections::BTreeMap;

use anyhow::{Result, bail};

use crate::rng::Rng;

/// An operation and its result.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Op {
    /// A read that returned this value, which is `None` before the first write.
    Read(Option<u32>),
    /// A write of this value.
    Write(u32),
    /// A compare-and-set from the first value to the second.
    Cas(u32, u32),
}

impl Op {
    fn sets(self) -> Option<u32> {
        match self {
            Op::Read(_) => None,
            Op::Write(value) | Op::Cas(_, value) => Some(value),
        }
    }
}

/// A call on a register.
#[derive(Clone, Copy, Debug)]
pub struct Call {
    pub key: u32,
    pub process: u32,
    pub op: Op,
    /// The time of the invocation. All times in a history are distinct.
    pub invoked: usize,
    /// The time of the response, or `None` if there was none.
    pub returned: Option<usize>,
}

/// The parameters of a register history.
#[derive(Clone, Copy, Debug)]
pub struct Registers {
    pub operations: usize,
    pub clients: usize,
    pub keys: usize,
    /// The number of distinct values, or 0 if every write has a unique value.
    pub values: usize,
    /// The number of writes that get no response. Half of them take effect.
    pub unanswered: usize,
    /// Whether one read near the end is stale.
    pub stale: bool,
}

/// A client, its pending call, and whether that call has taken effect.
struct Client {
    process: u32,
    call: Option<usize>,
    has_taken_effect: bool,
}

impl Registers {
    /// Parses the numbers from the command line. The last number is the seed, which is ignored here.
    pub fn of(numbers: &[usize]) -> Result<Registers> {
        let &[operations, clients, keys, values, unanswered, stale, _] = numbers else {
            bail!("a register history takes seven numbers, not {numbers:?}");
        };
        Ok(Registers {
            operations,
            clients,
            keys,
            values,
            unanswered,
            stale: stale > 0,
        })
    }

    /// Generates the calls in invocation order. Failed operations are omitted.
    pub fn calls(&self, seed: u64) -> Vec<Call> {
        let mut rng = Rng::new(seed);
        let mut calls: Vec<Call> = Vec::with_capacity(self.operations);
        let mut failed: Vec<bool> = Vec::with_capacity(self.operations);
        let mut state: Vec<Option<u32>> = vec![None; self.keys];
        let client = |process| Client {
            process,
            call: None,
            has_taken_effect: false,
        };
        let mut clients: Vec<Client> = (0..self.clients as u32).map(client).collect();
        let (mut moment, mut next_value, mut unanswered_count) = (0, 0, 0);
        let (mut next_process, mut is_stale_read_done) = (self.clients as u32, !self.stale);
        while calls.len() < self.operations || clients.iter().any(|client| client.call.is_some()) {
            let client = &mut clients[rng.below(self.clients)];
            moment += 1;
            let Some(number) = client.call else {
                if calls.len() == self.operations {
                    continue;
                }
                let key = rng.below(self.keys) as u32;
                let mut value = || match self.values {
                    0 => {
                        next_value += 1;
                        next_value
                    }
                    values => rng.below(values) as u32,
                };
                let op = match (moment % 3, state[key as usize]) {
                    (0, _) => Op::Read(None),
                    (1, Some(current)) if self.values == 0 => Op::Cas(current, value()),
                    (1, Some(_)) => Op::Cas(value(), value()),
                    _ => Op::Write(value()),
                };
                (client.call, client.has_taken_effect) = (Some(calls.len()), false);
                failed.push(false);
                calls.push(Call {
                    key,
                    process: client.process,
                    op,
                    invoked: moment,
                    returned: None,
                });
                continue;
            };
            let invoked_count = calls.len();
            let call = &mut calls[number];
            let current = &mut state[call.key as usize];
            if !client.has_taken_effect {
                let is_due = unanswered_count < self.unanswered
                    && invoked_count * (self.unanswered + 1) > unanswered_count * self.operations;
                if is_due && call.op.sets().is_some() {
                    unanswered_count += 1;
                    let takes_effect = match call.op {
                        Op::Cas(from, _) => *current == Some(from),
                        _ => true,
                    };
                    if unanswered_count % 2 == 0 && takes_effect {
                        *current = call.op.sets();
                    }
                    (client.call, client.process) = (None, next_process);
                    next_process += 1;
                    continue;
                }
                client.has_taken_effect = true;
                match &mut call.op {
                    Op::Read(value) => *value = *current,
                    Op::Cas(from, _) if *current != Some(*from) => failed[number] = true,
                    op => *current = op.sets(),
                }
                continue;
            }
            client.call = None;
            call.returned = Some(moment);
            if !is_stale_read_done
                && 10 * invoked_count > 9 * self.operations
                && matches!(call.op, Op::Read(_))
            {
                let read = *call;
                if let Some(value) = stale_value(&calls, &failed, read) {
                    calls[number].op = Op::Read(Some(value));
                    is_stale_read_done = true;
                }
            }
        }
        assert!(is_stale_read_done, "no read could be made stale");
        let mut failed = failed.into_iter();
        calls.retain(|_| failed.next() == Some(false));
        calls
    }
}

/// Returns the most recent value that would be stale for `read`. A value is stale if all its writes
/// had returned before a write of another value began, and that write had returned before the read
/// began.
fn stale_value(calls: &[Call], failed: &[bool], read: Call) -> Option<u32> {
    let mut last_return: BTreeMap<u32, usize> = BTreeMap::new();
    let mut latest: [Option<(usize, u32)>; 2] = [None; 2];
    for (number, call) in calls.iter().enumerate() {
        let Some(value) = call.op.sets().filter(|_| call.key == read.key) else {
            continue;
        };
        let returned = call.returned.unwrap_or(usize::MAX);
        let last = last_return.entry(value).or_default();
        *last = returned.max(*last);
        if returned < read.invoked && !failed[number] {
            let candidate = Some((call.invoked, value));
            match latest {
                [Some((_, first)), _] if first == value => latest[0] = candidate.max(latest[0]),
                [first, _] if candidate > first => latest = [candidate, first],
                [first, second] => latest = [first, candidate.max(second)],
            }
        }
    }
    let overwritten_at = |value: u32| {
        let other = latest.iter().flatten().find(|(_, other)| *other != value);
        other.map_or(0, |(invoked, _)| *invoked)
    };
    let stale = last_return.into_iter();
    let stale = stale.filter(|&(value, returned)| returned < overwritten_at(value));
    stale
        .max_by_key(|(_, returned)| *returned)
        .map(|(value, _)| value)
}
