//! Tests the HTTP server over a real socket. The tests send requests that HTTP servers often mishandle.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::thread;

use super::*;

impl Response {
    pub(crate) fn header(&self, name: &str) -> &str {
        self.0.headers()[name].to_str().unwrap()
    }

    pub(crate) fn body(&self) -> &[u8] {
        match self.0.body() {
            Body::Full(body) => body,
            Body::Events(_) => panic!("an event stream has no fixed body"),
        }
    }
}

/// A request handler that echoes the method, URI and body. It rejects the path `/foreign`, and serves an event stream
/// at `/events`.
struct EchoSite;

impl Site for EchoSite {
    fn admit<'a>(&self, request: &'a Request<()>) -> Result<&'a str, Response> {
        match request.uri().path() {
            "/foreign" => Err(Response::text_error(403, "no")),
            path => Ok(path),
        }
    }

    fn answer(&self, path: &str, request: &Request<()>, body: &[u8]) -> Response {
        let body = String::from_utf8_lossy(body);
        if path == "/events" {
            return Response::event_stream(Countdown(3));
        }
        let text = format!("{} {} {body}", request.method(), request.uri());
        Response::text(text)
    }
}

/// An event source that decrements its count on each poll. The stream ends when the count reaches zero. Until then, an
/// even count yields an event, and an odd count yields `Pending`.
struct Countdown(u8);

impl Events for Countdown {
    fn next(&mut self, waker: &Waker) -> Poll<Option<Bytes>> {
        let waker = waker.clone();
        // Wake the connection's task from another thread, so that the task polls this source again after `Pending`.
        thread::spawn(move || waker.wake());
        self.0 -= 1;
        match self.0 {
            0 => Poll::Ready(None),
            count if count % 2 == 0 => Poll::Ready(Some(format!("data: {count}\n\n").into())),
            _ => Poll::Pending,
        }
    }
}

fn start_server() -> SocketAddr {
    let server = Server::listen("127.0.0.1", 0).unwrap();
    let address = server.address();
    // The server thread runs until the test process exits.
    thread::spawn(move || server.run(EchoSite));
    address
}

/// Sends raw bytes, and returns everything that the server sends until the connection closes.
fn send(address: SocketAddr, text: impl AsRef<[u8]>) -> String {
    let mut connection = TcpStream::connect(address).unwrap();
    let timeout = Some(Duration::from_mins(1));
    connection.set_read_timeout(timeout).unwrap();
    connection.write_all(text.as_ref()).unwrap();
    let mut response = String::new();
    connection.read_to_string(&mut response).unwrap();
    response
}

#[track_caller]
fn assert_response(response: &str, status: &str, suffix: &str) {
    let is_expected =
        response.starts_with(&format!("HTTP/1.1 {status}")) && response.ends_with(suffix);
    assert!(
        is_expected,
        "expected {status} … {suffix:?} in:\n{response}"
    );
}

#[test]
fn upgrade_header_is_ignored() {
    // Java's HttpClient and `curl --http2` send these headers with their first request.
    let upgrade_headers =
        "Upgrade: h2c\r\nHTTP2-Settings: AAMAAABkAAQAAP__\r\nConnection: Upgrade, HTTP2-Settings";
    let next_request = "GET /next HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n";
    let response = send(
        start_server(),
        format!(
            "POST /a HTTP/1.1\r\nHost: x\r\nContent-Length: 5\r\n{upgrade_headers}\r\n\r\nhello{next_request}"
        ),
    );
    assert!(response.contains("\r\n\r\nPOST /a hello"), "{response}");
    assert_response(&response, "200 OK\r\n", "\r\n\r\nGET /next ");
}

#[test]
fn oversized_body_is_rejected_before_it_arrives() {
    let address = start_server();
    for (path, status) in [("/a", "413"), ("/foreign", "403")] {
        let head =
            format!("POST {path} HTTP/1.1\r\nHost: x\r\nContent-Length: 99999999999999\r\n\r\n");
        assert_response(&send(address, &head), status, "");
        assert_response(&send(address, head + "some of it"), status, "");
    }
    let chunked_head = "POST /a HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n";
    // Send a body of 4.5 MiB, in nine chunks of 512 KiB. The server's limit is 1 MiB.
    let chunk = format!("{:x}\r\n{}\r\n", 1 << 19, "x".repeat(1 << 19));
    assert_response(
        &send(address, chunked_head.to_owned() + &chunk.repeat(9)),
        "413",
        "",
    );
    assert_response(
        &send(
            address,
            chunked_head.replace("Host", "Connection: close\r\nHost") + "3\r\nabc\r\n0\r\n\r\n",
        ),
        "200",
        "POST /a abc",
    );
}

#[test]
fn non_ascii_header_values_are_accepted() {
    for cookie in [&b"name=\xf6"[..], "name=ö".as_bytes()] {
        let parts = [
            b"GET / HTTP/1.1\r\nHost: x\r\nConnection: close\r\nCookie: ",
            cookie,
            b"\r\n\r\n",
        ];
        assert_response(&send(start_server(), parts.concat()), "200", "GET / ");
    }
}

#[test]
fn event_stream_has_a_body_for_get_but_not_for_head_requests() {
    let address = start_server();
    let response = send(address, "GET /events HTTP/1.0\r\nHost: x\r\n\r\n");
    assert!(
        response.contains("Content-Type: text/event-stream\r\n"),
        "{response}"
    );
    assert!(response.ends_with("\r\n\r\ndata: 2\n\n"), "{response}");
    let response = send(address, "HEAD /events HTTP/1.1\r\nHost: x\r\n\r\n");
    assert_response(&response, "200", "\r\n\r\n");
}

#[test]
fn malformed_request_does_not_affect_other_connections() {
    let address = start_server();
    for garbage in [
        "\r\n\r\n\r\nwhat\r\n\r\n",
        "\x16\x03\x01\x02\0\x01\0",
        "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n",
    ] {
        assert!(!send(address, garbage).contains("200 OK"));
    }
    let aborted_connection = TcpStream::connect(address).unwrap();
    (&aborted_connection)
        .write_all(b"POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 9\r\n\r\nhalf")
        .unwrap();
    drop(aborted_connection);
    assert_response(
        &send(address, "GET / HTTP/1.1\r\nConnection: close\r\n\r\n"),
        "200",
        "GET / ",
    );
}
