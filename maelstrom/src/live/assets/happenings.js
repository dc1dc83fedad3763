// The live page's log of operations, messages, user commands and warnings.

import { by, element } from '../../report/assets/cluster/dom.js';

/** @typedef {import('./feed.js').Feed} Feed */
/** @typedef {import('./feed.js').News} News */

const LINES_MAX = 60;
/** The minimum time between updates of the log, in milliseconds. Faster updates would be unreadable. */
const INTERVAL = 400;
/** The longest value that a line shows, in characters. */
const VALUE_MAX = 44;

/** @typedef {[number | null, string, string, string?]} Line  time in microseconds, source, text and CSS class */

export class Happenings {
  /** @param {Feed} feed */
  constructor(feed) {
    this.feed = feed;
    this.shownAt = -Infinity;
    /** @type {string[]} */
    this.notes = [];
    by('what').onchange = by('find').oninput = () => this.write();
  }

  /** @param {News} news */
  show({ notes, 'is-over': isOver }) {
    this.notes = notes;
    const now = performance.now();
    if (now < this.shownAt + INTERVAL && !isOver) return;
    this.shownAt = now;
    this.write();
  }

  write() {
    const words = /** @type {HTMLInputElement} */ (by('find')).value.toLowerCase().split(/\s+/).filter(Boolean);
    const rows = [];
    for (const [at, where, what, tone] of this.lines()) {
      const text = `${where} ${what}`.toLowerCase();
      if (!words.every((word) => text.includes(word))) continue;
      rows.push(element('li', { className: tone ?? '' }, element('time', {}, at === null ? '' : (at / 1e6).toFixed(3)),
        element('span', {}, where), element('span', {}, what)));
      if (rows.length >= LINES_MAX) break;
    }
    by('log').replaceChildren(...(rows.length ? rows : [element('li', { className: 'quiet' }, element('span', {}, 'Nothing yet.'))]));
  }

  /**
   * Yields the lines of the chosen log, newest first.
   * @returns {Generator<Line>}
   */
  *lines() {
    const { recording, commands } = this.feed;
    const what = /** @type {HTMLSelectElement} */ (by('what')).value;
    if (what === 'notes') for (const note of [...this.notes].reverse()) yield [null, '', note];
    if (what === 'commands') {
      for (const { at, command: { do: done, ...rest } } of [...commands].reverse()) yield [at, done, Object.keys(rest).length ? JSON.stringify(rest) : ''];
    }
    if (what === 'operations') {
      /** @type {import('./feed.js').Operation[]} */
      const operations = recording.operations;
      for (const { invoked, completed, outcome, node = '', f, value } of backwards(operations)) {
        const end = outcome === 'open' ? '…' : `${outcome} ${((completed - invoked) / 1000).toFixed(0)} ms`;
        const shown = value.length > VALUE_MAX ? `${value.slice(0, VALUE_MAX)}…` : value;
        yield [invoked, node, `${f} ${shown} ${end}`, outcome === 'fail' || outcome === 'info' ? 'quiet' : ''];
      }
    }
    if (what === 'messages' || what === 'lost') {
      for (const { sent, from, to, body, fate } of backwards(recording.messages)) {
        const isLost = fate !== '' && fate !== 'received';
        if (what === 'lost' ? !isLost : [from, to].some((name) => name.startsWith('c'))) continue;
        yield [sent, `${from} → ${to}`, `${body}${isLost ? ` ${fate}` : ''}`, isLost ? 'wrong' : ''];
      }
    }
  }
}

/**
 * @template T
 * @param {T[]} list
 */
function* backwards(list) {
  for (let i = list.length - 1; i >= 0; i--) yield list[i];
}
