//! Handles the client requests `send`, `poll`, `commit_offsets` and `list_committed_offsets`.
//!
//! A *committed message* has been replicated and has its final offset. A *committed offset* is a different concept: it
//! records how far consumers have processed a log.

use std::collections::{BTreeMap, VecDeque};
use std::rc::Rc;

use glomers::ExactJson;
use tokio::sync::oneshot;
use tokio::time::Instant;

use super::Broker;
use crate::hardened::journal::Payload;
use crate::hardened::{placement, window};

/// The maximum number of messages per key in a poll reply.
const MAX_POLL_MESSAGES: usize = 1000;

/// The maximum size of all messages in a poll reply, unless it has only one. It equals a window, so a consumer can keep
/// up with a shard. A larger reply would keep the node from its peers for longer.
const MAX_POLL_BYTES: usize = window::MAX_BYTES;

/// Identifies a pending request. Pass the ticket to [`Broker::withdraw`] to cancel the request.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Ticket {
    shard_index: usize,
    id: u64,
}

impl Broker {
    /// Submits an entry for `key`. Once the entry is committed, the returned channel yields its offset.
    pub(crate) fn submit(
        &mut self,
        key: Rc<str>,
        payload: Payload,
        now: Instant,
    ) -> (Ticket, oneshot::Receiver<u64>) {
        let shard_index = self.shard_of(&key);
        // The request first waits in its shard's queue. The broker passes the queued requests to the leader only if
        // a quick commit is likely.
        let (ticket_id, offset_receiver) = self.shards[shard_index].requests.hold(key, payload);
        self.release_held_requests(shard_index, now);
        (
            Ticket {
                shard_index,
                id: ticket_id,
            },
            offset_receiver,
        )
    }

    /// Cancels a request if the broker has not yet passed it to the key's leader. Returns whether the request
    /// was canceled.
    pub(crate) fn withdraw(&mut self, ticket: Ticket) -> bool {
        self.shards[ticket.shard_index].requests.withdraw(ticket.id)
    }

    /// Returns the committed messages that this node has for each key, starting at the key's offset in `start_offsets`.
    /// A key is omitted if there are no messages to return. The keys take turns until the reply is full, so that a long
    /// log does not crowd out the others.
    pub(crate) fn poll(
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
            let Some(msg) = self.shards[self.shard_of(key)].journal.read(key, offset) else {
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
    pub(crate) fn committed_offset(&self, key: &str) -> Option<u64> {
        self.shards[self.shard_of(key)].journal.consumed(key)
    }

    /// Returns one of `keys` for each shard in which this node may lack an offset that was committed before it restarted.
    /// That is so until the shard commits a request of this incarnation, such as a [`Payload::Barrier`].
    pub(crate) fn keys_of_unconfirmed_shards(&self, keys: &[Rc<str>]) -> Vec<Rc<str>> {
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

    fn shard_of(&self, key: &str) -> usize {
        placement::shard_of(key, self.shards.len())
    }
}
