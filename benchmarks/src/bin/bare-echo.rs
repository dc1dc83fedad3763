//! A minimal echo node that uses `serde_json` directly instead of a node library. This node does as little work as
//! possible, so its throughput is roughly the best that any library could achieve.
//!
//! The node answers only `init` and `echo`, and does not validate its input. It has no error replies, tasks, timers or
//! RPCs.

use std::io::{self, BufRead, BufWriter, Write};

use serde::{Deserialize, Serialize};

#[derive(Deserialize)]
struct Request<'a> {
    src: &'a str,
    dest: &'a str,
    #[serde(borrow)]
    body: RequestBody<'a>,
}

#[derive(Deserialize)]
struct RequestBody<'a> {
    #[serde(rename = "type")]
    kind: &'a str,
    msg_id: u64,
    echo: Option<serde_json::Value>,
}

#[derive(Serialize)]
struct Reply<'a> {
    src: &'a str,
    dest: &'a str,
    body: ReplyBody,
}

#[derive(Serialize)]
struct ReplyBody {
    #[serde(rename = "type")]
    kind: &'static str,
    in_reply_to: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    echo: Option<serde_json::Value>,
}

fn main() -> io::Result<()> {
    let mut input = io::BufReader::with_capacity(1 << 16, io::stdin().lock());
    let mut output = BufWriter::with_capacity(1 << 16, io::stdout().lock());
    let mut line = String::new();
    while input.read_line(&mut line)? > 0 {
        let Request { src, dest, body } = serde_json::from_str(&line)?;
        let kind = if body.kind == "init" {
            "init_ok"
        } else {
            "echo_ok"
        };
        let reply = Reply {
            src: dest,
            dest: src,
            body: ReplyBody {
                kind,
                in_reply_to: body.msg_id,
                echo: body.echo,
            },
        };
        serde_json::to_writer(&mut output, &reply)?;
        output.write_all(b"\n")?;
        // Flush when no complete request is buffered, because the client may be waiting for this
        // reply before it sends more.
        if !input.buffer().contains(&b'\n') {
            output.flush()?;
        }
        line.clear();
    }
    output.flush()
}
