//! Tests `eddy test --simulate`, which runs programs in virtual time.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::process::Command;
use std::sync::OnceLock;

use eddy_bench::host::SupervisedHost;
use eddy_bench::skip::skipped;
use serde_json::{Value as Json, json};

use super::live::Cluster;
use super::processes::Eddy;

/// Returns the path of the Python interpreter. The `python3` on the `PATH` may be a slow wrapper script.
pub(crate) fn python() -> Option<&'static str> {
    static PATH: OnceLock<Option<String>> = OnceLock::new();
    let find = || {
        let script = "import sys; print(sys.executable, end='')";
        let output = Command::new("python3").args(["-c", script]).output().ok()?;
        String::from_utf8(output.stdout).ok()
    };
    PATH.get_or_init(find).as_deref()
}

/// Returns an Eddy test fixture whose directory contains the Python node `./node`, or `None` if programs cannot be
/// simulated here.
fn eddy() -> Option<Eddy> {
    let python = python().filter(|_| SupervisedHost::check_available().is_ok());
    let Some(python) = python else {
        skipped("python3, and ptrace on Linux");
        return None;
    };
    let eddy = Eddy::new();
    let node = include_str!("simulated/node.py");
    fs::write(eddy.path("node"), format!("#!{python} -S\n{node}")).unwrap();
    fs::set_permissions(eddy.path("node"), fs::Permissions::from_mode(0o755)).unwrap();
    Some(eddy)
}

fn stored(eddy: &Eddy, file: &str) -> String {
    fs::read_to_string(eddy.path("store/latest").join(file)).unwrap()
}

/// Returns the arguments of the last replay command in Eddy's output.
fn replay_arguments(output: &str) -> &str {
    let mut lines = output.lines().rev();
    let command = lines.find_map(|line| line.split_once(": eddy test "));
    command.expect("a replay command is printed").1
}

const G_SET: &str = "test -w g-set --bin ./node --node-count 2 --time-limit 4 --rate 20 --quiet";

#[test]
fn printed_command_replays_a_run_with_faults_byte_for_byte() {
    let Some(eddy) = eddy() else { return };
    let options = "--simulate --latency 20 --nemesis partition,pause,clock-skew --nemesis-interval 1 --seed 2";
    let first = eddy.run(&format!("{G_SET} {options} -- retry"));
    first.expect(0, &["simulated", "VALID"]);
    let files = [
        "messages.jsonl",
        "history.edn",
        "states.jsonl",
        "node-logs/n0.log",
    ];
    let before = files.map(|file| stored(&eddy, file));
    assert!(before[1].contains(":bump-clock"));
    assert!(before[2].contains("\"size\""));
    assert!(eddy.path("store/latest/node-data/n0/started").is_file());

    eddy.run(&format!("test {}", replay_arguments(&first.text)))
        .expect(0, &[]);
    assert!(before == files.map(|file| stored(&eddy, file)));
}

#[test]
fn clock_skew_survives_a_restart_and_needs_simulation() {
    let Some(eddy) = eddy() else { return };
    let options =
        "--nemesis clock-skew --nemesis-interval 100 --seed 1 --schedule restart.jsonl -- retry";
    let restart =
        "{\"at\":1,\"do\":\"kill\",\"node\":\"n0\"}\n{\"at\":2,\"do\":\"restart\",\"node\":\"n0\"}";
    fs::write(eddy.path("restart.jsonl"), restart).unwrap();
    eddy.run(&format!("{G_SET} {options}"))
        .expect(254, &["add --simulate"]);
    eddy.run(&format!("{G_SET} --simulate {options}"))
        .expect(0, &[]);
    let log = stored(&eddy, "node-logs/n0.log");
    let offsets: Vec<i64> = log
        .lines()
        .filter_map(|line| line.strip_prefix("wall clock offset ")?.parse().ok())
        .collect();
    let skew_ms = offsets[1] - offsets[0];
    let history = stored(&eddy, "history.edn");
    assert!(history.contains(&format!("\"n0\" {skew_ms}")), "{skew_ms}");
}

#[test]
fn restarted_node_gets_its_topology_before_any_request() {
    let Some(eddy) = eddy() else { return };
    let restart = "{\"at\":0.2,\"do\":\"kill\",\"node\":\"n0\"}\n{\"at\":0.3,\"do\":\"restart\",\"node\":\"n0\"}";
    fs::write(eddy.path("restart.jsonl"), restart).unwrap();
    let options =
        "--node-count 1 --concurrency 200 --rate 300 --time-limit 1 --schedule restart.jsonl";
    eddy.run(&format!(
        "test --simulate -w broadcast --bin ./node {options} --seed 1 -- slow-start"
    ));
    let log = stored(&eddy, "node-logs/n0.log");
    let kinds = Vec::from_iter(log.lines().filter_map(|line| line.strip_prefix("got ")));
    let starts = Vec::from_iter(kinds.split(|kind| *kind == "init").skip(1));
    assert_eq!(starts.len(), 2, "{log}");
    for requests in starts {
        assert!(requests.len() > 20 && requests[0] == "topology", "{log}");
    }
}

#[test]
fn run_leaves_no_temporary_files_and_sees_the_same_machine_again() {
    let Some(eddy) = eddy() else { return };
    fs::write(eddy.path("cold.py"), "").unwrap();
    let observe = |temporary: &str, variable: &str| {
        fs::create_dir(eddy.path(temporary)).unwrap();
        let mut command =
            eddy.command("test --simulate -w echo --bin ./node --node-count 1 --time-limit 1 --seed 1 -- observe");
        command.env_remove("PYTHONDONTWRITEBYTECODE");
        command
            .env("TMPDIR", eddy.path(temporary))
            .env("OLDPWD", variable);
        let output = command.output().unwrap();
        assert_eq!(fs::read_dir(eddy.path(temporary)).unwrap().count(), 0);
        let log = stored(&eddy, "node-logs/n0.log");
        assert!(
            log.contains("/eddy-data/n0 /eddy-tmp/"),
            "{log}\n{output:?}"
        );
        log
    };
    assert_eq!(
        observe("first", "/"),
        observe("and-second", &"/long".repeat(100))
    );
}

#[test]
fn seeds_are_grouped_by_anomaly_and_one_run_is_kept() {
    let Some(eddy) = eddy() else { return };
    let options = "--nemesis partition --seeds 3..5 --json --junit seeds.xml";
    let mut command = eddy.command(&format!("{G_SET} {options} -- once"));
    let output = command.env("EDDY_RESULTS", "shard.jsonl").output().unwrap();
    assert_eq!(output.status.code(), Some(1));
    let report: Json = serde_json::from_slice(&output.stdout).unwrap();
    assert_eq!(report["seeds"], 3);
    let [group] = &report["anomalies"].as_array().unwrap()[..] else {
        panic!("expected one anomaly: {report:#}");
    };
    assert_eq!(report["failed"], group["seeds"].as_array().unwrap().len());
    let record: Json = serde_json::from_str(&stored(&eddy, "test.json")).unwrap();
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
    let shard: Json = serde_json::from_slice(&fs::read(eddy.path("shard.jsonl")).unwrap()).unwrap();
    assert_eq!(shard["runs"], 3);
    assert_eq!(shard["failure"]["replay"], group["replay"]);
}

#[test]
fn shrunk_run_has_one_lost_addition_and_replays() {
    let Some(eddy) = eddy() else { return };
    let faults = r#"{"at":0,"do":"duplicate","share":0.5}
{"at":0,"do":"cut","groups":[["n0"],["n1"]]}"#;
    fs::write(eddy.path("faults.jsonl"), faults).unwrap();
    let options = "--simulate --rate 3 --schedule faults.jsonl --seed 1 --shrink";
    let shrunk = eddy.run(&format!("{G_SET} {options} -- once"));
    shrunk.expect(1, &["SHRUNK in", "and 1 fault on 2 nodes", "--shrunk "]);
    let history = stored(&eddy, "history.edn");
    let is_addition = |line: &&str| line.contains(":invoke") && line.contains(":add");
    assert_eq!(history.lines().filter(is_addition).count(), 1, "{history}");

    let arguments = shlex::split(replay_arguments(&shrunk.text)).unwrap();
    let replay = eddy.command("test").args(arguments).output().unwrap();
    assert_eq!(replay.status.code(), Some(1), "{replay:?}");
    assert_eq!(stored(&eddy, "history.edn"), history);
}

#[test]
fn failing_run_that_does_not_replay_shows_the_first_differing_message() {
    let Some(eddy) = eddy() else { return };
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
fn crash_is_reported_with_the_last_output_and_a_replay_command() {
    let Some(eddy) = eddy() else { return };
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
fn message_storm_ends_all_seeds_and_names_the_node() {
    let Some(eddy) = eddy() else { return };
    eddy.run("test -w echo --bin ./node --node-count 1 --seeds 1000 -- storm")
        .expect(255, &["seed 1: Node n0 cannot be simulated", "real time"]);
}

#[test]
fn node_that_leaves_its_input_unread_ends_the_run() {
    let Some(eddy) = eddy() else { return };
    eddy.run("test --simulate -w echo --bin ./node --node-count 1 --seed 1 -- deaf")
        .expect(255, &["does n0 read its stdin?"]);
}

#[test]
fn requests_overlap_without_latency() {
    let Some(eddy) = eddy() else { return };
    let options = "--node-count 1 --concurrency 4 --rate 1000 --time-limit 1 --seed 1";
    eddy.run(&format!(
        "test --simulate -w unique-ids --bin ./node {options} -- racy"
    ))
    .expect(1, &["INVALID", "ids handed out more than once"]);
}

#[test]
fn live_cluster_changes_when_a_fault_moves_and_its_last_run_replays() {
    let Some(eddy) = eddy() else { return };
    let options = "--simulate -w g-set --bin ./node --node-count 2 --time-limit 3 --seed 1 -- once";
    let cluster = Cluster::start(&eddy, options);
    let verdict_with_cut_at = |at: f64| {
        let cut = json!({ "at": at, "do": "cut", "groups": [["n0"], ["n1"]] });
        let (_, answer) =
            cluster.post("run", &json!({ "commands": cut.to_string(), "seconds": 3 }));
        answer["verdict"].clone()
    };
    assert_eq!(verdict_with_cut_at(2.9999), "valid");
    assert_eq!(verdict_with_cut_at(0.000_123), "invalid");
    cluster.interrupt();
    let output = cluster.end();
    let before = ["messages.jsonl", "history.edn"].map(|file| stored(&eddy, file));
    assert!(before[1].contains(":time 123000"), "{}", before[1]);

    eddy.run(&format!("test {}", replay_arguments(&output)))
        .expect(1, &[]);
    assert!(before == ["messages.jsonl", "history.edn"].map(|file| stored(&eddy, file)));
}

#[test]
fn cause_that_blames_a_partition_is_confirmed_by_replay() {
    let Some(eddy) = eddy() else { return };
    let options = "--node-count 4 --time-limit 2 --rate 10 --nemesis partition --seed 1 -q";
    eddy.run(&format!(
        "test --simulate -w g-set --bin ./node {options} -- once"
    ))
    .expect(
        1,
        &["a partition dropped the message", "Confirmed by replay"],
    );
    assert_eq!(eddy.results()["story"]["cause"], "never-resent");
}

#[test]
fn deny_warnings_fails_a_valid_run_that_has_a_warning() {
    let Some(eddy) = eddy() else { return };
    // A partition of one node has no effect.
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
