// Infers what each node knows at any moment from the run's messages.
//
//     const knowledge = new Learner(recording);
//     knowledge.learn(8);  // Works for about 8 ms. Repeat until it returns true, and after adding messages.
//     picture.show({ now, pace, knowledge: knowledge.at(now) });

import { firstIndex } from '../cluster/order.js';
import { valueOf } from '../cluster/names.js';
import { Answers } from './answers.js';
import { Values } from './values.js';

/** @typedef {import('../cluster/recording.js').Message} Message */
/** @typedef {import('../cluster/recording.js').Recording} Recording */
/** @typedef {import('../cluster/cluster.js').Knowledge} Knowledge */

/**
 * Something that a node knows.
 * @typedef {object} Fact
 * @property {string} name
 * @property {string} value
 * @property {boolean} [isWrong]  whether to highlight it as a problem, such as overdue values
 * @property {string[]} [values]  the set's values that it refers to
 */

/** The number of messages to process between checks of the time budget. */
const BATCH = 20;

export class Learner {
  /** @param {Recording} recording  a recording whose message bodies are loaded */
  constructor(recording) {
    this.recording = recording;
    /** Tracks the set's values; `null` unless the workload replicates a set. */
    this.values = recording.isSet ? new Values(recording) : null;
    this.answers = new Answers();
    /** The ID of the last message that `learn` has visited. */
    this.last = -Infinity;
    /** The messages that were still in flight when `learn` visited them. @type {Message[]} */
    this.waiting = [];
  }

  /**
   * Processes the messages that have ended since the last call. Returns false if it ran out of time.
   * @param {number} budgetMs  the time budget, in milliseconds
   */
  learn(budgetMs) {
    const until = performance.now() + budgetMs;
    const ended = this.waiting.filter((message) => message.ended !== Infinity);
    if (ended.length) {
      this.waiting = this.waiting.filter((message) => message.ended === Infinity);
      for (const message of ended) this.take(message);
    }
    const { messages } = this.recording;
    for (let next = firstIndex(messages.length, (i) => messages[i].id > this.last); next < messages.length; next++) {
      const message = messages[next];
      this.last = message.id;
      if (message.ended === Infinity) this.waiting.push(message);
      else this.take(message);
      if (next % BATCH === 0 && performance.now() > until) return false;
    }
    return true;
  }

  /** @param {Message} message */
  take(message) {
    this.recording.nameOf(message);
    const isService = this.recording.endpoints.get(message.from)?.role === 'service'
      || this.recording.endpoints.get(message.to)?.role === 'service';
    if (isService || !this.values) this.answers.take(message);
    else this.values.take(message);
  }

  /**
   * Returns a message's label: the set's values that it carries, or else its payload value. Returns '' if the message's
   * own name is a better label.
   * @param {Message} message
   */
  labelOf(message) {
    const values = this.values?.carriedBy(message) ?? [];
    return values.join(' ') || (this.recording.nameOf(message).word ? '' : valueOf(message.body));
  }

  /** @param {string} name */
  source(name) {
    return this.values && this.recording.endpoints.get(name)?.role !== 'service' ? this.values : this.answers;
  }

  /**
   * Returns what the nodes and services know at a time.
   * @param {number} now
   * @param {string} [value]  if given, report only whether each node has this value of the set
   * @returns {Map<string, Knowledge>}
   */
  at(now, value = '') {
    /** @type {Map<string, Knowledge>} */
    const known = new Map();
    for (const { name, role } of this.recording.endpoints.values()) {
      if (role === 'client') continue;
      if (value && this.values && role === 'node') known.set(name, this.values.ofValue(name, value, now));
      else known.set(name, this.source(name).at(name, now));
    }
    return known;
  }

  /**
   * Returns what a node or service knows at a time, in detail.
   * @param {string} name
   * @param {number} now
   */
  facts(name, now) {
    return this.source(name).facts(name, now);
  }
}
