//! Deliberately broken implementations (*mutants*) of `LogStore`, with bugs in how they store messages. Any trait
//! method that a mutant does not override behaves as in `Correct`, the implementation that keeps each log in lin-kv.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;

use eddy_harness::simulation::ms;
use glomers::prelude::*;
use serde_json::json;
use tokio::time::sleep;

use super::{Correct, Log, LogStore};

/// Loses one message in a hundred, but still acknowledges it. The lost message leaves a gap in the log.
#[derive(Default)]
pub(super) struct LosesOneInAHundred;

impl LogStore for LosesOneInAHundred {
    async fn send(&self, key: &str, msg: Value, cx: &Context) -> Result<usize> {
        let is_lost = cx.rng().random_ratio(1, 100);
        let msg = if is_lost { Value::Null } else { msg };
        Correct.send(key, msg, cx).await
    }

    async fn poll(&self, key: &str, from: usize, cx: &Context) -> Result<Vec<(usize, Value)>> {
        let mut messages = Correct.poll(key, from, cx).await?;
        messages.retain(|(_, msg)| !msg.is_null());
        Ok(messages)
    }
}

/// Retries a send after a timeout, although the first attempt may have succeeded. The message can then be stored twice.
#[derive(Default)]
pub(super) struct RetriesSends;

impl LogStore for RetriesSends {
    async fn send(&self, key: &str, msg: Value, cx: &Context) -> Result<usize> {
        let append = |log: Option<Log>| {
            let mut log = log.unwrap_or_default();
            log.push(msg.clone());
            log
        };
        let short_timeout_kv = cx.lin_kv().within(ms(300));
        let send = async || short_timeout_kv.update(key, append).await;
        Ok(cx.retry(Backoff::default(), send).await?.len() - 1)
    }
}

/// Reports a definite failure when a send times out, although the send may still succeed.
#[derive(Default)]
pub(super) struct ReportsFalseFailures;

impl LogStore for ReportsFalseFailures {
    async fn send(&self, key: &str, msg: Value, cx: &Context) -> Result<usize> {
        let result = tokio::time::timeout(ms(400), Correct.send(key, msg, cx)).await;
        result.unwrap_or_else(|_| Err(Error::temporarily_unavailable("lin-kv is slow")))
    }
}

/// Keeps the logs in the memory of the *primary*, which is the first node. The other nodes forward every request to the
/// primary.
#[derive(Clone, Default)]
pub(super) struct InMemoryStore(Rc<RefCell<BTreeMap<String, Log>>>);

impl InMemoryStore {
    fn append(&self, key: &str, msg: Value) -> usize {
        let mut logs = self.0.borrow_mut();
        let log = logs.entry(key.to_owned()).or_default();
        log.push(msg);
        log.len() - 1
    }

    fn read_from(&self, key: &str, from: usize) -> Vec<(usize, Value)> {
        let logs = self.0.borrow();
        let log = logs.get(key).into_iter().flatten();
        log.cloned().enumerate().skip(from).collect()
    }
}

fn is_primary(cx: &Context) -> bool {
    *cx.nodes()[0] == *cx.id()
}

/// Forwards a `send` request to the primary.
async fn forward_send(key: &str, msg: &Value, cx: &Context) -> Result<usize> {
    #[derive(Deserialize)]
    struct SendOk {
        offset: usize,
    }
    let send = json!({ "type": "send", "key": key, "msg": msg });
    let reply: SendOk = cx.call(&cx.nodes()[0], &send).await?;
    Ok(reply.offset)
}

/// Forwards a `poll` request for one key to the primary.
async fn forward_poll(key: &str, from: usize, cx: &Context) -> Result<Vec<(usize, Value)>> {
    #[derive(Deserialize)]
    struct PollOk {
        msgs: BTreeMap<String, Vec<(usize, Value)>>,
    }
    let poll = json!({ "type": "poll", "offsets": { key: from } });
    let mut reply: PollOk = cx.call(&cx.nodes()[0], &poll).await?;
    Ok(reply.msgs.remove(key).unwrap_or_default())
}

impl LogStore for InMemoryStore {
    async fn send(&self, key: &str, msg: Value, cx: &Context) -> Result<usize> {
        if is_primary(cx) {
            Ok(self.append(key, msg))
        } else {
            forward_send(key, &msg, cx).await
        }
    }

    async fn poll(&self, key: &str, from: usize, cx: &Context) -> Result<Vec<(usize, Value)>> {
        if is_primary(cx) {
            Ok(self.read_from(key, from))
        } else {
            forward_poll(key, from, cx).await
        }
    }
}

/// Acknowledges a message as soon as it is in the primary's memory, and persists it to lin-kv only later.
#[derive(Default)]
pub(super) struct AcknowledgesEarly(InMemoryStore);

impl AcknowledgesEarly {
    /// Loads the log of `key` from lin-kv if that log is not in memory yet.
    async fn load_if_missing(&self, key: &str, cx: &Context) -> Result<()> {
        if !self.0.0.borrow().contains_key(key) {
            let log: Log = cx.lin_kv().read(key).await?.unwrap_or_default();
            let mut logs = self.0.0.borrow_mut();
            logs.entry(key.to_owned()).or_insert(log);
        }
        Ok(())
    }

    /// Persists a log to lin-kv after a delay.
    fn persist_later(&self, key: &str, cx: &Context) {
        let logs = Rc::clone(&self.0.0);
        let key = key.to_owned();
        let context = cx.clone();
        cx.spawn(async move {
            sleep(ms(300)).await;
            let log = logs.borrow()[&key].clone();
            let result = context.lin_kv().write(&key, &log).await;
            result.expect("lin-kv returns no errors");
        });
    }
}

impl LogStore for AcknowledgesEarly {
    async fn send(&self, key: &str, msg: Value, cx: &Context) -> Result<usize> {
        if is_primary(cx) {
            self.load_if_missing(key, cx).await?;
            self.persist_later(key, cx);
        }
        self.0.send(key, msg, cx).await
    }

    async fn poll(&self, key: &str, from: usize, cx: &Context) -> Result<Vec<(usize, Value)>> {
        if is_primary(cx) {
            self.load_if_missing(key, cx).await?;
        }
        self.0.poll(key, from, cx).await
    }
}
