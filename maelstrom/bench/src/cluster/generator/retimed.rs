//! A generator whose rate can change during a run.

use std::cell::Cell;
use std::rc::Rc;

use super::{Generator, Next, Turn};
use crate::clock::Clock;
use crate::history::Operation;

/// Runs a generator on a clock that is faster or slower than the run's clock. This scales the frequency of operations,
/// regardless of whether the generator uses a rate or precomputed arrival times.
pub(crate) struct TimeScaled {
    inner: Box<dyn Generator>,
    /// The speed of the generator's clock relative to the run's clock. It is shared, and can change at any time.
    speed: Rc<Cell<f64>>,
    clock: Clock,
}

impl TimeScaled {
    pub(crate) fn new(inner: Box<dyn Generator>, speed: Rc<Cell<f64>>) -> TimeScaled {
        let clock = Clock::default();
        TimeScaled {
            inner,
            speed,
            clock,
        }
    }
}

impl Generator for TimeScaled {
    fn next(&mut self, turn: &mut Turn<'_>) -> Next {
        let speed = self.speed.get();
        if speed != self.clock.speed() {
            self.clock.set_speed(turn.now, speed);
        }
        if speed == 0.0 {
            return Next::Wait(None);
        }
        let next = self.inner.next(&mut Turn {
            now: self.clock.reading_at(turn.now),
            threads: turn.threads,
            rng: turn.rng,
        });
        match next {
            Next::Invoke {
                thread,
                at,
                invocation,
            } => Next::invoke(
                thread,
                self.clock.base_time_at(at).min(turn.now),
                invocation,
            ),
            Next::Wait(until) => Next::Wait(until.map(|until| self.clock.base_time_at(until))),
            Next::Done => Next::Done,
        }
    }

    fn observe(&mut self, operation: &Operation) {
        self.inner.observe(operation);
    }
}
