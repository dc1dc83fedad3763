//! Defines schedules and their file format. A *schedule* lists commands, and the time at which a run must execute each
//! one. For example, a command can kill a node or drop a message.
//!
//! A schedule follows these rules:
//!
//! - Each line is a command with `at`, its time in seconds since the start of the history. Commands with the same time
//!   keep their order. Empty lines and lines that start with `#` are ignored.
//! - Message numbers differ between runs, so a schedule names a message by its link and by `nth`, which counts from 1.
//!   `hold` and `drop` take effect when that message is sent, whatever their `at`.
//! - `expect` states the message's `type`. The stored schedule has one for each message that a command names.
//! - A simulated run **no longer matches** if a named message has another type, is never sent or has already arrived,
//!   or if a command cannot be executed. Unless the run finds a bug, its verdict is then unknown. Real processes have
//!   their own timing, so their replay is only similar, and a mismatch is only printed.
//! - The recovery check follows. If the schedule leaves a minority cut off, a simulated run first waits for the
//!   majority to serve. Eddy then ends all faults and delivers the held messages.

use std::collections::VecDeque;
use std::time::Duration;

use super::{Command, IssuedCommand, Steering, syntax};
use crate::tools::limits::SECONDS_OR_RUNS;

/// A command and the time at which to execute it.
#[derive(Clone, Debug, PartialEq)]
pub struct ScheduledCommand {
    /// The time at which the command is due, relative to the start of the run's history.
    pub at: Duration,
    /// The command.
    pub command: Command,
}

impl ScheduledCommand {
    /// Formats the command as a line of a schedule, without the line break.
    #[doc(hidden)]
    pub fn to_line(&self) -> String {
        // Keep microsecond precision. A user can issue commands from a web page, and those commands have microsecond
        // timestamps. With less precision, they would not replay exactly.
        let at = (self.at.as_secs_f64() * 1e6).round() / 1e6;
        let command = serde_json::to_string(&self.command).expect("a command is plain data");
        // Insert `at` as the first field, after the opening brace of the command.
        format!("{{\"at\":{at},{}", &command[1..])
    }

    fn parse(line: &str) -> Result<ScheduledCommand, String> {
        let mut fields = syntax::parse_object(line)?;
        let at = fields.remove("at").unwrap_or_default();
        // `SECONDS_OR_RUNS` is the largest number of seconds that a user may enter. (It also limits numbers of runs.)
        let at = at
            .as_f64()
            .filter(|at| *at <= SECONDS_OR_RUNS.get() as f64)
            .and_then(|at| Duration::try_from_secs_f64(at).ok())
            .ok_or_else(|| {
                format!(
                    "\"at\" must be the time in seconds, such as 3.2, and at most {SECONDS_OR_RUNS}"
                )
            })?;
        let command = syntax::parse_command(fields)?;
        Ok(ScheduledCommand { at, command })
    }
}

/// A sequence of timed commands.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Schedule {
    commands: VecDeque<ScheduledCommand>,
    /// Whether the run delivers messages as Maelstrom does. See `on_maelstrom_network`.
    is_on_maelstrom_network: bool,
}

impl Schedule {
    /// Creates a schedule from a list of commands. Commands that hold or drop a message are moved to time 0, so that
    /// they are in place before the message is sent.
    pub fn new(commands: impl IntoIterator<Item = ScheduledCommand>) -> Schedule {
        // `Hold` and `Drop` each act on a specific message. A replay may send that message earlier than the original
        // run did, so a command that kept its original time could come too late. At time 0, the command is only
        // registered. It takes effect when the message is sent.
        let commands = commands
            .into_iter()
            .map(|scheduled| match scheduled.command {
                Command::Hold { .. } | Command::Drop { .. } => ScheduledCommand {
                    at: Duration::ZERO,
                    ..scheduled
                },
                _ => scheduled,
            });
        Schedule::exact(commands)
    }

    /// Creates a schedule for an exact replay. Unlike `new`, this function moves no commands to time 0.
    pub fn exact(commands: impl IntoIterator<Item = ScheduledCommand>) -> Schedule {
        let mut commands: Vec<ScheduledCommand> = commands.into_iter().collect();
        commands.sort_by_key(|command| command.at);
        Schedule {
            commands: commands.into(),
            is_on_maelstrom_network: false,
        }
    }

    /// Returns a schedule of `commands` that keeps this schedule's `is_on_maelstrom_network` setting.
    pub(crate) fn with_commands(&self, commands: Vec<ScheduledCommand>) -> Schedule {
        Schedule {
            is_on_maelstrom_network: self.is_on_maelstrom_network,
            ..Schedule::exact(commands)
        }
    }

    /// Makes the run deliver messages as Maelstrom does: one at a time per receiver.
    ///
    /// A run without a schedule already does this, but a run with a schedule normally delivers each message
    /// independently. Use this method to compare the metrics of two such runs.
    ///
    /// # Errors
    ///
    /// Returns an error if a command acts on messages in flight, because Maelstrom's network does not support such
    /// commands. The error quotes the command.
    pub fn on_maelstrom_network(self) -> Result<Schedule, String> {
        let acts_on_messages = |scheduled: &&ScheduledCommand| {
            matches!(
                scheduled.command,
                Command::Hold { .. }
                    | Command::Drop { .. }
                    | Command::Deliver { .. }
                    | Command::Expect { .. }
                    | Command::Pace { .. }
                    | Command::Step
            )
        };
        if let Some(scheduled) = self.commands.iter().find(acts_on_messages) {
            let line = scheduled.to_line();
            return Err(format!("Maelstrom's network does not support {line}"));
        }
        Ok(Schedule {
            is_on_maelstrom_network: true,
            ..self
        })
    }

    /// Parses a schedule with one command per line. `nodes` lists the names of the cluster's nodes. Empty lines and
    /// lines that start with `#` are ignored.
    ///
    /// # Errors
    ///
    /// Returns an error with the line number if a line is not a valid command for that cluster.
    pub fn parse(text: &str, nodes: &[String]) -> Result<Schedule, String> {
        Schedule::parse_lines(text, nodes).map(Schedule::new)
    }

    /// Like [`parse`](Schedule::parse), but returns the commands as they are written.
    ///
    /// # Errors
    ///
    /// Returns an error with the line number if a line is not a valid command for that cluster.
    pub fn parse_lines(text: &str, nodes: &[String]) -> Result<Vec<ScheduledCommand>, String> {
        let mut commands = Vec::new();
        for (line_index, line) in text.lines().enumerate() {
            if line.trim().is_empty() || line.trim_start().starts_with('#') {
                continue;
            }
            let with_line_number = |error: String| format!("line {}: {error}", line_index + 1);
            let scheduled = ScheduledCommand::parse(line).map_err(with_line_number)?;
            scheduled
                .command
                .validate(nodes)
                .map_err(with_line_number)?;
            commands.push(scheduled);
        }
        Ok(commands)
    }

    /// Checks that no command sets a traffic rate above `max`, and returns the schedule unchanged. The limit exists
    /// because a simulation must compute every operation, so a very high rate would make the simulation too slow.
    ///
    /// # Errors
    ///
    /// Returns an error that names the first rate above `max`.
    #[doc(hidden)]
    pub fn require_rates_up_to(self, max: f64) -> Result<Schedule, String> {
        for scheduled in &self.commands {
            if let Command::Traffic { rate } = scheduled.command
                && rate > max
            {
                return Err(format!("rate must be from 0 to {max}, not {rate:?}"));
            }
        }
        Ok(self)
    }

    /// Returns the number of remaining commands.
    pub fn len(&self) -> usize {
        self.commands.len()
    }

    /// Returns whether no commands remain.
    pub fn is_empty(&self) -> bool {
        self.commands.is_empty()
    }
}

impl Steering for Schedule {
    fn next(&mut self, now: Duration) -> Option<IssuedCommand> {
        if self.next_at()? > now {
            return None;
        }
        let scheduled = self.commands.pop_front()?;
        Some(IssuedCommand {
            command: scheduled.command,
            answer_to: None,
        })
    }

    fn next_at(&self) -> Option<Duration> {
        self.commands.front().map(|first| first.at)
    }

    fn controls_messages(&self) -> bool {
        !self.is_on_maelstrom_network
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn nodes() -> Vec<String> {
        ["n0", "n1", "n2"].map(str::to_owned).to_vec()
    }

    #[test]
    fn schedule_round_trips() {
        let text = r#"
{"at":0.5,"do":"request","node":"n1","body":{"key":1.5,"type":"read"}}
{"at":2.002,"do":"kill","node":"n1"}
{"at":3,"do":"cut","groups":[["n0"],["n1"]]}
{"at":3,"do":"cut","groups":[["n0"],["n1"]],"one_way":true}
{"at":4,"do":"delay","share":0.5,"up_to_ms":20}
{"at":4,"do":"heal"}
{"at":5,"do":"deliver","message":{"from":"n1","to":"lin-kv","nth":3}}
{"at":6,"do":"pace","pace":0.1}
{"at":7,"do":"traffic","rate":100.0}
{"at":8,"do":"stop"}"#;
        let schedule = Schedule::parse(text, &nodes()).unwrap();
        let written: String = schedule
            .commands
            .iter()
            .map(|scheduled| format!("\n{}", scheduled.to_line()))
            .collect();
        assert_eq!(written, text);
    }

    #[test]
    fn parse_error_includes_line_number_and_reason() {
        for (line, expected) in [
            ("kill n1", "`kill n1` is not a JSON object: expected one"),
            (r#"[{"at":1,"do":"heal"}]"#, "not a JSON array"),
            ("[\n{\"at\":1,\"do\":\"heal\"}\n]", "not a JSON array"),
            ("{\n\"at\":1}", "ends before its object does"),
            (r#"  {"at":1,"é":"heal"},"#, "unexpected `,` in column 22"),
            (r#"{"at":1}"#, "\"do\" must name the command"),
            (r#"{"at":1,"do":"kil"}"#, "did you mean kill?"),
            (r#"{"at":1,"do":"cut"}"#, "\"groups\" is missing"),
            (
                r#"{"at":1,"do":"lose","share":"x"}"#,
                "\"share\" cannot be \"x\"",
            ),
            (
                r#"{"at":1,"do":"drop","message":{}}"#,
                "\"message\" cannot be {}",
            ),
            (r#"{"do":"heal"}"#, "\"at\" must be the time"),
            (r#"{"at":-1,"do":"heal"}"#, "\"at\" must be the time"),
            (r#"{"at":1e19,"do":"heal"}"#, "at most 1,000,000,000,000"),
            (
                r#"{"at":1,"do":"delay","share":1,"up_to_ms":18446744073709551615}"#,
                "up_to_ms must be at most",
            ),
            (r#"{"at":1,"do":"explode"}"#, "explode"),
            (r#"{"at":1,"do":"kill"}"#, "node"),
            (
                r#"{"at":1,"do":"kill","node":"n1","x":1}"#,
                "no field \"x\"",
            ),
            (
                r#"{"at":1,"do":"kill","node":"n9"}"#,
                "there are n0, n1, n2",
            ),
            (r#"{"at":1,"do":"lose","share":2}"#, "from 0 to 1"),
            (r#"{"at":1,"do":"cut","groups":[["n0"]]}"#, "two groups"),
            (
                r#"{"at":1,"do":"cut","groups":[["n0"],["n0"]]}"#,
                "in two groups",
            ),
            (r#"{"at":1,"do":"traffic","rate":-1}"#, "non-negative"),
            (r#"{"at":1,"do":"pace","pace":2}"#, "from 0 to 1"),
            (
                r#"{"at":1,"do":"drop","message":{"from":"n0","to":"c1","nth":1}}"#,
                "there is no node",
            ),
            (
                r#"{"at":1,"do":"drop","message":{"from":"n0","to":"n1","nth":0}}"#,
                "from 1",
            ),
            (
                r#"{"at":1,"do":"request","node":"n0","body":7}"#,
                "an object with a type",
            ),
        ] {
            let text = format!("# by hand\n\n{line}");
            let error = Schedule::parse(&text, &nodes()).expect_err(line);
            assert!(error.starts_with("line 3: "), "{error}");
            assert!(error.contains(expected), "{line}: {error}");
            assert!(!error.contains("at line"), "{error}");
        }
    }
}
