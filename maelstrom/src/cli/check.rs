//! `eddy check`: checks a history against a model, such as a register, a queue or transactions.

#![allow(
    clippy::disallowed_methods,
    reason = "a time limit is one in real time"
)]

use std::path::{Path, PathBuf};
use std::sync::mpsc::{self, Receiver, RecvTimeoutError, Sender};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use clap::{Args, ValueEnum};
use eddy_bench::names::{nearest, similar};
use eddy_bench::trace::counted;
use eddy_judge::check::models::{self, CasReturns, Keys, MODELS, NamedModel, Options};
use eddy_judge::check::{Verdict, findings, txn};
use eddy_judge::edn::{self, Value};
use eddy_judge::history::{Dialect, Transcript};
use serde_json::{Value as Json, json};

use super::{EXIT_USAGE, console};

/// The stack of the thread that judges: values in a history may be nested hundreds deep.
const STACK_BYTES: usize = 64 << 20;

/// Consistency models of sets and counters, which have no transactions.
const OF_OBJECTS: [&str; 2] = ["linearizable", "eventual"];

#[derive(Args, Clone)]
pub(super) struct CheckOptions {
    /// Histories in EDN or JSON, plain or gzipped; - is standard input. Each is checked on its own
    #[arg(required = true, value_name = "FILE")]
    files: Vec<PathBuf>,

    /// The model to check against; see the list below
    #[arg(short, long, value_name = "MODEL", value_parser = parse_model)]
    model: &'static NamedModel,

    /// Consistency models that must all hold, such as snapshot-isolation, causal, sequential or eventual [default:
    /// strict-serializable for transactions, otherwise linearizable]
    #[arg(long, value_name = "NAMES", value_delimiter = ',', value_parser = parse_consistency)]
    consistency: Vec<String>,

    /// Stop after this many seconds, and report what was decided until then
    #[arg(long, value_name = "SECONDS", value_parser = super::values::parse_interval)]
    timeout: Option<Duration>,

    /// A read of nil means that the register was empty. By default such a read matches any value
    #[arg(long)]
    strict_nil: bool,

    /// The initial value of every register, counter, string or list, such as 0, "x" or [1 2] [default: empty, or 0]
    #[arg(long, value_name = "VALUE", allow_hyphen_values = true, value_parser = parse_value)]
    initial: Option<Value>,

    /// Allow negative balances in a bank
    #[arg(long)]
    overdrafts: bool,

    /// The sum of a bank's balances [default: the sum in the first read]
    #[arg(long, value_name = "SUM", allow_negative_numbers = true)]
    total: Option<i128>,

    /// Print the results as JSON, and nothing else
    #[arg(long)]
    json: bool,

    /// What a field means, such as key=room. The meanings are type, process, f, value, argument, answer, key, from, to,
    /// status, success, failure, indeterminate, found, condition, error, index, time, start, end, duration and ignore.
    /// May be repeated
    #[arg(long, value_name = "MEANING=NAME", value_parser = parse_field, help_heading = FORMAT)]
    field: Vec<Meaning>,

    /// Which of the model's operations a name stands for, such as add=credit, or ignore=ping to leave one out. May be
    /// repeated
    #[arg(long, value_name = "OPERATION=NAME", value_parser = parse_operation, help_heading = FORMAT)]
    operation: Vec<Meaning>,

    /// What an answer or a status means, such as fail=nope, 'info=timeout*' or cas:fail=null. The meanings are ok, fail,
    /// info (indeterminate), empty (nothing was found) and value. May be repeated
    #[arg(long, value_name = "MEANING=ANSWER", value_parser = parse_answer, help_heading = FORMAT)]
    answer: Vec<Meaning>,

    /// What a value of the type field means, such as invoke=sent. The meanings are invoke, ok, fail and info. May be
    /// repeated
    #[arg(long = "type", value_name = "MEANING=WORD", value_parser = parse_type, help_heading = FORMAT)]
    types: Vec<Meaning>,

    /// Where the keys are [default: inferred]
    #[arg(long, value_name = "WHERE", value_enum, help_heading = FORMAT)]
    keys: Option<WhereKeys>,

    /// What an increment of a counter returns [default: inferred]
    #[arg(long, value_name = "WHAT", value_enum, help_heading = FORMAT)]
    increments_return: Option<Increments>,

    /// What a compare-and-set returns, if that is not a flag [default: inferred]
    #[arg(long, value_name = "WHAT", value_enum, help_heading = FORMAT)]
    cas_returns: Option<CasAnswer>,

    /// Reads may return numbers as strings, such as "1" for 1 [default: inferred for JSON]
    #[arg(long, help_heading = FORMAT)]
    numbers_as_text: bool,

    /// Infer nothing. If the history needs an option that was not given, the result is unknown
    #[arg(long, help_heading = FORMAT)]
    strict: bool,

    /// Print the options that select the inferred format, one line per file, instead of checking
    #[arg(long, conflicts_with_all = ["json", "timeout"], help_heading = FORMAT)]
    print_dialect: bool,
}

/// The heading of the options that say how to read a file.
const FORMAT: &str = "Input format";

/// What a compare-and-set returns.
#[derive(Clone, Copy, ValueEnum)]
enum CasAnswer {
    /// The value that it found
    Found,
    /// A version or other data, if it succeeded
    Version,
}

/// Where a history names the object of an operation.
#[derive(Clone, Copy, ValueEnum)]
enum WhereKeys {
    /// In a field of its own
    Field,
    /// At the beginning of the value
    Value,
    /// Nowhere: there is one object
    None,
}

/// What an increment returns.
#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Increments {
    /// The sum
    Sum,
    /// What was added
    Argument,
}

/// A meaning, and the name or the answer that has it.
type Meaning = (String, String);

/// Gives a name or an answer a meaning in a dialect.
type Setter = fn(&mut Dialect, &str, &str) -> Result<()>;

fn parse_field(text: &str) -> Result<Meaning> {
    parse_meaning(text, Dialect::set_field, "key=topic")
}

fn parse_answer(text: &str) -> Result<Meaning> {
    parse_meaning(text, Dialect::set_answer, "fail=busy")
}

fn parse_operation(text: &str) -> Result<Meaning> {
    parse_meaning(text, Dialect::set_operation, "add=credit")
}

fn parse_type(text: &str) -> Result<Meaning> {
    parse_meaning(text, Dialect::set_type, "invoke=sent")
}

fn parse_meaning(text: &str, set: Setter, example: &str) -> Result<Meaning> {
    let parts = text.split_once('=');
    let (meaning, word) = parts.with_context(|| format!("expected a form such as {example}"))?;
    set(&mut Dialect::default(), meaning, word)?;
    Ok((meaning.to_owned(), word.to_owned()))
}

/// A value in EDN or JSON; any other word is a string.
fn parse_value(text: &str) -> Result<Value, String> {
    Ok(match edn::parse(text) {
        Ok(Value::Symbol(word)) if &*word == "null" => Value::Nil,
        Ok(Value::Symbol(_)) | Err(_) => Value::from(text),
        Ok(value) => value,
    })
}

fn parse_model(name: &str) -> Result<&'static NamedModel, String> {
    models::find(name).ok_or_else(|| match similar(name, txn::model_names())[..] {
        ["linearizable", ..] => {
            "linearizability is the default for every object: name its model, such as register; \
             `eddy check --help` lists them"
                .to_owned()
        }
        [consistency, ..] => format!(
            "{consistency} is a consistency model; for transactions, use --model list-append (or \
             rw-register) --consistency {consistency}"
        ),
        [] => {
            let names = MODELS.iter();
            let names = names.flat_map(|model| [&model.name].into_iter().chain(model.aliases));
            let near = nearest(name, names.copied()).unwrap_or("register");
            format!("did you mean {near}? `eddy check --help` lists the models")
        }
    })
}

fn parse_consistency(name: &str) -> Result<String, String> {
    let name = name.trim().trim_start_matches(':').to_owned();
    if txn::is_model(&name) || OF_OBJECTS.contains(&&*name) {
        return Ok(name);
    }
    let names = txn::model_names().into_iter().chain(OF_OBJECTS);
    let near = nearest(&name.to_lowercase(), names);
    Err(format!("did you mean {}?", near.unwrap_or_default()))
}

/// The list of models, for the help.
pub(super) fn help() -> String {
    let mut text = "Models:\n".to_owned();
    for model in &MODELS {
        text += &format!("  {:<17}{}\n", model.name, model.summary);
    }
    text += "\nExamples:
  eddy check --model register history.edn
  eddy check --model list-append --consistency snapshot-isolation history.jsonl
  eddy check --model mutex --field key=room --answer fail=occupied locks.jsonl
  eddy check --model counter --operation add=credit --operation subtract=debit ledger.jsonl
  zstd -dc run.edn.zst | eddy check --model queue --timeout 10 -

Exit codes: 0 valid, 1 invalid, 2 unknown, 254 bad arguments or a file that cannot be parsed.";
    text
}

/// What the thread that judges reports.
enum Report {
    /// The verdict on a key of the current history.
    Key(String, Verdict),
    /// The current history shows no anomaly, and a long search for its order begins.
    Searching,
    /// The current history is judged.
    Done(Judged),
}

/// The outcome for one file.
#[derive(Default)]
struct Judged {
    verdict: Option<Verdict>,
    operations: usize,
    /// Why the verdict is not valid, or why there is none.
    explanation: Option<String>,
    /// What was taken for granted, and how to say otherwise.
    remarks: Vec<String>,
    findings: Json,
    results: Json,
}

pub(super) fn run(options: &CheckOptions) -> Result<u8> {
    if options.print_dialect {
        return print_dialects(options);
    }
    let start = Instant::now();
    let (sender, reports) = mpsc::channel();
    let job = options.clone();
    thread::Builder::new()
        .stack_size(STACK_BYTES)
        .spawn(move || job.run(&sender))
        .context("no thread could be started")?;
    let limit = options.timeout.unwrap_or(Duration::MAX);
    let mut outcomes = Vec::new();
    for (number, file) in options.files.iter().enumerate() {
        let judged = next(&reports, number, start, limit);
        if !options.json {
            console::print(&text(file, options.model, &judged));
        }
        outcomes.push((file, judged));
    }
    if options.json {
        console::print(&format!("{:#}", to_json(options.model, &outcomes)));
    }
    let verdicts = outcomes.iter().map(|(_, judged)| judged.verdict);
    Ok(match verdicts.clone().any(|verdict| verdict.is_none()) {
        true => EXIT_USAGE,
        false => verdicts.flatten().max().unwrap_or_default().exit_code(),
    })
}

fn print_dialects(options: &CheckOptions) -> Result<u8> {
    for file in &options.files {
        let transcript = options.read(file)?;
        console::print(
            &options
                .model
                .dialect(&transcript, &options.options())
                .join(" "),
        );
    }
    Ok(0)
}

impl CheckOptions {
    fn run(&self, reports: &Sender<(usize, Report)>) {
        for (number, file) in self.files.iter().enumerate() {
            // Nobody listens once the time is over.
            let report = |report| drop(reports.send((number, report)));
            let on_key = |key: &Value, verdict| report(Report::Key(key.to_string(), verdict));
            let on_search = || report(Report::Searching);
            report(Report::Done(match &self.read(file) {
                Ok(transcript) => self.judge(transcript, &on_key, &on_search),
                Err(error) => Judged::without_results(None, format!("{error:#}")),
            }));
        }
    }

    fn read(&self, file: &Path) -> Result<Transcript> {
        let mut dialect = Dialect::default();
        let meanings: [(&str, &[Meaning], Setter); 4] = [
            ("--field", &self.field, Dialect::set_field),
            ("--answer", &self.answer, Dialect::set_answer),
            ("--type", &self.types, Dialect::set_type),
            ("--operation", &self.operation, Dialect::set_operation),
        ];
        for (option, meanings, set) in meanings {
            for (meaning, word) in meanings {
                set(&mut dialect, meaning, word).context(option)?;
            }
        }
        match file == Path::new("-") {
            true => {
                Transcript::read_in(&dialect, std::io::stdin().lock()).context("standard input")
            }
            false => Transcript::read_file_in(&dialect, file),
        }
    }

    fn options(&self) -> Options<'static> {
        let mut options = Options::default();
        options.consistency = self.consistency.clone();
        options.strict_nil = self.strict_nil;
        options.initial = self.initial.clone().unwrap_or_default();
        options.keys = self.keys.map(|keys| match keys {
            WhereKeys::Field => Keys::Field,
            WhereKeys::Value => Keys::Value,
            WhereKeys::None => Keys::None,
        });
        let returned = self.increments_return;
        options.increments_return_sums = returned.map(|what| what == Increments::Sum);
        options.overdrafts = self.overdrafts;
        options.total = self.total;
        options.verdicts_only = !self.json;
        options.cas_returns = self.cas_returns.map(|what| match what {
            CasAnswer::Found => CasReturns::Found,
            CasAnswer::Version => CasReturns::Version,
        });
        options.numbers_as_text = self.numbers_as_text;
        options.strict = self.strict;
        options
    }

    fn judge(
        &self,
        transcript: &Transcript,
        on_key: &dyn Fn(&Value, Verdict),
        on_search: &dyn Fn(),
    ) -> Judged {
        let mut options = self.options();
        options.on_key = Some(on_key);
        options.on_search = Some(on_search);
        let analysis = self.model.check_transcript(transcript, &options);
        // A single register has no key that a user would know.
        let explanation = analysis
            .explanation()
            .map(|text| text.replace("key :register", "the register"));
        Judged {
            verdict: Some(analysis.verdict()),
            operations: transcript.operations(),
            explanation,
            remarks: analysis.remarks(),
            findings: findings::to_edn(&analysis.findings()).to_plain_json(),
            results: match self.json {
                true => analysis.to_edn().to_plain_json(),
                false => Json::Null,
            },
        }
    }
}

/// Waits for a history to be judged. When the time is over, the verdict is that of the keys that were decided until
/// then.
fn next(
    reports: &Receiver<(usize, Report)>,
    number: usize,
    start: Instant,
    limit: Duration,
) -> Judged {
    let (mut decided, mut invalid, mut is_searching) = (0, None, false);
    loop {
        match reports.recv_timeout(limit.saturating_sub(start.elapsed())) {
            Ok((earlier, _)) if earlier < number => {}
            Ok((_, Report::Done(judged))) => return judged,
            Ok((_, Report::Key(key, Verdict::Invalid))) => invalid = Some(key),
            Ok((_, Report::Key(_, verdict))) => decided += usize::from(verdict == Verdict::Valid),
            Ok((_, Report::Searching)) => is_searching = true,
            Err(RecvTimeoutError::Timeout) if is_searching => {
                return Judged {
                    verdict: Some(Verdict::Valid),
                    remarks: vec![models::NOT_RULED_OUT.to_owned()],
                    findings: json!([]),
                    ..Judged::default()
                };
            }
            Err(RecvTimeoutError::Disconnected) => {
                let text = "the checker failed; the message above says where".to_owned();
                return Judged::without_results(Some(Verdict::Unknown), text);
            }
            Err(RecvTimeoutError::Timeout) => {
                let found = match (&invalid, decided) {
                    (Some(key), _) => format!("key {key} is not linearizable"),
                    (None, 0) => "nothing was decided until then".to_owned(),
                    (None, 1) => "one key was decided, and is valid".to_owned(),
                    (None, keys) => format!("{keys} keys were decided, and are valid"),
                };
                let verdict = invalid.map_or(Verdict::Unknown, |_| Verdict::Invalid);
                let text = format!("stopped after {} s: {found}", limit.as_secs_f64());
                return Judged::without_results(Some(verdict), text);
            }
        }
    }
}

impl Judged {
    fn without_results(verdict: Option<Verdict>, explanation: String) -> Judged {
        Judged {
            verdict,
            explanation: Some(explanation),
            findings: json!([]),
            ..Judged::default()
        }
    }
}

/// The outcome for people: the file and its verdict on the first line, and why on the next ones.
fn text(file: &Path, model: &NamedModel, judged: &Judged) -> String {
    let verdict = judged.verdict.map_or("not judged", Verdict::name);
    let mut text = format!("{}: {verdict}", file.display());
    if judged.operations > 0 {
        text += &format!(
            " ({}, {})",
            model.name,
            counted(judged.operations, "operation")
        );
    }
    let explanation = judged.explanation.as_deref().unwrap_or_default();
    for line in explanation.trim_end().lines() {
        text += &format!("\n  {line}");
    }
    for remark in &judged.remarks {
        text += &format!("\n  note: {remark}");
    }
    text
}

fn to_json(model: &NamedModel, outcomes: &[(&PathBuf, Judged)]) -> Json {
    let histories = outcomes.iter().map(|(file, judged)| {
        json!({
            "file": file.display().to_string(),
            "model": model.name,
            "verdict": judged.verdict.map(Verdict::name),
            "operations": judged.operations,
            "explanation": judged.explanation,
            "notes": judged.remarks,
            "findings": judged.findings,
            "results": judged.results,
        })
    });
    let verdicts = outcomes.iter().filter_map(|(_, judged)| judged.verdict);
    json!({
        "verdict": verdicts.max().unwrap_or(Verdict::Unknown).name(),
        "histories": histories.collect::<Vec<Json>>(),
    })
}
