//! Tests that Eddy's verdicts and metrics match Maelstrom's on histories that Maelstrom recorded.
//!
//! Each directory in `tests/golden` holds one run: its history, its options, and Maelstrom's results. When a result
//! differs, the test prints the run's directory, the name of the result, and both values.

mod kafka;
mod lin_kv;
mod txn;
mod verdicts;

use std::path::{Path, PathBuf};

use eddy_harness::check::Availability;
use eddy_harness::edn::{self, Value};
use eddy_harness::history::{self, History};
use eddy_harness::workload::{AnyWorkload, Settings, Workloads};

/// One recorded run.
struct Recording {
    name: String,
    workload: AnyWorkload,
    models: Vec<String>,
    settings: Settings,
    exit_code: u64,
    history: History,
    results: Value,
}

impl Recording {
    fn load(folder: &Path) -> Self {
        let name = folder
            .file_name()
            .expect("a folder has a name")
            .to_string_lossy()
            .into_owned();
        let read = |file: &str| {
            std::fs::read_to_string(folder.join(file))
                .unwrap_or_else(|error| panic!("{name}/{file}: {error}"))
        };
        let options: serde_json::Value = serde_json::from_str(&read("options.json")).unwrap();
        let models: Vec<String> = options["consistency_models"]
            .as_array()
            .unwrap()
            .iter()
            .map(|model| model.as_str().unwrap().into())
            .collect();
        let availability = match &options["availability"] {
            serde_json::Value::Null => None,
            serde_json::Value::String(text) => Some(text.parse::<Availability>().unwrap()),
            number => Some(number.to_string().parse().unwrap()),
        };
        let workloads = Workloads::default();
        let workload = workloads
            .find(options["workload"].as_str().unwrap())
            .unwrap();
        let mut settings = Settings {
            availability,
            ..Settings::with_unknown_nodes(&*workload)
        };
        settings
            .options
            .set("consistency-models", models.join(" , "));
        Self {
            workload,
            models,
            settings,
            exit_code: options["exit_code"].as_u64().unwrap(),
            history: history::read_file(&folder.join("history.edn.gz")).unwrap(),
            results: edn::parse(&read("results.edn")).unwrap(),
            name,
        }
    }

    /// Returns the `:workload` section of Maelstrom's results.
    fn workload_results(&self) -> &Value {
        let results = self.results.get("workload");
        results.expect("Maelstrom's results have a :workload")
    }
}

/// Returns all recorded runs, sorted by name.
fn recordings() -> impl Iterator<Item = Recording> {
    let golden_dir = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/golden");
    let entries = golden_dir.read_dir().expect("there are recorded histories");
    let mut folders: Vec<PathBuf> = entries.map(|entry| entry.unwrap().path()).collect();
    folders.sort();
    folders.into_iter().map(|folder| Recording::load(&folder))
}

/// Returns the recorded runs of a workload. Panics if there are none.
fn recordings_of(workload: &str) -> Vec<Recording> {
    let runs: Vec<_> = recordings()
        .filter(|run| run.workload.name() == workload)
        .collect();
    assert!(!runs.is_empty(), "no run of {workload} was recorded");
    runs
}
