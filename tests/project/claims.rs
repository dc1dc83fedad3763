//! Checks that every challenge tests its claims.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use test_support::claims::table::listed_challenges;

use crate::lesson_steps::files_in;

/// Returns whether a test program, which is one file or a directory, declares the tests of the claims.
fn tests_claims(program: &Path) -> bool {
    const CALL: &str = "test_support::claim_tests!";
    let has_line = |file: &Path, start: &str| {
        fs::read_to_string(file).is_ok_and(|text| text.lines().any(|line| line.starts_with(start)))
    };
    has_line(program, CALL)
        || has_line(&program.join("main.rs"), "mod claims;")
            && has_line(&program.join("claims.rs"), CALL)
}

#[test]
fn every_challenge_tests_its_claims_and_every_row_has_a_challenge() {
    let mut names = BTreeSet::new();
    for folder in files_in(&Path::new(env!("CARGO_MANIFEST_DIR")).join("challenges")) {
        if folder.join("src/simple.rs").exists() {
            let programs = files_in(&folder.join("tests"));
            assert!(
                programs.iter().any(|program| tests_claims(program)),
                "the tests of {folder:?} must call `claim_tests!`; see \"Claims\" in MAINTAINING.md"
            );
            names.insert(folder.file_name().unwrap().to_str().unwrap().to_owned());
        }
    }
    assert_eq!(
        names,
        listed_challenges(),
        "the challenges (left) differ from the rows in docs/guarantees.md (right)"
    );
}
