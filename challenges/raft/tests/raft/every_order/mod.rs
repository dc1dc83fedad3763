//! Exhaustive search of founding and admission on three servers, from their first start.
//!
//! Any message may be delayed for any time, lost or duplicated, and any one server may lose its disk at any moment. Only
//! the number of election timeouts is limited. It takes two to elect two leaders, which is the scope of `make sim`. That
//! search has millions of states, so an ordinary test run allows only one timeout.
//!
//! Eddy's `explore` runs each schedule from its beginning, and cannot exhaust this scope, because the first roll call
//! alone has twelve concurrent messages. This search visits each *state* once instead.
//!
//! No term may have two leaders, no committed entries may differ, and no two servers may belong to different clusters.

mod search;
mod server;

use raft::StartMode::{self, Found, Infer, Rejoin};

use self::search::{Scope, search};

fn assert_founded_once(first_starts: [StartMode; 3], replacement: StartMode) {
    let is_long_run = std::env::var_os("EDDY_SIM_REPORT").is_some();
    let scope = Scope {
        first_starts,
        replacement,
        timeouts: if is_long_run { 2 } else { 1 },
    };
    let coverage = search(&scope).unwrap_or_else(|violation| panic!("{violation}"));
    eprintln!("{scope:?}: {coverage:?}");
    assert!(coverage.states_with_replacement > 0, "{coverage:?}");
}

#[test]
#[ignore = "an exhaustive search"]
fn cluster_is_founded_once_without_a_start_mode() {
    assert_founded_once([Infer; 3], Infer);
}

#[test]
#[ignore = "an exhaustive search"]
fn cluster_is_founded_once_with_the_documented_procedure() {
    assert_founded_once([Found; 3], Rejoin);
}

#[test]
#[ignore = "an exhaustive search"]
fn cluster_is_founded_once_if_only_a_quorum_is_told_to() {
    assert_founded_once([Found, Found, Infer], Infer);
}

/// The operator wrongly claims that a replacement is a founder. This shows that the search can fail.
#[test]
#[ignore = "an exhaustive search"]
fn replacement_that_is_told_to_found_is_caught() {
    let scope = Scope {
        first_starts: [Found; 3],
        replacement: Found,
        timeouts: 2,
    };
    let violation = search(&scope).expect_err("the replacement contradicts its lost disk");
    assert!(violation.contains("loses its disk"), "{violation}");
}
