// Explains which node may take over a replicated log when its leader fails. By Kafka's rule, only an in-sync replica
// may, because only those are certain to have every committed message.
//
// The rule applies to nodes that report a table whose rows have a `leader` and an `in_sync` list.

import { byName } from './order.js';
import { isCut } from './sides.js';
import { stopOf } from './spots.js';

/** @typedef {import('./recording.js').Fault} Fault */
/** @typedef {import('./states.js').State} State */

/**
 * One node's view of who replicates a key.
 * @typedef {{ node: string, key: string, leader: string, inSync: string[], version: number }} Replicas
 */

/** The maximum number of keys that a sentence lists. */
const KEYS_MAX = 4;

/**
 * Returns a node's view of each key.
 * @param {string} node
 * @param {State} state
 * @returns {Replicas[]}
 */
function replicasOf(node, { tables }) {
  const table = tables.find(({ columns }) => columns.includes('in sync') && columns.includes('leader'));
  if (!table) return [];
  return table.rows.flatMap(([key, ...values]) => {
    const field = (/** @type {string} */ name) => values[table.columns.indexOf(name)] ?? '';
    const inSync = field('in sync').split(', ').filter(Boolean).sort(byName);
    return inSync.length ? { node, key, leader: field('leader'), inSync, version: Number(field('version')) } : [];
  });
}

/**
 * Returns the current leader and in-sync replicas of each key. A stopped or partitioned node may report older ones.
 * @param {[string, State][]} states  the states of all nodes
 * @returns {Map<string, Replicas>}
 */
export function currentReplicas(states) {
  const views = states.flatMap(([node, state]) => replicasOf(node, state));
  /** @type {Map<string, Replicas>} */
  const current = new Map();
  for (const key of new Set(views.map((view) => view.key))) {
    const ofKey = views.filter((view) => view.key === key);
    const newest = ofKey.reduce((best, view) => (view.version > best.version ? view : best));
    // A restarted node has lost its messages, but only its own report shows that it is out of sync.
    const hasLost = (/** @type {string} */ node) =>
      ofKey.some((view) => view.node === node && view.version === newest.version && !view.inSync.includes(node));
    current.set(key, { ...newest, inSync: newest.inSync.filter((node) => !hasLost(node)) });
  }
  return current;
}

/**
 * Returns a sentence for each leader, which names its in-sync replicas or the nodes that may replace it. Returns '' if
 * the nodes report no replicas.
 * @param {[string, State][]} states  the states of all nodes
 * @param {Fault[]} faults  the active faults
 */
export function takeoverOf(states, faults) {
  const views = states.flatMap(([node, state]) => replicasOf(node, state));
  // Ignore keys that only stopped nodes report, because their last state may list keys that are no longer in use.
  const keys = new Set(views.filter(({ node }) => !stopOf(node, faults)).map(({ key }) => key));
  /** The keys that share a leader and its replicas. @type {Map<string, { latest: Replicas, keys: string[] }>} */
  const groups = new Map();
  const inUse = [...currentReplicas(states)].filter(([key]) => keys.has(key));
  for (const [key, latest] of inUse.sort(([a], [b]) => byName(a, b))) {
    const id = `${latest.leader} ${latest.inSync}`;
    groups.set(id, { latest, keys: [...(groups.get(id)?.keys ?? []), key] });
  }
  const nodes = states.map(([node]) => node);
  return [...groups]
    .sort(([a], [b]) => byName(a, b))
    .map(([, group]) => sentenceOf(group, nodes, faults))
    .join('\n');
}

/**
 * @param {{ latest: Replicas, keys: string[] }} group
 * @param {string[]} nodes
 * @param {Fault[]} faults
 */
function sentenceOf({ latest: { leader, inSync }, keys }, nodes, faults) {
  const more = keys.length > KEYS_MAX ? ` and ${keys.length - KEYS_MAX} more` : '';
  const what = `${keys.length > 1 ? 'keys' : 'key'} ${keys.slice(0, KEYS_MAX).join(', ')}${more}`;
  const others = nodes.filter((node) => node !== leader && !stopOf(node, faults));
  const able = others.filter((node) => inSync.includes(node));
  const isCutOff = able.length > 0 && able.every((node) => isCut(faults, leader, node) || isCut(faults, node, leader));
  const trouble = stopOf(leader, faults) || (isCutOff ? 'cut off' : '');
  if (!trouble) return `${leader} leads ${what}. In sync: ${inSync.join(', ')}.`;
  const gone = `${leader}, the leader of ${what}, is ${trouble}.`;
  if (!able.length) return `${gone} No in-sync replica is running, so no node may take over.`;
  const behind = others.filter((node) => !inSync.includes(node));
  const excluded = behind.length ? ` ${behind.join(' and ')} may not: not in sync.` : '';
  return `${gone} ${able.join(' or ')} may take over: an in-sync replica has every committed message.${excluded}`;
}
