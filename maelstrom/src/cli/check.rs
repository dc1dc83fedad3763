//! `eddy check`: whether any history is one of a register, a queue, a lock or another model.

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
use eddy_judge::check::models::{self, Keys, MODELS, NamedModel, Options};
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
    /// Histories in EDN or JSON, plain or gzipped; - is standard input. Each is judged on its own
    #[arg(required = true, value_name = "FILE")]
    files: Vec<PathBuf>,

    /// The model that the histories are held against; the list is below
    #[arg(short, long, value_name = "MODEL", value_parser = parse_model)]
    model: &'static NamedModel,

    /// Consistency models that transactions must satisfy [default: strict-serializable]. With `eventual`, sets
    /// and counters have to be right only in the end
    #[arg(long, value_name = "NAMES", value_delimiter = ',', value_parser = parse_consistency)]
    consistency: Vec<String>,

    /// Stop after so many seconds, with what was decided until then
    #[arg(long, value_name = "SECONDS", value_parser = super::values::parse_interval)]
    timeout: Option<Duration>,

    /// A register that reads as nil holds no value; otherwise such a read fits every state
    #[arg(long)]
    strict_nil: bool,

    /// What a register or counter holds at first, such as 0 or "x" [default: nothing, or 0]
    #[arg(long, value_name = "VALUE", allow_hyphen_values = true, value_parser = parse_value)]
    initial: Option<Value>,

    /// Where the keys are: in a field `key`, in values such as [key value], or nowhere, if there is one object
    /// [default: as the history tells]
    #[arg(long, value_name = "WHERE", value_enum)]
    keys: Option<WhereKeys>,

    /// What a field means whose name is not a usual one, such as key=topic: type, process, f, value, answer, key, from,
    /// to, status, success, error, time, start, end, duration, or ignore. May be repeated
    #[arg(long, value_name = "MEANING=NAME", value_parser = parse_field)]
    field: Vec<Meaning>,

    /// What an answer means, such as fail=nope: ok, fail, info (unknown), empty (nothing was found), or value. May be
    /// repeated
    #[arg(long, value_name = "MEANING=ANSWER", value_parser = parse_answer)]
    answer: Vec<Meaning>,

    /// What increments of a counter return [default: as the history tells]
    #[arg(long, value_name = "WHAT", value_enum)]
    increments_return: Option<Increments>,

    /// Accounts of a bank may be overdrawn
    #[arg(long)]
    overdrafts: bool,

    /// What the balances of a bank add up to [default: the total of the first read]
    #[arg(long, value_name = "SUM", allow_negative_numbers = true)]
    total: Option<i128>,

    /// Print the results as JSON, and nothing else
    #[arg(long)]
    json: bool,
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
        ["linearizable", ..] => "every object is held to linearizability: name its model, such as register; \
             `eddy check --help` lists them"
            .to_owned(),
        [consistency, ..] => format!(
            "{consistency} is a consistency model, by which transactions are judged: --model list-append (or \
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
  zstd -dc run.edn.zst | eddy check --model queue --timeout 10 -

Exit codes: 0 valid, 1 invalid, 2 unknown, 254 bad arguments or no history.";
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
        for (meaning, name) in &self.field {
            dialect.set_field(meaning, name).context("--field")?;
        }
        for (meaning, answer) in &self.answer {
            dialect.set_answer(meaning, answer).context("--answer")?;
        }
        match file == Path::new("-") {
            true => {
                Transcript::read_in(&dialect, std::io::stdin().lock()).context("standard input")
            }
            false => Transcript::read_file_in(&dialect, file),
        }
    }

    fn judge(
        &self,
        transcript: &Transcript,
        on_key: &dyn Fn(&Value, Verdict),
        on_search: &dyn Fn(),
    ) -> Judged {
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
