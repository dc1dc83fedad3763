//! Tests the layering of the crate. Each directory directly under `src/` is a *group* of modules. The groups form
//! layers, and a group must not import from a higher layer.

use std::fs;
use std::path::{Path, PathBuf};

/// The groups, from the lowest layer to the highest.
const GROUPS: [&str; 5] = ["support", "cluster", "running", "analysis", "search"];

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

/// Returns the names that follow `crate::` in `source`, ignoring comments. For example, `crate::{a, b::c}` yields `a`,
/// `b` and `c`.
fn imported_names(source: &str) -> Vec<String> {
    let lines = source.lines();
    let code: String = lines
        .filter(|line| !line.trim_start().starts_with("//"))
        .collect();
    let is_separator = |c: char| !c.is_alphanumeric() && c != '_';
    code.split("crate::")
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

#[test]
fn paths_in_comments_are_not_imports() {
    let source = "/// [`crate::a`]\nuse crate::b::C;\nuse crate::{d, e};";
    assert_eq!(imported_names(source), ["b", "d", "e"]);
}

#[test]
fn no_group_imports_from_a_higher_one() {
    let src = Path::new(env!("CARGO_MANIFEST_DIR")).join("src");
    let mut upward_imports = Vec::new();
    for (level, group) in GROUPS.iter().enumerate() {
        // The crate root re-exports the modules of the groups, so an import can name either a group or a module in it.
        let higher_modules: Vec<PathBuf> = GROUPS[level + 1..]
            .iter()
            .flat_map(|group| [list_directory(&src.join(group)), vec![src.join(group)]].concat())
            .collect();
        for file in source_files(&src.join(group)) {
            for name in imported_names(&fs::read_to_string(&file).unwrap()) {
                if higher_modules
                    .iter()
                    .any(|module| module.file_stem().unwrap() == &*name)
                {
                    upward_imports.push(format!("{} imports {name}", file.display()));
                }
            }
        }
    }
    assert!(upward_imports.is_empty(), "{upward_imports:#?}");
}

#[test]
fn every_module_belongs_to_a_group() {
    for path in list_directory(&Path::new(env!("CARGO_MANIFEST_DIR")).join("src")) {
        let name = path.file_name().unwrap().to_str().unwrap();
        // The deprecated names in `compat.rs` belong to items of every group.
        let is_known = GROUPS.contains(&name)
            || ["lib.rs", "compat.rs"].contains(&name)
            || name.starts_with('.');
        assert!(is_known, "{name} is in no group");
    }
}
