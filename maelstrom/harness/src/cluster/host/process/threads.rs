//! Asks Linux which threads of a stopped process were running. Neither gdb nor Python reports that.

use std::fs::{self, File};
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::time::Duration;

use rustix::process::Pid;

use crate::tools::stacks::RunningThread;

/// How many milliseconds a thread gets to obey a `SIGSTOP`. It needs a turn on a core for that.
const STOP_MILLISECONDS_MAX: usize = 500;

/// The system calls in which an endless loop may spend most of its time.
const BUSY_CALLS: [libc::c_long; 3] = [
    libc::SYS_sched_yield,
    libc::SYS_write,
    libc::SYS_clock_gettime,
];

/// The instruction `svc 0` of aarch64, which makes a system call.
const SVC: [u8; 4] = 0xd400_0001_u32.to_le_bytes();

pub(super) fn running_threads(pid: Pid) -> Vec<RunningThread> {
    fs::read_dir(format!("/proc/{}/task", pid.as_raw_nonzero()))
        .into_iter()
        .flatten()
        .filter_map(|entry| running_thread(&entry.ok()?.path()))
        .collect()
}

fn running_thread(directory: &Path) -> Option<RunningThread> {
    let status = system_call_status(directory)?;
    let [call, .., stack_pointer, instruction] = Vec::from_iter(status.split_whitespace())[..]
    else {
        return None;
    };
    let address = |text: &str| u64::from_str_radix(text.strip_prefix("0x")?, 16).ok();
    let is_running = match call.parse().ok()? {
        // Before it stops a thread, this kernel forgets an interrupted call and rewinds to its instruction.
        -1 if cfg!(target_arch = "aarch64") => {
            let mut code = [0; 4];
            let memory = File::open(directory.join("mem")).ok()?;
            memory
                .read_exact_at(&mut code, address(instruction)?)
                .ok()?;
            code != SVC
        }
        -1 => true,
        call => BUSY_CALLS.contains(&call),
    };
    is_running.then_some(RunningThread {
        id: directory.file_name()?.to_str()?.parse().ok()?,
        stack_pointer: address(stack_pointer)?,
    })
}

/// Returns the number of the thread's system call or -1, any arguments, the stack pointer and the program counter.
fn system_call_status(directory: &Path) -> Option<String> {
    for _ in 0..STOP_MILLISECONDS_MAX {
        let status = fs::read_to_string(directory.join("syscall")).ok()?;
        if !status.starts_with("running") {
            return Some(status);
        }
        std::thread::sleep(Duration::from_millis(1));
    }
    None
}
