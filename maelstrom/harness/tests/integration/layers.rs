//! Tests that no module of the crate imports from a higher layer.

use std::fs;
use std::path::{Path, PathBuf};

/// The modules of each layer, from the lowest layer to the highest.
const LAYERS: [&str; 9] = [
    "clock decisions json_error limits names panics progress screen seed skip stacks stderr svg terminal text time_limit",
    "generator host nemesis net service steering trace",
    "observer warning",
    "check metrics store workload",
    "audits runner",
    "phases",
    "breach ending evaluation explanation inquiry maelstrom_run values",
    "simulation",
    "lib",
];

fn layer_of(module: &str) -> Option<usize> {
    LAYERS
        .iter()
        .position(|layer| layer.split(' ').any(|name| name == module))
}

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
    let code: String = source
        .lines()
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
fn no_module_imports_from_a_higher_layer() {
    let mut upward_imports = Vec::new();
    for path in list_directory(&Path::new(env!("CARGO_MANIFEST_DIR")).join("src")) {
        let module = path.file_stem().unwrap().to_str().unwrap();
        for file in source_files(&path) {
            let layer = layer_of(module).unwrap_or_else(|| panic!("{module} is in no layer"));
            for name in imported_names(&fs::read_to_string(&file).unwrap()) {
                if layer_of(&name) > Some(layer) {
                    upward_imports.push(format!("{} imports {name}", file.display()));
                }
            }
        }
    }
    assert!(upward_imports.is_empty(), "{upward_imports:#?}");
}
