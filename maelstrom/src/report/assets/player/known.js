// What the nodes know at the player's current time, and which value of a set the user is following.

import { Learner } from '../knowledge/knowledge.js';

/** @typedef {import('../cluster/recording.js').Message} Message */
/** @typedef {import('../cluster/recording.js').Recording} Recording */
/** @typedef {import('../cluster/cluster.js').Knowledge} Knowledge */

/** The time budget per frame for processing messages during playback, in milliseconds. */
const LEARNING_MS = 6;
/** The same budget while playback is paused. */
const LEARNING_STILL_MS = 30;

export class Known {
  /** @param {Recording} recording */
  constructor(recording) {
    this.recording = recording;
    /** The value that the user is following, or '' if there is none. */
    this.value = '';
    /** What each node and service knows, by name. @type {Map<string, Knowledge>} */
    this.nodes = new Map();
    /** Whether the message bodies are loaded. The learner cannot start without them. */
    this.hasBodies = false;
    this.learner = new Learner(recording);
    this.isLearned = false;
  }

  /** Starts over, after the recording was replaced by that of another run. */
  begin() {
    this.learner = new Learner(this.recording);
    this.isLearned = false;
  }

  /**
   * Processes messages for one frame's time budget. Returns true only from the call that finishes the work.
   * @param {boolean} isPlaying
   */
  learn(isPlaying) {
    if (this.isLearned || !this.hasBodies) return false;
    this.isLearned = this.learner.learn(isPlaying ? LEARNING_MS : LEARNING_STILL_MS);
    return this.isLearned;
  }

  /**
   * @param {string} value  the value to follow, or '' to stop following
   * @param {number} now
   */
  follow(value, now) {
    this.value = this.learner.values ? value : '';
    this.show(now);
  }

  /**
   * Updates `nodes` for a time. A node's reported state takes precedence over what its messages imply, unless the user
   * is following a value.
   * @param {number} now
   */
  show(now) {
    const learned = this.learner.at(now, this.value);
    this.nodes = this.value ? learned : new Map([...learned, ...this.recording.states.knowledge(now)]);
  }

  /**
   * Returns whether to dim a message, because it does not carry the value that the user is following.
   * @param {Message} message
   */
  isAside(message) {
    return this.value !== '' && !this.learner.values?.carries(message, this.value);
  }
}
