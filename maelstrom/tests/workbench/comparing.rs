//! End-to-end tests of `eddy scorecard`, `eddy rank`, `eddy traffic` and `eddy suite --bench simulated`. Other test
//! modules also use the fixtures and helpers in this module.
//!
//! Names such as `3b` and `5a` are the numbers of Fly.io's challenges.

use std::fs;
use std::process::Command;

use serde_json::Value as Json;
use tempfile::TempDir;

use crate::console::parse_json;
use crate::executable::{isolated_eddy, run_in_small_terminal, write_executable};
use crate::simulated::python_path;

/// A broadcast node that sends each value to its peers once and never retries. A partition therefore causes lost
/// values.
const NO_RETRY_NODE: &str = r#"
import json, sys
values = []
for line in sys.stdin:
    message = json.loads(line)
    body, me = message["body"], message["dest"]
    send = lambda dest, body: print(json.dumps({"src": me, "dest": dest, "body": body}), flush=True)
    if body["type"] == "init":
        peers = [node for node in body["node_ids"] if node != me]
    if "message" in body:
        values.append(body["message"])
    if body["type"] == "broadcast":
        for peer in peers:
            send(peer, {"type": "gossip", "message": body["message"]})
    if "msg_id" in body:
        extra = {"messages": values} if body["type"] == "read" else {}
        send(message["src"], {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"], **extra})
"#;

/// An echo node. With the argument `noisy`, it also prints a debug line to stdout. Eddy treats that line as a bug,
/// because stdout is reserved for messages.
const ECHO_NODE: &str = r#"
import json, sys
for line in sys.stdin:
    message = json.loads(line)
    body = {"type": message["body"]["type"] + "_ok", "in_reply_to": message["body"]["msg_id"]}
    if "echo" in message["body"]:
        body["echo"] = message["body"]["echo"]
        if "noisy" in sys.argv:
            print("got a request")
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": body}), flush=True)
"#;

/// A node for the unique-ids workload. It builds IDs from its start time, so the IDs are unique only if the nodes start
/// at different times.
const START_TIME_ID_NODE: &str = r#"
import json, sys, time
start = time.time_ns()
for count, line in enumerate(sys.stdin):
    message = json.loads(line)
    body = {"type": message["body"]["type"] + "_ok", "in_reply_to": message["body"]["msg_id"]}
    if count > 0:
        body["id"] = f"{start}-{count}"
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": body}), flush=True)
"#;

/// A node that sends 2,000 messages to n0 for each request.
const WASTEFUL_NODE: &str = r#"
import json, sys
for line in sys.stdin:
    if "msg_id" not in line:
        continue
    message = json.loads(line)
    body, me = message["body"], message["dest"]
    text = lambda dest, body: json.dumps({"src": me, "dest": dest, "body": body}) + "\n"
    reply = {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"]}
    if body["type"] == "read":
        reply["messages"] = []
    print(text(message["src"], reply) + text("n0", {"type": "gossip"}) * 2000, end="", flush=True)
"#;

/// A node that calls `chroot`, which the simulator does not support.
const UNSUPPORTED_SYSCALL_NODE: &str = "import os\nos.chroot('missing')\n";

/// A stand-in for Maelstrom. It always reports a valid broadcast run with 24 messages per operation, which is within
/// the limit of challenge 3d but not of 3e.
const FAKE_MAELSTROM: &str = r#"#!/bin/sh
run=store/broadcast/run$$
mkdir -p $run
echo '{:valid? true, :net {:servers {:msgs-per-op 24.0}},
 :workload {:valid? true, :stable-latencies {0.5 175, 1 211}}}' > $run/results.edn
echo '{:index 0, :time 1000000, :type :invoke, :process 0, :f :read, :value nil}' > $run/history.edn
rm -f store/latest
ln -s broadcast/run$$ store/latest
"#;

/// Creates a temporary directory that contains the node scripts above and the fake Maelstrom.
pub(crate) fn create_test_directory() -> TempDir {
    let directory = tempfile::tempdir().unwrap();
    for (name, source) in [
        ("maelstrom-broadcast", NO_RETRY_NODE),
        ("maelstrom-echo", ECHO_NODE),
        ("ids", START_TIME_ID_NODE),
        ("wasteful/maelstrom-broadcast", WASTEFUL_NODE),
        ("maelstrom-kafka", UNSUPPORTED_SYSCALL_NODE),
    ] {
        write_python_program(&directory, name, source);
    }
    write_program(&directory, "maelstrom", FAKE_MAELSTROM);
    directory
}

/// Writes an executable Python script that starts quickly.
pub(crate) fn write_python_program(dir: &TempDir, name: &str, source: &str) {
    // Eddy starts a node again for every run, replay and shrinking step. The shebang line names the real Python binary,
    // because `python3` may be a slow wrapper script. `-S` skips importing the `site` module.
    let python = python_path().unwrap_or("python3");
    write_program(dir, name, &format!("#!{python} -S\n{source}"));
}

fn write_program(dir: &TempDir, name: &str, text: &str) {
    let path = dir.path().join(name);
    fs::create_dir_all(path.parent().unwrap()).unwrap();
    write_executable(&path, text);
}

/// Returns a command that runs Eddy in `dir`, with the fake Maelstrom.
pub(crate) fn eddy_command(dir: &TempDir, arguments: &str) -> Command {
    let mut command = isolated_eddy();
    command
        .args(arguments.split(' '))
        .current_dir(dir.path())
        .env("MAELSTROM", dir.path().join("maelstrom"))
        .env("MAELSTROM_SKIP_CHECKS", "1");
    command
}

/// Runs Eddy and asserts its exit code. Returns stderr if the code is 254 (a usage error), and stdout otherwise.
pub(crate) fn run_eddy(dir: &TempDir, arguments: &str, expected_code: i32) -> String {
    let output = eddy_command(dir, arguments).output().unwrap();
    let [stdout, stderr] =
        [output.stdout, output.stderr].map(|bytes| String::from_utf8(bytes).unwrap());
    assert_eq!(
        output.status.code(),
        Some(expected_code),
        "{stdout}{stderr}"
    );
    if expected_code == 254 { stderr } else { stdout }
}

/// Runs Eddy with `arguments`, which must include `--json`. Asserts the exit code, and returns the parsed output.
pub(crate) fn run_eddy_json(dir: &TempDir, arguments: &str, expected_code: i32) -> Json {
    parse_json(&run_eddy(dir, arguments, expected_code))
}

/// Returns whether Python nodes can be simulated here. If not, also reports the calling test as skipped.
pub(crate) fn can_simulate() -> bool {
    let is_supported =
        python_path().is_some() && eddy_supervised_host::SupervisedHost::check_available().is_ok();
    if !is_supported {
        eddy_harness::tools::skip::skipped("python3, or ptrace on Linux");
    }
    is_supported
}

#[test]
#[ignore = "needs Python and ptrace"]
fn node_without_retries_solves_3b_but_not_3c() {
    if !can_simulate() {
        return;
    }
    let dir = create_test_directory();
    let scorecard = run_eddy(&dir, "scorecard --only 3b,3c,4 --seeds 1 --json", 1);
    let scorecard: Json = serde_json::from_str(&scorecard).unwrap();
    let rows = scorecard["challenges"].as_array().unwrap();
    let statuses: Vec<&Json> = rows.iter().map(|row| &row["status"]).collect();
    assert_eq!(
        statuses,
        ["solved", "not solved", "not attempted"],
        "{scorecard:#}"
    );
    assert!(rows[0]["metrics"]["msgs/op"]["ours"].as_f64().unwrap() > 0.0);
    assert!(!dir.path().join("store").exists());
}

#[test]
#[ignore = "needs Python and ptrace"]
fn simulated_nodes_have_different_start_times() {
    if !can_simulate() {
        return;
    }
    let test = "test --simulate -w unique-ids --bin ./ids --node-count 3 --time-limit 2 --rate 20 --seed 1 --json";
    let results = run_eddy_json(&create_test_directory(), test, 0);
    assert_eq!(results["verdict"], "valid");
}

#[test]
#[ignore = "needs Python and ptrace"]
fn scorecard_stops_as_inconclusive_after_an_unsupported_syscall() {
    if !can_simulate() {
        return;
    }
    let scorecard = run_eddy(
        &create_test_directory(),
        "scorecard --only 5a --seeds 1000 --json",
        1,
    );
    let row = &serde_json::from_str::<Json>(&scorecard).unwrap()["challenges"][0];
    assert_eq!(row["status"], "inconclusive", "{scorecard}");
    assert_eq!(row["runs"].as_array().unwrap().len(), 1);
    let reason = row["reason"].as_str().unwrap();
    assert!(
        reason.contains("chroot") && reason.contains("--bench eddy"),
        "{reason}"
    );
    assert!(!reason.contains("--simulate"), "{reason}");
}

#[test]
#[ignore = "needs Python and ptrace"]
fn scorecard_aborts_when_message_limit_is_far_exceeded() {
    if !can_simulate() {
        return;
    }
    let scorecard = run_eddy(
        &create_test_directory(),
        "scorecard wasteful --only 3d --seeds 1 --json",
        1,
    );
    let row = &serde_json::from_str::<Json>(&scorecard).unwrap()["challenges"][0];
    assert_eq!(row["status"], "not solved", "{scorecard}");
    let reason = row["reason"].as_str().unwrap();
    assert!(reason.contains("more than 200,000 messages"), "{reason}");
}

#[test]
#[ignore = "needs Python and ptrace"]
fn simulated_suite_is_reproducible_and_traffic_report_shows_lost_values() {
    if !can_simulate() {
        return;
    }
    let dir = create_test_directory();
    let run_and_read_metrics = || {
        run_eddy(
            &dir,
            "suite 3c --bin maelstrom-broadcast --bench simulated --seeds 1 --json out.json",
            1,
        );
        let rows = fs::read_to_string(dir.path().join("out.json")).unwrap();
        serde_json::from_str::<Json>(&rows).unwrap()[0]["runs"][0]["figures"].take()
    };
    let first_metrics = run_and_read_metrics();
    assert!(first_metrics["lost-count"].as_f64().unwrap() > 0.0);
    assert_eq!(first_metrics, run_and_read_metrics());
    let report = run_eddy(&dir, "traffic", 0);
    assert!(report.contains("had not reached every node"), "{report}");
    assert!(
        report.ends_with("\"retry\" in challenges/broadcast/README.md\n"),
        "{report}"
    );
}

#[test]
#[ignore = "needs Python and ptrace"]
fn our_solution_is_not_the_previous_build_of_a_users_program() {
    if !can_simulate() {
        return;
    }
    let dir = create_test_directory();
    let test = "test 3b --bin maelstrom-broadcast --seeds 1 --node-count 2 --time-limit 3";
    run_eddy(&dir, test, 0);
    fs::remove_dir_all(dir.path().join("store/broadcast")).unwrap();
    let metrics_file = dir.path().join("store/metrics.jsonl");
    let metrics = fs::read_to_string(&metrics_file).unwrap();
    let as_ours = metrics.replace(r#""our-solution":false"#, r#""our-solution":true"#);
    assert_ne!(metrics, as_ours);
    fs::write(metrics_file, as_ours).unwrap();

    let program = dir.path().join("maelstrom-broadcast");
    let source = fs::read_to_string(&program).unwrap();
    write_executable(&program, source.replace("in peers:", "in peers * 2:"));
    assert!(!run_eddy(&dir, test, 0).contains("previous build"));
}

#[test]
#[ignore = "needs Python and ptrace"]
fn builds_are_compared_on_seeds_that_are_not_stored() {
    if !can_simulate() {
        return;
    }
    let dir = create_test_directory();
    let test = "test 3b --bin maelstrom-broadcast --seeds 3 --node-count 2 --time-limit 3";
    assert!(!run_eddy(&dir, test, 0).contains("previous build"));
    let program = dir.path().join("maelstrom-broadcast");
    let source = fs::read_to_string(&program).unwrap();
    write_executable(&program, source.replace("in peers:", "in peers * 2:"));
    assert!(run_eddy(&dir, test, 0).contains("previous build"));

    let json = |arguments| serde_json::from_str::<Json>(&run_eddy(&dir, arguments, 0)).unwrap();
    let comparison = json("compare 3b --json");
    let changes = &comparison["changes"][0];
    assert_eq!(changes["paired-seeds"], 3, "{comparison:#}");
    for metric in ["msgs/op", "bytes/op"] {
        let percent = changes["metrics"][metric]["percent"].as_f64().unwrap();
        assert!((percent - 100.0).abs() < 0.01, "{metric}: {percent}");
    }
    let traffic = &json("traffic 3b --json")["traffic"];
    let runs = comparison["builds"][1]["runs"].as_array().unwrap();
    let stored_run = runs.iter().find(|run| run["seed"] == 1).unwrap();
    let [bytes, operations] = ["bytes", "operations"].map(|key| traffic[key].as_f64().unwrap());
    assert!(
        (stored_run["metrics"]["bytes/op"].as_f64().unwrap() - bytes / operations).abs() < 1e-9
    );
}

#[test]
#[ignore = "needs Python and ptrace"]
fn equal_seeds_with_different_results_are_two_builds() {
    if !can_simulate() {
        return;
    }
    let dir = create_test_directory();
    let source = NO_RETRY_NODE.replace("in peers:", "in peers * int(open('copies').read()):");
    write_python_program(&dir, "node", &source);
    let test = |copies: &str, seeds: u32| {
        fs::write(dir.path().join("copies"), copies).unwrap();
        let options = "--bin node --node-count 2 --time-limit 3";
        run_eddy(&dir, &format!("test 3b {options} --seeds {seeds}"), 0)
    };
    test("1", 1);
    assert!(!test("1", 3).contains("previous build"));
    assert!(test("2", 2).contains("Equal seeds gave different results"));
    assert_eq!(run_counts(&dir, "compare"), [3, 2]);
}

#[test]
#[ignore = "needs Python and ptrace"]
fn comparison_of_stored_runs_needs_neither_history_nor_messages() {
    if !can_simulate() {
        return;
    }
    let dir = create_test_directory();
    let test = "test -w broadcast --simulate --bin maelstrom-broadcast --time-limit 3 --seed 1";
    let runs = [2, 3].map(|nodes| {
        run_eddy(&dir, &format!("{test} --node-count {nodes}"), 0);
        dir.path().join("store/latest").canonicalize().unwrap()
    });
    let named = format!("compare {} {}", runs[0].display(), runs[1].display());
    let outputs = || ["compare", "compare --json", &named].map(|line| run_eddy(&dir, line, 0));
    let expected = outputs();
    assert!(expected[0].contains("\nbytes/op"), "{}", expected[0]);
    assert!(expected[2].contains("read 95th"), "{}", expected[2]);
    for run in &runs {
        for name in ["history.edn", "history.jsonl", "messages.jsonl"] {
            fs::write(run.join(name), "unreadable\n").unwrap();
        }
    }
    assert_eq!(outputs(), expected);

    // An earlier release did not store the bytes, so they come from the messages.
    run_eddy(&dir, &format!("{test} --node-count 4"), 0);
    let expected = run_eddy(&dir, "compare", 0);
    let file = dir.path().join("store/latest/results.json");
    let mut results: Json = fs::read_to_string(&file).unwrap().parse().unwrap();
    results
        .as_object_mut()
        .unwrap()
        .remove("bytes-per-op")
        .unwrap();
    fs::write(file, results.to_string()).unwrap();
    assert_eq!(run_eddy(&dir, "compare", 0), expected);
}

#[test]
#[ignore = "needs Python and ptrace"]
fn only_a_variable_that_changes_simulated_results_makes_a_build() {
    if !can_simulate() {
        return;
    }
    let dir = create_test_directory();
    // The program reads UNUSED without effect, and does not contain the name COPIES.
    let copies = "in peers * int(os.getenv('copies'.upper())):";
    let source = NO_RETRY_NODE.replace("in peers:", copies);
    write_python_program(
        &dir,
        "node",
        &format!("import os\nos.getenv('UNUSED'){source}"),
    );
    let test = |copies: &str, unused: &str| {
        let output = eddy_command(
            &dir,
            "test 3b --bin node --node-count 2 --time-limit 3 --seeds 1",
        )
        .envs([("COPIES", copies), ("UNUSED", unused)])
        .output()
        .unwrap();
        assert!(output.status.success(), "{output:?}");
        String::from_utf8(output.stdout).unwrap().replace('\n', " ")
    };
    test("1", "first secret");
    assert!(!test("1", "second secret").contains("previous build"));
    let output = test("2", "second secret");
    assert!(
        output.contains("environment differs in COPIES."),
        "{output}"
    );
    let log = fs::read_to_string(dir.path().join("store/metrics.jsonl")).unwrap();
    assert!(log.contains("UNUSED") && !log.contains("secret"));
}

/// Returns the number of runs on each side of a comparison.
fn run_counts(dir: &TempDir, command: &str) -> Vec<Json> {
    let comparison = run_eddy_json(dir, &format!("{command} --json"), 0);
    let builds = comparison["builds"].as_array().unwrap();
    builds
        .iter()
        .map(|build| build["counted-runs"].clone())
        .collect()
}

#[test]
fn variables_and_settings_that_a_program_names_belong_to_its_build() {
    let dir = create_test_directory();
    write_program(&dir, "node", "#!/bin/sh\necho $FANOUT tuning.toml\n");
    let test = |variable: &str| {
        let mut command = eddy_command(&dir, "test 3d --bin node --bench maelstrom");
        assert!(
            command
                .env(variable, "3")
                .output()
                .unwrap()
                .status
                .success()
        );
        run_counts(&dir, "compare 3d")
    };
    test("UNRELATED");
    assert_eq!(test("ALSO_UNRELATED"), [2]);
    assert_eq!(test("FANOUT"), [2, 1]);
    assert!(run_eddy(&dir, "compare 3d", 0).contains("differs in FANOUT"));
    fs::write(dir.path().join("tuning.toml"), "").unwrap();
    assert_eq!(test("FANOUT"), [1, 1]);
}

#[test]
fn name_of_our_program_works_in_place_of_a_label_unless_runs_have_it() {
    let dir = create_test_directory();
    let test = "test 3d --bin maelstrom-broadcast --bench maelstrom";
    run_eddy(&dir, test, 0);
    std::os::unix::fs::symlink("store", dir.path().join("star")).unwrap();
    for (names, expected) in [
        ("simple", "our simple, latest"),
        ("simple hardened 3d", "our simple, our hardened, 3d"),
        ("3d simple", "3d, our simple"),
        ("simple star", "our simple, star"),
        ("simple --vs store", "our simple, store"),
    ] {
        let comparison = run_eddy_json(&dir, &format!("compare {names} --json"), 0);
        let builds = comparison["builds"].as_array().unwrap().iter();
        let labels = Vec::from_iter(builds.map(|build| build["label"].as_str().unwrap()));
        assert_eq!(labels.join(", "), expected);
    }
    // A build of another workload does not take the name.
    run_eddy(
        &dir,
        "test 1 --bin maelstrom-echo --bench maelstrom -- simple",
        0,
    );
    assert!(run_eddy(&dir, "compare simple 3d", 0).contains("The harness differs"));
    run_eddy(&dir, &format!("{test} --rate 5"), 0);
    assert!(run_eddy(&dir, "compare simple 3d", 254).contains("with their own options"));
}

#[test]
fn ranking_uses_the_shipped_run_of_a_seed() {
    let dir = create_test_directory();
    let rank = |options: &str| run_eddy(&dir, &format!("rank broadcast {options}"), 0);
    assert_eq!(rank("--seed 1"), rank("--seeds 1"));
    assert_ne!(rank("--seed 1"), rank("--seed 2"));
}

#[test]
fn scorecard_and_ranking_enforce_limits_for_maelstrom_runs() {
    let dir = create_test_directory();
    let scorecard = run_eddy(
        &dir,
        "scorecard --only 3d,3e --bench maelstrom --markdown",
        1,
    );
    for part in [
        "| 3d broadcast | ✅ solved |",
        "| 3e broadcast | ❌ not solved |",
        "limit of 20",
    ] {
        assert!(scorecard.contains(part), "{scorecard}");
    }
    let table = run_eddy(
        &dir,
        "rank 3d --bin maelstrom-broadcast --bench maelstrom --seeds 1",
        0,
    );
    let user_row = table.lines().find(|line| line.starts_with('→')).unwrap();
    let cells: Vec<&str> = user_row.split_whitespace().collect();
    assert_eq!(
        cells,
        [
            "→",
            "maelstrom-broadcast†",
            "24.00",
            "–",
            "–",
            "–",
            "175",
            "211",
            "✓",
            "✗"
        ]
    );
    assert!(
        table.contains("one run on Maelstrom. Those of Glomers are from one run in simulation."),
        "{table}"
    );
    let chart = fs::read_to_string(dir.path().join("store/rank/broadcast.svg")).unwrap();
    assert_eq!(chart.matches(">maelstrom-broadcast†</text>").count(), 2);
}

#[test]
fn every_workload_with_messages_ranks_both_solutions() {
    let dir = create_test_directory();
    for name in [
        "broadcast",
        "3c",
        "broadcast-partition",
        "g-counter",
        "kafka",
        "txn-rw-register",
        "txn",
        "g-set",
        "pn-counter",
        "lin-kv",
        "lin-kv-partition",
        "txn-list-append",
    ] {
        let table = run_eddy(&dir, &format!("rank {name}"), 0);
        for solution in ["  simple", "  hardened"] {
            let row = table.lines().find(|line| line.starts_with(solution));
            assert!(row.is_some_and(|row| row.contains('✓')), "{table}");
        }
        let json = parse_json(&run_eddy(&dir, &format!("rank {name} --json"), 0));
        let programs = json["programs"].as_array().unwrap();
        let hardened = programs
            .iter()
            .find(|program| program["name"] == "hardened");
        assert_eq!(hardened.unwrap()["program"], "hardened");
    }
}

#[test]
fn ranking_under_partitions_shows_the_connected_latency() {
    let dir = create_test_directory();
    let json = parse_json(&run_eddy(&dir, "rank broadcast-partition --json", 0));
    let mut programs = json["programs"].as_array().unwrap().iter();
    let gossip = programs.find(|row| row["name"] == "gossip").unwrap();
    let worst = |metric: &str| gossip["metrics"][metric]["max"].as_f64().unwrap();
    assert!(worst("connected-max-ms") < worst("max ms"));
    let table = run_eddy(&dir, "rank broadcast-partition -v", 0);
    let cell = format!(" {} ", worst("connected-max-ms"));
    assert!(table.contains(&cell), "{table}");
    let chart = fs::read_to_string(dir.path().join("store/rank/broadcast-partition.svg")).unwrap();
    assert!(chart.contains("maximum connected latency"));
}

#[test]
fn each_test_has_its_own_chart_which_names_the_programs_that_it_leaves_out() {
    let dir = create_test_directory();
    let charts = [
        ("3e", "broadcast", "Challenges 3d and 3e"),
        (
            "3c",
            "broadcast-3c",
            "connected latency was measured): flood.",
        ),
        ("4", "g-counter", "measured): one-key; compare-and-set."),
        ("5c", "kafka", "latency was published): "),
        ("lin-kv", "lin-kv", "reply latency"),
        ("lin-kv-partition", "lin-kv-partition", "partitions"),
    ];
    for (test, ..) in charts {
        run_eddy(&dir, &format!("rank {test} -v"), 0);
    }
    for (_, file, expected) in charts {
        let chart = fs::read_to_string(dir.path().join(format!("store/rank/{file}.svg"))).unwrap();
        assert!(chart.contains(expected), "{file}: {chart}");
    }
}

#[test]
#[ignore = "needs Python"]
fn rankings_of_challenges_4_to_6_show_both_latencies_in_80_columns() {
    let Some(python) = python_path() else {
        return eddy_harness::tools::skip::skipped("python3");
    };
    let dir = create_test_directory();
    for challenge in ["4", "5c", "6c"] {
        let rank = eddy_command(&dir, &format!("rank {challenge} -v --svg chart.svg"));
        let text = run_in_small_terminal(python, &rank);
        assert!(
            text.lines().all(|line| line.chars().count() <= 80),
            "{text}"
        );
        for expected in ["reply ms", "connected ms", " never "] {
            assert!(text.contains(expected), "{text}");
        }
        let chart = fs::read_to_string(dir.path().join("chart.svg")).unwrap();
        assert!(chart.contains("maximum connected latency"));
    }
}

#[test]
fn missing_bytes_have_a_reason() {
    let test = "test 3d --bin maelstrom-broadcast --bench maelstrom";
    let output = run_eddy(&create_test_directory(), test, 0);
    assert!(output.contains("incomplete message log"), "{output}");
}

#[test]
fn invalid_arguments_are_rejected_with_a_hint() {
    let dir = create_test_directory();
    for (arguments, expected) in [
        ("scorecard --only 4", "there is no program"),
        ("scorecard maelstrom-broadcast", "is not a directory"),
        ("scorecard --only 7", "there is no test 7"),
        ("rank echo", "expected one of broadcast-3c"),
        ("rank broadcast --seeds 9 --bin-dir nowhere", "have to run"),
        ("rank broadcast --bench maelstrom", "nothing to run"),
        ("scorecard --only 1 --topology line", "only to broadcast"),
        (
            "scorecard --only 1 --simulate --bench eddy",
            "asks for simulation",
        ),
        ("test 3f --bin maelstrom-echo", "there is no test 3f"),
        (
            "test 3c -w echo --bin maelstrom-echo",
            "not a test of the workload echo",
        ),
        (
            "suite 1 --bin maelstrom-echo -- --shrink",
            "give it to `eddy test`",
        ),
        ("test 3a 3b --bin maelstrom-echo", "two challenges"),
        (
            "test 1 --bin maelstrom-echo --key-count 3",
            "--key-count has no effect",
        ),
        (
            "test -w echo --bin maelstrom-echo --bench eddy --seeds 2",
            "use --test-count",
        ),
        ("rank broadcast --bin nowhere", "cannot run nowhere"),
        ("traffic", "there is no run at store/latest"),
    ] {
        let error = run_eddy(&dir, arguments, 254);
        assert!(error.contains(expected), "{arguments}: {error}");
    }
}

#[test]
fn saved_results_are_compared_without_their_runs() {
    let dir = tempfile::tempdir().unwrap();
    for (name, cost) in [
        ("a.edn", 20.0),
        ("b.edn", 20.2),
        ("c.edn", 5.0),
        ("d.edn", 5.1),
    ] {
        let results = format!("{{:valid? true, :net {{:servers {{:msgs-per-op {cost}}}}}}}");
        fs::write(dir.path().join(name), results).unwrap();
    }
    for (arguments, answer) in [
        (
            "compare a.edn c.edn",
            "c.edn against a.edn: 75 % fewer messages",
        ),
        (
            "compare a.edn b.edn --vs c.edn d.edn",
            "right side against left side: 75 % fewer messages",
        ),
    ] {
        let output = run_eddy(&dir, arguments, 0);
        assert!(output.contains(answer), "{output}");
    }
}
