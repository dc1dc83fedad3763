//! Recognizes a command that starts the node through a build tool. Some tools print their progress on stdout, which they
//! share with the node.

use std::fs::File;
use std::io::Read;
use std::path::Path;

/// Only this much of a wrapper script is searched.
const SCRIPT_BYTES_MAX: u64 = 16 << 10;

const SHELLS: [&str; 4] = ["bash", "dash", "sh", "zsh"];

/// Cargo and Go are not listed, because they print on stderr.
const TOOLS: [BuildTool; 4] = [
    BuildTool {
        name: "Make",
        programs: &["make", "gmake"],
        advice: "Run make -s, or pass the built program to --bin.",
    },
    BuildTool {
        name: "Mix",
        programs: &["mix"],
        advice: "Run mix compile first, or pass the result of mix escript.build to --bin.",
    },
    BuildTool {
        name: "Maven",
        programs: &["mvn", "mvnw"],
        advice: "Build with mvn compile, and use --bin $(which java) -- -cp target/classes with your main class.",
    },
    BuildTool {
        name: "Gradle",
        programs: &["gradle", "gradlew"],
        advice: "Build with gradle installDist, and pass the script in build/install to --bin.",
    },
];

/// A build tool that may print on the node's stdout.
#[derive(Clone, Copy, Debug)]
pub struct BuildTool {
    /// The tool's name in a sentence.
    pub name: &'static str,
    /// A sentence that says how to start the node without the tool.
    pub advice: &'static str,
    programs: &'static [&'static str],
}

impl BuildTool {
    /// Returns the tool that a command runs, either directly or from a shell script.
    pub fn of_command(program: &Path, arguments: &[String]) -> Option<BuildTool> {
        if is_one_of(program, &SHELLS) {
            return arguments.iter().find_map(|argument| {
                let script = read_start(Path::new(argument));
                BuildTool::in_script(script.as_deref().unwrap_or(argument))
            });
        }
        BuildTool::at(program).or_else(|| {
            let script = read_start(program).filter(|text| is_shell_script(text))?;
            BuildTool::in_script(&script)
        })
    }

    fn at(program: &Path) -> Option<BuildTool> {
        TOOLS
            .into_iter()
            .find(|tool| is_one_of(program, tool.programs))
    }

    fn in_script(script: &str) -> Option<BuildTool> {
        script
            .lines()
            .flat_map(|line| {
                line.split(|c: char| c.is_whitespace() || "();&|\"'".contains(c))
                    .take_while(|word| !word.starts_with('#'))
            })
            .find_map(|word| BuildTool::at(Path::new(word)))
    }
}

fn is_one_of(program: &Path, names: &[&str]) -> bool {
    names.iter().any(|name| program.ends_with(name))
}

fn is_shell_script(text: &str) -> bool {
    match text.lines().next().and_then(|line| line.strip_prefix("#!")) {
        Some(interpreter) => interpreter
            .split_whitespace()
            .any(|word| is_one_of(Path::new(word), &SHELLS)),
        // The shell also runs a text file without that line.
        None => !text.contains('\0'),
    }
}

fn read_start(path: &Path) -> Option<String> {
    if !path.is_file() {
        return None;
    }
    let mut bytes = Vec::new();
    let file = File::open(path).ok()?;
    file.take(SCRIPT_BYTES_MAX).read_to_end(&mut bytes).ok()?;
    Some(String::from_utf8_lossy(&bytes).into_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn tool(program: impl AsRef<Path>, arguments: &[&str]) -> Option<&'static str> {
        let arguments = Vec::from_iter(arguments.iter().map(|it| it.to_string()));
        BuildTool::of_command(program.as_ref(), &arguments).map(|tool| tool.name)
    }

    #[test]
    fn tool_is_the_program_or_a_command_of_the_shell() {
        assert_eq!(tool("/my project/mvnw", &["exec:java"]), Some("Maven"));
        assert_eq!(tool("/bin/sh", &["-c", "make&&./node"]), Some("Make"));
        assert_eq!(tool("/nowhere/node", &["--strategy", "mix"]), None);
    }

    #[test]
    fn only_the_commands_of_a_shell_script_name_a_tool() {
        let directory = tempfile::tempdir().unwrap();
        let script = directory.path().join("run");
        for (text, expected) in [
            ("#!/usr/bin/env bash\n\"$dir/gradlew\" run", Some("Gradle")),
            ("cd app; mix run", Some("Mix")),
            ("#!/bin/sh\nexec ./node # make sure that it is built", None),
            ("#!/usr/bin/env python3\nnode = make()", None),
            ("\x7fELF\0 make ", None),
        ] {
            std::fs::write(&script, text).unwrap();
            assert_eq!(tool(&script, &[]), expected, "{text}");
        }
    }
}
