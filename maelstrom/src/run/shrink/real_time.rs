//! Shrinks a failing test that runs in real time rather than in simulation. To *shrink* a test is to search for a
//! smaller test that fails in the same way.
//!
//! A real-time run cannot be replayed exactly. The search therefore runs each smaller test, called a *candidate*, up to
//! [`TRIALS`] times. It keeps the candidate if [`REQUIRED_FAILURES`] of those runs reproduce the failure.
//!
//! The search is greedy, and always continues from the last candidate that it kept. Each new candidate changes one
//! option: it has fewer faults, nodes or clients, a shorter time limit, a lower rate or no latency.
//!
//! Finally, the search *confirms* the smallest kept candidate: it reruns the candidate with fresh seeds, and computes a
//! [`lower_bound`] on the failure rate. If all of these runs pass, the search falls back to the next larger candidate.
//!
//! The option `--shrink-for` limits the duration of the search. The search stops early if the next run would probably
//! exceed that limit. It estimates the duration of a run from the last candidate that it kept.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use super::confidence::lower_bound;
use super::print_progress;
use crate::Workbench;
use crate::run::console::print_fitted;
use crate::run::perform_run;
use crate::seed::Seed;
use crate::simulation::Run;
use crate::simulation::is_same_failure;
use crate::spec::values::Concurrency;
use crate::spec::{TestConfig, TestSpec, Verbosity};
use eddy_harness::cluster::host::Cancellation;
use eddy_harness::tools::text::counted;

/// The maximum number of runs per candidate.
const TRIALS: u64 = 3;

/// A candidate is kept once this many of its runs have failed.
const REQUIRED_FAILURES: u64 = 2;

/// How many times the smallest test is rerun with fresh seeds, to compute the lower bound on its failure rate.
const CONFIRMATION_TRIALS: u64 = 5;

/// The confidence level of the lower bound on the failure rate.
const CONFIDENCE: f64 = 0.95;

/// The default value of `--shrink-for`.
const DEFAULT_SEARCH_TIME_LIMIT_SECS: u64 = 300;

/// Searches for the smallest test that fails in the same way as `original_run`, and prints the outcome. `spec` and
/// `seed` are the test and the seed of the original run. Returns the last failing run of the smallest test, or `None`
/// if no smaller test was found.
pub(crate) fn shrink_real_time(
    spec: &TestSpec,
    seed: Seed,
    original_run: &Run,
    search_time_limit_secs: Option<u64>,
    workbench: &Workbench,
) -> Option<Run> {
    let seconds = search_time_limit_secs.unwrap_or(DEFAULT_SEARCH_TIME_LIMIT_SECS);
    // Cap the limit, so that adding it to the current time cannot overflow.
    let deadline = Instant::now() + Duration::from_secs(seconds.min(u32::MAX.into()));
    let mut search = Search {
        original_failures: original_run.results().failures(),
        original_faults: faults_cited_as_causes(original_run),
        seed,
        deadline,
        run_duration: original_run.history().end(),
        cancellation: spec.session.cancellation.clone(),
        total_runs: 0,
    };
    print_progress(&format!(
        "looking for the smallest test that fails with {}, for {seconds} s (--shrink-for): a smaller test must fail \
         in {REQUIRED_FAILURES} of {TRIALS} runs",
        Vec::from_iter(search.original_failures.iter().cloned()).join(", "),
    ));
    // The candidates that failed often enough, from largest to smallest.
    let mut kept_candidates: Vec<KeptCandidate> = Vec::new();
    loop {
        let smallest = kept_candidates.last().map_or(spec, |last| &last.spec);
        match search.find_smaller(smallest, workbench) {
            Some(candidate) => kept_candidates.push(candidate),
            None => break,
        }
    }
    let confirmed_candidate = confirm_smallest(kept_candidates, |candidate| {
        search.run_duration = candidate.trials.longest_duration;
        search.run_confirmation_trials(&candidate.spec)
    });
    match confirmed_candidate {
        Some((candidate, trials)) => {
            print_fitted(&format!("\n{}", search.outcome_message(&trials, true)));
            trials.last_failure.or(candidate.trials.last_failure)
        }
        None => {
            search.run_duration = original_run.history().end();
            let trials = search.run_confirmation_trials(spec);
            print_fitted(&format!("\n{}", search.outcome_message(&trials, false)));
            None
        }
    }
}

/// A smaller test that reproduced the failure often enough, and the results of its runs.
struct KeptCandidate {
    spec: TestSpec,
    trials: Trials,
}

/// Reruns the candidates with fresh seeds, smallest first. Returns the first candidate that fails again, together with
/// the results of its reruns. If no time is left to rerun a candidate, that candidate is returned unconfirmed.
///
/// The search tries many tests, so some of them reproduce the failure only by chance. Rerunning filters those out.
fn confirm_smallest<T>(
    candidates: Vec<T>,
    mut rerun: impl FnMut(&T) -> Trials,
) -> Option<(T, Trials)> {
    candidates.into_iter().rev().find_map(|candidate| {
        let trials = rerun(&candidate);
        if trials.count > 0 && trials.failed == 0 {
            print_progress(&trials.summary());
            return None;
        }
        Some((candidate, trials))
    })
}

/// Returns the kinds of fault, such as `partition`, that Eddy's diagnosis blames for the failure of `run`.
fn faults_cited_as_causes(run: &Run) -> BTreeSet<String> {
    let explanation = run.results().diagnosis();
    explanation.map_or_default(|explanation| explanation.faults(run.history()))
}

/// The state of the search for the smallest test.
struct Search {
    /// The names of the anomalies, or of the failed checks, in the original run.
    original_failures: BTreeSet<String>,
    /// The kinds of fault that caused the original failure. A failure that is caused by another kind of fault does not
    /// count as a reproduction.
    original_faults: BTreeSet<String>,
    seed: Seed,
    deadline: Instant,
    /// The estimated duration of one run.
    run_duration: Duration,
    cancellation: Cancellation,
    total_runs: u64,
}

/// The results of running one test several times.
#[derive(Default)]
struct Trials {
    count: u64,
    failed: u64,
    /// The last run that failed.
    last_failure: Option<Run>,
    /// How long the longest run took.
    longest_duration: Duration,
}

impl Trials {
    fn has_enough_failures(&self) -> bool {
        self.failed >= REQUIRED_FAILURES
    }

    fn summary(&self) -> String {
        let decision = if self.has_enough_failures() {
            "kept"
        } else {
            "not kept"
        };
        format!("failed {} of {} times, {decision}", self.failed, self.count)
    }
}

impl Search {
    fn has_time_for(&self, runs: u64) -> bool {
        self.cancellation.check().is_ok()
            && Instant::now() + self.run_duration * runs as u32 <= self.deadline
    }

    /// Returns the first test smaller than `spec` that fails often enough. Returns `None` if there
    /// is no such test, or if time runs out.
    fn find_smaller(&mut self, spec: &TestSpec, workbench: &Workbench) -> Option<KeptCandidate> {
        for (change, options) in smaller_tests(spec) {
            let Ok(candidate) = options.resolve(workbench) else {
                continue;
            };
            // There must be time for this candidate's runs, plus at least one confirmation run.
            if !self.has_time_for(REQUIRED_FAILURES + 1) {
                return None;
            }
            let trials = self.run_trials(&candidate);
            print_progress(&format!("{change}: {}", trials.summary()));
            if trials.has_enough_failures() {
                self.run_duration = trials.longest_duration;
                return Some(KeptCandidate {
                    spec: candidate,
                    trials,
                });
            }
        }
        None
    }

    /// Runs a candidate until it has failed [`REQUIRED_FAILURES`] times. Stops early if the remaining trials are too
    /// few to produce that many failures.
    fn run_trials(&mut self, spec: &TestSpec) -> Trials {
        let mut trials = Trials::default();
        while self.cancellation.check().is_ok()
            && !trials.has_enough_failures()
            && trials.failed + (TRIALS - trials.count) >= REQUIRED_FAILURES
        {
            let seed_offset = trials.count;
            self.run_trial(spec, seed_offset, &mut trials);
        }
        trials
    }

    /// Runs the smallest test [`CONFIRMATION_TRIALS`] times, with seeds that the search did not use. Stops early if
    /// time runs out.
    fn run_confirmation_trials(&mut self, spec: &TestSpec) -> Trials {
        let mut trials = Trials::default();
        if self.has_time_for(1) {
            print_progress(&format!(
                "running the smallest test {CONFIRMATION_TRIALS} times, from other seeds"
            ));
        }
        while self.has_time_for(1) && trials.count < CONFIRMATION_TRIALS {
            let seed_offset = TRIALS + trials.count;
            self.run_trial(spec, seed_offset, &mut trials);
        }
        trials
    }

    /// Returns a line with the outcome of the search and the confidence bound on the failure rate.
    fn outcome_message(&self, trials: &Trials, found_smaller_test: bool) -> String {
        let runs = counted(self.total_runs as usize, "run");
        let mut outcome = if found_smaller_test {
            format!("SHRUNK in {runs}.")
        } else if self.total_runs == 0 {
            format!(
                "NOT SHRUNK: there was no time to try smaller tests, since a run takes {:.0} s; allow more \
                 with --shrink-for.",
                self.run_duration.as_secs_f64()
            )
        } else {
            format!("NOT SHRUNK: no smaller test failed often enough, in {runs}.")
        };
        if self.cancellation.check().is_err() {
            outcome += " The search was interrupted.";
        }
        let Trials { count, failed, .. } = trials;
        if *count == 0 && found_smaller_test {
            outcome += " There was no time to confirm the smallest test with other seeds.";
        } else if *count > 0 && *failed == 0 {
            outcome += &format!(
                " The test passed {count} more runs, so the failure is rare; --simulate --seeds 200 can find a seed \
                 that replays it."
            );
        } else if *count > 0 {
            outcome += &format!(
                " The {}test failed {failed} of {count} times; with {:.0} % confidence it fails in at least \
                 {:.0} % of runs",
                if found_smaller_test { "smallest " } else { "" },
                100.0 * CONFIDENCE,
                100.0 * lower_bound(*failed, *count, 1.0 - CONFIDENCE)
            );
        }
        outcome
    }

    fn run_trial(&mut self, spec: &TestSpec, seed_offset: u64, trials: &mut Trials) {
        self.total_runs += 1;
        trials.count += 1;
        let seed = Seed(self.seed.0.wrapping_add(seed_offset));
        let start_time = Instant::now();
        // A run that aborts differs from the original failure, so it does not count as a reproduction.
        let run = perform_run(spec, seed, Verbosity::Quiet).ok();
        let Some(finished) = run.filter(|run| run.abort_cause().is_none()) else {
            return;
        };
        trials.longest_duration = trials.longest_duration.max(start_time.elapsed());
        let failures = finished.results().failures();
        let faults = faults_cited_as_causes(&finished);
        if is_same_failure(
            [&failures, &self.original_failures],
            [&faults, &self.original_faults],
        ) {
            trials.failed += 1;
            trials.last_failure = Some(finished);
        }
    }
}

/// Returns the candidates to try after `spec`, as `(description, options)` pairs. Each candidate reduces one option of
/// `spec`. Larger reductions come first.
fn smaller_tests(spec: &TestSpec) -> Vec<(String, TestConfig)> {
    let options = &spec.config;
    let settings = &spec.settings;
    let mut candidates = Vec::new();
    let mut add_candidate = |change: String, edit: &dyn Fn(&mut TestConfig)| {
        let mut options = options.clone();
        edit(&mut options);
        candidates.push((change, options));
    };
    for limit in smaller_values(settings.time_limit.as_secs()) {
        add_candidate(format!("{limit} s"), &|options| {
            options.time_limit = Some(limit)
        });
    }
    let faults = options.faults();
    for fault in &faults {
        let mut remaining_faults = faults.clone();
        remaining_faults.retain(|name| name != fault);
        add_candidate(format!("without the fault {fault}"), &|options| {
            options.nemesis = Some(remaining_faults.clone());
        });
    }
    for count in smaller_values(settings.nodes.len() as u64) {
        add_candidate(counted(count as usize, "node"), &|options| {
            options.node_count = None;
            options.nodes = None;
            options.nodes_file = None;
            options.node = settings.nodes[..count as usize].to_vec();
        });
    }
    for count in smaller_values(settings.concurrency as u64) {
        add_candidate(counted(count as usize, "client"), &|options| {
            options.concurrency = Some(Concurrency::total(count as usize));
        });
    }
    if !settings.latency.is_zero() {
        add_candidate("no latency".to_owned(), &|options| {
            options.latency = None;
            options.latency_dist = None;
        });
    }
    if settings.rate >= 2.0 && spec.workload.derived_rate(settings).is_none() {
        let rate = (settings.rate / 2.0).floor();
        add_candidate(format!("{rate} operations per second"), &|options| {
            options.rate = Some(rate)
        });
    }
    candidates
}

/// Returns the smaller values to try: `number / 2` and `number - 1`. Zero and duplicates are omitted.
fn smaller_values(number: u64) -> Vec<u64> {
    let mut values = vec![number / 2, number.saturating_sub(1)];
    values.dedup();
    values.retain(|&value| value > 0);
    values
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_candidate_reduces_one_option() {
        let words = "--bin node -w broadcast --node-count 5 --nemesis partition,kill --latency 10 \
                     --rate 100 --time-limit 20";
        let spec = TestSpec::example(words).unwrap();
        let (changes, mut configs): (Vec<_>, Vec<_>) = smaller_tests(&spec).into_iter().unzip();
        assert_eq!(
            changes,
            [
                "10 s",
                "19 s",
                "without the fault partition",
                "without the fault kill",
                "2 nodes",
                "4 nodes",
                "2 clients",
                "4 clients",
                "no latency",
                "50 operations per second",
            ]
        );
        // Index 4 is the candidate "2 nodes".
        let spec = configs.remove(4).resolve(&Workbench::new()).unwrap();
        assert_eq!(spec.settings.nodes, ["n0", "n1"]);
    }

    #[test]
    fn unreproducible_candidate_is_discarded() {
        // In this test, a candidate is just a number, which says how many reruns will fail. The candidates are listed
        // from the largest test to the smallest.
        let rerun = |&failed: &u64| Trials {
            count: CONFIRMATION_TRIALS,
            failed,
            ..Trials::default()
        };
        let chosen_candidate =
            |candidates: Vec<u64>| confirm_smallest(candidates, rerun).map(|(failed, _)| failed);
        assert_eq!(chosen_candidate(vec![5, 3, 0, 0]), Some(3));
        assert_eq!(chosen_candidate(vec![5, 1]), Some(1));
        assert_eq!(chosen_candidate(vec![0, 0]), None);
    }

    #[test]
    fn smaller_values_are_positive_and_distinct() {
        assert!(smaller_values(0).is_empty());
        assert!(smaller_values(1).is_empty());
        assert_eq!(smaller_values(2), [1]);
        assert_eq!(smaller_values(9), [4, 8]);
    }
}
