//! Checks files on another thread, so that `--timeout` can report what was decided in time.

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

/// The stack of the thread that judges: values in a history may be nested hundreds deep.
const STACK_BYTES: usize = 64 << 20;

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
pub(super) struct Judged {
    pub verdict: Option<Verdict>,
    pub operations: usize,
    /// Why the verdict is not valid, or why there is none.
    pub explanation: Option<String>,
    /// What was taken for granted, and how to say otherwise.
    pub remarks: Vec<String>,
    pub findings: Json,
    pub results: Json,
}

impl CheckOptions {
    fn run(&self, reports: &Sender<(usize, Report)>) {
        for (number, file) in self.files.iter().enumerate() {
            // Nobody listens once the time is over.
            let report = |report| drop(reports.send((number, report)));
            let on_key = |key: &Value, verdict| report(Report::Key(key.to_string(), verdict));
            let on_search = || report(Report::Searching);
            report(Report::Done(match &self.format.read(file) {
                Ok(transcript) => self.judge(transcript, &on_key, &on_search),
                Err(error) => Judged::without_results(None, format!("{error:#}")),
            }));
        }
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
            results: if self.json {
                analysis.to_edn().to_plain_json()
            } else {
                Json::Null
            },
        }
    }
}

/// The thread that checks the files one after the other.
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

    /// Waits for the file of this number to be checked. When the time is over, the verdict is that of the keys that were
    /// decided until then.
    pub fn outcome(&self, number: usize) -> Judged {
        let Worker {
            reports,
            start,
            limit,
        } = self;
        let (mut decided, mut invalid, mut is_searching) = (0, None, false);
        loop {
            match reports.recv_timeout(limit.saturating_sub(start.elapsed())) {
                Ok((earlier, _)) if earlier < number => {}
                Ok((_, Report::Done(judged))) => return judged,
                Ok((_, Report::Key(key, Verdict::Invalid))) => invalid = Some(key),
                Ok((_, Report::Key(_, verdict))) => {
                    decided += usize::from(verdict == Verdict::Valid)
                }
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
                        (None, 0) => "no key was decided by then".to_owned(),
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
