//! Tests the format of the message log, and how the log handles a full disk or an exhausted quota.
//!
//! Each line of the log describes one event. Times are in microseconds. A send is logged as
//! `[time, message ID, sender, receiver, operation index, body]`, and a delivery as `[time, message ID]`. Any other
//! event has a label as its third element, such as `"lost"`. The `origin` line gives the time at which the history of
//! client operations began.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use super::*;
use crate::cluster::net::{EndpointId, Latency, LinkFault, Net, Recording, Role};
use crate::tools::seed::Seed;

/// A fake disk that keeps a single file in memory, and holds at most `capacity` bytes.
#[derive(Clone)]
struct Disk {
    contents: Rc<RefCell<Vec<u8>>>,
    capacity: usize,
}

impl io::Write for Disk {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let mut contents = self.contents.borrow_mut();
        if contents.len() + bytes.len() > self.capacity {
            return Err(io::ErrorKind::StorageFull.into());
        }
        contents.extend_from_slice(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

fn ms(ms: u64) -> Duration {
    Duration::from_millis(ms)
}

/// Returns a network that writes its message log to a disk of `capacity` bytes. Also returns the disk, and the
/// endpoints `n0`, `n1` and `c0`.
fn logging_net(capacity: usize) -> (Net, Disk, [EndpointId; 3]) {
    let disk = Disk {
        contents: Rc::default(),
        capacity,
    };
    // With `Recording::First(0)`, the network stores no events in memory. `keep_messages` turns on the log on disk.
    let mut net = Net::new(Latency::constant(ms(10)), Seed(1), Recording::First(0));
    net.keep_messages(MessageLog::new(disk.clone()));
    let endpoints = [("n0", Role::Node), ("n1", Role::Node), ("c0", Role::Client)];
    let endpoints = endpoints.map(|(name, role)| net.register(name, role));
    (net, disk, endpoints)
}

#[test]
fn log_records_every_message_event() {
    let (mut net, disk, [n0, n1, client]) = logging_net(usize::MAX);
    net.begin_history(ms(5));
    // The client sends this request for the operation with index 3.
    net.send_for(Some(3), ms(5), client, n0, r#"{"type":"read"}"#.into());
    net.send(ms(6), n0, n1, "1".into());
    while net.next_delivery(ms(16)).is_some() {}
    let blocked = BTreeMap::from([(n1, BTreeSet::from([n0]))]);
    let partition_id = net.faults().borrow_mut().cut(blocked);
    net.send(ms(20), n0, n1, "2".into());
    net.faults().borrow_mut().remove(partition_id);
    net.faults().borrow_mut().add(LinkFault::Loss(1.0));
    net.send(ms(21), n0, n1, "3".into());
    net.faults().borrow_mut().remove_all();
    net.faults().borrow_mut().add(LinkFault::Duplication(1.0));
    net.send(ms(22), n0, n1, "4".into());
    net.faults().borrow_mut().remove_all();
    net.take_down(n1);
    net.bring_up(ms(200), n1);
    // Closing the log reports no write error.
    assert!(net.take_journal(ms(5)).close_log().is_none());
    let text = String::from_utf8(disk.contents.take()).unwrap();
    assert_eq!(
        text,
        r#"{"origin":5000}
[5000,0,"c0","n0",3,{"type":"read"}]
[5000,0]
[6000,1,"n0","n1",null,1]
[16000,1]
[20000,2,"n0","n1",null,2]
[20000,2,"partitioned"]
[21000,3,"n0","n1",null,3]
[21000,3,"lost"]
[22000,4,"n0","n1",null,4]
[22000,4,"duplicated"]
[200000,4,"receiver-down"]
[200000,4,"receiver-down"]
"#
    );
}

#[test]
fn full_disk_stops_logging_without_failing_the_run() {
    let (mut net, disk, [n0, n1, _]) = logging_net(20);
    net.begin_history(ms(0));
    for at in 0..2000 {
        net.send(ms(at), n0, n1, "0".into());
    }
    let error = net.take_journal(ms(0)).close_log().unwrap();
    assert_eq!(error.kind(), io::ErrorKind::StorageFull);
    assert_eq!(disk.contents.borrow().len(), "{\"origin\":0}\n".len());
}

#[test]
fn full_log_omits_new_messages_but_records_delivery_of_old_messages() {
    let file = tempfile::NamedTempFile::new().unwrap();
    let mut log = super::MessageLog::new(file.reopen().unwrap());
    // The quota allows one message and 1000 bytes.
    log.quota = crate::tools::limits::Quota::new(1, 1000);
    let mut net = Net::new(
        Latency::constant(Duration::from_millis(1)),
        Seed(1),
        Recording::First(0),
    );
    net.keep_messages(log);
    let [a, b] = ["n0", "n1"].map(|name| net.register(name, Role::Node));
    for _ in 0..3 {
        net.send_for(None, Duration::ZERO, a, b, "{}".into());
    }
    while net.next_delivery(Duration::from_secs(1)).is_some() {}
    // The log omits two of the three messages, but the network still delivers all three.
    assert_eq!(net.journal().omitted_message_count(), 2);
    assert_eq!(net.journal().servers.received, 3);
    drop(net);
    let text = std::fs::read_to_string(file.path()).unwrap();
    assert_eq!(text, "[0,0,\"n0\",\"n1\",null,{}]\n[1000,0]\n");
}
