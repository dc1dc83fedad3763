//! A node on the one-file runtime, with one request for each behavior under test. The tests compile it.

use glomers::prelude::*;

#[derive(Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
enum Request {
    Double { number: u64 },
    Panic,
    Ignore,
    BadReply,
    RawReply { value: Value },
    Call { limit_ms: u64 },
    DropCall,
    Retry,
}

#[derive(Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
enum Reply {
    Ok(Number),
    Unserializable(Vec<u8>),
    #[serde(untagged)]
    Raw(Value),
}

#[derive(Serialize, Deserialize)]
struct Number {
    number: u128,
}

struct Probe;

impl Node for Probe {
    type Request = Request;
    type Reply = Option<Reply>;

    async fn handle(&self, request: Request, cx: &Context) -> Result<Option<Reply>> {
        let call = |limit| cx.call_within(limit, "n1", &json!({"type": "ping"}));
        let number = match request {
            Request::Double { number } => Number {
                number: 2 * u128::from(number),
            },
            Request::Panic => panic!("on request"),
            Request::Ignore => return Ok(None),
            Request::BadReply => return Ok(Some(Reply::Unserializable(Vec::new()))),
            Request::RawReply { value } => return Ok(Some(Reply::Raw(value))),
            Request::Call { limit_ms } => call(Duration::from_millis(limit_ms)).await?,
            Request::DropCall => {
                drop(call(Duration::MAX));
                Number { number: 0 }
            }
            Request::Retry => cx.retry(Backoff::default(), || call(Duration::MAX)).await?,
        };
        Ok(Some(Reply::Ok(number)))
    }
}

fn main() -> std::process::ExitCode {
    run(|_| Probe)
}
