//! Records the calls that clients make on a concurrent object during a test, and checks whether
//! these calls are linearizable.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::sync::{Mutex, MutexGuard, PoisonError};

use super::answer::{Answer, judge};
use super::judgement::Judgement;
use super::{Call, Model};
use crate::check::Verdict;

/// The checker searches for a valid order of the calls on each object, and gives up after visiting
/// this many search states. Reaching this limit takes several seconds. It also takes a few hundred
/// megabytes of memory, assuming that the object's state is small.
const MAX_SEARCH_STATES: usize = 2_000_000;

/// The maximum number of object states to list when a failure is explained.
const MAX_STATES_SHOWN: usize = 3;

/// Records a history of calls as they happen. Each call has an input `I` and an output `O`.
///
/// A *process* is a client, and makes one call at a time. Every method takes `&self`, so threads,
/// tasks or simulated clients can share one recorder. The recorder assumes that events happen in
/// the order in which you report them. You should therefore call [`invoke`](Recorder::invoke)
/// before you send a request, and [`complete`](Recorder::complete) after you receive the reply.
#[derive(Debug)]
pub struct Recorder<I, O> {
    state: Mutex<RecorderState<I, O>>,
}

#[derive(Debug)]
struct RecorderState<I, O> {
    calls: Vec<RecordedCall<I, O>>,
    /// For each process, the index of its pending call in `calls`.
    pending_calls: BTreeMap<u64, usize>,
    /// A logical clock, which counts the invocations and completions so far.
    clock: usize,
}

#[derive(Clone, Debug)]
struct RecordedCall<I, O> {
    process: u64,
    /// The call, whose `op` holds the input and the optional output. This field is `None` if the
    /// call definitely did not take effect.
    call: Option<Call<(I, Option<O>)>>,
}

impl<I, O> Default for Recorder<I, O> {
    fn default() -> Recorder<I, O> {
        let state = RecorderState {
            calls: Vec::new(),
            pending_calls: BTreeMap::new(),
            clock: 0,
        };
        Recorder {
            state: Mutex::new(state),
        }
    }
}

impl<I, O> Recorder<I, O> {
    /// Creates an empty history.
    pub fn new() -> Recorder<I, O> {
        Recorder::default()
    }

    /// Records that a process begins a call. If the process's previous call is still pending, that
    /// call remains unanswered: it may take effect at any time, or never.
    pub fn invoke(&self, process: u64, input: I) {
        let mut state = self.lock();
        let invoked = state.advance_clock();
        let call_id = state.calls.len();
        state.pending_calls.insert(process, call_id);
        state.calls.push(RecordedCall {
            process,
            call: Some(Call {
                op: (input, None),
                invoked,
                returned: None,
            }),
        });
    }

    /// Records the response to the pending call of a process.
    ///
    /// # Panics
    ///
    /// Panics if the process has no pending call.
    #[track_caller]
    pub fn complete(&self, process: u64, output: O) {
        let mut state = self.lock();
        let returned = state.advance_clock();
        let call = state
            .finish_call(process)
            .as_mut()
            .expect("an open call can still take effect");
        let (_, recorded_output) = &mut call.op;
        *recorded_output = Some(output);
        call.returned = Some(returned);
    }

    /// Records that the pending call of a process definitely did not take effect, and never will.
    ///
    /// # Panics
    ///
    /// Panics if the process has no pending call.
    #[track_caller]
    pub fn fail(&self, process: u64) {
        *self.lock().finish_call(process) = None;
    }

    fn lock(&self) -> MutexGuard<'_, RecorderState<I, O>> {
        // Ignore poisoning, because the history stays consistent if another thread panics.
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl<I, O> RecorderState<I, O> {
    fn advance_clock(&mut self) -> usize {
        self.clock += 1;
        self.clock
    }

    #[track_caller]
    fn finish_call(&mut self, process: u64) -> &mut Option<Call<(I, Option<O>)>> {
        let Some(index) = self.pending_calls.remove(&process) else {
            panic!("process {process} has no open call: call `invoke` first");
        };
        &mut self.calls[index].call
    }
}

/// An event in a history: the invocation or completion of a call.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Event<I, O> {
    /// The call begins.
    Invoke(I),
    /// The call is answered.
    Complete(O),
    /// The call definitely did not take effect.
    Fail,
}

impl<I, O> Extend<(u64, Event<I, O>)> for Recorder<I, O> {
    /// Records `(process, event)` pairs.
    fn extend<T: IntoIterator<Item = (u64, Event<I, O>)>>(&mut self, events: T) {
        for (process, event) in events {
            match event {
                Event::Invoke(input) => self.invoke(process, input),
                Event::Complete(output) => self.complete(process, output),
                Event::Fail => self.fail(process),
            }
        }
    }
}

impl<I, O> FromIterator<(u64, Event<I, O>)> for Recorder<I, O> {
    fn from_iter<T: IntoIterator<Item = (u64, Event<I, O>)>>(events: T) -> Recorder<I, O> {
        let mut recorder = Recorder::new();
        recorder.extend(events);
        recorder
    }
}

impl<I, O> Recorder<I, O>
where
    I: Clone + Debug + PartialEq,
    O: Clone + Debug + PartialEq,
{
    /// Checks whether the calls recorded so far are linearizable. They are linearizable if some
    /// order of the calls explains every response, and each call in that order takes effect between
    /// its invocation and its completion.
    pub fn check<M>(&self, model: &M) -> Judgement
    where
        M: Model<Op = (I, Option<O>), State: Debug>,
    {
        self.check_by_key(model, |_| ())
    }

    /// Like `check`, but for many independent objects that all follow `model`. Each object is
    /// identified by a key. Given a call's input, the function `key` returns the key of the call's
    /// object. The check stops at the first object that is not linearizable.
    pub fn check_by_key<M, K>(&self, model: &M, key: impl Fn(&I) -> K) -> Judgement
    where
        M: Model<Op = (I, Option<O>), State: Debug>,
        K: Ord + Debug,
    {
        let calls = self.lock().calls.clone();
        let mut call_ids_by_key: BTreeMap<K, Vec<usize>> = BTreeMap::new();
        for (call_id, recorded) in calls.iter().enumerate() {
            if let Some(call) = &recorded.call {
                let (input, _) = &call.op;
                call_ids_by_key.entry(key(input)).or_default().push(call_id);
            }
        }
        let mut judgement = Judgement::default();
        let mut linearization_points = Vec::new();
        for (key, call_ids) in call_ids_by_key {
            let key_calls: Vec<_> = call_ids
                .iter()
                .filter_map(|&call_id| calls[call_id].call.clone())
                .collect();
            let answer = judge(model, &key_calls, &mut |visited| {
                visited < MAX_SEARCH_STATES
            });
            let call_id_at = |position: &usize| call_ids[*position];
            let name = describe_object(&key);
            match answer {
                Answer::Order(order) => {
                    // Give each call a linearization point, so that the orders of all keys can be
                    // merged by time. Use the earliest possible point: it cannot precede the call's
                    // invocation, or the point of the previous call in `order`.
                    let mut time = 0;
                    for position in order {
                        time = time.max(key_calls[position].invoked);
                        linearization_points.push((time, call_ids[position]));
                    }
                }
                Answer::Contradiction {
                    calls: counterexample,
                    stuck,
                    states,
                } => {
                    let counterexample: Vec<usize> =
                        counterexample.iter().map(call_id_at).collect();
                    let text = describe_counterexample(
                        &name,
                        &calls,
                        &counterexample,
                        call_id_at(&stuck),
                        &states,
                    );
                    return Judgement {
                        verdict: Verdict::Invalid,
                        order: Vec::new(),
                        contradiction: counterexample,
                        text,
                    };
                }
                Answer::Stopped { placed } => {
                    judgement.verdict = Verdict::Unknown;
                    judgement.text += &format!(
                        "{name} is undecided: the search visited {MAX_SEARCH_STATES} states, and found an order of \
                         {placed} of {} calls\n",
                        key_calls.len()
                    );
                }
            }
        }
        linearization_points.sort_by_key(|(time, _)| *time);
        if judgement.verdict == Verdict::Valid {
            judgement.order = linearization_points
                .into_iter()
                .map(|(_, call_id)| call_id)
                .collect();
        }
        judgement
    }
}

/// Returns how an explanation refers to the object with this key. `Recorder::check` gives its only
/// object the key `()`.
fn describe_object(key: &impl Debug) -> String {
    match format!("{key:?}").as_str() {
        "()" => "the history".to_owned(),
        key => format!("key {key}"),
    }
}

/// Explains why a history is not linearizable. `name` is how the text refers to the history, such
/// as `key 3`. `stuck` is the index of the first call that cannot be linearized, and `states` holds
/// the object's possible states just before that call.
fn describe_counterexample<I: Debug, O: Debug>(
    name: &str,
    calls: &[RecordedCall<I, O>],
    counterexample: &[usize],
    stuck: usize,
    states: &[impl Debug],
) -> String {
    let format_call = |call_id: usize| {
        let RecordedCall { process, call } = &calls[call_id];
        let Some(Call {
            op,
            invoked,
            returned,
        }) = call
        else {
            return String::new();
        };
        let (input, output) = op;
        let answer = output
            .as_ref()
            .map_or("no answer".to_owned(), |output| format!("{output:?}"));
        let end = returned.map_or("…".to_owned(), |time| time.to_string());
        format!("  process {process}: {input:?} → {answer}  (from {invoked} to {end})\n")
    };
    let mut text = format!(
        "{name} is not linearizable: no order of the calls explains\n{}",
        format_call(stuck)
    );
    let states: Vec<String> = states
        .iter()
        .take(MAX_STATES_SHOWN)
        .map(|state| format!("{state:?}"))
        .collect();
    text += &format!("Just before, the state could be {}.\n", states.join(" or "));
    if counterexample.len() > 1 {
        text += "These calls contradict each other, whatever the others did:\n";
        text.extend(counterexample.iter().map(|&call_id| format_call(call_id)));
    }
    text
}
