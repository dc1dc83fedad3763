//! Tests how Eddy reports requests that a node never answers, or whose handler panics.

use eddy::nemesis::{Fault, Partition, Schedule};
use eddy::simulation::{Load, Run, Simulation, Warning, WarningKind, secs};
use eddy::workload::UniqueIds;
use glomers::prelude::*;

use crate::comparing::{can_simulate, create_test_directory, run_eddy, write_python_program};

/// What a node does with its third request.
#[derive(Clone, Copy, Debug)]
enum Flaw {
    None,
    /// Answers after the client's timeout.
    Late,
    /// Repeats a compare-and-set that can never succeed.
    Loops,
    /// Answers with error 13, as a runtime does after a panic. A real panic would abort a simulation in this process.
    Crashes,
}

struct Generator {
    flaw: Flaw,
    count: RefCell<u64>,
}

impl Node for Generator {
    type Request = Value;
    type Reply = Value;

    async fn handle(&self, _: Value, cx: &Context) -> Result<Value> {
        let count = self.count.replace_with(|count| *count + 1);
        match self.flaw {
            Flaw::Late if count == 2 => cx.sleep(secs(6)).await,
            Flaw::Loops if count == 2 => {
                while cx.lin_kv().compare_and_set("missing", 0, 1).await.is_err() {
                    cx.sleep(Duration::from_millis(100)).await;
                }
            }
            Flaw::Crashes if count == 2 => return Err(Error::crash("the third request")),
            _ => {}
        }
        Ok(json!({ "type": "generate_ok", "id": format!("{}-{count}", cx.id()) }))
    }
}

fn simulate(flaw: Flaw, fault: Option<Schedule>) -> Run {
    fault
        .into_iter()
        .fold(Simulation::new(1), Simulation::nemesis)
        .nodes(2, move |_: &Context| Generator {
            flaw,
            count: RefCell::default(),
        })
        .record_all_messages()
        .run(Load::of(UniqueIds).rate(10.0).time_limit(secs(15)))
}

/// Returns the warnings that account for requests, in a run of two nodes.
fn request_warnings(flaw: Flaw, fault: Option<Schedule>) -> Vec<Warning> {
    let run = simulate(flaw, fault);
    let kinds = [WarningKind::UnansweredRequest, WarningKind::CrashedRequest];
    let mut warnings = run.warnings().to_vec();
    warnings.retain(|warning| kinds.contains(&warning.kind));
    warnings
}

#[test]
fn request_that_hangs_is_shown_with_the_message_that_repeats() {
    let [warning] = &request_warnings(Flaw::Loops, None)[..] else {
        panic!("expected one warning");
    };
    assert_eq!(
        (warning.kind, warning.count),
        (WarningKind::UnansweredRequest, 2)
    );
    assert!(warning.first.contains("generate"), "{warning}");
    let results = simulate(Flaw::Loops, None).explained_results();
    assert_eq!(
        results
            .diagnosis()
            .and_then(|diagnosis| diagnosis.cause_name),
        Some("repeats-without-progress")
    );
}

#[test]
fn request_that_fails_with_a_crash_error_is_shown() {
    let [warning] = &request_warnings(Flaw::Crashes, None)[..] else {
        panic!("expected one warning");
    };
    assert_eq!(
        (warning.kind, warning.count),
        (WarningKind::CrashedRequest, 2)
    );
    assert!(warning.first.contains("generate"), "{warning}");
}

#[test]
fn late_reply_counts_as_an_answer() {
    for flaw in [Flaw::None, Flaw::Late] {
        assert_eq!(request_warnings(flaw, None), [], "{flaw:?}");
    }
}

#[test]
fn fault_excuses_only_the_requests_near_it() {
    let warning_count = |from, to| {
        let partition = Partition::halves().between(secs(from), secs(to));
        request_warnings(Flaw::Loops, Some(partition)).len()
    };
    assert_eq!([warning_count(0, 3), warning_count(10, 12)], [0, 1]);
}

/// A broadcast node that ignores the value 3.
const IGNORING_NODE: &str = r#"
import json, sys
values = []
for line in sys.stdin:
    message = json.loads(line)
    body = message["body"]
    if body.get("message") == 3:
        continue
    reply = {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"]}
    if body["type"] == "broadcast":
        values.append(body["message"])
    if body["type"] == "read":
        reply["messages"] = values
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": reply}), flush=True)
"#;

#[test]
#[ignore = "needs Python and ptrace"]
fn first_line_of_a_solved_challenge_counts_the_unanswered_requests() {
    if !can_simulate() {
        return;
    }
    let dir = create_test_directory();
    write_python_program(&dir, "node", IGNORING_NODE);
    for options in ["--seeds 2", "--swarm --seeds 2 --rate 20"] {
        let command = format!("test 3a {options} --bin node");
        let output = run_eddy(&dir, &command, 0);
        let (first_line, details) = output.split_once('\n').unwrap();
        assert!(first_line.contains("2 unanswered requests"), "{output}");
        assert!(
            details.contains("message=3") && details.contains("replay:"),
            "{output}"
        );
    }
}
