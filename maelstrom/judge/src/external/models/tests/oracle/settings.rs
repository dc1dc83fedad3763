//! The combinations of consistency models and options that `eddy check` accepts for a model.

use std::sync::LazyLock;

use rand::RngExt;
use rand::seq::IndexedRandom;
use rand_chacha::ChaCha8Rng;

use crate::edn::Value;
use crate::external::models::consistency::unsupported;
use crate::external::models::{CasReturns, Checker, Keys, NamedModel, Options, consistency_names};

/// The value that `--initial` sets. No client writes it.
pub(super) const INITIAL: i64 = 9;

/// Sets one option.
type Setter = fn(&NamedModel, &mut Options<'static>);

/// Every value of every option that can change a verdict. [`describe`] fails to compile if
/// [`Options`] gains a field.
const OPTIONS: [Setter; 13] = [
    |model, it| {
        it.initial = match model.name {
            "list-append" => Value::vector([INITIAL]),
            _ => INITIAL.into(),
        }
    },
    |_, it| it.strict_nil = true,
    |_, it| it.total = Some(10),
    |_, it| it.overdrafts = true,
    |_, it| it.keys = Some(Keys::Field),
    |_, it| it.keys = Some(Keys::Value),
    |_, it| it.keys = Some(Keys::None),
    |_, it| it.increments_return_sums = Some(true),
    |_, it| it.increments_return_sums = Some(false),
    |_, it| it.cas_returns = Some(CasReturns::Found),
    |_, it| it.cas_returns = Some(CasReturns::Left),
    |_, it| it.cas_returns = Some(CasReturns::Version),
    |_, it| it.numbers_as_text = true,
];

/// The consistency models for which non-transactional objects have a dedicated checker.
const OBJECT_CONSISTENCIES: [&str; 4] = ["linearizable", "sequential", "serializable", "eventual"];

static NAMES: LazyLock<Vec<&str>> = LazyLock::new(consistency_names);

pub(super) fn describe(options: &Options<'_>) -> String {
    let Options {
        consistency,
        strict_nil,
        initial,
        total,
        overdrafts,
        keys,
        increments_return_sums: sums,
        cas_returns,
        numbers_as_text,
        verdicts_only,
        // `--strict` only turns verdicts into unknown, and the tests in module `forms` cover it.
        strict: _,
        on_key: _,
        on_search: _,
    } = options;
    format!(
        "{consistency:?}, initial {initial}, strict nil {strict_nil}, total {total:?}, overdrafts {overdrafts}, keys \
         {keys:?}, sums {sums:?}, cas {cas_returns:?}, text {numbers_as_text}, verdicts only {verdicts_only}"
    )
}

/// Returns the option sets to test. Each consistency model, including the default, appears once
/// with each supported option, and once with no other option.
pub(super) fn combinations(model: &NamedModel) -> Vec<Options<'static>> {
    let mut combinations = Vec::new();
    for name in NAMES.iter().map(Some).chain([None]) {
        let alone = Options {
            consistency: Vec::from_iter(name.map(|name| name.to_string())),
            ..Options::default()
        };
        for set in OPTIONS {
            let mut options = alone.clone();
            set(model, &mut options);
            combinations.push(options);
        }
        combinations.push(alone);
    }
    combinations.retain(|options| unsupported(model, options).is_none());
    combinations
}

/// Samples up to two consistency models and any number of options that the model accepts.
pub(super) fn sample(model: &NamedModel, rng: &mut ChaCha8Rng) -> Options<'static> {
    let mut options = Options::default();
    let mut change = |change: &dyn Fn(&mut Options<'static>)| {
        let mut changed = options.clone();
        change(&mut changed);
        if unsupported(model, &changed).is_none() {
            options = changed;
        }
    };
    for probability in [0.9, 0.1] {
        let is_usual = matches!(model.checker, Checker::Objects(..)) && rng.random_bool(0.7);
        let name = *if is_usual {
            &OBJECT_CONSISTENCIES[..]
        } else {
            &NAMES
        }
        .choose(rng)
        .unwrap();
        if rng.random_bool(probability) {
            change(&|it| it.consistency.push(name.to_owned()));
        }
    }
    for set in OPTIONS.iter().filter(|_| rng.random_bool(0.2)) {
        change(&|it| set(model, it));
    }
    options
}
