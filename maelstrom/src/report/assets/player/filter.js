// Filters the messages and log lines by node, type, fate, key, operation and text.

import { by, element } from '../cluster/dom.js';
import { merged } from './log.js';
import { count } from './units.js';

/** @typedef {import('../cluster/recording.js').Message} Message */
/** @typedef {import('../cluster/recording.js').Recording} Recording */
/** @typedef {import('./log.js').LogLine} LogLine */

/** The element IDs of the filter's controls. */
const FIELDS = ['node', 'kind', 'fate', 'key', 'op', 'text'];

export class Filter {
  /**
   * @param {Recording} recording
   * @param {LogLine[]} log
   * @param {string} hidden  a note about the messages and log lines that the page omits
   * @param {() => void} onChange
   */
  constructor(recording, log, hidden, onChange) {
    this.recording = recording;
    this.log = log;
    this.hidden = hidden;
    this.onChange = onChange;
    /** The messages that match the filter. @type {Message[]} */
    this.found = recording.messages;
    /** The matching messages, interleaved with the matching log lines. @type {(Message | LogLine)[]} */
    this.listed = this.found;
    this.fillAll();
    by('log-choice').hidden = !log.length;
    for (const name of [...FIELDS, 'log']) this.control(name).addEventListener('input', () => this.apply());
    this.apply();
  }

  /** Fills the menus with the recording's nodes, types and fates. Keeps each current choice if it still exists. */
  fillAll() {
    const { messages } = this.recording;
    this.fill('node', [...this.recording.named('node'), ...this.recording.named('service')]);
    this.fill('kind', [...new Set(messages.map(({ type }) => type))]);
    this.fill('fate', [...new Set(messages.map(({ fate }) => fate || 'under way at the end'))], 'not received');
  }

  /** @param {string} name */
  control(name) {
    return /** @type {HTMLInputElement | HTMLSelectElement} */ (by(name));
  }

  /**
   * @param {string} name
   * @param {string[]} values
   * @param {...string} more
   */
  fill(name, values, ...more) {
    const control = /** @type {HTMLSelectElement} */ (this.control(name));
    const chosen = control.value;
    while (control.options.length > 1) control.lastElementChild?.remove();
    control.append(...[...values, ...more].map((value) => element('option', { value, textContent: value || '(none)' })));
    control.value = [...values, ...more].includes(chosen) ? chosen : '';
  }

  /**
   * Sets the given controls, clears the others, and applies the filter.
   * @param {Record<string, string>} values
   */
  set(values) {
    for (const name of FIELDS) this.control(name).value = values[name] ?? '';
    this.apply();
  }

  get isOn() {
    return FIELDS.some((name) => this.control(name).value !== '');
  }

  apply() {
    const [node, kind, fate, key, op, text] = FIELDS.map((name) => this.control(name).value.trim());
    const { endpoints, messages } = this.recording;
    const isAt = (/** @type {string} */ name) => name === node || endpoints.get(name)?.home === node;
    const operation = op ? this.recording.operationOf(Number(op)) : undefined;
    const keyed = key ? keyPattern(key) : null;
    /** @param {Message} message */
    this.shows = (message) =>
      (!node || isAt(message.from) || isAt(message.to)) &&
      (!kind || message.type === kind) &&
      (!fate || (fate === 'not received' ? message.fate !== 'received' : (message.fate || 'under way at the end') === fate)) &&
      (!op || (operation !== undefined && message.operation === operation.index)) &&
      (!text || message.body.includes(text)) &&
      (!keyed || keyed.test(message.body));
    this.found = this.isOn ? messages.filter(this.shows) : messages;
    // A log line has no type, fate, key or operation, so a filter by one of these hides all lines.
    const showsLog = /** @type {HTMLInputElement} */ (by('log')).checked && !(kind || fate || key || op);
    const lines = showsLog ? this.log.filter((line) => (!node || line.node === node) && line.text.includes(text)) : [];
    this.listed = merged(this.found, lines);
    const all = count(messages.length);
    by('count').textContent = `${this.isOn ? `${count(this.found.length)} of ${all}` : all} messages${this.hidden}`;
    this.onChange();
  }
}

/**
 * Returns a pattern that finds a key in a body: as the value of `key`, as a field name, or in a transaction's
 * micro-operation.
 * @param {string} key
 */
function keyPattern(key) {
  const name = key.replace(/[.*+?^${}()|[\]\\]/g, '\\$&');
  return new RegExp(`"key":\\s*"?${name}"?\\s*[,}]|"${name}":|\\[\\s*"(append|r|w)",\\s*"?${name}"?,`);
}
