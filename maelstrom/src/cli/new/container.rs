//! Adapts a starter's commands to `scripts/eddy-container`. The user builds on the host, but the node runs in the image.

use std::env;

use eddy_harness::cluster::host::go_arch;
use eddy_harness::tools::text::shell_quote;

use super::{CPP_BUILD_COMMAND, GO_BUILD_COMMAND, JAVA_BUILD_COMMAND, Language, Starter};

const NODE_IMAGE: &str = "docker.io/library/node:trixie-slim";
const JAVA_IMAGE: &str = "docker.io/library/eclipse-temurin:25-jre-resolute";
const GCC_IMAGE: &str = "docker.io/library/gcc:trixie";

/// The container in which Eddy runs, as the script describes it.
pub(super) struct Container {
    is_host_linux: bool,
    /// The engine's command, such as `docker`.
    engine: String,
    /// Whether the base image is the default one, whose only interpreter is Python.
    has_default_image: bool,
}

impl Container {
    /// Returns `None` unless the script started Eddy.
    pub(super) fn from_environment() -> Option<Container> {
        Some(Container {
            is_host_linux: env::var("EDDY_HOST_SYSTEM").ok()? == "Linux",
            engine: env::var("EDDY_ENGINE").ok()?,
            has_default_image: env::var("EDDY_BASE_IMAGE").unwrap_or_default().is_empty(),
        })
    }

    /// Replaces the commands of a starter if their program could not run in this container.
    pub(super) fn adapt(&self, language: Language, starter: &mut Starter) {
        starter.setup_commands = match language {
            Language::Go if !self.is_host_linux => {
                vec![format!(
                    "GOOS=linux GOARCH={} {GO_BUILD_COMMAND}",
                    go_arch()
                )]
            }
            Language::Rust if !self.is_host_linux => {
                let target = format!("{}-unknown-linux-musl", env::consts::ARCH);
                let directory = format!("target/{target}/");
                starter.program_path = starter.program_path.replacen("target/", &directory, 1);
                vec![
                    format!("rustup target add {target}"),
                    format!("RUSTFLAGS=-Clinker=rust-lld cargo build --target {target}"),
                ]
            }
            // A Mac has no C++ library for Linux, and that of GCC's image is newer than ours.
            Language::Cpp if !self.is_host_linux => vec![format!(
                "{} run --rm -v \"$PWD:/src\" -w /src {GCC_IMAGE} {CPP_BUILD_COMMAND} -static",
                shell_quote(&self.engine)
            )],
            Language::Javascript if self.has_default_image => {
                vec![format!("export EDDY_BASE_IMAGE={NODE_IMAGE}")]
            }
            Language::Java if self.has_default_image => vec![
                format!("export EDDY_BASE_IMAGE={JAVA_IMAGE}"),
                // The host's compiler may be newer than the image's virtual machine.
                JAVA_BUILD_COMMAND.replacen("javac", "javac --release 17", 1),
            ],
            _ => return,
        };
    }
}
