//! A broadcast node whose only setting is the length of its rounds. It tolerates no fault.

use glomers::prelude::*;

#[derive(Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub(super) enum Request {
    Topology,
    Broadcast { message: i64 },
    Read,
    Batch { values: Vec<i64> },
}

/// A leaf sends each value to the hub at once, and the hub relays the new values in every round.
pub(super) struct Star {
    round: Duration,
    values: RefCell<Vec<i64>>,
}

impl Star {
    pub(super) fn new(round: Duration) -> Self {
        let values = RefCell::default();
        Self { round, values }
    }
}

impl Node for Star {
    type Request = Request;
    type Reply = Option<Value>;

    async fn handle(&self, request: Request, cx: &Context) -> Result<Option<Value>> {
        Ok(match request {
            Request::Topology => Some(json!({"type": "topology_ok"})),
            Request::Broadcast { message } => {
                let values = vec![message];
                if is_hub(cx) {
                    self.values.borrow_mut().extend(values);
                } else {
                    cx.send(&cx.nodes()[0], &Request::Batch { values });
                }
                Some(json!({"type": "broadcast_ok"}))
            }
            Request::Read => Some(json!({"type": "read_ok", "messages": *self.values.borrow()})),
            Request::Batch { values } => {
                self.values.borrow_mut().extend(values);
                None
            }
        })
    }

    async fn background(&self, cx: &Context) {
        let mut sent_count = 0;
        while is_hub(cx) {
            cx.sleep(self.round).await;
            let values = self.values.borrow()[sent_count..].to_vec();
            sent_count += values.len();
            if !values.is_empty() {
                let batch = Request::Batch { values };
                cx.peers().iter().for_each(|leaf| cx.send(leaf, &batch));
            }
        }
    }
}

fn is_hub(cx: &Context) -> bool {
    *cx.nodes()[0] == *cx.id()
}
