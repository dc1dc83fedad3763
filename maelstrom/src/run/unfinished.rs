//! Concludes a run that the user does not want to wait for. Unless its verdict is already stored, it is `unknown`.

use std::fs;

use eddy_harness::cluster::host::Interrupts;
use eddy_harness::run::store::RunDirectory;
use serde_json::{Value as Json, json};

use super::closing::{bug_notice, last_line, verdict_line};
use super::console::print;
use crate::check::Verdict;
use crate::exit::EXIT_CRASH;
use crate::session::Unfinished;
use crate::spec::{Output, own_program_name};
use crate::stored::StoredRun;

impl Unfinished {
    /// Stores the verdict `unknown` unless there is a verdict or a crash, and returns the content of `results.json`.
    pub(crate) fn store(&self) -> Json {
        let directory = RunDirectory::open(&self.directory);
        let stored = fs::read(directory.file("results.json")).unwrap_or_default();
        serde_json::from_slice(&stored).unwrap_or_else(|_| {
            if let Some((_, crash)) = directory.abort() {
                return json!({ "verdict": "unknown", "explanation": { "text": crash } });
            }
            // Ignore a write failure, because the reason is also printed on the console.
            let reason = self.reason();
            let written = directory.write_unchecked(&self.record, self.is_interrupted, &reason);
            written.unwrap_or_default()
        })
    }

    /// Stores and prints the verdict, as the end of a run of `eddy test -w` would.
    pub(crate) fn conclude(&self, output: Output) {
        let json = self.store();
        let directory = RunDirectory::open(&self.directory);
        // Ignore any warnings, because the process is about to exit.
        directory.link_latest();
        if output == Output::Json {
            return print(&format!("{json:#}"));
        }
        let verdict = [Verdict::Valid, Verdict::Invalid]
            .into_iter()
            .find(|verdict| json["verdict"] == verdict.name())
            .unwrap_or(Verdict::Unknown);
        print(&self.record.description);
        print(&verdict.name().to_uppercase());
        if verdict == Verdict::Unknown && directory.abort().is_none() {
            print(&self.reason());
        } else if let Some(explanation) = json["explanation"]["text"].as_str() {
            print(explanation);
        }

        match StoredRun::read(&directory).result {
            Some(run) => {
                if let Some(notice) = bug_notice(&run) {
                    print(&notice);
                }
                print(&last_line(&run));
            }
            None => print(verdict_line(verdict)),
        }
    }

    /// Arranges to conclude the run if a second Ctrl-C ends this process.
    pub(super) fn conclude_on_exit(self, interrupts: &Interrupts, output: Output) {
        interrupts.set_exit_hook(move || {
            self.conclude(output);
            std::process::exit(EXIT_CRASH.into());
        });
    }

    fn reason(&self) -> String {
        format!(
            "interrupted before the checkers finished; check the recorded history with: {} analyze {}",
            own_program_name(),
            self.directory.display()
        )
    }
}
