//! Tests the checker of the jobs workload. Most tests use two similar histories: one that has an anomaly, and one that
//! is valid.
//!
//! A client sends a job to any node. The node that executes the job is its *worker*. A worker runs one job at a time in
//! each of its *slots*. A job's *service time* is how long the job takes to execute, and its *slowdown* is its latency
//! divided by its service time. `slowdown(0.5)` returns the median slowdown.

use super::*;
use crate::run::check::{Analysis, Verdict};
use crate::run::workload::Jobs;
use eddy_checkers::notation::history;

/// Runs the checker on a history. The cluster has three nodes with one slot each, and one unit of work takes 5 ms. Each
/// line of `text` is a history entry, with an optional `:time` in nanoseconds. By default, entries are 10 ms apart.
fn analyze(text: &str) -> JobsAnalysis {
    let mut settings = Settings::new(&Jobs, ["n0", "n1", "n2"].map(str::to_owned).to_vec());
    settings.options.set("capacities", "1");
    check(&history(text), &settings)
}

fn anomalies(text: &str) -> Vec<String> {
    let findings = analyze(text).findings();
    findings
        .into_iter()
        .map(|finding| finding.anomaly)
        .collect()
}

fn assert_valid(text: &str) {
    let analysis = analyze(text);
    assert_eq!(analysis.verdict(), Verdict::Valid, "{analysis:#?}");
}

/// Returns the history entries for one job, which needs `units` units of work. The job arrives at `arrival_ms`, and the
/// client receives the reply at `end_ms`. The reply says that `worker` ran the job.
fn job(process: u32, id: &str, units: u32, worker: &str, arrival_ms: u32, end_ms: u32) -> String {
    let fields = format!(":job \"{id}\" :units {units} :node \"n0\"");
    format!(
        "{process} invoke job {{{fields}}} :time {arrival_ms}000000\n\
         {process} ok job {{{fields} :worker \"{worker}\"}} :time {end_ms}000000\n"
    )
}

/// Returns the history entries for a node's *final report*, which lists the jobs that the node executed. `jobs` has one
/// pair per job: the job's ID and the number of times that it ran, such as `["j1" 1]`.
fn final_report(node: &str, jobs: &str) -> String {
    let process = &node[1..];
    format!(
        "{process} invoke executed {{:node \"{node}\"}} :final? true :time 60000000000\n\
         {process} ok executed {{:node \"{node}\" :jobs [{jobs}]}} :final? true :time 60000000000\n"
    )
}

#[test]
fn acknowledged_job_must_have_been_executed() {
    let entries = job(0, "j1", 2, "n1", 0, 12);
    assert_valid(&(entries.clone() + &final_report("n1", "[\"j1\" 1]")));
    assert_eq!(
        anomalies(&(entries.clone() + &final_report("n1", ""))),
        ["lost"]
    );
    // A job does not count as lost if the history has no final report from its worker.
    let other_job = job(1, "j2", 2, "n2", 20, 32);
    let without_n1_report = entries.clone() + &other_job + &final_report("n2", "[\"j2\" 1]");
    assert_valid(&without_n1_report);
    // A killed worker forgets which jobs it ran, so its final report is allowed to omit j1.
    let kill = "nemesis info kill :one :time 20000000\n\
                nemesis info kill {\"n1\" :killed} :time 20000000\n";
    assert_valid(
        &(entries
            + kill
            + &other_job
            + &final_report("n1", "")
            + &final_report("n2", "[\"j2\" 1]")),
    );
}

#[test]
fn verdict_is_unknown_without_confirmed_jobs() {
    let entries = job(0, "j1", 2, "n1", 0, 12);
    // No worker confirms the job in a final report, so the checker has nothing to verify.
    let analysis = analyze(&entries);
    assert_eq!(analysis.verdict(), Verdict::Unknown);
    let text = analysis.explanation().unwrap();
    assert!(text.starts_with("1 jobs were answered"), "{text}");
    assert_valid(&(entries + &final_report("n1", "[\"j1\" 1]")));
}

#[test]
fn reply_must_name_the_actual_worker() {
    let entries = job(0, "j1", 2, "n1", 0, 12);
    let final_reports = final_report("n1", "") + &final_report("n2", "[\"j1\" 1]");
    assert_eq!(anomalies(&(entries + &final_reports)), ["wrong-worker"]);
}

#[test]
fn latency_below_service_time_is_an_anomaly() {
    let final_reports = final_report("n1", "[\"j1\" 1]");
    assert_valid(&(job(0, "j1", 4, "n1", 0, 20) + &final_reports));
    assert_eq!(
        anomalies(&(job(0, "j1", 4, "n1", 0, 12) + &final_reports)),
        ["too-fast"]
    );
}

#[test]
fn worker_with_one_slot_runs_one_job_at_a_time() {
    // Each job has 20 units of work, so it takes 100 ms.
    let two_jobs = |first_end, second_end| {
        let [a, b] = [
            job(0, "j1", 20, "n1", 0, first_end),
            job(1, "j2", 20, "n1", 0, second_end),
        ];
        a + &b + &final_report("n1", "[\"j1\" 1] [\"j2\" 1]")
    };
    assert_valid(&two_jobs(100, 200));
    assert_eq!(anomalies(&two_jobs(110, 120)), ["too-fast"]);
}

#[test]
fn more_work_than_fits_in_a_time_window_is_an_anomaly() {
    // One slot needs 1,000 ms to run ten jobs of 100 ms each. The checker cannot prove that any particular two jobs
    // overlapped. Instead, it finds that the total work does not fit in a window of 500 ms.
    let jobs = |end| -> String {
        (0..10)
            .map(|i| job(i, &format!("j{i}"), 20, "n1", 1, end))
            .collect()
    };
    let ids: Vec<String> = (0..10).map(|i| format!("[\"j{i}\" 1]")).collect();
    let final_reports = final_report("n1", &ids.join(" "));
    assert_eq!(anomalies(&(jobs(499) + &final_reports)), ["too-fast"]);
    assert_valid(&(jobs(1001) + &final_reports));
}

#[test]
fn fault_after_a_timeout_can_explain_a_repeated_execution() {
    let answered = job(0, "j1", 2, "n1", 0, 12);
    let timed_out = answered.replace("0 ok job", "0 info job");
    let pause = "nemesis info pause :one :time 20000000\n\
                 nemesis info pause {\"n1\" :paused} :time 20000000\n";
    let reports = final_report("n1", "[\"j1\" 1]") + &final_report("n2", "[\"j1\" 1]");
    assert_eq!(anomalies(&(answered + pause + &reports)), ["repeated"]);
    assert_eq!(anomalies(&(timed_out.clone() + &reports)), ["repeated"]);
    assert!(anomalies(&(timed_out + pause + &reports)).is_empty());
}

#[test]
fn repeated_execution_is_allowed_only_under_faults() {
    let entries = job(0, "j1", 2, "n1", 0, 12);
    let final_reports = final_report("n1", "[\"j1\" 1]") + &final_report("n2", "[\"j1\" 1]");
    assert_eq!(anomalies(&(entries.clone() + &final_reports)), ["repeated"]);
    assert_eq!(
        anomalies(&(entries.clone() + &final_report("n1", "[\"j1\" 2]"))),
        ["repeated"]
    );
    let pause = |node: &str| {
        format!(
            "nemesis info pause :one :time 1000000\n\
             nemesis info pause {{\"{node}\" :paused}} :time 1000000\n"
        )
    };
    // The job ran on n1 and n2, so only a fault that affects one of them can justify the second execution.
    assert_valid(&(pause("n2") + &entries + &final_reports));
    let partition = "nemesis info start-partition :one-way :time 1000000\n\
               nemesis info start-partition [:isolated {\"n0\" #{\"n2\"}}] :time 1000000\n";
    assert_valid(&(partition.to_owned() + &entries + &final_reports));
    assert_eq!(
        anomalies(&(pause("n0") + &entries + &final_reports)),
        ["repeated"]
    );
    // Two partitions are active at once, and only one of them heals. The other can still affect n2.
    let heal = "nemesis info stop-partition nil :time 2000000\n\
                  nemesis info stop-partition :network-healed :time 2000000\n";
    let entries = job(0, "j1", 2, "n1", 10, 22);
    assert_valid(&(partition.repeat(2) + heal + &entries + &final_reports));
    let both_healed = partition.repeat(2) + &heal.repeat(2);
    assert_eq!(
        anomalies(&(both_healed + &entries + &final_reports)),
        ["repeated"]
    );
    // The `delays` fault ends at 5 ms, but a delayed message can arrive up to 2 s later. Until then, the job is allowed
    // to run twice.
    let delays = "nemesis info start-delays 0.1 :time 0\n\
                  nemesis info start-delays :done :time 0\n\
                  nemesis info stop-delays nil :time 5000000\n\
                  nemesis info stop-delays :done :time 5000000\n";
    assert_valid(&(delays.to_owned() + &entries + &final_reports));
    let late_job = job(0, "j1", 2, "n1", 2_010, 2_022);
    let actual = anomalies(&(delays.to_owned() + &late_job + &final_reports));
    assert_eq!(actual, ["repeated"]);
}

#[test]
fn refused_job_must_not_run() {
    let refused_job = "0 invoke job {:job \"j1\" :units 2 :node \"n0\"}\n\
                   0 fail job {:job \"j1\" :units 2 :node \"n0\"} :error [:temporarily-unavailable \"\"]\n";
    let other_job = job(0, "j2", 2, "n1", 30, 42);
    let final_reports = |jobs| final_report("n1", jobs);
    assert_valid(&(refused_job.to_owned() + &other_job + &final_reports("[\"j2\" 1]")));
    let actual =
        anomalies(&(refused_job.to_owned() + &other_job + &final_reports("[\"j1\" 1] [\"j2\" 1]")));
    assert_eq!(actual, ["refused-but-run"]);
}

#[test]
fn final_report_lists_only_jobs_that_were_sent() {
    let first_job = job(0, "j1", 2, "n1", 0, 12);
    let report = final_report("n1", "[\"j1\" 1] [\"j2\" 1]");
    assert_eq!(anomalies(&(first_job.clone() + &report)), ["phantom"]);
    assert_valid(&(first_job + &job(0, "j2", 2, "n1", 30, 42) + &report));
}

#[test]
fn timed_out_final_report_is_an_anomaly() {
    let timed_out_report = "1 invoke executed {:node \"n1\"} :final? true\n\
                  1 fail executed {:node \"n1\"} :final? true :error :net-timeout\n";
    let entries = job(0, "j1", 2, "n1", 0, 12);
    assert_eq!(
        anomalies(&(entries + timed_out_report)),
        ["no-final-answer"]
    );
}

#[test]
fn slowdown_accounts_for_worker_speed() {
    // At full speed, four units take 20 ms. `slow_fault` makes n1 five times slower, so they take 100 ms.
    let entries = job(0, "j1", 4, "n1", 0, 40) + &final_report("n1", "[\"j1\" 1]");
    assert_eq!(analyze(&entries).slowdown(0.5), Some(2.0));
    let slow_fault = "nemesis info slow :one :time 0\nnemesis info slow {\"n1\" 5} :time 0\n";
    let entries = job(0, "j1", 4, "n1", 0, 200) + &final_report("n1", "[\"j1\" 1]");
    assert_eq!(
        analyze(&(slow_fault.to_owned() + &entries)).slowdown(0.5),
        Some(2.0)
    );
}

#[test]
fn slowdown_uses_worker_speed_at_job_start() {
    let slow_fault = "nemesis info slow :one :time 0\nnemesis info slow {\"n1\" 5} :time 0\n";
    let recovery = "nemesis info recover-speed :all :time 150000000\n\
                    nemesis info recover-speed {\"n1\" 1} :time 150000000\n";
    let final_reports = final_report("n1", "[\"j1\" 1]");
    // The job takes 100 ms if it starts before the worker recovers at 150 ms, and 20 ms otherwise. It completes at
    // 200 ms, so the checker infers that it started at 100 ms, while the worker was slow. The slowdown is 200 / 100.
    let entries =
        slow_fault.to_owned() + &job(0, "j1", 4, "n1", 0, 200) + recovery + &final_reports;
    assert_eq!(analyze(&entries).slowdown(0.5), Some(2.0));
    // This job completes at 260 ms. It takes at most 100 ms, so it must have started after the worker recovered. The
    // slowdown is 260 / 20.
    let entries =
        slow_fault.to_owned() + &job(0, "j1", 4, "n1", 0, 260) + recovery + &final_reports;
    assert_eq!(analyze(&entries).slowdown(0.5), Some(13.0));
}

#[test]
fn unanswered_job_counts_as_waiting_until_run_ends() {
    let unanswered_job = "0 invoke job {:job \"j1\" :units 2 :node \"n0\"} :time 0\n\
                0 info job {:job \"j1\" :units 2 :node \"n0\"} :time 1000000\n";
    let other_job = job(1, "j2", 2, "n1", 400, 410) + &final_report("n1", "[\"j2\" 1]");
    let analysis = analyze(&(unanswered_job.to_owned() + &other_job));
    assert_eq!(analysis.unanswered(), 1);
    // The checker treats the last job's completion, at 410 ms, as the end of the run. The service time of j1 is 10 ms,
    // so its slowdown is 410 / 10.
    assert_eq!(analysis.slowdowns, [1.0, 41.0]);
}

#[test]
fn retried_job_may_be_answered_immediately() {
    let original_and_retry = job(0, "j1", 2, "n1", 0, 12) + &job(0, "j1", 2, "n1", 20, 21);
    assert_valid(&(original_and_retry + &final_report("n1", "[\"j1\" 1]")));
}

#[test]
fn refused_job_may_run_on_retry() {
    let refused_job = job(0, "j1", 2, "n1", 0, 1).replace(" ok ", " fail ");
    assert_valid(
        &(refused_job + &job(0, "j1", 2, "n1", 20, 32) + &final_report("n1", "[\"j1\" 1]")),
    );
}

#[test]
fn job_with_zero_units_is_omitted_from_slowdowns() {
    let jobs = job(0, "j1", 2, "n1", 0, 12) + &job(0, "j2", 0, "n1", 20, 21);
    let analysis = analyze(&(jobs + &final_report("n1", "[\"j1\" 1] [\"j2\" 1]")));
    // The slowdown of j1 is 12 / 10 = 1.2. The slowdown of j2 would be infinite, so it must be omitted.
    let results = analysis.to_edn().to_string();
    assert!(
        results.contains("1.2") && !results.contains("Inf"),
        "{results}"
    );
}
