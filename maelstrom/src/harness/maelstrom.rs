//! Maelstrom as a test harness.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{Context, Result, bail, ensure};
use eddy_bench::host::{Interrupted, Interrupts};
use eddy_bench::store::RunDirectory;

use crate::results::{RunResult, StoredRun};
use crate::spec::{TestConfig, TestSpec};
use crate::suite::is_executable;

/// The path at which `maelstrom/install-upstream` installs it, relative to the project's root.
const INSTALLED: &str = "maelstrom/upstream/maelstrom/maelstrom";

/// The directory in which Maelstrom runs, so that its store is separate from Eddy's.
const WORKING_DIRECTORY: &str = "store/upstream";

/// The ways to continue without a Maelstrom.
const ADVICE: &str = "Install it with `make maelstrom`, name its launcher or its maelstrom.jar with MAELSTROM=FILE, or \
     use Eddy instead with BENCH=eddy or --bench eddy";

/// The error of a Maelstrom without a JVM.
pub(super) const NO_JAVA: &str = "Maelstrom needs java, which does not run here. Install a JDK of version 11 or later \
     (Debian: apt-get install default-jdk-headless gnuplot graphviz), or use Eddy instead with BENCH=eddy or --bench eddy";

/// The number of lines of Maelstrom's output that are shown if it leaves no results.
const OUTPUT_LINES: usize = 20;

/// The workloads that Maelstrom has.
const WORKLOADS: [&str; 10] = [
    "broadcast",
    "echo",
    "g-counter",
    "g-set",
    "kafka",
    "lin-kv",
    "pn-counter",
    "txn-list-append",
    "txn-rw-register",
    "unique-ids",
];

/// The faults that Maelstrom has.
const FAULTS: [&str; 1] = ["partition"];

/// A Maelstrom that can be run.
#[derive(Clone, Debug)]
pub(super) struct Maelstrom {
    /// A program, or a JAR file.
    launcher: PathBuf,
    /// Whether the variable `MAELSTROM` names it.
    pub is_named: bool,
    /// Whether it needs `java` on the `PATH`. A launcher of the user's may bring its own.
    needs_java: bool,
}

impl Maelstrom {
    /// Returns the Maelstrom that the variable `MAELSTROM` names, or else the installed one if there is one.
    ///
    /// # Errors
    ///
    /// The variable names something that does not exist.
    pub fn set_up_by_user() -> Result<Option<Maelstrom>> {
        let named = std::env::var_os("MAELSTROM").filter(|name| !name.is_empty());
        let Some(named) = named.map(PathBuf::from) else {
            return Ok(Path::new(INSTALLED)
                .canonicalize()
                .ok()
                .map(|launcher| Maelstrom {
                    launcher,
                    is_named: false,
                    needs_java: true,
                }));
        };
        let places = [
            named.join("maelstrom"),
            named.join("maelstrom.jar"),
            named.clone(),
        ];
        let Some(launcher) = places.iter().find(|place| place.is_file()) else {
            bail!("there is no Maelstrom at {}. {ADVICE}", named.display());
        };
        Ok(Some(Maelstrom {
            launcher: launcher.canonicalize()?,
            is_named: true,
            needs_java: is_jar(launcher),
        }))
    }

    /// Returns the Maelstrom that the user has set up, or else one on the `PATH`.
    ///
    /// # Errors
    ///
    /// There is none, or it lacks a JVM. The error says how to continue.
    pub fn find() -> Result<Maelstrom> {
        let on_path = || {
            Some(Maelstrom {
                launcher: maelstrom_on_path()?,
                is_named: false,
                needs_java: false,
            })
        };
        let found = Maelstrom::set_up_by_user()?.or_else(on_path).with_context(|| {
            format!("there is no Maelstrom: none is installed here, and none is on the PATH. {ADVICE}")
        })?;
        ensure!(found.has_java(), NO_JAVA);
        Ok(found)
    }

    /// Returns whether this Maelstrom has the JVM that it needs.
    pub fn has_java(&self) -> bool {
        let runs = || Command::new("java").arg("-version").output();
        !self.needs_java || runs().is_ok_and(|java| java.status.success())
    }

    /// Runs a test.
    ///
    /// # Errors
    ///
    /// The run left no results, or the user interrupted it.
    pub fn run(&self, spec: &TestSpec) -> Result<RunResult> {
        let program = std::path::absolute(spec.config.program())?;
        let options = TestConfig {
            bin: None,
            node_args: Vec::new(),
            lww_kv: None,
            ..spec.config.clone()
        };
        let directory = Path::new(WORKING_DIRECTORY);
        std::fs::create_dir_all(directory).with_context(|| directory.display().to_string())?;
        let latest = directory.join("store/latest");
        let before = latest.canonicalize().ok();
        let output = self
            .command()
            .arg("test")
            .args(options.to_words())
            .arg("--bin")
            .arg(program)
            .args((!spec.config.node_args.is_empty()).then_some("--"))
            .args(&spec.config.node_args)
            .current_dir(directory)
            .stdin(Stdio::null())
            .output()
            .with_context(|| format!("cannot run {}", self.launcher.display()))?;
        if Interrupts::watch()?.arrived() {
            return Err(Interrupted.into());
        }
        let stored = latest
            .canonicalize()
            .ok()
            .filter(|after| Some(after) != before.as_ref());
        if let Some(run) = stored.as_deref().map(RunDirectory::open) {
            let history = run.has_history().then(|| run.history()).transpose()?;
            if let Some(result) = StoredRun::with_history(&run, &history.unwrap_or_default()).result
            {
                return Ok(result);
            }
        }
        let text = [output.stdout, output.stderr].concat();
        let text = String::from_utf8_lossy(&text);
        let lines: Vec<&str> = text.lines().collect();
        bail!(
            "Maelstrom ended with {} and left no results:\n  {}",
            output.status,
            lines[lines.len().saturating_sub(OUTPUT_LINES)..].join("\n  ")
        )
    }

    fn command(&self) -> Command {
        if !is_jar(&self.launcher) {
            return Command::new(&self.launcher);
        }
        let mut java = Command::new("java");
        java.args(["-Djava.awt.headless=true", "-jar"])
            .arg(&self.launcher);
        java
    }
}

fn is_jar(path: &Path) -> bool {
    path.extension().is_some_and(|extension| extension == "jar")
}

/// Returns the workload and the faults of a test that Maelstrom lacks, in words such as `Maelstrom has no kill`.
pub(super) fn lacks_feature(options: &TestConfig) -> Option<String> {
    let workload = Some(options.workload().to_owned()).filter(|name| !WORKLOADS.contains(&&**name));
    let faults = options
        .faults()
        .into_iter()
        .filter(|name| !FAULTS.contains(&&**name));
    let lacking: Vec<String> = workload.into_iter().chain(faults).collect();
    (!lacking.is_empty()).then(|| format!("Maelstrom has no {}", lacking.join(", no ")))
}

/// Returns the first option of a test that only Eddy has, in words.
pub(super) fn lacks_option(options: &TestConfig) -> Option<String> {
    let only_eddy = [
        ("--seed", options.seed.is_some()),
        ("--label", options.label.is_some()),
        ("--schedule", options.schedule.is_some()),
        ("--init-timeout", options.init_timeout.is_some()),
        ("--lww-kv", options.lww_kv.as_deref() == Some("merging")),
        ("--deny-warnings", options.deny_warnings),
    ];
    let (name, _) = only_eddy.iter().find(|(_, is_given)| *is_given)?;
    Some(format!("Maelstrom has no {name}"))
}

/// Returns the first `maelstrom` on the `PATH` that is not a link to Eddy itself.
fn maelstrom_on_path() -> Option<PathBuf> {
    let eddy = std::env::current_exe().and_then(std::fs::canonicalize).ok();
    std::env::split_paths(&std::env::var_os("PATH")?)
        .filter_map(|directory| directory.join("maelstrom").canonicalize().ok())
        .find(|file| Some(file) != eddy.as_ref() && is_executable(file))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Workbench;

    #[test]
    fn missing_workloads_and_faults_are_named() {
        for (options, lacking) in [
            ("-w lin-kv --nemesis partition", None),
            ("-w lin-kv --nemesis kill,partition", Some("kill")),
            (
                "-w leader-election --nemesis pause",
                Some("leader-election, no pause"),
            ),
        ] {
            let words = Vec::from_iter(options.split(' ').map(str::to_owned));
            let options = TestConfig::of_suite(&words, &Workbench::new()).unwrap();
            let lacking = lacking.map(|lacking| format!("Maelstrom has no {lacking}"));
            assert_eq!(lacks_feature(&options), lacking);
        }
    }
}
