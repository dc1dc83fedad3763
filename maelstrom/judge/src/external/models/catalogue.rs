//! Lists the models, with their operations and the common aliases of both.

use super::collection::Collection;
use super::operations::{Function, Role};
use super::{
    Judge, NamedModel, bank, counter, logs, object, registers, reorder, sequential, set,
    transactions,
};

const fn function(name: &'static str, role: Role, spellings: &'static str) -> Function {
    Function {
        name,
        role,
        spellings,
    }
}

const READ: Function = function("read", Role::Ask, "get r deref value query");
const WRITE: Function = function("write", Role::Change, "put set w reset store");
const CAS: Function = function(
    "cas",
    Role::Swap,
    "compareandset compareandswap compareexchange",
);
const REGISTER: &[Function] = &[READ, WRITE, CAS];
/// The index of `read` among the functions of a register.
pub(super) const REGISTER_READ: u8 = 0;
const ENQUEUE: Function = function(
    "enqueue",
    Role::Change,
    "enq push offer put add send produce",
);
const DEQUEUE: Function = function(
    "dequeue",
    Role::Ask,
    "deq pop poll take remove get receive consume",
);
const DRAIN: Function = function("drain", Role::Ask, "dequeueall popall");

/// Every model.
pub static MODELS: [NamedModel; 13] = [
    NamedModel {
        name: "register",
        aliases: &["rw", "atomic-register"],
        summary: "registers that are read and written, one or one per key",
        functions: REGISTER,
        judge: Judge::Objects(registers::judge, Some(registers::reordered)),
    },
    NamedModel {
        name: "cas-register",
        aliases: &["lin-kv", "kv", "linearizable-register"],
        summary: "the same, with compare-and-set",
        functions: REGISTER,
        judge: Judge::Objects(registers::judge, Some(registers::reordered)),
    },
    NamedModel {
        name: "list-append",
        aliases: &["txn-list-append", "elle-list-append", "append"],
        summary: "transactions that read lists and append to them",
        functions: &[],
        judge: Judge::Transactions("append", transactions::list_append),
    },
    NamedModel {
        name: "rw-register",
        aliases: &["txn-rw-register", "elle-rw-register", "wr"],
        summary: "transactions that read and write registers; written values must be unique",
        functions: &[],
        judge: Judge::Transactions("w", transactions::rw_register),
    },
    NamedModel {
        name: "set",
        aliases: &["g-set", "set-full", "grow-only-set"],
        summary: "a grow-only set; every read returns all of it",
        functions: &[
            function("add", Role::Change, "insert append write put"),
            READ,
        ],
        judge: Judge::Objects(
            set::judge,
            Some(|objects, _, order| reorder::judge(&sequential::Set, objects, order)),
        ),
    },
    NamedModel {
        name: "counter",
        aliases: &["g-counter", "pn-counter"],
        summary: "a counter with additions and subtractions",
        functions: &[
            function(
                "add",
                Role::Count,
                "inc incr increment incrby fetchadd getandadd addandget incrementandget getandincrement",
            ),
            function("subtract", Role::Count, "dec decr decrement sub decrby"),
            READ,
        ],
        judge: Judge::Objects(counter::judge, Some(counter::reordered)),
    },
    NamedModel {
        name: "log",
        aliases: &["kafka"],
        summary: "Kafka-style logs: send, poll and assign",
        functions: &[],
        judge: Judge::Whole(logs::judge),
    },
    NamedModel {
        name: "queue",
        aliases: &["fifo-queue", "fifo"],
        summary: "a queue: first in, first out",
        functions: &[ENQUEUE, DEQUEUE, DRAIN],
        judge: Judge::Objects(
            |object, _| Collection::Queue.judge(object),
            Some(|objects, _, order| reorder::judge(&Collection::Queue, objects, order)),
        ),
    },
    NamedModel {
        name: "unordered-queue",
        aliases: &["total-queue", "bag", "multiset"],
        summary: "a queue that returns each element once, in any order",
        functions: &[ENQUEUE, DEQUEUE, DRAIN],
        judge: Judge::Objects(
            |object, _| Collection::Bag.judge(object),
            Some(|objects, _, order| reorder::judge(&Collection::Bag, objects, order)),
        ),
    },
    NamedModel {
        name: "stack",
        aliases: &["lifo"],
        summary: "a stack: last in, first out",
        functions: &[
            function("push", Role::Change, "add put enqueue"),
            function("pop", Role::Ask, "take remove dequeue"),
        ],
        judge: Judge::Objects(
            |object, _| Collection::Stack.judge(object),
            Some(|objects, _, order| reorder::judge(&Collection::Stack, objects, order)),
        ),
    },
    NamedModel {
        name: "mutex",
        aliases: &["lock"],
        summary: "a lock that one client holds at a time",
        functions: &[
            function(
                "acquire",
                Role::Hold,
                "lock trylock acquirelock tryacquire obtain",
            ),
            function("release", Role::Hold, "unlock releaselock free"),
        ],
        judge: Judge::Objects(
            |object, _| object::judge(&sequential::Mutex, object),
            Some(|objects, _, order| reorder::judge(&sequential::Mutex, objects, order)),
        ),
    },
    NamedModel {
        name: "string-kv",
        aliases: &["kv-append", "key-value"],
        summary: "strings by key: get, put and append",
        functions: &[
            function("get", Role::Ask, "read r"),
            function("put", Role::Change, "write set w"),
            function("append", Role::Change, "concat"),
        ],
        judge: Judge::Objects(
            |object, settings| object::judge(&sequential::Strings::new(&settings.initial), object),
            Some(|objects, settings, order| {
                reorder::judge(&sequential::Strings::new(&settings.initial), objects, order)
            }),
        ),
    },
    NamedModel {
        name: "bank",
        aliases: &["transfers"],
        summary: "transfers between accounts; the total never changes",
        functions: &[
            function("transfer", Role::Change, "move pay"),
            function("read", Role::Ask, "balances balance get"),
        ],
        judge: Judge::Objects(bank::judge, None),
    },
];

/// Returns the model with this name or alias, ignoring case.
pub fn find(name: &str) -> Option<&'static NamedModel> {
    let wanted = name.trim().to_lowercase().replace('_', "-");
    MODELS
        .iter()
        .find(|model| model.name == wanted || model.aliases.contains(&&*wanted))
}
