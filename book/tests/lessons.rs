//! The pictures, figures and code of the lessons are those of the programs.
//!
//! `make pictures` brings them up to date, and `make pictures LESSON=broadcast` those of one lesson.

use std::fs::read_to_string;
use std::path::{Path, PathBuf};

use book::pictures::{Lesson, list_runs, replay};
use expect_test::expect_file;

fn challenges() -> Vec<PathBuf> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../challenges");
    let folders = root.read_dir().expect("the folder of challenges exists");
    let mut folders: Vec<PathBuf> = folders
        .map(|entry| entry.expect("the folder can be read").path())
        .collect();
    if let Ok(lesson) = std::env::var("LESSON") {
        folders.retain(|folder| folder.ends_with(&lesson));
        assert!(!folders.is_empty(), "there is no challenge {lesson}");
    }
    folders.sort();
    folders
}

#[test]
fn pictures_and_figures_of_lessons_are_those_of_their_runs() {
    for folder in challenges() {
        let lesson = Lesson::of(&folder).unwrap_or_else(|problem| panic!("{problem}"));
        let Some(lesson) = lesson else { continue };
        for line in lesson.figures {
            eprintln!("{line}");
        }
        expect_file![folder.join("README.md")].assert_eq(&lesson.readme);
        for (name, picture) in lesson.pictures {
            expect_file![folder.join(name)].assert_eq(&picture);
        }
    }
}

/// Returns the lines of a text without their indentation.
fn lines(text: &str) -> Vec<&str> {
    text.lines().map(str::trim).collect()
}

/// Returns the Rust files in a folder, as lines.
fn sources(folder: &Path) -> Vec<String> {
    let mut found = Vec::new();
    for entry in folder.read_dir().expect("a challenge has sources") {
        let path = entry.expect("the folder can be read").path();
        if path.is_dir() {
            found.extend(sources(&path));
        } else if path.extension().is_some_and(|it| it == "rs") {
            found.push(read_to_string(path).expect("a source is text"));
        }
    }
    found
}

/// A line with `// …` stands for code that the lesson leaves out.
#[test]
fn code_in_lessons_is_that_of_the_sources() {
    for folder in challenges() {
        if !folder.join("lesson.toml").exists() {
            continue;
        }
        let readme = read_to_string(folder.join("README.md")).expect("a challenge has a README");
        let sources = sources(&folder.join("src"));
        let blocks = readme.split("```rust\n").skip(1);
        let blocks = blocks.filter_map(|rest| Some(rest.split_once("```")?.0));
        for part in blocks.flat_map(|block| block.split("// …")) {
            let part = lines(part.trim());
            let holds = |source: &String| lines(source).windows(part.len()).any(|it| it == part);
            assert!(
                sources.iter().any(holds),
                "{}: no source has\n{}",
                folder.display(),
                part.join("\n")
            );
        }
    }
}

#[test]
fn every_run_that_a_lesson_cites_exists() {
    let mut count = 0;
    for folder in challenges() {
        let Ok(runs) = list_runs(&folder) else {
            assert!(!folder.join("lesson.toml").exists(), "{folder:?}");
            continue;
        };
        let readme = read_to_string(folder.join("README.md")).unwrap();
        let command = format!("`make lesson-{} ", folder.file_name().unwrap().display());
        assert_eq!(
            readme.matches("`make lesson-").count(),
            readme.matches(&command).count(),
            "{folder:?} cites another lesson's run"
        );
        for rest in readme.split(&command).skip(1) {
            let run = rest.split([' ', '`']).next().unwrap();
            assert!(runs.contains(&format!("{run} ")), "{folder:?}: {run}");
            count += 1;
        }
    }
    assert!(count > 0);
}

#[test]
fn replay_prints_responses_metrics_and_the_verdict() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../challenges/lin-kv");
    let stale = replay(&folder, "copies", None).unwrap();
    for part in [
        r#"{"type":"read_ok","value":1}"#,
        "msgs/op",
        "Verdict: invalid",
    ] {
        assert!(stale.contains(part), "{stale}");
    }
    let fixed = replay(&folder, "copies", Some("primary")).unwrap();
    assert!(fixed.contains("Verdict: valid"), "{fixed}");
    let unknown = replay(&folder, "paxos", None).unwrap_err();
    assert!(unknown.contains("it has copies, successor"), "{unknown}");
}
