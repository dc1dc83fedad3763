//! Finds Maelstrom, and checks that its external dependencies are installed.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, Result};
use eddy_harness::cluster::host::{Cancellation, is_executable};
use eddy_harness::tools::text::list;

use super::DataDir;
use super::launcher::{self, is_jar};
use super::process::run_to_completion;
use crate::programs::expand_home;
use crate::suite::directory_of_eddy;

/// Where `make maelstrom` installs the *launcher*, which is the script or JAR file that starts Maelstrom. The path is
/// relative to the project root.
const INSTALL_PATH: &str = "maelstrom/upstream/maelstrom/maelstrom";

/// A file that identifies the project root.
const INSTALLER_PATH: &str = "maelstrom/install-upstream";

/// The oldest version of Java that can run Maelstrom.
const JAVA_VERSION_MIN: u32 = 11;

/// The environment variable that disables the check for required tools. It is meant for launchers that bring their own
/// tools, such as a script that runs Maelstrom in a container.
const SKIP_CHECKS_VAR: &str = "MAELSTROM_SKIP_CHECKS";

/// How long Maelstrom may take to reject an option or print its help. Its JVM needs about 20 s to start on an overloaded
/// machine.
const QUERY_TIMEOUT: Duration = Duration::from_mins(1);

/// An external program that Maelstrom depends on.
#[derive(Debug)]
pub(crate) struct Tool {
    program: &'static str,
    /// The flag that prints the tool's version. Eddy runs the tool with this flag to check that it works. Finding the
    /// executable is not enough, because macOS ships `java` and `git` stubs that fail when run.
    version_flag: &'static str,
    debian_package: &'static str,
    homebrew_package: &'static str,
}

const JAVA: Tool = Tool {
    program: "java",
    version_flag: "-version",
    debian_package: "default-jdk-headless",
    homebrew_package: "openjdk",
};

/// Git is required because Jepsen logs the Git version of the working directory before each test.
const GIT: Tool = Tool {
    program: "git",
    version_flag: "--version",
    debian_package: "git",
    homebrew_package: "git",
};

/// Gnuplot is required because Maelstrom draws plots for every run. If plotting fails, the verdict is `unknown`.
const GNUPLOT: Tool = Tool {
    program: "gnuplot",
    version_flag: "--version",
    debian_package: "gnuplot",
    homebrew_package: "gnuplot",
};

/// Graphviz is required because Elle, Jepsen's transaction checker, draws each dependency cycle that it finds. If
/// drawing fails, the verdict is `unknown` instead of `invalid`.
const DOT: Tool = Tool {
    program: "dot",
    version_flag: "-V",
    debian_package: "graphviz",
    homebrew_package: "graphviz",
};

/// The workloads that Elle checks.
const ELLE_WORKLOADS: [&str; 3] = ["kafka", "txn-list-append", "txn-rw-register"];

impl Tool {
    /// Returns what Maelstrom needs of this tool, such as `git`, if this machine does not have it.
    fn unmet_requirement(&self) -> Option<String> {
        let output = Command::new(self.program).arg(self.version_flag).output();
        let Some(output) = output.ok().filter(|output| output.status.success()) else {
            return Some(self.program.to_owned());
        };
        if self.program != JAVA.program {
            return None;
        }
        let version = java_version(&String::from_utf8_lossy(&output.stderr))?;
        (version < JAVA_VERSION_MIN)
            .then(|| format!("java {JAVA_VERSION_MIN} or later (found {version})"))
    }
}

/// Returns the major version in the output of `java -version`. Up to Java 8, a version has the form `1.8.0`.
fn java_version(output: &str) -> Option<u32> {
    let (_, version) = output.split_once(" version \"")?;
    let version = version.trim_prefix("1.");
    version
        .split(|c: char| !c.is_ascii_digit())
        .next()?
        .parse()
        .ok()
}

/// A nonempty list of required tools that are missing, broken or too old on this machine. Each is paired with its
/// name in messages.
#[derive(Debug)]
pub(crate) struct MissingTools(Vec<(&'static Tool, String)>);

impl MissingTools {
    /// Names the missing tools and explains how to install them. The text has no final period, like the other reasons
    /// for not using Maelstrom.
    pub(crate) fn description(&self) -> String {
        let programs = list(self.0.iter().map(|(_, name)| name.clone()));
        let verb = if self.0.len() == 1 { "does" } else { "do" };
        let tools = || self.0.iter().map(|(tool, _)| tool);
        let debian = Vec::from_iter(tools().map(|tool| tool.debian_package)).join(" ");
        let mut homebrew = Vec::from_iter(tools().map(|tool| tool.homebrew_package)).join(" ");
        // Homebrew does not put its Java on the `PATH`.
        if tools().any(|tool| tool.program == JAVA.program) {
            homebrew += r#" && export PATH="$(brew --prefix openjdk)/bin:$PATH""#;
        }
        format!(
            "Maelstrom needs {programs}, which {verb} not run here.\n  \
             Debian:   sudo apt-get install {debian}\n  \
             Homebrew: brew install {homebrew}\n\
             If your launcher brings its own tools, set {SKIP_CHECKS_VAR}=1"
        )
    }

    /// Returns the error for a user who has asked for Maelstrom.
    pub(crate) fn to_error(&self) -> anyhow::Error {
        anyhow::anyhow!(
            "{}. Or use Eddy instead with BENCH=eddy or --bench eddy.",
            self.description()
        )
    }
}

/// How a Maelstrom installation was found.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Origin {
    /// The `MAELSTROM` environment variable points to it.
    EnvVar,
    /// `make maelstrom` installed it in the clone that contains the working directory.
    Installed,
    /// `make maelstrom` installed it in the clone that contains this executable.
    BesideEddy,
    /// It is on the `PATH`.
    Path,
}

/// A Maelstrom installation.
#[derive(Clone, Debug)]
pub(crate) struct Maelstrom {
    /// The executable or JAR file that starts Maelstrom.
    pub(super) launcher: PathBuf,
    pub origin: Origin,
}

impl Maelstrom {
    /// Looks for Maelstrom in the `MAELSTROM` environment variable, the clone that contains the working directory,
    /// the `PATH`, and the clone that contains this executable, in this order. Returns `None` if it is not found.
    ///
    /// # Errors
    ///
    /// Returns an error if `MAELSTROM` is set, but does not lead to a launcher.
    pub(crate) fn find() -> Result<Option<Maelstrom>> {
        let Some(name) = std::env::var_os("MAELSTROM").filter(|name| !name.is_empty()) else {
            return Ok(Maelstrom::find_in_default_locations());
        };
        let path = name
            .into_string()
            .map_or_else(PathBuf::from, |name| expand_home(name).into());
        Ok(Some(Maelstrom {
            launcher: launcher::resolve(&path)?,
            origin: Origin::EnvVar,
        }))
    }

    /// Starts the Maelstrom that [`find`](Maelstrom::find) returns with arguments that run no test, and returns its output.
    pub(super) fn ask(arguments: &[&str]) -> Result<String> {
        let directory = tempfile::tempdir()?;
        let mut command = Maelstrom::find()?.context("none is installed")?.command();
        command.args(arguments).current_dir(directory.path());
        let output =
            run_to_completion(command, QUERY_TIMEOUT, &Cancellation::default(), |_, _| {})?;
        Ok(String::from_utf8_lossy_owned(
            [output.stdout, output.stderr].concat(),
        ))
    }

    fn find_in_default_locations() -> Option<Maelstrom> {
        let installed = Path::new(INSTALL_PATH)
            .canonicalize()
            .ok()
            .or_else(|| find_in_clone(&std::env::current_dir().ok()?));
        let (launcher, origin) = if let Some(launcher) = installed {
            (launcher, Origin::Installed)
        } else if let Some(launcher) = find_on_path() {
            (launcher, Origin::Path)
        } else {
            (
                find_in_clone(&directory_of_eddy().ok()?)?,
                Origin::BesideEddy,
            )
        };
        Some(Maelstrom { launcher, origin })
    }

    /// Checks that this machine has the tools that Maelstrom needs for these workloads.
    ///
    /// # Errors
    ///
    /// Returns the missing tools, if there are any.
    pub(crate) fn check_tools<'a>(
        &self,
        workloads: impl IntoIterator<Item = &'a str>,
    ) -> Result<(), MissingTools> {
        if std::env::var_os(SKIP_CHECKS_VAR).is_some_and(|value| !value.is_empty()) {
            return Ok(());
        }
        // A wrapper may bundle its own JVM.
        let is_installed = matches!(self.origin, Origin::Installed | Origin::BesideEddy);
        let needs_java = self.wrapper().is_none() || is_installed;
        let needs_dot = workloads
            .into_iter()
            .any(|name| ELLE_WORKLOADS.contains(&name));
        let mut tools = Vec::new();
        if needs_java {
            tools.push(&JAVA);
        }
        tools.extend([&GIT, &GNUPLOT]);
        if needs_dot {
            tools.push(&DOT);
        }
        let missing: Vec<(&Tool, String)> = tools
            .into_iter()
            .filter_map(|tool| Some((tool, tool.unmet_requirement()?)))
            .collect();
        if missing.is_empty() {
            Ok(())
        } else {
            Err(MissingTools(missing))
        }
    }

    /// Returns the launcher if it is neither a JAR file nor the script of a release.
    pub(super) fn wrapper(&self) -> Option<&Path> {
        let is_release = self.launcher.with_file_name("lib/maelstrom.jar").is_file();
        (!is_release && !is_jar(&self.launcher)).then_some(&self.launcher)
    }

    /// Returns the command that starts Maelstrom, without arguments.
    pub(super) fn command(&self) -> Command {
        let mut command = if is_jar(&self.launcher) {
            let mut java = Command::new("java");
            java.args(["-Djava.awt.headless=true", "-jar"])
                .arg(&self.launcher);
            java
        } else {
            Command::new(&self.launcher)
        };
        DataDir::remove_inherited(&mut command);
        command
    }
}

/// Returns the launcher that `make maelstrom` installed in the clone that contains `directory`.
fn find_in_clone(directory: &Path) -> Option<PathBuf> {
    let root = directory
        .ancestors()
        .find(|root| root.join(INSTALLER_PATH).is_file())?;
    root.join(INSTALL_PATH).canonicalize().ok()
}

/// Returns the first `maelstrom` on the `PATH` that is not a link to Eddy.
fn find_on_path() -> Option<PathBuf> {
    let eddy = std::env::current_exe().and_then(std::fs::canonicalize).ok();
    std::env::split_paths(&std::env::var_os("PATH")?)
        .filter_map(|directory| directory.join("maelstrom").canonicalize().ok())
        .find(|file| Some(file) != eddy.as_ref() && !file.ends_with("eddy") && is_executable(file))
}
