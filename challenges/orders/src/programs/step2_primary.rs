//! Step 2: primary-backup replication. The oldest live node is the primary, and sends each request to all other nodes.
//!
//! **Wrong** during a partition: each side has its own primary, and both can sell the same item. A backup also never
//! catches up on requests that it has missed.

use std::collections::{BTreeMap, BTreeSet};

use glomers::prelude::*;

/// The time between heartbeats.
const HEARTBEAT_INTERVAL: Duration = Duration::from_millis(400);

/// A node is suspected after this much silence, which is long enough for one lost heartbeat.
const SUSPECT_AFTER: Duration = Duration::from_millis(1000);

/// How long the primary waits for a backup. A node that has forwarded the request waits 1 s, so this must be less.
const BACKUP_TIMEOUT: Duration = Duration::from_millis(250);

/// A product, and how many of it an order asks for.
type Line = (String, u32);

#[derive(Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Request {
    Restock {
        restock: String,
        product: String,
        quantity: u32,
    },
    Order {
        order: String,
        lines: Vec<Line>,
    },
    Pay {
        order: String,
        payment: String,
    },
    Status {
        order: String,
    },
    Stock {
        product: String,
    },
    Statistics {
        product: String,
    },
}

#[derive(Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Reply {
    RestockOk,
    OrderOk {
        status: OrderStatus,
    },
    PayOk {
        status: PaymentStatus,
    },
    StatusOk {
        status: OrderStatus,
        payment: Option<String>,
    },
    StockOk {
        stock: u64,
    },
    StatisticsOk {
        orders: u64,
        sold: u64,
    },
}

#[derive(Clone, Copy, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum OrderStatus {
    #[default]
    Unknown,
    Accepted,
    Rejected,
    Paid,
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum PaymentStatus {
    Held,
    Paid,
    Refunded,
}

/// Anything that a node can receive. If `type` is neither of the first two, serde tries a client's request.
#[derive(Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Message {
    Heartbeat {
        started_at: u64,
    },
    Replicate {
        request: Request,
    },
    #[serde(untagged)]
    Client(Request),
}

/// A peer's latest heartbeat.
struct Peer {
    started_at: u64,
    heard_at: Instant,
}

pub struct MyNode {
    shop: RefCell<Shop>,
    /// When this node started, in milliseconds since the Unix epoch.
    started_at: u64,
    /// When this node will have heard from every live peer.
    ready_at: Instant,
    peers: RefCell<BTreeMap<NodeId, Peer>>,
}

impl Node for MyNode {
    type Request = Message;
    type Reply = Option<Reply>;

    async fn handle(&self, message: Message, cx: &Context) -> Result<Option<Reply>> {
        Ok(match message {
            Message::Client(request) => Some(self.serve(request, cx).await?),
            Message::Replicate { request } => {
                cx.refuse_clients()?; // Fails unless the sender is a node.
                Some(self.shop.borrow_mut().apply(request))
            }
            Message::Heartbeat { started_at } => {
                cx.refuse_clients()?;
                let peer = Peer {
                    started_at,
                    heard_at: Instant::now(),
                };
                self.peers.borrow_mut().insert(cx.sender().into(), peer);
                None
            }
        })
    }

    async fn background(&self, cx: &Context) {
        let started_at = self.started_at;
        loop {
            for peer in cx.peers() {
                cx.send(peer, &Message::Heartbeat { started_at });
            }
            cx.sleep(HEARTBEAT_INTERVAL).await;
        }
    }
}

impl MyNode {
    pub fn new(cx: &Context) -> Self {
        Self {
            shop: RefCell::default(),
            started_at: cx.wall_clock().as_millis() as u64,
            ready_at: Instant::now() + SUSPECT_AFTER,
            peers: RefCell::default(),
        }
    }

    /// Returns the start time and the ID of each peer that is not suspected.
    fn live_peers(&self) -> Vec<(u64, NodeId)> {
        self.peers
            .borrow()
            .iter()
            .filter(|(_, peer)| peer.heard_at.elapsed() < SUSPECT_AFTER)
            .map(|(id, peer)| (peer.started_at, id.clone()))
            .collect()
    }

    /// Returns the oldest live node, or `None` if this node has only just started. The lower ID breaks a tie.
    pub fn primary(&self, cx: &Context) -> Option<NodeId> {
        if Instant::now() < self.ready_at {
            return None;
        }
        let this_node = (self.started_at, cx.id().into());
        let (_, oldest) = self.live_peers().into_iter().fold(this_node, Ord::min);
        Some(oldest)
    }

    /// Forwards a request to the primary. The primary applies it, and waits until its backups have done so too.
    async fn serve(&self, request: Request, cx: &Context) -> Result<Reply> {
        let Some(primary) = self.primary(cx) else {
            return Err(Error::temporarily_unavailable("no primary yet"));
        };
        if *primary != *cx.id() {
            return cx.call(&primary, &request).await;
        }
        let message = json!({"type": "replicate", "request": request});
        let calls: Vec<glomers::Call<Reply>> = self
            .live_peers()
            .iter()
            .map(|(_, backup)| cx.call_within(BACKUP_TIMEOUT, backup, &message))
            .collect();
        let reply = self.shop.borrow_mut().apply(request);
        for call in calls {
            // A backup that does not answer is presumed dead, and must not hold up the shop.
            let _ = call.await;
        }
        Ok(reply)
    }
}

/// The state machine. It uses no clock, randomness or messages, so its state depends only on the requests.
#[derive(Default)]
struct Shop {
    products: BTreeMap<String, Product>,
    orders: BTreeMap<String, Order>,
    /// The IDs of all restocks so far.
    restocks: BTreeSet<String>,
}

#[derive(Clone, Copy, Default)]
struct Product {
    stock: u64,
    sold: u64,
    /// The number of accepted orders that include this product.
    orders: u64,
}

#[derive(Clone, Default)]
struct Order {
    /// `Unknown` until the order is placed, and then `Accepted` or `Rejected` for good.
    decision: OrderStatus,
    /// The ID of the first payment, which may arrive before the order.
    payment: Option<String>,
}

impl Shop {
    fn apply(&mut self, request: Request) -> Reply {
        match request {
            Request::Restock {
                restock,
                product,
                quantity,
            } => {
                if self.restocks.insert(restock) {
                    self.products.entry(product).or_default().stock += u64::from(quantity);
                }
                Reply::RestockOk
            }
            Request::Order { order, lines } => Reply::OrderOk {
                status: self.place(order, lines),
            },
            Request::Pay { order, payment } => Reply::PayOk {
                status: self.pay(order, payment),
            },
            Request::Status { order } => self.status(&order),
            Request::Stock { product } => Reply::StockOk {
                stock: self.product(&product).stock,
            },
            Request::Statistics { product } => {
                let Product { orders, sold, .. } = self.product(&product);
                Reply::StatisticsOk { orders, sold }
            }
        }
    }

    /// Decides an order. A retry gets the stored decision, and has no effect.
    fn place(&mut self, id: String, lines: Vec<Line>) -> OrderStatus {
        let mut order = self.order(&id);
        if order.decision == OrderStatus::Unknown {
            order.decision = self.sell(lines);
        }
        let decision = order.decision;
        self.orders.insert(id, order);
        decision
    }

    /// Sells all lines of an order, or none.
    fn sell(&mut self, lines: Vec<Line>) -> OrderStatus {
        // Two lines may name the same product, and the stock must cover their sum.
        let mut quantities = BTreeMap::<String, u64>::new();
        for (name, quantity) in lines {
            *quantities.entry(name).or_default() += u64::from(quantity);
        }
        let is_in_stock = quantities
            .iter()
            .all(|(name, quantity)| self.product(name).stock >= *quantity);
        if !is_in_stock {
            return OrderStatus::Rejected;
        }
        for (name, quantity) in quantities {
            let product = self.products.entry(name).or_default();
            product.stock -= quantity;
            product.sold += quantity;
            product.orders += 1;
        }
        OrderStatus::Accepted
    }

    /// Takes a payment. Only an order's first payment can pay for it.
    fn pay(&mut self, id: String, payment: String) -> PaymentStatus {
        let order = self.orders.entry(id).or_default();
        let is_first = *order.payment.get_or_insert(payment.clone()) == payment;
        match order.decision {
            OrderStatus::Unknown => PaymentStatus::Held,
            OrderStatus::Accepted if is_first => PaymentStatus::Paid,
            _ => PaymentStatus::Refunded,
        }
    }

    /// Reports an order's status. An order is paid once it has been accepted and has a payment, in either order.
    fn status(&self, id: &str) -> Reply {
        let Order { decision, payment } = self.order(id);
        let (status, payment) = match (decision, payment) {
            (OrderStatus::Accepted, Some(payment)) => (OrderStatus::Paid, Some(payment)),
            _ => (decision, None),
        };
        Reply::StatusOk { status, payment }
    }

    fn product(&self, name: &str) -> Product {
        self.products.get(name).copied().unwrap_or_default()
    }

    fn order(&self, id: &str) -> Order {
        self.orders.get(id).cloned().unwrap_or_default()
    }
}
