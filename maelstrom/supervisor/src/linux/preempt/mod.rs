//! Pauses the threads of a guest (a supervised program) in the middle of their work, so that other threads can overtake
//! them.
//!
//! The guest runs in virtual time, in which computation takes no time. A message handler thus normally finishes before
//! the next input arrives. A pause stops a thread while virtual time keeps passing. A heavily loaded operating system
//! can stop a thread in the same way, so every resulting schedule could also occur in a real run on Linux.
//!
//! A thread may be paused at three kinds of places: just before or after a write to stdout or stderr, at a system call
//! that lets another thread run, and at a lock operation. Each visit to such a place is a *pause opportunity*. The
//! `points` module finds the lock operations, and the `breakpoints` module sets breakpoints on them. Goroutines need no
//! special handling: while one thread is paused, Go runs the other goroutines on its remaining threads.
//!
//! A pause lasts up to 20 ms, and a node has a paused thread for up to about a quarter of the time. Pauses begin after
//! the node's first message.
//!
//! Preemption has these limits:
//!
//! - Threads are not paused between plain memory accesses, such as in an unprotected `n++`. Use a race detector for
//!   those.
//! - Tasks that share a thread, as in Node.js, asyncio or single-threaded tokio, still switch only where they wait.
//! - Stripping a program hides its locks in two cases: statically linked C or C++, and Go 1.26 or later with cgo.
//!   Writes still work.
//! - A thread that spins on a lock waits for its paused holder. If the loop counts its attempts and never yields, the
//!   run is inconclusive.

pub(crate) mod breakpoints;
pub(crate) mod points;
pub(crate) mod spins;

use std::collections::BTreeSet;
use std::time::Duration;

use rand::rngs::Xoshiro256PlusPlus;
use rand::{RngExt, SeedableRng};

use super::guest::Guest;
use super::thread::{Id, Resume, Transition};

/// Upper bounds for the length of a pause. For each pause, one bound is chosen at random, and the length is sampled
/// below that bound. The two short bounds reorder threads at little cost.
///
/// The longest bound lets the next request arrive during a pause, even at low request rates. It also exceeds 5 ms, the
/// interval after which Python forces a thread to release the global interpreter lock. An even longer bound would risk
/// triggering typical application timeouts.
const DURATION_BOUNDS: [Duration; 3] = [
    Duration::from_micros(200),
    Duration::from_millis(2),
    Duration::from_millis(20),
];

/// At each code location, a thread is paused with probability 1/N, where N is one of these values. Each location picks
/// its own N at random, and picks again every virtual second. If the probability were the same everywhere, pauses early
/// in a handler would use up the limited pause time (see [`DEBT_FACTOR`]), and later locations would rarely be tested.
const PAUSE_ODDS: [u32; 3] = [2, 8, 32];

/// Pauses are rate-limited by a *debt*, a duration that decreases as virtual time passes. A pause of length `d` adds
/// `d * DEBT_FACTOR` to the debt, so pauses take up at most about a quarter of the virtual time. Even if every pause
/// blocks the whole guest, the guest can run for the other three quarters, so no backlog of requests builds up.
const DEBT_FACTOR: u32 = 4;

/// No pause begins while the debt exceeds this limit. A nonzero limit lets several threads be paused at once. With
/// these constants, a series of back-to-back pauses lasts less than 30 ms in total.
const MAX_DEBT: Duration = Duration::from_millis(20);

/// The maximum number of pause opportunities per *time slice*. A time slice lasts until the running thread yields or
/// blocks. Each opportunity costs a ptrace stop, so without a limit, a loop that takes a lock in every iteration would
/// be a thousand times slower. A typical message handler has about twenty opportunities.
const MAX_OPPORTUNITIES_PER_SLICE: u32 = 64;

/// The state that controls the pauses in one guest.
pub(crate) struct Preemption {
    seed: u64,
    /// Whether pauses are allowed yet. They begin once the guest has written to standard output. Until then, a guest
    /// such as `go run` may still be compiling the actual program.
    has_begun: bool,
    /// The virtual time at which the debt from all previous pauses reaches zero.
    debt_end: Duration,
    /// The code locations at which threads are no longer paused, because an earlier pause there made another thread
    /// busy-wait.
    avoided_locations: BTreeSet<u64>,
}

impl Preemption {
    pub(crate) fn new(seed: u64) -> Preemption {
        Preemption {
            seed,
            has_begun: false,
            debt_end: Duration::ZERO,
            avoided_locations: BTreeSet::new(),
        }
    }
}

/// The latest pause of a thread.
#[derive(Clone, Copy)]
pub(crate) struct Pause {
    location: u64,
    /// The virtual time at which the thread continues.
    end: Duration,
}

impl Pause {
    /// Returns whether the pause ends at or after `now`.
    fn is_active_at(&self, now: Duration) -> bool {
        self.end >= now
    }
}

/// The number of pause opportunities that remain in the running thread's time slice.
pub(crate) struct PauseOpportunities(u32);

impl PauseOpportunities {
    pub(crate) fn any_remain(&self) -> bool {
        self.0 > 0
    }

    /// Consumes one opportunity. Returns `false` if none was left.
    fn try_consume(&mut self) -> bool {
        let had_opportunity = self.any_remain();
        self.0 = self.0.saturating_sub(1);
        had_opportunity
    }
}

impl Guest {
    /// If the guest has written to standard output, allows pauses from now on.
    pub(super) fn begin_preemption_after_output(&mut self) {
        if let Some(preemption) = &mut self.preemption {
            preemption.has_begun |= self.streams.has_buffered_stdout();
        }
    }

    /// Returns the number of pause opportunities for a time slice that begins now. `resume` describes how the thread
    /// continues.
    ///
    /// A time slice gets no opportunities if the supervisor had interrupted the thread in a spin loop. Such a thread
    /// resumes at an arbitrary instruction, so it can reach different breakpoints in different runs. Its pauses would
    /// not be reproducible.
    pub(super) fn pause_opportunities(&self, resume: Resume) -> PauseOpportunities {
        let may_pause = self.preemption.as_ref().is_some_and(|preemption| {
            preemption.has_begun
                && preemption.debt_end <= self.clock.now() + MAX_DEBT
                && self.threads.len() > 1
                && !matches!(resume, Resume::ContinueSpinning)
        });
        PauseOpportunities(if may_pause {
            MAX_OPPORTUNITIES_PER_SLICE
        } else {
            0
        })
    }

    /// Randomly decides whether to pause the running thread `id`. Returns the transition that
    /// delays the thread, or `None` if the thread should keep running. `location` is any number
    /// that identifies the thread's place in the code, such as an address.
    pub(super) fn maybe_pause(
        &mut self,
        id: Id,
        location: u64,
        opportunities: &mut PauseOpportunities,
        resume: Resume,
    ) -> Option<Transition> {
        let preemption = self.preemption.as_mut()?;
        if !opportunities.try_consume() {
            return None;
        }
        // Derive the odds from the seed, the location and the current virtual second. `reverse_bits` moves the time
        // into the high bits of the key. Addresses do not use those bits, so the time and the location do not overlap.
        let key = preemption.seed ^ location ^ self.clock.now().as_secs().reverse_bits();
        let mut location_rng = Xoshiro256PlusPlus::seed_from_u64(key);
        let odds = PAUSE_ODDS[location_rng.random_range(0..PAUSE_ODDS.len())];
        if preemption.avoided_locations.contains(&location)
            || !self.scheduler_rng.random_ratio(1, odds)
        {
            return None;
        }
        let max_duration =
            DURATION_BOUNDS[self.scheduler_rng.random_range(0..DURATION_BOUNDS.len())];
        let duration = self
            .scheduler_rng
            .random_range(Duration::ZERO..max_duration);
        preemption.debt_end = preemption.debt_end.max(self.clock.now()) + DEBT_FACTOR * duration;
        let end = self.clock.expiry(self.clock.deadline_after(duration));
        self.thread(id).pause = Some(Pause { location, end });
        Some(self.delay_thread(duration, resume))
    }

    /// If a thread's pause ends at this instant, removes that thread from `runnable`, so that the other threads run
    /// first. If no other thread can run, `runnable` is left unchanged.
    ///
    /// This matters when a thread is paused while it holds an interpreter's global lock. The thread releases the lock
    /// after the pause. If it then kept running, it would take the lock back before any other thread had made much
    /// progress.
    pub(super) fn deprioritize_paused_threads(&self, runnable: &mut Vec<(Id, Resume)>) {
        let was_not_paused = |(id, _): &(Id, Resume)| {
            let pause = self.threads[id].pause;
            !pause.is_some_and(|pause| pause.is_active_at(self.clock.now()))
        };
        if self.preemption.is_some() && runnable.iter().any(was_not_paused) {
            runnable.retain(was_not_paused);
        }
    }

    /// Returns the pauses that are still in progress or end at this instant.
    fn active_pauses(&self) -> impl Iterator<Item = Pause> {
        self.threads
            .values()
            .filter_map(|thread| thread.pause)
            .filter(|pause| pause.is_active_at(self.clock.now()))
    }
}
