// What each node knows at a moment, derived from the messages of the run.
//
//     const knowledge = new Learner(recording);
//     knowledge.learn(8);                 // for at most 8 ms; again until it returns true, and when there is more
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
 * @property {boolean} [isWrong]  whether it should be otherwise by now
 * @property {string[]} [values]  the values of a set that it is about
 */

/** The number of messages between two looks at the clock. */
const BATCH = 20;

export class Learner {
  /** @param {Recording} recording  its messages need their bodies */
  constructor(recording) {
    this.recording = recording;
    /** The values of a set, if the workload is one. */
    this.values = recording.isSet ? new Values(recording) : null;
    this.answers = new Answers();
    /** The number of the last message that was reached. */
    this.last = -Infinity;
    /** Messages that had not ended when they were reached. @type {Message[]} */
    this.waiting = [];
  }

  /**
   * Learns from the messages that have ended since the last call. Returns whether it has seen all of them.
   * @param {number} budgetMs  the time that it may take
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
   * Returns what a message carries: values of a set, or the value that it is about; empty if its name says more.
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
   * @param {string} [value]  of a set: only whether they have this value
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
