//! Checks that a job gives the same results whether it runs in one process or is split into shards. A *job* is a test
//! that runs a simulation with many seeds. A *shard* is a process that runs some of those seeds.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Output};

use eddy::simulation::{Load, Simulation, for_seeds, secs};
use eddy::workload;
use glomers::prelude::*;

#[derive(Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
enum Request {
    Echo { echo: Value },
}

#[derive(Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
enum Reply {
    EchoOk { echo: Value },
}

#[derive(Clone)]
struct Echo;

impl Node for Echo {
    type Request = Request;
    type Reply = Reply;

    async fn handle(&self, Request::Echo { echo }: Request, _: &Context) -> Result<Reply> {
        Ok(Reply::EchoOk { echo })
    }
}

/// The other tests in this file run this job in child processes. They can make one seed fail by naming it in the
/// environment variable `SHARDS_FAIL_AT`.
#[test]
fn small_job() {
    let failing_seed = std::env::var("SHARDS_FAIL_AT").ok();
    for_seeds(11, |seed| {
        let load = Load::of(workload::Echo).rate(5.0).time_limit(secs(2));
        Simulation::new(seed)
            .nodes(2, |_: &Context| Echo)
            .run(load)
            .assert_valid();
        assert_ne!(
            Some(seed.to_string()),
            failing_seed,
            "`SHARDS_FAIL_AT` names this seed"
        );
    });
}

/// Starts `small_job` in a child process. `shard` selects the seeds to run. For example, `1/3` is the first of three
/// shards, and `None` means all seeds.
fn spawn_job(shard: Option<&str>, results_file: &Path, failing_seed: Option<&str>) -> Child {
    let mut job = Command::new(std::env::current_exe().expect("the test binary has a path"));
    job.args(["--exact", "shards::small_job"])
        .env("EDDY_RESULTS", results_file)
        .env("EDDY_SHARD", shard.unwrap_or_default())
        .env("EDDY_SHRINK", "0")
        .env_remove("EDDY_SEED")
        .env_remove("EDDY_SEEDS")
        .env_remove("EDDY_SEEDS_PERCENT")
        .stdout(std::process::Stdio::null())
        .stderr(std::process::Stdio::null());
    if let Some(failing_seed) = failing_seed {
        job.env("SHARDS_FAIL_AT", failing_seed);
    }
    job.spawn().expect("the test binary can be started")
}

/// Runs three shards in parallel processes, and returns the paths of their result files.
fn run_three_shards(directory: &Path, failing_seed: Option<&str>) -> Vec<PathBuf> {
    let shards = ["1/3", "2/3", "3/3"];
    let files: Vec<PathBuf> = (1..=3)
        .map(|n| directory.join(format!("{n}.jsonl")))
        .collect();
    let shards_with_files = shards.iter().zip(&files);
    let processes: Vec<Child> = shards_with_files
        .map(|(shard, file)| spawn_job(Some(shard), file, failing_seed))
        .collect();
    for mut process in processes {
        process.wait().expect("the shard ends");
    }
    files
}

/// Runs the merge script, which combines the result files of a job's shards and prints a summary.
fn merge_results(files: &[PathBuf]) -> Output {
    let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("../scripts/merge-seeds");
    Command::new(script)
        .args(files)
        .output()
        .expect("the merge script can be started")
}

/// Returns the totals from the first line of the merge script's output: the status, the number of runs and the virtual
/// time. Omits the wall-clock time, which varies.
fn totals_line(merged: &Output) -> String {
    let text = String::from_utf8_lossy(&merged.stdout);
    let first = text.lines().next().unwrap_or_default();
    let totals = first.split(" s virtual").next().unwrap_or_default();
    totals.split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
fn merged_shards_match_a_single_process() {
    let directory = tempfile::tempdir().expect("a temporary directory can be made");
    let unsharded_file = directory.path().join("whole.jsonl");
    spawn_job(None, &unsharded_file, None)
        .wait()
        .expect("the job ends");
    let unsharded = merge_results(&[unsharded_file]);
    let merged = merge_results(&run_three_shards(directory.path(), None));
    assert!(
        unsharded.status.success() && merged.status.success(),
        "{merged:?}"
    );
    assert!(
        totals_line(&unsharded).starts_with("ok 11 runs"),
        "{unsharded:?}"
    );
    assert_eq!(totals_line(&unsharded), totals_line(&merged));
}

#[test]
fn merging_fails_if_a_shard_failed_or_is_missing() {
    let directory = tempfile::tempdir().expect("a temporary directory can be made");
    let files = run_three_shards(directory.path(), Some("7"));
    let merged = merge_results(&files);
    let text = String::from_utf8_lossy(&merged.stdout);
    assert_eq!(merged.status.code(), Some(1), "{text}");
    assert!(
        text.contains("seed 7") && text.contains("EDDY_SEED=7 "),
        "{text}"
    );
    let passing_files = files.iter().filter(|file| {
        let text = fs::read_to_string(file).expect("each shard writes its results");
        text.contains("\"failure\":null")
    });
    let passing_files: Vec<PathBuf> = passing_files.cloned().collect();
    assert_eq!(passing_files.len(), 2);
    let merged = merge_results(&passing_files);
    let text = String::from_utf8_lossy(&merged.stdout);
    assert_eq!(merged.status.code(), Some(1), "{text}");
    assert!(text.contains("PARTS MISSING"), "{text}");
}
