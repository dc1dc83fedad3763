//! Paths to further states through calls that have no answer.

use std::collections::BTreeMap;
use std::rc::Rc;

use super::{Frame, Search, Situation, Used};
use crate::check::object::Model;

/// So many steps through unanswered calls, most of which lead to known states, cost as much as one situation.
const STEPS_AT_ONCE: usize = 16;

/// Sequences of unanswered calls from a situation, as long as they lead to something new.
pub(super) struct UnansweredPaths<S> {
    length: usize,
    /// The sequences of this length.
    latest: Vec<Situation<S>>,
    /// What was used to reach each state.
    known: BTreeMap<Rc<S>, Vec<Used>>,
}

impl<S: Clone + Ord> UnansweredPaths<S> {
    /// The empty sequence.
    pub(super) fn from(at: &Situation<S>) -> UnansweredPaths<S> {
        let mut here = at.clone();
        here.steps.clear();
        UnansweredPaths {
            length: 0,
            latest: vec![here],
            known: BTreeMap::from([(at.state.clone(), vec![at.used.clone()])]),
        }
    }
}

impl<M: Model> Search<'_, M> {
    /// Lets one more unanswered call take effect before the next answered one. Returns whether that leads to
    /// something new.
    pub(super) fn lengthen(
        &mut self,
        frame: &mut Frame<M::State>,
        may_go_on: &mut dyn FnMut(usize) -> bool,
    ) -> bool {
        let paths = frame
            .paths
            .get_or_insert_with(|| Box::new(UnansweredPaths::from(&frame.at)));
        let shorter = std::mem::take(&mut paths.latest);
        for at in &shorter {
            let promising = match paths.length {
                0 => None,
                _ => self.exceptions(at.layer, [&at.state, &frame.at.state]),
            };
            let promising = match promising {
                Some(calls) => calls,
                None => at.used.candidates(self.layout, at.layer),
            };
            for call in promising {
                let Some(used) = at.used.with(&self.layout.unanswered[call as usize]) else {
                    continue;
                };
                let position = self.layout.unanswered[call as usize].call;
                let op = self.calls[position].op;
                if self.open(at).any(|other| (self.equal)(self.op(other), op)) {
                    continue;
                }
                for state in self.model.step(&at.state, op) {
                    self.steps += 1;
                    if self.steps.is_multiple_of(STEPS_AT_ONCE) {
                        self.looked_at += 1;
                        self.is_stopped = !may_go_on(self.looked_at);
                        if self.is_stopped {
                            return false;
                        }
                    }
                    let known = paths.known.get(&state);
                    if known.is_some_and(|known| known.iter().any(|other| used.includes(other))) {
                        continue;
                    }
                    if paths.length == self.longest {
                        self.is_limited = true;
                        return false;
                    }
                    self.looked_at += 1;
                    let mut to = at.clone();
                    to.used = used.clone();
                    to.state = Rc::new(state);
                    paths
                        .known
                        .entry(to.state.clone())
                        .or_default()
                        .push(to.used.clone());
                    to.steps.push(position);
                    let (layer, placed) = (to.layer, to.placed.len());
                    let next = self.settled(to);
                    // Where reads fit, the search goes on from there.
                    if (next.layer, next.placed.len()) != (layer, placed) {
                        frame.moves.push(next);
                        continue;
                    }
                    for mut after in self.moves(&next) {
                        if !self.is_dead(&after) {
                            after.steps.splice(..0, next.steps.iter().copied());
                            frame.moves.push(after);
                        }
                    }
                    paths.latest.push(next);
                }
            }
        }
        paths.length += 1;
        !paths.latest.is_empty()
    }

    /// The unanswered calls that do something unusual in one of these states; `None` if it may be any.
    fn exceptions(&mut self, layer: u32, states: [&Rc<M::State>; 2]) -> Option<Vec<u32>> {
        let (model, layout, calls) = (self.model, self.layout, self.calls);
        let count = layout.available(layer);
        let mut all = Vec::new();
        for state in states {
            let step =
                |call: u32| model.step(state, calls[layout.unanswered[call as usize].call].op);
            all.extend(self.effects.exceptions(state, count, step)?);
        }
        all.sort_unstable();
        Some(all)
    }
}
