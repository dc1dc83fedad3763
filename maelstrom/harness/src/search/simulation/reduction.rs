//! Describes a smaller version of a simulated run. *Shrinking* searches for the smallest version that still fails.
//!
//! A run is made up of *decisions*: client operations, faults, message faults, scheduled commands, and the moves of the
//! adversary. The decisions of each kind are numbered. A *message fault* loses, duplicates, delays or blocks a single
//! message. The *adversary* is a nemesis that attacks the cluster in rounds.
//!
//! A [`Reduction`] keeps a subset of each kind of decision. It also limits the node count, the client count and the
//! length of the *main phase*, in which the clients generate operations. A reduction and a seed together determine the
//! run. The text form of a reduction is called a *replay token*.

use std::collections::BTreeSet;
use std::fmt;
use std::num::NonZeroUsize;
use std::str::FromStr;
use std::time::Duration;

use crate::cluster::generator::PinnedOperation;
use crate::cluster::nemesis::Moves;
use crate::cluster::net::Intervention;
use crate::cluster::steering::{Schedule, ScheduledCommand, Steering};
use crate::run::phases::{Outage, Plan};
use crate::run::workload::Settings;
use crate::tools::decisions::Kept;
use crate::tools::seed::Seed;

/// The largest decision index allowed in a replay token. Ranges are expanded into sets, so a mistyped range could
/// otherwise exhaust memory. No real run has this many decisions.
const MAX_DECISION_INDEX: u64 = 10_000_000;

/// The parts of a run that remain after shrinking.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[doc(hidden)]
pub struct Reduction {
    /// The zero-based index of the run to reduce. A test may execute several runs, and the reduction affects only this
    /// one.
    pub run: u64,
    /// The maximum number of nodes.
    pub nodes: Option<usize>,
    /// The maximum number of client threads.
    pub clients: Option<usize>,
    /// The maximum length of the main phase.
    pub time_limit: Option<Duration>,
    /// An explicit list of operations, each *pinned* to a time and a client thread. This list replaces the operations
    /// that the workload would generate. If the list is empty, operations are generated as usual.
    pub pinned: Vec<PinnedOperation>,
    /// The operations to keep.
    pub operations: Kept,
    /// The faults to keep, numbered in the order in which they start.
    pub faults: Kept,
    /// The message faults to keep.
    pub messages: Kept,
    /// The adversary's moves to keep.
    pub moves: Kept,
    /// The scheduled commands to keep. A command is a request or a fault that the user scheduled for a specific time.
    pub commands: Kept,
    /// Whether each [`Outage::BusyPartition`] becomes an ordinary partition, with one write to each node.
    pub has_quiet_outages: bool,
    /// A salt that varies the nodes' random choices and the adversary's choice of targets. If the salt is 0, those
    /// choices are the same as in the original run. The salt does not affect operations, faults or the adversary's
    /// rounds.
    pub variation: u64,
    /// An experiment that tests the suspected cause of a failure. For example, the experiment may deliver a message
    /// that was lost in the original run. This field is not part of the replay token.
    pub intervention: Option<Intervention>,
    /// Whether to record the nodes' states during the run, so that a report can show them. This applies to Rust nodes
    /// that run inside the simulator. This field is not part of the replay token.
    pub watches_states: bool,
}

impl Reduction {
    /// Returns a reduction that applies to the run with index `run` and removes nothing.
    pub(super) fn of_run(run: u64) -> Reduction {
        Reduction {
            run,
            ..Reduction::default()
        }
    }

    /// Lowers the node count, the client count and the time limit in `settings` to this reduction's maximums.
    ///
    /// `fault_free_tail` is the period without faults at the end of the main phase. A lower time limit shortens this
    /// period first. The period with faults is shortened only after the tail has reached zero.
    ///
    /// A reduction may remove all operations and keep only some of the adversary's moves. In that case, this method
    /// sets both the operation rate and the tail to 0, so that the main phase ends with the adversary's last round.
    pub fn bound(&self, settings: &mut Settings, fault_free_tail: &mut Duration) {
        if let Some(nodes) = self.nodes {
            settings.nodes.truncate(nodes);
        }
        if let Some(clients) = self.clients {
            settings.concurrency = settings.concurrency.min(clients);
        }
        if let Some(limit) = self.time_limit {
            let faults_end = settings.time_limit.saturating_sub(*fault_free_tail);
            settings.time_limit = settings.time_limit.min(limit);
            *fault_free_tail = settings.time_limit.saturating_sub(faults_end);
        }
        if self.moves != Kept::All && self.operations == Kept::Only(BTreeSet::new()) {
            settings.rate = 0.0;
            *fault_free_tail = Duration::ZERO;
        }
    }

    /// Derives the seed for the nodes' randomness from the run's `seed`.
    pub fn seed_of_nodes(&self, seed: Seed) -> Seed {
        match self.variation {
            0 => seed,
            variation => seed.derive(&format!("variation {variation}")),
        }
    }

    /// Applies this reduction to `plan`, so that the run performs only the kept operations, faults, message faults and
    /// moves.
    pub fn filter(&self, plan: &mut Plan) {
        plan.pinned_operations.clone_from(&self.pinned);
        plan.kept_operations = self.operations.clone();
        plan.nemesis = std::mem::take(&mut plan.nemesis).keep(self.faults.clone());
        plan.moves = Moves::new(self.moves.clone());
        plan.adversary_seed = self.seed_of_nodes(plan.seed);
        plan.faults.borrow_mut().keep(self.messages.clone());
        if self.has_quiet_outages {
            for outage in &mut plan.outages {
                if let Outage::BusyPartition(duration) = *outage {
                    *outage = Outage::Partition(duration);
                }
            }
        }
        if let Some(intervention) = self.intervention {
            plan.faults.borrow_mut().intervene(intervention);
        }
    }

    /// Returns the scheduled commands that this reduction keeps.
    pub fn kept_commands(&self, mut schedule: Schedule) -> Vec<ScheduledCommand> {
        let commands = std::iter::from_fn(|| {
            let due_at = schedule.next_at()?;
            let command = schedule.next(due_at)?.command;
            Some(ScheduledCommand {
                at: due_at,
                command,
            })
        });
        (0..)
            .zip(commands)
            .filter(|(index, _)| self.commands.contains(*index))
            .map(|(_, command)| command)
            .collect()
    }
}

impl fmt::Display for Reduction {
    /// Writes the replay token. For example, `0,n3,c2,t1500,o3.7-9,f,m12` means run 0 with 3 nodes, 2 clients, a time
    /// limit of 1.5 s, operations 3 and 7 to 9, no faults, and message fault 12.
    ///
    /// There are three more prefixes: `s` for the scheduled commands, `a` for the adversary's moves, and `v` for the
    /// `variation` salt. A lone `q` stands for `has_quiet_outages`. Pinned operations come last, each preceded by a semicolon.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.run)?;
        let time_limit_ms = self.time_limit.map(|limit| limit.as_millis() as usize);
        for (name, bound) in [('n', self.nodes), ('c', self.clients), ('t', time_limit_ms)] {
            if let Some(bound) = bound {
                write!(f, ",{name}{bound}")?;
            }
        }
        for (name, selection) in [
            ('o', &self.operations),
            ('f', &self.faults),
            ('m', &self.messages),
            ('s', &self.commands),
            ('a', &self.moves),
        ] {
            if let Kept::Only(indices) = selection {
                write!(f, ",{name}{}", format_ranges(indices))?;
            }
        }
        if self.has_quiet_outages {
            write!(f, ",q")?;
        }
        if self.variation != 0 {
            write!(f, ",v{}", self.variation)?;
        }
        self.pinned
            .iter()
            .try_for_each(|operation| write!(f, ";{operation}"))
    }
}

impl FromStr for Reduction {
    type Err = String;

    fn from_str(text: &str) -> Result<Reduction, String> {
        let invalid_token =
            || format!("expected a token such as 0,n3,c2,t1500,o3.7-9,f,m12, not {text:?}");
        let mut sections = text.split(';');
        let mut parts = sections.next().unwrap_or_default().split(',');
        let run = parts.next().unwrap_or_default();
        let mut reduction = Reduction {
            run: run.parse().map_err(|_| invalid_token())?,
            pinned: sections.map(str::parse).collect::<Result<_, _>>()?,
            ..Reduction::default()
        };
        for part in parts {
            let (name, value) = part.split_at_checked(1).ok_or_else(invalid_token)?;
            let parse_number = || value.parse::<u64>().map_err(|_| invalid_token());
            let parse_count = || value.parse::<NonZeroUsize>().map_err(|_| invalid_token());
            let parse_selection = || {
                parse_ranges(value)
                    .map(Kept::Only)
                    .ok_or_else(invalid_token)
            };
            match name {
                "n" => reduction.nodes = Some(parse_count()?.get()),
                "c" => reduction.clients = Some(parse_count()?.get()),
                "t" => reduction.time_limit = Some(Duration::from_millis(parse_number()?)),
                "o" => reduction.operations = parse_selection()?,
                "f" => reduction.faults = parse_selection()?,
                "m" => reduction.messages = parse_selection()?,
                "s" => reduction.commands = parse_selection()?,
                "a" => reduction.moves = parse_selection()?,
                "q" if value.is_empty() => reduction.has_quiet_outages = true,
                "v" => reduction.variation = parse_number()?,
                _ => return Err(invalid_token()),
            }
        }
        Ok(reduction)
    }
}

/// Formats indices as dot-separated ranges, such as `3.7-9`.
fn format_ranges(indices: &BTreeSet<u64>) -> String {
    let mut ranges: Vec<(u64, u64)> = Vec::new();
    for &index in indices {
        match ranges.last_mut() {
            Some((_, last)) if *last + 1 == index => *last = index,
            _ => ranges.push((index, index)),
        }
    }
    let ranges = ranges.iter().map(|(first, last)| {
        if first == last {
            first.to_string()
        } else {
            format!("{first}-{last}")
        }
    });
    ranges.collect::<Vec<_>>().join(".")
}

/// Parses the output of [`format_ranges`]. Returns `None` if the text is malformed.
fn parse_ranges(text: &str) -> Option<BTreeSet<u64>> {
    let mut indices = BTreeSet::new();
    for range in text.split('.').filter(|range| !range.is_empty()) {
        let (first, last) = range.split_once('-').unwrap_or((range, range));
        let last = last
            .parse()
            .ok()
            .filter(|last| *last <= MAX_DECISION_INDEX)?;
        indices.extend(first.parse::<u64>().ok()?..=last);
    }
    Some(indices)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn token_round_trips() {
        for token in [
            "0",
            "1,n3,t1500,o3.7-9,f",
            "2,c4,m0-2",
            "0,s1.3,a0.32-34,v7",
            "0,f4;20 1 write [0 1];35 0 read [0 nil]",
        ] {
            let reduction: Reduction = token.parse().unwrap();
            assert_eq!(reduction.to_string(), token);
        }
        let reduction: Reduction = "0,o3.7-9".parse().unwrap();
        assert_eq!(reduction.operations, Kept::Only([3, 7, 8, 9].into()));
    }

    #[test]
    fn malformed_tokens_are_rejected() {
        for text in [
            "",
            "x",
            "0,",
            "0,n",
            "0,q3",
            "0,o3.x",
            "0,nß",
            "0,n0",
            "0,c0",
            "0,o0-99999999999",
        ] {
            let result = text.parse::<Reduction>();
            assert!(result.is_err_and(|error| error.contains("expected a token")));
        }
    }
}
