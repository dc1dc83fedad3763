//! Follows each lesson's text as a reader does, and checks that this produces the program of each step.
//!
//! A step begins with a link to its program, whose text is its `--strategy`. It shows whole items, or a small change as
//! a `diff` block. Each `@@` line of that block names one item, as in `@@ fn new in impl Replica`. A `FAILOVER.md`
//! continues the program of its `README.md`. The step `durable` is a *detour*: the reader makes it in a copy of the
//! simple solution, and the text after it continues from the original.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::{env, fs};

use test_support::markdown::{CodeBlock, Part, code_blocks, parts};

use crate::program::Program;

/// The challenges whose steps are not programs for the Rust starter.
const NOT_TYPED_ALONG: [&str; 1] = ["echo"];

/// The page that continues with the program at which `README.md` ends.
const SEQUEL: &str = "FAILOVER.md";

/// The program of the detour, relative to its challenge.
pub(crate) const DETOUR: &str = "src/programs/step_durable.rs";

/// A numbered section with code, "The simple solution" if the reader can type and test it, or the detour.
pub(crate) struct Step {
    /// The challenge and the heading, such as `broadcast: 2. Retry` or `broadcast/FAILOVER.md: 1. Restarts`.
    pub title: String,
    pub page: PathBuf,
    /// The file that the code comes from, relative to the challenge.
    file: String,
    /// The reader's program at the end of the step.
    pub source: String,
    /// The tests from here to the next step, such as those under "Why it is correct", but not those of coding exercises.
    pub commands: Vec<Command>,
}

impl Step {
    pub(crate) fn is_detour(&self) -> bool {
        self.file == DETOUR
    }
}

/// A line such as `eddy test 3c --bin target/debug/my-node    # not solved`.
#[derive(Clone)]
pub(crate) struct Command {
    pub line: String,
    pub comment: String,
    /// The reader's program at that point of the text.
    pub source: String,
    /// The lines of the `text node-logs` block that follows. Each is a node's name, a colon, and a line of its log.
    pub quoted_logs: String,
    /// The name and content of each file that the text has written so far, such as a schedule.
    pub files: BTreeMap<String, String>,
}

impl Command {
    /// Returns this command for another program, whose logs the lesson does not quote.
    pub(crate) fn with_source(&self, source: String) -> Command {
        Command {
            source,
            quoted_logs: String::new(),
            ..self.clone()
        }
    }
}

/// What the reader has typed.
#[derive(Clone, Default)]
pub(crate) struct Project {
    pub program: Program,
    /// The files that were written with `cat > NAME <<'END'`.
    files: BTreeMap<String, String>,
}

/// Returns the steps of each page of a challenge that has any. A page starts from an empty program, and the sequel
/// counts as a part of `README.md`. Panics unless the numbered steps produce exactly the files of the steps in
/// `src/programs`.
pub(crate) fn follow_lesson(folder: &Path) -> Vec<Vec<Step>> {
    let pages: Vec<Vec<Step>> = files_in(folder)
        .iter()
        .filter(|file| file.extension().is_some_and(|extension| extension == "md"))
        .filter(|page| !page.ends_with(SEQUEL))
        .map(|page| {
            let mut project = Project::default();
            let mut steps = follow_page(page, &mut project);
            if page.ends_with("README.md") && folder.join(SEQUEL).exists() {
                steps.extend(follow_page(&folder.join(SEQUEL), &mut project));
            }
            steps
        })
        .filter(|steps| !steps.is_empty())
        .collect();
    let reached: BTreeSet<PathBuf> = pages
        .iter()
        .flatten()
        .map(|step| folder.join(&step.file))
        .collect();
    for file in program_files(&folder.join("src/programs"), "step") {
        assert!(reached.contains(&file), "no step leads to {file:?}");
    }
    pages
}

/// Returns what the reader has typed after the last step of a page.
pub(crate) fn project_after(page: &Path) -> Project {
    let mut project = Project::default();
    if page.ends_with(SEQUEL) {
        follow_page(&page.with_file_name("README.md"), &mut project);
    }
    follow_page(page, &mut project);
    project
}

/// Returns the pages of all lessons that can be typed along.
pub(crate) fn all_pages() -> Vec<Vec<Step>> {
    files_in(&Path::new(env!("CARGO_MANIFEST_DIR")).join("challenges"))
        .iter()
        .filter(|folder| folder.join("src/programs").is_dir())
        .filter(|folder| !NOT_TYPED_ALONG.iter().any(|name| folder.ends_with(name)))
        .flat_map(|folder| follow_lesson(folder))
        .collect()
}

/// Returns a name such as `lin-kv/RAFT.md`.
pub(crate) fn page_name(page: &Path) -> String {
    let challenges = Path::new(env!("CARGO_MANIFEST_DIR")).join("challenges");
    page.strip_prefix(challenges).unwrap().display().to_string()
}

pub(crate) fn files_in(directory: &Path) -> BTreeSet<PathBuf> {
    fs::read_dir(directory)
        .unwrap()
        .map(|entry| entry.unwrap().path())
        .collect()
}

/// Returns whether to test a challenge's lesson. `LESSON` selects one, and a test fails if there is no such lesson.
pub(crate) fn is_selected(challenge: impl AsRef<Path>) -> bool {
    let Some(name) = env::var_os("LESSON") else {
        return true;
    };
    let folder = Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("challenges")
        .join(&name);
    assert!(
        folder.join("src/simple.rs").exists(),
        "LESSON={name:?} is not a challenge"
    );
    challenge.as_ref().ends_with(name)
}

/// Returns the files under a directory whose names start with `prefix`.
pub(crate) fn program_files(directory: &Path, prefix: &str) -> Vec<PathBuf> {
    let mut files = Vec::new();
    for path in files_in(directory) {
        if path.is_dir() {
            files.extend(program_files(&path, prefix));
        } else if path
            .file_name()
            .unwrap()
            .to_string_lossy()
            .starts_with(prefix)
        {
            files.push(path);
        }
    }
    files
}

fn follow_page(page: &Path, project: &mut Project) -> Vec<Step> {
    let folder = page.parent().unwrap();
    let mut lesson = folder.file_name().unwrap().to_string_lossy().into_owned();
    if page.ends_with(SEQUEL) {
        lesson = format!("{lesson}/{SEQUEL}");
    }
    let mut steps: Vec<Step> = Vec::new();
    for section in fs::read_to_string(page).unwrap().split("\n## ") {
        let heading = section.lines().next().unwrap();
        let is_step = heading.starts_with(|c: char| c.is_ascii_digit())
            || heading == "The simple solution" && section.contains("\neddy test ");
        let quoted_file = last_quoted_file(section).filter(|file| is_step || file == DETOUR);
        let Some(file) = quoted_file else {
            if let Some(step) = steps.iter_mut().rfind(|step| !step.is_detour()) {
                // An exercise ends with its folded answer. The tests of a coding exercise are for another program.
                let texts = section
                    .split("</details>")
                    .filter(|text| !(heading.starts_with("Exercise") && text.contains("```diff")));
                for block in texts
                    .flat_map(code_blocks)
                    .filter(|block| block.info == "sh")
                {
                    step.commands.extend(follow_shell(&block.content, project));
                }
            }
            continue;
        };
        let title = format!("{lesson}: {heading}");
        let code = fs::read_to_string(folder.join(&file)).unwrap();
        let project = if file == DETOUR {
            &mut project.clone()
        } else {
            &mut *project
        };
        let commands = follow_section(section, project);
        if heading != "The simple solution" {
            let message = format!("{title} (left) does not lead to {file}");
            // The starter has its own `main`.
            let library = code.split("\nfn main()").next().unwrap();
            project
                .program
                .assert_eq(&Program::parse(library), &message);
        }
        steps.push(Step {
            title,
            page: page.to_owned(),
            file,
            source: project.program.source(),
            commands,
        });
    }
    steps
}

/// Returns the file that a section's last generated Rust block quotes.
fn last_quoted_file(section: &str) -> Option<String> {
    let block = code_blocks(section)
        .filter(|block| block.info.starts_with("rust "))
        .last()?;
    block.info.split_whitespace().nth(1).map(str::to_owned)
}

/// Deletes the items that a "Delete" sentence names, pastes the Rust blocks, applies the diffs, and
/// writes the files. Returns the tests that state a result.
pub(crate) fn follow_section(section: &str, project: &mut Project) -> Vec<Command> {
    let mut commands: Vec<Command> = Vec::new();
    for part in parts(section) {
        let CodeBlock { info, content, .. } = match part {
            Part::Code(block) => block,
            Part::Prose(prose) => {
                follow_deletions(prose, project);
                continue;
            }
        };
        match info.split_whitespace().collect::<Vec<_>>()[..] {
            ["rust", _whole_file] => project.program = Program::parse(&content),
            ["rust", ..] => project.program.paste(&content),
            ["diff"] => project.program.apply(&content),
            ["text", "node-logs"] => commands.last_mut().unwrap().quoted_logs = content,
            _ => commands.extend(follow_shell(&content, project)),
        }
    }
    commands
}

/// Deletes the items that the "Delete" sentences of `prose` name.
fn follow_deletions(prose: &str, project: &mut Project) {
    for rest in prose.split("\nDelete ").skip(1) {
        let (sentence, _) = rest.split_once('.').unwrap();
        for name in sentence.split('`').skip(1).step_by(2) {
            project.program.delete(name);
        }
    }
}

/// Writes the files of a block of shell commands, and returns its tests that state a result.
fn follow_shell(block: &str, project: &mut Project) -> Vec<Command> {
    for rest in block.split("cat > ").skip(1) {
        let (name, rest) = rest.split_once(" <<'END'\n").unwrap();
        let (text, _) = rest.split_once("END\n").unwrap();
        project.files.insert(name.to_owned(), text.to_owned());
    }
    block
        .lines()
        .filter(|line| line.starts_with("eddy test "))
        .filter_map(|line| line.split_once(" # "))
        .map(|(line, comment)| Command {
            line: line.trim().to_owned(),
            comment: comment.to_owned(),
            source: project.program.source(),
            quoted_logs: String::new(),
            files: project.files.clone(),
        })
        .collect()
}

#[test]
fn following_a_lesson_produces_the_program_of_each_step() {
    let page_count = all_pages().len();
    assert!(page_count >= 6, "only {page_count} pages have steps");
}

#[test]
fn each_step_begins_with_its_strategy() {
    for step in all_pages().iter().flatten() {
        // The first steps of the Raft lesson are not strategies.
        if step.file.starts_with("src/programs/raft/") {
            continue;
        }
        let stem = Path::new(&step.file).file_stem().unwrap().to_str().unwrap();
        let name = stem.split_once('_').map_or(stem, |(_step, name)| name);
        let (_, heading) = step.title.split_once(": ").unwrap();
        let start = format!(
            "\n## {heading}\n\nOurs: [`--strategy {}`]({})\n",
            name.replace('_', "-"),
            step.file
        );
        let text = fs::read_to_string(&step.page).unwrap();
        assert!(text.contains(&start), "{:?} lacks {start}", step.page);
    }
}
