//! Kills the nodes and every process that they started, no matter how the test harness exits.
//!
//! If the harness gets a SIGKILL (from the OOM killer, for example), it has no chance to stop the nodes. The signal
//! does not reach the nodes either, because each node runs in its own process group. The harness therefore starts a
//! small shell script in advance, and sends it the ID of each process group through a pipe. The pipe closes when the
//! harness exits, and the script then kills the remaining groups.
//!
//! A node's child process can leave the node's group by calling `setsid`. A daemon even leaves the node's process tree.
//! Such processes keep their environment variables, so the script also kills every process whose [`RUN_ID_VAR`]
//! variable holds this run's ID. macOS hides the environment of restricted programs, such as those in `/bin`, so the
//! script cannot find a daemon that runs one of them.

use std::io::Write;
use std::os::unix::process::CommandExt;
use std::process::{Child, ChildStdin, Command, Stdio};

use rustix::process::Pid;

use crate::tools::seed::Seed;

/// The environment variable whose value identifies the processes of one run.
pub(super) const RUN_ID_VAR: &str = "EDDY_RUN_ID";

/// The cleanup script. Its arguments are the name and the value of the environment variable that marks the run's
/// processes. The script keeps a *kill list* of process groups. The input line `+ GROUP` adds a group to the list, and
/// `- GROUP` removes a group.
///
/// At the end of its input, the script kills the listed groups. It then searches for marked processes and kills them
/// too. On Linux, the search skips processes that are older than the script. The search is repeated, because a process
/// may fork just before it is killed.
const SCRIPT: &str = r#"
trap '' INT TERM HUP
name=$1 value=$2 groups=' '
while read -r change group; do
    case $change in
        +) groups="$groups$group " ;;
        -) groups="${groups%% $group *} ${groups#* $group }" ;;
    esac
done
for group in $groups; do kill -s KILL -- "-$group"; done

marked() {
    if [ -r "/proc/$$/environ" ]; then
        cat "/proc/$$/stat" /proc/[0-9]*/stat |
            awk '{ pid = $1; sub(/.*\) /, "") } NR == 1 { born = $20 } $20 >= born { print "/proc/" pid "/environ" }' |
            xargs grep -lsF "$name=$value" | cut -d/ -f3
    else
        ps -AEww -o pid= -o command= | awk -v name="$name" -v value="$value" 'index($0, name "=" value) { print $1 }'
    fi
}
for attempt in 1 2 3 4 5; do
    pids=$(marked)
    [ -n "$pids" ] || break
    kill -s KILL $pids
done
"#;

/// A handle to the running cleanup script. Dropping the handle kills all remaining node processes.
pub(super) struct Reaper {
    child: Child,
    /// The pipe to the script, or `None` once it is closed.
    script_stdin: Option<ChildStdin>,
    run_id: String,
}

impl Reaper {
    /// Starts the script. Returns `None` if there is no shell. In that case, nothing will clean up leftover processes.
    pub(super) fn start() -> Option<Reaper> {
        let [high, low] = [Seed::from_entropy().0, Seed::from_entropy().0];
        let run_id = format!("{}-{high:08x}{low:08x}", std::process::id());
        let mut child = super::spawn(
            Command::new(super::command::SHELL)
                .args(["-c", SCRIPT, "eddy-guard", RUN_ID_VAR, &run_id])
                .stdin(Stdio::piped())
                .stdout(Stdio::null())
                .stderr(Stdio::null())
                .current_dir("/")
                .process_group(0),
        )
        .ok()?;
        let script_stdin = child.stdin.take();
        Some(Reaper {
            child,
            script_stdin,
            run_id,
        })
    }

    /// Returns the value that [`RUN_ID_VAR`] must have in the environment of each node.
    pub(super) fn run_id(&self) -> &str {
        &self.run_id
    }

    /// Adds a process group to the script's kill list.
    pub(super) fn add(&mut self, group: Pid) {
        self.write_change('+', group);
    }

    /// Removes a process group from the script's kill list. Call this when the group has exited, because an unrelated
    /// group may later get the same ID.
    pub(super) fn remove(&mut self, group: Pid) {
        self.write_change('-', group);
    }

    fn write_change(&mut self, change: char, group: Pid) {
        if let Some(script_stdin) = &mut self.script_stdin {
            // Ignore write errors: if the script has died, leftover processes are not cleaned up, but the run still
            // works.
            let _ = writeln!(script_stdin, "{change} {}", group.as_raw_nonzero());
        }
    }
}

impl Drop for Reaper {
    fn drop(&mut self) {
        // Closing the pipe makes the script kill the processes and exit.
        self.script_stdin = None;
        let _ = self.child.wait();
    }
}
