//! Checks that the solutions and the steps of Maelstrom's workloads run on `examples/runtime`.

mod protocol;

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use eddy_harness::tools::skip::skipped;
use serde::Deserialize;

use crate::compile::Runtime;
use crate::lesson_commands::{assess, can_simulate};
use crate::lesson_steps::{DETOUR, program_files};
use crate::suites::{MAELSTROM_WORKLOADS, lesson_suites};

pub(crate) const SOURCE: &str = include_str!("../../../examples/runtime/src/lib.rs");

static RUNTIME: LazyLock<Runtime> = LazyLock::new(|| Runtime::compile("runtime", SOURCE));

/// A `[[bin]]` of the example's manifest.
#[derive(Deserialize)]
struct Solution {
    name: String,
    path: PathBuf,
}

fn solutions() -> Vec<Solution> {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("examples/runtime");
    let text = fs::read_to_string(folder.join("Cargo.toml")).unwrap();
    let manifest: toml::Table = text.parse().unwrap();
    let mut solutions: Vec<Solution> = manifest["bin"].clone().try_into().unwrap();
    for solution in &mut solutions {
        solution.path = folder.join(&solution.path);
    }
    let names = solutions.iter().map(|solution| &solution.name);
    assert!(names.eq(MAELSTROM_WORKLOADS));
    solutions
}

#[test]
#[ignore = "compiles and simulates ten programs"]
fn each_simple_solution_is_solved_on_the_one_file_runtime() {
    if !can_simulate() {
        return skipped("simulation needs ptrace on Linux");
    }
    for Solution { name, path } in solutions() {
        let text = fs::read_to_string(path).unwrap();
        let program = RUNTIME.compile_node(&format!("runtime-{name}"), &text);
        let suite = lesson_suites(&name).pop().unwrap();
        let mut line = format!(
            "eddy test {} --bin target/debug/my-node --rate 20 --time-limit 10 --seeds 1",
            suite.name
        );
        if suite.options.contains("--nemesis") {
            line += " --nemesis-interval 2";
        }
        let report = assess(&program, &line);
        assert_eq!(report["challenges"][0]["status"], "solved", "{report:#}");
    }
}

#[test]
fn each_step_is_plain_serde_and_compiles_on_the_one_file_runtime() {
    // Echo's only step uses no runtime, and the detour needs a journal, which this runtime lacks.
    let files: Vec<PathBuf> = solutions()
        .iter()
        .filter(|solution| solution.name != "echo")
        .flat_map(|solution| program_files(&solution.path.with_file_name("programs"), ""))
        .filter(|file| !file.ends_with("mod.rs") && !file.ends_with(DETOUR))
        .collect();
    assert!(files.len() > 30, "{files:#?}");
    let mut library = String::new();
    for (number, file) in files.iter().enumerate() {
        // Without the tag, a step would compile and then refuse every request.
        let text = fs::read_to_string(file).unwrap();
        let (before, _) = text.split_once("\npub enum Request ").unwrap();
        let attribute = before.lines().last().unwrap();
        assert!(attribute.contains(r#"tag = "type""#), "{file:?}");
        library += &format!("#[path = {file:?}] pub mod program{number};\n");
    }
    RUNTIME.check_library("runtime-steps", &library);
}
