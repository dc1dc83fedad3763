//! A node that replicates a list of numbers with a [`Replica`].

use glomers::prelude::*;
use raft::{Message, Replica, StateMachine};

#[derive(Default, Serialize, Deserialize)]
pub struct List(Vec<u64>);

impl StateMachine for List {
    type Command = u64;
    type Output = ();

    fn apply(&mut self, element: &u64) {
        self.0.push(*element);
    }
}

#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Request {
    Append { element: u64 },
    Read,
    Raft(Message<List>),
}

#[derive(Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Reply {
    AppendOk {},
    ReadOk { list: Vec<u64> },
}

pub struct ListNode(pub Replica<List>);

impl Node for ListNode {
    type Request = Request;
    type Reply = Option<Reply>;

    async fn handle(&self, request: Request, cx: &Context) -> Result<Option<Reply>> {
        match request {
            Request::Append { element } => {
                self.0.execute(element).await?;
                Ok(Some(Reply::AppendOk {}))
            }
            Request::Read => {
                let list = self.0.read(|list| list.0.clone()).await?;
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
