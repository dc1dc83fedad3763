//! Tests that a guest (a program that runs under the supervisor) does not depend on the state of the host, and does not
//! disturb real files or other guests.
//!
//! A guest's virtual wall clock starts at Unix time 1780000000, which is in the past. `guest_output_with_mount` runs a
//! guest that sees the given real directory as `/mounted`. `case_command` returns the command for one test case of
//! `programs/calls.c`. That program prints lines of the form `NAME RESULT at MILLISECONDS`.

use std::fs;
use std::path::Path;
use std::time::Duration;

use eddy_supervisor::Supervisor;

use crate::{
    TempDir, can_trace, case_command, guest_output, guest_output_with_mount, run_until_idle, shell,
    start_guest,
};

#[test]
#[ignore = "needs ptrace"]
fn mounted_files_have_virtual_times() {
    if !can_trace() {
        return;
    }
    let script = "cd /mounted; mkdir old; echo > old/file; sleep 60; echo >> old/file; touch new
        stat -c '%n %Y %Z' old old/file new .";
    let expected = "old 1780000000 1780000000\nold/file 1780000060 1780000060\n\
                    new 1780000060 1780000060\n. 1780000060 1780000060\n";
    assert_eq!(
        guest_output_with_mount(shell(script), &TempDir::new(), 0),
        expected
    );
}

#[test]
#[ignore = "needs ptrace"]
fn mounted_directory_has_fixed_path_and_listing_order() {
    if !can_trace() {
        return;
    }
    // `ls -U` does not sort. Its order looks arbitrary, but must not depend on the host's file system.
    let script = "cd /mounted; touch a b c d e; pwd -P; realpath a; echo $(ls -U)";
    assert_eq!(
        guest_output_with_mount(shell(script), &TempDir::new(), 0),
        "/mounted\n/mounted/a\nc e b d a\n"
    );
}

#[test]
#[ignore = "needs ptrace"]
fn temp_files_are_deterministic_and_redirected() {
    if !can_trace() {
        return;
    }
    let script =
        "f=$(mktemp -p /tmp); d=$(mktemp -d -p /tmp); echo $f $d > $f; cp $f $d/copy; cat $d/copy";
    let [first, replay] =
        [1, 1].map(|seed| guest_output_with_mount(shell(script), &TempDir::new(), seed));
    assert_eq!(first, replay);
    // The guest printed paths under `/tmp`. The supervisor stored those files elsewhere, so the paths must not exist on
    // the host.
    let exists_on_host = first
        .split_whitespace()
        .map(|path| Path::new(path).exists());
    assert_eq!(Vec::from_iter(exists_on_host), [false; 2]);
}

#[test]
#[ignore = "needs ptrace"]
fn file_creation_is_reported_only_outside_mounts() {
    if !can_trace() {
        return;
    }
    let mounted_dir = TempDir::new();
    let other_dir = TempDir::new();
    let creates_real_files = |directory: &Path| {
        let supervisor = Supervisor::new().unwrap();
        supervisor
            .mount(&mounted_dir.0, Path::new("/mounted"))
            .unwrap();
        let command = shell(&format!("echo > {directory:?}/file"));
        let mut guest = supervisor.start(command, 0, Duration::ZERO).unwrap();
        run_until_idle(&mut guest).unwrap();
        guest.has_created_real_files()
    };
    assert!(!creates_real_files(Path::new("/mounted")));
    assert!(creates_real_files(&other_dir.0));
    // The file now exists, so running the command again only overwrites it.
    assert!(!creates_real_files(&other_dir.0));
}

#[test]
#[ignore = "needs a C compiler and ptrace"]
fn guests_can_listen_on_the_same_port() {
    if !can_trace() {
        return;
    }
    let mut guests = [0, 1].map(|seed| start_guest(case_command("listen"), seed));
    for guest in &mut guests {
        assert_eq!(run_until_idle(guest).unwrap(), "port 8080 at 0\n");
    }
}

#[test]
#[ignore = "needs a C compiler and ptrace"]
fn guest_always_sees_four_cores() {
    if !can_trace() {
        return;
    }
    assert_eq!(
        guest_output(case_command("cores"), 0),
        "affinity 4 at 0\nonline 4 at 0\n"
    );
}

#[test]
#[ignore = "needs a C compiler and ptrace"]
fn pipes_have_fixed_capacity() {
    if !can_trace() {
        return;
    }
    let size = 2 * rustix::param::page_size();
    // The program prints the capacities of four pipes: its three standard streams and a new pipe.
    let expected = format!("size {size} at 0\n").repeat(4);
    assert_eq!(guest_output(case_command("pipes"), 0), expected);
}

#[test]
#[ignore = "it shrinks the user's pipes, so `tests_pass_without_privileges` runs it as another user"]
fn pipes_are_unaffected_by_exhausted_user_quota_on_demand() {
    if !can_trace() {
        return;
    }
    let run_cases = || ["pipes", "chatter"].map(|name| guest_output(case_command(name), 1));
    let baseline = run_cases();
    let limit = fs::read_to_string("/proc/sys/fs/pipe-user-pages-soft").unwrap();
    // Linux limits the total size of a user's pipes. Exhaust that quota with pipes of the default size, 16 pages. The
    // kernel then makes new pipes smaller.
    let pipe_count = limit.trim().parse::<usize>().unwrap() / 16;
    let _pipes = Vec::from_iter((0..pipe_count).map(|_| std::io::pipe().unwrap().0));
    assert!(run_cases() == baseline);
}
