//! A node that replicates a list of numbers with a [`Replica`].

use glomers::prelude::*;
use raft::{Message, Replica, StateMachine};

#[derive(Default, Serialize, Deserialize)]
pub(crate) struct List {
    elements: Vec<u64>,
    /// Makes snapshots larger.
    padding: String,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(untagged)]
pub(crate) enum Command {
    Append(u64),
    /// Sets the size of the state's padding. `filler` only takes up space in the log.
    Pad {
        state_bytes: usize,
        filler: String,
    },
}

impl StateMachine for List {
    type Command = Command;
    type Output = ();

    fn apply(&mut self, command: &Command) {
        match *command {
            Command::Append(element) => self.elements.push(element),
            Command::Pad { state_bytes, .. } => self.padding = "x".repeat(state_bytes),
        }
    }
}

#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Request {
    Append {
        element: u64,
    },
    Pad {
        state_bytes: usize,
        log_bytes: usize,
    },
    Read,
    Raft(Message<List>),
}

#[derive(Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub(crate) enum Reply {
    AppendOk {},
    PadOk {},
    ReadOk { list: Vec<u64> },
}

pub(crate) struct ListNode(pub Replica<List>);

impl Node for ListNode {
    type Request = Request;
    type Reply = Option<Reply>;

    async fn handle(&self, request: Request, cx: &Context) -> Result<Option<Reply>> {
        match request {
            Request::Append { element } => {
                self.0.execute(Command::Append(element)).await?;
                Ok(Some(Reply::AppendOk {}))
            }
            Request::Pad {
                state_bytes,
                log_bytes,
            } => {
                let filler = "x".repeat(log_bytes);
                self.0
                    .execute(Command::Pad {
                        state_bytes,
                        filler,
                    })
                    .await?;
                Ok(Some(Reply::PadOk {}))
            }
            Request::Read => {
                let list = self.0.read(|list| list.elements.clone()).await?;
                Ok(Some(Reply::ReadOk { list }))
            }
            Request::Raft(message) => {
                self.0.receive(cx.sender(), message);
                Ok(None)
            }
        }
    }

    async fn background(&self, cx: &Context) {
        cx.wait_for_cluster().await;
        self.0.run(cx).await;
    }
}
