//! Parses the command line and dispatches to the commands. Each command has its own module.

mod analyze;
mod check;
mod compare;
mod complete;
mod contest;
mod demo;
mod export;
mod harness_options;
mod help;
mod help_pages;
mod list;
mod live;
mod messages;
mod new;
mod rank;
mod run_argument;
mod scorecard;
mod serve;
mod suite;
mod test;
mod traffic;
mod tune;

use std::ffi::OsString;
use std::process::ExitCode;

use clap::{CommandFactory, FromArgMatches, Parser, Subcommand};
use clap_complete::Shell;

use crate::Workbench;
use crate::exit::{EXIT_CRASH, EXIT_USAGE, UsageError, usage_error};
use crate::run::{as_maelstrom, console, housekeeping};
use crate::session::Session;
use crate::spec::args::{with_workload_options, workload_option_values};
use crate::spec::set_own_program_name;
use eddy_harness::tools::stderr::eprint_line;
use eddy_harness::tools::terminal;

const EXAMPLES: &str = "\
Examples:
  eddy new --lang python my-node
  eddy test 1 --bin my-node/node.py";

const MAN_EXAMPLE: &str = "\
Example:
  eddy man > eddy.1 && man ./eddy.1";

#[derive(Parser)]
#[command(
    name = "eddy",
    version = crate::VERSION,
    about = "A Maelstrom-compatible test harness for distributed systems",
    before_help = EXAMPLES,
    after_help = "The --help of test, tune, suite, scorecard and check lists their exit codes."
)]
struct Cli {
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand)]
enum Command {
    /// Tests your program on a challenge, such as 3c, or on any workload
    #[command(args_override_self = true, override_usage = test::USAGE, before_help = test::SHORT_EXAMPLES, before_long_help = test::EXAMPLES, after_long_help = test::NOTES)]
    Test(Box<test::TestCommand>),
    /// Runs a cluster that you can watch, disrupt and query in a browser
    #[command(args_override_self = true, before_help = live::EXAMPLES, after_help = live::NOTES)]
    Live(Box<live::LiveOptions>),
    /// Runs the tests of our solutions, or those in a suite file
    Suite(suite::SuiteOptions),
    /// Tests the programs in a directory on challenges 1 to 6c
    Scorecard(scorecard::ScorecardOptions),
    /// Finds the timers with which a program meets a test's limits
    Tune(tune::TuneOptions),
    /// Ranks your programs among ours by messages and latency
    Rank(rank::RankOptions),
    /// Breaks down a run's messages, and suggests what to improve next
    Traffic(traffic::TrafficOptions),
    /// Checks a run or history again, with the checkers of `eddy test`
    Analyze(analyze::AnalyzeOptions),
    /// Checks a history from any system against a model
    Check(check::CheckOptions),
    /// Shows whether a change helped, by comparing builds or runs
    Compare(compare::CompareOptions),
    /// Lists stored runs with their tests, verdicts and metrics
    List(list::ListOptions),
    /// Serves stored runs to a browser
    Serve(serve::ServeOptions),
    /// Prints and filters the messages of a stored run
    Messages(messages::MessagesOptions),
    /// Prints a stored run's history or node states as JSON lines
    Export(export::ExportOptions),
    /// Tests a broken node, explains its bug, and tests the fixed node
    Demo,
    /// Runs a node for `eddy demo`
    #[command(hide = true)]
    Node {
        /// The node to run
        name: demo::DemoNode,
    },
    /// Lists the workloads, or shows a workload's protocol and options
    Workloads {
        /// The workload to describe [default: list all workloads]
        name: Option<String>,
    },
    /// Shows the protocols of the services that nodes may use
    Services {
        /// The service to describe: lin-kv, seq-kv, lww-kv or lin-tso [default: all]
        name: Option<String>,
    },
    /// Explains the anomalies that checkers find
    Anomalies {
        /// The anomaly to explain, such as lost-write [default: all]
        name: Option<String>,
    },
    /// Creates a directory with a starter node
    New(new::NewOptions),
    /// Prints a shell completion script
    Completions {
        /// The shell
        shell: Shell,
    },
    /// Prints the manual page, which describes every option
    #[command(before_help = MAN_EXAMPLE)]
    Man,
}

impl Workbench {
    /// Parses the command-line arguments, runs the requested subcommand, and returns its exit code.
    pub fn main(self) -> ExitCode {
        let arguments: Vec<OsString> = std::env::args_os().collect();
        if let Some(name) = arguments.first() {
            set_own_program_name(name.to_string_lossy().into_owned());
        }
        eddy_harness::tools::screen::follow_terminal(crate::spec::own_program_name());
        // When started under the name `maelstrom`, Eddy imitates Maelstrom's output.
        let is_named_maelstrom = arguments
            .first()
            .is_some_and(|name| as_maelstrom::is_maelstrom_name(name));
        let exit_code = match parse(&arguments, &self) {
            Ok(mut cli) => {
                if is_named_maelstrom {
                    enable_maelstrom_output(&mut cli.command);
                }
                execute(cli, &self)
            }
            Err(error) => print_help_or_error(&error),
        };
        // A command keeps running if a write to standard output fails, so report any such failure now.
        match terminal::failure() {
            None => exit_code,
            Some(error) => {
                eprint_line(format_args!(
                    "eddy: cannot write to standard output: {error}"
                ));
                ExitCode::from(EXIT_CRASH)
            }
        }
    }
}

/// Switches `eddy test` and `eddy analyze` to Maelstrom's output format. With `--json`, the output remains JSON.
fn enable_maelstrom_output(command: &mut Command) {
    // In verbose mode, these commands print all results as EDN, as Maelstrom does.
    match command {
        Command::Test(command) if !command.args.reporting.json => {
            command.args.reporting.verbose = true
        }
        Command::Analyze(options) if !options.json => options.verbose = true,
        _ => return,
    }
    as_maelstrom::enable();
}

/// Prints the requested help or the usage error.
fn print_help_or_error(error: &clap::Error) -> ExitCode {
    if error.use_stderr() {
        // The message quotes user input, which may contain control characters. `eprint_line` escapes these characters,
        // whereas clap would print them unchanged.
        eprint_line(error.to_string().trim_end());
        return ExitCode::from(EXIT_USAGE);
    }
    terminal::record_write_result(error.print());
    ExitCode::SUCCESS
}

fn execute(cli: Cli, workbench: &Workbench) -> ExitCode {
    let outcome = match cli.command {
        Command::Test(options) => test::run(*options, workbench),
        Command::Live(options) => live::run(*options, workbench),
        Command::Suite(options) => {
            workbench.in_session(&Session::new(), |workbench| suite::run(&options, workbench))
        }
        Command::Scorecard(options) => workbench.in_session(&Session::new(), |workbench| {
            scorecard::run(&options, workbench)
        }),
        Command::Tune(options) => {
            workbench.in_session(&Session::new(), |workbench| tune::run(&options, workbench))
        }
        Command::Rank(options) => {
            workbench.in_session(&Session::new(), |workbench| rank::run(&options, workbench))
        }
        Command::Traffic(options) => traffic::run(&options, workbench),
        Command::Analyze(options) => analyze::run(&options, workbench),
        Command::Check(options) => check::run(&options),
        Command::Compare(options) => compare::run(&options),
        Command::List(options) => list::run(&options),
        Command::Serve(options) => serve::run(&options),
        Command::Messages(options) => messages::run(&options),
        Command::Export(options) => export::run(&options),
        Command::Demo => demo::run(workbench),
        Command::Node { name } => return demo::run_as_node(name),
        Command::Workloads { name } => {
            help_pages::print_workloads(name.as_deref(), &workbench.workloads)
        }
        Command::Services { name } => help_pages::print_services(name.as_deref()),
        Command::Anomalies { name } => help_pages::print_anomalies(name.as_deref()),
        Command::New(options) => new::run(&options),
        Command::Completions { shell } => {
            complete::print_completions(shell, build_command(workbench))
        }
        Command::Man => complete::print_man_page(build_command(workbench)),
    };
    housekeeping::warn_if_store_is_large();
    match outcome {
        Ok(code) => ExitCode::from(code),
        Err(error) => {
            eprint_line(format_args!("eddy: {error:#}"));
            ExitCode::from(if error.is::<UsageError>() {
                EXIT_USAGE
            } else {
                EXIT_CRASH
            })
        }
    }
}

/// Builds the command-line definition, including the registered workloads and their options.
fn build_command(workbench: &Workbench) -> clap::Command {
    let workloads: Vec<&str> = workbench
        .workloads
        .iter()
        .map(|workload| workload.name())
        .collect();
    let workloads = workloads.join(", ");
    let faults = fault_list(workbench);
    let with_workloads = |command| with_workload_options(command, &workbench.workloads);
    let list_faults = |option| with_accepted_values(option, &faults);
    let list_workloads = |option| with_accepted_values(option, &workloads);
    let with_test_options = |command| {
        with_workloads(command)
            .mut_arg("nemesis", list_faults)
            .mut_arg("workload", list_workloads)
    };

    let with_contest_options =
        |command| with_workloads(contest::with_conditions(command)).mut_arg("nemesis", list_faults);

    Cli::command()
        .mut_subcommand("rank", with_contest_options)
        .mut_subcommand("tune", with_contest_options)
        .mut_subcommand("live", live::adapt_test_options)
        .mut_subcommand("test", with_test_options)
        .mut_subcommand("live", with_test_options)
        .mut_subcommand("analyze", |command| {
            with_workloads(command).mut_arg("workload", list_workloads)
        })
}

/// Lists the faults for the help text of `--nemesis`.
fn fault_list(workbench: &Workbench) -> String {
    let faults: Vec<String> = workbench
        .faults
        .iter()
        .map(|fault| {
            let condition = if fault.is_simulated_only {
                " (with --simulate)"
            } else {
                ""
            };
            format!("{}{condition}", fault.name)
        })
        .collect();
    // The fault `slow` exists only in the `jobs` workload.
    format!("{}; for jobs also slow", faults.join(", "))
}

/// Appends an option's accepted values to its help text.
fn with_accepted_values(option: clap::Arg, names: &str) -> clap::Arg {
    let help = option.get_help().map(ToString::to_string);
    option.help(format!("{}: {names}", help.unwrap_or_default()))
}

fn parse(arguments: &[OsString], workbench: &Workbench) -> Result<Cli, clap::Error> {
    let matches = help::lay_out(build_command(workbench)).try_get_matches_from(arguments)?;
    let mut cli = Cli::from_arg_matches(&matches)?;
    let matches = matches
        .subcommand()
        .map_or(&matches, |(_, matches)| matches);
    let workload_options = workload_option_values(matches, &workbench.workloads);
    match &mut cli.command {
        Command::Test(command) => {
            command.args.config.workload_options = workload_options;
            // Save the argument that directly follows `eddy test`, because it may name a challenge, such as `3c`.
            command.first_argument = arguments.get(2).cloned().unwrap_or_default();
        }
        Command::Live(options) => options.args.config.workload_options = workload_options,
        Command::Analyze(options) => options.workload_options = workload_options,
        Command::Rank(rank::RankOptions { contest, .. })
        | Command::Tune(tune::TuneOptions { contest, .. }) => {
            contest.conditions = contest::conditions_in(matches);
            let words = workload_options
                .iter()
                .map(|(name, value)| format!("--{name}={value}"));
            contest.conditions.extend(words);
        }
        _ => {}
    }
    Ok(cli)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_command_has_consistent_arguments() {
        help::lay_out(build_command(&Workbench::new())).debug_assert();
    }

    /// In `broadcast flood`, `broadcast` names a challenge, and `flood` names one step of that challenge's lesson.
    #[test]
    fn live_command_accepts_a_challenge_and_a_step() {
        for line in ["raft", "broadcast flood", "--port 1 broadcast flood"] {
            let words = ["eddy", "live"].into_iter().chain(line.split(' '));
            let cli = parse(&Vec::from_iter(words.map(Into::into)), &Workbench::new()).unwrap();
            let Command::Live(options) = cli.command else {
                panic!("{line}: expected eddy live");
            };
            assert!(line.ends_with(&options.args.words.join(" ")), "{line}");
            assert!(!options.args.words.is_empty(), "{line}");
        }
    }
}
