// Pointer and keyboard input for the cluster diagram: selecting an item, and drawing a line to partition the cluster.

import { set } from './dom.js';

/** The shortest line that creates a partition, in pixels. A shorter drag counts as a click. */
const CUT_MIN = 48;

/** @typedef {import('./cluster.js').Cluster} Cluster */

export class Pointer {
  /** @param {Cluster} cluster */
  constructor(cluster) {
    this.cluster = cluster;
    /** The line being drawn. @type {number[] | null} */
    this.line = null;
    const { root } = cluster;
    root.addEventListener('pointerdown', (event) => this.press(event));
    root.addEventListener('pointermove', (event) => this.drag(event));
    root.addEventListener('pointerup', () => this.release());
    root.addEventListener('pointercancel', () => this.drop());
    root.addEventListener('keydown', (event) => this.key(event));
    root.addEventListener('pointerenter', () => root.classList.toggle('cuttable', cluster.reactions.onCut !== undefined));
  }

  /** @param {KeyboardEvent} event */
  key(event) {
    const spot = /** @type {Element} */ (event.target).closest('[data-node]');
    if (!spot) return;
    const all = /** @type {SVGElement[]} */ ([...this.cluster.root.querySelectorAll('[data-node]')]);
    const next = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    if (next) all[(all.indexOf(/** @type {SVGElement} */ (spot)) + next + all.length) % all.length].focus();
    else if (event.key === 'Enter' || event.key === ' ') this.cluster.choose(spot.getAttribute('data-node') ?? '');
    else return;
    event.preventDefault();
    event.stopPropagation();
  }

  /**
   * Returns the pointer's position relative to the diagram.
   * @param {PointerEvent} event
   */
  at(event) {
    const { left, top } = this.cluster.root.getBoundingClientRect();
    return [event.clientX - left, event.clientY - top];
  }

  /** @param {PointerEvent} event */
  press(event) {
    const { cluster } = this;
    const { reactions, recording } = cluster;
    const target = /** @type {Element} */ (event.target);
    const [dot, spot, link] = ['[data-message]', '[data-node]', '[data-a]'].map((what) => target.closest(what));
    if (dot) {
      const message = recording.messages[recording.placeOf(Number(dot.getAttribute('data-message')))];
      if (message) reactions.onMessage?.(message);
    } else if (spot) {
      cluster.choose(spot.getAttribute('data-node') ?? '');
    } else if (link) {
      reactions.onLink?.(link.getAttribute('data-a') ?? '', link.getAttribute('data-b') ?? '');
    } else if (reactions.onCut) {
      this.line = [...this.at(event), ...this.at(event)];
      cluster.root.setPointerCapture(event.pointerId);
    } else {
      reactions.onNothing?.();
    }
  }

  /** @param {PointerEvent} event */
  drag(event) {
    if (!this.line) return;
    this.line.splice(2, 2, ...this.at(event));
    const [x1, y1, x2, y2] = this.line;
    set(this.cluster.knife, { class: 'knife', x1, y1, x2, y2 });
  }

  /** Finishes the line, and passes the nodes on each side of it to `onCut`. */
  release() {
    if (!this.line) return;
    const [x1, y1, x2, y2] = this.line;
    this.drop();
    const { places, reactions } = this.cluster;
    if (Math.hypot(x2 - x1, y2 - y1) < CUT_MIN) {
      reactions.onNothing?.();
      return;
    }
    /** @type {[string[], string[]]} */
    const parts = [[], []];
    for (const { kind, members, x, y } of places.values()) {
      if (kind !== 'node' && kind !== 'bundle') continue;
      parts[(x2 - x1) * (y - y1) - (y2 - y1) * (x - x1) > 0 ? 0 : 1].push(...members);
    }
    if (parts[0].length && parts[1].length) reactions.onCut?.(...parts);
  }

  /** Discards the line. */
  drop() {
    this.line = null;
    set(this.cluster.knife, { class: 'none' });
  }
}
