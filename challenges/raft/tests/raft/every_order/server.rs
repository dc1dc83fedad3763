//! One server of the search: the real [`Raft`] behind the real [`Admission`], with an instant disk.

use std::collections::BTreeSet;
use std::time::Duration;

use glomers::NodeId;
use raft::{
    Admission, Config, DiskId, Envelope, Floor, Founders, Note, Outbound, Persistent, Raft,
    StartMode, Status, Term,
};

use crate::cluster::{Op, describe_packet};

pub(super) const SERVER_COUNT: usize = 3;

/// A message between two servers.
#[derive(Clone, Debug)]
pub(super) struct Message {
    pub from: usize,
    pub to: usize,
    envelope: Envelope<Op>,
}

/// The first start of a server on one disk.
#[derive(Clone, Copy, Debug)]
pub(super) struct Start {
    pub server: usize,
    pub mode: StartMode,
    pub is_replacement: bool,
}

/// What a disk's server has done that no other server may contradict, even after the disk is lost.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Promises {
    pub led_terms: BTreeSet<Term>,
    /// The terms of the entries that the server has applied.
    pub committed: Vec<Term>,
}

pub(super) struct Server {
    start: Start,
    raft: Raft<Op>,
    admission: Admission<Raft<Op>>,
    now: Duration,
    pub promises: Promises,
}

fn name(server: usize) -> NodeId {
    format!("n{server}").into()
}

impl Message {
    /// Returns the disk whose roll call this message answers, if it is such a response.
    pub(super) fn caller(&self) -> Option<DiskId> {
        match self.envelope.admission {
            Note::Present { caller, .. } => Some(caller),
            _ => None,
        }
    }

    pub(super) fn describe(&self) -> String {
        let (packet, note) = self.envelope.clone().into_packet_and_note();
        let note = serde_json::to_string(&note).expect("a note can be serialized");
        format!(
            "n{} → n{}: {}, {note}",
            self.from,
            self.to,
            describe_packet(&packet)
        )
    }
}

impl Server {
    pub(super) fn new(start: Start) -> Self {
        // Timeouts are not random, because the search decides which server times out next.
        let timeout = Config::default().election_timeout.start;
        let config = Config {
            election_timeout: timeout..timeout + Duration::from_nanos(1),
            ..Config::default()
        };
        let names: Vec<NodeId> = (0..SERVER_COUNT).map(name).collect();
        let seed = 10 * u64::from(start.is_replacement) + start.server as u64;
        let raft = Raft::new(
            name(start.server),
            &names,
            config,
            seed,
            Persistent::default(),
        );
        Self {
            start,
            admission: raft.admission(None, seed).with_start_mode(start.mode),
            raft,
            now: Duration::ZERO,
            promises: Promises::default(),
        }
    }

    pub(super) fn receive(&mut self, message: &Message) {
        let (packet, note) = message.envelope.clone().into_packet_and_note();
        self.admission
            .receive(&mut self.raft, self.now, &name(message.from), packet, note);
    }

    /// Lets the election timeout expire. A leader has none.
    pub(super) fn time_out(&mut self) {
        if !self.raft.is_leader() {
            self.now = self.raft.deadline();
            self.admission.tick(&mut self.raft, self.now);
            self.raft.tick(self.now);
        }
    }

    /// Takes the server's output, and returns its messages.
    ///
    /// # Panics
    ///
    /// Panics if the server stops, or becomes a founder although it was told to rejoin.
    pub(super) fn output(&mut self) -> Vec<Message> {
        self.admission.tick(&mut self.raft, self.now);
        while self.admission.take_log_message().is_some() {}
        assert_eq!(self.admission.failure(), None);
        let is_founder = self.admission.state().floor() == Some(Floor::default());
        assert!(!(is_founder && self.start.mode == StartMode::Rejoin));

        let output = self.raft.output();
        let committed_terms = output.committed.iter().map(|entry| entry.term);
        self.promises.committed.extend(committed_terms);
        if self.raft.is_leader() {
            self.promises.led_terms.insert(self.raft.current_term());
        }
        let to_message = |Outbound { to, packet, note }| Message {
            from: self.start.server,
            to: (0..SERVER_COUNT)
                .find(|i| name(*i) == to)
                .expect("a server"),
            envelope: Envelope::new(packet, note),
        };
        let messages = self.admission.output(output.messages);
        messages.into_iter().map(to_message).collect()
    }

    pub(super) fn polling_disk(&self) -> Option<DiskId> {
        (!self.admission.is_admitted()).then(|| self.admission.state().disk)
    }

    pub(super) fn founders(&self) -> Founders {
        match &self.admission.state().status {
            Status::Member { founders, .. } => founders.clone(),
            Status::New | Status::Recovering => Founders::new(),
        }
    }

    /// Returns a text that is equal for two servers only if they behave the same from now on.
    pub(super) fn fingerprint(&self) -> String {
        let persistent = self.raft.persistent();
        format!(
            "{:#?}{persistent:?}{:?}{:?}",
            self.raft, self.admission, self.promises
        )
    }
}
