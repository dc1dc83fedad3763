//! An adapter that lets hyper use a blocking socket. Each connection runs on its own thread.

use std::cell::Cell;
use std::io::{self, Read, Write};
use std::net::{Shutdown, TcpStream};
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll, Wake, Waker};
use std::thread::{self, Thread};
use std::time::{Duration, Instant};

use hyper::rt::ReadBufCursor;

/// How long a client may take to read a response, or to send its next request. The server allows only a limited number
/// of connections, so idle clients must not hold on to theirs.
const IDLE_TIMEOUT: Duration = Duration::from_secs(10);

/// How long a closing connection waits for the client to read the last response.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(2);

/// The number of bytes that are read at a time.
const CHUNK_BYTES: usize = 8192;

/// The socket of one connection. Only that connection's thread uses it.
pub(super) struct Socket {
    stream: TcpStream,
    /// The time of the last write to the client.
    last_write_at: Cell<Instant>,
    /// Whether hyper is waiting for more data from the client.
    wants_read: Cell<bool>,
    /// Whether a read would return data or end-of-file without blocking.
    is_readable: Cell<bool>,
}

impl Socket {
    pub fn new(stream: TcpStream) -> io::Result<Socket> {
        stream.set_nodelay(true)?;
        stream.set_write_timeout(Some(IDLE_TIMEOUT))?;
        Ok(Socket {
            stream,
            last_write_at: Cell::new(now()),
            wants_read: Cell::new(false),
            is_readable: Cell::new(false),
        })
    }

    /// Polls hyper's `connection` future until it completes. Blocks the thread whenever the future cannot make
    /// progress.
    ///
    /// # Errors
    ///
    /// Returns an error if the client has disconnected or has been idle for too long.
    pub fn drive(&self, mut connection: Pin<&mut impl Future>) -> io::Result<()> {
        let thread_waker = Arc::new(ThreadWaker {
            thread: thread::current(),
            was_woken: AtomicBool::new(false),
        });
        let waker = Waker::from(Arc::clone(&thread_waker));
        let mut context = Context::from_waker(&waker);
        loop {
            self.wants_read.set(false);
            if connection.as_mut().poll(&mut context).is_ready() {
                return Ok(());
            }
            if thread_waker.was_woken.swap(false, Ordering::SeqCst) {
                continue;
            }
            if self.wants_read.get() {
                self.set_read_deadline(self.last_write_at.get() + IDLE_TIMEOUT)?;
                self.stream.peek(&mut [0])?;
                self.is_readable.set(true);
            } else {
                // The future is not waiting for input, so sleep until another thread calls the waker.
                thread::park();
            }
        }
    }

    /// Closes the connection. Closing a socket with unread input could make the client lose the response, so this
    /// method first discards the remaining input for up to `CLOSE_TIMEOUT`.
    ///
    /// # Errors
    ///
    /// Returns an error if the client has disconnected, or does not close its side of the connection before the
    /// timeout.
    pub fn close(&self) -> io::Result<()> {
        let deadline = now() + CLOSE_TIMEOUT;
        self.stream.shutdown(Shutdown::Write)?;
        loop {
            self.set_read_deadline(deadline)?;
            if (&self.stream).read(&mut [0; CHUNK_BYTES])? == 0 {
                return Ok(());
            }
        }
    }

    /// Sets the deadline for reads. Fails if the deadline has passed: the time left is then zero, which
    /// `set_read_timeout` rejects.
    fn set_read_deadline(&self, deadline: Instant) -> io::Result<()> {
        let time_left = deadline.saturating_duration_since(now());
        self.stream.set_read_timeout(Some(time_left))
    }
}

/// Wakes the thread of a connection.
struct ThreadWaker {
    thread: Thread,
    was_woken: AtomicBool,
}

impl Wake for ThreadWaker {
    fn wake(self: Arc<ThreadWaker>) {
        self.was_woken.store(true, Ordering::SeqCst);
        self.thread.unpark();
    }
}

impl hyper::rt::Read for &Socket {
    /// Returns `Pending` instead of blocking, which gives hyper a chance to write its buffered output. `Socket::drive`
    /// then waits for input.
    fn poll_read(
        self: Pin<&mut Self>,
        _: &mut Context<'_>,
        mut buffer: ReadBufCursor<'_>,
    ) -> Poll<io::Result<()>> {
        if !self.is_readable.take() {
            self.wants_read.set(true);
            return Poll::Pending;
        }
        let mut bytes = [0; CHUNK_BYTES];
        let capacity = buffer.remaining().min(CHUNK_BYTES);
        let result = (&self.stream).read(&mut bytes[..capacity]);
        Poll::Ready(result.map(|count| buffer.put_slice(&bytes[..count])))
    }
}

impl hyper::rt::Write for &Socket {
    fn poll_write(
        self: Pin<&mut Self>,
        _: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        let result = (&self.stream).write(bytes);
        self.last_write_at.set(now());
        Poll::Ready(result)
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(self.stream.shutdown(Shutdown::Write))
    }
}

#[expect(clippy::disallowed_methods, reason = "socket timeouts use real time")]
fn now() -> Instant {
    Instant::now()
}
