//! Judging any history by the name of a model: `register`, `queue`, `list-append` and others.
//!
//! Only the model counts: whether one exists that answers as the history says. How many operations failed, and
//! how long they took, makes no difference. [`MODELS`] lists the models; [`NamedModel::check`] judges.
//!
//! ```
//! use eddy_judge::check::{Analysis, Verdict, models};
//! use eddy_judge::history::read_bytes;
//!
//! let history = read_bytes(b"{\"type\": \"invoke\", \"process\": 0, \"f\": \"dequeue\", \"value\": null}
//!                            {\"type\": \"ok\", \"process\": 0, \"f\": \"dequeue\", \"value\": 7}".to_vec())?;
//! let queue = models::find("queue").expect("there is a model of queues");
//! assert_eq!(queue.check(&history, &Default::default()).verdict(), Verdict::Invalid);
//! # Ok::<(), anyhow::Error>(())
//! ```

mod ambiguity;
mod bank;
mod canonical;
mod catalogue;
mod collection;
mod consistency;
mod counter;
mod drain;
mod elements;
mod judged;
mod key_evidence;
mod keyed;
mod logs;
mod object;
mod objects;
mod operations;
mod questions;
mod queue;
mod registers;
mod reorder;
mod replies;
mod sequential;
mod set;
mod stack;
mod steps;
mod survey;
mod transactions;
mod weaker;
mod wrapping;

#[cfg(test)]
mod tests;

use std::cell::OnceCell;
use std::collections::BTreeSet;

use self::judged::{Judged, Noted};
use self::keyed::each_object;
use self::objects::{Object, Objects};
use self::operations::Function;
use self::questions::Stake;
use self::reorder::Order;
use self::weaker::Weaker;
use crate::check::{Analysis, OnKey, Verdict};
use crate::edn::Value;
use crate::external::reader::{Choice, Transcript, option};
use crate::history::{History, Kind};

pub use self::catalogue::{MODELS, find};
pub use self::consistency::consistency_names;
pub use self::transactions::NOT_RULED_OUT;

/// A model that a history can be held against.
pub struct NamedModel {
    /// The name.
    pub name: &'static str,
    /// Other names of it, such as those of Knossos, Elle and Maelstrom's workloads.
    pub aliases: &'static [&'static str],
    /// What it is, in a few words.
    pub summary: &'static str,
    /// Its operations, by any of their usual names.
    functions: &'static [Function],
    judge: Judge,
}

type JudgeObject = fn(&Object<'_>, &Settings) -> Box<dyn Analysis + Send>;

type JudgeTogether = fn(&Objects<'_>, &Settings, Order) -> Judged;

type JudgeWhole = fn(&History, &Options<'_>) -> Box<dyn Analysis>;

/// How a model judges.
enum Judge {
    /// Each object on its own; and all together in an order that ignores real time, if the model is defined by one.
    Objects(JudgeObject, Option<JudgeTogether>),
    /// All operations together.
    Whole(JudgeWhole),
    /// The same for transactions, whose step that writes has this name.
    Transactions(&'static str, JudgeWhole),
}

/// Where a history says which object an operation concerns.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Keys {
    /// In a field of its own, such as `key`.
    Field,
    /// In the value: `[key value]`.
    Value,
    /// Nowhere: there is one object.
    None,
}

/// What a compare-and-set returns.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum CasReturns {
    /// The value that it found. It succeeded if that is the expected one.
    Found,
    /// The value that it left. It failed if that is not the new one, and is otherwise indeterminate.
    Left,
    /// A version or other data, which only a successful one returns.
    Version,
}

/// What a model and a history leave open.
#[derive(Clone, Default)]
#[non_exhaustive]
pub struct Options<'a> {
    /// The consistency models that must all hold. The default is strict serializability for transactions, and
    /// linearizability for objects. For sets and counters, `eventual` requires only that the final reads are right.
    pub consistency: Vec<String>,
    /// Whether a register without a value reads as `nil`. Otherwise such a read fits every state.
    pub strict_nil: bool,
    /// What each register or counter holds at first; nothing, or 0, if it is `nil`.
    pub initial: Value,
    /// The sum of all balances of a bank, if it is known.
    pub total: Option<i128>,
    /// Whether accounts of a bank may be overdrawn.
    pub overdrafts: bool,
    /// Where keys are; `None` if the history tells.
    pub keys: Option<Keys>,
    /// Whether increments return the sum, and not their argument; `None` if the history tells.
    pub increments_return_sums: Option<bool>,
    /// What a compare-and-set returns, if that is neither a flag nor its argument; `None` if the history tells.
    pub cas_returns: Option<CasReturns>,
    /// Whether a read may return the number 1 as the text `"1"`. Otherwise that is inferred for JSON.
    pub numbers_as_text: bool,
    /// Whether the verdict is unknown if reading the history needs any option that was not given.
    pub strict: bool,
    /// Whether the results of what is valid may say no more than that. A long history is then judged faster.
    pub verdicts_only: bool,
    /// Is told the verdict on each key, of models that have keys, as soon as it is known.
    pub on_key: Option<OnKey<'a>>,
    /// Is called when transactions show no anomaly and a long search for their order begins. A caller that stops
    /// waiting after that can report [`NOT_RULED_OUT`].
    pub on_search: Option<&'a dyn Fn()>,
}

/// What a model leaves open: the options that threads can share.
struct Settings {
    /// Whether only the final reads have to be right.
    is_eventual: bool,
    strict_nil: bool,
    initial: Value,
    total: Option<i128>,
    overdrafts: bool,
    verdicts_only: bool,
}

impl Settings {
    fn new(options: &Options<'_>) -> Settings {
        Settings {
            is_eventual: false,
            strict_nil: options.strict_nil,
            initial: options.initial.clone(),
            total: options.total,
            overdrafts: options.overdrafts,
            verdicts_only: options.verdicts_only,
        }
    }
}

impl NamedModel {
    /// Judges a history by this model alone.
    ///
    /// The verdict is unknown if the history is not well-formed, or has operations that the model does not know:
    /// the explanation names the first one.
    pub fn check(&self, history: &History, options: &Options<'_>) -> Box<dyn Analysis> {
        if let Some(reason) = consistency::unsupported(self, options) {
            return Box::new(Judged::unknown(reason));
        }
        match self.judge {
            Judge::Whole(judge) => whole(history, judge, options),
            Judge::Transactions(write, judge) => {
                steps::judge(history, write, &Transcript::default(), |history| {
                    whole(history, judge, options)
                })
            }
            Judge::Objects(..) => self.check_transcript(&Transcript::from(history), options),
        }
    }

    /// Judges what a file says by this model alone; see [`check`](NamedModel::check). It takes less memory than a history
    /// does. Remarks tell what was taken for granted.
    pub fn check_transcript(
        &self,
        transcript: &Transcript,
        options: &Options<'_>,
    ) -> Box<dyn Analysis> {
        if let Some(reason) = consistency::unsupported(self, options) {
            return Box::new(Judged::unknown(reason));
        }
        if options.strict {
            let inferred = self
                .choices(transcript, options)
                .into_iter()
                .filter(|it| it.is_inferred);
            let missing: Vec<String> = inferred.map(|choice| choice.option).collect();
            if !missing.is_empty() {
                return Box::new(Judged::unknown(format!(
                    "--strict allows no inference, and this history needs more options; without --strict they would be: {}",
                    missing.join(" ")
                )));
            }
        }
        let questions = questions::of(self, transcript, options);
        // A result that is still in question must not be reported when the time runs out.
        let open = || questions.iter().filter(|it| it.stake != Stake::Remark);
        let options = &Options {
            on_key: options
                .on_key
                .filter(|_| open().all(|it| it.is_then_invalid)),
            on_search: options
                .on_search
                .filter(|_| open().all(|it| it.stake == Stake::Invalid)),
            ..options.clone()
        };
        let analysis = self.judge_with_ties(transcript, options);
        ambiguity::doubted(analysis, questions, self, transcript, options)
    }

    /// Returns the options of `eddy check` that select the way in which a transcript is read, quoted for a shell. They
    /// include the transcript's dialect, and what is inferred beyond `options`.
    pub fn dialect(&self, transcript: &Transcript, options: &Options<'_>) -> Vec<String> {
        let choices = self.choices(transcript, options).into_iter();
        choices.map(|choice| choice.option).collect()
    }

    fn choices(&self, transcript: &Transcript, options: &Options<'_>) -> Vec<Choice> {
        let mut choices = transcript.dialect.choices();
        match self.judge {
            Judge::Objects(..) => {
                let options = Options {
                    strict: true,
                    ..options.clone()
                };
                let objects = Objects::of(transcript, self, &options);
                choices.extend(objects.map_or(Vec::new(), |objects| objects.choices));
            }
            Judge::Transactions(write, _) => {
                choices.extend(steps::choices(transcript, write));
            }
            Judge::Whole(_) => {}
        }
        let mut seen = BTreeSet::new();
        choices.retain(|choice| seen.insert(choice.option.clone()));
        choices
    }

    /// Judges a transcript in which operations may have ended and begun at the same time.
    fn judge_with_ties(&self, transcript: &Transcript, options: &Options<'_>) -> Box<dyn Analysis> {
        let Some(line) = transcript
            .guess
            .filter(|_| consistency::needs_real_time(options))
        else {
            return self.judge_transcript(transcript, options);
        };
        // A key that is invalid only because of a guess is not reported.
        let options = Options {
            on_key: None,
            on_search: None,
            ..options.clone()
        };
        let judged = self.judge_transcript(transcript, &options);
        let is_wrong = |judged: &dyn Analysis| judged.verdict() == Verdict::Invalid;
        if !is_wrong(&*judged)
            || is_wrong(&*self.judge_transcript(&transcript.without_guesses(), &options))
        {
            return judged;
        }
        Box::new(Judged::unknown(format!(
            "the verdict depends on what came first of operations of several clients that ended and began at the same \
             time, as in line {line}: more precise times would decide it"
        )))
    }

    fn judge_transcript(
        &self,
        transcript: &Transcript,
        options: &Options<'_>,
    ) -> Box<dyn Analysis> {
        let mut notes = transcript.notes().to_vec();
        let mut doubt = transcript.doubt.clone();
        // A history in doubt must not be reported as valid when the time runs out.
        let options = &Options {
            on_search: options.on_search.filter(|_| doubt.is_none()),
            ..options.clone()
        };
        let analysis = match (&transcript.obstacle, &self.judge) {
            (Some(obstacle), _) => Box::new(Judged::unknown(obstacle.clone())),
            (None, Judge::Whole(judge)) => {
                whole(&transcript.to_history_of_answers(), *judge, options)
            }
            (None, Judge::Transactions(write, judge)) => {
                let history = transcript.to_history_of_answers();
                steps::judge(&history, write, transcript, |history| {
                    whole(history, *judge, options)
                })
            }
            (None, Judge::Objects(judge, search)) => {
                self.objects(transcript, *judge, *search, options, &mut notes, &mut doubt)
            }
        };
        // Operations with an unknown answer were checked as indeterminate, so a violation holds whatever it means. The
        // exception is a check of the final reads, which changes if some of them are left out.
        let needs_final_reads = self.name == "log"
            || (options.consistency.iter()).any(|name| consistency::is_eventual(self, name));
        let analysis = match doubt {
            Some(doubt) if analysis.verdict() != Verdict::Invalid || needs_final_reads => {
                Box::new(Judged::unknown(doubt))
            }
            _ => analysis,
        };
        match notes.is_empty() {
            true => analysis,
            false => Box::new(Noted(notes, analysis)),
        }
    }

    fn objects(
        &self,
        transcript: &Transcript,
        judge: JudgeObject,
        search: Option<JudgeTogether>,
        options: &Options<'_>,
        notes: &mut Vec<String>,
        doubt: &mut Option<String>,
    ) -> Box<dyn Analysis> {
        let objects = match Objects::of(transcript, self, options) {
            Ok(objects) => objects,
            Err(unknown) => return unknown,
        };
        *doubt = doubt.take().or(objects.doubt.clone());
        notes.extend_from_slice(&objects.notes);
        notes.extend(
            transcript
                .lacks_invocations
                .then(|| WITHOUT_REAL_TIME.to_owned()),
        );
        if objects.len() == 0 && objects.without_key.is_none() {
            return Box::new(nothing());
        }
        let Some(search) = search.filter(|_| consistency::is_weaker(options)) else {
            return each_object(&objects, judge, &Settings::new(options), options.on_key);
        };
        let weaker = Weaker {
            model: self,
            objects: &objects,
            judge,
            search,
            options,
            lacks_invocations: transcript.lacks_invocations,
            linearizable: OnceCell::new(),
        };
        weaker.check()
    }
}

const WITHOUT_REAL_TIME: &str = "the history has completions only, so it was checked without real time; if its entries say when \
     operations began and ended, name these fields with --field start=NAME and --field end=NAME or duration=NAME";

/// The verdict on a history with an operation that the model does not have.
fn unknown_operation(index: usize, name: &str, model: &str, known: &[&str]) -> Judged {
    Judged::unknown(format!(
        "operation {index} is called {name:?}, and the operations of {model} are {}: if it is one of these, say which, as \
         in {}",
        known.join(", "),
        option("operation", known[0], name)
    ))
}

fn nothing() -> Judged {
    Judged::unknown("the history has no operations, so nothing was tested")
}

/// Judges all operations together.
fn whole(history: &History, judge: JudgeWhole, options: &Options<'_>) -> Box<dyn Analysis> {
    let mut clients = history.clients().peekable();
    if clients.peek().is_none() {
        return Box::new(nothing());
    }
    // Completions alone tell what was done, and not when.
    let has_times = clients.any(|operation| operation.kind == Kind::Invoke);
    if let Err(not_well_formed) = history.well_formed()
        && has_times
    {
        return Box::new(not_well_formed);
    }
    let analysis = judge(history, options);
    match has_times {
        true => analysis,
        false => Box::new(Noted(vec![WITHOUT_REAL_TIME.to_owned()], analysis)),
    }
}
