//! Generates the commands for readers who have only Cargo and Maelstrom, from `suites.toml`.

use crate::suites::lesson_suites;

const INTRODUCTION: &str = "\
[Set up a project](../SETUP.md), and see [how to paste the steps](../SETUP.md#typing-along).
<details><summary>With Maelstrom alone</summary>

Replace `eddy test` with this, and append the step's options except `--bin` and `--seeds`:
";

/// Returns the text of a lesson's section "Following along". Parts with the same options share a command.
pub(super) fn following_along(challenge: &str) -> String {
    let mut block = String::new();
    for parts in lesson_suites(challenge).chunk_by(|a, b| a.options == b.options) {
        let names: Vec<&str> = parts
            .iter()
            .map(|suite| suite.challenge.as_deref().unwrap_or(&suite.name))
            .collect();
        block += &format!(
            "# {}\nmaelstrom test --bin target/debug/my-node {}\n",
            names.join(" and "),
            parts[0].options
        );
    }
    format!("{INTRODUCTION}\n```sh\n{block}```\n\n</details>\n")
}
