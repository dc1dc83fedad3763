//! Tests `eddy test --simulate`, which runs node programs in virtual time. Every test runs the program
//! `simulated/node.py`, and selects the program's behavior with the argument after `--`. For example, with `retry` the
//! node keeps resending its values to its peers, and with `once` it sends each value only once.
//!
//! The tests check Eddy's exit code: 0 means success, 1 a failed test, 254 a usage error, and 255 an aborted run.

use std::fs;
use std::process::Command;
use std::sync::OnceLock;
use std::time::Duration;

use eddy_harness::tools::skip::skipped;
use eddy_supervised_host::SupervisedHost;
use serde_json::{Value as Json, json};

use super::live::Cluster;
use super::processes::Eddy;
use crate::executable::write_executable;

/// Returns the path of the Python interpreter's binary, or `None` if Python is missing. The tests call the binary
/// directly, because the `python3` on the `PATH` may be a slow wrapper script.
pub(crate) fn python_path() -> Option<&'static str> {
    static PATH: OnceLock<Option<String>> = OnceLock::new();
    let find_python = || {
        let script = "import sys; print(sys.executable, end='')";
        let output = Command::new("python3").args(["-c", script]).output().ok()?;
        if !output.status.success() {
            return None;
        }
        String::from_utf8(output.stdout).ok()
    };
    PATH.get_or_init(find_python).as_deref()
}

/// Returns a fixture that runs Eddy in a temporary directory, with the node program installed as `./node`. Returns
/// `None` if Python is missing or the platform does not support simulation.
pub(crate) fn python_fixture() -> Option<Eddy> {
    let python = match python_path() {
        Some(python) if SupervisedHost::check_available().is_ok() => python,
        _ => {
            skipped("python3, and ptrace on Linux");
            return None;
        }
    };
    let eddy = Eddy::new();
    let node = include_str!("node.py");
    write_executable(&eddy.path("node"), format!("#!{python} -S\n{node}"));
    Some(eddy)
}

fn read_stored_file(eddy: &Eddy, file: &str) -> String {
    fs::read_to_string(eddy.path("store/latest").join(file)).unwrap()
}

/// Finds the last replay command in Eddy's output, and returns the arguments that follow `eddy test`.
fn replay_arguments(output: &str) -> &str {
    let mut lines = output.lines().rev();
    let command = lines.find_map(|line| line.split_once(": eddy test "));
    command.expect("a replay command is printed").1
}

pub(crate) const G_SET_TEST: &str =
    "test -w g-set --bin ./node --node-count 2 --time-limit 4 --rate 20 --quiet";

#[test]
#[ignore = "needs Python and ptrace"]
fn printed_command_replays_a_run_with_faults_byte_for_byte() {
    let Some(eddy) = python_fixture() else { return };
    let options = "--simulate --latency 20 --nemesis partition,pause,clock-skew --nemesis-interval 1 --seed 2";
    let first_run = eddy.run(&format!("{G_SET_TEST} {options} -- retry"));
    first_run.expect(0, &["simulated", "VALID"]);
    let files = [
        "messages.jsonl",
        "history.edn",
        "states.jsonl",
        "node-logs/n0.log",
    ];
    let original_files = files.map(|file| read_stored_file(&eddy, file));
    assert!(original_files[1].contains(":bump-clock"));
    assert!(original_files[2].contains("\"size\""));
    assert!(eddy.path("store/latest/node-data/n0/started").is_file());

    eddy.run(&format!("test {}", replay_arguments(&first_run.text)))
        .expect(0, &[]);
    assert!(original_files == files.map(|file| read_stored_file(&eddy, file)));
}

#[test]
#[ignore = "needs Python and ptrace"]
fn clock_skew_survives_a_restart_and_requires_simulation() {
    let Some(eddy) = python_fixture() else { return };
    let options =
        "--nemesis clock-skew --nemesis-interval 100 --seed 1 --schedule restart.jsonl -- retry";
    let restart =
        "{\"at\":1,\"do\":\"kill\",\"node\":\"n0\"}\n{\"at\":2,\"do\":\"restart\",\"node\":\"n0\"}";
    fs::write(eddy.path("restart.jsonl"), restart).unwrap();
    eddy.run(&format!("{G_SET_TEST} {options}"))
        .expect(254, &["add --simulate"]);
    eddy.run(&format!("{G_SET_TEST} --simulate {options}"))
        .expect(0, &[]);
    let log = read_stored_file(&eddy, "node-logs/n0.log");
    let offsets: Vec<i64> = log
        .lines()
        .filter_map(|line| line.strip_prefix("wall clock offset ")?.parse().ok())
        .collect();
    // The node logs its clock offset at each start. The skew was injected between the two starts.
    let skew_ms = offsets[1] - offsets[0];
    let history = read_stored_file(&eddy, "history.edn");
    assert!(history.contains(&format!("\"n0\" {skew_ms}")), "{skew_ms}");
}

#[test]
#[ignore = "needs Python and ptrace"]
fn schedule_that_no_longer_matches_the_run_does_not_pass() {
    let Some(eddy) = python_fixture() else { return };
    let run = |schedule: &str| {
        fs::write(eddy.path("bug.jsonl"), schedule).unwrap();
        eddy.run(&format!(
            "{G_SET_TEST} --simulate --seed 1 --schedule bug.jsonl -- retry"
        ))
    };
    let drop = r#"{"at":0,"do":"drop","message":{"from":"n0","to":"n1","nth":1}}"#;
    run(drop).expect(0, &[]);
    // The stored schedule states the type of the dropped message.
    let stored = read_stored_file(&eddy, "schedule.jsonl");
    run(&stored).expect(0, &[]);
    run(&stored.replace(r#""type":""#, r#""type":"old_"#)).expect(
        2,
        &["no longer matches", "message 1 from n0 to n1 had the type"],
    );
    run(&drop.replace(":1}", ":99999}")).expect(2, &["no longer matches", "was never sent"]);
}

#[test]
#[ignore = "needs Python and ptrace"]
fn restarted_node_gets_its_topology_before_any_request() {
    let Some(eddy) = python_fixture() else { return };
    let restart = "{\"at\":0.2,\"do\":\"kill\",\"node\":\"n0\"}\n{\"at\":0.3,\"do\":\"restart\",\"node\":\"n0\"}";
    fs::write(eddy.path("restart.jsonl"), restart).unwrap();
    let options =
        "--node-count 1 --concurrency 200 --rate 300 --time-limit 1 --schedule restart.jsonl";
    eddy.run(&format!(
        "test --simulate -w broadcast --bin ./node {options} --seed 1 -- slow-start"
    ));
    let log = read_stored_file(&eddy, "node-logs/n0.log");
    // The node logs the type of each request. An `init` request marks each start of the node.
    let kinds = Vec::from_iter(log.lines().filter_map(|line| line.strip_prefix("got ")));
    let requests_per_incarnation = Vec::from_iter(kinds.split(|kind| *kind == "init").skip(1));
    assert_eq!(requests_per_incarnation.len(), 2, "{log}");
    for requests in requests_per_incarnation {
        assert!(requests.len() > 20 && requests[0] == "topology", "{log}");
    }
}

#[test]
#[ignore = "needs Python and ptrace"]
fn simulation_hides_the_host_environment_and_removes_temporary_files() {
    let Some(eddy) = python_fixture() else { return };
    // The node imports this module. Python would normally compile it in the first run and use the cached bytecode in
    // the second run. That difference must not affect the simulation.
    fs::write(eddy.path("cold.py"), "").unwrap();
    let node_log_with = |temp_dir: &str, old_pwd: &str| {
        fs::create_dir(eddy.path(temp_dir)).unwrap();
        let mut command =
            eddy.command("test --simulate -w echo --bin ./node --node-count 1 --time-limit 1 --seed 1 -- observe");
        command.env_remove("PYTHONDONTWRITEBYTECODE");
        command
            .env("TMPDIR", eddy.path(temp_dir))
            .env("OLDPWD", old_pwd);
        let output = command.output().unwrap();
        assert_eq!(fs::read_dir(eddy.path(temp_dir)).unwrap().count(), 0);
        let log = read_stored_file(&eddy, "node-logs/n0.log");
        assert!(
            log.contains("/eddy-data/n0 /eddy-tmp/"),
            "{log}\n{output:?}"
        );
        log
    };
    assert_eq!(
        node_log_with("first", "/"),
        node_log_with("and-second", &"/long".repeat(100))
    );
}

#[test]
#[ignore = "needs Python and ptrace"]
fn wrapper_builds_a_stale_node_exactly_once() {
    let Some(eddy) = python_fixture() else { return };
    // Like older versions of Mix, the wrapper compares whole seconds, and complains about a source from the future.
    let wrapper = "#!/bin/sh\n\
        build() { cp node built; echo built >> builds; }\n\
        [ $(stat -c %Y node) -le $(date +%s) ] || echo 'The source is from the future.'\n\
        [ $(stat -c %Y node) -le $(stat -c %Y built) ] || build\n\
        exec ./built retry\n";
    write_executable(&eddy.path("run"), wrapper);
    write_executable(&eddy.path("built"), "#!/bin/sh\nexit 1\n");
    let edited = fs::metadata(eddy.path("node")).unwrap().modified().unwrap();
    let built = fs::File::open(eddy.path("built")).unwrap();
    built.set_modified(edited - Duration::from_secs(1)).unwrap();
    eddy.run("test --simulate -w g-set --bin ./run --node-count 2 --time-limit 1 --seed 1")
        .expect(0, &[]);
    assert_eq!(fs::read_to_string(eddy.path("builds")).unwrap(), "built\n");
}

#[test]
#[ignore = "needs Python and ptrace"]
fn output_of_a_build_tool_is_not_called_a_bug() {
    let Some(eddy) = python_fixture() else { return };
    write_executable(&eddy.path("run"), "#!/bin/sh\nexec ./mvn exec:java\n");
    for (program, script) in [
        ("mvn", "echo '[INFO] Scanning'; exec ./node retry"),
        ("run", "echo '[INFO] Scanning'; exec ./node retry"),
        // Maven's color code garbles the reply to `init`.
        ("mvn", r"printf '\033[0m'; exec ./node retry"),
        ("mvn", "echo '[ERROR] No such plugin'; exit 1"),
    ] {
        write_executable(&eddy.path("mvn"), format!("#!/bin/sh\n{script}\n"));
        eddy.run(&format!(
            "test g-set --node-count 1 --seed 1 --time-limit 1 --bin ./{program}"
        ))
        .expect(1, &["INCONCLUSIVE", "target/classes"]);
    }
}

#[test]
#[ignore = "needs Python and ptrace"]
fn build_tool_excuses_only_what_precedes_the_reply_to_init() {
    let Some(eddy) = python_fixture() else { return };
    for (program, script, reason) in [
        ("run", "echo starting; exec ./node retry", "`starting`"),
        (
            "mvn",
            "echo '[INFO]'; ./node retry | sed -u '3i debugging'",
            "`debugging`",
        ),
        ("mvn", "echo '[INFO]'; sed -u 3q | ./node retry", "exited"),
    ] {
        write_executable(&eddy.path(program), format!("#!/bin/sh\n{script}\n"));
        eddy.run(&format!(
            "test g-set --node-count 1 --seed 1 --time-limit 1 --bin ./{program}"
        ))
        .expect(1, &["NOT SOLVED", reason]);
    }
}

#[test]
fn slow_start_of_a_build_tool_is_not_called_a_bug() {
    let eddy = Eddy::new();
    write_executable(&eddy.path("gradlew"), "#!/bin/sh\nexec sleep 100\n");
    eddy.run("test 1 --bench eddy --init-timeout 1 --bin ./gradlew")
        .expect(1, &["INCONCLUSIVE", "--init-timeout", "installDist"]);
}

#[test]
#[ignore = "needs Python and ptrace"]
fn failing_seeds_are_grouped_by_anomaly_and_one_run_is_stored() {
    let Some(eddy) = python_fixture() else { return };
    let options = "--nemesis partition --seeds 3..5 --json --junit seeds.xml";
    let mut command = eddy.command(&format!("{G_SET_TEST} {options} -- once"));
    // Eddy appends a summary of the seeds to the file that `EDDY_RESULTS` names.
    let output = command.env("EDDY_RESULTS", "shard.jsonl").output().unwrap();
    assert_eq!(output.status.code(), Some(1));
    let report: Json = serde_json::from_slice(&output.stdout).unwrap();
    assert_eq!(report["seeds"], 3);
    let [group] = &report["anomalies"].as_array().unwrap()[..] else {
        panic!("expected one anomaly: {report:#}");
    };
    assert_eq!(report["failed"], group["seeds"].as_array().unwrap().len());
    let record: Json = serde_json::from_str(&read_stored_file(&eddy, "test.json")).unwrap();
    assert_eq!(record["seed"], group["seeds"][0]);
    assert_eq!(report["metrics"]["ok-fraction"]["min"], 1.0);
    let runs = fs::read_dir(eddy.path("store/g-set")).unwrap();
    assert_eq!(
        runs.filter(|run| run.as_ref().unwrap().file_name() != "latest")
            .count(),
        1
    );

    let junit = fs::read_to_string(eddy.path("seeds.xml")).unwrap();
    assert!(junit.contains(&format!("tests=\"3\" failures=\"{}\"", report["failed"])));
    let summary: Json =
        serde_json::from_slice(&fs::read(eddy.path("shard.jsonl")).unwrap()).unwrap();
    assert_eq!(summary["runs"], 3);
    assert_eq!(summary["failure"]["replay"], group["replay"]);
}

#[test]
#[ignore = "needs Python and ptrace"]
fn shrinking_yields_a_replayable_run_with_one_lost_add() {
    let Some(eddy) = python_fixture() else { return };
    let faults = r#"{"at":0,"do":"duplicate","share":0.5}
{"at":0,"do":"cut","groups":[["n0"],["n1"]]}"#;
    fs::write(eddy.path("faults.jsonl"), faults).unwrap();
    let options = "--simulate --rate 3 --schedule faults.jsonl --seed 1 --shrink";
    let shrunk_run = eddy.run(&format!("{G_SET_TEST} {options} -- once"));
    shrunk_run.expect(1, &["SHRUNK in", "and 1 fault on 2 nodes", "--shrunk "]);
    let history = read_stored_file(&eddy, "history.edn");
    let is_add_invocation = |line: &&str| line.contains(":invoke") && line.contains(":add");
    assert_eq!(
        history.lines().filter(is_add_invocation).count(),
        1,
        "{history}"
    );

    let arguments = shlex::split(replay_arguments(&shrunk_run.text)).unwrap();
    let replay = eddy.command("test").args(arguments).output().unwrap();
    assert_eq!(replay.status.code(), Some(1), "{replay:?}");
    assert_eq!(read_stored_file(&eddy, "history.edn"), history);
}

#[test]
#[ignore = "needs Python and ptrace"]
fn nondeterministic_replay_reports_the_first_differing_message() {
    let Some(eddy) = python_fixture() else { return };
    // The node counts its runs in a file and puts the count into its replies, so a replay differs from the first run.
    eddy.run(
        "test --simulate -w echo --bin ./node --node-count 1 --time-limit 1 --seed 1 -- count-runs",
    )
    .expect(
        1,
        &[
            "The replay differs",
            "is the first that differs",
            "run 1",
            "run 2",
        ],
    );
}

#[test]
#[ignore = "needs Python and ptrace"]
fn long_run_is_replayed_only_in_part_and_does_not_differ() {
    let Some(eddy) = python_fixture() else { return };
    // For each request, the node sends 3,000 messages and appends a byte to a file.
    eddy.run("test --simulate -w echo --bin ./node --node-count 1 --time-limit 2 --rate 4 --seed 1 -- chatter")
        .expect(1, &["Replaying the seed"]);
    assert!(!read_stored_file(&eddy, "results.json").contains("replay-differs"));
    let requests = read_stored_file(&eddy, "history.edn")
        .matches(":invoke")
        .count();
    let replayed_requests = fs::read(eddy.path("requests")).unwrap().len() - requests;
    assert!(requests > 4, "{requests}");
    assert_eq!(replayed_requests, 4);
}

#[test]
#[ignore = "needs Python and ptrace"]
fn crash_is_reported_with_the_last_output_and_a_replay_command() {
    let Some(eddy) = python_fixture() else { return };
    eddy.run("test --simulate -w echo --bin ./node --node-count 1 --seed 3 -- crash")
        .expect(
            255,
            &[
                "Node n0 exited with status 1",
                "giving up",
                "replay: eddy test --simulate",
            ],
        );
}

#[test]
#[ignore = "needs Python and ptrace"]
fn message_storm_aborts_the_search_and_identifies_the_node() {
    let Some(eddy) = python_fixture() else { return };
    eddy.run("test -w echo --bin ./node --node-count 1 --seeds 1000 -- storm")
        .expect(
            255,
            &["n0 sent itself the same message", "--seed 1 -- storm"],
        );
}

#[test]
#[ignore = "needs Python and ptrace"]
fn run_aborts_if_a_node_does_not_read_stdin() {
    let Some(eddy) = python_fixture() else { return };
    eddy.run("test --simulate -w echo --bin ./node --node-count 1 --seed 1 -- deaf")
        .expect(255, &["does n0 read its stdin?"]);
}

#[test]
#[ignore = "needs Python and ptrace"]
fn requests_overlap_even_with_zero_latency() {
    let Some(eddy) = python_fixture() else { return };
    // With `racy`, the node generates duplicate IDs if two requests overlap.
    let options = "--node-count 1 --concurrency 4 --rate 1000 --time-limit 1 --seed 1";
    eddy.run(&format!(
        "test --simulate -w unique-ids --bin ./node {options} -- racy"
    ))
    .expect(1, &[]);
    let workload = &eddy.results()["workload"];
    assert!(
        workload["duplicated-count"].as_u64() > Some(0),
        "{workload}"
    );
}

#[test]
#[ignore = "needs Python and ptrace"]
fn verdict_of_live_cluster_depends_on_partition_time_and_is_reproducible() {
    let Some(eddy) = python_fixture() else { return };
    let options = "--simulate -w g-set --bin ./node --node-count 2 --time-limit 3 --seed 1 -- once";
    // The test controls this cluster over HTTP, and requests one run for each partition time.
    let cluster = Cluster::start(&eddy, options);
    let mut revision = json!(0);
    let mut verdict_with_partition_at = |at: f64| {
        let cut = json!({ "at": at, "do": "cut", "groups": [["n0"], ["n1"]] });
        let question = json!({ "commands": cut.to_string(), "seconds": 3 });
        let request = json!({ "revision": revision, "question": question });
        let (_, response) = cluster.post("run", &request);
        revision = response["revision"].clone();
        response["answer"]["verdict"].clone()
    };
    // The run lasts 3 s. A partition at the very end is harmless, but a partition at the start keeps values from
    // reaching the other node.
    assert_eq!(verdict_with_partition_at(2.9999), "valid");
    assert_eq!(verdict_with_partition_at(0.000_123), "invalid");
    cluster.interrupt();
    let output = cluster.wait_for_exit();
    let original_files =
        ["messages.jsonl", "history.edn"].map(|file| read_stored_file(&eddy, file));
    assert!(
        original_files[1].contains(":time 123000"),
        "{}",
        original_files[1]
    );

    eddy.run(&format!("test {}", replay_arguments(&output)))
        .expect(1, &[]);
    assert!(
        original_files
            == ["messages.jsonl", "history.edn"].map(|file| read_stored_file(&eddy, file))
    );
}

#[test]
#[ignore = "needs Python and ptrace"]
fn partition_diagnosis_is_confirmed_by_replay() {
    let Some(eddy) = python_fixture() else { return };
    let options = "--node-count 4 --time-limit 2 --rate 10 --nemesis partition --seed 1 -q";
    eddy.run(&format!(
        "test --simulate -w g-set --bin ./node {options} -- once"
    ))
    .expect(1, &["Confirmed by replay"]);
    let story = &eddy.results()["story"];
    assert_eq!(story["cause"], "never-resent");
    let events = story["events"].as_array().unwrap();
    assert!(
        events.iter().any(|event| event["fault"].is_u64()),
        "{story}"
    );
}

#[test]
#[ignore = "needs Python and ptrace"]
fn deny_warnings_flag_turns_a_warning_into_a_failure() {
    let Some(eddy) = python_fixture() else { return };
    // A partition has no effect on a single-node cluster, and Eddy warns about that.
    let test =
        "test --simulate -w g-set --bin ./node --node-count 1 --time-limit 1 --rate 20 --seed 1 -q";
    eddy.run(&format!("{test} --deny-warnings -- once"))
        .expect(0, &["VALID"]);
    eddy.run(&format!("{test} --nemesis partition -- once"))
        .expect(0, &["VALID", "warning:"]);
    eddy.run(&format!(
        "{test} --nemesis partition --deny-warnings -- once"
    ))
    .expect(1, &["VALID", "--deny-warnings fails it"]);
}
