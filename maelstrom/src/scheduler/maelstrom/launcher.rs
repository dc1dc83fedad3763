//! Finds the *launcher* in the path that `MAELSTROM` names. A launcher is the script or JAR file that starts Maelstrom.
//!
//! `scripts/check-bench` applies the same rules before Eddy is compiled.

use std::fs::{self, File};
use std::io::Read;
use std::path::{Path, PathBuf};

use anyhow::{Result, bail};
use eddy_harness::cluster::host::is_executable;
use eddy_harness::tools::text::list;

use crate::spec::shell_quote;

/// The advice to print if Maelstrom is not installed.
pub(crate) const INSTALL_ADVICE: &str = "Download it from https://github.com/jepsen-io/maelstrom/releases, unpack it, and name its directory \
     or its script with MAELSTROM=FILE. In a clone of Glomers, `make maelstrom` is enough. \
     Or use Eddy instead with BENCH=eddy or --bench eddy";

/// The launchers that a directory may hold, best first. The last is that of a release that was unpacked there.
const LAUNCHERS: [&str; 4] = [
    "maelstrom",
    "maelstrom.jar",
    "lib/maelstrom.jar",
    "maelstrom/maelstrom",
];

const ARCHIVE_EXTENSIONS: [&str; 6] = ["bz2", "gz", "tar", "tgz", "xz", "zip"];

/// A release's script has this text, with which it names the JAR file beside it.
const JAR_IN_RELEASE_SCRIPT: &str = "${SCRIPT_DIR}/lib/maelstrom.jar";

/// How much of a script is searched for that text. A release's script has about 300 bytes.
const SCRIPT_BYTES_MAX: u64 = 4096;

/// Returns the launcher as an absolute path without symlinks, because the script of Maelstrom 0.2.3 does not follow them.
///
/// # Errors
///
/// Returns an error that says what to do if `path` does not lead to a Maelstrom that can start.
pub(super) fn resolve(path: &Path) -> Result<PathBuf> {
    let real_path = match path.canonicalize() {
        Ok(real_path) => real_path,
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => bail!(no_maelstrom(path)),
        Err(error) => bail!("cannot open the Maelstrom at {}: {error}", path.display()),
    };
    if !real_path.is_dir() {
        return resolve_file(real_path);
    }
    let candidates = LAUNCHERS.map(|name| real_path.join(name));
    if let Some(file) = candidates.iter().find(|file| file.is_file()) {
        return resolve_file(file.canonicalize()?);
    }
    match clone_of(&real_path) {
        Some(clone) => jar_of_clone(clone),
        None => bail!(no_maelstrom(path)),
    }
}

pub(super) fn is_jar(file: &Path) -> bool {
    file.extension().is_some_and(|extension| extension == "jar")
}

fn no_maelstrom(path: &Path) -> String {
    format!(
        "there is no Maelstrom at {}. {INSTALL_ADVICE}",
        path.display()
    )
}

fn resolve_file(file: PathBuf) -> Result<PathBuf> {
    let shown = file.display();
    let quoted = shell_quote(&file.to_string_lossy());
    let clone = file.parent().and_then(clone_of);
    if is_jar(&file) {
        return match clone {
            // Leiningen also writes a JAR file without the dependencies.
            Some(clone) if file.starts_with(clone.join("target")) && !is_standalone(&file) => {
                jar_of_clone(clone)
            }
            _ => Ok(file),
        };
    }
    let extension = file.extension().unwrap_or_default();
    if ARCHIVE_EXTENSIONS.iter().any(|name| extension == *name) {
        bail!(
            "{shown} is an archive. Unpack it with `tar -xf {quoted}`, and set MAELSTROM to the new directory"
        );
    }
    if is_release_script(&file) && !file.with_file_name("lib/maelstrom.jar").is_file() {
        return match clone {
            Some(clone) => jar_of_clone(clone),
            None => bail!(
                "{shown} needs lib/maelstrom.jar beside it. Set MAELSTROM to the directory of the whole release"
            ),
        };
    }
    if !is_executable(&file) {
        bail!(
            "{shown} is not executable. If it is the script that starts Maelstrom, run `chmod +x {quoted}`"
        );
    }
    Ok(file)
}

fn is_release_script(file: &Path) -> bool {
    let mut start = String::new();
    file.is_file()
        && File::open(file)
            .and_then(|file| file.take(SCRIPT_BYTES_MAX).read_to_string(&mut start))
            .is_ok()
        && start.contains(JAR_IN_RELEASE_SCRIPT)
}

/// Returns the clone of Maelstrom that is `directory` or its parent.
fn clone_of(directory: &Path) -> Option<&Path> {
    directory
        .ancestors()
        .take(2)
        .find(|root| root.join("project.clj").is_file() || !built_jars(root).is_empty())
}

/// Returns the JAR files that `lein uberjar` has built in a clone, in order.
fn built_jars(clone: &Path) -> Vec<PathBuf> {
    let mut jars: Vec<PathBuf> = fs::read_dir(clone.join("target"))
        .into_iter()
        .flatten()
        .flatten()
        .filter(|entry| entry.file_name().to_string_lossy().starts_with("maelstrom"))
        .map(|entry| entry.path())
        .filter(|file| is_standalone(file))
        .collect();
    jars.sort();
    jars
}

fn is_standalone(file: &Path) -> bool {
    file.to_string_lossy().ends_with("-standalone.jar")
}

fn jar_of_clone(clone: &Path) -> Result<PathBuf> {
    let jars = built_jars(clone);
    let shown = clone.display();
    match &jars[..] {
        [jar] => Ok(jar.clone()),
        [] => bail!(
            "the clone {shown} has not been built. Run `lein uberjar` in it, which needs Leiningen, or set MAELSTROM \
             to an unpacked release from https://github.com/jepsen-io/maelstrom/releases"
        ),
        _ => bail!(
            "the clone {shown} has several builds. Set MAELSTROM to one of {}",
            list(jars.iter().map(|jar| jar.display().to_string()))
        ),
    }
}
