import assert from 'node:assert/strict';
import { test } from 'node:test';

import { ruleOf } from '../cluster/election.js';
import { stateOf } from '../cluster/states.js';

/** @typedef {import('../cluster/recording.js').Fault} Fault */

/**
 * Calls `ruleOf` for nodes that are each given as a role, a current term and the terms of their log entries.
 * @param {Record<string, [string, number, number[]]>} nodes
 * @param {Fault[]} [faults]
 */
function rule(nodes, faults = []) {
  return ruleOf(Object.entries(nodes).map(([name, [role, term, log]]) =>
    [name, stateOf({ role, term, log: log.map((of) => ({ term: of, entry: 'x' })) })]), faults);
}

/** @type {Fault} */
const KILL = { name: 'kill', from: 0, to: 1, nodes: ['n0'], place: 'n0' };

test('only a node whose log is as new as those of a majority may lead', () => {
  /** @type {Record<string, [string, number, number[]]>} */
  const nodes = { n0: ['leader', 1, [1, 1, 1]], n1: ['follower', 1, [1, 1]], n2: ['follower', 1, [1]] };
  assert.equal(rule(nodes), 'n0 leads. An entry of its term is committed once 2 of 3 nodes have it.');
  assert.equal(rule(nodes, [KILL]), 'No node leads. n1 may lead next: no log in a majority is newer. n2 may not: the log is behind.');
  // A log that ends in a later term is more up to date than a longer log.
  assert.match(rule({ ...nodes, n2: ['follower', 2, [2]] }, [KILL]), /n2 may lead next.* n1 may not/);
});

test('a leader without a majority commits nothing', () => {
  const blocked = { n0: ['n1', 'n2'], n1: ['n0'], n2: ['n0'] };
  /** @type {Fault} */
  const cut = { name: 'partition', from: 0, to: 1, nodes: [], place: '', blocked };
  const text = rule({ n0: ['leader', 1, [1]], n1: ['follower', 1, [1]], n2: ['follower', 1, [1]] }, [cut]);
  assert.equal(text, 'n0 leads, but does not reach 2 of 3 nodes: it cannot commit new entries. n1 or n2 may lead next: no log in a majority is newer.');
});

test('nodes without terms in their logs follow other rules', () => {
  assert.equal(ruleOf([['n0', stateOf({ role: 'leader', log: ['a'] })], ['n1', stateOf({ role: 'follower', log: [] })]], []), '');
  assert.equal(ruleOf([['n0', stateOf({ has: [1] })], ['n1', stateOf({ has: [] })]], []), '');
});
