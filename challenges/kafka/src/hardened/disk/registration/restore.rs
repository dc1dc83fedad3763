//! lin-kv ends with its test, but a data directory may outlive it. The nodes then *restore* lin-kv from their disks.

use glomers::prelude::*;
use tokio::time::timeout;

use super::{ASK_INTERVAL, NodeEntry, Refusal, Registrar, WITNESS_WAIT, entry_key, peers};
use crate::hardened::failover::leadership::{self, Leadership};

impl Registrar {
    /// Returns whether a peer reports that it needs this disk to restore lin-kv. Once a quorum has answered, counting
    /// this node, the other peers have [`WITNESS_WAIT`] to do so.
    pub(super) async fn is_awaited(&self, cx: &Context) -> bool {
        let is_awaited = || {
            let answers = self.answers.borrow();
            answers.values().any(|answer| answer.awaits_disk)
        };
        cx.log("lin-kv names another directory for this node, so it asks its peers which one they need");
        // Silence says nothing, because peers may not have started yet, and a minority may have been emptied too.
        let has_quorum = || self.answers.borrow().len() >= cx.nodes().len() / 2;
        self.wait_until(|| is_awaited() || has_quorum()).await;
        let wait = timeout(WITNESS_WAIT, self.wait_until(is_awaited));
        wait.await.is_ok()
    }

    /// Gives lin-kv the records that it has forgotten, once all peers agree with this disk.
    pub(super) async fn restore(
        &self,
        cx: &Context,
        records: &[(usize, Leadership)],
    ) -> Result<()> {
        let started_at = Instant::now();
        let mut logged_line = String::new();
        while self.agreeing_count() < cx.peers().len() {
            let disagreeing = peers(cx).filter(|(node, _)| self.disagrees(*node));
            if 2 * disagreeing.count() >= cx.nodes().len() {
                return Err(self.refuse(cx, Refusal::Outvoted));
            }
            let line = format!(
                "the data directory is older than lin-kv, so this node waits for {} to start with the directory \
                 that it had",
                self.names(cx, |node| !self.may_talk_to(node))
            );
            if started_at.elapsed() >= WITNESS_WAIT && line != logged_line {
                cx.log(&line);
                logged_line = line;
            }
            _ = timeout(WITNESS_WAIT, self.answer_signal.notified()).await;
        }
        self.accept_as_own_disk();
        for (shard, record) in records {
            leadership::restore(cx, *shard, record).await?;
        }
        Ok(())
    }

    /// Waits until all peers have restored their records. Any of them may have the only copy of a shard's latest record,
    /// and a takeover from an older one could lose committed entries.
    pub(super) async fn finish_restore(&self, cx: &Context) -> Result<()> {
        for (index, node) in peers(cx) {
            // A peer that has never run has no records, and registers without a restore.
            let has_run = self.marks.borrow().contains_key(&index);
            let is_done = |entry: NodeEntry| entry.predates_lin_kv || !has_run;
            let mut has_logged = false;
            while !cx
                .lin_kv()
                .read(entry_key(node))
                .await?
                .is_some_and(is_done)
            {
                if !std::mem::replace(&mut has_logged, true) {
                    cx.log(&format!(
                        "this node waits for {node} to restore its records"
                    ));
                }
                cx.sleep(ASK_INTERVAL).await;
            }
        }
        cx.lin_kv().write(restored_key(cx.id()), true).await
    }
}

/// Returns whether this node, which has `entry`, has begun a restore and has not seen it finish.
pub(super) async fn is_restoring(cx: &Context, entry: Option<NodeEntry>) -> Result<bool> {
    Ok(entry.is_some_and(|entry| entry.predates_lin_kv)
        && cx
            .lin_kv()
            .read::<bool>(restored_key(cx.id()))
            .await?
            .is_none())
}

fn restored_key(node: &str) -> String {
    format!("kafka/restored/{node}")
}
