//! The requests of consumers: `poll`, `commit_offsets` and `list_committed_offsets`. A node answers reads from its own
//! replica. A consumer's offset is an entry of the journal, and takes the same path as a [`send`](super::send).
//!
//! A *committed message* has been replicated and has its final offset. A *committed offset* is a different concept: it
//! records how far consumers have processed a log.

use std::collections::{BTreeMap, VecDeque};
use std::rc::Rc;

use glomers::ExactJson;
use glomers::prelude::*;
use tokio::time::timeout;

use crate::hardened::broker::Broker;
use crate::hardened::bursts::window;
use crate::hardened::node::{Kafka, Reply};
use crate::hardened::send::LEADER_WAIT_TIMEOUT;
use crate::hardened::shard::Shard;
use crate::hardened::shard::journal::Payload;

/// The maximum number of messages per key in a poll reply.
const MAX_POLL_MESSAGES: usize = 1000;

/// The maximum size of all messages in a poll reply, unless it has only one. It equals a window, so a consumer can keep
/// up with a shard. A larger reply would keep the node from its peers for longer.
const MAX_POLL_BYTES: usize = window::MAX_BYTES;

impl Kafka {
    pub(super) async fn poll(&self, offsets: &BTreeMap<Rc<str>, u64>) -> Result<Reply> {
        timeout(LEADER_WAIT_TIMEOUT, self.registrar.wait_for_own_disk())
            .await
            .map_err(|_| {
                Error::temporarily_unavailable(
                    "this node has just started, and does not know yet whether its data is from this cluster",
                )
            })?;
        let msgs = self.broker.borrow().poll(offsets);
        Ok(Reply::PollOk { msgs })
    }

    pub(super) async fn commit_offsets(
        &self,
        offsets: BTreeMap<Rc<str>, u64>,
        cx: &Context,
    ) -> Result<Reply> {
        // An offset that is not above the committed one changes nothing, so it needs no entry. Until the broker has
        // started, its offsets may be those of another cluster.
        let entries = offsets
            .into_iter()
            .filter(|(key, offset)| {
                let broker = self.broker.borrow();
                !broker.is_started() || broker.committed_offset(key) < Some(*offset)
            })
            .map(|(key, offset)| (key, Payload::Consumed(offset)))
            .collect();
        // The error is never definite, because other shards may have stored their keys. Besides, Maelstrom's client
        // would go on after a definite error, and skip the messages that it has just polled.
        self.write(entries, cx)
            .await
            .map_err(|_| Error::timeout("too few replicas answer; some offsets may be stored"))?;
        Ok(Reply::CommitOffsetsOk)
    }

    /// A restarted node first catches up with the keys' shards, because a consumer that is given no offset, or an old one,
    /// processes messages again.
    pub(super) async fn list_committed_offsets(
        &self,
        keys: Vec<Rc<str>>,
        cx: &Context,
    ) -> Result<Reply> {
        let unavailable = || {
            Error::temporarily_unavailable(
                "this node has just started, and may lack offsets that were committed",
            )
        };
        timeout(LEADER_WAIT_TIMEOUT, self.wait_for_start())
            .await
            .map_err(|_| unavailable())?;
        let unconfirmed = self.broker.borrow().keys_of_unconfirmed_shards(&keys);
        if !unconfirmed.is_empty() {
            let barriers = unconfirmed.into_iter().map(|key| (key, Payload::Barrier));
            self.write(barriers.collect(), cx)
                .await
                .map_err(|_| unavailable())?;
        }
        let broker = self.broker.borrow();
        let offsets = keys
            .into_iter()
            .filter_map(|key| broker.committed_offset(&key).map(|offset| (key, offset)))
            .collect();
        Ok(Reply::ListCommittedOffsetsOk { offsets })
    }
}

impl Broker {
    /// Returns the committed messages that this node has for each key, starting at the key's offset in `start_offsets`.
    /// A key is omitted if there are no messages to return. The keys take turns until the reply is full, so that a long
    /// log does not crowd out the others.
    pub(super) fn poll(
        &self,
        start_offsets: &BTreeMap<Rc<str>, u64>,
    ) -> BTreeMap<Rc<str>, Vec<(u64, ExactJson)>> {
        let mut logs: BTreeMap<Rc<str>, Vec<(u64, ExactJson)>> = BTreeMap::new();
        let mut turns: VecDeque<_> = start_offsets
            .iter()
            .map(|(key, start)| (key, *start))
            .collect();
        let mut bytes = 0;
        while let Some((key, offset)) = turns.pop_front() {
            let Some(msg) = self.shards[self.shard_of(key)].read(key, offset) else {
                continue;
            };
            bytes += msg.as_str().len();
            if bytes > MAX_POLL_BYTES && !logs.is_empty() {
                break;
            }
            let log = logs.entry(key.clone()).or_default();
            log.push((offset, msg));
            if log.len() < MAX_POLL_MESSAGES {
                turns.push_back((key, offset + 1));
            }
        }
        logs
    }

    /// Returns the highest committed offset that this node has for `key`.
    fn committed_offset(&self, key: &str) -> Option<u64> {
        self.shards[self.shard_of(key)].consumed.get(key).copied()
    }

    /// Returns one of `keys` for each shard in which this node may lack an offset that was committed before it restarted.
    /// That is so until the shard commits a request of this incarnation, such as a [`Payload::Barrier`].
    fn keys_of_unconfirmed_shards(&self, keys: &[Rc<str>]) -> Vec<Rc<str>> {
        if self.me.number == 1 {
            return Vec::new();
        }
        let key_by_shard: BTreeMap<usize, &Rc<str>> = keys
            .iter()
            .map(|key| (self.shard_of(key), key))
            .filter(|(shard, _)| !self.shards[*shard].requests.has_answered_any())
            .collect();
        key_by_shard.into_values().cloned().collect()
    }
}

impl Shard {
    /// Returns the committed message of `key` at `offset`, if there is one.
    pub(super) fn read(&self, key: &str, offset: u64) -> Option<ExactJson> {
        let position = *self.logs.get(key)?.get(usize::try_from(offset).ok()?)?;
        Some(match &self.journal.entry(position).payload {
            Payload::Msg(msg) => msg.clone(),
            Payload::Joined { part_count } => self.journal.join_parts(position, *part_count),
            Payload::Consumed(_) | Payload::Part(_) | Payload::Barrier => {
                unreachable!("a log lists only messages")
            }
        })
    }
}
