// Filters the messages and log lines by node, type, fate, key, operation and text.

import { by, element } from '../cluster/dom.js';
import { keepChoice, keptChoice } from './choices.js';
import { merged } from './log.js';
import { count, counted } from './units.js';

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
    this.logBox = /** @type {HTMLInputElement} */ (by('log'));
    this.logBox.checked = keptChoice('log', true);
    by('log-choice').hidden = !log.length;
    for (const name of [...FIELDS, 'log']) this.control(name).addEventListener('input', () => this.change());
    const values = keptChoice('filter', /** @type {Record<string, string>} */ ({}));
    this.fillAll(values);
    this.set(values);
  }

  /** The value of each field, by its name. */
  get values() {
    return Object.fromEntries(FIELDS.map((name) => [name, this.control(name).value]));
  }

  /**
   * Fills the menus with the recording's nodes, types and fates.
   * @param {Record<string, string>} [chosen]  the choice in each menu
   */
  fillAll(chosen = this.values) {
    const { messages } = this.recording;
    this.fill('node', [...this.recording.named('node'), ...this.recording.named('service')], chosen.node);
    this.fill('kind', messages.map(({ type }) => type), chosen.kind);
    this.fill('fate', [...messages.map(({ fate }) => fate || 'under way at the end'), 'not received'], chosen.fate);
  }

  /** @param {string} name */
  control(name) {
    return /** @type {HTMLInputElement | HTMLSelectElement} */ (by(name));
  }

  /**
   * Fills a menu with the distinct values. The user's choice stays in the menu even if this run has no such message.
   * @param {string} name
   * @param {string[]} values
   * @param {string} [chosen]
   */
  fill(name, values, chosen = '') {
    const control = /** @type {HTMLSelectElement} */ (this.control(name));
    const offered = new Set(values);
    if (chosen) offered.add(chosen);
    while (control.options.length > 1) control.lastElementChild?.remove();
    control.append(...[...offered].map((value) => element('option', { value, textContent: value || '(none)' })));
    control.value = chosen;
  }

  /**
   * Sets the given fields, leaves the others as they are, and applies the filter.
   * @param {Record<string, string>} values
   */
  set(values) {
    for (const [name, value] of Object.entries(values)) this.control(name).value = value;
    this.change();
  }

  clear() {
    this.set(Object.fromEntries(FIELDS.map((name) => [name, ''])));
  }

  /** Keeps and applies the user's choices. */
  change() {
    keepChoice('filter', this.values);
    keepChoice('log', this.logBox.checked);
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
    const showsLog = this.logBox.checked && !(kind || fate || key || op);
    const lines = showsLog ? this.log.filter((line) => (!node || line.node === node) && line.text.includes(text)) : [];
    this.listed = merged(this.found, lines);
    const all = counted(messages.length, 'message');
    by('count').textContent = `${this.isOn ? `${count(this.found.length)} of ${all}` : all}${this.hidden}`;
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
