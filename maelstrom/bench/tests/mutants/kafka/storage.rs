//! Logs with a flaw in how they store messages.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;

use eddy_bench::simulation::ms;
use glomers::prelude::*;
use serde_json::json;
use tokio::time::sleep;

use super::{Correct, Log, Logs};

/// Acknowledges one message in a hundred without storing it, which leaves a hole.
#[derive(Default)]
pub struct LosesOneInAHundred;

impl Logs for LosesOneInAHundred {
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

/// Retries a send that may have succeeded.
#[derive(Default)]
pub struct RetriesSends;

impl Logs for RetriesSends {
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

/// Reports a definite error for a send that may have succeeded.
#[derive(Default)]
pub struct ReportsFalseFailures;

impl Logs for ReportsFalseFailures {
    async fn send(&self, key: &str, msg: Value, cx: &Context) -> Result<usize> {
        let result = tokio::time::timeout(ms(400), Correct.send(key, msg, cx)).await;
        result.unwrap_or_else(|_| Err(Error::temporarily_unavailable("lin-kv is slow")))
    }
}

/// Keeps logs in the memory of the first node. The other nodes forward every request to it.
#[derive(Clone, Default)]
pub struct KeptInMemory(Rc<RefCell<BTreeMap<String, Log>>>);

impl KeptInMemory {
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

fn is_first(cx: &Context) -> bool {
    *cx.nodes()[0] == *cx.id()
}

/// Forwards a send to the first node.
async fn forward_send(key: &str, msg: &Value, cx: &Context) -> Result<usize> {
    #[derive(Deserialize)]
    struct SendOk {
        offset: usize,
    }
    let send = json!({ "type": "send", "key": key, "msg": msg });
    let sent: SendOk = cx.call(&cx.nodes()[0], &send).await?;
    Ok(sent.offset)
}

/// Asks the first node for the messages of a key.
async fn forward_poll(key: &str, from: usize, cx: &Context) -> Result<Vec<(usize, Value)>> {
    #[derive(Deserialize)]
    struct PollOk {
        msgs: BTreeMap<String, Vec<(usize, Value)>>,
    }
    let poll = json!({ "type": "poll", "offsets": { key: from } });
    let mut polled: PollOk = cx.call(&cx.nodes()[0], &poll).await?;
    Ok(polled.msgs.remove(key).unwrap_or_default())
}

impl Logs for KeptInMemory {
    async fn send(&self, key: &str, msg: Value, cx: &Context) -> Result<usize> {
        match is_first(cx) {
            true => Ok(self.append(key, msg)),
            false => forward_send(key, &msg, cx).await,
        }
    }

    async fn poll(&self, key: &str, from: usize, cx: &Context) -> Result<Vec<(usize, Value)>> {
        match is_first(cx) {
            true => Ok(self.read_from(key, from)),
            false => forward_poll(key, from, cx).await,
        }
    }
}

/// Keeps logs in the memory of the first node, with a copy in lin-kv that lags behind.
#[derive(Default)]
pub struct AcknowledgesFirst(KeptInMemory);

impl AcknowledgesFirst {
    async fn recover(&self, key: &str, cx: &Context) -> Result<()> {
        if !self.0.0.borrow().contains_key(key) {
            let log: Log = cx.lin_kv().read(key).await?.unwrap_or_default();
            let mut logs = self.0.0.borrow_mut();
            logs.entry(key.to_owned()).or_insert(log);
        }
        Ok(())
    }

    /// Stores a log in lin-kv after a delay.
    fn store(&self, key: &str, cx: &Context) {
        let (logs, key, context) = (Rc::clone(&self.0.0), key.to_owned(), cx.clone());
        cx.spawn(async move {
            sleep(ms(300)).await;
            let log = logs.borrow()[&key].clone();
            let stored = context.lin_kv().write(&key, &log).await;
            stored.expect("lin-kv returns no errors");
        });
    }
}

impl Logs for AcknowledgesFirst {
    async fn send(&self, key: &str, msg: Value, cx: &Context) -> Result<usize> {
        if is_first(cx) {
            self.recover(key, cx).await?;
            self.store(key, cx);
        }
        self.0.send(key, msg, cx).await
    }

    async fn poll(&self, key: &str, from: usize, cx: &Context) -> Result<Vec<(usize, Value)>> {
        if is_first(cx) {
            self.recover(key, cx).await?;
        }
        self.0.poll(key, from, cx).await
    }
}
