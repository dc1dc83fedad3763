//! Guesses which program the user will test in the next challenge.

use std::fs;
use std::path::{Path, PathBuf};

use super::choice::Challenge;
use super::names::{Confidence, ProgramName, Purpose};
use crate::session::{is_code, short_path};
use crate::suite::Suite;

/// Returns the command for the challenge `next`, given the program and the arguments that have solved `solved`.
///
/// If a word of the command is named after the solved challenge, the file beside it that is named after the next one takes
/// its place. Returns `None` if there is no such file and the workload changes.
pub(crate) fn command_for_next(
    command: &[String],
    solved: &Suite,
    next: &Suite,
) -> Option<Vec<String>> {
    let [solved, next] = [solved, next].map(Challenge::for_suite);
    let is_named_after_solved = |word: &String| {
        let purpose = name_of(word.as_ref()).purpose();
        matches!(purpose, Purpose::Challenge { number, .. } if number == solved.number)
    };
    let Some(index) = command.iter().position(is_named_after_solved) else {
        return Some(command.to_vec());
    };
    let program = Path::new(&command[index]);
    let is_same_workload = solved.number == next.number;
    let mut sibling = sibling_for(program, next);
    if sibling.is_none() && !is_same_workload {
        sibling = sibling_for(program, Challenge { part: None, ..next });
    }
    if let Some(file) = sibling
        && file != program
    {
        let mut next_command = command[..index].to_vec();
        next_command.push(file.display().to_string());
        return Some(next_command);
    }
    is_same_workload.then(|| command.to_vec())
}

/// Returns a program with the same directory and extension as `program` that is named after a challenge.
fn sibling_for(program: &Path, Challenge { number, part }: Challenge) -> Option<PathBuf> {
    if !program.is_file() {
        return None;
    }
    fs::read_dir(program.with_file_name("."))
        .ok()?
        .flatten()
        .map(|entry| program.with_file_name(entry.file_name()))
        .filter(|file| {
            let name = name_of(file);
            name.purpose() == Purpose::Challenge { number, part }
                && name.confidence() > Confidence::Weak
                && file.extension() == program.extension()
                && is_code(file)
        })
        .min()
}

fn name_of(path: &Path) -> ProgramName {
    ProgramName::from_path(short_path(path))
}
