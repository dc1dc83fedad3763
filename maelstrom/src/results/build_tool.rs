//! Recognizes a run that may have failed because of the build tool that starts the node. Some tools print their progress
//! on stdout, which they share with the node.

use std::path::Path;

use eddy_harness::warning::WarningKind;

use super::RunResult;
use crate::check::Verdict;

/// The tools that print on stdout, each with the way to start a node without that output. Cargo and Go use stderr.
const TOOLS: [(&str, &str); 4] = [
    ("make", "Run make -s, or pass the built program to --bin."),
    (
        "mix",
        "Build with mix escript.build, and pass the result to --bin.",
    ),
    (
        "mvn",
        "Build with mvn compile, and use --bin $(which java) -- -cp target/classes with your main class.",
    ),
    (
        "gradle",
        "Build with gradle installDist, and pass the script in build/install to --bin.",
    ),
];

/// Returns the reason why `run` proves no bug, if its bad line on stdout may come from a build tool.
pub(super) fn explain_bad_line(run: &RunResult) -> Option<String> {
    // The result of an aborted run has no warnings, but its explanation quotes the first one.
    let warning = run.warning(WarningKind::MalformedLine);
    let text = warning.map(|it| &it.first).or(run.explanation.as_ref())?;
    let (_, quote) = text.split_once("a bad line on stdout, `")?;
    if run.verdict() == Some(Verdict::Invalid) && !run.anomalies.is_empty() {
        return None;
    }
    let (line, _) = quote.split_once("`: not JSON")?;
    let mut words = run.replay_command.as_deref()?.split(' ');
    let program = words.find(|word| *word == "--bin").and(words.next())?;
    // The wrappers that projects ship are called `mvnw` and `gradlew`.
    let name = Path::new(program).file_name()?.to_str()?;
    let name = name.strip_suffix('w').unwrap_or(name);
    // Make puts its name before its own messages, so those are recognized behind a script too.
    let speaker = line.split_once([':', '[']).map(|(speaker, _)| speaker);
    let (tool, advice) = TOOLS
        .iter()
        .find(|(tool, _)| name == *tool || speaker == Some(tool))?;
    Some(format!(
        "A line on stdout is not a message, and may come from {tool} instead of the node. {advice} The line is: {line}"
    ))
}
