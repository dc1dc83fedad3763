//! Step 1: the first node holds the whole shop, and the other nodes forward their requests to it.
//!
//! **Wrong** if that node crashes: the shop is closed while it is down, and empty when it restarts.

use std::collections::{BTreeMap, BTreeSet};

use glomers::prelude::*;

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

#[derive(Default)]
pub struct MyNode {
    shop: RefCell<Shop>,
}

impl Node for MyNode {
    type Request = Request;
    type Reply = Reply;

    async fn handle(&self, request: Request, cx: &Context) -> Result<Reply> {
        let owner = &cx.nodes()[0];
        if **owner == *cx.id() {
            Ok(self.shop.borrow_mut().apply(request))
        } else {
            cx.call(owner, &request).await
        }
    }
}

impl MyNode {
    pub fn new(_: &Context) -> Self {
        Self::default()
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
