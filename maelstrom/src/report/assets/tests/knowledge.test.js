import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Recording } from '../cluster/recording.js';
import { Learner } from '../knowledge/knowledge.js';

/** @typedef {import('../cluster/recording.js').Message} Message */

/**
 * @param {Message[]} messages
 * @param {{ isSet: boolean }} workload
 */
function learned(messages, { isSet }) {
  const recording = new Recording();
  recording.add({ messages: messages.sort((a, b) => a.sent - b.sent).map((message, id) => ({ ...message, id })) });
  recording.valueFields = new Set(['items']);
  recording.isSet = isSet;
  const learner = new Learner(recording);
  while (!learner.learn(1000));
  return learner;
}

/**
 * @param {number} sent
 * @param {string} from
 * @param {string} to
 * @param {Record<string, unknown>} body
 * @param {number} [ended]
 */
function message(sent, from, to, body, ended = sent + 1000) {
  return { id: 0, sent, ended, from, to, type: String(body.type), fate: 'received', body: JSON.stringify(body) };
}

test('a node has a value once a message with it in one of the recorded fields arrives', () => {
  const messages = [];
  for (let value = 0; value < 200; value++) {
    const at = value * 10_000;
    messages.push(message(at, 'c0', 'n0', { type: 'broadcast', message: value, msg_id: value }));
    // `seen` is a counter that trails the values, so it could be mistaken for one of them.
    messages.push(message(at + 2000, 'n0', 'n1', { type: 'news', batches: [{ items: [value] }], seen: value - 50, waited: 7 * value }, at + 5000));
    const shown = Array.from({ length: value + 1 }, (_, i) => i);
    if (value % 5 === 4) messages.push(message(at + 6000, 'n1', 'c1', { type: 'read_ok', messages: shown, in_reply_to: value }));
  }
  const learner = learned(messages, { isSet: true });
  assert.equal(learner.at(1_003_000).get('n0')?.text, '101 of 101');
  assert.equal(learner.at(1_003_000).get('n1')?.text, '100 of 101');
  assert.equal(learner.at(1_003_000, '100').get('n1')?.text, 'not yet');
});

test('a value that later reads do not show is lost', () => {
  const learner = learned([
    message(0, 'c0', 'n0', { type: 'broadcast', message: 5 }),
    message(100_000, 'n0', 'c0', { type: 'read_ok', messages: [5] }),
    message(900_000, 'n0', 'c0', { type: 'read_ok', messages: [] }),
    message(950_000, 'c1', 'n1', { type: 'broadcast', message: 6 }),
  ], { isSet: true });
  assert.equal(learner.at(800_000).get('n0')?.text, '1 of 1');
  const [, lacking] = learner.facts('n0', 2_500_000);
  assert.deepEqual([lacking.value, lacking.isWrong], ['5, 6', true]);
});

test('a register shows the last value that each node answered', () => {
  const learner = learned([
    message(0, 'c0', 'n0', { type: 'write', key: 1, value: 4, msg_id: 1 }),
    message(10, 'n0', 'c0', { type: 'write_ok', in_reply_to: 1 }),
    message(20, 'c1', 'n1', { type: 'cas', key: 1, from: 4, to: 9, msg_id: 1 }),
    message(30, 'n1', 'c1', { type: 'cas_ok', in_reply_to: 1 }),
    message(40, 'c1', 'n1', { type: 'read', key: 2, msg_id: 2 }),
    message(50, 'n1', 'c1', { type: 'read_ok', value: null, in_reply_to: 2 }),
  ], { isSet: false });
  assert.deepEqual(learner.facts('n0', 60), [{ name: '1', value: '4' }]);
  assert.deepEqual(learner.facts('n1', 60), [{ name: '1', value: '9' }, { name: '2', value: 'null' }]);
  assert.equal(learner.at(35).get('n1')?.text, 'key 1: 9');
});
