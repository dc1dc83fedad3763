//! A node on the one-file runtime, with one request for each behavior under test. The tests compile it.

use glomers::prelude::*;

#[derive(Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
enum Request {
    Double { number: u64 },
    Panic,
    Call { limit_ms: u64 },
    DropCall,
    Retry,
}

#[derive(Serialize, Deserialize)]
#[serde(tag = "type", rename = "ok")]
struct Reply {
    number: u128,
}

struct Probe;

impl Node for Probe {
    type Request = Request;
    type Reply = Reply;

    async fn handle(&self, request: Request, cx: &Context) -> Result<Reply> {
        let call = |limit| cx.call_within(limit, "n1", &json!({"type": "ping"}));
        match request {
            Request::Double { number } => Ok(Reply {
                number: 2 * u128::from(number),
            }),
            Request::Panic => panic!("on request"),
            Request::Call { limit_ms } => call(Duration::from_millis(limit_ms)).await,
            Request::DropCall => {
                drop(call(Duration::MAX));
                Ok(Reply { number: 0 })
            }
            Request::Retry => cx.retry(Backoff::default(), || call(Duration::MAX)).await,
        }
    }
}

fn main() -> std::process::ExitCode {
    run(|_| Probe)
}
