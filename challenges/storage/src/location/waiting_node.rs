//! Stands in for a node until lin-kv has named its directory.

use std::cell::{Cell, OnceCell};
use std::time::Duration;

use glomers::{Context, Error, Node, Result};
use tokio::sync::Notify;
use tokio::time::timeout;

use super::data_dir::DataDir;
use crate::{Disk, Format};

/// How long a request waits for the directory. Maelstrom's clients give up after 5 s. A shorter wait would refuse the
/// first requests on a slow network.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(4);

const NO_DIRECTORY: &str = "this node has no data directory, and lin-kv does not answer. Outside of Maelstrom and \
    Eddy, start the node with --data-dir";

type MakeNode<N> = Box<dyn FnOnce(&Context, Box<dyn Disk>) -> Result<N>>;

/// A node that opens its disk in the background, and then passes everything on to a node of type `N`.
pub(super) struct WaitingNode<N> {
    data_dir: DataDir,
    format: Format,
    make_node: Cell<Option<MakeNode<N>>>,
    node: OnceCell<N>,
    request_arrived: Notify,
    node_created: Notify,
}

impl<N: Node> WaitingNode<N> {
    pub(super) fn new(data_dir: DataDir, format: Format, make_node: MakeNode<N>) -> Self {
        Self {
            data_dir,
            format,
            make_node: Cell::new(Some(make_node)),
            node: OnceCell::new(),
            request_arrived: Notify::new(),
            node_created: Notify::new(),
        }
    }

    async fn create_node(&self, cx: &Context) -> Result<N> {
        if cx.peers().is_empty() {
            // `wait_for_cluster` would not wait, but only a request shows that Maelstrom's services are running.
            self.request_arrived.notified().await;
        }
        cx.wait_for_cluster().await;
        let disk = self.data_dir.open_temporary(cx, self.format).await?;
        let make_node = self.make_node.take().expect("a node is created once");
        make_node(cx, disk.into())
    }
}

impl<N: Node> Node for WaitingNode<N> {
    type Request = N::Request;
    type Reply = N::Reply;

    async fn handle(&self, request: N::Request, cx: &Context) -> Result<N::Reply> {
        if self.node.get().is_none() {
            self.request_arrived.notify_one();
            let _ = timeout(REQUEST_TIMEOUT, self.node_created.notified()).await;
        }
        match self.node.get() {
            Some(node) => node.handle(request, cx).await,
            None => Err(Error::temporarily_unavailable(NO_DIRECTORY)),
        }
    }

    async fn background(&self, cx: &Context) {
        match self.create_node(cx).await {
            Ok(node) => {
                let node = self.node.get_or_init(|| node);
                self.node_created.notify_waiters();
                node.background(cx).await;
            }
            Err(error) => cx.fail(error),
        }
    }
}
