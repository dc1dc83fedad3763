//! Generates the parts of the docs that depend on stored results, sources, the suites, or the repository's address.
//!
//! The tests fail if such a part is out of date. `make results` rewrites them.

mod maelstrom_commands;
mod sources;
mod tables;

use std::fs;
use std::path::Path;

use expect_test::expect_file;

use crate::suites::MAELSTROM_WORKLOADS;
use sources::{MAELSTROM, SIMULATED, SuiteResult};

fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

/// Returns the command that installs Eddy. There is no release to download while the address is a placeholder.
fn install_command(repository: &str) -> String {
    let command = if repository.contains(".invalid/") {
        "cargo install --locked --path maelstrom".to_owned()
    } else {
        format!("curl -fsSL {repository}/releases/latest/download/install.sh | sh")
    };
    format!("```sh\n{command}\n```\n")
}

/// Returns the simple solution of challenge 2, without its header.
fn example_node() -> String {
    let source = fs::read_to_string(root().join("challenges/unique-ids/src/simple.rs")).unwrap();
    let (_, code) = source.split_once("\n\n").unwrap();
    format!("```rust\n{code}```\n")
}

/// Returns a document in which each `<!-- generated: NAME -->` is followed by the text of that name.
fn regenerated(document: &str) -> String {
    const START: &str = "<!-- generated: ";
    const END: &str = "<!-- end of generated text -->";
    let text = fs::read_to_string(root().join(document)).unwrap();
    assert!(text.contains(START), "{document} has no generated part");
    let challenge = || document.split('/').nth(1).unwrap();
    let mut parts = text.split(START);
    let mut expected = parts.next().unwrap().to_owned();
    for part in parts {
        let (name, rest) = part.split_once(" -->").unwrap();
        let (_, after) = rest.split_once(END).unwrap();
        let generated = match name {
            "install" => install_command(env!("CARGO_PKG_REPOSITORY")),
            "first-command" => tables::first_command(),
            "agreement" => tables::agreement(),
            "node" => example_node(),
            "simulated" => tables::simulated(),
            "maelstrom-origins" => tables::maelstrom_origins(),
            "following-along" => maelstrom_commands::following_along(challenge()),
            _ => tables::maelstrom(name)
                .unwrap_or_else(|| panic!("{document} asks for the unknown text {name}")),
        };
        expected += &format!("{START}{name} -->\n\n{generated}\n{END}{after}");
    }
    expected
}

/// Returns a row of the README's table of challenges with its simple solution, or `None` for any other line.
fn challenge_row(line: &str) -> Option<String> {
    let mut cells: Vec<&str> = line.split('|').collect();
    let (_, lesson) = cells.get(2)?.split_once("](challenges/")?;
    let challenge = lesson.trim().strip_suffix("/README.md)")?;
    let cell = format!(" {} ", tables::simple_cell(challenge)?);
    cells[4] = &cell;
    Some(cells.join("|"))
}

#[test]
fn readme_is_up_to_date() {
    let readme: String = regenerated("README.md")
        .lines()
        .map(|line| challenge_row(line).unwrap_or_else(|| line.to_owned()) + "\n")
        .collect();
    expect_file![root().join("README.md")].assert_eq(&readme);
}

#[test]
fn manual_is_up_to_date() {
    for page in ["maelstrom/docs/install.md", "docs/performance.md"] {
        expect_file![root().join(page)].assert_eq(&regenerated(page));
    }
}

#[test]
fn lessons_have_the_maelstrom_commands_of_their_suites() {
    // The reader of echo runs our programs, and has no project yet.
    for challenge in MAELSTROM_WORKLOADS.iter().filter(|name| **name != "echo") {
        let page = format!("challenges/{challenge}/README.md");
        expect_file![root().join(&page)].assert_eq(&regenerated(&page));
    }
}

#[test]
fn no_stored_result_is_from_an_overloaded_machine() {
    for (suite, result) in SuiteResult::all_in(MAELSTROM) {
        assert!(!result.is_overloaded(), "{}", suite.name);
    }
}

#[test]
fn no_stored_result_missed_its_rate_or_its_partitions() {
    for (suite, result) in SuiteResult::all_in(&[MAELSTROM, SIMULATED].concat()) {
        assert!(!result.is_marked(), "{}", suite.name);
    }
}

#[test]
fn no_stored_result_has_the_paths_of_its_machine() {
    for entry in fs::read_dir(root().join("docs/results")).unwrap() {
        let file = entry.unwrap().path();
        let text = fs::read_to_string(&file).unwrap();
        for key in ["\"command\"", "\"directory\""] {
            assert!(!text.contains(key), "{} has {key}", file.display());
        }
    }
}

#[test]
fn installer_is_offered_once_the_repository_has_an_address() {
    assert!(install_command("https://repository.invalid/glomers").contains("--path maelstrom"));
    assert!(
        install_command("https://example.com/glomers")
            .contains("https://example.com/glomers/releases/latest/download/install.sh | sh")
    );
}
