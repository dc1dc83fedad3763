//! Detects that a thread is spinning on a lock held by a paused thread, and blocks the spinning thread. The supervisor
//! pauses threads on purpose to expose races, and runs only one thread at a time, so the spin would otherwise never
//! end.
//!
//! A spin loop makes no system calls, so the supervisor's watchdog thread has to interrupt it. The interrupt arrives at
//! an arbitrary instruction, and must not make the run nondeterministic. The thread is therefore blocked only if its
//! registers keep returning to the same state, which means that it is making no progress.

use super::Pause;
use crate::platform::arch::Registers;
use crate::platform::clock::RESOLUTION;
use crate::platform::guest::Guest;
use crate::platform::thread::{Id, Outcome, Resume, State, Thread};

/// A thread is considered to be spinning if this many of its last [`SAMPLE_WINDOW`] samples are equal. A spin loop has
/// only a few instructions, so equal samples are likely. An interpreter's loop can also repeat a state, but it has
/// hundreds of instructions, so its samples are rarely equal.
const MIN_EQUAL_SAMPLES: usize = 4;
const SAMPLE_WINDOW: usize = 8;

/// The registers of the running thread, sampled at each watchdog interrupt.
#[derive(Default)]
pub struct RegisterSamples(Vec<Registers>);

impl RegisterSamples {
    /// Adds a sample, and returns whether the thread is spinning.
    pub fn add_and_detect_spin(&mut self, registers: Registers) -> bool {
        self.0.push(registers);
        let recent = self.0.iter().rev().take(SAMPLE_WINDOW);
        recent.filter(|sample| **sample == registers).count() >= MIN_EQUAL_SAMPLES
    }
}

impl Guest {
    /// Enables spin detection for the thread that is about to run, if another thread could be holding a lock that it
    /// needs. That is the case if another thread is paused or ready to run.
    pub(in crate::platform) fn watch_for_spins(&self, id: Id) {
        if self
            .preemption
            .as_ref()
            .is_some_and(|preemption| preemption.has_begun)
        {
            let is_other_ready_thread = |(other, thread): (&Id, &Thread)| {
                *other != id && matches!(thread.state, State::Ready(_))
            };
            let may_be_blocked = self.active_pauses().next().is_some()
                || self.threads.iter().any(is_other_ready_thread);
            self.shared
                .watchdog
                .set_computing_alarm_enabled(may_be_blocked);
        }
    }

    /// Blocks a spinning thread until the paused threads have run. Detecting a spin is slow (0.1 s of real time), so
    /// the code locations of the current pauses are never used for pauses again.
    pub(in crate::platform) fn wait_for_paused_threads(&mut self) -> Outcome {
        let pauses: Vec<Pause> = self.active_pauses().collect();
        if let Some(preemption) = &mut self.preemption {
            preemption
                .avoided_locations
                .extend(pauses.iter().map(|pause| pause.location));
        }
        let longest_remaining = pauses
            .iter()
            .map(|pause| pause.end - self.clock.now())
            .max();
        self.delay_thread(
            longest_remaining.unwrap_or_default() + RESOLUTION,
            Resume::Spin,
        )
    }
}
