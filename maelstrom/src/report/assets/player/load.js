// Builds the recording of a run from the data that the page holds: columns of numbers as JSON.

import { Recording } from '../cluster/recording.js';
import { sums } from './unpack.js';

/** @typedef {import('../cluster/recording.js').Message} Message */
/** @typedef {import('../cluster/recording.js').Operation} Operation */
/** @typedef {import('../cluster/recording.js').Fault} Fault */

/**
 * The columns of messages, each with an entry for every message.
 * @typedef {object} MessageColumns
 * @property {number[]} id  as differences
 * @property {number[]} t  the time of sending, as differences
 * @property {number[]} l  the time until it was received or lost; -1 if it was still under way at the end
 * @property {number[]} s  the sender
 * @property {number[]} d  the receiver
 * @property {number[]} f  the fate
 * @property {number[]} c  whether there is a second copy
 * @property {number[]} k  the type
 * @property {number[]} o  the operation; -1 if none is known
 */

/**
 * The columns of operations.
 * @typedef {object} OperationColumns
 * @property {number[]} i  the index, as differences
 * @property {number[]} t  the time of the invocation, as differences
 * @property {number[]} l  the time until the completion; -1 if there is none
 * @property {number[]} e  the entries of the history until the completion; -1 if there is none
 * @property {string[]} p  the process
 * @property {number[]} f  the function
 * @property {number[]} o  the outcome
 * @property {number[]} c  the client; -1 if it is unknown
 * @property {string[]} v  the value
 */

/**
 * An event of the story of what went wrong. It stands on one record: an operation, a message or a fault.
 * @typedef {object} StoryEvent
 * @property {number} time
 * @property {string} text
 * @property {number} [operation]  its index in the history
 * @property {number} [message]  its number
 */

/**
 * Something that a checker found, with the operations that prove it.
 * @typedef {object} Finding
 * @property {string} anomaly
 * @property {string} text
 * @property {number[]} operations
 * @property {StoryEvent[]} events  what happened, if the records tell it
 */

/**
 * @typedef {object} RunData
 * @property {string} workload
 * @property {string[]} endpoints
 * @property {number[]} roles  0 for a node, 1 for a service, 2 for a client
 * @property {string[]} kinds  the types of messages
 * @property {string[]} fates
 * @property {string[]} fs  the functions of operations
 * @property {MessageColumns} m
 * @property {OperationColumns} ops
 * @property {{ name: string, from: number, to: number, where: string, nodes: string[], blocked?: Record<string, string[]> }[]} faults
 * @property {Finding[]} findings
 * @property {number} end
 * @property {[number, string, unknown, unknown?][]} [states]  the rows of `states.jsonl`; runs of earlier versions have none
 * @property {[number, number, string, string][]} [lines]  what nodes logged; see `log.js`
 * @property {boolean} [hasMoreLines]  whether nodes logged more than the page holds
 * @property {string[]} logs  the nodes with a log beside the page
 * @property {boolean} [isSet]  whether the nodes replicate a set
 * @property {string[]} [valueFields]  the fields in which nodes send each other the values of a set
 * @property {number} hidden  the number of messages that the page does not hold
 */

/** @type {('node' | 'service' | 'client')[]} */
const ROLES = ['node', 'service', 'client'];
/** @type {Operation['outcome'][]} */
const OUTCOMES = ['ok', 'info', 'fail', 'open'];

/**
 * Builds the recording of a run. Its messages have no bodies yet.
 * @param {RunData} data
 */
export function recordingOf(data) {
  const recording = new Recording();
  recording.add({
    endpoints: data.endpoints.map((name, i) => ({ name, role: ROLES[data.roles[i]] })),
    operations: operations(data),
    faults: data.faults.map(({ where, ...fault }) => ({ ...fault, place: where })),
    messages: messages(data),
  });
  for (const [at, node, state, change] of data.states ?? []) {
    recording.states.add(at, node, change ?? state, change !== undefined);
  }
  recording.isSet = data.isSet ?? false;
  recording.valueFields = new Set(data.valueFields);
  recording.reach(data.end);
  return recording;
}

/**
 * @param {RunData} data
 * @returns {Message[]}
 */
function messages({ m, endpoints, kinds, fates, ops }) {
  const [ids, times, indices] = [sums(m.id), sums(m.t), sums(ops.i)];
  return m.s.map((from, i) => ({
    id: ids[i],
    sent: times[i],
    ended: m.l[i] < 0 ? Infinity : times[i] + m.l[i],
    from: endpoints[from],
    to: endpoints[m.d[i]],
    type: kinds[m.k[i]],
    fate: m.f[i] ? fates[m.f[i]] : '',
    body: '',
    copied: m.c[i] === 1,
    operation: m.o[i] < 0 ? -1 : indices[m.o[i]],
  }));
}

/**
 * @param {RunData} data
 * @returns {Operation[]}
 */
function operations({ ops, endpoints, fs }) {
  const [indices, times] = [sums(ops.i), sums(ops.t)];
  return ops.f.map((f, i) => ({
    index: indices[i],
    completion: ops.e[i] < 0 ? -1 : indices[i] + ops.e[i],
    invoked: times[i],
    completed: ops.l[i] < 0 ? Infinity : times[i] + ops.l[i],
    outcome: OUTCOMES[ops.o[i]],
    process: ops.p[i],
    client: endpoints[ops.c[i]] ?? '',
    f: fs[f],
    value: ops.v[i],
  }));
}
