//! Tests that no module of the crate imports from a higher layer.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

fn list_directory(directory: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(directory).unwrap();
    entries.map(|entry| entry.unwrap().path()).collect()
}

fn source_files(path: &Path) -> Vec<PathBuf> {
    if path.is_dir() {
        list_directory(path)
            .iter()
            .flat_map(|entry| source_files(entry))
            .collect()
    } else if path.extension().is_some_and(|extension| extension == "rs") {
        vec![path.to_owned()]
    } else {
        Vec::new()
    }
}

/// Returns the names that follow `prefix` in `source`, ignoring comments. For example, `crate::{a, b::c}` yields `a`,
/// `b` and `c`.
fn imported_names(source: &str, prefix: &str) -> Vec<String> {
    let code: String = source
        .lines()
        .filter(|line| !line.trim_start().starts_with("//"))
        .collect();
    let is_separator = |c: char| !c.is_alphanumeric() && c != '_';
    code.split(prefix)
        .skip(1)
        .filter_map(|path| match path.strip_prefix('{') {
            Some(list) => list.split(';').next(),
            None => path.split(is_separator).next(),
        })
        .flat_map(|names| names.split(is_separator))
        .filter(|name| !name.is_empty())
        .map(str::to_owned)
        .collect()
}

/// Panics if a module in `folder`, whose path is `prefix`, imports one of a later layer.
fn assert_layers(folder: &str, prefix: &str, layers: &[&[&str]]) {
    let layer_of = |module: &str| layers.iter().position(|layer| layer.contains(&module));
    let mut upward_imports = Vec::new();
    for path in list_directory(&Path::new(env!("CARGO_MANIFEST_DIR")).join(folder)) {
        let module = path.file_stem().unwrap().to_str().unwrap();
        for file in source_files(&path) {
            let layer = layer_of(module).unwrap_or_else(|| panic!("{module} is in no layer"));
            for name in imported_names(&fs::read_to_string(&file).unwrap(), prefix) {
                if layer_of(&name) > Some(layer) {
                    upward_imports.push(format!("{} imports {name}", file.display()));
                }
            }
        }
    }
    assert!(upward_imports.is_empty(), "{upward_imports:#?}");
}

#[test]
fn paths_in_comments_are_not_imports() {
    let source = "/// [`crate::a`]\nuse crate::b::C;\nuse crate::{d, e};";
    assert_eq!(imported_names(source, "crate::"), ["b", "d", "e"]);
}

#[test]
fn no_folder_imports_from_a_higher_one() {
    let layers: [&[&str]; 6] = [
        &["tools"],
        &["cluster"],
        &["run"],
        &["analysis"],
        &["search"],
        &["lib"],
    ];
    assert_layers("src", "crate::", &layers);
}

#[test]
fn phases_drive_the_runner_and_not_the_reverse() {
    let layers: [&[&str]; 5] = [
        &["observer", "warning"],
        &["check", "metrics", "store", "workload"],
        &["audits", "runner"],
        &["phases"],
        &["mod"],
    ];
    assert_layers("src/run", "crate::run::", &layers);
}

/// The shorter paths that `lib.rs` exports for users would hide an import's layer from the tests above.
#[test]
fn every_import_names_its_folder() {
    let mut roots = BTreeSet::new();
    for file in source_files(&Path::new(env!("CARGO_MANIFEST_DIR")).join("src")) {
        let source = fs::read_to_string(file).unwrap();
        roots.extend(imported_names(&source, "crate::"));
    }
    let folders = ["tools", "cluster", "run", "analysis", "search"];
    let of_the_checkers = ["chart", "edn", "history"];
    roots.retain(|root| {
        !folders.contains(&root.as_str()) && !of_the_checkers.contains(&root.as_str())
    });
    assert!(roots.is_empty(), "{roots:?}");
}
