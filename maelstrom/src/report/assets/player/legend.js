// The legend, which shows the color and shape of each kind of message. Clicking a kind hides or shows its messages.

import { by, element } from '../cluster/dom.js';
import { lookOf, SETUP } from '../cluster/names.js';

/** @typedef {import('../cluster/recording.js').Recording} Recording */

/**
 * Returns the legend's symbol for a kind of message.
 * @param {string} kind
 */
export function signOf(kind) {
  const { colour, shape } = lookOf(kind);
  const sign = element('i', { className: `sign shape-${shape}` });
  sign.style.setProperty('--colour', colour);
  return sign;
}

export class Legend {
  /**
   * @param {Recording} recording
   * @param {() => void} onChange
   */
  constructor(recording, onChange) {
    this.recording = recording;
    this.onChange = onChange;
    /** The kinds that are not shown. @type {Set<string>} */
    this.hidden = new Set();
    this.count = -1;
    this.draw();
  }

  showAll() {
    this.hidden.clear();
    this.count = -1;
    this.draw();
  }

  /** Redraws the legend if the number of kinds has changed. Kinds are discovered as message bodies are processed. */
  draw() {
    const kinds = [...this.recording.kinds].filter((kind) => !SETUP.includes(kind) || kind === 'error').sort();
    if (kinds.length === this.count) return;
    this.count = kinds.length;
    by('types').replaceChildren(...kinds.map((kind) => this.chip(kind)));
  }

  /** @param {string} kind */
  chip(kind) {
    const chip = element('button', { className: 'chip' }, signOf(kind), kind);
    chip.ariaPressed = String(!this.hidden.has(kind));
    chip.onclick = () => {
      if (!this.hidden.delete(kind)) this.hidden.add(kind);
      chip.ariaPressed = String(!this.hidden.has(kind));
      this.onChange();
    };
    return chip;
  }
}
