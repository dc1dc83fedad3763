// Extracts facts from the replies of nodes and services: the last value of each key, the leader, and the number of
// requests served. A node's internal protocol is opaque, so the node may know more than its replies show.

import { byName, firstIndex } from '../cluster/order.js';

/** @typedef {import('../cluster/recording.js').Message} Message */
/** @typedef {import('../cluster/cluster.js').Knowledge} Knowledge */
/** @typedef {import('./knowledge.js').Fact} Fact */

/** @typedef {Record<string, any>} Body */

/**
 * For each reply type, a function that extracts facts about the sender, as pairs of a name and a value.
 * @typedef {Record<string, (reply: Body, request: Body) => [string, unknown][]>} Statements
 */

/** The replies whose facts are about products and orders instead of keys. @type {Statements} */
const SAYS_WITHOUT_KEYS = {
  stock_ok: (reply, request) => [[`stock of ${text(request.product)}`, reply.stock]],
  order_ok: (reply, request) => [[text(request.order), reply.status]],
  pay_ok: (reply, request) => [[text(request.order), reply.status]],
  status_ok: (reply, request) => [[text(request.order), reply.status]],
};

/** @type {Statements} */
const SAYS = {
  read_ok: (reply, request) => [['key' in request ? text(request.key) : 'reads', reply.value]],
  write_ok: (_, request) => [[text(request.key), request.value]],
  cas_ok: (_, request) => [[text(request.key), request.to]],
  txn_ok: (reply) => (reply.txn ?? []).map((/** @type {[string, unknown, unknown]} */ [f, key, value]) =>
    [text(key), f === 'append' ? `[… ${text(value)}]` : value]),
  send_ok: (reply, request) => [[text(request.key), `up to ${reply.offset}`]],
  poll_ok: (reply) => Object.entries(reply.msgs ?? {}).filter(([, log]) => log.length)
    .map(([key, log]) => [key, `up to ${log[log.length - 1][0]}`]),
  leader_ok: (reply) => [['leader', reply.leader], ['term', reply.term]],
  ...SAYS_WITHOUT_KEYS,
  ts_ok: (reply) => [['time', reply.ts]],
};

/** @param {unknown} value */
function text(value) {
  return typeof value === 'string' ? value : JSON.stringify(value) ?? 'nothing';
}

/** The successive values of one fact in one endpoint's replies. */
class Course {
  constructor() {
    /** @type {number[]} */
    this.times = [];
    /** @type {string[]} */
    this.values = [];
  }

  /** @param {number} now */
  at(now) {
    return this.values[firstIndex(this.times.length, (i) => this.times[i] > now) - 1];
  }
}

export class Answers {
  constructor() {
    /** Whether every fact so far is the value of a key. */
    this.areFactsKeys = true;
    /**
     * The facts from each endpoint's replies, by endpoint and then by name.
     * @type {Map<string, Map<string, Course>>}
     */
    this.said = new Map();
    /** The times at which each endpoint sent a successful reply to a client. @type {Map<string, number[]>} */
    this.answered = new Map();
    /** The bodies of the unanswered requests, by sender, receiver and `msg_id`. @type {Map<string, string>} */
    this.requests = new Map();
  }

  /**
   * Processes a message that was received or lost.
   * @param {Message} message
   */
  take(message) {
    const reply = /"in_reply_to":\s*(\d+)/.exec(message.body);
    if (!reply) {
      const request = /"msg_id":\s*(\d+)/.exec(message.body);
      if (request) this.requests.set(`${message.from} ${message.to} ${request[1]}`, message.body);
      return;
    }
    const key = `${message.to} ${message.from} ${reply[1]}`;
    const request = this.requests.get(key);
    this.requests.delete(key);
    if (message.type !== 'error' && message.to.startsWith('c')) push(this.answered, message.from, message.sent);
    const says = SAYS[message.type];
    if (!says || request === undefined) return;
    if (message.type in SAYS_WITHOUT_KEYS) this.areFactsKeys = false;
    try {
      for (const [name, value] of says(JSON.parse(message.body), JSON.parse(request))) this.say(message, name, text(value));
    } catch { /* Ignore a body that is truncated or has an unexpected shape. */ }
  }

  /**
   * @param {Message} message
   * @param {string} name
   * @param {string} value
   */
  say({ from, sent }, name, value) {
    let all = this.said.get(from);
    if (!all) this.said.set(from, all = new Map());
    let course = all.get(name);
    if (!course) all.set(name, course = new Course());
    const place = firstIndex(course.times.length, (i) => course.times[i] > sent);
    course.times.splice(place, 0, sent);
    course.values.splice(place, 0, value);
  }

  /**
   * Returns the number of successful replies that a node has sent to clients up to a time.
   * @param {string} node
   * @param {number} now
   */
  count(node, now) {
    const times = this.answered.get(node) ?? [];
    return firstIndex(times.length, (i) => times[i] > now);
  }

  /**
   * @param {string} node
   * @param {number} now
   * @returns {Fact[]}
   */
  facts(node, now) {
    const said = [...(this.said.get(node) ?? [])].map(([name, course]) => ({ name, value: course.at(now) }));
    const known = /** @type {Fact[]} */ (said.filter(({ value }) => value !== undefined));
    return known.sort((a, b) => byName(a.name, b.name));
  }

  /**
   * @param {string} node
   * @param {number} now
   * @returns {Knowledge}
   */
  at(node, now) {
    return { has: 0, lacks: 0, text: this.word(node, now) };
  }

  /**
   * @param {string} node
   * @param {number} now
   */
  word(node, now) {
    const facts = this.facts(node, now);
    const value = (/** @type {string} */ name) => facts.find((fact) => fact.name === name)?.value;
    const leader = value('leader');
    if (leader) return leader === node ? `leads, ${value('term')}` : `${leader}, ${value('term')}`;
    const reads = value('reads');
    if (reads !== undefined) return `reads ${reads}`;
    if (facts.length && this.areFactsKeys) {
      return facts.length === 1 ? `key ${facts[0].name}: ${facts[0].value}` : `${facts.length} keys`;
    }
    const count = this.count(node, now);
    return count ? `${count} done` : '';
  }
}

/**
 * @param {Map<string, number[]>} lists
 * @param {string} key
 * @param {number} value
 */
function push(lists, key, value) {
  const list = lists.get(key);
  if (list) list.push(value);
  else lists.set(key, [value]);
}
