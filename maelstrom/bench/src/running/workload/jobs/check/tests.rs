//! Tests each anomaly with a minimal history, and with a similar history that is valid.

use super::*;
use crate::check::{Analysis, Verdict};
use crate::workload::Jobs;
use eddy_judge::notation::history;

/// Checks a history of three nodes with one slot each, in which a unit takes 5 ms. Entries are 10 ms apart unless they
/// have a `:time`, in nanoseconds.
fn analyze(text: &str) -> JobsAnalysis {
    let mut settings = Settings::new(&Jobs, ["n0", "n1", "n2"].map(str::to_owned).to_vec());
    settings.options.set("capacities", "1");
    check(&history(text), &settings)
}

fn anomalies(text: &str) -> Vec<String> {
    let findings = analyze(text).findings();
    findings.into_iter().map(|found| found.anomaly).collect()
}

fn assert_valid(text: &str) {
    let analysis = analyze(text);
    assert_eq!(analysis.verdict(), Verdict::Valid, "{analysis:#?}");
}

/// Returns the entries of a job that arrives at `from` and completes at `to`, in milliseconds.
fn job(process: u32, id: &str, units: u32, worker: &str, from: u32, to: u32) -> String {
    let fields = format!(":job \"{id}\" :units {units} :node \"n0\"");
    format!(
        "{process} invoke job {{{fields}}} :time {from}000000\n\
         {process} ok job {{{fields} :worker \"{worker}\"}} :time {to}000000\n"
    )
}

/// Returns the entries of a node's final report of its executed jobs.
fn final_report(node: &str, jobs: &str) -> String {
    let process = &node[1..];
    format!(
        "{process} invoke executed {{:node \"{node}\"}} :final? true :time 60000000000\n\
         {process} ok executed {{:node \"{node}\" :jobs [{jobs}]}} :final? true :time 60000000000\n"
    )
}

#[test]
fn acknowledged_job_must_have_been_executed() {
    let run = job(0, "j1", 2, "n1", 0, 12);
    assert_valid(&(run.clone() + &final_report("n1", "[\"j1\" 1]")));
    assert_eq!(
        anomalies(&(run.clone() + &final_report("n1", ""))),
        ["lost"]
    );
    // A job does not count as lost if its worker sent no final report.
    let other_job = job(1, "j2", 2, "n2", 20, 32);
    let silent = run.clone() + &other_job + &final_report("n2", "[\"j2\" 1]");
    assert_valid(&silent);
    // A killed worker forgets which jobs it ran.
    let kill = "nemesis info kill :one :time 20000000\n\
                nemesis info kill {\"n1\" :killed} :time 20000000\n";
    assert_valid(
        &(run + kill + &other_job + &final_report("n1", "") + &final_report("n2", "[\"j2\" 1]")),
    );
}

#[test]
fn jobs_that_no_worker_confirms_leave_the_run_undecided() {
    let run = job(0, "j1", 2, "n1", 0, 12);
    let analysis = analyze(&run);
    assert_eq!(analysis.verdict(), Verdict::Unknown);
    let text = analysis.explanation().unwrap();
    assert!(text.starts_with("1 jobs were answered"), "{text}");
    assert_valid(&(run + &final_report("n1", "[\"j1\" 1]")));
}

#[test]
fn named_worker_must_be_the_one_that_ran_the_job() {
    let run = job(0, "j1", 2, "n1", 0, 12);
    let final_reports = final_report("n1", "") + &final_report("n2", "[\"j1\" 1]");
    assert_eq!(anomalies(&(run + &final_reports)), ["wrong-worker"]);
}

#[test]
fn job_faster_than_its_service_time_is_too_fast() {
    let final_reports = final_report("n1", "[\"j1\" 1]");
    assert_valid(&(job(0, "j1", 4, "n1", 0, 20) + &final_reports));
    assert_eq!(
        anomalies(&(job(0, "j1", 4, "n1", 0, 12) + &final_reports)),
        ["too-fast"]
    );
}

#[test]
fn worker_with_one_slot_runs_one_job_at_a_time() {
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
fn more_work_than_fits_into_an_interval_is_too_fast() {
    // Ten jobs of 100 ms within 500 ms. No two of them provably overlap.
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
fn job_runs_once_unless_a_fault_hit_its_worker() {
    let run = job(0, "j1", 2, "n1", 0, 12);
    let final_reports = final_report("n1", "[\"j1\" 1]") + &final_report("n2", "[\"j1\" 1]");
    assert_eq!(anomalies(&(run.clone() + &final_reports)), ["repeated"]);
    assert_eq!(
        anomalies(&(run.clone() + &final_report("n1", "[\"j1\" 2]"))),
        ["repeated"]
    );
    let pause = |node: &str| {
        format!(
            "nemesis info pause :one :time 1000000\n\
             nemesis info pause {{\"{node}\" :paused}} :time 1000000\n"
        )
    };
    assert_valid(&(pause("n2") + &run + &final_reports));
    let cut = "nemesis info start-partition :one-way :time 1000000\n\
               nemesis info start-partition [:isolated {\"n0\" #{\"n2\"}}] :time 1000000\n";
    assert_valid(&(cut.to_owned() + &run + &final_reports));
    assert_eq!(
        anomalies(&(pause("n0") + &run + &final_reports)),
        ["repeated"]
    );
    // One of two overlapping partitions ends. The remaining partition may be the one that affects the worker.
    let healed = "nemesis info stop-partition nil :time 2000000\n\
                  nemesis info stop-partition :network-healed :time 2000000\n";
    let run = job(0, "j1", 2, "n1", 10, 22);
    assert_valid(&(cut.repeat(2) + healed + &run + &final_reports));
    let both_ended = cut.repeat(2) + &healed.repeat(2);
    assert_eq!(
        anomalies(&(both_ended + &run + &final_reports)),
        ["repeated"]
    );
    // A delayed message may arrive after the end of the fault.
    let delays = "nemesis info start-delays 0.1 :time 0\n\
                  nemesis info start-delays :done :time 0\n\
                  nemesis info stop-delays nil :time 5000000\n\
                  nemesis info stop-delays :done :time 5000000\n";
    assert_valid(&(delays.to_owned() + &run + &final_reports));
    let late = job(0, "j1", 2, "n1", 2_010, 2_022);
    let found = anomalies(&(delays.to_owned() + &late + &final_reports));
    assert_eq!(found, ["repeated"]);
}

#[test]
fn refused_job_does_not_run() {
    let refused = "0 invoke job {:job \"j1\" :units 2 :node \"n0\"}\n\
                   0 fail job {:job \"j1\" :units 2 :node \"n0\"} :error [:temporarily-unavailable \"\"]\n";
    let other = job(0, "j2", 2, "n1", 30, 42);
    let final_reports = |jobs| final_report("n1", jobs);
    assert_valid(&(refused.to_owned() + &other + &final_reports("[\"j2\" 1]")));
    let found = anomalies(&(refused.to_owned() + &other + &final_reports("[\"j1\" 1] [\"j2\" 1]")));
    assert_eq!(found, ["refused-but-run"]);
}

#[test]
fn missing_final_report_is_an_anomaly() {
    let silent = "1 invoke executed {:node \"n1\"} :final? true\n\
                  1 fail executed {:node \"n1\"} :final? true :error :net-timeout\n";
    let run = job(0, "j1", 2, "n1", 0, 12);
    assert_eq!(anomalies(&(run + silent)), ["no-final-answer"]);
}

#[test]
fn slowdown_is_measured_at_the_speed_that_the_worker_had() {
    let run = job(0, "j1", 4, "n1", 0, 40) + &final_report("n1", "[\"j1\" 1]");
    assert_eq!(analyze(&run).slowdown(0.5), Some(2.0));
    let slow = "nemesis info slow :one :time 0\nnemesis info slow {\"n1\" 5} :time 0\n";
    let run = job(0, "j1", 4, "n1", 0, 200) + &final_report("n1", "[\"j1\" 1]");
    assert_eq!(analyze(&(slow.to_owned() + &run)).slowdown(0.5), Some(2.0));
}

#[test]
fn job_that_began_slowly_and_ended_after_the_recovery_is_measured_at_the_slow_speed() {
    let slow = "nemesis info slow :one :time 0\nnemesis info slow {\"n1\" 5} :time 0\n";
    let recovery = "nemesis info recover-speed :all :time 150000000\n\
                    nemesis info recover-speed {\"n1\" 1} :time 150000000\n";
    let final_reports = final_report("n1", "[\"j1\" 1]");
    // The job holds its slot for 100 ms, from 100 to 200 ms.
    let run = slow.to_owned() + &job(0, "j1", 4, "n1", 0, 200) + recovery + &final_reports;
    assert_eq!(analyze(&run).slowdown(0.5), Some(2.0));
    // This job ends too late to have started before the recovery.
    let run = slow.to_owned() + &job(0, "j1", 4, "n1", 0, 260) + recovery + &final_reports;
    assert_eq!(analyze(&run).slowdown(0.5), Some(13.0));
}

#[test]
fn job_without_an_answer_has_waited_until_the_end_of_the_run() {
    let lost = "0 invoke job {:job \"j1\" :units 2 :node \"n0\"} :time 0\n\
                0 info job {:job \"j1\" :units 2 :node \"n0\"} :time 1000000\n";
    let other = job(1, "j2", 2, "n1", 400, 410) + &final_report("n1", "[\"j2\" 1]");
    let analysis = analyze(&(lost.to_owned() + &other));
    assert_eq!(analysis.unanswered(), 1);
    assert_eq!(analysis.slowdowns, [1.0, 41.0]);
}

#[test]
fn job_that_is_sent_again_may_be_answered_at_once() {
    let twice = job(0, "j1", 2, "n1", 0, 12) + &job(0, "j1", 2, "n1", 20, 21);
    assert_valid(&(twice + &final_report("n1", "[\"j1\" 1]")));
}

#[test]
fn job_that_was_refused_may_run_when_it_is_sent_again() {
    let refused = job(0, "j1", 2, "n1", 0, 1).replace(" ok ", " fail ");
    assert_valid(&(refused + &job(0, "j1", 2, "n1", 20, 32) + &final_report("n1", "[\"j1\" 1]")));
}

#[test]
fn job_without_work_has_no_slowdown() {
    let jobs = job(0, "j1", 2, "n1", 0, 12) + &job(0, "j2", 0, "n1", 20, 21);
    let analysis = analyze(&(jobs + &final_report("n1", "[\"j1\" 1 \"j2\" 1]")));
    let results = analysis.to_edn().to_string();
    assert!(
        results.contains("1.2") && !results.contains("Inf"),
        "{results}"
    );
}
