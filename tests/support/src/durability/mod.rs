//! Tests that a solution keeps its acknowledged writes on its disk, in a cluster of one node.

mod process;

use std::collections::BTreeMap;
use std::fs;
use std::ops::Range;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use eddy_harness::simulation::ms;
use glomers::{AnyNode, Context, Disks, Result, TestNode};
use serde_json::{Value, json};
use tempfile::TempDir;

pub use self::process::{LinKv, Process, replies_to_pipe};

/// No test makes more writes, so that one read can return them all.
pub const MAX_WRITES: usize = 900;

/// A hardened solution, and how to write to it and read from it.
pub struct Subject {
    /// The path of the binary. Its log has the same name.
    pub program: &'static str,
    pub make_node: fn(&Context) -> Result<AnyNode>,
    /// Returns the request for the write with a given number.
    pub write: fn(usize) -> Value,
    pub read: Value,
    /// Returns how many writes a reply to `read` shows, counted from number 0 without a gap.
    pub count_writes: fn(&Value) -> usize,
}

/// Defines the tests of a [`Subject`]. The second argument is its [`Challenge`](crate::claims::Challenge), for the searches
/// in larger clusters.
#[macro_export]
macro_rules! durability_tests {
    ($subject:expr, $challenge:expr) => {
        $crate::durability_tests!($subject;
            no_reply_precedes_the_sync,
            killed_process_keeps_every_acknowledged_write,
            process_without_a_directory_tells_a_restart_from_a_new_test,
            pipe_is_answered_and_leaves_nothing,
            full_disk_stops_the_process_and_loses_nothing,
            damaged_log_is_refused_and_left_untouched,
            directory_of_the_first_format_opens
        );

        #[test]
        #[ignore = "slow"]
        fn crashes_that_tear_a_write_lose_nothing() {
            $crate::claims::crashes::assert_survives_torn_writes(&$challenge, $subject.make_node);
        }

        #[test]
        #[ignore = "slow"]
        fn mutant_that_replies_before_it_writes_is_caught() {
            $crate::claims::crashes::assert_catches_reply_before_write(&$challenge, $subject.make_node);
        }
    };
    ($subject:expr; $($test:ident),*) => {
        $(
            #[test]
            fn $test() {
                $subject.$test();
            }
        )*
    };
}

/// Gives a starting node a new disk, as if every crash destroyed the old one.
pub fn without_disk(cx: &Context) -> &Context {
    Disks::default().attach(cx);
    cx
}

/// Returns how many numbers from 0 onward are all among `values`.
pub fn count_from_zero<'a>(values: impl IntoIterator<Item = &'a Value>) -> usize {
    let values = Vec::from_iter(values);
    (0..)
        .take_while(|number| values.contains(&&json!(number)))
        .count()
}

impl Subject {
    pub fn no_reply_precedes_the_sync(&self) {
        let sync_time = ms(100);
        let make_node = Disks::new(sync_time).give_to(self.make_node);
        let mut node = TestNode::start(make_node);
        node.run_for(2 * sync_time);
        for mut request in [(self.write)(0), self.read.clone()] {
            request["msg_id"] = json!(1);
            node.send("c1", request);
        }
        node.run_for(sync_time - ms(5));
        assert_eq!(node.next_body(), None);
        node.run_for(ms(10));
        let replies = Vec::from_iter(std::iter::from_fn(|| node.next_body()));
        assert_eq!(replies.len(), 2, "{replies:?}");
        assert!(replies.iter().all(is_success), "{replies:?}");
    }

    /// Each round kills the process while it still has requests to handle.
    pub fn killed_process_keeps_every_acknowledged_write(&self) {
        let dir = temp_dir();
        let mut stored_count = 0;
        for acknowledged_count in [1, 7, 50, 120] {
            let mut node = self.start_in(dir.path());
            for number in stored_count..stored_count + 150 {
                node.send((self.write)(number));
            }
            for _ in 0..acknowledged_count {
                assert!(node.next_reply().is_some_and(|reply| is_success(&reply)));
            }
            drop(node);
            let count = self.count_writes_in(dir.path());
            assert!(count >= stored_count + acknowledged_count, "{count}");
            assert!(count <= stored_count + 150, "{count}");
            stored_count = count;
        }
        assert_private(&dir.path().join("n0"));
    }

    pub fn process_without_a_directory_tells_a_restart_from_a_new_test(&self) {
        let temp = temp_dir();
        let start = |lin_kv: &LinKv| {
            let mut command = Command::new(self.program);
            command.env("TMPDIR", temp.path());
            Process::start(command, lin_kv.clone()).expect("the node starts")
        };
        let first_test = LinKv::default();
        self.write_all(&mut start(&first_test), 0..3);
        assert_eq!(first_test.request_count(), 1);
        assert_eq!(self.count_writes_at(&mut start(&LinKv::default())), 0);
        assert_eq!(self.count_writes_at(&mut start(&first_test)), 3);
        let dirs = Vec::from_iter(entries(temp.path()));
        assert_eq!(dirs.len(), 2, "{dirs:?}");
        dirs.iter().for_each(|dir| assert_private(dir));
    }

    pub fn pipe_is_answered_and_leaves_nothing(&self) {
        let temp = temp_dir();
        let mut command = Command::new(self.program);
        command
            .env("TMPDIR", temp.path())
            .env_remove("EDDY_DATA_DIR");
        let requests = [(self.write)(0), (self.write)(1), self.read.clone()];
        let replies = replies_to_pipe(command, &requests);
        assert_eq!(replies.len(), requests.len(), "{replies:?}");
        assert!(replies.iter().all(is_success), "{replies:?}");
        assert_eq!((self.count_writes)(&replies[2]), 2, "{replies:?}");
        assert_eq!(entries(temp.path()).count(), 0);
    }

    /// A limit on the size of files stands in for a full device, which would need privileges to mount.
    pub fn full_disk_stops_the_process_and_loses_nothing(&self) {
        let dir = temp_dir();
        let mut command = Command::new("sh");
        command
            .args([
                "-c",
                r#"trap "" XFSZ; ulimit -f 4; exec "$0" --data-dir "$1""#,
            ])
            .args([Path::new(self.program), dir.path()]);
        let mut node = Process::start(command, LinKv::default()).expect("the node starts");
        let acknowledged_count = (0..MAX_WRITES)
            .map_while(|number| node.call((self.write)(number)))
            .inspect(|reply| assert!(is_success(reply), "{reply}"))
            .count();
        assert!((1..MAX_WRITES).contains(&acknowledged_count));
        let (code, stderr) = node.wait_for_exit();
        assert_eq!(code, Some(1));
        let error = format!("the disk failed: {}", self.log_in(dir.path()).display());
        assert!(stderr.contains(&error), "{stderr}");
        assert_eq!(self.count_writes_in(dir.path()), acknowledged_count);
    }

    pub fn damaged_log_is_refused_and_left_untouched(&self) {
        let dir = temp_dir();
        self.write_all(&mut self.start_in(dir.path()), 0..5);
        let log = self.log_in(dir.path());
        let intact = fs::read(&log).expect("the log exists");
        let flipped_at = |offset: usize| {
            let mut bytes = intact.clone();
            bytes[offset] ^= 1;
            Some(bytes)
        };
        let last = intact.len() - 1;
        for damaged in [
            flipped_at(0),
            flipped_at(last / 2),
            flipped_at(last),
            Some(intact[..last].to_vec()),
            Some(Vec::new()),
            None,
        ] {
            match damaged {
                Some(bytes) => fs::write(&log, bytes),
                None => fs::remove_file(&log),
            }
            .expect("the directory is writable");
            let files = read_files(&dir.path().join("n0"));
            let error = self.try_start_in(dir.path()).err().expect("it refuses");
            assert!(error.contains(&log.display().to_string()), "{error}");
            assert!(error.contains("refusing to start"), "{error}");
            assert_eq!(read_files(&dir.path().join("n0")), files);
        }
    }

    /// The fixture holds the writes 0 to 4, from two starts of the node.
    pub fn directory_of_the_first_format_opens(&self) {
        let dir = temp_dir();
        let node_dir = dir.path().join("n0");
        fs::create_dir(&node_dir).expect("the directory is writable");
        // Cargo runs a test in the directory of its package.
        for (name, bytes) in read_files(Path::new("tests/data-0.3.0/n0")) {
            fs::write(node_dir.join(name), bytes).expect("the directory is writable");
        }
        self.write_all(&mut self.start_in(dir.path()), 5..6);
        assert_eq!(self.count_writes_in(dir.path()), 6);
    }

    fn try_start_in(&self, data_dir: &Path) -> Result<Process, String> {
        let mut command = Command::new(self.program);
        command.arg("--data-dir").arg(data_dir);
        Process::start(command, LinKv::default())
    }

    fn start_in(&self, data_dir: &Path) -> Process {
        self.try_start_in(data_dir).expect("the node starts")
    }

    fn log_in(&self, data_dir: &Path) -> PathBuf {
        let name = Path::new(self.program).file_name().expect("it is a file");
        data_dir.join("n0").join(name).with_extension("log")
    }

    fn write_all(&self, node: &mut Process, numbers: Range<usize>) {
        for number in numbers {
            let reply = node.call((self.write)(number)).expect("the node replies");
            assert!(is_success(&reply), "{reply}");
        }
    }

    fn count_writes_at(&self, node: &mut Process) -> usize {
        let reply = node.call(self.read.clone()).expect("the node replies");
        assert!(is_success(&reply), "{reply}");
        (self.count_writes)(&reply)
    }

    fn count_writes_in(&self, data_dir: &Path) -> usize {
        self.count_writes_at(&mut self.start_in(data_dir))
    }
}

fn is_success(reply: &Value) -> bool {
    reply["type"] != "error"
}

fn temp_dir() -> TempDir {
    tempfile::tempdir().expect("a temporary directory")
}

fn entries(dir: &Path) -> impl Iterator<Item = PathBuf> {
    fs::read_dir(dir)
        .expect("the directory exists")
        .map(|entry| entry.expect("the directory is readable").path())
}

/// The contents of a node's directory, by file name.
pub type Files = BTreeMap<String, Vec<u8>>;

/// Returns the contents of the files in a directory.
pub fn read_files(dir: &Path) -> Files {
    let read = |path: PathBuf| {
        let name = path.file_name().expect("it is a file").to_string_lossy();
        (name.into_owned(), fs::read(&path).expect("it is readable"))
    };
    entries(dir).map(read).collect()
}

/// Asserts that no other user has access to a directory or its files.
fn assert_private(dir: &Path) {
    for path in entries(dir).chain([dir.to_owned()]) {
        let mode = fs::metadata(&path).expect("it exists").permissions().mode();
        assert_eq!(mode & 0o077, 0, "{}", path.display());
    }
}
