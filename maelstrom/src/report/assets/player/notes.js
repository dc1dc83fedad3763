// The short notes beside the clients, which show their current or most recent operations.

import { firstIndex } from '../cluster/order.js';
import { wordsOf } from './units.js';

/** @typedef {import('../cluster/recording.js').Operation} Operation */
/** @typedef {import('../cluster/cluster.js').Note} Note */

/** How long a completed operation stays beside its client, in milliseconds of real time. */
const NOTE_MS = 900;
/** The number of recent operations to search. It should exceed the number of concurrent clients. */
const OPERATIONS_MAX = 400;

/**
 * The inputs of `notes`.
 * @typedef {object} Noted
 * @property {import('../cluster/recording.js').Recording} recording
 * @property {import('./clock.js').Clock} clock
 * @property {import('../knowledge/knowledge.js').Learner} learner
 * @property {string} value  the set's value that the user is following, or ''
 * @property {{ notes: () => Map<string, Note> }} wrong  provides the notes for the current anomaly's operations
 */

/**
 * Returns each client's note. An operation of the current anomaly takes precedence over the client's other operations.
 * @param {Noted} noted
 */
export function notes({ recording, clock, learner, value, wrong }) {
  const { operations } = recording;
  /** @type {Map<string, Note>} */
  const found = new Map();
  const until = firstIndex(operations.length, (i) => operations[i].invoked > clock.now);
  for (const operation of operations.slice(Math.max(0, until - OPERATIONS_MAX), until)) {
    const { client, completed, outcome, f } = operation;
    if (!client || completed < clock.now - NOTE_MS * 1000 * clock.pace) continue;
    const text = completed > clock.now ? `${f} …` : learner.values && f === 'read' ? ofRead(operation) : wordsOf(operation);
    found.set(client, { text, tone: completed > clock.now ? 'open' : outcome });
  }
  for (const [client, note] of wrong.notes()) found.set(client, note);
  return found;

  /**
   * Describes a read of a set by whether it contains the followed value, because the whole set would be too long.
   * @param {Operation} read
   */
  function ofRead({ client, completed }) {
    if (!value) return 'read';
    const node = recording.endpoints.get(client)?.home ?? '';
    return `read ${learner.values?.has(node, value, completed) ? 'shows' : 'without'} ${value}`;
  }
}
