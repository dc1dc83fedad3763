//! `eddy new`: creates a *starter* in the chosen language. A starter is a minimal node that users extend into their own
//! solutions.

mod container;
mod rust;

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use clap::{Args, ValueEnum};
use eddy_harness::tools::text::shell_quote;

use super::console::print;
use super::usage_error;
use crate::spec::own_program_name_elsewhere;
use crate::table::align_columns;
use container::Container;
use rust::Source;

#[derive(Args)]
pub(super) struct NewOptions {
    /// The language of the node
    #[arg(long, value_enum)]
    lang: Language,

    /// For Rust: where to get the glomers crate, as a Git URL or a local clone [default: Eddy's own repository]
    #[arg(long, value_name = "WHERE")]
    glomers: Option<String>,

    /// The directory to create
    #[arg(default_value = "my-node")]
    directory: PathBuf,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Language {
    Rust,
    Python,
    Javascript,
    Go,
    Java,
    Cpp,
}

const GO_BUILD_COMMAND: &str = "go build -o node";
const CPP_BUILD_COMMAND: &str = "c++ -std=c++17 -O2 -pthread -o node node.cpp";

/// Compiles the Java starter, and writes a wrapper script that runs it from any working directory.
const JAVA_BUILD_COMMAND: &str = "javac Node.java && printf '#!/bin/sh\\nexec java -cp \"${0%%/*}\" Node\\n' > node && chmod +x node";

/// The files of a starter, and the commands for using it.
struct Starter {
    /// The relative path and contents of each file. The node's source file comes first.
    files: Vec<(&'static str, String)>,
    /// The commands to run in the starter's directory before a test, such as the build.
    setup_commands: Vec<String>,
    /// The path to pass to `eddy test --bin`, relative to the starter's directory.
    program_path: String,
    /// Additional commands to suggest, each with a description.
    suggestions: &'static [(&'static str, &'static str)],
}

impl Language {
    /// Returns the starter for this language, or an error message if the options are invalid.
    fn starter(self, options: &NewOptions) -> Result<Starter, String> {
        // `files!` embeds the named files from a directory, as an array of (name, contents) pairs.
        let (files, build_command): (&[(&str, &str)], _) = match self {
            Language::Rust => {
                let source = Source::find(options.glomers.as_deref())?;
                return Ok(rust::starter(&options.directory, &source));
            }
            Language::Python => (&files! { "../../../starters/python": "node.py"; }, None),
            Language::Javascript => (&files! { "../../../starters/javascript": "node.js"; }, None),
            Language::Go => (
                &files! { "../../../starters/go": "node.go" "go.mod"; },
                Some(GO_BUILD_COMMAND),
            ),
            Language::Java => (
                &files! { "../../../starters/java": "Node.java"; },
                Some(JAVA_BUILD_COMMAND),
            ),
            Language::Cpp => (
                &files! { "../../../starters/cpp": "node.cpp"; },
                Some(CPP_BUILD_COMMAND),
            ),
        };
        if options.glomers.is_some() {
            return Err("--glomers is only for nodes in Rust".to_owned());
        }
        let (source_file, _) = files[0];
        let program = if build_command.is_some() {
            "node"
        } else {
            source_file
        };
        Ok(Starter {
            files: files
                .iter()
                .map(|&(file, text)| (file, text.to_owned()))
                .collect(),
            setup_commands: Vec::from_iter(build_command.map(str::to_owned)),
            program_path: format!("./{program}"),
            suggestions: &[],
        })
    }
}

pub(super) fn run(options: &NewOptions) -> Result<u8> {
    let directory = &options.directory;
    if directory.exists() {
        return Err(usage_error(format_args!(
            "{} already exists",
            directory.display()
        )));
    }
    let mut starter = options.lang.starter(options).map_err(usage_error)?;
    for (name, text) in &starter.files {
        let file = directory.join(name);
        let parent = file.parent().unwrap_or(directory);
        fs::create_dir_all(parent).with_context(|| parent.display().to_string())?;
        fs::write(&file, text).with_context(|| file.display().to_string())?;
        if text.starts_with("#!/") {
            make_executable(&file)?;
        }
        print(&format!("wrote {}", file.display()));
    }
    if let Some(container) = Container::from_environment() {
        container.adapt(options.lang, &mut starter);
    }
    print(&next_steps(directory, &starter));
    Ok(0)
}

/// Returns instructions for the user: the commands that build the starter and test it on the first two challenges (echo
/// and unique IDs).
fn next_steps(directory: &Path, starter: &Starter) -> String {
    let directory = shell_quote(&directory.to_string_lossy());
    let mut text = format!("\nNext:\n  cd {directory}\n");
    for command in &starter.setup_commands {
        text += &format!("  {command}\n");
    }
    let program_path = &starter.program_path;
    let eddy = own_program_name_elsewhere();
    text += &format!("  {eddy} test 1 --bin {program_path}\n\nThen:\n");
    let watch_command = format!("{eddy} test 2 --bin {program_path} --watch");
    let workloads_command = format!("{eddy} workloads unique-ids");
    let suggestions = [
        (&*workloads_command, "the protocol of challenge 2"),
        (&*watch_command, "test it again after every change"),
    ];
    let lines: Vec<Vec<String>> = starter
        .suggestions
        .iter()
        .chain(&suggestions)
        .map(|(command, purpose)| vec![format!("  {command}"), format!("# {purpose}")])
        .collect();
    text += &align_columns(&lines);
    text.trim_end().to_owned()
}

fn make_executable(file: &Path) -> Result<()> {
    use std::os::unix::fs::PermissionsExt;
    let permissions = fs::Permissions::from_mode(0o755);
    fs::set_permissions(file, permissions).with_context(|| file.display().to_string())
}
