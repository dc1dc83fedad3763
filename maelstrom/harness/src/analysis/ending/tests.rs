use super::*;
use crate::run::check::{PassRules, Verdict};
use crate::run::warning::{RecoveryObservation, WarningKind};

fn conclusion(failure: Option<&str>, kinds: &[WarningKind], is_swarm_run: bool) -> Conclusion {
    let warnings = kinds
        .iter()
        .map(|kind| Warning::of_cluster(*kind, 1, String::new()));
    let observations = Observations {
        verdict: failure.map_or(Verdict::Valid, |_| Verdict::Invalid),
        failures: failure.into_iter().map(str::to_owned).collect(),
        recovery: RecoveryObservation::Worked,
        rules: PassRules {
            looks_only_for_bugs: is_swarm_run,
            ..PassRules::default()
        },
        ..Observations::default()
    };
    observations.ending(&Vec::from_iter(warnings)).conclusion()
}

#[test]
fn missing_values_pass_a_swarm_only_once_they_were_seen() {
    use WarningKind::{LateValues, UnfinishedCheck};
    for (kinds, in_swarm) in [
        (&[][..], Conclusion::Failed),
        (&[LateValues], Conclusion::Passed),
        (&[UnfinishedCheck], Conclusion::Inconclusive),
        (&[LateValues, UnfinishedCheck], Conclusion::Inconclusive),
    ] {
        assert_eq!(conclusion(Some("lost"), kinds, true), in_swarm, "{kinds:?}");
        assert_eq!(conclusion(Some("lost"), kinds, false), Conclusion::Failed);
    }
}

#[test]
fn valid_run_ends_as_the_recovery_check_observed() {
    use RecoveryObservation::{Failed, Skipped, Unfinished, Worked};
    let ending = |recovery, warnings: &[Warning]| {
        let observations = Observations {
            recovery,
            ..Observations::default()
        };
        observations.ending(warnings)
    };
    let deadlock = [Warning::of_cluster(WarningKind::Deadlock, 1, String::new())];
    assert_eq!(ending(Worked, &[]), Ending::Passed(Pass::Worked));
    assert_eq!(ending(Skipped, &[]), Ending::Passed(Pass::ValidHistory));
    assert_eq!(
        ending(Unfinished, &[]),
        Ending::Inconclusive(Doubt::Unobserved(None))
    );
    assert_eq!(
        ending(Skipped, &deadlock),
        Ending::Inconclusive(Doubt::Unconfirmed(deadlock[0].clone()))
    );
    assert!(ending(Failed, &[]).is_stuck() && ending(Failed, &deadlock).is_stuck());
}

#[test]
fn mostly_unanswered_run_without_a_recovery_check_never_fails() {
    let kinds = [WarningKind::MostlyUnanswered];
    assert_eq!(conclusion(None, &kinds, false), Conclusion::Inconclusive);
    assert_eq!(conclusion(None, &kinds, true), Conclusion::NotCounted);
}

#[test]
fn no_other_warning_outweighs_a_proof_or_a_doubt() {
    for failure in [None, Some("lost"), Some("stats")] {
        for (other, is_swarm_run) in WarningKind::all()
            .filter(|kind| !kind.blames_harness())
            .flat_map(|kind| [(kind, true), (kind, false)])
        {
            let with = |kind| conclusion(failure, &[kind, other], is_swarm_run);
            for proof in WarningKind::all().filter(|kind| kind.proves_bug()) {
                assert_eq!(with(proof), Conclusion::Failed, "{proof} and {other}");
            }
            for doubt in [WarningKind::UnfinishedCheck, WarningKind::PossiblyStuck] {
                assert!(
                    matches!(with(doubt), Conclusion::Failed | Conclusion::Inconclusive),
                    "{doubt} and {other}"
                );
            }
        }
    }
}

#[test]
fn maelstrom_checker_crash_is_a_bug_only_if_another_check_fails() {
    for (valid_in_eddy, stats, is_bug) in [
        (true, "true", false),
        (false, "true", true),
        (true, ":unknown", true),
    ] {
        let results = format!(
            "{{:valid? :unknown, :stats {{:valid? {stats}}}, :workload {{:valid? :unknown, :valid-in-eddy? {valid_in_eddy}}}}}"
        );
        let results = crate::edn::parse(&results).unwrap();
        let ending = Observations::read(&results, &serde_json::Value::Null, None).ending(&[]);
        assert_eq!(ending.failure().is_some(), is_bug, "{ending:?}");
    }
}

#[test]
fn weak_history_fails_only_if_the_nodes_did_not_serve_it() {
    use crate::run::workload::{Broadcast, LinKv, Settings, Workload};
    let conclusion = |workload: &dyn Workload, text: &str| {
        let history = eddy_checkers::notation::history(text);
        let settings = Settings::new(workload, vec!["n0".to_owned()]);
        let results = crate::run::check::check(&history, workload, &settings, None);
        assert_ne!(results.verdict(), Verdict::Valid, "{text}");
        Ending::of(&results, &[]).conclusion()
    };
    let read = "0 invoke read nil\n0 ok read []\n";
    let refused_broadcast = format!("{read}0 invoke broadcast 1\n0 fail broadcast 1");
    assert_eq!(conclusion(&Broadcast, ""), Conclusion::Inconclusive);
    assert_eq!(conclusion(&Broadcast, read), Conclusion::Inconclusive);
    assert_eq!(
        conclusion(&Broadcast, &refused_broadcast),
        Conclusion::Failed
    );
    let cas = |error| format!("0 invoke cas [0 [1 2]]\n0 fail cas [0 [1 2]] :error [:{error} nil]");
    assert_eq!(
        conclusion(&LinKv, &cas("key-does-not-exist")),
        Conclusion::Inconclusive
    );
    assert_eq!(
        conclusion(&LinKv, &cas("not-supported")),
        Conclusion::Failed
    );
}

#[test]
fn denied_warning_fails_a_run_that_is_in_doubt() {
    let mut observations = Observations::default();
    observations.rules.denies_warnings = true;
    let doubt = Warning::of_cluster(WarningKind::PossiblyStuck, 1, String::new());
    assert_eq!(
        observations.ending(&[doubt]),
        Ending::Failed(Failure::Denied)
    );
}
