//! Checks of the Makefile and of the workspace's layout.

use std::collections::BTreeSet;
use std::fs;
use std::os::unix::fs::symlink;
use std::path::Path;
use std::process::{Command, Output};

fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

fn stdout(output: Output) -> String {
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap()
}

#[test]
fn plain_cargo_commands_cover_the_whole_workspace() {
    let metadata = Command::new(env!("CARGO"))
        .args(["metadata", "--no-deps", "--format-version", "1"])
        .current_dir(root())
        .output();
    let metadata: serde_json::Value = serde_json::from_str(&stdout(metadata.unwrap())).unwrap();
    let defaults = metadata["workspace_default_members"].as_array().unwrap();
    for member in metadata["workspace_members"].as_array().unwrap() {
        assert!(defaults.contains(member), "default-members lacks {member}");
    }
}

/// Returns the packages that Cargo builds for `arguments`, each followed by its features.
fn packages_with_features(arguments: &[&str]) -> BTreeSet<String> {
    let tree = Command::new(env!("CARGO"))
        .args(["tree", "--locked", "--offline", "--prefix=none"])
        .arg("--format={p} [{f}]")
        .args(arguments)
        .current_dir(root())
        .output();
    let tree = stdout(tree.unwrap());
    let packages = tree.lines().map(|line| line.trim_end_matches(" (*)"));
    packages.map(str::to_owned).collect()
}

#[test]
fn harness_alone_has_the_features_that_it_has_in_the_workspace() {
    let workspace = packages_with_features(&["--workspace"]);
    let alone = packages_with_features(&["--package=eddy-harness", "--edges=no-dev"]);
    assert!(alone.iter().any(|package| package.starts_with("tokio ")));
    let different = Vec::from_iter(alone.difference(&workspace));
    assert!(
        different.is_empty(),
        "the workspace enables more features of {different:#?}; enable them in the harness's Cargo.toml too"
    );
}

#[test]
fn make_test_in_a_path_with_a_space_leaves_other_files_alone() {
    let parent = tempfile::tempdir().unwrap();
    let (clone, neighbor) = (parent.path().join("My Projects"), parent.path().join("My"));
    fs::create_dir(&clone).unwrap();
    fs::write(&neighbor, "precious").unwrap();
    for name in ["Makefile", "scripts"] {
        symlink(root().join(name), clone.join(name)).unwrap();
    }
    // This stands in for Cargo, and reports one skipped test.
    let cargo = r#"CARGO=sh -c 'echo "pages_work: needs chromium" >>"$$GLOMERS_SKIPS_FILE"'"#;
    let make = |no_skips: &str| {
        let output = Command::new("make")
            .args(["test", cargo, no_skips])
            .current_dir(&clone)
            .env_remove("MAKEFLAGS")
            .output();
        output.unwrap()
    };
    assert!(stdout(make("NO_SKIPS=")).contains("\n  pages_work: needs chromium"));
    assert!(!make("NO_SKIPS=1").status.success());
    assert_eq!(fs::read_to_string(neighbor).unwrap(), "precious");
}
