//! Lists the data models that a history can be checked against, such as registers and queues.
//!
//! A *function* is a kind of operation, such as `read` or `write`. The models for transactions and
//! logs list no functions. Models and functions also have aliases: the names that other tools
//! commonly use for them.

use super::collection::Collection;
use super::operations::{Function, Role};
use super::{
    Checker, NamedModel, bank, counter, logs, object, registers, reorder, sequential, set,
    transactions,
};

/// Defines a function. `aliases` is a space-separated list.
const fn function(name: &'static str, role: Role, aliases: &'static str) -> Function {
    Function {
        name,
        role,
        aliases,
    }
}

const READ: Function = function("read", Role::Query, "get r deref value query");
const WRITE: Function = function("write", Role::Update, "put set w reset store");
const CAS: Function = function(
    "cas",
    Role::Cas,
    "compareandset compareandswap compareexchange",
);
const REGISTER: &[Function] = &[READ, WRITE, CAS];
/// The index of `READ` in `REGISTER`.
pub(super) const REGISTER_READ: u8 = 0;
const ENQUEUE: Function = function(
    "enqueue",
    Role::Update,
    "enq push offer put add send produce",
);
const DEQUEUE: Function = function(
    "dequeue",
    Role::Query,
    "deq pop poll take remove get receive consume",
);
const DRAIN: Function = function("drain", Role::Query, "dequeueall popall");

/// All data models.
///
/// `Checker::Objects` holds up to two checkers. The first checks each object, such as a register,
/// on its own. The second is for consistency models that are weaker than linearizability. It checks
/// all objects together, and ignores real-time order.
///
/// In `Checker::Transactions`, the string is the name of the write operation within a transaction.
pub static MODELS: [NamedModel; 13] = [
    NamedModel {
        name: "register",
        aliases: &["rw", "atomic-register"],
        summary: "registers that are read and written, one or one per key",
        functions: REGISTER,
        checker: Checker::Objects(registers::check, Some(registers::check_without_real_time)),
    },
    NamedModel {
        name: "cas-register",
        aliases: &["lin-kv", "kv", "linearizable-register"],
        summary: "the same, with compare-and-set",
        functions: REGISTER,
        checker: Checker::Objects(registers::check, Some(registers::check_without_real_time)),
    },
    NamedModel {
        name: "list-append",
        aliases: &["txn-list-append", "elle-list-append", "append"],
        summary: "transactions that read lists and append to them",
        functions: &[],
        checker: Checker::Transactions("append", transactions::list_append),
    },
    NamedModel {
        name: "rw-register",
        aliases: &["txn-rw-register", "elle-rw-register", "wr"],
        summary: "transactions that read and write registers; written values must be unique",
        functions: &[],
        checker: Checker::Transactions("w", transactions::rw_register),
    },
    NamedModel {
        name: "set",
        aliases: &["g-set", "set-full", "grow-only-set"],
        summary: "a grow-only set; every read returns all of it",
        functions: &[
            function("add", Role::Update, "insert append write put"),
            READ,
        ],
        checker: Checker::Objects(
            set::check,
            Some(|objects, _, order| reorder::check(&sequential::Set, objects, order)),
        ),
    },
    NamedModel {
        name: "counter",
        aliases: &["g-counter", "pn-counter"],
        summary: "a counter with additions and subtractions",
        functions: &[
            function(
                "add",
                Role::Increment,
                "inc incr increment incrby fetchadd getandadd addandget incrementandget getandincrement",
            ),
            function("subtract", Role::Increment, "dec decr decrement sub decrby"),
            READ,
        ],
        checker: Checker::Objects(counter::check, Some(counter::check_without_real_time)),
    },
    NamedModel {
        name: "log",
        aliases: &["kafka"],
        summary: "Kafka-style logs: send, poll and assign",
        functions: &[],
        checker: Checker::EntireHistory(logs::check),
    },
    NamedModel {
        name: "queue",
        aliases: &["fifo-queue", "fifo"],
        summary: "a queue: first in, first out",
        functions: &[ENQUEUE, DEQUEUE, DRAIN],
        checker: Checker::Objects(
            |object, _| Collection::Queue.check(object),
            Some(|objects, _, order| reorder::check(&Collection::Queue, objects, order)),
        ),
    },
    NamedModel {
        name: "unordered-queue",
        aliases: &["total-queue", "bag", "multiset"],
        summary: "a queue that returns each element once, in any order",
        functions: &[ENQUEUE, DEQUEUE, DRAIN],
        checker: Checker::Objects(
            |object, _| Collection::Bag.check(object),
            Some(|objects, _, order| reorder::check(&Collection::Bag, objects, order)),
        ),
    },
    NamedModel {
        name: "stack",
        aliases: &["lifo"],
        summary: "a stack: last in, first out",
        functions: &[
            function("push", Role::Update, "add put enqueue"),
            function("pop", Role::Query, "take remove dequeue"),
        ],
        checker: Checker::Objects(
            |object, _| Collection::Stack.check(object),
            Some(|objects, _, order| reorder::check(&Collection::Stack, objects, order)),
        ),
    },
    NamedModel {
        name: "mutex",
        aliases: &["lock"],
        summary: "a lock that one client holds at a time",
        functions: &[
            function(
                "acquire",
                Role::Lock,
                "lock trylock acquirelock tryacquire obtain",
            ),
            function("release", Role::Lock, "unlock releaselock free"),
        ],
        checker: Checker::Objects(
            |object, _| object::check(&sequential::Mutex, object),
            Some(|objects, _, order| reorder::check(&sequential::Mutex, objects, order)),
        ),
    },
    NamedModel {
        name: "string-kv",
        aliases: &["kv-append", "key-value"],
        summary: "strings by key: get, put and append",
        functions: &[
            function("get", Role::Query, "read r"),
            function("put", Role::Update, "write set w"),
            function("append", Role::Update, "concat"),
        ],
        checker: Checker::Objects(
            |object, settings| {
                object::check(&sequential::StringStore::new(&settings.initial), object)
            },
            Some(|objects, settings, order| {
                reorder::check(
                    &sequential::StringStore::new(&settings.initial),
                    objects,
                    order,
                )
            }),
        ),
    },
    NamedModel {
        name: "bank",
        aliases: &["transfers"],
        summary: "transfers between accounts; the total never changes",
        functions: &[
            function("transfer", Role::Update, "move pay"),
            function("read", Role::Query, "balances balance get"),
        ],
        checker: Checker::Objects(bank::check, None),
    },
];

/// Returns the model with this name or alias, ignoring case.
pub fn find(name: &str) -> Option<&'static NamedModel> {
    let normalized_name = name.trim().to_lowercase().replace('_', "-");
    MODELS
        .iter()
        .find(|model| model.name == normalized_name || model.aliases.contains(&&*normalized_name))
}
