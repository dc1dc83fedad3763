//! Checks the claims that every challenge makes, for safety and for progress.
//!
//! A challenge's `claims.rs` describes its solutions and their limits in a [`Challenge`], and calls
//! [`claim_tests!`](crate::claim_tests). The faults that the solutions tolerate come from the tables in
//! `docs/guarantees.md`. The checks also send odd requests, and damage replies.

pub mod backlog;
pub mod broken_replies;
mod challenge;
pub mod clients;
pub mod combined_faults;
pub mod crashes;
pub mod delivery;
pub mod gray_failures;
pub mod large_clusters;
pub mod lasting_fault;
mod late_disk;
mod limits;
pub mod maelstrom_options;
pub mod no_trace;
pub mod odd_requests;
mod options;
pub mod preconditions;
pub mod sentences;
pub mod slow_network;
mod slow_node;
pub mod start;
pub mod table;

use std::time::Duration;

use eddy_harness::simulation::ms;
use eddy_harness::steering::{Command, Schedule, ScheduledCommand};

pub use self::challenge::{
    Challenge, MakeNode, QueueLoads, SYNC_TIME, Solution, Step, WriteAndRead,
};
pub use self::limits::Limits;
pub use self::options::Options;

/// Declares a test for each check that applies to a challenge. The arguments are a [`Challenge`], and the list of the
/// [preconditions](preconditions::Precondition) that it meets. One of the tests fails if that list is wrong.
#[macro_export]
macro_rules! claim_tests {
    ($challenge:expr $(, [$($precondition:ident),* $(,)?])? $(,)?) => {
        #[test]
        fn listed_preconditions_are_those_that_the_challenge_meets() {
            use $crate::claims::preconditions;
            preconditions::assert_listed(&$challenge, &[$($(preconditions::Precondition::$precondition),*)?]);
        }

        $($($crate::claim_tests!($challenge => $precondition);)*)?

        $crate::claim_tests! {
            $challenge;
            table::header_matches_the_table_of_faults,
            crashes::table_of_crashes_has_numbers_if_the_workload_has_writes,
            clients::clients_keep_the_contract_in_a_swarm_and_its_recovery_check,
            broken_replies::reply_that_is_always_broken_fails_the_run_and_is_the_headline,
            #[ignore = "slow"]
            maelstrom_options::every_solution_is_valid_within_its_limits,
            #[ignore = "slow"]
            lasting_fault::simple_solution_serves_during_and_after_each_fault,
            #[ignore = "slow"]
            combined_faults::simple_solution_stays_safe_and_recovers,
            #[ignore = "slow"]
            no_trace::hardened_solution_is_as_fast_and_cheap_a_minute_after_a_fault,
            #[ignore = "slow"]
            backlog::tasks_do_not_pile_up_after_a_burst,
            #[ignore = "slow"]
            backlog::tasks_pile_up_only_where_stated_while_clients_keep_sending,
            #[ignore = "slow"]
            odd_requests::odd_value_in_any_field_halts_no_solution,
            #[ignore = "stores and audits each step from several seeds: make mutants"]
            sentences::sentences_about_every_step_are_true_on_demand,
        }
    };
    ($challenge:expr => RunsOnMaelstrom) => {
        $crate::claim_tests! {
            $challenge;
            start::no_step_sends_a_message_before_maelstrom_is_ready,
        }
    };
    ($challenge:expr => HasDataModel) => {
        $crate::claim_tests! {
            $challenge;
            broken_replies::replies_that_break_only_in_the_recovery_check_are_the_headline,
        }
    };
    ($challenge:expr => HasWrites) => {
        $crate::claim_tests! {
            $challenge;
            clients::clients_keep_the_contract_under_aimed_crashes,
        }
    };
    ($challenge:expr => RepliesWithIntegers) => {
        $crate::claim_tests! {
            $challenge;
            broken_replies::integer_out_of_range_fails_the_run,
        }
    };
    ($challenge:expr => SendsPeerRequests) => {
        $crate::claim_tests! {
            $challenge;
            #[ignore = "slow"]
            odd_requests::client_that_imitates_a_node_is_refused_and_halts_no_solution,
        }
    };
    ($challenge:expr => SurvivesCrashes) => {
        $crate::claim_tests! {
            $challenge;
            #[ignore = "slow"]
            crashes::every_solution_survives_its_number_of_crashes,
        }
    };
    ($challenge:expr => BreaksUnderCrashes) => {
        $crate::claim_tests! {
            $challenge;
            #[ignore = "slow"]
            crashes::one_more_crash_breaks_every_solution,
        }
    };
    ($challenge:expr => FailsOver) => {
        $crate::claim_tests! {
            $challenge;
            #[ignore = "slow"]
            gray_failures::majority_serves_beside_a_slow_or_half_connected_node_where_stated,
        }
    };
    ($challenge:expr => RepliesFromMemory) => {
        $crate::claim_tests! {
            $challenge;
            delivery::writes_spread_among_healthy_nodes_in_the_stated_time,
            delivery::node_that_stops_forwarding_fails_under_each_fault,
        }
    };
    ($challenge:expr; $($(#[$attribute:meta])* $module:ident::$check:ident,)+) => {
        $(
            #[test]
            $(#[$attribute])*
            fn $check() {
                $crate::claims::$module::$check(&$challenge);
            }
        )+
    };
}

// `docs/guarantees.md` states the conditions of these tests. Keep it up to date with them.

/// The highest mean latency. The tests of Maelstrom's options cover slow networks.
const MAX_LATENCY: Duration = ms(20);

/// The operations per second of [`Challenge::light_load`].
const RATE: f64 = 20.0;

fn node_names(count: usize) -> Vec<String> {
    (0..count).map(|index| format!("n{index}")).collect()
}

fn schedule(mut timeline: Vec<(Duration, Command)>) -> Schedule {
    timeline.sort_by_key(|(at, _)| *at);
    Schedule::new(
        timeline
            .into_iter()
            .map(|(at, command)| ScheduledCommand { at, command }),
    )
}

fn cut(senders: &[String], receivers: &[String], one_way: bool) -> Command {
    Command::Cut {
        groups: vec![senders.to_vec(), receivers.to_vec()],
        one_way,
    }
}
