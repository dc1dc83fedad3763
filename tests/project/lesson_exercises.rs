//! Applies the answer of each coding exercise to the reader's program, and runs its commands before and after.
//!
//! An exercise is the text up to a `</details>`, in a section whose heading starts with "Exercise". It starts from the
//! last step of its page, and its answer is a `diff` block. A command whose comment has "after the change" must reject
//! the unchanged program, and every command must give the result in its comment with the answer. Only the first seed
//! runs. `LESSON=broadcast` selects one challenge.
//!
//! Each exercise also has wrong answers, which a command must reject. They are in the challenge's `tests/rules.toml`,
//! under a heading such as `[[exercise.README]]`, so a page has only one coding exercise. Each is an edit of the right
//! answer, in the format of [`Rule`]. Its `name` describes the mistake, and its `symptom` is required.

use std::fs;
use std::path::Path;

use eddy_harness::skip::skipped;
use test_support::markdown::code_blocks;

use crate::compile::compile_in_starter;
use crate::lesson_commands::{accepts, can_simulate, rejection, with_one_seed};
use crate::lesson_rules::{Rule, Rules};
use crate::lesson_steps::{Command, files_in, follow_section, is_selected, project_after};

const AFTER_THE_CHANGE: &str = "after the change";

struct Exercise {
    /// The page, such as `lin-kv/RAFT.md`.
    page: String,
    before: String,
    after: String,
    commands: Vec<Command>,
    wrong_answers: Vec<Rule>,
}

impl Exercise {
    /// Returns the commands that must reject the unchanged program.
    fn goals(&self) -> impl Iterator<Item = &Command> {
        self.commands
            .iter()
            .filter(|command| command.comment.contains(AFTER_THE_CHANGE))
    }
}

fn exercises_of(page: &Path, challenges: &Path) -> Vec<Exercise> {
    let name = page.file_stem().unwrap().to_str().unwrap();
    let mut wrong_answers = Rules::of(page.parent().unwrap()).exercise.remove(name);
    let exercises = fs::read_to_string(page)
        .unwrap()
        .split("\n## ")
        .filter(|section| section.starts_with("Exercise"))
        .flat_map(|section| section.split("</details>"))
        .filter_map(|text| {
            let answer = code_blocks(text).find(|block| block.info == "diff")?;
            Some((&text[..answer.span.start], answer.content))
        })
        .map(|(task, diff)| {
            let mut project = project_after(page);
            let commands = follow_section(task, &mut project);
            let before = project.program.source();
            project.program.apply(&diff);
            Exercise {
                page: page.strip_prefix(challenges).unwrap().display().to_string(),
                before,
                after: project.program.source(),
                commands,
                wrong_answers: wrong_answers.take().unwrap_or_default(),
            }
        })
        .collect();
    assert!(wrong_answers.is_none(), "{page:?} has no coding exercise");
    exercises
}

fn exercises() -> Vec<Exercise> {
    let challenges = Path::new(env!("CARGO_MANIFEST_DIR")).join("challenges");
    files_in(&challenges)
        .iter()
        .filter(|folder| folder.is_dir())
        .filter(|folder| is_selected(folder))
        .flat_map(|folder| files_in(folder))
        .filter(|file| file.extension().is_some_and(|extension| extension == "md"))
        .flat_map(|page| exercises_of(&page, &challenges))
        .collect()
}

#[test]
fn each_answer_applies_and_has_a_command() {
    for exercise in exercises() {
        assert!(
            exercise.goals().next().is_some(),
            "{}: no command's comment has \"{AFTER_THE_CHANGE}\"",
            exercise.page
        );
    }
}

#[test]
fn each_exercise_has_a_wrong_answer_with_a_command_and_a_symptom() {
    for exercise in exercises() {
        let page = &exercise.page;
        assert!(
            !exercise.wrong_answers.is_empty(),
            "{page}: no wrong answer"
        );
        for wrong in &exercise.wrong_answers {
            wrong.remove_from(&exercise.after);
            wrong.command(&exercise.commands);
            assert!(wrong.symptom.is_some(), "{page}: {}", wrong.name);
        }
    }
}

#[test]
#[ignore = "compiles and simulates two programs for each exercise; `make ci` runs it"]
fn command_of_an_exercise_fails_before_its_answer_and_passes_after() {
    if !can_simulate() {
        return skipped("the lessons' commands need ptrace on Linux");
    }
    let mut failures = Vec::new();
    for exercise in exercises() {
        let page = &exercise.page;
        let before = compile_in_starter("exercise", &exercise.before);
        for command in exercise.goals() {
            if rejection(command, &with_one_seed(&command.line), &before).is_none() {
                failures.push(format!("{page}: `{}` needs no change", command.line));
            }
        }
        let after = compile_in_starter("answer", &exercise.after);
        for command in &exercise.commands {
            if !accepts(command, &with_one_seed(&command.line), &after) {
                failures.push(format!("{page}: the answer fails `{}`", command.line));
            }
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

#[test]
#[ignore = "compiles and simulates a program for each wrong answer; `make ci` runs it"]
fn wrong_answer_is_rejected_by_a_command_of_its_exercise() {
    if !can_simulate() {
        return skipped("the lessons' commands need ptrace on Linux");
    }
    let mut failures = Vec::new();
    for exercise in exercises() {
        for wrong in &exercise.wrong_answers {
            let program = compile_in_starter("wrong-answer", &wrong.remove_from(&exercise.after));
            let command = wrong.command(&exercise.commands);
            if let Err(problem) = wrong.rejecting_line(&program, command) {
                failures.push(format!("{}, if {}: {problem}", exercise.page, wrong.name));
            }
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}
