//! Finds the steps of a finished run that could have happened in a different order.
//!
//! Two steps race if their order can matter and nothing else forces that order. For each race, the search must also try
//! the reverse order, which branches off at the state before the first of the two steps. The choice of the branch
//! follows Flanagan and Godefroid ("Dynamic partial-order reduction for model checking software", 2005) and the source
//! sets of Abdulla, Aronis, Jonsson and Sagonas ("Optimal dynamic partial order reduction", 2014).

use super::step::{Effect, Step};

/// A step of a run.
#[derive(Clone, Copy, Debug)]
pub(super) struct ExecutedStep {
    pub(super) effect: Effect,
    /// The step that enabled this one, by sending its message or by ending the client's previous operation.
    pub(super) enabled_by: Option<usize>,
    /// A hash of everything that had happened at this step's place before the step.
    pub(super) local_state: u64,
}

/// The reversal of a race, which the search must also try.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Reversal {
    /// The length of the prefix that stays unchanged.
    pub(super) at: usize,
    /// The steps that can follow the prefix. Exploring one of them is enough, and the first is always enabled.
    pub(super) initials: Vec<Step>,
}

/// The steps that happen before a given step, as a bit set.
#[derive(Clone)]
struct Predecessors(Vec<u64>);

impl Predecessors {
    fn new(steps: usize) -> Predecessors {
        Predecessors(vec![0; steps.div_ceil(64)])
    }

    fn contains(&self, step: usize) -> bool {
        self.0[step / 64] >> (step % 64) & 1 == 1
    }

    fn extend(&mut self, step: usize, before: &Predecessors) {
        for (word, other) in self.0.iter_mut().zip(&before.0) {
            *word |= other;
        }
        self.0[step / 64] |= 1 << (step % 64);
    }
}

/// Returns the happens-before predecessors of each step of a run, and the pairs of steps that race.
fn order(run: &[ExecutedStep]) -> (Vec<Predecessors>, Vec<(usize, usize)>) {
    let mut predecessors: Vec<Predecessors> = Vec::with_capacity(run.len());
    let mut races = Vec::new();
    for (later, executed) in run.iter().enumerate() {
        let mut before = Predecessors::new(run.len());
        // Go backward, so that a step that is already a predecessor through a later step does not count as a race.
        for earlier in (0..later).rev() {
            if before.contains(earlier) {
                continue;
            }
            let is_enabler = executed.enabled_by == Some(earlier);
            if is_enabler || executed.effect.depends_on(&run[earlier].effect) {
                before.extend(earlier, &predecessors[earlier]);
                if !is_enabler {
                    races.push((earlier, later));
                }
            }
        }
        predecessors.push(before);
    }
    (predecessors, races)
}

/// Returns the reversal of each race in a run.
pub(super) fn reversals(run: &[ExecutedStep]) -> Vec<Reversal> {
    let (predecessors, races) = order(run);
    let reversal = |&(earlier, later): &(usize, usize)| Reversal {
        at: earlier,
        initials: initials(run, &predecessors, earlier, later),
    };
    races.iter().map(reversal).collect()
}

/// Returns the steps of a run in an equivalent order in which, where possible, each step directly follows the step that
/// enabled it.
pub(super) fn causally_grouped(run: &[ExecutedStep]) -> Vec<Step> {
    let (predecessors, _) = order(run);
    let mut remaining: Vec<usize> = (0..run.len()).collect();
    let mut steps = Vec::with_capacity(run.len());
    let mut last = None;
    while !remaining.is_empty() {
        let is_ready = |&&step: &&usize| {
            !remaining
                .iter()
                .any(|&other| predecessors[step].contains(other))
        };
        let is_enabled_by_last = |step: &&usize| last.is_some() && run[**step].enabled_by == last;
        let next = remaining.iter().filter(is_ready).find(is_enabled_by_last);
        let next = next.or_else(|| remaining.iter().find(is_ready));
        let next = *next.expect("the first remaining step has no remaining predecessor");
        remaining.retain(|&step| step != next);
        steps.push(run[next].effect.step);
        last = Some(next);
    }
    steps
}

/// Returns the steps that can come first in a schedule in which `later` precedes `earlier`. The candidates are `later`
/// and the steps between the two that do not depend on `earlier`. A candidate qualifies if no other candidate must
/// precede it.
fn initials(
    run: &[ExecutedStep],
    predecessors: &[Predecessors],
    earlier: usize,
    later: usize,
) -> Vec<Step> {
    let mut kept: Vec<usize> = Vec::new();
    let mut initials = Vec::new();
    for step in earlier + 1..later {
        if predecessors[step].contains(earlier) {
            continue;
        }
        if !kept.iter().any(|&other| predecessors[step].contains(other)) {
            initials.push(run[step].effect.step);
        }
        kept.push(step);
    }
    // Conservatively assume that the later step completes an operation. Once it runs first, it may do so even if it did
    // not in this run.
    let last = Effect {
        completes: true,
        ..run[later].effect
    };
    let is_ready = kept
        .iter()
        .all(|&other| !predecessors[later].contains(other) && !last.depends_on(&run[other].effect));
    if is_ready {
        initials.push(last.step);
    }
    initials
}

#[cfg(test)]
mod tests {
    use super::super::step::{Packet, Place, to_text};
    use super::*;

    /// Returns the delivery to `node` of a message that was sent in step `enabled_by`.
    fn arrival(node: usize, nth: usize, enabled_by: Option<usize>) -> ExecutedStep {
        let packet = Packet {
            src: 9,
            dest: node,
            nth,
        };
        ExecutedStep {
            effect: Effect {
                step: Step::Deliver(packet),
                place: Place::Node(node),
                completes: false,
            },
            enabled_by,
            local_state: 0,
        }
    }

    fn race_reversals(run: &[ExecutedStep]) -> Vec<(usize, Vec<String>)> {
        let texts = |steps: &[Step]| steps.iter().map(Step::to_string).collect();
        let race_reversals = reversals(run).into_iter();
        race_reversals
            .map(|reversal| (reversal.at, texts(&reversal.initials)))
            .collect()
    }

    #[test]
    fn arrivals_at_different_nodes_do_not_race() {
        assert_eq!(
            race_reversals(&[arrival(0, 0, None), arrival(1, 0, None)]),
            []
        );
    }

    #[test]
    fn arrivals_at_one_node_race_unless_one_causes_the_other() {
        let run = [arrival(0, 0, None), arrival(0, 1, None)];
        assert_eq!(race_reversals(&run), [(0, vec!["d9-0.1".to_owned()])]);
        // The second message to node 0 replies to a message that was sent in the first step.
        let run = [
            arrival(0, 0, None),
            arrival(1, 0, Some(0)),
            arrival(0, 1, Some(1)),
        ];
        assert_eq!(race_reversals(&run), []);
    }

    #[test]
    fn causal_grouping_puts_each_reply_after_its_request() {
        // Two requests, and then both replies.
        let run = [
            arrival(0, 0, None),
            arrival(1, 0, None),
            arrival(2, 0, Some(0)),
            arrival(3, 0, Some(1)),
        ];
        assert_eq!(
            to_text(&causally_grouped(&run)),
            "d9-0.0,d9-2.0,d9-1.0,d9-3.0"
        );
    }

    #[test]
    fn reversal_begins_with_the_step_that_enables_the_later_step() {
        // The last message was sent when node 1 received its message.
        let run = [
            arrival(0, 0, None),
            arrival(1, 0, None),
            arrival(0, 1, Some(1)),
        ];
        assert_eq!(race_reversals(&run), [(0, vec!["d9-1.0".to_owned()])]);
    }

    #[test]
    fn end_of_an_operation_races_with_the_beginning_of_another() {
        let mut end = arrival(0, 0, None);
        end.effect.completes = true;
        let mut begin = arrival(1, 0, None);
        begin.effect.step = Step::Begin(1);
        assert_eq!(race_reversals(&[end, begin]), [(0, vec!["b1".to_owned()])]);
        assert_eq!(
            race_reversals(&[begin, end]),
            [(0, vec!["d9-0.0".to_owned()])]
        );
    }
}
