//! The combinations of consistency models and options that `eddy check` accepts for a data model,
//! such as `register` or `queue`.

use std::sync::LazyLock;

use rand::RngExt;
use rand::seq::IndexedRandom;
use rand_chacha::ChaCha8Rng;

use crate::edn::Value;
use crate::external::models::consistency::unsupported_option_error;
use crate::external::models::{CasReturns, Checker, Keys, NamedModel, Options, consistency_names};

/// The value that `--initial` sets. No client writes it.
pub(super) const INITIAL_VALUE: i64 = 9;

/// Sets one option.
type Setter = fn(&NamedModel, &mut Options<'static>);

/// One setter for each value of each option that can change a verdict. If [`Options`] gains a
/// field, [`describe`] fails to compile, as a reminder to extend this list.
const OPTION_SETTERS: [Setter; 13] = [
    |model, options| {
        options.initial = match model.name {
            "list-append" => Value::vector([INITIAL_VALUE]),
            _ => INITIAL_VALUE.into(),
        }
    },
    |_, options| options.strict_nil = true,
    |_, options| options.total = Some(10),
    |_, options| options.overdrafts = true,
    |_, options| options.keys = Some(Keys::Field),
    |_, options| options.keys = Some(Keys::Value),
    |_, options| options.keys = Some(Keys::None),
    |_, options| options.increments_return_sums = Some(true),
    |_, options| options.increments_return_sums = Some(false),
    |_, options| options.cas_returns = Some(CasReturns::Found),
    |_, options| options.cas_returns = Some(CasReturns::Left),
    |_, options| options.cas_returns = Some(CasReturns::Version),
    |_, options| options.numbers_as_text = true,
];

/// The consistency models for which non-transactional objects have a dedicated checker.
const OBJECT_CONSISTENCY_MODELS: [&str; 4] =
    ["linearizable", "sequential", "serializable", "eventual"];

static CONSISTENCY_NAMES: LazyLock<Vec<&str>> = LazyLock::new(consistency_names);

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
        // `--strict` has no setter. It only turns verdicts into unknown, and the tests in module
        // `forms` cover it.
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
    for name in CONSISTENCY_NAMES.iter().map(Some).chain([None]) {
        let base_options = Options {
            consistency: Vec::from_iter(name.map(|name| name.to_string())),
            ..Options::default()
        };
        for set_option in OPTION_SETTERS {
            let mut options = base_options.clone();
            set_option(model, &mut options);
            combinations.push(options);
        }
        combinations.push(base_options);
    }
    combinations.retain(|options| unsupported_option_error(model, options).is_none());
    combinations
}

/// Samples up to two consistency models and any number of options, keeping those that the data
/// model `model` accepts.
pub(super) fn sample(model: &NamedModel, rng: &mut ChaCha8Rng) -> Options<'static> {
    let mut options = Options::default();
    let mut apply_if_supported = |change: &dyn Fn(&mut Options<'static>)| {
        let mut changed_options = options.clone();
        change(&mut changed_options);
        if unsupported_option_error(model, &changed_options).is_none() {
            options = changed_options;
        }
    };
    for probability in [0.9, 0.1] {
        let uses_object_consistency =
            matches!(model.checker, Checker::Objects(..)) && rng.random_bool(0.7);
        let name = *if uses_object_consistency {
            &OBJECT_CONSISTENCY_MODELS[..]
        } else {
            &CONSISTENCY_NAMES
        }
        .choose(rng)
        .unwrap();
        if rng.random_bool(probability) {
            apply_if_supported(&|options| options.consistency.push(name.to_owned()));
        }
    }
    for set_option in OPTION_SETTERS.iter().filter(|_| rng.random_bool(0.2)) {
        apply_if_supported(&|options| set_option(model, options));
    }
    options
}
