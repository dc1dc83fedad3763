//! The event loop, which moves lines between a node's link and its server.

use std::future::pending;
use std::io::{self, Write};
use std::rc::Rc;
use std::time::Duration;

use tokio::sync::oneshot;
use tokio::task::yield_now;
use tokio::time::{Instant, sleep_until};

use super::{MakeNode, Server, erase_node_type};
use crate::diagnostics::backlog::Backlog;
use crate::disk::{Disks, OpenDisk};
use crate::host::Host;
use crate::inbox::{Inbox, Recycler, Setup};
use crate::link::BATCH_BYTES;
use crate::{Context, Error, IntoNode, Link, Seams};

/// How long handlers may run after the end of the input. Maelstrom's clients wait no longer.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(5);

/// Runs a node on a link until its input has ended and its handlers have finished.
///
/// `make` creates the node when `init` arrives. Dropping the future kills the node and its tasks.
///
/// The future must run inside tokio's `LocalRuntime` or `LocalSet`. It starts no thread and uses
/// tokio's clock, so the node is deterministic if that clock is paused and the seed is fixed. The
/// node has an empty simulated disk, unless [`Disks::give_to`] gives it one that outlives it.
///
/// # Errors
///
/// Returns an error if the node calls [`Context::fail`], or if a write to the link or the disk
/// fails. A link that the other side has closed is not an error.
pub async fn serve<M: IntoNode>(
    link: Link,
    seams: Seams,
    make: impl FnOnce(&Context) -> M,
) -> anyhow::Result<()> {
    let open_disk = Disks::default().into_seam();
    serve_erased(link, seams, open_disk, erase_node_type(make), None).await
}

/// Runs a node like [`serve`], and sends each processed batch to `recycler` for reuse.
pub(crate) async fn serve_erased(
    link: Link,
    seams: Seams,
    open_disk: OpenDisk,
    make_node: MakeNode<'_>,
    recycler: Option<Recycler>,
) -> anyhow::Result<()> {
    let (error_sender, fatal_error) = oneshot::channel();
    let host = Rc::new(Host::new(seams, open_disk, error_sender));
    let inbox = Inbox::new(link.inbound, recycler);
    let server = Server::new(host, make_node);
    match event_loop(server, inbox, link.outbound, fatal_error).await {
        Ok(()) => Ok(()),
        Err(Failure::Node(error)) => Err(error.into()),
        Err(Failure::Link(error)) if error.kind() == io::ErrorKind::BrokenPipe => Ok(()),
        Err(Failure::Link(error)) => Err(anyhow::Error::new(error).context("writing messages")),
    }
}

/// The reason why the event loop has ended before its input.
enum Failure {
    Node(Error),
    Link(io::Error),
}

async fn event_loop(
    mut server: Server<'_>,
    mut inbox: Inbox,
    mut output: Box<dyn Write>,
    mut fatal_error: oneshot::Receiver<Error>,
) -> Result<(), Failure> {
    let host = Rc::clone(&server.host);
    let outbox = &host.outbox;

    // Any of these lines may create the node, whose constructor may need the lines after it.
    while server.awaits_init()
        && let Some(line) = inbox.next_line().await
    {
        host.setup.replace(Some(Setup {
            inbox,
            unanswered_init: Some(line.clone()),
        }));
        server.receive_batch(&line);
        inbox = host
            .setup
            .take()
            .expect("a constructor only borrows the setup")
            .inbox;
        flush(&host, &mut output).await?;
    }
    server.receive_batch(&inbox.take_lines());

    let backlog = Backlog::new("batches of input not yet read");
    let mut bytes_since_flush = 0;
    let mut shutdown_deadline = None;
    let outcome = loop {
        tokio::select! {
            // A fixed order keeps simulations deterministic. Input comes before output, so that the
            // replies to a burst of requests share one sync and one write.
            biased;

            Ok(error) = &mut fatal_error => break Err(Failure::Node(error)),
            batch = inbox.batches.recv(), if shutdown_deadline.is_none() => {
                let Some(batch) = batch else {
                    shutdown_deadline = Some(Instant::now() + SHUTDOWN_TIMEOUT);
                    continue;
                };
                backlog.observe(inbox.batches.len(), |line| host.log(line));
                outbox.cancel_wakeup();
                server.receive_batch(&batch);
                bytes_since_flush += batch.len();
                inbox.recycle(batch);

                // A steady stream of input must not starve the output, the disk or the node's tasks.
                if bytes_since_flush >= BATCH_BYTES
                    || outbox.len() >= BATCH_BYTES
                    || host.journal.is_due()
                {
                    bytes_since_flush = 0;
                    flush(&host, &mut output).await?;
                    yield_now().await;
                }
            }
            finished = server.handlers.running.join_next(), if shutdown_deadline.is_some() => {
                if finished.is_none() {
                    break Ok(());
                }
            }
            () = wait_until(shutdown_deadline) => {
                let unfinished = server.handlers.running.len();
                host.log(&format!("abandoned {unfinished} unfinished requests"));
                break Ok(());
            }
            () = outbox.wait_for_message() => {
                bytes_since_flush = 0;
                flush(&host, &mut output).await?;
            }
            () = host.journal.wait_until_due(), if host.journal.is_open() => {
                flush(&host, &mut output).await?;
            }
        }
    };
    // The last records of a node that has failed are suspect, and needed only by its last messages.
    if outcome.is_ok() || outbox.len() > 0 {
        flush(&host, &mut output).await?;
    }
    outcome
}

/// Syncs the journal, and then writes the outbox. No message leaves a running node in any other
/// way, so none can get ahead of a record.
async fn flush(host: &Host, output: &mut dyn Write) -> Result<(), Failure> {
    // Tasks go on during a simulated sync. Their messages wait for the next one, as their records do.
    let length = host.outbox.len();
    host.journal.sync().await.map_err(Failure::Node)?;
    host.outbox.flush(length, output).map_err(Failure::Link)
}

/// Waits until the deadline, or forever if there is none.
async fn wait_until(deadline: Option<Instant>) {
    match deadline {
        Some(deadline) => sleep_until(deadline).await,
        None => pending().await,
    }
}
