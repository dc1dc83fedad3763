//! Checks that every challenge has the layout that `CONTRIBUTING.md` describes.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

const LIBRARIES: [&str; 3] = ["cli", "dissemination", "raft"];

fn names_in(directory: &Path) -> BTreeSet<String> {
    fs::read_dir(directory)
        .unwrap()
        .map(|entry| entry.unwrap().file_name().into_string().unwrap())
        .filter(|name| !name.starts_with('.'))
        .collect()
}

fn files_below(path: &Path) -> Vec<PathBuf> {
    if !path.is_dir() {
        return vec![path.to_owned()];
    }
    names_in(path)
        .iter()
        .flat_map(|name| files_below(&path.join(name)))
        .collect()
}

fn read(file: &Path) -> String {
    fs::read_to_string(file).unwrap()
}

/// Panics unless `directory` has all `required` entries, and no others than the `optional` ones.
fn assert_entries(directory: &Path, required: &[&str], optional: &[&str]) {
    let mut names = names_in(directory);
    names.retain(|name| !optional.contains(&name.as_str()));
    assert_eq!(Vec::from_iter(names), required, "{directory:?}");
}

/// Panics unless the challenge in `folder` has the common layout.
pub(crate) fn assert_layout(folder: &Path) {
    assert_entries(
        folder,
        &[
            "Cargo.toml",
            "DESIGN.md",
            "README.md",
            "pictures",
            "src",
            "tests",
        ],
        // A new challenge has no `lesson.toml` until its lesson has pictures.
        &[
            "FAILOVER.md",
            "RAFT.md",
            "SHARDING.md",
            "examples",
            "lesson.toml",
        ],
    );
    assert_entries(
        &folder.join("src"),
        &[
            "hardened",
            "lib.rs",
            "main.rs",
            "programs",
            "simple.rs",
            "strategy.rs",
        ],
        &["watched.rs"],
    );
    for name in names_in(&folder.join("src/programs")) {
        let is_program = name.ends_with(".rs") && name != "mod.rs";
        assert!(
            !is_program || name.starts_with("step") || name.starts_with("variant_"),
            "{folder:?}: {name} is neither a step nor a variant"
        );
    }

    let main = read(&folder.join("src/main.rs"));
    assert!(
        main.contains(r#"default_value = "hardened""#),
        "{folder:?} must run the hardened solution by default"
    );
    assert!(
        main.contains("challenge_cli::parse"),
        "{folder:?} must warn about options that have no effect"
    );
    assert!(
        !read(&folder.join("src/lib.rs")).contains("pub mod "),
        "{folder:?}: lib.rs must keep its modules private, and export what callers need"
    );
    assert_one_strategy_enum(&folder.join("src"));

    let lesson = read(&folder.join("README.md"));
    let opening = lesson.split("\n## ").next().unwrap();
    assert!(
        opening.contains("(src/simple.rs)"),
        "{folder:?}: the lesson's opening must link to simple.rs"
    );
}

/// Panics unless the strategies are listed only in `strategy.rs`, in an enum with one constructor.
fn assert_one_strategy_enum(src: &Path) {
    let path = src.join("strategy.rs");
    let source = read(&path);
    let public_items: Vec<&str> = source
        .lines()
        .filter_map(|line| line.trim().strip_prefix("pub "))
        .filter_map(|item| item.split(['(', '<', '{']).next())
        .map(str::trim)
        .collect();
    assert_eq!(public_items, ["enum Strategy", "fn node"], "{path:?}");
    assert!(
        source.contains("    Hardened,\n}"),
        "{path:?}: the last variant must be `Hardened`"
    );
    assert!(
        !source.contains("value(name"),
        "{path:?}: each variant must be named like its value of --strategy"
    );
    assert!(
        read(&src.join("lib.rs")).contains("pub use strategy::Strategy;"),
        "{src:?}: lib.rs must export `Strategy`"
    );

    // Other enums of option values belong to the binary.
    for file in files_below(src) {
        assert!(
            file == path || file == src.join("main.rs") || !read(&file).contains("ValueEnum"),
            "{file:?}: only strategy.rs may list strategies"
        );
    }
}

#[test]
fn every_challenge_has_the_same_layout() {
    let challenges = Path::new(env!("CARGO_MANIFEST_DIR")).join("challenges");
    for name in names_in(&challenges) {
        let folder = challenges.join(&name);
        if LIBRARIES.contains(&name.as_str()) {
            assert_entries(&folder, &["Cargo.toml", "src"], &["README.md", "tests"]);
        } else if folder.is_dir() {
            assert_layout(&folder);
        }
    }
}
