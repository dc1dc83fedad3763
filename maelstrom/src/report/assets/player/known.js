// What nodes know at the moment that is shown, and the value of a set that is followed.

import { Learner } from '../knowledge/knowledge.js';

/** @typedef {import('../cluster/recording.js').Message} Message */
/** @typedef {import('../cluster/recording.js').Recording} Recording */
/** @typedef {import('../cluster/cluster.js').Knowledge} Knowledge */

/** The time that learning may take of each frame while time moves, and while it stands, in milliseconds. */
const LEARNING_MS = 6;
const LEARNING_STILL_MS = 30;

export class Known {
  /** @param {Recording} recording */
  constructor(recording) {
    this.recording = recording;
    /** The value that is followed, or nothing. */
    this.value = '';
    /** By node. @type {Map<string, Knowledge>} */
    this.nodes = new Map();
    /** Whether messages have their bodies, from which alone something can be learned. */
    this.hasBodies = false;
    this.learner = new Learner(recording);
    this.isLearned = false;
  }

  /** Forgets everything, since the recording is that of another run. */
  begin() {
    this.learner = new Learner(this.recording);
    this.isLearned = false;
  }

  /**
   * Learns for a moment. Returns whether everything is known since this call.
   * @param {boolean} isPlaying
   */
  learn(isPlaying) {
    if (this.isLearned || !this.hasBodies) return false;
    this.isLearned = this.learner.learn(isPlaying ? LEARNING_MS : LEARNING_STILL_MS);
    return this.isLearned;
  }

  /**
   * @param {string} value  empty to follow none
   * @param {number} now
   */
  follow(value, now) {
    this.value = this.learner.values ? value : '';
    this.show(now);
  }

  /**
   * Finds what nodes know at a time: what they say themselves, or else what their messages show.
   * @param {number} now
   */
  show(now) {
    const learned = this.learner.at(now, this.value);
    this.nodes = this.value ? learned : new Map([...learned, ...this.recording.states.knowledge(now)]);
  }

  /**
   * Returns whether a message says nothing about the value that is followed.
   * @param {Message} message
   */
  isAside(message) {
    return this.value !== '' && !this.learner.values?.carries(message, this.value);
  }
}
