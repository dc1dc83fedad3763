//! Combinators that build workloads from streams and generators.
//!
//! A *stream* only produces operations. A *generator* produces operations too, but it also chooses a thread and a start
//! time for each operation.

use std::time::Duration;

use rand::RngExt;

use super::{Generator, Invocation, Next, Stream, Turn};
use crate::history::Operation;
use crate::tools::seed::ChaCha8Rng;

/// Mixes several weighted streams. Each operation comes from a random stream, and a stream's probability is
/// proportional to its weight.
///
/// ```
/// use eddy_harness::edn::Value;
/// use eddy_harness::generator::{Invocation, Mix, Stream};
/// use eddy_harness::seed::{ChaCha8Rng, Seed};
///
/// let mut reads_and_writes = Mix::default()
///     .add(3, |_: &mut ChaCha8Rng| Invocation::new("read", Value::Nil))
///     .add(1, |_: &mut ChaCha8Rng| Invocation::new("write", 7));
/// let mut rng = Seed(1).stream("generator");
/// let reads = (0..1000).filter(|_| reads_and_writes.draw(&mut rng).f == "read").count();
/// assert!((700..800).contains(&reads));
/// ```
#[derive(Default)]
pub struct Mix {
    streams: Vec<(u32, Box<dyn Stream>)>,
    total_weight: u32,
}

impl Mix {
    /// Adds a stream with the given weight, which must be positive.
    ///
    /// # Panics
    ///
    /// Panics if the weight is 0.
    pub fn add(mut self, weight: u32, stream: impl Stream + 'static) -> Mix {
        assert!(weight > 0, "a stream's weight must be positive");
        self.total_weight += weight;
        self.streams.push((weight, Box::new(stream)));
        self
    }
}

impl Stream for Mix {
    /// # Panics
    ///
    /// Panics if there are no streams.
    fn draw(&mut self, rng: &mut ChaCha8Rng) -> Invocation {
        let mut remaining_weight = rng.random_range(0..self.total_weight);
        for (weight, stream) in &mut self.streams {
            match remaining_weight.checked_sub(*weight) {
                Some(rest) => remaining_weight = rest,
                None => return stream.draw(rng),
            }
        }
        unreachable!("the weights add up to their total")
    }
}

/// Filters a stream, keeping only the operations that satisfy a condition.
///
/// The filter keeps sampling until an operation satisfies the condition. It loops forever if no operation does.
///
/// ```
/// use eddy_harness::generator::{Filter, Invocation, Stream};
/// use eddy_harness::seed::{ChaCha8Rng, Seed};
///
/// let mut n = 0;
/// let numbers = move |_: &mut ChaCha8Rng| {
///     n += 1;
///     Invocation::new("add", n)
/// };
/// let mut even = Filter::new(numbers, |add| add.value.as_int().is_some_and(|n| n % 2 == 0));
/// let mut rng = Seed(1).stream("generator");
/// assert_eq!(even.draw(&mut rng).value.as_int(), Some(2));
/// assert_eq!(even.draw(&mut rng).value.as_int(), Some(4));
/// ```
pub struct Filter<S, F> {
    stream: S,
    condition: F,
}

impl<S: Stream, F: FnMut(&Invocation) -> bool> Filter<S, F> {
    /// Creates a stream of the operations of `stream` that satisfy `condition`.
    pub fn new(stream: S, condition: F) -> Filter<S, F> {
        Filter { stream, condition }
    }
}

impl<S: Stream, F: FnMut(&Invocation) -> bool> Stream for Filter<S, F> {
    fn draw(&mut self, rng: &mut ChaCha8Rng) -> Invocation {
        loop {
            let invocation = self.stream.draw(rng);
            if (self.condition)(&invocation) {
                return invocation;
            }
        }
    }
}

/// Ends a generator after a given number of operations.
///
/// ```
/// use eddy_harness::edn::Value;
/// use eddy_harness::generator::{AnyThread, Invocation, Limit, Stagger};
/// use eddy_harness::seed::ChaCha8Rng;
///
/// // A hundred reads, at ten per second.
/// let read = |_: &mut ChaCha8Rng| Invocation::new("read", Value::Nil);
/// let hundred_reads = Limit::new(100, Stagger::new(10.0, AnyThread(read)));
/// # let _: Box<dyn eddy_harness::generator::Generator> = Box::new(hundred_reads);
/// ```
pub struct Limit<G> {
    remaining: u64,
    inner: G,
}

impl<G: Generator> Limit<G> {
    /// Ends `inner` after `count` operations.
    pub fn new(count: u64, inner: G) -> Limit<G> {
        Limit {
            remaining: count,
            inner,
        }
    }
}

impl<G: Generator> Generator for Limit<G> {
    fn next(&mut self, turn: &mut Turn<'_>) -> Next {
        if self.remaining == 0 {
            return Next::Done;
        }
        let next = self.inner.next(turn);
        if matches!(next, Next::Invoke { .. }) {
            self.remaining -= 1;
        }
        next
    }

    fn observe(&mut self, operation: &Operation) {
        self.inner.observe(operation);
    }
}

/// Ends a generator after a given duration. The duration starts with the first call to `next`.
///
/// ```
/// use std::time::Duration;
/// use eddy_harness::generator::{AnyThread, For, Invocation, Stagger, Then};
/// use eddy_harness::seed::ChaCha8Rng;
///
/// // Ten writes per second for 5 s, and then a hundred per second.
/// let write = |_: &mut ChaCha8Rng| Invocation::new("write", 1);
/// let slow = Stagger::new(10.0, AnyThread(write));
/// let fast = Stagger::new(100.0, AnyThread(write));
/// let load = Then::new(For::new(Duration::from_secs(5), slow), fast);
/// # let _: Box<dyn eddy_harness::generator::Generator> = Box::new(load);
/// ```
pub struct For<G> {
    duration: Duration,
    end: Option<Duration>,
    inner: G,
}

impl<G: Generator> For<G> {
    /// Ends `inner` after `duration`.
    pub fn new(duration: Duration, inner: G) -> For<G> {
        For {
            duration,
            end: None,
            inner,
        }
    }
}

impl<G: Generator> Generator for For<G> {
    fn next(&mut self, turn: &mut Turn<'_>) -> Next {
        let end = *self.end.get_or_insert(turn.now + self.duration);
        if turn.now >= end {
            return Next::Done;
        }
        match self.inner.next(turn) {
            Next::Wait(until) => Next::Wait(Some(until.map_or(end, |until| until.min(end)))),
            next => next,
        }
    }

    fn observe(&mut self, operation: &Operation) {
        self.inner.observe(operation);
    }
}

/// Runs two generators in sequence. The second generator may begin while operations from the first are still in
/// progress.
///
/// ```
/// use eddy_harness::edn::Value;
/// use eddy_harness::generator::{AnyThread, Invocation, Limit, OncePerThread, Stagger, Then};
/// use eddy_harness::seed::ChaCha8Rng;
///
/// // First one read per thread, and then fifty `add` operations.
/// let read = OncePerThread::new(Invocation::new("read", Value::Nil));
/// let add = |_: &mut ChaCha8Rng| Invocation::new("add", 1);
/// let load = Then::new(read, Limit::new(50, Stagger::new(5.0, AnyThread(add))));
/// # let _: Box<dyn eddy_harness::generator::Generator> = Box::new(load);
/// ```
pub struct Then<A, B> {
    first: Option<A>,
    second: B,
}

impl<A: Generator, B: Generator> Then<A, B> {
    /// Creates a generator that runs `second` after `first` is done.
    pub fn new(first: A, second: B) -> Then<A, B> {
        Then {
            first: Some(first),
            second,
        }
    }
}

impl<A: Generator, B: Generator> Generator for Then<A, B> {
    fn next(&mut self, turn: &mut Turn<'_>) -> Next {
        if let Some(first) = &mut self.first {
            match first.next(turn) {
                Next::Done => self.first = None,
                next => return next,
            }
        }
        self.second.next(turn)
    }

    fn observe(&mut self, operation: &Operation) {
        if let Some(first) = &mut self.first {
            first.observe(operation);
        }
        self.second.observe(operation);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::generator::{AnyThread, Stagger, Threads};
    use crate::tools::seed::Seed;

    fn constant_stream(f: &'static str) -> impl Stream {
        move |_: &mut ChaCha8Rng| Invocation::new(f, 0)
    }

    /// Runs a generator until `end`. Returns the operations, and whether the generator finished. Each operation is
    /// represented as `(function name, start time in whole seconds)`.
    fn run(mut generator: impl Generator, end: Duration) -> (Vec<(String, u64)>, bool) {
        let mut threads = Threads::new(1);
        let mut rng = Seed(1).stream("generator");
        let mut now = Duration::ZERO;
        let mut operations = Vec::new();
        while now < end {
            let mut turn = Turn {
                now,
                threads: &threads,
                rng: &mut rng,
            };
            match generator.next(&mut turn) {
                Next::Invoke {
                    thread, invocation, ..
                } => {
                    operations.push((invocation.f.into_owned(), now.as_secs()));
                    threads.dispatch(Some(thread));
                    threads.release(thread, false);
                }
                Next::Wait(until) => {
                    now = until.expect("the generator returns a time for the next poll")
                }
                Next::Done => return (operations, true),
            }
        }
        (operations, false)
    }

    #[test]
    fn limit_stops_after_count_operations() {
        let (operations, is_done) = run(
            Limit::new(3, AnyThread(constant_stream("a"))),
            Duration::from_secs(1),
        );
        assert_eq!((operations.len(), is_done), (3, true));
    }

    #[test]
    fn timed_phases_run_in_sequence() {
        let secs = Duration::from_secs;
        let slow = For::new(
            secs(5),
            Stagger::new(10.0, AnyThread(constant_stream("slow"))),
        );
        let fast = For::new(
            secs(2),
            Stagger::new(100.0, AnyThread(constant_stream("fast"))),
        );
        let (operations, is_done) = run(Then::new(slow, fast), secs(60));
        assert!(is_done);
        let count = |f: &str| operations.iter().filter(|(name, _)| name == f).count();
        assert!((30..70).contains(&count("slow")), "{}", count("slow"));
        assert!((150..250).contains(&count("fast")), "{}", count("fast"));
        let is_in_expected_phase = |(f, at): &(String, u64)| (f == "slow") == (*at < 5) && *at < 7;
        assert!(operations.iter().all(is_in_expected_phase));
    }
}
