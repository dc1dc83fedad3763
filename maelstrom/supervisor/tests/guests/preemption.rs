//! Tests that preemption exposes races between handlers, and does not disturb correct programs.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::LazyLock;
use std::time::Duration;

use crate::{can_trace, compile, is_installed, supervisor};

const REQUESTS: u32 = 100;

/// The interval between requests. Without preemption, each request is answered long before the next one arrives.
const GAP: Duration = Duration::from_millis(4);

/// The time limit for answering the last request.
const REPLY_DEADLINE: Duration = Duration::from_millis(40);

/// The maximum number of seeds to try. A race usually appears within a few seeds, which ends the search.
const SEEDS: u64 = 100;

/// The path of one of the `races` programs, and the name of a test case in that program.
struct Case<'a>(&'a Path, &'a str);

impl Case<'_> {
    /// Sends the requests, and returns the replies.
    fn answers(&self, seed: u64, preempts: bool) -> String {
        let mut command = Command::new(self.0);
        command.arg(self.1);
        let supervisor = supervisor();
        supervisor.set_preemption(preempts);
        let mut guest = supervisor.start(command, seed, Duration::ZERO).unwrap();
        let arrivals = (0..REQUESTS).map(|number| REPLY_DEADLINE + GAP * number);
        let end = REPLY_DEADLINE + GAP * REQUESTS + REPLY_DEADLINE;
        for time in arrivals.chain([end]) {
            while let Some(now) = guest.next_wake().filter(|now| *now < time) {
                guest.run(now).unwrap();
            }
            if time < end {
                guest.write_stdin(b"\n");
                guest.run(time).unwrap();
            }
        }
        assert_eq!(String::from_utf8(guest.take_stderr()).unwrap(), "");
        let output = String::from_utf8(guest.take_stdout()).unwrap();
        output.strip_prefix("ready\n").unwrap().to_owned()
    }

    fn assert_race_needs_preemption_and_replays(&self) {
        let (seed, answers) = (1..=SEEDS)
            .map(|seed| (seed, self.answers(seed, true)))
            .find(|(_, answers)| !has_each_number_once(answers))
            .unwrap_or_else(|| panic!("{}: no seed shows the race", self.1));
        assert_eq!(answers.lines().count(), REQUESTS as usize, "{answers}");
        assert_eq!(self.answers(seed, true), answers, "{}", self.1);
        assert!(
            has_each_number_once(&self.answers(seed, false)),
            "{}",
            self.1
        );
    }

    /// Tries seeds until the replies show that handlers overlapped, and asserts that the replies are correct for each
    /// seed. Returns the last seed and its replies.
    fn assert_correct_until(&self, shows_overlap: fn(&str) -> bool) -> (u64, String) {
        (1..=SEEDS)
            .map(|seed| (seed, self.answers(seed, true)))
            .inspect(|(_, answers)| assert!(has_each_number_once(answers), "{}: {answers}", self.1))
            .find(|(_, answers)| shows_overlap(answers))
            .unwrap_or_else(|| panic!("{}: handlers overlap in no seed", self.1))
    }
}

fn numbers(answers: &str) -> Vec<u32> {
    answers.lines().flat_map(str::parse).collect()
}

fn is_reordered(answers: &str) -> bool {
    !numbers(answers).is_sorted()
}

fn has_each_number_once(answers: &str) -> bool {
    let mut numbers = numbers(answers);
    numbers.sort_unstable();
    numbers.into_iter().eq(1..=REQUESTS)
}

/// Returns the path of the Go test program, which is built without a symbol table.
fn go_program() -> Option<&'static Path> {
    static PROGRAM: LazyLock<PathBuf> =
        LazyLock::new(|| compile(&["go", "build", "-ldflags=-s -w"], "races.go"));
    is_installed("go").then(|| PROGRAM.as_path())
}

#[test]
fn races_between_goroutines_appear() {
    if !can_trace() {
        return;
    }
    let Some(program) = go_program() else { return };
    for race in ["read-after-unlock", "two-sections", "two-writes"] {
        Case(program, race).assert_race_needs_preemption_and_replays();
    }
    Case(program, "locked").assert_correct_until(is_reordered);
}

#[test]
fn spinning_on_a_paused_goroutine_ends_and_replays() {
    if !can_trace() {
        return;
    }
    let Some(program) = go_program() else { return };
    let case = Case(program, "spin-lock");
    let (seed, answers) = case.assert_correct_until(|answers| answers.contains("spinning"));
    assert_eq!(case.answers(seed, true), answers);
}

#[test]
fn race_after_pthread_mutex_unlock_appears() {
    if !can_trace() {
        return;
    }
    let program = compile(&["cc", "-pthread"], "races.c");
    Case(&program, "read-after-unlock").assert_race_needs_preemption_and_replays();
    Case(&program, "forking").assert_correct_until(is_reordered);
}

#[test]
fn race_between_rust_threads_appears() {
    if !can_trace() {
        return;
    }
    let program = compile(&["rustc", "--edition=2021", "-Cstrip=symbols"], "races.rs");
    Case(&program, "two-sections").assert_race_needs_preemption_and_replays();
    Case(&program, "locked").assert_correct_until(is_reordered);
}
