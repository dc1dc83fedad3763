//! Starts a node. It reads its disk, registers a new incarnation, and only then starts its broker.

use glomers::prelude::*;
use tokio::sync::Notify;
use tokio::time::{Instant, sleep};

use crate::Settings;
use crate::hardened::Kafka;
use crate::hardened::broker::Broker;
use crate::hardened::disk::registration::Registration;
use crate::hardened::disk::{self, Record};
use crate::hardened::node::throttle::Throttle;

/// How long a node waits before it retries a failed registration. On every start, a node registers in lin-kv to get a
/// new incarnation number.
const REGISTRATION_RETRY_DELAY: Duration = Duration::from_secs(1);

impl Kafka {
    /// Creates a node with the journals on its disk.
    pub(crate) fn open(cx: &Context, settings: Settings) -> Result<Self> {
        let nodes = cx.nodes();
        settings
            .check(nodes.len())
            .map_err(Error::malformed_request)?;
        let own_index = cx
            .index_of(cx.id())
            .expect("the node list contains this node");
        let mut broker = Broker::new(own_index, nodes.len(), settings);
        let is_single_node = nodes.len() == 1;
        let registrar = disk::recover(cx, &mut broker)?;
        let node = Self {
            broker: RefCell::new(broker),
            registrar,
            change_count: Cell::new(0),
            start_signal: Notify::new(),
            timer_signal: Notify::new(),
            timer_deadline: Cell::new(None),
            proposal_signal: Notify::new(),
            report_throttle: RefCell::new(Throttle::new(Instant::now())),
        };
        if is_single_node {
            // Without peers, the disk alone can number the incarnations.
            node.start_broker(node.registrar.next_on_disk(), cx);
        }
        Ok(node)
    }

    /// Registers this incarnation and starts the broker.
    pub(crate) async fn start(&self, cx: &Context) {
        let records = self.broker.borrow().records();
        // With fewer peers, this node could commit nothing anyway. More may be down for good.
        let min_witnesses = self.broker.borrow().min_in_sync - 1;
        let registration = loop {
            match self.registrar.register(cx, &records, min_witnesses).await {
                Ok(registration) => break registration,
                Err(e) => cx.log(&format!("lin-kv cannot register this incarnation: {e}")),
            }
            sleep(REGISTRATION_RETRY_DELAY).await;
        };
        self.start_broker(registration, cx);
    }

    fn start_broker(&self, registration: Registration, cx: &Context) {
        cx.store(&Record::Registration(registration));
        self.broker.borrow_mut().start(registration, Instant::now());
        self.start_signal.notify_waiters();
        self.flush_output(cx);
    }

    pub(crate) async fn wait_for_start(&self) {
        // No other task can run between the check and the start of the wait, so the notification cannot be missed.
        if !self.broker.borrow().is_started() {
            self.start_signal.notified().await;
        }
    }
}
