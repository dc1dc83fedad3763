//! The stream of server-sent events for the browser pages that show a run in progress. Each page has its own *reader*.
//! An event is serialized once, and all readers share the bytes.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard};
use std::task::{Poll, Waker};

use crate::http::{Bytes, Events};

/// The maximum number of buffered events. The server sends 10 events per second, so a page misses events if it falls
/// more than 30 seconds behind.
const BUFFERED_EVENTS_MAX: usize = 300;

#[derive(Default)]
struct EventBuffer {
    events: VecDeque<Bytes>,
    /// The ID of the oldest buffered event.
    first_id: u64,
    reader_count: usize,
    wakers: Vec<Waker>,
    is_closed: bool,
}

impl EventBuffer {
    /// Returns the ID of the next event.
    fn next_id(&self) -> u64 {
        self.first_id + self.events.len() as u64
    }
}

/// A buffer of the most recent events, shared by all readers.
#[derive(Default)]
pub(super) struct Stream(Mutex<EventBuffer>);

impl Stream {
    fn lock(&self) -> MutexGuard<'_, EventBuffer> {
        self.0.lock().expect("reading a stream does not panic")
    }

    pub(super) fn has_readers(&self) -> bool {
        self.lock().reader_count > 0
    }

    /// Appends an event. `payload` must be JSON without line breaks.
    pub(super) fn push(&self, payload: &str) {
        let mut buffer = self.lock();
        let event = format!("id: {}\ndata: {payload}\n\n", buffer.next_id());
        buffer.events.push_back(event.into());
        if buffer.events.len() > BUFFERED_EVENTS_MAX {
            buffer.events.pop_front();
            buffer.first_id += 1;
        }
        buffer.wakers.drain(..).for_each(Waker::wake);
    }

    /// Closes the stream. Readers still receive the buffered events.
    pub(super) fn close(&self) {
        let mut buffer = self.lock();
        buffer.is_closed = true;
        buffer.wakers.drain(..).for_each(Waker::wake);
    }

    /// Returns a reader that resumes after the event `last_id`. If `last_id` is `None`, the reader receives only future
    /// events, or else the final event.
    pub(super) fn subscribe(self: &Arc<Stream>, last_id: Option<u64>) -> Reader {
        let mut buffer = self.lock();
        buffer.reader_count += 1;
        let first_id = buffer.next_id().saturating_sub(buffer.is_closed.into());
        let next_id = last_id.map_or(first_id, |last_id| {
            last_id.saturating_add(1).min(buffer.next_id())
        });
        drop(buffer);
        Reader {
            stream: Arc::clone(self),
            next_id,
        }
    }
}

/// One browser page's position in the stream.
pub(super) struct Reader {
    stream: Arc<Stream>,
    next_id: u64,
}

impl Events for Reader {
    fn next(&mut self, waker: &Waker) -> Poll<Option<Bytes>> {
        let mut buffer = self.stream.lock();
        self.next_id = self.next_id.max(buffer.first_id);
        let event = buffer.events.get((self.next_id - buffer.first_id) as usize);
        if let Some(event) = event.cloned() {
            self.next_id += 1;
            return Poll::Ready(Some(event));
        }
        if buffer.is_closed {
            return Poll::Ready(None);
        }
        buffer.wakers.push(waker.clone());
        Poll::Pending
    }
}

impl Drop for Reader {
    fn drop(&mut self) {
        self.stream.lock().reader_count -= 1;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn new_reader_resumes_after_last_event_id() {
        let stream = Arc::new(Stream::default());
        let read = |reader: &mut Reader| match reader.next(Waker::noop()) {
            Poll::Ready(event) => event.map(|event| String::from_utf8(event.to_vec()).unwrap()),
            Poll::Pending => Some("nothing yet".to_owned()),
        };
        let mut first_reader = stream.subscribe(None);
        stream.push("1");
        assert_eq!(read(&mut first_reader).unwrap(), "id: 0\ndata: 1\n\n");
        drop(first_reader);
        assert!(!stream.has_readers());
        stream.push("2");
        let mut resumed_reader = stream.subscribe(Some(0));
        let mut fresh_reader = stream.subscribe(None);
        assert_eq!(read(&mut resumed_reader).unwrap(), "id: 1\ndata: 2\n\n");
        assert_eq!(read(&mut fresh_reader).unwrap(), "nothing yet");
        stream.close();
        assert_eq!(
            [read(&mut resumed_reader), read(&mut fresh_reader)],
            [None, None]
        );
    }
}
