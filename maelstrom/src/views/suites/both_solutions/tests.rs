use eddy_harness::run::warning::RecoveryObservation;
use std::collections::BTreeSet;

use expect_test::expect;

use super::*;
use crate::Workbench;
use crate::results::{Harness, Latencies, MachineLoad, Naming, RunResult};
use crate::scheduler::{RunPreferences, Task};

/// The width of a small terminal.
const WIDTH: usize = 80;

/// The jobs of `make test-NAME`, and results that meet every target.
struct Example {
    jobs: Vec<Job>,
    results: Vec<SuiteResult>,
}

impl Example {
    fn new(name: &str, bench: Harness) -> Example {
        let workbench = Workbench::new();
        let suites = Suite::adapt(Suite::named(name).unwrap(), None, None, &[]);
        let mut example = Example {
            jobs: Vec::new(),
            results: Vec::new(),
        };
        for suite in Suite::with_simple_solution(suites) {
            let task = Task::new(suite, Path::new("node"), &workbench).unwrap();
            // A job for Maelstrom would ask the installed one for its faults.
            let planned_bench = match bench {
                Harness::Simulated => Harness::Simulated,
                _ => Harness::Eddy,
            };
            let mut job =
                Job::new(&task, planned_bench, &RunPreferences::default(), &workbench).unwrap();
            let needs_eddy = job
                .spec
                .config
                .faults()
                .iter()
                .any(|fault| fault != "partition");
            job.bench = match bench {
                Harness::Maelstrom if needs_eddy => Harness::Simulated,
                _ => bench,
            };
            example.results.push(passing_result(&job));
            example.jobs.push(job);
        }
        example
    }

    fn result(&mut self, label: &str) -> &mut SuiteResult {
        self.results
            .iter_mut()
            .find(|result| result.suite.label() == label)
            .unwrap()
    }

    fn set_cost(&mut self, label: &str, msgs_per_op: f64) {
        let result = self.result(label);
        result.runs = vec![run(&result.suite, Some(msgs_per_op))];
    }

    fn skip(&mut self, name: &str) {
        for result in &mut self.results {
            if result.suite.name == name {
                result.runs.clear();
                result.skip_reason = Some("Maelstrom has no pause-first".to_owned());
            }
        }
    }

    /// Gives the first run of each result a directory, whose name is as long as a real one and ends in its index.
    fn store_runs(&mut self) {
        for (index, result) in self.results.iter_mut().enumerate() {
            let workload = &result.suite.bin;
            let directory = format!("store/{workload}/20270102T072724.{index:03}+0000/index.html");
            result.runs[0].origin.directory = Some(directory.into());
        }
    }

    fn report(&mut self, label: &str) -> String {
        let path = self.result(label).runs[0].report_path().unwrap();
        format!("Report:    {}", path.display())
    }

    /// On a slow machine, every suite has a note about its request rate.
    fn overload(&mut self) {
        for (job, result) in self.jobs.iter().zip(&mut self.results) {
            result.settings = Some(job.spec.settings.clone());
            result.runs[0].origin.load = Some(MachineLoad {
                average: 24.5,
                cores: 12,
            });
        }
    }

    /// Returns the lines that remain above the prompt.
    fn screen(&self) -> String {
        let text = self.text();
        let lines = Vec::from_iter(text.lines());
        lines[lines.len().saturating_sub(SCREEN_LINES)..].join("\n")
    }

    fn text(&self) -> String {
        let json = Path::new("store/suites/20270102T072724.364+0000.json");
        let links = links(&self.results, json, false);
        format!(
            "{}\n{links}\n",
            to_text(&self.jobs, &self.results, WIDTH, false)
        )
    }
}

/// Returns a run whose metrics just meet their targets, or else have several digits.
fn run(suite: &Suite, msgs_per_op: Option<f64>) -> RunResult {
    let mut metrics = SuiteResult::example(&suite.name, &[&[("median", 1234.0), ("max", 4321.0)]])
        .runs[0]
        .metrics()
        .unwrap()
        .clone();
    let values = &mut metrics.values;
    values.extend([(Metric::MsgsPerOp, 11.5), (Metric::BytesPerOp, 123.0)]);
    if Latencies::of_workload_name(&suite.bin, false) != Latencies::Reply {
        let max = if suite.is_beside_hardened {
            8765.0
        } else {
            1357.0
        };
        values.extend([
            (Latency::Connected.median(), 567.0),
            (Latency::Connected.maximum(), max),
        ]);
    }
    for metric in &suite.shown_metrics {
        let value = match metric {
            Metric::Ok if suite.is_beside_hardened => 0.7,
            Metric::Ok => 0.9,
            _ => 1.25,
        };
        values.insert(metric.clone(), value);
    }
    // Under faults, the simple solution is slower than our goals.
    let goals = suite
        .goals
        .iter()
        .filter(|(metric, _)| !(suite.is_beside_hardened && metric.is_connected()));
    for (metric, &target) in suite.limits.iter().chain(goals) {
        let is_missed = suite
            .limit(metric)
            .is_some_and(|limit| !limit.allows(target));
        values.insert(
            metric.clone(),
            if is_missed { target - 1.0 } else { target },
        );
    }
    values.extend(msgs_per_op.map(|value| (Metric::MsgsPerOp, value)));
    if suite.naming() == Naming::Set && !suite.has_faults() {
        // Without faults, the connected latency is the stable one.
        for quantile in [Latency::median, Latency::maximum] {
            values.insert(
                quantile(Latency::Connected),
                values[&quantile(Latency::Stable)],
            );
        }
    }
    let mut run = RunResult::from_metrics(metrics);
    run.revise(|observations, _| observations.recovery = RecoveryObservation::Worked);
    run
}

fn passing_result(job: &Job) -> SuiteResult {
    let runs = vec![run(&job.suite, None); job.seeds.count() as usize];
    SuiteResult::new(job.suite.clone(), job.bench, runs)
}

fn assert_width(text: &str) {
    for line in text.lines() {
        assert!(line.chars().count() <= WIDTH, "{line}\n\n{text}");
    }
}

#[test]
fn result_of_every_challenge_and_suite_fits_on_a_screen() {
    let mut names = BTreeSet::from(["txn".to_owned()]);
    for suite in Suite::built_in() {
        names.extend([suite.bin, suite.name]);
    }
    for name in names {
        for bench in [Harness::Simulated, Harness::Eddy, Harness::Maelstrom] {
            let mut example = Example::new(&name, bench);
            example.store_runs();
            if bench != Harness::Simulated {
                example.overload();
            }
            let text = example.text();
            assert!(
                example.results.iter().all(SuiteResult::is_passing),
                "{text}"
            );
            assert_width(&text);
            let screen = example.screen();
            let has_titles = |line: &str| line.contains("  hardened");
            assert!(screen.lines().any(has_titles), "{text}");
            let words = Vec::from_iter(screen.split_whitespace()).join(" ");
            let has_connected_set = example
                .results
                .iter()
                .any(|result| result.latencies() == Latencies::Connected);
            for (phrase, is_expected) in [
                ("The machine was overloaded", bench != Harness::Simulated),
                ("results.edn can be much larger", has_connected_set),
                ("Report: ", true),
            ] {
                assert_eq!(words.contains(phrase), is_expected, "{phrase}\n\n{text}");
            }
        }
    }
}

#[test]
fn fullest_screen_keeps_what_explains_the_table() {
    let mut example = Example::new("broadcast", Harness::Maelstrom);
    example.store_runs();
    example.overload();
    expect![[r#"
        on Maelstrom                    simple       stable ms  hardened       stable ms
        test                           msgs/op  median     max   msgs/op  median     max
        3a  1 node†                       0.00    1234    4321      0.00    1234    4321
        3b  5 nodes†                     11.50    1234    4321     11.50    1234    4321
        3d  25 nodes, 100 ms per hop†     1.25     399     599      1.25     399     599
            Fly.io's limit                < 30   < 400   < 600      < 30   < 400   < 600
        3e  25 nodes, 100 ms per hop†     0.50     999    1999      0.50     999    1999
            Fly.io's limit                < 20  < 1000  < 2000      < 20  < 1000  < 2000
        broadcast-swift†                                           12.50     100     125
        under faults                    simple    connected ms  hardened    connected ms
        3c  5 nodes, partitions*†        11.50     567    8765     11.50     567    1357
        broadcast-partition*†             4.00     567    8765      4.00    1000    3000
        broadcast-partition-frugal*†      4.00     567    8765      4.00    2000    4000
        broadcast-pause‡†                 6.00     567    8765      6.00    1000    2000
        The stable latency in results.edn can be much larger, as it includes the faults.
        * The two met different faults.  † Missed the rate.  ‡ Ran in simulation.
        In 3e, hardened runs with --profile frugal. The machine was overloaded (load
        24.5 on 12 cores), which raises latencies and msgs/op.
        Both solutions solved all 5 challenges and 3 harder tests, and hardened 1 more.
        In 3d, hardened sent 1.25 msgs/op (simple: 1.25) and 123 bytes/op (123).
        Report:    store/broadcast/20270102T072724.011+0000/index.html
        Read:      challenges/broadcast/README.md and src/simple.rs beside it
        Your node: target/release/eddy test 3 --bin ./node"#]]
    .assert_eq(&example.screen());
}

#[test]
fn report_is_of_the_run_that_the_conclusion_is_about() {
    for (name, label) in [("broadcast", "broadcast-3d"), ("kafka", "kafka-5c")] {
        let mut example = Example::new(name, Harness::Simulated);
        example.store_runs();
        let text = example.text();
        assert!(text.contains(&example.report(label)), "{text}");
    }
    let mut example = Example::new("broadcast", Harness::Simulated);
    example.set_cost("broadcast-3d", 1.3);
    example.set_cost("simple broadcast-3e", 25.0);
    example.store_runs();
    let report = example.report("simple broadcast-3e");
    let ending = format!("NOT SOLVED: simple broadcast-3e.\n{report} (simple 3e)\n");
    assert!(example.text().contains(&ending), "{}", example.text());
}

#[test]
fn result_of_all_challenges_ends_with_what_failed() {
    let mut example = Example::new("all", Harness::Simulated);
    example.set_cost("simple broadcast-3d", 31.0);
    let text = example.text();
    assert_width(&text);
    let mut last_lines = text.lines().rev().take(SCREEN_LINES);
    assert!(
        last_lines.any(|line| line == "NOT SOLVED: simple broadcast-3d."),
        "{text}"
    );
}

#[test]
fn solutions_are_side_by_side_with_the_limits() {
    let mut example = Example::new("broadcast", Harness::Simulated);
    example.set_cost("simple broadcast-3d", 1.25);
    example.set_cost("broadcast-3d", 1.0);
    expect![[r#"
        msgs/op: messages between nodes, or with Maelstrom's stores, per client request.
        stable latency: until a value is in every read.
        connected latency: how long reads stay stale while a write could reach them.
        In broadcast-pause, n0 stops for most of the run. Each number is the worst of 1
        to 10 runs. Times are in ms. -v (with make, ARGS=-v) shows our own goals and
        more metrics.

        broadcast: values sent to one node must become readable at all nodes
        in simulation                  simple       stable ms  hardened       stable ms
        test                          msgs/op  median     max   msgs/op  median     max
        3a  1 node                       0.00    1234    4321      0.00    1234    4321
        3b  5 nodes                     11.50    1234    4321     11.50    1234    4321
        3d  25 nodes, 100 ms per hop     1.25     399     599      1.00     399     599
            Fly.io's limit               < 30   < 400   < 600      < 30   < 400   < 600
        3e  25 nodes, 100 ms per hop     0.50     999    1999      0.50     999    1999
            Fly.io's limit               < 20  < 1000  < 2000      < 20  < 1000  < 2000
        broadcast-swift                                           12.50     100     125
        under faults                   simple    connected ms  hardened    connected ms
        3c  5 nodes, partitions         11.50     567    8765     11.50     567    1357
        broadcast-partition              4.00     567    8765      4.00    1000    3000
        broadcast-partition-frugal       4.00     567    8765      4.00    2000    4000
        broadcast-pause                  6.00     567    8765      6.00    1000    2000
        The stable latency in results.edn can be much larger, as it includes the faults.
        In 3e, hardened runs with --profile frugal.
        Both solutions solved all 5 challenges and 3 harder tests, and hardened 1 more.
        In 3d, hardened sent 1.00 msgs/op (simple: 1.25) and 123 bytes/op (123), at a
        median stable latency of 399 ms (399). In 3c, its max was 1357 ms (8765).
        Read:      challenges/broadcast/README.md and src/simple.rs beside it
        Your node: target/release/eddy test 3 --bin ./node
    "#]]
    .assert_eq(&example.text());
}

#[test]
fn missed_limit_missed_goal_and_skipped_suite_are_explained() {
    let mut example = Example::new("broadcast", Harness::Simulated);
    example.set_cost("simple broadcast-3e", 25.0);
    example.set_cost("broadcast-3d", 1.3);
    example.skip("broadcast-pause");
    expect![[r#"
        msgs/op: messages between nodes, or with Maelstrom's stores, per client request.
        stable latency: until a value is in every read.
        connected latency: how long reads stay stale while a write could reach them.
        In broadcast-pause, n0 stops for most of the run. Each number is the worst of 1 to 10 runs. Times
        are in ms. -v (with make, ARGS=-v) shows our own goals and more metrics.

        broadcast: values sent to one node must become readable at all nodes
        in simulation                  simple       stable ms    hardened       stable ms
        test                          msgs/op  median     max     msgs/op  median     max  result
        3a  1 node                       0.00    1234    4321        0.00    1234    4321  solved
        3b  5 nodes                     11.50    1234    4321       11.50    1234    4321  solved
        3d  25 nodes, 100 ms per hop     1.25     399     599      ✗ 1.30     399     599  MISSED GOAL
            Fly.io's limit               < 30   < 400   < 600        < 30   < 400   < 600
          The hardened solution, in simulation:
            msgs/op is 1.30, above our goal of 1.25
        3e  25 nodes, 100 ms per hop  ✗ 25.00     999    1999        0.50     999    1999  NOT SOLVED
            Fly.io's limit               < 20  < 1000  < 2000        < 20  < 1000  < 2000
          The simple solution, in simulation:
            msgs/op is 25.00, above Fly.io's limit of 20
        broadcast-swift                                             12.50     100     125  solved
        under faults                   simple    connected ms    hardened    connected ms
        3c  5 nodes, partitions         11.50     567    8765       11.50     567    1357  solved
        broadcast-partition              4.00     567    8765        4.00    1000    3000  solved
        broadcast-partition-frugal       4.00     567    8765        4.00    2000    4000  solved
        broadcast-pause                     –       –       –           –       –       –  skipped
            skipped: Maelstrom has no pause-first
        The stable latency in results.edn can be much larger, as it includes the faults.
        In 3e, hardened runs with --profile frugal.
        Solved 13 of 17 tests.
        skipped: simple broadcast-pause and hardened broadcast-pause.
        MISSED GOAL: hardened broadcast-3d.
        NOT SOLVED: simple broadcast-3e."#]].assert_eq(&to_text(&example.jobs, &example.results, 100, false));
}

#[test]
fn goal_that_is_missed_in_real_time_is_left_to_the_details() {
    let mut example = Example::new("3d", Harness::Maelstrom);
    example.set_cost("simple broadcast-3d", 1.2);
    example.set_cost("broadcast-3d", 1.5);
    expect![[r#"
        msgs/op: messages between nodes, or with Maelstrom's stores, per client request.
        stable latency: until a value is in every read.
        Times are in ms. -v (with make, ARGS=-v) shows our own goals and more metrics.

        broadcast: values sent to one node must become readable at all nodes
        on Maelstrom                   simple      stable ms    hardened      stable ms
        test                          msgs/op  median    max     msgs/op  median    max  result
        3d  25 nodes, 100 ms per hop     1.20     399    599        1.50     399    599  solved
            Fly.io's limit               < 30   < 400  < 600        < 30   < 400  < 600

        Both solutions solved broadcast-3d.
        In 3d, hardened sent 1.50 msgs/op (simple: 1.20) and 123 bytes/op (123), at a median stable latency
        of 399 ms (399). It is built to survive a stopped hub."#]]
    .assert_eq(&to_text(&example.jobs, &example.results, 100, false));
}

#[test]
fn error_that_aborts_every_suite_is_shown_once() {
    let mut example = Example::new("broadcast", Harness::Simulated);
    for (job, result) in example.jobs.iter().zip(&mut example.results) {
        result.settings = Some(job.spec.settings.clone());
        result.runs = vec![RunResult::crashed("n0 exited early")];
    }
    let text = example.text();
    assert_eq!(text.matches("exited early").count(), 1, "{text}");
    assert!(text.contains("Solved 0 of 17 tests."), "{text}");
}

#[test]
fn every_limit_and_both_latencies_are_kept_in_80_columns() {
    for (name, expected) in [
        (
            "broadcast",
            "msgs/op, stable-median-ms, stable-max-ms, msgs/op, connected-median-ms, connected-max-ms",
        ),
        ("g-counter", "msgs/op, reply-median-ms, connected-max-ms"),
        (
            "kafka",
            "msgs/op, ok-fraction, reply-median-ms, connected-max-ms",
        ),
        (
            "txn-rw-register",
            "msgs/op, reply-median-ms, connected-max-ms",
        ),
    ] {
        for bench in [Harness::Simulated, Harness::Maelstrom] {
            let example = Example::new(name, bench);
            let rows = Row::all(&example.jobs, &example.results);
            let (table, grids) = table::fit_to_line(&Vec::from_iter(&rows), WIDTH);
            let names =
                Vec::from_iter(grids.iter().flat_map(|grid| grid.metrics()).map(Metric::id));
            assert_eq!(names.join(", "), expected);
            assert!(table.width() <= WIDTH, "{}", table.to_text());
        }
    }
}

#[test]
fn rows_on_another_harness_and_with_other_faults_are_marked() {
    expect![[r#"
        msgs/op: messages between nodes, or with Maelstrom's stores, per client request.
        stable latency: until a value is in every read.
        connected latency: how long reads stay stale while a write could reach them.
        In broadcast-pause, n0 stops for most of the run. Times are in ms. -v (with
        make, ARGS=-v) shows our own goals and more metrics.

        broadcast: values sent to one node must become readable at all nodes
        on Maelstrom                   simple       stable ms  hardened       stable ms
        test                          msgs/op  median     max   msgs/op  median     max
        3a  1 node                       0.00    1234    4321      0.00    1234    4321
        3b  5 nodes                     11.50    1234    4321     11.50    1234    4321
        3d  25 nodes, 100 ms per hop     1.25     399     599      1.25     399     599
            Fly.io's limit               < 30   < 400   < 600      < 30   < 400   < 600
        3e  25 nodes, 100 ms per hop     0.50     999    1999      0.50     999    1999
            Fly.io's limit               < 20  < 1000  < 2000      < 20  < 1000  < 2000
        broadcast-swift                                           12.50     100     125
        under faults                   simple    connected ms  hardened    connected ms
        3c  5 nodes, partitions*        11.50     567    8765     11.50     567    1357
        broadcast-partition*             4.00     567    8765      4.00    1000    3000
        broadcast-partition-frugal*      4.00     567    8765      4.00    2000    4000
        broadcast-pause‡                 6.00     567    8765      6.00    1000    2000
        The stable latency in results.edn can be much larger, as it includes the faults.
        * The two met different faults.  ‡ Ran in simulation.
        In 3e, hardened runs with --profile frugal.
        Both solutions solved all 5 challenges and 3 harder tests, and hardened 1 more.
        In 3d, hardened sent 1.25 msgs/op (simple: 1.25) and 123 bytes/op (123), at a
        median stable latency of 399 ms (399). In broadcast-pause, its max was 2000 ms
        (8765).
        Read:      challenges/broadcast/README.md and src/simple.rs beside it
        Your node: target/release/eddy test 3 --bin ./node
    "#]]
    .assert_eq(&Example::new("broadcast", Harness::Maelstrom).text());
    expect![[r#"
        msgs/op: messages between nodes, or with Maelstrom's stores, per client request.
        ok %: the share of requests that succeeded.
        reply latency: from a request to its reply.
        connected latency: how long reads stay stale while a write could reach them.
        In a counter or a log, a write can cross partitions through a key-value store.
        The slowest reply took 4321 ms.
        In kafka-pause, n0 stops for most of the run. Times are in ms. -v (with make,
        ARGS=-v) shows our own goals and more metrics.

        kafka: append-only logs; every acknowledged message must be polled, in order
        on Maelstrom       simple       reply connected  hardened       reply connected
        test              msgs/op ok % median       max   msgs/op ok % median       max
        5a  1 node           0.00 99.8   1234      8765      0.00 99.8   1234      1357
        5b  2 nodes          0.50 99.8   1234      8765      0.50 99.8   1234      1357
        5c  2 nodes          0.50 99.8   1234      8765      0.50 99.8   1234      1357
        kafka-one-replica                                    0.33 99.8   1234      1357
        kafka-3-nodes                                        1.80 99.8   1234      1357
        kafka-5-nodes                                        2.90 99.8   1234      1357
        kafka-partition*    11.50 70.0   1234      8765     11.50 90.0   1234      1357
        kafka-pause‡        11.50 70.0   1234      8765     11.50 90.0   1234      1357
        kafka-kill‡                                         11.50 90.0   1234      1357
        * The two met different faults.  ‡ Ran in simulation.
        Both solutions solved all 3 challenges and 2 harder tests, and hardened 4 more.
        In 5c, hardened sent 0.50 msgs/op (simple: 0.50) and 123 bytes/op (123), at a
        maximum connected latency of 1357 ms (8765). In kafka-pause, 90.0 % of its
        requests succeeded (70.0). It is built to lose no write if all nodes crash.
        Read:      challenges/kafka/README.md and src/simple.rs beside it
        Your node: target/release/eddy test 5 --bin ./node
    "#]]
    .assert_eq(&Example::new("kafka", Harness::Maelstrom).text());
}

#[test]
fn rows_that_never_ran_have_no_mark() {
    let mut example = Example::new("broadcast", Harness::Maelstrom);
    for result in &mut example.results {
        result.runs.clear();
        result.is_interrupted = true;
    }
    assert!(!example.text().contains(['*', '†']), "{}", example.text());
}

#[test]
fn row_that_met_no_partition_is_marked() {
    let mut example = Example::new("6c", Harness::Maelstrom);
    example.result("simple txn-rw-register-6c").runs[0]
        .counts
        .has_no_cut_link = true;
    let text = example.text();
    assert!(
        text.contains("partitions*†") && text.contains("† Met no partition."),
        "{text}"
    );
}

#[test]
fn kafka_names_the_share_of_successful_requests_as_its_benefit() {
    let example = Example::new("kafka", Harness::Simulated);
    let rows = Row::all(&example.jobs, &example.results);
    let text = trade_off::describe(&rows).unwrap().text;
    assert!(
        text.contains("90.0 % of its requests succeeded (70.0)"),
        "{text}"
    );
}

#[test]
fn skipped_suite_is_listed_once_and_leaves_the_conclusion() {
    let mut example = Example::new("broadcast", Harness::Maelstrom);
    example.skip("broadcast-pause");
    let text = example.text();
    assert_eq!(
        text.matches("skipped: Maelstrom has no").count(),
        1,
        "{text}"
    );
    assert!(
        text.contains("all 5 challenges and 2 harder tests"),
        "{text}"
    );
    // Maelstrom's partitions differ between the two solutions' runs.
    assert!(!text.contains("its max was"), "{text}");
}

#[test]
fn legend_after_the_details_does_not_advise_them() {
    let mut example = Example::new("3d", Harness::Simulated);
    for result in &mut example.results {
        result.runs[0].evidence.timeouts = Some("3 timed out.".to_owned());
    }
    let text = |follows_details| to_text(&example.jobs, &example.results, 200, follows_details);
    assert!(text(false).contains("(-v has"), "{}", text(false));
    assert!(!text(true).contains("-v"), "{}", text(true));
}
