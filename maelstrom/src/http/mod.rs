//! The HTTP server for Eddy's web pages.
//!
//! The `hyper` crate implements the protocol, and one thread does the I/O of all connections. Each request is answered
//! on another thread, so a slow response does not delay other connections.

mod hosts;
mod socket;
#[cfg(test)]
mod tests;

use std::future::poll_fn;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use anyhow::Context as _;
use hyper::body::{Body as _, Frame, Incoming, SizeHint};
use hyper::header::{
    ALLOW, CACHE_CONTROL, CONNECTION, CONTENT_TYPE, HeaderName, HeaderValue, LOCATION,
    X_CONTENT_TYPE_OPTIONS,
};
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::TokioIo;
use rustix::process::{Resource, getrlimit};
use serde_json::{Value as Json, json};
use tokio::net::TcpListener;
use tokio::runtime::{self, Runtime};
use tokio::sync::Semaphore;
use tokio::task::{JoinError, spawn_blocking};

pub(crate) use hosts::Hosts;
pub(crate) use hyper::body::Bytes;
pub(crate) use hyper::{Method, Request};

use socket::Socket;

/// The media type of plain text.
pub(crate) const TEXT: &str = "text/plain; charset=utf-8";

/// The media type of HTML pages.
pub(crate) const HTML: &str = "text/html; charset=utf-8";

/// The maximum size of a request body, in bytes.
const BODY_BYTES_MAX: usize = 1 << 20;

/// The upper bound for `connection_limit`.
const CONNECTIONS_MAX: u64 = 256;

/// How long the server waits before it tries again to accept a connection.
const RETRY_INTERVAL: Duration = Duration::from_millis(20);

/// The request handler of a server.
pub(crate) trait Site: Send + Sync + 'static {
    /// Decides whether to accept a request, based on its method, URL and headers. If the request is accepted, returns
    /// the `path` argument for `answer`. This must not block.
    ///
    /// # Errors
    ///
    /// Returns an error response if the request is rejected. The body is not read in that case.
    fn admit<'a>(&self, request: &'a Request<()>) -> Result<&'a str, Response>;

    /// Returns the response to a request. This may block.
    fn answer(&self, path: &str, request: &Request<()>, body: &[u8]) -> Response;
}

/// The response to a request.
pub(crate) struct Response(hyper::Response<Body>);

impl Response {
    /// Returns a successful response with this content type and body.
    pub(crate) fn with_body(content_type: &str, body: impl Into<Bytes>) -> Response {
        Response(hyper::Response::new(Body::Full(body.into())))
            .with_header(CONTENT_TYPE, content_type)
            .with_header(CACHE_CONTROL, "no-cache")
            // Keep browsers from guessing the content type.
            .with_header(X_CONTENT_TYPE_OPTIONS, "nosniff")
    }

    /// Returns a stream of server-sent events.
    pub(crate) fn event_stream(events: impl Events + 'static) -> Response {
        let mut response = Response::with_body("text/event-stream", "")
            .with_header(CACHE_CONTROL, "no-store")
            .with_header(CONNECTION, "close");
        *response.0.body_mut() = Body::Events(Box::new(events));
        response
    }

    pub(crate) fn text(text: String) -> Response {
        Response::with_body(TEXT, text)
    }

    pub(crate) fn html(page: String) -> Response {
        Response::with_body(HTML, page)
    }

    /// Returns a plain-text error response with this status and reason.
    pub(crate) fn text_error(status: u16, reason: &str) -> Response {
        Response::with_body(TEXT, reason.to_owned()).with_status(status)
    }

    /// Redirects to `address` with a slash appended. Relative links in a directory page need that trailing slash.
    pub(crate) fn redirect_with_slash(address: &str) -> Response {
        let response = Response::text_error(301, "The address must end with a slash.");
        response.with_header(LOCATION, &format!("{address}/"))
    }

    /// Returns a 405 response that lists the allowed methods.
    pub(crate) fn method_not_allowed(methods: &str) -> Response {
        let reason = format!("This address supports {methods} only.");
        Response::text_error(405, &reason).with_header(ALLOW, methods)
    }

    pub(crate) fn json(status: u16, body: &Json) -> Response {
        Response::with_body("application/json", format!("{body}\n")).with_status(status)
    }

    /// Returns a JSON error response for API clients.
    pub(crate) fn json_error(status: u16, reason: &str) -> Response {
        Response::json(status, &json!({ "error": reason }))
    }

    pub(crate) fn status(&self) -> u16 {
        self.0.status().as_u16()
    }

    pub(crate) fn with_status(mut self, status: u16) -> Response {
        *self.0.status_mut() = status.try_into().expect("the status exists");
        self
    }

    fn with_header(mut self, name: HeaderName, value: &str) -> Response {
        // The value may be a path from a client, and so may contain bytes that are invalid in a header. In that case,
        // omit the header.
        if let Ok(value) = HeaderValue::from_bytes(value.as_bytes()) {
            self.0.headers_mut().insert(name, value);
        }
        self
    }
}

/// A source of server-sent events.
pub(crate) trait Events: Send {
    /// Returns the text of the next event, or `None` after the last event. If no event is ready, returns `Pending`. The
    /// source then wakes `waker` when the next event arrives.
    fn next(&mut self, waker: &Waker) -> Poll<Option<Bytes>>;
}

/// A listening server.
pub(crate) struct Server {
    listener: TcpListener,
    runtime: Runtime,
}

impl Server {
    /// Listens on `port`, or on any free port if `port` is 0.
    ///
    /// # Errors
    ///
    /// Returns an error if the address does not exist or the port is in use.
    pub(crate) fn listen(host: &str, port: u16) -> anyhow::Result<Server> {
        let runtime = runtime::Builder::new_current_thread()
            .enable_all()
            .build()?;
        let listener = runtime
            .block_on(TcpListener::bind((host, port)))
            .with_context(|| format!("cannot listen on {host}:{port}"))?;
        Ok(Server { listener, runtime })
    }

    /// Returns the address that the server listens on.
    pub(crate) fn address(&self) -> SocketAddr {
        self.listener.local_addr().expect("the socket listens")
    }

    /// Serves requests until the program exits.
    pub(crate) fn run(&self, site: impl Site) {
        self.runtime.block_on(self.accept(Arc::new(site)));
    }

    async fn accept(&self, site: Arc<impl Site>) {
        let slots = Arc::new(Semaphore::new(connection_limit() as usize));
        while let Ok(slot) = Arc::clone(&slots).acquire_owned().await {
            let accepted = self.listener.accept().await;
            // Accepting a connection fails if no file descriptor is free. Retry, since the kernel keeps the connection
            // queued.
            let Ok(socket) = accepted.and_then(|(stream, _)| Socket::new(stream)) else {
                tokio::time::sleep(RETRY_INTERVAL).await;
                continue;
            };
            let site = Arc::clone(&site);
            tokio::spawn(async move {
                serve(socket, site).await;
                drop(slot);
            });
        }
    }
}

/// Returns the maximum number of open connections. At this limit, new clients wait until a connection closes.
/// Connections may use at most half of the process's file descriptors, because request handlers need descriptors too.
fn connection_limit() -> u64 {
    let file_limit = getrlimit(Resource::Nofile).current;
    file_limit.map_or(CONNECTIONS_MAX, |file_limit| {
        (file_limit / 2).clamp(1, CONNECTIONS_MAX)
    })
}

/// Serves the requests of one connection in order.
async fn serve(mut socket: Socket, site: Arc<impl Site>) {
    let service = service_fn(|request| respond(request, Arc::clone(&site)));
    let connection = http1::Builder::new()
        // A client may close its write half after the request, and still read the response.
        .half_close(true)
        .title_case_headers(true)
        .serve_connection(TokioIo::new(&mut socket), service);
    // Ignore any error here, and close the socket gracefully. The client may still need to read the last response.
    let _ = connection.await;
    socket.close().await;
}

/// Returns the response to a request, or an error if the site panics.
async fn respond(
    request: Request<Incoming>,
    site: Arc<impl Site>,
) -> Result<hyper::Response<Body>, JoinError> {
    let (head, body) = request.into_parts();
    let head = Request::from_parts(head, ());
    let path = match site.admit(&head) {
        Ok(path) => path.to_owned(),
        Err(rejection) => return Ok(rejection.0),
    };
    match read_body(body).await {
        Ok(body) => spawn_blocking(move || site.answer(&path, &head, &body).0).await,
        Err(rejection) => Ok(rejection.0),
    }
}

/// Reads the body of a request.
///
/// # Errors
///
/// Returns an error response if the body is too long or truncated.
async fn read_body(mut body: Incoming) -> Result<Vec<u8>, Response> {
    let too_long = || Response::json_error(413, "The body is longer than a megabyte.");
    if body.size_hint().lower() > BODY_BYTES_MAX as u64 {
        return Err(too_long());
    }
    let mut bytes = Vec::new();
    while let Some(frame) = poll_fn(|context| Pin::new(&mut body).poll_frame(context)).await {
        let frame = frame.map_err(|error| {
            Response::json_error(400, &format!("The body cannot be read: {error}"))
        })?;
        // Trailers are ignored.
        bytes.extend_from_slice(&frame.into_data().unwrap_or_default());
        if bytes.len() > BODY_BYTES_MAX {
            return Err(too_long());
        }
    }
    Ok(bytes)
}

/// The body of a response.
enum Body {
    Full(Bytes),
    Events(Box<dyn Events>),
}

impl hyper::body::Body for Body {
    type Data = Bytes;
    type Error = !;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, !>>> {
        let next = match &mut *self {
            Body::Full(bytes) if bytes.is_empty() => Poll::Ready(None),
            Body::Full(bytes) => Poll::Ready(Some(std::mem::take(bytes))),
            Body::Events(events) => events.next(context.waker()),
        };
        next.map(|next| next.map(|bytes| Ok(Frame::data(bytes))))
    }

    fn is_end_stream(&self) -> bool {
        matches!(self, Body::Full(bytes) if bytes.is_empty())
    }

    fn size_hint(&self) -> SizeHint {
        match self {
            Body::Full(bytes) => SizeHint::with_exact(bytes.len() as u64),
            Body::Events(_) => SizeHint::default(),
        }
    }
}
