// Builds a run's `Recording` from the JSON that is embedded in the page. The JSON stores messages and operations by
// column, and times in microseconds.

import { Recording } from '../cluster/recording.js';
import { sums } from './unpack.js';

/** @typedef {import('../cluster/recording.js').Message} Message */
/** @typedef {import('../cluster/recording.js').Operation} Operation */
/** @typedef {import('../cluster/recording.js').Fault} Fault */

/**
 * The messages by column. Each array has one element per message.
 * @typedef {object} MessageColumns
 * @property {number[]} id  the ID, delta-encoded
 * @property {number[]} t  the send time, delta-encoded
 * @property {number[]} l  the time until it was received or lost; -1 if it was still in flight at the end
 * @property {number[]} s  the sender, as an index into `endpoints`
 * @property {number[]} d  the receiver, as an index into `endpoints`
 * @property {number[]} f  the fate, as an index into `fates`
 * @property {number[]} c  1 if the network duplicated it
 * @property {number[]} k  the type, as an index into `kinds`
 * @property {number[]} o  the operation that caused it, as an index into the columns of `ops`; -1 if unknown
 */

/**
 * The operations by column. Each array has one element per operation.
 * @typedef {object} OperationColumns
 * @property {number[]} i  the invocation's index in the history, delta-encoded
 * @property {number[]} t  the invocation time, delta-encoded
 * @property {number[]} l  the latency; -1 if it never completed
 * @property {number[]} e  the completion's index minus the invocation's; -1 if it never completed
 * @property {string[]} p  the process
 * @property {number[]} f  the function, as an index into `fs`
 * @property {number[]} o  the outcome, as an index into `OUTCOMES`
 * @property {number[]} c  the client, as an index into `endpoints`; -1 if unknown
 * @property {string[]} v  the value
 */

/**
 * One event in the story that explains an anomaly. It refers to an operation, a message or a fault.
 * @typedef {object} StoryEvent
 * @property {number} time
 * @property {string} text
 * @property {number} [operation]  the operation's index in the history
 * @property {number} [message]  the message's ID
 */

/**
 * An anomaly that a checker found, with the operations that prove it.
 * @typedef {object} Finding
 * @property {string} anomaly
 * @property {string} text
 * @property {number[]} operations
 * @property {StoryEvent[]} events  the anomaly's story; empty if there is none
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
 * @property {[number, number, string, string][]} [lines]  the nodes' log lines; see `log.js`
 * @property {boolean} [hasMoreLines]  whether nodes logged more than the page holds
 * @property {string[]} logs  the nodes that have a file in `node-logs/`
 * @property {boolean} [isSet]  whether the nodes replicate a set
 * @property {string[]} [valueFields]  the fields in which nodes send each other the values of a set
 * @property {number} hidden  the number of messages that the page omits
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
