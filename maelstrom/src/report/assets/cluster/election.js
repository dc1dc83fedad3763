// Applies Raft's rules to the nodes' states, to explain when an entry is committed and who can be elected next.
//
// A node votes only for a candidate whose log is at least as up to date as its own, and a leader needs the votes of a
// majority. The next leader therefore has every committed entry. This module assumes these rules for all nodes that
// report a role and a log with terms.

import { isCut } from './sides.js';
import { stopOf, toneOf } from './spots.js';

/** @typedef {import('./recording.js').Fault} Fault */
/** @typedef {import('./states.js').State} State */

/**
 * Explains the rule that currently applies, in a few sentences. Returns '' if the nodes report too little.
 * @param {[string, State][]} states  the states of all nodes
 * @param {Fault[]} faults  the active faults
 */
export function ruleOf(states, faults) {
  if (states.length < 2 || !states.some(([, { role, log }]) => role && log?.some(({ term }) => term))) return '';
  const running = states.filter(([node]) => !stopOf(node, faults));
  const majority = (states.length >> 1) + 1;
  const most = `${majority} of ${states.length} nodes`;
  const hears = (/** @type {string} */ a, /** @type {string} */ b) => !isCut(faults, a, b) && !isCut(faults, b, a);
  const near = (/** @type {string} */ node) => running.filter(([other]) => hears(node, other));
  const leaders = running.filter(([, { role }]) => toneOf(role) === 'leads').sort(([, a], [, b]) => Number(b.term) - Number(a.term));
  const [leader] = leaders.find(([node]) => near(node).length >= majority) ?? [];
  if (leader) return `${leader} leads. An entry of its term is committed once ${most} have it.`;
  const idle = leaders.length ? `${leaders[0][0]} leads, but does not reach ${most}: it cannot commit new entries. ` : 'No node leads. ';
  const able = running.filter(([node]) => near(node).length >= majority);
  if (!able.length) return `${idle}None can be elected before ${most} can reach each other.`;
  const may = able.filter(([node, state]) => near(node).filter(([, other]) => compared(other, state) <= 0).length >= majority);
  const behind = able.filter((candidate) => !may.includes(candidate)).map(([node]) => node);
  const names = may.map(([node]) => node).join(' or ');
  return `${idle}${names} may lead next: no log in a majority is newer.${behind.length ? ` ${behind.join(' and ')} may not: the log is behind.` : ''}`;
}

/**
 * Compares two logs by the term of their last entry, then by length. The result is positive if `a` is more up to date.
 * @param {State} a
 * @param {State} b
 */
function compared(a, b) {
  const term = (/** @type {State} */ { log }) => Number(log?.at(-1)?.term ?? 0);
  return term(a) - term(b) || a.last - b.last;
}
