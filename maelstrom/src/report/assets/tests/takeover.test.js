import assert from 'node:assert/strict';
import { test } from 'node:test';

import { States, stateOf } from '../cluster/states.js';
import { currentReplicas, takeoverOf } from '../cluster/takeover.js';

/** @typedef {import('../cluster/recording.js').Fault} Fault */

const FIRST = { leader: 'n0', in_sync: ['n0', 'n1', 'n2'], version: 0 };

/**
 * Calls `takeoverOf` for four nodes. Each reports `FIRST` for key 7, unless `views` overrides it.
 * @param {string[]} killed
 * @param {Record<string, object>} [views]
 */
function sentence(killed, views = {}) {
  /** @type {Fault[]} */
  const faults = killed.map((node) => ({ name: 'kill', from: 0, to: 1, nodes: [node], place: node }));
  return takeoverOf(
    ['n0', 'n1', 'n2', 'n3'].map((node) => [node, stateOf({ logs: { 7: views[node] ?? FIRST } })]),
    faults,
  );
}

test('only a running in-sync replica may replace a killed leader', () => {
  assert.equal(sentence([]), 'n0 leads key 7. In sync: n0, n1, n2.');
  assert.match(sentence(['n0']), /^n0, the leader of key 7, is killed\. n1 or n2 may take over.* n3 may not/);
  assert.match(sentence(['n0', 'n1', 'n2']), /no node may take over/);
});

test('the latest record wins over the view of a killed leader', () => {
  const n1 = { leader: 'n1', in_sync: ['n1', 'n2'], version: 1 };
  assert.equal(sentence(['n0'], { n1 }), 'n1 leads key 7. In sync: n1, n2.');
});

test('a killed leader leaves the in-sync set, although its last state still lists it', () => {
  const n1 = { leader: 'n1', in_sync: ['n1', 'n2'], version: 1 };
  const replicas = currentReplicas([
    ['n0', stateOf({ logs: { 7: FIRST } })],
    ['n1', stateOf({ logs: { 7: n1 } })],
  ]);
  assert.deepEqual(replicas.get('7')?.inSync, ['n1', 'n2']);
});

test('a restarted replica may not take over', () => {
  assert.match(sentence(['n0'], { n2: { ...FIRST, in_sync: ['n0', 'n1'] } }), / n1 may take over.* n2 and n3 may not/);
});

test('successive terms have different colours, and a term has one colour on all nodes', () => {
  const states = new States();
  states.add(0, 'n0', { log: [{ term: 1 }, { term: 6 }] });
  states.add(0, 'n1', { log: [{ term: 6 }] });
  const [first, second] = states.at('n0', 1)?.log ?? [];
  assert.notEqual(states.colourOf(first.term), states.colourOf(second.term));
  assert.equal(states.colourOf(states.at('n1', 1)?.log?.[0].term ?? ''), states.colourOf(second.term));
});
