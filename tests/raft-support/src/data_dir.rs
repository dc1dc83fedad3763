//! Helpers for testing how a node uses its data directory. The tests cover corrupted files, missing files and locking,
//! all on the real file system.

use std::fs;
use std::io::{BufRead, BufReader, Write};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use eddy_harness::tools::time_limit::TimeLimit;
use glomers::{AnyNode, Context, Result, TestNode};
use serde_json::{Value, json};
use tempfile::TempDir;

use test_support::durability::{Files, read_files};

/// Enough virtual time for a single node to elect itself or to answer a request.
const SETTLE_TIME: Duration = Duration::from_secs(2);

/// A function that creates the node under test.
pub type NodeFactory = fn(&Context) -> Result<AnyNode>;

/// The data directory of a cluster whose only node is `n0`.
pub struct DataDir {
    temp: TempDir,
    make_node: NodeFactory,
}

impl DataDir {
    /// Creates a data directory without files.
    pub fn empty(make_node: NodeFactory) -> Self {
        let temp = tempfile::tempdir().expect("a temporary directory");
        fs::create_dir(temp.path().join("n0")).expect("the directory is writable");
        Self { temp, make_node }
    }

    /// Creates a data directory from the fixture `tests/data-0.1.0` of the package under test. The fixture comes from
    /// release 0.1.0, so it lacks `raft.synced`, the file that records how much of the log is durable.
    pub fn from_earlier_release(make_node: NodeFactory) -> Self {
        let dir = Self::empty(make_node);
        // Cargo runs a test in the directory of its package.
        dir.set_files(&read_files(Path::new("tests/data-0.1.0/n0")));
        dir
    }

    /// Returns the contents of the files.
    pub fn files(&self) -> Files {
        read_files(&self.temp.path().join("n0"))
    }

    /// Replaces all of the node's files with `files`.
    pub fn set_files(&self, files: &Files) {
        let dir = self.temp.path().join("n0");
        for name in self.files().keys() {
            fs::remove_file(dir.join(name)).expect("the directory is writable");
        }
        for (name, bytes) in files {
            fs::write(dir.join(name), bytes).expect("the directory is writable");
        }
    }

    /// Starts the node, sends it requests, and kills it. Returns the bodies of the replies.
    ///
    /// # Errors
    ///
    /// Returns the error text if the node refuses to start.
    pub fn run_requests(&self, requests: &[Value]) -> Result<Vec<Value>, String> {
        let path = self.temp.path().to_owned();
        let make_node = self.make_node;
        let mut node = TestNode::in_cluster("n0", &["n0"], move |cx| {
            cx.set_data_dir(&path);
            make_node(cx)
        })
        .map_err(|error| error.text)?;
        node.run_for(SETTLE_TIME);
        let run_request = |request: &Value| {
            let mut body = request.clone();
            body["msg_id"] = json!(1);
            node.send("c1", body);
            node.run_for(SETTLE_TIME);
            node.next_body().expect("the node answers")
        };
        Ok(requests.iter().map(run_request).collect())
    }

    /// Asserts that corrupted files never silently change the node's replies to the read requests in `reads`. Returns
    /// the replies that the node gives when its files are intact.
    ///
    /// This method tries each corruption from `corrupted_copies` in turn. The node must either give the same replies or
    /// refuse to start. If it refuses, its error message must name the directory, and all files must be unchanged.
    pub fn assert_no_silent_data_loss(&self, reads: &[Value]) -> Vec<Value> {
        let intact_files = self.files();
        let expected = self.run_requests(reads).expect("the directory is intact");
        for (description, files) in corrupted_copies(&intact_files) {
            self.set_files(&files);
            match self.run_requests(reads) {
                Ok(replies) => assert_eq!(replies, expected, "{description}"),
                Err(error) => {
                    let path = self.temp.path().display().to_string();
                    assert!(error.contains(&path), "{description}: {error}");
                    assert!(self.files() == files, "{description}: files were changed");
                }
            }
        }
        self.set_files(&intact_files);
        expected
    }
}

/// Returns corrupted copies of a directory's contents, each with a description. In each copy, one file is missing, is
/// truncated, or has a flipped bit. For each file, the copies include every possible truncation, and one bit flip in
/// every byte.
fn corrupted_copies(intact_files: &Files) -> Vec<(String, Files)> {
    let mut copies = Vec::new();
    for (name, bytes) in intact_files {
        let mut add_copy = |description: String, contents: Option<Vec<u8>>| {
            let mut files = intact_files.clone();
            files.remove(name);
            files.extend(contents.map(|contents| (name.clone(), contents)));
            copies.push((format!("{name} {description}"), files));
        };
        add_copy("is missing".to_owned(), None);
        for offset in 0..bytes.len() {
            add_copy(
                format!("is cut at {offset}"),
                Some(bytes[..offset].to_vec()),
            );
            let mut flipped = bytes.clone();
            flipped[offset] ^= 1 << (offset % 8);
            add_copy(format!("is flipped at {offset}"), Some(flipped));
        }
    }
    copies
}

/// Asserts that a node refuses a log that it has written with another list of nodes, and leaves it unchanged.
pub fn assert_other_list_of_nodes_is_refused(make_node: NodeFactory) {
    let dir = DataDir::empty(make_node);
    let start = |nodes: &[&str]| {
        let path = dir.temp.path().to_owned();
        let node = TestNode::in_cluster("n0", nodes, move |cx| {
            cx.set_data_dir(&path);
            make_node(cx)
        });
        node.map(|node| node.run_for(3 * SETTLE_TIME))
    };
    start(&["n0", "n1", "n2"]).expect("the directory is new");
    let files = dir.files();
    for nodes in [&["n0"][..], &["n0", "n1", "n3"], &["n0", "n1", "n2", "n3"]] {
        let error = start(nodes).expect_err("the node refuses to start").text;
        let log = dir.temp.path().join("n0/raft.log");
        let expected = format!("{} belongs to node n0 of [n0, n1, n2]", log.display());
        assert!(error.starts_with(&expected), "{error}");
        assert!(dir.files() == files, "{nodes:?}: files were changed");
    }
    start(&["n2", "n1", "n0"]).expect("a quorum does not depend on the order");
}

/// Asserts that a running process locks its directory. A second process with the same data directory and node ID must
/// exit with an error message. A process with a different node ID must be able to start. Killing the first process must
/// release the lock.
pub fn assert_second_process_exits(program: &str) {
    let temp = tempfile::tempdir().expect("a temporary directory");
    let start = |id| Process::start(program, temp.path(), id);
    let mut first = start("n0");
    assert!(first.wait_for_init_ok());

    let mut second = start("n0");
    assert!(!second.wait_for_init_ok());
    // `wait` would close the child's stdin. Keep stdin open, so that the process has no reason to exit other than the
    // locked directory.
    let _stdin = second.child.stdin.take();
    assert_eq!(
        second.child.wait().expect("the process exits").code(),
        Some(1)
    );
    let stderr = second.child.stderr.take().expect("a pipe");
    let stderr = std::io::read_to_string(stderr).expect("UTF-8");
    let message = format!(
        "{}: the directory is locked by another process",
        temp.path().join("n0").display()
    );
    assert!(stderr.contains(&message), "{stderr}");

    assert!(start("n1").wait_for_init_ok());
    drop(first);
    assert!(start("n0").wait_for_init_ok());
}

/// A node process that has been sent an `init` message. The process is killed when this struct is dropped.
struct Process {
    child: Child,
    /// Kills the process if it hangs.
    _time_limit: TimeLimit,
}

impl Process {
    fn start(program: &str, data_dir: &Path, id: &str) -> Self {
        let mut child = Command::new(program)
            .arg("--data-dir")
            .arg(data_dir)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .expect("the program starts");
        let _time_limit = TimeLimit::of(&child);
        let body = json!({"type": "init", "msg_id": 1, "node_id": id, "node_ids": [id]});
        let init = json!({"src": "c0", "dest": id, "body": body});
        writeln!(child.stdin.as_mut().expect("a pipe"), "{init}")
            .expect("the node reads its input");
        Self { child, _time_limit }
    }

    /// Waits for the reply to `init`, and returns whether it is `init_ok`. Returns `false` if the process exits without
    /// replying.
    fn wait_for_init_ok(&mut self) -> bool {
        let mut reply = String::new();
        BufReader::new(self.child.stdout.as_mut().expect("a pipe"))
            .read_line(&mut reply)
            .expect("UTF-8");
        reply.contains("init_ok")
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        // Both calls may fail if the process has ended already.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}
