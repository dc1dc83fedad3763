// A table of the nodes' reported states, with one row per node: its role, its term and the tail of its log. Entries
// with the same index share a column, which shows who is behind. An entry is solid once its node knows that it is
// committed.

import { element } from './dom.js';
import { ruleOf } from './election.js';
import { gridOf } from './grid.js';
import { stopOf, toneOf } from './spots.js';
import { takeoverOf } from './takeover.js';

/** @typedef {import('./recording.js').Recording} Recording */
/** @typedef {import('./states.js').State} State */

/** The table is hidden for more nodes than this, because it would be taller than the diagram. */
const NODES_MAX = 12;
/** The width of a log entry, in pixels. */
const ENTRY = 62;
/** The total width of the columns before the log entries, in pixels. */
const NAMES = 200;
/** The maximum number of entries in view. */
const ENTRIES_MAX = 16;
/** The maximum length of a state's one-line summary, in characters. */
const LINE_MAX = 100;

export class Board {
  /**
   * @param {HTMLElement} host
   * @param {Recording} recording
   * @param {(node: string) => void} onNode
   */
  constructor(host, recording, onNode) {
    this.host = host;
    this.recording = recording;
    this.onNode = onNode;
    this.shown = '';
  }

  /**
   * Shows the nodes' states at a time. The table is rebuilt only if its content has changed.
   * @param {number} now
   */
  show(now) {
    const states = this.recording.states.all(now);
    // If the nodes report only a set, the diagram already shows how much of it each one has.
    const saysMore = states.some(([, { role, log, lines, tables }]) => role || log || lines.length || tables.length);
    const isOn = saysMore && states.length <= NODES_MAX;
    if (this.host.hidden === isOn) this.host.hidden = !isOn;
    if (!isOn) return;
    const faults = this.recording.faultsAt(now);
    const stopped = states.map(([node]) => stopOf(node, faults));
    const room = Math.min(ENTRIES_MAX, Math.max(4, Math.floor((this.host.clientWidth - NAMES) / ENTRY)));
    const rule = ruleOf(states, faults) || takeoverOf(states, faults);
    const key = JSON.stringify([states, stopped, room, rule]);
    if (key === this.shown) return;
    this.shown = key;
    const grid = gridOf(states, room, (term) => this.recording.states.colourOf(term));
    this.host.replaceChildren(element('table', { className: 'logs' },
      grid && element('tr', {}, element('th'), element('th', {}, grid.title), ...grid.columns.map((name) => element('th', {}, name))),
      ...states.map(([node, state], i) => this.row(node, state, stopped[i], grid))),
      grid?.legend ? element('small', { className: 'quiet' }, grid.legend) : '', rule ? element('p', { className: 'rule' }, rule) : '');
  }

  /**
   * @param {string} node
   * @param {State} state
   * @param {string} stopped
   * @param {import('./grid.js').Grid} [grid]
   */
  row(node, state, stopped, grid) {
    const name = element('button', { textContent: node, onclick: () => this.onNode(node) });
    const role = [stopped || state.role, state.term && `term ${state.term}`].filter(Boolean).join(', ') || (grid ? inShort(state) : '');
    const row = element('tr', { className: stopped ? 'stopped' : '' }, element('th', { scope: 'row' }, name),
      element('td', { className: `role ${stopped ? '' : toneOf(state.role)}` }, role));
    row.dataset.says = node;
    if (grid) row.append(...grid.columns.map((column) => grid.cell(node, state, column)));
    else row.append(element('td', {}, inShort(state)));
    return row;
  }
}

/**
 * Summarizes a node's state in one line, without its log and tables.
 * @param {State} state
 */
function inShort({ has, lines }) {
  const text = [...(has ? [`has ${has.length}`] : []), ...lines.map(([name, value]) => `${name} ${value}`)].join(' · ');
  return text.length > LINE_MAX ? `${text.slice(0, LINE_MAX)}…` : text;
}
