// The columns of the state table in `board.js`: one per log index, or one per key if the nodes report a table. They
// show which node is behind, and which node leads each key.

import { element } from './dom.js';
import { byName } from './order.js';
import { toneOf } from './spots.js';
import { currentReplicas } from './takeover.js';

/** @typedef {import('./states.js').State} State */

/**
 * @typedef {object} Grid
 * @property {string} title
 * @property {string} [legend]  explains the styles of the cells
 * @property {string[]} columns
 * @property {(node: string, state: State, column: string) => Node} cell
 */

/**
 * Returns the columns for these states, or `undefined` if the nodes report neither logs nor tables.
 * @param {[string, State][]} states
 * @param {number} room  the maximum number of columns; the last ones are shown
 * @param {(term: string) => string} colourOf
 * @returns {Grid | undefined}
 */
export function gridOf(states, room, colourOf) {
  if (states.some(([, { log }]) => log)) {
    const last = Math.max(0, ...states.map(([, { last: end }]) => end));
    const first = Math.max(1, last - room + 1);
    const columns = Array.from({ length: Math.min(room, last) }, (_, i) => `${first + i}`);
    return { title: '', columns, cell: (_, state, column) => entryCell(state, Number(column), colourOf) };
  }
  const title = states.flatMap(([, { tables }]) => tables)[0]?.name;
  if (title === undefined) return undefined;
  const rows = states.flatMap(([, { tables }]) => tables.find(({ name }) => name === title)?.rows ?? []);
  const keys = [...new Set(rows.map(([key]) => key))].sort(byName);
  const replicas = currentReplicas(states);
  const legend = replicas.size ? 'Each column is a key. Shaded: an in-sync replica. Outlined: the node reports that it leads.' : '';
  return { title, legend, columns: keys.slice(-room), cell: (node, state, column) => rowCell(node, state, title, column, replicas.get(column)) };
}

/**
 * @param {State} state
 * @param {number} index
 * @param {(term: string) => string} colourOf
 */
function entryCell({ log, last, committed }, index, colourOf) {
  const entry = log?.find((found) => found.index === index);
  if (!entry) {
    // A node lists only the tail of its log, so an unlisted index up to `last` still holds an entry.
    const isLeftOut = index <= last;
    return element('td', { className: isLeftOut ? (index <= committed ? 'safe' : 'open') : 'none' }, isLeftOut ? '…' : '');
  }
  const { term, text, isSafe } = entry;
  const title = `entry ${index}${term && `, term ${term}`}: ${text || 'empty'}, ${isSafe ? 'committed' : 'not committed as far as this node knows'}`;
  const cell = element('td', { className: isSafe ? 'safe' : 'open', title }, term ? element('small', {}, term) : null, text);
  cell.style.setProperty('--term', colourOf(term));
  return cell;
}

/**
 * Returns the cell for one key of a node's table. It shows the key's `committed` field, or else its first field, and is
 * highlighted if the node leads that key.
 * @param {string} node
 * @param {State} state
 * @param {string} title
 * @param {string} key
 * @param {import('./takeover.js').Replicas} [replicas]  the key's current replicas
 */
function rowCell(node, state, title, key, replicas) {
  const table = state.tables.find(({ name }) => name === title);
  const [, ...values] = table?.rows.find(([name]) => name === key) ?? [];
  const { columns = [] } = table ?? {};
  const field = (/** @type {string} */ name) => values[columns.indexOf(name)];
  const leads = field('leader') === node || toneOf(field('role') ?? '') === 'leads';
  const all = values.map((value, i) => [columns[i], value].filter(Boolean).join(' ')).join(', ');
  const isInSync = replicas?.inSync.includes(node);
  return element('td', { className: `of${leads ? ' leads' : ''}${isInSync ? ' in-sync' : ''}`, title: values.length ? `${key}: ${all}` : '' }, field('committed') ?? values[0]);
}
