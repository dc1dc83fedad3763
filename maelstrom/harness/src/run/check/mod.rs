//! Re-exports the [checkers](eddy_checkers::check), and adds the analysis of a whole run. That analysis depends on the
//! run's workload and settings.

mod abort;
mod breach;
pub mod evidence;
pub(crate) mod exchange;
pub(crate) mod explanation;
mod guard;
#[doc(hidden)]
pub mod lookup;
mod nodes;
pub mod results;
mod rules;
#[doc(hidden)]
pub mod service;
pub mod set_full;
pub(crate) mod silence;
#[doc(hidden)]
pub mod staleness;
mod stored_timeouts;
mod timeouts;

#[cfg(test)]
mod tests;

#[doc(hidden)]
pub use abort::AbortCause;
#[doc(hidden)]
pub use breach::Breach;
pub use eddy_checkers::check::*;
#[doc(hidden)]
pub use exchange::Exchange;
pub use results::{Results, check};
#[doc(hidden)]
pub use rules::PassRules;
#[doc(hidden)]
pub use timeouts::Timeouts;
