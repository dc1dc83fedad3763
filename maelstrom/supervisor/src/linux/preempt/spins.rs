//! Lets a thread wait if it spins on a lock whose holder is paused.
//!
//! Such a loop makes no system call, so the watchdog interrupts it. The interrupt arrives at an arbitrary instruction,
//! and must not affect the run. The thread is therefore made to wait only if its registers keep returning to the same
//! state, which means that it is making no progress.

use super::Pause;
use crate::platform::arch::Registers;
use crate::platform::clock::RESOLUTION;
use crate::platform::guest::Guest;
use crate::platform::thread::{Id, Outcome, Resume, State, Thread};

/// A thread spins if this many of its last [`SAMPLES`] are equal. A spin loop has a few instructions. An
/// interpreter's loop can repeat a state too, but it has hundreds of instructions.
const EQUAL_SAMPLES: usize = 4;
const SAMPLES: usize = 8;

/// The registers of the running thread each time that the watchdog interrupted it.
#[derive(Default)]
pub struct Samples(Vec<Registers>);

impl Samples {
    /// Adds a sample, and returns whether the thread spins.
    pub fn add_and_detect_spin(&mut self, registers: Registers) -> bool {
        self.0.push(registers);
        let recent = self.0.iter().rev().take(SAMPLES);
        recent.filter(|sample| **sample == registers).count() >= EQUAL_SAMPLES
    }
}

impl Guest {
    /// Has the watchdog sample a thread's turn if the thread could be waiting for a preempted one.
    pub(in crate::platform) fn watch_for_spins(&self, id: Id) {
        if self.preemption.as_ref().is_some_and(|it| it.has_begun) {
            let is_ready = |(other, thread): (&Id, &Thread)| {
                *other != id && matches!(thread.state, State::Ready(_))
            };
            let may_be_blocked =
                self.pauses().next().is_some() || self.threads.iter().any(is_ready);
            self.shared.watchdog.sample_computation(may_be_blocked);
        }
    }

    /// Makes a spinning thread wait until the paused threads have run. Detecting a spin takes 0.1 s of real time, so
    /// the locations of those pauses are avoided from now on.
    pub(in crate::platform) fn wait_out_pauses(&mut self) -> Outcome {
        let pauses: Vec<Pause> = self.pauses().collect();
        if let Some(preemption) = &mut self.preemption {
            preemption
                .avoided_locations
                .extend(pauses.iter().map(|it| it.location));
        }
        let longest = pauses.iter().map(|it| it.end - self.clock.now()).max();
        self.delay(longest.unwrap_or_default() + RESOLUTION, Resume::Spin)
    }
}
