import assert from 'node:assert/strict';
import { test } from 'node:test';

import { stateOf, States } from '../cluster/states.js';

test('a state holds until the next one', () => {
  const states = new States();
  states.add(20, 'n1', { role: 'leader', term: 2 });
  states.add(10, 'n1', { role: 'candidate', term: 2 });
  assert.equal(states.at('n1', 9), undefined);
  assert.deepEqual([10, 19, 20, 99].map((now) => states.at('n1', now)?.role), ['candidate', 'candidate', 'leader', 'leader']);
});

test('entries up to the committed one are safe, also if the log lists only its end', () => {
  const { log, last } = stateOf({ log: [{ term: 1, entry: 'x=1' }, 'x=2', { term: 2, set: ['y', 3] }], before: 4, committed: 6 });
  assert.equal(last, 7);
  assert.deepEqual(log?.map(({ index, term, text, isSafe }) => [index, term, text, isSafe]), [[5, '1', 'x=1', true], [6, '', 'x=2', true], [7, '2', 'y, 3', false]]);
});

test('what has no form of its own is a table or a line', () => {
  const { tables, lines, role } = stateOf({ voted_for: 'n2', shares: { n10: 4, n2: 5 }, logs: { a: { leader: 'n0', end: 3 }, b: { end: 1 } }, committed: 7, next: null });
  assert.equal(role, '');
  assert.deepEqual(lines, [['voted for', 'n2'], ['committed', '7']]);
  assert.deepEqual(tables, [
    { name: 'shares', columns: [], rows: [['n2', '5'], ['n10', '4']] },
    { name: 'logs', columns: ['leader', 'end'], rows: [['a', 'n0', '3'], ['b', '', '1']] },
  ]);
});

test('nodes that say their sets show the share that they have', () => {
  const states = new States();
  states.add(0, 'n0', { has: [1, 2, 3] });
  states.add(0, 'n1', { has: [2, 4] });
  assert.deepEqual(states.knowledge(5).get('n1'), { has: 0.5, lacks: 0, text: '2 of 4' });
});

test('changes extend the last whole state, whichever way time moves', () => {
  const states = new States();
  states.add(0, 'n0', { has: [1], logs: { a: [1] } });
  states.add(1, 'n0', { has: [2], logs: { b: [7] } }, true);
  states.add(2, 'n0', { has: [3], logs: { b: [8] }, role: 'leader' }, true);
  states.add(3, 'n0', { has: [] });
  states.add(4, 'n0', { has: [9] }, true);
  assert.deepEqual([2, 1, 0, 4, 2].map((now) => states.at('n0', now)?.has?.join('')), ['123', '12', '1', '9', '123']);
  assert.deepEqual(states.at('n0', 2)?.tables[0].rows, [['a', '1'], ['b', '7, 8']]);
  assert.equal(states.at('n0', 2)?.role, 'leader');
});
