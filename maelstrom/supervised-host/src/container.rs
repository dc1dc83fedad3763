//! Instructions for running Eddy in a container. Eddy prints them if the user's machine does not support simulation.
//!
//! Use BuildKit, which is the default since Docker 23 if the `buildx` plugin is installed. The legacy builder produces
//! the same image, but first compiles and runs this repository's simulated tests, because it cannot skip an unused
//! stage.

use std::path::Path;

use eddy_harness::host::go_arch;

/// Returns the instructions for running a simulation in a container on this machine.
pub(super) fn instructions() -> String {
    let repo_dir = Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(2);
    let repo_dir = repo_dir.filter(|repo_dir| repo_dir.join("Containerfile").is_file());
    instructions_for(go_arch(), env!("CARGO_PKG_REPOSITORY"), repo_dir)
}

/// Returns the instructions for one architecture. `arch` is Go's name for the machine's native architecture, such as
/// `amd64`. A container for another architecture would be emulated, so it would lack ptrace, which simulation needs.
///
/// The image is built from the local checkout `repo_dir` if there is one, and otherwise from `repo_url`.
fn instructions_for(arch: &str, repo_url: &str, repo_dir: Option<&Path>) -> String {
    let (location_hint, build_args) = match repo_dir {
        Some(repo_dir) => {
            let repo_dir = repo_dir.display().to_string().replace('\'', r"'\''");
            ("", format!("-f '{repo_dir}/Containerfile' '{repo_dir}'"))
        }
        // A repository URL in the reserved domain `.invalid` (RFC 2606) is a placeholder and cannot be fetched.
        None if repo_url.contains(".invalid/") => {
            (", in a clone of Glomers", "-f Containerfile .".to_owned())
        }
        None => {
            let version = env!("CARGO_PKG_VERSION");
            ("", format!("-f Containerfile '{repo_url}.git#v{version}'"))
        }
    };
    format!(
        "Simulation needs Linux with ptrace, which a container provides. Build Eddy's image once{location_hint}:\n  \
         docker build --platform linux/{arch} -t eddy {build_args}\n\
         This shell function then runs eddy in the container, on the current directory:\n  \
         {}\n\
         The node must be a Python script or a Linux program. In Go, build it with:\n  \
         GOOS=linux GOARCH={arch} go build",
        shell_function(arch).replace('\n', "\n  ")
    )
}

/// Returns a function for bash and zsh that runs Eddy in its container.
///
/// Eddy must turn off address space randomization. Docker's default seccomp profile forbids that, so the function
/// disables seccomp. The container has the same user and working directory as the host, so Eddy's reports and replay
/// commands also work on the host. It gets a terminal only if no stream is redirected, because with a terminal Docker
/// merges stderr into stdout, ends lines with CRLF, and refuses piped input.
fn shell_function(arch: &str) -> String {
    format!(
        r#"eddy() {{
  local tty=false
  [ -t 0 ] && [ -t 1 ] && [ -t 2 ] && tty=true
  docker run --rm -i --tty=$tty --platform linux/{arch} --security-opt seccomp=unconfined \
    $(env | sed -nE 's/^(EDDY_[A-Z_]+|NO_COLOR)=.*/--env=\1/p') \
    --user "$(id -u):$(id -g)" -v "$PWD:$PWD" -w "$PWD" eddy "$@"
}}"#
    )
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;

    const PLACEHOLDER_URL: &str = "https://repository.invalid/glomers";

    /// Runs the Docker commands from `instructions` in a shell, and returns their output. `docker` is replaced by a
    /// fake that prints each of its arguments in brackets.
    fn run_in_shell(instructions: &str) -> String {
        let commands: Vec<&str> = instructions
            .lines()
            .filter(|line| line.starts_with("  ") && !line.contains("go build"))
            .collect();
        let script = format!(
            "docker() {{ printf '[%s]' \"$@\"; }}\nPWD='/my node'\n{}\neddy test 3c --label 'Ann Lee'",
            commands.join("\n")
        );
        let output = Command::new("bash")
            .args(["-c", &script])
            .env("EDDY_SHARD", "3/16")
            .output()
            .unwrap();
        assert!(output.status.success(), "{output:?}");
        String::from_utf8(output.stdout).unwrap()
    }

    #[test]
    fn commands_build_and_run_the_image_for_the_given_architecture() {
        let repo_dir = Path::new("/Ann's code/glomers");
        let calls = run_in_shell(&instructions_for("arm64", PLACEHOLDER_URL, Some(repo_dir)));
        for arguments in [
            "[build][--platform][linux/arm64][-t][eddy][-f][/Ann's code/glomers/Containerfile][/Ann's code/glomers]",
            "[run][--rm][-i][--tty=false][--platform][linux/arm64][--security-opt][seccomp=unconfined]",
            "[--env=EDDY_SHARD]",
            "[-v][/my node:/my node][-w][/my node][eddy][test][3c][--label][Ann Lee]",
        ] {
            assert!(calls.contains(arguments), "{calls}");
        }
    }

    #[test]
    fn image_is_built_from_the_release_tag_if_there_is_no_checkout() {
        let text = instructions_for("amd64", "https://example.com/glomers", None);
        let version = env!("CARGO_PKG_VERSION");
        let git_url = format!("[https://example.com/glomers.git#v{version}]");
        assert!(run_in_shell(&text).contains(&git_url), "{text}");

        let text = instructions_for("amd64", PLACEHOLDER_URL, None);
        assert!(text.contains("in a clone") && !text.contains("invalid"));
    }

    #[test]
    fn shell_function_matches_the_documentation() {
        let manual = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/simulation.md");
        let manual = std::fs::read_to_string(manual).unwrap();
        assert!(manual.contains(&shell_function("arm64")));
    }
}
