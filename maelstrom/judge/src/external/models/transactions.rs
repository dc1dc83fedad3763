//! Checks transactions over lists and registers against consistency models.
//!
//! The verdict comes from a search for a commit order that explains every read (module `exact`). A
//! `Level` is a consistency model in the form that this search uses. Elle's method, which looks for
//! dependency cycles, is used to name the anomaly where possible. It also finds anomalies in
//! histories that are too hard for the search.

use super::Options;
use super::check_result::{CheckResult, WithRemarks};
use crate::check::txn::{self, DataType, TxnAnalysis};
use crate::check::{Analysis, Verdict};
use crate::edn::Value;
use crate::external::exact::{Decision, Level, Search};
use crate::history::{History, Kind};

/// The default consistency model, under which the database must behave like a single node that
/// executes one transaction at a time.
const DEFAULT_CONSISTENCY_MODEL: &str = "strict-serializable";

/// The budget of the first part of the search, in steps per history entry. A step is a unit of
/// work, such as visiting one read. Elle's method runs only if this part finds no valid order. A
/// valid history from a real database needs fewer steps, and so skips Elle's method.
const INITIAL_STEPS_PER_ENTRY: usize = 200;

/// The number of additional steps after Elle's method, before the search gives up. They take about
/// a second, and at most 200 MB.
const EXTRA_STEPS: usize = 100_000_000;

/// The remark for a search that was stopped before it found either an anomaly or a valid order.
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
    let mut is_proven = true;
    for level in checker.levels.clone() {
        let on_search = options.on_search.filter(|_| unknown_reason.is_none());
        match checker.decide(level, on_search) {
            Ok(Decision::Holds) => {}
            Ok(Decision::OutOfSteps) => is_proven = false,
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
        None if is_proven => Box::new(ValidAnalysis(data_type)),
        None => Box::new(WithRemarks(
            vec![NOT_RULED_OUT.to_owned()],
            Box::new(ValidAnalysis(data_type)),
        )),
    }
}

struct Checker<'a> {
    history: &'a History,
    data_type: DataType,
    initial: &'a Value,
    levels: Vec<Level>,
    /// The result of Elle's method for all levels, once it has run.
    elle_analysis: Option<TxnAnalysis>,
}

impl Checker<'_> {
    /// Checks one consistency model. Returns Elle's analysis as `Err` if Elle's method finds
    /// anomalies.
    fn decide(
        &mut self,
        level: Level,
        on_search: Option<&dyn Fn()>,
    ) -> Result<Decision, Box<TxnAnalysis>> {
        let initial_step_budget = INITIAL_STEPS_PER_ENTRY * self.history.len();
        // A stronger model can be cheaper to check, and implies the requested one. Try that only
        // for registers: the reads of a list reveal the order of its writes, so the search is
        // already fast for lists.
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
                self.require_no_anomaly()?;
                return Ok(Decision::Violated(finding));
            }
            Err(decision) => return Ok(decision),
        };
        let decision = search.run(initial_step_budget);
        if search.has_unique_writes()
            && matches!(decision, Decision::Violated(_) | Decision::OutOfSteps)
        {
            self.require_no_anomaly()?;
        }
        if !matches!(decision, Decision::OutOfSteps) {
            return Ok(decision);
        }
        if let Some(on_search) = on_search.filter(|_| search.has_unique_writes()) {
            on_search();
        }
        Ok(search.run(initial_step_budget + EXTRA_STEPS))
    }

    fn holds_within_budget(&self, level: Level, step_budget: usize) -> bool {
        Search::new(self.history, self.data_type, level, self.initial)
            .is_ok_and(|mut search| matches!(search.run(step_budget), Decision::Holds))
    }

    /// Runs Elle's method unless it has already run, and returns its analysis as `Err` if it proves
    /// an anomaly.
    fn require_no_anomaly(&mut self) -> Result<(), Box<TxnAnalysis>> {
        let elle_analysis = self.elle_analysis.take().unwrap_or_else(|| {
            let levels = self.levels.iter();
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

/// The analysis of a valid history, in the same format as Maelstrom's results.
#[derive(Debug)]
struct ValidAnalysis(DataType);

impl Analysis for ValidAnalysis {
    fn verdict(&self) -> Verdict {
        Verdict::Valid
    }

    fn to_edn(&self) -> Value {
        let mut entries = vec![("valid?", Verdict::Valid.to_edn())];
        if self.0 == DataType::Register {
            let none = Value::list(Vec::<Value>::new());
            entries.extend([("anomaly-types", none), ("anomalies", Value::Nil)]);
        }
        Value::map(entries)
    }
}
