//! Handles the requests of clients. A request that changes something becomes entries, and waits until they are committed.

use std::collections::BTreeMap;
use std::pin::pin;
use std::rc::Rc;

use glomers::ExactJson;
use glomers::prelude::*;
use tokio::sync::oneshot;
use tokio::time::{Instant, timeout, timeout_at};

use crate::hardened::journal::Payload;
use crate::hardened::{Kafka, Reply};

/// How long a write waits for the key's leader to become reachable. After that, the write is withdrawn.
const LEADER_WAIT_TIMEOUT: Duration = Duration::from_millis(900);

/// How long a write waits to be committed. After that, the node reports the outcome as unknown. The clients' own
/// timeout is slightly longer.
const WRITE_TIMEOUT: Duration = Duration::from_secs(4);

impl Kafka {
    pub(super) async fn send(&self, key: Rc<str>, msg: ExactJson, cx: &Context) -> Result<Reply> {
        let offsets = self.write(vec![(key, Payload::Msg(msg))], cx).await?;
        Ok(Reply::SendOk { offset: offsets[0] })
    }

    /// Appends entries to the journals of their keys, and returns their offsets once all are committed. A definite
    /// error means that at least one entry was not stored.
    async fn write(&self, entries: Vec<(Rc<str>, Payload)>, cx: &Context) -> Result<Vec<u64>> {
        let now = Instant::now();
        let (tickets, receivers): (Vec<_>, Vec<_>) = self.update_broker(cx, |broker| {
            entries
                .into_iter()
                .map(|(key, payload)| broker.submit(key, payload, now))
                .unzip()
        });
        let mut offsets = pin!(receive_all(receivers));
        if let Ok(result) = timeout(LEADER_WAIT_TIMEOUT, &mut offsets).await {
            return result;
        }
        // Withdraw the entries that have not been passed to their leader yet. If there are none, all may still be
        // committed, so keep waiting.
        let mut is_withdrawn = false;
        for ticket in tickets {
            is_withdrawn |= self.broker.borrow_mut().withdraw(ticket);
        }
        if is_withdrawn {
            let text = "the key's leader or its replicas cannot be reached; nothing was stored";
            return Err(Error::temporarily_unavailable(text));
        }
        timeout_at(now + WRITE_TIMEOUT, offsets)
            .await
            .map_err(|_| Error::timeout("sent to replicas that do not answer"))?
    }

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

/// Waits for the offsets of several requests.
async fn receive_all(receivers: Vec<oneshot::Receiver<u64>>) -> Result<Vec<u64>> {
    let mut offsets = Vec::new();
    for receiver in receivers {
        let offset = receiver
            .await
            .map_err(|_| Error::crash("the request was dropped"))?;
        offsets.push(offset);
    }
    Ok(offsets)
}
