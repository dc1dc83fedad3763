//! Finds the tests that Maelstrom 0.2.3 cannot check.

use std::sync::LazyLock;

use eddy_harness::tools::stderr::eprint_line;

use super::Maelstrom;
use crate::spec::TestConfig;

/// The consistency models that came with the Elle of Maelstrom 0.2.4. Maelstrom 0.2.3 accepts these names, runs the whole
/// test, and then has no verdict.
const NEWER_MODELS: [&str; 9] = [
    "strong-PL-1",
    "strong-PL-2",
    "strong-read-committed",
    "strong-read-uncommitted",
    "strong-session-PL-1",
    "strong-session-PL-2",
    "strong-session-read-committed",
    "strong-session-read-uncommitted",
    "update-atomic",
];

/// Returns an error message if the test needs a newer Maelstrom than the installed one. Only the first test that may need
/// one starts Maelstrom to ask.
pub(crate) fn newer_version_needed(config: &TestConfig) -> Option<String> {
    static IS_OLD: LazyLock<bool> = LazyLock::new(|| match Maelstrom::ask(&["test", "--help"]) {
        Ok(help) => is_before_0_2_4(&help),
        Err(error) => {
            eprint_line(format_args!(
                "warning: cannot ask Maelstrom for its version: {error:#}"
            ));
            false
        }
    });
    let model = config
        .workload_options
        .get("consistency-models")?
        .split(',')
        .map(str::trim)
        .find(|model| NEWER_MODELS.contains(model))?;
    IS_OLD.then(|| {
        format!(
            "the consistency model {model} needs Maelstrom 0.2.4, but yours is older. Set MAELSTROM to a newer \
             release, or use Eddy instead with BENCH=eddy or --bench eddy"
        )
    })
}

/// Maelstrom does not print its version. But since 0.2.4, its help shows the default workload as `:lin-kv`.
fn is_before_0_2_4(help: &str) -> bool {
    help.lines()
        .filter(|line| line.contains("--workload"))
        .any(|line| line.split_whitespace().any(|word| word == "lin-kv"))
}
