//! Tests the effect of each command on a shard, and checks that commands are idempotent.
//!
//! An order goes through a two-phase commit. Each shard reserves the items for its part of the order, and then
//! *settles* that part by selling or releasing the items. Finally, the order's *home* shard records the decision. An
//! order is *open* at a shard until the shard has finished its share of these steps.

use std::collections::BTreeMap;

use eddy_harness::seed::Seed;
use rand::RngExt;
use test_support::seeds::seeds;

use super::*;

/// Returns an order for product `p`. `order` is the order's ID, and `home` is the shard that stores its decision. Each
/// pair in `parts` is a shard and the quantity to take from that shard.
fn order_form(order: &str, home: ShardId, parts: &[(ShardId, u64)]) -> Rc<OrderForm> {
    let part = |(shard, quantity): &(ShardId, u64)| (*shard, [("p".to_owned(), *quantity)].into());
    Rc::new(OrderForm {
        order: order.to_owned(),
        home,
        parts: parts.iter().map(part).collect(),
    })
}

/// Creates a shard with ID 1, and stocks it with `quantity` items of product `p`.
fn shard_with_stock(quantity: u64) -> Shard {
    let mut shard = Shard::new(1);
    restock(&mut shard, "r0", quantity);
    shard
}

fn restock(shard: &mut Shard, restock_id: &str, quantity: u64) {
    shard.apply(&Command::Restock {
        restock: restock_id.to_owned(),
        product: "p".to_owned(),
        quantity,
    });
}

/// Reserves items in shard 1 for an order that spans shards 1 and 2. The order's home is shard 0. Returns whether the
/// reservation succeeded.
fn reserve(shard: &mut Shard, order: &str, quantity: u64) -> bool {
    let form = order_form(order, 0, &[(1, quantity), (2, 1)]);
    shard.apply(&Command::Reserve(form)) == Output::Reserved(true)
}

/// Sells the reserved items if `accepted` is true, and releases them otherwise.
fn settle(shard: &mut Shard, order: &str, accepted: bool) {
    let order = order.into();
    shard.apply(&Command::Settle { order, accepted });
}

/// Records whether the order is accepted. `shard` must be the order's home.
fn decide(shard: &mut Shard, order: &str, accepted: bool) {
    let order = order.into();
    shard.apply(&Command::Decide { order, accepted });
}

/// Pays for order `o`. `payment` is the ID of the payment.
fn pay(shard: &mut Shard, payment: &str) -> Output {
    shard.apply(&Command::Pay {
        order: "o".into(),
        payment: payment.into(),
    })
}

#[test]
fn restock_is_idempotent() {
    let mut shard = shard_with_stock(0);
    restock(&mut shard, "r1", 5);
    restock(&mut shard, "r1", 5);
    assert_eq!(shard.product("p").stock, 5);
}

#[test]
fn reserved_items_count_as_stock_but_are_unavailable() {
    let mut shard = shard_with_stock(5);
    assert!(reserve(&mut shard, "o1", 3));
    assert_eq!(shard.product("p").stock, 5);
    assert!(!reserve(&mut shard, "o2", 3));
    settle(&mut shard, "o1", true);
    settle(&mut shard, "o1", true);
    let product = shard.product("p");
    assert_eq!((product.stock, product.reserved), (2, 0));
    assert_eq!((product.orders, product.sold), (1, 3));
}

#[test]
fn released_items_can_be_reserved_again() {
    let mut shard = shard_with_stock(5);
    assert!(reserve(&mut shard, "o1", 3));
    settle(&mut shard, "o1", false);
    settle(&mut shard, "o1", false);
    assert!(!reserve(&mut shard, "o1", 3), "the release is final");
    assert!(reserve(&mut shard, "o2", 5));
}

#[test]
fn refused_reservation_stays_refused_after_restock() {
    let mut shard = shard_with_stock(0);
    assert!(!reserve(&mut shard, "o1", 3));
    restock(&mut shard, "r1", 5);
    assert!(!reserve(&mut shard, "o1", 3));
}

#[test]
fn late_reservation_is_refused_after_release() {
    let mut shard = shard_with_stock(5);
    settle(&mut shard, "o1", false);
    assert!(!reserve(&mut shard, "o1", 3));
    assert_eq!(shard.product("p").reserved, 0);
}

#[test]
fn reserved_order_stays_open_until_it_is_settled() {
    let mut shard = shard_with_stock(5);
    reserve(&mut shard, "o1", 3);
    assert!(shard.open_order("o1").is_some());
    settle(&mut shard, "o1", true);
    assert!(shard.open_order("o1").is_none());
    assert_eq!(shard.order("o1"), None, "another shard is the order's home");
}

#[test]
fn single_shard_order_takes_stock_before_it_is_settled() {
    let mut shard = shard_with_stock(2);
    let form = order_form("o1", 0, &[(1, 2)]);
    for _ in 0..2 {
        let output = shard.apply(&Command::Reserve(Rc::clone(&form)));
        assert_eq!(output, Output::Reserved(true));
        assert_eq!(shard.product("p").stock, 0);
        assert!(shard.open_order("o1").is_some());
    }
    settle(&mut shard, "o1", true);
    assert_eq!(shard.open_orders().count(), 0);
    assert_eq!(shard.product("p").sold, 2);
}

#[test]
fn order_is_decided_in_one_command_if_its_home_shard_has_all_its_products() {
    let mut shard = shard_with_stock(2);
    for (order, accepted) in [("o1", true), ("o2", false), ("o1", true)] {
        let output = shard.apply(&Command::Begin(order_form(order, 1, &[(1, 2)])));
        assert_eq!(output, Output::Decided(accepted));
    }
    assert_eq!(shard.product("p").stock, 0);
    assert_eq!(shard.open_orders().count(), 0);
}

#[test]
fn home_shard_keeps_order_open_until_it_is_decided() {
    let mut shard = shard_with_stock(5);
    let form = order_form("o", 1, &[(1, 3), (2, 1)]);
    let begin = Command::Begin(form);
    assert_eq!(shard.apply(&begin), Output::Reserved(true));
    settle(&mut shard, "o", true);
    assert!(shard.open_order("o").is_some());
    assert_eq!(shard.apply(&begin), Output::Reserved(true));
    decide(&mut shard, "o", true);
    assert!(shard.open_order("o").is_none());
    assert_eq!(shard.apply(&begin), Output::Decided(true));
    let product = shard.product("p");
    assert_eq!((product.stock, product.reserved), (2, 0));
}

/// If a payment arrives before its order, the shard *holds* the payment. Here, two payments are held. Once the order is
/// accepted, the first payment is applied and the second is refunded.
#[test]
fn first_held_payment_is_applied_after_acceptance() {
    let mut shard = Shard::new(1);
    assert_eq!(pay(&mut shard, "y1"), Output::Payment(PaymentStatus::Held));
    assert_eq!(pay(&mut shard, "y2"), Output::Payment(PaymentStatus::Held));
    shard.apply(&Command::Begin(order_form("o", 1, &[(2, 1)])));
    assert_eq!(pay(&mut shard, "y1"), Output::Undecided);
    decide(&mut shard, "o", true);
    // The first decision is final, so the following rejection has no effect.
    decide(&mut shard, "o", false);
    assert_eq!(pay(&mut shard, "y1"), Output::Payment(PaymentStatus::Paid));
    let refunded = Output::Payment(PaymentStatus::Refunded);
    assert_eq!(pay(&mut shard, "y2"), refunded);
}

/// Generates a random command with IDs from a small set. A sequence of such commands may violate the two-phase commit
/// protocol.
fn random_command(rng: &mut impl rand::Rng) -> Command {
    let mut id = |kind: char, count: u32| format!("{kind}{}", rng.random_range(0..count));
    let order = id('o', 12);
    let payment = id('y', 3);
    let restock = id('r', 12);
    let order_number: u64 = order[1..].parse().expect("a number");
    // The same order ID must always have the same parts.
    let parts = match order_number % 3 {
        0 => vec![(1, 1 + order_number % 2)],
        1 => vec![(1, 1), (2, 1)],
        _ => vec![(2, 1)],
    };
    let home = 1 + (order_number % 2) as ShardId;
    let accepted = rng.random_bool(0.7);
    match rng.random_range(0..6) {
        0 => Command::Restock {
            restock,
            product: "p".into(),
            quantity: 1,
        },
        1 => Command::Begin(order_form(&order, home, &parts)),
        2 => Command::Reserve(order_form(&order, home, &parts)),
        3 => Command::Settle { order, accepted },
        4 => Command::Decide { order, accepted },
        _ => Command::Pay { order, payment },
    }
}

/// A shard stores the outcomes of commands in records. A record is *closed* unless it belongs to an open order. Closed
/// records can be evicted from memory and restored on demand. Evicting them at random must not change any outcome.
#[test]
fn eviction_does_not_change_outcomes() {
    for seed in seeds(50) {
        let mut rng = Seed(seed).stream("commands");
        let mut reference_shard = shard_with_stock(3);
        let mut evicting_shard = shard_with_stock(3);
        let mut evicted: BTreeMap<String, Record> = BTreeMap::new();
        for _ in 0..300 {
            let command = random_command(&mut rng);
            let key = command.key();
            if let Some(record) = evicted.remove(&key) {
                evicting_shard.restore(key, record);
            }
            assert_eq!(
                reference_shard.apply(&command),
                evicting_shard.apply(&command),
                "{command:?}"
            );
            let closed_keys = evicting_shard.closed_records().map(|(key, _)| key.clone());
            let keys_to_evict: Vec<String> = closed_keys.filter(|_| rng.random_bool(0.3)).collect();
            for key in keys_to_evict {
                let record = evicting_shard.evict(&key).expect("the record is in memory");
                evicted.insert(key, record);
            }
        }
        assert!(!evicted.is_empty());
        for (key, record) in evicted {
            evicting_shard.restore(key, record);
        }
        assert_eq!(reference_shard, evicting_shard);
    }
}

#[test]
fn stock_line_of_many_products_is_cut_short() {
    assert_eq!(shard_with_stock(3).stock_line(), "p 3");
    let mut shard = Shard::new(1);
    for number in 0..100 {
        shard.apply(&Command::Restock {
            restock: format!("r{number}"),
            product: format!("p{number:02}"),
            quantity: 3,
        });
    }
    let line = shard.stock_line();
    assert!(line.ends_with("p11 3, and 88 more"), "{line}");
}
