//! Tests that a reply which breaks the protocol is the headline, in every workload and every phase. The nodes are the
//! challenges' solutions, so the damage to their replies is the only fault.

mod damage;

use std::cell::Cell;
use std::rc::Rc;

use book::catalog::{Challenge, Step, all, challenge};
use eddy_harness::ending::{Conclusion, Ending};
use eddy_harness::host::{Hang, NodeFactory, SimulatedHost};
use eddy_harness::phases::Plan;
use eddy_harness::seed::Seed;
use eddy_harness::simulation::{Run, secs};
use eddy_harness::warning::WarningKind;
use eddy_harness::workload::Settings;
use glomers::Context;
use serde_json::{Value, json};

use self::damage::{Damage, DamagingHost};

const SEED: Seed = Seed(1);

/// One step of a challenge, on a small cluster.
struct Cluster<'a> {
    challenge: &'a Challenge,
    step: &'a Step,
    nodes: usize,
    checks_recovery: bool,
}

impl<'a> Cluster<'a> {
    /// Returns one node of the one-file solution, or else of the hardened solution.
    fn of_solution(challenge: &'a Challenge) -> Cluster<'a> {
        let simple = challenge.steps.iter().find(|step| step.name == "simple");
        Cluster {
            challenge,
            step: simple.or(challenge.steps.last()).expect("there is a step"),
            nodes: 1,
            checks_recovery: true,
        }
    }

    /// Returns the run, and the number of its replies to clients.
    fn run(&self, choose: impl Fn(usize, &Value) -> Option<Damage>) -> (Run, usize) {
        let workload = &self.challenge.workload;
        let names = (0..self.nodes).map(|node| format!("n{node}")).collect();
        let settings = Settings {
            concurrency: 2 * self.nodes,
            rate: 40.0,
            time_limit: secs(4),
            ..Settings::new(&**workload, names)
        };
        let make_node = self.step.node_factory();
        let factory = NodeFactory::new(move |cx: &Context| make_node(cx));
        let reply_count = Rc::new(Cell::new(0));
        let host = DamagingHost {
            nodes: SimulatedHost::new(factory, &settings.nodes, SEED).unwrap(),
            choose,
            reply_count: reply_count.clone(),
        };
        let mut plan = Plan::new(workload.clone(), settings, SEED);
        plan.checks_convergence = self.checks_recovery;
        (Run::perform(plan, host, String::new()), reply_count.get())
    }
}

/// Returns what is wrong, unless the run fails with a headline about `damage`, and with no other explanation.
fn flaw_in_report(run: &Run, damage: &Damage) -> Option<String> {
    let results = run.explained_results();
    let (headline, stands_alone) = match (run.failure(), results.breach()) {
        (Some(error), _) => (error.to_string(), !error.is::<Hang>()),
        (None, Some(breach)) => (
            breach.headline.clone(),
            breach.explains_run && results.diagnosis().is_none(),
        ),
        (None, None) => (String::new(), false),
    };
    let is_right = stands_alone
        && run.ending().conclusion() == Conclusion::Failed
        && headline.starts_with("Protocol error: n0 wrote ")
        && headline.contains(damage.subject())
        && headline.contains('{');
    (!is_right).then(|| {
        let ending = run.ending();
        let failures = results.failures();
        format!(
            "{}, {damage:?}: {ending:?}, {failures:?}, {headline}",
            run.workload()
        )
    })
}

/// Asserts that `find_flaws` finds none for the solution of any workload.
fn assert_no_flaws(find_flaws: impl Fn(Cluster<'_>) -> Vec<String>) {
    let flaws: Vec<String> = all()
        .iter()
        // The lesson on Raft has the same workload as lin-kv.
        .filter(|challenge| challenge.name != "raft")
        .flat_map(|challenge| find_flaws(Cluster::of_solution(challenge)))
        .collect();
    assert!(flaws.is_empty(), "{}", flaws.join("\n"));
}

#[test]
fn reply_that_is_always_broken_fails_the_run_and_is_the_headline() {
    assert_no_flaws(|cluster| {
        let (undamaged, _) = cluster.run(|_, _| None);
        undamaged.assert_passed();
        assert!(undamaged.results().breach().is_none());
        let workload = &cluster.challenge.workload;
        let mut cases = vec![(json!("init_ok"), Damage::of_any_reply())];
        cases.extend(workload.requests().into_iter().map(|spec| {
            let damages = Damage::all(workload.name(), &spec.reply);
            (spec.reply["type"].clone(), damages)
        }));
        let mut flaws = Vec::new();
        for (reply_type, damages) in cases {
            for damage in damages {
                let (run, _) =
                    cluster.run(|_, body| (body["type"] == reply_type).then(|| damage.clone()));
                flaws.extend(
                    flaw_in_report(&run, &damage).map(|flaw| format!("{reply_type} of {flaw}")),
                );
            }
        }
        flaws
    });
}

#[test]
fn integer_out_of_range_fails_the_run() {
    assert_no_flaws(|cluster| {
        let mut flaws = Vec::new();
        for spec in cluster.challenge.workload.requests() {
            let fields = spec.reply.as_object().expect("a reply is an object");
            // The protocol allows any integer as a term.
            let numbers = fields
                .iter()
                .filter(|(field, value)| value.is_number() && *field != "term");
            for (field, _) in numbers {
                let damage = Damage::Set(field.clone(), json!(-1_000_000));
                let (run, _) = cluster
                    .run(|_, body| (body["type"] == spec.reply["type"]).then(|| damage.clone()));
                let results = run.explained_results();
                let reason = results.explanation().unwrap_or_default();
                let is_right = run.ending().conclusion() == Conclusion::Failed
                    && results.stall_diagnosis().is_none()
                    && reason.contains("-1000000");
                if !is_right {
                    flaws.push(format!("{} {field}: {reason}", run.workload()));
                }
            }
        }
        flaws
    });
}

#[test]
fn request_that_is_always_refused_fails_the_run_however_rare_it_is() {
    let kafka = challenge("kafka").unwrap();
    let (run, _) = Cluster::of_solution(&kafka)
        .run(|_, body| (body["type"] == "list_committed_offsets_ok").then_some(Damage::Refuse));
    // The history has too few listings for its own audit, so the recovery check must ask.
    assert_eq!(run.ending(), Ending::Stuck);
}

#[test]
fn replies_that_break_only_in_the_recovery_check_are_the_headline() {
    assert_no_flaws(|cluster| {
        if cluster.challenge.workload.data_model().is_none() {
            return Vec::new();
        }
        let history_only = Cluster {
            checks_recovery: false,
            ..cluster
        };
        let (_, replies_in_history) = history_only.run(|_, _| None);
        let damages = [
            Damage::Set("surplus".to_owned(), json!(1)),
            Damage::Remove("in_reply_to".to_owned()),
            Damage::SingleQuotes,
        ];
        let flaw = |damage: &Damage| {
            let (run, _) =
                cluster.run(|number, _| (number >= replies_in_history).then(|| damage.clone()));
            flaw_in_report(&run, damage)
        };
        damages.iter().filter_map(flaw).collect()
    });
}

#[test]
fn constant_in_reply_to_is_not_taken_for_a_second_reply() {
    let damage = Damage::Set("in_reply_to".to_owned(), json!(1));
    let echo = challenge("echo").unwrap();
    let (run, _) = Cluster::of_solution(&echo).run(|_, _| Some(damage.clone()));
    assert_eq!(flaw_in_report(&run, &damage), None);
}

#[test]
fn elements_of_the_wrong_type_come_before_the_lost_ones() {
    let damage = Damage::Set("messages".to_owned(), json!(["0"]));
    let broadcast = challenge("broadcast").unwrap();
    let (run, _) = Cluster::of_solution(&broadcast)
        .run(|_, body| (body["type"] == "read_ok").then(|| damage.clone()));
    let breach = run.results().breach().unwrap();
    assert!(
        breach.explains_run && breach.headline.contains(r#""0""#),
        "{breach:?}"
    );
}

#[test]
fn one_broken_reply_neither_fails_a_run_nor_hides_another_bug() {
    let unique_ids = challenge("unique-ids").unwrap();
    let break_one = |number, _: &Value| (number == 5).then(|| Damage::Remove("id".to_owned()));
    let solution = Cluster::of_solution(&unique_ids);
    let (run, _) = solution.run(break_one);
    run.assert_passed();
    assert_eq!(
        run.results().breach().unwrap().kind,
        WarningKind::MalformedReply
    );

    // The first step only counts, so two nodes generate the same IDs.
    let counters = Cluster {
        step: &unique_ids.steps[0],
        nodes: 2,
        ..solution
    };
    let results = counters.run(break_one).0.explained_results();
    assert!(results.explanation().unwrap().starts_with("Protocol error"));
    assert_eq!(results.diagnosis().unwrap().anomaly, "duplicate-id");
}
