// The record of a run: its endpoints, messages, operations and faults.
//
// Times are in microseconds since the start of the history. Anything still in progress has the end time `Infinity`.

import { nameOf } from './names.js';
import { byName, firstIndex } from './order.js';
import { States } from './states.js';

/**
 * A node, a service such as `lin-kv`, or a client.
 * @typedef {object} Endpoint
 * @property {string} name
 * @property {'node' | 'service' | 'client'} role
 * @property {string} [home]  for a client, the node that it talks to
 */

/**
 * @typedef {object} Message
 * @property {number} id  increases in send order
 * @property {number} sent
 * @property {number} ended  when it was received or lost
 * @property {string} from
 * @property {string} to
 * @property {string} type
 * @property {string} fate  `received`, `partitioned`, `lost` or `receiver-down`; empty while in flight
 * @property {string} body  as JSON
 * @property {boolean} [copied]  whether the network duplicated the message
 * @property {number} [operation]  the index of the operation that caused it
 * @property {import('./names.js').Name} [name]  cached by `Recording.nameOf`
 */

/**
 * An operation of a client, from its invocation to its completion.
 * @typedef {object} Operation
 * @property {number} index  the invocation's index in the history
 * @property {number} invoked
 * @property {number} completed
 * @property {'ok' | 'fail' | 'info' | 'open'} outcome  `open` if it has not completed
 * @property {string} process
 * @property {string} client  the name of its endpoint; empty if unknown
 * @property {string} f
 * @property {string} value  the result, or the argument if there is no result
 * @property {number} [completion]  the index of the completion
 */

/**
 * An interval in which a fault was active.
 * @typedef {object} Fault
 * @property {string} name  such as `partition`; `kill` and `pause` stop their nodes
 * @property {number} from
 * @property {number} to
 * @property {string[]} nodes  the nodes that it affects directly
 * @property {string} place  a description of what it affects, for display
 * @property {Record<string, string[]>} [blocked]  for a partition, the blocked senders of each receiver
 */

/**
 * The messages between two endpoints, in both directions.
 * @typedef {object} Link
 * @property {string} a
 * @property {string} b
 * @property {number} count
 */

/** The number of messages per block. Each block's latest end time is cached, so `underWay` can skip finished blocks. */
const BLOCK = 256;

/** Everything known about a run. It grows while the run goes on. */
export class Recording {
  constructor() {
    /** @type {Map<string, Endpoint>} */
    this.endpoints = new Map();
    /** The messages in send order. @type {Message[]} */
    this.messages = [];
    /** @type {Operation[]} */
    this.operations = [];
    /** @type {Fault[]} */
    this.faults = [];
    /** The links between nodes, and between nodes and services. @type {Map<string, Link>} */
    this.links = new Map();
    /** The kinds of message seen so far. @type {Set<string>} */
    this.kinds = new Set();
    /** The states that the nodes have reported. */
    this.states = new States();
    /** Whether the nodes replicate a set. */
    this.isSet = false;
    /** The fields in which nodes send each other the values of a set. @type {Set<string>} */
    this.valueFields = new Set();
    /** The time of the last event. */
    this.end = 0;
    /** Incremented whenever the endpoints or links change, which invalidates the layout. */
    this.version = 0;
    /** The latest end time in each block of messages. @type {number[]} */
    this.latest = [];
  }

  /**
   * Appends new records. Messages must be in send order, and may refer to endpoints that have not been added yet.
   * @param {{ endpoints?: Endpoint[], messages?: Message[], operations?: Operation[], faults?: Fault[] }} news
   */
  add({ endpoints = [], messages = [], operations = [], faults = [] }) {
    for (const endpoint of endpoints) this.endpoints.set(endpoint.name, endpoint);
    for (const message of messages) this.addMessage(message);
    // A long run has more operations than a call can have arguments.
    for (const operation of operations) this.operations.push(operation);
    this.faults.push(...faults);
    for (const { invoked, completed } of operations) this.reach(completed === Infinity ? invoked : completed);
    if (endpoints.length) this.version++;
  }

  /** @param {Message} message */
  addMessage(message) {
    const block = Math.floor(this.messages.length / BLOCK);
    this.latest[block] = Math.max(this.latest[block] ?? -Infinity, message.ended);
    this.messages.push(message);
    this.reach(message.ended === Infinity ? message.sent : message.ended);
    const [from, to] = [this.endpoint(message.from), this.endpoint(message.to)];
    this.nameOf(message);
    if (from.role === 'client') from.home ??= to.name;
    else if (to.role !== 'client') this.count(from.name, to.name);
  }

  /**
   * Returns a message's name. Once the body is loaded, the name is cached; until then, only the type is used.
   * @param {Message} message
   */
  nameOf(message) {
    if (message.name) return message.name;
    const isBetweenNodes = [message.from, message.to].every((end) => this.endpoints.get(end)?.role === 'node');
    const name = nameOf(message, isBetweenNodes);
    if (message.body) {
      message.name = name;
      this.kinds.add(name.kind);
    }
    return name;
  }

  /**
   * @param {string} a
   * @param {string} b
   */
  count(a, b) {
    const link = this.links.get(linkKey(a, b));
    if (link) {
      link.count++;
      return;
    }
    this.links.set(linkKey(a, b), { a, b, count: 1 });
    this.version++;
  }

  /**
   * Returns an endpoint by name. An unknown one is added, as a client if its name starts with `c` and as a node
   * otherwise.
   * @param {string} name
   */
  endpoint(name) {
    let endpoint = this.endpoints.get(name);
    if (!endpoint) {
      endpoint = { name, role: name.startsWith('c') ? 'client' : 'node' };
      this.endpoints.set(name, endpoint);
      this.version++;
    }
    return endpoint;
  }

  /**
   * Records when and how an in-flight message ended.
   * @param {number} id
   * @param {number} ended
   * @param {string} fate
   */
  endMessage(id, ended, fate) {
    const place = this.placeOf(id);
    if (place < 0) return;
    Object.assign(this.messages[place], { ended, fate });
    this.reach(ended);
    const block = Math.floor(place / BLOCK);
    const ends = this.messages.slice(block * BLOCK, (block + 1) * BLOCK).map((message) => message.ended);
    this.latest[block] = Math.max(...ends);
  }

  /**
   * Discards old states, and the leading blocks of messages that all ended before `time`. This bounds the memory of a
   * live run.
   * @param {number} time
   */
  forget(time) {
    let blocks = 0;
    while (blocks < this.latest.length - 1 && this.latest[blocks] < time) blocks++;
    this.states.forget(time);
    this.latest.splice(0, blocks);
    this.messages.splice(0, blocks * BLOCK);
  }

  /** @param {number} time */
  reach(time) {
    if (time > this.end) this.end = time;
  }

  /**
   * Returns the index in `messages` of the message with this ID, or -1 if there is none.
   * @param {number} id
   */
  placeOf(id) {
    const place = firstIndex(this.messages.length, (i) => this.messages[i].id >= id);
    return this.messages[place]?.id === id ? place : -1;
  }

  /**
   * Returns the operation whose invocation or completion has this index in the history.
   * @param {number} index
   */
  operationOf(index) {
    return this.operations.find((operation) => operation.index === index || operation.completion === index);
  }

  /**
   * Returns the number of messages that were sent up to a time.
   * @param {number} time
   */
  sentUntil(time) {
    return firstIndex(this.messages.length, (i) => this.messages[i].sent > time);
  }

  /**
   * Returns the messages that are in flight at `now`, or were sent at most `least` microseconds earlier.
   * @param {number} now
   * @param {number} [least]
   */
  underWay(now, least = 0) {
    const { messages, latest } = this;
    const until = this.sentUntil(now);
    /** @type {Message[]} */
    const found = [];
    for (let block = 0; block * BLOCK < until; block++) {
      const end = Math.min(until, (block + 1) * BLOCK);
      if (latest[block] < now && messages[end - 1].sent < now - least) continue;
      for (let i = block * BLOCK; i < end; i++) {
        if (messages[i].ended >= now || messages[i].sent >= now - least) found.push(messages[i]);
      }
    }
    return found;
  }

  /**
   * Returns the sorted names of all endpoints with a role.
   * @param {Endpoint['role']} role
   */
  named(role) {
    const found = [...this.endpoints.values()].filter((endpoint) => endpoint.role === role);
    return found.map((endpoint) => endpoint.name).sort(byName);
  }

  /**
   * Returns the faults that are active at a time.
   * @param {number} now
   */
  faultsAt(now) {
    return this.faults.filter((fault) => fault.from <= now && now < fault.to);
  }
}

/**
 * Returns the key of a link, which is the same in both directions.
 * @param {string} a
 * @param {string} b
 */
export function linkKey(a, b) {
  return a < b ? `${a} ${b}` : `${b} ${a}`;
}
