//! The official targets of a test that is run with a challenge's official options.

use super::harness::Task;
use super::options::TestPlan;
use crate::Workbench;
use crate::check::Results;
use crate::history::History;
use crate::report::RunRecord;
use crate::seed::Seed;
use crate::suite::{Conditions, Metrics, OfficialTest, Suite, beside_official_targets};

/// Returns the built-in suites whose test is that of `plan`, whatever the node program.
pub(super) fn suites_of(plan: &TestPlan, bench: &Workbench) -> Vec<Suite> {
    let known = Suite::named("all").unwrap_or_default().into_iter();
    let is_same = |suite: &Suite| {
        let of_suite = Task::new(suite.clone(), "node".into()).plan(bench);
        of_suite.is_ok_and(|other| facts(&other) == facts(plan))
    };
    known.filter(is_same).collect()
}

/// Returns the tests of Fly.io's challenges, in their order.
pub(super) fn official_tests() -> Vec<OfficialTest> {
    let test = |suite: Suite| {
        let plan = Task::new(suite.clone(), "node".into())
            .plan(&Workbench::new())
            .ok()?;
        let faults = plan.options.faults();
        let interval = plan.options.nemesis_interval.as_secs_f64();
        let conditions = Conditions::of(&RunRecord {
            latency_dist: Some(plan.options.latency_dist.to_string()),
            fault_interval_s: (!faults.is_empty()).then_some(interval),
            faults,
            ..RunRecord::new(plan.workload.name(), &plan.settings, Seed(0))
        })?;
        Some(OfficialTest { suite, conditions })
    };
    let suites = Suite::for_any_program(Suite::named("all").unwrap_or_default());
    suites.into_iter().filter_map(test).collect()
}

/// Returns everything that makes two tests the same, apart from the node program and the seed.
pub(super) fn facts(plan: &TestPlan) -> String {
    let (faults, interval) = (plan.options.faults(), plan.options.nemesis_interval);
    let (workload, settings, latency) = (&plan.workload, &plan.settings, plan.latency);
    format!("{workload:?} {settings:?} {latency} {faults:?} {interval:?}")
}

/// Returns a line for each suite that has official targets: the figures of the run beside them.
pub(super) fn lines(suites: &[Suite], results: &Results, history: &History) -> Vec<String> {
    let metrics = Metrics::read(&results.to_edn(), history);
    let lines = suites
        .iter()
        .filter_map(|suite| beside_official_targets(suite, &metrics));
    lines.collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cli::workload_args::parse_plan;
    use crate::edn;
    use eddy_judge::notation::history;

    fn names(options: &str) -> Vec<String> {
        let bench = Workbench::new();
        let words = ["--bin", "node"].into_iter().chain(options.split(' '));
        let plan = parse_plan(words.map(Into::into), &bench).unwrap();
        let suites = suites_of(&plan, &bench);
        suites.into_iter().map(|suite| suite.name).collect()
    }

    #[test]
    fn test_with_official_options_is_recognised_whatever_their_order() {
        let official =
            names("--rate 100 -w broadcast --latency 100 --node-count 25 --time-limit 20");
        assert!(
            official.contains(&"broadcast-3d".to_owned()),
            "{official:?}"
        );
        assert!(names("-w broadcast --node-count 25").is_empty());
    }

    #[test]
    fn figures_stand_beside_official_targets() {
        let suite = &Suite::named("broadcast-3d").unwrap()[0];
        let results = edn::parse(
            "{:valid? true, :net {:servers {:msgs-per-op 24.0}},
              :workload {:stable-latencies {0.5 412, 1 590}}}",
        );
        let metrics = Metrics::read(&results.unwrap(), &history(""));
        assert_eq!(
            beside_official_targets(suite, &metrics).unwrap(),
            "official targets of broadcast-3d: msgs/op 24.00 ≤ 30 ✓, median ms 412 ≤ 400 ✗ \
             MISSED, max ms 590 ≤ 600 ✓"
        );
        let without = &Suite::named("echo").unwrap()[0];
        assert_eq!(beside_official_targets(without, &metrics), None);
    }
}
