//! Checks whether a history of transactions satisfies the requested consistency models. The transactions operate on
//! either lists or registers.
//!
//! Two methods work together. The *search* (module `exact`) looks for a commit order that explains every read, and
//! normally decides the verdict. It represents a consistency model as a `Level`. *Elle's method* looks for dependency
//! cycles. It can often name the anomaly in an invalid history, and it can find anomalies in histories that are too
//! hard for the search.

use super::Options;
use super::check_result::{CheckResult, WithRemarks};
use crate::check::txn::{self, DataType, TxnAnalysis};
use crate::check::{Analysis, Verdict};
use crate::edn::Value;
use crate::external::exact::{Decision, Level, Search};
use crate::history::{History, Kind};

/// The default consistency model. It requires the database to behave like a single node that executes one transaction
/// at a time.
const DEFAULT_CONSISTENCY_MODEL: &str = "strict-serializable";

/// The search's initial budget, in steps per history entry. A step is a unit of work, such as visiting one read. Elle's
/// method runs only if the search finds no valid order within this budget. The budget is enough for a valid history
/// from a real database, so such a history does not need Elle's method.
const INITIAL_STEPS_PER_ENTRY: usize = 200;

/// If Elle's method finds no anomaly, the search continues for this many additional steps before it gives up. These
/// steps take about a second and use at most 200 MB of memory.
const EXTRA_STEPS: usize = 100_000_000;

/// The remark that accompanies the verdict if the search stopped early, without finding an anomaly or a valid order.
pub const NOT_RULED_OUT: &str = "no anomaly was found, but none was ruled out: the search for an order stopped before it finished";

pub(super) fn list_append(history: &History, options: &Options<'_>) -> Box<dyn Analysis> {
    check(history, DataType::List, options)
}

pub(super) fn rw_register(history: &History, options: &Options<'_>) -> Box<dyn Analysis> {
    check(history, DataType::Register, options)
}

fn check(history: &History, data_type: DataType, options: &Options<'_>) -> Box<dyn Analysis> {
    if !history.clients().any(|entry| entry.kind == Kind::Ok) {
        return Box::new(CheckResult::unknown(
            "no transaction succeeded, so nothing was tested",
        ));
    }
    let mut names: Vec<&str> = options.consistency.iter().map(String::as_str).collect();
    if names.is_empty() {
        names.push(DEFAULT_CONSISTENCY_MODEL);
    }
    let mut checker = Checker {
        history,
        data_type,
        initial: &options.initial,
        levels: names
            .iter()
            .filter_map(|name| Level::from_name(name))
            .collect(),
        elle_analysis: None,
    };
    let mut unknown_reason = names
        .iter()
        .find(|name| Level::from_name(name).is_none())
        .map(|name| format!("--consistency {name} is not defined for transactions"));
    let mut have_all_searches_finished = true;
    for level in checker.levels.clone() {
        // The callback `on_search` tells the caller that the history looks valid so far. Do not use it if an earlier
        // result has already made the verdict unknown.
        let on_search = options.on_search.filter(|_| unknown_reason.is_none());
        match checker.decide(level, on_search) {
            Ok(Decision::Holds) => {}
            Ok(Decision::OutOfSteps) => have_all_searches_finished = false,
            Ok(Decision::Unknown(reason)) => unknown_reason = unknown_reason.or(Some(reason)),
            Ok(Decision::Violated(finding)) => {
                return Box::new(CheckResult::invalid(
                    &finding.anomaly,
                    finding.text,
                    finding.operations,
                ));
            }
            Err(anomalies) => return anomalies,
        }
    }
    match unknown_reason {
        Some(reason) => Box::new(CheckResult::unknown(reason)),
        None if have_all_searches_finished => Box::new(ValidAnalysis(data_type)),
        None => Box::new(WithRemarks(
            vec![NOT_RULED_OUT.to_owned()],
            Box::new(ValidAnalysis(data_type)),
        )),
    }
}

struct Checker<'a> {
    history: &'a History,
    data_type: DataType,
    /// The initial value of every key.
    initial: &'a Value,
    levels: Vec<Level>,
    /// The result of Elle's method for all levels, once it has run.
    elle_analysis: Option<TxnAnalysis>,
}

impl Checker<'_> {
    /// Checks one consistency model. Returns `Err` with the analysis from Elle's method if that method finds an
    /// anomaly.
    ///
    /// `on_search` is a callback. It is called if Elle's method finds no anomaly and the long part of the search is
    /// about to begin.
    fn decide(
        &mut self,
        level: Level,
        on_search: Option<&dyn Fn()>,
    ) -> Result<Decision, Box<TxnAnalysis>> {
        let initial_step_budget = INITIAL_STEPS_PER_ENTRY * self.history.len();
        // A stronger consistency model can be cheaper to check. If it holds, the requested model holds too. Only
        // registers need this shortcut. For lists, the search is already fast, because each read reveals the order of
        // the writes.
        let cheaper_stronger_level = level
            .cheaper_stronger_level()
            .filter(|_| self.data_type == DataType::Register);
        if cheaper_stronger_level.is_some_and(|stronger_level| {
            self.holds_within_budget(stronger_level, initial_step_budget)
        }) {
            return Ok(Decision::Holds);
        }
        let mut search = match Search::new(self.history, self.data_type, level, self.initial) {
            Ok(search) => search,
            Err(Decision::Violated(finding)) => {
                // If Elle's method also finds an anomaly, return its report instead.
                self.check_with_elle()?;
                return Ok(Decision::Violated(finding));
            }
            Err(decision) => return Ok(decision),
        };
        let decision = search.run(initial_step_budget);
        // Elle's method assumes that no value is written to the same key twice.
        if search.has_unique_writes()
            && matches!(decision, Decision::Violated(_) | Decision::OutOfSteps)
        {
            self.check_with_elle()?;
        }
        if !matches!(decision, Decision::OutOfSteps) {
            return Ok(decision);
        }
        if let Some(on_search) = on_search.filter(|_| search.has_unique_writes()) {
            on_search();
        }
        // The budget is a total, which includes the steps that the search has already taken.
        Ok(search.run(initial_step_budget + EXTRA_STEPS))
    }

    fn holds_within_budget(&self, level: Level, step_budget: usize) -> bool {
        Search::new(self.history, self.data_type, level, self.initial)
            .is_ok_and(|mut search| matches!(search.run(step_budget), Decision::Holds))
    }

    /// Runs Elle's method, or reuses the result of an earlier run. Returns the analysis as `Err` if it proves an
    /// anomaly.
    fn check_with_elle(&mut self) -> Result<(), Box<TxnAnalysis>> {
        let elle_analysis = self.elle_analysis.take().unwrap_or_else(|| {
            let levels = self.levels.iter();
            // Elle's method does not support every consistency model. Replace each level with the strongest supported
            // model that the level implies.
            let names: Vec<String> = levels
                .map(|level| level.implied_elle_model.to_owned())
                .collect();
            match self.data_type {
                DataType::List => txn::list_append::check(self.history, &names),
                DataType::Register => txn::rw_register::check_in_real_time(self.history, &names),
            }
        });
        if elle_analysis.proves_anomaly() {
            return Err(Box::new(elle_analysis));
        }
        self.elle_analysis = Some(elle_analysis);
        Ok(())
    }
}

/// The analysis of a valid history. Its EDN has the same format as Maelstrom's results.
#[derive(Debug)]
struct ValidAnalysis(DataType);

impl Analysis for ValidAnalysis {
    fn verdict(&self) -> Verdict {
        Verdict::Valid
    }

    fn to_edn(&self) -> Value {
        let mut entries = vec![("valid?", Verdict::Valid.to_edn())];
        if self.0 == DataType::Register {
            let empty_list = Value::list(Vec::<Value>::new());
            entries.extend([("anomaly-types", empty_list), ("anomalies", Value::Nil)]);
        }
        Value::map(entries)
    }
}
