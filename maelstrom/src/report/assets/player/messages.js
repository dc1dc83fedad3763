// The list of messages, interleaved with the nodes' log lines. The list is virtualized: only the visible rows have DOM
// elements.

import { by, element } from '../cluster/dom.js';
import { firstIndex } from '../cluster/order.js';
import { isLost } from '../cluster/traffic.js';
import { brief, seconds } from './units.js';

/** @typedef {import('../cluster/recording.js').Message} Message */
/** @typedef {import('./log.js').LogLine} LogLine */

/** The height of a row, in pixels. */
const ROW = 30;
/** The maximum height of the list, in pixels. Browsers cannot lay out much taller elements. */
const HEIGHT_MAX = 15e6;

export class MessageList {
  /**
   * @param {(message: Message) => void} onMessage
   * @param {(line: LogLine) => void} onLine
   */
  constructor(onMessage, onLine) {
    this.host = by('list');
    this.rows = by('rows');
    /** @type {(Message | LogLine)[]} */
    this.entries = [];
    /** @type {Message | null} */
    this.selected = null;
    this.now = 0;
    this.host.addEventListener('scroll', () => this.draw());
    this.host.addEventListener('keydown', (event) => {
      const step = { ArrowDown: 1, ArrowUp: -1, PageDown: 10, PageUp: -10 }[event.key];
      if (!step || !this.entries.length) return;
      event.preventDefault();
      event.stopPropagation();
      const at = this.selected ? this.entries.indexOf(this.selected) : this.until - (step > 0 ? 1 : 0);
      // Only messages can be selected, so the keys skip log lines.
      let next = Math.min(this.entries.length - 1, Math.max(0, at + step));
      while (this.entries[next] && 'text' in this.entries[next]) next += Math.sign(step);
      const entry = this.entries[next];
      if (entry && !('text' in entry)) onMessage(entry);
    });
    this.rows.addEventListener('click', (event) => {
      const row = /** @type {HTMLElement} */ (event.target).closest('[data-row]');
      if (!row) return;
      const entry = this.entries[Number(row.getAttribute('data-row'))];
      if ('text' in entry) onLine(entry);
      else onMessage(entry);
    });
  }

  /** The number of entries up to the current time. */
  get until() {
    return firstIndex(this.entries.length, (i) => this.entries[i].sent > this.now);
  }

  /**
   * Shows the entries, and scrolls to the selected message, or else to the current time.
   * @param {(Message | LogLine)[]} entries
   * @param {number} now
   * @param {Message | null} selected
   */
  show(entries, now, selected) {
    Object.assign(this, { entries, now, selected });
    const height = Math.min(HEIGHT_MAX, entries.length * ROW);
    this.pitch = height / Math.max(1, entries.length);
    this.rows.style.height = `${height}px`;
    const place = selected ? entries.indexOf(selected) : -1;
    const row = place < 0 ? this.until - 1 : place;
    const top = row * this.pitch;
    const { scrollTop, clientHeight } = this.host;
    if (top < scrollTop || top > scrollTop + clientHeight - 2 * ROW) this.host.scrollTop = top - clientHeight * 0.6;
    this.draw();
  }

  draw() {
    const { entries, pitch = ROW } = this;
    const first = Math.max(0, Math.floor(this.host.scrollTop / pitch) - 2);
    const last = Math.min(entries.length, first + Math.ceil(this.host.clientHeight / ROW) + 4);
    const until = this.until;
    /** @type {Node[]} */
    const rows = [];
    for (let i = first; i < last; i++) rows.push(this.row(i, first, i >= until));
    this.rows.replaceChildren(...rows);
    if (!entries.length) this.rows.append(element('p', { className: 'quiet', textContent: 'No message matches.' }));
  }

  /**
   * @param {number} place
   * @param {number} first
   * @param {boolean} isFuture
   */
  row(place, first, isFuture) {
    const entry = this.entries[place];
    const row = element('div', { className: `row${isFuture ? ' future' : ''}`, role: 'option' },
      element('span', { textContent: seconds(entry.sent).slice(0, -2) }));
    if ('text' in entry) fillLogRow(row, entry);
    else fillMessageRow(row, entry);
    row.dataset.row = String(place);
    row.ariaSelected = String(entry === this.selected);
    row.style.top = `${first * (this.pitch ?? ROW) + (place - first) * ROW}px`;
    return row;
  }
}

/**
 * @param {HTMLElement} row
 * @param {Message} message
 */
function fillMessageRow(row, message) {
  const lost = isLost(message);
  row.classList.toggle('lost', lost);
  row.append(element('span', { textContent: `${message.from} → ${message.to}${lost ? ' ✕' : ''}` }),
    message.name?.word ? element('span', {}, message.name.word)
      : element('span', {}, `${message.type} `, element('b', { textContent: brief(message.body, 60) })));
}

/**
 * @param {HTMLElement} row
 * @param {LogLine} line
 */
function fillLogRow(row, { node, text }) {
  row.classList.add('logged');
  row.title = text;
  row.append(element('span', {}, element('b', { textContent: `${node}: ` }), withoutTimestamp(text)));
}

/**
 * Removes the timestamp that Go's `log` puts before every line. It would fill the row, which already shows the run's
 * time.
 * @param {string} text
 */
function withoutTimestamp(text) {
  return text.replace(/^\d{4}\/\d\d\/\d\d \d\d:\d\d:\d\d(\.\d+)? /, '');
}
