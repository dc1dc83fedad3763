//! A generator whose rate can change during a run.

use std::cell::Cell;
use std::rc::Rc;

use super::{Generator, Next, Turn};
use crate::history::Operation;
use crate::tools::clock::Clock;

/// Runs a generator on its own clock, which can be faster or slower than the run's clock. A faster clock makes
/// operations more frequent. This works for any generator, even one that has precomputed the times of its operations.
pub(crate) struct TimeScaled {
    inner: Box<dyn Generator>,
    /// The speed of the generator's clock relative to the run's clock. The cell is shared, so other code can change the
    /// speed at any time.
    speed: Rc<Cell<f64>>,
    /// The generator's clock. `reading_at` converts the run's time (the *base time*) to the generator's time, and
    /// `base_time_at` converts it back.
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
            // The generator's clock is stopped, so wait without a deadline.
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
