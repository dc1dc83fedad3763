//! Parses the command line of a challenge's binary, and warns about options that the chosen `--strategy` ignores.
//!
//! Such an option is not an error, because a suite passes the same options to every strategy that it compares.

mod data_dir;

use clap::parser::ValueSource;
use clap::{ArgMatches, Command, Parser};

pub use self::data_dir::DataDir;

const STRATEGY: &str = "strategy";

/// Parses the command line of a binary whose options apply only to `--strategy hardened`.
///
/// Exits with status 2 if the command line is invalid.
///
/// # Panics
///
/// Panics unless `A` has a `strategy` option with a default value.
pub fn parse<A: Parser>() -> A {
    parse_with(|_, _| false)
}

/// Parses like [`parse`], for a binary whose other strategies use some options too. `strategy_uses` returns whether the
/// chosen strategy uses an option, given the option's name without dashes in front, such as `data-dir`.
pub fn parse_with<A: Parser>(strategy_uses: impl Fn(&A, &str) -> bool) -> A {
    let mut command = with_usage_note(A::command());
    let matches = command.get_matches_mut();
    let arguments = A::from_arg_matches(&matches).unwrap_or_else(|error| error.exit());
    for warning in warnings(&command, &matches, |option| {
        strategy_uses(&arguments, option)
    }) {
        eprintln!("warning: {warning}");
    }
    arguments
}

/// Ends the help with how a node is run, because a node that is started by hand seems to hang.
fn with_usage_note(command: Command) -> Command {
    let name = command.get_name();
    let note = format!(
        "This program is one node of a cluster. It reads JSON messages from stdin and\n\
         writes them to stdout, one per line. To test it, pass it to Maelstrom or Eddy\n\
         with --bin, or run `make test-{name}` in the repository."
    );
    command.after_help(note)
}

fn warnings(
    command: &Command,
    matches: &ArgMatches,
    strategy_uses: impl Fn(&str) -> bool,
) -> Vec<String> {
    let strategy = strategy_name(command, matches).expect("--strategy has a default value");
    if strategy == "hardened" {
        return Vec::new();
    }
    command
        .get_arguments()
        .filter(|option| {
            matches.value_source(option.get_id().as_str()) == Some(ValueSource::CommandLine)
        })
        .filter_map(|option| option.get_long())
        .filter(|option| *option != STRATEGY && !strategy_uses(option))
        .map(|option| format!("--{option} has no effect with --strategy {strategy}"))
        .collect()
}

/// Returns the name of the chosen strategy, even if the command line has one of its aliases.
fn strategy_name(command: &Command, matches: &ArgMatches) -> Option<String> {
    let given = matches.get_raw(STRATEGY)?.next()?.to_str()?;
    command
        .get_arguments()
        .find(|option| option.get_id() == STRATEGY)?
        .get_possible_values()
        .iter()
        .find(|strategy| strategy.matches(given, false))
        .map(|strategy| strategy.get_name().to_owned())
}

#[cfg(test)]
mod tests {
    use clap::Arg;
    use clap::builder::PossibleValue;

    use super::*;

    /// Returns the warnings of a binary in which every strategy uses `--shared`.
    fn warnings_for(line: &str) -> Vec<String> {
        let strategies = [
            PossibleValue::new("simple"),
            PossibleValue::new("hardened").alias("rounds"),
        ];
        let option = |name: &'static str| Arg::new(name).long(name);
        let mut command = Command::new("node")
            .no_binary_name(true)
            .arg(
                option(STRATEGY)
                    .value_parser(strategies)
                    .default_value("hardened"),
            )
            .arg(option("round").alias("round-ms").default_value("5"))
            .arg(option("shared"));
        let matches = command.try_get_matches_from_mut(line.split(' ')).unwrap();
        warnings(&command, &matches, |option| option == "shared")
    }

    #[test]
    fn ignored_option_gets_a_warning_even_with_its_default_value() {
        for line in [
            "--strategy simple --round 5",
            "--round-ms=9 --strategy simple",
        ] {
            assert_eq!(
                warnings_for(line),
                ["--round has no effect with --strategy simple"]
            );
        }
    }

    #[test]
    fn help_says_how_to_test_the_node() {
        let help = with_usage_note(Command::new("kafka")).render_long_help();
        assert!(help.to_string().contains("`make test-kafka`"), "{help}");
    }

    #[test]
    fn used_or_absent_option_gets_no_warning() {
        for line in [
            "--round 9",
            "--strategy rounds --round 9",
            "--strategy simple",
            "--strategy simple --shared 1",
        ] {
            assert!(warnings_for(line).is_empty(), "{line}");
        }
    }
}
