//! The `eddy check` options that describe the input format. A [`Dialect`] maps the field names and other words of a
//! history to their meanings.

use std::path::Path;

use anyhow::{Context, Result};
use clap::builder::ValueParser;
use clap::{Args, ValueEnum};
use eddy_checkers::history::{Dialect, Order, Transcript};
use eddy_judge::check::models::{CasReturns, Keys, Options};

#[derive(Args, Clone)]
#[command(next_help_heading = FORMAT_HEADING)]
pub(super) struct FormatOptions {
    /// What a field means, such as key=room. The meanings are type, process, f, value, argument, answer, key, from, to,
    /// status, success, failure, indeterminate, found, condition, error, index, time, start, end, duration and ignore.
    /// A prefix limits the meaning to one operation, as in read:status=result. May be repeated
    #[arg(long, value_name = "MEANING=NAME", value_parser = mapping_parser(Dialect::set_field, "key=topic"))]
    field: Vec<Mapping>,

    /// What an operation's name means: add=credit treats "credit" as the model's "add", and ignore=ping skips "ping".
    /// May be repeated
    #[arg(long, value_name = "OPERATION=NAME", value_parser = mapping_parser(Dialect::set_operation, "add=credit"))]
    operation: Vec<Mapping>,

    /// What an operation's answer or status means, such as fail=nope, 'info=timeout*' or cas:fail=null. The meanings
    /// are ok, fail, info (indeterminate), empty (nothing was found) and value. May be repeated
    #[arg(long, value_name = "MEANING=ANSWER", value_parser = mapping_parser(Dialect::set_answer, "fail=busy"))]
    answer: Vec<Mapping>,

    /// What a value of the type field means, such as invoke=sent. The meanings are invoke, ok, fail and info. May be
    /// repeated
    #[arg(long = "type", value_name = "MEANING=WORD", value_parser = mapping_parser(Dialect::set_type, "invoke=sent"))]
    types: Vec<Mapping>,

    /// How the entries are ordered [default: inferred]
    #[arg(long, value_name = "WHAT", value_enum)]
    order: Option<EntryOrder>,

    /// Where each operation stores its key [default: inferred]
    #[arg(long, value_name = "WHERE", value_enum)]
    keys: Option<KeyLocation>,

    /// What an increment of a counter returns [default: inferred]
    #[arg(long, value_name = "WHAT", value_enum)]
    increments_return: Option<IncrementReturns>,

    /// What a compare-and-set returns instead of a success flag [default: inferred]
    #[arg(long, value_name = "WHAT", value_enum)]
    cas_returns: Option<CasAnswer>,

    /// Allow reads to return numbers as strings, such as "1" for 1 [default: inferred for JSON]
    #[arg(long)]
    numbers_as_text: bool,

    /// Infer nothing. If a needed format option is missing, the verdict is unknown
    #[arg(long)]
    strict: bool,
}

/// The help heading for the input format options.
pub(super) const FORMAT_HEADING: &str = "Input format";

/// What a compare-and-set returns.
#[derive(Clone, Copy, ValueEnum)]
enum CasAnswer {
    /// The value that the operation found (the old value)
    Found,
    /// The value that the operation left (the new value)
    Left,
    /// A version number or other data on success
    Version,
}

/// What determines the order of a history's entries.
#[derive(Clone, Copy, ValueEnum)]
enum EntryOrder {
    /// Their order in the file
    File,
    /// Their indices
    Index,
    /// Their times
    Time,
}

/// The location of an operation's key in the history.
#[derive(Clone, Copy, ValueEnum)]
enum KeyLocation {
    /// In a separate field
    Field,
    /// At the beginning of the value
    Value,
    /// Nowhere: there is only one object
    None,
}

/// What an increment returns.
#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
enum IncrementReturns {
    /// The counter's new value
    Sum,
    /// The amount added
    Argument,
}

/// A parsed `MEANING=WORD` argument.
type Mapping = (String, String);

/// A [`Dialect`] method that defines what a word in the history means.
type Setter = fn(&mut Dialect, &str, &str) -> Result<()>;

/// Returns a parser for the mappings that `setter` accepts.
fn mapping_parser(setter: Setter, example: &'static str) -> ValueParser {
    ValueParser::new(move |text: &str| -> Result<Mapping> {
        let (meaning, word) = text
            .split_once('=')
            .with_context(|| format!("expected a form such as {example}"))?;
        setter(&mut Dialect::default(), meaning, word)?;
        Ok((meaning.to_owned(), word.to_owned()))
    })
}

impl FormatOptions {
    /// Reads a history from `file`, or from standard input if `file` is `-`.
    pub(super) fn read(&self, file: &Path) -> Result<Transcript> {
        let mut dialect = Dialect::default();
        let mappings: [(&str, &[Mapping], Setter); 4] = [
            ("--field", &self.field, Dialect::set_field),
            ("--answer", &self.answer, Dialect::set_answer),
            ("--type", &self.types, Dialect::set_type),
            ("--operation", &self.operation, Dialect::set_operation),
        ];
        for (option, mappings, setter) in mappings {
            for (meaning, word) in mappings {
                setter(&mut dialect, meaning, word).context(option)?;
            }
        }
        if let Some(order) = self.order {
            dialect.set_order(match order {
                EntryOrder::File => Order::File,
                EntryOrder::Index => Order::Index,
                EntryOrder::Time => Order::Time,
            });
        }
        if file == Path::new("-") {
            Transcript::read_in(&dialect, std::io::stdin().lock()).context("standard input")
        } else {
            Transcript::read_file_in(&dialect, file)
        }
    }

    /// Returns the format options that the checker must apply, because they depend on the model. The `read` method
    /// applies all other format options while it parses the file.
    pub(super) fn checker_options(&self) -> Options<'static> {
        let mut options = Options::default();
        options.keys = self.keys.map(|keys| match keys {
            KeyLocation::Field => Keys::Field,
            KeyLocation::Value => Keys::Value,
            KeyLocation::None => Keys::None,
        });
        options.increments_return_sums = self
            .increments_return
            .map(|choice| choice == IncrementReturns::Sum);
        options.cas_returns = self.cas_returns.map(|choice| match choice {
            CasAnswer::Found => CasReturns::Found,
            CasAnswer::Left => CasReturns::Left,
            CasAnswer::Version => CasReturns::Version,
        });
        options.numbers_as_text = self.numbers_as_text;
        options.strict = self.strict;
        options
    }
}
