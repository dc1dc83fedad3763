//! Finds Maelstrom, and checks that its external dependencies are installed.

use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Result, bail};
use eddy_bench::host::is_executable;
use eddy_bench::text::list;

/// Where `make maelstrom` installs the *launcher*, which is the script or JAR file that starts Maelstrom. The path is
/// relative to the project root.
const INSTALL_PATH: &str = "maelstrom/upstream/maelstrom/maelstrom";

/// The advice to print if Maelstrom is not installed.
pub const INSTALL_ADVICE: &str = "Download it from https://github.com/jepsen-io/maelstrom/releases, and name its launcher or its \
     maelstrom.jar with MAELSTROM=FILE. For commands in the root of a clone of Glomers, `make maelstrom` is enough. \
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
    fn is_available(&self) -> bool {
        let output = Command::new(self.program).arg(self.version_flag).output();
        output.is_ok_and(|output| output.status.success())
    }
}

/// A nonempty list of required tools that are missing or broken on this machine.
#[derive(Debug)]
pub struct MissingTools(Vec<&'static Tool>);

impl MissingTools {
    /// Describes the missing tools. The text has no final period, so it can be embedded in a longer sentence.
    pub fn description(&self) -> String {
        let programs = list(self.0.iter().map(|tool| tool.program.to_owned()));
        let verb = if self.0.len() == 1 { "does" } else { "do" };
        format!("Maelstrom needs {programs}, which {verb} not run here")
    }

    /// Returns an error that names the missing tools and explains how to install them.
    pub fn to_error(&self) -> anyhow::Error {
        let debian_packages: Vec<&str> = self.0.iter().map(|tool| tool.debian_package).collect();
        let homebrew_packages: Vec<&str> =
            self.0.iter().map(|tool| tool.homebrew_package).collect();
        anyhow::anyhow!(
            "{}.\n  Debian:   apt-get install {}\n  Homebrew: brew install {}\n\
             Or use Eddy instead with BENCH=eddy or --bench eddy. If your launcher brings its own tools, set \
             {SKIP_CHECKS_VAR}=1.",
            self.description(),
            debian_packages.join(" "),
            homebrew_packages.join(" ")
        )
    }
}

/// How a Maelstrom installation was found.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Origin {
    /// The `MAELSTROM` environment variable points to it.
    EnvVar,
    /// `make maelstrom` installed it.
    Installed,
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
    /// Looks for Maelstrom in three places, in this order: the path in the `MAELSTROM` environment variable, the
    /// directory that `make maelstrom` installs to, and the `PATH`. Returns `None` if Maelstrom is not found.
    ///
    /// # Errors
    ///
    /// Returns an error if `MAELSTROM` is set, but there is no launcher at that path.
    pub fn find() -> Result<Option<Maelstrom>> {
        let with_origin = |launcher: Option<PathBuf>, origin| {
            Some(Maelstrom {
                launcher: launcher?,
                origin,
            })
        };
        let configured_path = std::env::var_os("MAELSTROM").filter(|name| !name.is_empty());
        let Some(configured_path) = configured_path.map(PathBuf::from) else {
            let installed_path = Path::new(INSTALL_PATH).canonicalize().ok();
            return Ok(with_origin(installed_path, Origin::Installed)
                .or_else(|| with_origin(find_on_path(), Origin::Path)));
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
        Ok(with_origin(Some(launcher.canonicalize()?), Origin::EnvVar))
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
        let needs_java = self.is_jar() || is_release || self.origin == Origin::Installed;
        let needs_dot = workloads
            .into_iter()
            .any(|name| ELLE_WORKLOADS.contains(&name));
        let missing: Vec<&Tool> = [
            (&JAVA, needs_java),
            (&GIT, true),
            (&GNUPLOT, true),
            (&DOT, needs_dot),
        ]
        .into_iter()
        .filter(|(tool, is_needed)| *is_needed && !tool.is_available())
        .map(|(tool, _)| tool)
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

/// Returns the first `maelstrom` on the `PATH` that is not a link to Eddy.
fn find_on_path() -> Option<PathBuf> {
    let eddy = std::env::current_exe().and_then(std::fs::canonicalize).ok();
    std::env::split_paths(&std::env::var_os("PATH")?)
        .filter_map(|directory| directory.join("maelstrom").canonicalize().ok())
        .find(|file| Some(file) != eddy.as_ref() && !file.ends_with("eddy") && is_executable(file))
}
