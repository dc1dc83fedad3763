//! Checks that every challenge has the layout that `challenges/README.md` describes.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

const LIBRARIES: [&str; 3] = ["cli", "dissemination", "raft"];

fn names_in(directory: &Path) -> BTreeSet<String> {
    fs::read_dir(directory)
        .unwrap()
        .map(|entry| entry.unwrap().file_name().into_string().unwrap())
        .filter(|name| !name.starts_with('.'))
        .collect()
}

/// Panics unless the challenge in `folder` has the common layout.
pub fn assert_layout(folder: &Path) {
    let read = |file| fs::read_to_string(folder.join(file)).unwrap();
    let expected = [
        "hardened",
        "lib.rs",
        "main.rs",
        "programs",
        "simple.rs",
        "strategy.rs",
    ];
    assert!(
        read("src/main.rs").contains(r#"default_value = "hardened""#),
        "{folder:?} must run the hardened solution by default"
    );
    assert!(
        read("src/main.rs").contains("challenge_cli::parse"),
        "{folder:?} must warn about options that have no effect"
    );
    let mut names = names_in(&folder.join("src"));
    names.remove("watched.rs");
    assert_eq!(Vec::from_iter(names), expected, "{folder:?}");

    for name in names_in(&folder.join("src/programs")) {
        let is_program = name.ends_with(".rs") && name != "mod.rs";
        assert!(
            !is_program || name.starts_with("step") || name.starts_with("variant_"),
            "{folder:?}: {name} is neither a step nor a variant"
        );
    }

    let lesson = read("README.md");
    let opening = lesson.split("\n## ").next().unwrap();
    assert!(
        opening.contains("(src/simple.rs)"),
        "{folder:?}: the lesson's opening must link to simple.rs"
    );
    assert_only_live_code(&folder.join("src"));
}

/// Panics if a file defines or uses deprecated code. It may re-export such code, which keeps a released path working.
fn assert_only_live_code(path: &Path) {
    if path.is_dir() {
        for name in names_in(path) {
            assert_only_live_code(&path.join(name));
        }
        return;
    }
    let source = fs::read_to_string(path).unwrap();
    for statement in source.split(';') {
        let is_reexport = statement
            .lines()
            .any(|line| line.starts_with("pub use ") && line.contains("compat::"));
        let is_old = ["#[deprecated", "compat::", "steps::"]
            .iter()
            .any(|marker| statement.contains(marker));
        assert!(
            !is_old || is_reexport,
            "{path:?}: this belongs in compat/:{statement}"
        );
    }
}

#[test]
fn every_challenge_has_the_same_layout() {
    let challenges = Path::new(env!("CARGO_MANIFEST_DIR")).join("challenges");
    for name in names_in(&challenges) {
        let folder = challenges.join(&name);
        if LIBRARIES.contains(&name.as_str()) {
            assert_only_live_code(&folder.join("src"));
        } else if folder.is_dir() {
            assert_layout(&folder);
        }
    }
}
