//! A client's socket, with timeouts.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncWrite, AsyncWriteExt, ReadBuf, copy, sink};
use tokio::net::TcpStream;
use tokio::time::{Instant, Sleep, sleep, timeout};

/// How long a client may take to read a response, or to send its next request. The server allows only a limited number
/// of connections, so idle clients must not hold on to theirs.
const IDLE_TIMEOUT: Duration = Duration::from_secs(10);

/// How long a closing connection waits for the client to read the last response.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(2);

/// The socket of one connection. A read or write fails if it has to wait for the client, and nothing has been written
/// for `IDLE_TIMEOUT`.
pub(super) struct Socket {
    stream: TcpStream,
    idle_timer: Pin<Box<Sleep>>,
}

impl Socket {
    pub(super) fn new(stream: TcpStream) -> io::Result<Socket> {
        stream.set_nodelay(true)?;
        let idle_timer = Box::pin(sleep(IDLE_TIMEOUT));
        Ok(Socket { stream, idle_timer })
    }

    /// Closes the connection. Closing a socket with unread input could make the client lose the response, so this
    /// method first discards the remaining input for up to `CLOSE_TIMEOUT`.
    pub(super) async fn close(mut self) {
        // An error means that the client has disconnected, or that hyper has already shut the socket down.
        let _ = self.stream.shutdown().await;
        let _ = timeout(CLOSE_TIMEOUT, copy(&mut self.stream, &mut sink())).await;
    }

    /// Returns an error once the client has been idle for too long.
    fn poll_idle<T>(&mut self, context: &mut Context<'_>) -> Poll<io::Result<T>> {
        ready!(self.idle_timer.as_mut().poll(context));
        Poll::Ready(Err(io::ErrorKind::TimedOut.into()))
    }
}

impl AsyncRead for Socket {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        match Pin::new(&mut self.stream).poll_read(context, buffer) {
            Poll::Pending => self.poll_idle(context),
            ready => ready,
        }
    }
}

impl AsyncWrite for Socket {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        let result = Pin::new(&mut self.stream).poll_write(context, bytes);
        if result.is_pending() {
            return self.poll_idle(context);
        }
        let deadline = Instant::now() + IDLE_TIMEOUT;
        self.idle_timer.as_mut().reset(deadline);
        result
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(context)
    }
}
