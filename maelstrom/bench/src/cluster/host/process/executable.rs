//! Recognizes a program that was built for another operating system or processor.

use std::env::consts::{ARCH, OS};
use std::fs::{self, File};
use std::io::Read;
use std::path::Path;
use std::process::{Command, Stdio};

/// The system that a binary is for, with the names of [`std::env::consts`].
#[derive(Debug, PartialEq, Eq)]
struct Target {
    os: &'static str,
    /// `None` if the format is reason enough, or macOS would translate the code.
    arch: Option<&'static str>,
}

/// Returns which system a program is for and how to build it for this one, or `None` if it may run here.
pub(super) fn foreign_system(program: &Path) -> Option<String> {
    let mut header = Vec::new();
    let file = File::open(program).ok()?;
    file.take(64).read_to_end(&mut header).ok()?;
    let Target { os, arch } = target(&header)?;
    // Other Unix systems use ELF too.
    let is_our_format = os == OS || (os == "linux" && OS != "macos");
    if is_our_format && arch.is_none_or(|arch| arch == ARCH) || is_emulated(program) {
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

/// Returns Go's and Docker's name for this machine's processor, which differs from Eddy's own if Eddy is emulated.
pub(in crate::cluster::host) fn go_arch() -> &'static str {
    match native_arch().unwrap_or(ARCH) {
        "x86_64" => "amd64",
        "aarch64" => "arm64",
        other => other,
    }
}

/// Asks the kernel for its processor, because emulators such as Rosetta answer `uname` with the emulated one.
fn native_arch() -> Option<&'static str> {
    if OS == "macos" {
        // The key does not exist on an Intel Mac.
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

/// Returns the system of an ELF, Mach-O or PE file that begins with these bytes.
fn target(header: &[u8]) -> Option<Target> {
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
        // A universal binary counts its parts where a Java class, with the same magic number, has a version from 45.
        [0xce | 0xcf, 0xfa, 0xed, 0xfe, ..] | [0xca, 0xfe, 0xba, 0xbe, 0, 0, 0, ..45, ..] => {
            ("macos", None)
        }
        [b'M', b'Z', ..] if header.contains(&0) => ("windows", None),
        _ => return None,
    };
    Some(Target { os, arch })
}

/// Returns whether Linux runs a foreign binary all the same, as it does with QEMU, Rosetta or WSL. Containers hide the
/// list of such formats, so the only way to know is to try.
fn is_emulated(program: &Path) -> bool {
    if OS != "linux" {
        return false;
    }
    let started = Command::new(program)
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn();
    let Ok(mut child) = started else {
        return false;
    };
    // It may have ended already.
    let _ = child.kill();
    let _ = child.wait();
    true
}
