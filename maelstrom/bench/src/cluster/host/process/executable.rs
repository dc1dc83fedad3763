//! Recognizes a program that was built for another operating system or processor.

use std::env::consts::{ARCH, OS};
use std::fs::{self, File};
use std::io::Read;
use std::path::Path;
use std::process::{Command, Stdio};

/// The target platform of a binary, named as in [`std::env::consts`].
#[derive(Debug, PartialEq, Eq)]
struct Target {
    os: &'static str,
    /// The architecture, or `None` for Windows and macOS binaries, where it does not matter. Such a binary is ruled out
    /// by its file format on other systems, and macOS translates code for another architecture.
    arch: Option<&'static str>,
}

/// If a program was built for another platform, returns a message that names the platform and explains how to rebuild
/// the program. Returns `None` if the program might run on this machine.
pub(super) fn platform_mismatch(program: &Path) -> Option<String> {
    let mut header = Vec::new();
    let file = File::open(program).ok()?;
    file.take(64).read_to_end(&mut header).ok()?;
    let Target { os, arch } = parse_target(&header)?;
    // Other Unix systems use ELF too.
    let is_native_format = os == OS || (os == "linux" && OS != "macos");
    if is_native_format && arch.is_none_or(|arch| arch == ARCH) || is_emulated(program) {
        return None;
    }
    let processor = arch.map(|arch| format!(" on {arch}")).unwrap_or_default();
    Some(format!(
        "it is a binary for {}{processor}, and this is {} on {ARCH}. Build it on this system, or in Go with \
         GOOS={} GOARCH={} go build",
        os_name(os),
        os_name(OS),
        if OS == "macos" { "darwin" } else { OS },
        go_arch()
    ))
}

/// Returns the name that Go and Docker use for this machine's architecture. If Eddy itself runs under emulation, this
/// differs from the architecture that Eddy was built for.
pub(in crate::cluster::host) fn go_arch() -> &'static str {
    match native_arch().unwrap_or(ARCH) {
        "x86_64" => "amd64",
        "aarch64" => "arm64",
        other => other,
    }
}

/// Reads the architecture from the kernel, because `uname` reports the emulated architecture under Rosetta and similar
/// emulators.
fn native_arch() -> Option<&'static str> {
    if OS == "macos" {
        // This sysctl key exists only on Apple silicon.
        let sysctl = Command::new("/usr/sbin/sysctl")
            .args(["-n", "hw.optional.arm64"])
            .output();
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

/// Returns the target platform of an ELF, Mach-O or PE file with this header.
fn parse_target(header: &[u8]) -> Option<Target> {
    let (os, arch) = match header {
        [0x7f, b'E', b'L', b'F', ..] => {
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
        // Universal binaries and Java class files share a magic number. The next field tells them apart: it is a small
        // architecture count in a binary, and a version of at least 45 in a class file.
        [0xce | 0xcf, 0xfa, 0xed, 0xfe, ..] | [0xca, 0xfe, 0xba, 0xbe, 0, 0, 0, ..45, ..] => {
            ("macos", None)
        }
        [b'M', b'Z', ..] if header.contains(&0) => ("windows", None),
        _ => return None,
    };
    Some(Target { os, arch })
}

/// Returns whether Linux can run a foreign binary anyway, through QEMU, Rosetta or WSL. Containers hide the list of
/// supported formats, so the only way to find out is to try.
fn is_emulated(program: &Path) -> bool {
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
