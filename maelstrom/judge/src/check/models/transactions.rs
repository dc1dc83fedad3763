//! Transactions over lists and registers, held to consistency models.

use super::Settings;
use crate::check::{Analysis, txn};
use crate::history::History;

/// The consistency model by default: that of a single copy of the data that executes one transaction at a time.
const DEFAULT: &str = "strict-serializable";

pub(super) fn list_append(history: &History, settings: &Settings) -> Box<dyn Analysis> {
    Box::new(txn::list_append::check(history, &models(settings)))
}

pub(super) fn rw_register(history: &History, settings: &Settings) -> Box<dyn Analysis> {
    Box::new(txn::rw_register::check_in_real_time(
        history,
        &models(settings),
    ))
}

fn models(settings: &Settings) -> Vec<String> {
    match settings.consistency.is_empty() {
        true => vec![DEFAULT.to_owned()],
        false => settings.consistency.clone(),
    }
}
