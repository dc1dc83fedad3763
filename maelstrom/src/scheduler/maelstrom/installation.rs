//! Finds Maelstrom, and checks that its external dependencies are installed.

use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Result, bail};
use eddy_harness::host::is_executable;
use eddy_harness::text::list;

use crate::suite::directory_of_eddy;

/// Where `make maelstrom` installs the *launcher*, which is the script or JAR file that starts Maelstrom. The path is
/// relative to the project root.
const INSTALL_PATH: &str = "maelstrom/upstream/maelstrom/maelstrom";

/// A file that identifies the project root.
const INSTALLER_PATH: &str = "maelstrom/install-upstream";

/// The oldest version of Java that can run Maelstrom.
const JAVA_VERSION_MIN: u32 = 11;

/// The advice to print if Maelstrom is not installed.
pub const INSTALL_ADVICE: &str = "Download it from https://github.com/jepsen-io/maelstrom/releases, and name its launcher or its \
     maelstrom.jar with MAELSTROM=FILE. In a clone of Glomers, `make maelstrom` is enough. \
     Or use Eddy instead with BENCH=eddy or --bench eddy";

/// The environment variable that disables the check for required tools. It is meant for launchers that bring their own
/// tools, such as a script that runs Maelstrom in a container.
const SKIP_CHECKS_VAR: &str = "MAELSTROM_SKIP_CHECKS";

/// An external program that Maelstrom depends on.
#[derive(Debug)]
pub struct Tool {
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
    let version = version.strip_prefix("1.").unwrap_or(version);
    version
        .split(|c: char| !c.is_ascii_digit())
        .next()?
        .parse()
        .ok()
}

/// A nonempty list of required tools that are missing, broken or too old on this machine. Each is paired with its
/// name in messages.
#[derive(Debug)]
pub struct MissingTools(Vec<(&'static Tool, String)>);

impl MissingTools {
    /// Names the missing tools and explains how to install them. The text has no final period, like the other reasons
    /// for not using Maelstrom.
    pub fn description(&self) -> String {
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
    pub fn to_error(&self) -> anyhow::Error {
        anyhow::anyhow!(
            "{}. Or use Eddy instead with BENCH=eddy or --bench eddy.",
            self.description()
        )
    }
}

/// How a Maelstrom installation was found.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Origin {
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
pub struct Maelstrom {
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
    /// Returns an error if `MAELSTROM` is set, but there is no launcher at that path.
    pub fn find() -> Result<Option<Maelstrom>> {
        let configured_path = std::env::var_os("MAELSTROM").filter(|name| !name.is_empty());
        let Some(configured_path) = configured_path.map(PathBuf::from) else {
            return Ok(Maelstrom::find_in_default_locations());
        };
        let candidates = [
            configured_path.join("maelstrom"),
            configured_path.join("maelstrom.jar"),
            configured_path.clone(),
        ];
        let Some(launcher) = candidates.iter().find(|candidate| candidate.is_file()) else {
            bail!(
                "there is no Maelstrom at {}. {INSTALL_ADVICE}",
                configured_path.display()
            );
        };
        Ok(Some(Maelstrom {
            launcher: launcher.canonicalize()?,
            origin: Origin::EnvVar,
        }))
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
    pub fn check_tools<'a>(
        &self,
        workloads: impl IntoIterator<Item = &'a str>,
    ) -> Result<(), MissingTools> {
        if std::env::var_os(SKIP_CHECKS_VAR).is_some_and(|value| !value.is_empty()) {
            return Ok(());
        }
        // A JAR file or an official Maelstrom release uses the `java` on the `PATH`. Any other launcher may bundle its
        // own JVM, so do not require Java for it.
        let is_release = self.launcher.with_file_name("lib/maelstrom.jar").is_file();
        let is_installed = matches!(self.origin, Origin::Installed | Origin::BesideEddy);
        let needs_java = self.is_jar() || is_release || is_installed;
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

    /// Returns the command that starts Maelstrom, without arguments.
    pub(super) fn command(&self) -> Command {
        if !self.is_jar() {
            return Command::new(&self.launcher);
        }
        let mut java = Command::new("java");
        java.args(["-Djava.awt.headless=true", "-jar"])
            .arg(&self.launcher);
        java
    }

    fn is_jar(&self) -> bool {
        self.launcher
            .extension()
            .is_some_and(|extension| extension == "jar")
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
