//! Recognizes a program that was built for another operating system or processor.

use std::env::consts::{ARCH, OS};
use std::fs::{self, File};
use std::io::Read;
use std::path::Path;
use std::process::{Child, Command, Stdio};

use crate::tools::text::shell_quote;

/// The platform that a binary was built for. The values use the same names as [`std::env::consts`].
#[derive(Debug, PartialEq, Eq)]
struct Target {
    os: &'static str,
    /// The architecture, or `None` for Windows and macOS binaries. The architecture of those binaries does not matter.
    /// On macOS, code for another architecture is translated. On other systems, the file format alone is enough to
    /// reject the binary.
    arch: Option<&'static str>,
}

/// Checks whether `program` was built for another platform. If so, returns a message that names the platform and
/// explains how to rebuild the program. Returns `None` if the program might run on this machine.
pub(super) fn platform_mismatch(program: &Path) -> Option<String> {
    let mut header = Vec::new();
    let file = File::open(program).ok()?;
    file.take(64).read_to_end(&mut header).ok()?;
    let Target { os, arch } = parse_target(&header)?;
    // `parse_target` labels every ELF file as `linux`, but other Unix systems (except macOS) use ELF too.
    let is_native_format = os == OS || (os == "linux" && OS != "macos");
    let is_native = is_native_format && arch.is_none_or(|arch| arch == ARCH);
    if is_native || can_run_under_emulation(program) {
        return None;
    }
    let processor = arch.map_or_default(|arch| format!(" on {arch}"));
    Some(format!(
        "it is a binary for {}{processor}, and this is {} on {ARCH}. {}",
        os_name(os),
        os_name(OS),
        build_advice(program)
    ))
}

/// Explains how to build `program` for this machine. On Linux, Eddy may be in a container on a Mac, so the commands must
/// work without a C toolchain for Linux. Rust's musl targets include their C library, and `rust-lld` comes with Rust.
fn build_advice(program: &Path) -> String {
    if OS != "linux" {
        return "Build it for this system.".to_owned();
    }
    let target = format!("{}-unknown-linux-musl", native_arch().unwrap_or(ARCH));
    format!(
        "Build it for Linux.\n\
         In Go:\n  \
         GOOS=linux GOARCH={} go build -o {}\n\
         In Rust, which then puts the program in target/{target}/debug/:\n  \
         rustup target add {target}\n  \
         RUSTFLAGS=-Clinker=rust-lld cargo build --target {target}",
        go_arch(),
        shell_quote(&program.to_string_lossy())
    )
}

/// Returns the name that Go and Docker use for this machine's architecture. The result is the hardware's architecture
/// even if this test harness runs under emulation.
pub fn go_arch() -> &'static str {
    match native_arch().unwrap_or(ARCH) {
        "x86_64" => "amd64",
        "aarch64" => "arm64",
        other => other,
    }
}

/// Asks the kernel for the hardware's architecture. `uname` is unsuitable, because under an emulator such as Rosetta it
/// reports the emulated architecture.
fn native_arch() -> Option<&'static str> {
    if OS == "macos" {
        // This sysctl key exists only on Apple silicon.
        let sysctl = super::spawn(
            Command::new("/usr/sbin/sysctl")
                .args(["-n", "hw.optional.arm64"])
                .stdout(Stdio::piped())
                .stderr(Stdio::null()),
        )
        .and_then(Child::wait_with_output);
        return (sysctl.ok()?.stdout.trim_ascii() == b"1").then_some("aarch64");
    }
    // Older kernels lack this file.
    let name = fs::read_to_string("/proc/sys/kernel/arch").ok()?;
    ["x86_64", "aarch64"]
        .into_iter()
        .find(|arch| *arch == name.trim())
}

fn os_name(os: &str) -> &str {
    match os {
        "linux" => "Linux",
        "macos" => "macOS",
        "windows" => "Windows",
        other => other,
    }
}

/// Determines the target platform from the first bytes of an ELF, Mach-O or PE file. Returns `None` for other files.
fn parse_target(header: &[u8]) -> Option<Target> {
    let (os, arch) = match header {
        [0x7f, b'E', b'L', b'F', ..] => {
            // These bytes are the field `e_machine`, in little-endian order.
            let arch = match header.get(18..20)? {
                [62, 0] => "x86_64",
                [183, 0] => "aarch64",
                [3, 0] => "x86",
                [40, 0] => "arm",
                [243, 0] => "riscv64",
                _ => "another processor",
            };
            ("linux", Some(arch))
        }
        // A universal macOS binary and a Java class file both start with `CA FE BA BE`. The next four bytes tell them
        // apart. A universal binary stores a small count of architectures there, and a class file stores a version of
        // at least 45.
        [0xce | 0xcf, 0xfa, 0xed, 0xfe, ..] | [0xca, 0xfe, 0xba, 0xbe, 0, 0, 0, ..45, ..] => {
            ("macos", None)
        }
        // Require a NUL byte, because a text file could also start with `MZ`.
        [b'M', b'Z', ..] if header.contains(&0) => ("windows", None),
        _ => return None,
    };
    Some(Target { os, arch })
}

/// Returns whether Linux can run `program` through QEMU, Rosetta or WSL. A process in a container cannot see which
/// binary formats the kernel supports, so the only way to find out is to start the program.
fn can_run_under_emulation(program: &Path) -> bool {
    if OS != "linux" {
        return false;
    }
    let spawn_result = Command::new(program)
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn();
    let Ok(mut child) = spawn_result else {
        return false;
    };
    // Ignore errors, because the child may have exited already.
    let _ = child.kill();
    let _ = child.wait();
    true
}
