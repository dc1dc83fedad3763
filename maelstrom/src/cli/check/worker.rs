//! Checks files on another thread, so that `--timeout` can report partial results.

#![allow(
    clippy::disallowed_methods,
    reason = "a time limit is one in real time"
)]

use std::sync::mpsc::{self, Receiver, RecvTimeoutError, Sender};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use eddy_judge::check::{Verdict, findings, models};
use eddy_judge::edn::Value;
use eddy_judge::history::Transcript;
use serde_json::{Value as Json, json};

use super::CheckOptions;

/// The stack size of the checker thread. Values in a history may be nested hundreds of levels deep.
const STACK_BYTES: usize = 64 << 20;

/// A progress report from the checker thread.
enum Report {
    /// The verdict for one key of the current history.
    Key(String, Verdict),
    /// No anomaly was found in the current history, and a long search for a valid order is starting.
    Searching,
    /// The check of the current history has finished.
    Done(FileOutcome),
}

/// The outcome for one file.
#[derive(Default)]
pub(super) struct FileOutcome {
    pub verdict: Option<Verdict>,
    pub operations: usize,
    /// Why the history is not valid, or why it has no verdict.
    pub explanation: Option<String>,
    /// The checker's assumptions, and the options that override them.
    pub remarks: Vec<String>,
    pub findings: Json,
    pub results: Json,
}

impl CheckOptions {
    fn run(&self, reports: &Sender<(usize, Report)>) {
        for (number, file) in self.files.iter().enumerate() {
            // Ignore a failed send. The receiver is dropped after the timeout.
            let report = |report| drop(reports.send((number, report)));
            let on_key = |key: &Value, verdict| report(Report::Key(key.to_string(), verdict));
            let on_search = || report(Report::Searching);
            report(Report::Done(match &self.format.read(file) {
                Ok(transcript) => self.check_history(transcript, &on_key, &on_search),
                Err(error) => FileOutcome::without_results(None, format!("{error:#}")),
            }));
        }
    }

    fn check_history(
        &self,
        transcript: &Transcript,
        on_key: &dyn Fn(&Value, Verdict),
        on_search: &dyn Fn(),
    ) -> FileOutcome {
        let mut options = self.options();
        options.on_key = Some(on_key);
        options.on_search = Some(on_search);
        let analysis = self.model.check_transcript(transcript, &options);
        // A history with a single register uses a synthetic key, so hide that key from the user.
        let explanation = analysis
            .explanation()
            .map(|text| text.replace("key :register", "the register"));
        FileOutcome {
            verdict: Some(analysis.verdict()),
            operations: transcript.operations(),
            explanation,
            remarks: analysis.remarks(),
            findings: findings::to_edn(&analysis.findings()).to_plain_json(),
            results: if self.json {
                analysis.to_edn().to_plain_json()
            } else {
                Json::Null
            },
        }
    }
}

/// A handle to the thread that checks the files in order.
pub(super) struct Worker {
    reports: Receiver<(usize, Report)>,
    start: Instant,
    limit: Duration,
}

impl Worker {
    pub fn start(options: &CheckOptions) -> Result<Worker> {
        let start = Instant::now();
        let (sender, reports) = mpsc::channel();
        let job = options.clone();
        thread::Builder::new()
            .stack_size(STACK_BYTES)
            .spawn(move || job.run(&sender))
            .context("no thread could be started")?;
        Ok(Worker {
            reports,
            start,
            limit: options.timeout.unwrap_or(Duration::MAX),
        })
    }

    /// Waits for the outcome of the file at index `number`. After the timeout, returns a verdict based on the keys
    /// decided so far.
    pub fn outcome(&self, number: usize) -> FileOutcome {
        let Worker {
            reports,
            start,
            limit,
        } = self;
        let (mut valid_keys, mut invalid_key, mut is_searching) = (0, None, false);
        loop {
            match reports.recv_timeout(limit.saturating_sub(start.elapsed())) {
                Ok((earlier, _)) if earlier < number => {}
                Ok((_, Report::Done(file_outcome))) => return file_outcome,
                Ok((_, Report::Key(key, Verdict::Invalid))) => invalid_key = Some(key),
                Ok((_, Report::Key(_, verdict))) => {
                    valid_keys += usize::from(verdict == Verdict::Valid)
                }
                Ok((_, Report::Searching)) => is_searching = true,
                Err(RecvTimeoutError::Timeout) if is_searching => {
                    return FileOutcome {
                        verdict: Some(Verdict::Valid),
                        remarks: vec![models::NOT_RULED_OUT.to_owned()],
                        findings: json!([]),
                        ..FileOutcome::default()
                    };
                }
                Err(RecvTimeoutError::Disconnected) => {
                    let text = "the checker failed; see the message above".to_owned();
                    return FileOutcome::without_results(Some(Verdict::Unknown), text);
                }
                Err(RecvTimeoutError::Timeout) => {
                    let progress = match (&invalid_key, valid_keys) {
                        (Some(key), _) => format!("key {key} is not linearizable"),
                        (None, 0) => "no key was decided by then".to_owned(),
                        (None, 1) => "one key was decided, and is valid".to_owned(),
                        (None, keys) => format!("{keys} keys were decided, and are valid"),
                    };
                    let verdict = invalid_key.map_or(Verdict::Unknown, |_| Verdict::Invalid);
                    let text = format!("stopped after {} s: {progress}", limit.as_secs_f64());
                    return FileOutcome::without_results(Some(verdict), text);
                }
            }
        }
    }
}

impl FileOutcome {
    fn without_results(verdict: Option<Verdict>, explanation: String) -> FileOutcome {
        FileOutcome {
            verdict,
            explanation: Some(explanation),
            findings: json!([]),
            ..FileOutcome::default()
        }
    }
}
