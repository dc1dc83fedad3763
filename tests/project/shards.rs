//! `scripts/shards/slurm.sh` and `scripts/merge-seeds`: only a campaign whose shards all succeeded passes.

use std::fs;
use std::path::PathBuf;
use std::process::Command;

const ROOT: &str = env!("CARGO_MANIFEST_DIR");

/// A shell command that reports one scenario without a failure.
const PASS: &str = r#"echo "{\"scenario\":\"a\",\"shard\":\"$EDDY_SHARD\",\"runs\":5,\"failure\":null}" >>"$EDDY_RESULTS""#;

/// The directory for the results of two shards.
struct Campaign(PathBuf);

impl Campaign {
    fn new(name: &str) -> Self {
        let directory = PathBuf::from(env!("CARGO_TARGET_TMPDIR")).join(format!("shards-{name}"));
        // The directory is missing on the first run.
        let _ = fs::remove_dir_all(&directory);
        Self(directory)
    }

    /// Runs both shards of a shell command, as Slurm would.
    fn run(&self, command: &str) -> &Self {
        for task in ["1", "2"] {
            Command::new("bash")
                .args(["scripts/shards/slurm.sh", "sh", "-c", command])
                .current_dir(ROOT)
                .env("SHARDS", "2")
                .env("SLURM_ARRAY_TASK_ID", task)
                .env("RESULTS_DIR", &self.0)
                .output()
                .expect("bash starts");
        }
        self
    }

    /// Returns the output of the merge, as an error if it fails.
    fn merge(&self) -> Result<String, String> {
        let output = Command::new("sh")
            .args(["-c", r#"scripts/merge-seeds "$0"/*.jsonl"#])
            .arg(&self.0)
            .current_dir(ROOT)
            .output()
            .expect("sh starts");
        let text = String::from_utf8_lossy(&output.stdout).into_owned();
        if output.status.success() {
            Ok(text)
        } else {
            Err(text)
        }
    }
}

#[test]
fn shards_that_run_again_replace_their_results() {
    let campaign = Campaign::new("again");
    let merged = campaign.run("exit 3").run(PASS).merge();
    assert!(merged.expect("both passed").contains(" 10 runs"));
}

#[test]
fn shard_that_fails_outside_of_a_scenario_fails_the_merge() {
    let command = format!("{PASS}; [ $EDDY_SHARD = 1/2 ]");
    let merged = Campaign::new("fails").run(&command).merge();
    let text = merged.expect_err("shard 2 failed");
    assert!(text.contains("shard 2/2 exited with status 1"), "{text}");
}

#[test]
fn shards_that_are_all_killed_after_the_same_scenario_fail_the_merge() {
    let command = format!("{PASS}; kill -KILL $PPID");
    let merged = Campaign::new("killed").run(&command).merge();
    merged.expect_err("no shard finished");
}

#[test]
fn make_sim_runs_the_shard_of_its_environment() {
    let output = Command::new("make")
        .args(["--dry-run", "sim-kafka"])
        .current_dir(ROOT)
        .env("EDDY_SHARD", "2/3")
        .output()
        .expect("make starts");
    let recipe = String::from_utf8_lossy(&output.stdout);
    assert!(recipe.contains("EDDY_SHARD=2/3 "), "{recipe}");
}

#[test]
fn several_scenarios_of_one_test_are_merged_in_order() {
    let campaign = Campaign::new("several");
    let merged = campaign.run(&format!("{PASS}; {PASS}")).merge();
    assert!(merged.expect("all passed").contains(" 20 runs"));

    let only_in_shard_1 = format!("{PASS}; [ $EDDY_SHARD = 2/2 ] || {PASS}");
    let text = campaign
        .run(&only_in_shard_1)
        .merge()
        .expect_err("one is missing");
    assert!(text.contains("PARTS MISSING: 2"), "{text}");
}

#[test]
fn shard_in_two_files_fails_the_merge() {
    let campaign = Campaign::new("twice");
    campaign.run(PASS);
    fs::copy(campaign.0.join("1.jsonl"), campaign.0.join("3.jsonl")).expect("shard 1 has results");
    campaign.merge().expect_err("shard 1 would count twice");
}
