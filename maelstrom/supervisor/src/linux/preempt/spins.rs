//! Detects a thread that is spinning on a lock, and blocks that thread. The supervisor pauses threads on purpose to
//! expose races, and a paused thread may hold a lock. Only one thread runs at a time, so a thread that spins on that
//! lock would keep the holder from ever resuming.
//!
//! A spin loop makes no system calls, so the supervisor's watchdog thread has to interrupt the loop. The interrupt
//! arrives at an unpredictable instruction. If the thread were making progress, blocking it there would make the run
//! nondeterministic. The supervisor therefore samples the thread's registers at each interrupt, and blocks the thread
//! only if the same register values keep recurring.

use super::Pause;
use crate::platform::arch::Registers;
use crate::platform::clock::RESOLUTION;
use crate::platform::guest::Guest;
use crate::platform::thread::{Id, Resume, State, Thread, Transition};

/// A thread counts as spinning if at least this many of its last [`SAMPLE_WINDOW`] register samples are equal. A spin
/// loop has only a few instructions, so equal samples are likely. An interpreter's main loop can also repeat register
/// values, but that loop has hundreds of instructions, so its samples are rarely equal.
const MIN_EQUAL_SAMPLES: usize = 4;
const SAMPLE_WINDOW: usize = 8;

/// The registers of the running thread, sampled at each watchdog interrupt.
#[derive(Default)]
pub(crate) struct RegisterSamples(Vec<Registers>);

impl RegisterSamples {
    /// Adds a sample, and returns whether the thread is spinning.
    pub(crate) fn add_and_detect_spin(&mut self, registers: Registers) -> bool {
        self.0.push(registers);
        let recent = self.0.iter().rev().take(SAMPLE_WINDOW);
        recent.filter(|sample| **sample == registers).count() >= MIN_EQUAL_SAMPLES
    }
}

impl Guest {
    /// Decides whether to watch for spinning in thread `id`, which is about to run. The thread can spin only on a lock
    /// that another thread holds, so it is watched only if another thread is paused or ready to run.
    pub(in crate::platform) fn watch_for_spins(&self, id: Id) {
        // `has_begun` is false while the program is still starting up. The supervisor pauses no threads during that
        // time.
        if self
            .preemption
            .as_ref()
            .is_some_and(|preemption| preemption.has_begun)
        {
            let is_other_ready_thread = |(other, thread): (&Id, &Thread)| {
                *other != id && matches!(thread.state, State::Ready(_))
            };
            let other_may_hold_lock = self.active_pauses().next().is_some()
                || self.threads.iter().any(is_other_ready_thread);
            // The `PossibleSpin` alarm interrupts a thread that has been running for a while.
            self.shared
                .watchdog
                .set_spin_alarm_enabled(other_may_hold_lock);
        }
    }

    /// Blocks a spinning thread until all current pauses have ended.
    ///
    /// Detecting a spin takes 0.1 s of real time. To avoid paying that cost again, this method records the code
    /// locations of the current pauses, and the supervisor pauses no more threads at those locations.
    pub(in crate::platform) fn wait_for_paused_threads(&mut self) -> Transition {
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
            Resume::ContinueSpinning,
        )
    }
}
