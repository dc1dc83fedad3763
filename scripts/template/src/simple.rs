//! The solution to @NAME@ in one file. Say how it works, and which faults it does not survive.

use glomers::prelude::*;

#[derive(Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Request {
    Echo { echo: Value },
}

#[derive(Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Reply {
    EchoOk { echo: Value },
}

/// A node of the cluster. Keep its state here, in `Cell` and `RefCell`.
#[derive(Default)]
pub struct MyNode {}

impl Node for MyNode {
    type Request = Request;
    type Reply = Reply;

    async fn handle(&self, request: Request, _cx: &Context) -> Result<Reply> {
        match request {
            Request::Echo { echo } => Ok(Reply::EchoOk { echo }),
        }
    }
}

impl MyNode {
    pub fn new(_cx: &Context) -> MyNode {
        MyNode::default()
    }
}

fn main() -> std::process::ExitCode {
    run(MyNode::new)
}
