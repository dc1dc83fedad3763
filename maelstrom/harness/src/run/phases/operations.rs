//! Connects a generator of operations to a run.

use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;

use crate::cluster::generator::{Generator, Next, Turn};
use crate::run::observer::{Event, Observer};
use crate::run::runner::Runner;
use crate::tools::seed::ChaCha8Rng;

/// A generator that sees every entry of the history until it is dropped.
pub(super) struct Operations(Rc<RefCell<ObservingGenerator>>);

struct ObservingGenerator(Box<dyn Generator>);

impl Observer for ObservingGenerator {
    fn observe(&mut self, event: Event<'_>) {
        if let Event::Entry(entry) = event {
            self.0.observe(entry);
        }
    }
}

impl Operations {
    pub(super) fn attach(runner: &mut Runner<'_>, generator: Box<dyn Generator>) -> Operations {
        Operations(runner.observers.attach(ObservingGenerator(generator)))
    }

    /// Polls the generator. No operation starts at or after `cutoff`.
    pub(super) fn next(&self, runner: &Runner<'_>, rng: &mut ChaCha8Rng, cutoff: Duration) -> Next {
        let now = runner.now();
        if now >= cutoff {
            return Next::Wait(Some(cutoff));
        }
        let ObservingGenerator(generator) = &mut *self.0.borrow_mut();
        generator.next(&mut Turn {
            now,
            threads: &runner.threads,
            rng,
        })
    }
}
