// Tracks which node has which values of a grow-only set, for broadcast and g-set. A node gains a value when it receives
// a message with that value, or returns it from a read. It loses the value if a later read omits it.

import { isWhole, scalarsIn } from './tokens.js';

/** @typedef {import('../cluster/recording.js').Message} Message */
/** @typedef {import('../cluster/recording.js').Recording} Recording */
/** @typedef {import('../cluster/cluster.js').Knowledge} Knowledge */
/** @typedef {import('./knowledge.js').Fact} Fact */

/** The fields that hold values in the requests and replies of clients. */
const CLIENT_FIELDS = new Set(['message', 'messages', 'element', 'value']);

/** How long a value may take to reach a node before it counts as overdue there, in microseconds. */
const GRACE = 1e6;
/** How long a node may take to include a received value in its reads, in microseconds. */
const HANDLING = 5e4;

/**
 * @typedef {object} Value
 * @property {number} born  when the first node gained it
 * @property {Map<string, [number, number]>} held  the interval during which each node had it
 */

export class Values {
  /** @param {Recording} recording */
  constructor(recording) {
    this.recording = recording;
    /** @type {Map<string, Value>} */
    this.values = new Map();
    /** The values that clients sent. @type {Set<string>} */
    this.given = new Set();
  }

  /**
   * Processes a message that was received or lost.
   * @param {Message} message
   */
  take(message) {
    if (message.type === 'broadcast' || message.type === 'add') this.takeGiven(message);
    if (message.fate !== 'received' || !this.isNode(message.from)) return;
    if (message.type === 'read_ok') this.takeRead(message);
    else if (this.isNode(message.to)) {
      for (const value of this.carriedBy(message)) this.gain(message.to, value, message.ended);
    }
  }

  /** @param {string} name */
  isNode(name) {
    return this.recording.endpoints.get(name)?.role === 'node';
  }

  /** @param {Message} message */
  takeGiven(message) {
    if (this.isNode(message.from)) return;
    for (const value of scalarsIn(message.body, CLIENT_FIELDS)) {
      this.given.add(value);
      if (message.fate === 'received') this.gain(message.to, value, message.ended);
    }
  }

  /** @param {Message} read */
  takeRead(read) {
    const shown = new Set(scalarsIn(read.body, CLIENT_FIELDS));
    for (const value of shown) this.gain(read.from, value, read.sent);
    if (!isWhole(read.body)) return;
    for (const [value, { held }] of this.values) {
      const span = held.get(read.from);
      if (span && span[0] < read.sent - HANDLING && span[1] > read.sent && !shown.has(value)) span[1] = read.sent;
    }
  }

  /**
   * @param {string} node
   * @param {string} value
   * @param {number} time
   */
  gain(node, value, time) {
    let known = this.values.get(value);
    if (!known) this.values.set(value, known = { born: time, held: new Map() });
    known.born = Math.min(known.born, time);
    const span = known.held.get(node);
    if (!span) known.held.set(node, [time, Infinity]);
    else if (time < span[0]) span[0] = time;
    else if (time > span[1]) span[1] = Infinity;
  }

  /**
   * Returns whether a node has a value at a time.
   * @param {string} node
   * @param {string} value
   * @param {number} now
   */
  has(node, value, now) {
    const span = this.values.get(value)?.held.get(node);
    return span !== undefined && span[0] <= now && now < span[1];
  }

  /**
   * Counts the values that exist at `now` and those that the node has, and lists those that are overdue at the node.
   * @param {string} node
   * @param {number} now
   */
  count(node, now) {
    let [all, has] = [0, 0];
    /** @type {string[]} */
    const lacking = [];
    for (const [value, { born, held }] of this.values) {
      if (born > now) continue;
      all++;
      const span = held.get(node);
      if (span && span[0] <= now && now < span[1]) has++;
      else if (born < now - GRACE) lacking.push(value);
    }
    return { all, has, lacking };
  }

  /**
   * @param {string} node
   * @param {number} now
   * @returns {Knowledge}
   */
  at(node, now) {
    const { all, has, lacking } = this.count(node, now);
    return { has: all ? has / all : 0, lacks: all ? lacking.length / all : 0, text: all ? `${has} of ${all}` : '' };
  }

  /**
   * @param {string} node
   * @param {number} now
   * @returns {Fact[]}
   */
  facts(node, now) {
    const { all, has, lacking } = this.count(node, now);
    return [
      { name: 'has', value: `${has} of ${all} values` },
      ...(lacking.length ? [{ name: 'lacks for over 1 s', value: lacking.join(', '), isWrong: true, values: lacking }] : []),
    ];
  }

  /**
   * Returns a node's progress ring and label for a single value, to show how that value spreads.
   * @param {string} node
   * @param {string} value
   * @param {number} now
   * @returns {Knowledge}
   */
  ofValue(node, value, now) {
    if (this.has(node, value, now)) return { has: 1, lacks: 0, text: `has ${value}` };
    const born = this.values.get(value)?.born ?? Infinity;
    const isLate = born < now - GRACE;
    return { has: 0, lacks: isLate ? 1 : 0, text: isLate ? `no ${value}` : born <= now ? 'not yet' : '' };
  }

  /**
   * Returns the values that a message carries.
   * @param {Message} message
   */
  carriedBy(message) {
    const isClients = !this.isNode(message.from) || !this.isNode(message.to);
    return scalarsIn(message.body, isClients ? CLIENT_FIELDS : this.recording.valueFields).filter((value) => this.given.has(value));
  }

  /**
   * Returns whether a message carries a value.
   * @param {Message} message
   * @param {string} value
   */
  carries(message, value) {
    return message.body.includes(value) && this.carriedBy(message).includes(value);
  }
}
